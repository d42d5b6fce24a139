//! What the server needs from the program that runs it: a clock, tokens and storage.

use onceover_keyspace::Change;
use tokio::sync::watch;

/// Changes whenever the stored data is replaced, as by a restore or a reset.
pub type DataVersion = u64;

/// Errors are messages for clients and the log.
pub trait Host: Send + 'static {
    /// Returns the time at which keys expire, in milliseconds since 1970. Timeouts of blocking commands use real time instead.
    fn now(&self) -> i64;

    /// Returns whether a client with this password, or with none, may send commands.
    fn lets_in(&self, password: Option<&str>) -> bool;

    fn data_version(&self) -> watch::Receiver<DataVersion>;

    /// Returns all rows, in the order that [`onceover_keyspace::Keyspace::load`] needs.
    fn load(&self) -> impl Future<Output = Result<(DataVersion, Vec<Change>), String>>;

    /// Stores all changes or none. Must fail if the data no longer has the version that was loaded.
    fn commit(&self, version: DataVersion, changes: Vec<Change>) -> impl Future<Output = Result<(), String>>;
}
