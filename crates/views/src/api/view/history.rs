//! Views of the History screen.

use super::PastAlert;
use serde::{Deserialize, Serialize};

/// The metrics of a period and of the previous period.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct HistoryView {
    pub now: i64,
    /// The queues that can be selected.
    pub queues: Vec<String>,
    /// The interval that each point covers.
    pub step_ms: i64,
    /// Oldest first. The last interval is incomplete.
    pub points: Vec<HistoryPoint>,
    /// The aggregate of `points`.
    pub total: HistoryPoint,
    /// The same number of points from the previous period.
    pub before: Vec<HistoryPoint>,
    pub total_before: HistoryPoint,
    /// The number of waiting jobs at the last check, if that was recent.
    pub depth_now: Option<u64>,
    /// The alerts that overlap `points`, including active ones, oldest first. At most 200.
    pub alerts: Vec<PastAlert>,
    /// Describes data that is missing from the charts.
    pub notes: Vec<String>,
}

/// The metrics of one interval. Durations are in milliseconds, and absent if there was nothing to measure.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct HistoryPoint {
    /// The start of the interval.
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
    /// The most waiting jobs at any check, including prioritized ones. Absent if unknown.
    pub depth: Option<u64>,
    /// Whether nothing is known about this interval. The counts are then placeholders.
    pub gap: bool,
    /// Whether the four counts of adds are placeholders.
    pub adds_unknown: bool,
}

/// The most common errors, slowest job names and most duplicated keys in a time range, worst first.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct HotspotsView {
    pub errors: Vec<ErrorGroup>,
    pub slowest: Vec<SlowName>,
    pub keys: Vec<DuplicatedKey>,
    /// Describes the data that the results are based on.
    pub note: String,
}

/// Jobs whose last errors differ only in numbers and IDs.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct ErrorGroup {
    /// The text that the errors share, split where they differ.
    pub parts: Vec<String>,
    /// The first line of one of the errors.
    pub example: String,
    pub jobs: u64,
    /// The number of these jobs that failed permanently.
    pub failed: u64,
    /// A sample of their names.
    pub names: Vec<String>,
}

/// The run times of the jobs with one name, in milliseconds.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct SlowName {
    pub queue: String,
    pub name: String,
    pub jobs: u64,
    pub median: i64,
    pub p95: i64,
}

/// A key and its number of duplicates.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct DuplicatedKey {
    pub queue: String,
    pub key: String,
    /// Whether `key` is a job ID.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[cfg_attr(test, ts(optional, as = "Option<bool>"))]
    pub is_job_id: bool,
    pub absorbed: u64,
}
