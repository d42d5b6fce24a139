//! The preview of cleaning a queue.

use super::JobState;
use serde::{Deserialize, Serialize};

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct CleanPreview {
    pub revision: u64,
    pub now: i64,
    /// Identifies the jobs that will be deleted. The confirmation sends it back.
    pub plan: String,
    /// The cutoff time.
    pub until: i64,
    pub states: Vec<CleanableState>,
    /// The jobs in the selected state. Absent if the server does not report it.
    pub total: Option<u64>,
    /// The jobs that will be deleted.
    pub matching: u64,
    /// The IDs of the first of those jobs.
    pub job_ids: Vec<String>,
    /// If false, more jobs may be old enough than one cleanup takes.
    pub exact: bool,
    /// Describes what will be deleted.
    pub deleted: String,
    /// Describes what will be kept.
    pub kept: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, ts(optional))]
    pub copies: Option<super::CopiesNote>,
    /// Describes what the cleanup may do to other work.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, ts(optional))]
    pub warning: Option<String>,
}

/// Whether the jobs in a state can be cleaned.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct CleanableState {
    pub state: JobState,
    pub allowed: bool,
    pub reason: Option<String>,
    pub jobs: Option<u64>,
}
