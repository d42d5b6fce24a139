//! The arguments of requests that open, test and save connections.

use crate::api::view::{Environment, ServerFields};
use serde::{Deserialize, Serialize};

#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct OpenConnection {
    /// The address as typed. Empty text means localhost.
    pub address: String,
    /// If absent, the password in the address is used, or the one that last worked, or the one in the keychain.
    pub password: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, ts(optional))]
    pub sentinel_password: Option<String>,
}

impl std::fmt::Debug for OpenConnection {
    /// Omits all fields, since each can contain a password.
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        out.debug_struct("OpenConnection").finish_non_exhaustive()
    }
}

/// The contents of the connection form.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct ConnectionDraft {
    /// Absent for a new connection.
    pub id: Option<String>,
    /// Defaults to the host and port.
    #[serde(default)]
    pub name: String,
    #[serde(default)]
    pub environment: Environment,
    #[serde(default = "enabled")]
    pub read_only: bool,
    /// Whether removed jobs are saved. True by default.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, ts(optional))]
    pub saves_jobs: Option<bool>,
    #[serde(default)]
    pub use_keychain: bool,
    pub server: ServerFields,
    /// If absent, the password in `pasted` is used, or else one that is already known for the same server.
    pub password: Option<String>,
    pub sentinel_password: Option<String>,
    /// The text that the user pasted, if it contains a secret.
    pub pasted: Option<String>,
}

impl std::fmt::Debug for ConnectionDraft {
    /// Omits the fields that can contain a password.
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        out.debug_struct("ConnectionDraft").field("id", &self.id).finish_non_exhaustive()
    }
}

fn enabled() -> bool {
    true
}

/// An entry of the list that earlier versions kept in the browser's storage.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct RecentConnection {
    pub address: String,
    #[serde(default)]
    pub title: String,
    /// Absent if the user never said. Such a connection counts as production.
    pub production: Option<bool>,
}

impl std::fmt::Debug for RecentConnection {
    /// Omits the address, which can contain a password.
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        out.debug_struct("RecentConnection").finish_non_exhaustive()
    }
}
