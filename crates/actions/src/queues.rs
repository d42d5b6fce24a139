//! Pauses, resumes and cleans queues.

use crate::queue_name;
use crate::report::stop_note;
use onceover_activity::Change;
use onceover_backend::{Backend, CleanJobs, Cleaned, Cleanup, Error, ErrorKind, JobState, Queue};
use onceover_views::changes::queues::{STILL_NEEDED, leftover_note};
use onceover_views::text::key::millis;
use onceover_views::text::plan::{joined, notes};
use onceover_views::text::words::{code, exact_duration, plural};

/// Reads a queue in order to change it. Also returns a warning if the server does not list the queue.
///
/// # Errors
/// The name is misspelled, or the server cannot be read.
pub async fn find(backend: &dyn Backend, name: &str) -> Result<(Queue, Option<String>), Error> {
    let warning = queue_name::check(backend, name).await?;
    Ok((backend.queue(name).await?, warning))
}

/// Describes what pausing or resuming the queue would do.
pub fn pause_preview(queue: &Queue, is_paused: bool) -> String {
    let count = |state| queue.counts.get(&state).copied();
    let waiting =
        count(JobState::Waiting).zip(count(JobState::Prioritized)).map(|(plain, prioritized)| plain + prioritized);
    let waiting = waiting.map_or_else(|| "waiting jobs".to_owned(), |waiting| plural(waiting, "waiting job"));
    match is_paused {
        true => format!(
            "Workers will stop taking jobs ({waiting}). Active jobs will finish, and adds will still be accepted."
        ),
        false => format!("Workers will take jobs again ({waiting})."),
    }
}

/// Returns the cleanup of the jobs that are older than `age_ms` now, so that jobs which arrive during a prompt are not removed.
///
/// # Errors
/// The server cannot clean jobs in this state, or cannot be read.
pub async fn cleanup(
    backend: &dyn Backend,
    state: JobState,
    age_ms: u64,
    limit: Option<u64>,
) -> Result<Cleanup, Error> {
    let until = backend.now().await?.saturating_sub_unsigned(age_ms);
    let cleanup = Cleanup { state, until, has_age_limit: age_ms > 0, limit: limit.unwrap_or(u64::MAX) };
    backend.capabilities().require(cleanup.capability())?;
    Ok(cleanup)
}

/// Describes a cleanup for the activity log.
pub fn clean_change(queue: &str, state: &str, age_ms: u64) -> Change {
    Change::clean(queue, state, (age_ms > 0).then(|| exact_duration(millis(age_ms))))
}

/// Describes what a cleanup would do.
pub fn clean_preview(plan: &CleanJobs, age_ms: u64) -> String {
    let state = plan.cleanup.state;
    let jobs = format!("Up to {}", plural(plan.targets.len() as u64, &format!("{} job", state.as_str())));
    let age = exact_duration(millis(age_ms));
    let selected = match (age_ms, state.is_unfinished()) {
        (0, _) => jobs,
        (_, true) => format!("{jobs} added more than {age} ago"),
        (_, false) => format!("{jobs} that finished more than {age} ago"),
    };
    let kept = (plan.kept > 0).then(|| format!(" {} that {STILL_NEEDED} will be kept.", plural(plan.kept, "job")));
    let more = match (plan.has_more, plan.cleanup.is_in_run_order()) {
        (true, true) => " These would run first. The next step lists more.",
        (true, false) => " These are the oldest ones. The next step lists more.",
        (false, true) if plan.targets.len() as u64 == plan.cleanup.limit => {
            " --limit selects the jobs that would run first, which may not be the oldest. Only --older-than selects by age."
        }
        (false, _) => "",
    };
    let has_keys = plan.targets.iter().any(|target| target.job.key.is_some());
    let keys = if has_keys { " Keys that they still hold may be released." } else { "" };
    format!("{selected} will be removed.{keys}{}{more}", kept.unwrap_or_default())
}

/// Describes what a cleanup may do to other work.
pub fn clean_warning(plan: &CleanJobs) -> Option<String> {
    if plan.targets.is_empty() && plan.has_more {
        return Some("Not all jobs could be checked, so some may be old enough.".to_owned());
    }
    joined(notes(&plan.targets, &[], |job| job.id.clone()))
}

/// Returns advice, with a leading space, if workers may have taken most jobs of a removal first.
pub(crate) fn pause_advice(state: JobState, removed: u64, changed: u64) -> &'static str {
    if changed > removed.max(1) && matches!(state, JobState::Waiting | JobState::Prioritized) {
        return " If workers are taking the jobs first, pause the queue and try again.";
    }
    ""
}

/// Returns sentences, each with a leading space, about the old jobs that a cleanup did not remove.
pub fn clean_leftovers(cleaned: &Cleaned) -> String {
    let skipped = cleaned.skipped - cleaned.unreachable;
    let mut text = match &cleaned.refusal {
        Some((job, reason)) => {
            format!(
                "{} Skipped {}. Job {}: {reason}",
                leftover_note(cleaned.kept, 0),
                plural(skipped, "job"),
                code(job)
            )
        }
        None => leftover_note(cleaned.kept, skipped),
    };
    if cleaned.unreachable > 0 && cleaned.error.is_none() {
        text += &format!(" {}", unreachable_note(cleaned.unreachable));
    }
    text
}

/// Explains [`Cleaned::unreachable`].
pub fn unreachable_note(jobs: u64) -> String {
    format!(
        "Skipped {}, because the server could also remove a job that the preview did not name.",
        plural(jobs, "job")
    )
}

/// Summarizes a cleanup, including the error that stopped it.
pub fn clean_summary(state: JobState, cleaned: &Cleaned) -> String {
    let removed = plural(cleaned.removed, &format!("{} job", state.as_str()));
    let text = format!("Removed {removed}.{}", clean_leftovers(cleaned));
    match &cleaned.error {
        Some(error) if error.kind == ErrorKind::Unconfirmed => format!("{text} More may have been removed. {error}"),
        Some(error) => text + &stop_note(error),
        None => text + pause_advice(state, cleaned.removed, cleaned.skipped),
    }
}
