//! Finds the local broker's keys that need an alert, without scanning all keys, which would delay clients.

use crate::keys::health::Health;
use crate::query::key_alerts::KeyInspector;
use crate::query::local_key;
use onceover_actions::patterns::{FAR_FUTURE_MS, Streak};
use onceover_backend::Key;
use onceover_broker::CoreView;
use onceover_engine::api::view::BlockerCache;
use onceover_engine::model::ids::{EntryId, QueueId};
use onceover_engine::model::key::{DecisionCode, KeyEntry, Outcome};
use onceover_views::api::view::KeyAlertCode;
use onceover_views::query::limits::KEY_STEP_MAX;
use onceover_views::rows::key_warnings::{POSTPONED_WITHIN, POSTPONEMENTS_MAX};
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;

/// The keys of this many recent adds are checked, besides those that the engine knows to be at risk.
const RECENT_ADDS_CHECKED: usize = 500;

/// The keys that had a problem at the last check, by queue and key. They are checked until it is gone, however old their adds are.
/// The value is the time since which the key's job has been seen to be postponed.
pub type WatchedKeys = HashMap<(Arc<str>, Arc<str>), Option<i64>>;

/// The notable keys of each queue, and those whose jobs keep being replaced.
pub type KeysByQueue = BTreeMap<QueueId, (Vec<Key>, Vec<Streak>)>;

/// Counts the stuck keys and job IDs in each queue.
pub fn stuck_keys(core: &CoreView<'_>) -> BTreeMap<QueueId, u64> {
    let (inspector, mut stuck) = (KeyInspector::new(core), BTreeMap::new());
    for key in recent_and_at_risk(core).into_values() {
        let is_stuck = inspector.codes(key, core.engine.job_by_generation(key.owner)).is_stuck();
        *stuck.entry(key.queue).or_default() += u64::from(is_stuck);
    }
    for queue in core.engine.queues() {
        *stuck.entry(queue.id).or_default() += local_key::stuck_ids(core, &queue).len() as u64;
    }
    stuck
}

/// Returns the keys with problems, and updates `watched`. `health` is the last scan of all keys, which only the UI requests.
pub fn find(core: &CoreView<'_>, health: Option<&Health>, watched: &mut WatchedKeys) -> KeysByQueue {
    let (now, before) = (core.now, std::mem::take(watched));
    let scanned = health.into_iter().flat_map(Health::keys_with_problems).take(KEY_STEP_MAX);
    let known = before.keys().filter_map(|(queue, key)| core.engine.key(queue, key, now));
    let mut keys = recent_and_at_risk(core);
    keys.extend(scanned.filter_map(|entry| core.engine.key_by_entry(entry)).chain(known).map(|key| (key.entry, key)));
    let (inspector, mut blockers, mut found) = (KeyInspector::new(core), BlockerCache::default(), KeysByQueue::new());
    for key in keys.into_values() {
        let codes = inspector.codes(key, core.engine.job_by_generation(key.owner));
        let is_notable = codes.is_stuck() || key.expires_at().is_some_and(|at| at.since(now).0 > FAR_FUTURE_MS);
        let is_postponed = codes.iter().any(|code| code == KeyAlertCode::Starving) && is_being_replaced(key, now.0);
        if !is_notable && !is_postponed {
            continue;
        }
        let name = (Arc::clone(&inspector.queue(key.queue).name), Arc::<str>::from(&*key.key));
        let postponed_since = is_postponed.then(|| {
            let since = before.get(&name).copied().flatten();
            since.filter(|since| !has_run_since(core, &name, *since)).unwrap_or(key.registered_at.0)
        });
        let (notable, streaks) = found.entry(key.queue).or_default();
        notable.extend(is_notable.then(|| local_key::key(core, key, &mut blockers)));
        streaks.extend(
            postponed_since.map(|since| Streak::counted(&key.key, key.stats().replaced, since, key.registered_at.0)),
        );
        if watched.len() < KEY_STEP_MAX {
            watched.insert(name, postponed_since);
        }
    }
    found
}

fn recent_and_at_risk<'a>(core: &CoreView<'a>) -> BTreeMap<EntryId, &'a KeyEntry> {
    let recent: BTreeSet<_> =
        core.add_log.iter().take(RECENT_ADDS_CHECKED).filter_map(|add| add.queue().zip(add.key())).collect();
    let recent = recent.into_iter().filter_map(|(queue, key)| core.engine.key(queue, key, core.now));
    recent.chain(core.engine.keys_at_risk()).map(|key| (key.entry, key)).collect()
}

/// Only `replace` postpones a job. `extend` changes the key's TTL, which is ordinary throttling.
fn is_being_replaced(key: &KeyEntry, now: i64) -> bool {
    key.stats().replaced > POSTPONEMENTS_MAX && now - key.registered_at.0 <= POSTPONED_WITHIN.0
}

/// Returns whether a recent add created a job without replacing one, which means that the previous job had started.
fn has_run_since(core: &CoreView<'_>, (queue, key): &(Arc<str>, Arc<str>), since: i64) -> bool {
    let adds = core.add_log.of_key(queue, key, RECENT_ADDS_CHECKED).take_while(|add| add.at().0 > since);
    let mut codes = adds.filter_map(|add| Some(add.decided()?.decision.code));
    codes.any(|code| code.outcome() == Outcome::Created && code != DecisionCode::Replaced)
}
