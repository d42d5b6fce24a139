//! Handles a clock that jumped forward because it was set or the machine slept.
//!
//! TTLs, delays and other wall-clock times follow the clock. Deadlines that measure working or waiting time keep their remaining duration:
//! locks, heartbeats, and the timeouts of attempts and parked requests.

use crate::model::ids::Generation;
use crate::state::Engine;
use crate::state::timers::Timer;
use crate::time::Millis;

impl Engine {
    /// Compensates for a clock jump of `by`, which is negative for a backward jump. Call it before the first `tick` with the new time.
    pub fn skip(&mut self, by: Millis) {
        let active: Vec<Generation> = self.queues.iter().flat_map(|queue| queue.active.iter().copied()).collect();
        for key in active {
            self.skip_attempt(key, by);
        }
        self.skip_parked(by);
        self.workers.skip(by);
    }

    /// Postpones an active job's lock expiry, stall detection and timeout.
    pub(crate) fn skip_attempt(&mut self, key: Generation, by: Millis) {
        let job = self.job_mut(key);
        let end = job.attempt_ends_at();
        job.last_heartbeat = job.last_heartbeat.plus(by);
        let delivery = job.delivery.as_deref_mut().expect("an active job has exactly one delivery");
        delivery.skipped = Millis(delivery.skipped.0.saturating_add(by.0));
        if let Some(lock) = delivery.lock.as_mut() {
            lock.expires_at = lock.expires_at.plus(by);
        }
        if let Some(end) = end {
            self.timers.cancel(end, Timer::JobTimeout(key));
            self.timers.set(end.plus(by), Timer::JobTimeout(key));
        }
    }
}

#[cfg(test)]
#[path = "clock_jump_tests.rs"]
mod clock_jump_tests;
