//! A test broker without sockets, files or a real clock. JSON requests pass through the decoder, the engine and the encoder, and time
//! advances only when a test says so.

use bytes::BytesMut;
use onceover_engine::api::effects::{Effects, Output};
use onceover_engine::model::ids::{ConnId, Origin};
use onceover_engine::model::rows::{Change, DependencyRow, GroupRow, JobRow, KeyRow, Snapshot};
use onceover_engine::time::{Millis, Timestamp};
use onceover_engine::{Engine, EngineConfig};
use onceover_wire::decode;
use onceover_wire::encode::{EncodeCtx, encode_error, encode_event, encode_reply};
use onceover_wire::frame::{FrameDecoder, NextFrame};
use onceover_wire::msgpack::{Raw, Value, write as pack_as};
use onceover_wire::request::Request;
use serde_json::{Value as Json, json};
use std::sync::Arc;

/// The start time of every test, in Unix milliseconds.
pub const START: i64 = 1_700_000_000_000;

/// A test broker and its recorded output.
pub struct TestBroker {
    pub engine: Engine,
    now: i64,
    conn: u64,
    /// Responses to parked requests, each with its connection number.
    pub parked_responses: Vec<(u64, Json)>,
    /// Events since they were last taken, in order. The string `"reply"` marks the position of a response.
    events: Vec<Json>,
    config: EngineConfig,
    /// The rows that the last start loaded.
    rows: Snapshot,
    /// Whether the engine's invariants are checked after every step, and its events are recorded.
    checked: bool,
}

impl TestBroker {
    pub fn new() -> TestBroker {
        TestBroker::with(EngineConfig::default())
    }

    pub fn with(config: EngineConfig) -> TestBroker {
        let engine = Engine::new(config.clone(), 7);
        let (parked_responses, events, rows) = (Vec::new(), Vec::new(), Snapshot::default());
        let mut broker =
            TestBroker { engine, now: START, conn: 1, parked_responses, events, config, rows, checked: true };
        broker.at(0);
        broker
    }

    /// Sends subsequent requests over this connection.
    pub fn conn(&mut self, conn: u64) -> &mut TestBroker {
        self.conn = conn;
        self
    }

    /// Sets the clock to `millis` after the start.
    pub fn at(&mut self, millis: i64) -> &mut TestBroker {
        self.now = START + millis;
        let mut effects = Effects::default();
        self.engine.tick(Timestamp(self.now), &mut effects);
        self.take(effects, None);
        self
    }

    /// Advances the clock as the core does, stopping at every deadline on the way.
    pub fn advance_to(&mut self, millis: i64) -> &mut TestBroker {
        while let Some(next) = self.engine.next_deadline().filter(|next| next.0 <= START + millis) {
            self.at(next.0 - START);
        }
        self.at(millis)
    }

    /// Sends a request that must get an immediate response.
    pub fn send(&mut self, request: &Json) -> Json {
        let payload = pack(request);
        self.send_bytes(&payload).unwrap_or_else(|| panic!("{request} was parked"))
    }

    /// Sends an encoded request. Returns `None` if it is parked.
    pub fn send_bytes(&mut self, payload: &[u8]) -> Option<Json> {
        let decoded = decode(payload);
        let req_id = decoded.req_id;
        match decoded.result {
            Ok(Request::Engine(command)) => {
                let mut effects = Effects::default();
                self.engine.tick(Timestamp(self.now), &mut effects);
                self.take(std::mem::take(&mut effects), None);
                let origin = Origin::Client { conn: ConnId(self.conn), request: 1 };
                self.engine.handle(Timestamp(self.now), origin, command, &mut effects);
                self.take(effects, Some(1))
            }
            Ok(other) => panic!("{other:?} is no request to the engine"),
            Err(error) => {
                let mut out = BytesMut::new();
                encode_error(&mut out, req_id.as_ref(), &error.to_string());
                Some(unframe(&out))
            }
        }
    }

