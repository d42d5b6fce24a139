//! What the app reads of the engine directly: queues, groups, pages of jobs.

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

/// A group in numbers.
#[derive(Clone, Debug, PartialEq)]
pub struct GroupView {
    /// Its id.
    pub name: Arc<str>,
    /// Ready and delayed jobs.
    pub queued: u64,
    /// Active jobs.
    pub active: u64,
    /// What is set for it.
    pub settings: GroupSettings,
}

/// A queue in numbers.
#[derive(Clone, Debug)]
pub struct QueueView {
    /// Its number; keys carry it.
    pub id: QueueId,
    pub name: Arc<str>,
    /// Nothing is taken from it.
    pub paused: bool,
    /// Jobs per state, as GetJobCounts gives them.
    pub counts: JobCounts,
    /// Keys held in it.
    pub keys: usize,
    /// Pulls that wait for a job.
    pub parked: usize,
    /// When a pull last returned without a job and without waiting.
    pub polled_at: Option<Timestamp>,
    /// Its stall configuration.
    pub stall: StallConfig,
    /// What becomes of its dead letters; `max_entries` is set.
    pub dlq: DlqConfig,
    pub limits: Limits,
    /// How many groups have something to tell.
    pub groups: usize,
    /// When the oldest ready job was added.
    pub oldest_ready_at: Option<Timestamp>,
}

/// Which jobs a page shows. Order: active, waiting and prioritized (next to run first), delayed (soonest first),
/// waiting-children, failed and completed (newest first); within a state queue by queue.
#[derive(Clone, Debug, Default)]
pub struct JobsQuery {
    /// One queue; none = all.
    pub queue: Option<Arc<str>>,
    /// One state; none = all.
    pub state: Option<JobState>,
    /// Where the page before ended, as that page said; none = from the start.
    pub after: Option<String>,
    /// At most this many.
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
    /// Generations, to be looked up with `Engine::job_by_key`.
    pub jobs: Vec<Generation>,
    /// Ask again with this for what follows; none = this was the last page.
    pub next: Option<String>,
    /// Jobs checked. When the bound was reached before the page was full, `next` is set and the page may be short.
    pub scanned: usize,
}

/// What becomes of a job that a page checks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Look {
    /// It is in the page.
    Take,
    /// It is not.
    Pass,
    /// It was not checked: the page ends before it.
    Stop,
}

impl Look {
    /// In the page, if it is meant.
    pub fn take_if(meant: bool) -> Look {
        if meant { Look::Take } else { Look::Pass }
    }
}
