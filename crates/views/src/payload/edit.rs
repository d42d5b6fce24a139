//! Formats a payload as editable JSON that `parse.rs` can read back. A value that JSON cannot represent becomes an object with
//! a single `$` field:
//!
//! - `{"$bytes": "AQID"}`: binary data
//! - `{"$ext": [5, "CQ=="]}`: an extension and its type
//! - `{"$ext": ["Date", "2026-12-24T09:00:00Z"]}`: the timestamp extension
//! - `{"$text": "Yf8="}`: a string that is not UTF-8
//! - `{"$number": "NaN"}`: NaN or an infinity
//! - `{"$map": [[5, "five"]]}`: a map with keys that are not strings, or one that would be mistaken for one of these forms

use super::show::quote;
use super::{FLOAT32, date};
use base64::prelude::{BASE64_STANDARD, Engine as _};
use onceover_wire::long_integer;
use onceover_wire::msgpack::{EXT_UNDEFINED, Raw, Value};
use onceover_wire::timestamp::EXT_TIMESTAMP;
use std::fmt::Write as _;

/// The field names that mark a tagged value.
pub const TAGS: [&str; 5] = ["$bytes", "$ext", "$text", "$number", "$map"];

#[derive(Clone, Copy, PartialEq, Eq)]
enum Dates {
    Readable,
    Base64,
}

/// Formats a payload as indented, editable JSON. Returns `None` unless it is exactly one MessagePack value.
pub fn edit(payload: &[u8]) -> Option<String> {
    to_json(payload, Dates::Readable)
}

/// Works like [`edit`], but writes a timestamp like any other extension. Programs that read an exported add log rely on that.
pub fn export(payload: &[u8]) -> Option<String> {
    to_json(payload, Dates::Base64)
}

fn to_json(payload: &[u8], dates: Dates) -> Option<String> {
    let raw = Raw::parse(payload).ok()?;
    let mut out = String::with_capacity(payload.len() * 2);
    value(&mut out, raw, 0, dates);
    Some(out)
}

fn value(out: &mut String, raw: Raw<'_>, depth: usize, dates: Dates) {
    match raw.value() {
        Value::Nil => out.push_str("null"),
        Value::Bool(value) => put(out, format_args!("{value}")),
        Value::Int(value) => put(out, format_args!("{value}")),
        Value::Float(value) if !value.is_finite() => {
            put(out, format_args!("{{\"$number\": \"{}\"}}", non_finite_name(value)))
        }
        // Formatted as f32, because widening 0.1 to 64 bits adds digits.
        Value::Float(value) if raw.bytes()[0] == FLOAT32 => put(out, format_args!("{:?}", value as f32)),
        Value::Float(value) => put(out, format_args!("{value:?}")),
        Value::Str(bytes) => text(out, bytes),
        Value::Bin(bytes) => put(out, format_args!("{{\"$bytes\": \"{}\"}}", BASE64_STANDARD.encode(bytes))),
        Value::Absent => extension(out, EXT_UNDEFINED, undefined_data(raw.bytes())),
        Value::Ext(EXT_TIMESTAMP, bytes) if dates == Dates::Readable => match date::to_text(bytes) {
            Some(time) => put(out, format_args!("{{\"$ext\": [\"{}\", \"{time}\"]}}", date::TYPE_NAME)),
            None => extension(out, EXT_TIMESTAMP, bytes),
        },
        Value::Ext(kind, bytes) => match long_integer::digits(kind, bytes) {
            Some(digits) => out.push_str(digits),
            None => extension(out, kind, bytes),
        },
        Value::Array(items) => {
            list(out, depth, ('[', ']'), items.iter(), |out, item| value(out, item, depth + 1, dates))
        }
        Value::Map(map) if map.spans().all(|(key, _)| is_utf8_string(key)) && !looks_tagged(raw) => {
            list(out, depth, ('{', '}'), map.spans(), |out, (key, field_value)| {
                value(out, key, depth + 1, dates);
                out.push_str(": ");
                value(out, field_value, depth + 1, dates);
            });
        }
        Value::Map(map) => {
            out.push_str("{\"$map\": ");
            list(out, depth, ('[', ']'), map.spans(), |out, (key, field_value)| {
                out.push('[');
                value(out, key, depth + 1, dates);
                out.push_str(", ");
                value(out, field_value, depth + 1, dates);
                out.push(']');
            });
            out.push('}');
        }
    }
}

fn list<T>(
    out: &mut String,
    depth: usize,
    (open, close): (char, char),
    items: impl Iterator<Item = T>,
    mut write: impl FnMut(&mut String, T),
) {
    out.push(open);
    let mut empty = true;
    for item in items {
        if !empty {
            out.push(',');
        }
        empty = false;
        newline(out, depth + 1);
        write(out, item);
    }
    if !empty {
        newline(out, depth);
    }
    out.push(close);
}

fn newline(out: &mut String, depth: usize) {
    out.push('\n');
    out.extend(std::iter::repeat_n("  ", depth));
}

fn put(out: &mut String, text: std::fmt::Arguments<'_>) {
    out.write_fmt(text).expect("writing to a String cannot fail");
}

fn text(out: &mut String, bytes: &[u8]) {
    match std::str::from_utf8(bytes) {
        Ok(text) => quote(out, text),
        Err(_) => put(out, format_args!("{{\"$text\": \"{}\"}}", BASE64_STANDARD.encode(bytes))),
    }
}

fn extension(out: &mut String, kind: i8, bytes: &[u8]) {
    put(out, format_args!("{{\"$ext\": [{kind}, \"{}\"]}}", BASE64_STANDARD.encode(bytes)));
}

/// Returns the data of an encoded extension of type 0, without its header.
fn undefined_data(bytes: &[u8]) -> &[u8] {
    let header_bytes = match bytes[0] {
        0xc7 => 3,
        0xc8 => 4,
        0xc9 => 6,
        _ => 2,
    };
    &bytes[header_bytes..]
}

fn non_finite_name(value: f64) -> &'static str {
    match value {
        _ if value.is_nan() => "NaN",
        _ if value > 0.0 => "Infinity",
        _ => "-Infinity",
    }
}

fn is_utf8_string(key: Raw<'_>) -> bool {
    matches!(key.value(), Value::Str(bytes) if std::str::from_utf8(bytes).is_ok())
}

/// Returns whether a map would be parsed as a tagged value.
fn looks_tagged(raw: Raw<'_>) -> bool {
    let Value::Map(map) = raw.value() else { return false };
    let mut keys = map.spans().map(|(key, _)| key.value());
    match (keys.next(), keys.next()) {
        (Some(Value::Str(name)), None) => TAGS.iter().any(|tag| tag.as_bytes() == name),
        _ => false,
    }
}

#[cfg(test)]
#[path = "edit_tests.rs"]
mod edit_tests;
