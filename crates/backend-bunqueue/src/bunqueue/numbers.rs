//! bunqueue keeps a key or job ID that was sent as a number apart from the same digits in a string. Onceover shows both as text.

use crate::{Client, ServerKind};
use onceover_backend::Error;
use serde_json::{Value, json};

pub const SHARED_ID: &str = "Two jobs have this ID, one as a number and one as a string. Changing one could delete the other, so let them finish first.";

/// The greatest integer that JavaScript represents exactly.
const SAFE_MAX: u64 = (1 << 53) - 1;

/// Returns a key or job ID as text. bunqueue treats the number 0 as absent.
pub fn to_text(name: &Value) -> Option<String> {
    if let Some(text) = name.as_str() {
        return Some(text.to_owned());
    }
    name.as_f64().filter(|number| *number != 0.0).map(|number| number.to_string())
}

/// Returns the number that [`to_text`] would turn into this text.
pub fn from_text(text: &str) -> Option<Value> {
    let number: f64 = text.parse().ok()?;
    if !number.is_finite() || number == 0.0 || number.to_string() != text {
        return None;
    }
    let integer = text.parse::<i64>().ok().filter(|integer| integer.unsigned_abs() <= SAFE_MAX);
    Some(integer.map_or_else(|| number.into(), Value::from))
}

/// Returns each value that a server may hold for this text, starting with the string.
pub fn forms(text: &str) -> Vec<Value> {
    [text.into()].into_iter().chain(from_text(text)).collect()
}

/// Returns the ID that a command about the job `record` must have, or `None` if [another job shares it](SHARED_ID).
///
/// A read by a string also finds the database row of a job that the server holds under a number, but a change does not.
pub async fn held_id(client: &Client, record: &Value) -> Result<Option<Value>, Error> {
    let id = &record["id"];
    let Some(number) = id.as_str().and_then(from_text).filter(|_| client.kind() == ServerKind::Bunqueue) else {
        return Ok(Some(id.clone()));
    };
    let response = match client.connection().try_query(json!({ "cmd": "GetJob", "id": number })).await? {
        Err(rejection) if rejection.is_not_found() => return Ok(Some(id.clone())),
        response => response?,
    };
    let other = &response["job"];
    if !other["id"].is_number() {
        return Ok(Some(id.clone()));
    }
    if ["queue", "createdAt", "data"].iter().all(|field| other[field] == record[field]) {
        return Ok(Some(number));
    }
    Ok((other["state"] == "completed").then(|| id.clone()))
}
