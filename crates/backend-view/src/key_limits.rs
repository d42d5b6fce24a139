//! Limits the keys that a connection caches, counts those beyond the limit, and finds them on the server when they are searched for.

use crate::cache::Cache;
use crate::connection::Connection;
use onceover_backend::{Backend, Error, ErrorKind, Instant, Key, QueueName};
use onceover_views::query::filter::{literal_values, typed_keys};
use onceover_views::query::limits::{REMOTE_KEYS_MAX, REMOTE_STUCK_KEYS_MAX, REMOTE_UNSCANNED_KEYS_MAX};
use onceover_views::rows::key::FIELDS;
use onceover_views::text::words::{count, plural};
use std::collections::BTreeSet;
use std::time::Duration;

/// Keys that one search requests from the server.
const LOOKUPS_MAX: usize = 50;
/// The UI repeats its search every second. The server is asked again only after this time.
const LOOKUP_INTERVAL: Duration = Duration::from_secs(10);
/// An early scan reads at most this many entries for each key that was learned from an add, which bounds its cost to the server.
const SCANNED_PER_NEW_KEY: u64 = 10;

/// A number of stuck keys and of other keys.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Tally {
    pub stuck: usize,
    pub other: usize,
}

impl Tally {
    pub fn of(&mut self, key: &Key) -> &mut usize {
        if key.is_stuck() { &mut self.stuck } else { &mut self.other }
    }
}

#[derive(Debug)]
pub struct KeyLimits {
    pub max: Tally,
    pub cached: Tally,
    /// Keys that did not fit, according to the last complete scan or, if it has found more, the current one.
    pub excess: Tally,
    scan_excess: Tally,
    /// The queues of the keys that did not fit.
    queues: BTreeSet<QueueName>,
    /// Keys that were learned from adds since the last scan began.
    unscanned: u64,
    last_lookup: Option<(String, Instant)>,
}

impl Default for KeyLimits {
    fn default() -> KeyLimits {
        KeyLimits {
            max: Tally { stuck: REMOTE_STUCK_KEYS_MAX, other: REMOTE_KEYS_MAX },
            cached: Tally::default(),
            excess: Tally::default(),
            scan_excess: Tally::default(),
            queues: BTreeSet::new(),
            unscanned: 0,
            last_lookup: None,
        }
    }
}

impl KeyLimits {
    pub fn has_room_for(&mut self, key: &Key) -> bool {
        *self.cached.of(key) < *self.max.of(key)
    }

    /// Records that a key has left the cache.
    pub fn uncount(&mut self, key: &Key) {
        let cached = self.cached.of(key);
        *cached = cached.saturating_sub(1);
    }

    pub fn begin_scan(&mut self) {
        (self.scan_excess, self.unscanned) = (Tally::default(), 0);
    }

    pub fn complete_scan(&mut self) {
        self.excess = self.scan_excess;
    }

    /// Records that a key is missing from the cache. Only a scan counts each key once, so other sources only prove that there is one.
    pub fn record_excess(&mut self, key: &Key, is_scanned: bool) {
        *self.scan_excess.of(key) += usize::from(is_scanned);
        let known = (*self.scan_excess.of(key)).max(1);
        let excess = self.excess.of(key);
        *excess = known.max(*excess);
        if !self.queues.contains(&key.queue) {
            self.queues.insert(key.queue.clone());
        }
    }

    /// Explains which keys are not listed. Returns `None` if all keys fit.
    pub fn note(&self) -> Option<String> {
        let describe = |excess: usize, max: usize, noun: &str| {
            let (excess, max) = (plural(excess as u64, &format!("more {noun}")), count(max as u64));
            format!("The list is limited to {max} {noun}s. The server has at least {excess}.")
        };
        let notes = [(self.excess.stuck, self.max.stuck, "stuck key"), (self.excess.other, self.max.other, "held key")];
        let notes = notes.into_iter().filter(|note| note.0 > 0).map(|(excess, max, noun)| describe(excess, max, noun));
        let notes = notes.reduce(|first, second| format!("{first} {second}"))?;
        Some(format!(
            "{notes} Search for a complete key to read it from the server, or run `onceoverd keys` to list all keys."
        ))
    }
}

impl Cache {
    /// Stores a key that a scan or an add has found, unless the cache is full.
    pub fn offer_key(&mut self, key: Key, is_scanned: bool) {
        if is_scanned && self.limits.has_room_for(&key) {
            return self.insert_key(key);
        }
        let is_cached = self.keys.row_of(&key).is_some();
        if is_cached || self.limits.has_room_for(&key) {
            self.limits.unscanned += u64::from(!is_cached && !is_scanned);
            self.insert_key(key);
        } else {
            self.limits.record_excess(&key, is_scanned);
        }
    }

    /// Returns whether the next scan should start early, because many cached keys may be free or there is room for unlisted ones.
    pub fn needs_scan(&self) -> bool {
        let KeyLimits { max, cached, excess, unscanned, .. } = self.limits;
        let has_room =
            (excess.stuck > 0 && cached.stuck < max.stuck / 2) || (excess.other > 0 && cached.other < max.other / 2);
        let is_outdated = unscanned >= REMOTE_UNSCANNED_KEYS_MAX.max(self.scan.scanned / SCANNED_PER_NEW_KEY);
        is_outdated || (has_room && self.scan.note.is_none())
    }
}

/// Reads the keys that a filter names from the server, if the cache may lack them.
pub async fn look_up(connection: &Connection, filter: &str) -> Result<(), Error> {
    let lookups = lookups(&mut connection.cache(), filter);
    for (queue, key) in lookups {
        match connection.backend.key(&queue.to_string(), &key).await {
            Ok(Some(key)) => connection.cache().insert_key(key),
            Ok(None) => {}
            // The queue no longer exists.
            Err(error) if error.kind == ErrorKind::InvalidInput => {}
            Err(error) => {
                connection.cache().limits.last_lookup = None;
                return Err(error);
            }
        }
    }
    Ok(())
}

fn lookups(cache: &mut Cache, filter: &str) -> Vec<(QueueName, String)> {
    let is_recent = |(last, at): &(String, Instant)| last == filter && at.elapsed() < LOOKUP_INTERVAL;
    if cache.limits.excess == Tally::default() || cache.limits.last_lookup.as_ref().is_some_and(is_recent) {
        return Vec::new();
    }
    cache.limits.last_lookup = Some((filter.to_owned(), Instant::now()));
    let keys = [literal_values(filter, FIELDS, Some("key")), literal_values(filter, FIELDS, None)].concat();
    let named = literal_values(filter, FIELDS, Some("queue"));
    let is_selected = |queue: &&QueueName| {
        named.is_empty()
            || named.iter().any(|name| name.eq_ignore_ascii_case(&queue.name) || *name == queue.to_string())
    };
    let queues = cache.limits.queues.iter().filter(is_selected);
    // A term such as `id:7` may be a key too, but that is less likely.
    let terms: BTreeSet<String> = typed_keys(filter).into_iter().filter(|term| !keys.contains(term)).collect();
    let unlikely = queues.clone().flat_map(|queue| terms.iter().map(move |term| (queue, term)));
    let lookups = queues.flat_map(|queue| keys.iter().map(move |key| (queue, key))).chain(unlikely);
    lookups.map(|(queue, key)| (queue.clone(), key.clone())).take(LOOKUPS_MAX).collect()
}

#[cfg(test)]
#[path = "key_limits_tests.rs"]
mod key_limits_tests;
