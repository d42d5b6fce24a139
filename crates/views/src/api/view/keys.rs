//! Views of deduplication keys, their alerts and release previews.

use super::{ActionStatus, AddRow, Chip, Diagnosis, JobState};
use crate::api::request::KeyRef;
use crate::api::request::SeenTtl;
use onceover_engine::model::key::DecisionCode;
use serde::{Deserialize, Serialize};

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct KeysPage {
    pub revision: u64,
    pub now: i64,
    pub rows: Vec<KeyRow>,
    pub next: Option<String>,
    /// The number of matching keys.
    pub total: u64,
    /// The number of keys that the filter and chip exclude.
    pub hidden: u64,
    /// Keys that were released or expired in the last 3s, newest first, at most 200.
    pub ended: Vec<ReleasedKey>,
    pub counts: KeyCounts,
    /// Set if the filter could not be decided for some keys.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, ts(optional))]
    pub note: Option<String>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct ReleasedKey {
    pub queue: String,
    pub key: String,
    /// The generation of the last owner.
    pub generation: u64,
    pub reason: String,
}

/// The number of keys that match each quick filter, regardless of the filter text.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct KeyCounts {
    pub all: u64,
    pub attention: u64,
    pub stuck: u64,
    pub expiring: u64,
    pub no_ttl: u64,
    pub hot: u64,
    pub job_ids: u64,
}

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct KeyRow {
    pub queue: String,
    pub key: String,
    pub kind: KeyKind,
    pub owner_id: String,
    pub owner_state: JobState,
    /// Increases with each change of owner.
    pub generation: u64,
    /// When the owner acquired the key. Absent if the server does not record it.
    pub registered_at: Option<i64>,
    pub ttl_ms: Option<i64>,
    pub expires_at: Option<i64>,
    /// Whether the key can expire later than `expiresAt`, because the server does not report extensions.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[cfg_attr(test, ts(as = "Option<_>", optional))]
    pub ttl_is_minimum: bool,
    /// The strategy of the owner's add. Absent if the owner no longer exists, or the server does not report it.
    pub strategy: Option<Strategy>,
    /// The number of duplicates since the owner acquired the key.
    pub collapsed: u64,
    /// The number of those duplicates whose payload differed from the owner's.
    pub data_differs: u64,
    pub extended: u64,
    pub replaced: u64,
    pub last_decision: Option<LastDecision>,
    /// Whether it blocks adds, or would, and waiting will not end that.
    pub stuck: bool,
    /// The key's alerts, most severe first.
    pub attention: Vec<KeyAlert>,
    /// Describes the owner and when the key will be released. Set only for remote connections.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, ts(optional))]
    pub holder: Option<String>,
    /// Why the key has no usable owner.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, ts(optional))]
    pub missing_owner: Option<String>,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub enum KeyKind {
    #[default]
    Dedup,
    /// A custom job ID.
    JobId,
    Hash,
}

/// How an add is handled if its key is held.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub enum Strategy {
    /// Returns the existing job.
    Plain,
    /// Returns the existing job and resets the TTL.
    Extend,
    /// Replaces the existing job.
    Replace,
    /// Defers the newest add until the owner finishes.
    KeepLast,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct LastDecision {
    #[cfg_attr(test, ts(as = "crate::typescript_tests::Decision"))]
    pub decision: DecisionCode,
    pub chip: Chip,
    pub at: i64,
    pub client: String,
}

/// An alert about a key.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct KeyAlert {
    pub code: KeyAlertCode,
    pub severity: Severity,
    pub title: String,
    /// The consequences, and whether the problem will resolve itself.
    pub text: String,
    pub since: Option<i64>,
    /// When the problem will resolve itself, if that is known.
    pub heals_at: Option<i64>,
}

