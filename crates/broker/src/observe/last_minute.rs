//! What happened in each queue, second by second over the last minute, for the small curves in the app.
//!
//! It is fed with the engine's totals once a second and makes the differences itself, so the hot path knows nothing of
//! it. A queue takes room only while something happened in it within that minute, and at most `LAST_MINUTE_QUEUES_MAX` have
//! a curve.

use crate::common::limits::LAST_MINUTE_QUEUES_MAX;
use crate::observe::per_minute::{AllMinutes, Minutes};
use onceover_engine::api::effects::Effects;
use onceover_engine::api::reply::Totals;
use onceover_engine::time::Timestamp;
use std::collections::HashMap;
use std::sync::Arc;

/// Seconds that are remembered.
pub const SECONDS: usize = 60;

/// What happened in one second.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Second {
    /// Jobs made.
    pub added: u32,
    /// Adds that made none because another job stands for them.
    pub collapsed: u32,
    /// Jobs that ended, well or badly.
    pub ended: u32,
}

/// The last minute of every queue in which something happened.
#[derive(Debug, Default)]
pub struct LastMinute {
    /// The second that is still running, counted from 1970.
    second: i64,
    /// Totals when that second began.
    seen: HashMap<Arc<str>, Totals>,
    lines: HashMap<Arc<str>, Line>,
    minutes: AllMinutes,
}

#[derive(Debug)]
struct Line {
    /// The second that was written last.
    newest: i64,
    /// By second modulo the length; seconds after `newest` are to be read as empty.
    slots: [Second; SECONDS],
}

impl LastMinute {
    /// Whether a new second has begun, so that [`LastMinute::roll`] has something to do.
    pub(crate) fn is_due(&self, now: Timestamp) -> bool {
        second_of(now) > self.second
    }

    /// The clock was set back: the curves begin anew.
    pub(crate) fn begin_anew(&mut self, now: Timestamp) {
        self.second = second_of(now);
        self.lines.clear();
    }

    /// A new second has begun: what the totals grew by happened in the one before.
    pub(crate) fn roll<'a>(&mut self, now: Timestamp, totals: impl Iterator<Item = (&'a Arc<str>, Totals)>) {
        let mut seen = HashMap::with_capacity(self.seen.len());
        for (queue, totals) in totals {
            let before = self.seen.get(queue).copied().unwrap_or_default();
            let grown = |now: u64, before: u64| u32::try_from(now.saturating_sub(before)).unwrap_or(u32::MAX);
            let happened = Second {
                added: grown(totals.pushed, before.pushed),
                collapsed: grown(totals.collapsed, before.collapsed),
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

    /// The last full seconds of a queue, oldest first; empty when nothing happened in them.
    #[must_use]
    pub fn of(&self, queue: &str, now: Timestamp) -> Vec<Second> {
        let Some(line) = self.lines.get(queue) else { return Vec::new() };
        let end = second_of(now);
        (end - SECONDS as i64..end).map(|second| line.at(second)).collect()
    }

    /// How many jobs ended in each minute: those that failed for good if `failed`, else those that completed. `totals`
    /// are the queue's current ones.
    #[must_use]
    pub fn minutes(&self, queue: &str, failed: bool, totals: Totals, now: Timestamp) -> Minutes {
        let of = |totals: &Totals| if failed { totals.failed } else { totals.completed };
        let line = self.minutes.of(queue);
        let mut minutes =
            line.map(|line| if failed { &line.failed } else { &line.completed }).cloned().unwrap_or_default();
        // Adds what the running second has brought; for a queue without minutes, everything that ever ended in it.
        let before = if line.is_none() { 0 } else { self.seen.get(queue).map_or(0, of) };
        minutes.add(now, of(&totals).saturating_sub(before));
        minutes
    }

    /// Takes out the queues that a turn has removed. What ended in forgotten ones since the last second began still
    /// counts; nothing is kept of obliterated ones.
    pub(crate) fn leave(&mut self, now: Timestamp, effects: &Effects) {
        for (queue, totals) in &effects.forgotten {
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
