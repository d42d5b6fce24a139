//! Views of schedules.

use serde::{Deserialize, Serialize};

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct SchedulesView {
    pub revision: u64,
    pub now: i64,
    /// The number of schedules, regardless of the filter.
    pub all: u64,
    /// The number of matching schedules.
    pub total: u64,
    pub hidden: u64,
    /// The source and version of the time zone database.
    pub zone_rules: String,
    pub rows: Vec<ScheduleRow>,
    pub next: Option<String>,
    /// Explains why the list is incomplete.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, ts(optional))]
    pub note: Option<String>,
}

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct ScheduleRow {
    pub name: String,
    pub queue: String,
    pub job_name: String,
    /// The cron expression. Absent for an interval.
    pub pattern: Option<String>,
    /// Describes when the schedule runs.
    pub words: String,
    /// The pattern's effective time zone. Empty for an interval.
    pub zone: String,
    /// Whether the schedule has no time zone and uses the broker's.
    pub own_zone: bool,
    /// The next run or, after the last run, when the schedule will be removed.
    pub next_run: i64,
    pub executions: u64,
    /// Whether `executions` is a placeholder, because the server does not show it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[cfg_attr(test, ts(as = "Option<_>", optional))]
    pub executions_unknown: bool,
    /// The part of the ID that the jobs of a BullMQ or Bull schedule share.
    #[serde(skip)]
    pub job_id_stem: Option<String>,
    /// The maximum number of runs.
    pub limit: Option<u64>,
    pub finished: bool,
    /// When the schedule was last due, or for BullMQ and Bull when its last run started.
    pub last_at: Option<i64>,
    /// Describes the result of the last run.
    pub last: String,
    /// The job that the last run created or was deduplicated against.
    pub last_job: Option<String>,
    /// Why a remote schedule will not run again.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, ts(optional))]
    pub note: Option<String>,
}
