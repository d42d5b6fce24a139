//! Finds the links of jobs. A job's record does not name the jobs that depend on it, so those are found among the waiting parents.

use crate::bunqueue::features::{Feature, UPGRADE};
use crate::bunqueue::numbers;
use crate::dead_letters::DeadLetters;
use crate::{Client, JobList, Row, ServerKind, replay, retry_dependencies};
use onceover_backend::{
    Consequence, Error, ErrorKind, FAILED_NOT_EDITABLE, Job, JobAction, JobChange, JobLinks, JobState, Refusal,
    WaitingParent,
};
use parking_lot::Mutex;
use serde_json::Value;
use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use std::time::{Duration, Instant};

/// The number of waiting parents whose dependencies are read. The children of further parents are found by their `parentId` when
/// they are removed.
const PARENTS_MAX: u64 = 2_000;
/// Bounds the search for the jobs that keep a completed job from being cleaned.
const READER_PAGES_MAX: usize = 1_000;
/// A search that took more requests than this is reused for [`SEARCH_MAX_AGE`], because an open job is checked on every refresh.
const CHEAP_REQUESTS: usize = 20;
const SEARCH_MAX_AGE: Duration = Duration::from_secs(10);

/// The IDs of the waiting parents that depend on each job.
type Awaited = HashMap<String, Vec<String>>;

#[derive(Clone, Default)]
struct ParentSearch {
    awaited: Awaited,
    /// The search stopped at its limit, or a list changed too fast to be read.
    is_incomplete: bool,
}

/// Recent results that were expensive to read.
#[derive(Default)]
pub struct LinkCache {
    awaited: Mutex<Option<(Arc<ParentSearch>, Instant)>>,
    result_readers: Mutex<Option<(Option<Arc<Awaited>>, Instant)>>,
    /// The ID, version and links of the last job that was checked for a replay. Its record can be large.
    replay: Mutex<Option<(String, String, JobLinks)>>,
    pub(crate) dead_letters: Mutex<DeadLetters>,
}

impl Client {
    pub async fn job_links(&self, jobs: &[Job], actions: &[JobAction]) -> Result<Vec<JobLinks>, Error> {
        // `Clean` keeps a completed job that a waiting parent depends on. Onceover does so only if the parent needs its result.
        let keeps_results = actions == [JobAction::Clean];
        let can_be_awaited = |job: &Job| job.state != JobState::Completed || keeps_results;
        // bunqueue's waiting parents wait again for a completed job that is retried.
        let is_retry = actions.contains(&JobAction::Change(JobChange::Retry));
        let can_withdraw =
            |job: &Job| is_retry && job.state == JobState::Completed && self.kind() == ServerKind::Bunqueue;
        let is_removal = actions.iter().any(|action| action.is_removal());
        let needs_search = jobs.iter().any(|job| (is_removal && can_be_awaited(job)) || can_withdraw(job));
        let search = if needs_search { self.awaited_jobs().await? } else { Arc::default() };
        let awaited = &search.awaited;
        let is_promotion = actions.contains(&JobAction::Change(JobChange::Promote));
        let may_expire = (is_retry || is_promotion) && jobs.iter().any(|job| job.links.expires_at.is_some());
        let now = if may_expire { self.now().await? } else { i64::MIN };
        let mut links = Vec::with_capacity(jobs.len());
        for job in jobs {
            let mut found = if actions.contains(&JobAction::Replay) {
                self.replay_links(job).await?
            } else {
                JobLinks::of_state(job.state)
            };
            if job.state == JobState::Failed {
                if self.kind() == ServerKind::Bunqueue {
                    found.unsupported.push((JobAction::Edit, FAILED_NOT_EDITABLE.to_owned()));
                }
                if self.lacks(Feature::FailedJobRemoval) {
                    let reason = format!("This bunqueue version cannot remove selected failed jobs. {UPGRADE}");
                    // A cleanup would count the job as one that other jobs need.
                    if actions == [JobAction::Clean] {
                        return Err(Error::new(ErrorKind::Forbidden, reason));
                    }
                    found.unsupported.push((JobAction::Change(JobChange::Remove), reason));
                }
                found.consequences.extend((job.links.stalls > 0).then_some(Consequence::MayHaveSucceeded));
                found.consequences.extend(job.links.expires_at.map(|_| Consequence::MayExpire));
            }
            if job.links.expires_at.is_some_and(|at| at <= now) {
                for change in [JobChange::Retry, JobChange::Promote] {
                    found.unsupported.push((JobAction::Change(change), Refusal::Expired.to_string()));
                }
            }
            if can_withdraw(job) && awaited.contains_key(&job.id) {
                found.consequences.push(Consequence::WithdrawsResult);
            }
            if is_retry && !job.state.is_unfinished() {
                retry_dependencies::check(self, job, &mut found).await?;
            }
            found.consequences.extend(job.links.has_deferred_add.then_some(Consequence::DeletesDeferredAdd));
            found
                .consequences
                .extend((job.links.repeats && job.state.is_unfinished()).then_some(Consequence::EndsSeries));
            let is_awaited = match awaited.get(&job.id) {
                Some(parents) if job.state == JobState::Completed => {
                    keeps_results && (self.kind() == ServerKind::Bunqueue || self.has_result_for(job, parents).await?)
                }
                parents => parents.is_some(),
            };
            if search.is_incomplete && !is_awaited && job.state != JobState::Completed {
                found.consequences.push(Consequence::UncheckedDependents);
            }
            found.has_dependents = needs_search.then(|| awaited.contains_key(&job.id));
            links.push(JobLinks { is_locked: job.state == JobState::Active, is_awaited, ..found });
        }
        Ok(links)
    }

