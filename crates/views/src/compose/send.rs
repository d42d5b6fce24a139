//! Encodes a composed add as a PUSH frame and decodes it with the decoder used for clients. As a result, the UI can
//! create only jobs that a client could create, and reports the same errors.

use super::check::Invalid;
use crate::api::new_add::{BackoffKind, BackoffOptions, NewAdd, RepeatOptions};
use bytes::BytesMut;
use onceover_engine::api::command::Command;
use onceover_engine::model::job_spec::Add;
use onceover_wire::decode;
use onceover_wire::msgpack::write::MapWriter;
use onceover_wire::request::Request;

/// Converts a draft and its MessagePack payload to an engine add. The error has the message that a client would receive.
pub fn add(new: &NewAdd, data: Option<&[u8]>) -> Result<Add, Invalid> {
    if new.reschedule {
        return Err(Invalid::new("dedup.reschedule", "Only BullMQ supports `reschedule`.".to_owned()));
    }
    match decode(&frame(new, data)).result {
        Ok(Request::Engine(Command::Push { add, .. })) => Ok(add),
        Ok(_) => unreachable!("the frame is a PUSH command"),
        Err(error) => Err(Invalid { field: error.field.map(String::from), message: error.text }),
    }
}

/// Encodes the PUSH command that sends an add again, without its payload.
pub fn command(add: &Add) -> Vec<u8> {
    frame(&super::draft::options(add), None).to_vec()
}

/// Validates a draft's options, and returns its PUSH command as JSON, without the payload.
pub fn fields(new: &NewAdd) -> Result<String, Invalid> {
    // Without a name, the broker would take one from the payload's `name` field and remove it there.
    let name = add(new, None)?.spec.name.to_string();
    Ok(onceover_wire::json::to_json(&frame(&NewAdd { name, data_text: None, ..new.clone() }, None)))
}

/// Validates a queue name with the rules that apply to clients.
pub fn check_queue(queue: &str) -> Result<(), String> {
    add(&NewAdd { queue: queue.to_owned(), ..NewAdd::default() }, None).map(drop).map_err(|invalid| invalid.message)
}

/// Encodes the PUSH command as MessagePack, without the length prefix or `reqId`.
pub fn frame(new: &NewAdd, data: Option<&[u8]>) -> BytesMut {
    let mut out = BytesMut::new();
    let mut map = MapWriter::begin(&mut out);
    map.str("cmd", "PUSH");
    map.str("queue", &new.queue);
    if !new.name.is_empty() {
        map.str("name", &new.name);
    }
    if let Some(data) = data {
        map.raw("data", data);
    }
    put_str(&mut map, "jobId", new.job_id.as_deref());
    write_dedup(&mut map, new);
    write_scheduling(&mut map, new);
    write_storage_options(&mut map, new);
    write_relations(&mut map, new);
    write_other_options(&mut map, new);
    drop(map);
    out
}

fn write_dedup(map: &mut MapWriter<'_>, new: &NewAdd) {
    let id = non_empty(new.dedup_id.as_deref());
    let flags = [new.dedup_hash, new.extend, new.replace, new.keep_last_if_active];
    if id.is_none() && new.ttl_ms.is_none() && !flags.contains(&true) {
        return;
    }
    let mut map = map.map("dedup");
    put_str(&mut map, "key", id);
    put_flag(&mut map, "hash", new.dedup_hash);
    put_u64(&mut map, "ttl", new.ttl_ms);
    put_flag(&mut map, "extend", new.extend);
    put_flag(&mut map, "replace", new.replace);
    put_flag(&mut map, "keepLastIfActive", new.keep_last_if_active);
}

