//! Views that the UI reads directly from the engine: queues, groups and pages of jobs.

use crate::api::reply::{BlockerRecord, JobCounts};
use crate::model::ids::{EntryId, Generation, QueueId};
use crate::model::job_state::JobState;
use crate::model::settings::{DlqConfig, GroupSettings, Limits, StallConfig};
use crate::time::Timestamp;
use rustc_hash::FxHashMap;
use std::sync::Arc;

/// Selects the keys to list.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct KeyFilter {
    /// `None` selects all queues.
    pub queue: Option<Arc<str>>,
    /// Selects one key of `queue`.
    pub key: Option<Arc<str>>,
    /// Selects the keys that were registered after this one. Unlike an offset, it skips nothing when earlier keys are released.
    pub after: Option<EntryId>,
}

/// The results of [`Engine::blocker`](crate::Engine::blocker) by waiting job. Valid until the engine changes.
#[derive(Debug, Default)]
pub struct BlockerCache(pub(crate) FxHashMap<Generation, Option<BlockerRecord>>);

/// A summary of a group.
#[derive(Clone, Debug, PartialEq)]
pub struct GroupView {
    /// The group ID.
    pub name: Arc<str>,
    /// Number of ready and delayed jobs.
    pub queued: u64,
    pub active: u64,
    pub settings: GroupSettings,
}

/// A summary of a queue.
#[derive(Clone, Debug)]
pub struct QueueView {
    /// The internal ID, by which key entries refer to the queue.
    pub id: QueueId,
    pub name: Arc<str>,
    pub paused: bool,
    /// Jobs per state, as `GetJobCounts` reports them.
    pub counts: JobCounts,
    /// Number of held keys.
    pub keys: usize,
    /// Number of pulls that are waiting for a job.
    pub parked: usize,
    /// When a pull last returned without a job and without waiting.
    pub polled_at: Option<Timestamp>,
    pub stall: StallConfig,
    /// `max_entries` is always set.
    pub dlq: DlqConfig,
    pub limits: Limits,
    /// Number of groups that the queue keeps state for.
    pub groups: usize,
    /// When the oldest ready job was added.
    pub oldest_ready_at: Option<Timestamp>,
}

/// Selects a page of jobs. The order is active, waiting and prioritized (next to run first), delayed (soonest first), waiting-children,
/// failed and completed (newest first). Within a state, jobs are grouped by queue.
#[derive(Clone, Debug, Default)]
pub struct JobsQuery {
    /// `None` selects all queues.
    pub queue: Option<Arc<str>>,
    /// `None` selects all states.
    pub state: Option<JobState>,
    /// The `next` cursor of the previous page. `None` selects the first page.
    pub after: Option<String>,
    pub limit: usize,
}

/// An order of jobs that is read from indexes. Jobs that compare equal are listed newest first.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum JobOrder {
    Created,
    /// By the queue's name.
    Queue,
    State,
    /// Failed jobs by the time of their failure, and other jobs by the time of their creation.
    Failed,
}

#[derive(Clone, Debug, Default)]
pub struct JobsPage {
    /// Look these up with `Engine::job_by_generation`.
    pub jobs: Vec<Generation>,
    /// The cursor for the next page. `None` on the last page.
    pub next: Option<String>,
    /// Number of jobs scanned. If the scan limit is reached before the page is full, `next` is set and the page may be short.
    pub scanned: usize,
}

/// A filter's verdict on a job during a page scan.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ScanAction {
    /// Include the job in the page.
    Include,
    /// Skip the job.
    Skip,
    /// End the page before this job, without checking it.
    Stop,
}

impl ScanAction {
    pub fn include_if(matches: bool) -> ScanAction {
        if matches { ScanAction::Include } else { ScanAction::Skip }
    }
}