    /// Sends a request that must be parked. Its response appears in `parked_responses` under `conn`.
    pub fn park(&mut self, conn: u64, request: &Json) -> &mut TestBroker {
        let was = std::mem::replace(&mut self.conn, conn);
        let response = self.send_bytes(&pack(request));
        assert_eq!(response, None, "{request} was answered at once");
        self.conn = was;
        self
    }

    /// Sends a request that must fail, and returns the error message.
    pub fn error(&mut self, request: &Json) -> String {
        let response = self.send(request);
        assert_eq!(response["ok"], false, "{request} was accepted: {response}");
        response["error"].as_str().expect("a refusal has a text").to_owned()
    }

    /// Sends a request that must succeed.
    pub fn ok(&mut self, request: &Json) -> Json {
        let response = self.send(request);
        assert_eq!(response["ok"], true, "{request}: {response}");
        response
    }

    /// Returns a job's result. The broker sends a missing result as `undefined`.
    pub fn result(&mut self, id: &str) -> Option<Json> {
        let response = self.ok(&json!({"cmd": "GetResult", "id": id}));
        assert_eq!(response["id"], id);
        response.get("result").filter(|result| **result != json!({"$undefined": true})).cloned()
    }

    /// Sends a request that must succeed. Skips the invariant check and discards the events, which are slow with many jobs.
    pub fn fast(&mut self, request: &Json) -> Json {
        self.checked = false;
        let response = self.ok(request);
        self.checked = true;
        response
    }

    /// Adds a job to queue `q` with extra fields, and returns its ID.
    pub fn push(&mut self, fields: Json) -> String {
        let response = self.ok(&merged(json!({"cmd": "PUSH", "queue": "q"}), fields));
        text(&response["id"])
    }

    /// Pulls from queue `q` with extra fields. Returns the job's ID and token, which are both empty if there is no job.
    pub fn pull(&mut self, fields: Json) -> (String, String) {
        let response = self.ok(&merged(json!({"cmd": "PULL", "queue": "q"}), fields));
        (text(&response["job"]["id"]), text(&response["token"]))
    }

    /// Pulls a job with a lock of `ttl` milliseconds.
    pub fn lock(&mut self, ttl: i64) -> (String, String) {
        self.pull(json!({"owner": "w", "lockTtl": ttl}))
    }

    pub fn job(&mut self, id: &str) -> Json {
        self.ok(&json!({"cmd": "GetJob", "id": id}))["job"].clone()
    }

    pub fn state(&mut self, id: &str) -> String {
        text(&self.ok(&json!({"cmd": "GetState", "id": id}))["state"])
    }

    pub fn counts(&mut self) -> Json {
        self.ok(&json!({"cmd": "GetJobCounts", "queue": "q"}))["counts"].clone()
    }

    pub fn drop_conn(&mut self, conn: u64) -> &mut TestBroker {
        let mut effects = Effects::default();
        self.engine.disconnect(Timestamp(self.now), ConnId(conn), &mut effects);
        self.take(effects, None);
        self
    }

    /// Simulates a crash, and a restart after `down` milliseconds.
    pub fn restart(&mut self, down: i64) -> &mut TestBroker {
        self.now += down;
        let mut effects = Effects::default();
        write(&mut self.rows, &self.engine);
        let rows = self.rows.clone();
        let engine = Engine::restore(self.config.clone(), 8, rows, Timestamp(self.now), &mut effects);
        self.engine = engine.expect("what an engine wrote can be read");
        self.take(effects, None);
        self.at(self.now - START)
    }

    /// Corrects a clock that has been ahead by `by` ms since it showed `since`.
    pub fn correct_clock(&mut self, since: i64, by: i64) -> &mut TestBroker {
        self.now -= by;
        self.engine.correct_clock(Timestamp(self.now), Timestamp(since), Millis(by));
        self.at(self.now - START)
    }

