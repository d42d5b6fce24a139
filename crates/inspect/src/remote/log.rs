//! The adds that were read of a place. Each has a number that tells its moment, so that what is read backwards finds its place
//! among what came meanwhile.

use crate::query::limits::{REMOTE_ADD_BYTES_MAX, REMOTE_ADDS_MAX};
use onceover_backend::Add;
use std::collections::{BTreeMap, HashMap};
use std::hash::{DefaultHasher, Hash, Hasher};

/// Numbers of one millisecond. Behind the milliseconds since 1970 they still fit into a number of JavaScript.
const OF_ONE_MS: u64 = 4_096;

/// The adds by number.
#[derive(Debug, Default)]
pub struct Log {
    adds: BTreeMap<u64, Add>,
    /// Their numbers by mark: the same one may be read backwards and as it comes.
    marks: HashMap<u64, u64>,
}

impl Log {
    /// Keeps an add that is new. `back`: it is older than those that came before it. Says whether it was kept.
    pub fn take(&mut self, mut add: Add, back: bool) -> bool {
        let is_old = back && self.adds.len() >= REMOTE_ADDS_MAX;
        let mark = mark(&add);
        if is_old || self.marks.contains_key(&mark) {
            return false;
        }
        shorten(&mut add);
        let first = u64::try_from(add.at).unwrap_or_default() * OF_ONE_MS;
        let middle = first + OF_ONE_MS / 2;
        let is_free = |seq: &u64| !self.adds.contains_key(seq);
        let before = if back { (first..middle).rev().find(is_free) } else { None };
        let seq = before.or_else(|| (middle..).find(is_free)).unwrap_or(middle);
        self.adds.insert(seq, add);
        self.marks.insert(mark, seq);
        while self.adds.len() > REMOTE_ADDS_MAX {
            if let Some((_, dropped)) = self.adds.pop_first() {
                self.marks.remove(&self::mark(&dropped));
            }
        }
        true
    }

    /// Puts an add that was watched closely in the place of what was known of it. Says whether anything was.
    pub fn learn(&mut self, add: &Add) -> bool {
        let known = self.marks.get(&mark(add)).and_then(|seq| self.adds.get_mut(seq));
        let Some(known) = known else { return false };
        *known = add.clone();
        shorten(known);
        true
    }

    /// One of them.
    pub fn get(&self, seq: u64) -> Option<&Add> {
        self.adds.get(&seq)
    }

    /// Newest first, those before `below` only.
    pub fn before(&self, below: u64) -> impl Iterator<Item = (u64, &Add)> {
        self.adds.range(..below).rev().map(|(seq, add)| (*seq, add))
    }

    /// Newest first, those from a moment on only.
    pub fn since(&self, at: i64) -> impl Iterator<Item = &Add> {
        let first = u64::try_from(at).unwrap_or_default() * OF_ONE_MS;
        self.adds.range(first..).rev().map(|(_, add)| add)
    }

    /// The oldest one.
    pub fn oldest(&self) -> Option<&Add> {
        self.adds.first_key_value().map(|(_, add)| add)
    }

    /// Number of the newest one; 0 without any.
    pub fn newest_seq(&self) -> u64 {
        self.adds.last_key_value().map_or(0, |(seq, _)| *seq)
    }

    /// How many there are.
    pub fn len(&self) -> usize {
        self.adds.len()
    }

    /// Whether older ones find no room.
    pub fn is_full(&self) -> bool {
        self.adds.len() >= REMOTE_ADDS_MAX
    }
}

fn shorten(add: &mut Add) {
    if let Some(data) = add.data.as_mut() {
        data.truncate(REMOTE_ADD_BYTES_MAX);
    }
}

fn mark(add: &Add) -> u64 {
    let mut hasher = DefaultHasher::new();
    (&add.queue, &add.id).hash(&mut hasher);
    hasher.finish()
}

#[cfg(test)]
#[path = "log_tests.rs"]
mod log_tests;
