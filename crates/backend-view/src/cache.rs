//! The keys, queues and adds that have been read from a remote server.

use crate::activity::Activity;
use crate::alerts::ConnectionAlerts;
use crate::cached_key::{CachedKey, CachedQueue, KeyValue};
use crate::first_read::FirstRead;
use crate::key_index::KeyIndex;
use crate::key_limits::KeyLimits;
use crate::key_table::KeyTable;
use crate::log::Log;
use crate::omissions::Source;
use onceover_backend::budget::time_limit;
use onceover_backend::response_time::ResponseTimer;
use onceover_backend::{
    Add, Decision, Doubt, Duplicates, Error, ErrorKind, Instant, Key, KeyKind, Omission, Page, Queue, QueueName, System,
};
use onceover_engine::time::Millis;
use onceover_playground::history::OwnChange;
use onceover_views::api::request::KeyRef;
use onceover_views::query::limits::{BULK_KEYS_MAX, PAGE_ROWS_MAX};
use onceover_views::rows::key_warnings::POSTPONEMENTS_MAX;
use onceover_views::rows::names::Names;
use onceover_views::text::key::listed_doubt;
use onceover_views::text::words::duration;
use std::collections::{BTreeMap, HashMap, VecDeque};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::Arc;
use std::time::Duration;

/// A pending request is reported as an outage after this long.
const UNRESPONSIVE_AFTER: Duration = Duration::from_secs(3);
/// How long a freed key is still listed, with the reason.
const FREED_KEY_RETENTION: Duration = Duration::from_secs(3);

/// The statistics of freed keys are pruned each time that this many keys have been added to them.
const STATS_PRUNE_STEP: usize = 5_000;

/// Identifies a row. A key and a job ID in one queue can have the same text.
pub type KeyName = (QueueName, String, KeyKind);

pub fn key_name(key: &Key) -> KeyName {
    (key.queue.clone(), key.key.clone(), key.kind)
}

/// Returns the job ID that blocked an add, or else the add's key.
pub fn name_of_add(add: &Add) -> Option<KeyName> {
    match add.decision {
        Decision::ExistingJobId => Some((add.queue.clone(), add.job.clone()?, KeyKind::JobId)),
        _ => Some((add.queue.clone(), add.key.clone()?, KeyKind::Key)),
    }
}

/// Returns a copy of the key with its TTL counted down to `now`.
pub fn with_current_ttl(key: &Key, now: i64) -> Key {
    let left = |end: i64| u64::try_from(end.saturating_sub(now)).unwrap_or_default();
    Key { ttl_ms: key.expires_at().map(left), read_at: now, ..key.clone() }
}

/// Hashes the owner's ID and version for [`KeyRef`]. The result has 53 bits, so JavaScript represents it exactly.
pub fn generation(key: &Key) -> u64 {
    let mut hasher = DefaultHasher::new();
    key.owner.as_ref().map(|owner| (&owner.id, &owner.version)).hash(&mut hasher);
    hasher.finish() >> 11
}

/// Finds a [`KeyName`] in a hash map without copying it.
#[derive(Hash)]
struct BorrowedName<'a>(&'a QueueName, &'a str, KeyKind);

impl hashbrown::Equivalent<KeyName> for BorrowedName<'_> {
    fn equivalent(&self, (queue, text, kind): &KeyName) -> bool {
        self.0 == queue && self.1 == text && self.2 == *kind
    }
}

/// Counts of a key's adds, as far back as the server's history goes.
#[derive(Clone, Copy, Debug, Default)]
pub struct Stats {
    /// Adds that created no job.
    pub deduplicated: u64,
    /// Timestamp of the oldest such add.
    pub since: i64,
    pub extended: u64,
    pub replaced: u64,
    /// When `replaced` exceeded [`POSTPONEMENTS_MAX`].
    pub postponed_since: Option<i64>,
    /// Duplicates whose payload was discarded. Counted only on the local server.
    pub data_differs: u64,
    /// Timestamp of the newest add that found the key held.
    pub last_at: i64,
}

