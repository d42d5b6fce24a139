//! Descriptions of keys for each verdict.

use super::*;
use onceover_backend::QueueName;

fn key(state: JobState, ttl_ms: Option<u64>) -> Key {
    let owner = Owner::new("7", state);
    let queue = QueueName { prefix: None, name: "orders".to_owned() };
    Key { ttl_ms, ..Key::new(queue, "order-42", Some(owner), 0) }
}

#[test]
fn each_verdict_has_a_description() {
    let rows = [
        (key(JobState::Delayed, None), "Held by job 7 (delayed) until it finishes.", "no TTL"),
        (key(JobState::Waiting, Some(41_000)), "Held by job 7 (waiting).", "41s"),
        (key(JobState::Gone, Some(41_000)), "Job 7 no longer exists. The key is held until its TTL expires.", "41s"),
        (key(JobState::Gone, None), "Stuck: job 7 no longer exists.", "never expires"),
        (key(JobState::Completed, None), "Stuck: job 7 completed without releasing the key.", "never expires"),
        (key(JobState::OtherJob, None), "Stuck: job 7 does not reference this key.", "never expires"),
        (key(JobState::InNoList, None), "Stuck: job 7 has no state, so it will never run.", "never expires"),
        (
            Key { heals_on_next_add: true, ..key(JobState::Gone, None) },
            "May be stuck: job 7 no longer exists. Only BullMQ 6.3.7 or later frees the key on the next add.",
            "no TTL",
        ),
    ];
    for (key, text, time) in rows {
        assert_eq!((holder(&key).as_str(), time_left(&key).as_str()), (text, time));
    }
}

#[test]
fn a_minimum_ttl_is_not_stated_as_the_expiry() {
    let rows = [
        (41_000, "at least 41s", "The key expires in 41s, or later if its TTL was extended."),
        (0, "unknown", "Its first TTL has passed, and the server does not report extensions."),
    ];
    for (ttl_ms, time, sentence) in rows {
        let key = Key { is_ttl_minimum: true, ..key(JobState::Waiting, Some(ttl_ms)) };
        assert_eq!((time_left(&key).as_str(), expiry(&key).as_deref()), (time, Some(sentence)));
    }
}

#[test]
fn notes_follow_the_owner() {
    let mut active = key(JobState::Active, None);
    active.has_deferred_add = true;
    active.owner.as_mut().expect("the key has an owner").abandoned = true;
    let text = "Held by job 7 (active) until it finishes. No worker is processing the job. A deferred add becomes a job when the owner finishes.";
    assert_eq!(holder(&active), text);
    let mut delayed = key(JobState::Delayed, Some(5));
    delayed.owner.as_mut().expect("the key has an owner").runs_at = Some(6);
    assert_eq!(holder(&delayed), "Held by job 7 (delayed). The key expires before the job runs.");
}

#[test]
fn a_release_is_described_as_for_the_local_broker() {
    let effect = release(&key(JobState::Waiting, None), false);
    assert_eq!(
        effect,
        "Job `7` stays in the queue. The next add with key `order-42` creates a second job, and both will run."
    );
    let effect = release(&key(JobState::Completed, Some(41_000)), false);
    let text = "Job `7` has completed. The next add with key `order-42` creates a new job immediately instead of after 41s. Release the key only if it is safe to repeat the work before the TTL expires.";
    assert_eq!(effect, text);
    let mut deferred = key(JobState::Active, None);
    deferred.has_deferred_add = true;
    assert!(release(&deferred, false).ends_with("A deferred add remains, and is sent when the current job finishes. A newer job with the key can run before it, or take its place."));
    assert!(release(&deferred, true).ends_with("The deferred add will be discarded."));
    deferred.owner = None;
    assert!(release(&deferred, true).starts_with("No job holds `order-42`."));
}

#[test]
fn stuck_keys_are_counted() {
    let (stuck, held) = (key(JobState::Gone, None), key(JobState::Waiting, None));
    assert_eq!(summary(std::slice::from_ref(&held)), "1 key, none stuck.");
    assert!(summary(&[stuck.clone(), held.clone()]).starts_with("2 keys. 1 stuck key never expires"));
    assert!(summary(&[stuck.clone(), stuck, held]).starts_with("3 keys. 2 stuck keys"));
}

#[test]
fn a_blocked_add_shows_that_a_failed_job_id_is_stuck() {
    let id = Key { kind: KeyKind::JobId, ..key(JobState::Failed, None) };
    assert!(holder(&id).starts_with("May be stuck: "));
    assert_eq!(blocking_holder(&id, 0), "Stuck: job 7 has failed. Its ID stays in use until the job is removed.");
}

#[test]
fn release_describes_the_owner_and_the_next_add() {
    let cases = [
        (
            JobState::Waiting,
            "Job …a1b2c3 stays in the queue. The next add with key `k` creates a second job, and both will run.",
        ),
        (
            JobState::Prioritized,
            "Job …a1b2c3 stays in the queue. The next add with key `k` creates a second job, and both will run.",
        ),
        (
            JobState::Delayed,
            "Job …a1b2c3 stays delayed. The next add with key `k` creates a second job, which may run before job …a1b2c3.",
        ),
        (
            JobState::WaitingChildren,
            "Job …a1b2c3 keeps waiting for its children. The next add with key `k` creates a second job, which may run before job …a1b2c3.",
        ),
        (
            JobState::Active,
            "Releasing the key does not stop job …a1b2c3 on worker `mailer-1`. The next add with key `k` creates a second job, and both may run at the same time.",
        ),
        (
            JobState::Completed,
            "Job …a1b2c3 has completed. The next add with key `k` creates a new job immediately instead of after 41s. Release the key only if it is safe to repeat the work before the TTL expires.",
        ),
        (
            JobState::Failed,
            "Job …a1b2c3 has failed permanently. The next add with key `k` creates a new job immediately instead of after 41s. Release the key only if it is safe to repeat the work before the TTL expires.",
        ),
        (
            JobState::Gone,
            "Job …a1b2c3 no longer exists. The next add with key `k` creates a new job immediately instead of after 41s. Release the key only if it is safe to repeat the work before the TTL expires.",
        ),
    ];
    for (state, text) in cases {
        assert_eq!(release_effect("…a1b2c3", "`k`", state, Some("mailer-1"), Some(Millis(41_000))), text);
    }
}
