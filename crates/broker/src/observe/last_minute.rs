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
    pub collapsed: u32,
    /// Jobs that completed or failed.
    pub ended: u32,
}

/// The last minute of every active queue.
#[derive(Debug, Default)]
pub struct LastMinute {
    /// The current second, counted from the Unix epoch.
    second: i64,
    /// The totals at the start of the current second.
    seen: HashMap<Arc<str>, Totals>,
    lines: HashMap<Arc<str>, Line>,
    minutes: AllMinutes,
}

#[derive(Debug)]
struct Line {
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
    pub(crate) fn begin_anew(&mut self, now: Timestamp) {
        self.second = second_of(now);
        self.lines.clear();
    }

    /// Starts a new second, and attributes the growth of the totals to the previous one.
    pub(crate) fn roll<'a>(&mut self, now: Timestamp, totals: impl Iterator<Item = (&'a Arc<str>, Totals)>) {
        let mut seen = HashMap::with_capacity(self.seen.len());
        for (queue, totals) in totals {
            let before = self.seen.get(queue).copied().unwrap_or_default();
            let grown = |now: u64, before: u64| u32::try_from(now.saturating_sub(before)).unwrap_or(u32::MAX);
            let happened = Second {
                added: grown(totals.pushed, before.pushed),
                collapsed: grown(totals.deduplicated, before.deduplicated),
                ended: grown(totals.completed + totals.failed, before.completed + before.failed),
            };
            if happened != Second::default() {
                self.write(queue, happened);
            }
            self.minutes.grown(queue, Timestamp(self.second * 1_000), totals, before);
            seen.insert(Arc::clone(queue), totals);
        }
        self.seen = seen;
        let minute_ends = self.second.div_euclid(60) != second_of(now).div_euclid(60);
        self.second = second_of(now);
        if minute_ends {
            self.minutes.thin();
        }
        let oldest = self.second - SECONDS as i64;
        self.lines.retain(|_, line| line.newest >= oldest);
    }

    /// Returns a queue's last full seconds, oldest first. Empty if the queue had no activity.
    #[must_use]
    pub fn of(&self, queue: &str, now: Timestamp) -> Vec<Second> {
        let Some(line) = self.lines.get(queue) else { return Vec::new() };
        let end = second_of(now);
        (end - SECONDS as i64..end).map(|second| line.at(second)).collect()
    }

    /// Returns the per-minute counts of permanently failed jobs if `failed`, and otherwise of completed jobs. `totals` are the queue's
    /// current totals.
    #[must_use]
    pub fn minutes(&self, queue: &str, failed: bool, totals: Totals, now: Timestamp) -> Minutes {
        let of = |totals: &Totals| if failed { totals.failed } else { totals.completed };
        let line = self.minutes.of(queue);
        let mut minutes =
            line.map(|line| if failed { &line.failed } else { &line.completed }).cloned().unwrap_or_default();
        // Add the current second's count. For a queue without per-minute counts, add its whole total.
        let before = if line.is_none() { 0 } else { self.seen.get(queue).map_or(0, of) };
        minutes.add(now, of(&totals).saturating_sub(before));
        minutes
    }

    /// Handles the queues that a turn has removed. Jobs that finished during the current second still count for a forgotten queue. An
    /// obliterated queue loses its per-minute counts.
    pub(crate) fn leave(&mut self, now: Timestamp, effects: &Effects) {
        for (queue, totals) in &effects.dropped_queues {
            let before = self.seen.remove(queue).unwrap_or_default();
            self.minutes.grown(queue, now, *totals, before);
        }
        for queue in &effects.obliterated {
            self.minutes.forget(queue);
            self.seen.remove(queue);
        }
    }

    fn write(&mut self, queue: &Arc<str>, happened: Second) {
        if !self.lines.contains_key(queue) && self.lines.len() >= LAST_MINUTE_QUEUES_MAX {
            return;
        }
        let second = self.second;
        let fresh = || Line { newest: second, slots: [Second::default(); SECONDS] };
        let line = self.lines.entry(Arc::clone(queue)).or_insert_with(fresh);
        let skipped = (second - line.newest).clamp(0, SECONDS as i64);
        for back in 0..skipped {
            line.slots[slot(second - back)] = Second::default();
        }
        line.newest = second;
        line.slots[slot(second)] = happened;
    }
}

impl Line {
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
