//! Previews and replays the add of a job on a connection.

use crate::changes::failed_change;
use crate::compose::blocking_key;
use crate::connection::Connection;
use crate::job::read;
use onceover_actions::adds;
use onceover_activity::Ending;
use onceover_backend::{Backend, Capability, Job, JobAction, JobState, Key, NewJob, System};
use onceover_explain::api::request::{JobSelection, ReplayJob};
use onceover_explain::api::result::{bad_request, done, refused};
use onceover_explain::api::view::{Action, ActionResult, ApiError, BlockingKey, JobCounts, JobsPreview, RefusalCode};
use onceover_explain::query::plan_store::Subject;
use onceover_explain::rows::values::qualified_id;
use onceover_explain::text::plan::joined;
use serde_json::Value;

/// Plans the replay of one job. The note says what it would delete.
pub async fn preview(connection: &Connection, selection: JobSelection) -> Result<JobsPreview, ApiError> {
    let id = match &selection {
        JobSelection::Ids { ids } if ids.len() == 1 => &ids[0],
        _ => return Err(bad_request("jobs: a replay takes one job ID")),
    };
    let plan = connection.backend.plan_replay(read(connection, id).await?.job).await?;
    let blocking_key = find_blocking_key(connection, &plan.job).await?;
    let cache = connection.cache();
    Ok(JobsPreview {
        blocking_key,
        revision: cache.revision,
        now: cache.now(),
        total: 1,
        possible: 1,
        counts: JobCounts { all: 1, ..JobCounts::default() },
        keys: 0,
        sample: vec![cache.job_row(&plan.job, &Value::Null)],
        note: joined(adds::loss_warnings(&plan.losses)),
        plan: connection.replay_plans.insert(Subject::job(Action::Replay, id), 1, plan),
    })
}

/// Returns the job's key if it would deduplicate the replay.
async fn find_blocking_key(connection: &Connection, job: &Job) -> Result<Option<BlockingKey>, ApiError> {
    let (backend, queue) = (&connection.backend, job.queue.to_string());
    let Some(key) = &job.key else { return Ok(None) };
    let Some(held) = backend.key(&queue, key).await?.filter(Key::blocks_adds) else { return Ok(None) };
    let links = backend.job_links(std::slice::from_ref(job), &[JobAction::Replay]).await?.pop().unwrap_or_default();
    let system = backend.policy(&queue).await?.system;
    let is_id_taken =
        links.has_custom_id && (job.state.is_unfinished() || matches!(system, System::BullMq | System::Bull));
    let is_deferred = links.dedup.keep_last && held.owner.as_ref().is_some_and(|owner| owner.state == JobState::Active);
    let add = NewJob { replace: links.dedup.replace, extend: links.dedup.extend, ..NewJob::default() };
    Ok(blocking_key(connection, &add, &held, system).filter(|_| !is_id_taken && !is_deferred))
}

/// Applies the plan of a preview, or without one plans first. The request can have another payload.
pub async fn apply(
    connection: &Connection,
    plan_id: Option<&str>,
    request: ReplayJob,
) -> Result<ActionResult, ApiError> {
    let (ReplayJob { id, data_text, replaces }, backend) = (request, &connection.backend);
    // The plan remains available until changes are allowed and the payload is valid.
    if plan_id.is_some() {
        backend.check_write(Capability::Replay)?;
    }
    if let Some(Err(error)) = data_text.as_deref().map(adds::check_payload) {
        return failed_change(error.into());
    }
    let plan = match connection.replay_plans.take(plan_id, &Subject::job(Action::Replay, &id))? {
        Some(plan) => plan,
        None => match backend.plan_replay(read(connection, &id).await?.job).await {
            Ok(plan) => plan,
            Err(error) => return failed_change(error.into()),
        },
    };
    let plan = match replaces {
        Some(owner) => plan.replacing(owner),
        None => plan,
    };
    let queue = plan.job.queue.clone();
    let report = match adds::replay(backend, plan.with_data(data_text)).await {
        Ok(report) => report,
        Err(error) => return failed_change(error),
    };
    let ending = Some(Ending::of_add(&report.result.job, report.is_created));
    let job_id = Some(qualified_id(connection.cache().names.display(&queue), &report.result.job));
    let result =
        if report.is_created { done(report.message) } else { refused(RefusalCode::NotPossible, report.message) };
    Ok(ActionResult { job_id, ending, ..result })
}
