//! The systems whose deduplication the engine can imitate, and the shape of their decision tables.

use crate::model::key::DedupWindow;

/// The system whose deduplication rules an engine follows. A broker always uses [`RuleSet::Onceover`]; the others exist for the
/// playground, and cover only the adds that it sends.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum RuleSet {
    #[default]
    Onceover,
    /// BullMQ 5 and 6.
    BullMq,
    /// bunqueue 2.9.5.
    Bunqueue,
    /// Conveyor 1.5 with its SQLite or PostgreSQL store.
    Conveyor,
}

/// The decision table of one system (docs/comparison.md, "Rules").
#[derive(Debug)]
pub struct Rules {
    /// Whether the system can derive the key from the payload.
    pub has_hash: bool,
    /// Whether the system has `keepLastIfActive`.
    pub has_keep_last: bool,
    /// Whether a duplicate can restart the delay of its job. The engine does not do this itself.
    pub has_reschedule: bool,
    /// What a duplicate with `extend` and a TTL does. `None` if the system has no such option.
    pub extend: Option<ByOwnerState>,
    /// What a duplicate with `replace` does. `None` if the system has no such option.
    pub replace: Option<ByOwnerState>,
    /// Whether a replacement without `extend` inherits the key's remaining TTL instead of starting its own.
    pub replace_keeps_ttl: bool,
    /// Whether a key with a TTL outlives its job.
    pub window: DedupWindow,
    /// Whether a TTL of 0 means no TTL, instead of a key that expires immediately.
    pub ignores_zero_ttl: bool,
    /// Whether a job keeps its key when an attempt fails or its lock expires.
    pub keeps_key_on_retry: bool,
    /// Whether a job whose delay has elapsed stays delayed until a worker requests a job.
    pub promotes_on_pull: bool,
    /// Whether the same job ID can be in use in several queues.
    pub job_ids_per_queue: bool,
    /// Whether a finished job keeps its ID in use until the job is removed.
    pub retains_job_ids: bool,
    /// Whether an add with a job ID that is in use fails, instead of returning the existing job.
    pub rejects_duplicate_job_id: bool,
}

/// What a duplicate does, for each state of the job that owns the key.
#[derive(Clone, Copy, Debug)]
pub struct ByOwnerState {
    /// Includes the backoff before a retry.
    pub delayed: OnDuplicate,
    pub waiting: OnDuplicate,
    pub active: OnDuplicate,
    /// The job has finished, and the key's TTL has not expired.
    pub finished: OnDuplicate,
}

/// One cell of a decision table.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OnDuplicate {
    /// Return the owner and discard the new payload.
    Deduplicate,
    /// Return the owner and reset the TTL.
    Extend,
    /// Fail the add, but reset the TTL.
    RejectAndExtend,
    /// Remove the owner and create a job.
    Replace,
    /// Create a job that takes the key, and leave the owner as it is.
    Create,
}
