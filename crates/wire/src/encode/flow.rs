//! Encodes the responses to flow commands (docs/protocol.md, "Flows").

use super::EncodeCtx;
use super::job::{self, Extras};
use crate::msgpack::write::{self, MapWriter};
use bytes::BytesMut;
use onceover_engine::api::reply::{ChildFailure, ChildValue, FlowReply};
use onceover_engine::model::ids::JobId;
use onceover_engine::model::job::Blob;

pub fn response(map: &mut MapWriter<'_>, response: &FlowReply, ctx: EncodeCtx) {
    match response {
        FlowReply::Pushed(records) => {
            map.map("data").list("jobs", records.iter(), |out, record| job::record(out, record, Extras::None, ctx));
        }
        FlowReply::Values(values) => values_of_children(map.map("data").key("values"), values),
        FlowReply::Failures(failures) => failures_of_children(map.key("values"), failures),
        FlowReply::Detached(removed) => map.bool("removed", *removed),
    }
}

/// Writes the map header directly, because the number of children can overflow the 16-bit count of a `MapWriter`.
fn values_of_children(out: &mut BytesMut, values: &[ChildValue]) {
    // Omit results that could not be read.
    let found = |child: &&ChildValue| matches!(child.value, Blob::InMemory(_));
    write::map(out, values.iter().filter(found).count());
    for child in values.iter().filter(found) {
        write_name(out, &child.queue, &child.id);
        if let Blob::InMemory(value) = &child.value {
            write::raw(out, value);
        }
    }
}

fn failures_of_children(out: &mut BytesMut, failures: &[ChildFailure]) {
    write::map(out, failures.len());
    for child in failures {
        write_name(out, &child.queue, &child.id);
        write::str(out, &child.error);
    }
}

/// Writes `queue:id`, which is how clients identify a child.
fn write_name(out: &mut BytesMut, queue: &str, id: &JobId) {
    write::str(out, &format!("{queue}:{id}"));
}
