//! Held deduplication keys, indexed by entry ID, text and expiration time. Their lifecycle is in `rules/keys.rs`.

use crate::collections::hash_index::Index;
use crate::collections::ranked_set::RankedSet;
use crate::collections::seeded_hash::SeededHasher;
use crate::collections::slab::Slab;
use crate::model::clock_error::ClockSkew;
use crate::model::ids::{EntryId, KeyText, QueueId};
use crate::model::key::{FreedKey, KeyEntry, KeyStats, TtlWindow};
use crate::model::limits::{FREED_KEYS_MAX, RELEASED_KEYS_MAX};
use crate::time::Timestamp;
use hashbrown::{Equivalent, HashMap};
use rustc_hash::FxBuildHasher;
use std::cell::Cell;
use std::collections::{BTreeMap, VecDeque};
use std::hash::{BuildHasher, Hash, Hasher};

/// A key's text together with its queue.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Scoped {
    pub(crate) queue: QueueId,
    pub(crate) key: KeyText,
}

/// A borrowed `Scoped`, for lookups.
struct ScopedRef<'a> {
    pub(crate) queue: QueueId,
    pub(crate) key: &'a str,
}

impl Hash for Scoped {
    fn hash<H: Hasher>(&self, to: &mut H) {
        ScopedRef { queue: self.queue, key: &self.key }.hash(to);
    }
}

impl Hash for ScopedRef<'_> {
    fn hash<H: Hasher>(&self, to: &mut H) {
        self.queue.hash(to);
        self.key.hash(to);
    }
}

impl Equivalent<Scoped> for ScopedRef<'_> {
    fn equivalent(&self, other: &Scoped) -> bool {
        self.queue == other.queue && *self.key == *other.key
    }
}

/// All held keys. Their number is unlimited.
#[derive(Debug)]
pub(crate) struct Keys {
    slab: Slab<KeyEntry>,
    by_entry: Index,
    by_text: Index,
    /// The slot last found by text, cached because an add then looks it up by entry ID. It may now hold another key.
    last: Cell<u32>,
    keyed: SeededHasher,
    /// In order of registration.
    order: RankedSet<EntryId>,
    /// Ordered by expiration time, so this set also serves as the keys' timers. Keys without a TTL come last, at `NEVER_EXPIRES`.
    by_expiration: RankedSet<(Timestamp, EntryId)>,
    pub(crate) freed: FreedKeys,
    /// A separate record of manually released keys, so that an undo finds them however many other keys are freed meanwhile.
    pub(crate) released: FreedKeys,
    /// For each key that `extend` renewed after its owner had finished, when the owner finished. Not stored.
    pub(crate) renewed_after_finish: BTreeMap<EntryId, Timestamp>,
}

/// The sort position in `by_expiration` of keys without a TTL.
const NEVER_EXPIRES: Timestamp = Timestamp(i64::MAX);

fn expiration_of(entry: &KeyEntry) -> (Timestamp, EntryId) {
    (entry.expires_at().unwrap_or(NEVER_EXPIRES), entry.entry)
}

/// Hashes without a seed, because clients cannot choose entry IDs.
fn hash_of(entry: EntryId) -> u64 {
    FxBuildHasher.hash_one(entry)
}

fn hash_of_text(keyed: &SeededHasher, entry: &KeyEntry) -> u64 {
    keyed.hash_one(ScopedRef { queue: entry.queue, key: &entry.key })
}

fn at(slab: &Slab<KeyEntry>, slot: u32) -> &KeyEntry {
    slab.get(slot).expect("an indexed slot holds a key")
}

/// Recently freed keys and why they were freed. Every add with a free key looks here, so each key's newest record is indexed.
#[derive(Debug)]
pub(crate) struct FreedKeys {
    max: usize,
    /// Oldest first. The front record has the sequence number `first`.
    list: VecDeque<FreedKey>,
    first: u64,
    newest: HashMap<Scoped, u64, SeededHasher>,
}

impl FreedKeys {
    pub(crate) fn new(max: usize, keyed: &SeededHasher) -> FreedKeys {
        FreedKeys { max, list: VecDeque::new(), first: 0, newest: HashMap::with_hasher(keyed.clone()) }
    }

