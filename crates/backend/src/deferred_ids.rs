//! Keeps an add or a retry from taking the custom ID of a deferred add. No server reserves that ID. When the deferred add becomes a job,
//! BullMQ overwrites the job that has the ID, and bunqueue drops the deferred add. An Onceover broker generates another ID.

use crate::batch_checks::once_per_batch;
use crate::budget::{DEFERRED_SEARCH_BYTES, DEFERRED_SEARCH_TIME, time_limit};
use crate::deletions::of_key;
use crate::search_budget::{EXPENSIVE_RESULT_MAX_AGE, QUICK_SEARCH_BYTES};
use crate::{
    AddJob, AddRequest, Backend, Consequence, Error, Guarded, Instant, Job, JobAction, JobChange, JobLinks, JobState,
    Key, Prediction, QueueName, Result, SearchBudget,
};
use std::sync::Arc;
use std::time::Duration;

/// How long a preview relies on a cheap search, because an open form refreshes its prediction.
const RESULT_MAX_AGE: Duration = Duration::from_secs(10);

/// The custom ID of a deferred add.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DeferredId {
    pub id: String,
    pub key: String,
    /// Set if the add is in another queue than the searched one. bunqueue's IDs span queues.
    pub other_queue: Option<String>,
}

/// The deferred adds found so far, and the budget that is used up.
#[derive(Debug)]
pub struct DeferredSearch {
    pub found: Vec<DeferredId>,
    pub budget: SearchBudget,
}

pub(crate) struct LastSearch {
    queue: QueueName,
    search: Arc<DeferredSearch>,
    read_at: Instant,
}

impl DeferredSearch {
    /// Says why a deferred add may have been missed.
    fn warning(&self) -> Option<Consequence> {
        self.budget.gap().map(|reason| Consequence::UncheckedId { reason: reason.to_owned() })
    }

    /// Finds a deferred add that has this custom ID, unless an add with `key` would overwrite it.
    fn competitor(&self, id: &str, key: Option<&str>) -> Option<&DeferredId> {
        self.found.iter().find(|deferred| {
            let has_same_key = deferred.other_queue.is_none() && key == Some(&deferred.key);
            deferred.id == id && !has_same_key
        })
    }

    /// Refuses the retry of a job whose custom ID a deferred add will need.
    pub(crate) fn check_retry(&self, job: &Job, is_on_redis: bool, links: &mut JobLinks) {
        if !has_custom_id(job, is_on_redis) {
            return;
        }
        match self.competitor(&job.id, None) {
            Some(deferred) => {
                links.unsupported.push((JobAction::Change(JobChange::Retry), deferred.retry_refusal(job, is_on_redis)));
            }
            None => links.consequences.extend(self.warning()),
        }
    }
}

impl DeferredId {
    /// Explains why no other job may take this ID.
    fn refusal(&self, is_on_redis: bool) -> String {
        let DeferredId { id, key, other_queue } = self;
        let queue = other_queue.as_ref().map(|queue| format!(" in `{queue}`")).unwrap_or_default();
        let effect =
            if is_on_redis { "would overwrite this job" } else { "could be dropped as a duplicate of this job" };
        format!(
            "Key `{key}`{queue} has a deferred add with the same job ID, `{id}`, which {effect}. Its payload may be newer, so consider \
             letting it run instead. To drop it and save a copy, release that key with `onceoverd release --drop-deferred`, or with MCP's \
             `release_key` and `drop_deferred`."
        )
    }

    /// Works like [`DeferredId::refusal`], for the retry of a job that already has the ID.
    fn retry_refusal(&self, job: &Job, is_on_redis: bool) -> String {
        let mut text = self.refusal(is_on_redis);
        if job.state == JobState::Failed {
            text += " If you let it run, first remove this job to save a copy, because the server would delete it.";
        }
        text
    }
}

/// Returns the custom ID that an add would take.
fn new_id<'a>(request: &'a AddRequest, prediction: &Prediction) -> Option<&'a str> {
    if prediction.decision.creates_work() { request.job.id.as_deref() } else { None }
}

pub(crate) fn has_custom_id(job: &Job, is_on_redis: bool) -> bool {
    // BullMQ does not allow an integer as a custom ID.
    let is_numbered = is_on_redis && job.id.parse::<u64>().is_ok();
    !is_numbered && job.links.has_generated_id != Some(true)
}

impl Guarded {
    /// Returns why a deferred add rules out the retry of a job. The search is quick, so the plan of that retry can find more.
    pub async fn deferred_id_refusal(&self, job: &Job) -> Result<Option<String>> {
        let is_on_redis = self.system().is_on_redis();
        if !has_custom_id(job, is_on_redis) {
            return Ok(None);
        }
        let search = self.recent_search(&job.queue, &job.id, None, true).await?;
        Ok(search.competitor(&job.id, None).map(|deferred| deferred.retry_refusal(job, is_on_redis)))
    }

