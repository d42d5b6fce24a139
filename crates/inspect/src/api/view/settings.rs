//! Settings of the broker and of the window's door, and their changes.

use serde::{Deserialize, Serialize};

use super::DedupWindow;

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS), ts(export))]
#[serde(rename_all = "camelCase")]
pub struct SettingsView {
    /// See the module `view`.
    pub revision: u64,
    /// The broker's clock, in ms.
    pub now: i64,
    /// Address for clients, as it is or as it is wanted.
    pub host: String,
    pub port: u16,
    /// Whether only this machine can reach it.
    pub loopback: bool,
    /// How many tokens there are, of which clients must know one; 0 = everybody may connect.
    pub auth_token_count: u32,
    /// The tokens; empty in a window that could not change them.
    pub auth_tokens: Vec<String>,
    /// Whether clients must speak TLS; only a start changes that.
    pub tls: bool,
    /// How the data was named.
    pub data: DataKind,
    pub data_file: String,
    /// Its size, in bytes.
    pub data_bytes: u64,
    /// When a key with TTL ends, until the next start.
    pub dedup_window: DedupWindow,
    /// The same after it.
    pub dedup_window_next: DedupWindow,
    /// Whether this window may only look.
    pub read_only: bool,
    /// Whether that cannot be switched off here.
    pub read_only_locked: bool,
    /// Address of the HTTP interface; none while it is closed.
    pub http_url: Option<String>,
    /// The address that opens the app in a browser, for a window that could change it. It holds a secret.
    pub page_link: Option<String>,
    /// Whether changes hold after the program ended.
    pub kept: bool,
    /// Settings that the start was given by flag or environment, so that they win the next time too.
    pub pinned: Vec<String>,
}

/// How the data was named.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS), ts(export))]
#[serde(rename_all = "camelCase")]
pub enum DataKind {
    Folder,
    /// By the file itself.
    File,
    /// A workspace that goes away.
    Temporary,
}

/// Data to be opened.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS), ts(export))]
#[serde(tag = "kind", rename_all = "camelCase", rename_all_fields = "camelCase")]
pub enum DataChoice {
    /// This file, made when it is not there; or `onceover.db` in this folder.
    File {
        /// A whole path.
        path: String,
    },
    /// A workspace that goes away when other data is opened or the program ends.
    Temporary,
}

/// One setting to be changed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS), ts(export))]
#[serde(tag = "setting", rename_all = "camelCase", rename_all_fields = "camelCase")]
pub enum SettingChange {
    /// Where clients connect.
    Address {
        /// An IP address, or `localhost`.
        host: String,
        /// 1 to 65535.
        port: u16,
    },
    /// These tokens and no others.
    Tokens {
        /// None = everybody may connect.
        tokens: Vec<String>,
    },
    /// Other data.
    Data { data: DataChoice },
    /// Removes every queue of the present data.
    Empty,
    /// Writes a whole copy of the data.
    BackUp {
        /// A whole path, at which nothing lies yet.
        path: String,
    },
    /// Goes on with a copy of a backup; the present data is kept aside.
    Restore {
        /// The backup's whole path.
        path: String,
    },
    /// Goes on with empty queues; the present data is kept aside.
    StartAfresh,
    /// Takes over what a file of bunqueue holds.
    Import {
        /// The file's whole path.
        path: String,
    },
    /// Queues go to a bunqueue server. The answer has several lines.
    MoveOut {
        /// `bunqueue://TOKEN@HOST:PORT`.
        address: String,
        /// Absent for all.
        queue: Option<String>,
        /// Only say what would move, and what would stay.
        preview: bool,
    },
    /// Whether this window may only look.
    ReadOnly {
        /// Whether it may not act.
        on: bool,
    },
    /// Whether the HTTP interface is open.
    Http { on: bool },
    /// When a key with TTL ends; from the next start on.
    DedupWindow { window: DedupWindow },
}
