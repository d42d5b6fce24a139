//! An add written in the composer. It is validated by encoding it as a client's frame and decoding that frame.

use serde::{Deserialize, Serialize};

/// The options of an add. An absent option has the same default as it has for a client.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase", default)]
pub struct NewAdd {
    /// The logged add that this one was copied from.
    pub origin: Option<u64>,
    /// Set for a replay. The options and payload values that are not edited are sent exactly as in the original.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, ts(optional))]
    pub source: Option<DraftSource>,
    pub queue: String,
    /// Empty for the default name.
    pub name: String,
    /// The payload as text, or empty for no payload. If absent, the original payload is sent unchanged.
    pub data_text: Option<String>,
    pub job_id: Option<String>,
    pub dedup_id: Option<String>,
    /// Uses the payload's hash as the key, unless `dedupId` is set.
    pub dedup_hash: bool,
    /// The TTL of the deduplication key.
    pub ttl_ms: Option<u64>,
    pub extend: bool,
    pub replace: bool,
    /// Defers the add while the owner is active.
    pub keep_last_if_active: bool,
    /// Gives a delayed owner the delay of this add. Only BullMQ supports it.
    pub reschedule: bool,
    pub delay_ms: Option<u64>,
    /// Higher priorities run first. Within a group, lower priorities run first.
    pub priority: Option<i32>,
    pub attempts: Option<u32>,
    pub backoff: Option<BackoffOptions>,
    pub timeout_ms: Option<u64>,
    /// The job is dropped if no worker pulls it within this time.
    pub job_ttl_ms: Option<u64>,
    pub lifo: bool,
    /// The add survives a power failure, not only a killed process.
    pub durable: bool,
    pub remove_on_complete: bool,
    pub remove_on_fail: bool,
    pub stall_timeout_ms: Option<u64>,
    pub tags: Vec<String>,
    /// IDs of jobs that must complete first.
    pub depends_on: Vec<String>,
    pub parent_id: Option<String>,
    pub children_ids: Vec<String>,
    pub group_id: Option<String>,
    /// The add is rejected if the group already has this many queued jobs.
    pub group_max_size: Option<u64>,
    /// The job's creation time, in milliseconds since the epoch.
    pub timestamp: Option<i64>,
    pub stack_trace_limit: Option<u32>,
    pub keep_logs: Option<f64>,
    /// Maximum payload size in bytes.
    pub size_limit: Option<f64>,
    /// This and the next five options are only stored with the job.
    pub debounce_id: Option<String>,
    pub debounce_ttl: Option<f64>,
    pub fail_parent_on_failure: bool,
    pub remove_dependency_on_failure: bool,
    pub continue_parent_on_failure: bool,
    pub ignore_dependency_on_failure: bool,
    pub repeat: Option<RepeatOptions>,
}

/// The original request of a replay, which the server keeps so that it can outlive its job.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub struct DraftSource {
    pub token: String,
    /// The job by which the user selected the add.
    pub job: Option<String>,
}

/// The delay before a retry. Sent as a number if `kind` is absent, and as an object otherwise.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct BackoffOptions {
    pub kind: Option<BackoffKind>,
    pub delay_ms: u64,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, ts(optional))]
    pub max_delay_ms: Option<u64>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub enum BackoffKind {
    Fixed,
    Exponential,
}

/// Makes a job schedule its next run when it completes.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct RepeatOptions {
    /// The interval from completion to the next run. If absent, `pattern` applies.
    pub every_ms: Option<u64>,
    /// A cron expression.
    pub pattern: Option<String>,
    pub tz: Option<String>,
    /// Whether the first run starts immediately. Defaults to true for an interval and false for a pattern.
    pub immediately: Option<bool>,
    /// In milliseconds since the epoch, like `endDate`.
    pub start_date: Option<i64>,
    pub end_date: Option<i64>,
    /// Maximum number of repetitions.
    pub limit: Option<u64>,
    /// The zero-based number of this occurrence.
    #[serde(default)]
    pub count: u64,
    /// Shifts later runs. A negative value makes them earlier.
    pub offset_ms: Option<i64>,
    /// The client's name for the series.
    pub job_id: Option<String>,
}
