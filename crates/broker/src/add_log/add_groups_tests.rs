//! Tests of add groups as the log grows, evicts entries and is cleared.

use crate::add_log::{AddLog, AddSource, InvalidEntry, LoggedAdd};
use crate::common::limits::ADD_LOG_ENTRIES_MAX;
use onceover_engine::model::ids::Origin;
use onceover_engine::time::Timestamp;
use onceover_wire::request::RejectedAdd;

fn add(log: &mut AddLog, at: i64, key: &str) -> u64 {
    let named = |text: &str| Some(text.to_owned());
    let rejected = RejectedAdd { queue: named("q"), name: named("n"), key: named(key), ..RejectedAdd::default() };
    let entry = InvalidEntry { at: Timestamp(at), origin: Origin::Internal, text: String::new(), add: rejected };
    log.record(Timestamp(at), LoggedAdd::Invalid(Box::new(entry)), AddSource::App, 0)
}

fn groups(log: &AddLog) -> Vec<(u64, u64, u64)> {
    let mut groups: Vec<_> =
        log.groups_before(u64::MAX).map(|group| (group.oldest, group.newest, group.count)).collect();
    groups.reverse();
    groups
}

#[test]
fn adds_of_the_same_ten_seconds_are_counted_together() {
    let mut log = AddLog::default();
    for (at, key) in [(100, "a"), (200, "b"), (9_999, "a"), (10_000, "a"), (10_001, "a"), (10_002, "b")] {
        add(&mut log, at, key);
    }
    assert_eq!(groups(&log), [(1, 3, 2), (2, 2, 1), (4, 5, 2), (6, 6, 1)]);
    let numbers: Vec<u64> = log.members(1).map(|entry| entry.seq).collect();
    assert_eq!(numbers, [3, 1]);
    assert_eq!(log.members(99).count(), 0);
}

#[test]
fn groups_are_evicted_with_their_adds() {
    let mut log = AddLog::default();
    for at in 0..3 * ADD_LOG_ENTRIES_MAX {
        add(&mut log, at as i64, ["a", "b"][at % 2]);
    }
    let oldest = log.oldest_seq().unwrap();
    assert!(groups(&log).iter().all(|(_, newest, _)| *newest >= oldest));
    let kept: u64 = groups(&log).iter().map(|(first, ..)| log.members(*first).count() as u64).sum();
    assert_eq!(kept, ADD_LOG_ENTRIES_MAX as u64, "every add of the log is in one group");
}

#[test]
fn clearing_the_log_resets_its_groups() {
    let mut log = AddLog::default();
    add(&mut log, 1, "a");
    log.clear();
    assert!(groups(&log).is_empty());
    add(&mut log, 2, "a");
    assert_eq!(groups(&log), [(2, 2, 1)]);
}
