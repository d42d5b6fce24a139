//! Errors of a broker that is starting or running. Each message gives the cause and the next step.

use crate::common::access::TokenError;
use crate::common::config::NamedFile;
use onceover_store::StoreError;
use std::net::SocketAddr;
use std::path::PathBuf;

/// The broker could not be started.
#[derive(Debug, thiserror::Error)]
pub enum StartError {
    /// Another broker runs with the same file.
    #[error("{0}")]
    DataInUse(StoreError),
    /// The file cannot be used.
    #[error("{0}")]
    Data(StoreError),
    /// The file's rows contradict each other.
    #[error("{0}")]
    Rows(CoreFailure),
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
    /// No address to serve clients on.
    #[error(transparent)]
    Listen(#[from] ListenError),
    /// No TLS with the files that were named.
    #[error(transparent)]
    Tls(#[from] TlsError),
    /// The system gives no threads.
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
            | StoreError::NotOurs { .. }
            | StoreError::ForeignBunqueue { .. }
            | StoreError::Displaced { .. }
            | StoreError::Exists { .. }
            | StoreError::Torn { .. }
            | StoreError::Missing { .. }
            | StoreError::Itself { .. }
            | StoreError::ReadOnly { .. }
            | StoreError::Io { .. } => StartError::Data(error),
        }
    }
}

impl From<CoreFailure> for StartError {
    fn from(failure: CoreFailure) -> StartError {
        match failure {
            CoreFailure::Store(error) => error.into(),
            CoreFailure::Rows { .. } => StartError::Rows(failure),
        }
    }
}

/// The core cannot go on with this file.
#[derive(Debug, thiserror::Error)]
pub enum CoreFailure {
    /// The file cannot be read or written.
    #[error("{0}")]
    Store(StoreError),
    /// Its rows contradict each other.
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

/// No clients can be served on an address.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ListenError {
    /// Another program has it.
    #[error(
        "port {port} on {ip} is in use by another program, so clients cannot connect to this broker. Stop that \
         program, or choose another port{free}.", port = .addr.port(), ip = .addr.ip(),
        free = .free.map(|port| format!(" ({port} is free)")).unwrap_or_default()
    )]
    InUse {
        /// The address.
        addr: SocketAddr,
        /// A port of the same host that was free a moment ago.
        free: Option<u16>,
    },
    /// Other machines could connect, and anybody could do anything.
    #[error(
        "{addr} is reachable from other machines, but no token is set, so anyone could add and read jobs. Set \
         AUTH_TOKENS, or listen on 127.0.0.1."
    )]
    NeedsToken {
        /// The address.
        addr: SocketAddr,
    },
    /// Not allowed for this account.
    #[error("cannot listen on {addr}: permission denied. Choose a port above 1023.")]
    Denied {
        /// The address.
        addr: SocketAddr,
    },
    /// The broker has ended, so nobody would answer.
    #[error("cannot listen on {addr}: the broker has stopped. Restart it.")]
    Ended {
        /// The address.
        addr: SocketAddr,
    },
    /// Anything else.
    #[error("cannot listen on {addr}: {cause}. Choose another address.")]
    System {
        /// The address.
        addr: SocketAddr,
        /// What the system says.
        cause: String,
    },
}

/// The tokens stay as they are.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum TokensError {
    /// One of them cannot be used.
    #[error(transparent)]
    Token(#[from] TokenError),
    /// Other machines could connect, and anybody could do anything.
    #[error(
        "cannot remove the last token while the broker listens on {addr}, which is reachable from other machines. \
         Listen on 127.0.0.1 first."
    )]
    StillOpen {
        /// The address.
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

/// An action or a question that got no answer from the core.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum BrokerDown {
    #[error("the broker was stopped")]
    Stopped,
    /// It ended by a fault.
    #[error("{message} {remedy}")]
    Failed {
        /// What happened.
        message: String,
        /// What to do.
        remedy: String,
    },
    /// The file could not be written, so the action did not happen, or read, so the answer is not known.
    #[error("Storage error: {message}")]
    Storage {
        /// What the store says.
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

/// TLS cannot be offered with these files.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum TlsError {
    /// It is not there, or this account may not read it.
    #[error("cannot read {file}: {cause}. TLS requires this file.")]
    Unreadable {
        file: NamedFile,
        /// What the system says.
        cause: String,
    },
    /// It holds something else.
    #[error("{file} contains no {what} in PEM format. {found}")]
    NotPem {
        file: NamedFile,
        /// What was expected in it.
        what: &'static str,
        /// What is there, and what should be.
        found: String,
    },
    /// Nobody is there to type the key's password.
    #[error(
        "the key in {file} is password-protected. Save a copy without the password: openssl pkey -in KEY -out NEW-KEY."
    )]
    Encrypted { file: NamedFile },
    /// Both are fine, but not together.
    #[error(
        "the key in {key} does not match the certificate in {cert}. Use the key that the certificate was issued for."
    )]
    Mismatch {
        /// The certificate's file.
        cert: NamedFile,
        /// The key's file.
        key: NamedFile,
    },
    /// PEM of a kind that cannot be used.
    #[error("cannot use the certificate in {cert} with the key in {key}: {cause}.")]
    Unusable {
        /// The certificate's file.
        cert: NamedFile,
        /// The key's file.
        key: NamedFile,
        /// What is wrong.
        cause: String,
    },
}
