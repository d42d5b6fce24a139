//! The `Idempotency-Key` header, which gives an add its deduplication key (docs/http.md, "Idempotent requests").

use crate::rest::call::Call;
use crate::rest::remarks::as_map;
use axum::http::HeaderMap;
use bytes::BytesMut;
use onceover_wire::msgpack::write::{self, MapWriter};
use onceover_wire::msgpack::{Raw, Value};

pub const HEADER: &str = "Idempotency-Key";
const TTL_MS: i64 = 24 * 60 * 60 * 1000;
/// Precedes a job's index in the keys of a batch. A header cannot contain this control character, so no other header yields the same key.
const INDEX_SEPARATOR: char = '\u{1f}';

/// The value of the header, if the request has one.
pub struct IdempotencyKey(Option<String>);

impl IdempotencyKey {
    /// Reads the header for a request that runs `cmd`. Commands that add no job ignore it.
    ///
    /// # Errors
    /// The header is empty, repeated or not UTF-8.
    pub fn read(cmd: &str, headers: &HeaderMap) -> Result<IdempotencyKey, String> {
        let mut values = headers.get_all(HEADER).iter();
        let Some(value) = values.next().filter(|_| matches!(cmd, "PUSH" | "PUSHB")) else {
            return Ok(IdempotencyKey(None));
        };
        let text = std::str::from_utf8(value.as_bytes()).map_err(|_| format!("The {HEADER} header must be UTF-8"))?;
        // The IETF draft puts the value in quotes. Most clients do not.
        match text.strip_circumfix('"', '"').unwrap_or(text) {
            "" => Err(format!("The {HEADER} header is empty")),
            _ if values.next().is_some() => Err(format!("The request has more than one {HEADER} header")),
            key => Ok(IdempotencyKey(Some(key.to_owned()))),
        }
    }

    /// Gives the key to an add, or the key and an index to each job of a batch. An add that has its own key keeps it.
    pub fn apply(&self, call: Call) -> Call {
        let Some(key) = &self.0 else { return call };
        let is_batch = call.get("cmd").is_some_and(|cmd| cmd.value() == Value::Str(b"PUSHB"));
        let changed = match call.get("jobs").map(Raw::value) {
            Some(Value::Array(jobs)) if is_batch => {
                let mut out = BytesMut::new();
                write::array(&mut out, jobs.len());
                for (index, job) in jobs.iter().enumerate() {
                    write_job(&mut out, job, &format!("{key}{INDEX_SEPARATOR}{index}"));
                }
                Some(("jobs", out))
            }
            _ if is_batch => None,
            _ => options_with_key(|name| call.get(name), key),
        };
        changed.into_iter().fold(call, |call, (name, value)| call.raw(name, value.into()))
    }
}

fn write_job(out: &mut BytesMut, job: Raw<'_>, key: &str) {
    let fields = as_map(job);
    let options = options_with_key(|name| fields?.get(name).filter(|value| !value.is_nil()), key);
    let Some((fields, (option, value))) = fields.zip(options) else { return write::raw(out, job.bytes()) };
    let mut map = MapWriter::begin(out);
    for (name, value) in fields.iter().filter(|(name, _)| **name != *option.as_bytes()) {
        map.raw(&String::from_utf8_lossy(&name), value.bytes());
    }
    map.raw(option, &value);
}

/// Returns the name and value of an add's deduplication option with `key`. Returns `None` if the add has a key, or if the option is
/// not an object, which the decoder then reports.
fn options_with_key<'a>(field: impl Fn(&str) -> Option<Raw<'a>>, key: &str) -> Option<(&'static str, BytesMut)> {
    let name = if field("dedup").is_none() && field("deduplication").is_some() { "deduplication" } else { "dedup" };
    let given = match field(name) {
        Some(options) => Some(as_map(options)?),
        None => None,
    };
    let is_set = |value: Raw<'_>| !matches!(value.value(), Value::Nil | Value::Bool(false) | Value::Str([]));
    let own_keys = ["key", "id", "hash"].map(|name| given?.get(name));
    if own_keys.into_iter().chain([field("uniqueKey")]).flatten().any(is_set) {
        return None;
    }
    let mut out = BytesMut::new();
    let mut map = MapWriter::begin(&mut out);
    // If a field occurs twice, the last value wins, so the add's own `ttl` overrides this one.
    map.int("ttl", TTL_MS);
    for (name, value) in given.into_iter().flat_map(|options| options.iter()) {
        map.raw(&String::from_utf8_lossy(&name), value.bytes());
    }
    map.str("key", key);
    drop(map);
    Some((name, out))
}
