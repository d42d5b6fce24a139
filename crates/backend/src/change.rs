//! The arguments and results of changes.

use crate::{Capability, CleanJobs, Dedup, Error, ErrorKind, Job, JobState, QueueName, Result};

/// The result of a change to one key or job.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// The change was applied.
    Applied,
    /// Not applied, because the key or job has changed since it was read.
    Stale,
    /// Not applied, for this reason.
    Refused(String),
    /// The change may have been applied. The text says why that is unknown, such as a timeout.
    Unknown(String),
    /// Not applied, because this error stopped the change.
    Failed(Error),
}

impl Outcome {
    /// Returns the error after which no further change should be sent, if one occurred.
    pub fn error(&self) -> Option<Error> {
        match self {
            Outcome::Applied | Outcome::Stale | Outcome::Refused(_) => None,
            Outcome::Unknown(cause) => Some(Error::new(ErrorKind::Unconfirmed, cause)),
            Outcome::Failed(error) => Some(error.clone()),
        }
    }

    /// Completes the outcomes of a change to `total` items that ended with `result`. If a response was lost
    /// ([`ErrorKind::Unconfirmed`]), the first item without an outcome is the one that may have been changed.
    ///
    /// # Errors
    /// The change failed before it reached any item.
    pub fn complete(mut outcomes: Vec<Outcome>, total: usize, result: Result<()>) -> Result<Vec<Outcome>> {
        match result {
            Ok(()) => {}
            Err(error) if error.kind == ErrorKind::Unconfirmed => {
                outcomes.push(Outcome::Unknown(error.message.clone()));
                outcomes.resize(total, Outcome::Failed(error));
            }
            Err(error) if outcomes.is_empty() => return Err(error),
            Err(error) => outcomes.resize(total, Outcome::Failed(error)),
        }
        Ok(outcomes)
    }
}

/// The arguments of an add. Options that are not listed have the server's defaults.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct NewJob {
    pub name: String,
    /// The payload as JSON.
    pub data: String,
    /// A custom job ID.
    pub id: Option<String>,
    pub delay_ms: Option<u64>,
    /// As the server defines it. BullMQ and Bull run lower numbers first, and the others higher ones.
    pub priority: Option<i32>,
    pub attempts: Option<u32>,
    pub backoff: Option<RetryDelay>,
    pub lifo: bool,
    pub remove_on_complete: bool,
    pub remove_on_fail: bool,
    /// The deduplication key, which the remaining fields apply to.
    pub key: Option<String>,
    pub ttl_ms: Option<u64>,
    pub extend: bool,
    pub replace: bool,
    pub keep_last: bool,
    pub reschedule: bool,
}

impl NewJob {
    pub fn dedup(&self) -> Dedup {
        let NewJob { ttl_ms, extend, replace, keep_last, reschedule, .. } = *self;
        Dedup { ttl_ms, extend, replace, keep_last, reschedule, is_inferred: false }
    }
}

/// A job's `backoff` option.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RetryDelay {
    /// `fixed` or `exponential`. `None` means whatever the server does with a plain number.
    pub kind: Option<&'static str>,
    pub delay_ms: u64,
}

impl RetryDelay {
    /// Reads the option, which is a number or an object. A custom strategy has no `kind`.
    pub fn parse(option: &serde_json::Value) -> Option<RetryDelay> {
        let delay_ms = crate::scripted::loose_number(option.get("delay").unwrap_or(option))? as u64;
        Some(RetryDelay { kind: ["fixed", "exponential"].into_iter().find(|kind| option["type"] == *kind), delay_ms })
    }
}

/// The queue that an add would go to.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AddTarget {
    pub queue: QueueName,
    /// Whether the server lists the queue. If not, the add creates it.
    pub exists: bool,
}

/// Selects the jobs that [`Guarded::plan_clean`](crate::Guarded::plan_clean) plans to remove.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Cleanup {
    /// One of [`Cleanup::STATES`].
    pub state: JobState,
    /// The latest timestamp at which a job may have finished, or have been added if it is unfinished.
    pub until: i64,
    /// `false` if `until` is the time of the request, so that jobs of any age are selected.
    pub has_age_limit: bool,
    /// The maximum number of jobs to remove. Above zero.
    pub limit: u64,
}

impl Cleanup {
    /// The states that can be cleaned.
    pub const STATES: [JobState; 5] =
        [JobState::Completed, JobState::Failed, JobState::Delayed, JobState::Waiting, JobState::Prioritized];
    /// The largest number of jobs in one plan, which keeps it below 100 MB.
    pub const PLAN_JOBS_MAX: usize = 100_000;

    /// Returns whether a job in this state is old enough to be removed.
    pub fn selects(self, job: &Job) -> bool {
        job.finished_at.filter(|_| !self.state.is_unfinished()).or(job.added_at) <= Some(self.until)
    }

    /// Returns whether the jobs are selected in the order in which they would run, as in BullMQ's own `clean`, and not by age.
    pub fn is_in_run_order(self) -> bool {
        self.state.is_unfinished()
    }

    /// Returns the capability that this cleanup needs.
    pub fn capability(self) -> Capability {
        if self.state.is_unfinished() { Capability::CleanUnfinished } else { Capability::Clean }
    }
}

/// The next jobs of a cleanup.
#[derive(Clone, Copy, Debug)]
pub struct CleanBatch<'a> {
    pub queue: &'a QueueName,
    pub plan: &'a CleanJobs,
    /// In the order of the plan. May be empty.
    pub jobs: &'a [Job],
    /// The number of jobs that the earlier batches removed.
    pub removed_before: u64,
    pub is_last: bool,
}

/// The result of a cleanup.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Cleaned {
    /// The number of jobs that were certainly removed.
    pub removed: u64,
    /// The number of old jobs that were left because other work still needs them.
    pub kept: u64,
    /// The number of planned jobs that had changed since the preview, were refused, or are `unreachable`.
    pub skipped: u64,
    /// The number of skipped jobs that the server could not remove without first removing a job outside the plan.
    pub unreachable: u64,
    /// The ID of the first skipped job that was refused, and the reason.
    pub refusal: Option<(String, String)>,
    /// The error that stopped the cleanup. If it is [`ErrorKind::Unconfirmed`], more jobs may have been removed.
    pub error: Option<Error>,
    /// The outcome of each job of one batch. Empty if the server only counts them, which it may do only for completed jobs.
    pub outcomes: Vec<Outcome>,
}

impl Cleaned {
    /// Counts the outcomes of a batch.
    pub fn of_outcomes(outcomes: &[Outcome]) -> Cleaned {
        let removed = outcomes.iter().filter(|outcome| **outcome == Outcome::Applied).count() as u64;
        let skipped = outcomes.iter().filter(|outcome| matches!(outcome, Outcome::Stale | Outcome::Refused(_))).count();
        Cleaned {
            removed,
            kept: 0,
            outcomes: outcomes.to_vec(),
            skipped: skipped as u64,
            unreachable: 0,
            refusal: None,
            error: outcomes.iter().find_map(Outcome::error),
        }
    }
}
