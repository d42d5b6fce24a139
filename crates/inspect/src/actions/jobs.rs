//! Retries, promotes and removes jobs.

use crate::actions::{ActionError, Report, SkipReason, queue_name};
use crate::jobs::bulk::{BulkAction, count_with_verb};
use crate::query::limits::REMOTE_BATCH_SIZE;
use crate::text::words::{self, plural, visible};
use onceover_backend::{Backend, Error, Job, JobAction, JobChange, JobDetail, JobState, Outcome, Refusal, System};

pub use crate::jobs::row::is_job_filter;

/// Whether a retry includes completed jobs. Running one again repeats its effects, so the user must have asked for that.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CompletedJobs {
    Skip,
    Retry,
}

/// The jobs that a user selected, divided by whether they allow a change.
#[derive(Debug)]
pub struct Plan {
    pub change: JobChange,
    pub allowed: Vec<Job>,
    pub refused: Vec<(Job, Refusal)>,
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

/// Says that a queue has no such job, and names any other queues with the same name or explains a shortened ID.
pub async fn not_found(backend: &dyn Backend, queue: &str, id: &str) -> String {
    let message = format!("Job {} was not found in {}.", visible(id), visible(queue));
    match words::short_id_digits(id).filter(|_| backend.system() == System::Onceover) {
        Some(digits) => format!(
            "{message} This looks like a shortened ID. To get the full ID, search the queue for these digits, for example with \
             `onceoverd jobs --find {digits}`."
        ),
        None => queue_name::with_other_prefixes(backend, queue, message).await,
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

/// Returns why the job does not allow each of the actions. A backend can still refuse an action that passes this check.
///
/// # Errors
/// The job's links cannot be read.
pub async fn refusals<const N: usize>(
    backend: &dyn Backend,
    job: &Job,
    actions: [JobAction; N],
) -> Result<[Option<Refusal>; N], Error> {
    let capabilities = backend.capabilities();
    let open: Vec<JobAction> =
        actions.into_iter().filter(|action| action.refusal_by_state(&capabilities, job).is_none()).collect();
    let links = if open.is_empty() { None } else { backend.job_links(std::slice::from_ref(job), &open).await?.pop() };
    let links = links.unwrap_or_default();
    Ok(actions.map(|action| action.refusal(&capabilities, job, &links)))
}

/// Checks which of the jobs allow a change. Changes nothing.
///
/// # Errors
/// The jobs' links cannot be read.
pub async fn plan(
    backend: &dyn Backend,
    jobs: Vec<Job>,
    change: JobChange,
    completed: CompletedJobs,
) -> Result<Plan, Error> {
    let (action, capabilities) = (JobAction::Change(change), backend.capabilities());
    let (mut plan, mut candidates) = (Plan { change, allowed: Vec::new(), refused: Vec::new() }, Vec::new());
    for job in jobs {
        let is_skipped = (change, job.state, completed) == (JobChange::Retry, JobState::Completed, CompletedJobs::Skip);
        match action.refusal_by_state(&capabilities, &job).or(is_skipped.then_some(Refusal::Completed)) {
            Some(refusal) => plan.refused.push((job, refusal)),
            None => candidates.push(job),
        }
    }
    let links = if candidates.is_empty() { Vec::new() } else { backend.job_links(&candidates, &[action]).await? };
    for (job, links) in candidates.into_iter().zip(links) {
        match action.refusal(&capabilities, &job, &links) {
            Some(refusal) => plan.refused.push((job, refusal)),
            None => plan.allowed.push(job),
        }
    }
    Ok(plan)
}

/// Returns one sentence for each reason why jobs of a plan will be skipped.
pub fn refusal_notes(plan: &Plan) -> Vec<String> {
    let mut counts: Vec<(&Refusal, u64)> = Vec::new();
    for (_, refusal) in &plan.refused {
        match counts.iter_mut().find(|(counted, _)| *counted == refusal) {
            Some((_, count)) => *count += 1,
            None => counts.push((refusal, 1)),
        }
    }
    counts.into_iter().map(|(refusal, count)| format!("{} will be skipped: {refusal}", plural(count, "job"))).collect()
}

/// Applies a plan's change to each allowed job that has not changed since it was read.
///
/// Calls `on_outcome` for each refused job, and after each batch for every job that was attempted.
pub async fn apply(backend: &dyn Backend, plan: Plan, mut on_outcome: impl FnMut(&Job, &Outcome)) -> Report<Job> {
    let mut report = Report::new();
    for (job, refusal) in plan.refused {
        let reason = refusal.to_string();
        on_outcome(&job, &refusal.into());
        report.skipped.push((job, SkipReason::Refused(reason)));
    }
    for batch in plan.allowed.chunks(REMOTE_BATCH_SIZE) {
        let response = backend.change_jobs(batch, plan.change).await;
        let outcomes = batch.iter().zip(response.iter().flatten());
        outcomes
            .filter(|(_, outcome)| !matches!(outcome, Outcome::Failed(_)))
            .for_each(|(job, outcome)| on_outcome(job, outcome));
        if !report.record(batch, response) {
            break;
        }
    }
    report
}

/// Checks and applies a change to one job.
///
/// # Errors
/// The change was not applied, or may not have been.
pub async fn apply_one(
    backend: &dyn Backend,
    job: Job,
    change: JobChange,
    completed: CompletedJobs,
) -> Result<(), ActionError> {
    apply(backend, plan(backend, vec![job], change, completed).await?, |_, _| {}).await.into_result("job")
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
