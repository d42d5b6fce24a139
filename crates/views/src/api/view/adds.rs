//! Views of the add log, which has one entry for each add that reached the broker.

use onceover_backend::status::AddStatus;
use onceover_backend::trace::Caller;
use onceover_engine::model::key::DecisionCode;
use serde::{Deserialize, Serialize};

use super::{ActionStatus, Chip, Fact, JobState, Named, Text, Trial};

/// A page of the add log, newest first.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct AddsPage {
    pub revision: u64,
    pub now: i64,
    pub rows: Vec<AddRow>,
    /// The cursor of the next older page, or absent on the last page.
    pub next: Option<String>,
    /// The newest entry in the log, even if it does not match. 0 if the log is empty.
    pub newest_seq: u64,
    /// The number of matching entries after the query's `since`.
    pub newer: u64,
    /// The number of matching entries.
    pub total: u64,
    /// The number of entries that the filter and chip exclude.
    pub hidden: u64,
    pub counts: AddCounts,
    /// Set if the search did not cover the entire log.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, ts(optional))]
    pub note: Option<String>,
    /// Describes older entries that are missing from the log.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, ts(optional))]
    pub gap: Option<String>,
}

/// The number of adds that match each quick filter.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct AddCounts {
    pub all: u64,
    pub collapsed: u64,
    pub rejected: u64,
    pub data_differs: u64,
    pub replays: u64,
    pub may_run_twice: u64,
    pub late: u64,
    /// Absent while adds arrive too fast, unless the query selects by status.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, ts(optional))]
    pub statuses: Option<StatusCounts>,
}

#[derive(Debug, Clone, Copy, Default, Eq, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct StatusCounts {
    pub not_run: u64,
    pub repeated: u64,
    pub superseded: u64,
}

/// What follows from an add's status.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct WorkView {
    /// Explains the status.
    pub text: String,
    /// Replaces the decision as the add's heading.
    pub heading: Option<String>,
    /// Whether a replay is advisable.
    pub is_missing: bool,
    /// Whether a key's TTL dropped the add on purpose.
    pub is_throttled: bool,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct RecoveryPreview {
    /// The number of adds that will be sent.
    pub total: u64,
    pub summary: Vec<String>,
    pub warnings: Vec<String>,
    /// Whether a key has more than one of the selected adds.
    pub has_others: bool,
    pub sample: Vec<RecoveryRow>,
    pub plan: String,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct RecoveryRow {
    pub seq: u64,
    pub queue: String,
    /// The key, the job ID, or else the job name.
    pub key: String,
    pub data_preview: String,
}

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct AddRow {
    /// The entry's sequence number in the log.
    pub seq: u64,
    pub at: i64,
    /// The sender: a process and connection, `UI` or `scheduler`.
    pub client: String,
    pub queue: String,
    pub name: String,
    pub id_kind: IdKind,
    /// The key, job ID or hash, or empty if there is none.
    pub id_text: String,
    /// Absent if the decision is unknown.
    #[cfg_attr(test, ts(as = "Option<crate::typescript_tests::Decision>"))]
    pub decision: Option<DecisionCode>,
    pub chip: Chip,
    /// Whether the row is highlighted as a warning.
    pub warn: bool,
    /// The job that was created or returned.
    pub job_id: Option<String>,
    /// The explanation of the decision.
    pub why: String,
    /// The explanation to show below a heading that names the decision.
    pub reason: String,
    /// A version of `why` that fits on two lines of a list. It starts with the decision's name.
    pub short: String,
    /// The start of `short` that names the decision.
    pub lead: String,
    /// Summarizes what was discarded. Set only in an `AddsPage`.
    pub lost: Option<String>,
    pub facts: Vec<Fact>,
    /// The start of the payload on one line, at most 120 characters.
    pub data_preview: String,
    pub size_bytes: u64,
    /// The time from decoding the request to responding.
    pub took_us: u64,
    /// The entry that this add replays.
    pub replay_of: Option<u64>,
    pub bulk: Option<BulkPosition>,
    /// The name of the fault that a test injected into this add.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, ts(optional))]
    pub fault: Option<String>,
    /// Whether `idText` and `jobId` are shortened in the middle. `AddDetail` has their full text.
    pub cut: bool,
    /// Set if the query groups adds. The other fields then describe the group's newest add.
    pub group: Option<AddGroup>,
    /// How the job that the add created has ended. Only a broker records this.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, ts(optional))]
    pub end: Option<AddEnd>,
    /// Set in an `AddDetail`, and in an `AddsPage` that counts statuses.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(
        test,
        ts(
            optional,
            type = r#""completed" | "pending" | "failed" | "repeated" | "superseded" | "not-run" | "unknown""#
        )
    )]
    pub status: Option<AddStatus>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, ts(optional))]
    pub work: Option<WorkView>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct AddEnd {
    /// `gone` for a job that was removed unfinished.
    pub state: super::JobState,
    /// Such as "Failed after 3 runs, then removed".
    pub label: String,
    /// The first line of a failed job's error.
    pub error: Option<String>,
    pub is_removed: bool,
}

