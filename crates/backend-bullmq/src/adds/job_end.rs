//! Reads how a removed job ended from its queue's events, which outlive the job.

use crate::adds::tracer::{EntryId, entry_id};
use crate::keys::duplicates::EVENTS_MAX;
use crate::transport::connection::Connection;
use crate::transport::events::{self, EventKind};
use crate::transport::keyspace::Keyspace;
use crate::transport::ranges::{run_script, safe_count};
use crate::transport::servers::Servers;
use crate::transport::value::{list, text};
use onceover_backend::record::JobEnd;
use onceover_backend::{Add, Error, ErrorKind, JobState};
use redis::{Value, cmd};

const READ_FAILURE: &str = include_str!("../scripts/read_failure.lua");
const ERROR_BYTES_MAX: usize = 1_000;

/// Returns `None` if the events do not reach back to the add, because they could then be about a later job with the same ID.
pub async fn read(servers: &Servers, add: &Add) -> Result<Option<JobEnd>, Error> {
    let Some((added, id)) = entry_id(add).zip(add.job.as_ref()) else { return Ok(None) };
    let keyspace = Keyspace::from(&add.queue);
    let conn = servers.for_queue(&keyspace).await?;
    let mut last_change = None;
    let mut runs = 0;
    let mut oldest = None;
    let mut scanned = 0;
    while oldest.is_none_or(|oldest| oldest > added) {
        let entries = events::before(&conn, &keyspace, oldest).await?.entries;
        scanned += entries.len();
        if entries.is_empty() || scanned > EVENTS_MAX {
            return Ok(None);
        }
        oldest = Some(entries[0].id);
        for entry in entries.iter().rev().take_while(|entry| entry.id > added) {
            let state = match &entry.kind {
                EventKind::Added { job, .. } if job == id => {
                    last_change = None;
                    runs = 0;
                    continue;
                }
                EventKind::Finished { job, failed: true, .. } if job == id => JobState::Failed,
                EventKind::Finished { job, failed: false, .. } if job == id => JobState::Completed,
                EventKind::Active { job } if job == id => {
                    runs += 1;
                    JobState::Gone
                }
                EventKind::Waiting { job } | EventKind::Delayed { job, .. } if job == id => JobState::Gone,
                _ => continue,
            };
            last_change.get_or_insert((entry.id, state));
        }
    }
    let Some((entry, state)) = last_change else { return Ok(None) };
    let error = if state == JobState::Failed { read_error(&conn, &keyspace, entry).await? } else { None };
    Ok(Some(JobEnd { state, runs, error, is_removed: true, is_lost: false }))
}

/// Returns `None` if the user may not run scripts, and the whole entry could be too large.
async fn read_error(conn: &Connection, keyspace: &Keyspace, (ms, seq): EntryId) -> Result<Option<String>, Error> {
    let stream = keyspace.key("events");
    let id = format!("{ms}-{seq}");
    let args = [id.clone(), ERROR_BYTES_MAX.to_string()];
    if let Some(error) = run_script(conn, READ_FAILURE, std::slice::from_ref(&stream), &args).await? {
        return Ok(error_start(&error));
    }
    match safe_count(conn, &stream, 1, "the queue's events").await {
        Err(error) if error.kind == ErrorKind::TooLarge => return Ok(None),
        count => count?,
    };
    let entries = conn.query_one(cmd("XRANGE").arg(&stream).arg(&id).arg(&id)).await?;
    let Some([_, fields]) = list(&entries).first().map(list) else { return Ok(None) };
    let field = list(fields).as_chunks::<2>().0.iter().find(|pair| text(&pair[0]).as_deref() == Some("failedReason"));
    Ok(field.and_then(|pair| error_start(&pair[1])))
}

fn error_start(value: &Value) -> Option<String> {
    let Value::BulkString(bytes) = value else { return None };
    Some(String::from_utf8_lossy(&bytes[..bytes.len().min(ERROR_BYTES_MAX)]).into_owned())
}
