//! Executes commands that arrive as JSON. A command is encoded as the frame that a TCP client would send and goes through the
//! same decoder, so validation is not duplicated. The response is the TCP response as JSON.

use crate::rest::invalid_add;
use crate::rest::remarks::{self, as_map};
use bytes::{Bytes, BytesMut};
use onceover_broker::observe::monitor;
use onceover_broker::{BrokerDown, BrokerHandle};
use onceover_engine::api::command::Command;
use onceover_engine::api::effects::AddRecord;
use onceover_views::text::decision::sentence;
use onceover_wire::decode;
use onceover_wire::encode::{EncodeCtx, encode_error, encode_hello, encode_pong, encode_reply};
use onceover_wire::frame::{FRAME_HEADER_BYTES, write_frame};
use onceover_wire::json::{from_json, to_json, write_json};
use onceover_wire::msgpack::write::{self, MapWriter};
use onceover_wire::msgpack::{Array, Map, Raw, Value};
use onceover_wire::request::{DecodeError, Request};
use serde_json::Value as Json;
use std::collections::HashMap;

/// The field that wraps a WebSocket command's `reqId` together with the remarks for its response. The broker echoes `reqId`, so
/// they reach the right response whatever the order of responses.
const REMARKS: &str = "\0remarks";

/// A request body, converted to MessagePack: one JSON value, or empty.
#[derive(Clone, Debug, Default)]
pub struct Body(Vec<u8>);

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct JsonResponse {
    /// Whether the command succeeded.
    pub ok: bool,
    /// The serialized response.
    pub json: String,
}

impl Body {
    /// Parses the fields of a command.
    ///
    /// # Errors
    /// The text is neither empty nor a JSON object.
    pub fn parse(text: &[u8]) -> Result<Body, String> {
        let body = Body::parse_any(text)?;
        if body.is_empty() || body.fields().is_some() {
            Ok(body)
        } else {
            Err("The body must be a JSON object".to_owned())
        }
    }

    /// Parses the fields of a command that was sent as MessagePack.
    ///
    /// # Errors
    /// The bytes are not one MessagePack map.
    pub fn parse_packed(bytes: &[u8]) -> Result<Body, String> {
        Some(Body(bytes.to_vec()))
            .filter(|body| body.fields().is_some())
            .ok_or_else(|| "The body must be a MessagePack map".to_owned())
    }

    /// Parses a body that is a payload.
    ///
    /// # Errors
    /// The text is neither empty nor one JSON value.
    pub fn parse_any(text: &[u8]) -> Result<Body, String> {
        // Some editors save files with a byte order mark.
        let text = text.strip_prefix(b"\xef\xbb\xbf").unwrap_or(text);
        if text.iter().all(u8::is_ascii_whitespace) {
            return Ok(Body::default());
        }
        if matches!(text, [0xff, 0xfe, ..] | [0xfe, 0xff, ..] | [0, _, ..] | [_, 0, ..]) {
            return Err("The body is UTF-16. Send JSON as UTF-8".to_owned());
        }
        from_json(text).map(|value| Body(value.into())).map_err(|cause| format!("Invalid JSON body: {cause}"))
    }

    fn fields(&self) -> Option<Map<'_>> {
        as_map(Raw::parse(&self.0).ok()?)
    }

    /// Returns whether nothing but white space was sent. `{}` is not empty.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    #[must_use]
    pub fn has_fields(&self) -> bool {
        self.fields().is_some_and(|fields| !fields.is_empty())
    }

    #[must_use]
    pub fn has(&self, name: &str) -> bool {
        self.fields().is_some_and(|map| map.get(name).is_some())
    }

    /// Returns whether the body of an add is a payload that was not wrapped in `data`.
    #[must_use]
    pub fn is_bare_payload(&self) -> bool {
        self.fields().map_or(!self.is_empty(), remarks::is_bare_payload)
    }

    /// Returns the index of the first job in a bulk add that is an unwrapped payload.
    #[must_use]
    pub fn bare_payload_in_batch(&self) -> Option<usize> {
        remarks::jobs(self.fields()?).find(|(_, add)| remarks::is_bare_payload(*add)).map(|(at, _)| at)
    }

    fn jobs(&self) -> Option<Array<'_>> {
        match self.fields()?.get("jobs")?.value() {
            Value::Array(jobs) => Some(jobs),
            _ => None,
        }
    }

    /// Returns the body's fields as JSON. An empty body has none.
    #[must_use]
    pub fn to_object(&self) -> serde_json::Map<String, Json> {
        self.fields().and_then(|_| serde_json::from_str(&to_json(&self.0)).ok()).unwrap_or_default()
    }

    #[must_use]
    pub fn number(&self, name: &str) -> Option<f64> {
        self.fields()?.get(name)?.value().number()
    }
}