/// The cause of a key alert, most severe first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, strum::IntoStaticStr, strum::VariantArray)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub enum KeyAlertCode {
    OwnerMissing,
    /// The owner has finished without releasing the key.
    OwnerEnded,
    /// The job ID belongs to a retained job that has failed or is in no list.
    Retained,
    /// The owner has finished, but `extend` keeps resetting the TTL.
    Renewed,
    /// The owner waits for a job that has failed permanently or no longer exists.
    Blocked,
    /// The server's records cannot rule out that the key or job ID is stuck.
    MayBeStuck,
    /// The owner is active, but its worker has disconnected.
    WorkerGone,
    /// The owner has lost its lock at least twice.
    LeaseLost,
    /// Several unfinished jobs have this key.
    Twin,
    NoWorker,
    /// The key has had many adds with `replace` or `extend`, and its owner has not started.
    Starving,
    Paused,
    /// The key has no TTL and has been held for a long time.
    LongHold,
    /// Duplicates had different payloads, which were discarded.
    DataLost,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub enum Severity {
    Info,
    Warn,
    Error,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct KeyDetail {
    pub revision: u64,
    pub now: i64,
    pub row: KeyRow,
    /// The cause, the fixes and their prevention. Set only if the row blocks adds until somebody acts.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, ts(optional))]
    pub diagnosis: Option<Diagnosis>,
    pub worker: Option<KeyWorker>,
    /// Additional information about the TTL, such as the setting that applies to it.
    pub window_note: Option<String>,
    /// For a hash key, the text that was hashed.
    pub hashed_text: Option<String>,
    pub release: ReleasePreview,
    /// The key's most recent adds, at most 20.
    pub last_adds: Vec<AddRow>,
    pub can: Vec<ActionStatus>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct KeyWorker {
    /// The registered name, or the client's label.
    pub name: String,
    /// Whether all connections that pulled the job or renewed its lock have closed.
    pub gone: bool,
    /// When the lock expires. Absent if the job has no lock.
    pub lease_ends_at: Option<i64>,
}

/// The expected effect of releasing a key.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct ReleasePreview {
    pub queue: String,
    pub key: String,
    pub owner_id: String,
    pub owner_state: JobState,
    /// Set on a connection, if the owner no longer exists.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, ts(optional))]
    pub seen_ttl: Option<SeenTtl>,
    /// Whether copies were turned on. Absent unless the release discards a deferred add.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, ts(optional))]
    pub was_saving: Option<bool>,
    pub generation: u64,
    /// What happens to the owner and to the next add.
    pub text: String,
    /// Whether two jobs could run concurrently, or a deferred add is deleted. If so, the UI focuses Cancel.
    pub risky: bool,
    pub allowed: bool,
    /// Why the release is not allowed.
    pub reason: Option<String>,
    pub undoable: bool,
}

/// The expected effect of releasing several keys.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct KeysPreview {
    pub revision: u64,
    pub now: i64,
    /// The keys to send back with the release.
    pub keys: Vec<KeyRef>,
    /// The number of selected keys that have since changed or been released, and will be skipped.
    pub changed: u64,
    /// The keys by owner state, riskiest last.
    pub groups: Vec<KeyGroup>,
    /// The number of active owners.
    pub active: u64,
    pub sample: Vec<KeyRow>,
    /// Set if more keys match than one action can release.
    pub note: Option<String>,
    /// What to expect after the release, if that is known.
    pub outlook: Option<String>,
    pub undoable: bool,
}

/// Keys whose owners are in the same state.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct KeyGroup {
    pub state: JobState,
    pub keys: u64,
    /// Describes the owners' state.
    pub owners: String,
    /// What the next add will do.
    pub next: String,
}

/// The key alerts.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct KeyAlertsView {
    pub revision: u64,
    pub now: i64,
    /// The number of causes, including those that are not listed.
    pub total: u64,
    /// Most severe first, at most 200.
    pub causes: Vec<KeyAlertGroup>,
}

/// One cause of key alerts in one queue.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct KeyAlertGroup {
    /// The alert, or a summary if it affects several keys.
    pub what: KeyAlert,
    pub queue: String,
    pub keys: u64,
    /// The affected key that was acquired first.
    pub key: KeyRow,
}
