//! Pages through the cached keys of a local Redis database, and counts them, for the HTTP API and the metrics.

use crate::cache::with_current_ttl;
use crate::connection::Connection;
use crate::key_table::QueueKeyCounts;
use onceover_backend::{Key, QueueName};
use std::cmp::Reverse;
use std::collections::{BTreeMap, BinaryHeap};

impl Connection {
    #[must_use]
    pub fn key_counts(&self) -> BTreeMap<QueueName, QueueKeyCounts> {
        let cache = self.cache();
        cache.keys.queues().iter().map(|(name, queue)| (name.clone(), queue.counts)).collect()
    }

    /// Returns the hashes and numbers of up to `count` held keys and job IDs whose hash is greater than `after`, in ascending order.
    #[must_use]
    pub fn keys_after(&self, queues: &[QueueName], after: Option<u64>, count: usize) -> Vec<(u64, u64)> {
        let cache = self.cache();
        let queues = queues.iter().filter_map(|name| cache.keys.queues().get(name));
        let mut sources: Vec<_> = queues.map(|queue| queue.after(after)).collect();
        let mut heads = BinaryHeap::new();
        for (index, source) in sources.iter_mut().enumerate() {
            heads.extend(source.next().map(|row| Reverse((row, index))));
        }
        let mut rows = Vec::new();
        while rows.len() < count
            && let Some(Reverse(((hash, id), index))) = heads.pop()
        {
            if cache.keys.by_id(id).is_some_and(|held| held.has_owner()) {
                rows.push((hash, id));
            }
            heads.extend(sources[index].next().map(|row| Reverse((row, index))));
        }
        rows
    }

    /// Returns a key with its current TTL, and with the duplicates that the add log has counted.
    #[must_use]
    pub fn cached_key(&self, id: u64) -> Option<Key> {
        let cache = self.cache();
        let key = &cache.keys.by_id(id)?.key();
        Some(Key { duplicates: cache.stats_of(key).duplicates_of(key), ..with_current_ttl(key, cache.now()) })
    }
}
