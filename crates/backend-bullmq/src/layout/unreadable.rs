//! Reports data that looks like BullMQ's but cannot be shown, so that a list without it is not taken for complete.

use crate::transport::keyspace::parse_dedup_key;
use onceover_backend::{Error, ErrorKind, Omission};
use std::collections::{BTreeMap, HashMap, HashSet};
use std::hash::{BuildHasher, RandomState};

/// Bytes of a name that are shown as an example.
const EXAMPLE_BYTES: usize = 200;
/// Bases without a queue that are remembered. Other applications can have any number of keys that contain `:de:`.
const FOREIGN_BASES_MAX: usize = 1_000;

/// Names that are not valid UTF-8.
#[derive(Default)]
pub struct Undecodable {
    hashes: HashSet<u64>,
    hasher: RandomState,
    example: String,
}

impl Undecodable {
    pub fn insert(&mut self, name: &[u8]) {
        self.hashes.insert(self.hasher.hash_one(name));
        if self.example.is_empty() {
            self.example = name[..name.len().min(EXAMPLE_BYTES)].escape_ascii().to_string();
        }
    }

    /// Returns the omission if there are any names. `noun` says what they are the names of.
    pub fn omission(&self, noun: &str) -> Option<Omission> {
        let message = format!("the name is not valid UTF-8, as in \"{}\". Use redis-cli to inspect it.", self.example);
        (!self.hashes.is_empty()).then(|| unreadable(self.hashes.len(), noun, message))
    }
}

/// The deduplication keys that a scan found but cannot list.
#[derive(Default)]
pub struct SkippedKeys {
    undecodable: Undecodable,
    /// The number of keys under each base that is not a queue.
    foreign: BTreeMap<String, usize>,
}

impl SkippedKeys {
    /// Records the Redis keys that are not valid UTF-8 and belong to one of `queues`.
    pub fn record_undecodable(&mut self, redis_keys: &[Vec<u8>], is_queue: impl Fn(&str) -> bool) {
        for redis_key in redis_keys {
            if parse_dedup_key(&String::from_utf8_lossy(redis_key)).any(|(base, _)| is_queue(base)) {
                self.undecodable.insert(redis_key);
            }
        }
    }

    /// Records a Redis key that belongs to no queue.
    pub fn record_foreign(&mut self, redis_key: &str) {
        if let Some((base, _)) = parse_dedup_key(redis_key).next()
            && (self.foreign.len() < FOREIGN_BASES_MAX || self.foreign.contains_key(base))
        {
            *self.foreign.entry(base.to_owned()).or_default() += 1;
        }
    }

    /// Forgets the counts, because the scan starts over.
    pub fn restart(&mut self) {
        self.foreign.clear();
    }

    /// `queues` says for each base whether it is a queue.
    pub fn omissions(&self, queues: &HashMap<String, bool>) -> Vec<Omission> {
        let mut omissions: Vec<Omission> = self.undecodable.omission("key").into_iter().collect();
        let bases = queues.iter().filter(|(_, is_queue)| **is_queue).map(|(base, _)| base);
        for queue in bases.filter(|_| !self.foreign.is_empty()) {
            // ioredis puts its `keyPrefix` before the keys that a script is given, but not before those that it builds.
            for (index, _) in queue.char_indices().skip(1) {
                let (key_prefix, base) = queue.split_at(index);
                if let Some(count) = self.foreign.get(base).filter(|_| queues.get(base) != Some(&true)) {
                    let message = format!(
                        "they are stored under `{base}`, but their queue is `{queue}`. This happens with the ioredis option \
                         `keyPrefix: '{key_prefix}'`, which BullMQ does not support. Use BullMQ's `prefix` option instead."
                    );
                    omissions.push(unreadable(*count, "key", message));
                }
            }
        }
        omissions
    }
}

fn unreadable(count: usize, noun: &str, message: String) -> Omission {
    let part = format!("{count} {noun}{}", if count == 1 { "" } else { "s" });
    Omission::Unreadable { part, error: Error::new(ErrorKind::Other, message) }
}
