//! Previews and replays an add on a connection.

use crate::connection::Connection;
use crate::job::read;
use crate::new_job::{convert, editable};
use onceover_actions::ui::failed_change;
use onceover_actions::{adds, jobs};
use onceover_activity::Ending;
use onceover_backend::{
    self as backend, Add, Backend, Capability, Decision, ErrorKind, Job, JobAction, JobCopy, JobState, KeyKind, Plan,
    ReplayEdits, ReplaySource,
};
use onceover_engine::model::key::{DecisionCode, Outcome};
use onceover_explain::api::request::{JobSelection, NewAdd, ReplayJob};
use onceover_explain::api::result::{bad_request, done, refused};
use onceover_explain::api::view::{
    Action, ActionResult, ApiError, ApiErrorCode, BlockingKey, JobCounts, JobsPreview, RefusalCode, ReplayPrediction,
};
use onceover_explain::query::plan_store::{PlanStore, Subject};
use onceover_explain::rows::values::split_qualified_id;
use onceover_explain::text::decision::{predicted_headline, predicted_reason, predicted_sentences};
use onceover_explain::text::plan::joined;
use onceover_explain::text::words::{chip, is_deduplicated};
use parking_lot::Mutex;
use serde_json::Value;

const OTHER_NAME: &str = "The server did not record this add's options, and the job has another name.";

/// The previewed replays of one connection.
#[derive(Default)]
pub struct Replays {
    plans: PlanStore<Previewed>,
    /// A job that was removed for a replay that then created no job. It is kept so that the user can try again.
    removed: Mutex<Option<JobCopy>>,
}

struct Previewed {
    plan: Plan<backend::ReplayJob>,
    seq: Option<u64>,
    /// Set if the job to be replayed blocks its own replay with its ID.
    copy: Option<JobCopy>,
}

impl Connection {
    /// Returns the number of the add that a replay repeats: the one in its preview, or else the one that created the job `id`.
    pub async fn replayed_add(&self, id: &str, plan: Option<&str>) -> Option<u64> {
        if let Some(seq) = plan.and_then(|plan| self.replays.plans.peek(plan, |previewed| previewed.seq)?) {
            return Some(seq);
        }
        let (queue, id) = split_qualified_id(id)?;
        let queue = self.cache().names.find(&queue)?.clone();
        let adds = self.adds_of(&(queue, id.to_owned(), KeyKind::JobId), usize::MAX).await.ok()?;
        adds.iter().find(|(_, add)| matches!(add.decision, Decision::Created | Decision::Replaced)).map(|(seq, _)| *seq)
    }
}

/// Explains why an add cannot be replayed, apart from its payload. `job` is the one that it created or returned.
pub async fn refusal(connection: &Connection, add: &Add, job: Option<&Job>) -> Option<String> {
    let refusal = match (&add.links, job) {
        (Some(links), _) => JobAction::Replay.job_refusal(JobState::Waiting, links),
        (None, None) => return Some("The options are not available because the job no longer exists.".to_owned()),
        (None, Some(job)) if add.name.as_ref().is_some_and(|name| *name != job.name) => {
            return Some(OTHER_NAME.to_owned());
        }
        // If the links cannot be read, the preview reports that.
        (None, Some(job)) => {
            jobs::refusals(&connection.backend, job, [JobAction::Replay]).await.ok().and_then(|[refusal]| refusal)
        }
    };
    refusal.map(|refusal| refusal.to_string())
}

/// Plans the replay of one job, or of the add number `seq`. The note says what it would delete, and the sample is the job whose name and
/// options are used, if any.
pub async fn preview(
    connection: &Connection,
    selection: JobSelection,
    seq: Option<u64>,
    data: Option<String>,
    edited: Option<&NewAdd>,
) -> Result<JobsPreview, ApiError> {
    let id = match &selection {
        JobSelection::Ids { ids } if ids.len() == 1 => &ids[0],
        _ => return Err(bad_request("jobs: a replay takes one job ID")),
    };
    let source = match seq {
        Some(seq) => source_of_add(connection, seq, id).await?,
        None => source_of_job(connection, id).await?,
    };
    let edits = edits(&source, data, edited)?;
    let plan = connection.backend.plan_replay(source, edits).await?;
    let (prediction, copy) = describe_prediction(connection, &plan).await;
    let cache = connection.cache();
    Ok(JobsPreview {
        prediction: Some(prediction),
        revision: cache.revision,
        now: cache.now(),
        total: 1,
        possible: 1,
        counts: JobCounts { all: 1, ..JobCounts::default() },
        keys: 0,
        sample: match &plan.source {
            ReplaySource::Job(job) => vec![cache.job_row(job, &Value::Null)],
            ReplaySource::Copy(copy) => vec![cache.job_row(&copy.job, &Value::Null)],
            ReplaySource::Add(_) => Vec::new(),
        },
        note: joined(adds::replay_warnings(&plan)),
        plan: connection.replays.plans.insert(Subject::job(Action::Replay, id), 1, Previewed { plan, seq, copy }),
    })
}

fn edits(source: &ReplaySource, data: Option<String>, edited: Option<&NewAdd>) -> Result<ReplayEdits, backend::Error> {
    let Some(edited) = edited else { return Ok(ReplayEdits::with_data(data)) };
    // The payload is passed separately, so that an unedited one is sent exactly as it is stored.
    let job = convert(&NewAdd { data_text: None, origin: None, ..edited.clone() })
        .map_err(|invalid| backend::Error::new(ErrorKind::InvalidInput, invalid.message))?;
    let name = Some(job.name.clone()).filter(|name| name != source.name());
    Ok(ReplayEdits { data, name, options: Some(job), replace: false })
}

