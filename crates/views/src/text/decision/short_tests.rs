//! The short description of every decision.

use super::*;
use crate::testing::{owner, *};
use crate::text::words::{self, chip_label};
use onceover_engine::api::effects::{AddRecord, Decision};
use onceover_engine::model::ids::JobId;
use onceover_engine::model::job_spec::JobSpec;
use onceover_engine::model::job_state::JobState;
use onceover_engine::model::key::{DecisionCode, FreedBy, ObservedOwner};
use onceover_engine::time::{Millis, Timestamp};
use std::sync::Arc;

/// Checks each sentence, and that it begins with the decision's name, which the row highlights.
fn check(table: impl IntoIterator<Item = (AddRecord, &'static str)>) {
    for (record, text) in table {
        assert_eq!(short_sentence(&record).text, text);
        let word = chip_label(words::chip(record.decision.code));
        assert!(short_sentence(&record).lead().to_lowercase().starts_with(word), "{text} begins with {word}");
    }
}

fn by_id(code: DecisionCode, state: JobState, id: &str) -> AddRecord {
    let mut record = with_job_id(held_key_record(code, Some(state), None), id);
    record.add.dedup_key = None;
    record.decision.job = Some(JobId::parse(id));
    record.decision.owner.as_mut().unwrap().id = JobId::parse(id);
    record
}

#[test]
fn created() {
    let plain = record(decision(DecisionCode::Created));
    let mut keyless = plain.clone();
    keyless.add.dedup_key = None;
    let zero = with_spec(plain.clone(), |spec| spec.dedup.ttl = Some(Millis(0)));
    let taken_over = held_key_record(DecisionCode::Created, Some(JobState::Completed), Some(30_000));
    let mut next_run = taken_over.clone();
    next_run.decision.owner = None;
    let beside_owner = next_run.clone();
    next_run.key_after.as_mut().unwrap().owner_id = new_id();
    let mut again = by_id(DecisionCode::CreatedAgain, JobState::Completed, "order-1");
    again.key_before = None;
    let finished_at = Some(Timestamp(NOW.0 - 22));
    again.decision.owner = Some(ObservedOwner { finished_at, ..owner(Some(JobState::Completed)) });
    let mut with_id = with_job_id(plain.clone(), "order-1");
    with_id.decision.job = Some(JobId::parse("order-1"));
    check([
        (plain, "Created job …d4e5f6"),
        (with_id, "Created job `order-1`"),
        (with_job_id(keyless.clone(), "order-1"), "Created job …d4e5f6"),
        (keyless, "Created job …d4e5f6"),
        (zero, "Created job …d4e5f6. With a `ttl` of 0, the key stays free."),
        (taken_over, "Created job …d4e5f6: `replace` took this key from job …a1b2c3 (completed)."),
        (
            next_run,
            "Created job …d4e5f6: this is the next run of a repeating job, and it took this key from job …a1b2c3.",
        ),
        (beside_owner, "Created job …d4e5f6: this is the next run of a repeating job. Job …a1b2c3 kept this key."),
        (again, "Created again: the job with this ID completed 22ms ago. An ID is free once its job finishes."),
    ]);
}

#[test]
fn created_with_a_key_that_became_free() {
    let twin = |by| {
        let mut twin = freed_key_record(by, 1_000, None);
        twin.decision.code = DecisionCode::CreatedTwin;
        twin.decision.owner = Some(owner(Some(JobState::Waiting)));
        twin
    };
    check([
        (freed_key_record(FreedBy::Completed, 12_400, Some(41_000)), "Created job …d4e5f6"),
        (
            freed_key_record(FreedBy::ReleasedByClient, 754_000, Some(3_600_000)),
            "Created job …d4e5f6. The key was released by a client 12m 34s ago, 1h before the TTL would have expired.",
        ),
        (freed_key_record(FreedBy::TtlExpired, 1_000, Some(0)), "Created job …d4e5f6"),
        (twin(FreedBy::TtlExpired), "Created a second job because the key expired. Job …a1b2c3 was still waiting."),
        (twin(FreedBy::RuleRemoved), "Created a second job while job …a1b2c3 was still waiting. Both jobs could run."),
    ]);
}

#[test]
fn deduplicated() {
    use DecisionCode as Code;
    let waiting = Some(JobState::Waiting);
    let elsewhere = |home: &str, asked: &str| {
        let mut record = by_id(Code::ExistingElsewhere, JobState::Waiting, "order-1");
        record.decision.other_queue = Some(Arc::from(home));
        with_spec(record, |spec| spec.queue = Arc::from(asked))
    };
    check([
        (
            held_key_record(Code::ExistingKey, waiting, Some(3_565_000)),
            "Deduplicated: job …a1b2c3 (waiting) held this key, with 59m 25s left.",
        ),
        (
            held_key_record(Code::ExistingKey, Some(JobState::Active), None),
            "Deduplicated: job …a1b2c3 held this key, and had already started.",
        ),
        (
            by_id(Code::ExistingJobId, JobState::Active, "order-1"),
            "Deduplicated: the job with this ID had already started.",
        ),
        (
            held_key_record(Code::ExistingHash, waiting, None),
            "Deduplicated: job …a1b2c3 (waiting) had the same payload hash.",
        ),
        (
            held_key_record(Code::ExtendedNoTtl, waiting, None),
            "Deduplicated: job …a1b2c3 (waiting) held this key. `extend` had no effect without a `ttl`.",
        ),
        (
            elsewhere("orders", "mails"),
            "Deduplicated: this job ID was in use in `orders`. IDs are shared by all queues, so nothing was added to `mails`.",
        ),
        (
            elsewhere("notifications", "a-queue-with-a-very-long-name"),
            "Deduplicated: this job ID was in use in `notifications`. IDs are shared by all queues.",
        ),
    ]);
}

#[test]
fn extended_replaced_transferred_deferred_and_rejected() {
    use DecisionCode as Code;
    let (waiting, active) = (Some(JobState::Waiting), Some(JobState::Active));
    let mut tried = held_key_record(Code::Replaced, Some(JobState::Delayed), None);
    tried.decision.owner.as_mut().unwrap().attempts = 2;
    let mut refused = record(decision(Code::RejectedInvalid));
    refused.decision.rejection = Some("exactly `this`".to_owned());
    check([
        (
            held_key_record(Code::Extended, waiting, Some(12_000)),
            "Extended: job …a1b2c3 (waiting) kept this key. The remaining TTL was reset from 12s to 1m.",
        ),
        (
            held_key_record(Code::Extended, waiting, None),
            "Extended: job …a1b2c3 (waiting) kept this key. The key got a TTL of 1m.",
        ),
        (
            held_key_record(Code::Replaced, Some(JobState::Delayed), None),
            "Replaced job …a1b2c3 (delayed, never started) with job …d4e5f6, which has the new payload.",
        ),
        (tried, "Replaced job …a1b2c3 (delayed, 2 attempts) with job …d4e5f6, which has the new payload."),
        (
            held_key_record(Code::Moved, active, None),
            "Key transferred to job …d4e5f6 (waiting). Job …a1b2c3 was active and kept running.",
        ),
        (
            held_key_record(Code::NextHeld, active, None),
            "Deferred: job …a1b2c3 was active, so this add was saved to run after it.",
        ),
        (
            held_key_record(Code::NextUpdated, active, None),
            "Deferred: job …a1b2c3 was active. This add replaced an earlier deferred add.",
        ),
        (
            held_key_record(Code::RejectedExtend, active, None),
            "Rejected: the key's owner, job …a1b2c3, was already running. `extend` reset the TTL to 1m anyway.",
        ),
        (
            held_key_record(Code::RejectedDependents, waiting, None),
            "Rejected: job …a1b2c3 could not be replaced because unfinished jobs depended on it.",
        ),
        (refused, "Rejected: exactly ˋthisˋ"),
    ]);
}

#[test]
fn long_ids_and_names_leave_room_for_the_sentence() {
    use DecisionCode as Code;
    let mut returned = held_key_record(Code::ExistingKey, Some(JobState::Active), Some(600_000));
    returned.decision.owner.as_mut().unwrap().id = JobId::parse("order-2026-12-00010559");
    assert_eq!(
        short_sentence(&returned).text,
        "Deduplicated: job `…2-00010559` held this key, with 10m left, and had already started."
    );
    returned.decision.owner.as_mut().unwrap().id = JobId::parse("charge-ord_8884");
    assert!(short_sentence(&returned).text.starts_with("Deduplicated: job `charge-ord_8884` held"));

    let mut elsewhere =
        record(Decision { other_queue: Some("注文".repeat(40).into()), ..decision(Code::ExistingElsewhere) });
    elsewhere.add.spec = Arc::new(JobSpec::new("通知", "job"));
    assert!(short_sentence(&elsewhere).text.ends_with("…`. IDs are shared by all queues."));
    assert!(sentence(&elsewhere).chars().count() > short_sentence(&elsewhere).text.chars().count());
}
