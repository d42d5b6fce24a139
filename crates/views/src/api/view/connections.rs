//! Views of connections to remote servers.

use super::{ActionStatus, CapabilitiesView, ServerFields};
use crate::api::scenario::RuleSet;
use serde::{Deserialize, Serialize};

/// The state of a remote connection, as part of its `Overview`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct ConnectionView {
    /// Identifies the connection in requests. Never contains a password.
    pub address: String,
    /// The server's type and location.
    pub title: String,
    /// The playground rules that match this server.
    pub rule_set: RuleSet,
    /// How often the address has led to another server. A preview from an earlier epoch cannot be confirmed.
    pub epoch: u32,
    pub may_change: bool,
    /// The time until write permission expires, if it does.
    pub change_ms_left: Option<u64>,
    pub capabilities: CapabilitiesView,
    /// The fields of `NewAdd` that can be sent besides `queue`, `name` and `dataText`.
    pub add_options: Vec<String>,
    /// The actions that remote connections offer. The UI hides all others.
    pub can: Vec<ActionStatus>,
    /// The lists that this server can provide.
    pub lists: Vec<ConnectionList>,
    /// Describes what the server does not report about adds.
    pub unknown: Option<String>,
    /// Absent if the server does not support live capture.
    pub closely: Option<CaptureStatus>,
    /// Problems with the server itself, such as low memory.
    pub warnings: Vec<String>,
    /// Why the last request failed.
    pub trouble: Option<ConnectionProblem>,
    /// Absent if no key is stuck.
    pub stuck: Option<StuckKeys>,
    pub pass: KeyScan,
    /// The lists of keys, adds and queues that lack rows. Pages of jobs and schedules have their own note.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[cfg_attr(test, ts(as = "Option<_>", optional))]
    pub incomplete: Vec<IncompleteList>,
    /// Present while screens need no refresh, because any change on the server will change the revision.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, ts(optional))]
    pub idle: Option<bool>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub enum ConnectionList {
    Adds,
    Keys,
    Jobs,
    Queues,
    Schedules,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct ConnectionProblem {
    /// The time of the first failure, by the server's clock.
    pub since: i64,
    /// The cause and a suggested fix.
    pub text: String,
    /// Whether the displayed data is stale as a result.
    pub away: bool,
    /// Whether the password is missing or wrong.
    pub password: bool,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct CaptureStatus {
    /// Absent while live capture is off.
    pub ms_left: Option<u64>,
    /// Why the capture stopped early.
    pub trouble: Option<String>,
}

/// A summary of the stuck keys.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct StuckKeys {
    pub keys: u64,
    /// How many of them are safe to release together: keys without a TTL whose jobs have finished or no longer exist.
    pub releasable: u64,
    pub title: String,
    /// Describes the adds that they have blocked. May be empty.
    pub text: String,
}

/// The progress of the scan for keys.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct KeyScan {
    /// The number of listed keys and job IDs that may be stuck, if there are any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, ts(optional))]
    pub doubtful: Option<u64>,
    pub done: bool,
    /// Absent if the total is unknown.
    pub percent: Option<u8>,
    pub text: String,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct ConnectionOpened {
    /// Identifies the connection in requests. Never contains a password.
    pub address: String,
    pub title: String,
    /// The address as form fields, for saving the connection.
    pub server: ServerFields,
    /// Whether the connection was saved to open writable.
    pub may_change: bool,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct ParsedAddress {
    /// The address without its password or token.
    pub address: String,
    /// Whether the text contains a password or a token.
    pub has_secret: bool,
    /// The complete URL, if the address is a link to another Onceover's web UI.
    pub link: Option<String>,
    pub server: ServerFields,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct ConnectionsView {
    /// The address given on the command line, without its password. The desktop app returns it only once.
    pub asked: Option<String>,
    /// Whether this UI may connect to remote servers.
    pub allowed: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct PollResult {
    pub revision: u64,
    /// The server's clock.
    pub now: i64,
    /// The time to wait before polling again.
    pub again_ms: u32,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct IncompleteList {
    pub list: ConnectionList,
    /// What was not read, and why.
    pub text: String,
}
