//! An entry as it is stored and exported.

use crate::{Outcome, Source};
use serde::{Deserialize, Serialize};
use std::path::{Path, PathBuf};

/// One change. Scripts rely on these field names.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Entry {
    /// Increases with each entry. It must stay the first field, because lines are indexed without being parsed.
    pub seq: u64,
    /// When the change started, in milliseconds since the Unix epoch on this computer's clock.
    pub at: i64,
    pub source: Source,
    pub outcome: Outcome,
    #[serde(flatten)]
    pub server: Server,
    /// The kind of change, such as `pause`.
    pub action: String,
    /// A sentence without a period, with names between backticks. It is in the past tense only if something was changed.
    pub summary: String,
    pub queue: Option<String>,
    /// The job ID, key, file or other item that the change applies to.
    pub target: Option<String>,
    /// Why the change was not made, or not completely.
    pub detail: Option<String>,
    /// The ID under which the removed jobs were saved.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub change: Option<String>,
    /// The first released keys.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub released: Vec<crate::saved::ReleasedKey>,
}

/// The server that a change was sent to.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Server {
    /// The address without secrets, or `local:` followed by the database if no address was involved.
    #[serde(rename = "server")]
    pub address: String,
    /// The database of a broker on this computer. It identifies that broker whichever port it listens on.
    pub database: Option<String>,
}

impl Server {
    /// Returns the server at an address, which must not contain a password or token.
    pub fn remote(address: impl ToString) -> Server {
        Server { address: address.to_string(), database: None }
    }

    /// Returns the broker that uses this database.
    pub fn local(database: &Path) -> Server {
        let database = canonical(database).unwrap_or_else(|| database.to_owned()).display().to_string();
        Server { address: format!("local:{database}"), database: Some(database) }
    }
}

/// Resolves links in a path whose file need not exist.
fn canonical(file: &Path) -> Option<PathBuf> {
    file.canonicalize().ok().or_else(|| Some(file.parent()?.canonicalize().ok()?.join(file.file_name()?)))
}
