//! `growth JOBS...` runs list queries at each given job count, so that `tests/budget/growth.py` can count instructions.
//!
//! The program fills a single-threaded, in-memory broker to each size and runs every query twice: once to warm up
//! caches, and once inside `counted`, which callgrind measures by name. It prints the size and name of each query.

use bytes::BytesMut;
use onceover_broker::observe::monitor;
use onceover_broker::stepped::Stepped;
use onceover_engine::api::command::{Command, GroupAction, GroupCommand};
use onceover_engine::api::reply::Reply;
use onceover_engine::model::ids::JobId;
use onceover_engine::model::job_spec::{Add, DedupRequest, Group, JobSpec, Payload, RareOptions};
use onceover_engine::time::Millis;
use onceover_inspect::Inspector;
use onceover_wire::decode;
use onceover_wire::encode::{EncodeCtx, encode_reply};
use onceover_wire::frame::FRAME_HEADER_BYTES;
use onceover_wire::json::{to_json, write_json};
use onceover_wire::request::Request;
use serde_json::{Value, json};
use std::error::Error;
use std::sync::Arc;

type Result<T> = std::result::Result<T, Box<dyn Error>>;

const QUEUES: u64 = 4;
const BATCH: u64 = 250;
const HOUR_MS: i64 = 3_600_000;

fn main() -> Result<()> {
    let mut fixture = Fixture::new(Stepped::new()?);
    let mut current = 0;
    for size in std::env::args().skip(1) {
        let size: u64 = size.parse()?;
        fixture.add_blocked_groups(current / 10, size / 10)?;
        fixture.fill(current, size)?;
        current = size;
        for (name, query) in queries(size, &fixture.second_page()?) {
            fixture.run(&query)?;
            counted(&mut fixture, &query)?;
            println!("{size}\t{name}");
        }
    }
    Ok(())
}

#[inline(never)]
fn counted(fixture: &mut Fixture, query: &Query) -> Result<()> {
    fixture.run(query).map(drop)
}

enum Query {
    /// A protocol command and its fields.
    Client(&'static str, Value),
    /// An inspector request, as the UI sends it.
    Ui(Value),
}

/// Returns the named queries. Offsets scale with `jobs`, so that deep pages are requested at every size.
fn queries(jobs: u64, second_page: &Value) -> Vec<(&'static str, Query)> {
    let per_queue = jobs / QUEUES;
    let client = |name, cmd, fields: Value| (name, Query::Client(cmd, fields));
    let page = |fields: Value| merge(json!({ "queue": "list-0", "limit": 10 }), fields);
    let ui = |name, kind: &str, fields: Value| {
        (name, Query::Ui(merge(json!({ "type": kind, "filter": "", "limit": 10 }), fields)))
    };
    vec![
        client("GetJobCounts", "GetJobCounts", json!({ "queue": "list-0" })),
        client("GetJobs, first page", "GetJobs", page(json!({ "offset": 0 }))),
        client("GetJobs, the middle of all", "GetJobs", page(json!({ "offset": per_queue / 2 }))),
        client(
            "GetJobs, the last page, oldest first",
            "GetJobs",
            page(json!({ "offset": per_queue - 10, "asc": true })),
        ),
        client(
            "GetJobs, waiting and delayed, middle",
            "GetJobs",
            page(json!({ "offset": per_queue / 3, "state": ["waiting", "delayed"] })),
        ),
        client("GetCountsPerPriority", "GetCountsPerPriority", json!({ "queue": "list-0" })),
        client(
            "PULL beside groups that are held back",
            "PULL",
            json!({ "queue": "groups", "group": one_per_minute() }),
        ),
        client(
            "ListDeduplicationKeys, a page in the middle",
            "ListDeduplicationKeys",
            json!({ "offset": jobs / 20, "limit": 10 }),
        ),
        ui("window: jobs, first page", "jobs", json!({})),
        ui("window: jobs, second page", "jobs", json!({ "after": second_page })),
        ui("window: jobs, one state", "jobs", json!({ "state": "delayed" })),
        ui("window: keys by attention", "keys", json!({})),
        ui("window: keys by time left", "keys", json!({ "sort": "timeLeft" })),
        ui("window: job ids", "keys", json!({ "chip": "jobIds" })),
        ui("window: adds", "adds", json!({})),
        ui("window: adds, one chip", "adds", json!({ "chip": "collapsed" })),
        ("window: overview", Query::Ui(json!({ "type": "overview" }))),
        ("window: queues", Query::Ui(json!({ "type": "queues" }))),
    ]
}

/// Returns group options for a pull: one job per group at a time, and one start per minute.
fn one_per_minute() -> Value {
    json!({ "concurrency": 1, "limit": { "max": 1, "duration": 60_000 } })
}

fn merge(mut request: Value, fields: Value) -> Value {
    if let (Value::Object(request), Value::Object(fields)) = (&mut request, fields) {
        request.extend(fields);
    }
    request
}

struct Fixture {
    broker: Stepped,
    inspector: Inspector,
}

impl Fixture {
    fn new(broker: Stepped) -> Fixture {
        let inspector = Inspector::new(onceover_inspect::LocalServer::new(broker.handle()));
        Fixture { broker, inspector }
    }

