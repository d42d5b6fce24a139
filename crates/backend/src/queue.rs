//! Queues and schedules.

use crate::{Instant, JobState, Omission, Page, Pages, QueueName, Result, Timing, async_trait};
use std::collections::BTreeMap;

/// The current state of a queue.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Queue {
    pub name: QueueName,
    /// The number of jobs in each state. A state is missing if its count is unknown.
    pub counts: BTreeMap<JobState, u64>,
    /// `None` if the server does not report it.
    pub is_paused: Option<bool>,
    /// Waiting jobs that no worker receives until the queue is resumed, although it is not paused.
    pub stranded: u64,
    /// The number of schedules that can stop unnoticed. Zero if the server runs its schedules itself.
    pub chained_schedules: u64,
    /// The IDs and states of those that are [troubled](ScheduleState::is_troubled). A backend leaves this empty, because reading
    /// schedules is expensive.
    pub troubled_schedules: Vec<(String, ScheduleState)>,
    /// Connected workers; `None` if the server does not report them.
    pub workers: Option<u64>,
    /// Those of the workers whose connection a Redis server has reported, oldest first.
    pub worker_connections: Vec<WorkerConnection>,
    /// Whether `workers` is unknown only because clients can pull jobs without registering.
    pub has_no_registered_worker: bool,
    /// The library that last wrote to the queue, such as `BullMQ 5.81.6`.
    pub written_by: Option<String>,
    pub limits: Limits,
    pub timing: Timing,
}

/// The connection on which a worker waits for jobs.
#[derive(Clone, Debug, Eq)]
pub struct WorkerConnection {
    /// The host and port as the server sees them, which may be those of a proxy.
    pub address: String,
    /// The worker's `name` option.
    pub name: Option<String>,
    /// The connection's age in seconds, and when that was read.
    pub age: Option<(u64, Instant)>,
}

impl WorkerConnection {
    pub fn age_ms(&self) -> Option<i64> {
        let (seconds, read_at) = self.age?;
        i64::try_from(seconds.checked_add(read_at.elapsed().as_secs())?.checked_mul(1_000)?).ok()
    }
}

/// Ignores the age, so that a queue does not count as changed each time that it is read.
impl PartialEq for WorkerConnection {
    fn eq(&self, other: &WorkerConnection) -> bool {
        self.address == other.address && self.name == other.name
    }
}

/// The limits on starting a queue's jobs, as far as the server reports them.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Limits {
    /// The maximum number of active jobs across all workers.
    pub concurrency: Option<u64>,
    pub rate: Option<RateLimit>,
    /// The rate limit window in progress, unless it is known to allow more jobs.
    pub window: Option<RateWindow>,
}

/// At most `max` jobs start per `duration_ms`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RateLimit {
    pub max: u64,
    pub duration_ms: u64,
}

/// A period in which a rate limit counts the jobs that start.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RateWindow {
    pub ends_at: i64,
    /// Whether it is certain that no more jobs start in this window. A limit that only the workers know leaves that open.
    pub is_exhausted: bool,
}

/// The limit that keeps a queue's waiting jobs from starting.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Throttle {
    Rate(RateWindow),
    /// The concurrency limit, which has been reached.
    Concurrency(u64),
}

impl Queue {
    /// Returns the limit that holds jobs back, or `None` if no job is waiting or no limit has been reached.
    pub fn throttle(&self) -> Option<Throttle> {
        if self.waiting() == 0 {
            return None;
        }
        let (Limits { concurrency, window, .. }, active) = (self.limits, self.count(JobState::Active));
        let exhausted = window.filter(|window| window.is_exhausted).map(Throttle::Rate);
        exhausted
            .or(concurrency.filter(|limit| active >= *limit).map(Throttle::Concurrency))
            .or(window.filter(|_| active == 0 && self.workers != Some(0)).map(Throttle::Rate))
    }
}

/// News about a queue, from [`Backend::watch_queues`](crate::Backend::watch_queues).
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum QueueUpdate {
    /// The queue is new, or it or its jobs have changed. Further changes will be reported.
    Changed(Queue),
    /// The queue was read again because the server does not signal its changes. Its jobs can change at any time.
    Polled(Queue),
    /// The queue no longer exists.
    Removed(QueueName),
}

/// Reports each queue of a list once.
pub(crate) struct OnePass(pub Box<dyn Pages<Queue>>);

#[async_trait]
impl Pages<QueueUpdate> for OnePass {
    async fn next(&mut self) -> Result<Option<Page<QueueUpdate>>> {
        let convert = |page: Page<Queue>| Page {
            rows: page.rows.into_iter().map(QueueUpdate::Polled).collect(),
            scanned: page.scanned,
            total: None,
        };
        Ok(self.0.next().await?.map(convert))
    }

    fn omissions(&self) -> Vec<Omission> {
        self.0.omissions()
    }
}

/// A schedule that adds jobs to a queue.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Schedule {
    pub queue: QueueName,
    /// The schedule's own name.
    pub id: String,
    /// The name of the jobs that it adds.
    pub name: Option<String>,
    /// A hash of the jobs' payload, if the server lists that with the schedule.
    pub data_hash: Option<u64>,
    /// A cron pattern.
    pub pattern: Option<String>,
    /// The time zone of the pattern.
    pub time_zone: Option<String>,
    /// The interval of a schedule without a pattern.
    pub every_ms: Option<u64>,
    /// When the next job becomes ready.
    pub next_at: Option<i64>,
    pub state: ScheduleState,
    /// The ID of the job for the next run, if that job exists already.
    pub next_job: Option<String>,
    /// How many runs have started, if the server counts them.
    pub runs: Option<u64>,
    pub runs_max: Option<u64>,
    /// When the last run started, if the server shows that.
    pub last_run_at: Option<i64>,
}

/// Whether a schedule will run again.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum ScheduleState {
    #[default]
    Running,
    /// The schedule has reached its limit or its end date.
    Finished,
    /// Each job adds the one after it, and this chain has broken.
    Stopped(StopCause),
    /// The job with this ID continues the runs, although it is not the one that the schedule expects.
    Detached(String),
    /// The last job was due and no longer exists. Only its options would show whether it was meant to be the last.
    Unknown,
}

impl ScheduleState {
    /// Returns whether the schedule may need the user's attention.
    pub fn is_troubled(&self) -> bool {
        !matches!(self, ScheduleState::Running | ScheduleState::Finished)
    }
}

/// What happened to the next job of a stopped schedule.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum StopCause {
    /// The job no longer exists.
    Missing,

    /// The job with this ID is stored, but is in none of the queue's lists. It also blocks a new job for the same time.
    Unlisted(String),
    /// The job with this ID has finished without adding another.
    NotContinued(String),
    /// These jobs ran early and have finished, so they hold the IDs of future runs. There is at least one.
    Taken(Vec<String>),
}

/// The number of jobs that completed, or failed, in one minute.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MinuteCount {
    /// A timestamp within the minute.
    pub at: i64,
    pub failed: bool,
    pub jobs: u64,
}
