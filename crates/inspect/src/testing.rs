//! Shared test fixtures: hand-built adds and keys, and an in-process broker. All durations are in milliseconds.

use crate::Inspector;
use onceover_broker::{Broker, BrokerConfig, DataLocation, TimeSource};
use onceover_engine::api::command::Command;
use onceover_engine::api::worker_command::Pull;
use onceover_engine::model::job_spec::{Add, DedupRequest, JobSpec};
use onceover_engine::time::{Millis, Timestamp};
use onceover_views::api::view::ApiError;
use serde_json::{Value, json};
use std::future::Future;
use std::sync::Arc;

/// The time on a test broker's clock.
pub const NOW: Timestamp = Timestamp(1_700_000_000_000);

/// Returns a job spec for queue `q` with the given deduplication TTL.
pub fn spec(ttl: Option<i64>) -> JobSpec {
    let dedup = DedupRequest { ttl: ttl.map(Millis), ..DedupRequest::default() };
    JobSpec { dedup, ..JobSpec::new("q", "job") }
}

/// Returns an add for queue `q` with key `k`.
pub fn keyed_add(ttl: Option<i64>) -> Add {
    Add { dedup_key: Some(Arc::from("k")), ..Add::new(spec(ttl)) }
}

/// A broker with a temporary data directory, and its inspector. The broker does not listen for clients until asked to.
///
/// No time passes for either: the broker's clock stays at [`NOW`], and requests run with tokio's clock paused.
pub struct TestBroker {
    pub broker: Option<Broker>,
    pub inspector: Inspector,
    pub folder: tempfile::TempDir,
    runtime: tokio::runtime::Runtime,
}

impl TestBroker {
    pub fn new() -> TestBroker {
        let folder = tempfile::tempdir().unwrap();
        let defaults = BrokerConfig::new(DataLocation::Folder(folder.path().to_owned()));
        let broker = Broker::open(BrokerConfig { port: 0, time: TimeSource::Fixed(NOW), ..defaults }).unwrap();
        let inspector = Inspector::new(crate::LocalServer::new(broker.handle()));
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
        self.block_on(self.broker.as_ref().unwrap().handle().execute(Command::Pull(pull))).unwrap();
    }

    /// Builds a request for an action on key `k`, with its current owner and generation.
    pub fn key_action(&self, action: &str) -> Value {
        let row = self.call(json!({ "type": "key", "queue": "q", "key": "k" }))["row"].clone();
        json!({ "type": action, "queue": "q", "key": "k", "ownerId": row["ownerId"], "generation": row["generation"] })
    }
}
