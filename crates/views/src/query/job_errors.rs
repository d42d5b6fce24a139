//! The errors of a job's failed attempts.

use crate::api::view::JobError;
use onceover_engine::model::job::Job;
use onceover_engine::time::Timestamp;

/// Returns the job's errors, newest first. Only the latest has a stack trace.
pub fn attempt_errors(job: &Job) -> Vec<JobError> {
    let Some(rare) = job.rare() else { return Vec::new() };
    let stack = rare.stacktrace.join("\n");
    let attempts = rare.failed_attempts.iter().rev().enumerate().map(|(index, failed)| JobError {
        attempt: failed.attempt,
        at: Some(failed.failed_at.0),
        message: failed.error.clone().unwrap_or_else(|| failed.reason.as_str().to_owned()),
        stack: if index == 0 { stack.clone() } else { String::new() },
    });
    let mut errors: Vec<JobError> = attempts.collect();
    if errors.is_empty()
        && let Some(message) = job.last_error()
    {
        let at = job.failure().map(|failure| failure.entered_at.0);
        errors.push(JobError { attempt: job.attempts, at, message: message.to_owned(), stack });
    }
    errors
}

/// Returns when the job completed or failed, falling back to its creation time.
pub fn finish_time(job: &Job) -> Timestamp {
    let failed = job.failure().map(|failure| failure.entered_at);
    job.completed_at.or(failed).unwrap_or(job.created_at)
}
