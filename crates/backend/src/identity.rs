//! Ties a backend to the server that it first reached. An address can lead to another server later, for example through a tunnel.

use crate::{Error, ErrorKind};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

/// Starts a server ID that only identifies where a broker keeps its database. That database may have been replaced.
pub const LOCATION_PREFIX: &str = "location:";

/// Returns the [server IDs](crate::Guarded::server_ids) of an Onceover broker.
pub fn broker_ids(server_id: &str, location_id: Option<&str>) -> Vec<String> {
    let mut ids = vec![server_id.to_owned()];
    ids.extend(location_id.map(|id| format!("{LOCATION_PREFIX}{id}")));
    ids
}

/// What a backend has learned from its reconnects. It compares the server's identity before it sends anything on a new socket.
#[derive(Debug, Default)]
pub struct IdentityCheck {
    has_changed: AtomicBool,
    unverified_reconnects: AtomicU64,
}

impl IdentityCheck {
    /// Records that the address now leads to another server, and returns the error for that. The backend is unusable afterward.
    pub fn record_change(&self) -> Error {
        self.has_changed.store(true, Ordering::Relaxed);
        Error::server_changed()
    }

    /// Records a reconnect to a server that does not report its identity. Plans from before it can no longer be applied.
    pub fn record_unverified(&self) {
        self.unverified_reconnects.fetch_add(1, Ordering::Relaxed);
    }

    /// Fails with [`ErrorKind::ServerChanged`] once a change has been recorded.
    pub fn require_same(&self) -> Result<(), Error> {
        if self.has_changed.load(Ordering::Relaxed) { Err(Error::server_changed()) } else { Ok(()) }
    }

    pub(crate) fn unverified_reconnects(&self) -> u64 {
        self.unverified_reconnects.load(Ordering::Relaxed)
    }
}

impl Error {
    pub fn server_changed() -> Error {
        Error::new(ErrorKind::ServerChanged, "The server at this address was restarted or replaced by another one.")
    }
}
