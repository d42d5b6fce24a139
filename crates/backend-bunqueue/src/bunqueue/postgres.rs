//! Works around bunqueue's PostgreSQL mode. There, `GetDeduplicationJobId` returns the first job that has the key, even one that has
//! finished, or has been retried since, which does not take the key again. The real owner is the one other job that has it.

use crate::packed::pack;
use crate::{Client, Row, ServerKind, parse, rate_limit};
use onceover_backend::budget::Backoff;
use onceover_backend::{AddRequest, Error};
use serde_json::{Value, json};

/// Returns whether the server uses PostgreSQL. No command reports that, but only then is `GetLogs` asynchronous, so that a later
/// `Ping` overtakes it. Most other reads are asynchronous with any storage.
pub async fn is_in_use(client: &Client) -> Result<bool, Error> {
    if client.kind() != ServerKind::Bunqueue {
        return Ok(false);
    }
    if let Some(is_in_use) = client.uses_postgres.get() {
        return Ok(*is_in_use);
    }
    let logs = pack(&json!({ "cmd": "GetLogs", "id": "onceover-probe" }));
    let ping = pack(&json!({ "cmd": "Ping" }));
    // A pipeline does not reconnect.
    client.now().await?;
    let mut backoff = Backoff::default();
    loop {
        let responses = client.connection().send_all_with_bodies(&[&logs, &ping], &|| false).await?;
        if let [Some(logs), Some(ping)] = &responses[..] {
            return Ok(*client.uses_postgres.get_or_init(|| ping.position < logs.position));
        }
        if !backoff.wait().await {
            return Err(rate_limit::error());
        }
    }
}

/// Whether a job has been retried after it had finished.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Retried {
    No,
    /// The timeline is full, or has a step that a retry after `Discard` shares with other changes.
    Maybe,
    Yes,
}

impl Retried {
    pub fn of(record: &Value) -> Retried {
        let steps = record["timeline"].as_array().map_or(&[][..], Vec::as_slice);
        let mut retried = if parse::is_timeline_full(record) { Retried::Maybe } else { Retried::No };
        for [before, step] in steps.array_windows() {
            // The step that follows a failed attempt has the number of the next one.
            if !matches!(step["state"].as_str(), Some("waiting" | "waiting-children")) || !step["attempt"].is_null() {
                continue;
            }
            if before["state"] == "failed" || before["state"] == "completed" {
                return Retried::Yes;
            }
            retried = Retried::Maybe;
        }
        retried
    }
}

/// Returns whether a job is known to have lost its key by finishing, even if it has been retried since.
pub async fn has_lost_key(client: &Client, row: &Row) -> Result<bool, Error> {
    Ok(!row.job.state.is_unfinished() || (row.retried == Retried::Yes && is_in_use(client).await?))
}

/// Returns whether another job can hold the key for which the server has reported this owner.
pub async fn may_hide_owner(client: &Client, reported: Option<&Row>) -> Result<bool, Error> {
    Ok(reported.is_some_and(|row| !is_certain_owner(row)) && is_in_use(client).await?)
}

/// Returns whether a job that has a key certainly holds it, unless its TTL has expired. Only an owner can have a deferred add.
pub fn is_certain_owner(row: &Row) -> bool {
    row.job.state.is_unfinished() && (row.retried == Retried::No || row.deferred_version.is_some())
}

/// Reads a job again, and returns it if it has `key` and is not known to have lost it.
pub async fn read_if_owner(client: &Client, id: &str, key: &str) -> Result<Option<Row>, Error> {
    let Some(row) = client.row(id).await?.filter(|row| row.job.key.as_deref() == Some(key)) else { return Ok(None) };
    Ok((!has_lost_key(client, &row).await?).then_some(row))
}

/// Fails if an unfinished job depends on an earlier job with an add's custom ID, which makes the server reject the add. A replacement
/// would already have removed the key's owner by then. For a deferred add, that rejection makes the server refuse all connections.
pub async fn check_job_id(client: &Client, request: &AddRequest, is_deferred: bool) -> Result<(), Error> {
    let Some(id) = &request.job.id else { return Ok(()) };
    if !(request.job.keep_last || request.job.replace) || !is_in_use(client).await? {
        return Ok(());
    }
    let message = match client.result_readers().await? {
        Some(readers) => {
            let Some(dependent) = readers.get(id).and_then(|jobs| jobs.first()) else { return Ok(()) };
            dependent_refusal(dependent, id)
        }
        None if is_deferred => format!(
            "The server has too many jobs to check whether one depends on the ID `{id}`, in which case a deferred add would stop the \
             server. Try again after the key's owner has finished."
        ),
        None => return Ok(()),
    };
    Err(Error::invalid("jobId", message))
}

/// Works like [`check_job_id`] for an add whose rejection is harmless, so only the waiting parents are searched.
pub async fn check_waiting_parents(client: &Client, request: &AddRequest) -> Result<(), Error> {
    let Some(id) = &request.job.id else { return Ok(()) };
    if !is_in_use(client).await? || client.state(id).await?.is_none() {
        return Ok(());
    }
    match client.dependents(std::slice::from_ref(id)).await?.concat().first() {
        Some(dependent) => Err(Error::invalid("jobId", dependent_refusal(dependent, id))),
        None => Ok(()),
    }
}

fn dependent_refusal(dependent: &str, id: &str) -> String {
    format!(
        "Job `{dependent}` depends on an earlier job with the ID `{id}`, so PostgreSQL does not allow that ID. If job `{id}` has failed, \
         retry it instead. Otherwise try again after job `{dependent}` has finished or been removed."
    )
}
