//! Encodes responses and events. Each function appends one complete frame, including its length.
//!
//! Keys without a value are omitted. Nil is written only where clients need it (a job's nullable fields, an empty `PULL`, a key with no
//! owner). Timestamps are float64 and counts are integers (see `msgpack::write`). The engine's output is not validated.

pub mod command;
mod event;
mod flow;
mod group;
mod job;
mod limit;
mod reply;
mod rule;
mod schedule;
mod stats;
mod webhook;

use crate::frame::write_frame;
use crate::json::write_json;
use crate::msgpack::write::{self, MapWriter};
use crate::request::ReqId;
use bytes::BytesMut;
use onceover_engine::api::reply::Reply;
use onceover_engine::model::ids::JobId;
use onceover_engine::time::Timestamp;

pub use event::{encode_event, encode_unsubscribed};

/// The bunqueue version whose protocol this crate implements.
pub const BUNQUEUE_VERSION: &str = "2.9.5";

/// Per-connection state that affects encoding.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct EncodeCtx {
    /// The client uses protocol 2, so job names are put back into payloads (see `envelope`).
    pub protocol2: bool,
}

/// Appends the response to an engine command.
pub fn encode_reply(out: &mut BytesMut, req_id: Option<&ReqId>, reply: &Reply, ctx: EncodeCtx) {
    response(out, req_id, |map| reply::reply(map, reply, ctx));
}

/// Appends `{ok: false, error}`.
pub fn encode_error(out: &mut BytesMut, req_id: Option<&ReqId>, text: &str) {
    response(out, req_id, |map| reply::error(map, text));
}

/// Appends the response to `Hello`. Clients expect bunqueue's name and a matching version.
pub fn encode_hello(out: &mut BytesMut, req_id: Option<&ReqId>) {
    response(out, req_id, |map| {
        map.bool("ok", true);
        map.int("protocolVersion", 3);
        map.strs("capabilities", &["pipelining", "separate-job-name"]);
        map.str("server", "bunqueue");
        map.str("version", BUNQUEUE_VERSION);
        map.str("implementation", "onceover");
    });
}

/// Appends a response with `ok` followed by the fields of `body`, which must be an object.
pub fn encode_json_response(out: &mut BytesMut, req_id: Option<&ReqId>, body: &serde_json::Value) {
    response(out, req_id, |map| {
        map.bool("ok", true);
        for (name, value) in body.as_object().into_iter().flatten() {
            write_json(map.key(name), value);
        }
    });
}

pub fn encode_pong(out: &mut BytesMut, req_id: Option<&ReqId>, now: Timestamp) {
    response(out, req_id, |map| {
        map.bool("ok", true);
        let mut data = map.map("data");
        data.bool("pong", true);
        data.time("time", now.0);
    });
}

/// Writes one frame containing one map, with the request ID last. A response that is too large for a frame becomes an error.
fn response(out: &mut BytesMut, req_id: Option<&ReqId>, write: impl FnOnce(&mut MapWriter<'_>)) {
    let written = write_frame(out, |out| {
        let mut map = MapWriter::begin(out);
        write(&mut map);
        if let Some(req_id) = req_id {
            map.raw("reqId", req_id.bytes());
        }
    });
    if written.is_none() {
        encode_error(out, req_id, "Reply too large");
    }
}

/// Appends an ID as a string, without allocating.
pub(crate) fn write_id(out: &mut BytesMut, id: &JobId) {
    match id {
        JobId::Text(text) => write::str(out, text),
        JobId::Uuid(uuid) => write::str_array(out, &uuid.text()),
    }
}

pub(crate) fn write_ids<'a>(out: &mut BytesMut, ids: impl ExactSizeIterator<Item = &'a JobId>) {
    write::array(out, ids.len());
    ids.for_each(|id| write_id(out, id));
}
