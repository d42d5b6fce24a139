//! The full description of every decision.

use super::*;
use crate::api::view::JobState;
use crate::testing::*;
use onceover_engine::api::effects::AddFacts;
use onceover_engine::model::ids::JobId;
use onceover_engine::model::job_state::JobState as EngineJobState;
use onceover_engine::model::key::{DecisionCode, FreedBy, ObservedKey, ObservedOwner};
use onceover_engine::time::{Millis, Timestamp};
use std::sync::Arc;

#[test]
fn created() {
    let plain = record(decision(DecisionCode::Created));
    let mut keyless = plain.clone();
    keyless.add.dedup_key = None;
    let zero = with_spec(plain.clone(), |spec| spec.dedup.ttl = Some(Millis(0)));
    let taken_over = held_key_record(DecisionCode::Created, Some(EngineJobState::Completed), Some(30_000));
    let mut next_run = taken_over.clone();
    next_run.decision.owner = None;
    let beside_owner = next_run.clone();
    next_run.key_after.as_mut().unwrap().owner_id = new_id();
    let table = [
        (plain, "Created: the key `k` was not in use."),
        (with_job_id(keyless.clone(), "order-1"), "Created: no unfinished job had the ID `order-1`."),
        (keyless, "Created. The add had no key or job ID, so deduplication did not apply."),
        (
            zero,
            "Created: the key `k` was not in use. With a `ttl` of 0, the key is not held, so the next add also creates a job.",
        ),
        (
            taken_over,
            "Created: `replace` took the key `k` from job …a1b2c3 (completed), which still held it with 30s remaining.",
        ),
        (next_run, "Created: this is the next run of a repeating job, and it took the key `k` from job …a1b2c3."),
        (beside_owner, "Created: this is the next run of a repeating job. Job …a1b2c3 kept the key `k`."),
    ];
    for (record, text) in table {
        assert_eq!(sentence(&record), text);
    }
}

#[test]
fn created_again_with_the_id_of_a_finished_job() {
    let again = |state, ago: Option<i64>| {
        let mut record = with_job_id(record(decision(DecisionCode::CreatedAgain)), "order-1");
        record.add.dedup_key = None;
        let finished_at = ago.map(|ago| Timestamp(NOW.0 - ago));
        record.decision.owner = Some(ObservedOwner { finished_at, ..owner(Some(state)) });
        record
    };
    let table = [
        (EngineJobState::Completed, Some(22), "completed 22ms ago", true),
        (EngineJobState::Completed, Some(59_000), "completed 59s ago", true),
        (EngineJobState::Completed, Some(60_000), "completed 1m ago", false),
        (EngineJobState::Completed, None, "completed earlier", false),
        (EngineJobState::Failed, Some(2_000), "failed 2s ago", false),
    ];
    for (state, ago, ended, warned) in table {
        let record = again(state, ago);
        let text = format!(
            "Created again: the job with the ID `order-1` {ended}. A job ID deduplicates only until its job finishes."
        );
        assert_eq!(sentence(&record), text);
        assert_eq!((warns(&record), facts(&record, 0).len()), (warned, usize::from(warned)), "{text}");
        assert_eq!(record.decision.may_run_twice(), state == EngineJobState::Completed);
    }
}

#[test]
fn created_with_a_key_that_became_free() {
    let table = [
        (FreedBy::Completed, 2_400, Some(48_000), "completed 2s ago, 48s before the TTL would have expired"),
        (FreedBy::Failed, 0, None, "failed permanently just now"),
        (FreedBy::TimedOut, 90_000, None, "timed out 1m 30s ago"),
        (FreedBy::Stalled, 1_000, None, "stalled 1s ago"),
        (FreedBy::Cancelled, 1_000, None, "was canceled 1s ago"),
        (FreedBy::Discarded, 1_000, None, "was discarded 1s ago"),
        (FreedBy::Drained, 1_000, None, "was drained 1s ago"),
        (FreedBy::Cleaned, 1_000, None, "was removed by a queue cleanup 1s ago"),
        (FreedBy::Obliterated, 1_000, None, "was obliterated with its queue 1s ago"),
        (FreedBy::JobExpired, 1_000, None, "expired in the queue 1s ago"),
    ];
    for (by, ago, unused, text) in table {
        assert_eq!(
            sentence(&freed_key_record(by, ago, unused)),
            format!("Created: the key `k` was not in use. The previous owner, job …a1b2c3, {text}.")
        );
    }
    let table = [
        (FreedBy::TtlExpired, Some(0), "expired 1s ago"),
        (
            FreedBy::ReleasedByClient,
            Some(500),
            "was released by a client 1s ago, 500ms before the TTL would have expired",
        ),
        (FreedBy::ReleasedManually, None, "was released manually 1s ago"),
    ];
    for (by, unused, text) in table {
        assert_eq!(
            sentence(&freed_key_record(by, 1_000, unused)),
            format!("Created: the key `k` was not in use. The previous owner was job …a1b2c3. The key {text}.")
        );
    }
    let mut twin = freed_key_record(FreedBy::ReleasedManually, 1_000, None);
    twin.decision.code = DecisionCode::CreatedTwin;
    twin.decision.owner = Some(owner(Some(EngineJobState::Waiting)));
    let text = "Created: the key `k` was released manually, but job …a1b2c3 has not finished. Both jobs can run.";
    assert_eq!(sentence(&twin), text);
}