    pub(crate) async fn search_deferred_ids(&self, queue: &QueueName, is_quick: bool) -> Result<Arc<DeferredSearch>> {
        let search = async {
            let bytes_max = if is_quick { QUICK_SEARCH_BYTES } else { DEFERRED_SEARCH_BYTES };
            let budget = SearchBudget::new(bytes_max, time_limit(DEFERRED_SEARCH_TIME), is_quick);
            let mut search = DeferredSearch { found: Vec::new(), budget };
            let searched = self.read(self.backend.find_deferred_ids(queue, &mut search)).await;
            search.budget.tolerate(searched)?;
            Ok(Arc::new(search))
        };
        once_per_batch(format!("deferred IDs {:?} {queue} {is_quick}", self.plan_server()), search).await
    }

    /// Fails if a deferred add that this add does not overwrite has the same custom ID. Returns a warning if one may have been missed.
    pub(crate) async fn check_deferred_adds(
        &self,
        request: &AddRequest,
        prediction: &Prediction,
        is_quick: bool,
    ) -> Result<Option<Consequence>> {
        let refusal = |deferred: &DeferredId| Error::invalid("jobId", deferred.refusal(self.system().is_on_redis()));
        if let Some(id) = &request.job.id
            && let Some(key) = &prediction.leftover
            && self.has_deferred_id(key, id).await?
        {
            return Err(refusal(&DeferredId { id: id.clone(), key: key.key.clone(), other_queue: None }));
        }
        let Some(id) = new_id(request, prediction) else { return Ok(None) };
        let key = prediction.add.key.as_deref();
        let search = self.recent_search(&request.queue, id, key, is_quick).await?;
        match search.competitor(id, key) {
            Some(deferred) => Err(refusal(deferred)),
            None => Ok(search.warning()),
        }
    }

    /// Returns whether a deferred add has taken the custom ID of an add since its preview.
    pub(crate) async fn has_lost_id(&self, plan: &AddJob) -> Result<bool> {
        let AddJob { request, prediction, .. } = plan;
        let Some(id) = new_id(request, prediction) else { return Ok(false) };
        let key = prediction.add.key.as_deref();
        // A new deferred add has an owner that was active just now, so a quick search finds it.
        if self.search_deferred_ids(&request.queue, true).await?.competitor(id, key).is_some() {
            *self.last_deferred_ids.lock() = None;
            return Ok(true);
        }
        if plan.has_new_id {
            return Ok(false);
        }
        Ok(self.recent_search(&request.queue, id, key, false).await?.competitor(id, key).is_some())
    }

    /// Reuses the last search, unless it is too old or would refuse the change because of a deferred add that is gone.
    async fn recent_search(
        &self,
        queue: &QueueName,
        id: &str,
        key: Option<&str>,
        is_quick: bool,
    ) -> Result<Arc<DeferredSearch>> {
        if let Some(search) = self.last_search(queue, is_quick) {
            let Some(deferred) = search.competitor(id, key) else { return Ok(search) };
            let its_queue = deferred.other_queue.clone().unwrap_or_else(|| queue.to_string());
            if let Ok(Some(its_key)) = self.key(&its_queue, &deferred.key).await
                && self.has_deferred_id(&its_key, id).await == Ok(true)
            {
                return Ok(search);
            }
        }
        let search = self.search_deferred_ids(queue, is_quick).await?;
        let last = LastSearch { queue: queue.clone(), search: Arc::clone(&search), read_at: Instant::now() };
        *self.last_deferred_ids.lock() = Some(last);
        Ok(search)
    }

    fn last_search(&self, queue: &QueueName, is_quick: bool) -> Option<Arc<DeferredSearch>> {
        let last = self.last_deferred_ids.lock();
        let last = last.as_ref()?;
        let budget = &last.search.budget;
        let max_age = if budget.is_expensive() { EXPENSIVE_RESULT_MAX_AGE } else { RESULT_MAX_AGE };
        let is_usable = last.queue == *queue && budget.is_quick() == is_quick && last.read_at.elapsed() < max_age;
        is_usable.then(|| Arc::clone(&last.search))
    }

    /// Returns whether a key has a deferred add with this custom ID.
    async fn has_deferred_id(&self, key: &Key, id: &str) -> Result<bool> {
        let Some(copy) = self.read(self.backend.read_deferred_add(&of_key(key))).await? else { return Ok(false) };
        Ok(copy.options.parse::<serde_json::Value>().is_ok_and(|options| options["jobId"] == id))
    }
}
