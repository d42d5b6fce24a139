//! Requests about queue limits and groups.

use crate::api::view::RateLimit;
use serde::{Deserialize, Serialize};

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct QueueRef {
    pub queue: String,
}

/// Replaces a queue's limits. An absent limit is cleared, and any temporary rate limit ends.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct LimitChange {
    pub queue: String,
    /// Maximum number of active jobs. With 0, no job is delivered.
    pub concurrency: Option<u64>,
    pub rate: Option<RateLimit>,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct GroupPause {
    pub queue: String,
    pub group: String,
    pub paused: bool,
}
