//! Cleans a queue of the local broker, and words the preview for every server.

use crate::admin::queue_actions::refuse_if_missing;
use crate::admin::queue_plan::{self, Scan};
use crate::api::request::CleanRequest;
use crate::api::view::{ApiError, CleanPreview, CleanableState, JobState};
use crate::jobs::bulk::bad_request;
use crate::jobs::plan::{LocalPlan, LocalPlans};
use crate::query::core_access::{Outcome, read_core};
use crate::query::plan_store::Subject;
use crate::text::words::{code, count, plural, state_name, state_word};
use onceover_broker::{BrokerHandle, CoreView};
use onceover_engine::api::command::PlannedChange;
use onceover_engine::model::job_state::CleanState;
use std::sync::Arc;

const STATES: [(JobState, CleanState); 5] = [
    (JobState::Completed, CleanState::Completed),
    (JobState::Failed, CleanState::Failed),
    (JobState::Delayed, CleanState::Delayed),
    (JobState::Waiting, CleanState::Waiting),
    (JobState::Prioritized, CleanState::Prioritized),
];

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

/// Describes a cleanup that removed this many jobs, and left that many old ones.
pub fn summary(queue: &str, removed: u64, left: u64) -> String {
    match (removed, left) {
        (0, 0) => "No jobs are that old. Nothing was removed.".to_owned(),
        _ => format!("Cleaned {}: {} removed.", code(queue), plural(removed, "job")),
    }
}

/// Fails for a state that no server can clean.
pub fn clean_state(state: JobState) -> Result<CleanState, ApiError> {
    let found = STATES.into_iter().find_map(|(known, clean)| (known == state).then_some(clean));
    found.ok_or_else(|| bad_request("state: must be completed, failed, waiting, prioritized or delayed"))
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

/// Builds a preview without its revision and plan. `exact` means that the plan has all matching jobs, apart from `needed` ones.
pub fn describe(
    request: &CleanRequest,
    now: i64,
    states: Vec<CleanableState>,
    (matching, exact): (u64, bool),
    needed: u64,
) -> CleanPreview {
    let total = states.iter().find(|row| row.state == request.state).and_then(|row| row.jobs);
    // Jobs can be removed between the two counts.
    let total = total.map(|total| total.max(matching));
    let noun = format!("{} job", state_word(state_name(request.state)));
    let share = total
        .map_or_else(|| plural(matching, &noun), |total| format!("{} of {}", count(matching), plural(total, &noun)));
    let effect = match request.state {
        JobState::Completed | JobState::Failed => "New adds can then reuse their job IDs.",
        _ => "They will never run, and their keys are released.",
    };
    let deleted = match (exact, matching) {
        (true, 0) => "Nothing.".to_owned(),
        (true, _) => format!("{share}. {effect}"),
        (false, _) => format!("The oldest {share}. {effect} Clean again to remove more."),
    };
    let kept = match total.filter(|_| exact).map(|total| total - matching) {
        Some(0) => "All jobs in other states.".to_owned(),
        Some(rest) => format!("{}, and all jobs in other states.", plural(rest, &noun)),
        None => format!("Newer {noun}s, and all jobs in other states."),
    };
    let kept = match needed {
        0 => kept,
        _ => format!("{kept} This includes {} that {}.", plural(needed, "old job"), queue_plan::STILL_NEEDED),
    };
    CleanPreview {
        revision: 0,
        plan: String::new(),
        now,
        until: request.cutoff(now),
        states,
        total,
        matching,
        exact,
        deleted,
        kept,
    }
}
