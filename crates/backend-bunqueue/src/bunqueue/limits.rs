//! The limits that a bunqueue server applies to the fields of an add.

use super::features::Feature;
use crate::{Client, Push};
use onceover_backend::Error;
use onceover_wire::json::to_json;
use serde_json::Value;
use std::ops::RangeInclusive;

const DAY_MS: i64 = 86_400_000;
/// JavaScript measures text in UTF-16 units.
const NAME_UNITS_MAX: usize = 256;
const PAYLOAD_UNITS_MAX: usize = 10 * 1024 * 1024;

pub fn check(client: &Client, Push { fields, data }: &Push) -> Result<(), Error> {
    let invalid = |field: &'static str, rule: &str| {
        Err(Error::invalid(field, format!("On a bunqueue server, `{field}` must {rule}.")))
    };
    let queue = fields["queue"].as_str().unwrap_or_default();
    if queue.is_empty() || !queue.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"_-.:".contains(&byte)) {
        return invalid("queue", "consist of A-Z, a-z, 0-9 and `_ - . :`");
    }
    for field in ["queue", "name"] {
        if fields[field].as_str().unwrap_or_default().encode_utf16().count() > NAME_UNITS_MAX {
            return invalid(field, &format!("have at most {NAME_UNITS_MAX} characters"));
        }
    }
    if data.as_deref().is_some_and(|data| to_json(data).encode_utf16().count() > PAYLOAD_UNITS_MAX) {
        return invalid("data", "be at most 10 MiB as JSON");
    }
    match out_of_range(client, fields).first() {
        Some((field, range)) => invalid(field, &format!("be between {} and {}", range.start(), range.end())),
        None => Ok(()),
    }
}

/// Returns the numeric fields that the server would reject, with their ranges.
pub(super) fn out_of_range(client: &Client, fields: &Value) -> Vec<(&'static str, RangeInclusive<i64>)> {
    // A newer server limits only the priority within a group.
    let is_limited = |field| client.lacks(Feature::WideRanges) || (field == "priority" && !fields["groupId"].is_null());
    let priorities = if fields["groupId"].is_null() { -1_000_000..=1_000_000 } else { 0..=2_097_151 };
    let ranges = [
        ("priority", &fields["priority"], priorities),
        ("delay", &fields["delay"], 0..=365 * DAY_MS),
        ("ttl", &fields["ttl"], 0..=365 * DAY_MS),
        ("timeout", &fields["timeout"], 0..=DAY_MS),
        ("maxAttempts", &fields["maxAttempts"], 1..=1_000),
        ("backoff", &fields["backoff"], 0..=DAY_MS),
        ("backoff.delay", &fields["backoff"]["delay"], 0..=DAY_MS),
    ];
    let mut rejected = Vec::new();
    for (field, value, range) in ranges {
        if is_limited(field) && value.as_f64().is_some_and(|value| !range.contains(&(value as i64))) {
            rejected.push((field, range));
        }
    }
    rejected
}
