//! The requests and messages of changes to queues.

use crate::api::request::CleanRequest;
use crate::api::result::bad_request;
use crate::api::view::{ApiError, CleanPreview, CleanableState, JobState};
use crate::text::words::{code, count, plural, queue_name, state_name, state_word};
use onceover_engine::model::job_state::CleanState;

/// Why a cleanup keeps an old job.
pub const STILL_NEEDED: &str = "a flow, a schedule, a group, a deferred add or a worker still needs";

/// Returns sentences, each with a leading space, about the jobs that a plan left out and those that had changed.
pub fn leftover_note(kept: u64, changed: u64) -> String {
    let kept = (kept > 0).then(|| format!(" Kept {} that {STILL_NEEDED}.", plural(kept, "job")));
    let changed = (changed > 0).then(|| format!(" Skipped {} that changed after the preview.", plural(changed, "job")));
    kept.into_iter().chain(changed).collect()
}

pub fn pause_message(queue: &str, is_paused: bool) -> String {
    match is_paused {
        true => format!("Paused {}. Adds are still accepted, but no jobs will start.", code(queue_name(queue))),
        false => format!("Resumed {}.", code(queue_name(queue))),
    }
}

/// Describes a drain that removed this many jobs, and left that many of those it selected.
pub fn drain_summary(queue: &str, removed: u64, left: u64) -> String {
    let queue = code(queue_name(queue));
    match (removed, left) {
        (0, 0) => format!("{queue} had no waiting jobs. Nothing was removed."),
        _ => format!("Drained {queue}: {} removed.", plural(removed, "job")),
    }
}

pub fn obliterated_message(queue: &str) -> String {
    format!("Obliterated {}: its jobs, results and keys were deleted.", code(queue_name(queue)))
}

pub const STATES: [(JobState, CleanState); 5] = [
    (JobState::Completed, CleanState::Completed),
    (JobState::Failed, CleanState::Failed),
    (JobState::Delayed, CleanState::Delayed),
    (JobState::Waiting, CleanState::Waiting),
    (JobState::Prioritized, CleanState::Prioritized),
];

/// Describes a cleanup that removed this many jobs, and left that many old ones.
pub fn summary(queue: &str, removed: u64, left: u64) -> String {
    match (removed, left) {
        (0, 0) => "No jobs are that old. Nothing was removed.".to_owned(),
        _ => format!("Cleaned {}: {} removed.", code(queue_name(queue)), plural(removed, "job")),
    }
}

/// Fails for a state that no server can clean.
pub fn clean_state(state: JobState) -> Result<CleanState, ApiError> {
    let found = STATES.into_iter().find_map(|(known, clean)| (known == state).then_some(clean));
    found.ok_or_else(|| bad_request("state: must be completed, failed, waiting, prioritized or delayed"))
}

/// Builds a preview without its revision and plan. `exact` means that the plan has all matching jobs, apart from `needed` ones.
pub fn describe(
    request: &CleanRequest,
    now: i64,
    states: Vec<CleanableState>,
    (matching, exact): (u64, bool),
    needed: u64,
) -> CleanPreview {
    let total = states.iter().find(|row| row.state == request.state).and_then(|row| row.jobs);
    // Jobs can be removed between the two counts.
    let total = total.map(|total| total.max(matching));
    let noun = format!("{} job", state_word(state_name(request.state)));
    let share = total
        .map_or_else(|| plural(matching, &noun), |total| format!("{} of {}", count(matching), plural(total, &noun)));
    let is_finished = matches!(request.state, JobState::Completed | JobState::Failed);
    let effect = if is_finished {
        "A removed job's ID and key may become free, so a repeated add can run again."
    } else {
        "A removed job does not run, and its key is released."
    };
    let deleted = match (exact, matching) {
        (_, 0) => "Nothing.".to_owned(),
        (true, _) => format!("{share}. {effect}"),
        (false, _) if is_finished => format!("The oldest {share}. {effect} Clean again to remove more."),
        (false, _) => format!("{share}, starting with the next to run. {effect} Clean again to remove more."),
    };
    let kept = match total.filter(|_| exact).map(|total| total - matching) {
        Some(0) => "All jobs in other states.".to_owned(),
        Some(rest) => format!("{}, and all jobs in other states.", plural(rest, &noun)),
        None if is_finished => format!("Newer {noun}s, and all jobs in other states."),
        None => format!("The other {noun}s, and all jobs in other states."),
    };
    let kept = match needed {
        0 => kept,
        _ => format!("{kept} This includes {} that {STILL_NEEDED}.", plural(needed, "old job")),
    };
    CleanPreview {
        copies: None,
        warning: None,
        job_ids: Vec::new(),
        revision: 0,
        plan: String::new(),
        now,
        until: request.cutoff(now),
        states,
        total,
        matching,
        exact,
        deleted,
        kept,
    }
}
