//! Decides whether a queue's work is moving. Every backend and front end uses [`Queue::health`].

use crate::timing::earliest;
use crate::{JobState, Queue, ScheduleState, Throttle};

/// How long work may stand still by default, in ms.
pub const MAX_WAIT_MS: i64 = 15 * 60_000;
/// How long workers may be absent because they are restarting, in ms.
pub const WORKER_RESTART_MS: i64 = 2 * 60_000;
/// A client that pulls without registering is expected to take a ready job within this time, in ms.
const UNREGISTERED_PULL_MS: i64 = 30_000;

/// The most important fact about a queue's progress.
#[derive(Clone, Copy, Debug, PartialEq, Eq, strum::IntoStaticStr)]
#[strum(serialize_all = "kebab-case")]
pub enum QueueStatus {
    /// The queue is moving, or has nothing to do.
    Ok,
    Paused,
    /// See [`Queue::stranded`].
    PartlyResumed,
    NoWorkers,
    /// A job has kept stalling and starting again for too long.
    Stalling,
    /// A job has been active for too long.
    LongRunning,
    /// Jobs have been ready for too long, and none has started.
    NotMoving,
    /// Later jobs have gone ahead of a ready job for too long.
    Overtaken,
    StoppedSchedule,
    Throttled(Throttle),
    Unknown(Gap),
}

/// The missing evidence that keeps a queue from passing or failing.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Gap {
    /// A read failed.
    Unread,
    /// The sampled waiting or active jobs no longer exist, so their times are unknown.
    GoneJobs,
    /// See [`Timing::unrecorded_until`](crate::Timing::unrecorded_until).
    History,
    /// Only the workers know whether their limiter has been reached.
    Limiter,
    /// No job is starting, and the server does not report its workers.
    Workers,
    /// See [`ScheduleState::Unknown`].
    Schedule,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct QueueHealth {
    pub status: QueueStatus,
    /// Whether the work will not move until somebody acts. A pause or a limit is intended, so it does not count.
    pub is_stuck: bool,
    /// The evidence that is missing, if the queue may be stuck.
    pub gap: Option<Gap>,
    /// Since when work has been held up, if that has lasted too long.
    pub held_up_since: Option<i64>,
}

impl QueueHealth {
    fn passing(status: QueueStatus) -> QueueHealth {
        QueueHealth { status, is_stuck: false, gap: None, held_up_since: None }
    }

    fn stuck(status: QueueStatus, held_up_since: Option<i64>) -> QueueHealth {
        QueueHealth { status, is_stuck: true, gap: None, held_up_since }
    }

    fn unknown(gap: Gap, held_up_since: Option<i64>) -> QueueHealth {
        QueueHealth { status: QueueStatus::Unknown(gap), is_stuck: false, gap: Some(gap), held_up_since }
    }
}

/// The time of a diagnosis, and its limits in ms.
#[derive(Clone, Copy)]
struct Clock {
    now: i64,
    max_wait_ms: i64,
    restart_ms: i64,
    is_default: bool,
}

impl Clock {
    fn has_lasted(self, since: Option<i64>, ms: i64) -> bool {
        since.is_some_and(|since| self.now.saturating_sub(since) >= ms)
    }

    /// Returns `since` if it is too long ago.
    fn too_long(self, since: Option<i64>) -> Option<i64> {
        since.filter(|_| self.has_lasted(since, self.max_wait_ms))
    }
}

impl Queue {
    /// Returns the number of jobs in a state, or 0 if it is unknown.
    pub fn count(&self, state: JobState) -> u64 {
        self.counts.get(&state).copied().unwrap_or_default()
    }

    /// Returns the number of waiting and prioritized jobs.
    pub fn waiting(&self) -> u64 {
        self.count(JobState::Waiting) + self.count(JobState::Prioritized)
    }

    /// Returns when the first delayed job was due, if that time has passed.
    pub fn overdue_since(&self, now: i64) -> Option<i64> {
        self.timing.first_due_at.filter(|at| *at < now)
    }

    /// Returns the number of waiting and overdue jobs.
    pub fn ready(&self, now: i64) -> u64 {
        self.waiting() + self.overdue_since(now).map_or(0, |_| self.timing.overdue.max(1))
    }

    /// Returns since when the oldest waiting or overdue job could have run.
    pub fn ready_since(&self, now: i64) -> Option<i64> {
        earliest(self.timing.waiting_since, self.overdue_since(now))
    }

    /// Diagnoses the queue. `max_wait_ms` replaces both [`MAX_WAIT_MS`] and [`WORKER_RESTART_MS`].
    pub fn health(&self, now: i64, max_wait_ms: Option<i64>) -> QueueHealth {
        let clock = Clock {
            now,
            max_wait_ms: max_wait_ms.unwrap_or(MAX_WAIT_MS),
            restart_ms: max_wait_ms.unwrap_or(WORKER_RESTART_MS),
            is_default: max_wait_ms.is_none(),
        };
        let jobs = self.health_of_jobs(clock);
        let states = || self.troubled_schedules.iter().map(|(_, state)| state);
        if !jobs.is_stuck && states().any(|state| matches!(state, ScheduleState::Stopped(_))) {
            return QueueHealth::stuck(QueueStatus::StoppedSchedule, None);
        }
        if !jobs.is_stuck && jobs.gap.is_none() && states().any(|state| *state == ScheduleState::Unknown) {
            return QueueHealth::unknown(Gap::Schedule, None);
        }
        jobs
    }

