//! The control file beside the database: the name of the broker's maintenance socket, and the secrets for it.
//!
//! Only the broker's account can read the file, so only those who can read the data can run maintenance commands.

use onceover_broker::common::secret::random_hex;
use onceover_store::{owner_only_options, remove, with_suffix};
use serde::{Deserialize, Serialize};
use std::fs;
use std::io::{self, Write};
use std::path::{Path, PathBuf};

const SECRET_BYTES: usize = 16;

/// The content of a control file. It is valid for one run of one broker.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Credentials {
    pub(crate) socket: String,
    /// Proves to the broker that the caller can read the file.
    pub(crate) client_secret: String,
    /// Proves to the caller that the broker wrote the file. After a crash, any process could take over the socket's name.
    pub(crate) server_secret: String,
}

impl Credentials {
    pub(crate) fn generate() -> io::Result<Credentials> {
        Ok(Credentials {
            socket: format!("onceover-{}", random_hex::<SECRET_BYTES>()?),
            client_secret: random_hex::<SECRET_BYTES>()?,
            server_secret: random_hex::<SECRET_BYTES>()?,
        })
    }

    pub(crate) fn read(database: &Path) -> io::Result<Credentials> {
        Ok(serde_json::from_slice(&fs::read(path(database))?)?)
    }

    /// Writes a new file, so that the permissions of an earlier one do not carry over.
    pub(crate) fn write(&self, database: &Path) -> io::Result<()> {
        remove(&path(database))?;
        let mut file = owner_only_options().write(true).create_new(true).open(path(database))?;
        let written = file.write_all(&serde_json::to_vec(self)?);
        // On a full disk an empty file would pass for a written one.
        written.or_else(|error| remove(&path(database)).and(Err(error)))
    }
}

pub(crate) fn path(database: &Path) -> PathBuf {
    with_suffix(database, ".control")
}
