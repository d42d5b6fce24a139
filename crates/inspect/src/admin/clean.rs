//! Cleans a queue of the local broker.

use crate::admin::queue_actions::refuse_if_missing;
use crate::admin::queue_plan::{self, Scan};
use crate::jobs::plan::{LocalPlan, LocalPlans};
use crate::query::core_access::read_core;
use onceover_broker::{BrokerHandle, CoreView};
use onceover_engine::api::command::PlannedChange;
use onceover_explain::api::request::CleanRequest;
use onceover_explain::api::result::Outcome;
use onceover_explain::api::view::{ApiError, CleanPreview, CleanableState};
use onceover_explain::changes::queues::{STATES, clean_state, describe, summary};
use onceover_explain::query::plan_store::Subject;
use onceover_explain::text::words::state_name;
use std::sync::Arc;

/// Removes the jobs of a preview, or without one the jobs that are old enough now.
pub async fn clean(broker: &BrokerHandle, plans: &LocalPlans, plan_id: Option<&str>, request: CleanRequest) -> Outcome {
    clean_state(request.state)?;
    if let Some(refusal) = refuse_if_missing(broker, &Arc::from(&*request.queue)).await? {
        return Ok(refusal);
    }
    let plan = match plans.take(plan_id, &Subject::clean(&request))? {
        Some(plan) => plan,
        None => plan(broker, &request, broker.now().0).await?,
    };
    let applied = plan.apply(broker).await?;
    Ok(queue_plan::result(summary(&request.queue, applied.changed, plan.kept + applied.stale), plan.kept, &applied))
}

async fn plan(broker: &BrokerHandle, request: &CleanRequest, now: i64) -> Result<LocalPlan, ApiError> {
    let queue = Arc::<str>::from(&*request.queue);
    let change = PlannedChange::Clean { queue: Arc::clone(&queue), state: clean_state(request.state)? };
    Ok(Scan::run(broker, change, &queue, &[state_name(request.state)], request.cutoff(now)).await?.plan)
}

/// Plans a cleanup and describes it.
pub async fn preview(
    broker: &BrokerHandle,
    plans: &LocalPlans,
    request: CleanRequest,
) -> Result<CleanPreview, ApiError> {
    let (now, queue) = (broker.now().0, Arc::<str>::from(&*request.queue));
    let plan = plan(broker, &request, now).await?;
    let read = move |core: &CoreView<'_>| {
        let jobs = |state| Some(core.engine.listed_len(Some(&queue), state_name(state)) as u64);
        let states = STATES.map(|(state, _)| CleanableState { state, allowed: true, reason: None, jobs: jobs(state) });
        (core.revision, states.to_vec())
    };
    let (revision, states) = read_core(broker, read).await?;
    let preview = describe(&request, now, states, (plan.jobs.len() as u64, true), plan.kept);
    Ok(CleanPreview { revision, plan: plans.insert(Subject::clean(&request), plan.jobs.len(), plan), ..preview })
}
