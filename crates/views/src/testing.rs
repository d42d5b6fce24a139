//! Shared test fixtures: hand-built adds and decisions. All durations are in milliseconds.

use onceover_engine::api::effects::{AddFacts, AddRecord, Decision};
use onceover_engine::model::ids::{ConnId, EntryId, Generation, JobId, KeyText, Origin, QueueId};
use onceover_engine::model::job_spec::{Add, DedupRequest, JobSpec};
use onceover_engine::model::job_state::JobState;
use onceover_engine::model::key::{
    DecisionCode, FreedBy, KeyCounters, KeyEntry, KeyStats, ObservedKey, ObservedOwner, ObservedRelease, TtlWindow,
};
use onceover_engine::time::{Millis, Timestamp};
use std::sync::Arc;

/// The timestamp of every hand-built decision.
pub const NOW: Timestamp = Timestamp(1_700_000_000_000);

/// Returns the ID of the job that already holds the key. It ends in `a1b2c3`.
pub fn old_id() -> JobId {
    JobId::parse("0192f0c1-1111-7222-8333-444400a1b2c3")
}

/// Returns the ID of the job that the add creates. It ends in `d4e5f6`.
pub fn new_id() -> JobId {
    JobId::parse("0192f0c1-1111-7222-8333-444400d4e5f6")
}

/// Returns a job spec for queue `q` with the given deduplication TTL.
pub fn spec(ttl: Option<i64>) -> JobSpec {
    let dedup = DedupRequest { ttl: ttl.map(Millis), ..DedupRequest::default() };
    JobSpec { dedup, ..JobSpec::new("q", "job") }
}

/// Returns an add for queue `q` with key `k`.
pub fn keyed_add(ttl: Option<i64>) -> Add {
    Add { dedup_key: Some(Arc::from("k")), ..Add::new(spec(ttl)) }
}

/// Returns key `k`, held by [`old_id`], with `remaining` left of a 60s TTL, or without a TTL.
pub fn entry(remaining: Option<i64>) -> KeyEntry {
    KeyEntry {
        entry: EntryId(1),
        queue: QueueId(0),
        key: KeyText::from("k"),
        from_hash: false,
        owner: Generation(1),
        owner_id: old_id(),
        window: TtlWindow::new(
            remaining.map(|_| Millis(60_000)),
            remaining.map(|remaining| NOW.plus(Millis(remaining))),
        ),
        registered_at: Timestamp(NOW.0 - 10_000),
        stats: KeyCounters::new(KeyStats::default()),
    }
}

pub fn owner(state: Option<JobState>) -> ObservedOwner {
    ObservedOwner { generation: Generation(1), id: old_id(), state, attempts: 0, finished_at: None }
}

/// Describes a key that was freed `ago` before [`NOW`], with `unused` left of its TTL.
pub fn freed(by: FreedBy, ago: i64, unused: Option<i64>) -> ObservedRelease {
    let at = Timestamp(NOW.0 - ago);
    let would_expire_at = unused.map(|unused| at.plus(Millis(unused)));
    ObservedRelease { owner_id: old_id(), by, at, would_expire_at }
}

/// Returns a decision that creates [`new_id`] and finds no owner.
pub fn decision(code: DecisionCode) -> Decision {
    Decision {
        code,
        job: Some(new_id()),
        generation: Some(Generation(2)),
        owner: None,
        other_queue: None,
        freed: None,
        rejection: None,
        deferred_behind: None,
        facts: AddFacts::default(),
    }
}

/// Returns the record of an add with a 60s TTL whose key was free.
pub fn record(decision: Decision) -> AddRecord {
    AddRecord {
        at: NOW,
        origin: Origin::Client { conn: ConnId(1), request: 1 },
        add: keyed_add(Some(60_000)),
        bulk: None,
        replay_of: None,
        decision,
        key_before: None,
        key_after: None,
    }
}

/// Returns the record of an add made while [`old_id`] holds key `k`.
pub fn held_key_record(code: DecisionCode, state: Option<JobState>, remaining: Option<i64>) -> AddRecord {
    let record = record(Decision { owner: Some(owner(state)), ..decision(code) });
    AddRecord { key_before: Some(key_snapshot(remaining)), key_after: Some(key_snapshot(remaining)), ..record }
}

/// Returns the log's snapshot of [`entry`].
pub fn key_snapshot(remaining: Option<i64>) -> ObservedKey {
    ObservedKey::from(&entry(remaining))
}

pub fn with_spec(mut record: AddRecord, change: impl FnOnce(&mut JobSpec)) -> AddRecord {
    change(Arc::make_mut(&mut record.add.spec));
    record
}

/// Returns the record of an add that creates a job because its key was freed. See [`freed`].
pub fn freed_key_record(by: FreedBy, ago: i64, unused: Option<i64>) -> AddRecord {
    let freed = Some(Box::new(freed(by, ago, unused)));
    record(Decision { freed, ..decision(DecisionCode::CreatedFreed) })
}

pub fn with_job_id(mut record: AddRecord, id: &str) -> AddRecord {
    record.add.custom_id = Some(JobId::parse(id));
    record
}