/// A command under construction. If a field is set twice, the last value wins.
#[derive(Clone, Debug)]
pub struct Call {
    fields: Vec<(String, Vec<u8>)>,
}

impl Call {
    #[must_use]
    pub fn new(cmd: &str) -> Call {
        Call { fields: Vec::new() }.text("cmd", cmd)
    }

    #[must_use]
    pub fn text(self, name: &str, value: &str) -> Call {
        self.with(name, |out| write::str(out, value))
    }

    #[must_use]
    pub fn json(self, name: &str, value: &Json) -> Call {
        self.with(name, |out| write_json(out, value))
    }

    /// Copies the named fields from a body.
    #[must_use]
    pub fn copy(mut self, body: &Body, names: &[&str]) -> Call {
        for name in names {
            self = self.copy_as(body, name, name);
        }
        self
    }

    /// Copies the body's field `name` as `field`.
    #[must_use]
    pub fn copy_as(mut self, body: &Body, name: &str, field: &str) -> Call {
        if let Some(value) = body.fields().and_then(|map| map.get(name)) {
            self.fields.push((field.to_owned(), value.bytes().to_vec()));
        }
        self
    }

    /// Copies all fields except `cmd` and `reqId`.
    #[must_use]
    pub fn copy_all(mut self, body: &Body) -> Call {
        for (name, value) in body.fields().into_iter().flat_map(Map::iter) {
            let name = String::from_utf8_lossy(&name);
            if !matches!(&*name, "cmd" | "reqId") {
                self.fields.push((name.into_owned(), value.bytes().to_vec()));
            }
        }
        self
    }

    #[must_use]
    pub fn rename(mut self, name: &str, field: &str) -> Call {
        self.fields.iter_mut().filter(|(key, _)| key == name).for_each(|(key, _)| field.clone_into(key));
        self
    }

    /// Copies all fields of a bulk add. In each job, `name` is renamed to `field` unless the job already has `field`.
    #[must_use]
    pub fn copy_adds(mut self, body: &Body, name: &str, field: &str) -> Call {
        self = self.copy_all(body);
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

    /// Sets `field` to the entire body, unless the body is empty.
    #[must_use]
    pub fn nest(mut self, body: &Body, field: &str) -> Call {
        if !body.is_empty() {
            self.fields.push((field.to_owned(), body.0.clone()));
        }
        self
    }

    /// Returns the MessagePack value of a field, unless it is missing or null.
    pub fn get(&self, name: &str) -> Option<Raw<'_>> {
        let (_, value) = self.fields.iter().rfind(|(key, _)| key == name)?;
        Raw::parse(value).ok().filter(|value| !value.is_nil())
    }

    /// Returns a field if it is a string.
    pub fn get_text(&self, name: &str) -> Option<&str> {
        if let Value::Str(text) = self.get(name)?.value() { std::str::from_utf8(text).ok() } else { None }
    }

    /// Sets a field to a MessagePack value.
    #[must_use]
    pub fn raw(mut self, name: &str, value: Vec<u8>) -> Call {
        self.fields.push((name.to_owned(), value));
        self
    }

    fn with(self, name: &str, write: impl FnOnce(&mut BytesMut)) -> Call {
        let mut value = BytesMut::new();
        write(&mut value);
        self.raw(name, value.to_vec())
    }

