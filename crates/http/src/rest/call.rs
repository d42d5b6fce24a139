//! A command that comes over HTTP: its fields are put into the frame that a client would send and decoded by the same
//! rules, so no rule about a command is written twice. The answer is the client's as JSON, without a request number.

use crate::rest::remarks;
use bytes::BytesMut;
use onceover_broker::observe::monitor;
use onceover_broker::{BrokerDown, BrokerHandle};
use onceover_engine::api::command::Command;
use onceover_engine::api::effects::AddRecord;
use onceover_inspect::compose::unknown_fields::as_map;
use onceover_inspect::text::decision::sentence;
use onceover_wire::decode;
use onceover_wire::encode::{EncodeCtx, encode_error, encode_hello, encode_pong, encode_reply};
use onceover_wire::frame::{FRAME_HEADER_BYTES, write_frame};
use onceover_wire::json::{from_json, to_json, write_json};
use onceover_wire::msgpack::write::{self, MapWriter};
use onceover_wire::msgpack::{Array, Map, Raw, Value};
use onceover_wire::request::Request;
use serde_json::Value as Json;

/// The field that wraps a WebSocket command's `reqId` together with the remarks for its response. The broker echoes `reqId`, so
/// they reach the right response whatever the order of responses.
const REMARKS: &str = "\0remarks";

/// A body: one JSON value, or nothing. Only an object has members.
#[derive(Clone, Debug, Default)]
pub struct Body(Vec<u8>);

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Answer {
    /// Whether it was carried out.
    pub ok: bool,
    /// The whole answer.
    pub json: String,
}

impl Body {
    /// Parses the fields of a command.
    ///
    /// # Errors
    /// The text is neither empty nor a JSON object.
    pub fn parse(text: &[u8]) -> Result<Body, String> {
        let body = Body::parse_any(text)?;
        if body.is_empty() || body.members().is_some() {
            Ok(body)
        } else {
            Err("The body must be a JSON object".to_owned())
        }
    }

    /// Parses a body that is a payload.
    ///
    /// # Errors
    /// The text is neither empty nor one JSON value.
    pub fn parse_any(text: &[u8]) -> Result<Body, String> {
        // Some editors put a byte order mark in front of what they save.
        let text = text.strip_prefix(b"\xef\xbb\xbf").unwrap_or(text);
        if text.iter().all(u8::is_ascii_whitespace) {
            return Ok(Body::default());
        }
        if matches!(text, [0xff, 0xfe, ..] | [0xfe, 0xff, ..] | [0, _, ..] | [_, 0, ..]) {
            return Err("The body is UTF-16. Send JSON as UTF-8".to_owned());
        }
        from_json(text).map(|value| Body(value.into())).map_err(|cause| format!("Invalid JSON body: {cause}"))
    }

    fn members(&self) -> Option<Map<'_>> {
        as_map(Raw::parse(&self.0).ok()?)
    }

    /// Returns whether nothing but white space was sent. `{}` is not empty.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Whether there is such a member.
    #[must_use]
    pub fn has(&self, name: &str) -> bool {
        self.members().is_some_and(|map| map.get(name).is_some())
    }

    /// Returns whether the body of an add is a payload that was not wrapped in `data`.
    #[must_use]
    pub fn is_bare_payload(&self) -> bool {
        self.members().map_or(!self.is_empty(), remarks::is_bare_payload)
    }

    /// Returns the position of the first such add in a batch.
    #[must_use]
    pub fn bare_payload_in_batch(&self) -> Option<usize> {
        remarks::jobs(self.members()?).find(|(_, add)| remarks::is_bare_payload(*add)).map(|(at, _)| at)
    }

    fn jobs(&self) -> Option<Array<'_>> {
        match self.members()?.get("jobs")?.value() {
            Value::Array(jobs) => Some(jobs),
            _ => None,
        }
    }

    /// A number, such as a time to wait.
    #[must_use]
    pub fn number(&self, name: &str) -> Option<f64> {
        self.members()?.get(name)?.value().number()
    }
}

/// A command with its fields. Of fields that are set twice the last one counts.
#[derive(Clone, Debug)]
pub struct Call {
    fields: Vec<(String, Vec<u8>)>,
}

impl Call {
    /// The command of that name.
    #[must_use]
    pub fn new(cmd: &str) -> Call {
        Call { fields: Vec::new() }.text("cmd", cmd)
    }

    /// Sets a field.
    #[must_use]
    pub fn text(self, name: &str, value: &str) -> Call {
        self.with(name, |out| write::str(out, value))
    }

    /// Sets a field.
    #[must_use]
    pub fn json(self, name: &str, value: &Json) -> Call {
        self.with(name, |out| write_json(out, value))
    }

    /// Takes these members of a body, as they are.
    #[must_use]
    pub fn take(mut self, body: &Body, names: &[&str]) -> Call {
        for name in names {
            self = self.take_as(body, name, name);
        }
        self
    }

