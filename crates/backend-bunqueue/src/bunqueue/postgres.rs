//! Works around bunqueue's PostgreSQL mode. There, `GetDeduplicationJobId` returns the first job that has the key, even a finished one,
//! and the real owner is the only unfinished job that has it.

use super::numbers;
use crate::job_search::JobSearch;
use crate::packed::pack;
use crate::{Client, Row, ServerKind, rate_limit};
use onceover_backend::JobState::{Active, Delayed, Prioritized, Waiting, WaitingChildren};
use onceover_backend::budget::{Backoff, ROUND_TRIP_BYTES};
use onceover_backend::{Error, ErrorKind, JobState};
use serde_json::json;

const UNFINISHED: [JobState; 5] = [Waiting, Prioritized, Delayed, WaitingChildren, Active];
const PAGE_ROWS_MAX: u64 = 256;
const SEARCH_BYTES_MAX: usize = 4 * ROUND_TRIP_BYTES;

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
    let mut backoff = Backoff::default();
    loop {
        // A pipeline does not reconnect.
        client.now().await?;
        let responses = client.connection().send_all_with_bodies(&[&logs, &ping], &|| false).await?;
        if let [Some(logs), Some(ping)] = &responses[..] {
            return Ok(*client.uses_postgres.get_or_init(|| ping.position < logs.position));
        }
        if !backoff.wait().await {
            return Err(rate_limit::error());
        }
    }
}

/// Returns whether another job can hold the key for which the server has reported this owner.
pub async fn may_hide_owner(client: &Client, reported: Option<&Row>) -> Result<bool, Error> {
    Ok(reported.is_some_and(|row| !row.job.state.is_unfinished()) && is_in_use(client).await?)
}

/// Reads a job again, and returns it if it holds `key`.
pub async fn read_if_owner(client: &Client, id: &str, key: &str) -> Result<Option<Row>, Error> {
    Ok(client.row(id).await?.filter(|row| row.job.state.is_unfinished() && row.job.key.as_deref() == Some(key)))
}

/// Searches the unfinished jobs, newest first, and then the active ones. Fails with [`ErrorKind::TooLarge`] if the byte budget ends the search.
pub async fn find_owner(client: &Client, queue: &str, key: &str) -> Result<Option<Row>, Error> {
    match search(client, queue, key, &UNFINISHED).await {
        // Behind a backlog, active jobs are the oldest ones, and an add can overwrite their deferred adds.
        Err(error) if error.kind == ErrorKind::TooLarge => {
            search(client, queue, key, &[Active]).await?.map(Some).ok_or(error)
        }
        found => found,
    }
}

async fn search(client: &Client, queue: &str, key: &str, states: &[JobState]) -> Result<Option<Row>, Error> {
    let mut list = JobSearch::new(client, queue, states, PAGE_ROWS_MAX);
    let mut bytes = 0;
    while bytes < SEARCH_BYTES_MAX && !list.cursor.may_have_gaps() {
        let page = list.next().await?;
        for job in &page.jobs {
            if job["uniqueKey"] == key
                && let Some(id) = numbers::to_text(&job["id"])
                && let Some(owner) = read_if_owner(client, &id, key).await?
            {
                return Ok(Some(owner));
            }
        }
        if list.cursor.is_at_end() {
            return Ok(None);
        }
        bytes += page.bytes;
    }
    let message = format!(
        "Cannot tell whether key `{key}` is held. On PostgreSQL, bunqueue reports only a finished job for it, and the queue is too large \
         to search. `onceoverd keys` lists all held keys."
    );
    Err(Error::new(ErrorKind::TooLarge, message))
}
