//! Adds a job, leaving Redis in the same state as Bull's `add`.

use super::script;
use crate::changes::add::StoredJob;
use crate::transport::connection::Connection;
use crate::transport::keyspace::Keyspace;
use crate::transport::value::{list, number, text};
use onceover_backend::batch_checks::once_per_batch;
use onceover_backend::scripted::{loose_flag, loose_number, requested_id};
use onceover_backend::{AddRequest, AddResult, Decision, Error, ErrorKind, interrupt};
use redis::{Pipeline, cmd};
use serde_json::{Value as Json, json};

/// The name of a job that is added without one. Only such a job reaches a processor without a name.
pub const DEFAULT_NAME: &str = "__default__";

/// Fails if [`add`] would refuse the job now.
pub async fn check_add(conn: &Connection, keyspace: &Keyspace, job: &StoredJob<'_>) -> Result<(), Error> {
    let options: Json = with_timestamp(job.options, 0).ok_or_else(foreign_options)?.parse().unwrap_or_default();
    if options["jobId"].is_null() && job.saved_state.is_none() {
        once_per_batch(conn.check_name("next ID", keyspace), check_next_id(conn, keyspace)).await?;
    }
    Ok(())
}

/// Fails if a job has the next generated ID. The script checks that again for each add.
async fn check_next_id(conn: &Connection, keyspace: &Keyspace) -> Result<(), Error> {
    let last = number(&conn.query_one(cmd("GET").arg(keyspace.key("id"))).await?).unwrap_or(0);
    let next = last.saturating_add(1).to_string();
    if number(&conn.query_one(cmd("EXISTS").arg(keyspace.key(&next))).await?) == Some(1) {
        return Err(collision(&next));
    }
    Ok(())
}

fn foreign_options() -> Error {
    Error::new(ErrorKind::InvalidInput, "The job cannot be replayed because its options are not in Bull's format.")
}

fn collision(id: &str) -> Error {
    Error::new(
        ErrorKind::Forbidden,
        format!("The add would overwrite job {id}, whose custom ID is the queue's next job number."),
    )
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

/// Adds a job. Bull saves the time of the add among the options, so only that option changes.
pub async fn add(
    conn: &Connection,
    keyspace: &Keyspace,
    job: &StoredJob<'_>,
    request: &AddRequest,
) -> Result<AddResult, Error> {
    let now = crate::now(conn).await?;
    let stored = with_timestamp(job.options, now).ok_or_else(foreign_options)?;
    let options: Json = stored.parse().unwrap_or_default();
    let id = requested_id(&options["jobId"]).unwrap_or_default();
    let delay = job.delay(&options, now).max(0.0).to_string();
    let priority = loose_number(&options["priority"]).unwrap_or(0.0).to_string();
    // Bull reads this flag in JavaScript.
    let is_lifo = loose_flag(&options["lifo"]) && options["lifo"] != 0 && options["lifo"] != "";
    let ttl = loose_number(&options["debounce"]["ttl"]).filter(|ttl| *ttl >= 1.0).map(|ttl| (ttl as u64).to_string());
    let (timestamp, push, ttl) = (now.to_string(), if is_lifo { "RPUSH" } else { "LPUSH" }, ttl.unwrap_or_default());
    let args = [id.as_str(), job.name, job.data, &stored, &timestamp, &delay, &priority, push, job.key, &ttl];
    let source = script::source(include_str!("scripts/add.lua"));
    loop {
        let response = crate::changes::script::run_add(conn, &source, &[keyspace.key("")], &args, request).await?;
        let [decision, id] = [0, 1].map(|index| list(&response).get(index).and_then(text).unwrap_or_default());
        if decision != "collision" {
            return Ok(AddResult { added_at: Some(now), ..AddResult::new(Decision::parse(&decision), id) });
        }
        if job.saved_state.is_none() {
            return Err(collision(&id));
        }
        // An undo can itself have brought back that job, so it skips the number, as a duplicate add would.
        interrupt::check()?;
        conn.check(conn.write(Pipeline::new().cmd("INCR").arg(keyspace.key("id"))).await?.pop().unwrap_or_default())?;
    }
}
