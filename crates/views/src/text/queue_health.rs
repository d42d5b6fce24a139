//! Words the result of [`Queue::health`], for a queue and for a key's owner.

use crate::api::view::{QueueNoteKind, QueueRow};
use crate::text::queue::{schedule_note, stop_cause, throttle_label, throttle_sentence};
use crate::text::words::{code, count, duration, plural};
use onceover_backend::{
    Gap, JobState, Key, Overtaken, Precedence, Progress, Queue, QueueStatus, ScheduleState, Throttle,
};
use onceover_engine::time::Millis;

const MINUTE: i64 = 60_000;
pub const PAUSED: &str = "The queue is paused. Resume it to let its jobs run.";
pub const NO_WORKERS: &str = "Onceover found no worker for the queue. Start a worker.";

pub const UNRECORDED_RUNS: &str =
    "Cannot tell when a job last ran, because the queue has neither that job's times nor its events.";

const AWAITS_STALL_CHECK: &str =
    "Its lock has expired. Check that a worker runs the stall check, which requeues the job within about a minute.";

/// Returns a few words for a list of queues, or `None` if there is nothing to report.
pub fn label(status: QueueStatus) -> Option<&'static str> {
    Some(match status {
        QueueStatus::Ok => return None,
        QueueStatus::Paused => "paused",
        QueueStatus::PartlyResumed => "partly resumed",
        QueueStatus::NoWorkers => "no workers",
        QueueStatus::Stalling => "stalling job",
        QueueStatus::LongRunning => "long-running job",
        QueueStatus::Overtaken => "overtaken job",
        QueueStatus::NotMoving => "not moving",
        QueueStatus::StoppedSchedule => "stopped schedule",
        QueueStatus::Throttled(throttle) => throttle_label(throttle),
        QueueStatus::Unknown(Gap::Limiter) => "may be rate-limited",
        QueueStatus::Unknown(_) => "unknown",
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
        QueueStatus::NoWorkers if queue.timing.is_abandoned => {
            let advice = if queue.workers.is_some() { NO_WORKERS } else { "Check that a worker is running." };
            format!("The lock of job {} has expired. {advice}", code(&queue.timing.oldest_active.as_ref()?.0))
        }
        QueueStatus::NoWorkers => NO_WORKERS.to_owned(),
        QueueStatus::Stalling => {
            let job = queue.timing.stalling.as_ref()?;
            format!(
                "Job {} has stalled {} times without finishing. Its worker crashes or loses the lock. Fix the handler, or raise the lock duration.",
                code(&job.job),
                count(job.stalls)
            )
        }
        QueueStatus::Overtaken => overtaken(queue, queue.timing.overtaken.as_ref()?, now),
        QueueStatus::LongRunning => {
            let (job, is_abandoned) = queue.timing.oldest_active.as_ref()?;
            let advice = match queue.workers {
                Some(0) => NO_WORKERS,
                _ if *is_abandoned => AWAITS_STALL_CHECK,
                _ => "If its handler hangs, restart the worker.",
            };
            let time = elapsed(queue.timing.active_since?, now);
            let state = match queue.timing.progress {
                Progress::None => format!("has been active for {time}"),
                Progress::Untimed => {
                    format!("has been active for {time}, and the server does not record when it last reported progress")
                }
                Progress::At(_) => format!("has reported no progress for {time}"),
            };
            format!("Job {} {state}. {advice}", code(job))
        }
        // An entry without a job can use up a concurrency limit.
        QueueStatus::NotMoving | QueueStatus::Throttled(_) if is_blocked_by_gone_job(queue) => gone_job(queue)?,
        QueueStatus::NotMoving => match queue.workers {
            Some(0) => NO_WORKERS.to_owned(),
            Some(workers) => format!(
                "{} {} connected, but not taking jobs. Check whether the workers are paused, busy or hanging.",
                plural(workers, "worker"),
                if workers == 1 { "is" } else { "are" }
            ),
            None => "No worker is taking jobs. Check that one is running.".to_owned(),
        },
        QueueStatus::StoppedSchedule | QueueStatus::Unknown(Gap::Schedule) => troubled_schedules(queue)?,
        QueueStatus::Throttled(_) => throttle_sentence(queue, now)?,
        QueueStatus::Unknown(Gap::Unread) => {
            "Cannot tell whether the queue is moving, because some of its jobs or schedules could not be read."
                .to_owned()
        }
        QueueStatus::Unknown(Gap::GoneJobs) => "Cannot tell whether the queue is moving.".to_owned(),
        QueueStatus::Unknown(Gap::History) => format!("{UNRECORDED_RUNS} Check that a worker is taking jobs."),
        QueueStatus::Unknown(Gap::Limiter) => {
            let advice = "Check that a worker is taking jobs. If the limit is intended, pass a longer `--max-wait`.";
            format!("{} {advice}", throttle_sentence(queue, now)?)
        }
        QueueStatus::Unknown(Gap::Workers) => {
            let advice = "Check that a worker is running, and that Onceover may use `CLIENT LIST`.";
            format!("No job is active, and the server does not report its workers. {advice}")
        }
    })
}