    /// Encodes the command as a MessagePack map.
    pub fn frame(&self) -> BytesMut {
        let mut out = BytesMut::new();
        let mut map = MapWriter::begin(&mut out);
        // Only the last value of a field counts. An overridden one must not be reported as ignored.
        let last: HashMap<&str, usize> =
            self.fields.iter().enumerate().map(|(at, (name, _))| (name.as_str(), at)).collect();
        for (_, (name, value)) in self.fields.iter().enumerate().filter(|(at, (name, _))| last[name.as_str()] == *at) {
            map.raw(name, value);
        }
        drop(map);
        out
    }

    /// Runs the command. The response includes the decision for an add, and lists unknown fields and rounded numbers.
    ///
    /// # Errors
    /// The broker has stopped, or cannot write to its database.
    pub async fn run(&self, broker: &BrokerHandle) -> Result<JsonResponse, BrokerDown> {
        let frame = self.frame();
        let response = self.run_decoded(decode(&frame).result, broker).await?;
        let remarks = if response.ok { remarks::for_command(&frame) } else { serde_json::Map::new() };
        Ok(remarks.iter().fold(response, |response, (name, value)| response.with(name, value)))
    }

    /// Runs the command and returns the MessagePack response that a TCP client would get.
    ///
    /// # Errors
    /// As for [`Call::run`].
    pub async fn run_packed(&self, broker: &BrokerHandle) -> Result<Bytes, BrokerDown> {
        let (decoded, mut out) = (decode(&self.frame()).result, BytesMut::new());
        match decoded {
            Ok(Request::Engine(command)) => {
                encode_reply(&mut out, None, &broker.execute_http(command, |_| ()).await.0?, EncodeCtx::default());
            }
            Ok(_) => {
                // These responses have no payloads, so JSON loses nothing.
                let response = self.run_decoded(decoded, broker).await?;
                return Ok(from_json(response.json.as_bytes()).unwrap_or_default().freeze());
            }
            Err(error) => {
                encode_error(&mut out, None, &error.text);
                self.reject(error, broker).await;
            }
        }
        Ok(out.split_off(FRAME_HEADER_BYTES).freeze())
    }

    async fn run_decoded(
        &self,
        decoded: Result<Request, DecodeError>,
        broker: &BrokerHandle,
    ) -> Result<JsonResponse, BrokerDown> {
        let mut out = BytesMut::new();
        match decoded {
            Ok(Request::Engine(command)) => return run_command(command, broker).await,
            Ok(Request::Monitor(query)) => {
                let body = broker.view(move |core| monitor::response(core, &query)).await?;
                return Ok(JsonResponse::ok(body));
            }
            Ok(Request::Ping) => encode_pong(&mut out, None, broker.now()),
            Ok(Request::Hello) => encode_hello(&mut out, None),
            Ok(Request::Auth { .. } | Request::Subscribe { .. } | Request::Unsubscribe) => {
                encode_error(&mut out, None, "This command requires a TCP or WebSocket connection");
            }
            Err(error) => return Ok(self.reject(error, broker).await),
        }
        Ok(parse_response(&out))
    }

    /// Builds the response for a command that cannot be decoded, and logs the command if it is an add.
    async fn reject(&self, error: DecodeError, broker: &BrokerHandle) -> JsonResponse {
        let add = *error.add.unwrap_or_default();
        invalid_add::reject(broker, self.get_text("cmd").unwrap_or_default(), add, &error.text).await
    }
}

