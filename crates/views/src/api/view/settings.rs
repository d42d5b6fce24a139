//! Views of the settings, and requests to change them.

use serde::{Deserialize, Serialize};

use super::DedupWindow;

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct SettingsView {
    pub revision: u64,
    pub now: i64,
    /// The address that the broker listens on, or is trying to listen on.
    pub host: String,
    pub port: u16,
    pub loopback: bool,
    /// With 0, clients do not need to authenticate.
    pub auth_token_count: u32,
    /// Empty if this UI cannot change the tokens.
    pub auth_tokens: Vec<String>,
    /// Whether clients must use TLS. Changing this requires a restart.
    pub tls: bool,
    pub data: DataKind,
    pub data_file: String,
    /// Identifies this broker process and its open database. A confirmation sends it back, and is refused if it has changed.
    pub data_id: String,
    pub data_bytes: u64,
    /// The setting in effect.
    pub dedup_window: DedupWindow,
    /// The setting that applies after a restart.
    pub dedup_window_next: DedupWindow,
    pub read_only: bool,
    /// Whether this UI cannot turn read-only mode off.
    pub read_only_locked: bool,
    /// Absent while the HTTP API is disabled.
    pub http_url: Option<String>,
    /// The link to the web UI, which contains a token. Absent if this UI cannot change settings.
    pub page_link: Option<String>,
    /// Whether changes persist across restarts.
    pub kept: bool,
    /// Settings given by a flag or an environment variable, which take precedence again at the next start.
    pub pinned: Vec<String>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub enum DataKind {
    Folder,
    File,
    Temporary,
    /// The broker is ephemeral.
    Memory,
}

/// The database to open.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(tag = "kind", rename_all = "camelCase", rename_all_fields = "camelCase")]
pub enum DataChoice {
    /// A database file, which is created if necessary, or a folder that contains `onceover.db`.
    File {
        /// An absolute path.
        path: String,
    },
    /// A database that is deleted when another one is opened or the program exits.
    Temporary,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(tag = "setting", rename_all = "camelCase", rename_all_fields = "camelCase")]
pub enum SettingChange {
    Address {
        /// An IP address, or `localhost`.
        host: String,
        port: u16,
    },
    Tokens {
        /// If empty, clients do not need to authenticate.
        tokens: Vec<String>,
    },
    /// Opens another database.
    Data {
        data: DataChoice,
    },
    /// Removes every queue.
    Empty {
        /// From the settings that the user saw.
        #[cfg_attr(test, ts(optional))]
        data_id: Option<String>,
    },
    BackUp {
        /// An absolute path that does not exist yet.
        path: String,
    },
    /// Replaces the database with a copy of a backup, and keeps the previous file.
    Restore {
        /// An absolute path.
        path: String,
        /// From the settings that the user saw.
        #[cfg_attr(test, ts(optional))]
        data_id: Option<String>,
    },
    /// Starts an empty database, and keeps the previous file if there is one.
    StartAfresh {
        /// From the settings that the user saw.
        #[cfg_attr(test, ts(optional))]
        data_id: Option<String>,
    },
    /// Imports a bunqueue database.
    Import {
        /// An absolute path.
        path: String,
        /// From the settings that the user saw.
        #[cfg_attr(test, ts(optional))]
        data_id: Option<String>,
    },
    /// Moves queues to a bunqueue server. The result's message has several lines.
    MoveOut {
        /// `bunqueue://TOKEN@HOST:PORT`.
        address: String,
        /// Absent for all queues.
        queue: Option<String>,
        /// Plans the move and changes nothing. Otherwise, the plan of an earlier preview is applied.
        preview: bool,
        /// A name that the UI chooses for a preview, and repeats to confirm that preview.
        #[cfg_attr(test, ts(optional))]
        plan: Option<String>,
    },
    ReadOnly {
        on: bool,
    },
    /// Enables or disables the HTTP API.
    Http {
        on: bool,
    },
    /// Opens or closes the Redis port.
    RedisPort {
        on: bool,
    },
    /// Takes effect after a restart.
    DedupWindow {
        window: DedupWindow,
    },
}
