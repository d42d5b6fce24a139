//! Decides which server a copy belongs to.

use onceover_backend::LOCATION_PREFIX;

/// Identifies a server and database. Neither part is enough: a restart changes most IDs, and a server can have several addresses.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ServerKey {
    /// Normalized, and without credentials.
    pub address: String,
    pub database: i64,
    /// What the server reports. `FIRST..LAST` is the range of its start time.
    pub ids: Vec<String>,
}

impl ServerKey {
    /// Returns `None` if the servers differ, and otherwise whether they are certainly the same.
    pub(crate) fn compare(&self, other: &ServerKey) -> Option<bool> {
        if self.database != other.database {
            return None;
        }
        let is_same_address = self.address == other.address;
        if let Some((own, other)) = self.start_time().zip(other.start_time()) {
            // Two servers can start at the same time.
            let is_same_start = own.0 <= other.1 && other.0 <= own.1;
            return (is_same_address || is_same_start).then_some(is_same_address && is_same_start);
        }
        let shared: Vec<&String> = self.ids.iter().filter(|id| other.ids.contains(id)).collect();
        if shared.iter().any(|id| !id.starts_with(LOCATION_PREFIX)) {
            return Some(true);
        }
        (is_same_address || !shared.is_empty()).then_some(false)
    }

    /// Returns whether this server could have taken over the data of `saved`, which nothing else links it to. An Onceover broker keeps
    /// its identity when it moves.
    pub(crate) fn could_succeed(&self, saved: &ServerKey) -> bool {
        let are_bunqueue = self.start_time().is_some() && saved.start_time().is_some();
        let is_same_system = are_bunqueue || (self.is_redis() && saved.is_redis());
        is_same_system && self.database == saved.database && self.compare(saved).is_none()
    }

    fn is_redis(&self) -> bool {
        self.address.starts_with("redis://")
    }

    /// Returns whether a Sentinel or cluster reports a server that it did not have when `saved` was recorded, as after a failover.
    pub(crate) fn has_new_node(&self, saved: &ServerKey) -> bool {
        // Other addresses can report other kinds of IDs, and an upgraded broker starts to report its location.
        self.address == saved.address
            && self.start_time().is_none()
            && self.ids.iter().any(|id| !id.starts_with(LOCATION_PREFIX) && !saved.ids.contains(id))
    }

    fn start_time(&self) -> Option<(i64, i64)> {
        let (first, last) = self.ids.first()?.split_once("..")?;
        first.parse().ok().zip(last.parse().ok())
    }
}
