//! `growth JOBS...`: asks for lists when there are so many jobs, for `tests/budget/growth.py`, which counts instructions.
//!
//! A broker without threads and file is filled to each size. Then every question is asked twice, those of clients as commands
//! and those of the app at its HTTP server: once so that what is made on the way is there, and once inside `counted`, a name
//! for callgrind. Prints a line for each of these, the size and the question.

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
    let mut lists = Lists::new(Stepped::new()?);
    let mut have = 0;
    for size in std::env::args().skip(1) {
        let size: u64 = size.parse()?;
        lists.hold_groups(have / 10, size / 10)?;
        lists.fill(have, size)?;
        have = size;
        for (name, question) in questions(size, &lists.second_page()?) {
            lists.ask(&question)?;
            counted(&mut lists, &question)?;
            println!("{size}\t{name}");
        }
    }
    Ok(())
}

#[inline(never)]
fn counted(lists: &mut Lists, question: &Question) -> Result<()> {
    lists.ask(question).map(drop)
}

enum Question {
    /// A command with its fields.
    Client(&'static str, Value),
    /// A request of the window.
    Window(Value),
}

/// The depths are those of the size, so that the deepest page is requested at every size.
fn questions(jobs: u64, second_page: &Value) -> Vec<(&'static str, Question)> {
    let in_queue = jobs / QUEUES;
    let client = |name, cmd, fields: Value| (name, Question::Client(cmd, fields));
    let page = |fields: Value| with(json!({ "queue": "list-0", "limit": 10 }), fields);
    let window = |name, kind: &str, fields: Value| {
        (name, Question::Window(with(json!({ "type": kind, "filter": "", "limit": 10 }), fields)))
    };
    vec![
        client("GetJobCounts", "GetJobCounts", json!({ "queue": "list-0" })),
        client("GetJobs, first page", "GetJobs", page(json!({ "offset": 0 }))),
        client("GetJobs, the middle of all", "GetJobs", page(json!({ "offset": in_queue / 2 }))),
        client(
            "GetJobs, the last page, oldest first",
            "GetJobs",
            page(json!({ "offset": in_queue - 10, "asc": true })),
        ),
        client(
            "GetJobs, waiting and delayed, middle",
            "GetJobs",
            page(json!({ "offset": in_queue / 3, "state": ["waiting", "delayed"] })),
        ),
        client("GetCountsPerPriority", "GetCountsPerPriority", json!({ "queue": "list-0" })),
        client("PULL beside groups that are held back", "PULL", json!({ "queue": "groups", "group": one_a_minute() })),
        client(
            "ListDeduplicationKeys, a page in the middle",
            "ListDeduplicationKeys",
            json!({ "offset": jobs / 20, "limit": 10 }),
        ),
        window("window: jobs, first page", "jobs", json!({})),
        window("window: jobs, second page", "jobs", json!({ "after": second_page })),
        window("window: jobs, one state", "jobs", json!({ "state": "delayed" })),
        window("window: keys by attention", "keys", json!({})),
        window("window: keys by time left", "keys", json!({ "sort": "timeLeft" })),
        window("window: job ids", "keys", json!({ "chip": "jobIds" })),
        window("window: adds", "adds", json!({})),
        window("window: adds, one chip", "adds", json!({ "chip": "collapsed" })),
        ("window: overview", Question::Window(json!({ "type": "overview" }))),
        ("window: queues", Question::Window(json!({ "type": "queues" }))),
    ]
}

/// What a worker wants of groups that runs one job of each at a time and starts one a minute.
fn one_a_minute() -> Value {
    json!({ "concurrency": 1, "limit": { "max": 1, "duration": 60_000 } })
}

fn with(mut request: Value, fields: Value) -> Value {
    if let (Value::Object(request), Value::Object(fields)) = (&mut request, fields) {
        request.extend(fields);
    }
    request
}

struct Lists {
    broker: Stepped,
    inspector: Inspector,
}

impl Lists {
    fn new(broker: Stepped) -> Lists {
        let inspector = Inspector::new(broker.handle());
        Lists { broker, inspector }
    }

