//! Adds jobs and replays adds.

use crate::saved::text::forecast;
use crate::why::recent_adds;
use crate::{ActionError, queue_name};
use onceover_backend::exact_json::find_long_decimal;
use onceover_backend::saved::has_saved;
use onceover_backend::status::{AddStatus, NewerWork, StatusList, StatusReport};
use onceover_backend::{
    Add, AddEdits, AddJob, AddRequest, AddResult, AddTarget, Backend, Capability, Caveat, Consequence, Decision, Error,
    ErrorKind, Guarded, Job, Loss, NewJob, OriginalAdd, Plan, Prediction, QueueName, Refusal,
};
use onceover_engine::model::key::{DecisionCode, Outcome};
use onceover_engine::time::Millis;
use onceover_views::text::decision::{add_result_sentence, predicted_sentences};
use onceover_views::text::plan::joined;
use onceover_views::text::status::{duplicate_replay_warning, older_payload_warning, redundant_replay_note};
use onceover_views::text::words::{code, exact_duration, visible, visible_sentence};
use serde::de::IgnoredAny;

/// The result of an add or a replay.
#[derive(Debug)]
pub struct AddReport {
    /// The server's decision and the job that it names.
    pub result: AddResult,
    /// The decision as a sentence.
    pub message: String,
    /// The add created a job.
    pub is_created: bool,
    /// The add will create a job when the key's owner finishes.
    pub is_deferred: bool,
}

impl AddReport {
    /// The message names the planned losses that the decision confirms.
    fn new(result: AddResult, losses: &[Loss]) -> AddReport {
        let describe_owner = |id: &str| format!(" Job {} was deleted.", code(id));
        let deleted = losses.iter().filter_map(|loss| match (loss, &result.decision) {
            (Loss::Owner(id) | Loss::OwnerUnderRule(id), Decision::Replaced) if result.replaced.is_none() => {
                Some(describe_owner(id))
            }
            // The add log's explanation already says this.
            (Loss::DeferredAdd(_), Decision::DeferredUpdated) if result.logged.is_none() => {
                Some(" The existing deferred add was overwritten.".to_owned())
            }
            (Loss::FinishedJob(_, state, _), Decision::Created | Decision::Replaced) => {
                Some(format!(" The {} job with that ID was deleted.", state.as_str()))
            }
            (Loss::KeyTtl, Decision::ExistingKey) => Some(" The key no longer has a TTL.".to_owned()),
            _ => None,
        });
        let mut message = add_result_sentence(&result);
        message.extend(deleted);
        message.extend(result.replaced.as_deref().map(describe_owner));
        message.extend(result.notes.iter().map(|note| format!(" {}", visible_sentence(note))));
        AddReport {
            message,
            is_created: matches!(result.decision, Decision::Created | Decision::Replaced),
            is_deferred: matches!(result.decision, Decision::Deferred | Decision::DeferredUpdated),
            result,
        }
    }
}

/// Checks that a payload is JSON.
///
/// # Errors
/// The text is not exactly one JSON value.
pub fn check_payload(payload: &str) -> Result<(), Error> {
    let invalid = |cause| Error::invalid("data", format!("The payload is not valid JSON: {cause}."));
    serde_json::from_str::<IgnoredAny>(payload).map(drop).map_err(invalid)
}

/// Checks a payload that was typed in an editor, and removes the white space between its tokens as `JSON.stringify` would. Numbers
/// keep their digits.
///
/// # Errors
/// The text is not exactly one JSON value.
pub fn compact_payload(text: &str) -> Result<String, Error> {
    let text = text.trim_start_matches('\u{feff}');
    check_payload(text)?;
    let (mut compact, mut is_in_string, mut is_escaped) = (text.to_owned(), false, false);
    compact.retain(|character| {
        is_in_string ^= character == '"' && !is_escaped;
        is_escaped = character == '\\' && !is_escaped;
        is_in_string || !character.is_ascii_whitespace()
    });
    Ok(compact)
}

/// Lists the options of an add for its preview, or returns `None` if it has none.
pub fn describe_options(job: &NewJob) -> Option<String> {
    let time = |ms: u64| exact_duration(Millis(i64::try_from(ms).unwrap_or(i64::MAX)));
    let options = [
        job.id.as_deref().map(|id| format!("job ID {}", code(id))),
        job.delay_ms.map(|delay| format!("delay {}", time(delay))),
        job.key.as_deref().map(|key| format!("key {}", code(key))),
        job.ttl_ms.map(|ttl| format!("TTL {}", time(ttl))),
        job.extend.then(|| "extend".to_owned()),
        job.replace.then(|| "replace".to_owned()),
    ];
    let options: Vec<String> = options.into_iter().flatten().collect();
    (!options.is_empty()).then(|| format!("Options: {}", options.join(", ")))
}

