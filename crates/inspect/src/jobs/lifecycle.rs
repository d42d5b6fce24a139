//! Splits a job's lifecycle into spans: delays, waits, runs and backoffs.

use onceover_backend::record::{Run, RunOutcome};
use onceover_broker::CoreView;
use onceover_broker::observe::job_record::Worker;
use onceover_engine::model::job::{FailureReason, Job, TimelineEntry};
use onceover_engine::model::job_state::JobState as State;
use onceover_engine::model::limits::TIMELINE_MAX;
use onceover_explain::api::view::{JobState, LifeSpan};
use onceover_explain::query::job_errors::finish_time;
use onceover_explain::rows::lifecycle::{Present, run_spans, span, split_at_due, unrecorded_span, wait_span};
use onceover_explain::text::words::backend_state;

/// Uses the runs in the add log, or else the job's own timeline, which is shorter and has no stack traces.
pub fn life_spans(core: &CoreView<'_>, job: &Job) -> Vec<LifeSpan> {
    let steps = job.timeline();
    let record = core
        .add_log
        .creator(job.generation)
        .and_then(|entry| entry.record.as_ref())
        .filter(|record| !record.runs.is_empty());
    let omitted_runs = record.map_or(0, |record| record.omitted_runs);
    let runs: Vec<Run> = match record {
        Some(record) => record.runs.iter().map(|run| run.labeled(|worker| label(core, worker))).collect(),
        None => (0..steps.len()).filter_map(|index| timeline_run(core, job, &steps[index..])).collect(),
    };
    let first_step = steps.iter().find(|step| step.state == State::Active).map(|step| step.at.0);
    let mut spans = match runs.first() {
        Some(run) if first_step != Some(run.started_at) => {
            vec![unrecorded_span(job.created_at.0, Some(run.started_at))]
        }
        _ => first_waits(core, job, &steps),
    };
    let state = backend_state(Some(job.state_name(core.now)));
    let runs_at = job.is_live().then_some(job.run_at.0);
    let is_cut = record.is_none() && steps.len() == TIMELINE_MAX;
    let present = Present {
        state: if is_cut { onceover_backend::JobState::Gone } else { state },
        runs_at,
        removed_at: None,
        now: core.now.0,
    };
    spans.extend(run_spans(&runs, omitted_runs, &present));
    if let Some(last) = steps.last().filter(|_| is_cut) {
        spans.push(span(
            last.at.0,
            (!job.is_live()).then(|| finish_time(job).0),
            JobState::Waiting,
            "Later steps were not recorded",
        ));
    }
    spans
}

/// Returns the spans before the first run.
fn first_waits(core: &CoreView<'_>, job: &Job, steps: &[TimelineEntry]) -> Vec<LifeSpan> {
    let mut spans = Vec::new();
    for (index, step) in steps.iter().enumerate() {
        let from = step.at.0;
        let to = steps.get(index + 1).map(|next| next.at.0);
        // The due time is known only for the first and the last wait.
        let due = if index == 0 && to.is_some() { step.at.plus(job.spec.delay) } else { job.run_at };
        match step.state {
            State::Active => break,
            State::Completed | State::Failed if to.is_none_or(|to| to == from) => {}
            State::Completed | State::Failed => {
                spans.push(span(from, to, JobState::Waiting, "Finished, later retried"))
            }
            State::WaitingChildren if to.is_none() => {
                spans.push(span(from, to, JobState::WaitingChildren, "Waiting for other jobs"))
            }
            State::WaitingChildren => spans.push(span(from, to, JobState::WaitingChildren, "Waited for other jobs")),
            State::Delayed => {
                spans.extend(split_at_due(span(from, to, JobState::Delayed, "Delayed"), due.0, core.now.0))
            }
            State::Waiting | State::Prioritized => spans.push(wait_span(from, to)),
        }
    }
    spans
}

/// Returns the run that the first step starts, if it does.
fn timeline_run(core: &CoreView<'_>, job: &Job, steps: &[TimelineEntry]) -> Option<Run> {
    let start = steps.first().filter(|step| step.state == State::Active)?;
    let worker = start.worker.clone().map(|name| label(core, &Worker { name: Some(name), client: None }));
    let run = Run::started(start.at.0, worker);
    // An expired lock has no timeline entry.
    let mut failures = job.rare().into_iter().flat_map(|rare| &rare.failed_attempts);
    if let Some(stall) =
        failures.find(|failure| failure.started_at == Some(start.at) && failure.reason == FailureReason::Stalled)
    {
        return Some(Run { ended_at: Some(stall.failed_at.0), outcome: RunOutcome::Stalled, ..run });
    }
    let Some(end) = steps.get(1).filter(|next| next.state != State::Active) else { return Some(run) };
    let outcome = match end.state {
        _ if end.is_redelivery() => RunOutcome::Redelivered,
        State::Completed => RunOutcome::Completed,
        State::Failed => RunOutcome::Failed,
        _ => RunOutcome::Requeued,
    };
    // Only an automatic retry has an attempt number.
    let is_final =
        matches!(end.state, State::Completed | State::Failed) && steps.get(2).is_none_or(|next| next.attempt.is_none());
    Some(Run { ended_at: Some(end.at.0), outcome, error: end.error.clone(), is_final, ..run })
}

/// Prefers the name under which the worker has registered.
fn label(core: &CoreView<'_>, worker: &Worker) -> String {
    let registered = core.engine.workers().find(|other| worker.name.as_deref() == Some(&other.worker_id));
    registered.map_or_else(|| worker.label(), |registered| registered.name.clone())
}
