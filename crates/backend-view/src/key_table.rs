//! Stores each cached key once. A cache can hold 250,000 keys, so the indexes have numbers and hashes instead of copies of the names.

use crate::cache::KeyName;
use crate::cached_key::{CachedKey, CachedQueue};
use onceover_backend::{Key, KeyKind, QueueName};
use std::collections::{BTreeMap, BTreeSet};
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
use std::ops::Bound;
use std::sync::Arc;

#[derive(Debug, Default)]
pub struct KeyTable {
    /// Boxed, because about half of a tree's slots are unused.
    rows: BTreeMap<u64, Box<CachedKey>>,
    queues: BTreeMap<QueueName, QueueKeys>,
}

/// The keys and job IDs of one queue.
#[derive(Debug)]
pub struct QueueKeys {
    pub queue: Arc<CachedQueue>,
    /// The hash of each row's name, and the row's number.
    by_hash: BTreeSet<(u64, u64)>,
    pub counts: QueueKeyCounts,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct QueueKeyCounts {
    /// Deduplication keys that have an owner.
    pub held_keys: u64,
    pub job_ids: u64,
    pub stuck: u64,
}

impl KeyTable {
    pub fn len(&self) -> usize {
        self.rows.len()
    }

    pub fn is_empty(&self) -> bool {
        self.rows.is_empty()
    }

    /// Returns the rows in the order of their numbers.
    pub fn values(&self) -> impl Iterator<Item = &CachedKey> {
        self.rows.values().map(Box::as_ref)
    }

    pub fn queues(&self) -> &BTreeMap<QueueName, QueueKeys> {
        &self.queues
    }

    pub fn by_id(&self, id: u64) -> Option<&CachedKey> {
        self.rows.get(&id).map(Box::as_ref)
    }

    pub fn get(&self, (queue, text, kind): &KeyName) -> Option<&CachedKey> {
        self.find(queue, text, *kind)
    }

    /// Returns the row with the same name as `key`.
    pub fn row_of(&self, key: &Key) -> Option<&CachedKey> {
        self.find(&key.queue, &key.key, key.kind)
    }

    pub fn find(&self, queue: &QueueName, text: &str, kind: KeyKind) -> Option<&CachedKey> {
        let queue = self.queues.get(queue)?;
        let hash = queue.hash(text, kind);
        let same_hash = queue.by_hash.range((hash, 0)..).take_while(|(other, _)| *other == hash);
        let mut rows = same_hash.filter_map(|(_, id)| self.by_id(*id));
        rows.find(|held| held.kind() == kind && held.text() == text)
    }

    /// Inserts a row whose name and number are not in the table.
    pub fn insert(&mut self, held: CachedKey) {
        let queue = self.queues.entry(held.queue.name.clone()).or_insert_with(|| QueueKeys {
            queue: Arc::clone(&held.queue),
            by_hash: BTreeSet::new(),
            counts: QueueKeyCounts::default(),
        });
        queue.by_hash.insert((queue.hash(held.text(), held.kind()), held.id));
        queue.counts.add(&held, 1);
        self.rows.insert(held.id, Box::new(held));
    }

    pub fn remove(&mut self, id: u64) -> Option<CachedKey> {
        let held = self.rows.remove(&id)?;
        let queue = self.queues.get_mut(&held.queue.name)?;
        queue.by_hash.remove(&(queue.hash(held.text(), held.kind()), id));
        queue.counts.add(&held, -1);
        if queue.by_hash.is_empty() {
            self.queues.remove(&held.queue.name);
        }
        Some(*held)
    }
}

impl QueueKeys {
    /// Counts the rows that are not job IDs.
    pub fn key_count(&self) -> u64 {
        self.by_hash.len() as u64 - self.counts.job_ids
    }

    /// Returns the hashes and numbers of the rows whose hash is greater than `hash`, in ascending order.
    pub fn after(&self, hash: Option<u64>) -> impl Iterator<Item = (u64, u64)> {
        let start = hash.map_or(Bound::Unbounded, |hash| Bound::Excluded((hash, u64::MAX)));
        self.by_hash.range((start, Bound::Unbounded)).copied()
    }

    /// The hash has no seed, because it is also a cursor, which must outlast a restart.
    fn hash(&self, text: &str, kind: KeyKind) -> u64 {
        BuildHasherDefault::<DefaultHasher>::new().hash_one((&self.queue.id, text, kind))
    }
}

impl QueueKeyCounts {
    fn add(&mut self, held: &CachedKey, change: i64) {
        if held.kind() == KeyKind::JobId {
            self.job_ids = self.job_ids.saturating_add_signed(change);
        } else if held.has_owner() {
            self.held_keys = self.held_keys.saturating_add_signed(change);
        }
        if held.is_stuck() {
            self.stuck = self.stuck.saturating_add_signed(change);
        }
    }
}
