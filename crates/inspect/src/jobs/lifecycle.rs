//! Splits a job's lifecycle into spans: delays, waits, attempts and backoffs.

use onceover_broker::CoreView;
use onceover_engine::model::job::{Job, TimelineEntry};
use onceover_engine::model::job_state::JobState as State;
use onceover_engine::model::limits::TIMELINE_MAX;
use onceover_explain::api::view::{JobState, LifeSpan};
use onceover_explain::query::job_errors::finish_time;
use onceover_explain::rows::lifecycle::{attempt_outcome, split_at_due, wait_span};
use onceover_explain::text::words::state_view;

pub fn life_spans(core: &CoreView<'_>, job: &Job) -> Vec<LifeSpan> {
    let (steps, mut spans) = (job.timeline(), Vec::new());
    for (index, step) in steps.iter().enumerate() {
        let next = steps.get(index + 1);
        let (from, to) = (step.at.0, next.map(|next| next.at.0));
        let span = |state, text: &str| LifeSpan { from, to, state, text: text.to_owned(), worker: None };
        // The due time is known only for the first and the last wait.
        let due = if index == 0 && next.is_some() { step.at.plus(job.spec.delay) } else { job.run_at };
        match (step.state, step.attempt) {
            _ if index + 1 == TIMELINE_MAX => {
                let to = (!job.is_live()).then(|| finish_time(job).0);
                spans.push(LifeSpan { to, ..span(JobState::Waiting, "Later steps were not recorded") });
            }
            (State::Active, _) => spans.push(attempt_span(core, job, step, next)),
            (State::Completed | State::Failed, _) if to.is_none_or(|to| to == from) => {}
            (State::Completed | State::Failed, _) => spans.push(span(JobState::Waiting, "Finished, later retried")),
            (State::WaitingChildren, _) if to.is_none() => {
                spans.push(span(JobState::WaitingChildren, "Waiting for other jobs"));
            }
            (State::WaitingChildren, _) => spans.push(span(JobState::WaitingChildren, "Waited for other jobs")),
            (State::Delayed, _) => spans.extend(split_at_due(span(JobState::Delayed, "Delayed"), due.0, core.now.0)),
            (_, Some(attempt)) if due > step.at => {
                let backoff = span(JobState::Delayed, &format!("Backoff before attempt {attempt}"));
                spans.extend(split_at_due(backoff, due.0, core.now.0));
            }
            (State::Waiting | State::Prioritized, _) => spans.push(wait_span(from, to)),
        }
    }
    spans
}

fn attempt_span(core: &CoreView<'_>, job: &Job, step: &TimelineEntry, next: Option<&TimelineEntry>) -> LifeSpan {
    // A stall or an expired lock has no timeline entry, so its error comes from the failed attempts.
    let mut failures = job.rare().into_iter().flat_map(|rare| &rare.failed_attempts);
    let interrupted = failures
        .find(|failure| failure.started_at == Some(step.at) && next.is_some_and(|next| next.at == failure.failed_at));
    let error = next.and_then(|next| next.error.as_deref()).or_else(|| interrupted?.error.as_deref());
    let (state, text) = match next {
        Some(next) if next.is_redelivery() => {
            (JobState::Active, "Acknowledged, but redelivered by an injected fault".to_owned())
        }
        _ => attempt_outcome(state_view(Some(next.unwrap_or(step).state)), error),
    };
    let worker = step.worker.as_deref().map(|owner| {
        core.engine.workers().find(|worker| worker.worker_id == owner).map_or(owner, |worker| &worker.name).to_owned()
    });
    LifeSpan { from: step.at.0, to: next.map(|next| next.at.0), state, text, worker }
}
