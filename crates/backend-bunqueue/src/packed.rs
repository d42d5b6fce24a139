//! Sends and reads payloads as MessagePack, which has binary data, dates and 64-bit integers that JSON would change.
//!
//! The HTTP API of an older Onceover accepts only JSON. On such a link, a payload that JSON could change is refused.

use crate::Client;
use crate::bunqueue::{deferred, held_id, numbers};
use crate::connection::{Command, Connection};
use crate::response::Response;
use bytes::{Bytes, BytesMut};
use onceover_backend::{Error, ErrorKind};
use onceover_wire::json::{from_json, to_json_value, write_json};
use onceover_wire::msgpack::{Raw, Value as Packed};
use serde_json::{Value, json};

const MAX_SAFE_INTEGER: u128 = 1 << 53;

/// A job record and the bytes of its payload.
pub struct PackedRecord {
    pub record: Value,
    /// `Ok(None)` if the job has no payload, and an error if its exact bytes are unknown.
    pub data: Result<Option<Bytes>, Error>,
    /// The payload of the [deferred add](deferred) in a bunqueue record.
    pub deferred_data: Option<Bytes>,
    /// Orders the jobs by their creation. An Onceover broker reports it with a job's version.
    pub generation: Option<i64>,
}

impl Client {
    /// Downloads a job record, if it exists.
    pub(crate) async fn packed_record(&self, id: &str) -> Result<Option<PackedRecord>, Error> {
        self.find_record(json!({ "cmd": "GetJob" }), id, !self.connection.accepts_packed().await?).await
    }

    /// Works like [`Connection::read_record`], and returns the job's ID and key in the types that the server holds.
    pub(crate) async fn find_record(
        &self,
        mut request: Value,
        id: &str,
        as_json: bool,
    ) -> Result<Option<PackedRecord>, Error> {
        for id in self.name_forms(id) {
            request["id"] = id;
            if let Some(record) = self.connection.read_record(&request, as_json).await? {
                return Ok(Some(held_id::with_held_types(self, record).await?));
            }
        }
        Ok(None)
    }
}

impl Connection {
    /// Sends a `GetJob` request. `as_json` must be set unless the server [accepts MessagePack](Connection::accepts_packed).
    pub(crate) async fn read_record(&self, request: &Value, as_json: bool) -> Result<Option<PackedRecord>, Error> {
        let id = numbers::to_text(&request["id"]).unwrap_or_default();
        let bytes = pack(request);
        let (response, body) = self.query_command(Command::Packed { name: "GetJob", bytes: &bytes, as_json }).await?;
        let mut response = match response {
            Err(rejection) if rejection.is_not_found() => return Ok(None),
            response => response?,
        };
        let body = if as_json { from_json(&body).map(Bytes::from).unwrap_or_default() } else { body };
        let job = Raw::parse_response(&body).ok().and_then(|response| field(response, "job"));
        let deferred_data = job.and_then(|job| deferred_payload(&body, job));
        let data = match job {
            None => Err(Error::new(ErrorKind::Other, format!("Cannot read the payload of job {id}."))),
            Some(job) => match field(job, "data") {
                Some(data) if as_json && has_value(data, may_be_converted) => Err(self.json_only()),
                data => Ok(data.map(|data| body.slice_ref(data.bytes()))),
            },
        };
        let generation = response["generation"].as_i64();
        Ok(Some(PackedRecord { record: response["job"].take(), data, deferred_data, generation }))
    }

    /// Sends a MessagePack command like [`Connection::execute`].
    pub(crate) async fn execute_packed(&self, name: &str, bytes: &[u8]) -> Result<Response, Error> {
        self.execute_command(self.packed_command(name, bytes).await?).await
    }

    /// Asks the server which format it accepts, which also checks the connection.
    pub(crate) async fn packed_command<'a>(&self, name: &'a str, bytes: &'a [u8]) -> Result<Command<'a>, Error> {
        let as_json = !self.accepts_packed().await?;
        if as_json && Raw::parse(bytes).is_ok_and(|command| has_value(command, is_beyond_json)) {
            return Err(self.json_only());
        }
        Ok(Command::Packed { name, bytes, as_json })
    }

    pub(crate) async fn accepts_packed(&self) -> Result<bool, Error> {
        let bytes = pack(&json!({ "cmd": "Ping" }));
        Ok(self.query_command(Command::Packed { name: "Ping", bytes: &bytes, as_json: false }).await?.0.is_ok())
    }

    fn json_only(&self) -> Error {
        let message = format!(
            "The payload has a date, binary data or a long integer, which this link could change. Upgrade the Onceover at {}, or \
             connect to its TCP port with bunqueue://TOKEN@HOST:PORT.",
            self.endpoint()
        );
        Error::new(ErrorKind::Forbidden, message)
    }
}

/// Returns the job in a MessagePack response to `GetJob`.
pub(crate) fn record_in(body: &Bytes) -> Option<PackedRecord> {
    let job = field(Raw::parse_response(body).ok()?, "job")?;
    Some(PackedRecord {
        record: to_json_value(job.bytes()),
        data: Ok(payload(body, job)),
        deferred_data: deferred_payload(body, job),
        generation: None,
    })
}

/// Works like [`record_in`] for an Onceover broker, but reuses a `response` that is already decoded.
pub(crate) fn decoded_record(mut response: Value, body: &Bytes) -> Option<PackedRecord> {
    let job = field(Raw::parse_response(body).ok()?, "job")?;
    let generation = response["generation"].as_i64();
    Some(PackedRecord { record: response["job"].take(), data: Ok(payload(body, job)), deferred_data: None, generation })
}

fn payload(body: &Bytes, job: Raw<'_>) -> Option<Bytes> {
    field(job, "data").map(|data| body.slice_ref(data.bytes()))
}

fn deferred_payload(body: &Bytes, job: Raw<'_>) -> Option<Bytes> {
    payload(body, field(job, deferred::FIELD)?)
}

pub(crate) fn pack(value: &Value) -> BytesMut {
    let mut bytes = BytesMut::new();
    write_json(&mut bytes, value);
    bytes
}

pub(crate) fn field<'a>(map: Raw<'a>, name: &str) -> Option<Raw<'a>> {
    match map.value() {
        Packed::Map(fields) => fields.get(name).filter(|value| !value.is_undefined()),
        _ => None,
    }
}

/// Returns whether any scalar in a value passes the test.
fn has_value(value: Raw<'_>, test: fn(Packed<'_>) -> bool) -> bool {
    match value.value() {
        Packed::Array(items) => items.iter().any(|item| has_value(item, test)),
        Packed::Map(fields) => fields.iter().any(|(_, item)| has_value(item, test)),
        scalar => test(scalar),
    }
}

fn is_beyond_json(value: Packed<'_>) -> bool {
    matches!(value, Packed::Bin(_) | Packed::Ext(..))
        || matches!(value, Packed::Int(number) if number.unsigned_abs() > MAX_SAFE_INTEGER)
}

/// Returns whether a value that arrived as JSON could have been something else on the server. See [`onceover_wire::json`].
fn may_be_converted(value: Packed<'_>) -> bool {
    let is_date = |text: &[u8]| matches!(text, [.., b'T', _, _, b':', _, _, b':', _, _, b'.', _, _, _, b'Z']);
    is_beyond_json(value)
        || matches!(value, Packed::Str(text) if text.starts_with(b"data:") || text.starts_with(b"ext:") || is_date(text))
}