    /// Implements [`Backend::waiting_parents`](onceover_backend::Backend::waiting_parents).
    pub async fn waiting_parents(&self, jobs: &[Job]) -> Result<Vec<Vec<WaitingParent>>, Error> {
        let awaited = &self.awaited_jobs().await?.awaited;
        let mut found = Vec::with_capacity(jobs.len());
        for job in jobs {
            let mut parents = Vec::new();
            let mut seen = HashSet::new();
            let mut pending: Vec<&String> = awaited.get(&job.id).into_iter().flatten().collect();
            if !pending.is_empty() && self.detail(&job.id).await?.is_some_and(|detail| detail.may_fail) {
                pending.clear();
            }
            while let Some(id) = pending.pop() {
                if !seen.insert(id) {
                    continue;
                }
                pending.extend(awaited.get(id).into_iter().flatten());
                // bunqueue's lists leave out a key that has been released.
                if let Some(row) = self.row(id).await?
                    && let Some(key) = &row.job.key
                {
                    parents.push(WaitingParent { queue: row.job.queue.clone(), id: id.clone(), key: key.clone() });
                }
            }
            found.push(parents);
        }
        Ok(found)
    }

    /// Implements [`Backend::dependents`](onceover_backend::Backend::dependents).
    pub(crate) async fn dependents(&self, ids: &[String]) -> Result<Vec<Vec<String>>, Error> {
        let awaited = &self.awaited_jobs().await?.awaited;
        Ok(ids.iter().map(|id| awaited.get(id).cloned().unwrap_or_default()).collect())
    }

    /// Returns the IDs of the jobs that waiting parents depend on. Returns `None` if they cannot all be read.
    pub(crate) async fn awaited_ids(&self) -> Result<Option<HashSet<String>>, Error> {
        let search = self.awaited_jobs().await?;
        Ok((!search.is_incomplete).then(|| search.awaited.keys().cloned().collect()))
    }

    /// Returns whether a completed job is the child of one of these parents, and has a result. `Clean` cannot be told to skip a job, so
    /// a plan may leave out only those that the server keeps by itself.
    pub(crate) async fn has_result_for(&self, job: &Job, parents: &[String]) -> Result<bool, Error> {
        let Some(detail) = self.detail(&job.id).await? else { return Ok(false) };
        Ok(detail.result.is_some() && detail.parent.is_some_and(|parent| parents.contains(&parent)))
    }

    /// Returns whether the parent that a record names is waiting for that job. The parent's ID may now belong to another job.
    pub(crate) async fn has_waiting_parent(&self, record: &Value) -> Result<bool, Error> {
        let Some(parent) = numbers::to_text(&record["parentId"]) else { return Ok(false) };
        let Some(parent) = self.row(&parent).await? else { return Ok(false) };
        Ok(parent.job.state == JobState::WaitingChildren
            && numbers::to_text(&record["id"]).is_some_and(|id| parent.job.links.depends_on.contains(&id)))
    }

