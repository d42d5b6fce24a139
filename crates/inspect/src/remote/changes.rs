//! What the window does with jobs of a place. Each is handed over as it was read, so that one that changed is left alone.

use crate::api::request::{JobsChosen, JobsQuery, ReplayJob};
use crate::api::view::{Action, ActionResult, ApiError, JobCounts, JobState, JobsPreview, RefusalCode, Skipped};
use crate::backend::adds::replayed;
use crate::backend::unsearched_note;
use crate::jobs::bulk::{BulkAction, bad, were};
use crate::jobs::row::filter;
use crate::query::core_access::{done, refused};
use crate::query::limits::{BULK_JOBS_MAX, REMOTE_BATCH_SIZE, REMOTE_ROW_BYTES_MAX, SAMPLE_ROWS, SKIPPED_ROWS_MAX};
use crate::remote::connection::{Connection, locked};
use crate::remote::job::{read, refusal};
use crate::remote::jobs::{Seen, wanted};
use crate::remote::keys::state;
use crate::remote::names::job_name;
use crate::text::words::count;
use onceover_backend::{Backend, Decision, ErrorKind, Job, JobChange, Outcome};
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
    let bulk = BulkAction::of(action)?;
    let change = match bulk {
        BulkAction::Retry => JobChange::Retry,
        BulkAction::Remove => JobChange::Remove,
        BulkAction::Promote => JobChange::Promote,
    };
    let Matches { jobs, unsearched, .. } = find(at, chosen).await?;
    let (possible, others): (Vec<Job>, Vec<Job>) = jobs.into_iter().partition(|job| refusal(action, job).is_none());
    let mut left: Vec<Skipped> = Vec::new();
    let mut leave = |at: &Connection, job: &Job, reason: String| {
        let id = job_name(at.cache().names.of(&job.queue), &job.id);
        left.push(Skipped { id, queue: String::new(), reason });
    };
    for job in &others {
        leave(at, job, refusal(action, job).unwrap_or_default());
    }
    let (mut changed, mut error) = (0, None);
    for part in possible.chunks(REMOTE_BATCH_SIZE) {
        let outcomes = match at.backend.change_jobs(part, change).await {
            Ok(outcomes) => outcomes,
            Err(failure) if changed == 0 && failure.kind == ErrorKind::ReadOnly => return Err(failure.into()),
            Err(failure) => {
                error = Some(failure.message);
                break;
            }
        };
        for (job, outcome) in part.iter().zip(outcomes) {
            match outcome {
                Outcome::Applied => changed += 1,
                Outcome::Stale => leave(at, job, "The job changed after it was loaded.".to_owned()),
                Outcome::Refused(reason) | Outcome::Unknown(reason) => leave(at, job, reason),
            }
        }
    }
    // The lists are read anew.
    locked(&at.searches).clear();
    let mut message = bulk.sentence(changed);
    if !left.is_empty() {
        message.push_str(&format!(" {} skipped.", were(left.len() as u64)));
    }
    if let Some(note) = unsearched_note(unsearched, "job") {
        message.push_str(&format!(" {note}"));
    }
    if let Some(error) = &error {
        message.push_str(&format!(" Stopped after an error: {error}"));
    }
    let nothing = changed == 0 && !left.is_empty();
    let result = if nothing || error.is_some() { refused(RefusalCode::NotPossible, message) } else { done(message) };
    left.truncate(SKIPPED_ROWS_MAX);
    Ok(ActionResult { left_alone: left, ..result })
}

/// What an action on many jobs would meet.
///
/// # Errors
/// Not an action on jobs, a filter with a mistake, or the place does not answer.
pub async fn preview(at: &Connection, action: Action, chosen: JobsChosen) -> Result<JobsPreview, ApiError> {
    BulkAction::of(action)?;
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
        possible: jobs.iter().filter(|job| refusal(action, job).is_none()).count() as u64,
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
    let told = at.backend.replay(&job, data_text.as_deref()).await?;
    let made = matches!(told.decision, Decision::Created | Decision::Replaced);
    let job_id = Some(job_name(at.cache().names.of(&job.queue), &told.job));
    let result = if made { done(replayed(&told)) } else { refused(RefusalCode::NotPossible, replayed(&told)) };
    Ok(ActionResult { job_id, ..result })
}