    /// Takes a member under another name.
    #[must_use]
    pub fn take_as(mut self, body: &Body, name: &str, field: &str) -> Call {
        if let Some(value) = body.members().and_then(|map| map.get(name)) {
            self.fields.push((field.to_owned(), value.bytes().to_vec()));
        }
        self
    }

    /// Takes all members but those that name the command and its request.
    #[must_use]
    pub fn take_all(mut self, body: &Body) -> Call {
        for (name, value) in body.members().into_iter().flat_map(Map::iter) {
            let name = String::from_utf8_lossy(&name);
            if !matches!(&*name, "cmd" | "reqId") {
                self.fields.push((name.into_owned(), value.bytes().to_vec()));
            }
        }
        self
    }

    /// Renames a field.
    #[must_use]
    pub fn rename(mut self, name: &str, field: &str) -> Call {
        self.fields.iter_mut().filter(|(known, _)| known == name).for_each(|(known, _)| field.clone_into(known));
        self
    }

    /// Takes all members of a batch. In its adds `name` becomes `field`, except in those that have a `field` already.
    #[must_use]
    pub fn take_adds(mut self, body: &Body, name: &str, field: &str) -> Call {
        self = self.take_all(body);
        let renames = |add: Map<'_>| add.get(name).is_some() && add.get(field).is_none();
        let is_renamed = |add: Raw<'_>| matches!(add.value(), Value::Map(add) if renames(add));
        let Some(jobs) = body.jobs().filter(|jobs| jobs.iter().any(is_renamed)) else { return self };
        self.with("jobs", |out| {
            write::array(out, jobs.len());
            for add in jobs.iter() {
                match add.value() {
                    Value::Map(map) if renames(map) => write_renamed(out, map, name, field),
                    _ => write::raw(out, add.bytes()),
                }
            }
        })
    }

    /// Takes the whole body as one field.
    #[must_use]
    pub fn nest(mut self, body: &Body, field: &str) -> Call {
        if !body.is_empty() {
            self.fields.push((field.to_owned(), body.0.clone()));
        }
        self
    }

    fn with(mut self, name: &str, write: impl FnOnce(&mut BytesMut)) -> Call {
        let mut value = BytesMut::new();
        write(&mut value);
        self.fields.push((name.to_owned(), value.to_vec()));
        self
    }

    fn frame(&self) -> BytesMut {
        let mut out = BytesMut::new();
        let mut map = MapWriter::begin(&mut out);
        self.fields.iter().for_each(|(name, value)| map.raw(name, value));
        drop(map);
        out
    }

    /// Runs the command. The response holds the decision about an add, and names unknown fields and rounded numbers.
    ///
    /// # Errors
    /// The broker has ended, or the file cannot be written.
    pub async fn run(&self, broker: &BrokerHandle) -> Result<Answer, BrokerDown> {
        let frame = self.frame();
        let answer = Call::run_frame(&frame, broker).await?;
        let remarks = if answer.ok { remarks::of(&frame) } else { serde_json::Map::new() };
        Ok(remarks.iter().fold(answer, |answer, (name, value)| answer.with(name, value)))
    }

    async fn run_frame(frame: &[u8], broker: &BrokerHandle) -> Result<Answer, BrokerDown> {
        let mut out = BytesMut::new();
        match decode(frame).result {
            Ok(Request::Engine(command)) => {
                let is_batch = matches!(command, Command::PushBulk { .. });
                let (reply, mut decided) = broker.act_for_client(command, decision).await;
                encode_reply(&mut out, None, &reply?, EncodeCtx::default());
                let answer = told(&out);
                return Ok(match decided.pop() {
                    Some(decision) if !is_batch => answer.with("decision", &decision),
                    Some(last) => answer.with("decisions", &decided.into_iter().chain([last]).collect()),
                    None => answer,
                });
            }
            Ok(Request::Monitor(question)) => {
                let body = broker.view(move |core| monitor::answer(core, &question)).await?;
                return Ok(Answer::ok(body));
            }
            Ok(Request::Ping) => encode_pong(&mut out, None, broker.now()),
            Ok(Request::Hello) => encode_hello(&mut out, None),
            Ok(Request::Auth { .. } | Request::Subscribe { .. } | Request::Unsubscribe) => {
                encode_error(&mut out, None, "This command requires a TCP or WebSocket connection");
            }
            Err(error) => encode_error(&mut out, None, &error.text),
        }
        Ok(told(&out))
    }
}

fn write_renamed(out: &mut BytesMut, add: Map<'_>, name: &str, field: &str) {
    write::map(out, add.len());
    for (key, value) in add.spans() {
        match key.value() {
            Value::Str(text) if text == name.as_bytes() => write::str(out, field),
            _ => write::raw(out, key.bytes()),
        }
        write::raw(out, value.bytes());
    }
}