    /// Runs a query and returns the response as JSON.
    fn run(&mut self, query: &Query) -> Result<String> {
        match query {
            Query::Client(cmd, fields) => {
                let response = self.execute(cmd, fields)?;
                assert!(
                    *cmd != "PULL" || !serde_json::from_str::<Value>(&response)?["job"].is_null(),
                    "PULL returned no job"
                );
                Ok(response)
            }
            Query::Ui(request) => {
                let response = self.broker.wait(self.inspector.call(request.clone()))?;
                Ok(response.map_err(|error| format!("{request}: {error:?}"))?.to_string())
            }
        }
    }

    /// Runs a client's command and returns the response as JSON.
    fn execute(&mut self, cmd: &str, fields: &Value) -> Result<String> {
        let (mut command, mut frame) = (fields.clone(), BytesMut::new());
        command["cmd"] = json!(cmd);
        write_json(&mut frame, &command);
        let handle = self.broker.handle();
        match decode(&frame).result.map_err(|error| error.text)? {
            Request::Engine(command) => {
                let reply = self.broker.wait(handle.execute_http(command, |_| ()))?.0?;
                assert!(!matches!(reply, Reply::Rejected(_)), "{cmd}: {reply:?}");
                frame.clear();
                encode_reply(&mut frame, None, &reply, EncodeCtx::default());
                Ok(to_json(&frame[FRAME_HEADER_BYTES..]))
            }
            Request::Monitor(request) => {
                Ok(self.broker.wait(handle.view(move |core| monitor::response(core, &request)))??.to_string())
            }
            _ => Err(format!("{cmd} does not read jobs").into()),
        }
    }

    fn second_page(&mut self) -> Result<Value> {
        let first = self.run(&Query::Ui(json!({ "type": "jobs", "filter": "", "limit": 10 })))?;
        Ok(serde_json::from_str::<Value>(&first)?["next"].take())
    }

    /// Adds jobs to four queues until there are `target`. Every tenth job has a key and is added twice; others have a
    /// custom ID, a priority or a delay. Even the smallest size fills a page of every list.
    fn fill(&mut self, current: u64, target: u64) -> Result<()> {
        let data: Payload = Arc::from(&b"\x81\xa3pad\xa4text"[..]);
        for first in (current..target).step_by(BATCH as usize) {
            let queue = format!("list-{}", first / BATCH % QUEUES);
            let batch = (first..target.min(first + BATCH)).map(|number| add(&queue, number, &data));
            let mut adds: Vec<Add> = batch.collect();
            let duplicates: Vec<Add> = adds.iter().filter(|add| add.dedup_key.is_some()).cloned().collect();
            adds.extend(duplicates);
            self.act(Command::PushBulk { adds })?;
        }
        Ok(())
    }

    /// Adds groups whose jobs cannot be pulled: a third each are paused, held for an hour, or rate limited. Also adds
    /// two groups with an available job.
    fn add_blocked_groups(&mut self, current: u64, target: u64) -> Result<()> {
        let names: Vec<String> = (current..target).map(|number| format!("held-{number}")).collect();
        let waiting = names.iter().chain(names.iter().skip(2).step_by(3));
        self.act(Command::PushBulk { adds: waiting.map(|group| group_add(group)).collect() })?;
        for (index, group) in names.iter().enumerate() {
            let action = match index % 3 {
                0 => GroupAction::Pause,
                1 => GroupAction::RateLimitFor(Millis(HOUR_MS)),
                _ => continue,
            };
            self.act(Command::Group(GroupCommand::Single {
                queue: "groups".into(),
                group: group.as_str().into(),
                action,
            }))?;
        }
        let pull = json!({ "queue": "groups", "count": 1_000, "group": one_per_minute() });
        for _ in (0..names.len() / 3).step_by(1_000) {
            let pulled: Value = serde_json::from_str(&self.run(&Query::Client("PULLB", pull.clone()))?)?;
            let ids: Vec<&Value> = pulled["jobs"].as_array().into_iter().flatten().map(|job| &job["id"]).collect();
            self.run(&Query::Client("ACKB", json!({ "ids": ids })))?;
        }
        self.act(Command::PushBulk { adds: ["a", "b"].map(|name| group_add(&format!("{name}-{target}"))).into() })
    }

    fn act(&mut self, command: Command) -> Result<()> {
        let handle = self.broker.handle();
        let reply = self.broker.wait(handle.execute(command))??;
        assert!(!matches!(reply, Reply::Rejected(_)), "{reply:?}");
        Ok(())
    }
}

fn group_add(group: &str) -> Add {
    let group = Some(Group { id: group.into(), max_size: None });
    let rare = Some(Box::new(RareOptions { group, ..RareOptions::default() }));
    Add::new(JobSpec { rare, ..JobSpec::new("groups", "task") })
}

fn add(queue: &str, number: u64, data: &Payload) -> Add {
    let later = |number: u64| Millis(HOUR_MS + number as i64);
    let mut job = JobSpec::new(queue, "task");
    if number.is_multiple_of(10) {
        job.dedup = DedupRequest { ttl: Some(later(number)), ..DedupRequest::default() };
    }
    if number % 5 == 2 {
        job.priority = (number % 7) as i32;
    }
    if number % 7 == 3 {
        job.delay = later(number);
    }
    Add {
        custom_id: (number % 5 == 1).then(|| JobId::parse(&format!("order-{number}"))),
        dedup_key: (number.is_multiple_of(10)).then(|| format!("key-{number}").into()),
        data: Some(Arc::clone(data)),
        ..Add::new(job)
    }
}
