//! The search for twins: unfinished jobs that have the same key as a job that is about to be retried.
//!
//! A key names only its owner. A job can have the key without owning it, because the key expired or was released, or because BullMQ
//! retried the job. No server has an index of such jobs, so a backend reads the queue's unfinished jobs.

use crate::budget::{TWIN_SEARCH_BYTES, TWIN_SEARCH_JOBS, TWIN_SEARCH_TIME};
use crate::{
    Backend, Consequence, ErrorKind, Guarded, Instant, Job, JobAction, JobChange, JobLinks, JobState, QueueName,
    Result, System, format_bytes,
};
use std::collections::{HashMap, HashSet};

const RETRY: JobAction = JobAction::Change(JobChange::Retry);
/// Each owner takes a request, so they are not read for a retry with more keys in one queue.
const OWNERS_MAX: usize = 100;

/// The keys to look for in one queue, the jobs found so far, and the budget that is used up.
#[derive(Debug, Default)]
pub struct TwinSearch {
    missing: HashSet<String>,
    /// The ID of one unfinished job for each key.
    found: HashMap<String, String>,
    /// The ID of the completed job that would lose a key to the retry.
    completed_owners: HashMap<String, String>,
    /// Why the server refuses to retry a job with this key.
    refusals: HashMap<String, String>,
    /// Why a key in `missing` may have an unfinished job all the same.
    gap: Option<String>,
    jobs: usize,
    bytes: usize,
    started: Option<Instant>,
}

impl TwinSearch {
    /// Returns the keys for which no job has been found yet.
    pub fn missing(&self) -> &HashSet<String> {
        &self.missing
    }

    /// Returns the keys that have an unfinished job, each with that job's ID.
    pub fn found(&self) -> &HashMap<String, String> {
        &self.found
    }

    /// Reports an unfinished job. Keys that are not being looked for are ignored.
    pub fn record(&mut self, key: &str, id: &str) {
        self.found.extend(self.missing.take(key).map(|key| (key, id.to_owned())));
    }

    /// Reports that the server will not retry a job with this key. `reason` is a complete sentence.
    pub fn refuse(&mut self, key: String, reason: String) {
        self.refusals.insert(key, reason);
    }

    /// Reports that some unfinished jobs were not checked. `reason` is a complete sentence.
    pub fn mark_incomplete(&mut self, reason: impl Into<String>) {
        self.gap.get_or_insert_with(|| reason.into());
    }

    /// Counts listed jobs and received bytes against the budget.
    pub fn spend(&mut self, jobs: usize, bytes: usize) {
        (self.jobs, self.bytes) = (self.jobs + jobs, self.bytes + bytes);
    }

    /// Returns whether to send another request. Marks the search as incomplete if its time or bytes are used up.
    pub fn may_read(&mut self) -> bool {
        let limit = if self.started.get_or_insert_with(Instant::now).elapsed() > TWIN_SEARCH_TIME {
            format!("{}s", TWIN_SEARCH_TIME.as_secs())
        } else if self.bytes > TWIN_SEARCH_BYTES {
            format_bytes(TWIN_SEARCH_BYTES as u64)
        } else {
            return !self.missing.is_empty();
        };
        self.mark_incomplete(format!("The search reached its limit of {limit}."));
        false
    }

    /// Works like [`TwinSearch::may_read`], for a request that lists more jobs.
    pub fn may_list(&mut self) -> bool {
        if self.jobs > TWIN_SEARCH_JOBS {
            self.mark_incomplete("The queue has too many unfinished jobs to search them all.");
            return false;
        }
        self.may_read()
    }

    fn consequence(&self, key: &str) -> Option<Consequence> {
        let key = key.to_owned();
        match self.found.get(&key) {
            Some(other) => Some(Consequence::RunsTwice { key, other_job: other.clone() }),
            None => self.gap.clone().map(|reason| Consequence::MayRunTwice { key, reason }),
        }
    }
}

/// The finished searches of one plan.
#[derive(Default)]
pub(crate) struct Twins(HashMap<QueueName, TwinSearch>);

impl Twins {
    /// Adds what the search found out about a job's key to the job's links.
    fn complete(&self, job: &Job, links: &mut JobLinks) {
        let Some((search, key)) = self.0.get(&job.queue).zip(job.key.as_ref()) else { return };
        // Someone else has retried the job, so it will be skipped as changed.
        if search.found.get(key) == Some(&job.id) {
            return;
        }
        links.unsupported.extend(search.refusals.get(key).map(|reason| (RETRY, reason.clone())));
        if !links.consequences.iter().any(Consequence::is_second_run) {
            links.consequences.extend(search.consequence(key));
        }
        let owner = search.completed_owners.get(key).filter(|owner| **owner != job.id);
        links
            .consequences
            .extend(owner.map(|owner| Consequence::EndsTtl { key: key.clone(), other_job: owner.clone() }));
    }
}

impl Guarded {
    /// Searches each queue once for the twins of all its `jobs`, if the action is a retry.
    pub(crate) async fn twins(&self, action: JobAction, jobs: Vec<&Job>) -> Result<Twins> {
        let mut twins = Twins::default();
        for job in jobs.into_iter().filter(|job| action == RETRY && job.key.is_some()) {
            twins.0.entry(job.queue.clone()).or_default().missing.extend(job.key.clone());
        }
        for (queue, search) in &mut twins.0 {
            match self.find_twins(queue, search).await {
                Err(error) if matches!(error.kind, ErrorKind::Forbidden | ErrorKind::TooLarge) => {
                    search.mark_incomplete(error.message);
                }
                result => result?,
            }
            self.find_completed_owners(queue, search).await?;
        }
        Ok(twins)
    }

    /// Only in Onceover's bunqueue queues does a retried job take its key back from a completed one.
    async fn find_completed_owners(&self, queue: &QueueName, search: &mut TwinSearch) -> Result<()> {
        if self.system() != System::Onceover || queue.prefix.is_some() || search.missing.len() > OWNERS_MAX {
            return Ok(());
        }
        for key in &search.missing {
            let owner = self.key(&queue.name, key).await?.and_then(|held| held.owner);
            let completed = owner.filter(|owner| owner.state == JobState::Completed);
            search.completed_owners.extend(completed.map(|owner| (key.clone(), owner.id)));
        }
        Ok(())
    }

    /// Reads the links of jobs, and adds their twins.
    pub(crate) async fn links_with(&self, twins: &Twins, action: JobAction, jobs: &[Job]) -> Result<Vec<JobLinks>> {
        let mut links = if jobs.is_empty() { Vec::new() } else { self.job_links(jobs, &[action]).await? };
        jobs.iter().zip(&mut links).for_each(|(job, links)| twins.complete(job, links));
        Ok(links)
    }
}
