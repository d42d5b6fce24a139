//! What the window does with jobs of a place. Each is handed over as it was read, so that one that changed is left alone.

use crate::actions::Report;
use crate::actions::jobs::{self as actions, ActiveJobs};
use crate::api::request::{JobsChosen, JobsQuery, ReplayJob};
use crate::api::view::{Action, ActionResult, ApiError, JobCounts, JobState, JobsPreview, RefusalCode, Skipped};
use crate::jobs::bulk::{BulkAction, bad};
use crate::jobs::row::filter;
use crate::query::core_access::{done, refused};
use crate::query::limits::{BULK_JOBS_MAX, REMOTE_ROW_BYTES_MAX, SAMPLE_ROWS, SKIPPED_ROWS_MAX};
use crate::remote::connection::{Connection, locked};
use crate::remote::job::read;
use crate::remote::jobs::{Seen, wanted};
use crate::remote::keys::state;
use crate::remote::names::job_name;
use crate::text::content::unsearched_note;
use crate::text::words::count;
use onceover_backend::{Backend, ErrorKind, Job, JobChange};
use serde_json::Value;

/// Does something with one job.
///
/// # Errors
/// It does not exist, or the place does not answer.
pub async fn one(at: &Connection, action: Action, name: String) -> Result<ActionResult, ApiError> {
    let result = many(at, action, JobsChosen::Ids { ids: vec![name.clone()] }).await?;
    let message = match result.left_alone.first() {
        Some(left) => left.reason.clone(),
        None => result.message,
    };
    Ok(ActionResult { message, job_id: Some(name), left_alone: Vec::new(), ..result })
}

/// Does the same with many jobs.
///
/// # Errors
/// Not an action on jobs, a filter with a mistake, or nothing may be changed yet.
pub async fn many(at: &Connection, action: Action, chosen: JobsChosen) -> Result<ActionResult, ApiError> {
    let change = job_change(action)?;
    let Matches { jobs, unsearched, .. } = find(at, chosen).await?;
    let report = require_write_access(actions::apply(&at.backend, jobs, change, ActiveJobs::Skip, |_, _| {}).await)?;
    // Cached job lists are now out of date.
    locked(&at.searches).clear();
    let mut message = actions::summary(&report, change);
    if let Some(note) = unsearched_note(unsearched, "job") {
        message += &format!(" {note}");
    }
    let has_failed = report.has_failed() || (report.applied.is_empty() && !report.skipped.is_empty());
    let result = if has_failed { refused(RefusalCode::NotPossible, message) } else { done(message) };
    let known = at.cache();
    let skipped = report.skipped.iter().take(SKIPPED_ROWS_MAX).map(|(job, reason)| Skipped {
        id: job_name(known.names.of(&job.queue), &job.id),
        queue: String::new(),
        reason: reason.message("job"),
    });
    Ok(ActionResult { left_alone: skipped.collect(), ..result })
}

fn job_change(action: Action) -> Result<JobChange, ApiError> {
    Ok(match BulkAction::of(action)? {
        BulkAction::Retry => JobChange::Retry,
        BulkAction::Remove => JobChange::Remove,
        BulkAction::Promote => JobChange::Promote,
    })
}

/// Fails if a read-only connection blocked the whole action, so that the UI can offer to allow changes.
pub fn require_write_access<T>(mut report: Report<T>) -> Result<Report<T>, ApiError> {
    let is_untouched = report.applied.is_empty() && report.unknown.is_empty();
    match report.error.take_if(|error| is_untouched && error.kind == ErrorKind::ReadOnly) {
        Some(error) => Err(error.into()),
        None => Ok(report),
    }
}

