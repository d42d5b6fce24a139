//! The verdict for each state of a key's owner.

use super::*;

fn verdict(state: Option<JobState>, ttl_ms: Option<u64>) -> Verdict {
    let owner = state.map(|state| Owner::new("1", state));
    let queue = QueueName { prefix: None, name: "q".to_owned() };
    Key { queue, key: "k".to_owned(), owner, ttl_ms, has_deferred_add: false, read_at: 0 }.verdict()
}

#[test]
fn a_key_without_a_ttl_is_stuck_if_its_owner_will_not_finish() {
    use JobState::*;
    for state in [Waiting, Prioritized, Delayed, Active, WaitingChildren] {
        assert_eq!((verdict(Some(state), None), verdict(Some(state), Some(5))), (Verdict::Held, Verdict::Held));
    }
    for state in [Completed, Failed, Gone, OtherJob, InNoList] {
        assert_eq!(
            (verdict(Some(state), None), verdict(Some(state), Some(5))),
            (Verdict::Stuck, Verdict::HeldUntilExpiry)
        );
    }
    assert_eq!(verdict(None, None), Verdict::LeftOver);
}

#[test]
fn stuck_keys_come_first() {
    let mut all = [Verdict::Held, Verdict::HeldUntilExpiry, Verdict::LeftOver, Verdict::Stuck];
    all.sort();
    assert_eq!(all, [Verdict::Stuck, Verdict::LeftOver, Verdict::HeldUntilExpiry, Verdict::Held]);
}