/// Warns that an add will create its queue, and names similar queues.
pub async fn new_queue_warning(backend: &dyn Backend, target: &AddTarget) -> Option<String> {
    if target.exists {
        return None;
    }
    let warning = format!("Queue {} does not exist yet. This add will create it.", code(&target.queue.to_string()));
    let warning = Error::new(ErrorKind::InvalidInput, warning);
    Some(queue_name::with_suggestion(backend, &target.queue.name, warning).await.message)
}

/// Sends a planned add or replay.
///
/// # Errors
/// The preview is out of date, or the add failed or may have been applied.
pub async fn send(backend: &Guarded, plan: Plan<AddJob>) -> Result<AddReport, ActionError> {
    let losses = plan.prediction.losses.clone();
    let plain_owner = plain_owner(&plan.prediction);
    let mut result =
        backend.add(plan).await?.map_err(|change| ActionError::Refused(format!("Nothing was added. {change}")))?;
    if let Some(owner) = plain_owner
        && result.decision == Decision::Replaced
        && result.replaced.as_ref().is_none_or(|replaced| *replaced == owner)
        && has_saved(&owner)
    {
        result.notes.push(format!("Job `{owner}` had no `replace`, so remove the new job before you bring it back."));
    }
    Ok(AddReport::new(result, &losses))
}

/// Returns the job that an add will replace, if that job's own add would be a duplicate of the new one.
fn plain_owner(prediction: &Prediction) -> Option<String> {
    let owner = prediction.held.as_ref()?.owner.as_ref()?;
    let is_plain = !owner.dedup?.replace && prediction.losses.contains(&Loss::Owner(owner.id.clone()));
    (is_plain && !prediction.tied_jobs.contains(&owner.id)).then(|| owner.id.clone())
}

/// What an add does to other work, as sentences.
pub struct Warnings {
    pub losses: Vec<String>,
    /// Set if the server would round a decimal in the payload.
    pub rounding: Option<String>,
    /// Set if a replay's payload would replace a newer one, or run after it.
    pub older: Option<String>,
    /// Set if a replay's work has completed or is pending. The user may well intend that.
    pub redundant: Option<String>,
    /// Set if the new job would run beside an unfinished one that has its key without holding it.
    pub twin: Option<String>,
    /// The ID of that job, if the search has found it.
    pub twin_id: Option<String>,
    /// The searches for a new add that were incomplete. For a replay, they are reported in `twin` and `losses`.
    pub notes: Vec<String>,
}

impl Warnings {
    /// Searches the queue for a twin. For a new add, only the start of a long queue is searched.
    pub async fn read(backend: &Guarded, plan: &AddJob, is_replay: bool) -> Result<Warnings, Error> {
        let Prediction { add, decision, losses, .. } = &plan.prediction;
        let mut losses: Vec<String> = losses.iter().map(|loss| visible_sentence(&loss.to_string())).collect();
        if let Some(last) = losses.last_mut()
            && let Some(copies) = forecast(backend, plan).await
        {
            *last += &format!(" {}", copies.text);
        }
        losses.extend(expiry_warning(backend, plan).await?.map(str::to_owned));
        if decision.outcome() == Outcome::Created && backend.keeps_numeric_id(&plan.request).await? {
            losses.push(NUMERIC_ID.to_owned());
        }
        if !is_replay && takes_name_of_schedule(backend, plan).await {
            losses.push(SCHEDULE_ID.to_owned());
        }
        if plan.prediction.is_deferred_add_unchecked {
            losses.push(UNCHECKED_DEFERRED_ADD.to_owned());
        }
        losses.extend(plan.prediction.consequences.iter().map(Consequence::to_string));
        if decision.creates_work() && plan.request.source_job.as_ref().is_some_and(|job| job.may_have_succeeded) {
            losses.push(Consequence::MayHaveSucceeded.to_string());
        }
        // The status and the age of the original add say nothing about a new payload.
        let status =
            if plan.has_new_payload { StatusReport::default() } else { original_status(backend, plan).await? };
        let older = if is_replay { older_warning(backend, plan, &status).await } else { None };
        let redundant = redundant_replay_note(&status).filter(|_| decision.outcome() == Outcome::Created);
        let mut warnings = Warnings {
            losses,
            rounding: rounding_warning(backend, plan),
            older,
            redundant,
            twin: None,
            twin_id: None,
            notes: Vec::new(),
        };
        let gaps = if is_replay { &mut warnings.losses } else { &mut warnings.notes };
        gaps.extend(plan.unchecked_id.as_ref().map(Consequence::to_string));
        let is_beside_owner = matches!(decision, DecisionCode::Replaced | DecisionCode::Moved);
        if let Some(key) = &add.key
            && decision.outcome() == Outcome::Created
            && !is_beside_owner
        {
            let twin = backend.find_twin(&plan.request.queue, key, !is_replay).await?;
            if let Some(Consequence::RunsTwice { other_job, .. }) = &twin {
                warnings.twin_id = Some(other_job.clone());
            }
            match twin {
                Some(Consequence::MayRunTwice { reason, .. }) if !is_replay => {
                    warnings.notes.push(format!("Older jobs with this key were not ruled out. {reason}"));
                }
                Some(Consequence::RunsTwice { other_job, .. }) if plan.prediction.is_key_unknown => {
                    let job = code(&other_job);
                    warnings.twin = Some(format!(
                        "Job {job} has the same key. If it no longer holds that key, the work runs twice."
                    ));
                }
                twin => warnings.twin = twin.map(|twin| visible_sentence(&twin.to_string())),
            }
        }
        Ok(warnings)
    }

