//! Tells a job's hash from an application's own hash under the same prefix. `is_job` in `scripts/unchanged.lua` checks the same.

use crate::layout::fields::Record;
use crate::transport::connection::Connection;
use crate::transport::value::{list, number, text};
use onceover_backend::{Error, JobState};
use redis::cmd;

/// The Lua source that has the names of all fields of a job, in its only string.
const FIELDS_SOURCE: &str = include_str!("../scripts/job_fields.lua");

/// Returns whether a hash is a job, or a fragment that a library wrote after the job had been deleted. `record` must include `opts`.
pub async fn is_job(conn: &Connection, hash: &str, record: &Record, state: JobState) -> Result<bool, Error> {
    let has = |field: &str| record.get(field).is_some();
    if has("timestamp") && has("opts") && has("name") {
        return Ok(true);
    }
    // Only an add writes these two, and it also writes the options.
    if state == JobState::InNoList && (has("name") || has("timestamp")) && !has("opts") {
        return Ok(false);
    }
    let known: Vec<&str> = FIELDS_SOURCE.split(['[', ']']).nth(2).unwrap_or_default().split_whitespace().collect();
    if number(&conn.query_one(cmd("HLEN").arg(hash)).await?) > Some(known.len() as i64) {
        return Ok(false);
    }
    let fields = conn.query_one(cmd("HKEYS").arg(hash)).await?;
    Ok(list(&fields).iter().all(|field| text(field).is_some_and(|field| known.contains(&field.as_str()))))
}