/// What an action on many jobs would meet.
///
/// # Errors
/// Not an action on jobs, a filter with a mistake, or the place does not answer.
pub async fn preview(at: &Connection, action: Action, chosen: JobsChosen) -> Result<JobsPreview, ApiError> {
    let change = job_change(action)?;
    let Matches { jobs, has_more, unsearched } = find(at, chosen).await?;
    let more = has_more
        .then(|| format!("Too many jobs match. This action applies to the first {}.", count(BULK_JOBS_MAX as u64)));
    let known = at.cache();
    let mut counts = JobCounts { all: jobs.len() as u64, ..JobCounts::default() };
    for job in &jobs {
        match state(job.state) {
            JobState::Waiting => counts.waiting += 1,
            JobState::Prioritized => counts.prioritized += 1,
            JobState::Delayed => counts.delayed += 1,
            JobState::Active => counts.active += 1,
            JobState::WaitingChildren => counts.waiting_children += 1,
            JobState::Completed => counts.completed += 1,
            JobState::Failed => counts.failed += 1,
            JobState::Gone => {}
        }
    }
    let rows: Vec<_> = jobs.iter().map(|job| known.job_row(job, &Value::Null)).collect();
    Ok(JobsPreview {
        revision: known.revision,
        now: known.now(),
        total: jobs.len() as u64,
        possible: jobs.iter().filter(|job| actions::refusal(job, change, ActiveJobs::Skip).is_none()).count() as u64,
        counts,
        keys: rows.iter().filter(|row| row.key.as_ref().is_some_and(|key| key.held)).count() as u64,
        sample: rows.into_iter().take(SAMPLE_ROWS).collect(),
        note: more
            .into_iter()
            .chain(unsearched_note(unsearched, "job"))
            .reduce(|first, second| format!("{first} {second}")),
    })
}

/// The jobs that a choice means.
#[derive(Default)]
struct Matches {
    jobs: Vec<Job>,
    /// More jobs match than one action takes.
    has_more: bool,
    /// Jobs that were left out because a value that could match was not loaded.
    unsearched: u64,
}

/// Finds the jobs that a choice means. Those from the screen are taken as they were there.
async fn find(at: &Connection, chosen: JobsChosen) -> Result<Matches, ApiError> {
    let mut found = Matches::default();
    let query = match chosen {
        JobsChosen::Ids { ids } if ids.len() > BULK_JOBS_MAX => {
            return Err(bad(&format!("jobs: at most {} per request", count(BULK_JOBS_MAX as u64))));
        }
        JobsChosen::Ids { ids } => {
            for id in ids {
                match on_screen(at, &id) {
                    Some(job) => found.jobs.push(job),
                    None => found.jobs.push(read(at, &id).await?.job.truncated(REMOTE_ROW_BYTES_MAX)),
                }
            }
            return Ok(found);
        }
        JobsChosen::Matching { queue, state, filter, exactly } => {
            JobsQuery { queue, state, filter, exactly, after: None, limit: 0 }
        }
    };
    let filter = filter(&query)?;
    let mut rest = at.backend.jobs(wanted(at, &query, &filter));
    while let Some(part) = rest.next().await? {
        let known = at.cache();
        for job in part.rows {
            match filter.decide(&Seen::new(&known, &job)) {
                Some(true) => found.jobs.push(job.truncated(REMOTE_ROW_BYTES_MAX)),
                Some(false) => {}
                None => found.unsearched += 1,
            }
        }
        if found.jobs.len() > BULK_JOBS_MAX {
            found.jobs.truncate(BULK_JOBS_MAX);
            return Ok(Matches { has_more: true, ..found });
        }
    }
    Ok(found)
}

fn on_screen(at: &Connection, name: &str) -> Option<Job> {
    let searches = locked(&at.searches);
    let known = at.cache();
    let mut rows = searches.iter().flat_map(|search| &search.rows);
    rows.find(|job| job_name(known.names.of(&job.queue), &job.id) == name).cloned()
}

/// Sends the add of a job again.
///
/// # Errors
/// The job does not exist, or nothing may be changed yet.
pub async fn replay(at: &Connection, asked: ReplayJob) -> Result<ActionResult, ApiError> {
    let ReplayJob { id, data_text } = asked;
    if let Some(Err(error)) = data_text.as_deref().map(serde_json::from_str::<Value>) {
        return Ok(refused(RefusalCode::Rejected, format!("The payload is not valid JSON: {error}")));
    }
    let job = read(at, &id).await?.job;
    let report = actions::replay(&at.backend, &job, data_text.as_deref()).await?;
    let job_id = Some(job_name(at.cache().names.of(&job.queue), &report.replayed.job));
    let result =
        if report.is_created { done(report.message) } else { refused(RefusalCode::NotPossible, report.message) };
    Ok(ActionResult { job_id, ..result })
}
