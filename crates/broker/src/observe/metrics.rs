//! Metrics for monitoring: totals since startup, rates and latencies.
//!
//! They last as long as the process, even if a failed commit reloads the engine. Durations are counted in histogram buckets, so recording
//! one has a constant cost under any load.

use crate::common::rate::Rate;
use onceover_engine::api::reply::Totals;
use onceover_engine::time::{Millis, Timestamp};
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

/// The inclusive upper bounds of the histogram buckets, in microseconds. One more bucket holds longer durations.
pub const BUCKET_BOUNDS_US: [u64; 14] =
    [100, 250, 500, 1_000, 2_500, 5_000, 10_000, 25_000, 50_000, 100_000, 250_000, 500_000, 1_000_000, 5_000_000];

/// A histogram of durations.
#[derive(Clone, Copy, Debug, Default)]
pub struct Histogram {
    /// The count in each bucket. The last bucket has no upper bound.
    pub counts: [u64; BUCKET_BOUNDS_US.len() + 1],
    pub sum: Duration,
}

impl Histogram {
    /// Records `n` samples of `took`.
    pub fn add(&mut self, took: Duration, n: u64) {
        if n == 0 {
            return;
        }
        let micros = u64::try_from(took.as_micros()).unwrap_or(u64::MAX);
        self.counts[BUCKET_BOUNDS_US.partition_point(|end| *end < micros)] += n;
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
        let rank = (self.count() as f64 * share).ceil() as u64;
        let mut below = 0;
        let bucket = self.counts.iter().position(|count| {
            below += count;
            below >= rank
        });
        match bucket {
            Some(_) if rank == 0 => 0.0,
            Some(bucket) => BUCKET_BOUNDS_US[bucket.min(BUCKET_BOUNDS_US.len() - 1)] as f64 / 1_000.0,
            None => 0.0,
        }
    }
}

/// The command counts of one message, and when it was read.
#[derive(Clone, Copy, Debug)]
pub struct LatencySample {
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
    last_totals: Totals,
    /// The completed and failed counts that workers reported to earlier engines.
    earlier_worker_totals: (u64, u64),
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
    pub push: Histogram,
    /// The latency of pulls. For a pull that waits for a job, this ends when it starts waiting.
    pub pull: Histogram,
    /// The latency of completions and failures.
    pub ack: Histogram,
}

impl Default for Metrics {
    fn default() -> Metrics {
        Metrics {
            started: Instant::now(),
            started_at_s: SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_secs_f64(),
            last_totals: Totals::default(),
            earlier_worker_totals: (0, 0),
            totals: Totals::default(),
            pushed: Rate::default(),
            pulled: Rate::default(),
            completed: Rate::default(),
            failed: Rate::default(),
            push: Histogram::default(),
            pull: Histogram::default(),
            ack: Histogram::default(),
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
    pub(crate) fn retire_engine(&mut self, workers: (u64, u64)) {
        self.last_totals = Totals::default();
        self.earlier_worker_totals = self.worker_totals(workers);
    }

    /// Returns the completed and failed counts that workers reported since startup. `now` holds the current engine's counts.
    #[must_use]
    pub fn worker_totals(&self, now: (u64, u64)) -> (u64, u64) {
        (self.earlier_worker_totals.0 + now.0, self.earlier_worker_totals.1 + now.1)
    }

    /// Records the totals and latencies of a committed turn.
    pub(crate) fn record_turn(&mut self, now: Timestamp, totals: Totals, timed: &[LatencySample]) {
        for LatencySample { read_at, adds, pulls, acks } in timed {
            let took = read_at.elapsed();
            self.push.add(took, *adds);
            self.pull.add(took, *pulls);
            self.ack.add(took, *acks);
        }
        if totals == self.last_totals {
            return;
        }
        let seen = std::mem::replace(&mut self.last_totals, totals);
        let increase = |of: fn(&Totals) -> u64| of(&totals).saturating_sub(of(&seen));
        let (pushed, pulled) = (increase(|totals| totals.pushed), increase(|totals| totals.pulled));
        let (completed, failed) = (increase(|totals| totals.completed), increase(|totals| totals.failed));
        self.totals.pushed += pushed;
        self.totals.deduplicated += increase(|totals| totals.deduplicated);
        self.totals.pulled += pulled;
        self.totals.completed += completed;
        self.totals.failed += failed;
        self.totals.timed_completions += increase(|totals| totals.timed_completions);
        self.totals.run_time_ms += increase(|totals| totals.run_time_ms);
        self.pushed.add(now, pushed);
        self.pulled.add(now, pulled);
        self.completed.add(now, completed);
        self.failed.add(now, failed);
    }
}

#[cfg(test)]
#[path = "metrics_tests.rs"]
mod metrics_tests;
