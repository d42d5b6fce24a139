//! Completes the copies of failed jobs whose records lack their last failure, as after a stall or a child's failure. Its error and time
//! are only in the job's dead letter entry, which cannot be read by ID.

use super::numbers;
use crate::job_list::PAGE_ROWS_MAX;
use crate::page_size::size_of_value;
use crate::{Client, ServerKind, parse};
use onceover_backend::budget::{PageSize, ROUND_TRIP_BYTES};
use onceover_backend::saved::CopyRead;
use onceover_backend::{Error, ErrorKind, Job, JobState};
use serde_json::{Value, json};

/// The limit for one batch of copies.
const SEARCH_BYTES_MAX: usize = 4 * ROUND_TRIP_BYTES;

/// Returns whether a failed job's timeline ends with its last failure.
pub fn has_last_failure(record: &Value) -> bool {
    let last = record["timeline"].as_array().and_then(|steps| steps.last());
    last.is_some_and(|step| step["state"] == "failed") && !parse::is_timeline_full(record)
}

/// Completes the failed jobs that have no end time. Fails only if the server is unreachable, because a missing error must not
/// prevent a copy.
pub async fn add_errors(client: &Client, copies: &mut [CopyRead]) -> Result<(), Error> {
    if client.kind() != ServerKind::Bunqueue {
        return Ok(());
    }
    let mut jobs: Vec<&mut Job> = copies.iter_mut().flatten().flatten().map(|copy| &mut copy.job).collect();
    jobs.retain(|job| job.state == JobState::Failed && job.finished_at.is_none());
    for same_queue in jobs.chunk_by_mut(|a, b| a.queue == b.queue) {
        match search(client, same_queue).await {
            Err(error) if error.kind == ErrorKind::Unreachable => return Err(error),
            _ => {}
        }
    }
    Ok(())
}

async fn search(client: &Client, jobs: &mut [&mut Job]) -> Result<(), Error> {
    let queue = jobs[0].queue.name.clone();
    let since =
        jobs.iter().map(|job| job.started_at.or(job.added_at).unwrap_or(0)).min().unwrap_or(0).saturating_sub(1);
    // A response has each job twice.
    let mut size = PageSize::new(PAGE_ROWS_MAX / 2);
    let mut missing = jobs.len();
    let mut offset = 0;
    let mut bytes = 0;
    while missing > 0 && bytes < SEARCH_BYTES_MAX {
        // Old versions ignore the filter, and return no entries.
        let request = |limit: u64| {
            let filter = json!({ "newerThan": since, "offset": offset, "limit": limit });
            json!({ "cmd": "Dlq", "queue": queue, "count": limit, "filter": filter })
        };
        let page = client.connection().query_page(&mut size, request).await?;
        let entries = page.response["entries"].as_array().map_or(&[][..], Vec::as_slice);
        for entry in entries {
            if let Some(job) = jobs.iter_mut().find(|job| is_entry_of(entry, job)) {
                job.error = parse::string(&entry["error"]).map(Into::into).or(job.error.take());
                job.finished_at = parse::timestamp(&entry["enteredAt"]);
                missing = missing.saturating_sub(1);
            }
        }
        if (entries.len() as u64) < page.limit {
            break;
        }
        offset += entries.len();
        bytes += size_of_value(&page.response);
    }
    Ok(())
}

fn is_entry_of(entry: &Value, job: &Job) -> bool {
    let record = &entry["job"];
    numbers::to_text(&record["id"]).as_ref() == Some(&job.id) && parse::timestamp(&record["createdAt"]) == job.added_at
}
