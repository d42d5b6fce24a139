//! Adds jobs and replays adds.

use crate::{ActionError, queue_name};
use onceover_backend::{
    AddJob, AddResult, AddTarget, Backend, Decision, Error, ErrorKind, Guarded, Job, Loss, NewJob, Plan, ReplayJob,
    ReplaySource,
};
use onceover_engine::time::Millis;
use onceover_explain::text::decision::add_result_sentence;
use onceover_explain::text::words::{code, exact_duration, visible_sentence};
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
        let deleted = losses.iter().filter_map(|loss| match (loss, &result.decision) {
            (Loss::Owner(id) | Loss::OwnerUnderRule(id), Decision::Replaced) => {
                Some(format!(" Job {} was deleted.", code(id)))
            }
            (Loss::DeferredAdd(_), Decision::Deferred | Decision::DeferredUpdated) => {
                Some(" The earlier deferred add was overwritten.".to_owned())
            }
            (Loss::FinishedJob(_, state), Decision::Created | Decision::Replaced) => {
                Some(format!(" The {} job with that ID was deleted.", state.as_str()))
            }
            (Loss::KeyTtl, Decision::ExistingKey) => Some(" The key no longer has a TTL.".to_owned()),
            _ => None,
        });
        AddReport {
            message: add_result_sentence(&result) + &deleted.collect::<String>(),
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

/// Sends a planned add.
///
/// # Errors
/// The job is invalid, or the add failed or may have been applied.
pub async fn add(backend: &Guarded, plan: Plan<AddJob>) -> Result<AddReport, ActionError> {
    check_payload(&plan.job.data)?;
    let (losses, changed) =
        (plan.losses.clone(), "Nothing was added. The job that holds the key or ID changed after the preview.");
    Ok(AddReport::new(backend.add(plan).await?.ok_or_else(|| ActionError::Refused(changed.to_owned()))?, &losses))
}

/// Returns one sentence for each thing that an add would delete.
pub fn loss_warnings(losses: &[Loss]) -> impl Iterator<Item = String> {
    losses.iter().map(|loss| visible_sentence(&loss.to_string()))
}

/// Returns one sentence for each effect of a replay on other work.
pub fn replay_warnings(plan: &ReplayJob) -> Vec<String> {
    loss_warnings(&plan.losses).chain(twin_warning(plan)).collect()
}

/// Says that a replay would run beside an unfinished job with the same key.
pub fn twin_warning(plan: &ReplayJob) -> Option<String> {
    plan.twin.as_ref().map(|twin| visible_sentence(&twin.to_string()))
}

/// Plans to send a job's add again, with `payload` (JSON) instead of its own if given. Changes nothing.
///
/// # Errors
/// The payload is not valid JSON, the job cannot be replayed, or the request failed.
pub async fn plan_replay(backend: &Guarded, job: &Job, payload: Option<&str>) -> Result<Plan<ReplayJob>, Error> {
    payload.map(check_payload).transpose()?;
    backend.plan_replay(ReplaySource::Job(Box::new(job.clone())), payload.map(str::to_owned)).await
}

/// Sends a planned replay. Deduplication applies as to any other add.
///
/// # Errors
/// The job has changed, or the add failed or may have been applied.
pub async fn replay(backend: &Guarded, plan: Plan<ReplayJob>) -> Result<AddReport, ActionError> {
    let changed = match plan.source {
        ReplaySource::Job(_) => {
            "Nothing was added. The job was edited or removed after it was loaded, or the replay would delete work that the preview did not name."
        }
        ReplaySource::Add(_) | ReplaySource::Copy(_) => {
            "Nothing was added. The job that holds the key changed after the preview."
        }
    };
    let losses = plan.losses.clone();
    Ok(AddReport::new(backend.replay(plan).await?.ok_or_else(|| ActionError::Refused(changed.to_owned()))?, &losses))
}
