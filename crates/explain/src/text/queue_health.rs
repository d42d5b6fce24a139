//! Words the result of [`Queue::health`], for a queue and for a key's owner.

use crate::api::view::{QueueNoteKind, QueueRow};
use crate::text::queue::{stop_cause, throttle_label, throttle_sentence};
use crate::text::words::{code, duration, plural};
use onceover_backend::{JobState, Key, Queue, QueueStatus, Throttle};
use onceover_engine::time::Millis;

const MINUTE: i64 = 60_000;
pub const PAUSED: &str = "The queue is paused. Resume it to let its jobs run.";
pub const NO_WORKERS: &str = "Onceover found no worker for the queue. Start a worker.";

/// Returns a few words for a list of queues, or `None` if there is nothing to report.
pub fn label(status: QueueStatus) -> Option<&'static str> {
    Some(match status {
        QueueStatus::Ok => return None,
        QueueStatus::Paused => "paused",
        QueueStatus::PartlyResumed => "partly resumed",
        QueueStatus::NoWorkers => "no workers",
        QueueStatus::LongRunning => "long-running job",
        QueueStatus::NotMoving => "not moving",
        QueueStatus::StoppedSchedule => "stopped schedule",
        QueueStatus::Throttled(throttle) => throttle_label(throttle),
        QueueStatus::Unknown => "unknown",
    })
}

/// Formats the time since a timestamp in whole seconds, or after a minute in whole minutes.
pub fn elapsed(since: i64, now: i64) -> String {
    let ms = now.saturating_sub(since);
    duration(Millis(ms - ms % if ms < MINUTE { 1_000 } else { MINUTE }))
}

/// Gives the cause of a status and its fix.
pub fn explain(queue: &Queue, status: QueueStatus, now: i64) -> Option<String> {
    Some(match status {
        QueueStatus::Ok => return None,
        QueueStatus::Paused => PAUSED.to_owned(),
        QueueStatus::PartlyResumed => format!(
            "The last resume left {} where no worker looks. Resume the queue again.",
            plural(queue.stranded, "job")
        ),
        QueueStatus::NoWorkers => NO_WORKERS.to_owned(),
        QueueStatus::LongRunning => {
            let advice =
                if queue.workers == Some(0) { NO_WORKERS } else { "If its handler hangs, restart the worker." };
            format!("A job in the queue has been active for {}. {advice}", elapsed(queue.timing.active_since?, now))
        }
        QueueStatus::NotMoving => match queue.workers {
            Some(0) => NO_WORKERS.to_owned(),
            Some(workers) => format!(
                "{} {} connected, but not taking jobs. Check whether the workers are paused, busy or hanging.",
                plural(workers, "worker"),
                if workers == 1 { "is" } else { "are" }
            ),
            None => "No worker is taking jobs. Check that one is running.".to_owned(),
        },
        QueueStatus::StoppedSchedule => stopped_schedules(queue)?,
        QueueStatus::Throttled(_) => throttle_sentence(queue, now)?,
        QueueStatus::Unknown => {
            "Cannot tell whether the queue is moving, because some of its jobs or schedules could not be read."
                .to_owned()
        }
    })
}

/// Like [`explain`], with how long the work has stood still and with the stopped schedules.
pub fn describe(queue: &Queue, status: QueueStatus, now: i64) -> Option<String> {
    let is_held_up = matches!(status, QueueStatus::NoWorkers | QueueStatus::NotMoving | QueueStatus::LongRunning);
    let wait =
        queue.ready_since(now).filter(|_| is_held_up).map(|since| match queue.overdue_since(now) == Some(since) {
            true => format!("A delayed job is {} overdue.", elapsed(since, now)),
            false => format!("A job has been waiting for {}.", elapsed(since, now)),
        });
    let schedules = stopped_schedules(queue).filter(|_| status != QueueStatus::StoppedSchedule);
    [wait, explain(queue, status, now), schedules].into_iter().flatten().reduce(|text, next| format!("{text} {next}"))
}

fn stopped_schedules(queue: &Queue) -> Option<String> {
    let (id, cause) = queue.stopped_schedules.first()?;
    Some(match queue.stopped_schedules.len() as u64 {
        1 => format!("Schedule {} has stopped. {}", code(id), stop_cause(cause)),
        count => format!("{} have stopped, including {}. {}", plural(count, "schedule"), code(id), stop_cause(cause)),
    })
}

/// Returns a row of the queue list that has only its status.
pub fn status_row(queue: &Queue, now: i64) -> QueueRow {
    // The row marks each unknown field instead.
    let status = Some(queue.health(now, None).status).filter(|status| *status != QueueStatus::Unknown);
    let note_kind = status.and_then(|status| match status {
        QueueStatus::NoWorkers => Some(QueueNoteKind::NoWorkers),
        QueueStatus::PartlyResumed
        | QueueStatus::LongRunning
        | QueueStatus::NotMoving
        | QueueStatus::StoppedSchedule => Some(QueueNoteKind::Stuck),
        QueueStatus::Throttled(Throttle::Rate(window)) if window.is_exhausted => Some(QueueNoteKind::RateLimited),
        QueueStatus::Throttled(Throttle::Rate(_)) => Some(QueueNoteKind::MaybeRateLimited),
        QueueStatus::Ok
        | QueueStatus::Paused
        | QueueStatus::Unknown
        | QueueStatus::Throttled(Throttle::Concurrency(_)) => None,
    });
    QueueRow {
        note: status.and_then(label).map(str::to_owned),
        note_kind,
        throttle: status.and_then(|status| describe(queue, status, now)),
        oldest_waiting_at: queue.ready_since(now),
        ..QueueRow::default()
    }
}

/// Returns whether only its queue can keep a key's owner from running.
pub fn is_owner_ready(key: &Key) -> bool {
    key.owner.as_ref().is_some_and(|owner| match owner.state {
        JobState::Waiting | JobState::Prioritized => true,
        JobState::Delayed => owner.runs_at.is_some_and(|at| at < key.read_at),
        _ => owner.abandoned,
    })
}

/// Returns the status of `queue` if the key's owner is waiting for it.
pub fn owner_obstacle(key: &Key, queue: &Queue) -> Option<QueueStatus> {
    let owner = key.owner.as_ref().filter(|_| key.queue == queue.name && is_owner_ready(key))?;
    Some(match queue.health(key.read_at, None).status {
        // Only the owner's lock shows that the queue's active job is not running.
        status if owner.abandoned && queue.workers == Some(0) && status != QueueStatus::Paused => {
            QueueStatus::NoWorkers
        }
        status => status,
    })
}

/// Says how long an unfinished owner has been overdue, waiting or running, once that is at least a minute.
pub fn owner_age(key: &Key) -> Option<String> {
    let (owner, now) = (key.owner.as_ref()?, key.read_at);
    let age = |since: Option<i64>| {
        since.filter(|since| now.saturating_sub(*since) >= MINUTE).map(|since| elapsed(since, now))
    };
    Some(match owner.state {
        JobState::Active if owner.abandoned => format!("The job started {} ago.", age(owner.started_at)?),
        JobState::Active => format!("The job has been running for {}.", age(owner.started_at)?),
        JobState::Delayed => format!("The job was due {} ago and has not started.", age(owner.runs_at)?),
        state if state.is_unfinished() => {
            format!("The job was added {} ago and is still waiting.", age(owner.added_at)?)
        }
        _ => return None,
    })
}