    /// The answer as JSON.
    fn ask(&mut self, question: &Question) -> Result<String> {
        match question {
            Question::Client(cmd, fields) => {
                let response = self.execute(cmd, fields)?;
                assert!(
                    *cmd != "PULL" || !serde_json::from_str::<Value>(&response)?["job"].is_null(),
                    "PULL returned no job"
                );
                Ok(response)
            }
            Question::Window(request) => {
                let answer = self.broker.wait(self.inspector.call(request.clone()))?;
                Ok(answer.map_err(|failure| format!("{request}: {failure:?}"))?.to_string())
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
                let reply = self.broker.wait(handle.act_for_client(command, |_| ()))?.0?;
                assert!(!matches!(reply, Reply::Rejected(_)), "{cmd}: {reply:?}");
                frame.clear();
                encode_reply(&mut frame, None, &reply, EncodeCtx::default());
                Ok(to_json(&frame[FRAME_HEADER_BYTES..]))
            }
            Request::Monitor(query) => {
                Ok(self.broker.wait(handle.view(move |core| monitor::answer(core, &query)))??.to_string())
            }
            _ => Err(format!("{cmd} does not read jobs").into()),
        }
    }

    fn second_page(&mut self) -> Result<Value> {
        let first = self.ask(&Question::Window(json!({ "type": "jobs", "filter": "", "limit": 10 })))?;
        Ok(serde_json::from_str::<Value>(&first)?["next"].take())
    }

    /// Jobs in four queues, every tenth of them with a key that is requested once more, others with a job id, a priority or a
    /// delay. The smallest size fills a page of everything.
    fn fill(&mut self, have: u64, want: u64) -> Result<()> {
        let data: Payload = Arc::from(&b"\x81\xa3pad\xa4text"[..]);
        for first in (have..want).step_by(BATCH as usize) {
            let queue = format!("list-{}", first / BATCH % QUEUES);
            let batch = (first..want.min(first + BATCH)).map(|number| add(&queue, number, &data));
            let mut adds: Vec<Add> = batch.collect();
            let repeated: Vec<Add> = adds.iter().filter(|add| add.dedup_key.is_some()).cloned().collect();
            adds.extend(repeated);
            self.act(Command::PushBulk { adds })?;
        }
        Ok(())
    }

    /// Groups from which nothing is taken: every third is paused, held for an hour, or has had its job of this minute. Two others
    /// have a job.
    fn hold_groups(&mut self, have: u64, want: u64) -> Result<()> {
        let names: Vec<String> = (have..want).map(|number| format!("held-{number}")).collect();
        let waiting = names.iter().chain(names.iter().skip(2).step_by(3));
        self.act(Command::PushBulk { adds: waiting.map(|group| of_group(group)).collect() })?;
        for (at, group) in names.iter().enumerate() {
            let about = match at % 3 {
                0 => GroupAction::Pause,
                1 => GroupAction::Hold(Millis(HOUR_MS)),
                _ => continue,
            };
            self.act(Command::Group(GroupCommand::Of { queue: "groups".into(), group: group.as_str().into(), about }))?;
        }
        let started = json!({ "queue": "groups", "count": 1_000, "group": one_a_minute() });
        for _ in (0..names.len() / 3).step_by(1_000) {
            let taken: Value = serde_json::from_str(&self.ask(&Question::Client("PULLB", started.clone()))?)?;
            let ids: Vec<&Value> = taken["jobs"].as_array().into_iter().flatten().map(|job| &job["id"]).collect();
            self.ask(&Question::Client("ACKB", json!({ "ids": ids })))?;
        }
        self.act(Command::PushBulk { adds: ["a", "b"].map(|free| of_group(&format!("{free}-{want}"))).into() })
    }

    fn act(&mut self, command: Command) -> Result<()> {
        let handle = self.broker.handle();
        let reply = self.broker.wait(handle.act(command))??;
        assert!(!matches!(reply, Reply::Rejected(_)), "{reply:?}");
        Ok(())
    }
}

fn of_group(group: &str) -> Add {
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
