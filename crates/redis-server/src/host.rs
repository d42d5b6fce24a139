//! What the server needs from the program that runs it: a clock, tokens and storage.

use crate::recorder::PageRequest;
use onceover_broker::add_log::scripted::ScriptEvent;
use onceover_broker::common::client::Client;
use onceover_keyspace::{Change, Reply};
use std::net::SocketAddr;
use std::sync::Arc;
use tokio::sync::watch;

/// Changes whenever the stored data is replaced, as by a restore or a reset.
pub type DataVersion = u64;

/// The part of the host that shows what clients do.
pub trait Observer {
    /// Receives notice of a change that no commit announces, such as a new client.
    fn changed(&self) {}

    fn identify(&self, _peer: SocketAddr, _local: SocketAddr) -> Option<Arc<Client>> {
        None
    }

    /// Logs events that no commit carries.
    fn log(&self, _events: Vec<ScriptEvent>) {}

    /// Returns a page of the add log, unless there is no log.
    fn read_adds(&self, _request: PageRequest) -> Option<Reply> {
        None
    }
}

#[derive(Debug)]
pub struct CommitError {
    pub message: String,
    /// Another program holds the database's write lock, so the writes should wait before they fail.
    pub is_locked: bool,
}

/// Errors are messages for clients and the log.
pub trait Host: Observer + Send + 'static {
    /// Returns the time at which keys expire, in milliseconds since 1970. Timeouts of blocking commands use real time instead.
    fn now(&self) -> i64;

    /// Returns how far [`Host::now`] is ahead of real time, or `None` unless the broker is ephemeral. The data of an ephemeral
    /// broker is replaced only by a reset.
    fn skipped(&self) -> Option<i64> {
        None
    }

    /// Returns whether a client with this password, or with none, may send commands.
    fn lets_in(&self, password: Option<&str>) -> bool;

    fn data_version(&self) -> watch::Receiver<DataVersion>;

    /// Returns all rows, in the order that [`onceover_keyspace::Keyspace::load`] needs.
    fn load(&self) -> impl Future<Output = Result<(DataVersion, Vec<Change>), String>>;

    /// Stores all changes and takes the events for the log, or does neither. Must fail if the data no longer has the version that was loaded.
    fn commit(
        &self,
        version: DataVersion,
        changes: Vec<Change>,
        events: &mut Vec<ScriptEvent>,
    ) -> impl Future<Output = Result<(), CommitError>>;
}