fn write_scheduling(map: &mut MapWriter<'_>, new: &NewAdd) {
    put_u64(map, "delay", new.delay_ms);
    put_u64(map, "maxAttempts", new.attempts.map(u64::from));
    if let Some(priority) = new.priority {
        map.int("priority", priority.into());
    }
    match new.backoff {
        None => {}
        Some(BackoffOptions { kind: None, delay_ms, max_delay_ms: None }) => put_u64(map, "backoff", Some(delay_ms)),
        Some(BackoffOptions { kind, delay_ms, max_delay_ms }) => {
            let mut map = map.map("backoff");
            map.str(
                "type",
                match kind {
                    Some(BackoffKind::Fixed) => "fixed",
                    Some(BackoffKind::Exponential) | None => "exponential",
                },
            );
            put_u64(&mut map, "delay", Some(delay_ms));
            put_u64(&mut map, "maxDelay", max_delay_ms);
        }
    }
    put_u64(map, "timeout", new.timeout_ms);
    put_u64(map, "ttl", new.job_ttl_ms);
    put_u64(map, "stallTimeout", new.stall_timeout_ms);
    if let Some(repeat) = &new.repeat {
        let RepeatOptions { every_ms, pattern, tz, immediately, start_date, end_date, limit, count, offset_ms, job_id } =
            repeat;
        let mut map = map.map("repeat");
        put_u64(&mut map, "every", *every_ms);
        put_str(&mut map, "pattern", pattern.as_deref());
        put_str(&mut map, "tz", tz.as_deref());
        if let Some(immediately) = immediately {
            map.bool("immediately", *immediately);
        }
        put_f64(&mut map, "startDate", start_date.map(|at| at as f64));
        put_f64(&mut map, "endDate", end_date.map(|at| at as f64));
        put_u64(&mut map, "limit", *limit);
        put_f64(&mut map, "offset", offset_ms.map(|offset| offset as f64));
        put_str(&mut map, "jobId", job_id.as_deref());
        put_u64(&mut map, "count", Some(*count).filter(|count| *count > 0));
    }
    if let Some(at) = new.timestamp {
        map.number("timestamp", at as f64);
    }
}

fn write_storage_options(map: &mut MapWriter<'_>, new: &NewAdd) {
    put_flag(map, "lifo", new.lifo);
    put_flag(map, "durable", new.durable);
    put_flag(map, "removeOnComplete", new.remove_on_complete);
    put_flag(map, "removeOnFail", new.remove_on_fail);
    put_u64(map, "stackTraceLimit", new.stack_trace_limit.map(u64::from));
    put_f64(map, "keepLogs", new.keep_logs);
    put_f64(map, "sizeLimit", new.size_limit);
}

fn write_relations(map: &mut MapWriter<'_>, new: &NewAdd) {
    put_strs(map, "dependsOn", &new.depends_on);
    put_str(map, "parentId", new.parent_id.as_deref());
    put_strs(map, "childrenIds", &new.children_ids);
    put_str(map, "groupId", new.group_id.as_deref());
    put_u64(map, "groupMaxSize", new.group_max_size);
}

fn write_other_options(map: &mut MapWriter<'_>, new: &NewAdd) {
    put_strs(map, "tags", &new.tags);
    put_str(map, "debounceId", new.debounce_id.as_deref());
    put_f64(map, "debounceTtl", new.debounce_ttl);
    put_flag(map, "failParentOnFailure", new.fail_parent_on_failure);
    put_flag(map, "removeDependencyOnFailure", new.remove_dependency_on_failure);
    put_flag(map, "continueParentOnFailure", new.continue_parent_on_failure);
    put_flag(map, "ignoreDependencyOnFailure", new.ignore_dependency_on_failure);
}

/// Treats an empty form field as unset.
fn non_empty(text: Option<&str>) -> Option<&str> {
    text.filter(|text| !text.is_empty())
}

fn put_str(map: &mut MapWriter<'_>, name: &str, value: Option<&str>) {
    if let Some(value) = non_empty(value) {
        map.str(name, value);
    }
}

fn put_strs(map: &mut MapWriter<'_>, name: &str, values: &[String]) {
    if !values.is_empty() {
        map.strs(name, values);
    }
}

fn put_flag(map: &mut MapWriter<'_>, name: &str, value: bool) {
    if value {
        map.bool(name, true);
    }
}

fn put_u64(map: &mut MapWriter<'_>, name: &str, value: Option<u64>) {
    if let Some(value) = value {
        map.number(name, value as f64);
    }
}

fn put_f64(map: &mut MapWriter<'_>, name: &str, value: Option<f64>) {
    if let Some(value) = value {
        map.number(name, value);
    }
}

#[cfg(test)]
#[path = "send_tests.rs"]
mod send_tests;
