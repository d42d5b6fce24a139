//! Views of queue limits and groups.

use serde::{Deserialize, Serialize};

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct RateLimit {
    /// With 0, no job is delivered.
    pub max: u64,
    pub duration_ms: u64,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct QueueLimits {
    /// The maximum number of active jobs.
    pub concurrency: Option<u64>,
    pub rate: Option<RateLimit>,
    /// Overrides `rate` until `temporaryUntil`.
    pub temporary_rate: Option<RateLimit>,
    pub temporary_until: Option<i64>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct GroupRow {
    pub name: String,
    /// Ready and delayed jobs.
    pub waiting: u64,
    pub active: u64,
    pub paused: bool,
    /// Describes the group's other limits. Empty if it has none.
    pub limits: String,
}

/// The groups of a queue, sorted by name.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct GroupsView {
    pub limits: QueueLimits,
    /// May be fewer than `total`.
    pub rows: Vec<GroupRow>,
    pub total: u64,
}
