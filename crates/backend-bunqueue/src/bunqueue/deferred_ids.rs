//! Finds the custom IDs of a server's deferred adds. Each is stored with a job that is active or was retried, so the search starts with the
//! active jobs, and reads the oldest jobs first.

use super::deferred;
use crate::job_list::has_jobs;
use crate::{Client, JobList, parse};
use onceover_backend::JobState::{Active, Delayed, Prioritized, Waiting};
use onceover_backend::budget::ROUND_TRIP_BYTES;
use onceover_backend::{DeferredId, Error};

/// Each queue takes a request, which counts toward the rate limit.
const QUEUES_MAX: usize = 100;
/// The bytes of jobs that are read in each state.
const STATE_BYTES_MAX: usize = ROUND_TRIP_BYTES;

/// Searches `queue` first, and then other queues.
pub async fn find(client: &Client, queue: &str) -> Result<Vec<DeferredId>, Error> {
    if !deferred::is_supported(client) {
        return Ok(Vec::new());
    }
    let mut queues = client.queue_names(None).await?;
    queues.retain(|other| other.name != queue);
    queues.insert(0, parse::queue(queue));
    queues.truncate(QUEUES_MAX);
    let counts = client.job_counts_of_all(&queues).await?;
    let mut found = Vec::new();
    for state in [Active, Delayed, Prioritized, Waiting] {
        let mut bytes = 0;
        for (searched, counts) in queues.iter().zip(&counts) {
            let mut list = JobList::for_change(client.clone(), searched.name.clone(), state);
            while has_jobs(counts, state) && !list.is_at_end() && bytes < STATE_BYTES_MAX {
                for row in list.next().await? {
                    bytes += row.record_bytes;
                    let Some(id) = row.deferred_id else { continue };
                    let other_queue = (searched.name != queue).then(|| searched.name.clone());
                    found.push(DeferredId { id, key: row.job.key.unwrap_or_default(), other_queue });
                }
            }
        }
    }
    Ok(found)
}
