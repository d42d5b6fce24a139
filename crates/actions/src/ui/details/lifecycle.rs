//! Splits a job's life into delays, waits, runs and backoffs.

use crate::ui::details::job_values::parsed;
use onceover_backend::record::{Run, RunOutcome};
use onceover_backend::{Content, JobDetail as BackendJob, JobState};
use onceover_views::api::view::{JobState as ViewState, LifeSpan};
use onceover_views::rows::lifecycle::{Present, run_spans, span, split_at_due, unrecorded_span, wait_span};
use onceover_views::text::content::text_or_size;

/// What kept a new job from starting, besides a lack of workers.
#[derive(Clone, Copy)]
pub enum FirstWait {
    Nothing,
    Delay {
        ms: i64,
    },
    /// A duplicate may have moved the due time.
    Rescheduled,
    Children {
        until: Option<i64>,
    },
}

impl FirstWait {
    pub fn from_options(detail: &BackendJob) -> FirstWait {
        let options = parsed(&detail.options);
        let ms = options["delay"].as_i64().unwrap_or(0);
        // A saved copy does not list its children.
        let is_parent = detail.job.state == JobState::WaitingChildren || !detail.children.is_empty();
        if is_parent || !detail.job.links.depends_on.is_empty() {
            FirstWait::Children { until: None }
        } else if ["de", "deduplication"].iter().any(|name| options[name]["reschedule"] == true) {
            FirstWait::Rescheduled
        } else if ms > 0 || (detail.runs.is_empty() && detail.job.state == JobState::Delayed) {
            FirstWait::Delay { ms }
        } else {
            FirstWait::Nothing
        }
    }
}

/// Builds the job's lifecycle. Without recorded runs, only the timestamps of the last attempt are known.
pub(super) fn lifecycle(detail: &BackendJob, first_wait: FirstWait, now: i64) -> Vec<LifeSpan> {
    let job = &detail.job;
    let Some(from) = job.added_at else { return Vec::new() };
    let runs = if detail.runs.is_empty() { Vec::from_iter(last_run(detail)) } else { detail.runs.clone() };
    let waited_until = runs.first().map(|run| run.started_at).or(job.finished_at);
    // A failed job is no longer waiting, even if the server does not say when it failed.
    if waited_until.is_none() && job.state == JobState::Failed {
        return Vec::new();
    }
    let to = waited_until.or(job.removed_at);
    let lacks_runs = detail.omitted_runs > 0 || (detail.runs.is_empty() && has_earlier_attempts(detail));
    let mut spans = match first_wait {
        _ if lacks_runs => vec![unrecorded_span(from, to)],
        FirstWait::Nothing => vec![wait_span(from, to)],
        FirstWait::Delay { ms } => {
            split_at_due(span(from, to, ViewState::Delayed, "Delayed"), from.saturating_add(ms), now)
        }
        FirstWait::Rescheduled => vec![span(from, to, ViewState::Delayed, "Delayed, with `reschedule`")],
        FirstWait::Children { until } => {
            let text = if until.or(to).is_some() { "Waited for children" } else { "Waiting for children" };
            split_at_due(span(from, to, ViewState::WaitingChildren, text), until.unwrap_or(from), now)
        }
    };
    spans.extend(run_spans(
        &runs,
        detail.omitted_runs,
        &Present { state: job.state, runs_at: job.runs_at, removed_at: job.removed_at, now },
    ));
    if job.is_abandoned
        && let Some(last) = spans.last_mut().filter(|span| span.to.is_none())
    {
        let text = if last.state == ViewState::Active { "Started, then lost its lock" } else { "Without a worker" };
        text.clone_into(&mut last.text);
    }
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
    let errors = if job.counts_only_failures {
        // bunqueue's protocol has only the last stack trace.
        job.attempts.unwrap_or(0)
    } else if detail.errors.iter().all(Content::is_loaded) {
        detail.errors.len() as u64
    } else {
        job.attempts.map_or(0, |attempts| attempts.saturating_sub(u64::from(job.state == JobState::Completed)))
    };
    errors > u64::from(job.state == JobState::Failed) || detail.stalls > Some(0)
}
