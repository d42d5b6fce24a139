//! The evidence of a queue's progress, which each backend takes from a few of its jobs.

use std::cmp::Reverse;

/// The newest completed jobs that are read, to see whether old jobs still get a turn.
pub const COMPLETED_SAMPLES: usize = 5;
/// A job that has stalled this often is not expected to finish. One stall is the normal result of a crash.
const STALLS_MIN: u64 = 2;

/// What a queue's jobs show about its progress. A timestamp is `None` if there is no such job, or it could not be read.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Timing {
    /// When the oldest sampled waiting job became ready.
    pub waiting_since: Option<i64>,
    /// When the first delayed job is due, on a server where only a worker makes it ready.
    pub first_due_at: Option<i64>,
    /// The number of delayed jobs that were due when the queue was read.
    pub overdue: u64,
    /// When the oldest active job started, or last reported progress.
    pub active_since: Option<i64>,
    /// That job's progress.
    pub progress: Progress,
    /// That job's ID, and whether its lock has expired.
    pub oldest_active: Option<(String, bool)>,
    /// When a job was last seen to start or finish.
    pub moved_at: Option<i64>,
    /// Until when a worker that has left may have been running a job.
    pub busy_until: Option<i64>,
    /// When the last completed job finished, if that was read.
    pub completed_at: Option<i64>,
    /// When the newest sampled job became ready.
    pub last_ready_at: Option<i64>,
    /// Until this time, jobs may have run without leaving a record.
    pub unrecorded_until: Option<i64>,
    /// Whether no job is known to have ever run, so that no worker can be restarting.
    pub has_never_run: bool,
    /// Whether there are active jobs, and the lock of each sampled one has expired.
    pub is_abandoned: bool,
    pub stalling: Option<Stalling>,
    pub overtaken: Option<Overtaken>,
    /// An ID in the queue's lists whose job no longer exists.
    pub gone: Option<String>,
    /// Whether a read failed, or the jobs have no times.
    pub is_incomplete: bool,
}

/// When an active job last reported its progress.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Progress {
    #[default]
    None,
    /// The server does not record the time.
    Untimed,
    At(i64),
}

/// An unfinished job that has stalled repeatedly.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Stalling {
    pub job: String,
    pub stalls: u64,
    pub since: i64,
}

/// A waiting job that later jobs go ahead of.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Overtaken {
    pub job: String,
    pub priority: i64,
    pub ready_at: i64,
    /// For how long later jobs have kept arriving ahead of it while no older one with the same precedence started.
    pub for_ms: i64,
    /// The newest of those jobs.
    pub by_job: String,
    pub cause: Precedence,
}

/// Why a job goes ahead of an older one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Precedence {
    Lifo,
    /// The job has this priority, or 0 for none.
    Priority(i64),
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum SampledState {
    Finished,
    Active,
    /// The job is active, but its lock has expired.
    Abandoned,
    #[default]
    Waiting,
}

/// One of the few jobs that a diagnosis reads.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SampledJob {
    pub id: String,
    pub state: SampledState,
    pub added_at: i64,
    /// When the job last became ready.
    pub ready_at: i64,
    pub started_at: Option<i64>,
    /// The earliest time at which a stalled run can have begun, if more is known than the time of the add.
    pub tried_since: Option<i64>,
    /// When the job's last run ended, if the server records that for unfinished jobs.
    pub returned_at: Option<i64>,
    pub stalls: u64,
    /// 0 if the job has none.
    pub priority: i64,
    pub is_lifo: bool,
    pub progress: Progress,
}

impl SampledJob {
    pub fn is_stalling(&self) -> bool {
        self.stalls >= STALLS_MIN && self.state != SampledState::Finished
    }
}

impl Timing {
    /// Records what the jobs show. They must be in the order in which they run, so those that have started come first.
    pub fn record(&mut self, jobs: &[SampledJob]) {
        for job in jobs {
            let moved_at = if let Progress::At(at) = job.progress { Some(at) } else { job.started_at };
            self.last_ready_at = self.last_ready_at.max(Some(job.ready_at));
            match job.state {
                SampledState::Finished => continue,
                SampledState::Waiting => self.waiting_since = earliest(self.waiting_since, Some(job.ready_at)),
                SampledState::Active | SampledState::Abandoned => {
                    if self.active_since.is_none() || moved_at < self.active_since {
                        self.active_since = moved_at;
                        self.progress = job.progress;
                        self.oldest_active = Some((job.id.clone(), job.state == SampledState::Abandoned));
                    }
                }
            }
            self.moved_at = self.moved_at.max(moved_at);
            self.busy_until = self.busy_until.max(job.returned_at);
            let since = job.tried_since.unwrap_or(job.added_at);
            if job.is_stalling() && self.stalling.as_ref().is_none_or(|known| since < known.since) {
                self.stalling = Some(Stalling { job: job.id.clone(), stalls: job.stalls, since });
            }
        }
        let has_state = |state| jobs.iter().any(|job| job.state == state);
        self.is_abandoned = has_state(SampledState::Abandoned) && !has_state(SampledState::Active);
        self.overtaken = find_overtaken(jobs);
    }
}

/// Sorts the jobs of a bunqueue queue for [`Timing::record`].
pub fn sort_in_broker_order(jobs: &mut [SampledJob]) {
    jobs.sort_by_key(|job| {
        let age = if job.is_lifo { job.ready_at.saturating_neg() } else { job.ready_at };
        (job.state == SampledState::Waiting, Reverse(job.priority), !job.is_lifo, age)
    });
}

pub(crate) fn earliest(first: Option<i64>, second: Option<i64>) -> Option<i64> {
    first.into_iter().chain(second).min()
}

/// Returns the job that has been overtaken for the longest time.
fn find_overtaken(jobs: &[SampledJob]) -> Option<Overtaken> {
    let mut longest: Option<Overtaken> = None;
    for (position, job) in jobs.iter().enumerate() {
        if job.state != SampledState::Waiting {
            continue;
        }
        let ahead = &jobs[..position];
        let mut since = job.ready_at;
        // A backlog that is being worked on is slow, but not stuck.
        for older in ahead {
            if older.state != SampledState::Waiting
                && older.ready_at <= job.ready_at
                && precedence(older, job).is_none()
            {
                since = since.max(older.started_at.unwrap_or(since));
            }
        }
        for later in ahead {
            let for_ms = later.ready_at.saturating_sub(since);
            if let Some(cause) = precedence(later, job)
                && for_ms > longest.as_ref().map_or(0, |known| known.for_ms)
            {
                longest = Some(Overtaken {
                    job: job.id.clone(),
                    priority: job.priority,
                    ready_at: job.ready_at,
                    for_ms,
                    by_job: later.id.clone(),
                    cause,
                });
            }
        }
    }
    longest
}

fn precedence(first: &SampledJob, second: &SampledJob) -> Option<Precedence> {
    if first.priority != second.priority {
        return Some(Precedence::Priority(first.priority));
    }
    first.is_lifo.then_some(Precedence::Lifo)
}
