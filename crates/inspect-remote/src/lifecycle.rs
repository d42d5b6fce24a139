//! The lifecycle chart of a job that a backend or the add log has reported.

use onceover_backend::record::{Run, RunOutcome};
use onceover_backend::{Content, JobDetail as BackendJob, JobState};
use onceover_explain::api::view::{JobState as ViewState, LifeSpan};
use onceover_explain::rows::lifecycle::{Present, run_spans, span, split_at_due, unrecorded_span, wait_span};
use onceover_explain::text::content::text_or_size;
use serde_json::Value;

/// Builds the job's lifecycle. Without recorded runs, only the timestamps of the last attempt are known.
pub(crate) fn lifecycle(detail: &BackendJob, options: &Value, now: i64) -> Vec<LifeSpan> {
    let job = &detail.job;
    let Some(from) = job.added_at else { return Vec::new() };
    let runs = if detail.runs.is_empty() { Vec::from_iter(last_run(detail)) } else { detail.runs.clone() };
    let to = runs.first().map(|run| run.started_at).or(job.finished_at).or(job.removed_at);
    let delay = options["delay"].as_i64().unwrap_or_default();
    let mut spans = if detail.omitted_runs > 0 || (detail.runs.is_empty() && has_earlier_attempts(detail)) {
        vec![unrecorded_span(from, to)]
    } else if !detail.children.is_empty() {
        vec![span(from, to, ViewState::WaitingChildren, "Waiting for children")]
    } else if ["de", "deduplication"].iter().any(|name| options[name]["reschedule"] == true) {
        // A duplicate may have moved the due time.
        vec![span(from, to, ViewState::Delayed, "Delayed, with `reschedule`")]
    } else if delay > 0 || (runs.is_empty() && job.state == JobState::Delayed) {
        split_at_due(span(from, to, ViewState::Delayed, "Delayed"), from.saturating_add(delay), now)
    } else {
        vec![wait_span(from, to)]
    };
    spans.extend(run_spans(
        &runs,
        detail.omitted_runs,
        &Present { state: job.state, runs_at: job.runs_at, removed_at: job.removed_at, now },
    ));
    spans
}

fn last_run(detail: &BackendJob) -> Option<Run> {
    let job = &detail.job;
    let outcome = match job.state {
        JobState::Active => RunOutcome::Running,
        JobState::Completed => RunOutcome::Completed,
        JobState::Failed => RunOutcome::Failed,
        _ => return None,
    };
    let error = job.error.as_ref().map(|error| text_or_size(error).into_owned());
    Some(Run { ended_at: job.finished_at, outcome, error, ..Run::started(job.started_at?, detail.worker.clone()) })
}

fn has_earlier_attempts(detail: &BackendJob) -> bool {
    let job = &detail.job;
    let errors = if detail.errors.iter().all(Content::is_loaded) {
        detail.errors.len() as u64
    } else {
        job.attempts.map_or(0, |attempts| attempts.saturating_sub(u64::from(job.state == JobState::Completed)))
    };
    errors > u64::from(job.state == JobState::Failed) || detail.stalls > Some(0)
}