/// A key that recently became free.
#[derive(Debug)]
pub struct FreedKey {
    pub name: KeyName,
    pub generation: u64,
    pub reason: &'static str,
    at: Instant,
}

/// A period in which requests fail.
#[derive(Clone, Debug)]
pub struct Outage {
    /// Start time, by the server's clock.
    pub since: i64,
    pub error: Error,
}

/// Progress of a scan of all keys.
#[derive(Clone, Debug, Default)]
pub struct Scan {
    number: u32,
    /// By the server's clock.
    started_at: i64,
    pub scanned: u64,
    pub total: Option<u64>,
    pub is_done: bool,
    /// Why the scan stopped early or found nothing.
    pub note: Option<String>,
}

#[derive(Debug, Default)]
pub struct Cache {
    pub traces: crate::key_history::Traces,
    /// Incremented on every change.
    pub revision: u64,
    clock: Option<(i64, Instant)>,
    /// Set while a poll is in progress.
    pub poll_timer: Option<ResponseTimer>,
    pub refreshes: crate::refresh_budget::RefreshBudget,
    pub first_read: FirstRead,
    pub other_libraries: onceover_backend::other_libraries::Libraries,
    pub manual_runs: crate::manual_runs::ManualRuns,
    outage: Option<Outage>,
    pub keys: KeyTable,
    /// Kept only on the local server, as are the libraries.
    pub index: Option<KeyIndex>,
    pub libraries: HashMap<QueueName, System>,
    pub limits: KeyLimits,
    pub omissions: BTreeMap<Source, Vec<Omission>>,
    /// Says that the IDs of older failed jobs are not listed.
    pub failed_ids_note: Option<String>,
    pub stats: hashbrown::HashMap<KeyName, Stats>,
    /// The size of `stats` after it was last pruned.
    pruned_stats: usize,
    pub names: Names,
    pub activity: Activity,
    pub queues: BTreeMap<QueueName, Queue>,
    freed: VecDeque<FreedKey>,
    /// Released keys in their state before the release, newest last.
    released: VecDeque<Key>,
    /// Oldest first.
    pub own_changes: VecDeque<(KeyName, OwnChange)>,
    pub log: Log,
    /// Number of adds received live.
    pub adds: u64,
    pub scan: Scan,
    /// When the last finished scan started. A key that a later add has taken can be missing. Unset on the local server, which reports changes.
    pub scanned_at: Option<i64>,
    pub capture_until: Option<Instant>,
    /// Why live capture stopped early.
    pub capture_error: Option<String>,
    pub alerts: ConnectionAlerts,
    last_id: u64,
}

impl Cache {
    /// Estimates the server's time from the last reading of its clock.
    pub fn now(&self) -> i64 {
        let since = |at: Instant| i64::try_from(at.elapsed().as_millis()).unwrap_or(i64::MAX);
        self.clock.map_or(0, |(server_time, at)| server_time.saturating_add(since(at)))
    }

    pub fn has_clock(&self) -> bool {
        self.clock.is_some()
    }

    /// Records the server's time and ends any outage.
    pub fn record_response(&mut self, now: i64) {
        self.clock = Some((now, Instant::now()));
        if self.outage.take().is_some() {
            self.revision += 1;
        }
    }

    /// Starts an outage, or updates the error of the current one.
    pub fn record_error(&mut self, error: Error) {
        let since = self.outage.as_ref().map_or_else(|| self.now(), |before| before.since);
        self.outage = Some(Outage { since, error });
        self.revision += 1;
    }

    /// Returns whether a request has failed since the last response.
    pub fn has_failed(&self) -> bool {
        self.outage.is_some()
    }

