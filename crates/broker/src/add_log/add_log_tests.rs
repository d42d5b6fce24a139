//! Tests of the add log's numbering, limits and payload truncation.

use super::*;
use onceover_engine::api::effects::AddRecord;
use onceover_engine::api::effects::{AddFacts, Decision};
use onceover_engine::model::ids::Origin;
use onceover_engine::model::job_spec::{Add, JobSpec};
use onceover_engine::model::key::DecisionCode;
use onceover_wire::request::RejectedAdd;

fn decided(queue: &str, key: Option<&str>, data_bytes: usize) -> LoggedAdd {
    let dedup_key = key.map(Into::into);
    let data = Some(vec![0; data_bytes].into());
    let add = Add { dedup_key, data, ..Add::new(JobSpec::new(queue, "job")) };
    let decision = Decision {
        code: DecisionCode::Created,
        job: None,
        generation: None,
        owner: None,
        other_queue: None,
        freed: None,
        rejection: None,
        deferred_behind: None,
        facts: AddFacts::default(),
    };
    LoggedAdd::Decided(Box::new(AddRecord {
        at: Timestamp(1),
        origin: Origin::Internal,
        add,
        bulk: None,
        replay_of: None,
        decision,
        key_before: None,
        key_after: None,
    }))
}

fn invalid(queue: &str) -> LoggedAdd {
    let add = RejectedAdd { queue: Some(queue.to_owned()), ..RejectedAdd::default() };
    let text = "priority must be a number".to_owned();
    LoggedAdd::Invalid(Box::new(InvalidEntry { at: Timestamp(2), origin: Origin::Internal, text, add }))
}

fn record(add_log: &mut AddLog, add: LoggedAdd) -> u64 {
    add_log.record(Timestamp(1000), add, AddSource::Broker, 0)
}

#[test]
fn entries_are_found_by_number() {
    let mut add_log = AddLog::default();
    assert_eq!((add_log.newest_seq(), add_log.oldest_seq()), (0, None));
    assert_eq!(record(&mut add_log, decided("a", None, 1)), 1);
    assert_eq!(record(&mut add_log, invalid("b")), 2);
    assert_eq!(add_log.get(1).and_then(AddEntry::queue), Some("a"));
    assert_eq!(add_log.get(2).and_then(AddEntry::queue), Some("b"));
    assert!(add_log.get(0).is_none() && add_log.get(3).is_none());
    assert_eq!(add_log.iter().map(|entry| entry.seq).collect::<Vec<_>>(), [2, 1]);
}

#[test]
fn the_oldest_are_evicted_over_the_entry_limit() {
    let mut add_log = AddLog::default();
    for _ in 0..ADD_LOG_ENTRIES_MAX {
        record(&mut add_log, invalid("q"));
    }
    assert_eq!((add_log.dropped(), add_log.oldest_seq()), (0, Some(1)));
    record(&mut add_log, invalid("q"));
    assert_eq!((add_log.dropped(), add_log.oldest_seq()), (1, Some(2)));
    assert!(add_log.get(1).is_none());
}

#[test]
fn the_oldest_are_evicted_over_the_byte_limit() {
    let mut add_log = AddLog::default();
    let max = ADD_LOG_BYTES_MAX / ADD_LOG_PAYLOAD_BYTES_MAX;
    for _ in 0..=max {
        record(&mut add_log, decided("q", None, ADD_LOG_PAYLOAD_BYTES_MAX));
    }
    assert!(add_log.dropped() > 0 && add_log.plain.bytes() <= ADD_LOG_BYTES_MAX);
}

#[test]
fn large_payloads_are_truncated_and_keep_their_size() {
    let mut add_log = AddLog::default();
    for (bytes, cut) in [(ADD_LOG_PAYLOAD_BYTES_MAX, false), (ADD_LOG_PAYLOAD_BYTES_MAX + 1, true)] {
        let seq = record(&mut add_log, decided("q", None, bytes));
        let entry = add_log.get(seq).expect("it was just recorded");
        assert_eq!((entry.data_bytes, entry.is_truncated()), (bytes, cut));
        let kept = entry.decided().and_then(|record| record.add.data.as_ref()).map(|data| data.len());
        assert_eq!(kept, Some(ADD_LOG_PAYLOAD_BYTES_MAX));
    }
}