#[test]
fn deduplicated() {
    use DecisionCode as Code;
    let waiting = Some(EngineJobState::Waiting);
    let mut elsewhere = with_job_id(held_key_record(Code::ExistingElsewhere, waiting, None), "order-1");
    elsewhere.decision.owner.as_mut().unwrap().id = JobId::parse("order-1");
    elsewhere.decision.other_queue = Some(Arc::from("notifications"));
    let mut by_id = elsewhere.clone();
    by_id.decision.code = Code::ExistingJobId;
    let mut hash = with_spec(held_key_record(Code::ExistingHash, waiting, None), |spec| spec.dedup.from_hash = true);
    hash.add.dedup_key = Some(Arc::from("9f2c"));
    let table = [
        (
            held_key_record(Code::ExistingKey, waiting, Some(40_100)),
            "Deduplicated: job …a1b2c3 (waiting) holds the key `k`, which expires in 41s.",
        ),
        (
            held_key_record(Code::ExistingKey, Some(EngineJobState::Active), None),
            "Deduplicated: job …a1b2c3 (active) holds the key `k` until it finishes.",
        ),
        (
            held_key_record(Code::ExistingKey, None, Some(600_000)),
            "Deduplicated: job …a1b2c3 no longer exists but holds the key `k`, which expires in 10m.",
        ),
        (by_id, "Deduplicated: a waiting job already has the ID `order-1`."),
        (
            elsewhere,
            "Deduplicated: job `order-1` already exists in queue `notifications`. Job IDs are shared by all queues, so nothing was added to `q`.",
        ),
        (hash, "Deduplicated: job …a1b2c3 has the same payload hash, `9f2c`."),
        (
            held_key_record(Code::ExtendedNoTtl, waiting, None),
            "Deduplicated: job …a1b2c3 holds the key. `extend` had no effect because the add had no `ttl`.",
        ),
    ];
    for (record, text) in table {
        assert_eq!(sentence(&record), text);
    }
}

#[test]
fn extended_replaced_transferred_and_deferred() {
    use DecisionCode as Code;
    let (waiting, active) = (Some(EngineJobState::Waiting), Some(EngineJobState::Active));
    let mut replaced = held_key_record(Code::Replaced, Some(EngineJobState::Delayed), None);
    replaced.decision.owner.as_mut().unwrap().attempts = 1;
    let moved = with_spec(held_key_record(Code::Moved, active, None), |spec| spec.delay = Millis(5));
    let table = [
        (
            held_key_record(Code::Extended, waiting, Some(12_400)),
            "Extended: job …a1b2c3 (waiting) keeps the key `k`. The remaining TTL was reset from 13s to 1m.",
        ),
        (
            held_key_record(Code::Extended, waiting, Some(59_990)),
            "Extended: job …a1b2c3 (waiting) keeps the key `k`. The TTL was reset to 1m.",
        ),
        (
            held_key_record(Code::Extended, waiting, None),
            "Extended: job …a1b2c3 (waiting) keeps the key `k`. The key now has a TTL of 1m.",
        ),
        (
            replaced,
            "Replaced: job …a1b2c3 (delayed, 1 attempt) was removed. The new job, …d4e5f6, has the new payload.",
        ),
        (
            moved,
            "Key transferred: the key `k` now belongs to job …d4e5f6 (delayed). Job …a1b2c3 is active and keeps running.",
        ),
        (
            held_key_record(Code::NextHeld, active, None),
            "Deferred: job …a1b2c3 is active. This add becomes a job when the active job finishes.",
        ),
        (
            held_key_record(Code::NextUpdated, active, None),
            "Deferred: job …a1b2c3 is active. This add replaced an earlier deferred add, whose payload was discarded.",
        ),
    ];
    for (record, text) in table {
        assert_eq!(sentence(&record), text);
    }
}

