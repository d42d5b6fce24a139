//! Tests that cached events stay consecutive and current.

use super::*;
use onceover_backend::QueueName;
use std::ops::Range;

fn queue(name: &str) -> Keyspace {
    Keyspace::from(&QueueName::from_redis_id(name))
}

fn page(times: Range<u64>, at_end: bool) -> EventPage {
    EventPage {
        entries: times.map(|at| Entry { id: (at, 0), kind: EventKind::Other }).collect(),
        counter: None,
        at_end,
    }
}

fn cached(cache: &EventCache, name: &str, before: u64) -> Option<(Vec<u64>, bool)> {
    let page = cache.before(&queue(name), (before, 0), usize::MAX)?;
    Some((page.entries.iter().map(|entry| entry.id.0).collect(), page.at_end))
}

#[test]
fn new_entries_extend_the_stream_and_trimmed_ones_leave_it() {
    let mut cache = EventCache::default();
    cache.record_newest(&queue("q"), &page(4..6, false));
    assert_eq!(cached(&cache, "q", 4), None);
    cache.record_before(&queue("q"), (4, 0), &page(1..4, true));
    cache.record_newest(&queue("q"), &page(5..8, false));
    assert_eq!(cached(&cache, "q", 7), Some((vec![1, 2, 3, 4, 5, 6], true)));
    cache.trim(&queue("q"), (5, 0));
    assert_eq!(cached(&cache, "q", 7), Some((vec![5, 6], true)));
}

#[test]
fn a_gap_is_read_before_the_earlier_entries_are_used() {
    let mut cache = EventCache::default();
    cache.record_newest(&queue("q"), &page(1..4, true));
    cache.record_newest(&queue("q"), &page(7..9, false));
    assert_eq!(cached(&cache, "q", 8), Some((vec![7], false)));
    cache.record_before(&queue("q"), (7, 0), &page(3..7, false));
    assert_eq!(cached(&cache, "q", 8), Some((vec![1, 2, 3, 4, 5, 6, 7], true)));
}

#[test]
fn a_new_stream_replaces_the_old_one() {
    let mut cache = EventCache::default();
    cache.record_newest(&queue("q"), &page(1..4, true));
    cache.record_newest(&queue("q"), &page(7..9, true));
    assert_eq!(cached(&cache, "q", 8), Some((vec![7], true)));
    cache.record_newest(&queue("q"), &page(0..0, true));
    assert!(!cache.has(&queue("q")));
}

#[test]
fn the_least_recently_used_stream_is_dropped() {
    let mut cache = EventCache::default();
    let half = (BYTES_MAX / ENTRY_BYTES / 2) as u64;
    for name in ["a", "b", "a", "c"] {
        cache.record_newest(&queue(name), &page(0..half, true));
    }
    assert_eq!(["a", "b", "c"].map(|name| cache.has(&queue(name))), [true, false, true]);
}