    async fn replay_links(&self, job: &Job) -> Result<JobLinks, Error> {
        let slot = || self.links.replay.lock();
        let cached = slot().clone().filter(|(id, version, _)| *id == job.id && *version == job.version);
        if let Some((_, _, links)) = cached {
            return Ok(links);
        }
        let Some(record) = self.read_record(&job.id).await? else { return Ok(JobLinks::of_state(job.state)) };
        let mut links = replay::links(&record);
        // An Onceover broker still knows the delay of a retried job.
        if self.kind() == ServerKind::Onceover {
            links.unsupported.clear();
        }
        *slot() = Some((job.id.clone(), job.version.clone(), links.clone()));
        Ok(links)
    }

    /// Returns the jobs that can make `Clean` keep a dependency, by its ID. Returns `None` if they cannot all be read.
    pub(crate) async fn result_readers(&self) -> Result<Option<Arc<Awaited>>, Error> {
        use JobState::{Active, Delayed, Prioritized, Waiting, WaitingChildren};
        let slot = || self.links.result_readers.lock();
        let cached = slot().clone().filter(|(_, read_at)| read_at.elapsed() < SEARCH_MAX_AGE);
        if let Some((readers, _)) = cached {
            return Ok(readers);
        }
        // Jobs move through the states in this order.
        let states: &[JobState] = match self.kind() {
            ServerKind::Bunqueue => &[WaitingChildren, Delayed, Prioritized, Waiting, Active],
            ServerKind::Onceover => &[WaitingChildren],
        };
        let mut readers = Awaited::new();
        let mut pages = 0;
        for queue in self.queue_names(None).await? {
            for state in states {
                let mut scan = JobList::for_change(self.clone(), queue.name.clone(), *state);
                while !scan.is_at_end() && pages < READER_PAGES_MAX {
                    for Row { job, .. } in scan.next().await? {
                        for dependency in job.links.depends_on {
                            readers.entry(dependency).or_default().push(job.id.clone());
                        }
                    }
                    pages += usize::from(!scan.is_at_end());
                    if scan.omission().is_some() {
                        return Ok(None);
                    }
                }
            }
        }
        let readers = (pages < READER_PAGES_MAX).then(|| Arc::new(readers));
        *slot() = (pages > CHEAP_REQUESTS).then(|| (readers.clone(), Instant::now()));
        Ok(readers)
    }

    pub(crate) fn forget_awaited_jobs(&self) {
        *self.links.awaited.lock() = None;
    }

    pub(crate) fn forget_dead_letters(&self) {
        *self.links.dead_letters.lock() = DeadLetters::default();
    }

    pub(crate) fn forget_result_readers(&self) {
        *self.links.result_readers.lock() = None;
    }

    /// Takes a removed job out of the cached search, so that its dependencies can be removed next.
    pub(crate) fn forget_parent(&self, parent: &Job) {
        let mut slot = self.links.awaited.lock();
        let Some((search, _)) = slot.as_mut() else { return };
        for child in &parent.links.depends_on {
            let awaited = &mut Arc::make_mut(search).awaited;
            let Some(parents) = awaited.get_mut(child) else { continue };
            parents.retain(|id| *id != parent.id);
            if parents.is_empty() {
                awaited.remove(child);
            }
        }
    }

    /// Returns the IDs that the waiting parents in all queues depend on.
    async fn awaited_jobs(&self) -> Result<Arc<ParentSearch>, Error> {
        let slot = || self.links.awaited.lock();
        let cached = slot().clone().filter(|(_, read_at)| read_at.elapsed() < SEARCH_MAX_AGE);
        if let Some((search, _)) = cached {
            return Ok(search);
        }
        let queues = self.queue_names(None).await?;
        let state = JobState::WaitingChildren;
        let mut search = ParentSearch::default();
        let mut requests = queues.len();
        let mut parents = 0;
        let counts = self.job_counts_of_all(&queues).await?;
        for (queue, counts) in queues.into_iter().zip(counts) {
            if counts[state.as_str()].as_u64().unwrap_or(0) == 0 && !self.lacks(Feature::CompleteLists) {
                continue;
            }
            let mut list = JobList::for_change(self.clone(), queue.name, state);
            while !list.is_at_end() && parents <= PARENTS_MAX {
                for Row { job, .. } in list.next().await? {
                    parents += 1;
                    for child in job.links.depends_on {
                        search.awaited.entry(child).or_default().push(job.id.clone());
                    }
                }
                requests += 1;
            }
            search.is_incomplete |= !list.is_at_end() || list.omission().is_some();
        }
        let search = Arc::new(search);
        *slot() = (requests > CHEAP_REQUESTS).then(|| (Arc::clone(&search), Instant::now()));
        Ok(search)
    }
}
