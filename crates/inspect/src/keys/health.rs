//! Computes and caches the alerts of all keys.
//!
//! A scan looks up every key's owner. With more than `KEY_STEP_MAX` keys it takes several steps, between which the core
//! serves clients, and its result is reused for a while. A smaller scan takes one step and is repeated after every
//! change.

use crate::keys::alert_groups::AlertGroups;
use crate::keys::row::is_hot;
use crate::query::core_access::read_core;
use crate::query::key_alerts::KeyInspector;
use crate::query::local_key;
use onceover_broker::{BrokerHandle, CoreView};
use onceover_engine::model::ids::{EntryId, Generation};
use onceover_engine::model::job_state::JobState;
use onceover_engine::model::key::KeyEntry;
use onceover_engine::time::Timestamp;
use onceover_views::api::view::ApiError;
use onceover_views::query::limits::KEY_STEP_MAX;
use onceover_views::query::paging::Rank;
use onceover_views::rows::alert_codes::AlertCodes;
use onceover_views::rows::key::urgency;
use parking_lot::{Mutex, MutexGuard};
use std::collections::{HashMap, HashSet};
use std::sync::Arc;

/// Minimum cache lifetime of a result.
const MIN_CACHE_MS: i64 = 1_000;
/// A slow scan's result is cached for this multiple of the scan's duration, so that scans use at most about a tenth of
/// the core's time.
const CACHE_TIME_FACTOR: i64 = 10;
/// After this time, an unfinished scan counts as abandoned and another one may start.
const SCAN_TIMEOUT_MS: i64 = 10_000;

/// The result of a scan.
#[derive(Debug, Default)]
pub struct Health {
    started_at: i64,
    finished_at: i64,
    revision: u64,
    /// Contains only keys that have an alert.
    codes: HashMap<EntryId, AlertCodes>,
    alert_groups: AlertGroups,
    hot: HashSet<EntryId>,
    stuck: u64,
    /// The jobs whose custom ID is stuck. Lists show them among the keys.
    pub stuck_ids: Vec<Generation>,
    /// Why `stuck_ids` may be incomplete.
    pub ids_note: Option<String>,
    /// The keys in `codes`, ordered by severity, then by expiry.
    worst_first: Vec<(i64, i64, EntryId)>,
    /// When the passage of time alone invalidates the result, for example because a TTL expires.
    stale_at: Option<Timestamp>,
}

impl Health {
    pub fn codes(&self, entry: &KeyEntry) -> AlertCodes {
        self.codes.get(&entry.entry).copied().unwrap_or_default()
    }

    /// Returns whether the key is deduplicating adds at a high rate.
    pub fn is_hot(&self, entry: &KeyEntry) -> bool {
        self.hot.contains(&entry.entry)
    }

    pub fn alert_groups(&self) -> &AlertGroups {
        &self.alert_groups
    }

    /// Returns the keys that have an alert, in alert order.
    pub fn worst_first(&self) -> impl Iterator<Item = (Rank<'static>, EntryId)> + '_ {
        let rank = |(severity, expiry, entry): (i64, i64, EntryId)| Rank {
            numbers: (severity, expiry),
            texts: ("", ""),
            tiebreaker: entry.0,
        };
        self.worst_first.iter().map(move |item| (rank(*item), item.2))
    }

    /// Returns the keys that have a warning or an error, most severe first.
    pub fn keys_with_problems(&self) -> impl Iterator<Item = EntryId> + '_ {
        self.worst_first.iter().take_while(|(severity, ..)| *severity < -1).map(|(.., entry)| *entry)
    }

    pub fn alert_count(&self) -> u64 {
        self.codes.len() as u64
    }

    pub fn stuck_count(&self) -> u64 {
        self.stuck
    }

    pub fn stale_at(&self) -> Option<Timestamp> {
        self.stale_at
    }

    pub fn hot_count(&self) -> u64 {
        self.hot.len() as u64
    }
}

struct Scan {
    health: Health,
    /// The last key scanned.
    after: Option<EntryId>,
    /// The number of queues whose job IDs have been scanned.
    queues: usize,
    done: bool,
}

