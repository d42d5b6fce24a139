//! Queries for jobs, queues and keys.

use crate::api::view::KeyFilter;
use crate::model::ids::JobId;
use crate::model::job_state::ListState;
use std::sync::Arc;

/// A read-only request. Variants are named after their wire commands, unless documented otherwise.
#[derive(Clone, Debug, PartialEq)]
pub enum Query {
    GetJob {
        id: JobId,
    },
    GetJobWithVersion {
        id: JobId,
    },
    /// Finds only an unfinished job.
    GetJobByCustomId {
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
        /// Empty selects all states, unless `unknown_state` is set.
        states: Vec<ListState>,
        /// Whether the request named a state that does not exist. Such a state matches no jobs.
        unknown_state: bool,
        offset: usize,
        limit: usize,
        /// Whether to list the oldest jobs first.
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
        /// Index of the first line.
        start: usize,
        /// Index of the last line, inclusive. A negative index selects no lines.
        end: Option<i64>,
    },
    GetDeduplicationJobId {
        queue: Arc<str>,
        key: Arc<str>,
    },
    ListDeduplicationKeys {
        filter: Box<KeyFilter>,
        offset: usize,
        limit: usize,
    },
    IsPaused {
        queue: Arc<str>,
    },
    ListQueues,
    GetStallConfig {
        queue: Arc<str>,
    },
    /// `Metrics` and `Stats`: broker-wide totals.
    Totals,
}