/// Returns a recorded add as it was sent. If the server recorded only a part of it, the rest comes from the job `id`.
async fn source_of_add(connection: &Connection, seq: u64, id: &str) -> Result<ReplaySource, ApiError> {
    let (backend, add) = (&connection.backend, connection.logged_add(seq).await?);
    if let Some(recorded) = backend.load_add(&add).await?.filter(|add| add.links.is_some()) {
        return Ok(ReplaySource::Add(Box::new(recorded)));
    }
    match source_of_job(connection, id).await? {
        ReplaySource::Job(job) if add.name.as_ref().is_some_and(|name| *name != job.name) => {
            Err(ApiError::new(ApiErrorCode::Refused, OTHER_NAME))
        }
        source => Ok(source),
    }
}

async fn source_of_job(connection: &Connection, id: &str) -> Result<ReplaySource, ApiError> {
    match read(connection, id).await {
        Err(error) if error.code == ApiErrorCode::NotFound => {
            let removed = connection.replays.removed.lock().clone();
            let copy = removed.filter(|copy| connection.origin.ids().job(&copy.job.queue, &copy.job.id) == id);
            copy.map(|copy| ReplaySource::Copy(Box::new(copy))).ok_or(error)
        }
        detail => Ok(ReplaySource::Job(Box::new(detail?.job))),
    }
}

/// Also returns a copy of the job, if it blocks its own replay with its ID.
async fn describe_prediction(
    connection: &Connection,
    plan: &backend::ReplayJob,
) -> (ReplayPrediction, Option<JobCopy>) {
    let prediction = &plan.prediction;
    let decision = prediction.decision;
    let mut view = ReplayPrediction {
        original: Box::new(editable(connection.origin.ids().queue(plan.source.queue()).into_owned(), &plan.original)),
        why: predicted_sentences(prediction),
        headline: predicted_headline(prediction).to_owned(),
        reason: predicted_reason(prediction),
        is_duplicate: is_deduplicated(decision),
        chip: Some(chip(decision)),
        ..ReplayPrediction::default()
    };
    let is_deferred = matches!(decision, DecisionCode::NextHeld | DecisionCode::NextUpdated);
    let is_blocked = decision.outcome() != Outcome::Created && !is_deferred;
    let Some(held) = prediction.held.as_ref().filter(|_| is_blocked) else { return (view, None) };
    view.is_safe_to_unblock = held.is_safe_to_free();
    if held.kind == KeyKind::Key {
        view.blocking_key = Some(BlockingKey {
            queue: connection.origin.ids().queue(&held.queue).into_owned(),
            key: held.key.clone(),
            replaceable: held.owner.as_ref().filter(|_| prediction.can_replace).map(|owner| owner.id.clone()),
        });
        return (view, None);
    }
    let mut copy = None;
    if let ReplaySource::Job(job) = &plan.source
        && job.id == held.key
    {
        // A job that is too large to copy could not be replayed after its removal, so that is not offered.
        let Ok(copied) = connection.backend.copy_job(job).await else { return (view, None) };
        copy = Some(copied);
    }
    view.blocking_job = Some(connection.origin.ids().job(&held.queue, &held.key));
    (view, copy)
}

/// Applies the plan of a preview, or without one plans first. The request can have another payload.
pub async fn apply(
    connection: &Connection,
    plan_id: Option<&str>,
    request: ReplayJob,
) -> Result<ActionResult, ApiError> {
    let (ReplayJob { id, data_text, edited, replaces, after_removal }, backend) = (request, &connection.backend);
    // The plan remains available until changes are allowed and the payload is valid.
    if plan_id.is_some() {
        backend.check_write(Capability::Replay)?;
    }
    if let Some(Err(error)) = data_text.as_deref().map(adds::check_payload) {
        return failed_change(error.into());
    }
    let plan = match connection.replays.plans.take(plan_id, &Subject::job(Action::Replay, &id))? {
        Some(Previewed { plan, copy: Some(copy), .. }) if after_removal == Some(true) => {
            *connection.replays.removed.lock() = Some(copy.clone());
            plan.with_copy(copy)
        }
        Some(previewed) => previewed.plan,
        None => match adds::plan_replay(backend, &read(connection, &id).await?.job, data_text.as_deref()).await {
            Ok(plan) => plan,
            Err(error) => return failed_change(error.into()),
        },
    };
    let plan = match edits(&plan.source, data_text, edited.as_deref()) {
        Ok(edits) => plan.with_edits(edits),
        Err(error) => return failed_change(error.into()),
    };
    let plan = match replaces {
        Some(owner) => plan.replacing(owner),
        None => plan,
    };
    let queue = plan.source.queue().clone();
    let report = match adds::replay(backend, plan).await {
        Ok(report) => report,
        Err(error) => return failed_change(error),
    };
    connection.replays.removed.lock().take_if(|copy| report.is_created && copy.job.id == report.result.job);
    let ending = Some(Ending::of_add(&report.result.job, report.is_created));
    let job_id = Some(connection.origin.ids().job(&queue, &report.result.job));
    let result =
        if report.is_created { done(report.message) } else { refused(RefusalCode::NotPossible, report.message) };
    Ok(ActionResult { job_id, ending, ..result })
}
