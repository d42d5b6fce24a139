//! What the UI's previews and changes need to know about the rows that it displays.

use crate::Report;
use crate::ui::jobs::JobsPlan;
use crate::ui::queues::CleanPlan;
use onceover_backend::{
    AddJob, Cleanup, DeleteSchedule, Error, Guarded, Instant, Job, Key, OriginalAdd, Plan, PurgeQueue, Queue,
    QueueName, RemoveFlow, ReplayFlow, async_trait,
};
use onceover_views::api::request::{JobsQuery, KeyRef, KeysQuery};
use onceover_views::api::view::{Action, ActionResult, ApiError, JobRow, KeyRow};
use onceover_views::query::plan_store::PlanStore;

/// The plans of one source's open previews.
#[derive(Default)]
pub struct Plans {
    pub(super) jobs: PlanStore<JobsPlan>,
    pub(super) flows: PlanStore<Plan<RemoveFlow>>,
    pub(super) drafts: PlanStore<OriginalAdd>,
    pub(super) flow_replays: PlanStore<Plan<ReplayFlow>>,
    pub(super) recoveries: PlanStore<crate::recovery::Recovery>,
    pub(super) schedule_runs: PlanStore<Plan<AddJob>>,
    pub(super) schedule_deletions: PlanStore<Plan<DeleteSchedule>>,
    pub(super) cleanups: PlanStore<CleanPlan>,
    pub(super) purges: PlanStore<Plan<PurgeQueue>>,
}

/// The revision and time of a source's rows.
pub struct Snapshot {
    pub revision: u64,
    pub now: i64,
}

/// The jobs of a selection.
#[derive(Default)]
pub struct FoundJobs {
    pub jobs: Vec<Job>,
    /// The rows of the first few jobs.
    pub sample: Vec<JobRow>,
    /// The selected IDs that have no job.
    pub gone: Vec<String>,
    /// More jobs match than one action takes.
    pub has_more: bool,
    /// Explains why other jobs may match too.
    pub missing: Option<String>,
}

/// The keys that some jobs hold.
#[derive(Default)]
pub struct KeyCount {
    pub held: u64,
    /// The further keys that they may hold.
    pub unknown: u64,
}

/// The keys that match a filter.
#[derive(Default)]
pub struct FoundKeys {
    pub keys: Vec<Key>,
    /// More keys match than one action takes.
    pub has_more: bool,
    /// Explains why other keys may match too.
    pub missing: Option<String>,
}

/// What has become of the key that a [`KeyRef`] names.
pub enum FoundKey {
    SameOwner(Key),
    OtherOwner(Key),
    Free,
}

/// A change that was sent to the backend.
pub enum Applied<'a> {
    Jobs(&'a [Job]),
    Removal(&'a [Job]),
    Release(&'a Report<Key>),
    Restore(&'a [Key]),
    KeyTtl(&'a Key),
    Queue(&'a QueueName),
    /// A cleanup of the jobs in this state.
    Clean(&'a QueueName, onceover_backend::JobState),
}

/// Resolves the IDs and filters in the UI's requests. The local broker uses its indexes for that, and a connection its cache.
#[async_trait]
pub trait RowSource: Sync {
    fn backend(&self) -> &Guarded;

    fn plans(&self) -> &Plans;

    fn snapshot(&self) -> Snapshot;

    /// Returns the ID by which the UI refers to a job.
    fn job_id(&self, queue: &QueueName, id: &str) -> String;

    /// Returns the ID by which the UI refers to a queue.
    fn queue_id(&self, queue: &QueueName) -> String;

    /// Formats a job's ID for a message.
    fn job_label(&self, id: &str) -> String;

    /// Returns the reference by which the UI refers to a key and its owner.
    fn key_ref(&self, key: &Key) -> KeyRef;

    async fn find_queue(&self, id: &str) -> Result<Option<Queue>, ApiError>;

    /// Returns jobs as a list displayed them, so that a later change is detected, or with `is_fresh` as they are now.
    async fn find_jobs(&self, ids: Vec<String>, is_fresh: bool) -> Result<FoundJobs, ApiError>;

    async fn search_jobs(&self, query: JobsQuery) -> Result<FoundJobs, ApiError>;

    /// Makes the result for a skipped job more precise, if the source can read the job's present state cheaply.
    async fn explain_skipped(
        &self,
        _action: Action,
        _job: &Job,
        result: ActionResult,
    ) -> Result<ActionResult, ApiError> {
        Ok(result)
    }

    async fn count_keys(&self, jobs: Vec<&Job>) -> Result<KeyCount, ApiError>;

    /// Returns one result for each reference, in the same order.
    async fn find_keys(&self, refs: &[KeyRef]) -> Result<Vec<FoundKey>, ApiError>;

    async fn search_keys(&self, query: KeysQuery) -> Result<FoundKeys, ApiError>;

    async fn key_rows(&self, keys: &[Key]) -> Result<Vec<KeyRow>, ApiError>;

    /// Returns the value that the backend needs to undo a release, or `None` if the release is no longer known.
    fn released_key(&self, key: &KeyRef) -> Option<Key>;

    /// Estimates the effect of a release on new jobs.
    fn forecast(&self, _keys: &[Key]) -> Option<String> {
        None
    }

    /// Counts the schedules that keep adding jobs to a queue after it is obliterated.
    async fn surviving_schedules(&self, _queue: &QueueName) -> Result<u64, ApiError> {
        Ok(0)
    }

    /// Plans a cleanup. A source may stop reading at the `deadline`.
    async fn plan_cleanup(
        &self,
        queue: QueueName,
        cleanup: Cleanup,
        deadline: Option<Instant>,
    ) -> Result<CleanPlan, Error>;

    /// Updates cached rows, so that the next view shows the change.
    async fn refresh(&self, _change: Applied<'_>) {}
}
