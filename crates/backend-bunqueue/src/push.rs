//! Builds and sends the `PUSH` command of an add or a replay.

use crate::bunqueue::features::Feature;
use crate::bunqueue::numbers;
use crate::edit::merged;
use crate::response::{Rejection, Response};
use crate::{Client, ServerKind, parse};
use bytes::{BufMut, Bytes, BytesMut};
use onceover_backend::{
    AddEdits, AddRequest, Caveat, Error, ErrorKind, NewJob, OriginalAdd, Refusal, RetryDelay, apply_option_edits,
    explain_rejection,
};
use onceover_engine::api::command::Command;
use onceover_engine::model::job_spec::{Add, Payload};
use onceover_wire::json::{from_json, to_json, write_json};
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
    /// All fields except `data`. Null fields are not sent, because bunqueue would take null as a value.
    pub fields: Value,
    /// The payload as MessagePack.
    pub data: Option<Payload>,
}

impl From<&AddRequest> for Push {
    fn from(request: &AddRequest) -> Push {
        let mut fields: Value = request.options.as_deref().and_then(|fields| fields.parse().ok()).unwrap_or_default();
        fields["cmd"] = "PUSH".into();
        fields["queue"] = request.queue.name.as_str().into();
        Push { fields, data: request.packed.clone() }
    }
}

impl Push {
    /// Decodes the command as an Onceover broker does, and fails with the same error if it is invalid.
    pub fn decode(&self) -> Result<Add, Error> {
        match decode_frame(&self.encode())? {
            Request::Engine(Command::Push { add, .. }) => Ok(add),
            _ => Err(Error::new(ErrorKind::InvalidInput, "The command is not an add.")),
        }
    }

    /// Returns the frame without its length prefix.
    pub fn encode(&self) -> BytesMut {
        let mut bytes = BytesMut::new();
        let mut map = MapWriter::begin(&mut bytes);
        write_fields(&mut map, &self.fields);
        self.data.iter().for_each(|data| map.raw("data", data));
        drop(map);
        bytes
    }

    /// Returns the IDs of the parent, the children and the dependencies.
    pub(crate) fn linked_ids(&self) -> Vec<String> {
        let lists = ["childrenIds", "dependsOn"].into_iter().filter_map(|name| self.fields[name].as_array());
        lists.flatten().chain([&self.fields["parentId"]]).filter_map(numbers::to_text).collect()
    }

    /// Interprets the command of an earlier add.
    pub fn into_original(self) -> OriginalAdd {
        let fields = &self.fields;
        let dedup = &fields["dedup"];
        let job = NewJob {
            name: parse::string(&fields["name"]).unwrap_or_default(),
            data: self.data.as_deref().map(to_json).unwrap_or_default(),
            id: numbers::to_text(&fields["jobId"]),
            delay_ms: fields["delay"].as_u64().filter(|delay| *delay > 0),
            priority: fields["priority"]
                .as_i64()
                .and_then(|priority| priority.try_into().ok())
                .filter(|priority| *priority != 0),
            attempts: fields["maxAttempts"].as_u64().and_then(|attempts| attempts.try_into().ok()),
            backoff: RetryDelay::parse(&fields["backoff"]),
            lifo: fields["lifo"] == true,
            remove_on_complete: fields["removeOnComplete"] == true,
            remove_on_fail: fields["removeOnFail"] == true,
            key: numbers::to_text(&fields["uniqueKey"]).or_else(|| numbers::to_text(&dedup["key"])),
            ttl_ms: dedup["ttl"].as_u64(),
            extend: dedup["extend"] == true,
            replace: dedup["replace"] == true,
            keep_last: dedup["keepLastIfActive"] == true,
            reschedule: false,
        };
        // In a chain, a step's parent ID names the previous step, which is a dependency.
        let parent = &fields["parentId"];
        let has_parent = !parent.is_null() && fields["dependsOn"].as_array().is_none_or(|ids| !ids.contains(parent));
        let refusal = (has_parent || !fields["childrenIds"][0].is_null()).then_some(Refusal::InFlow);
        let caveats = Vec::from_iter(fields["repeat"].is_object().then_some(Caveat::Repeats));
        let queue = parse::queue(fields["queue"].as_str().unwrap_or_default());
        let request =
            AddRequest { queue, job, options: Some(fields.to_string()), packed: self.data, ..AddRequest::default() };
        OriginalAdd { request, refusal, has_payload: true, caveats, node: None }
    }
}