    /// Takes the recorded events, as sent but without `timestamp` and `queue`.
    pub fn events(&mut self) -> Vec<Json> {
        std::mem::take(&mut self.events).into_iter().filter(|event| event != "reply").collect()
    }

    /// Takes the recorded events and returns their types, with `reply` at the position of each response.
    pub fn order(&mut self) -> String {
        let word = |event: &Json| event["eventType"].as_str().or(event.as_str()).unwrap_or_default().to_owned();
        std::mem::take(&mut self.events).iter().map(word).collect::<Vec<_>>().join(" ")
    }

    fn take(&mut self, effects: Effects, request_id: Option<u64>) -> Option<Json> {
        if self.checked {
            self.engine.check(Timestamp(self.now));
        }
        let mut response = None;
        for output in effects.outputs {
            let mut out = BytesMut::new();
            match output {
                Output::Reply { to, reply } => {
                    encode_reply(&mut out, None, &reply, EncodeCtx::default());
                    let Origin::Client { conn, .. } = to else { panic!("an answer to a client") };
                    if request_id.is_some() && response.is_none() && conn == ConnId(self.conn) {
                        response = Some(unframe(&out));
                        self.events.push(json!("reply"));
                    } else {
                        self.parked_responses.push((conn.0, unframe(&out)));
                    }
                }
                Output::Event(_) if !self.checked => {}
                Output::Event(event) => {
                    encode_event(&mut out, &event);
                    let mut frame = unframe(&out);
                    assert_eq!(frame["type"], "event");
                    let body = frame["event"].as_object_mut().expect("an event has a body");
                    assert_eq!(body.remove("timestamp"), Some(json!(self.now as f64)));
                    assert!(body.remove("queue").is_some_and(|queue| queue.is_string()));
                    self.events.push(frame["event"].take());
                }
                Output::RuleChanged(_) => {}
            }
        }
        response
    }
}

/// Applies the engine's changes to the `rows` that it was restored from.
fn write(rows: &mut Snapshot, engine: &Engine) {
    let none: Result<(), ()> = engine.for_each_change(&mut |change| {
        match change {
            Change::PutJob { job, queue, .. } => {
                rows.jobs.retain(|row| row.job.generation != job.generation);
                rows.jobs.push(JobRow { job: job.as_stored(), queue: Arc::from(queue) });
            }
            Change::DeleteJob { generation, keep_result: _ } => {
                rows.jobs.retain(|row| row.job.generation != generation)
            }
            Change::PutKey { entry, queue, .. } => {
                rows.keys.retain(|row| row.entry.entry != entry.entry);
                rows.keys.push(KeyRow { entry: entry.clone(), queue: Arc::from(queue) });
            }
            // The job's row, which is stored whole here, already has this change.
            Change::SetCreatedAt { .. } => {}
            Change::DropDeliveredKey(_) | Change::PutDelivered { .. } | Change::DeleteDelivered(_) => {}
            Change::DeleteKey(entry) => rows.keys.retain(|row| row.entry.entry != entry),
            Change::PutQueue { name, settings } => {
                rows.queues.retain(|(other, _)| **other != *name);
                rows.queues.push((Arc::from(name), settings.clone()));
            }
            Change::DeleteQueue(name) => rows.queues.retain(|(other, _)| **other != *name),
            Change::PutGroup { queue, group, settings } => {
                rows.groups.retain(|row| (&*row.queue, &*row.group) != (queue, group));
                rows.groups.push(GroupRow { queue: Arc::from(queue), group: Arc::from(group), settings });
            }
            Change::DeleteGroup { queue, group } => {
                rows.groups.retain(|row| (&*row.queue, &*row.group) != (queue, group));
            }
            Change::PutWebhook(webhook) => rows.webhooks.push(webhook.clone()),
            Change::DeleteWebhook(_) | Change::ImportLog(_) => {}
            Change::Reserve(number) => rows.reserved = number,
            Change::PutCompletedId { n, id } => rows.completed_ids.push((n, Arc::from(id))),
            Change::DeleteCompletedId(n) => rows.completed_ids.retain(|(other, _)| *other != n),
            Change::PutSchedule { schedule, .. } => {
                rows.schedules.retain(|row| row.id != schedule.id);
                rows.schedules.push(schedule.clone());
            }
            Change::DeleteSchedule(id) => rows.schedules.retain(|row| row.id != id),
            Change::PutDependency { job, dependency, record } => {
                let row = DependencyRow { job, dependency: Arc::from(dependency), record: record.clone() };
                rows.dependencies.retain(|other| other.record.number != row.record.number);
                rows.dependencies.push(row);
            }
            Change::DeleteDependency(number) => rows.dependencies.retain(|row| row.record.number != number),
            // Results are not kept here.
            Change::PutResult { .. } | Change::DeleteResult(_) => {}
        }
        Ok(())
    });
    none.expect("collecting cannot fail");
    rows.jobs.sort_by_key(|row| row.job.generation);
}

