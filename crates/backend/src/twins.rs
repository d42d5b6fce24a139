//! The search for twins: unfinished jobs that have the same key as a job that is about to run again.
//!
//! A key names only its owner. A job can have the key without owning it, because the key expired or was released, or because BullMQ
//! retried the job. No server has an index of such jobs, so a backend reads the queue's unfinished jobs.

use crate::budget::{TWIN_SEARCH_BYTES, TWIN_SEARCH_JOBS, TWIN_SEARCH_TIME};
use crate::deferred_ids::DeferredIds;
use crate::{
    Backend, Consequence, ErrorKind, Guarded, Instant, Job, JobAction, JobChange, JobLinks, JobState, Key, QueueName,
    Result, System, format_bytes,
};
use std::collections::{BTreeSet, HashMap, HashSet};
use std::time::Duration;

const RETRY: JobAction = JobAction::Change(JobChange::Retry);
/// Up to this many keys of a queue are read one by one. For more, a backend lists the queue's keys.
const SINGLE_READS_MAX: usize = 100;
/// The limits for a new add, whose form repeats the search while the user types the key.
const QUICK_SEARCH_JOBS: usize = 500;
const QUICK_SEARCH_BYTES: usize = 2 * 1024 * 1024;
/// The result of a search that exceeded those limits is reused for this long, because an open form refreshes its prediction.
const CACHED_TWIN_MAX_AGE: Duration = Duration::from_secs(60);

pub(crate) struct CachedTwin {
    /// The arguments of [`Guarded::find_twin`].
    query: (QueueName, String, bool),
    twin: Option<Consequence>,
    read_at: Instant,
}

/// A job that has a key, and waits for a failed descendant.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct WaitingParent {
    pub queue: QueueName,
    pub id: String,
    pub key: String,
}

/// The keys to look for in one queue, the jobs found so far, and the budget that is used up.
#[derive(Debug, Default)]
pub struct TwinSearch {
    missing: HashSet<String>,
    /// The ID of one unfinished job for each key.
    found: HashMap<String, String>,
    /// The IDs of the waiting parents that the retries let run, by key. They are not in `found`.
    parents: HashMap<String, BTreeSet<String>>,
    /// The ID of the finished job that would lose a key to the retry.
    finished_owners: HashMap<String, String>,
    /// Why the server refuses to retry a job with this key.
    refusals: HashMap<String, String>,
    /// Why a key in `missing` may have an unfinished job all the same.
    gap: Option<String>,
    jobs: usize,
    bytes: usize,
    started: Option<Instant>,
    is_quick: bool,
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
        if self.parents.get(key).is_some_and(|parents| parents.contains(id)) {
            return;
        }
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

    /// Marks the search as incomplete if `cursor` may have missed jobs.
    pub fn record_gaps(&mut self, cursor: &crate::ListCursor) {
        if cursor.may_have_gaps() {
            self.mark_incomplete("The jobs changed faster than they could be read.");
        }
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
        if self.jobs > TWIN_SEARCH_JOBS || (self.is_quick && self.is_expensive()) {
            self.mark_incomplete("The queue has too many unfinished jobs to search them all.");
            return false;
        }
        self.may_read()
    }

    fn is_expensive(&self) -> bool {
        self.jobs > QUICK_SEARCH_JOBS || self.bytes > QUICK_SEARCH_BYTES
    }

    /// Describes the twin of the job `id`, which has this key.
    fn consequence(&self, key: &str, id: &str) -> Option<Consequence> {
        let mut twins = self.found.get(key).into_iter().chain(self.parents.get(key).into_iter().flatten());
        let key = key.to_owned();
        match twins.find(|twin| *twin != id) {
            Some(other) => Some(Consequence::RunsTwice { key, other_job: other.clone() }),
            None => self.gap.clone().map(|reason| Consequence::MayRunTwice { key, reason }),
        }
    }
}

/// The finished searches of one plan.
#[derive(Default)]
pub(crate) struct Twins {
    searches: HashMap<QueueName, TwinSearch>,
    /// The waiting parents of each job, by its queue and ID.
    parents: HashMap<(QueueName, String), Vec<WaitingParent>>,
    /// Has only the queues of jobs with custom IDs.
    deferred_ids: HashMap<QueueName, DeferredIds>,
}

impl Twins {
    /// Refuses the retry of a job whose custom ID a deferred add will need.
    fn check_id(&self, job: &Job, is_on_redis: bool, links: &mut JobLinks) {
        let Some(found) = self.deferred_ids.get(&job.queue) else { return };
        if let Some(deferred) = found.iter().find(|deferred| deferred.id == job.id) {
            links.unsupported.push((RETRY, deferred.refusal(is_on_redis)));
        }
    }

    /// Adds what the search found out about a job's key to the job's links.
    fn check_key(&self, job: &Job, links: &mut JobLinks) {
        let Some((search, key)) = self.searches.get(&job.queue).zip(job.key.as_ref()) else { return };
        // Someone else has retried the job, so it will be skipped as changed.
        if search.found.get(key) == Some(&job.id) {
            return;
        }
        links.unsupported.extend(search.refusals.get(key).map(|reason| (RETRY, reason.clone())));
        if !links.consequences.iter().any(Consequence::is_second_run) {
            links.consequences.extend(search.consequence(key, &job.id));
        }
        if let Some(owner) = search.finished_owners.get(key).filter(|owner| **owner != job.id) {
            links.consequences.push(Consequence::EndsTtl { key: key.clone(), other_job: owner.clone() });
        }
    }