    pub(crate) fn push(&mut self, freed: FreedKey) {
        if self.list.len() == self.max
            && let Some(oldest) = self.list.pop_front()
        {
            let scoped = ScopedRef { queue: oldest.entry.queue, key: &oldest.entry.key };
            if self.newest.get(&scoped) == Some(&self.first) {
                self.newest.remove(&scoped);
            }
            self.first += 1;
        }
        let number = self.first + self.list.len() as u64;
        self.newest.insert(Scoped { queue: freed.entry.queue, key: freed.entry.key.clone() }, number);
        self.list.push_back(freed);
    }

    fn newest(&self, queue: QueueId, key: &str) -> Option<&FreedKey> {
        let number = self.newest.get(&ScopedRef { queue, key })?;
        self.list.get(usize::try_from(number - self.first).ok()?)
    }
}

impl Keys {
    pub(crate) fn new(keyed: &SeededHasher) -> Keys {
        Keys {
            slab: Slab::default(),
            by_entry: Index::default(),
            by_text: Index::default(),
            last: Cell::new(0),
            keyed: keyed.clone(),
            order: RankedSet::default(),
            by_expiration: RankedSet::default(),
            freed: FreedKeys::new(FREED_KEYS_MAX, keyed),
            released: FreedKeys::new(RELEASED_KEYS_MAX, keyed),
            renewed_after_finish: BTreeMap::new(),
        }
    }

