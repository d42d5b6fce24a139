//! Explains what keeps a remote queue's jobs from running.

use crate::text::queue_health::explain;
use crate::text::words::{code, count, duration, exact_duration, plural, visible};
use onceover_backend::{
    Job, JobState, Limits, Queue, QueueStatus, ScheduleState, StopCause, System, Throttle, WorkerConnection,
};
use onceover_engine::time::Millis;

/// Names a worker by its address, name and age.
pub fn describe_worker(worker: &WorkerConnection) -> String {
    let mut text = visible(&worker.address);
    if let Some(name) = &worker.name {
        text += &format!(", named {}", visible(name));
    }
    match worker.age_ms() {
        Some(0) => text + ", just connected",
        Some(age) => format!("{text}, connected for {}", duration(Millis(age))),
        None => text,
    }
}

/// Explains a job in the state [`JobState::Gone`].
pub const GONE_JOB: &str = "A job that is gone leaves only its ID, which the queue still counts and which you can remove. Its data \
     was deleted or evicted from Redis, or was stored under another name because of the ioredis option `keyPrefix`, which BullMQ \
     does not support.";

/// Explains why a server reports no number of workers for a queue.
#[must_use]
pub fn unknown_workers_reason(system: System) -> &'static str {
    match system {
        System::BullMq | System::Bull => {
            "Redis is a replica, refused `CLIENT LIST` or `INFO`, or has too many clients to list."
        }
        _ => "No worker has registered for the queue, but a client can process jobs without registering.",
    }
}

/// Returns a few words for a list of queues.
pub fn throttle_label(throttle: Throttle) -> &'static str {
    match throttle {
        Throttle::Rate(window) if window.is_exhausted => "rate-limited",
        Throttle::Rate(_) => "may be rate-limited",
        Throttle::Concurrency(_) => "at concurrency limit",
    }
}

/// Explains in a sentence which limit holds a queue's waiting jobs back, if any does. `now` is the server's time.
pub fn throttle_sentence(queue: &Queue, now: i64) -> Option<String> {
    Some(match queue.throttle()? {
        Throttle::Rate(window) => {
            let left = duration(Millis(window.ends_at.saturating_sub(now).max(0)));
            match window.is_exhausted {
                true => format!("The queue is rate-limited. No waiting job starts for another {left}."),
                false => format!(
                    "The queue may be rate-limited for another {left}. The server does not report whether the limit has been reached."
                ),
            }
        }
        Throttle::Concurrency(0) => "The queue's concurrency limit is 0, so no job starts.".to_owned(),
        Throttle::Concurrency(limit) => {
            format!(
                "The queue has reached its concurrency limit of {}. The next job starts when an active one finishes.",
                count(limit)
            )
        }
    })
}

/// Explains why a job is gone, or why it is not starting or finishing. `queue` is the job's queue, if it is known.
pub fn job_note(job: &Job, queue: Option<&Queue>, now: i64) -> Option<String> {
    match job.state {
        JobState::Gone => Some(GONE_JOB.to_owned()),
        JobState::Waiting | JobState::Prioritized => {
            let queue = queue?;
            // The queue's status allows some time for a client that pulls without registering.
            let is_unserved = queue.has_no_registered_worker && queue.counts.get(&JobState::Active) == Some(&0);
            explain(queue, queue.health(now, None).status, now)
                .or_else(|| is_unserved.then(|| "No worker has registered for this queue.".to_owned()))
        }
        JobState::Active if queue?.timing.stalling.as_ref()?.job == job.id => {
            explain(queue?, QueueStatus::Stalling, now)
        }
        JobState::Delayed if job.runs_at? < now => explain(queue?, queue?.health(now, None).status, now),
        _ => None,
    }
}

/// Lists a queue's limits, such as `concurrency limit: 1`.
pub fn limits(limits: &Limits) -> Vec<String> {
    let concurrency = limits.concurrency.map(|limit| format!("concurrency limit: {}", count(limit)));
    let rate = limits.rate.map(|rate| {
        let period = exact_duration(Millis(i64::try_from(rate.duration_ms).unwrap_or(i64::MAX)));
        format!("rate limit: {} per {period}", plural(rate.max, "job"))
    });
    concurrency.into_iter().chain(rate).collect()
}

/// Describes a schedule that is not running as usual. `subject` names the schedule.
pub fn schedule_note(subject: &str, state: &ScheduleState) -> Option<String> {
    Some(match state {
        ScheduleState::Running => return None,
        ScheduleState::Finished => format!("{subject} has reached its limit or its end date."),
        ScheduleState::Stopped(cause) => format!("{subject} has stopped. {}", stop_cause(cause)),
        ScheduleState::Detached(job) => format!(
            "{subject} continues as job {}, which is no longer linked to it. Remove that job before you change or remove the schedule. Otherwise, the job still runs.",
            code(job)
        ),
        ScheduleState::Unknown => format!(
            "{subject} has ended or stopped. Its last job no longer exists, so Onceover cannot tell which. If the schedule has reached its limit, remove it in your application. Otherwise, add the schedule again."
        ),
    })
}

/// Gives the cause and the fix for a stopped schedule.
pub fn stop_cause(cause: &StopCause) -> String {
    let restart = "add the schedule again from your application.";
    match cause {
        StopCause::Missing => format!("Its next job no longer exists. To restart it, {restart}"),

        StopCause::Unlisted(job) => {
            format!("Its next job, {}, is in none of the queue's lists. Remove that job, then {restart}", code(job))
        }
        StopCause::Taken(jobs) => {
            let ids = onceover_backend::join_list(jobs.iter().map(|job| code(job)), "and");
            format!("A job that ran early still holds the ID of a future run. Remove {ids}, then {restart}")
        }
        StopCause::NotContinued(job) => {
            format!("Job {} finished without adding the next one. Remove that job, then {restart}", code(job))
        }
    }
}
