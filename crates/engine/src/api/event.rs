//! Events for subscribers (docs/protocol.md, "Events"). An event reports a change that has already been committed.

use crate::model::ids::{Generation, JobId};
use crate::model::job::Blob;
use crate::model::job_spec::Payload;
use crate::model::job_state::JobState;
use crate::time::{Millis, Timestamp};
use std::sync::Arc;

#[derive(Clone, Debug, PartialEq)]
pub struct Event {
    pub queue: Arc<str>,
    /// `None` for queue events. It is then sent as an empty string.
    pub job: Option<JobId>,
    pub at: Timestamp,
    pub kind: EventKind,
}

#[derive(Clone, Debug, PartialEq)]
pub enum EventKind {
    /// A job was created.
    Pushed,
    /// An add was deduplicated against this job.
    Duplicated {
        /// The matching key. `None` if the job ID matched.
        key: Option<Arc<str>>,
        /// `default`, `extend`, `jobId` or `keepLast`.
        strategy: &'static str,
    },
    /// A job was delivered to a worker.
    Pulled,
    /// The worker reported progress.
    Progress {
        /// 0 to 100.
        progress: f64,
        message: Option<String>,
    },
    Completed {
        result: Option<Payload>,
    },
    /// An attempt failed.
    Failed {
        /// Locates a payload that is on disk, even if the failure removes the job.
        generation: Generation,
        error: Option<String>,
        /// The job's payload. Omitted for a lost lock.
        data: Option<Blob>,
        /// Whether this was the last attempt. Omitted for a lost lock.
        terminal: Option<bool>,
    },
    /// The job will be retried.
    Retried,
    /// The job stalled or lost its lock.
    Stalled {
        /// The stall count, and whether the job is now a dead letter. `None` if the job lost its lock and returns to the queue.
        detail: Option<(u32, bool)>,
    },
    /// The worker postponed the job.
    Delayed {
        /// Relative to the time of the event.
        delay: Millis,
    },
    /// The job is ready to run again.
    Waiting {
        /// The previous state.
        prev: JobState,
    },
    /// The worker moved the job to `waiting-children`.
    WaitingChildren,
    Removed {
        /// The previous state.
        prev: JobState,
    },
    Paused,
    Resumed,
}
