//! Shared test fixtures: hand-built adds and decisions, and an in-process broker. All durations are in milliseconds.

use crate::Inspector;
use crate::api::view::ApiError;
use onceover_broker::{Broker, BrokerConfig, DataPlace, TimeSource};
use onceover_engine::api::command::Command;
use onceover_engine::api::effects::{AddRecord, Decision, Facts};
use onceover_engine::api::worker_command::Pull;
use onceover_engine::model::ids::{ConnId, EntryId, Generation, JobId, KeyText, Origin, QueueId};
use onceover_engine::model::job_spec::{Add, DedupRequest, JobSpec};
use onceover_engine::model::job_state::JobState;
use onceover_engine::model::key::{
    DecisionCode, FreedBy, FreedSeen, KeyCounters, KeyEntry, KeySeen, KeyStats, OwnerSeen, TtlWindow,
};
use onceover_engine::time::{Millis, Timestamp};
use serde_json::{Value, json};
use std::future::Future;
use std::path::PathBuf;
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

pub fn owner(state: Option<JobState>) -> OwnerSeen {
    OwnerSeen { key: Generation(1), id: old_id(), state, attempts: 0, ended_at: None }
}

/// Describes a key that was freed `ago` before [`NOW`], with `unused` left of its TTL.
pub fn freed(by: FreedBy, ago: i64, unused: Option<i64>) -> FreedSeen {
    let at = Timestamp(NOW.0 - ago);
    let would_end_at = unused.map(|unused| at.plus(Millis(unused)));
    FreedSeen { owner_id: old_id(), by, at, would_end_at }
}

/// Returns a decision that creates [`new_id`] and finds no owner.
pub fn decision(code: DecisionCode) -> Decision {
    Decision {
        code,
        job: Some(new_id()),
        job_key: Some(Generation(2)),
        owner: None,
        elsewhere: None,
        freed: None,
        refusal: None,
        facts: Facts::default(),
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
pub fn key_snapshot(remaining: Option<i64>) -> KeySeen {
    KeySeen::from(&entry(remaining))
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

/// A deterministic pseudorandom number generator (SplitMix64).
pub struct Rng(pub u64);

impl Rng {
    fn next(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mixed = (self.0 ^ (self.0 >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        let mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        mixed ^ (mixed >> 31)
    }

    pub fn flip(&mut self) -> bool {
        self.next().is_multiple_of(2)
    }

    pub fn below(&mut self, end: u64) -> u64 {
        self.next() % end
    }
}

/// A broker with a temporary data directory, and its inspector. The broker does not listen for clients until asked to.
///
/// No time passes for either: the broker's clock stays at [`NOW`], and requests run with tokio's clock paused.
pub struct TestBroker {
    pub broker: Option<Broker>,
    pub inspector: Inspector,
    pub folder: PathBuf,
    runtime: tokio::runtime::Runtime,
}

impl TestBroker {
    pub fn new() -> TestBroker {
        let folder = onceover_broker::temporary_folder();
        let defaults = BrokerConfig::new(DataPlace::Folder(folder.clone()));
        let broker = Broker::open(BrokerConfig { port: 0, time: TimeSource::Fixed(NOW), ..defaults }).unwrap();
        let inspector = Inspector::new(broker.handle());
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().start_paused(true).build().unwrap();
        TestBroker { broker: Some(broker), inspector, folder, runtime }
    }

    pub fn block_on<T>(&self, future: impl Future<Output = T>) -> T {
        self.runtime.block_on(future)
    }

    pub fn call(&self, request: Value) -> Value {
        self.block_on(self.inspector.call(request)).unwrap()
    }

    pub fn call_err(&self, request: Value) -> ApiError {
        self.block_on(self.inspector.call(request)).unwrap_err()
    }

    pub fn add(&self, overrides: Value) -> Value {
        let mut request = json!({ "type": "sendAdd", "queue": "q", "dedupId": "k", "ttlMs": 60_000, "dataText": "1" });
        request.as_object_mut().unwrap().extend(overrides.as_object().unwrap().clone());
        self.call(request)
    }

    /// Pulls one job from `q` as `worker-1`.
    pub fn pull(&self) {
        let pull = Pull {
            queue: Arc::from("q"),
            count: 1,
            bulk: false,
            timeout: Millis(0),
            owner: Some(Arc::from("worker-1")),
            lock_ttl: Millis(30_000),
            detach: false,
            group: None,
        };
        self.block_on(self.broker.as_ref().unwrap().handle().act(Command::Pull(pull))).unwrap();
    }

    /// Builds a request for an action on key `k`, with its current owner and generation.
    pub fn key_action(&self, action: &str) -> Value {
        let row = self.call(json!({ "type": "key", "queue": "q", "key": "k" }))["row"].clone();
        json!({ "type": action, "queue": "q", "key": "k", "ownerId": row["ownerId"], "generation": row["generation"] })
    }
}

impl Drop for TestBroker {
    fn drop(&mut self) {
        self.broker.take();
        let _ = std::fs::remove_dir_all(&self.folder);
    }
}
