//! Retries, promotes and removes jobs.

use crate::queues::pause_advice;
use crate::report::{SkipReason, stop_note};
use crate::{ActionError, Report, redis_name};
use onceover_backend::{
    Backend, ChangeJobs, Error, Guarded, Job, JobAction, JobChange, JobDetail, JobLinks, JobState, Outcome, Plan,
    Refusal, Selection, System,
};
use onceover_views::api::bulk::{BulkAction, BulkSummary};
use onceover_views::text::words::{self, visible};

/// Whether a retry includes completed jobs. Running one again repeats its effects, so the user must have asked for that.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CompletedJobs {
    Skip,
    Retry,
}

/// Reads a job that must exist.
///
/// # Errors
/// Refuses if the job does not exist.
pub async fn find(backend: &dyn Backend, queue: &str, id: &str) -> Result<JobDetail, ActionError> {
    match backend.job(queue, id).await? {
        Some(job) => Ok(job),
        None => Err(ActionError::Refused(not_found(backend, queue, id).await)),
    }
}

/// Says that a queue has no such job, and explains a shortened ID.
pub async fn not_found(backend: &dyn Backend, queue: &str, id: &str) -> String {
    let message = format!("Job {} was not found in {}.", visible(id), visible(queue));
    match words::short_id_digits(id).filter(|_| backend.system() == System::Onceover) {
        Some(digits) => format!(
            "{message} This looks like a shortened ID. To get the full ID, search the queue for these digits, for example with \
             `onceoverd jobs --find {digits}`."
        ),
        None => redis_name::with_suggestion(backend, queue, id, message).await,
    }
}

/// Returns "retried", "promoted" or "removed". The command line also uses these as JSON keys.
pub fn past_tense(change: JobChange) -> &'static str {
    match change {
        JobChange::Retry => "retried",
        JobChange::Promote => "promoted",
        JobChange::Remove => "removed",
        JobChange::Requeue => "requeued",
    }
}

/// Reads a job's links for those actions that its state and the connection allow.
///
/// # Errors
/// The links cannot be read.
pub async fn links_for(backend: &dyn Backend, job: &Job, actions: &[JobAction]) -> Result<JobLinks, Error> {
    let capabilities = backend.capabilities();
    let mut open = actions.to_vec();
    open.retain(|action| action.refusal_by_state(&capabilities, job).is_none());
    if open.is_empty() { Ok(JobLinks::of_state(job.state)) } else { backend.links_of(job, &open).await }
}

/// Explains why a job with these links cannot be retried, for advice that must not suggest a refused change.
///
/// # Errors
/// The server cannot be searched for deferred adds.
pub async fn retry_refusal(backend: &Guarded, job: &Job, links: &JobLinks) -> Result<Option<String>, Error> {
    match JobAction::Change(JobChange::Retry).job_refusal(job.state, links) {
        Some(refusal) => Ok(Some(refusal.to_string())),
        None => backend.deferred_id_refusal(job).await,
    }
}

/// Plans a change to the jobs that allow it. Changes nothing.
///
/// # Errors
/// The jobs' links cannot be read.
pub async fn plan(
    backend: &Guarded,
    jobs: Vec<Job>,
    change: JobChange,
    selection: Selection,
    completed: CompletedJobs,
) -> Result<Plan<ChangeJobs>, Error> {
    let is_skipped =
        |job: &Job| (change, job.state, completed) == (JobChange::Retry, JobState::Completed, CompletedJobs::Skip);
    backend.plan_jobs(jobs, change, selection, |job| is_skipped(job).then_some(Refusal::Completed)).await
}

/// Returns the sentences of a preview about a plan's consequences and the jobs that it skips.
pub fn notes(plan: &ChangeJobs) -> Vec<String> {
    onceover_views::text::plan::notes(&plan.targets, &plan.skipped, |job| job.id.clone())
}

/// Applies a plan's change to each of its jobs that has not changed since it was read.
///
/// Calls `on_outcome` for every job that was attempted, and for each one that the plan skips if its refusal `is_reported`.
pub async fn apply(
    backend: &Guarded,
    plan: Plan<ChangeJobs>,
    is_reported: impl Fn(&Refusal) -> bool,
    mut on_outcome: impl FnMut(&Job, &Outcome),
) -> Report<Job> {
    let mut report = Report::empty();
    let mut record = |job: Job, outcome: Outcome| {
        if !matches!(outcome, Outcome::Failed(_)) {
            on_outcome(&job, &outcome);
        }
        report.record_one(job, outcome);
    };
    for (job, refusal) in plan.skipped.iter().filter(|(_, refusal)| is_reported(refusal)) {
        let outcome = Outcome::from(refusal.clone());
        backend.count_unsent(&outcome);
        record(job.clone(), outcome);
    }
    if !plan.targets.is_empty()
        && let Err(error) = backend.change_jobs(plan, record).await
    {
        report.error = Some(error);
    }
    report
}

/// Summarizes a report, for example "Retried 3 jobs. 1 was skipped."
pub fn summary(report: &Report<Job>, change: JobChange) -> String {
    summary_with_missing(report, change, 0)
}

/// Works like [`summary`], and counts this many selected jobs that do not exist as skipped.
pub(crate) fn summary_with_missing(report: &Report<Job>, change: JobChange, missing: usize) -> String {
    let skipped = report.skipped.len() + missing;
    let mut text = BulkSummary::new(BulkAction::Jobs(change), report.applied.len(), skipped).message();
    text += &report.unknown_note("job");
    if let Some(error) = &report.error {
        text += &stop_note(error);
    } else if change == JobChange::Remove {
        let mut stale = report.skipped.iter().filter(|(_, reason)| *reason == SkipReason::Stale).peekable();
        if let Some((job, _)) = stale.peek() {
            text += pause_advice(job.state, report.applied.len() as u64, stale.count() as u64);
        }
    }
    text
}
