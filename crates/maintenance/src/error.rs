//! Errors of maintenance commands.

use onceover_broker::{StartError, StoreError};
use onceover_store::BackupPathError;
use std::io;
use std::net::SocketAddr;
use std::path::PathBuf;

/// A command did not complete. Nothing was changed unless the message says otherwise.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The database or the named file cannot be used.
    #[error(transparent)]
    Data(#[from] StartError),
    /// The path cannot name a backup.
    #[error(transparent)]
    BackupPath(#[from] BackupPathError),
    /// The command ran and failed.
    #[error("{0}")]
    Failed(String),
    /// The user did not confirm a move.
    #[error("the move was not confirmed. Nothing was changed.")]
    Declined,
    /// The broker or database of a preview is no longer the same at its confirmation.
    #[error("{0} after the preview. Nothing was changed. Repeat the command.")]
    Outdated(&'static str),
    /// A signal stopped the command. The message says how far it got.
    #[error("{0}")]
    Interrupted(String),
    /// The caller stopped waiting for the result, which is therefore unknown.
    #[error("{0}")]
    Abandoned(String),
    /// The flags do not identify exactly one broker.
    #[error("{0}")]
    Target(String),
    /// No broker was found at the address that the flags name.
    #[error(
        "no Onceover broker on this machine is listening on {0}. Check the port, or name the data folder with --data instead."
    )]
    NoBroker(SocketAddr),
    /// The flags select an ephemeral broker.
    #[error(
        "an ephemeral broker has no database file, so this command does not apply to it. To empty the broker, send POST /testing/reset to its HTTP API."
    )]
    Ephemeral,
    /// A process has the database open, or listens on the port, but accepts no command.
    #[error("the broker {0} does not respond. Stop it, then repeat the command.")]
    Unresponsive(String),
    /// The connection closed after the command was sent.
    #[error(
        "the broker that uses {file} stopped before it reported the result. {advice}", file = .file.display()
    )]
    Disconnected {
        /// The database.
        file: PathBuf,
        /// What the user should do next.
        advice: &'static str,
    },
    /// A system call failed.
    #[error("cannot run the command: {0}")]
    System(#[from] io::Error),
}

impl From<StoreError> for Error {
    fn from(error: StoreError) -> Error {
        Error::Data(error.into())
    }
}
