//! Per-minute counts of each queue's completed and permanently failed jobs, for `Metrics` (docs/protocol.md, "Monitoring").
//!
//! The counts are kept in memory since startup. [`crate::observe::last_minute`] updates them once per second, so there is no cost per job.
//! The current second is added at query time.

use crate::common::limits::{MINUTES_MAX, MINUTES_QUEUES_MAX, MINUTES_TOTAL_MAX};
use onceover_engine::api::reply::Totals;
use onceover_engine::time::Timestamp;
use std::collections::{HashMap, VecDeque};
use std::sync::Arc;

/// One series of per-minute counts for a queue.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Minutes {
    /// The total since startup.
    pub total: u64,
    /// The time of the last counted job, accurate to a second.
    pub last_at: Option<Timestamp>,
    /// Pairs of (minute since the Unix epoch, count), oldest first. Minutes without activity are omitted.
    counts: VecDeque<(i64, u32)>,
}

impl Minutes {
    /// Adds `increase` to the count at `at`, which must not be earlier than in the previous call.
    pub(crate) fn add(&mut self, at: Timestamp, increase: u64) {
        if increase == 0 {
            return;
        }
        self.total += increase;
        self.last_at = Some(at);
        let (minute, increase) = (at.0.div_euclid(60_000), u32::try_from(increase).unwrap_or(u32::MAX));
        match self.counts.back_mut() {
            Some((newest, count)) if *newest >= minute => *count = count.saturating_add(increase),
            Some(_) | None => self.counts.push_back((minute, increase)),
        }
        while self.counts.front().is_some_and(|(oldest, _)| minute - oldest >= MINUTES_MAX as i64) {
            self.counts.pop_front();
        }
    }

    fn last_minute(&self) -> Option<i64> {
        self.counts.back().map(|(minute, _)| *minute)
    }

    /// Returns the count of the newest minute with activity.
    #[must_use]
    pub fn newest(&self) -> u32 {
        self.counts.back().map_or(0, |(_, count)| *count)
    }

    /// Returns one count per minute, from the newest minute with activity back to the oldest.
    #[must_use]
    pub fn data(&self) -> Vec<u32> {
        let (Some((oldest, _)), Some((newest, _))) = (self.counts.front(), self.counts.back()) else {
            return Vec::new();
        };
        let mut data = vec![0; usize::try_from(newest - oldest).unwrap_or(0) + 1];
        for (minute, count) in &self.counts {
            data[usize::try_from(newest - minute).unwrap_or(0)] = *count;
        }
        data
    }
}

#[derive(Clone, Debug, Default)]
pub(crate) struct QueueMinutes {
    pub(crate) completed: Minutes,
    pub(crate) failed: Minutes,
}

impl QueueMinutes {
    fn series(&self) -> [&Minutes; 2] {
        [&self.completed, &self.failed]
    }
}

/// The per-minute counts of all queues. Queues beyond the limit have only totals.
#[derive(Debug, Default)]
pub(crate) struct AllMinutes {
    queues: HashMap<Arc<str>, QueueMinutes>,
}

impl AllMinutes {
    pub(crate) fn of(&self, queue: &str) -> Option<&QueueMinutes> {
        self.queues.get(queue)
    }

    /// Records the jobs that finished between two samples of a queue's totals.
    pub(crate) fn record_delta(&mut self, queue: &Arc<str>, at: Timestamp, now: Totals, before: Totals) {
        let completed = now.completed.saturating_sub(before.completed);
        let failed = now.failed.saturating_sub(before.failed);
        self.add(queue, at, completed, failed);
    }

    fn add(&mut self, queue: &Arc<str>, at: Timestamp, completed: u64, failed: u64) {
        if completed + failed == 0 {
            return;
        }
        if !self.queues.contains_key(queue) && self.queues.len() >= MINUTES_QUEUES_MAX {
            return;
        }
        let line = self.queues.entry(Arc::clone(queue)).or_default();
        line.completed.add(at, completed);
        line.failed.add(at, failed);
    }

    /// Drops the oldest minutes if all queues together exceed the limit. Called once per minute.
    pub(crate) fn prune(&mut self) {
        let held = |lines: &HashMap<Arc<str>, QueueMinutes>| -> usize {
            lines.values().flat_map(QueueMinutes::series).map(|series| series.counts.len()).sum()
        };
        while held(&self.queues) > MINUTES_TOTAL_MAX {
            let series = || self.queues.values().flat_map(QueueMinutes::series);
            let oldest = series().filter_map(|series| series.counts.front()).map(|(minute, _)| *minute).min();
            let newest = series().filter_map(Minutes::last_minute).max();
            let (Some(oldest), Some(newest)) = (oldest, newest) else { return };
            // Drop a quarter of the time range at once, so that this rarely repeats.
            let until = oldest + (newest - oldest) / 4 + 1;
            for line in self.queues.values_mut() {
                for counts in [&mut line.completed.counts, &mut line.failed.counts] {
                    counts.retain(|(minute, _)| *minute >= until);
                }
            }
        }
    }

    /// Removes the counts of an obliterated queue.
    pub(crate) fn remove(&mut self, queue: &str) {
        self.queues.remove(queue);
    }
}

#[cfg(test)]
#[path = "per_minute_tests.rs"]
mod per_minute_tests;
