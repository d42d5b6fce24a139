//! Recognizes the queues that a Redis user may not read. `SCAN` ignores the user's key patterns, so the names of their keys are
//! known, but nothing else is.

use crate::layout::flavor::marked_base;
use crate::transport::keyspace::{DEFAULT_PREFIX, parse_dedup_key};
use onceover_backend::Omission;
use std::collections::{BTreeSet, HashMap};

/// Bytes of bases that are remembered. Other applications can have any number of keys that end in `:meta` or `:id`.
const BYTES_MAX: usize = 8 * 1024 * 1024;
/// Approximate overhead of an entry, in bytes.
const ENTRY_BYTES: usize = 64;

/// The signs that a base is a queue. Other applications use each of these names too, so one sign is not enough.
#[derive(Default)]
struct Signs {
    has_default_prefix: bool,
    has_meta: bool,
    has_counter: bool,
    has_dedup_key: bool,
}

impl Signs {
    fn are_enough(&self) -> bool {
        let signs = [self.has_default_prefix, self.has_meta, self.has_counter, self.has_dedup_key];
        signs.into_iter().filter(|sign| *sign).count() >= 2
    }
}

/// The bases that one scan was not allowed to read.
#[derive(Default)]
pub struct ForbiddenQueues {
    bases: HashMap<String, Signs>,
    bytes: usize,
    /// The bases that look like queues.
    found: BTreeSet<String>,
}

impl ForbiddenQueues {
    /// Records that the server refused to read a base. Call it before [`ForbiddenQueues::record`] gets the base's keys.
    pub fn insert(&mut self, base: &str) {
        let has_default_prefix = base.split_once(':').is_some_and(|(prefix, _)| prefix == DEFAULT_PREFIX);
        if (self.bytes < BYTES_MAX || has_default_prefix) && !self.bases.contains_key(base) {
            self.bytes += ENTRY_BYTES + base.len();
            self.bases.insert(base.to_owned(), Signs { has_default_prefix, ..Signs::default() });
        }
    }

    /// Records a Redis key that the scan returned.
    pub fn record(&mut self, redis_key: &str) {
        if self.bases.is_empty() {
            return;
        }
        // The ID in a deduplication key can itself end in `:meta` or `:id`.
        if let Some((base, _)) = parse_dedup_key(redis_key).next() {
            self.add_sign(base, |signs| signs.has_dedup_key = true);
        } else if let Some(base) = marked_base(redis_key) {
            self.add_sign(base, |signs| match redis_key.ends_with(":meta") {
                true => signs.has_meta = true,
                false => signs.has_counter = true,
            });
        }
    }

    pub fn contains(&self, base: &str) -> bool {
        self.bases.contains_key(base)
    }

    pub fn omission(&self) -> Option<Omission> {
        (!self.found.is_empty()).then(|| Omission::ForbiddenQueues { names: self.found.iter().cloned().collect() })
    }

    fn add_sign(&mut self, base: &str, add: impl FnOnce(&mut Signs)) {
        let Some(signs) = self.bases.get_mut(base).filter(|signs| !signs.are_enough()) else { return };
        add(signs);
        if signs.are_enough() {
            self.found.insert(base.to_owned());
        }
    }
}
