//! Builds the `PUSHF` command that sends a logged flow again.

use crate::Push;
use crate::edit::FLOW_FIELDS;
use crate::push::decode_frame;
use bytes::BytesMut;
use onceover_backend::{AddResult, Decision, Error, ErrorKind, OriginalAdd, random_uuid};
use onceover_engine::api::command::{Command, FlowCommand, FlowJob};
use onceover_wire::json::{to_json_value, write_json};
use onceover_wire::msgpack::write::{self, MapWriter};
use onceover_wire::msgpack::{Raw, Value as Packed};
use onceover_wire::request::Request;
use serde_json::Value;
use std::collections::HashMap;

/// Each job's new ID by its old one.
type NewIds = HashMap<String, String>;

pub struct FlowPush {
    pub(crate) frame: BytesMut,
    /// The decoded frame.
    pub jobs: Vec<FlowJob>,
}

impl FlowPush {
    /// Fails if a broker could not decode the command.
    pub fn new(adds: &[OriginalAdd]) -> Result<FlowPush, Error> {
        let old_id = |add: &OriginalAdd| add.node.as_ref().and_then(|node| node.name.clone()).unwrap_or_default();
        let mut ids = NewIds::new();
        for add in adds {
            ids.insert(old_id(add), add.request.job.id.clone().map_or_else(random_uuid, Ok)?);
        }
        let mut frame = BytesMut::new();
        let mut command = MapWriter::begin(&mut frame);
        command.str("cmd", "PUSHF");
        let list = command.key("jobs");
        write::array(list, adds.len());
        for add in adds {
            let mut job = MapWriter::begin(list);
            job.str("id", &ids[&old_id(add)]);
            job.str("queue", &add.request.queue.name);
            if let Some(original) = add.request.replay_of() {
                job.int("replayOf", original.cast_signed());
            }
            job.raw("input", &input(Push::from(&add.request), &ids).encode());
        }
        drop(command);
        match decode_frame(&frame)? {
            Request::Engine(Command::Flow(FlowCommand::Push(jobs))) => Ok(FlowPush { frame, jobs }),
            _ => Err(Error::new(ErrorKind::InvalidInput, "The command is not a flow.")),
        }
    }

    /// Returns the results of a successful command, which creates every job.
    pub fn results(&self) -> Vec<AddResult> {
        self.jobs.iter().map(|job| AddResult::new(Decision::Created, job.id.to_string())).collect()
    }
}

/// Converts an add to a flow's `input`, with the new IDs in its options and in the payload fields from which clients read its links.
fn input(Push { mut fields, data }: Push, ids: &NewIds) -> Push {
    fields["cmd"] = Value::Null;
    fields["queue"] = Value::Null;
    fields["customId"] = fields["jobId"].take();
    for name in ["parentId", "childrenIds", "dependsOn"] {
        fields[name] = with_new_ids(fields[name].take(), ids);
    }
    let Some(Ok(Packed::Map(payload))) = data.as_deref().map(|data| Raw::parse(data).map(Raw::value)) else {
        return Push { fields, data };
    };
    let mut packed = BytesMut::new();
    write::map(&mut packed, payload.len());
    for (name, value) in payload.spans() {
        write::raw(&mut packed, name.bytes());
        if FLOW_FIELDS.iter().any(|field| name.value() == Packed::Str(field.as_bytes())) {
            write_json(&mut packed, &with_new_ids(to_json_value(value.bytes()), ids));
        } else {
            write::raw(&mut packed, value.bytes());
        }
    }
    Push { fields, data: Some(packed[..].into()) }
}

fn with_new_ids(value: Value, ids: &NewIds) -> Value {
    match value {
        Value::String(id) => ids.get(&id).cloned().unwrap_or(id).into(),
        Value::Array(items) => items.into_iter().map(|item| with_new_ids(item, ids)).collect(),
        other => other,
    }
}
