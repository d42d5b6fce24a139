//! Describes what a broker has recorded about jobs, and what a crash has lost.

use crate::api::view::AddEnd;

use crate::text::words::{backend_state_view, plural, visible};
use jiff::tz::TimeZone;
use onceover_backend::JobState;
use onceover_backend::record::{Flush, JobEnd, LogGap, PayloadEdit, Run, RunOutcome};

const ERROR_CHARS_MAX: usize = 160;

/// Returns the first line of an error, truncated and formatted as inline code.
pub fn first_line(error: &str) -> String {
    crate::text::words::code(
        &error.lines().next().unwrap_or_default().chars().take(ERROR_CHARS_MAX).collect::<String>(),
    )
}

/// The gaps whose times a note gives.
const GAPS_NAMED_MAX: usize = 3;

/// Returns `None` if there are no gaps.
pub fn gaps_note(gaps: &[LogGap]) -> Option<String> {
    gaps.first()?;
    let earlier = gaps.len().saturating_sub(GAPS_NAMED_MAX);
    let mut periods: Vec<String> =
        gaps[earlier..].iter().map(|gap| format!("from {} to {}", local_time(gap.from), local_time(gap.to))).collect();
    if earlier > 0 {
        periods.push(format!("from {}", plural(earlier as u64, "earlier period")));
    }
    Some(format!(
        "Some adds and runs {} may be missing from the add log: the broker stopped before it had logged them. Jobs are stored separately.",
        periods.join(" and ")
    ))
}

/// Describes the newest flush, and sums up the others. Returns `None` if there are none.
pub fn flushes_note(flushes: &[Flush]) -> Option<String> {
    let (last, earlier) = flushes.split_last()?;
    let target = last.database.map_or_else(|| "all Redis databases".to_owned(), |db| format!("Redis database {db}"));
    let mut note = format!(
        "Client {} flushed {target} at {}, which deleted {} and {}.",
        visible(&last.client),
        local_time(last.at),
        plural(last.jobs, "job"),
        plural(last.adds, "logged add")
    );
    if !earlier.is_empty() {
        let jobs = plural(earlier.iter().map(|flush| flush.jobs).sum(), "job");
        note += &match earlier.len() {
            1 => format!(" The flush before it deleted {jobs}."),
            count => format!(" The {count} flushes before it deleted {jobs}."),
        };
    }
    Some(note)
}

pub fn edit_text(edit: &PayloadEdit) -> String {
    let editor = match &edit.client {
        _ if edit.is_by_worker => " by the job's worker".to_owned(),
        Some(client) => format!(" by {}", crate::text::words::code(client)),
        None => String::new(),
    };
    let late = if edit.is_late { " after the last run had started. No run received the change" } else { "" };
    format!("Payload edited{editor}{late}")
}

fn local_time(at: i64) -> String {
    let time = jiff::Timestamp::from_millisecond(at).unwrap_or_default();
    time.to_zoned_datetime(TimeZone::system()).strftime("%Y-%m-%d %H:%M:%S %Z").to_string()
}

pub fn end_view(end: &JobEnd) -> AddEnd {
    let runs = if end.runs > 1 { format!(" after {}", plural(end.runs, "run")) } else { String::new() };
    let removal = if end.is_removed { ", then removed" } else { "" };
    let label = match end.state {
        JobState::Completed => format!("Completed{runs}{removal}"),
        JobState::Failed => format!("Failed{runs}{removal}"),
        _ => "Removed".to_owned(),
    };
    let error = end.error.as_ref().and_then(|error| error.lines().next()).map(visible);
    AddEnd { state: backend_state_view(end.state), label, error, is_removed: end.is_removed }
}

pub fn end_sentence(end: &JobEnd) -> String {
    let runs = if end.runs > 1 { format!(" after {}", plural(end.runs, "run")) } else { String::new() };
    let removal = if end.is_removed { ", and was removed" } else { "" };
    match (end.state, &end.error) {
        (JobState::Completed, _) => format!("The job completed{runs}{removal}."),
        (JobState::Failed, Some(error)) => format!("The job failed{runs} with {}{removal}.", first_line(error)),
        (JobState::Failed, None) => format!("The job failed{runs}{removal}."),
        _ if end.is_lost => {
            "The job no longer exists. The broker stopped before it had saved how the job ended.".to_owned()
        }
        _ => "The job no longer exists.".to_owned(),
    }
}

/// Says how a run ended.
pub fn run_text(run: &Run) -> String {
    let text = match run.outcome {
        RunOutcome::Failed => {
            return run
                .error
                .as_deref()
                .filter(|error| !error.is_empty())
                .map_or_else(|| "Failed".to_owned(), |error| format!("Failed: {}", first_line(error)));
        }
        RunOutcome::Running if run.disconnected_at.is_some() => "Ran until the worker's connection closed",
        RunOutcome::Running => "Running",
        RunOutcome::Completed => "Completed",
        RunOutcome::Stalled if run.disconnected_at.is_none() => "Stalled: the worker lost the job",
        RunOutcome::Stalled | RunOutcome::Disconnected => "Interrupted: the worker's connection closed",
        RunOutcome::Requeued => "Ran and returned to the queue",
        RunOutcome::Redelivered => "Acknowledged, but redelivered by an injected fault",
        RunOutcome::Unknown => "Ran, with no recorded outcome",
    };
    text.to_owned()
}
