//! The verdict and the stuck reason for each state of an owner.

use super::*;
use crate::{Doubt, KeyHealth, StuckReason};
use JobState::*;

const UNFINISHED: [JobState; 5] = [Waiting, Prioritized, Delayed, Active, WaitingChildren];

fn queue() -> QueueName {
    QueueName { prefix: None, name: "q".to_owned() }
}

fn key(owner: Owner, ttl_ms: Option<u64>) -> Key {
    Key { ttl_ms, ..Key::new(queue(), "k", Some(owner), 0) }
}

fn judge(key: &Key) -> (Verdict, Option<StuckReason<'_>>) {
    (key.verdict(), key.stuck())
}

#[test]
fn a_key_without_a_ttl_is_stuck_if_its_owner_will_not_finish() {
    for state in UNFINISHED {
        for ttl_ms in [None, Some(5)] {
            assert_eq!(judge(&key(Owner::new("1", state), ttl_ms)), (Verdict::Held, None));
        }
    }
    for state in [Completed, Failed, Gone, OtherJob, InNoList] {
        assert_eq!(judge(&key(Owner::new("1", state), None)), (Verdict::Stray, Some(StuckReason::Stray)));
        assert_eq!(judge(&key(Owner::new("1", state), Some(5))), (Verdict::HeldUntilExpiry, None));
    }
    assert_eq!(judge(&Key::new(queue(), "k", None, 0)), (Verdict::LeftOver, None));
}

#[test]
fn a_key_that_the_next_add_frees_is_stray_but_not_stuck() {
    let key = Key { heals_on_next_add: true, ..key(Owner::new("1", Gone), None) };
    assert_eq!((judge(&key), key.blocks_adds()), ((Verdict::Stray, None), false));
}

#[test]
fn a_retained_job_id_is_stuck_once_it_has_blocked_an_add() {
    let job_id = |state| Key::job_id(queue(), Owner::new("order-1", state), 0);
    for state in UNFINISHED {
        assert_eq!(judge(&job_id(state)), (Verdict::Held, None));
    }
    for state in [Failed, InNoList] {
        assert_eq!(judge(&job_id(state).with_blocked_add(0)), (Verdict::Retained, Some(StuckReason::Retained)));
        assert_eq!(job_id(state).health(), KeyHealth::Doubtful(Doubt::UnrecordedAdds));
        assert_eq!(Key { duplicates: Some(Duplicates::default()), ..job_id(state) }.health(), KeyHealth::Healthy);
    }
    assert_eq!(judge(&job_id(Completed).with_blocked_add(0)), (Verdict::Retained, None));
    assert!(job_id(Completed).blocks_adds());
}

#[test]
fn renewals_are_stuck_once_they_outlast_the_ttl() {
    let renewed = |state, finished_at, renewed_at: i64| Key {
        renewed_at: Some(renewed_at),
        read_at: renewed_at + 400,
        ..key(Owner { finished_at, ..Owner::new("1", state) }, Some(600))
    };
    for state in [Completed, Failed, Gone] {
        assert_eq!(renewed(state, Some(5_000), 4_000).stuck(), None);
        assert_eq!(renewed(state, Some(5_000), 6_000).stuck(), None);
        assert_eq!(renewed(state, Some(5_000), 6_001).stuck(), Some(StuckReason::Renewed { for_ms: 1_001 }));
        assert_eq!(renewed(state, None, 60_000).stuck(), None);
    }
    assert_eq!(renewed(Delayed, Some(5_000), 60_000).stuck(), None);
}

#[test]
fn a_renewed_key_is_safe_to_free_only_if_its_owner_failed() {
    for (state, is_safe) in [(Completed, false), (Gone, false), (Failed, true)] {
        let owner = Owner { finished_at: Some(5_000), ..Owner::new("1", state) };
        let renewed = Key { renewed_at: Some(60_000), read_at: 60_400, ..key(owner, Some(600)) };
        assert_eq!((renewed.is_stuck(), renewed.is_safe_to_free()), (true, is_safe), "{state:?}");
    }
    assert!(key(Owner::new("1", Completed), None).is_safe_to_free());
}

#[test]
fn an_owner_behind_a_failed_job_is_stuck_unless_the_key_expires() {
    let blocker = Blocker { queue: queue(), id: "2".to_owned(), state: Failed, depth: 2 };
    let owner = Owner { blocked_by: Some(Box::new(blocker.clone())), ..Owner::new("1", WaitingChildren) };
    let reason = Some(StuckReason::Blocked(&blocker));
    assert_eq!(judge(&key(owner.clone(), None)), (Verdict::Held, reason));
    assert_eq!(judge(&key(owner.clone(), Some(5))), (Verdict::Held, None));
    assert_eq!(judge(&Key::job_id(queue(), owner, 0)), (Verdict::Retained, reason));
}

#[test]
fn two_reads_show_renewals_of_a_key_whose_owner_was_removed() {
    let read = |read_at, ttl_ms, before: Option<&Key>| {
        let mut key = Key { read_at, ..key(Owner::new("1", Gone), Some(ttl_ms)) };
        before.iter().for_each(|before| key.inherit(before));
        key
    };
    let (mut renewed, mut expiring) = (read(0, 5_000, None), read(0, 60_000, None));
    for second in 1..60 {
        renewed = read(second * 1_000, 5_000, Some(&renewed));
        expiring = read(second * 1_000, 60_003 - second.unsigned_abs() * 1_000, Some(&expiring));
        assert_eq!((renewed.is_stuck(), expiring.is_stuck()), (second >= 8, false), "after {second}s");
    }
    let mut next_owner = key(Owner::new("2", Gone), Some(5_000));
    next_owner.inherit(&renewed);
    assert_eq!(next_owner.renewed_at, None);
}
