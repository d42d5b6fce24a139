//! Requests for the History screen.

use serde::{Deserialize, Serialize};

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub enum HistoryPeriod {
    Hour,
    Day,
    Week,
    Month,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct HistoryQuery {
    /// Absent for the total of all queues.
    pub queue: Option<String>,
    pub period: HistoryPeriod,
}

/// Requests the most common errors, slowest job names and most duplicated keys in a time range.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct HotspotsQuery {
    /// Absent for all queues.
    pub queue: Option<String>,
    /// The inclusive start, in milliseconds since the epoch.
    pub from: i64,
    /// The exclusive end.
    pub to: i64,
}
