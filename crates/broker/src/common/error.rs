//! Errors of a broker that is starting or running. Each message gives the cause and the next step.

use crate::common::access::TokenError;
use crate::common::config::NamedFile;
use onceover_store::StoreError;
use std::net::SocketAddr;
use std::path::PathBuf;

/// The broker could not be started.
#[derive(Debug, thiserror::Error)]
pub enum StartError {
    /// Another broker has the same database open.
    #[error("{0}")]
    DataInUse(StoreError),
    /// The database cannot be used.
    #[error("{0}")]
    Data(StoreError),
    /// The database rows are inconsistent.
    #[error("{0}")]
    Rows(CoreError),
    /// The file that was to be restored is not a usable backup.
    #[error("cannot restore {file}: {cause}. {advice} The database was not changed.", file = .file.display())]
    Backup {
        /// The file that was passed as the backup.
        file: PathBuf,
        /// What is wrong with the file, without final punctuation.
        cause: String,
        /// What to do, as a sentence.
        advice: String,
    },
    #[error(transparent)]
    Listen(#[from] ListenError),
    #[error(transparent)]
    Tls(#[from] TlsError),
    /// The operating system cannot start a thread.
    #[error("cannot start a thread: {0}. Close other programs and try again.")]
    System(std::io::Error),
}

impl From<StoreError> for StartError {
    fn from(error: StoreError) -> StartError {
        match error {
            StoreError::InUse { .. } => StartError::DataInUse(error),
            StoreError::Full { .. }
            | StoreError::Busy { .. }
            | StoreError::Corrupt { .. }
            | StoreError::NewerSchema { .. }
            | StoreError::ForeignFile { .. }
            | StoreError::ForeignBunqueue { .. }
            | StoreError::FileMoved { .. }
            | StoreError::Exists { .. }
            | StoreError::Inconsistent { .. }
            | StoreError::Missing { .. }
            | StoreError::SameFile { .. }
            | StoreError::ReadOnly { .. }
            | StoreError::Io { .. } => StartError::Data(error),
        }
    }
}

impl From<CoreError> for StartError {
    fn from(failure: CoreError) -> StartError {
        match failure {
            CoreError::Store(error) => error.into(),
            CoreError::Rows { .. } => StartError::Rows(failure),
        }
    }
}

/// A database error that the core cannot recover from.
#[derive(Debug, thiserror::Error)]
pub enum CoreError {
    /// The database cannot be read or written.
    #[error("{0}")]
    Store(StoreError),
    /// The database rows are inconsistent.
    #[error(
        "cannot use the database: {message}. Restore a backup with `{program} restore FILE`, or start with empty \
         queues with `{program} reset`. Both commands keep the old file.",
        program = onceover_store::program()
    )]
    Rows {
        /// Which row, and what is wrong with it.
        message: String,
    },
}

/// The broker cannot listen on an address.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ListenError {
    /// Another program is using the port.
    #[error(
        "port {port} on {ip} is in use by another program, so clients cannot connect to this broker. Stop that \
         program, or choose another port{free}.", port = .addr.port(), ip = .addr.ip(),
        free = .free.map(|port| format!(" ({port} is free)")).unwrap_or_default()
    )]
    InUse {
        addr: SocketAddr,
        /// A port on the same host that was free when checked.
        free: Option<u16>,
    },
    /// Remote clients would have full access without authentication.
    #[error(
        "{addr} is reachable from other machines, but no token is set, so anyone could add and read jobs. Set \
         AUTH_TOKENS, or listen on 127.0.0.1."
    )]
    NeedsToken {
        /// The requested address.
        addr: SocketAddr,
    },
    /// The current user may not bind the address.
    #[error("cannot listen on {addr}: permission denied. Choose a port above 1023.")]
    Denied {
        /// The requested address.
        addr: SocketAddr,
    },
    /// The broker has stopped.
    #[error("cannot listen on {addr}: the broker has stopped. Restart it.")]
    Stopped {
        /// The requested address.
        addr: SocketAddr,
    },
    /// Any other error.
    #[error("cannot listen on {addr}: {cause}. Choose another address.")]
    System {
        addr: SocketAddr,
        /// The operating system's error message.
        cause: String,
    },
}

