//! What the server needs from the program that runs it: a clock, tokens and storage.

use onceover_keyspace::Change;
use std::collections::BTreeSet;
use tokio::sync::watch;

/// Changes whenever the stored data is replaced, as by a restore or a reset.
pub type DataVersion = u64;

/// What clients have done that the UI reports.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Usage {
    /// The connected clients, apart from those of Onceover that follow the add log.
    pub clients: usize,
    /// The databases that have received an add since the data was loaded.
    pub databases: BTreeSet<u8>,
    /// The unsupported commands that clients have sent.
    pub unsupported: BTreeSet<String>,
}

#[derive(Debug)]
pub struct CommitError {
    pub message: String,
    /// Another program holds the database's write lock, so the writes should wait before they fail.
    pub is_locked: bool,
}

/// Errors are messages for clients and the log.
pub trait Host: Send + 'static {
    /// Returns the time at which keys expire, in milliseconds since 1970. Timeouts of blocking commands use real time instead.
    fn now(&self) -> i64;

    /// Returns how far [`Host::now`] is ahead of real time, or `None` unless the broker is ephemeral. The data of an ephemeral
    /// broker is replaced only by a reset.
    fn skipped(&self) -> Option<i64> {
        None
    }

    /// Returns whether a client with this password, or with none, may send commands.
    fn lets_in(&self, password: Option<&str>) -> bool;

    /// Receives the usage after each change.
    fn report(&self, _usage: &Usage) {}

    fn data_version(&self) -> watch::Receiver<DataVersion>;

    /// Returns all rows, in the order that [`onceover_keyspace::Keyspace::load`] needs.
    fn load(&self) -> impl Future<Output = Result<(DataVersion, Vec<Change>), String>>;

    /// Stores all changes or none. Must fail if the data no longer has the version that was loaded.
    fn commit(&self, version: DataVersion, changes: Vec<Change>) -> impl Future<Output = Result<(), CommitError>>;
}