/// The answer in a frame.
fn told(frame: &[u8]) -> Answer {
    let body = &frame[FRAME_HEADER_BYTES..];
    let ok = match Raw::parse(body).map(Raw::value) {
        Ok(Value::Map(map)) => map.get("ok").is_some_and(|ok| ok.value() == Value::Bool(true)),
        Ok(_) | Err(_) => false,
    };
    Answer { ok, json: to_json(body) }
}

/// What was decided about an add, in the words of the log of adds.
fn decision(record: &AddRecord) -> Json {
    serde_json::json!({ "code": record.decision.code, "why": sentence(record) })
}

/// A command of a WebSocket as the frame that a client would send, length included.
///
/// # Errors
/// The text is not JSON.
pub fn frame_of(text: &[u8]) -> Result<BytesMut, String> {
    let value = from_json(text).map_err(|_| "Invalid JSON".to_owned())?;
    let value = with_remarks(&value).unwrap_or(value);
    let mut out = BytesMut::with_capacity(FRAME_HEADER_BYTES + value.len());
    write_frame(&mut out, |out| out.extend_from_slice(&value)).ok_or_else(|| "The command is too large".to_owned())?;
    Ok(out)
}

/// Puts the remarks about a command, if there are any, into its `reqId`.
fn with_remarks(command: &[u8]) -> Option<BytesMut> {
    let remarks = Some(remarks::of(command)).filter(|remarks| !remarks.is_empty())?;
    let fields = as_map(Raw::parse(command).ok()?)?;
    let mut out = BytesMut::with_capacity(command.len());
    write::map(&mut out, fields.len() + 1);
    for (name, value) in fields.spans() {
        write::raw(&mut out, name.bytes());
        write::raw(&mut out, value.bytes());
    }
    // Of fields that are sent twice, the last one counts.
    write::str(&mut out, "reqId");
    let mut wrapper = MapWriter::begin(&mut out);
    write_json(wrapper.key(REMARKS), &Json::Object(remarks));
    if let Some(req_id) = fields.get("reqId") {
        wrapper.raw("reqId", req_id.bytes());
    }
    drop(wrapper);
    Some(out)
}

/// Reverses [`with_remarks`] in a response: restores its `reqId`, and adds the remarks unless the command failed.
fn unwrap_remarks(response: &[u8]) -> Option<BytesMut> {
    let fields = as_map(Raw::parse(response).ok()?)?;
    let wrapper = as_map(fields.get("reqId")?)?;
    let remarks = as_map(wrapper.get(REMARKS)?)?;
    let is_ok = fields.get("ok").is_some_and(|ok| ok.value() == Value::Bool(true));
    let mut out = BytesMut::with_capacity(response.len());
    let mut map = MapWriter::begin(&mut out);
    for (name, value) in fields.iter().filter(|(name, _)| **name != *b"reqId").chain(remarks.iter().filter(|_| is_ok)) {
        map.raw(&String::from_utf8_lossy(&name), value.bytes());
    }
    if let Some(req_id) = wrapper.get("reqId") {
        map.raw("reqId", req_id.bytes());
    }
    drop(map);
    Some(out)
}

/// Takes the first frame out of the broker's answers to a WebSocket, as JSON; none while it is not complete.
pub fn next_text(answers: &mut BytesMut) -> Option<String> {
    let header = *answers.first_chunk::<FRAME_HEADER_BYTES>()?;
    let end = FRAME_HEADER_BYTES + u32::from_be_bytes(header) as usize;
    let frame = (answers.len() >= end).then(|| answers.split_to(end))?;
    let response = &frame[FRAME_HEADER_BYTES..];
    Some(to_json(unwrap_remarks(response).as_deref().unwrap_or(response)))
}

impl Answer {
    /// These members, with `ok: true` in front unless they have an `ok` of their own.
    #[must_use]
    pub fn ok(body: Json) -> Answer {
        let mut members = serde_json::Map::new();
        members.insert("ok".to_owned(), Json::Bool(true));
        if let Json::Object(body) = body {
            members.extend(body);
        }
        Answer { ok: true, json: Json::Object(members).to_string() }
    }

    /// An error of this text.
    #[must_use]
    pub fn error(text: &str) -> Answer {
        Answer { ok: false, json: serde_json::json!({ "ok": false, "error": text }).to_string() }
    }

    /// The same with a member more.
    #[must_use]
    pub fn with(mut self, name: &str, value: &Json) -> Answer {
        // Every answer is an object with at least `ok`, so its closing brace can give way to a comma.
        self.json.truncate(self.json.len() - 1);
        self.json.push_str(&format!(",\"{name}\":{value}}}"));
        self
    }

    /// The answer as a JSON value, for a caller that changes it.
    #[must_use]
    pub fn tree(&self) -> Json {
        serde_json::from_str(&self.json).unwrap_or_default()
    }
}

#[cfg(test)]
#[path = "call_tests.rs"]
mod call_tests;