    pub(crate) fn len(&self) -> usize {
        self.order.len()
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = &KeyEntry> {
        self.slab.iter()
    }

    pub(crate) fn get(&self, entry: EntryId) -> Option<&KeyEntry> {
        self.slab.get(self.slot(entry)?)
    }

    pub(crate) fn get_mut(&mut self, entry: EntryId) -> Option<&mut KeyEntry> {
        let slot = self.slot(entry)?;
        self.slab.get_mut(slot)
    }

    #[inline(always)]
    fn slot(&self, entry: EntryId) -> Option<u32> {
        if self.slab.get(self.last.get()).is_some_and(|key| key.entry == entry) {
            return Some(self.last.get());
        }
        self.by_entry.find(hash_of(entry), |slot| at(&self.slab, slot).entry == entry)
    }

    /// Updates a key's counters. Returns false if the key is not held.
    pub(crate) fn count(&mut self, entry: EntryId, change: impl FnOnce(&mut KeyStats)) -> bool {
        let Some(held) = self.get_mut(entry) else { return false };
        let mut stats = held.stats();
        change(&mut stats);
        held.set_stats(stats);
        true
    }

    pub(crate) fn find(&self, queue: QueueId, key: &str) -> Option<&KeyEntry> {
        let matches = |slot| {
            let entry = at(&self.slab, slot);
            entry.queue == queue && *entry.key == *key
        };
        let slot = self.by_text.find(self.keyed.hash_one(ScopedRef { queue, key }), matches)?;
        self.last.set(slot);
        self.slab.get(slot)
    }

    /// Returns the retained records of this key being freed, newest first.
    pub(crate) fn all_freed(&self, queue: QueueId, key: &str) -> impl Iterator<Item = &FreedKey> {
        self.freed.list.iter().rev().filter(move |freed| freed.entry.queue == queue && *freed.entry.key == *key)
    }

    pub(crate) fn freed(&self, queue: QueueId, key: &str) -> Option<&FreedKey> {
        self.freed.newest(queue, key)
    }

    /// Returns the recently freed keys, newest first.
    pub(crate) fn recently_freed(&self) -> impl Iterator<Item = &FreedKey> {
        self.freed.list.iter().rev()
    }

    /// Returns the most recent manual release of this key.
    pub(crate) fn released(&self, queue: QueueId, key: &str) -> Option<&FreedKey> {
        self.released.newest(queue, key)
    }

    pub(crate) fn insert(&mut self, entry: KeyEntry) {
        let (entry_hash, text_hash) = (hash_of(entry.entry), hash_of_text(&self.keyed, &entry));
        self.order.insert(entry.entry);
        self.by_expiration.insert(expiration_of(&entry));
        let Keys { slab, by_entry, by_text, keyed, .. } = self;
        let matches = |slot| {
            let other = at(slab, slot);
            other.queue == entry.queue && other.key == entry.key
        };
        assert!(by_text.find(text_hash, matches).is_none(), "a key is in its queue once: {}", entry.key);
        let slot = slab.insert(entry);
        by_entry.insert(entry_hash, slot, |slot| hash_of(at(slab, slot).entry));
        by_text.insert(text_hash, slot, |slot| hash_of_text(keyed, at(slab, slot)));
    }

    pub(crate) fn reserve(&mut self, more: usize) {
        let Keys { slab, by_entry, by_text, keyed, .. } = self;
        by_entry.reserve(more, |slot| hash_of(at(slab, slot).entry));
        by_text.reserve(more, |slot| hash_of_text(keyed, at(slab, slot)));
    }

    pub(crate) fn remove(&mut self, entry: EntryId) -> Option<KeyEntry> {
        let Keys { slab, by_entry, by_text, keyed, .. } = self;
        let slot = by_entry.remove(hash_of(entry), |slot| at(slab, slot).entry == entry)?;
        let by_its_text = by_text.remove(hash_of_text(keyed, at(slab, slot)), |other| other == slot);
        by_its_text.expect("every key is found by its text");
        let entry = slab.remove(slot)?;
        self.order.remove(&entry.entry);
        self.by_expiration.remove(&expiration_of(&entry));
        self.renewed_after_finish.remove(&entry.entry);
        Some(entry)
    }

    pub(crate) fn set_ttl(&mut self, entry: EntryId, window: TtlWindow) {
        let Some(held) = self.get_mut(entry) else { return };
        let before = expiration_of(held);
        held.window = window;
        let after = expiration_of(held);
        self.by_expiration.remove(&before);
        self.by_expiration.insert(after);
    }

    /// Corrects the key's timestamps. Returns whether any changed.
    pub(crate) fn correct_clock(&mut self, entry: EntryId, ahead: ClockSkew) -> bool {
        let Some(held) = self.get_mut(entry) else { return false };
        let before = expiration_of(held);
        let is_changed = held.correct_timestamps(ahead);
        let after = expiration_of(held);
        self.by_expiration.remove(&before);
        self.by_expiration.insert(after);
        is_changed
    }

    /// Returns the key that expires next.
    pub(crate) fn next_expiration(&self) -> Option<(Timestamp, EntryId)> {
        self.by_expiration.first().copied().filter(|(end, _)| *end < NEVER_EXPIRES)
    }

    /// Returns the keys ordered by expiration time, with those that have no TTL last.
    pub(crate) fn by_expiration(&self) -> &RankedSet<(Timestamp, EntryId)> {
        &self.by_expiration
    }

    /// Returns the keys in registration order.
    pub(crate) fn in_order(&self) -> &RankedSet<EntryId> {
        &self.order
    }

    /// Iterates in registration order, starting after `after`.
    pub(crate) fn by_entry(&self, after: Option<EntryId>) -> impl Iterator<Item = &KeyEntry> {
        let from = after.map_or(0, |after| self.order.rank(&EntryId(after.0.saturating_add(1))));
        self.order.slice(from..self.order.len()).filter_map(|entry| self.get(*entry))
    }

    /// Iterates in expiration order, starting after `after`.
    pub(crate) fn iter_by_expiration(
        &self,
        after: Option<(Option<Timestamp>, EntryId)>,
    ) -> impl Iterator<Item = &KeyEntry> {
        let behind = |(end, entry): (Option<Timestamp>, EntryId)| {
            (end.unwrap_or(NEVER_EXPIRES), EntryId(entry.0.saturating_add(1)))
        };
        let from = after.map_or(0, |after| self.by_expiration.rank(&behind(after)));
        self.by_expiration.slice(from..self.by_expiration.len()).filter_map(|(_, entry)| self.get(*entry))
    }

    /// Counts the keys that expire before `end`.
    pub(crate) fn expiring_before(&self, end: Timestamp) -> usize {
        self.by_expiration.rank(&(end, EntryId(0)))
    }
}

#[cfg(test)]
#[path = "keys_tests.rs"]
mod keys_tests;
