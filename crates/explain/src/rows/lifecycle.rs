//! The spans of a job's lifecycle chart.

use crate::api::view::{JobState, LifeSpan};
use crate::text::words::code;

const ERROR_CHARS_MAX: usize = 160;

pub fn wait_span(from: i64, to: Option<i64>) -> LifeSpan {
    let text = if to.is_some() { "Waited for a worker" } else { "Waiting to start" };
    LifeSpan { from, to, state: JobState::Waiting, text: text.to_owned(), worker: None }
}

/// Splits a delay or backoff at `due` into the delay and the wait that followed. Returns the span unchanged if `due` is
/// outside it.
pub fn split_at_due(span: LifeSpan, due: i64, now: i64) -> Vec<LifeSpan> {
    let to = span.to;
    match span.from < due && due < to.unwrap_or(now) {
        true => vec![LifeSpan { to: Some(due), ..span }, wait_span(due, to)],
        false => vec![span],
    }
}

/// Returns the display state and label of an attempt, given the state that the job entered next.
pub fn attempt_outcome(state: JobState, error: Option<&str>) -> (JobState, String) {
    match (state, error) {
        (JobState::Active, _) => (state, "Running".to_owned()),
        (JobState::Completed, _) => (state, "Completed".to_owned()),
        (_, Some(error)) => (JobState::Failed, format!("Failed: {}", first_line(error))),
        (JobState::Failed, None) => (state, "Failed".to_owned()),
        (_, None) => (JobState::Active, "Ran and returned to the queue".to_owned()),
    }
}

/// Returns the first line of an error, truncated and formatted as inline code.
pub fn first_line(error: &str) -> String {
    code(&error.lines().next().unwrap_or_default().chars().take(ERROR_CHARS_MAX).collect::<String>())
}
