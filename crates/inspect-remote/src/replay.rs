//! Previews and replays an add on a connection.

use crate::changes::failed_change;
use crate::compose::{Prediction, blocking_key, predict};
use crate::connection::Connection;
use crate::job::read;
use onceover_actions::adds;
use onceover_activity::Ending;
use onceover_backend::{self as backend, Backend, Capability, JobState, ReplaySource};
use onceover_explain::api::request::{JobSelection, ReplayJob};
use onceover_explain::api::result::{bad_request, done, refused};
use onceover_explain::api::view::{
    Action, ActionResult, ApiError, ApiErrorCode, JobCounts, JobsPreview, RefusalCode, ReplayPrediction,
};
use onceover_explain::query::plan_store::Subject;
use onceover_explain::text::plan::joined;
use onceover_explain::text::words::is_deduplicated;
use serde_json::Value;

/// Plans the replay of one job, or of the add number `seq`. The note says what it would delete, and the sample is the job whose name and
/// options are used, if any.
pub async fn preview(
    connection: &Connection,
    selection: JobSelection,
    seq: Option<u64>,
    data: Option<String>,
) -> Result<JobsPreview, ApiError> {
    let id = match &selection {
        JobSelection::Ids { ids } if ids.len() == 1 => &ids[0],
        _ => return Err(bad_request("jobs: a replay takes one job ID")),
    };
    let source = match seq {
        Some(seq) => source_of_add(connection, seq, id).await?,
        None => ReplaySource::Job(Box::new(read(connection, id).await?.job)),
    };
    let plan = connection.backend.plan_replay(source, data).await?;
    let prediction = Some(predict_replay(connection, &plan).await?);
    let cache = connection.cache();
    Ok(JobsPreview {
        prediction,
        revision: cache.revision,
        now: cache.now(),
        total: 1,
        possible: 1,
        counts: JobCounts { all: 1, ..JobCounts::default() },
        keys: 0,
        sample: match &plan.source {
            ReplaySource::Job(job) => vec![cache.job_row(job, &Value::Null)],
            ReplaySource::Add(_) => Vec::new(),
        },
        note: joined(adds::loss_warnings(&plan.losses)),
        plan: connection.replay_plans.insert(Subject::job(Action::Replay, id), 1, plan),
    })
}

/// Returns a recorded add as it was sent. If the server recorded only a part of it, the rest comes from the job `id`.
async fn source_of_add(connection: &Connection, seq: u64, id: &str) -> Result<ReplaySource, ApiError> {
    let (backend, add) = (&connection.backend, connection.logged_add(seq).await?);
    if let Some(recorded) = backend.load_add(&add).await?.filter(|add| add.links.is_some()) {
        return Ok(ReplaySource::Add(Box::new(recorded)));
    }
    let job = read(connection, id).await?.job;
    if add.name.is_some_and(|name| name != job.name) {
        let message = "The server did not record this add's options, and the job has another name.";
        return Err(ApiError::new(ApiErrorCode::Refused, message));
    }
    Ok(ReplaySource::Job(Box::new(job)))
}

async fn predict_replay(connection: &Connection, plan: &backend::ReplayJob) -> Result<ReplayPrediction, ApiError> {
    let (backend, queue) = (&connection.backend, plan.source.queue().to_string());
    let (id, add) = backend.replay_options(&plan.source, plan.data.as_deref(), plan.replace).await?;
    let Prediction { decision, why, held } = predict(backend, &queue, id, &add).await?;
    if add.dedup.keep_last && held.iter().flat_map(|(key, _)| &key.owner).any(|owner| owner.state == JobState::Active) {
        let why = "This add will be deferred until the job that holds the key finishes.".to_owned();
        return Ok(ReplayPrediction { why, is_duplicate: false, blocking_key: None });
    }
    let blocking_key = held.and_then(|(key, system)| blocking_key(connection.ids, &add, &key, system));
    Ok(ReplayPrediction { why, is_duplicate: decision.is_some_and(is_deduplicated), blocking_key })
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
        None => match adds::plan_replay(backend, &read(connection, &id).await?.job, data_text.as_deref()).await {
            Ok(plan) => plan,
            Err(error) => return failed_change(error.into()),
        },
    };
    let plan = match replaces {
        Some(owner) => plan.replacing(owner),
        None => plan,
    };
    let queue = plan.source.queue().clone();
    let report = match adds::replay(backend, plan.with_data(data_text)).await {
        Ok(report) => report,
        Err(error) => return failed_change(error),
    };
    let ending = Some(Ending::of_add(&report.result.job, report.is_created));
    let job_id = Some(connection.ids.job(&queue, &report.result.job));
    let result =
        if report.is_created { done(report.message) } else { refused(RefusalCode::NotPossible, report.message) };
    Ok(ActionResult { job_id, ending, ..result })
}