    pub fn all(&self) -> Vec<String> {
        self.older.iter().chain(&self.losses).chain(&self.rounding).chain(&self.twin).cloned().collect()
    }
}

fn rounding_warning(backend: &Guarded, plan: &AddJob) -> Option<String> {
    if backend.system().is_on_redis() {
        return None;
    }
    let number = code(find_long_decimal(&plan.request.job.data)?);
    Some(format!("The server rounds the number {number}. To keep every digit, send it as a string."))
}

pub(crate) const UNCHECKED_DEFERRED_ADD: &str = "Cannot check whether the key has a deferred add, because the queue is too large to \
    search. If your program uses `keepLastIfActive` with this key, the add can delete a deferred add without a copy. To rule that out, \
    list the queue's keys. If this key is listed with a deferred add, release it first, which saves a copy.";

const MAY_OVERWRITE_NEWER: &str =
    "The current deferred add may have been sent later, so this may replace a newer payload with an older payload.";

async fn older_warning(backend: &Guarded, plan: &AddJob, status: &StatusReport) -> Option<String> {
    if plan.has_new_payload || plan.request.schedule.is_some() {
        return None;
    }
    let mut logged = status.newer.clone();
    let mut owner = newer_owner(plan);
    if (logged.is_some() || owner.is_some())
        && let Some(id) = owner_with_same_work(backend, plan).await
    {
        logged.take_if(|newer| newer.job.as_ref() == Some(&id));
        owner = None;
    }
    if !plan.prediction.decision.creates_work() {
        return logged.or(owner).as_ref().map(duplicate_replay_warning);
    }
    let warning = match (&logged, owner) {
        (Some(newer), _) => Some(older_payload_warning(newer, plan.prediction.deletes_work_of(newer.job.as_deref()))),
        // That job may itself have been brought back, with an earlier payload.
        (None, Some(NewerWork { job: Some(job), .. })) if plan.prediction.deletes_work_of(Some(&job)) => Some(format!(
            "Job {} was added later, so this may replace a newer payload with an older payload.",
            code(&job)
        )),
        (None, newer) => newer.map(|newer| older_payload_warning(&newer, false)),
    };
    // An add log names only the first newer work, and gives an edited replay the age of its original.
    let names_deferred_add = status.newer.as_ref().is_some_and(|newer| newer.job.is_none());
    let is_deferred_itself = status.status == AddStatus::Pending && status.job.is_none();
    let may_overwrite_newer = plan.prediction.deletes_work_of(None) && !names_deferred_add && !is_deferred_itself;
    joined(warning.into_iter().chain(may_overwrite_newer.then(|| MAY_OVERWRITE_NEWER.to_owned())))
}

/// Returns the job that holds a replay's key or ID, if it is known to have the replay's name and payload.
async fn owner_with_same_work(backend: &Guarded, plan: &AddJob) -> Option<String> {
    let held = plan.prediction.held.as_ref()?;
    let job = backend.job(&held.queue.to_string(), &held.owner.as_ref()?.id).await.ok()??.job;
    let request = &plan.request.job;
    // The newest payload is then that of the deferred add.
    let is_same =
        !held.has_deferred_add && job.name == request.name && job.data.is_same_json(&request.data.as_str().into());
    is_same.then_some(job.id)
}

