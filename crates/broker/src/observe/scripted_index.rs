//! Finds the BullMQ and Bull adds of a key in the add log without a scan.

use hashbrown::{DefaultHashBuilder, HashMap};
use std::hash::BuildHasher;

/// The sequence numbers of a key's adds. 0 stands for none.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct KeyAdds {
    /// The newest add that created a job.
    pub(crate) creator: u64,
    pub(crate) newest: u64,
}

/// Stores only a hash of each queue and key, so callers compare them with those of the entry.
#[derive(Debug, Default)]
pub(crate) struct ScriptedIndex {
    keys: HashMap<u64, KeyAdds>,
    hasher: DefaultHashBuilder,
}

impl ScriptedIndex {
    pub(crate) fn get(&self, queue: &str, key: &str) -> KeyAdds {
        self.keys.get(&self.hasher.hash_one((queue, key))).copied().unwrap_or_default()
    }

    pub(crate) fn insert(&mut self, queue: &str, key: &str, seq: u64, is_creator: bool) {
        let adds = self.keys.entry(self.hasher.hash_one((queue, key))).or_default();
        *adds = KeyAdds { creator: if is_creator { seq } else { adds.creator }, newest: seq };
    }

    /// Forgets a key if its newest add has been evicted.
    pub(crate) fn evict(&mut self, queue: &str, key: &str, seq: u64) {
        let hash = self.hasher.hash_one((queue, key));
        if self.keys.get(&hash).is_some_and(|adds| adds.newest == seq) {
            self.keys.remove(&hash);
        }
    }

    /// Adds `by` to all sequence numbers.
    pub(crate) fn shift(&mut self, by: u64) {
        self.keys.values_mut().for_each(|adds| (adds.creator, adds.newest) = (adds.creator + by, adds.newest + by));
    }
}
