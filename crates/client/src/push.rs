//! Builds and sends the `PUSH` command of an add or a replay.

use crate::{Client, ServerKind};
use bytes::{BufMut, Bytes, BytesMut};
use onceover_backend::{Error, ErrorKind, NewJob, QueueName, RetryDelay, explain_rejection};
use onceover_wire::json::{from_json, write_json};
use onceover_wire::long_integer;
use onceover_wire::msgpack::write::{self, MapWriter};
use onceover_wire::msgpack::{Raw, Value as Packed};
use onceover_wire::request::Request;
use serde_json::{Value, json};

/// The fields of a [`NewJob`] that the decoder can reject.
const CHECKED_FIELDS: [&str; 10] =
    ["queue", "name", "data", "jobId", "delay", "dedup.ttl", "priority", "maxAttempts", "backoff", "backoff.delay"];

/// A `PUSH` command.
pub struct Push {
    /// All fields except `cmd` and `data`. Null fields are not sent, because bunqueue would take null as a value.
    pub fields: Value,
    /// The payload as MessagePack.
    pub(crate) data: Option<Bytes>,
}

impl Push {
    /// Decodes the command as an Onceover broker does, and fails with the same error if it is invalid.
    pub fn decode(&self) -> Result<Request, Error> {
        let decoded = onceover_wire::decode(&self.encode()).result;
        decoded.map_err(|error| Error {
            field: CHECKED_FIELDS.into_iter().find(|field| error.field.as_deref() == Some(field)),
            ..Error::new(ErrorKind::InvalidInput, explain_rejection(&error.text))
        })
    }

    fn encode(&self) -> BytesMut {
        let mut bytes = BytesMut::new();
        let mut map = MapWriter::begin(&mut bytes);
        map.str("cmd", "PUSH");
        write_fields(&mut map, &self.fields);
        self.data.iter().for_each(|data| map.raw("data", data));
        drop(map);
        bytes
    }
}

impl Client {
    /// Returns the command that adds a new job.
    pub fn add_command(&self, queue: &QueueName, job: &NewJob) -> Result<Push, Error> {
        // Without a name, the server would take one from the payload's `name` field and remove it there.
        let name = if job.name.is_empty() { "default" } else { &job.name };

        let backoff = job.backoff.map(|RetryDelay { kind, delay_ms }| {
            kind.map_or_else(|| json!(delay_ms), |kind| json!({ "type": kind, "delay": delay_ms }))
        });
        let fields = json!({
            "queue": queue.name, "name": name, "jobId": job.id, "delay": job.delay_ms, "uniqueKey": job.key, "dedup": self.dedup_fields(job)?,
            "priority": job.priority, "maxAttempts": job.attempts, "backoff": backoff, "lifo": job.lifo.then_some(true),
            "removeOnComplete": job.remove_on_complete.then_some(true), "removeOnFail": job.remove_on_fail.then_some(true),
        });
        Ok(Push { fields, data: Some(self.pack_payload(&job.data)?) })
    }

    /// Returns the `dedup` field of a job. Fails if the server would ignore one of its options.
    pub(crate) fn dedup_fields(&self, job: &NewJob) -> Result<Value, Error> {
        if job.reschedule {
            return Err(Error::invalid("dedup.reschedule", "Only BullMQ supports `reschedule`."));
        }
        if job.keep_last && self.kind == ServerKind::Bunqueue {
            return Err(Error::invalid("dedup.keepLastIfActive", "bunqueue does not support `keepLastIfActive`."));
        }
        let keep_last = job.keep_last.then_some(true);
        let dedup =
            json!({ "ttl": job.ttl_ms, "extend": job.extend, "replace": job.replace, "keepLastIfActive": keep_last });
        Ok(if job.key.is_some() { dedup } else { Value::Null })
    }

    /// Sends an add at most once, and returns the server's response.
    pub async fn push(&self, push: &Push) -> Result<Value, Error> {
        match self.connection.execute_packed("PUSH", &push.encode()).await? {
            Err(rejection) if rejection.is_extended() => Err(Error::new(
                ErrorKind::Other,
                "The add was rejected, because the job that holds the key is no longer waiting. The key's TTL was reset.",
            )),
            response => Ok(response?),
        }
    }

    /// Converts JSON to MessagePack. Fields keep their order, and an integer that cannot be stored exactly is an error.
    pub(crate) fn pack_payload(&self, json: &str) -> Result<Bytes, Error> {
        let invalid = |cause: String| Error::invalid("data", format!("The payload cannot be sent: {cause}."));
        let parsed = from_json(json.as_bytes()).map_err(|cause| invalid(cause.to_string()))?;
        let mut packed = BytesMut::with_capacity(parsed.len());
        let value = Raw::parse(&parsed).map_err(|cause| invalid(cause.to_string()))?;
        // bunqueue rejects 64-bit integers.
        write_exact(&mut packed, value, self.kind == ServerKind::Onceover).map_err(|digits| {
            invalid(format!("{} would round the number {digits}. Send it as a string instead", self.title))
        })?;
        Ok(packed.freeze())
    }
}

fn write_fields(map: &mut MapWriter<'_>, fields: &Value) {
    for (name, value) in fields.as_object().into_iter().flatten() {
        match value {
            Value::Null => {}
            Value::Object(_) => write_fields(&mut map.map(name), value),
            _ => write_json(map.key(name), value),
        }
    }
}

/// Copies a value, and replaces each [long integer](long_integer) with a standard number. Fails with the digits of one that has none.
fn write_exact<'a>(out: &mut BytesMut, value: Raw<'a>, has_int64: bool) -> Result<(), &'a str> {
    match value.value() {
        Packed::Array(items) => {
            write::array(out, items.len());
            items.iter().try_for_each(|item| write_exact(out, item, has_int64))?;
        }
        Packed::Map(fields) => {
            write::map(out, fields.len());
            for (name, item) in fields.spans() {
                write::raw(out, name.bytes());
                write_exact(out, item, has_int64)?;
            }
        }
        Packed::Ext(kind, bytes) => {
            let digits = long_integer::digits(kind, bytes).unwrap_or_default();
            let double = long_integer::nearest(kind, bytes).filter(|double| format!("{double:.0}") == digits);
            match (digits.parse::<u64>(), digits.parse::<i64>()) {
                (Ok(number), _) if has_int64 => put_64(out, 0xcf, number),
                (_, Ok(number)) if has_int64 => put_64(out, 0xd3, number.cast_unsigned()),
                _ => write::float(out, double.ok_or(digits)?),
            }
        }
        _ => write::raw(out, value.bytes()),
    }
    Ok(())
}

fn put_64(out: &mut BytesMut, format: u8, bits: u64) {
    out.put_u8(format);
    out.put_u64(bits);
}
