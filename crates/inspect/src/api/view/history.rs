//! Views of the past: curves, and what hurt most.

use serde::{Deserialize, Serialize};

/// A period beside the one before it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS), ts(export))]
#[serde(rename_all = "camelCase")]
pub struct HistoryView {
    /// The broker's clock, in ms.
    pub now: i64,
    /// Those that can be asked for.
    pub queues: Vec<String>,
    /// How long each point lasts, in ms.
    pub step_ms: i64,
    /// Oldest first; the last one is still running.
    pub points: Vec<HistoryPoint>,
    /// All of them as one.
    pub total: HistoryPoint,
    /// As many of the period before.
    pub before: Vec<HistoryPoint>,
    pub total_before: HistoryPoint,
    /// What the curves lack.
    pub notes: Vec<String>,
}

/// What happened in some time. Durations are in ms, and absent where there was nothing to measure.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS), ts(export))]
#[serde(rename_all = "camelCase")]
pub struct HistoryPoint {
    /// When it began, in ms.
    pub at: i64,
    pub created: u64,
    pub absorbed: u64,
    pub replaced: u64,
    pub rejected: u64,
    pub completed: u64,
    pub failed: u64,
    pub waited_median: Option<i64>,
    pub waited_p95: Option<i64>,
    pub ran_median: Option<i64>,
    pub ran_p95: Option<i64>,
    pub oldest_wait: Option<i64>,
}

/// What hurt most in some time, the worst first.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS), ts(export))]
#[serde(rename_all = "camelCase")]
pub struct HotspotsView {
    pub errors: Vec<ErrorGroup>,
    pub slowest: Vec<SlowName>,
    pub keys: Vec<AbsorbingKey>,
    /// What they were found among.
    pub note: String,
}

/// Jobs whose last errors say the same but for numbers and ids.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS), ts(export))]
#[serde(rename_all = "camelCase")]
pub struct ErrorGroup {
    /// What they say; something else stands between two parts in each.
    pub parts: Vec<String>,
    /// The first line of one of them.
    pub example: String,
    pub jobs: u64,
    /// Those of them that failed for good.
    pub failed: u64,
    /// Some of their names.
    pub names: Vec<String>,
}

/// How long the jobs of one name ran, in ms.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS), ts(export))]
#[serde(rename_all = "camelCase")]
pub struct SlowName {
    pub queue: String,
    pub name: String,
    pub jobs: u64,
    pub median: i64,
    pub p95: i64,
}

/// A key, and how many adds made no job because of it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS), ts(export))]
#[serde(rename_all = "camelCase")]
pub struct AbsorbingKey {
    pub queue: String,
    pub key: String,
    pub absorbed: u64,
}
