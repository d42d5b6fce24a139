//! The answer to "why does an add with this key or job ID create no job?", and the ways to fix that.
//!
//! `onceoverd why --json` and the HTTP API return these types too, so scripts rely on the field names.

use onceover_backend::trace::Caller;
use serde::{Deserialize, Serialize};

/// What an add with a key or job ID would do now.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct Why {
    pub prefix: Option<String>,
    pub queue: String,
    /// The key or job ID that was asked about.
    pub key: String,
    /// If the text is in use both as a key and as a job ID, this describes the more urgent of the two.
    #[serde(flatten)]
    pub diagnosis: Diagnosis,
    /// The other of the two.
    pub also: Option<Diagnosis>,
    /// Newest first, at most 20. `None` if the server's adds cannot be read.
    pub recent_adds: Option<Vec<RecentAdd>>,
    /// Why `recentAdds` is missing or may be incomplete.
    pub recent_adds_note: Option<String>,
    /// Describes the recent adds that arrived after their job had started, if no job has started since.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, ts(optional))]
    pub late_duplicates: Option<String>,
}

impl Why {
    /// Orders the answers for several queues: stuck first, then blocked.
    pub fn urgency(&self) -> (bool, bool) {
        (!self.diagnosis.stuck, !self.diagnosis.blocked)
    }
}

/// Whether one key or job ID blocks adds, why, and what to do about it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct Diagnosis {
    /// Whether an add without `replace` or `keepLastIfActive` would create no job.
    pub blocked: bool,
    /// Whether waiting will not end that. A job ID must also have blocked an add.
    pub stuck: bool,
    /// False if `blocked` and `stuck` rest on an assumption or on outdated data. The explanation says which.
    pub certain: bool,
    /// `None` if the text is in use neither as a key nor as a job ID.
    pub kind: Option<BlockKind>,
    /// The ID of the job that holds the key or ID.
    pub owner: Option<String>,
    /// A job state, `gone`, `other-job` or `in-no-list`.
    pub owner_state: Option<String>,
    /// The remaining TTL.
    pub ttl_ms: Option<u64>,
    /// The outcome in a few words.
    pub title: String,
    pub explanation: String,
    /// Those that let the next add create a job come first.
    pub fixes: Vec<Fix>,
    /// Alternative changes that keep the problem from coming back.
    pub prevention: Vec<Prevention>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "kebab-case")]
pub enum BlockKind {
    Key,
    JobId,
}

/// A change on the server that resolves a blocked key or job ID.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct Fix {
    pub action: FixAction,
    /// The queue of the key or job, including its prefix.
    pub queue: String,
    /// The job to retry or remove, or the owner of the key to release.
    pub job: String,
    /// The state of that job. The command changes nothing once the job is in another state.
    pub state: String,
    /// What the change does.
    pub effect: String,
    /// Whether an add with the same key and job ID as the owner creates a job afterward.
    pub unblocks: bool,
    /// Whether the change leads to unblocked adds without repeating or losing work.
    #[serde(default)]
    pub safe: bool,
    /// A shell command that makes the change after asking for confirmation. It never contains a password.
    pub command: Option<String>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "kebab-case")]
pub enum FixAction {
    Release,
    Remove,
    Retry,
    /// Retries the failed job that the owner waits for.
    RetryChild,
}

/// A one-line change to the program or its settings.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub struct Prevention {
    pub text: String,
    pub code: String,
    /// The change as the playground simulates it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, ts(optional))]
    pub trial: Option<super::Trial>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub struct RecentAdd {
    pub at: i64,
    /// A decision code, as in `onceoverd adds --json`.
    pub decision: String,
    /// The number of adds that this entry represents.
    pub count: u64,
    /// The ID of the created or existing job.
    pub job: Option<String>,
    pub why: String,
    /// The lines that made the add, innermost first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[cfg_attr(test, ts(as = "Option<Vec<crate::typescript_tests::Caller>>", optional))]
    pub callers: Vec<Caller>,
    /// For a duplicate, the lines that added the existing job.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[cfg_attr(test, ts(as = "Option<Vec<crate::typescript_tests::Caller>>", optional))]
    pub first_callers: Vec<Caller>,
}

/// The answers for the UI's search.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub struct WhySearch {
    /// The answer for the requested queue, or one for each queue in which the text is in use. They have no recent adds.
    pub answers: Vec<Why>,
    /// Says which queues were checked, if there are no answers or some queues were left out.
    pub note: Option<String>,
}
