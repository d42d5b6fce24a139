//! Pauses, resumes and cleans queues.

use crate::actions::{ActionError, queue_name};
use crate::text::key::millis;
use crate::text::words::{exact_duration, plural};
use onceover_activity::Change;
use onceover_backend::{Backend, Cleaned, Cleanup, Error, ErrorKind, Instant, JobState, JobsQuery, Queue};
use std::time::Duration;

/// The largest number of jobs that a preview reads to count those that are old enough.
const COUNTED_JOBS_MAX: u64 = 10_000;
const COUNT_TIME_MAX: Duration = Duration::from_secs(5);
/// Up to this many failed jobs are listed even if the server can count them.
const LISTED_FAILED_MAX: u64 = 2_000;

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

/// Pauses or resumes a queue.
///
/// # Errors
/// The change failed, or may have been applied.
pub async fn set_paused(backend: &dyn Backend, queue: &Queue, is_paused: bool) -> Result<(), ActionError> {
    Ok(backend.set_paused(&queue.name, is_paused).await?)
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
    let cleanup = Cleanup { state, until, limit: limit.unwrap_or(u64::MAX) };
    backend.capabilities().require(cleanup.capability())?;
    Ok(cleanup)
}

/// Returns the largest number of jobs that a cleanup can remove, or `None` if that is unknown. With `reads_jobs`, jobs that are too
/// young are left out if they can be counted.
///
/// # Errors
/// The jobs cannot be read.
pub async fn count(
    backend: &dyn Backend,
    queue: &Queue,
    cleanup: Cleanup,
    reads_jobs: bool,
) -> Result<Option<u64>, Error> {
    let mut total = queue.counts.get(&cleanup.state).copied();
    if reads_jobs && let (matching, true) = count_matching(backend, queue, cleanup).await? {
        total = Some(matching);
    }
    Ok(total.map(|total| total.min(cleanup.limit)))
}

/// Counts the jobs that a cleanup would remove, and returns whether the count is complete. If not, it is a lower bound.
///
/// # Errors
/// The jobs cannot be read.
pub async fn count_matching(backend: &dyn Backend, queue: &Queue, cleanup: Cleanup) -> Result<(u64, bool), Error> {
    let total = queue.counts.get(&cleanup.state).copied();
    // A flow can need a failed job, which only the list shows.
    let needs_list = cleanup.state == JobState::Failed && total.is_some_and(|total| total <= LISTED_FAILED_MAX);
    if let Some(old) = backend.count_old_jobs(&queue.name, cleanup).await?.filter(|old| *old == 0 || !needs_list) {
        return Ok((old, true));
    }
    let (queue, states) = (Some(queue.name.to_string()), vec![cleanup.state]);
    let mut pages = backend.jobs(JobsQuery { queue, states, skip_data: true, ..JobsQuery::default() });
    let (started, mut listed, mut matching) = (Instant::now(), 0, 0);
    while let Some(page) = pages.next().await? {
        listed += page.rows.len() as u64;
        matching += backend.count_cleanable(&page.rows, cleanup).await?;
        if listed > COUNTED_JOBS_MAX || started.elapsed() > COUNT_TIME_MAX {
            return Ok((matching, Some(listed) == total));
        }
    }
    Ok((matching, pages.omissions().is_empty()))
}

/// Describes a cleanup for the activity log.
pub fn clean_change(queue: &str, state: &str, age_ms: u64) -> Change {
    Change::clean(queue, state, (age_ms > 0).then(|| exact_duration(millis(age_ms))))
}

/// Describes what a cleanup would do. `count` is the result of [`count`].
pub fn clean_preview(state: JobState, age_ms: u64, count: Option<u64>) -> String {
    let noun = format!("{} job", state.as_str());
    let jobs = count.map_or_else(|| format!("All {noun}s"), |count| format!("Up to {}", plural(count, &noun)));
    let age = exact_duration(millis(age_ms));
    let selected = match (age_ms, state.is_unfinished()) {
        (0, _) => jobs,
        (_, true) => format!("{jobs} added more than {age} ago"),
        (_, false) => format!("{jobs} that finished more than {age} ago"),
    };
    format!("{selected} will be removed permanently.")
}

/// Summarizes a cleanup, including the error that stopped it.
pub fn clean_summary(state: JobState, cleaned: &Cleaned) -> String {
    let mut text = format!("Removed {}.", plural(cleaned.removed, &format!("{} job", state.as_str())));
    if cleaned.kept > 0 {
        text += &format!(" Kept {} that a flow, a schedule or a group still needs.", plural(cleaned.kept, "job"));
    }
    match &cleaned.error {
        Some(error) if error.kind == ErrorKind::Unconfirmed => format!("{text} More may have been removed. {error}"),
        Some(error) => format!("{text} Stopped after an error: {error}"),
        None => text,
    }
}
