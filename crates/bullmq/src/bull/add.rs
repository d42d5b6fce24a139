//! Adds a job, leaving Redis in the same state as Bull's `add`.

use super::script;
use crate::add::{StoredJob, common_options};
use crate::connection::Connection;
use crate::keyspace::Keyspace;
use crate::value::{list, text};
use onceover_backend::{AddResult, Decision, Error, ErrorKind, NewJob};
use serde_json::{Value as Json, json};

/// The name of a job that is added without one. Only such a job reaches a processor without a name.
pub const DEFAULT_NAME: &str = "__default__";

/// Adds a job that has passed [`check`](crate::add::check).
pub async fn add(conn: &Connection, keyspace: &Keyspace, job: &NewJob) -> Result<AddResult, Error> {
    let now = crate::now(conn).await?;
    let mut options = common_options(job, 1);
    (options["delay"], options["timestamp"]) = (json!(job.delay_ms.unwrap_or(0)), json!(now));
    if let Some(key) = &job.key {
        options["debounce"] = job.ttl_ms.map_or_else(|| json!({ "id": key }), |ttl| json!({ "id": key, "ttl": ttl }));
    }
    let name = if job.name.is_empty() { DEFAULT_NAME } else { &job.name };
    let key = job.key.as_deref().unwrap_or_default();
    send(conn, keyspace, &StoredJob { name, data: &job.data, options: &options.to_string(), key }, now).await
}

/// Adds a stored job again. Bull saves the time of the add among the options, so only that option changes.
pub async fn replay(conn: &Connection, keyspace: &Keyspace, job: &StoredJob<'_>) -> Result<AddResult, Error> {
    let now = crate::now(conn).await?;
    let options = with_timestamp(job.options, now).ok_or_else(|| {
        Error::new(ErrorKind::Forbidden, "The job cannot be replayed because its options are not in Bull's format.")
    })?;
    send(conn, keyspace, &StoredJob { options: &options, ..*job }, now).await
}

/// Replaces the top-level `timestamp` in JSON text, and keeps every other byte.
fn with_timestamp(options: &str, timestamp: i64) -> Option<String> {
    let mut expected: Json = options.parse().ok()?;
    let old = format!("\"timestamp\":{}", std::mem::replace(expected.get_mut("timestamp")?, json!(timestamp)));
    let replaced_at =
        |index: usize| format!("{}\"timestamp\":{timestamp}{}", &options[..index], &options[index + old.len()..]);
    // A nested object can have the same field.
    let mut candidates = options.rmatch_indices(&old).map(|(index, _)| replaced_at(index));
    candidates.find(|candidate| candidate.parse::<Json>().is_ok_and(|parsed| parsed == expected))
}

async fn send(conn: &Connection, keyspace: &Keyspace, job: &StoredJob<'_>, now: i64) -> Result<AddResult, Error> {
    let bytes = job.name.len() + job.data.len() + job.options.len() + job.key.len();
    conn.current_headroom().await?.check_write("the job", bytes as u64)?;
    let options: Json = job.options.parse().unwrap_or_default();
    // Bull does not validate options, so an ID can be a number and a number can be a string.
    let number = |value: &Json| value.as_f64().or_else(|| value.as_str()?.parse().ok()).filter(|n: &f64| n.is_finite());
    let id = match &options["jobId"] {
        Json::Number(id) => id.to_string(),
        id => id.as_str().unwrap_or_default().to_owned(),
    };
    let delay = number(&options["delay"]).unwrap_or(0.0).max(0.0).to_string();
    let priority = number(&options["priority"]).unwrap_or(0.0).to_string();
    let is_lifo = options["lifo"] == true || number(&options["lifo"]).is_some_and(|lifo| lifo != 0.0);
    let ttl = number(&options["debounce"]["ttl"]).filter(|ttl| *ttl >= 1.0).map(|ttl| (ttl as u64).to_string());
    let (now, push, ttl) = (now.to_string(), if is_lifo { "RPUSH" } else { "LPUSH" }, ttl.unwrap_or_default());
    let args = [id.as_str(), job.name, job.data, job.options, &now, &delay, &priority, push, job.key, &ttl];
    let response = script::run(conn, keyspace, include_str!("scripts/add.lua"), &args).await?;
    let [decision, id] = [0, 1].map(|index| list(&response).get(index).and_then(text).unwrap_or_default());
    if decision == "collision" {
        let message = format!("The add would overwrite job {id}, whose custom ID is the queue's next job number.");
        return Err(Error::new(ErrorKind::Forbidden, message));
    }
    Ok(AddResult { decision: Decision::parse(&decision), job: id })
}
