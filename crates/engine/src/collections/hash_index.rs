//! A hash index from names to slot numbers, split into shards that grow independently.
//!
//! A hash table rehashes all of its entries when it doubles, which would block all clients for 30ms with 100,000 strings. This index
//! rehashes only about 1/500 of them at a time.

use hashbrown::HashTable;

/// The number of shards, a power of two. With a million values, one shard grows in 0.5ms.
const SHARDS: usize = 512;
/// The initial capacity of a shard, about 100 bytes. It avoids the frequent doubling of small tables.
const INITIAL_CAPACITY: usize = 14;

/// Maps hashes to slot numbers.
#[derive(Debug)]
pub(crate) struct Index {
    shards: Vec<HashTable<u32>>,
    len: usize,
}

impl Default for Index {
    fn default() -> Index {
        Index { shards: (0..SHARDS).map(|_| HashTable::with_capacity(INITIAL_CAPACITY)).collect(), len: 0 }
    }
}

impl Index {
    pub(crate) fn len(&self) -> usize {
        self.len
    }

    /// Returns the slot with this hash that satisfies `matches`.
    pub(crate) fn find(&self, hash: u64, mut matches: impl FnMut(u32) -> bool) -> Option<u32> {
        self.shards[shard_of(hash)].find(hash, |slot| matches(*slot)).copied()
    }

    /// Inserts a slot, which must not be in the index yet. `hash_of` returns the hash of any slot that is.
    pub(crate) fn insert(&mut self, hash: u64, slot: u32, hash_of: impl Fn(u32) -> u64) {
        self.shards[shard_of(hash)].insert_unique(hash, slot, |slot| hash_of(*slot));
        self.len += 1;
    }

    /// Removes and returns the slot with this hash that satisfies `matches`.
    pub(crate) fn remove(&mut self, hash: u64, mut matches: impl FnMut(u32) -> bool) -> Option<u32> {
        let found = self.shards[shard_of(hash)].find_entry(hash, |slot| matches(*slot)).ok()?;
        self.len -= 1;
        Some(found.remove().0)
    }

    /// Reserves capacity for `more` additional slots, assuming that their hashes are evenly distributed.
    pub(crate) fn reserve(&mut self, more: usize, hash_of: impl Fn(u32) -> u64) {
        self.shards.iter_mut().for_each(|shard| shard.reserve(more / SHARDS, |slot| hash_of(*slot)));
    }
}

/// Selects the shard by the middle bits, because each table uses the lowest and highest bits itself.
fn shard_of(hash: u64) -> usize {
    (hash >> 32) as usize % SHARDS
}

#[cfg(test)]
mod index_tests {
    use super::*;
    use rustc_hash::FxBuildHasher;
    use std::hash::BuildHasher;

    fn hash_of(slot: u32) -> u64 {
        FxBuildHasher.hash_one(u64::from(slot) * 2)
    }

    #[test]
    fn entries_are_found_until_removed() {
        let mut index = Index::default();
        (0..50_000).for_each(|slot| index.insert(hash_of(slot), slot, hash_of));
        assert_eq!(index.len(), 50_000);
        assert_eq!(index.find(hash_of(7), |slot| slot == 7), Some(7));
        assert_eq!(index.find(hash_of(7), |_| false), None);
        assert_eq!(index.remove(hash_of(7), |slot| slot == 7), Some(7));
        assert_eq!(index.remove(hash_of(7), |slot| slot == 7), None);
        index.reserve(100_000, hash_of);
        assert_eq!(index.len(), 49_999);
        assert!((8..50_000).all(|slot| index.find(hash_of(slot), |other| other == slot) == Some(slot)));
    }

    #[test]
    fn shards_are_balanced() {
        let mut index = Index::default();
        (0..100_000).for_each(|slot| index.insert(hash_of(slot), slot, hash_of));
        let fullest = index.shards.iter().map(HashTable::len).max();
        assert!(fullest < Some(400), "{fullest:?} of 195 on average: all of them would be hashed at a time");
    }
}
