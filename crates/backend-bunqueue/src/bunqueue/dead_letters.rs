//! Completes the copies of failed jobs whose records lack their last failure, as after a stall or a child's failure. Its error and time
//! are only in the job's dead letter entry, which cannot be read by ID.

use super::numbers;
use crate::job_list::PAGE_ROWS_MAX;
use crate::page_size::size_of_value;
use crate::{Client, ServerKind, parse};
use onceover_backend::budget::{PageSize, time_limit};
use onceover_backend::saved::CopyRead;
use onceover_backend::{Error, ErrorKind, Job, JobState};
use serde_json::{Value, json};
use std::collections::HashMap;
use std::time::{Duration, Instant};

/// Enough for bunqueue's default limit of 10,000 entries, if their payloads are small. A response has each job twice.
const SEARCH_BYTES_MAX: usize = 32 * 1024 * 1024;
const SEARCH_TIME: Duration = Duration::from_secs(10);
/// After this pause, the next batch belongs to another change.
const IDLE_MAX: Duration = Duration::from_secs(10);

/// A job's ID and creation time.
type JobKey = (String, Option<i64>);

/// The batches of one change share what they have read, and their limits.
#[derive(Default)]
pub struct DeadLetters {
    /// The error and time of each failure.
    failures: HashMap<JobKey, (Option<String>, Option<i64>)>,
    bytes: usize,
    time: Duration,
    used_at: Option<Instant>,
}

/// Returns whether a failed job's timeline ends with its last failure.
pub fn has_last_failure(record: &Value) -> bool {
    let last = record["timeline"].as_array().and_then(|steps| steps.last());
    last.is_some_and(|step| step["state"] == "failed") && !parse::is_timeline_full(record)
}

/// Completes the failed jobs that have no end time. Fails only if the server is unreachable, because a missing error must not
/// prevent a copy.
pub async fn add_errors(client: &Client, copies: &mut [CopyRead]) -> Result<(), Error> {
    let mut jobs: Vec<&mut Job> = copies.iter_mut().flatten().flatten().map(|copy| &mut copy.job).collect();
    jobs.retain(|job| job.state == JobState::Failed && job.finished_at.is_none());
    if jobs.is_empty() || client.kind() != ServerKind::Bunqueue {
        return Ok(());
    }
    let mut known = std::mem::take(&mut *client.links.dead_letters.lock());
    if known.used_at.is_some_and(|at| at.elapsed() > time_limit(IDLE_MAX)) {
        known = DeadLetters::default();
    }
    for same_queue in jobs.chunk_by_mut(|a, b| a.queue == b.queue) {
        match known.search(client, same_queue).await {
            Err(error) if error.kind == ErrorKind::Unreachable => return Err(error),
            _ => {}
        }
        for job in same_queue {
            if let Some((error, failed_at)) = known.failures.remove(&key(job)) {
                job.error = error.map(Into::into).or(job.error.take());
                job.finished_at = failed_at;
            }
        }
    }
    *client.links.dead_letters.lock() = DeadLetters { used_at: Some(Instant::now()), ..known };
    Ok(())
}

fn key(job: &Job) -> JobKey {
    (job.id.clone(), job.added_at)
}

impl DeadLetters {
    /// Reads the entries of a queue until it has found these jobs.
    async fn search(&mut self, client: &Client, jobs: &[&mut Job]) -> Result<(), Error> {
        let queue = &jobs[0].queue.name;
        let last_started = jobs.iter().map(|job| job.started_at.or(job.added_at).unwrap_or(0));
        let since = last_started.min().unwrap_or(0).saturating_sub(1);
        let mut size = PageSize::new(PAGE_ROWS_MAX / 2);
        let mut offset = 0;
        while self.may_read() && !jobs.iter().all(|job| self.failures.contains_key(&key(job))) {
            // Old versions ignore the filter, and return no entries.
            let request = |limit: u64| {
                let filter = json!({ "newerThan": since, "offset": offset, "limit": limit });
                json!({ "cmd": "Dlq", "queue": queue, "count": limit, "filter": filter })
            };
            let started = Instant::now();
            let page = client.connection().query_page(&mut size, request).await;
            self.time += started.elapsed();
            let page = page?;
            self.bytes += size_of_value(&page.response);
            let entries = page.response["entries"].as_array().map_or(&[][..], Vec::as_slice);
            for entry in entries {
                if let Some(id) = numbers::to_text(&entry["job"]["id"]) {
                    let failure = (parse::string(&entry["error"]), parse::timestamp(&entry["enteredAt"]));
                    self.failures.insert((id, parse::timestamp(&entry["job"]["createdAt"])), failure);
                }
            }
            if (entries.len() as u64) < page.limit {
                break;
            }
            offset += entries.len();
        }
        Ok(())
    }

    fn may_read(&self) -> bool {
        self.bytes < SEARCH_BYTES_MAX && self.time < time_limit(SEARCH_TIME)
    }
}
