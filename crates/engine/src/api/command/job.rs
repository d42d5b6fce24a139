//! Changes of a single job.

use crate::api::worker_command::Claim;
use crate::model::ids::{Generation, JobId};
use crate::model::job_spec::Payload;
use crate::model::job_state::CleanState;
use crate::model::moving::MoveVersion;
use crate::time::Millis;
use std::sync::Arc;

/// A change of one job. Each variant names its wire command; those of the app say so.
#[derive(Clone, Debug, PartialEq)]
pub enum JobCommand {
    Progress {
        id: JobId,
        /// Clamped to 0 to 100.
        progress: f64,
        /// None = keep; `Some(None)` = clear.
        message: Option<Option<String>>,
    },
    Update {
        id: JobId,
        /// Its new payload.
        data: Option<Payload>,
    },
    ChangePriority {
        id: JobId,
        /// As in an add of such a job: with a group or without.
        priority: i64,
        /// None = as it was.
        lifo: Option<bool>,
    },
    ChangeDelay {
        /// The job and its token.
        claim: Claim,
        /// From now.
        delay: Millis,
    },
    MoveToDelayed {
        /// The job and its token.
        claim: Claim,
        /// From now.
        delay: Millis,
    },
    MoveToWait {
        /// The job and its token.
        claim: Claim,
    },
    MoveToWaitingChildren {
        /// The job and its token.
        claim: Claim,
    },
    Promote {
        id: JobId,
    },
    Cancel {
        id: JobId,
    },
    Discard {
        /// The job and its token.
        claim: Claim,
    },
    AddLog {
        id: JobId,
        /// The line.
        message: String,
        /// `info` when not given.
        level: String,
    },
    ClearLogs {
        id: JobId,
        /// How many of the newest stay.
        keep: usize,
    },
    /// The app's Remove: any job that is not active, with its key.
    RemoveJob {
        id: JobId,
    },
    /// The app's Edit: only of a job that waits, and only while its data is what was on screen.
    EditData {
        id: JobId,
        /// Its generation that was seen.
        generation: Generation,
        /// The fingerprint of the data that was seen.
        seen: u64,
        /// Its new payload.
        data: Option<Payload>,
    },
    /// Cancels a job that has moved to another server, unless it now has anything that the copy lacks.
    RemoveMoved {
        id: JobId,
        copied: MoveVersion,
    },
    /// The app's Retry: a failed or completed job.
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
    /// Removes even active jobs, and the queue itself if no job remains.
    Obliterate {
        queue: Arc<str>,
    },
}

/// A job as a preview showed it.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct PlannedJob {
    pub generation: Generation,
    /// See [`Job::version`](crate::model::job::Job::version).
    pub version: u64,
    /// Whether the job may be removed although another one waits for it, or retried although a dependency has failed.
    pub may_affect_flow: bool,
}
