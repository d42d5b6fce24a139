//! Caching of keys and adds.

use super::*;
use crate::testing::{NOW, add, key, queue};
use onceover_backend::JobState;
use onceover_views::query::limits::REMOTE_ADDS_MAX;

fn batch(rows: Vec<Key>) -> Page<Key> {
    Page { rows, scanned: 1, total: None }
}

#[test]
fn a_scan_removes_keys_that_it_did_not_find() {
    let mut cache = Cache::default();
    cache.begin_scan();
    cache.insert_keys(batch(vec![key("a", JobState::Waiting, None), key("b", JobState::Waiting, None)]));
    cache.end_scan(None);
    cache.begin_scan();
    cache.insert_keys(batch(vec![key("b", JobState::Waiting, None)]));
    assert_eq!(cache.keys.len(), 2, "a scan in progress removes nothing");
    cache.end_scan(None);
    assert_eq!(cache.keys.values().map(CachedKey::text).collect::<Vec<_>>(), ["b"]);
}

#[test]
fn a_new_owner_changes_the_generation() {
    let (one, mut other) = (key("a", JobState::Waiting, None), key("a", JobState::Active, None));
    assert_eq!(generation(&one), generation(&other), "a state may change");
    other.owner.as_mut().expect("the key has an owner").version = "2".to_owned();
    assert_ne!(generation(&one), generation(&other));
    assert!(generation(&one) < 1 << 53);
}

#[test]
fn the_ttl_counts_down_between_reads() {
    let held = key("a", JobState::Completed, Some(60_000));
    assert_eq!(with_current_ttl(&held, NOW + 20_000).ttl_ms, Some(40_000));
    assert_eq!(with_current_ttl(&held, NOW + 90_000).ttl_ms, Some(0));
}

#[test]
fn adds_count_for_their_key_once() {
    let mut cache = Cache::default();
    let duplicate = Add { decision: Decision::ExistingKey, key: Some("a".to_owned()), ..add(NOW, "7") };
    cache.insert_adds(vec![duplicate.clone()], false);
    cache.insert_adds(vec![duplicate], true);
    assert_eq!((cache.stats(&(queue(), "a".to_owned(), KeyKind::Key)).deduplicated, cache.adds), (1, 1));
}

#[test]
fn statistics_are_pruned_with_the_add_log() {
    let mut cache = Cache::default();
    cache.insert_key(key("0", JobState::Waiting, None));
    let adds = (REMOTE_ADDS_MAX + 2 * STATS_PRUNE_STEP) as i64;
    let duplicate = |n: i64| Add { decision: Decision::ExistingKey, key: Some(n.to_string()), ..add(NOW + n, "7") };
    cache.insert_adds((0..adds).map(duplicate).collect(), false);
    assert_eq!(cache.stats.len(), REMOTE_ADDS_MAX + 1);
    assert_eq!(cache.stats(&(queue(), "0".to_owned(), KeyKind::Key)).deduplicated, 1, "a held key keeps its count");
}
