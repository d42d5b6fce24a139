//! Views of the job list and the job drawer.

use onceover_backend::trace::Caller;
use serde::{Deserialize, Serialize};

use super::{ActionStatus, JobState, LifeSpan, Named, Strategy, Text};
use crate::api::request::JobPart;

/// A page of jobs. Processing order is by state and then by queue: active, ready (next to run first), delayed (soonest first),
/// waiting for children, failed and completed (newest first).
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct JobsPage {
    pub revision: u64,
    pub now: i64,
    pub rows: Vec<JobRow>,
    pub next: Option<String>,
    /// The number of matching jobs. With a filter, this may be a lower bound.
    pub total: u64,
    /// Whether `total` is exact.
    pub counted: bool,
    /// The number of jobs that the queue, state and filter exclude.
    pub hidden: u64,
    /// The counts of the selected queue, or of all queues.
    pub counts: JobCounts,
    /// Set if a search reached its time limit before it filled the page. `next` continues the search.
    pub note: Option<String>,
    /// Whether `counts` are only lower bounds, because the server did not report all of them.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[cfg_attr(test, ts(as = "Option<_>", optional))]
    pub counts_unknown: bool,
    /// Explains why the jobs are not in the requested order.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, ts(optional))]
    pub unsorted: Option<String>,
    /// Explains why the jobs are only roughly in the requested order.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, ts(optional))]
    pub roughly_sorted: Option<String>,
    /// The number of removed jobs for the selected queue or for all queues, if the query asks for it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, ts(optional))]
    pub removed: Option<u64>,
    /// In a list of removed jobs, the last change that can be undone, or else the last that has saved one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, ts(optional))]
    pub saved_change: Option<String>,
    /// Whether any listed job of that change can be brought back.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, ts(optional))]
    pub can_bring_back: Option<bool>,
    /// Explains why the requested change has no copies.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, ts(optional))]
    pub missing_copies: Option<String>,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct JobCounts {
    pub all: u64,
    pub waiting: u64,
    pub prioritized: u64,
    pub delayed: u64,
    pub active: u64,
    pub waiting_children: u64,
    pub completed: u64,
    pub failed: u64,
}

/// A search match with its surrounding text.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct SearchMatch {
    /// The field that matched: `key`, `error` or `data`, or in a preview any filter field.
    pub place: String,
    pub before: String,
    pub word: String,
    pub after: String,
}

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct JobRow {
    pub id: String,
    /// Whether a client chose the ID. The UI shortens generated IDs.
    pub custom_id: bool,
    pub name: String,
    pub queue: String,
    pub state: JobState,
    pub key: Option<JobKey>,
    /// The number of attempts started.
    pub attempts_made: u32,
    pub attempts_max: Option<u32>,
    pub created_at: Option<i64>,
    /// When a delayed job becomes ready.
    pub run_at: Option<i64>,
    /// The start of the current or last attempt.
    pub started_at: Option<i64>,
    pub finished_at: Option<i64>,
    /// The first line of the last error.
    pub error: Option<String>,
    /// How often the job stalled or lost its lock.
    pub stalls: u32,
    /// The worker of an active job.
    pub holder: Option<JobHolder>,
    /// The protocol's failure reason for a dead letter.
    pub reason: Option<String>,
    /// Set if the search matched text that the row does not otherwise show.
    pub found: Option<SearchMatch>,
    /// The payload's size, if it is too large to load with a list from a remote server.
    pub large_bytes: Option<u64>,
    /// Whether `attemptsMade` is a placeholder, because the server did not report it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[cfg_attr(test, ts(as = "Option<_>", optional))]
    pub attempts_unknown: bool,
    /// Set if the job no longer exists, and the row comes from the add log.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, ts(optional))]
    pub removed: Option<Removal>,
    /// When the connection that took an active BullMQ or Bull job closed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, ts(optional))]
    pub disconnected_at: Option<i64>,
    /// Whether a BullMQ or Bull job is active although its lock has expired.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[cfg_attr(test, ts(as = "Option<_>", optional))]
    pub is_abandoned: bool,
    /// The progress that an active job has reported, such as `42%`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, ts(optional))]
    pub progress: Option<String>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct Removal {
    pub at: i64,
    /// The add that created the job.
    pub seq: u64,
    /// True if a crash has lost the removal. `at` is then the time of the restart.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, ts(optional))]
    pub is_lost: Option<bool>,
    /// True if the job's saved copy has been added again.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, ts(optional))]
    pub is_brought_back: Option<bool>,
    /// True if the add of the job's saved copy was sent, but not confirmed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, ts(optional))]
    pub may_be_back: Option<bool>,
    /// The add that has replayed the job's add, if its job is pending or has completed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, ts(optional))]
    pub replayed_by: Option<u64>,
    /// The change that removed the job, if it has saved a copy.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, ts(optional))]
    pub change: Option<String>,
    /// Set for a saved copy, whose `seq` is 0.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, ts(optional))]
    pub copy: Option<SavedCopy>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct SavedCopy {
    pub id: String,
    /// Whether the server has confirmed the removal.
    pub is_confirmed: bool,
    /// Whether the copy certainly comes from the connected server.
    pub is_same_server: bool,
}

/// Says which of the jobs that a change deletes will be saved.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct CopiesNote {
    pub text: String,
    /// Whether some jobs cannot be saved.
    pub is_warning: bool,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct JobHolder {
    /// The name of the registered worker, or else of the process, or else of the lock's owner.
    pub name: String,
    /// The process and connection that pulled the job. Absent if that connection has closed.
    pub client: Option<String>,
    pub pid: Option<u32>,
    /// If the worker is gone, when it disconnected or was last seen.
    pub gone_since: Option<i64>,
    /// When the lock expires. Absent if the job has no lock.
    pub lease_ends_at: Option<i64>,
    /// The lock's full duration.
    pub lease_ms: Option<i64>,
    pub renewals: u32,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct JobKey {
    pub key: String,
    /// Whether this job owns the key.
    pub held: bool,
    /// Whether the key has not been read since the job was added, so that the job may own it although `held` is false.
    pub is_unknown: bool,
    /// The key's owner, if that is another job.
    pub holder_id: Option<String>,
    pub ttl_ms: Option<i64>,
    pub expires_at: Option<i64>,
    /// Whether the key can expire later than `expiresAt`, because the server does not report extensions.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[cfg_attr(test, ts(as = "Option<_>", optional))]
    pub ttl_is_minimum: bool,
    /// Absent if the server does not report it. `ttlMs` is then unknown too.
    pub strategy: Option<Strategy>,
    /// The number of adds that were deduplicated against this job.
    pub absorbed: u64,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct JobDetail {
    pub revision: u64,
    pub now: i64,
    pub row: JobRow,
    /// Higher priorities run first.
    pub priority: i32,
    /// The options that differ from the defaults, with their protocol names.
    pub options: Vec<Named>,
    pub times: Vec<TimeEntry>,
    /// The intervals of the job's timeline, oldest first.
    pub life: Vec<LifeSpan>,
    /// The payload edits, as spans without a length. Absent if none was recorded.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, ts(optional))]
    pub edits: Option<Vec<LifeSpan>>,
    pub in_flow: bool,
    /// Must be sent back to edit the payload.
    pub generation: u64,
    /// An opaque version of the payload, which must be sent back to edit it.
    pub data_mark: String,
    /// The add that created the job, if it is still in the add log.
    pub add_seq: Option<u64>,
    /// The lines that made that add, innermost first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[cfg_attr(test, ts(as = "Option<Vec<crate::typescript_tests::Caller>>", optional))]
    pub callers: Vec<Caller>,
    pub progress: Option<String>,
    pub data: Text,
    pub result: Option<Text>,
    /// Newest first.
    pub errors: Vec<JobError>,
    /// Oldest first.
    pub logs: Vec<LogLine>,
    /// The job record as a client receives it.
    pub raw: Text,
    /// Fields on a remote server that are too large to load until they are requested with `JobData`.
    pub not_loaded: Vec<NotLoaded>,
    pub can: Vec<ActionStatus>,
    /// Explains why a job is gone, or what keeps it from starting.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, ts(optional))]
    pub note: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, ts(optional))]
    pub blocker: Option<BlockingJob>,
}

/// The failed or missing job that keeps another job waiting.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct BlockingJob {
    /// Absent if the job no longer exists.
    pub id: Option<String>,
    /// The text by which `title` and `text` refer to the job: its name, or else its ID.
    pub name: String,
    pub title: String,
    pub text: String,
    pub error: Option<JobError>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct NotLoaded {
    pub part: JobPart,
    /// Absent if the server does not report the size.
    pub bytes: Option<u64>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct TimeEntry {
    pub label: String,
    pub at: i64,
}

/// A failed attempt.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct JobError {
    /// Starts at 1.
    pub attempt: u32,
    pub at: Option<i64>,
    pub message: String,
    /// Empty if the worker sent no stack trace.
    pub stack: String,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct LogLine {
    pub at: Option<i64>,
    /// Empty if the worker sent no level.
    pub level: String,
    pub text: String,
}

/// The expected effect of a bulk action.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct JobsPreview {
    pub revision: u64,
    pub now: i64,
    /// The number of selected jobs.
    pub total: u64,
    /// The number of jobs whose current state allows the action.
    pub possible: u64,
    pub counts: JobCounts,
    /// The number of jobs that hold a key.
    pub keys: u64,
    /// The number of further keys that the jobs may hold. See [`JobKey::is_unknown`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, ts(optional))]
    pub unknown_keys: Option<u64>,
    pub sample: Vec<JobRow>,
    /// What the action does to other work, which jobs it skips, and whether more jobs match than it can change.
    pub note: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, ts(optional))]
    pub copies: Option<CopiesNote>,
    /// Identifies these jobs in their current states. The confirmation sends it back.
    pub plan: String,
}

/// The preview of a change to a flow or a schedule.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct ChangePreview {
    /// What the change does.
    pub text: String,
    /// The first of the jobs that it deletes or brings back.
    pub deleted: Vec<super::FlowJob>,
    pub deleted_total: u64,
    /// The work that it deletes or repeats. Each line is a paragraph.
    pub warning: Option<String>,
    /// The confirmation sends this back.
    pub plan: Option<String>,
}