#[test]
fn rejected() {
    use DecisionCode as Code;
    let refused = |code| {
        let mut record = record(decision(code));
        record.decision.rejection = Some("exactly this".to_owned());
        record
    };
    let table = [
        (
            held_key_record(Code::RejectedExtend, Some(EngineJobState::Active), Some(1_000)),
            "Rejected: the key was held by job …a1b2c3, which was already running. Although the add was rejected, `extend` reset the key's TTL to 1m.",
        ),
        (
            held_key_record(Code::RejectedDependents, Some(EngineJobState::Waiting), None),
            "Rejected: job …a1b2c3 cannot be replaced because unfinished jobs depend on it. Nothing was changed.",
        ),
        (refused(Code::RejectedInvalid), "exactly this"),
        (refused(Code::RejectedLimit), "exactly this"),
        (refused(Code::RejectedStorage), "exactly this"),
    ];
    for (record, text) in table {
        assert_eq!(sentence(&record), text);
        assert!(warns(&record));
    }
}

#[test]
fn a_prediction_does_not_use_the_past_tense_for_the_add() {
    use DecisionCode as Code;
    let (waiting, active) = (Some(EngineJobState::Waiting), Some(EngineJobState::Active));
    let mut keyless = record(decision(Code::Created));
    keyless.add.dedup_key = None;
    let table = [
        (record(decision(Code::Created)), "Created: the key `k` is not in use."),
        (with_job_id(keyless.clone(), "order-1"), "Created: no unfinished job has the ID `order-1`."),
        (keyless, "Created. The add has no key or job ID, so deduplication does not apply."),
        (
            held_key_record(Code::Created, Some(EngineJobState::Completed), Some(30_000)),
            "Created: `replace` will take the key `k` from job …a1b2c3 (completed), which still holds it with 30s remaining.",
        ),
        (
            held_key_record(Code::Extended, waiting, Some(12_400)),
            "Extended: job …a1b2c3 (waiting) keeps the key `k`. The remaining TTL will be reset from 13s to 1m.",
        ),
        (
            held_key_record(Code::ExtendedNoTtl, waiting, None),
            "Deduplicated: job …a1b2c3 holds the key. `extend` has no effect because the add has no `ttl`.",
        ),
        (
            held_key_record(Code::Replaced, waiting, None),
            "Replaced: job …a1b2c3 (waiting, never started) will be removed. The new job will have the new payload.",
        ),
        (
            held_key_record(Code::Moved, active, None),
            "Key transferred: the key `k` will belong to the new job. Job …a1b2c3 is active and will keep running.",
        ),
        (
            held_key_record(Code::NextUpdated, active, None),
            "Deferred: job …a1b2c3 is active. This add will replace the current deferred add and its payload.",
        ),
        (
            held_key_record(Code::RejectedExtend, active, None),
            "Rejected: the key is held by job …a1b2c3, which is already running. Although the add will be rejected, `extend` will reset the key's TTL to 1m.",
        ),
        (
            held_key_record(Code::RejectedDependents, waiting, None),
            "Rejected: job …a1b2c3 cannot be replaced because unfinished jobs depend on it.",
        ),
    ];
    for (mut record, text) in table {
        record.decision.job = None;
        assert_eq!(prediction(&record).text, text);
    }
}

#[test]
fn facts_name_what_was_dropped() {
    let mut record =
        with_job_id(held_key_record(DecisionCode::ExistingKey, Some(EngineJobState::Waiting), None), "order-1");
    record.decision.facts = AddFacts {
        data_differs: true,
        options_dropped: true,
        key_not_taken: true,
        job_id_not_used: true,
        ..AddFacts::default()
    };
    record.bulk = Some((3, 50));
    record.replay_of = Some(812);
    let labels: Vec<(String, bool)> = facts(&record, 38_400).into_iter().map(|fact| (fact.label, fact.warn)).collect();
    let expected = [
        ("payload discarded", true),
        ("options discarded", true),
        ("key not taken", true),
        ("job ID not used", true),
        ("bulk 3/50", false),
        ("replay of #812", false),
        ("slow 38ms", false),
    ];
    assert_eq!(labels, expected.map(|(label, warn)| (label.to_owned(), warn)));
    assert!(warns(&record));
    record.decision.facts = AddFacts::default();
    assert!(!warns(&record));
    assert_eq!(facts(&self::record(decision(DecisionCode::Created)), 100), []);
}

#[test]
fn the_key_before_and_after() {
    let mut record = held_key_record(DecisionCode::Replaced, Some(EngineJobState::Waiting), Some(5_000));
    record.key_after =
        Some(ObservedKey { owner: record.decision.generation.unwrap(), owner_id: new_id(), ..key_snapshot(None) });
    let (before, after) = key_states(&record);
    let (before, after) = (before.unwrap(), after.unwrap());
    assert_eq!((before.generation, before.owner_state, before.ttl_ms), (1, JobState::Waiting, Some(60_000)));
    assert_eq!((after.generation, after.owner_state, after.ttl_ms), (2, JobState::Waiting, None));
    assert_eq!(after.owner_id, new_id().to_string());
}
