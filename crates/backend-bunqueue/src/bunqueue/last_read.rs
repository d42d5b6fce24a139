//! Reads a job in the same write as a command that can delete it. bunqueue has no conditional commands, but unless it uses PostgreSQL, it
//! handles the commands that arrive together before it serves another client. The read thus shows what was deleted, even if another
//! client has edited the job or reused its ID since the last check.

use super::deferred;
use crate::checked::{Checkpoint, outdated};
use crate::packed::{PackedRecord, pack, record_in};
use crate::response::Response;
use crate::{Client, copies, parse};
use bytes::BytesMut;
use onceover_backend::saved::{DeferredCopy, amend_copy, record_unchecked};
use onceover_backend::{Error, Job, JobState, Outcome};
use serde_json::{Value, json};

/// A larger command can arrive well after the read before it, so the read is repeated after it. bunqueue runs that first too, because a
/// change waits for its locks.
const SMALL_COMMAND_BYTES: usize = 8 * 1024;

/// Sends `command` at most once, on a connection that has just responded. Also returns the records that were read of the jobs `ids`.
/// bunqueue looks up their `state` later than the rest, possibly after the command.
pub async fn execute(
    client: &Client,
    since: Checkpoint,
    command: &[u8],
    ids: &[&Value],
) -> Result<(Response, Vec<PackedRecord>), Error> {
    let reads: Vec<BytesMut> = ids.iter().map(|id| pack(&json!({ "cmd": "GetJob", "id": id }))).collect();
    let mut commands: Vec<&[u8]> = reads.iter().map(AsRef::as_ref).collect();
    let index = commands.len();
    commands.push(command);
    if command.len() > SMALL_COMMAND_BYTES {
        commands.extend_from_within(..index);
    }
    let mut responses = client.connection().execute_all_checked(since, &commands).await?;
    let executed = responses.remove(index).ok_or_else(outdated)?;
    let records = responses.iter().flatten().filter_map(|read| record_in(&read.body)).collect();
    Ok((executed.response, records))
}

/// Sends a `command` that removes the job `checked`, which had this `record`. Amends the job's saved copy if something else was removed.
/// Returns `None` if the job had completed by then, which does not stop the `Cancel` of bunqueue 2.9.14 and later.
pub async fn remove(
    client: &Client,
    since: Checkpoint,
    checked: &Job,
    record: &Value,
    command: &Value,
) -> Result<Option<Response>, Error> {
    let (response, mut records) = execute(client, since, &pack(command), &[&record["id"]]).await?;
    let may_be_removed = match &response {
        Ok(response) => response["data"]["removed"] != false,
        Err(rejection) => rejection.is_storage_error(),
    };
    if !may_be_removed {
        return Ok(Some(response));
    }
    // The rate limit can refuse only the read, and PostgreSQL can run it after the removal.
    let Some(mut found) = records.pop() else {
        record_unchecked(checked);
        return Ok(Some(response));
    };
    if checked.state.is_unfinished() && found.record["completedAt"].as_f64() > record["completedAt"].as_f64() {
        return Ok(None);
    }
    // The job can have run and failed since the check, and have received a deferred add meanwhile.
    if deferred::version(&found.record).is_some_and(|version| Some(version) != deferred::version(record)) {
        let now = client.now().await.ok().or(checked.added_at).unwrap_or_default();
        let mut copy = DeferredCopy::new(deferred::version(record), now);
        deferred::update_copy(&mut copy, &found);
        copy.settle(Ok(if response.is_ok() { Outcome::Applied } else { Outcome::Unknown(String::new()) }));
    }
    found.record["state"] = state_at_removal(checked, &found.record).as_str().into();
    if copies::version(&found.record) != copies::version(record) {
        amend_copy(checked, client.copy_of(found).await);
    }
    Ok(Some(response))
}

fn state_at_removal(checked: &Job, record: &Value) -> JobState {
    if parse::timestamp(&record["createdAt"]) == checked.added_at || checked.state == JobState::Failed {
        return checked.state;
    }
    JobState::parse(parse::last_state(record)).unwrap_or(JobState::Waiting)
}