pub(crate) const NUMERIC_ID: &str = "The job's ID is a number. A bunqueue 2.9.5 `Worker` cannot complete such a job, so it can run \
    several times. To avoid that, add its payload with another ID.";

const SCHEDULE_ID: &str = "BullMQ stores schedules under job IDs that start with `repeat:`, so a schedule can overwrite this job's \
    payload. BullMQ 6.9 rejects such IDs. Use another ID.";

async fn takes_name_of_schedule(backend: &Guarded, plan: &AddJob) -> bool {
    let Some(id) = &plan.request.job.id else { return false };
    if !backend.system().is_reserved_for_schedules(id) || !plan.prediction.decision.creates_work() {
        return false;
    }
    // A queue that does not exist yet has no policy, and becomes a BullMQ queue.
    let policy = backend.policy(&plan.request.queue.to_string()).await;
    policy.ok().is_none_or(|policy| policy.system.is_reserved_for_schedules(id))
}

const EXPIRES_AT_ONCE: &str = "The job's `ttl` counts from its `timestamp` and has expired, so the server will delete the job instead of \
    running it. Add a job without `timestamp` instead.";

pub(crate) const EXPIRES_WHILE_DELAYED: &str = "The job's `ttl` will expire before the job is due, so the server will delete the job instead of running it. \
    To run it, add it from your program with a longer `ttl`, or send this add anyway and promote its job before the `ttl` expires.";

/// Says why the `ttl` of a new bunqueue job would expire before the job can start.
pub(crate) async fn expiry_warning(backend: &Guarded, plan: &AddJob) -> Result<Option<&'static str>, Error> {
    if backend.system().is_on_redis() || plan.prediction.decision.outcome() != Outcome::Created {
        return Ok(None);
    }
    if expires_while_delayed(backend, &plan.request) {
        return Ok(Some(EXPIRES_WHILE_DELAYED));
    }
    let options = parsed_options(&plan.request);
    let Some(start) = options["timestamp"].as_f64() else { return Ok(None) };
    let Some(ttl) = options["ttl"].as_f64() else { return Ok(None) };
    Ok((start + ttl < backend.now().await? as f64).then_some(EXPIRES_AT_ONCE))
}

pub(crate) fn expires_while_delayed(backend: &Guarded, request: &AddRequest) -> bool {
    if backend.system().is_on_redis() {
        return false;
    }
    let options = parsed_options(request);
    options["delay"].as_f64().zip(options["ttl"].as_f64()).is_some_and(|(delay, ttl)| delay > ttl)
}

/// Warns about the `repeat` option of a BullMQ job that belongs to no schedule, as after `addBulk`.
pub(crate) fn repeat_warning(request: &AddRequest) -> Option<&'static str> {
    let warning = "The job has the `repeat` option, so a BullMQ 5 worker that takes it can start a new series of runs.";
    (request.is_bullmq && request.repeats()).then_some(warning)
}

fn parsed_options(request: &AddRequest) -> serde_json::Value {
    request.options.as_deref().and_then(|text| text.parse().ok()).unwrap_or_default()
}

/// Returns the status of the add that a plan replays. A broker is asked again, because a form can stay open for long.
async fn original_status(backend: &Guarded, plan: &AddJob) -> Result<StatusReport, Error> {
    let request = &plan.request;
    let status = match request.replay_of() {
        Some(seq) => {
            let original = Add::new(request.queue.clone(), 0, seq.to_string(), Decision::Unknown);
            backend.load_add(&original).await?.and_then(|add| add.trace.status)
        }
        None => request.status.clone(),
    };
    Ok(*status.unwrap_or_default())
}

/// Returns the job that holds a replay's key, if it is newer than the replayed job. This needs no add log.
fn newer_owner(plan: &AddJob) -> Option<NewerWork> {
    let owner = plan.prediction.held.as_ref()?.owner.as_ref()?;
    let source = plan.request.source_job.as_ref()?;
    let added_at = owner.added_at?;
    // Of two adds in one millisecond, the later one has taken the key.
    let is_later = added_at > source.added_at || (added_at == source.added_at && owner.id != source.id);
    let is_newer = plan.request.replay_of().is_none() && is_later;
    (is_newer && owner.state.is_unfinished()).then(|| NewerWork { job: Some(owner.id.clone()), is_pending: true })
}