#[test]
fn the_adds_of_a_key_are_found_newest_first() {
    let mut add_log = AddLog::default();
    for (queue, key) in [("q", Some("k")), ("q", None), ("other", Some("k")), ("q", Some("k"))] {
        record(&mut add_log, decided(queue, key, 0));
    }
    let found = |scan_max| add_log.of_key("q", "k", scan_max).map(|entry| entry.seq).collect::<Vec<_>>();
    assert_eq!(found(100), [4, 1]);
    assert_eq!(found(2), [4]);
}

#[test]
fn categories_index_the_retained_entries() {
    let mut log = AddLog::default();
    for at in 0..ADD_LOG_ENTRIES_MAX + 10 {
        let add = if at % 3 == 0 { invalid("q") } else { decided("q", None, 0) };
        log.record(Timestamp(1), add, AddSource::Broker, 0);
    }
    let rejected: Vec<u64> =
        log.iter().filter(|entry| entry.is_in(Category::Rejected)).map(|entry| entry.seq).collect();
    let in_category = |before| log.in_category_before(Category::Rejected, before).map(|entry| entry.seq);
    assert!(in_category(u64::MAX).eq(rejected.iter().copied()), "only what is kept is marked");
    assert!(in_category(rejected[5]).eq(rejected[6..].iter().copied()));
    assert_eq!(
        (log.count_in(Category::Rejected, 0), log.count_in(Category::Rejected, rejected[5])),
        (rejected.len(), 5)
    );
    assert_eq!(rejected.len(), ADD_LOG_ENTRIES_MAX / 3);
    assert_eq!(log.count_in(Category::Deduplicated, 0), 0);
    let seqs = |before| log.before(before).map(|entry| entry.seq).take(2).collect::<Vec<_>>();
    let (oldest, newest) = (log.oldest_seq().unwrap(), log.newest_seq());
    assert_eq!((seqs(u64::MAX), seqs(newest)), (vec![newest, newest - 1], vec![newest - 1, newest - 2]));
    assert_eq!((seqs(oldest + 1), seqs(oldest), seqs(0)), (vec![oldest], vec![], vec![]));
}

#[test]
fn an_import_does_not_push_out_adds_with_keys() {
    let mut log = AddLog::default();
    for at in 0..100 {
        record(&mut log, decided("q", Some(["a", "b"][at % 2]), 10));
    }
    assert!(!log.has_gaps());
    for _ in 0..2 * ADD_LOG_ENTRIES_MAX {
        record(&mut log, decided("q", None, 0));
    }
    assert_eq!((log.len(), log.oldest_seq(), log.has_gaps()), (ADD_LOG_ENTRIES_MAX, Some(1), true));
    assert_eq!(log.dropped(), 100 + ADD_LOG_ENTRIES_MAX as u64);
    assert!(log.get(1).is_some() && log.get(101).is_none() && log.get(log.newest_seq()).is_some());
    assert_eq!(log.of_key("q", "a", 1000).count(), 50);
    let seqs: Vec<u64> = log.iter().map(|entry| entry.seq).collect();
    assert!(seqs.is_sorted_by(|newer, older| newer > older) && seqs.len() == log.len());
    assert_eq!(seqs[seqs.len() - 100..], (1..=100).rev().collect::<Vec<u64>>());
    for _ in 0..2 * ADD_LOG_ENTRIES_MAX {
        record(&mut log, decided("q", Some("c"), 0));
    }
    let plain = log.iter().filter(|entry| entry.key().is_none()).count();
    assert_eq!(plain, ADD_LOG_ENTRIES_MAX / PLAIN_SHARE, "neither pushes out the other");
}

#[test]
fn a_large_import_of_large_payloads_keeps_adds_with_keys() {
    let mut log = AddLog::default();
    record(&mut log, decided("q", Some("a"), 1000));
    for _ in 0..2 * ADD_LOG_BYTES_MAX / ADD_LOG_PAYLOAD_BYTES_MAX {
        record(&mut log, decided("q", None, ADD_LOG_PAYLOAD_BYTES_MAX));
    }
    assert!(log.get(1).is_some() && log.dropped() > 0);
}

#[test]
fn sequence_numbers_continue_after_a_database_switch() {
    let (mut before, mut log) = (AddLog::default(), AddLog::default());
    for _ in 0..7 {
        record(&mut before, invalid("q"));
    }
    for key in [None, Some("k"), Some("k")] {
        record(&mut log, decided("q", key, 0));
    }
    log.inherit(&before);
    assert_eq!((log.newest_seq(), log.dropped()), (10, 0));
    assert_eq!(log.iter().map(|entry| entry.seq).collect::<Vec<_>>(), [10, 9, 8]);
    assert_eq!(log.members(9).map(|entry| entry.seq).collect::<Vec<_>>(), [10, 9]);
}
