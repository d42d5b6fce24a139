//! `onceoverd retry`, `promote` and `remove`: what can be done with jobs.

use crate::asked::ChangeWanted;
use crate::jobs::{PROMPT_BYTES_MAX, error_or_data, excerpt};
use crate::{CHANGED, FAILURE, is_confirmed, note, tell};
use onceover_backend::{Backend, Error, Job, JobChange, JobState, JobsQuery, Outcome};
use onceover_inspect::backend::shown;
use serde_json::json;

/// Jobs that are changed in one go.
const AT_ONCE: usize = 100;

/// The state that a job must be in, what is asked, and what was done.
fn texts(change: JobChange) -> (Option<JobState>, &'static str, &'static str) {
    match change {
        JobChange::Retry => (Some(JobState::Failed), "Retry?", "retried"),
        JobChange::Promote => (Some(JobState::Delayed), "Promote?", "promoted"),
        JobChange::Remove => (None, "Remove the job and release its key?", "removed"),
    }
}

/// Does it with one job, or with all of a queue for which it is meant.
pub async fn change(place: &dyn Backend, wanted: &ChangeWanted) -> Result<u8, Error> {
    let (state, question, done_word) = texts(wanted.change);
    let jobs = find(place, wanted, state).await?;
    let queue = shown(&wanted.queue);
    let kind = state.map_or_else(String::new, |state| format!("{} ", state.as_str()));
    match (&jobs[..], &wanted.id) {
        ([], Some(id)) => note(&format!("No {kind}job {} found in {queue}.", shown(id))),
        ([], None) => note(&format!("No {kind}jobs found in {queue}.")),
        ([job], _) => {
            note(&format!("Job {} ({}) in {queue} on {}", shown(&job.id), job.state.as_str(), place.title()));
            note(&format!("{} {}", shown(&job.name), excerpt(error_or_data(job), PROMPT_BYTES_MAX)));
        }
        (jobs, _) => note(&format!("{} {kind}jobs in {queue} on {}", jobs.len(), place.title())),
    }
    if jobs.is_empty() {
        return Ok(CHANGED);
    }
    if !wanted.yes && !is_confirmed(question) {
        return Ok(FAILURE);
    }
    let mut done = 0;
    for part in jobs.chunks(AT_ONCE) {
        for (job, outcome) in part.iter().zip(place.change_jobs(part, wanted.change).await?) {
            let is_done = outcome == Outcome::Applied;
            done += usize::from(is_done);
            tell(
                wanted.json,
                &json!({ "prefix": job.queue.prefix, "queue": job.queue.name, "id": job.id, done_word: is_done }),
            );
            match outcome {
                Outcome::Applied => {}
                Outcome::Unknown(reason) => note(&format!("Job {} may have been changed: {reason}", shown(&job.id))),
                Outcome::Stale => note(&format!("Skipped job {}: it has changed since it was read.", shown(&job.id))),
                Outcome::Refused(reason) => note(&format!("Skipped job {}: {reason}", shown(&job.id))),
            }
        }
    }
    note(&format!("{done} of {} {done_word}.", jobs.len()));
    Ok(if done == jobs.len() { 0 } else { CHANGED })
}

async fn find(place: &dyn Backend, wanted: &ChangeWanted, state: Option<JobState>) -> Result<Vec<Job>, Error> {
    if let Some(id) = &wanted.id {
        let found = place.job(&wanted.queue, id).await?.map(|found| found.job);
        return Ok(found.into_iter().filter(|job| state.is_none_or(|state| state == job.state)).collect());
    }
    let states = state.into_iter().collect();
    let query = JobsQuery { queue: Some(wanted.queue.clone()), states, words: String::new(), skip_data: true };
    let (mut found, mut parts) = (Vec::new(), place.jobs(query));
    while let Some(part) = parts.next().await? {
        found.extend(part.rows.into_iter().map(|job| job.truncated(PROMPT_BYTES_MAX)));
    }
    // The prompt shows the data of a single job, which the list has skipped.
    if let [job] = &mut found[..]
        && let Some(detail) = place.job(&wanted.queue, &job.id).await?
    {
        job.data = detail.job.data;
    }
    Ok(found)
}
