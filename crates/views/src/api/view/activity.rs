//! Views of the activity log.

use onceover_backend::activity::{Outcome, Source};
use serde::{Deserialize, Serialize};

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct ActivityPage {
    pub rows: Vec<ActivityRow>,
    pub next: Option<String>,
    /// Whether this UI may list the entries of all servers.
    pub can_list_all: bool,
    /// Why the log may lack entries.
    pub notice: Option<String>,
}

/// One change that was made through Onceover.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct ActivityRow {
    pub id: String,
    /// On the clock of the computer that runs Onceover, not the server's.
    pub at: i64,
    #[cfg_attr(test, ts(type = r#""desktop" | "web" | "cli" | "mcp""#))]
    pub source: Source,
    /// An address without secrets, or `local:` and a database file. An open connection is named as in `at`.
    pub server: String,
    /// Whether the server is this UI's own broker.
    pub is_local: bool,
    /// The kind of change, such as `pause`.
    pub action: String,
    pub summary: String,
    pub queue: Option<String>,
    pub target: Option<String>,
    #[cfg_attr(test, ts(type = r#""done" | "partial" | "readOnly" | "failed" | "unconfirmed""#))]
    pub outcome: Outcome,
    /// Why the change was not made, or not completely.
    pub detail: Option<String>,
    /// The ID under which the removed jobs were saved.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, ts(optional))]
    pub change: Option<String>,
}
