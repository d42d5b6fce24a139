//! Descriptions of the decisions that backends report.

use super::*;
use onceover_backend::{Add, Decision, JobState, Key, Owner, QueueName};

fn add(decision: Decision) -> Add {
    let queue = QueueName { prefix: None, name: "orders".to_owned() };
    let (job, key) = (Some("7".to_owned()), Some("order-42".to_owned()));
    Add { job, key, ..Add::new(queue, 1_000, "1".to_owned(), decision) }
}

fn held(state: JobState, ttl_ms: Option<u64>) -> Add {
    let add = add(Decision::ExistingKey);
    let owner = Some(Owner::new("7", state));
    let held = Key { ttl_ms, ..Key::new(add.queue.clone(), "order-42", owner, 0) };
    Add { held_key: Some(held), ..add }
}

#[test]
fn a_duplicate_names_the_owner_and_the_remaining_time() {
    let texts = [
        (add(Decision::ExistingKey), "Deduplicated: job `7` held the key `order-42`."),
        (held(JobState::Waiting, None), "Deduplicated: job `7` (waiting) holds the key `order-42` until it finishes."),
        (
            held(JobState::Completed, Some(41_000)),
            "Deduplicated: job `7` (completed) holds the key `order-42`, which expires in 41s.",
        ),
        (
            held(JobState::Gone, None),
            "Deduplicated: job `7` no longer exists but holds the key `order-42`. The key is stuck.",
        ),
        (
            Add { postponed_until: Some(61_000), ..add(Decision::ExistingKey) },
            "Deduplicated: job `7` held the key `order-42`. The job was postponed by 1m.",
        ),
    ];
    for (add, text) in texts {
        assert_eq!(remote_sentence(&add), text);
    }
}

#[test]
fn every_other_decision_has_its_sentence() {
    let texts = [
        (add(Decision::Created), "Created job `7`."),
        (
            Add { schedule: Some("nightly".to_owned()), ..add(Decision::Created) },
            "Created job `7` from schedule `nightly`.",
        ),
        (add(Decision::ExistingJobId), "Deduplicated: a job already had the ID `7`."),
        (add(Decision::Extended), "Extended: job `7` kept the key `order-42`. The TTL was reset."),
        (
            Add { replaced_job: Some("6".to_owned()), ..add(Decision::Replaced) },
            "Replaced: job `6` was removed. The new job, `7`, has the new payload.",
        ),
        (add(Decision::Deferred), "Deferred: job `7` was active, so this add was saved to run after it."),
        (
            Add { count: 3, ..add(Decision::Unknown) },
            "Unknown: 3 adds created no job and left no event. BullMQ does this if `replace` finds a job that is not delayed.",
        ),
        (add(Decision::Other("created.twin".to_owned())), "Created job `7`."),
        (add(Decision::Other("rejected.limit".to_owned())), "Rejected (rejected.limit)."),
    ];
    for (add, text) in texts {
        assert_eq!(remote_sentence(&add), text);
    }
}

#[test]
fn a_servers_explanation_keeps_its_code_marks_and_is_not_repeated() {
    let why = "Created. The rule was not applied: the payload has no `id`.";
    let explained = |text: &str| Add { explanation: Some(text.to_owned()), ..add(Decision::Created) };
    assert_eq!(remote_sentence(&Add { missing_rule_field: Some("id".to_owned()), ..explained(why) }), why);
    assert_eq!(remote_sentence(&explained("Created `a\u{1b}b`.")), "Created `a\u{241b}b`.");
}

#[test]
fn an_error_is_named_as_a_rejection() {
    for (why, text) in [
        ("dedup.ttl must be a number", "Rejected: dedup.ttl must be a number"),
        (
            "jobs[3]: Queue name contains invalid characters",
            "Rejected: jobs[3]: Queue name contains invalid characters. Use only A-Z, a-z, 0-9 and `_ - . :`.",
        ),
        (
            "Queue name contains invalid characters",
            "Rejected: Queue name contains invalid characters. Use only A-Z, a-z, 0-9 and `_ - . :`.",
        ),
    ] {
        let rejected = add(Decision::Other("rejected.invalid".to_owned()));
        assert_eq!(remote_sentence(&Add { explanation: Some(why.to_owned()), ..rejected }), text);
    }
    let (why, refused) = ("Rejected: job `7` is active.", add(Decision::Other("rejected.extend".to_owned())));
    assert_eq!(remote_sentence(&Add { explanation: Some(why.to_owned()), ..refused }), why);
}