    fn health_of_jobs(&self, clock: Clock) -> QueueHealth {
        let timing = &self.timing;
        let held_up_since = clock.too_long(self.ready_since(clock.now));
        if self.is_paused == Some(true) {
            return QueueHealth::passing(QueueStatus::Paused);
        }
        if self.stranded > 0 {
            return QueueHealth::stuck(QueueStatus::PartlyResumed, held_up_since);
        }
        let stalling_since = clock.too_long(timing.stalling.as_ref().map(|job| job.since));
        // A stalling job also has an expired lock for part of the time.
        let may_have_worker = self.workers.is_none() && timing.is_abandoned && stalling_since.is_some();
        if self.lacks_worker(clock) && !may_have_worker {
            return self.health_without_worker(clock);
        }
        if stalling_since.is_some() {
            return QueueHealth::stuck(QueueStatus::Stalling, stalling_since);
        }
        if clock.too_long(timing.active_since).is_some() {
            return QueueHealth::stuck(QueueStatus::LongRunning, held_up_since);
        }
        let still_since = self.still_since(clock.now);
        if let Some(since) = clock.too_long(still_since) {
            return self.health_at_standstill(clock, since);
        }
        if let Some(job) = timing.overtaken.as_ref().filter(|job| job.for_ms >= clock.max_wait_ms) {
            return QueueHealth::stuck(QueueStatus::Overtaken, Some(job.ready_at));
        }
        let lacks_count = [JobState::Waiting, JobState::Active].iter().any(|state| !self.counts.contains_key(state));
        if timing.is_incomplete || lacks_count {
            return QueueHealth::unknown(Gap::Unread, None);
        }
        let lacks_times = (self.waiting() > 0 && timing.waiting_since.is_none())
            || (self.count(JobState::Active) > 0 && timing.active_since.is_none());
        if lacks_times && timing.gone.is_some() {
            return QueueHealth::unknown(Gap::GoneJobs, None);
        }
        let hides_workers = self.workers.is_none() && !self.has_no_registered_worker;
        if hides_workers && self.count(JobState::Active) == 0 && clock.has_lasted(still_since, clock.restart_ms) {
            return QueueHealth::unknown(Gap::Workers, None);
        }
        QueueHealth::passing(self.throttle().map_or(QueueStatus::Ok, QueueStatus::Throttled))
    }

    /// Returns whether there is work, and no sign of a worker. A worker that is shutting down disconnects, but keeps its locks.
    fn lacks_worker(&self, clock: Clock) -> bool {
        if self.timing.is_abandoned {
            return self.workers.unwrap_or(0) == 0;
        }
        let is_unserved = self.workers == Some(0)
            || (self.has_no_registered_worker && clock.has_lasted(self.still_since(clock.now), UNREGISTERED_PULL_MS));
        is_unserved && self.ready(clock.now) > 0 && self.counts.get(&JobState::Active) == Some(&0)
    }

    /// Gives the workers time to restart. No limit excuses their absence.
    fn health_without_worker(&self, clock: Clock) -> QueueHealth {
        let timing = &self.timing;
        let since = earliest(self.ready_since(clock.now), timing.active_since).max(timing.moved_at);
        let held_up_since = clock.too_long(since);
        let absent_since = since.max(timing.busy_until);
        let is_stuck = since.is_none()
            || held_up_since.is_some()
            || (timing.has_never_run && clock.is_default)
            || clock.has_lasted(absent_since.max(timing.unrecorded_until), clock.restart_ms);
        let gap = (!is_stuck && clock.has_lasted(absent_since, clock.restart_ms)).then_some(Gap::History);
        QueueHealth { status: QueueStatus::NoWorkers, is_stuck, gap, held_up_since }
    }

    /// Diagnoses ready jobs that no worker is known to have taken for too long.
    fn health_at_standstill(&self, clock: Clock, since: i64) -> QueueHealth {
        if matches!(self.throttle(), Some(Throttle::Rate(_))) {
            // With a worker connected, the limiter is the likely cause, and an alert would be about intended behavior.
            return QueueHealth::unknown(Gap::Limiter, self.workers.is_none().then_some(since));
        }
        if clock.too_long(self.timing.unrecorded_until.max(Some(since))).is_none() {
            return QueueHealth::unknown(Gap::History, Some(since));
        }
        QueueHealth::stuck(QueueStatus::NotMoving, Some(since))
    }

    /// Returns since when a job could have started, although none has.
    fn still_since(&self, now: i64) -> Option<i64> {
        if self.limits.concurrency == Some(0) || self.limits.rate.is_some_and(|rate| rate.max == 0) {
            return None;
        }
        let limited_until =
            self.limits.window.filter(|window| window.is_exhausted && self.waiting() > 0).map(|window| window.ends_at);
        // A worker that asks for a job makes the overdue jobs ready, so earlier progress does not excuse them.
        let moved_at = self.timing.moved_at.filter(|_| self.waiting() > 0);
        Some(self.ready_since(now)?).max(moved_at).max(limited_until)
    }
}

#[cfg(test)]
#[path = "queue_health_tests.rs"]
mod queue_health_tests;
