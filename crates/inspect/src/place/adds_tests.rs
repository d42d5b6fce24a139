//! The sentence of each decision.

use super::*;
use onceover_place::{JobState, Key, Owner, QueueName};

fn add(decision: Decision) -> Add {
    let queue = QueueName { prefix: None, name: "orders".to_owned() };
    let (job, key) = (Some("7".to_owned()), Some("order-42".to_owned()));
    Add { job, key, ..Add::new(queue, 1_000, "1".to_owned(), decision) }
}

fn held(state: JobState, ttl_ms: Option<u64>) -> Add {
    let add = add(Decision::ExistingKey);
    let owner = Some(Owner::new("7", state));
    let held = Key { queue: add.queue.clone(), key: "order-42".to_owned(), owner, ttl_ms, next: false, seen_at: 0 };
    Add { held: Some(held), ..add }
}

#[test]
fn an_absorbed_add_says_who_holds_its_key_and_for_how_long() {
    let texts = [
        (add(Decision::ExistingKey), "Returned job `7`: it held `order-42`."),
        (held(JobState::Waiting, None), "Returned job `7` (waiting): it holds `order-42` until it has ended."),
        (held(JobState::Completed, Some(41_000)), "Returned job `7` (completed): it holds `order-42` for another 41s."),
        (held(JobState::Gone, None), "Returned job `7` (gone): it holds `order-42` for ever: the key is stuck."),
        (
            Add { put_off_until: Some(61_000), ..add(Decision::ExistingKey) },
            "Returned job `7`, which holds `order-42`, and put it off by 1m.",
        ),
    ];
    for (add, text) in texts {
        assert_eq!(sentence(&add), text);
    }
}

#[test]
fn every_other_decision_has_its_sentence() {
    let texts = [
        (add(Decision::Created), "Created job `7`."),
        (
            Add { schedule: Some("nightly".to_owned()), ..add(Decision::Created) },
            "Created job `7` by the schedule `nightly`.",
        ),
        (add(Decision::ExistingJobId), "Returned job `7`: its ID is in use."),
        (add(Decision::Extended), "Extended: job `7` stays, and the time of `order-42` began anew."),
        (
            Add { removed: Some("6".to_owned()), ..add(Decision::Replaced) },
            "Replaced job `6` by job `7`, which has the new data.",
        ),
        (add(Decision::NextHeld), "Held: job `7` was running. This data becomes a job when it ends."),
        (Add { count: 3, ..add(Decision::Untold) }, "Absorbed 3 more adds here. Only how many is kept."),
        (add(Decision::Other("created.twin".to_owned())), "Created job `7`."),
        (add(Decision::Other("rejected.limit".to_owned())), "Rejected (rejected.limit)."),
    ];
    for (add, text) in texts {
        assert_eq!(sentence(&add), text);
    }
}