fn overtaken(queue: &Queue, job: &Overtaken, now: i64) -> String {
    let later = code(&job.by_job);
    let (cause, fix) = match job.cause {
        Precedence::Lifo => {
            (format!("Later jobs, such as {later}, run first because they have `lifo`."), "remove that option")
        }
        Precedence::Priority(0) => (
            format!(
                "Later jobs, such as {later}, have no priority, and run before this job with priority {}.",
                job.priority
            ),
            "give all jobs the same priority",
        ),
        Precedence::Priority(priority) => (
            format!("Later jobs, such as {later}, run first because they have priority {priority}."),
            "give all jobs the same priority",
        ),
    };
    let capacity = match queue.throttle() {
        Some(Throttle::Concurrency(_)) => "Add workers and raise the limit on the queue's concurrency",
        _ if queue.limits.rate.is_some() => "Add workers and raise the limit on the queue's rate",
        _ if queue.limits.window.is_some() => "Add workers and raise the limit in their `limiter`",
        _ => "Add workers",
    };
    format!("Job {} has been waiting for {}. {cause} {capacity}, or {fix}.", code(&job.job), elapsed(job.ready_at, now))
}

fn is_blocked_by_gone_job(queue: &Queue) -> bool {
    queue.timing.gone.is_some()
        && queue.timing.active_since.is_none()
        && matches!(queue.throttle(), Some(Throttle::Concurrency(1..)))
}

fn gone_job(queue: &Queue) -> Option<String> {
    let id = code(queue.timing.gone.as_ref()?);
    let effect = if is_blocked_by_gone_job(queue) { ", and it counts toward the concurrency limit" } else { "" };
    Some(format!(
        "Job {id} no longer exists, but the queue still lists its ID{effect}. Remove the job to clear the ID, once no worker holds its lock."
    ))
}

/// Says how often a job has stalled, and what that means in its state.
pub fn stalls_sentence(stalls: u64, state: JobState) -> String {
    let times = if stalls == 1 { "once".to_owned() } else { format!("{} times", count(stalls)) };
    let risk = if state == JobState::Failed { " Its handler may have succeeded anyway." } else { "" };
    format!("The job stalled {times}, because its worker stopped or lost the lock.{risk}")
}

/// Like [`explain`], with how long the work has stood still and with the gone job and the troubled schedule that the status does not name.
pub fn describe(queue: &Queue, status: QueueStatus, now: i64) -> Option<String> {
    let is_held_up = matches!(
        status,
        QueueStatus::NoWorkers
            | QueueStatus::NotMoving
            | QueueStatus::LongRunning
            | QueueStatus::Unknown(Gap::History | Gap::Limiter | Gap::Workers)
    );
    let wait =
        queue.ready_since(now).filter(|_| is_held_up).map(|since| match queue.overdue_since(now) == Some(since) {
            true => format!("A delayed job is {} overdue.", elapsed(since, now)),
            false => format!("A job has been waiting for {}.", elapsed(since, now)),
        });
    let mut sentences = Vec::from_iter(wait);
    for sentence in [explain(queue, status, now), gone_job(queue), troubled_schedules(queue)].into_iter().flatten() {
        if !sentences.contains(&sentence) {
            sentences.push(sentence);
        }
    }
    (!sentences.is_empty()).then(|| sentences.join(" "))
}

/// Describes the stopped schedules or, if there are none, the first one that may have stopped or is detached.
fn troubled_schedules(queue: &Queue) -> Option<String> {
    let mut stopped = Vec::new();
    for (id, state) in &queue.troubled_schedules {
        if let ScheduleState::Stopped(cause) = state {
            stopped.push((id, cause));
        }
    }
    if let [(id, cause), _, ..] = stopped[..] {
        let schedules = plural(stopped.len() as u64, "schedule");
        return Some(format!("{schedules} have stopped, including {}. {}", code(id), stop_cause(cause)));
    }
    let urgency =
        |state: &ScheduleState| (!matches!(state, ScheduleState::Stopped(_)), *state != ScheduleState::Unknown);
    let (id, state) = queue.troubled_schedules.iter().min_by_key(|(_, state)| urgency(state))?;
    schedule_note(&format!("Schedule {}", code(id)), state)
}

/// Returns a row of the queue list that has only its status.
pub fn status_row(queue: &Queue, now: i64) -> QueueRow {
    // The row marks each unknown field instead.
    let status = Some(queue.health(now, None).status).filter(|status| *status != QueueStatus::Unknown(Gap::Unread));
    let note_kind = status.and_then(|status| match status {
        QueueStatus::NoWorkers => Some(QueueNoteKind::NoWorkers),
        QueueStatus::PartlyResumed
        | QueueStatus::LongRunning
        | QueueStatus::Stalling
        | QueueStatus::Overtaken
        | QueueStatus::NotMoving
        | QueueStatus::StoppedSchedule => Some(QueueNoteKind::Stuck),
        QueueStatus::Throttled(Throttle::Rate(window)) if window.is_exhausted => Some(QueueNoteKind::RateLimited),
        QueueStatus::Throttled(Throttle::Rate(_)) | QueueStatus::Unknown(Gap::Limiter) => {
            Some(QueueNoteKind::MaybeRateLimited)
        }
        QueueStatus::Ok
        | QueueStatus::Paused
        | QueueStatus::Unknown(_)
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
    // Other jobs can still be running on a worker that is shutting down.
    if owner.abandoned && queue.workers == Some(0) && queue.is_paused != Some(true) {
        return Some(QueueStatus::NoWorkers);
    }
    Some(queue.health(key.read_at, None).status)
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
