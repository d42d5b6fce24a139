//! The engine's timers, in one ordered set.
//!
//! Deadlines in the state and timers correspond one to one, so code that changes a deadline must cancel the old timer. Key expirations are
//! the exception: `keys.rs` already keeps them in order, and there may be a million.

use crate::model::ids::{Generation, ParkId, QueueId};
use crate::model::job::Job;
use crate::model::schedule::ScheduleId;
use crate::model::settings::DlqConfig;
use crate::time::Timestamp;
use std::collections::BTreeSet;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Timer {
    /// A queued job's own TTL expires.
    JobExpiry(Generation),
    /// An attempt times out.
    JobTimeout(Generation),
    /// A queue's temporary rate limit expires.
    RateExpiry(QueueId),
    /// A hold or rate window of one of a queue's groups expires.
    GroupExpiry(QueueId),
    /// A rate token becomes available for a queue's parked pulls.
    Refill(QueueId),
    /// A delayed job becomes ready.
    Promote(Generation),
    /// A schedule fires.
    Schedule(ScheduleId),
    /// A dead letter is retried automatically.
    DeadLetterRetry(Generation),
    /// A dead letter expires. Sorts after `DeadLetterRetry`, so that a retry due at the same time runs first.
    DeadLetterExpiry(Generation),
    /// A parked request times out.
    ParkTimeout(ParkId),
    /// Locks and stalls are checked.
    Sweep,
    /// Key counters are written.
    KeyStats,
}

/// The timers, soonest first.
#[derive(Debug, Default)]
pub(crate) struct Timers {
    due: BTreeSet<(Timestamp, Timer)>,
}

impl Timers {
    pub(crate) fn set(&mut self, at: Timestamp, timer: Timer) {
        self.due.insert((at, timer));
    }

    pub(crate) fn cancel(&mut self, at: Timestamp, timer: Timer) {
        let was_set = self.due.remove(&(at, timer));
        debug_assert!(was_set, "a deadline in the state has its timer: {timer:?} at {at:?}");
    }

    /// Returns the next timer with `at <= now` without removing it. The handler must cancel it when it changes the state.
    pub(crate) fn next_due(&self, now: Timestamp) -> Option<(Timestamp, Timer)> {
        self.due.first().filter(|(at, _)| at.is_due(now)).copied()
    }

    pub(crate) fn next(&self) -> Option<Timestamp> {
        self.due.first().map(|(at, _)| *at)
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = &(Timestamp, Timer)> {
        self.due.iter()
    }
}

impl DlqConfig {
    /// Returns a dead letter's retry and expiration timers.
    pub(crate) fn timers(&self, job: &Job) -> impl Iterator<Item = (Timestamp, Timer)> {
        let retry = self.retry_due_at(job).map(|at| (at, Timer::DeadLetterRetry(job.generation)));
        let end = job
            .failure()
            .and_then(|failure| failure.expires_at)
            .map(|at| (at, Timer::DeadLetterExpiry(job.generation)));
        retry.into_iter().chain(end)
    }
}
