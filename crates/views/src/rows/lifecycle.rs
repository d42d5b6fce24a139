//! The spans of a job's lifecycle chart.

use crate::api::view::{JobState, LifeSpan};
use crate::text::record::{edit_text, run_text};
use onceover_backend::JobState as BackendState;
use onceover_backend::record::{PayloadEdit, Run, RunOutcome};

pub fn wait_span(from: i64, to: Option<i64>) -> LifeSpan {
    let text = if to.is_some() { "Waited for a worker" } else { "Waiting to start" };
    span(from, to, JobState::Waiting, text)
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

/// What is known about a job besides its runs.
pub struct Present {
    pub state: BackendState,
    /// When a delayed job becomes ready.
    pub runs_at: Option<i64>,
    pub removed_at: Option<i64>,
    pub now: i64,
}

/// Returns the spans from the start of the first run: each run, and the wait that followed it.
pub fn run_spans(runs: &[Run], omitted_runs: u64, present: &Present) -> Vec<LifeSpan> {
    let mut spans = Vec::new();
    let mut failures = omitted_runs;
    for (index, run) in runs.iter().enumerate() {
        let next_start = runs.get(index + 1).map(|next| next.started_at);
        let is_active = next_start.is_none() && present.state == BackendState::Active;
        let mut run = run.clone();
        if run.outcome == RunOutcome::Running && !is_active {
            run.outcome = RunOutcome::Unknown;
        }
        let end = if run.outcome == RunOutcome::Running {
            None
        } else {
            run.ended_at.or(next_start).or(Some(run.started_at))
        };
        spans.extend(spans_of_run(&run, end));
        failures = if run.is_final {
            0
        } else {
            failures + u64::from(matches!(run.outcome, RunOutcome::Failed | RunOutcome::Stalled))
        };
        let has_waited = next_start.is_some()
            || (present.state.is_unfinished() && !is_active)
            || (present.removed_at.is_some()
                && present.state == BackendState::Gone
                && run.outcome != RunOutcome::Unknown);
        if let Some(from) = run.ended_at.filter(|_| has_waited) {
            spans.extend(wait_after(&run, from, next_start, failures + 1, present));
        }
    }
    spans
}

/// Returns `None` if there are no edits.
pub fn edit_spans(edits: &[PayloadEdit]) -> Option<Vec<LifeSpan>> {
    let spans = edits.iter().map(|edit| span(edit.at, Some(edit.at), JobState::Waiting, &edit_text(edit)));
    (!edits.is_empty()).then(|| spans.collect())
}

fn spans_of_run(run: &Run, end: Option<i64>) -> Vec<LifeSpan> {
    let state = match run.outcome {
        RunOutcome::Completed => JobState::Completed,
        RunOutcome::Failed | RunOutcome::Stalled | RunOutcome::Disconnected => JobState::Failed,
        RunOutcome::Running | RunOutcome::Requeued | RunOutcome::Redelivered | RunOutcome::Unknown => JobState::Active,
    };
    let ran = LifeSpan {
        worker: run.worker.clone(),
        stack: run.stack.clone(),
        payload: run.payload.as_deref().map(str::to_owned),
        ..span(run.started_at, end, state, &run_text(run))
    };
    match run.disconnected_at.filter(|at| end.is_none_or(|end| *at < end)) {
        Some(at) => vec![
            LifeSpan { to: Some(at), ..ran },
            span(at, end, JobState::Delayed, "Still locked by the disconnected worker"),
        ],
        None => vec![ran],
    }
}

fn wait_after(run: &Run, from: i64, next_start: Option<i64>, attempt: u64, present: &Present) -> Vec<LifeSpan> {
    let to = next_start.or(present.removed_at);
    let due = if next_start.is_none() { present.runs_at.or(run.next_due_at) } else { run.next_due_at };
    let plain = |state, text| vec![span(from, to, state, text)];
    match (run.outcome, due.filter(|due| *due > from)) {
        _ if run.is_final => plain(JobState::Waiting, "Finished, later retried"),
        _ if to.is_none() && present.state == BackendState::WaitingChildren => {
            plain(JobState::WaitingChildren, "Waiting for other jobs")
        }
        (RunOutcome::Requeued, Some(due)) => {
            split_at_due(span(from, to, JobState::Delayed, "Delayed"), due, present.now)
        }
        (RunOutcome::Requeued, None) if to.is_some() => plain(JobState::Waiting, "Waited to run again"),
        (RunOutcome::Failed | RunOutcome::Stalled, Some(due)) => split_at_due(
            span(from, to, JobState::Delayed, &format!("Backoff before attempt {attempt}")),
            due,
            present.now,
        ),
        _ => vec![wait_span(from, to)],
    }
}

/// Stands for the time before the oldest run that is known.
pub fn unrecorded_span(from: i64, to: Option<i64>) -> LifeSpan {
    span(from, to, JobState::Gone, "Earlier waits, attempts and backoffs (their times were not recorded)")
}

pub fn span(from: i64, to: Option<i64>, state: JobState, text: &str) -> LifeSpan {
    LifeSpan { from, to, state, text: text.to_owned(), worker: None, stack: None, payload: None }
}
