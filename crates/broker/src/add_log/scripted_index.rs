//! Finds the BullMQ and Bull adds of a key in the add log without a scan.

use hashbrown::{DefaultHashBuilder, HashMap};
use std::hash::BuildHasher;

/// The sequence numbers of a key's adds. 0 stands for none.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct KeyAdds {
    /// The newest add that created a job.
    pub(crate) creator: u64,
    pub(crate) newest: u64,
    /// The newest add that was deferred.
    pub(crate) deferred: u64,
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

    pub(crate) fn get_mut(&mut self, queue: &str, key: &str) -> &mut KeyAdds {
        self.keys.entry(self.hasher.hash_one((queue, key))).or_default()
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
        let numbers = self.keys.values_mut().flat_map(|adds| [&mut adds.creator, &mut adds.newest, &mut adds.deferred]);
        numbers.for_each(|seq| *seq += by);
    }
}