impl Scan {
    fn step(mut self, core: &CoreView<'_>) -> Scan {
        let inspector = KeyInspector::new(core);
        let mut scanned = 0;
        for entry in core.engine.keys_by_entry(self.after).take(KEY_STEP_MAX) {
            scanned += 1;
            self.after = Some(entry.entry);
            let owner = core.engine.job_by_generation(entry.owner);
            let codes = inspector.codes(entry, owner);
            let changes_at = inspector.changes_at(entry, owner);
            self.health.stale_at = self.health.stale_at.into_iter().chain(changes_at).min();
            if !codes.is_empty() {
                self.health.codes.insert(entry.entry, codes);
                self.health.alert_groups.record(entry, codes);
                let (severity, expiry) =
                    urgency(codes, entry.expires_at().map(|end| end.0), entry.stats().deduplicated);
                self.health.worst_first.push((severity, expiry, entry.entry));
            }
            self.health.stuck += u64::from(codes.is_stuck());
            if is_hot(entry, core.now) {
                self.health.hot.insert(entry.entry);
            }
        }
        self.done = scanned < KEY_STEP_MAX && self.scan_ids(core);
        self.health.finished_at = core.now.0;
        self
    }

    /// Returns whether all queues have been scanned.
    fn scan_ids(&mut self, core: &CoreView<'_>) -> bool {
        let mut scanned = 0;
        for queue in core.engine.queues().iter().skip(self.queues) {
            if scanned > KEY_STEP_MAX as u64 {
                return false;
            }
            scanned += queue.counts.waiting_children;
            self.queues += 1;
            self.health.stuck_ids.extend(local_key::stuck_ids(core, queue).into_iter().map(|(job, _)| job));
            self.health.ids_note = self.health.ids_note.take().or_else(|| local_key::unchecked_ids_note(core, queue));
        }
        true
    }
}

fn takes_several_steps(core: &CoreView<'_>) -> bool {
    core.engine.keys_len().max(core.engine.listed_len(None, Some(JobState::WaitingChildren))) > KEY_STEP_MAX
}

enum Step {
    Cached(Arc<Health>),
    Scanned(Box<Scan>),
}

/// The latest scan result, shared by all requests to an inspector.
#[derive(Clone, Debug, Default)]
pub struct HealthCache(Arc<Mutex<CacheState>>);

#[derive(Debug, Default)]
struct CacheState {
    health: Option<Arc<Health>>,
    /// Start time of a running multi-step scan. Other requests use the cached result meanwhile.
    scanning_since: Option<i64>,
}

impl HealthCache {
    /// Returns the cached result, or scans again if it is stale.
    pub async fn get(&self, broker: &BrokerHandle) -> Result<Arc<Health>, ApiError> {
        let mut scan = None;
        loop {
            let cache = self.clone();
            match read_core(broker, move |core| cache.step(core, scan)).await? {
                Step::Cached(health) => return Ok(health),
                Step::Scanned(next) if next.done => return Ok(self.store(next.health)),
                Step::Scanned(next) => scan = Some(*next),
            }
        }
    }

    /// Returns the result of the last scan, however old it is.
    pub fn latest(&self) -> Option<Arc<Health>> {
        self.lock().health.clone()
    }

    fn step(&self, core: &CoreView<'_>, scan: Option<Scan>) -> Step {
        if let Some(scan) = scan {
            return Step::Scanned(Box::new(scan.step(core)));
        }
        let mut state = self.lock();
        if let Some(health) = state.usable(core) {
            return Step::Cached(health);
        }
        state.scanning_since = takes_several_steps(core).then_some(core.now.0);
        drop(state);
        let health = Health { started_at: core.now.0, revision: core.revision, ..Health::default() };
        Step::Scanned(Box::new(Scan { health, after: None, queues: 0, done: false }.step(core)))
    }

    fn store(&self, mut health: Health) -> Arc<Health> {
        health.worst_first.sort_unstable();
        let health = Arc::new(health);
        *self.lock() = CacheState { health: Some(Arc::clone(&health)), scanning_since: None };
        health
    }

    fn lock(&self) -> MutexGuard<'_, CacheState> {
        self.0.lock()
    }
}

impl CacheState {
    fn usable(&self, core: &CoreView<'_>) -> Option<Arc<Health>> {
        let health = self.health.as_ref()?;
        let is_multi_step = takes_several_steps(core);
        let is_scanning = self.scanning_since.is_some_and(|since| (0..SCAN_TIMEOUT_MS).contains(&(core.now.0 - since)));
        let fresh_ms = MIN_CACHE_MS.max((health.finished_at - health.started_at) * CACHE_TIME_FACTOR);
        let is_stale = health.stale_at.is_some_and(|at| at.is_due(core.now));
        let is_fresh = (0..fresh_ms).contains(&(core.now.0 - health.finished_at)) && (is_multi_step || !is_stale);
        let usable = if is_multi_step { is_scanning || is_fresh } else { is_fresh && health.revision == core.revision };
        usable.then(|| Arc::clone(health))
    }
}