    /// Returns the current outage, which is either a failed request or one that has been pending too long.
    pub fn outage(&self) -> Option<Outage> {
        let waited = self.poll_timer.as_ref().map(ResponseTimer::elapsed);
        let unresponsive = waited.filter(|waited| *waited >= time_limit(UNRESPONSIVE_AFTER)).map(|waited| {
            let seconds = waited.as_secs();
            let since = self.now().saturating_sub_unsigned(seconds.saturating_mul(1_000));
            let elapsed = duration(Millis(0_i64.saturating_add_unsigned(seconds.saturating_mul(1_000))));
            Outage {
                since,
                error: Error::new(ErrorKind::Unreachable, format!("The server has not responded for {elapsed}.")),
            }
        });
        self.outage.clone().or(unresponsive)
    }

    pub fn capture_remaining(&self) -> Option<Duration> {
        self.capture_until?.checked_duration_since(Instant::now())
    }

    /// Stores a page of the current scan.
    pub fn insert_keys(&mut self, batch: Page<Key>) {
        (self.scan.scanned, self.scan.total) = (batch.scanned, batch.total);
        for key in batch.rows {
            // The proof that a job ID has blocked no add lasts only as long as its events.
            if key.doubt() == Some(Doubt::UnrecordedAdds)
                && let Some(held) = self.take_key(&key_name(&key))
            {
                let mut earlier = held.key().into_owned();
                earlier.duplicates.take_if(|adds| adds.count == 0);
                self.put_row(held.id, earlier);
            }
            self.offer_key(key, true);
        }
        self.revision += 1;
    }

    pub fn begin_scan(&mut self) {
        self.scan = Scan { number: self.scan.number + 1, started_at: self.now(), ..Scan::default() };
        self.limits.begin_scan();
    }

    /// Finishes the scan and, unless there is a `note`, removes the keys that it did not find.
    pub fn end_scan(&mut self, note: Option<String>) {
        let scan = self.scan.number;
        if note.is_none() {
            let missing: Vec<u64> = self.keys.values().filter(|held| held.scan != scan).map(|held| held.id).collect();
            for id in missing {
                self.take_row(id);
            }
            self.limits.complete_scan();
        }
        (self.scan.is_done, self.scan.note) = (true, note);
        self.scanned_at = self.index.is_none().then_some(self.scan.started_at);
        self.revision += 1;
    }

    /// Stores a key that was requested by name. In a full cache, it replaces the key that was read the longest ago.
    pub fn insert_key(&mut self, mut key: Key) {
        self.names.register(&key.queue);
        let earlier = self.keys.row_of(&key).map(|held| held.id).and_then(|id| self.take_row(id));
        if let Some(held) = &earlier {
            key.inherit(&held.key());
        }
        if key.kind == KeyKind::JobId {
            key.duplicates = self.stats_of(&key).duplicates_of(&key);
        }
        if let Some(held) = earlier {
            if !key.is_unchanged_since(&held.key()) || key.is_stuck() != held.is_stuck() {
                self.revision += 1;
            }
            return self.put_row(held.id, key);
        }
        if !self.limits.has_room_for(&key) {
            let alike = self.keys.values().filter(|held| held.is_stuck() == key.is_stuck());
            let oldest = alike.min_by_key(|held| held.read_at).map(|held| held.id);
            if let Some(evicted) = oldest.and_then(|id| self.take_row(id)) {
                self.limits.record_excess(&evicted.key(), false);
            }
        }
        self.last_id += 1;
        self.revision += 1;
        self.put_row(self.last_id, key);
    }

    fn put_row(&mut self, id: u64, key: Key) {
        *self.limits.cached.of(&key) += 1;
        let queue = match self.keys.queues().get(&key.queue) {
            Some(keys) => Arc::clone(&keys.queue),
            None => Arc::new(CachedQueue { name: key.queue.clone(), id: self.names.ids.queue(&key.queue).into() }),
        };
        let value = match &mut self.index {
            Some(index) => {
                index.insert(id, &key);
                KeyValue::compact(key)
            }
            // Without an index, every page reads all keys, and would have to unpack them.
            None => KeyValue::Whole(Box::new(key)),
        };
        self.keys.insert(CachedKey { id, queue, value, read_at: Instant::now(), scan: self.scan.number });
    }

