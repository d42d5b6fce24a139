//! Moves the clock forward as if the time had passed (docs/http.md, "Clock").
//!
//! A step visits every deadline at its own time, so the result does not depend on how a period is split into steps. Clients cannot
//! act during a step, so its time does not count against them: connected workers keep their jobs, and parked requests keep waiting.

use crate::api::effects::Effects;
use crate::model::ids::Generation;
use crate::model::limits::{CLOCK_STEP_RUNS_MAX, SWEEP_INTERVAL};
use crate::model::schedule::{Schedule, Timing};
use crate::state::Engine;
use crate::state::timers::Timer;
use crate::time::{Millis, Timestamp};

/// A step would run schedules more than [`CLOCK_STEP_RUNS_MAX`] times.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TooManyRuns;

/// A clock step in progress. The engine must receive no command until [`ClockStep::finish`].
#[derive(Debug)]
pub struct ClockStep {
    target: Timestamp,
    /// Replaces the sweep timer, because a regular sweep would also check connected workers.
    next_sweep: Timestamp,
    /// Active jobs without a connected worker. Their locks expire and they stall as usual.
    unattended: Vec<Generation>,
    /// No sweep before this time can affect an unattended job.
    check_at: Timestamp,
    /// The number of the last delivery that the step has seen.
    deliveries: u64,
}

impl ClockStep {
    /// Starts a step from `now` to `target`.
    ///
    /// # Errors
    /// The step is too long for the schedules. The engine is unchanged.
    pub fn begin(
        engine: &mut Engine,
        now: Timestamp,
        target: Timestamp,
        effects: &mut Effects,
    ) -> Result<ClockStep, TooManyRuns> {
        let mut allowed = CLOCK_STEP_RUNS_MAX;
        for schedule in engine.schedules.iter() {
            allowed = allowed.checked_sub(engine.count_runs(schedule, target, allowed)).ok_or(TooManyRuns)?;
        }
        engine.chunked.paused = false;
        while engine.tick(now, effects) {}
        let sweep = engine.timers.iter().find(|(_, timer)| *timer == Timer::Sweep);
        let (next_sweep, _) = *sweep.expect("the first tick starts the sweeps");
        engine.timers.cancel(next_sweep, Timer::Sweep);
        engine.shift_parked(target.since(now));
        engine.workers.shift_clock(target.since(now));
        let mut step = ClockStep { target, next_sweep, unattended: Vec::new(), check_at: now, deliveries: 0 };
        step.record_deliveries(engine, now);
        Ok(step)
    }

    /// Returns the next time at which something is due, or `None` if nothing more is due within the step.
    #[must_use]
    pub fn next_deadline(&self, engine: &Engine) -> Option<Timestamp> {
        let next = engine.next_deadline().map_or(self.next_sweep, |next| next.min(self.next_sweep));
        next.is_due(self.target).then_some(next)
    }

    /// Runs everything that is due at `now`, which must be the result of [`ClockStep::next_deadline`].
    pub fn run(&mut self, engine: &mut Engine, now: Timestamp, effects: &mut Effects) {
        engine.run_due(now, effects);
        self.record_deliveries(engine, now);
        if self.next_sweep.is_due(now) {
            self.sweep(engine, now, effects);
        }
    }

    /// Ends the step. The engine's time is then the target.
    pub fn finish(self, engine: &mut Engine) {
        engine.timers.set(self.next_sweep, Timer::Sweep);
    }

    /// Exempts new deliveries to connected workers from the rest of the step.
    fn record_deliveries(&mut self, engine: &mut Engine, now: Timestamp) {
        if self.deliveries == engine.deliveries {
            return;
        }
        let active = engine.queues.iter().flat_map(|queue| queue.active.iter().copied());
        let deliveries =
            active.filter_map(|generation| Some((generation, engine.job(generation).delivery.as_deref()?)));
        let new = deliveries.filter(|(_, delivery)| delivery.number > self.deliveries);
        for (generation, conn) in new.map(|(generation, delivery)| (generation, delivery.conn)).collect::<Vec<_>>() {
            if conn.is_some() {
                engine.shift_attempt(generation, self.target.since(now));
            } else {
                self.unattended.push(generation);
                self.check_at = now;
            }
        }
        self.deliveries = engine.deliveries;
    }

