//! What the key list and the live duplicates learn for each other, because Bull keeps neither.

use crate::transport::keyspace::{Flavor, Keyspace};
use crate::transport::servers::Servers;
use onceover_backend::{JobState, Key, KeyKind};
use std::collections::{BTreeSet, HashMap, HashSet};

/// Entries kept of each kind. Above it, that kind starts over.
const ENTRIES_MAX: usize = 20_000;

#[derive(Default)]
pub struct Memory {
    /// The job IDs that have blocked an add.
    blocking_ids: HashSet<(Keyspace, String)>,
    /// Keys by their owner's ID, for owners that no longer name their key. A `debounced` event has only that ID.
    orphaned_keys: HashMap<(Keyspace, String), String>,
}

impl Memory {
    pub fn record_blocking_id(&mut self, keyspace: &Keyspace, id: &str) {
        if self.blocking_ids.len() >= ENTRIES_MAX {
            self.blocking_ids.clear();
        }
        self.blocking_ids.insert((keyspace.clone(), id.to_owned()));
    }

    pub fn blocking_ids(&self, keyspace: &Keyspace) -> HashSet<String> {
        self.blocking_ids.iter().filter(|(queue, _)| queue == keyspace).map(|(_, id)| id.clone()).collect()
    }

    /// Remembers a key if its owner's record does not lead to it.
    pub fn record_key(&mut self, key: &Key) {
        let Some(owner) = key.owner.as_ref().filter(|_| key.kind == KeyKind::Key) else { return };
        if matches!(owner.state, JobState::Gone | JobState::OtherJob) {
            if self.orphaned_keys.len() >= ENTRIES_MAX {
                self.orphaned_keys.clear();
            }
            self.orphaned_keys.insert((Keyspace::from(&key.queue), owner.id.clone()), key.key.clone());
        }
    }

    pub fn orphaned_key(&self, keyspace: &Keyspace, owner: &str) -> Option<String> {
        self.orphaned_keys.get(&(keyspace.clone(), owner.to_owned())).cloned()
    }
}

/// Returns the Bull queues that have been detected so far, without sending a command. `filter` is a name with or without a prefix.
pub fn known_queues(servers: &Servers, filter: Option<&str>) -> BTreeSet<Keyspace> {
    let mut queues = BTreeSet::new();
    for conn in servers.known() {
        let cache = conn.cache();
        let bull_queues = cache.flavors.iter().filter(|(_, flavor)| **flavor == Flavor::Bull);
        queues
            .extend(bull_queues.map(|(keyspace, _)| cache.names_with_colon.get(keyspace).unwrap_or(keyspace).clone()));
    }
    queues.retain(|queue| filter.is_none_or(|name| queue.base() == name || queue.queue().name == name));
    queues
}