    fn take_row(&mut self, id: u64) -> Option<CachedKey> {
        let held = self.keys.remove(id)?;
        let key = held.key();
        self.limits.uncount(&key);
        if let Some(index) = &mut self.index {
            index.remove(id, &key);
        }
        Some(held)
    }

    /// Removes a key without reporting it as freed.
    pub fn take_key(&mut self, name: &KeyName) -> Option<CachedKey> {
        self.take_row(self.keys.get(name)?.id)
    }

    /// Returns the names of the rows with these numbers.
    pub fn names_of(&self, ids: impl Iterator<Item = u64>) -> impl Iterator<Item = KeyName> {
        ids.filter_map(|id| self.keys.by_id(id)).map(|held| key_name(&held.key()))
    }

    pub fn keys_per_queue(&self) -> BTreeMap<&QueueName, u64> {
        self.keys.queues().iter().map(|(name, queue)| (name, queue.key_count())).collect()
    }

    /// Returns the stuck keys and job IDs, by name.
    pub fn stuck_keys(&self) -> Vec<&Key> {
        let mut keys = self.flagged_keys(Key::is_stuck);
        keys.sort_unstable_by_key(|key| (&key.queue, &key.key, key.kind));
        keys
    }

    /// Counts the keys and job IDs that may be stuck, if there are any.
    pub fn doubtful_keys(&self) -> Option<u64> {
        let count = self.flagged_keys(|key| listed_doubt(key).is_some()).len() as u64;
        (count > 0).then_some(count)
    }

    /// Returns the keys that pass a test which only stuck or doubtful keys can pass.
    pub fn flagged_keys(&self, test: fn(&Key) -> bool) -> Vec<&Key> {
        let held: Vec<&CachedKey> = match &self.index {
            Some(index) => index.flagged().filter_map(|id| self.keys.by_id(id)).collect(),
            None => self.keys.values().collect(),
        };
        held.into_iter().filter_map(CachedKey::whole).filter(|key| test(key)).collect()
    }

    pub fn insert_queues(&mut self, queues: Vec<Queue>) {
        for queue in queues {
            self.names.register(&queue.name);
            if self.queues.insert(queue.name.clone(), queue.clone()) != Some(queue) {
                self.revision += 1;
            }
        }
    }

    pub fn remove_queue(&mut self, queue: &QueueName) {
        self.queues.remove(queue);
        self.revision += 1;
    }

    /// Removes a key, and briefly remembers why for the UI.
    pub fn remove_key(&mut self, name: &KeyName, reason: &'static str) {
        let Some(held) = self.take_key(name) else { return };
        self.freed.truncate(PAGE_ROWS_MAX);
        let freed = FreedKey { name: name.clone(), generation: generation(&held.key()), reason, at: Instant::now() };
        self.freed.push_front(freed);
        self.revision += 1;
    }

    /// Returns the recently freed keys, newest first.
    pub fn freed(&self) -> impl Iterator<Item = &FreedKey> {
        self.freed.iter().take_while(|freed| freed.at.elapsed() < FREED_KEY_RETENTION)
    }

    /// Returns the cached key if it still has the owner that the UI displayed.
    pub fn unchanged(&self, target: &KeyRef) -> Option<&CachedKey> {
        self.named(&target.queue, &target.key).find(|held| generation(&held.key()) == target.generation)
    }

    /// Returns the cached key and then the cached job ID with this text.
    pub fn named(&self, queue: &str, text: &str) -> impl Iterator<Item = &CachedKey> {
        let find = |kind| self.keys.find(self.names.find(queue)?, text, kind);
        [KeyKind::Key, KeyKind::JobId].map(find).into_iter().flatten()
    }

