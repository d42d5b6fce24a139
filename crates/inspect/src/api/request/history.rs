//! Questions about the past.

use serde::{Deserialize, Serialize};

/// How far to look back.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS), ts(export))]
#[serde(rename_all = "camelCase")]
pub enum HistoryPeriod {
    Hour,
    Day,
    Week,
    Month,
}

/// Which curves are wanted.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS), ts(export))]
#[serde(rename_all = "camelCase")]
pub struct HistoryQuery {
    /// Absent for all together.
    pub queue: Option<String>,
    pub period: HistoryPeriod,
}

/// Of which time the worst errors, names and keys are wanted.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS), ts(export))]
#[serde(rename_all = "camelCase")]
pub struct HotspotsQuery {
    /// Absent for all.
    pub queue: Option<String>,
    /// Its first moment, in ms.
    pub from: i64,
    /// The first moment behind it, in ms.
    pub to: i64,
}
