//! The search for twins: unfinished jobs that have the same key as a job that is about to run again.
//!
//! A key names only its owner. A job can have the key without owning it, because the key expired or was released, or because BullMQ
//! retried the job. No server has an index of such jobs, so a backend reads the queue's unfinished jobs.

use crate::budget::{TWIN_SEARCH_BYTES, TWIN_SEARCH_TIME};
use crate::deferred_ids::has_custom_id;
use crate::search_budget::EXPENSIVE_RESULT_MAX_AGE;
use crate::{
    Backend, Consequence, DeferredSearch, Guarded, Instant, Job, JobAction, JobChange, JobLinks, JobState, Key,
    QueueName, Result, SearchBudget, System,
};
use std::collections::{BTreeSet, HashMap, HashSet};
use std::sync::Arc;

const RETRY: JobAction = JobAction::Change(JobChange::Retry);
/// Up to this many keys of a queue are read one by one. For more, a backend lists the queue's keys.
const SINGLE_READS_MAX: usize = 100;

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
#[derive(Debug)]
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
    pub budget: SearchBudget,
}

impl Default for TwinSearch {
    fn default() -> TwinSearch {
        TwinSearch::new(HashSet::new(), false)
    }
}

impl TwinSearch {
    fn new(missing: HashSet<String>, is_quick: bool) -> TwinSearch {
        TwinSearch {
            missing,
            found: HashMap::new(),
            parents: HashMap::new(),
            finished_owners: HashMap::new(),
            refusals: HashMap::new(),
            budget: SearchBudget::new(TWIN_SEARCH_BYTES, TWIN_SEARCH_TIME, is_quick),
        }
    }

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

    /// Works like [`SearchBudget::may_read`], and also stops once every key has been found.
    pub fn may_read(&mut self) -> bool {
        self.budget.may_read() && !self.missing.is_empty()
    }

    /// Works like [`TwinSearch::may_read`], for a request that lists more jobs.
    pub fn may_list(&mut self) -> bool {
        self.budget.may_list() && !self.missing.is_empty()
    }

    /// Describes the twin of the job `id`, which has this key.
    fn consequence(&self, key: &str, id: &str) -> Option<Consequence> {
        let mut twins = self.found.get(key).into_iter().chain(self.parents.get(key).into_iter().flatten());
        let key = key.to_owned();
        match twins.find(|twin| *twin != id) {
            Some(other) => Some(Consequence::RunsTwice { key, other_job: other.clone() }),
            None => self.budget.gap().map(|reason| Consequence::MayRunTwice { key, reason: reason.to_owned() }),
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
    deferred_ids: HashMap<QueueName, Arc<DeferredSearch>>,
}

impl Twins {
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
            if has_custom_id(job, self.system().is_on_redis()) && !twins.deferred_ids.contains_key(&job.queue) {
                twins.deferred_ids.insert(job.queue.clone(), self.search_deferred_ids(&job.queue, false).await?);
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
            && last.read_at.elapsed() < EXPENSIVE_RESULT_MAX_AGE
        {
            return Ok(last.twin.clone());
        }
        let mut search = TwinSearch::new(HashSet::from([key.to_owned()]), is_quick);
        self.search_queue(queue, &mut search).await?;
        let twin = search.consequence(key, "");
        if search.budget.is_expensive() {
            *self.last_twin.lock() = Some(CachedTwin { query, twin: twin.clone(), read_at: Instant::now() });
        }
        Ok(twin)
    }

    async fn search_queue(&self, queue: &QueueName, search: &mut TwinSearch) -> Result<()> {
        let searched = self.find_twins(queue, search).await;
        search.budget.tolerate(searched)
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
            if let Some(search) = twins.deferred_ids.get(&job.queue) {
                search.check_retry(job, self.system().is_on_redis(), links);
            }
            twins.check_key(job, links);
            twins.check_parents(job, links);
        }
        Ok(links)
    }
}