    /// Returns the cached key with this name, whichever job owns it.
    pub fn current(&self, key: &KeyRef) -> Option<Key> {
        self.named(&key.queue, &key.key).map(|held| held.key().into_owned()).find(|key| key.kind == KeyKind::Key)
    }

    /// Removes a released key, and keeps a copy so that it can be restored.
    pub fn record_release(&mut self, key: Key) {
        self.remove_key(&key_name(&key), "released");
        self.released.push_back(key);
        while self.released.len() > BULK_KEYS_MAX {
            self.released.pop_front();
        }
    }

    /// Returns a released key in its state before the release.
    pub fn released(&self, target: &KeyRef) -> Option<&Key> {
        let queue = self.names.find(&target.queue)?;
        let is_target =
            |key: &&Key| key.key == target.key && key.queue == *queue && generation(key) == target.generation;
        self.released.iter().rev().find(is_target)
    }

    pub fn stats(&self, name: &KeyName) -> Stats {
        self.stats.get(name).copied().unwrap_or_default()
    }

    pub fn stats_of(&self, key: &Key) -> Stats {
        self.stats.get(&BorrowedName(&key.queue, &key.key, key.kind)).copied().unwrap_or_default()
    }

    /// Stores adds. `is_backfill` means that they are older than those already stored.
    pub fn insert_adds(&mut self, adds: Vec<Add>, is_backfill: bool) {
        for mut add in adds {
            self.names.register(&add.queue);
            // The attached key is current, however old the add is.
            if let Some(key) = add.held_key.take() {
                self.offer_key(key, false);
            }
            if add.client.is_some() && self.log.replace(&add) {
                self.revision += 1;
                continue;
            }
            // Most keys are never duplicated, and need no statistics.
            let name = name_of_add(&add).filter(|_| add.decision != Decision::Created);
            let (at, count, decision) = (add.at, add.count, add.decision.clone());
            if !self.log.insert(add, is_backfill) {
                continue;
            }
            self.revision += 1;
            self.adds += if is_backfill { 0 } else { count };
            if let Some(name) = name {
                self.stats.entry(name).or_default().record(&decision, at, count);
            }
        }
        self.prune_stats(self.log.oldest().map_or(i64::MAX, |add| add.at));
    }

    /// Now and then, forgets the statistics of keys that are not held and have had no add since `oldest`.
    pub fn prune_stats(&mut self, oldest: i64) {
        if self.stats.len() < self.pruned_stats + STATS_PRUNE_STEP {
            return;
        }
        self.stats.retain(|name, stats| stats.last_at >= oldest || self.keys.get(name).is_some());
        self.pruned_stats = self.stats.len();
    }
}

impl Stats {
    /// Returns a key's duplicates, including those that have arrived since the server counted them.
    pub fn duplicates_of(self, key: &Key) -> Option<Duplicates> {
        let added_at = key.owner.as_ref().and_then(|owner| owner.added_at);
        // A job ID's statistics may include the duplicates of an earlier job with that ID.
        let is_relevant = key.kind == KeyKind::Key || added_at.is_none_or(|at| at <= self.since);
        if !is_relevant || self.deduplicated <= key.duplicates.map_or(0, |adds| adds.count) {
            return key.duplicates;
        }
        let is_minimum = key.duplicates.is_none_or(|adds| adds.is_minimum);
        Some(Duplicates { count: self.deduplicated, is_minimum, last_at: Some(self.last_at) })
    }

    pub fn record(&mut self, decision: &Decision, at: i64, count: u64) {
        self.last_at = self.last_at.max(at);
        if *decision == Decision::Replaced {
            self.replaced += 1;
            self.postponed_since = self.postponed_since.or((self.replaced > POSTPONEMENTS_MAX).then_some(at));
            return;
        }
        self.extended += u64::from(*decision == Decision::Extended);
        self.since = if self.deduplicated == 0 { at } else { self.since.min(at) };
        self.deduplicated += count;
    }
}

#[cfg(test)]
#[path = "cache_tests.rs"]
mod cache_tests;
