//! Commands that change a single job.

use crate::api::worker_command::Claim;
use crate::model::ids::{Generation, JobId};
use crate::model::job_spec::Payload;
use crate::model::job_state::CleanState;
use crate::model::moving::MoveVersion;
use crate::time::Millis;
use std::sync::Arc;

/// A change to one job. Variants are named after their wire commands, unless documented otherwise.
#[derive(Clone, Debug, PartialEq)]
pub enum JobCommand {
    Progress {
        id: JobId,
        /// Clamped to the range 0 to 100.
        progress: f64,
        /// `None` keeps the current message, and `Some(None)` clears it.
        message: Option<Option<String>>,
    },
    Update {
        id: JobId,
        data: Option<Payload>,
    },
    /// `Update` with `failed`, which applies only to a failed job.
    UpdateFailed {
        id: JobId,
        data: Option<Payload>,
    },
    ChangePriority {
        id: JobId,
        /// Has the same range as in an add, which depends on whether the job has a group.
        priority: i64,
        /// `None` keeps the current value.
        lifo: Option<bool>,
    },
    ChangeDelay {
        claim: Claim,
        /// Relative to the current time.
        delay: Millis,
    },
    MoveToDelayed {
        claim: Claim,
        /// Relative to the current time.
        delay: Millis,
    },
    MoveToWait {
        claim: Claim,
    },
    MoveToWaitingChildren {
        claim: Claim,
    },
    Promote {
        id: JobId,
    },
    Cancel {
        id: JobId,
        /// The [versions](crate::model::job::Job::work_version) that the job may have. `None` sets no condition.
        may_delete: Option<Vec<String>>,
    },
    Discard {
        claim: Claim,
    },
    AddLog {
        id: JobId,
        message: String,
        /// Defaults to `info`.
        level: String,
    },
    ClearLogs {
        id: JobId,
        /// Number of most recent lines to keep.
        keep: usize,
    },
    /// The UI's Remove action. Removes any job that is not active, along with its key.
    RemoveJob {
        id: JobId,
    },
    /// The UI's Edit action. Applies only if the job is waiting to run or has failed, and still has the payload that the user saw.
    EditData {
        id: JobId,
        /// The expected generation.
        generation: Generation,
        /// The expected fingerprint of the current payload.
        expected_fingerprint: u64,
        data: Option<Payload>,
    },
    /// Cancels a job that has moved to another server, unless it now has anything that the copy lacks.
    RemoveMoved {
        id: JobId,
        copied: MoveVersion,
    },
    /// The UI's Retry action, for a failed or completed job.
    RetryJob {
        id: JobId,
    },
    /// Applies a confirmed change, in order, to each job that is unchanged since the preview.
    ApplyPlan {
        change: PlannedChange,
        jobs: Vec<PlannedJob>,
    },
}

/// What [`JobCommand::ApplyPlan`] does to each job.
#[derive(Clone, Debug, PartialEq)]
pub enum PlannedChange {
    Retry,
    Promote,
    Remove,
    Fail,
    Clean {
        queue: Arc<str>,
        state: CleanState,
    },
    Drain {
        queue: Arc<str>,
    },
    /// Removes even active jobs. A plan without jobs removes the queue itself, if that is empty.
    Obliterate {
        queue: Arc<str>,
    },
}

/// A job as a preview showed it.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct PlannedJob {
    pub generation: Generation,
    /// See [`Job::version`](crate::model::job::Job::version). An obliteration compares the content version instead.
    pub version: u64,
    /// Whether the job may be removed although another one waits for it, or retried although a dependency has failed.
    pub may_affect_flow: bool,
}
