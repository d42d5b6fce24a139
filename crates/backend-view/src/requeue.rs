//! Requeues an active BullMQ or Bull job. Only the local broker knows whether the job's worker is still connected.

use crate::connection::Connection;
use crate::job::{add_runs, read};
use onceover_actions::ui;
use onceover_backend::{JobDetail, JobState};
use onceover_views::api::request::JobSelection;
use onceover_views::api::result::{Outcome, bad_request, refused};
use onceover_views::api::view::{Action, ApiError, ApiErrorCode, JobsPreview, RefusalCode};

const DISCONNECTED: &str = "The worker has disconnected, so any work that it has done will run twice. If it is still alive, its result is rejected.";
const LOCK_EXPIRED: &str = "The job's lock has expired, so its worker has stopped or is not responding. Any work that it has done will run twice.";

/// Returns why a job with its recorded runs must not be requeued.
pub fn refusal(detail: &JobDetail) -> Option<String> {
    let run = detail.runs.last().filter(|run| detail.job.state == JobState::Active && run.ended_at.is_none())?;
    run.disconnected_at.is_none().then(|| "The job's worker is still connected.".to_owned())
}

pub async fn preview(connection: &Connection, selection: JobSelection) -> Result<JobsPreview, ApiError> {
    let detail = match &selection {
        JobSelection::Ids { ids, .. } if ids.len() == 1 => read_with_runs(connection, &ids[0]).await?,
        _ => return Err(bad_request("jobs: a requeue takes one job ID")),
    };
    if let Some(reason) = refusal(&detail) {
        return Err(ApiError::new(ApiErrorCode::Refused, reason));
    }
    let mut preview = ui::jobs::preview(connection, Action::Return, selection).await?;
    if preview.possible > 0 && detail.disconnected_at().is_some() {
        preview.note = Some(DISCONNECTED.to_owned());
    } else if preview.possible > 0 && detail.job.is_abandoned {
        preview.note = Some(LOCK_EXPIRED.to_owned());
    }
    Ok(preview)
}

pub async fn apply(connection: &Connection, plan: Option<&str>, id: String) -> Outcome {
    if connection.origin.is_local()
        && let Some(reason) = refusal(&read_with_runs(connection, &id).await?)
    {
        return Ok(refused(RefusalCode::NotPossible, reason));
    }
    ui::jobs::apply_one(connection, plan, Action::Return, id).await
}

async fn read_with_runs(connection: &Connection, id: &str) -> Result<JobDetail, ApiError> {
    let mut detail = read(connection, id).await?;
    add_runs(connection, &mut detail).await?;
    Ok(detail)
}
