//! A job's life in pieces: it waited, ran, failed, paused, ran again.

use crate::api::view::{JobState, LifeSpan};
use crate::query::attention::ended_at;
use crate::text::words::{code, state_view};
use onceover_broker::CoreView;
use onceover_engine::model::job::{Job, TimelineEntry};
use onceover_engine::model::job_state::JobState as State;
use onceover_engine::model::limits::TIMELINE_MAX;

/// Characters of an error that a piece has.
const ERROR_CHARS_MAX: usize = 160;

/// Runs on the core thread.
pub fn life(core: &CoreView<'_>, job: &Job) -> Vec<LifeSpan> {
    let (steps, mut spans) = (job.timeline(), Vec::new());
    for (place, step) in steps.iter().enumerate() {
        let next = steps.get(place + 1);
        let (from, to) = (step.at.0, next.map(|next| next.at.0));
        let span = |state, text: &str| LifeSpan { from, to, state, text: text.to_owned(), worker: None };
        // Only of the first and the last wait is it known when the job was due.
        let due = if place == 0 && next.is_some() { step.at.plus(job.spec.delay) } else { job.run_at };
        match (step.state, step.attempt) {
            _ if place + 1 == TIMELINE_MAX => {
                let to = (!job.is_live()).then(|| ended_at(job).0);
                spans.push(LifeSpan { to, ..span(JobState::Waiting, "Later steps were not recorded") });
            }
            (State::Active, _) => spans.push(attempt(core, job, step, next)),
            (State::Completed | State::Failed, _) if to.is_none_or(|to| to == from) => {}
            (State::Completed | State::Failed, _) => spans.push(span(JobState::Waiting, "Finished, later retried")),
            (State::WaitingChildren, _) if to.is_none() => {
                spans.push(span(JobState::WaitingChildren, "Waiting for other jobs"));
            }
            (State::WaitingChildren, _) => spans.push(span(JobState::WaitingChildren, "Waited for other jobs")),
            (State::Delayed, _) => spans.extend(held_back(span(JobState::Delayed, "Delayed"), due.0, core.now.0)),
            (_, Some(attempt)) if due > step.at => {
                let pause = span(JobState::Delayed, &format!("Backoff before attempt {attempt}"));
                spans.extend(held_back(pause, due.0, core.now.0));
            }
            (State::Waiting | State::Prioritized, _) => spans.push(waited(from, to)),
        }
    }
    spans
}

pub fn waited(from: i64, to: Option<i64>) -> LifeSpan {
    let text = if to.is_some() { "Waited for a worker" } else { "Waiting for a worker" };
    LifeSpan { from, to, state: JobState::Waiting, text: text.to_owned(), worker: None }
}

/// A delay or a pause, and the wait that followed if it was over at `due`.
pub fn held_back(span: LifeSpan, due: i64, now: i64) -> Vec<LifeSpan> {
    let to = span.to;
    match span.from < due && due < to.unwrap_or(now) {
        true => vec![LifeSpan { to: Some(due), ..span }, waited(due, to)],
        false => vec![span],
    }
}

/// What to say of an attempt, by the state that it led to.
pub fn outcome(state: JobState, error: Option<&str>) -> (JobState, String) {
    match (state, error) {
        (JobState::Active, _) => (state, "Running".to_owned()),
        (JobState::Completed, _) => (state, "Completed".to_owned()),
        (_, Some(error)) => (JobState::Failed, format!("Failed: {}", first_line(error))),
        (JobState::Failed, None) => (state, "Failed".to_owned()),
        (_, None) => (JobState::Active, "Ran and returned to the queue".to_owned()),
    }
}

/// The beginning of an error, for a sentence.
pub fn first_line(error: &str) -> String {
    code(&error.lines().next().unwrap_or_default().chars().take(ERROR_CHARS_MAX).collect::<String>())
}

fn attempt(core: &CoreView<'_>, job: &Job, step: &TimelineEntry, next: Option<&TimelineEntry>) -> LifeSpan {
    // A stall or a lost lock has no step of its own.
    let mut failures = job.rare().into_iter().flat_map(|rare| &rare.failed_attempts);
    let lost =
        failures.find(|one| one.started_at == Some(step.at) && next.is_some_and(|next| next.at == one.failed_at));
    let error = next.and_then(|next| next.error.as_deref()).or_else(|| lost?.error.as_deref());
    let (state, text) = outcome(state_view(Some(next.unwrap_or(step).state)), error);
    let worker = step.worker.as_deref().map(|owner| {
        core.engine.workers().find(|worker| worker.worker_id == owner).map_or(owner, |worker| &worker.name).to_owned()
    });
    LifeSpan { from: step.at.0, to: next.map(|next| next.at.0), state, text, worker }
}