/// Runs an engine command. The response to an add includes the decision.
///
/// # Errors
/// The broker has stopped, or cannot write to its database.
pub async fn run_command(command: Command, broker: &BrokerHandle) -> Result<JsonResponse, BrokerDown> {
    let is_batch = matches!(command, Command::PushBulk { .. });
    let (reply, mut decided) = broker.execute_http(command, decision).await;
    let mut out = BytesMut::new();
    encode_reply(&mut out, None, &reply?, EncodeCtx::default());
    let response = parse_response(&out);
    Ok(match decided.pop() {
        Some(decision) if !is_batch => response.with("decision", &decision),
        Some(last) => response.with("decisions", &decided.into_iter().chain([last]).collect()),
        None => response,
    })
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

/// Converts a response frame to JSON.
fn parse_response(frame: &[u8]) -> JsonResponse {
    let body = &frame[FRAME_HEADER_BYTES..];
    let ok = Raw::parse(body).ok().and_then(as_map).and_then(|map| map.get("ok"));
    JsonResponse { ok: ok.is_some_and(|ok| ok.value() == Value::Bool(true)), json: to_json(body) }
}

/// Describes a decision with the same wording as the add log.
fn decision(record: &AddRecord) -> Json {
    let mut decision = serde_json::json!({ "code": record.decision.code, "why": sentence(record) });
    if record.decision.facts.data_differs {
        decision["payloadDiscarded"] = true.into();
    }
    decision
}

/// Converts a WebSocket command to a frame, including its length prefix.
///
/// # Errors
/// The text is not JSON, or is too large.
pub fn encode_frame(text: &[u8]) -> Result<BytesMut, String> {
    let value = from_json(text).map_err(|_| "Invalid JSON".to_owned())?;
    let value = with_remarks(&value).unwrap_or(value);
    let mut out = BytesMut::with_capacity(FRAME_HEADER_BYTES + value.len());
    write_frame(&mut out, |out| out.extend_from_slice(&value)).ok_or_else(|| "The command is too large".to_owned())?;
    Ok(out)
}

/// Puts the remarks about a command, if there are any, into its `reqId`.
fn with_remarks(command: &[u8]) -> Option<BytesMut> {
    let remarks = Some(remarks::for_command(command)).filter(|remarks| !remarks.is_empty())?;
    let fields = as_map(Raw::parse(command).ok()?)?;
    let mut out = BytesMut::with_capacity(command.len());
    write::map(&mut out, fields.len() + 1);
    for (name, value) in fields.spans() {
        write::raw(&mut out, name.bytes());
        write::raw(&mut out, value.bytes());
    }
    // If a field occurs twice, the last value wins.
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

/// Removes the first frame from the buffer and returns it as JSON. Returns `None` until a complete frame has arrived.
pub fn next_response(responses: &mut BytesMut) -> Option<String> {
    let header = *responses.first_chunk::<FRAME_HEADER_BYTES>()?;
    let end = FRAME_HEADER_BYTES + u32::from_be_bytes(header) as usize;
    let frame = (responses.len() >= end).then(|| responses.split_to(end))?;
    let response = &frame[FRAME_HEADER_BYTES..];
    Some(to_json(unwrap_remarks(response).as_deref().unwrap_or(response)))
}

impl JsonResponse {
    /// Builds a response from an object's fields, adding `ok: true` unless it has its own `ok`.
    #[must_use]
    pub fn ok(body: Json) -> JsonResponse {
        let mut fields = serde_json::Map::new();
        fields.insert("ok".to_owned(), Json::Bool(true));
        if let Json::Object(body) = body {
            fields.extend(body);
        }
        JsonResponse { ok: true, json: Json::Object(fields).to_string() }
    }

    #[must_use]
    pub fn error(text: &str) -> JsonResponse {
        JsonResponse { ok: false, json: serde_json::json!({ "ok": false, "error": text }).to_string() }
    }

    /// Appends a field.
    #[must_use]
    pub fn with(mut self, name: &str, value: &Json) -> JsonResponse {
        // A response is an object with at least `ok`, so a comma can replace its closing brace.
        self.json.truncate(self.json.len() - 1);
        self.json.push_str(&format!(",\"{name}\":{value}}}"));
        self
    }

    /// Parses the response, for callers that inspect or reshape it.
    #[must_use]
    pub fn to_value(&self) -> Json {
        serde_json::from_str(&self.json).unwrap_or_default()
    }
}

#[cfg(test)]
#[path = "call_tests.rs"]
mod call_tests;
