//! The add log of a remote connection. Sequence numbers derive from timestamps, so backfilled adds sort among live ones.

use onceover_backend::Add;
use onceover_explain::query::limits::{REMOTE_ADD_BYTES_MAX, REMOTE_ADDS_MAX};
use std::collections::{BTreeMap, HashMap};
use std::hash::{DefaultHasher, Hash, Hasher};

/// Sequence numbers per millisecond. Multiplied by a Unix time in ms, this still fits in a JavaScript number.
const SEQS_PER_MS: u64 = 4_096;

#[derive(Debug, Default)]
pub struct Log {
    /// Boxed, because a tree that grows at one end leaves half of each node empty.
    adds: BTreeMap<u64, Box<Add>>,
    /// Sequence numbers by fingerprint, because an add can arrive both live and through backfill.
    seqs: HashMap<u64, u64>,
    /// The millisecond and direction of the last insertion, and its sequence number. A bulk add continues its search from there.
    last: Option<((u64, bool), u64)>,
}

impl Log {
    /// Stores an add and returns whether it was kept. Drops a repeated add, and a backfilled one if the log is full.
    pub fn insert(&mut self, mut add: Add, is_backfill: bool) -> bool {
        let is_too_old = is_backfill && self.adds.len() >= REMOTE_ADDS_MAX;
        let fingerprint = fingerprint(&add);
        if is_too_old || self.seqs.contains_key(&fingerprint) {
            return false;
        }
        truncate_payload(&mut add);
        let first = u64::try_from(add.at).unwrap_or_default() * SEQS_PER_MS;
        let middle = first + SEQS_PER_MS / 2;
        let is_free = |seq: &u64| !self.adds.contains_key(seq);
        let from = self.last.filter(|(last, _)| *last == (first, is_backfill)).map_or(middle, |(_, seq)| seq);
        let before = if is_backfill && from <= middle { (first..from).rev().find(is_free) } else { None };
        let seq = before.or_else(|| (from.max(middle)..).find(is_free)).unwrap_or(middle);
        self.last = Some(((first, is_backfill), seq));
        self.adds.insert(seq, Box::new(add));
        self.seqs.insert(fingerprint, seq);
        while self.adds.len() > REMOTE_ADDS_MAX {
            if let Some((_, dropped)) = self.adds.pop_first() {
                self.seqs.remove(&self::fingerprint(&dropped));
            }
        }
        true
    }

    /// Replaces a stored add with its more detailed version from live capture. Returns whether the add was found.
    pub fn replace(&mut self, add: &Add) -> bool {
        let existing = self.seqs.get(&fingerprint(add)).and_then(|seq| self.adds.get_mut(seq));
        let Some(existing) = existing else { return false };
        **existing = add.clone();
        truncate_payload(existing);
        true
    }

    pub fn get(&self, seq: u64) -> Option<&Add> {
        self.adds.get(&seq).map(Box::as_ref)
    }

    /// Returns the adds with a sequence number under `below`, newest first.
    pub fn before(&self, below: u64) -> impl Iterator<Item = (u64, &Add)> {
        self.adds.range(..below).rev().map(|(seq, add)| (*seq, &**add))
    }

    /// Returns the adds at or after a timestamp, newest first.
    pub fn since(&self, at: i64) -> impl Iterator<Item = &Add> {
        let first = u64::try_from(at).unwrap_or_default() * SEQS_PER_MS;
        self.adds.range(first..).rev().map(|(_, add)| &**add)
    }

    pub fn oldest(&self) -> Option<&Add> {
        self.adds.first_key_value().map(|(_, add)| &**add)
    }

    /// Returns 0 if the log is empty.
    pub fn newest_seq(&self) -> u64 {
        self.adds.last_key_value().map_or(0, |(seq, _)| *seq)
    }

    pub fn len(&self) -> usize {
        self.adds.len()
    }

    pub fn is_full(&self) -> bool {
        self.adds.len() >= REMOTE_ADDS_MAX
    }
}

/// Drops what only the drawer shows, which reads the add again.
fn truncate_payload(add: &mut Add) {
    (add.options, add.existing_data, add.links) = (None, None, None);
    if let Some(data) = add.data.as_mut() {
        data.truncate(REMOTE_ADD_BYTES_MAX);
    }
}

fn fingerprint(add: &Add) -> u64 {
    let mut hasher = DefaultHasher::new();
    (&add.queue, &add.id).hash(&mut hasher);
    hasher.finish()
}

#[cfg(test)]
#[path = "log_tests.rs"]
mod log_tests;
