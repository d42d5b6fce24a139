//! Metrics for monitoring: totals since startup, rates and latencies.
//!
//! They last as long as the process, even if a failed commit reloads the engine. Durations are counted in histogram buckets, so recording
//! one has a constant cost under any load.

use crate::common::rate::Rate;
use onceover_engine::api::reply::Totals;
use onceover_engine::time::{Millis, Timestamp};
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

/// The inclusive upper bounds of the histogram buckets, in microseconds. One more bucket holds longer durations.
pub const CLASS_ENDS_US: [u64; 14] =
    [100, 250, 500, 1_000, 2_500, 5_000, 10_000, 25_000, 50_000, 100_000, 250_000, 500_000, 1_000_000, 5_000_000];

/// A histogram of durations.
#[derive(Clone, Copy, Debug, Default)]
pub struct Durations {
    /// The count in each bucket. The last bucket has no upper bound.
    pub counts: [u64; CLASS_ENDS_US.len() + 1],
    pub sum: Duration,
}

impl Durations {
    /// Records `n` samples of `took`.
    pub fn add(&mut self, took: Duration, n: u64) {
        if n == 0 {
            return;
        }
        let micros = u64::try_from(took.as_micros()).unwrap_or(u64::MAX);
        self.counts[CLASS_ENDS_US.partition_point(|end| *end < micros)] += n;
        self.sum += took.saturating_mul(u32::try_from(n).unwrap_or(u32::MAX));
    }

    #[must_use]
    pub fn count(&self) -> u64 {
        self.counts.iter().sum()
    }

    /// Returns the mean, or 0 if there are no samples.
    #[must_use]
    pub fn mean_ms(&self) -> f64 {
        let count = self.count();
        if count == 0 { 0.0 } else { self.sum.as_secs_f64() * 1_000.0 / count as f64 }
    }

    /// Returns the upper bound of the bucket that contains the quantile `share` (0 to 1), or 0 if there are no samples.
    #[must_use]
    pub fn percentile_ms(&self, share: f64) -> f64 {
        let wanted = (self.count() as f64 * share).ceil() as u64;
        let mut below = 0;
        let class = self.counts.iter().position(|count| {
            below += count;
            below >= wanted
        });
        match class {
            Some(_) if wanted == 0 => 0.0,
            Some(class) => CLASS_ENDS_US[class.min(CLASS_ENDS_US.len() - 1)] as f64 / 1_000.0,
            None => 0.0,
        }
    }
}

/// The command counts of one message, and when it was read.
#[derive(Clone, Copy, Debug)]
pub struct Timed {
    /// When the read that completed it returned.
    pub read_at: Instant,
    /// Add commands. A batch counts as one.
    pub adds: u64,
    /// Pull commands.
    pub pulls: u64,
    /// Completions and failures; a batch counts as one.
    pub acks: u64,
}

#[derive(Clone, Debug)]
pub struct Metrics {
    started: Instant,
    /// The start time, in seconds since the Unix epoch. Read only once, because monitoring tools interpret a change as a restart.
    pub started_at_s: f64,
    /// The engine's totals when they were last read.
    seen: Totals,
    /// The completed and failed counts that workers reported to earlier engines.
    told_before: (u64, u64),
    /// Totals since startup.
    pub totals: Totals,
    /// Jobs created.
    pub pushed: Rate,
    /// Deliveries.
    pub pulled: Rate,
    /// Completions.
    pub completed: Rate,
    /// Permanent failures.
    pub failed: Rate,
    /// The time from reading an add to its commit.
    pub push: Durations,
    /// The latency of pulls. For a pull that waits for a job, this ends when it starts waiting.
    pub pull: Durations,
    /// The latency of completions and failures.
    pub ack: Durations,
}

impl Default for Metrics {
    fn default() -> Metrics {
        Metrics {
            started: Instant::now(),
            started_at_s: SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_secs_f64(),
            seen: Totals::default(),
            told_before: (0, 0),
            totals: Totals::default(),
            pushed: Rate::default(),
            pulled: Rate::default(),
            completed: Rate::default(),
            failed: Rate::default(),
            push: Durations::default(),
            pull: Durations::default(),
            ack: Durations::default(),
        }
    }
}

impl Metrics {
    #[must_use]
    pub fn uptime(&self) -> Millis {
        Millis(i64::try_from(self.started.elapsed().as_millis()).unwrap_or(i64::MAX))
    }

    /// Returns the mean time from delivery to completion, or `None` before the first job has completed.
    #[must_use]
    pub fn mean_work_ms(&self) -> Option<f64> {
        let Totals { timed_completions, run_time_ms, .. } = self.totals;
        (timed_completions > 0).then(|| run_time_ms as f64 / timed_completions as f64)
    }

    /// Sets all counters to zero. The uptime continues.
    pub(crate) fn reset(&mut self) {
        *self = Metrics { started: self.started, started_at_s: self.started_at_s, ..Metrics::default() };
    }

    /// Prepares for a new engine, whose totals start at 0. `workers` holds the counts that workers reported to the old one.
    pub(crate) fn engine_ends(&mut self, workers: (u64, u64)) {
        self.seen = Totals::default();
        self.told_before = self.told_by_workers(workers);
    }

    /// Returns the completed and failed counts that workers reported since startup. `now` holds the current engine's counts.
    #[must_use]
    pub fn told_by_workers(&self, now: (u64, u64)) -> (u64, u64) {
        (self.told_before.0 + now.0, self.told_before.1 + now.1)
    }

    /// Records the totals and latencies of a committed turn.
    pub(crate) fn turned(&mut self, now: Timestamp, totals: Totals, timed: &[Timed]) {
        for Timed { read_at, adds, pulls, acks } in timed {
            let took = read_at.elapsed();
            self.push.add(took, *adds);
            self.pull.add(took, *pulls);
            self.ack.add(took, *acks);
        }
        if totals == self.seen {
            return;
        }
        let seen = std::mem::replace(&mut self.seen, totals);
        let grown = |of: fn(&Totals) -> u64| of(&totals).saturating_sub(of(&seen));
        let (pushed, pulled) = (grown(|totals| totals.pushed), grown(|totals| totals.pulled));
        let (completed, failed) = (grown(|totals| totals.completed), grown(|totals| totals.failed));
        self.totals.pushed += pushed;
        self.totals.deduplicated += grown(|totals| totals.deduplicated);
        self.totals.pulled += pulled;
        self.totals.completed += completed;
        self.totals.failed += failed;
        self.totals.timed_completions += grown(|totals| totals.timed_completions);
        self.totals.run_time_ms += grown(|totals| totals.run_time_ms);
        self.pushed.add(now, pushed);
        self.pulled.add(now, pulled);
        self.completed.add(now, completed);
        self.failed.add(now, failed);
    }
}

#[cfg(test)]
#[path = "metrics_tests.rs"]
mod metrics_tests;
