//! Questions about jobs, queues and keys.

use crate::api::view::KeyFilter;
use crate::model::ids::JobId;
use crate::model::job_state::ListState;
use std::sync::Arc;

/// A question, which changes nothing. Each variant names its wire command.
#[derive(Clone, Debug, PartialEq)]
pub enum Query {
    GetJob {
        id: JobId,
    },
    /// GetJobByCustomId: the live job only.
    GetJobByCustomId {
        /// The custom id.
        id: JobId,
    },
    GetState {
        id: JobId,
    },
    GetResult {
        id: JobId,
    },
    GetProgress {
        id: JobId,
    },
    GetJobs {
        queue: Arc<str>,
        /// Empty = all.
        states: Vec<ListState>,
        /// Whether a state was named that does not exist, which lists nothing.
        unknown_state: bool,
        /// Skip this many.
        offset: usize,
        /// At most this many.
        limit: usize,
        /// Oldest first.
        ascending: bool,
    },
    GetJobCounts {
        queue: Arc<str>,
    },
    GetCountsPerPriority {
        queue: Arc<str>,
    },
    Count {
        queue: Arc<str>,
    },
    GetLogs {
        id: JobId,
        /// First line.
        start: usize,
        /// Last line, inclusive; negative = none.
        end: Option<i64>,
    },
    GetDeduplicationJobId {
        queue: Arc<str>,
        key: Arc<str>,
    },
    ListDeduplicationKeys {
        filter: Box<KeyFilter>,
        /// Skip this many.
        offset: usize,
        /// At most this many.
        limit: usize,
    },
    IsPaused {
        queue: Arc<str>,
    },
    ListQueues,
    GetStallConfig {
        queue: Arc<str>,
    },
    /// Metrics, Stats: totals of the broker.
    Totals,
}