/// A planned replay, and what its preview says.
pub struct Replay {
    pub plan: Plan<AddJob>,
    /// The predicted decision, and where the request comes from unless that is simply the add log.
    pub summary: String,
    pub warnings: Warnings,
}

async fn plan_original(backend: &Guarded, original: OriginalAdd, payload: Option<&str>) -> Result<Replay, Error> {
    payload.map(check_payload).transpose()?;
    let edits = AddEdits { data: payload.map(str::to_owned), job: None };
    original.check(&edits)?;
    let plan = backend.plan_request(&original.request, &edits).await?;
    let mut summary = predicted_sentences(&plan.prediction);
    for caveat in &original.caveats {
        if payload.is_none() || !matches!(caveat, Caveat::PayloadOfJob(_) | Caveat::EditedLater) {
            summary += &format!(" {}", visible_sentence(&caveat.to_string()));
        }
    }
    let warnings = Warnings::read(backend, &plan, true).await?;
    if let Some(note) = &warnings.redundant {
        summary += &format!(" {note}");
    }
    Ok(Replay { plan, summary, warnings })
}

/// Plans to send a job's add again, with `payload` (JSON) instead of its own if given. Changes nothing.
///
/// # Errors
/// The payload is not valid JSON, the job cannot be replayed, or the request failed.
pub async fn plan_replay(backend: &Guarded, job: &Job, payload: Option<&str>) -> Result<Replay, Error> {
    let replay = plan_original(backend, backend.original_of_job(job, payload.is_none()).await?, payload).await?;
    Ok(Replay { plan: replay.plan.selected_by(job, payload.is_none()), ..replay })
}

/// Works like [`plan_replay`], for the add log's entry `number`.
///
/// # Errors
/// The server has no add log, the queue has no such entry, or the entry cannot be replayed.
pub async fn plan_logged_replay(
    backend: &Guarded,
    queue: &str,
    number: u64,
    payload: Option<&str>,
) -> Result<Replay, ActionError> {
    payload.map(check_payload).transpose()?;
    if !has_add_log(backend) {
        let message = format!("{} has no add log. Replay a job by its ID instead.", backend.title());
        return Err(Error::new(ErrorKind::Forbidden, message).into());
    }
    let wanted = Add::new(backend.add_target(queue).await?.queue, 0, number.to_string(), Decision::Unknown);
    let Some(add) = backend.load_add(&wanted).await? else {
        return Err(ActionError::Refused(format!("The add log has no add #{number} in {}.", visible(queue))));
    };
    match backend.original_of_add(&add, payload.is_none()).await {
        Ok(original) if original.has_payload || payload.is_some() => {
            Ok(plan_original(backend, original, payload).await?)
        }
        Err(error) if error != Refusal::NotRecorded.into() => Err(error.into()),
        _ => Err(ActionError::Refused(Refusal::NotRecorded.to_string())),
    }
}

/// Returns whether [`Add::id`] is the number of an entry in a broker's add log.
pub fn has_add_log(backend: &dyn Backend) -> bool {
    backend.capabilities().supports(Capability::DuplicatePayloads)
}

/// Returns the newest add with one of these keys or job IDs that the job `owner` made a duplicate, if its work is missing.
pub async fn newest_discarded(backend: &dyn Backend, queue: &QueueName, names: &[&str], owner: &str) -> Option<Add> {
    let mut found = Vec::new();
    for name in names.iter().filter(|_| has_add_log(backend)) {
        let recent = recent_adds(backend, &queue.to_string(), name).await.rows.into_iter().flatten();
        found.extend(recent.filter(|add| add.is_in(StatusList::Blocked) && add.job.as_deref() == Some(owner)));
    }
    found.into_iter().max_by_key(|add| (add.trace.status.as_ref().map(|report| report.age), add.seq()))
}

/// Returns the number of the newest logged add that created a job with this ID, if it can be replayed with `payload`.
pub async fn replayable_creator(backend: &Guarded, queue: &str, id: &str, payload: Option<&str>) -> Option<u64> {
    if !has_add_log(backend) {
        return None;
    }
    let recent = recent_adds(backend, queue, id).await.rows.into_iter().flatten();
    let seq =
        recent.filter(|add| add.is_created() && add.job.as_deref() == Some(id)).filter_map(|add| add.seq()).max()?;
    plan_logged_replay(backend, queue, seq, payload).await.is_ok().then_some(seq)
}
