//! Saved connections, and the responses to the connection form. None of them contains a password.

use super::ConnectionOpened;
use onceover_backend::System;
use serde::{Deserialize, Serialize};

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub enum ServerType {
    /// Redis, with BullMQ or Bull queues.
    Bullmq,
    Bunqueue,
    Onceover,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub enum Environment {
    /// Always opens read-only, and allows changes for at most 15m at a time.
    #[default]
    Production,
    Staging,
    Development,
}

/// An address as the fields of the connection form.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase", default)]
pub struct ServerFields {
    /// In a response, the URL has neither secrets nor TLS options. In a request, it may be any pasted text.
    pub url: String,
    /// Absent if the type has to be detected.
    pub server_type: Option<ServerType>,
    pub tls: bool,
    pub ca_file: Option<String>,
    pub cert_file: Option<String>,
    pub key_file: Option<String>,
    /// The name to expect in the server's certificate, instead of the host.
    pub server_name: Option<String>,
    /// Skips the verification of the server's certificate.
    pub insecure: bool,
    /// The certificate that an Onceover link pins.
    pub fingerprint: Option<String>,
}

impl std::fmt::Debug for ServerFields {
    /// Omits the URL, which can contain a password.
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        out.debug_struct("ServerFields").field("server_type", &self.server_type).finish_non_exhaustive()
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct SavedConnection {
    pub id: String,
    pub name: String,
    pub environment: Environment,
    /// Whether the connection opens read-only. Always true in production.
    pub read_only: bool,
    /// Whether removed jobs are saved. True if absent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, ts(optional))]
    pub saves_jobs: Option<bool>,
    /// Identifies the connection in requests. Unique among saved connections.
    pub address: String,
    /// The host and port or the path of a Unix socket, with any database number.
    pub location: String,
    /// `BullMQ`, `Bull`, `bunqueue` or `Onceover`.
    pub label: String,
    pub server: ServerFields,
    /// Whether its password is stored in the system keychain.
    pub in_keychain: bool,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct SavedConnectionsView {
    /// Sorted by name.
    pub connections: Vec<SavedConnection>,
    /// Reports a damaged file, or a part of the request that failed.
    pub warning: Option<String>,
    /// Whether saved connections are kept after the program exits.
    pub persistent: bool,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct KeychainStatus {
    /// Only the desktop app's window uses the keychain.
    pub supported: bool,
    pub available: bool,
    /// Why the keychain is not available, or that it is locked and will ask to be unlocked.
    pub reason: Option<String>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub enum FormField {
    Url,
    ServerType,
    Name,
    Password,
    SentinelPassword,
    Tls,
    CaFile,
    CertFile,
    KeyFile,
    ServerName,
    ReadOnly,
    Keychain,
}

/// What is wrong, and which field of the form to change.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct FormProblem {
    pub field: FormField,
    pub message: String,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct Detection {
    /// The fields, completed with what was detected.
    pub server: ServerFields,
    pub problem: Option<FormProblem>,
}

/// The result of "Test connection". A server that works but has no queues has both `success` and `problem`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct ConnectionTest {
    /// The fields, completed with what was detected.
    pub server: ServerFields,
    pub success: Option<ServerSummary>,
    pub problem: Option<FormProblem>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct ServerSummary {
    /// `BullMQ`, `Bull`, `bunqueue` or `Onceover`.
    pub label: String,
    /// Such as `Redis 7.2.4`. Absent if the server does not report it.
    pub version: Option<String>,
    /// Absent if the queues could not all be counted.
    pub queues: Option<u64>,
    pub latency_ms: u64,
    /// All of the above as a sentence.
    pub text: String,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "camelCase")]
pub struct ConnectionSaved {
    /// Absent if nothing was saved.
    pub connection: Option<SavedConnection>,
    pub opened: Option<ConnectionOpened>,
    /// Why saving or connecting failed.
    pub problem: Option<FormProblem>,
    /// Why the password is not in the keychain, or could not be removed from it.
    pub warning: Option<String>,
}

impl From<ServerType> for System {
    fn from(server_type: ServerType) -> System {
        match server_type {
            ServerType::Bullmq => System::BullMq,
            ServerType::Bunqueue => System::Bunqueue,
            ServerType::Onceover => System::Onceover,
        }
    }
}
