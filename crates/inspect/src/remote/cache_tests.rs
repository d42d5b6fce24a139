//! What stays of keys and adds that were read.

use super::*;
use crate::remote::testing::{NOW, add, key, queue};
use onceover_backend::JobState;

fn part(rows: Vec<Key>) -> Page<Key> {
    Page { rows, scanned: 1, total: None }
}

#[test]
fn a_pass_forgets_what_did_not_come_up_again() {
    let mut known = Cache::default();
    known.begin_pass();
    known.take_keys(part(vec![key("a", JobState::Waiting, None), key("b", JobState::Waiting, None)]));
    known.end_pass(None);
    known.begin_pass();
    known.take_keys(part(vec![key("b", JobState::Waiting, None)]));
    assert_eq!(known.keys.len(), 2, "a pass that is under way takes nothing away");
    known.end_pass(None);
    assert_eq!(known.keys.keys().map(|(_, key)| key.as_str()).collect::<Vec<_>>(), ["b"]);
}

#[test]
fn another_owner_is_another_generation() {
    let (one, mut other) = (key("a", JobState::Waiting, None), key("a", JobState::Active, None));
    assert_eq!(generation(&one), generation(&other), "a state may change");
    other.owner.as_mut().expect("it has one").version = "2".to_owned();
    assert_ne!(generation(&one), generation(&other));
    assert!(generation(&one) < 1 << 53);
}

#[test]
fn time_goes_on_between_two_readings() {
    let held = key("a", JobState::Completed, Some(60_000));
    assert_eq!(aged(&held, NOW + 20_000).ttl_ms, Some(40_000));
    assert_eq!(aged(&held, NOW + 90_000).ttl_ms, Some(0));
}

#[test]
fn adds_count_for_their_key_once() {
    let mut known = Cache::default();
    let absorbed = Add { decision: Decision::ExistingKey, key: Some("a".to_owned()), ..add(NOW, "7") };
    known.take_adds(vec![absorbed.clone()], false);
    known.take_adds(vec![absorbed], true);
    assert_eq!((known.stats(&(queue(), "a".to_owned())).absorbed, known.adds), (1, 1));
}
