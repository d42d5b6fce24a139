//! Jobs, schedules and settings that are imported from bunqueue.

use crate::api::command::{DeadLetterCommand, GroupCommand, LimitCommand, QueueCommand, SaveSchedule};
use crate::model::ids::{Generation, JobId};
use crate::model::import_log::{ImportLogChange, ImportLogEntry};
use crate::model::job::{AutoRetries, FailedAttempt, Failure};
use crate::model::job_spec::{Add, Payload};
use crate::model::job_state::JobState;
use crate::model::rows::DependencyOutcome;
use crate::time::Timestamp;
use std::sync::Arc;

/// One item to import. The caller omits items that are already in the import log, and the engine logs what it imports.
#[derive(Clone, Debug, PartialEq)]
pub enum ImportItem {
    Job(Box<ImportedJob>),
    Schedule(Box<ImportedSchedule>),
    /// All settings of one queue. They are applied only if the queue does not exist yet.
    Settings {
        log_entry: ImportLogEntry,
        settings: Vec<ImportedSetting>,
    },
    /// The ID of a job that completed and was removed. It still satisfies `dependsOn`.
    CompletedId(JobId),
    Log(ImportLogChange),
}

/// Identifies a job in bunqueue. An ID alone does not, because a custom ID can be reused.
#[derive(Clone, Debug, PartialEq)]
pub struct SourceJob {
    pub id: JobId,
    /// The name of the job's queue in Onceover.
    pub queue: Arc<str>,
    pub has_custom_id: bool,
    pub log_entry: ImportLogEntry,
    /// Creation times of other jobs with this ID that were imported earlier.
    pub predecessors: Vec<Timestamp>,
    /// Jobs below this generation are older than the import log, so they may have been imported without an entry.
    pub log_start: Generation,
}

/// A job as bunqueue stored it.
#[derive(Clone, Debug, PartialEq)]
pub struct ImportedJob {
    pub source: SourceJob,
    pub add: Add,
    pub state: ImportedState,
    pub run_at: Timestamp,
    /// Start of the last attempt.
    pub started_at: Option<Timestamp>,
    /// Failed attempts.
    pub attempts: u32,
    pub stall_count: u32,
    pub progress: f64,
    pub progress_message: Option<String>,
    /// Stack trace of the last failure.
    pub stacktrace: Vec<String>,
    pub auto_retries: Option<AutoRetries>,
    /// Failed children that the job no longer waits for, as (ID, queue, failure).
    pub failed_children: Vec<(JobId, Arc<str>, DependencyOutcome)>,
    /// The new name of its parent's queue, if that queue was renamed.
    pub renamed_parent_queue: Option<Arc<str>>,
}

/// The state of a job in bunqueue.
#[derive(Clone, Debug, PartialEq)]
pub enum ImportedState {
    /// Waiting or delayed, whatever its dependencies are.
    Queued,
    /// Waiting for these jobs.
    Blocked(Vec<ImportedDependency>),
    /// Parked by its worker with `MoveToWaitingChildren`.
    Parked,
    /// Running when bunqueue stopped. The interrupted attempt counts, as after a restart.
    Active,
    Completed {
        at: Timestamp,
        result: Option<Payload>,
    },
    Failed {
        failure: Failure,
        attempts: Vec<FailedAttempt>,
    },
}

/// A job that an imported job waits for.
#[derive(Clone, Debug, PartialEq)]
pub struct ImportedDependency {
    pub id: JobId,
    /// Set while that job is still to be imported.
    pub pending: Option<SourceJob>,
}

/// A schedule as bunqueue stored it.
#[derive(Clone, Debug, PartialEq)]
pub struct ImportedSchedule {
    pub log_entry: ImportLogEntry,
    pub save: SaveSchedule,
    pub next_run: Option<Timestamp>,
    pub executions: u64,
}

/// One setting of a queue or a group.
#[derive(Clone, Debug, PartialEq)]
pub enum ImportedSetting {
    Queue(QueueCommand),
    Limit(LimitCommand),
    Group(GroupCommand),
    DeadLetters(DeadLetterCommand),
}

/// What happened to an [`ImportItem`].
#[derive(Clone, Debug, PartialEq)]
pub enum ImportOutcome {
    /// A job was imported. `key_in_use` means that another job already holds its deduplication key.
    Job {
        state: JobState,
        key_in_use: bool,
    },
    /// An item other than a job was imported.
    Done,
    /// The job was imported earlier, but had no entry in the import log.
    AlreadyImported,
    /// Another job, schedule or queue has this ID or name.
    NameInUse,
    /// A job with this custom ID completed here before the import log existed. It may be the same job.
    PossiblyCompleted,
    /// The job waits for a job that cannot be imported because its ID is in use.
    DependencyIdInUse(JobId),
    /// The job, or an ancestor that fails with it, would evict a dead letter.
    DeadLettersFull,
    TooManySchedules,
    /// The engine rejected a schedule for this reason.
    Rejected(String),
}