/// The tokens could not be replaced, and are unchanged.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum TokensError {
    #[error(transparent)]
    Token(#[from] TokenError),
    /// Remote clients would have full access without authentication.
    #[error(
        "cannot remove the last token while the broker listens on {addr}, which is reachable from other machines. \
         Listen on 127.0.0.1 first."
    )]
    PubliclyReachable {
        /// The current listen address.
        addr: SocketAddr,
    },
}

/// A backup, restore, reset or database switch failed. The broker keeps its current data.
#[derive(Debug, thiserror::Error)]
pub enum DataError {
    /// The backup or the other database cannot be used.
    #[error(transparent)]
    Open(#[from] StartError),
    /// The caller canceled a restore or a reset before it took effect.
    #[error("the command was canceled. The data was not replaced.")]
    Canceled,
    /// The caller's [`data_id`](crate::BrokerHandle::data_id) is out of date.
    #[error(
        "the local broker was restarted, or its database was replaced, after you started this action. Start it again."
    )]
    Replaced,
    /// The operation needs a database file.
    #[error(
        "this broker is ephemeral, so it cannot open a database file. Start a broker without --ephemeral to do that."
    )]
    Ephemeral,
    /// The broker has stopped.
    #[error(transparent)]
    Down(#[from] BrokerDown),
}

impl From<StoreError> for DataError {
    fn from(error: StoreError) -> DataError {
        DataError::Open(error.into())
    }
}

/// Why a command or query got no result from the core.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum BrokerDown {
    #[error("the broker was stopped")]
    Stopped,
    /// The broker stopped because of an error.
    #[error("{message} {remedy}")]
    Failed {
        /// What happened.
        message: String,
        /// What the user should do.
        remedy: String,
    },
    /// A write failed, so the action had no effect, or a read failed, so the result is unknown.
    #[error("Storage error: {message}")]
    Storage {
        /// The store's error message.
        message: String,
    },
    /// The `drop-response` fault was injected: the add was applied, and the client's connection must be closed.
    #[error("the response was dropped by an injected fault")]
    ResponseDropped,
}

/// A request that only an ephemeral broker accepts was refused. Nothing was changed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum TestingError {
    #[error("This broker has a database file. Testing features require a broker that was started with --ephemeral.")]
    NotEphemeral,
    #[error("The clock can move forward by at most 10 years in one step.")]
    StepTooLong,
    #[error("The clock can be at most 100 years ahead. Reset the broker to return to real time.")]
    OffsetTooLarge,
    #[error("This step would run schedules more than 1,000,000 times. Use a smaller step, or delete a schedule.")]
    TooManyRuns,
    #[error("At most 1,000 faults can be pending. Cancel some with a count of 0, or reset the broker.")]
    TooManyFaults,
    #[error(transparent)]
    Down(#[from] BrokerDown),
}

/// The TLS certificate or key cannot be used.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum TlsError {
    /// The file does not exist, or the current user may not read it.
    #[error("cannot read {file}: {cause}. TLS requires this file.")]
    Unreadable {
        file: NamedFile,
        /// The operating system's error message.
        cause: String,
    },
    /// The file does not contain the expected PEM block.
    #[error("{file} contains no {what} in PEM format. {found}")]
    NotPem {
        file: NamedFile,
        /// The kind of block that was expected.
        what: &'static str,
        /// Explains what the file contains instead, and what it should contain.
        found: String,
    },
    /// The key is encrypted, and the broker cannot prompt for its password.
    #[error(
        "the key in {file} is password-protected. Save a copy without the password: openssl pkey -in KEY -out NEW-KEY."
    )]
    Encrypted { file: NamedFile },
    /// Both files are valid, but the key does not match the certificate.
    #[error(
        "the key in {key} does not match the certificate in {cert}. Use the key that the certificate was issued for."
    )]
    Mismatch {
        /// The certificate's file.
        cert: NamedFile,
        key: NamedFile,
    },
    /// The certificate or key is in PEM format, but is invalid or unsupported.
    #[error("cannot use the certificate in {cert} with the key in {key}: {cause}.")]
    Unusable {
        cert: NamedFile,
        key: NamedFile,
        /// The reason, without final punctuation.
        cause: String,
    },
}
