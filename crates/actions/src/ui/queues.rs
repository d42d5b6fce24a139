//! Handles the UI's requests to pause, resume and clean a queue.

use crate::saved::text::forecast;
use crate::ui::{Applied, RowSource, failed_change};
use crate::{ActionError, queues as actions};
use onceover_activity::Ending;
use onceover_backend::budget::time_limit;
use onceover_backend::{
    Backend, Capability, CleanJobs, Cleanup, ErrorKind, Instant, JobState, Plan, PurgeQueue, SetPaused,
};
use onceover_views::api::request::CleanRequest;
use onceover_views::api::result::{Outcome, done, ended_early, not_found, refused};
use onceover_views::api::view::{ActionResult, ApiError, CleanPreview, CleanableState, RefusalCode};
use onceover_views::changes::queues as clean;
use onceover_views::changes::queues::pause_message;
use onceover_views::query::limits::{CLEAN_PREVIEW_TIME_MAX, SAMPLE_ROWS};
use onceover_views::query::plan_store::Subject;
use onceover_views::text::words::{backend_state_view, code, queue_name};

/// A planned cleanup.
pub enum CleanPlan {
    /// The oldest jobs, up to a limit that bounds the reads from a server.
    Oldest(Plan<CleanJobs>),
    /// All old jobs.
    All(Plan<PurgeQueue>),
}

pub async fn set_paused(source: &dyn RowSource, name: &str, is_paused: bool) -> Outcome {
    source.backend().check_write(Capability::Pause)?;
    let Some(queue) = source.find_queue(name).await? else { return Ok(queue_gone(name)) };
    let plan = source.backend().plan(SetPaused { queue: queue.name.clone(), is_paused });
    let result = source.backend().set_paused(plan).await.map_err(ActionError::from);
    source.refresh(Applied::Queue(&queue.name)).await;
    result.map_or_else(failed_change, |()| Ok(done(pause_message(name, is_paused))))
}

/// Removes the jobs of a preview, or without one the jobs that are old enough now.
pub async fn clean(source: &dyn RowSource, plan_id: Option<&str>, request: CleanRequest) -> Outcome {
    let (backend, state) = (source.backend(), backend_state(&request)?);
    backend.check_write(cleanup(state, &request, 0).capability())?;
    let plan = match source.plans().cleanups.take(plan_id, &Subject::clean(&request))? {
        Some(plan) => plan,
        None => {
            let Some(queue) = source.find_queue(&request.queue).await? else { return Ok(queue_gone(&request.queue)) };
            source.plan_cleanup(queue.name, cleanup(state, &request, backend.now().await?), None).await?
        }
    };
    let (queue, has_more, cleaned) = match plan {
        CleanPlan::Oldest(plan) if plan_id.is_some() => {
            (plan.queue.clone(), plan.has_more, backend.clean_after_preview(plan).await)
        }
        CleanPlan::Oldest(plan) => (plan.queue.clone(), plan.has_more, backend.clean(plan).await),
        CleanPlan::All(plan) => (plan.queue.clone(), false, backend.purge(plan).await?.jobs),
    };
    source.refresh(Applied::Clean(&queue, state)).await;
    let more = if has_more { " More jobs may be old enough. Clean again to remove them." } else { "" };
    let summary = clean::summary(&request.queue, cleaned.removed, cleaned.kept + cleaned.skipped);
    let advice = actions::pause_advice(state, cleaned.removed, cleaned.skipped);
    let message = format!("{summary}{}{more}{advice}", actions::clean_leftovers(&cleaned));
    let result = match &cleaned.error {
        Some(error) => ended_early(error, actions::clean_summary(state, &cleaned)),
        None if cleaned.removed == 0 && cleaned.skipped > 0 => refused(RefusalCode::Changed, message),
        None => done(message),
    };
    let is_unconfirmed = cleaned.error.as_ref().is_some_and(|error| error.kind == ErrorKind::Unconfirmed);
    Ok(ActionResult {
        ending: Some(Ending::of_items(cleaned.removed, cleaned.error.is_some() || cleaned.skipped > 0, is_unconfirmed)),
        ..result
    })
}

pub async fn clean_preview(source: &dyn RowSource, request: CleanRequest) -> Result<CleanPreview, ApiError> {
    let (backend, selected) = (source.backend(), backend_state(&request)?);
    let capabilities = backend.capabilities();
    capabilities.require(cleanup(selected, &request, 0).capability())?;
    let queue =
        source.find_queue(&request.queue).await?.ok_or_else(|| not_found(queue_gone(&request.queue).message))?;
    let now = backend.now().await?;
    let deadline = Some(Instant::now() + time_limit(CLEAN_PREVIEW_TIME_MAX));
    let plan = source.plan_cleanup(queue.name, cleanup(selected, &request, now), deadline).await?;
    let states = Cleanup::STATES.map(|listed| {
        let reason = capabilities.reason(cleanup(listed, &request, 0).capability()).map(str::to_owned);
        CleanableState {
            state: backend_state_view(listed),
            allowed: reason.is_none(),
            reason,
            jobs: queue.counts.get(&listed).copied(),
        }
    });
    let (jobs, has_more, kept) = match &plan {
        CleanPlan::Oldest(plan) => (plan.targets.len(), plan.has_more, plan.kept),
        CleanPlan::All(plan) => (plan.jobs.len(), false, plan.kept),
    };
    let job_ids = match &plan {
        CleanPlan::Oldest(plan) => plan.targets.iter().take(SAMPLE_ROWS).map(|target| target.job.id.clone()).collect(),
        CleanPlan::All(plan) => plan.jobs.iter().take(SAMPLE_ROWS).map(|job| job.id.clone()).collect(),
    };
    let copies = match &plan {
        CleanPlan::Oldest(plan) => forecast(backend, &**plan).await,
        CleanPlan::All(plan) => forecast(backend, &**plan).await,
    };
    let warning = match &plan {
        CleanPlan::Oldest(plan) => actions::clean_warning(plan),
        CleanPlan::All(_) => None,
    };
    let preview = clean::describe(&request, now, states.to_vec(), (jobs as u64, !has_more), kept);
    let plan = source.plans().cleanups.insert(Subject::clean(&request), jobs, plan);
    Ok(CleanPreview { revision: source.snapshot().revision, plan, job_ids, copies, warning, ..preview })
}

fn cleanup(state: JobState, request: &CleanRequest, now: i64) -> Cleanup {
    let until = request.cutoff(now);
    Cleanup { state, until, has_age_limit: until < now, limit: u64::MAX }
}

fn backend_state(request: &CleanRequest) -> Result<JobState, ApiError> {
    clean::clean_state(request.state)?;
    let found = Cleanup::STATES.into_iter().find(|listed| backend_state_view(*listed) == request.state);
    Ok(found.expect("the broker and the backends clean the same states"))
}

pub fn queue_gone(name: &str) -> ActionResult {
    refused(RefusalCode::Gone, format!("Queue {} was not found.", code(queue_name(name))))
}
