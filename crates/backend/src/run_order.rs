//! The order in which a bulk change queues its jobs.

use crate::budget::time_limit;
use crate::saved::ListOrder;
use crate::{Backend, BoxFuture, Guarded, Instant, Job, JobChange, JobState, JobsQuery, System};
use std::collections::{HashMap, HashSet};
use std::time::Duration;

/// The limits of the search for the positions of selected jobs.
const SEARCH_ROWS_MAX: usize = 10_000;
const SEARCH_TIME: Duration = Duration::from_secs(2);

impl JobChange {
    /// Sorts jobs from the order of their list into the order in which they should run: delayed jobs by their due time, and others by
    /// their add. A removal keeps the list's order, and a requeue has only one job.
    pub fn sort_to_run(self, system: System, jobs: &mut [Job]) {
        match self {
            JobChange::Remove | JobChange::Requeue => {}
            JobChange::Promote => {
                sort_by_add(system, jobs);
                jobs.sort_by_key(|job| job.runs_at);
            }
            JobChange::Retry => {
                // Finished jobs are listed newest first.
                jobs.reverse();
                sort_by_add(system, jobs);
            }
        }
    }
}

/// Orders the jobs of one millisecond by the numbers or IDs that the server gave them. Otherwise they keep the order of their list,
/// except for finished jobs on Redis. Those are listed by their finish times, so the start of their last run is the better evidence.
fn sort_by_add(system: System, jobs: &mut [Job]) {
    jobs.sort_by_key(|job| job.added_at);
    for tied in jobs.chunk_by_mut(|a, b| a.added_at == b.added_at) {
        if tied.iter().all(|job| job.links.add_number.is_some()) {
            tied.sort_by_key(|job| job.links.add_number);
        } else if tied.iter().all(Job::has_ascending_id) {
            tied.sort_by(|a, b| (a.id.len(), &a.id).cmp(&(b.id.len(), &b.id)));
        } else if system.is_on_redis() && tied.iter().all(|job| job.runs_at.is_none()) {
            tied.sort_by_key(|job| (job.started_at, job.finished_at));
        }
    }
}

impl Job {
    /// Returns whether the server chose the job's ID, so that a later add has a greater one. A flow's IDs come from its client.
    pub fn has_ascending_id(&self) -> bool {
        match self.links.has_generated_id {
            Some(is_generated) => is_generated && self.links.origin.is_none_or(|origin| origin.is_independent),
            None => self.id.parse::<u64>().is_ok(),
        }
    }
}

/// Returns the states whose lists can add to what the jobs' records say about their order.
fn listed_states(change: JobChange, is_on_redis: bool) -> &'static [JobState] {
    match change {
        // The copy of a prioritized or delayed job has its score.
        JobChange::Remove if is_on_redis => &[JobState::Waiting],
        JobChange::Remove => &[JobState::Waiting, JobState::Prioritized, JobState::Delayed],
        JobChange::Promote => &[JobState::Delayed],
        JobChange::Retry => &[JobState::Failed, JobState::Completed],
        JobChange::Requeue => &[],
    }
}

/// Returns whether a job was added in the same millisecond as another, and neither its number nor its ID is known to order it.
fn has_unordered_tie(jobs: &[Job], indexes: &[usize]) -> bool {
    let mut counts: HashMap<Option<i64>, usize> = HashMap::new();
    for index in indexes {
        *counts.entry(jobs[*index].added_at).or_default() += 1;
    }
    let has_rank =
        |job: &Job| job.links.add_number.is_some() || (job.links.has_generated_id.is_some() && job.has_ascending_id());
    indexes.iter().map(|index| &jobs[*index]).any(|job| counts[&job.added_at] > 1 && !has_rank(job))
}

impl Guarded {
    /// Sorts the jobs whose order only their list shows, so that they do not run or come back in the order of the user's clicks.
    pub(crate) fn sort_selection<'a>(&'a self, change: JobChange, jobs: &'a mut [Job]) -> BoxFuture<'a, ListOrder> {
        Box::pin(async move {
            let deadline = Instant::now() + time_limit(SEARCH_TIME);
            let is_on_redis = self.system().is_on_redis();
            let mut order = ListOrder::NextFirst;
            for &state in listed_states(change, is_on_redis) {
                // Redis does not record when a job began to wait.
                let lacks_times = is_on_redis && state == JobState::Waiting;
                let mut queues: HashMap<String, Vec<usize>> = HashMap::new();
                for (index, job) in jobs.iter().enumerate() {
                    if job.state == state {
                        queues.entry(job.queue.to_string()).or_default().push(index);
                    }
                }
                for (queue, indexes) in queues {
                    if indexes.len() == 1 || !(lacks_times || has_unordered_tie(jobs, &indexes)) {
                        continue;
                    }
                    let mut sorted: Vec<Job> = indexes.iter().map(|index| jobs[*index].clone()).collect();
                    let query = JobsQuery {
                        queue: Some(queue),
                        states: vec![state],
                        skip_data: true,
                        is_for_change: is_on_redis,
                        ..JobsQuery::default()
                    };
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
        let mut custom_ids = HashSet::new();
        let mut pages = self.jobs(query);
        while positions.len() < SEARCH_ROWS_MAX
            && Instant::now() < deadline
            && jobs.iter().any(|job| !positions.contains_key(&job.id))
            && let Ok(Some(page)) = pages.next().await
        {
            for job in page.rows {
                if job.links.has_generated_id == Some(false) {
                    custom_ids.insert(job.id.clone());
                }
                let position = positions.len();
                positions.entry(job.id).or_insert(position);
            }
        }
        for job in jobs.iter_mut().filter(|job| custom_ids.contains(&job.id)) {
            job.links.has_generated_id.get_or_insert(false);
        }
        jobs.sort_by_key(|job| positions.get(&job.id).copied().unwrap_or(usize::MAX));
        jobs.iter().all(|job| positions.contains_key(&job.id))
    }
}
