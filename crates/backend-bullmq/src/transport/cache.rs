//! Caches values read from a server, so that refreshing a list does not fetch them again.

use crate::transport::event_cache::EventCache;
use crate::transport::keyspace::{Flavor, Keyspace};
use crate::transport::replica::Role;
use onceover_backend::Content;
use std::collections::{HashMap, HashSet};
use std::time::{Duration, Instant};

/// Bytes kept per server. A full cache is emptied.
const BYTES_MAX: usize = 32 * 1024 * 1024;
/// Approximate overhead of an entry, in bytes.
const ENTRY_BYTES: usize = 200;
/// Maximum age of a value that can change without changing its job's version, such as the payload after `updateData`.
pub const MUTABLE_MAX_AGE: Duration = Duration::from_secs(60);

/// Values by Redis key and field.
#[derive(Default)]
pub struct Cache {
    entries: HashMap<(String, &'static str), Entry>,
    bytes: usize,
    pub events: EventCache,
    /// The flavor of each queue that has been detected.
    pub flavors: HashMap<Keyspace, Flavor>,
    /// When each BullMQ queue was last detected.
    pub detected_at: HashMap<Keyspace, Instant>,
    /// The queues whose names contain a colon.
    pub names_with_colon: HashSet<Keyspace>,
    /// The queues in which live adds were seen since the queue watcher last checked.
    pub added_to: HashSet<Keyspace>,
    /// The server's role when it was last read.
    pub role: Role,
    /// When the server last refused a command because it was out of memory.
    pub full_at: Option<Instant>,
    /// See [`garbage`](crate::transport::garbage).
    pub is_garbage_harmful: bool,
}

struct Entry {
    version: String,
    values: Vec<Content>,
    read_at: Instant,
    bytes: usize,
}

impl Cache {
    /// Returns the values that were stored with this version, unless they are older than `max_age`.
    pub fn get(&self, key: &str, field: &'static str, version: &str, max_age: Duration) -> Option<Vec<Content>> {
        let entry = self.entries.get(&(key.to_owned(), field))?;
        (entry.version == version && entry.read_at.elapsed() < max_age).then(|| entry.values.clone())
    }

    pub fn remove(&mut self, key: &str, field: &'static str) {
        self.bytes -= self.entries.remove(&(key.to_owned(), field)).map_or(0, |removed| removed.bytes);
    }

    /// Stores values. `version` is any text that changes when they do.
    pub fn insert(&mut self, key: &str, field: &'static str, version: &str, values: Vec<Content>) {
        let bytes = ENTRY_BYTES + key.len() + values.iter().map(|value| value.known_text().len()).sum::<usize>();
        if self.bytes + bytes > BYTES_MAX {
            (self.entries, self.bytes) = (HashMap::new(), 0);
        }
        let entry = Entry { version: version.to_owned(), values, read_at: Instant::now(), bytes };
        self.bytes += bytes;
        self.bytes -= self.entries.insert((key.to_owned(), field), entry).map_or(0, |replaced| replaced.bytes);
    }
}
