//! Counts and renewal times from hand-written event streams.

use super::*;
use onceover_backend::{Owner, StuckReason};

fn history(events: Vec<(u64, EventKind)>) -> History {
    let mut history = History::default();
    history.record(events.into_iter().rev().map(|(at, kind)| Entry { id: (at, 0), kind }), true);
    history
}

fn added() -> EventKind {
    EventKind::Added { job: "a".to_owned(), name: None }
}

fn finished() -> EventKind {
    EventKind::Finished { job: "a".to_owned(), failed: false, error: None }
}

fn duplicated() -> EventKind {
    EventKind::Duplicated { job: "a".to_owned() }
}

fn deduplicated() -> EventKind {
    EventKind::Deduplicated { job: "a".to_owned(), key: Some("k".to_owned()), other: None }
}

fn job_id_duplicates(events: Vec<(u64, EventKind)>) -> Option<(u64, bool)> {
    let mut row = Key::job_id(Keyspace::new("bull:q").queue(), Owner::new("a", JobState::Failed), 100);
    history(events).apply(&mut row);
    row.duplicates.map(|adds| (adds.count, adds.is_minimum))
}

/// A key whose owner was added at 0 with a TTL of 1s and finished at 100, with a duplicate at each of `times`.
fn key(state: JobState, times: &[u64], expires_at: i64) -> (History, Key) {
    let events = [(0, added()), (100, finished())].into_iter().chain(times.iter().map(|at| (*at, deduplicated())));
    let dedup = Some(Dedup { ttl_ms: Some(1_000), ..Dedup::default() });
    let owner = match state {
        JobState::Gone => Owner::new("a", state),
        _ => Owner { finished_at: Some(100), dedup, ..Owner::new("a", state) },
    };
    let mut key =
        Key { ttl_ms: Some(1), ..Key::new(Keyspace::new("bull:q").queue(), "k", Some(owner), expires_at - 1) };
    let history = history(events.collect());
    history.apply(&mut key);
    (history, key)
}

#[test]
fn only_the_duplicates_of_the_current_job_count() {
    let earlier = || vec![(1, added()), (2, duplicated()), (3, added())];
    assert_eq!(job_id_duplicates(earlier()), Some((0, false)));
    assert_eq!(job_id_duplicates([earlier(), vec![(4, duplicated()), (5, duplicated())]].concat()), Some((2, false)));
}

#[test]
fn a_trimmed_stream_gives_a_minimum_or_no_count() {
    assert_eq!(job_id_duplicates(vec![(4, duplicated())]), Some((1, true)));
    assert_eq!(job_id_duplicates(vec![(4, EventKind::Other)]), None);
}

#[test]
fn an_add_with_two_events_counts_once() {
    let debounced = || EventKind::Debounced { job: "a".to_owned(), key: Some("k".to_owned()) };
    let (_, key) = key(JobState::Completed, &[], 1_000);
    for events in [vec![(1, debounced()), (2, deduplicated())], vec![(1, debounced())]] {
        assert_eq!(history(events).tally(&key).map(|tally| tally.count), Some(1));
    }
}

#[test]
fn duplicates_are_renewals_only_if_the_expiry_has_moved() {
    assert_eq!(key(JobState::Completed, &[500, 990], 1_000).1.stuck(), None);
    assert_eq!(key(JobState::Completed, &[900, 1_800], 2_800).1.stuck(), Some(StuckReason::Renewed { for_ms: 1_700 }));
    // One renewal with a much longer TTL than the owner's.
    assert_eq!(key(JobState::Completed, &[500], 60_500).1.stuck(), None);
}

#[test]
fn a_key_whose_owner_was_removed_is_only_a_suspect() {
    let (history, suspect) = key(JobState::Gone, &[500, 900], 1_000);
    assert_eq!((suspect.stuck(), history.suspect_interval(&suspect)), (None, Some(400)));
    let (history, early) = key(JobState::Gone, &[200, 300], 1_000);
    assert_eq!(history.suspect_interval(&early), None);
}

#[test]
fn a_round_time_to_the_expiry_shows_which_add_set_the_ttl() {
    let looks_renewed = |times: &[u64], expires_at| key(JobState::Gone, times, expires_at).1.may_be_renewed;
    assert!(looks_renewed(&[3_004, 6_009, 9_013], 18_013));
    assert!(!looks_renewed(&[3_004], 12_004));
    assert!(!looks_renewed(&[3_004, 6_009, 9_013], 18_000));
    assert!(!looks_renewed(&[3_000, 6_000, 9_000], 18_000));
}
