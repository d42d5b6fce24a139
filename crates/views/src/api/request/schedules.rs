//! Requests about schedules.

use serde::{Deserialize, Serialize};

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase", default)]
pub struct SchedulesQuery {
    /// A case-insensitive substring of the schedule's name, job name or queue.
    pub filter: String,
    pub sort: SchedulesSort,
    /// Reverses the column's default order.
    pub reverse: bool,
    /// The previous page's `next`.
    pub after: Option<String>,
    /// At most 200.
    pub limit: u32,
}

/// The sortable columns of the schedule list. Ties are sorted by name.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub enum SchedulesSort {
    #[default]
    Name,
    Queue,
    /// Soonest first.
    Next,
    /// Most runs first.
    Executions,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub struct ScheduleRef {
    pub queue: String,
    pub name: String,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct ScheduleAct {
    pub name: String,
    pub act: ScheduleVerb,
    /// The queue in the schedule's row. Required for BullMQ and Bull.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, ts(optional))]
    pub queue: Option<String>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub enum ScheduleVerb {
    /// Deletes the schedule and keeps the jobs that it created.
    Delete,
}
