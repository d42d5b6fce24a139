//! Finds the unfinished local jobs that have the same key as a job that is about to be retried, whether or not they own it.

use crate::query::core_access::read_core;
use onceover_backend::Consequence;
use onceover_broker::{BrokerHandle, CoreView};
use onceover_engine::model::ids::JobId;
use onceover_engine::model::job::Job;
use onceover_explain::api::view::ApiError;
use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

/// The consequence of retrying each job that has a twin.
pub type Twins = BTreeMap<JobId, Consequence>;
/// The jobs to be retried in one queue, by key.
type JobsByKey = HashMap<String, Vec<JobId>>;

/// Searches the queues of the finished jobs among `ids` in steps, so that clients are served in between.
pub async fn find(broker: &BrokerHandle, ids: Vec<JobId>) -> Result<Twins, ApiError> {
    let mut twins = Twins::new();
    if ids.is_empty() {
        return Ok(twins);
    }
    for (queue, mut missing) in read_core(broker, move |core| group(core, &ids)).await? {
        let mut position = None;
        loop {
            let queue = Arc::clone(&queue);
            let step = move |core: &CoreView<'_>| {
                let next = core.engine.visit_unfinished(&queue, position, |job| record(job, &mut missing, &mut twins));
                (missing, twins, next)
            };
            (missing, twins, position) = read_core(broker, step).await?;
            if position.is_none() || missing.is_empty() {
                break;
            }
        }
    }
    Ok(twins)
}

fn group(core: &CoreView<'_>, ids: &[JobId]) -> HashMap<Arc<str>, JobsByKey> {
    let mut queues: HashMap<Arc<str>, JobsByKey> = HashMap::new();
    for job in ids.iter().filter_map(|id| core.engine.job_by_id(id)).filter(|job| !job.is_live()) {
        if let Some(key) = job.dedup_key.as_deref() {
            queues
                .entry(Arc::clone(&job.spec.queue))
                .or_default()
                .entry(key.to_owned())
                .or_default()
                .push(job.id.clone());
        }
    }
    queues
}

fn record(unfinished: &Job, missing: &mut JobsByKey, twins: &mut Twins) {
    if let Some((key, ids)) = unfinished.dedup_key.as_deref().and_then(|key| missing.remove_entry(key)) {
        let consequence = Consequence::RunsTwice { key, other_job: unfinished.id.to_string() };
        twins.extend(ids.into_iter().map(|id| (id, consequence.clone())));
    }
}
