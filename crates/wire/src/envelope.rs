//! Supports protocol-2 clients, which send and expect a job's name inside its payload.
//!
//! [`extract_name`] extracts the name from an add's payload, and [`restore`] puts it back in responses to such clients. Both work on the raw bytes
//! of the map and copy the other fields unchanged.

use crate::msgpack::write;
use crate::msgpack::{Map, Raw, Value};
use bytes::BytesMut;

const NAME: &[u8] = b"name";
/// The field in which protocol-2 clients wrap a payload that is not a map.
const PAYLOAD: &str = "payload";

/// Splits the payload of an unnamed add into the job name and the remaining fields.
///
/// Returns `None` if `name` is missing or is not a string, in which case it is ordinary data.
#[must_use]
pub fn extract_name<'a>(map: Map<'a>) -> Option<(&'a [u8], BytesMut)> {
    let is_name = |key: &Raw<'_>| key.value() == Value::Str(NAME);
    let names: Vec<Raw<'_>> = map.spans().filter(|(key, _)| is_name(key)).map(|(_, value)| value).collect();
    let Some(Value::Str(name)) = names.last().map(|last| last.value()) else { return None };
    let mut data = BytesMut::new();
    write::map(&mut data, map.len() - names.len());
    for (key, value) in map.spans().filter(|(key, _)| !is_name(key)) {
        write::raw(&mut data, key.bytes());
        write::raw(&mut data, value.bytes());
    }
    Some((name, data))
}

/// Appends a payload as a protocol-2 client expects it: the name is a field of the map, and any other value is wrapped as `{name,
/// payload}`.
///
/// A payload that already has a `name` is left unchanged, because overwriting it would lose user data.
pub fn restore(out: &mut BytesMut, name: &str, data: Option<&[u8]>) {
    let value = data.and_then(|data| Raw::parse(data).ok()).map_or(Value::Absent, Raw::value);
    let data = data.unwrap_or_default();
    match value {
        Value::Map(map) if map.get("name").is_some() => write::raw(out, data),
        Value::Map(map) => {
            write::map(out, map.len() + 1);
            write::str_bytes(out, NAME);
            write::str(out, name);
            for (key, value) in map.spans() {
                write::raw(out, key.bytes());
                write::raw(out, value.bytes());
            }
        }
        Value::Absent => {
            write::map(out, 1);
            write::str_bytes(out, NAME);
            write::str(out, name);
        }
        Value::Nil
        | Value::Bool(_)
        | Value::Int(_)
        | Value::Float(_)
        | Value::Str(_)
        | Value::Bin(_)
        | Value::Ext(..)
        | Value::Array(_) => {
            write::map(out, 2);
            write::str_bytes(out, NAME);
            write::str(out, name);
            write::str(out, PAYLOAD);
            write::raw(out, data);
        }
    }
}