/// Adds with the same queue, identity and decision within ten seconds, or the ticks of one schedule.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct AddGroup {
    /// Identifies the group. For ticks, this is the newest one.
    pub first_seq: u64,
    pub count: u64,
}

/// The position of an add in a bulk command.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct BulkPosition {
    /// Starts at 1.
    pub index: u32,
    pub total: u32,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub enum IdKind {
    #[default]
    Key,
    JobId,
    Hash,
    None,
    /// The key could not be read, because the add was invalid or its job was unavailable.
    Unknown,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct AddDetail {
    pub revision: u64,
    pub now: i64,
    pub row: AddRow,
    /// The options as received, with their protocol names.
    pub asked: Vec<Named>,
    /// The explanation of the decision, for clients that list it as steps.
    pub steps: Vec<String>,
    /// The key before the add. Absent if the add had no key or the key was free.
    pub key_before: Option<KeySnapshot>,
    pub key_after: Option<KeySnapshot>,
    /// Absent if the payload was not retained.
    pub data: Option<Text>,
    /// The owner's payload, if it differs and is still available.
    pub owner_data: Option<Text>,
    /// The response that the client received.
    pub answered: String,
    pub can: Vec<ActionStatus>,
    /// Which options would have changed the decision, and at what cost.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, ts(optional))]
    pub advice: Option<String>,
    /// The change that `advice` proposes, if the playground can simulate it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, ts(optional))]
    pub trial: Option<Trial>,
    /// Describes what has happened to the job and the key since the add.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, ts(optional))]
    pub since: Option<String>,
    /// Whether the job that `row` names no longer exists.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[cfg_attr(test, ts(as = "Option<_>", optional))]
    pub is_job_gone: bool,
    /// Whether a replay of this add has completed or is pending. Only a broker records this.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[cfg_attr(test, ts(as = "Option<_>", optional))]
    pub is_replayed: bool,
    /// The result of a completed add's job, or the error of a failed one's.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, ts(optional))]
    pub output: Option<Text>,
    /// The lines that made the add, innermost first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[cfg_attr(test, ts(as = "Option<Vec<crate::typescript_tests::Caller>>", optional))]
    pub callers: Vec<Caller>,
    /// For a duplicate, the lines that added the existing job.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[cfg_attr(test, ts(as = "Option<Vec<crate::typescript_tests::Caller>>", optional))]
    pub first_callers: Vec<Caller>,
}

/// The state of a key at one point in time.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct KeySnapshot {
    pub owner_id: String,
    pub owner_state: JobState,
    pub generation: u64,
    pub ttl_ms: Option<i64>,
    pub expires_at: Option<i64>,
}