    /// Adds the twins of the parents that wait for a job to the job's links.
    fn check_parents(&self, job: &Job, links: &mut JobLinks) {
        for parent in self.parents.get(&(job.queue.clone(), job.id.clone())).into_iter().flatten() {
            match self.searches[&parent.queue].consequence(&parent.key, &parent.id) {
                Some(Consequence::RunsTwice { key, other_job }) => {
                    links.consequences.push(Consequence::ParentRunsTwice { parent: parent.id.clone(), key, other_job });
                }
                unknown => links.consequences.extend(unknown),
            }
        }
    }
}

impl Guarded {
    /// Searches each queue once for the twins of all `jobs` and of the parents that wait for them, if the action is a retry.
    pub(crate) async fn twins(&self, action: JobAction, jobs: Vec<&Job>) -> Result<Twins> {
        let mut twins = Twins::default();
        if action != RETRY {
            return Ok(twins);
        }
        let mut failed = Vec::new();
        for job in jobs {
            if let Some(key) = &job.key {
                twins.searches.entry(job.queue.clone()).or_default().missing.insert(key.clone());
            }
            // BullMQ does not allow an integer as a custom ID.
            let is_numbered = self.system().is_on_redis() && job.id.parse::<u64>().is_ok();
            let has_custom_id = !is_numbered && job.links.has_generated_id != Some(true);
            if has_custom_id && !twins.deferred_ids.contains_key(&job.queue) {
                twins.deferred_ids.insert(job.queue.clone(), self.deferred_ids(&job.queue).await?);
            }
            if job.state == JobState::Failed {
                failed.push(Job { queue: job.queue.clone(), id: job.id.clone(), ..Job::default() });
            }
        }
        let parents = if failed.is_empty() { Vec::new() } else { self.waiting_parents(&failed).await? };
        for (job, parents) in failed.into_iter().zip(parents) {
            for parent in &parents {
                let search = twins.searches.entry(parent.queue.clone()).or_default();
                search.missing.insert(parent.key.clone());
                search.parents.entry(parent.key.clone()).or_default().insert(parent.id.clone());
            }
            if !parents.is_empty() {
                twins.parents.insert((job.queue, job.id), parents);
            }
        }
        for (queue, search) in &mut twins.searches {
            self.search_queue(queue, search).await?;
            self.find_finished_owners(queue, search).await?;
        }
        Ok(twins)
    }

    /// Searches for an unfinished job that has a free key, beside which a new job with that key would run.
    pub async fn find_twin(&self, queue: &QueueName, key: &str, is_quick: bool) -> Result<Option<Consequence>> {
        let query = (queue.clone(), key.to_owned(), is_quick);
        if let Some(last) = &*self.last_twin.lock()
            && last.query == query
            && last.read_at.elapsed() < CACHED_TWIN_MAX_AGE
        {
            return Ok(last.twin.clone());
        }
        let mut search = TwinSearch { missing: HashSet::from([key.to_owned()]), is_quick, ..TwinSearch::default() };
        self.search_queue(queue, &mut search).await?;
        let twin = search.consequence(key, "");
        if search.is_expensive() {
            *self.last_twin.lock() = Some(CachedTwin { query, twin: twin.clone(), read_at: Instant::now() });
        }
        Ok(twin)
    }

    async fn search_queue(&self, queue: &QueueName, search: &mut TwinSearch) -> Result<()> {
        match self.find_twins(queue, search).await {
            Err(error) if matches!(error.kind, ErrorKind::Forbidden | ErrorKind::TooLarge) => {
                search.mark_incomplete(error.message);
                Ok(())
            }
            result => result,
        }
    }

    /// Only in Onceover's bunqueue queues does a retried job take its key back from a finished one.
    async fn find_finished_owners(&self, queue: &QueueName, search: &mut TwinSearch) -> Result<()> {
        if self.system() != System::Onceover || queue.prefix.is_some() || search.missing.is_empty() {
            return Ok(());
        }
        let keys: Vec<Key> = search.missing.iter().map(|key| Key::new(queue.clone(), key, None, 0)).collect();
        let batch_size = if keys.len() > SINGLE_READS_MAX { keys.len() } else { 1 };
        for batch in keys.chunks(batch_size) {
            for held in self.refresh_keys(batch).await?.into_iter().flatten() {
                if let Some(owner) = held.owner.filter(|owner| !owner.state.is_unfinished()) {
                    search.finished_owners.insert(held.key, owner.id);
                }
            }
        }
        Ok(())
    }

    /// Reads the links of jobs, and adds their twins.
    pub(crate) async fn links_with(&self, twins: &Twins, action: JobAction, jobs: &[Job]) -> Result<Vec<JobLinks>> {
        let mut links = if jobs.is_empty() { Vec::new() } else { self.job_links(jobs, &[action]).await? };
        for (job, links) in jobs.iter().zip(&mut links) {
            twins.check_id(job, self.system().is_on_redis(), links);
            twins.check_key(job, links);
            twins.check_parents(job, links);
        }
        Ok(links)
    }
}
