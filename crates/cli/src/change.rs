//! `onceoverd retry`, `promote` and `remove`: changes one job or many.

use crate::jobs::{PROMPT_BYTES_MAX, error_or_data, excerpt};
use crate::listing::Listing;
use crate::{CHANGED, FAILURE, is_confirmed, note, print_result};
use onceover_args::client::ChangeOptions;
use onceover_backend::{Backend, Error, ErrorKind, Job, JobChange, JobState, JobsQuery, Outcome};
use onceover_inspect::actions::ActionError;
use onceover_inspect::actions::jobs::{self as actions, CompletedJobs};
use onceover_inspect::text::visible;
use serde_json::json;

/// Applies a change to one job, or to every job of a queue that is in the required state.
pub async fn change(backend: &dyn Backend, args: &ChangeOptions) -> Result<u8, Error> {
    let state = match args.change {
        JobChange::Retry => Some(JobState::Failed),
        JobChange::Promote => Some(JobState::Delayed),
        JobChange::Remove => None,
    };
    let jobs = find(backend, args, state).await?;
    let queue = visible(&args.queue);
    let kind = state.map_or_else(String::new, |state| format!("{} ", state.as_str()));
    match (&jobs[..], &args.id) {
        ([], Some(id)) => note(&format!("No {kind}job {} found in {queue}.", visible(id))),
        ([], None) => note(&format!("No {kind}jobs found in {queue}.")),
        ([job], _) => {
            note(&format!("Job {} ({}) in {queue} on {}", visible(&job.id), job.state.as_str(), backend.title()));
            note(&format!("{} {}", visible(&job.name), excerpt(error_or_data(job), PROMPT_BYTES_MAX)));
        }
        (jobs, _) => note(&format!("{} {kind}jobs in {queue} on {}", jobs.len(), backend.title())),
    }
    if jobs.is_empty() {
        return Ok(CHANGED);
    }
    let prompt = match args.change {
        JobChange::Retry => "Retry?",
        JobChange::Promote => "Promote?",
        JobChange::Remove => "Remove the job and release its key?",
    };
    if !args.yes && !is_confirmed(prompt) {
        return Ok(FAILURE);
    }
    let print = |job: &Job, outcome: &Outcome| {
        // Neither `true` nor `false` would be a fact for an unknown outcome.
        if !matches!(outcome, Outcome::Unknown(_)) {
            let (field, is_applied) = (actions::past_tense(args.change), *outcome == Outcome::Applied);
            print_result(
                args.json,
                &json!({ "prefix": job.queue.prefix, "queue": job.queue.name, "id": job.id, field: is_applied }),
            );
        }
    };
    let plan = actions::plan(backend, jobs, args.change, CompletedJobs::Skip).await?;
    let report = actions::apply(backend, plan, print).await;
    for (job, reason) in &report.skipped {
        note(&format!("Skipped job {}: {}", visible(&job.id), reason.message("job")));
    }
    for (job, _) in &report.unknown {
        note(&format!("Job {} may have been {}.", visible(&job.id), actions::past_tense(args.change)));
    }
    note(&actions::summary(&report, args.change));
    Ok(match (report.has_failed(), report.skipped.is_empty()) {
        (true, _) => FAILURE,
        (false, true) => 0,
        (false, false) => CHANGED,
    })
}

/// Prints why an action did not succeed, and returns its exit code. A backend error is left for the caller to print.
pub fn exit_code(error: ActionError) -> Result<u8, Error> {
    let (message, code) = match error {
        ActionError::Refused(message) => (message, CHANGED),
        ActionError::Unknown(message) => (message, FAILURE),
        ActionError::Backend(error) => return Err(error),
    };
    note(&message);
    Ok(code)
}

async fn find(backend: &dyn Backend, args: &ChangeOptions, state: Option<JobState>) -> Result<Vec<Job>, Error> {
    if let Some(id) = &args.id {
        let found = backend.job(&args.queue, id).await?.map(|found| found.job);
        return Ok(found.into_iter().filter(|job| state.is_none_or(|state| state == job.state)).collect());
    }
    let states = state.into_iter().collect();
    let query = JobsQuery { queue: Some(args.queue.clone()), states, words: String::new(), skip_data: true };
    let (mut found, mut pages) = (Vec::new(), Listing::new(backend, Some(&args.queue), "job", backend.jobs(query)));
    while let Some(page) = pages.next().await? {
        found.extend(page.rows.into_iter().map(|job| job.truncated(PROMPT_BYTES_MAX)));
    }
    if let Some(reasons) = pages.incomplete_note() {
        return Err(Error::new(
            ErrorKind::Other,
            format!("{reasons} Nothing was changed, because --all needs the complete list."),
        ));
    }
    // The prompt shows the data of a single job, which the list has skipped.
    if let [job] = &mut found[..]
        && let Some(detail) = backend.job(&args.queue, &job.id).await?
    {
        job.data = detail.job.data;
    }
    Ok(found)
}
