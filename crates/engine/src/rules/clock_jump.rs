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
    pub fn apply_clock_jump(&mut self, by: Millis) {
        let active: Vec<Generation> = self.queues.iter().flat_map(|queue| queue.active.iter().copied()).collect();
        for generation in active {
            self.shift_attempt(generation, by);
        }
        self.shift_parked(by);
        self.workers.shift_clock(by);
    }

    /// Postpones an active job's lock expiry, stall detection and timeout.
    pub(crate) fn shift_attempt(&mut self, generation: Generation, by: Millis) {
        let job = self.job_mut(generation);
        let end = job.attempt_ends_at();
        job.last_heartbeat = job.last_heartbeat.plus(by);
        let delivery = job.delivery.as_deref_mut().expect("an active job has exactly one delivery");
        delivery.skipped = Millis(delivery.skipped.0.saturating_add(by.0));
        if let Some(lock) = delivery.lock.as_mut() {
            lock.expires_at = lock.expires_at.plus(by);
        }
        if let Some(end) = end {
            self.timers.cancel(end, Timer::JobTimeout(generation));
            self.timers.set(end.plus(by), Timer::JobTimeout(generation));
        }
    }
}

#[cfg(test)]
#[path = "clock_jump_tests.rs"]
mod clock_jump_tests;
