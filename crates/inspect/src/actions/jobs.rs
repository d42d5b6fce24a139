//! Retries, promotes, removes and replays jobs.

use crate::actions::{ActionError, Report, SkipReason};
use crate::jobs::bulk::{BulkAction, count_with_verb};
use crate::query::limits::REMOTE_BATCH_SIZE;
use crate::text::decision::replay_sentence;
use crate::text::words::visible;
use onceover_backend::{Backend, Decision, Error, Job, JobChange, JobDetail, JobState, Outcome, Replayed};

/// How to treat a request to remove an active job.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ActiveJobs {
    /// Refuses without contacting the server.
    Skip,
    /// Lets the server decide. BullMQ removes an active job whose worker no longer holds its lock.
    Attempt,
}

/// Reads a job that must exist.
///
/// # Errors
/// Refuses if the job does not exist.
pub async fn find(backend: &dyn Backend, queue: &str, id: &str) -> Result<JobDetail, ActionError> {
    let job = backend.job(queue, id).await?;
    job.ok_or_else(|| ActionError::Refused(format!("Job {} was not found in {}.", visible(id), visible(queue))))
}

/// Returns the only state in which a change applies, if it is limited to one.
pub fn required_state(change: JobChange) -> Option<JobState> {
    match change {
        JobChange::Retry => Some(JobState::Failed),
        JobChange::Promote => Some(JobState::Delayed),
        JobChange::Remove => None,
    }
}

/// Returns "retried", "promoted" or "removed". The command line also uses these as JSON keys.
pub fn past_tense(change: JobChange) -> &'static str {
    match change {
        JobChange::Retry => "retried",
        JobChange::Promote => "promoted",
        JobChange::Remove => "removed",
    }
}

/// Explains why the job's state does not allow the change. The server may still refuse a change that passes this check.
pub fn refusal(job: &Job, change: JobChange, active: ActiveJobs) -> Option<String> {
    match required_state(change) {
        Some(state) => (job.state != state).then(|| {
            format!("The job is {}. Only {} jobs can be {}.", job.state.as_str(), state.as_str(), past_tense(change))
        }),
        None => (job.state == JobState::Active && active == ActiveJobs::Skip)
            .then(|| "The job is active: a worker is processing it.".to_owned()),
    }
}

/// Applies a change to each job that allows it and has not changed since it was read.
///
/// Calls `on_outcome` after each batch, for every job that the backend responded about.
pub async fn apply(
    backend: &dyn Backend,
    jobs: Vec<Job>,
    change: JobChange,
    active: ActiveJobs,
    mut on_outcome: impl FnMut(&Job, &Outcome),
) -> Report<Job> {
    let (mut report, mut eligible) = (Report::new(), Vec::new());
    for job in jobs {
        match refusal(&job, change, active) {
            Some(reason) => report.skipped.push((job, SkipReason::Refused(reason))),
            None => eligible.push(job),
        }
    }
    for batch in eligible.chunks(REMOTE_BATCH_SIZE) {
        let response = backend.change_jobs(batch, change).await;
        for (job, outcome) in batch.iter().zip(response.iter().flatten()) {
            on_outcome(job, outcome);
        }
        if !report.record(batch, response) {
            break;
        }
    }
    report
}

/// Summarizes a report, for example "Retried 3 jobs. 1 was skipped."
pub fn summary(report: &Report<Job>, change: JobChange) -> String {
    let action = match change {
        JobChange::Retry => BulkAction::Retry,
        JobChange::Promote => BulkAction::Promote,
        JobChange::Remove => BulkAction::Remove,
    };
    let mut text = action.message(report.applied.len() as u64);
    if !report.skipped.is_empty() {
        text += &format!(" {} skipped.", count_with_verb(report.skipped.len() as u64));
    }
    text += &report.unknown_note("job");
    if let Some(error) = &report.error {
        text += &format!(" Stopped after an error: {error}");
    }
    text
}

/// The result of a replay.
#[derive(Debug)]
pub struct ReplayReport {
    /// The server's decision and the job that it names.
    pub replayed: Replayed,
    /// The decision as a sentence.
    pub message: String,
    /// The add created a job.
    pub is_created: bool,
    /// The add will create a job when the key's owner finishes.
    pub is_deferred: bool,
}

/// Sends a job's add again, with `payload` (JSON) instead of its own if given. Deduplication applies as to any other add.
///
/// # Errors
/// The payload is not valid JSON, the job cannot be replayed, or the request failed.
pub async fn replay(backend: &dyn Backend, job: &Job, payload: Option<&str>) -> Result<ReplayReport, Error> {
    let replayed = backend.replay(job, payload).await?;
    Ok(ReplayReport {
        message: replay_sentence(&replayed),
        is_created: matches!(replayed.decision, Decision::Created | Decision::Replaced),
        is_deferred: matches!(replayed.decision, Decision::Deferred | Decision::DeferredUpdated),
        replayed,
    })
}
