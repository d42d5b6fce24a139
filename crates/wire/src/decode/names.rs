//! Validation shared by several commands: queue names, job names and payloads.

use super::Result;
use super::fields::{Fields, utf8};
use crate::canonical::CanonicalError;
use crate::json_size::json_units;
use crate::limits::{NAME_CHARS_MAX, PAYLOAD_JSON_UNITS_MAX};
use crate::msgpack::{Raw, Value};
use crate::normalize::normalize;
use crate::request::DecodeError;
use onceover_engine::api::worker_command::Claim;
use onceover_engine::model::add_notes::LongInteger;
use onceover_engine::model::ids::JobId;
use onceover_engine::model::job_spec::Payload;
use std::sync::Arc;

/// Reads and validates the `queue` field.
pub fn queue(fields: &Fields<'_>) -> Result<Arc<str>> {
    queue_text(fields).map(Arc::from)
}

/// Reads and validates the `queue` field without copying it.
pub fn queue_text<'a>(fields: &Fields<'a>) -> Result<&'a str> {
    let name = fields.text("queue")?.unwrap_or_default();
    check_queue(name).map(|()| name)
}

pub fn check_queue(name: &str) -> Result<()> {
    let allowed = |byte: u8| byte.is_ascii_alphanumeric() || matches!(byte, b'_' | b'-' | b'.' | b':');
    if name.is_empty() {
        Err(DecodeError::in_field("queue", "Queue name is required"))
    } else if longer_than(name, NAME_CHARS_MAX) {
        Err(DecodeError::in_field("queue", format!("Queue name too long (max {NAME_CHARS_MAX} characters)")))
    } else if !name.bytes().all(allowed) {
        Err(DecodeError::in_field("queue", "Queue name contains invalid characters"))
    } else {
        Ok(())
    }
}

pub fn job_name(value: Value<'_>) -> Result<&str> {
    let text = match value {
        Value::Str(text) => utf8(text)?,
        Value::Absent | Value::Nil | Value::Bool(_) | Value::Int(_) | Value::Float(_) => "",
        Value::Bin(_) | Value::Ext(..) | Value::Array(_) | Value::Map(_) => "",
    };
    if text.is_empty() || longer_than(text, NAME_CHARS_MAX) {
        let error = format!("Job name must be a non-empty string of at most {NAME_CHARS_MAX} characters");
        return Err(DecodeError::in_field("name", error));
    }
    Ok(text)
}

/// Compares the length in UTF-16 units, as JavaScript counts it. Stops at the limit.
pub fn longer_than(text: &str, chars_max: usize) -> bool {
    // A UTF-16 unit takes one to three bytes in UTF-8.
    text.len() > chars_max && text.encode_utf16().take(chars_max + 1).count() > chars_max
}

/// Rejects a payload whose JSON form exceeds the size limit.
pub fn check_payload(raw: Raw<'_>) -> Result<()> {
    // A byte expands to at most six units, as an escaped control character.
    const UNITS_PER_BYTE_MAX: usize = 6;
    if raw.bytes().len() <= PAYLOAD_JSON_UNITS_MAX / UNITS_PER_BYTE_MAX {
        return Ok(());
    }
    let units = match json_units(raw.bytes(), PAYLOAD_JSON_UNITS_MAX) {
        Ok(units) => units,
        Err(CanonicalError::TooLong) => usize::MAX,
        // A payload with invalid UTF-8 is accepted, so count its bytes instead.
        Err(CanonicalError::NotText | CanonicalError::Malformed) => raw.bytes().len(),
    };
    if units > PAYLOAD_JSON_UNITS_MAX {
        return Err(DecodeError::in_field("data", "Job data too large (max 10MB)"));
    }
    Ok(())
}

/// Copies a payload out of the read buffer, because a slice would keep the whole buffer alive for one small job.
pub fn payload(raw: Raw<'_>) -> Payload {
    add_payload(raw, &mut Vec::new())
}

/// Copies the payload of an add, and appends its long integers to `long`.
pub fn add_payload(raw: Raw<'_>, long: &mut Vec<LongInteger>) -> Payload {
    Arc::from(&*normalize(raw, long))
}

/// Reads `id` and `token`. An empty token counts as missing.
pub fn claim(fields: &Fields<'_>) -> Result<Claim> {
    let id = fields.job_id("id")?;
    let token = fields.non_empty_text("token")?.map(str::to_owned);
    Ok(Claim { id, token })
}

pub fn optional_job_id(fields: &Fields<'_>, name: &str) -> Result<Option<JobId>> {
    Ok(fields.ident(name)?.map(|text| JobId::parse(&text)))
}
