//! Sends the composer's add to a remote server, and predicts its decision from the key and the job ID as they are now.

use crate::connection::Connection;
use crate::new_job::convert;
use crate::row_source::refresh_queue;
use onceover_actions::adds;
use onceover_actions::ui::failed_change;
use onceover_activity::Ending;
use onceover_backend::{AddTarget, Backend, Capability, Error, ErrorKind, Loss, NewJob};
use onceover_engine::model::key::DecisionCode;
use onceover_explain::api::new_add::NewAdd;
use onceover_explain::api::result::{Outcome, done, refused};
use onceover_explain::api::view::{ActionResult, ApiError, DryRun, RefusalCode};
use onceover_explain::changes::jobs::NOT_REPLACEABLE;
use onceover_explain::compose::check::{Invalid, invalid};

use onceover_explain::text::decision::{predicted_headline, predicted_reason, predicted_sentences};
use onceover_explain::text::words::{chip, code};

/// Sends an add. With `replaces`, the add is sent only if it would replace that job.
pub async fn send(connection: &Connection, add: &NewAdd, replaces: Option<&str>) -> Outcome {
    connection.backend.check_write(Capability::Add)?;
    let (target, job) = match prepare(connection, add).await? {
        Ok(prepared) => prepared,
        Err(Invalid { message, .. }) => return Ok(refused(RefusalCode::Rejected, message)),
    };
    let plan = connection.backend.plan_add(target.queue.clone(), job).await?;
    if replaces.is_some_and(|owner| !plan.losses.contains(&Loss::Owner(owner.to_owned()))) {
        return Ok(refused(RefusalCode::Changed, NOT_REPLACEABLE.to_owned()));
    }
    let report = match adds::add(&connection.backend, plan).await {
        Ok(report) => report,
        Err(error) => return failed_change(error),
    };
    connection.cache().names.register(&target.queue);
    refresh_queue(connection, &target.queue).await;
    let job_id = Some(connection.origin.ids().job(&target.queue, &report.result.job));
    let ending = Some(Ending::of_add(&report.result.job, report.is_created));
    Ok(ActionResult { job_id, ending, ..done(report.message) })
}

pub async fn dry_run(connection: &Connection, add: &NewAdd) -> Result<DryRun, ApiError> {
    let base = |why| {
        let cache = connection.cache();
        invalid(cache.revision, cache.now(), why)
    };
    let (target, job) = match prepare(connection, add).await? {
        Ok(prepared) => prepared,
        Err(invalid) => return Ok(base(invalid)),
    };
    let key = connection.backend.add_key(&target.queue, &job).await?;
    let prediction = connection.backend.predict_add(&target.queue.to_string(), job.id.as_deref(), key).await?;
    let decision = prediction.decision;
    let replaced =
        prediction.held.as_ref().and_then(|key| key.owner.as_ref()).filter(|_| decision == DecisionCode::Replaced);
    let name = if connection.origin.is_local() { target.queue.short() } else { target.queue.to_string() };
    let new_queue = format!("Queue {} does not exist yet. This add will create it.", code(&name));
    Ok(DryRun {
        decision,
        chip: chip(decision),
        warn: false,
        headline: Some(predicted_headline(&prediction).to_owned()),
        reason: predicted_reason(&prediction),
        data_bytes: Some(job.data.len() as u64),
        notes: (!target.exists).then_some(new_queue).into_iter().collect(),
        replaces: replaced.map(|owner| owner.id.clone()),
        ..base(Invalid { field: None, message: predicted_sentences(&prediction) })
    })
}

/// Returns the queue and the job, or why the add would be rejected. The outer error means that the server cannot be read.
async fn prepare(connection: &Connection, add: &NewAdd) -> Result<Result<(AddTarget, NewJob), Invalid>, ApiError> {
    let job = match convert(add) {
        Ok(job) => job,
        Err(invalid) => return Ok(Err(invalid)),
    };
    let queue = connection.cache().names.qualified(&add.queue);
    let checked = async {
        let target = connection.backend.add_target(&queue).await?;
        connection.backend.check_add(&target.queue, &job).await.map(|()| target)
    };
    match checked.await {
        Ok(target) => Ok(Ok((target, job))),
        Err(Error { field, message, kind: ErrorKind::InvalidInput }) => {
            Ok(Err(Invalid { field: field.map(str::to_owned), message }))
        }
        Err(error) => Err(error.into()),
    }
}

pub fn if_queue_exists<T>(result: Result<T, Error>) -> Result<Option<T>, Error> {
    match result {
        Err(error) if error.kind == ErrorKind::InvalidInput => Ok(None),
        result => result.map(Some),
    }
}
