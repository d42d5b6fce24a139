//! Reads the jobs that an add can delete, in the same write as the add. Unless it uses PostgreSQL, bunqueue handles the commands that
//! arrive together before it serves another client, so the responses include a job that has changed since the last check.

use crate::packed::{PackedRecord, pack, records_in};
use crate::pipeline::Pipelined;
use crate::response::Response;
use crate::{Client, Push, parse};
use onceover_backend::budget::PageSize;
use onceover_backend::{AddRequest, Error, ErrorKind};
use serde_json::{Value, json};
use tokio::time::Instant;

const ROWS_MIN: u64 = 16;
const ROWS_MAX: u64 = 256;
/// The newest jobs should span this many round trips, although a late job is only one round trip old.
const COVERED_ROUND_TRIPS: u32 = 4;
/// A larger add can arrive well after the reads before it, so they are repeated after it. bunqueue runs those first too, because an add
/// waits for its locks.
const SMALL_ADD_BYTES: usize = 8 * 1024;

/// The reads that accompany an add.
pub struct SnapshotQuery<'a> {
    request: &'a AddRequest,
    /// The number of newest jobs to read, if the add has `replace`. No command reads a job by its key.
    rows: Option<u64>,
}

/// What the server had when the add arrived.
#[derive(Default)]
pub struct Snapshot {
    pub owner: Option<String>,
    /// False if the key was held, or was not read.
    pub is_key_free: bool,
    records: Vec<PackedRecord>,
}

impl<'a> SnapshotQuery<'a> {
    /// Returns `None` if the add can delete nothing. `now` is the server's time.
    pub async fn plan(client: &Client, request: &'a AddRequest, now: i64) -> Result<Option<SnapshotQuery<'a>>, Error> {
        if request.job.replace && request.job.key.is_some() {
            let rows = rows_to_read(client, &request.queue.name, now).await?;
            return Ok(Some(SnapshotQuery { request, rows: Some(rows) }));
        }
        Ok(request.job.id.is_some().then_some(SnapshotQuery { request, rows: None }))
    }

    fn reads(&self, owner: Option<&str>) -> Vec<Value> {
        let AddRequest { queue, job, .. } = self.request;
        let mut reads = Vec::new();
        if let Some(rows) = self.rows {
            reads.push(json!({ "cmd": "GetDeduplicationJobId", "queue": queue.name, "deduplicationId": job.key }));
            reads.push(newest_jobs(&queue.name, rows));
            reads.extend(owner.map(|id| json!({ "cmd": "GetJob", "id": id })));
        }
        reads.extend(job.id.as_ref().map(|id| json!({ "cmd": "GetJob", "id": id })));
        reads
    }

    /// Sends the add at most once. Returns `None` if the rate limit refused it. `owner` held the key at the last check.
    pub async fn send(
        &self,
        client: &Client,
        push: &Push,
        owner: Option<&str>,
    ) -> Result<Option<(Response, Snapshot)>, Error> {
        let connection = client.connection();
        let reads: Vec<_> = self.reads(owner).iter().map(pack).collect();
        let add = push.encode();
        let mut commands: Vec<&[u8]> = reads.iter().map(|read| &read[..]).collect();
        commands.push(&add);
        if add.len() > SMALL_ADD_BYTES {
            commands.extend_from_within(..reads.len());
        }
        let mut responses = match connection.send_all_with_bodies(&commands, &|| false).await {
            Err(error) if error.kind == ErrorKind::Unreachable => {
                return Err(Error::unconfirmed(&connection.endpoint()));
            }
            responses => responses?,
        };
        let Some(added) = responses[reads.len()].take() else { return Ok(None) };
        let mut snapshot = Snapshot::default();
        for (index, read) in responses.into_iter().enumerate() {
            let Some(Pipelined { response: Ok(response), body, position }) = read else { continue };
            if let Some(owner) = response["data"].get("jobId")
                && (index < reads.len() || position < added.position)
            {
                snapshot.owner = parse::string(owner);
                snapshot.is_key_free = owner.is_null();
            }
            snapshot.records.extend(records_in(&body));
        }
        Ok(Some((added.response, snapshot)))
    }
}

/// A list of all states uses bunqueue's index, and is the same for a paused queue.
fn newest_jobs(queue: &str, rows: u64) -> Value {
    json!({ "cmd": "GetJobs", "queue": queue, "limit": rows, "asc": false })
}

/// Returns how many of the newest jobs cover the queue's traffic. Only a page that has just fit the byte budget is requested with an
/// add, because abandoning a page would also lose the add's response.
async fn rows_to_read(client: &Client, queue: &str, now: i64) -> Result<u64, Error> {
    let mut size = PageSize::new(ROWS_MAX);
    let mut fitting = 1;
    loop {
        let started = Instant::now();
        let page = client.connection().query_page(&mut size, |rows| newest_jobs(queue, rows)).await?;
        if page.was_retried {
            return Ok(fitting);
        }
        fitting = page.limit;
        let oldest = &page.response["jobs"][fitting as usize - 1];
        if oldest.is_null() {
            // The page had all jobs, so any further row will be a new job.
            return Ok(ROWS_MAX);
        }
        let since = now - (started.elapsed() * COVERED_ROUND_TRIPS).as_millis() as i64;
        let is_covered = fitting >= ROWS_MIN && parse::timestamp(&oldest["createdAt"]) < Some(since);
        if is_covered || size.rows() < 2 * fitting {
            return Ok(fitting);
        }
    }
}

impl Snapshot {
    /// Takes the record of the key's owner.
    pub fn take_owner(&mut self, now: i64) -> Option<PackedRecord> {
        let id = self.owner.clone()?;
        let mut found = self.take(|record| record["id"] == id)?;
        let record = &mut found.record;
        // bunqueue looks up the state later than the job, possibly after the add.
        if record["state"] == "unknown" {
            record["state"] = if parse::timestamp(&record["runAt"]) > Some(now) { "delayed" } else { "waiting" }.into();
        }
        Some(found)
    }

    /// Takes the record of a failed job. Its `state` may already be that of the new job with its ID.
    pub fn take_failed(&mut self, id: &str) -> Option<PackedRecord> {
        let mut found = self.take(|record| {
            let last_step = record["timeline"].as_array().and_then(|steps| steps.last());
            record["id"] == id
                && (record["state"] == "failed" || last_step.is_some_and(|step| step["state"] == "failed"))
        })?;
        found.record["state"] = "failed".into();
        Some(found)
    }

    fn take(&mut self, is_wanted: impl Fn(&Value) -> bool) -> Option<PackedRecord> {
        let index = self.records.iter().rposition(|found| is_wanted(&found.record))?;
        Some(self.records.remove(index))
    }
}
