//! Sends the composer's add to a remote server, and predicts its decision from the key and the job ID as they are now.

use crate::connection::Connection;
use crate::new_job::convert;
use crate::row_source::refresh_queue;
use onceover_actions::adds;
use onceover_actions::ui::failed_change;
use onceover_activity::Ending;
use onceover_backend::{
    AddKey, AddTarget, Backend, Capability, Dedup, Error, ErrorKind, JobState, Key, Loss, NewJob, System,
};
use onceover_engine::model::key::DecisionCode;
use onceover_explain::api::new_add::NewAdd;
use onceover_explain::api::result::{Outcome, done, refused};
use onceover_explain::api::view::{ActionResult, ApiError, BlockingKey, DryRun, RefusalCode};
use onceover_explain::changes::jobs::NOT_REPLACEABLE;
use onceover_explain::compose::check::{Invalid, invalid};
use onceover_explain::rows::names::Ids;
use onceover_explain::text::key::holder;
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
    let job_id = Some(connection.ids.job(&target.queue, &report.result.job));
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
    let prediction = predict(&connection.backend, &target.queue.to_string(), job.id.as_deref(), &key).await?;
    let why = prediction.why();
    let Prediction { decision, headline, reason, held } = prediction;
    let replaced = held.and_then(|(key, _)| key.owner).filter(|_| decision == Some(DecisionCode::Replaced));
    let name = if connection.broker.is_some() { target.queue.short() } else { target.queue.to_string() };
    let new_queue = format!("Queue {} does not exist yet. This add will create it.", code(&name));
    let code = decision.unwrap_or(DecisionCode::Created);
    Ok(DryRun {
        decision: code,
        chip: chip(code),
        warn: false,
        headline: Some(headline.to_owned()),
        reason,
        data_bytes: Some(job.data.len() as u64),
        notes: (!target.exists).then_some(new_queue).into_iter().collect(),
        replaces: replaced.map(|owner| owner.id),
        uncertain: decision.is_none().then_some(true),
        ..base(Invalid { field: None, message: why })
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

pub struct Prediction {
    /// `None` if the server's facts leave the decision open.
    pub decision: Option<DecisionCode>,
    pub headline: &'static str,
    pub reason: String,
    /// The held key on which the decision rests, and the system whose rules apply to it.
    pub held: Option<(Key, System)>,
}

impl Prediction {
    pub fn why(&self) -> String {
        format!("{} {}", self.headline, self.reason)
    }
}

pub async fn predict(backend: &dyn Backend, queue: &str, id: Option<&str>, key: &AddKey) -> Result<Prediction, Error> {
    let without_key = |decision, headline, reason| Ok(Prediction { decision, headline, reason, held: None });
    if let Some(id) = id
        && let Some(held) = if_queue_exists(backend.job_id(queue, id).await)?.flatten().filter(Key::blocks_adds)
    {
        return without_key(Some(DecisionCode::ExistingJobId), "This add will be deduplicated.", holder(&held));
    }
    if let Some(name) = &key.key
        && let Some(held) = if_queue_exists(backend.key(queue, name).await)?.flatten().filter(Key::blocks_adds)
    {
        let system = if_queue_exists(backend.policy(queue).await)?.map_or(backend.system(), |policy| policy.system);
        let (decision, headline) = predict_duplicate(key, &held, system);
        let origin = if key.is_from_rule { "The key comes from the queue's rule. " } else { "" };
        let reason = format!("{origin}{}", holder(&held));
        return Ok(Prediction { decision, headline, reason, held: Some((held, system)) });
    }
    let reason = match (&key.key, id, key.is_from_rule) {
        (Some(_), _, true) => "The add is not a duplicate under the queue's rule.",
        (Some(_), _, false) => "The key is not in use.",
        (None, Some(_), _) => "The job ID is not in use.",
        (None, None, true) => "The queue's rule cannot be applied to this payload.",
        (None, None, false) => "The add has no key or job ID, so deduplication does not apply.",
    };
    without_key(Some(DecisionCode::Created), "This add will create a job.", reason.to_owned())
}

/// Returns the key if it would deduplicate the add.
pub fn blocking_key(ids: Ids, key: &AddKey, held: &Key, system: System) -> Option<BlockingKey> {
    let decide =
        |replace| predict_duplicate(&AddKey { dedup: Dedup { replace, ..key.dedup }, ..key.clone() }, held, system).0;
    decide(key.dedup.replace).filter(|decision| *decision != DecisionCode::Replaced)?;
    let can_replace = !key.is_from_rule && system != System::Bull && decide(true) == Some(DecisionCode::Replaced);
    Some(BlockingKey {
        queue: ids.queue(&held.queue).into_owned(),
        key: held.key.clone(),
        replaceable: held.owner.as_ref().filter(|_| can_replace).map(|owner| owner.id.clone()),
    })
}

fn predict_duplicate(key: &AddKey, held: &Key, system: System) -> (Option<DecisionCode>, &'static str) {
    let state = held.owner.as_ref().map(|owner| owner.state);
    let is_queued = matches!(state, Some(JobState::Waiting | JobState::Prioritized | JobState::Delayed));
    let is_bullmq = system == System::BullMq;
    match (key.dedup.replace, key.dedup.extend) {
        (true, _) if state == Some(JobState::Delayed) || (is_queued && !is_bullmq) => {
            (Some(DecisionCode::Replaced), "This add will replace the job that holds the key.")
        }
        (true, _) if is_bullmq => (
            Some(DecisionCode::ExistingKey),
            "This add will be deduplicated, because BullMQ replaces only delayed jobs.",
        ),
        (false, true) if is_queued || is_bullmq || key.is_from_rule => {
            (Some(DecisionCode::Extended), "This add will be deduplicated, and will reset the key's TTL.")
        }
        (false, false) => (Some(DecisionCode::ExistingKey), "This add will be deduplicated."),
        _ => (None, "The decision cannot be predicted, because the job that holds the key is no longer waiting."),
    }
}

pub fn if_queue_exists<T>(result: Result<T, Error>) -> Result<Option<T>, Error> {
    match result {
        Err(error) if error.kind == ErrorKind::InvalidInput => Ok(None),
        result => result.map(Some),
    }
}