pub(crate) fn decode_frame(frame: &[u8]) -> Result<Request, Error> {
    onceover_wire::decode(frame).result.map_err(|error| Error {
        field: CHECKED_FIELDS.into_iter().find(|field| error.field.as_deref() == Some(field)),
        ..Error::new(ErrorKind::InvalidInput, explain_rejection(&error.text))
    })
}

impl Client {
    /// Applies edits to a request. The values of a payload that were not edited keep their encoding.
    pub(crate) fn edited(&self, base: &AddRequest, edits: &AddEdits) -> Result<AddRequest, Error> {
        let mut request = base.clone();
        if let Some(job) = &edits.job {
            let mut fields: Value = base.options.as_deref().and_then(|fields| fields.parse().ok()).unwrap_or_default();
            apply_option_edits(&mut fields, &self.job_fields(&base.job)?, &self.job_fields(job)?);
            request.options = Some(fields.to_string());
            request.job = NewJob { data: request.job.data, ..job.clone() };
        }
        if let Some(data) = &edits.data {
            let packed = if data.trim().is_empty() { None } else { Some(self.pack_payload(data)?) };
            request.packed =
                packed.map(|packed| merged(&packed, base.packed.as_deref().unwrap_or_default(), &[])[..].into());
            request.job.data.clone_from(data);
        }
        Ok(request)
    }

    fn job_fields(&self, job: &NewJob) -> Result<Value, Error> {
        // Without a name, the server would take one from the payload's `name` field and remove it there.
        let name = if job.name.is_empty() { "default" } else { &job.name };
        let backoff = job.backoff.map(|RetryDelay { kind, delay_ms }| {
            kind.map_or_else(|| json!(delay_ms), |kind| json!({ "type": kind, "delay": delay_ms }))
        });
        Ok(json!({
            "name": name, "jobId": job.id, "delay": job.delay_ms, "uniqueKey": job.key, "dedup": self.dedup_fields(job)?,
            "priority": job.priority, "maxAttempts": job.attempts, "backoff": backoff, "lifo": job.lifo.then_some(true),
            "removeOnComplete": job.remove_on_complete.then_some(true), "removeOnFail": job.remove_on_fail.then_some(true),
        }))
    }

    /// Returns the `dedup` field of a job. Fails if the server would ignore one of its options.
    fn dedup_fields(&self, job: &NewJob) -> Result<Value, Error> {
        if job.reschedule {
            return Err(Error::invalid("dedup.reschedule", "Only BullMQ supports `reschedule`."));
        }
        if job.keep_last && self.lacks(Feature::DeferredAdds) {
            let message = "bunqueue supports `keepLastIfActive` only since version 2.9.29.";
            return Err(Error::invalid("dedup.keepLastIfActive", message));
        }
        let keep_last = job.keep_last.then_some(true);
        let dedup =
            json!({ "ttl": job.ttl_ms, "extend": job.extend, "replace": job.replace, "keepLastIfActive": keep_last });
        Ok(if job.key.is_some() { dedup } else { Value::Null })
    }

    /// Sends an add at most once, and returns the server's response, or `None` if `mayDelete` has stopped the add.
    pub async fn push(&self, push: &Push) -> Result<Option<Value>, Error> {
        push_result(self.connection.execute_packed("PUSH", &push.encode()).await?)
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

/// See [`Client::push`].
pub(crate) fn push_result(response: Response) -> Result<Option<Value>, Error> {
    match response {
        Err(rejection) if rejection.is_unexpected_deletion() => Ok(None),
        response => response.map(Some).map_err(Rejection::into_add_error),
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
