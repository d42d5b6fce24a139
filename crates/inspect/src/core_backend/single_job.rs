//! What the local broker adds to the planned changes of one job: more precise refusals, and marking a job as failed.

use crate::core_backend::CoreRows;
use crate::core_backend::jobs::{describe, job_version, planned};
use crate::core_backend::side_effects::{Cause, deleted_by_failure, save_and_execute};
use crate::jobs::actions::job_gone;
use crate::jobs::allowed::{key_taken_by, refusal};
use crate::query::core_access::read_core;
use onceover_actions::saved::text::forecast;
use onceover_actions::ui::{self, RowSource};
use onceover_backend as backend;
use onceover_broker::CoreView;
use onceover_engine::api::command::{Command, JobCommand, PlannedChange};
use onceover_engine::api::reply::Reply;
use onceover_engine::model::ids::JobId;
use onceover_engine::model::job::Job;
use onceover_views::api::result::{Outcome, done, refused};
use onceover_views::api::view::{Action, ActionResult, ApiError, JobsPreview, RefusalCode};
use onceover_views::text::plan::joined;
use onceover_views::text::words::short_id;

/// Says whether a skipped job is gone, has lost its key to another job, or has only changed.
pub(super) fn explain_skipped(core: &CoreView<'_>, action: Action, id: &JobId, result: ActionResult) -> ActionResult {
    let Some(job) = core.engine.job_by_id(id) else { return job_gone(id) };
    match key_taken_by(core, job).filter(|_| action == Action::Retry && !job.is_live()) {
        Some(key) => {
            ActionResult { code: Some(RefusalCode::KeyTaken), job_id: Some(key.owner_id.to_string()), ..result }
        }
        None if refusal(core, action, job).is_none() => ActionResult { code: Some(RefusalCode::Changed), ..result },
        None => result,
    }
}

/// Previews marking a job as failed. The plan is the job's version.
pub async fn preview_failure(rows: &CoreRows, id: String) -> Result<JobsPreview, ApiError> {
    let (job, found) = (JobId::parse(&id), rows.find_jobs(vec![id], true).await?);
    let plan = found.jobs.first().map(|job| job.version.clone()).unwrap_or_default();
    let failing = job.clone();
    let deleted = read_core(&rows.broker, move |core| find_deleted(core, &failing)).await?;
    let copies = forecast(rows.backend(), &deleted).await;
    let preview = JobsPreview { plan, copies, ..ui::jobs::describe(rows, &found) };
    read_core(&rows.broker, move |core| match failable(core, &job) {
        Ok(job) => JobsPreview {
            possible: 1,
            keys: u64::from(core.engine.holds_key(job)),
            note: failure_note(core, job),
            ..preview
        },
        Err(refusal) => JobsPreview { note: Some(refusal.message), ..preview },
    })
    .await
}

fn find_deleted(core: &CoreView<'_>, id: &JobId) -> Vec<backend::Job> {
    let deleted = failable(core, id).map(|job| deleted_by_failure(core, job)).unwrap_or_default();
    deleted.into_iter().map(|(job, _)| job).collect()
}

fn failure_note(core: &CoreView<'_>, job: &Job) -> Option<String> {
    let deleted = deleted_by_failure(core, job);
    let row = describe(core, job);
    let loses_deferred_add = deleted.iter().any(|(lost, _)| lost.state == backend::JobState::Gone && lost.id == row.id);
    let mut sentences = Vec::from_iter(dependent_note(core, job));
    if row.links.has_deferred_add && !loses_deferred_add {
        sentences.push("The job's deferred add is then applied, so its payload can still run.".to_owned());
    }
    sentences.extend(deleted.iter().map(deletion_note));
    joined(sentences)
}

fn deletion_note((job, cause): &(backend::Job, Cause)) -> String {
    let subject = if job.state == backend::JobState::Gone { "The deferred add of job" } else { "Job" };
    format!("{subject} {} will be deleted, because {cause}.", short_id(&JobId::parse(&job.id)))
}

fn dependent_note(core: &CoreView<'_>, job: &Job) -> Option<String> {
    let dependent = short_id(&core.engine.dependents_of(&job.id).next()?.id);
    Some(format!(
        "Job {dependent} depends on this job, and will keep waiting, fail or run without its result, as for any other failure."
    ))
}

/// Marks a job as failed, unless it has changed since its preview.
pub async fn fail(rows: &CoreRows, plan: Option<&str>, id: String) -> Outcome {
    let broker = &rows.broker;
    let job = JobId::parse(&id);
    let label = short_id(&job);
    let version = match read_core(broker, move |core| failable(core, &job).map(|job| job_version(core, job))).await? {
        Ok(version) if plan.is_none_or(|seen| seen == version) => version,
        Ok(_) => return Ok(ui::jobs::job_changed(&label)),
        Err(refusal) => return Ok(*refusal),
    };
    let command = JobCommand::ApplyPlan { change: PlannedChange::Fail, jobs: vec![planned(&version, false)?] };
    let failing = JobId::parse(&id);
    Ok(match save_and_execute(rows, Command::Job(command), move |core| find_deleted(core, &failing)).await? {
        Err(reason) => refused(RefusalCode::NotPossible, reason),
        Ok((Reply::Cleaned(failed), deleted)) if !failed.is_empty() => {
            let detail = (deleted > 0).then(|| "The failure has deleted at least one job or deferred add.".to_owned());
            ActionResult { job_id: Some(id), detail, ..done(format!("Marked job {label} as failed.")) }
        }
        _ => ui::jobs::job_changed(&label),
    })
}

fn failable<'a>(core: &CoreView<'a>, id: &JobId) -> Result<&'a Job, Box<ActionResult>> {
    let job = core.engine.job_by_id(id).ok_or_else(|| job_gone(id))?;
    refusal(core, Action::Fail, job).map_or(Ok(job), |reason| Err(refused(RefusalCode::NotPossible, reason).into()))
}
