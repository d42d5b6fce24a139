//! The order in which a bulk change queues its jobs.

use crate::budget::time_limit;
use crate::saved::ListOrder;
use crate::{Backend, BoxFuture, Guarded, Instant, Job, JobChange, JobState, JobsQuery};
use std::collections::{HashMap, HashSet};
use std::time::Duration;

/// The limits of the search for the positions of selected jobs.
const SEARCH_ROWS_MAX: usize = 10_000;
const SEARCH_TIME: Duration = Duration::from_secs(2);

impl JobChange {
    /// Sorts jobs from the order of their list into the order in which they should run: delayed jobs by their due time, and others by
    /// their add. A removal keeps the list's order, and a requeue has only one job.
    pub fn sort_to_run(self, jobs: &mut [Job]) {
        match self {
            JobChange::Remove | JobChange::Requeue => {}
            JobChange::Promote => {
                sort_by_add(jobs);
                jobs.sort_by_key(|job| job.runs_at);
            }
            JobChange::Retry => {
                // Finished jobs are listed newest first.
                jobs.reverse();
                sort_by_add(jobs);
            }
        }
    }
}

/// Orders the jobs of one millisecond by the numbers or IDs that the server gave them, or else by their last runs.
fn sort_by_add(jobs: &mut [Job]) {
    jobs.sort_by_key(|job| job.added_at);
    for tied in jobs.chunk_by_mut(|a, b| a.added_at == b.added_at) {
        if tied.iter().all(|job| job.links.add_number.is_some()) {
            tied.sort_by_key(|job| job.links.add_number);
        } else if tied.iter().all(Job::has_ascending_id) {
            tied.sort_by(|a, b| (a.id.len(), &a.id).cmp(&(b.id.len(), &b.id)));
        } else if tied.iter().all(|job| job.runs_at.is_none()) {
            tied.sort_by_key(|job| (job.started_at, job.finished_at));
        }
    }
}

impl Job {
    /// Returns whether the server chose the job's ID, so that a later add has a greater one. A flow's IDs come from its client.
    pub fn has_ascending_id(&self) -> bool {
        match self.links.options {
            Some(options) => options.has_generated_id && self.links.origin.is_none_or(|origin| origin.is_independent),
            None => self.id.parse::<u64>().is_ok(),
        }
    }
}

impl Guarded {
    /// Sorts the queued jobs whose order only their list shows, so that their copies do not come back in the order of the user's clicks.
    pub(crate) fn sort_selection<'a>(&'a self, jobs: &'a mut [Job]) -> BoxFuture<'a, ListOrder> {
        Box::pin(async move {
            let deadline = Instant::now() + time_limit(SEARCH_TIME);
            // Redis has a score for a prioritized or delayed job, but does not record when a job began to wait.
            let is_on_redis = self.system().is_on_redis();
            let states: &[JobState] = if is_on_redis {
                &[JobState::Waiting]
            } else {
                &[JobState::Waiting, JobState::Prioritized, JobState::Delayed]
            };
            let mut order = ListOrder::NextFirst;
            for &state in states {
                let mut queues: HashMap<String, Vec<usize>> = HashMap::new();
                for (index, job) in jobs.iter().enumerate() {
                    let has_rank = job.links.add_number.is_some() || job.has_ascending_id();
                    if job.state == state && (is_on_redis || !has_rank) {
                        queues.entry(job.queue.to_string()).or_default().push(index);
                    }
                }
                for (queue, indexes) in queues {
                    let times: HashSet<_> = indexes.iter().map(|index| jobs[*index].added_at).collect();
                    if indexes.len() == 1 || (!is_on_redis && times.len() == indexes.len()) {
                        continue;
                    }
                    let mut sorted: Vec<Job> = indexes.iter().map(|index| jobs[*index].clone()).collect();
                    let query =
                        JobsQuery { queue: Some(queue), states: vec![state], skip_data: true, ..JobsQuery::default() };
                    if !self.sort_as_listed(&mut sorted, query, deadline).await {
                        order = ListOrder::Unknown;
                    }
                    for (index, job) in indexes.into_iter().zip(sorted) {
                        jobs[index] = job;
                    }
                }
            }
            order
        })
    }

    /// Returns whether all jobs were found, and puts the others last. An error only ends the search, because it must not block a removal.
    async fn sort_as_listed(&self, jobs: &mut [Job], query: JobsQuery, deadline: Instant) -> bool {
        let mut positions: HashMap<String, usize> = HashMap::new();
        let mut pages = self.jobs(query);
        while positions.len() < SEARCH_ROWS_MAX
            && Instant::now() < deadline
            && jobs.iter().any(|job| !positions.contains_key(&job.id))
            && let Ok(Some(page)) = pages.next().await
        {
            for job in page.rows {
                let position = positions.len();
                positions.entry(job.id).or_insert(position);
            }
        }
        jobs.sort_by_key(|job| positions.get(&job.id).copied().unwrap_or(usize::MAX));
        jobs.iter().all(|job| positions.contains_key(&job.id))
    }
}
