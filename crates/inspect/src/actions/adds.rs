//! Adds jobs and replays adds.

use crate::actions::{ActionError, jobs};
use crate::text::decision::add_result_sentence;
use onceover_backend::{AddResult, Backend, Decision, Error, ErrorKind, Job, JobAction, NewJob, QueueName};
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

impl From<AddResult> for AddReport {
    fn from(result: AddResult) -> AddReport {
        AddReport {
            message: add_result_sentence(&result),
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
    let invalid = |cause| Error::new(ErrorKind::InvalidInput, format!("The payload is not valid JSON: {cause}."));
    serde_json::from_str::<IgnoredAny>(payload).map(drop).map_err(invalid)
}

/// Adds a job to the queue that [`Backend::add_target`] returned.
///
/// # Errors
/// The job is invalid, or the add failed or may have been applied.
pub async fn add(backend: &dyn Backend, queue: &QueueName, job: &NewJob) -> Result<AddReport, ActionError> {
    check_payload(&job.data)?;
    Ok(backend.add(queue, job).await?.into())
}

/// Checks that a job can be replayed, with `payload` instead of its own if given. Changes nothing.
///
/// # Errors
/// The payload is not valid JSON, the job cannot be replayed, or the request failed.
pub async fn check_replay(backend: &dyn Backend, job: &Job, payload: Option<&str>) -> Result<(), Error> {
    payload.map(check_payload).transpose()?;
    let [refusal] = jobs::refusals(backend, job, [JobAction::Replay]).await?;
    refusal.map_or(Ok(()), |refusal| Err(refusal.into()))
}

/// Sends a job's add again, with `payload` (JSON) instead of its own if given. Deduplication applies as to any other add.
///
/// # Errors
/// [`check_replay`] failed, or the add failed or may have been applied.
pub async fn replay(backend: &dyn Backend, job: &Job, payload: Option<&str>) -> Result<AddReport, ActionError> {
    check_replay(backend, job, payload).await?;
    Ok(backend.replay(job, payload).await?.into())
}
