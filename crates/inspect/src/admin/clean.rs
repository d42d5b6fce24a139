//! Cleans a queue of the local broker, and words the preview for every server.

use crate::admin::queue_actions::refuse_if_missing;
use crate::api::request::CleanRequest;
use crate::api::view::{ActionResult, ApiError, CleanPreview, CleanableState, JobState, RefusalCode};
use crate::jobs::bulk::bad_request;
use crate::query::core_access::{Outcome, act_with_reply, done, read_core, refused, run_search};
use crate::text::words::{code, count, plural, state_name, state_word};
use onceover_activity::Ending;
use onceover_broker::{BrokerHandle, CoreView};
use onceover_engine::api::command::{ChunkedCommand, Command};
use onceover_engine::api::reply::Reply;
use onceover_engine::api::view::{JobsQuery, Look};
use onceover_engine::model::job::{Job, StoredState};
use onceover_engine::model::job_state::CleanState;
use onceover_engine::model::limits::CLEANED_MAX;
use onceover_engine::time::Millis;
use std::sync::Arc;

const STATES: [(JobState, CleanState); 5] = [
    (JobState::Completed, CleanState::Completed),
    (JobState::Failed, CleanState::Failed),
    (JobState::Delayed, CleanState::Delayed),
    (JobState::Waiting, CleanState::Waiting),
    (JobState::Prioritized, CleanState::Prioritized),
];

/// Removes the selected jobs.
pub async fn clean(broker: &BrokerHandle, request: CleanRequest) -> Outcome {
    let (state, queue) = (clean_state(request.state)?, Arc::<str>::from(&*request.queue));
    if let Some(refusal) = refuse_if_missing(broker, &queue).await? {
        return Ok(refusal);
    }
    let (until, mut removed) = (request.cutoff(broker.now().0), 0);
    let error = loop {
        let grace = Millis(broker.now().0.saturating_sub(until).max(0));
        let command = ChunkedCommand::Clean { queue: Arc::clone(&queue), grace, state, limit: CLEANED_MAX };
        match act_with_reply(broker, Command::Chunked(command)).await? {
            Ok(Reply::Cleaned(jobs)) => {
                removed += jobs.len() as u64;
                if jobs.len() < CLEANED_MAX {
                    break None;
                }
            }
            Ok(_) => break None,
            Err(text) => break Some(text),
        }
    };
    let ending = Some(Ending::of_items(removed, error.is_some(), false));
    let result = match error {
        Some(text) if removed == 0 => refused(RefusalCode::NotPossible, text),
        Some(text) => refused(RefusalCode::NotPossible, format!("{} {text}", summary(&queue, removed))),
        None => done(summary(&queue, removed)),
    };
    Ok(ActionResult { ending, ..result })
}

/// Describes a cleanup that removed this many jobs.
pub fn summary(queue: &str, removed: u64) -> String {
    match removed {
        0 => "No jobs are that old. Nothing was removed.".to_owned(),
        _ => format!("Cleaned {}: {} removed.", code(queue), plural(removed, "job")),
    }
}

/// Fails for a state that no server can clean.
pub fn clean_state(state: JobState) -> Result<CleanState, ApiError> {
    let found = STATES.into_iter().find_map(|(known, clean)| (known == state).then_some(clean));
    found.ok_or_else(|| bad_request("state: must be completed, failed, waiting, prioritized or delayed"))
}

/// Counts the jobs that [`clean`] would remove.
pub async fn preview(broker: &BrokerHandle, request: CleanRequest) -> Result<CleanPreview, ApiError> {
    clean_state(request.state)?;
    let (now, queue) = (broker.now().0, Arc::<str>::from(&*request.queue));
    let query = JobsQuery { queue: Some(Arc::clone(&queue)), state: state_name(request.state), after: None, limit: 1 };
    let search = Search { query, until: request.cutoff(now), matching: 0 };
    let search = run_search(broker, search, Search::step, Search::is_done).await?;
    let read = move |core: &CoreView<'_>| {
        let jobs = |state| Some(core.engine.listed_len(Some(&queue), state_name(state)) as u64);
        let states = STATES.map(|(state, _)| CleanableState { state, allowed: true, reason: None, jobs: jobs(state) });
        (core.revision, states.to_vec())
    };
    let (revision, states) = read_core(broker, read).await?;
    Ok(CleanPreview { revision, ..describe(&request, now, states, (search.matching, search.is_done())) })
}

struct Search {
    query: JobsQuery,
    until: i64,
    matching: u64,
}

impl Search {
    fn step(mut self, core: &CoreView<'_>) -> Search {
        let mut check = |job: &Job| {
            self.matching += u64::from(is_cleanable(core, job, self.until));
            Look::Pass
        };
        self.query.after = core.engine.jobs_page(&self.query, core.now, &mut check).next;
        self
    }

    fn is_done(&self) -> bool {
        self.query.after.is_none()
    }
}

fn is_cleanable(core: &CoreView<'_>, job: &Job, until: i64) -> bool {
    match job.state {
        StoredState::Completed => {
            let is_needed = || core.engine.dependants(&job.id).any(|parent| parent.state == StoredState::Blocked);
            job.completed_at.unwrap_or(job.created_at).0 <= until && !is_needed()
        }
        StoredState::Failed => job.failure().map_or(job.created_at, |failure| failure.entered_at).0 <= until,
        StoredState::Queued | StoredState::Blocked | StoredState::Active => job.created_at.0 <= until,
    }
}

/// Builds a preview without its revision, from the number of matching jobs and whether that is exact.
pub fn describe(
    request: &CleanRequest,
    now: i64,
    states: Vec<CleanableState>,
    (matching, exact): (u64, bool),
) -> CleanPreview {
    let total = states.iter().find(|row| row.state == request.state).and_then(|row| row.jobs);
    // Jobs can be removed between the two counts.
    let total = total.map(|total| total.max(matching));
    let noun = format!("{} job", state_word(state_name(request.state)));
    let share = total
        .map_or_else(|| plural(matching, &noun), |total| format!("{} of {}", count(matching), plural(total, &noun)));
    let effect = match request.state {
        JobState::Completed | JobState::Failed => "New adds can then reuse their job IDs.",
        _ => "They will never run, and their keys are released.",
    };
    let deleted = match (exact, matching) {
        (true, 0) => "Nothing.".to_owned(),
        (true, _) => format!("{share}. {effect}"),
        (false, _) => format!("At least {share}. There are too many to count them all. {effect}"),
    };
    let kept = match total.filter(|_| exact).map(|total| total - matching) {
        Some(0) => "All jobs in other states.".to_owned(),
        Some(rest) => format!("{}, and all jobs in other states.", plural(rest, &noun)),
        None => format!("Newer {noun}s, and all jobs in other states."),
    };
    CleanPreview { revision: 0, now, until: request.cutoff(now), states, total, matching, exact, deleted, kept }
}
