//! Finds the custom IDs of a server's deferred adds, each of which is stored with an unfinished job.

use super::{deferred, numbers};
use crate::job_list::{PAGE_ROWS_MAX, has_jobs, unfinished_jobs};
use crate::job_search::{JobSearch, UNFINISHED};
use crate::{Client, JobList, parse};
use onceover_backend::budget::ROUND_TRIP_BYTES;
use onceover_backend::{DeferredId, DeferredSearch, Error, JobState, QueueName, SearchBudget};

/// Each queue takes a request, which counts toward the rate limit.
const QUICK_QUEUES_MAX: usize = 100;
const QUEUES_MAX: usize = 1_000;
/// More jobs would only keep the server busy until the time limit.
const QUICK_JOBS_MAX: u64 = 2_000;
const JOBS_MAX: u64 = 10_000;
/// The bytes that are read in each state, from all the queues that cannot be read whole.
const OLDEST_BYTES_MAX: usize = ROUND_TRIP_BYTES;

/// Searches `queue` first, and then the other queues.
pub async fn find(client: &Client, queue: &str, search: &mut DeferredSearch) -> Result<(), Error> {
    if !deferred::is_supported(client) {
        return Ok(());
    }
    let queues = queues_to_search(client, queue, &mut search.budget).await?;
    let counts = client.job_counts_of_all(&queues).await?;
    let mut jobs_left = if search.budget.is_quick() { QUICK_JOBS_MAX } else { JOBS_MAX };
    let mut reader = Reader { client, queue, search };
    let mut unread = Vec::new();
    for (QueueName { name, .. }, counts) in queues.iter().zip(&counts) {
        let jobs = unfinished_jobs(counts);
        if jobs > jobs_left {
            reader.search.budget.mark_incomplete(format!(
                "All queues share their job IDs, and there are too many unfinished jobs to search `{name}`."
            ));
            unread.push((name, counts));
        } else if UNFINISHED.into_iter().any(|state| has_jobs(counts, state)) {
            jobs_left -= jobs;
            if !reader.read_all(name).await? {
                unread.push((name, counts));
            }
        }
    }
    // The owner of a deferred add is active or was retried, so it is usually among the oldest jobs.
    for state in UNFINISHED {
        let mut bytes = 0;
        for (name, _) in unread.iter().filter(|(_, counts)| has_jobs(counts, state)) {
            reader.read_oldest(name, state, &mut bytes).await?;
        }
    }
    Ok(())
}

async fn queues_to_search(client: &Client, queue: &str, budget: &mut SearchBudget) -> Result<Vec<QueueName>, Error> {
    let mut queues = client.queue_names(None).await?;
    queues.retain(|other| other.name != queue);
    queues.insert(0, parse::queue(queue));
    let queues_max = if budget.is_quick() { QUICK_QUEUES_MAX } else { QUEUES_MAX };
    if queues.len() > queues_max {
        budget.mark_incomplete(format!("Only {queues_max} of the server's queues were searched."));
        queues.truncate(queues_max);
    }
    // A further queue takes as many requests as a page of jobs.
    budget.spend(queues.len().saturating_sub(QUICK_QUEUES_MAX) * PAGE_ROWS_MAX as usize, 0);
    Ok(queues)
}

struct Reader<'a> {
    client: &'a Client,
    /// The queue of the job that needs an ID.
    queue: &'a str,
    search: &'a mut DeferredSearch,
}

impl Reader<'_> {
    /// Returns whether it has reached the end of the queue's unfinished jobs.
    async fn read_all(&mut self, queue: &str) -> Result<bool, Error> {
        let mut list = JobSearch::new(self.client, queue, &UNFINISHED);
        while !list.cursor.is_at_end() && self.search.budget.may_read() {
            let page = list.next().await?;
            self.search.budget.spend(page.new_jobs, page.bytes);
            for job in &page.jobs {
                let id = numbers::to_text(&job[deferred::FIELD]["customId"]);
                self.record(queue, id, numbers::to_text(&job["uniqueKey"]));
            }
        }
        self.search.budget.record_gaps(&list.cursor);
        Ok(list.cursor.is_at_end())
    }

    /// `bytes` counts the jobs that were read in this state.
    async fn read_oldest(&mut self, queue: &str, state: JobState, bytes: &mut usize) -> Result<(), Error> {
        let mut list = JobList::for_change(self.client.clone(), queue.to_owned(), state);
        while !list.is_at_end() && *bytes < OLDEST_BYTES_MAX {
            for row in list.next().await? {
                *bytes += row.record_bytes;
                self.search.budget.spend(1, row.record_bytes);
                self.record(queue, row.deferred_id, row.job.key);
            }
        }
        Ok(())
    }

    fn record(&mut self, queue: &str, id: Option<String>, key: Option<String>) {
        let Some(id) = id else { return };
        let other_queue = (queue != self.queue).then(|| queue.to_owned());
        self.search.found.push(DeferredId { id, key: key.unwrap_or_default(), other_queue });
    }
}
