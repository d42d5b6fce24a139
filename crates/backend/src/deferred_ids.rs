//! Keeps an add or a retry from taking the custom ID of a deferred add. No server reserves that ID. When the deferred add becomes a job,
//! BullMQ overwrites the job that has the ID, and bunqueue drops the deferred add. An Onceover broker generates another ID.

use crate::batch_checks::once_per_batch;
use crate::deletions::of_key;
use crate::{AddRequest, Backend, Error, ErrorKind, Guarded, Instant, Prediction, QueueName, Result};
use std::sync::Arc;
use std::time::Duration;

/// How long a preview relies on a search that did not find its ID, because an open form refreshes its prediction.
const SEARCH_MAX_AGE: Duration = Duration::from_secs(10);

/// The custom ID of a deferred add.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DeferredId {
    pub id: String,
    pub key: String,
    /// Set if the add is in another queue than the searched one. bunqueue's IDs span queues.
    pub other_queue: Option<String>,
}

pub(crate) type DeferredIds = Arc<[DeferredId]>;

pub(crate) struct LastSearch {
    queue: QueueName,
    found: DeferredIds,
    read_at: Instant,
}

impl DeferredId {
    /// Explains why no other job may take this ID.
    pub(crate) fn refusal(&self, is_on_redis: bool) -> String {
        let DeferredId { id, key, other_queue } = self;
        let queue = other_queue.as_ref().map(|queue| format!(" in `{queue}`")).unwrap_or_default();
        let effect =
            if is_on_redis { "would overwrite this job" } else { "could be dropped as a duplicate of this job" };
        format!(
            "Key `{key}`{queue} has a deferred add with the same job ID, `{id}`, which {effect}. First release that key and drop its \
             deferred add (`onceoverd release --drop-deferred`), which saves a copy."
        )
    }
}

impl Guarded {
    /// Searches the server. A search that the server does not allow must not block the change, so it finds nothing.
    pub(crate) async fn deferred_ids(&self, queue: &QueueName) -> Result<DeferredIds> {
        let search = async {
            let found: DeferredIds = match self.read(self.backend.deferred_ids(queue)).await {
                Err(Error { kind: ErrorKind::Forbidden | ErrorKind::TooLarge, .. }) => Arc::default(),
                found => found?.into(),
            };
            let last = LastSearch { queue: queue.clone(), found: Arc::clone(&found), read_at: Instant::now() };
            *self.last_deferred_ids.lock() = Some(last);
            Ok(found)
        };
        once_per_batch(format!("deferred IDs {:?} {queue}", self.plan_server()), search).await
    }

    /// Finds a deferred add of another key that has the custom ID of this add.
    pub(crate) async fn competing_deferred_add(
        &self,
        request: &AddRequest,
        prediction: &Prediction,
    ) -> Result<Option<DeferredId>> {
        let Some(id) = &request.job.id else { return Ok(None) };
        if !prediction.decision.creates_work() {
            return Ok(None);
        }
        for deferred in self.deferred_ids(&request.queue).await?.iter() {
            let has_same_key = deferred.other_queue.is_none() && prediction.add.key.as_ref() == Some(&deferred.key);
            if deferred.id == *id && !has_same_key {
                return Ok(Some(deferred.clone()));
            }
        }
        Ok(None)
    }

    /// Fails if a deferred add that this add does not overwrite has the same custom ID.
    pub(crate) async fn check_deferred_adds(&self, request: &AddRequest, prediction: &Prediction) -> Result<()> {
        let Some(id) = &request.job.id else { return Ok(()) };
        let mut deferred = self.leftover_with_id(prediction, id).await?;
        if deferred.is_none() && !self.was_id_free(&request.queue, id) {
            deferred = self.competing_deferred_add(request, prediction).await?;
        }
        match deferred {
            Some(deferred) => Err(Error::invalid("jobId", deferred.refusal(self.system().is_on_redis()))),
            None => Ok(()),
        }
    }

    fn was_id_free(&self, queue: &QueueName, id: &str) -> bool {
        let last = self.last_deferred_ids.lock();
        let Some(last) = &*last else { return false };
        last.queue == *queue
            && last.read_at.elapsed() < SEARCH_MAX_AGE
            && last.found.iter().all(|deferred| deferred.id != id)
    }

    async fn leftover_with_id(&self, prediction: &Prediction, id: &str) -> Result<Option<DeferredId>> {
        let Some(key) = &prediction.leftover else { return Ok(None) };
        let Some(copy) = self.read(self.backend.read_deferred_add(&of_key(key))).await? else { return Ok(None) };
        let has_id = copy.options.parse::<serde_json::Value>().is_ok_and(|options| options["jobId"] == id);
        Ok(has_id.then(|| DeferredId { id: id.to_owned(), key: key.key.clone(), other_queue: None }))
    }
}