    /// Sweeps, then omits the sweeps that cannot change anything. Otherwise a year would take six million of them.
    fn sweep(&mut self, engine: &mut Engine, now: Timestamp, effects: &mut Effects) {
        let mut has_lost_jobs = false;
        if self.check_at.is_due(now) {
            self.unattended.retain(|generation| {
                let is_unattended = engine.first_check_at(*generation).is_some();
                let is_lost = is_unattended && engine.check_lock(*generation, now, effects);
                has_lost_jobs |= is_lost;
                is_unattended && !is_lost
            });
            let checks = self.unattended.iter().filter_map(|generation| engine.first_check_at(*generation));
            self.check_at = checks.min().unwrap_or(NEVER);
        }
        engine.drop_idle_queues(effects);
        engine.run_due(now, effects);
        self.record_deliveries(engine, now);
        let next_change = engine.next_deadline().unwrap_or(NEVER).min(self.check_at).min(self.target.plus(Millis(1)));
        let wait = if has_lost_jobs { 0 } else { next_change.since(now).0 };
        let sweeps = wait.max(1).unsigned_abs().div_ceil(SWEEP_INTERVAL.0.unsigned_abs());
        self.next_sweep = now.plus(Millis(SWEEP_INTERVAL.0 * sweeps.cast_signed()));
    }
}

const NEVER: Timestamp = Timestamp(i64::MAX);

impl Engine {
    /// Returns the next time at which a job may become ready, apart from the rate limits of queues.
    #[must_use]
    pub fn next_job_due(&self) -> Option<Timestamp> {
        let readies_job = |timer: &Timer| {
            matches!(timer, Timer::Promote(_) | Timer::Schedule(_) | Timer::DeadLetterRetry(_) | Timer::GroupExpiry(_))
        };
        self.timers.iter().find(|(_, timer)| readies_job(timer)).map(|(at, _)| *at)
    }

    /// Returns how long a queue's rate limit prevents deliveries, or `None` if it allows one now.
    #[must_use]
    pub fn rate_limit_wait(&self, now: Timestamp, queue: &str) -> Option<Millis> {
        let is_used_up = self.queues.find(queue)?.limiter.bucket()?.tokens(now) == 0;
        self.limits(now, queue, None).wait.filter(|_| is_used_up)
    }

    /// Returns the earliest time at which a sweep can affect a job, or `None` unless it is active without a connected worker.
    fn first_check_at(&self, generation: Generation) -> Option<Timestamp> {
        let job = self.jobs.get(generation)?;
        let delivery = job.delivery.as_deref().filter(|delivery| delivery.conn.is_none())?;
        let lock_expiry = delivery.lock.as_ref().map(|lock| lock.expires_at);
        Some(lock_expiry.into_iter().chain(self.stall_deadline(job)).min().unwrap_or(NEVER))
    }

    /// Returns an upper bound of a schedule's runs until `target`. Stops counting once the result exceeds `enough`.
    fn count_runs(&self, schedule: &Schedule, target: Timestamp, enough: u64) -> u64 {
        const DAY: Millis = Millis(86_400_000);
        if !schedule.next_run.is_due(target) {
            return 0;
        }
        // Runs that are skipped for lack of a worker do not count towards the schedule's own limit.
        let limit = schedule.rule.limit.filter(|_| !schedule.rule.skip_if_no_worker);
        let remaining = limit.map_or(u64::MAX, |limit| limit.saturating_sub(schedule.executions));
        let runs = match &schedule.rule.timing {
            Timing::Every(every) => (target.since(schedule.next_run).0 / every.0.max(1)).unsigned_abs() + 1,
            Timing::Calendar(pattern) => {
                let (mut runs, mut next) = (0, Some(schedule.next_run));
                while let Some(first) = next.filter(|first| first.is_due(target) && runs <= enough.min(remaining)) {
                    let last = first.plus(DAY).minus(Millis(1)).min(target);
                    runs += pattern.runs_within(last.since(first));
                    next = pattern.next(last, &self.config.zones);
                }
                runs
            }
        };
        runs.min(remaining)
    }
}

#[cfg(test)]
#[path = "clock_step_tests.rs"]
mod clock_step_tests;