/// Returns a JSON string, or an empty string for a null or missing value.
pub fn text(value: &Json) -> String {
    value.as_str().unwrap_or_default().to_owned()
}

/// Merges the fields of two objects.
pub fn merged(mut base: Json, more: Json) -> Json {
    let members = base.as_object_mut().expect("an object");
    members.extend(more.as_object().expect("an object").clone());
    base
}

/// Encodes JSON as MessagePack. `{"$undefined": true}` becomes extension type 0, and `{"$nan": true}` becomes NaN.
pub fn pack(json: &Json) -> Vec<u8> {
    let mut out = BytesMut::new();
    pack_into(&mut out, json);
    out.to_vec()
}

fn pack_into(out: &mut BytesMut, json: &Json) {
    match json {
        Json::Null => pack_as::nil(out),
        Json::Bool(value) => pack_as::bool(out, *value),
        Json::Number(number) => match number.as_i64() {
            Some(value) => pack_as::int(out, value),
            None => pack_as::float(out, number.as_f64().expect("a number")),
        },
        Json::String(text) => pack_as::str(out, text),
        Json::Array(items) => {
            pack_as::array(out, items.len());
            items.iter().for_each(|item| pack_into(out, item));
        }
        Json::Object(members) if members.contains_key("$nan") => pack_as::float(out, f64::NAN),
        Json::Object(members) if members.contains_key("$undefined") => out.extend_from_slice(&[0xd4, 0, 0]),
        Json::Object(members) => {
            pack_as::map(out, members.len());
            for (name, value) in members {
                pack_as::str(out, name);
                pack_into(out, value);
            }
        }
    }
}

/// Decodes the only frame in `bytes` to JSON, keeping integers and floats distinct.
fn unframe(bytes: &[u8]) -> Json {
    let mut decoder = FrameDecoder::new();
    decoder.feed(bytes);
    let NextFrame::Payload(payload) = decoder.next_frame() else { panic!("a whole frame") };
    unpack(Raw::parse(payload).expect("one value"))
}

fn unpack(raw: Raw<'_>) -> Json {
    let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
    match raw.value() {
        Value::Absent => json!({"$undefined": true}),
        Value::Nil => Json::Null,
        Value::Bool(value) => Json::Bool(value),
        Value::Int(value) => json!(i64::try_from(value).expect("a small integer")),
        Value::Float(value) => json!(value),
        Value::Str(bytes) => Json::String(text(bytes)),
        Value::Bin(bytes) => Json::String(format!("bin:{}", text(bytes))),
        Value::Ext(kind, bytes) => Json::String(format!("ext{kind}:{}", text(bytes))),
        Value::Array(array) => array.iter().map(unpack).collect(),
        Value::Map(map) => Json::Object(map.iter().map(|(key, value)| (text(&key), unpack(value))).collect()),
    }
}
