//! Checks that a new socket leads to the broker that the connection first reached.

use onceover_backend::{Error, IdentityCheck, broker_ids};
use serde_json::Value;
use std::ops::RangeInclusive;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

/// How a broker is recognized.
#[derive(Clone, Debug)]
pub enum Identity {
    /// Onceover's [`broker_ids`]. The first is its `serverId`, which stays the same across restarts.
    Reported(Vec<String>),
    /// The time at which the process started, in milliseconds on its own clock.
    StartedAt(RangeInclusive<i64>),
    Unknown,
}

impl Identity {
    /// Returns the identity that the response to `Stats` states, if it does.
    pub(crate) fn reported(stats: &Value) -> Option<Identity> {
        stats["stats"]["serverId"]
            .as_str()
            .map(|id| Identity::Reported(broker_ids(id, stats["stats"]["locationId"].as_str())))
    }

    /// Calculates the start time from the responses to `Stats` and a following `Ping`, which together took `elapsed`.
    pub(crate) fn from_uptime(stats: &Value, ping: &Value, elapsed: Duration) -> Identity {
        let (Some(uptime), Some(now)) = (stats["stats"]["uptime"].as_f64(), ping["data"]["time"].as_f64()) else {
            return Identity::Unknown;
        };
        // Both values are rounded to milliseconds.
        let (latest, elapsed) = ((now - uptime) as i64 + 2, i64::try_from(elapsed.as_millis()).unwrap_or(i64::MAX));
        Identity::StartedAt(latest.saturating_sub(elapsed).saturating_sub(4)..=latest)
    }

    /// Returns whether both are known to identify the same broker.
    pub fn matches(&self, other: &Identity) -> bool {
        match (self, other) {
            (Identity::Reported(own), Identity::Reported(other)) => own.first() == other.first(),
            (Identity::StartedAt(own), Identity::StartedAt(other)) => {
                own.start() <= other.end() && other.start() <= own.end()
            }
            _ => false,
        }
    }
}

/// The identity that one connection has seen. A load balancer may send each connection to a different broker of the same deployment,
/// so only its reconnects are compared.
#[derive(Default)]
pub struct Pin {
    first: OnceLock<Identity>,
    pub check: Arc<IdentityCheck>,
}

impl Pin {
    /// Returns the pin for another connection of the same backend.
    pub fn sibling(&self) -> Pin {
        Pin { first: OnceLock::new(), check: Arc::clone(&self.check) }
    }

    /// Returns the identity of the broker that the connection first reached.
    pub fn first(&self) -> &Identity {
        self.first.get().unwrap_or(&Identity::Unknown)
    }

    pub fn verify(&self, identity: Identity) -> Result<(), Error> {
        let Err(identity) = self.first.set(identity) else { return Ok(()) };
        match (self.first(), &identity) {
            (Identity::Unknown, Identity::Unknown) => self.check.record_unverified(),
            (first, _) if first.matches(&identity) => {}
            _ => return Err(self.check.record_change()),
        }
        Ok(())
    }
}
