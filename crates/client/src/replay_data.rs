//! Other data for the replay of a job.

use onceover_backend::{Error, ErrorKind};
use onceover_wire::json::from_json;
use onceover_wire::long_integer::for_each_rounded;
use serde_json::Value;

/// Replaces the data in a job record, and drops a key that a rule made of the old data.
///
/// # Errors
/// The text is not JSON, or holds an integer that cannot be sent without rounding.
pub(crate) fn with_data(mut record: Value, json: &str) -> Result<Value, Error> {
    let invalid = |error| Error::new(ErrorKind::InvalidInput, format!("The payload is not valid JSON: {error}."));
    record["data"] = serde_json::from_str(json).map_err(invalid)?;
    let mut too_long = None;
    for_each_rounded(&from_json(json.as_bytes()).map_err(invalid)?, &mut |_, digits, _| {
        if digits.parse::<i64>().is_err() && digits.parse::<u64>().is_err() {
            too_long = Some(format!("The number {digits} does not fit in 64 bits. Use a string instead."));
        }
    });
    if let Some(text) = too_long {
        return Err(Error::new(ErrorKind::InvalidInput, text));
    }
    if record["uniqueKey"].as_str().is_some_and(|key| key.starts_with("rule:[") && key.ends_with(']')) {
        record["uniqueKey"] = Value::Null;
    }
    Ok(record)
}
