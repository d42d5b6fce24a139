//! The request to clean a queue, and to preview that.

use crate::api::view::JobState;
use serde::{Deserialize, Serialize};

/// Selects a queue's old jobs in the state `completed`, `failed`, `waiting`, `prioritized` or `delayed`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct CleanRequest {
    pub queue: String,
    pub state: JobState,
    pub older_than_ms: u64,
    /// The `until` of a preview. Jobs that have reached the age since then are kept.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, ts(optional))]
    pub until: Option<i64>,
}

impl CleanRequest {
    /// Returns the latest time at which a selected job finished, or was added if it is unfinished.
    pub fn cutoff(&self, now: i64) -> i64 {
        now.saturating_sub_unsigned(self.older_than_ms).min(self.until.unwrap_or(i64::MAX))
    }
}
