//! Turns the result of [`Queue::health`](onceover_backend::Queue::health) into findings.

use super::judge::{Facts, Judgment, Weight};
use super::naming;
use onceover_backend::{Gap, Progress, QueueHealth, QueueStatus, ScheduleState, StopCause};
use onceover_views::api::view::AlertKind;
use onceover_views::rows::finding::{Code, Finding, NextStep, Span};
use onceover_views::text::queue::stop_cause;
use onceover_views::text::queue_health::{NO_WORKERS, UNRECORDED_RUNS, describe, elapsed, label};
use onceover_views::text::words::{capitalize, code, plural};

/// Adds the finding or the doubt that follows from the queue's status.
pub fn judge(facts: &Facts<'_>, health: QueueHealth, judgment: &mut Judgment) {
    let text = || describe(facts.queue, health.status, facts.now).unwrap_or_default();
    match (health.status, health.gap) {
        (QueueStatus::Paused, _) => judgment.findings.extend(long_pause(facts)),
        (QueueStatus::StoppedSchedule, _) => {}
        _ if health.is_stuck => judgment.findings.extend(stuck(facts, health, text())),
        (QueueStatus::NoWorkers, Some(_)) | (_, Some(Gap::History)) if facts.is_dormant() => {
            let status = if health.status == QueueStatus::NoWorkers { health.status } else { QueueStatus::NotMoving };
            judgment.findings.extend(stuck(facts, QueueHealth { status, ..health }, text()));
        }
        (QueueStatus::NoWorkers, Some(_)) => {
            judgment.doubt(Code::NoWorkers, Weight::Missing, format!("{} {UNRECORDED_RUNS}", text()))
        }
        (QueueStatus::NoWorkers, None) => {
            judgment.doubt(Code::NoWorkers, Weight::None, format!("{} The check will fail if this lasts.", text()))
        }
        (_, Some(_)) => judgment.doubt(Code::Unknown, Weight::Missing, text()),
        (_, None) => {}
    }
    if health.status == QueueStatus::NoWorkers && judgment.findings.is_empty() {
        judgment.missing_workers = stuck(facts, health, text());
    }
}

fn stuck(facts: &Facts<'_>, health: QueueHealth, mut fix: String) -> Option<Finding> {
    let queue = facts.queue;
    let timing = &queue.timing;
    let ready = queue.ready(facts.now);
    let (kind, count, example) = match health.status {
        QueueStatus::Stalling => (Code::Stalling, 1, timing.stalling.as_ref().map(|job| job.job.clone())),
        QueueStatus::Overtaken => (Code::Overtaken, 1, timing.overtaken.as_ref().map(|job| job.job.clone())),
        QueueStatus::LongRunning => (Code::LongRunning, 1, timing.oldest_active.as_ref().map(|(id, _)| id.clone())),
        QueueStatus::PartlyResumed => (Code::PartlyResumed, queue.stranded, None),
        QueueStatus::NoWorkers => (Code::NoWorkers, ready.max(1), None),
        _ => (Code::NotMoving, ready.max(1), None),
    };
    let label = capitalize(label(health.status)?);
    let problem =
        if example.is_some() { format!("{label}.") } else { format!("{label}, with {} to run.", plural(count, "job")) };
    if let Some(other) = facts.served_namesake() {
        let advice = format!(
            "A worker listens under another prefix, on {}. Give the producer and the worker the same `prefix`.",
            code(other)
        );
        fix = fix.replace(NO_WORKERS, &advice);
    }
    let is_locked = timing.oldest_active.as_ref().is_some_and(|(_, is_abandoned)| !is_abandoned);
    let may_progress = kind == Code::LongRunning && timing.progress == Progress::Untimed && is_locked;
    let began_at = match kind {
        Code::LongRunning => timing.active_since,
        _ => health.held_up_since.or(queue.ready_since(facts.now).max(timing.moved_at)),
    };
    let mut finding = Finding {
        is_error: !may_progress,
        may_be_intended: timing.has_never_run || kind == Code::LongRunning,
        count,
        // The diagnosis samples only a few jobs.
        is_minimum: example.is_some(),
        example,
        span: Span { began_at, last_at: facts.touched_at().max(began_at) },
        next: if kind == Code::PartlyResumed { NextStep::Resume } else { NextStep::Jobs(String::new()) },
        ..Finding::error(kind, problem, fix)
    };
    if matches!(kind, Code::LongRunning | Code::PartlyResumed) && health.held_up_since.is_none() {
        finding.kind = AlertKind::StuckQueue;
    }
    Some(finding)
}

fn long_pause(facts: &Facts<'_>) -> Option<Finding> {
    let queue = facts.queue;
    let ready_since = queue.ready_since(facts.now)?.min(facts.found.waiting.began_at.unwrap_or(i64::MAX));
    let since = Some(ready_since).max(queue.timing.moved_at)?;
    let count = queue.ready(facts.now);
    let mut problem = format!(
        "The queue is paused, and has kept {} waiting for up to {}.",
        plural(count, "job"),
        elapsed(since, facts.now)
    );
    if facts.found.drops.last_at > Some(since) {
        problem += " Adds have been deduplicated meanwhile.";
    }
    facts.is_too_long(since).then(|| Finding {
        count,
        span: Span { began_at: Some(since), last_at: facts.touched_at() },
        next: NextStep::Resume,
        ..Finding::warning(Code::LongPause, problem, "If the pause was forgotten, resume the queue.")
    })
}

pub fn stopped_schedules(facts: &Facts<'_>) -> Option<Finding> {
    let mut stopped = Vec::new();
    for (id, state) in &facts.queue.troubled_schedules {
        if let ScheduleState::Stopped(cause) = state {
            stopped.push((id, cause));
        }
    }
    let &(id, cause) = stopped.first()?;
    let count = stopped.len() as u64;
    let problem = format!("{} will not run again{}.", plural(count, "stopped schedule"), naming(count, id));
    let prefix = format!("repeat:{id}:");
    let last_run = facts.found.history.runs.iter().rfind(|run| run.job.starts_with(&prefix));
    Some(Finding {
        count,
        example: Some(id.clone()),
        span: Span { began_at: last_run.map(|run| run.at), last_at: None },
        next: match cause {
            StopCause::Taken(jobs) => NextStep::RemoveScheduled(jobs.first()?.clone()),
            StopCause::Missing => NextStep::Schedules,
            StopCause::Unlisted(job) | StopCause::NotContinued(job) => NextStep::RemoveScheduled(job.clone()),
        },
        ..Finding::error(Code::StoppedSchedule, problem, stop_cause(cause))
    })
}
