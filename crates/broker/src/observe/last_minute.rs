//! Per-second counts for each queue over the last minute, for the sparklines in the UI.
//!
//! The counts are differences between the engine's totals, sampled once per second, so they cost nothing on the hot path. A queue has a
//! chart only if it was active within the last minute, and at most `LAST_MINUTE_QUEUES_MAX` queues have one.

use crate::common::limits::LAST_MINUTE_QUEUES_MAX;
use crate::observe::per_minute::{AllMinutes, Minutes};
use onceover_engine::api::effects::Effects;
use onceover_engine::api::reply::Totals;
use onceover_engine::time::Timestamp;
use std::collections::HashMap;
use std::sync::Arc;

/// The number of seconds that are kept.
pub const SECONDS: usize = 60;

/// The counts of one second.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Second {
    /// Jobs created.
    pub added: u32,
    /// Deduplicated adds.
    pub deduplicated: u32,
    /// Jobs that completed or failed.
    pub finished: u32,
}

/// The last minute of every active queue.
#[derive(Debug, Default)]
pub struct LastMinute {
    /// The current second, counted from the Unix epoch.
    second: i64,
    /// The totals at the start of the current second.
    last_totals: HashMap<Arc<str>, Totals>,
    series: HashMap<Arc<str>, Series>,
    minutes: AllMinutes,
}

#[derive(Debug)]
struct Series {
    /// The second that was written last.
    newest: i64,
    /// Indexed by second modulo the length. Seconds after `newest` count as empty.
    slots: [Second; SECONDS],
}

impl LastMinute {
    /// Returns whether a new second has begun, so that [`LastMinute::roll`] must be called.
    pub(crate) fn is_due(&self, now: Timestamp) -> bool {
        second_of(now) > self.second
    }

    /// Resets the charts after the clock was set back.
    pub(crate) fn reset(&mut self, now: Timestamp) {
        self.second = second_of(now);
        self.series.clear();
    }

    /// Starts a new second, and attributes the growth of the totals to the previous one.
    pub(crate) fn roll<'a>(&mut self, now: Timestamp, totals: impl Iterator<Item = (&'a Arc<str>, Totals)>) {
        let mut seen = HashMap::with_capacity(self.last_totals.len());
        for (queue, totals) in totals {
            let before = self.last_totals.get(queue).copied().unwrap_or_default();
            let increase = |now: u64, before: u64| u32::try_from(now.saturating_sub(before)).unwrap_or(u32::MAX);
            let counts = Second {
                added: increase(totals.pushed, before.pushed),
                deduplicated: increase(totals.deduplicated, before.deduplicated),
                finished: increase(totals.completed + totals.failed, before.completed + before.failed),
            };
            if counts != Second::default() {
                self.write(queue, counts);
            }
            self.minutes.record_delta(queue, Timestamp(self.second * 1_000), totals, before);
            seen.insert(Arc::clone(queue), totals);
        }
        self.last_totals = seen;
        let minute_ends = self.second.div_euclid(60) != second_of(now).div_euclid(60);
        self.second = second_of(now);
        if minute_ends {
            self.minutes.prune();
        }
        let oldest = self.second - SECONDS as i64;
        self.series.retain(|_, series| series.newest >= oldest);
    }

    /// Returns a queue's last full seconds, oldest first. Empty if the queue had no activity.
    #[must_use]
    pub fn of(&self, queue: &str, now: Timestamp) -> Vec<Second> {
        let Some(series) = self.series.get(queue) else { return Vec::new() };
        let end = second_of(now);
        (end - SECONDS as i64..end).map(|second| series.at(second)).collect()
    }

    /// Returns the per-minute counts of permanently failed jobs if `failed`, and otherwise of completed jobs. `totals` are the queue's
    /// current totals.
    #[must_use]
    pub fn minutes(&self, queue: &str, failed: bool, totals: Totals, now: Timestamp) -> Minutes {
        let of = |totals: &Totals| if failed { totals.failed } else { totals.completed };
        let series = self.minutes.of(queue);
        let mut minutes =
            series.map(|series| if failed { &series.failed } else { &series.completed }).cloned().unwrap_or_default();
        // Add the current second's count. For a queue without per-minute counts, add its whole total.
        let before = if series.is_none() { 0 } else { self.last_totals.get(queue).map_or(0, of) };
        minutes.add(now, of(&totals).saturating_sub(before));
        minutes
    }

    /// Handles the queues that a turn has removed. Jobs that finished during the current second still count for a forgotten queue. An
    /// obliterated queue loses its per-minute counts.
    pub(crate) fn remove_queues(&mut self, now: Timestamp, effects: &Effects) {
        for (queue, totals) in &effects.dropped_queues {
            let before = self.last_totals.remove(queue).unwrap_or_default();
            self.minutes.record_delta(queue, now, *totals, before);
        }
        for queue in &effects.obliterated {
            self.minutes.remove(queue);
            self.last_totals.remove(queue);
        }
    }

    fn write(&mut self, queue: &Arc<str>, counts: Second) {
        if !self.series.contains_key(queue) && self.series.len() >= LAST_MINUTE_QUEUES_MAX {
            return;
        }
        let second = self.second;
        let empty_series = || Series { newest: second, slots: [Second::default(); SECONDS] };
        let series = self.series.entry(Arc::clone(queue)).or_insert_with(empty_series);
        let skipped = (second - series.newest).clamp(0, SECONDS as i64);
        for back in 0..skipped {
            series.slots[slot(second - back)] = Second::default();
        }
        series.newest = second;
        series.slots[slot(second)] = counts;
    }
}

impl Series {
    fn at(&self, second: i64) -> Second {
        let kept = second > self.newest - SECONDS as i64 && second <= self.newest;
        if kept { self.slots[slot(second)] } else { Second::default() }
    }
}

fn second_of(now: Timestamp) -> i64 {
    now.0.div_euclid(1_000)
}

fn slot(second: i64) -> usize {
    second.rem_euclid(SECONDS as i64) as usize
}

#[cfg(test)]
#[path = "last_minute_tests.rs"]
mod last_minute_tests;
