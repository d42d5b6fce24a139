//! Deferred writing of key counters.
//!
//! A deduplicated add changes only its key's counters. Writing a row each time would cost more than the rest of the add, and no response
//! depends on the counters. They are therefore written shortly afterward in bounded batches, or with the key's next change. A clean
//! shutdown writes them all. A killed process loses the last second of counts, or several seconds if thousands of keys changed.

use crate::model::ids::EntryId;
use crate::model::key::KeyStats;
use crate::state::Engine;
use crate::state::timers::Timer;
use crate::time::{Millis, Timestamp};

/// The delay between the first unwritten change to a key's counters and the write.
const WRITE_DELAY: Millis = Millis(1_000);
/// Maximum number of keys whose counters are written in one turn, to keep turns short.
const BATCH_MAX: usize = 512;
/// The delay between batches while more keys are waiting.
const BATCH_INTERVAL: Millis = Millis(100);

impl Engine {
    /// Updates a key's counters and schedules their write.
    pub(crate) fn count_for_key(&mut self, entry: EntryId, now: Timestamp, change: impl FnOnce(&mut KeyStats)) {
        if !self.keys.count(entry, change) {
            return;
        }
        if self.dirty.has_key(entry) || !self.pending_stats.is_waiting.insert(entry) {
            return;
        }
        self.pending_stats.waiting.push_back(entry);
        if self.pending_stats.due.is_none() {
            self.set_stats_due(now.plus(WRITE_DELAY));
        }
    }

    /// Writes the batch of counters that have waited longest.
    pub(crate) fn stats_due(&mut self, now: Timestamp) {
        self.cancel_stats();
        self.write_stats(BATCH_MAX);
        if !self.pending_stats.waiting.is_empty() {
            self.set_stats_due(now.plus(BATCH_INTERVAL));
        }
    }

    /// Includes all deferred writes in the current turn. Call it when there may be no further turn.
    pub fn write_all(&mut self) {
        self.write_stats(usize::MAX);
        self.cancel_stats();
    }

    fn cancel_stats(&mut self) {
        if let Some(due) = self.pending_stats.due.take() {
            self.timers.cancel(due, Timer::KeyStats);
        }
    }

    /// Restarts the write delay from `now` after a clock correction.
    pub(crate) fn reschedule_stats(&mut self, now: Timestamp) {
        if self.pending_stats.due.is_some() {
            self.cancel_stats();
            self.set_stats_due(now.plus(WRITE_DELAY));
        }
    }

    fn write_stats(&mut self, max: usize) {
        for _ in 0..max {
            let Some(entry) = self.pending_stats.waiting.pop_front() else { return };
            self.pending_stats.is_waiting.remove(&entry);
            if self.keys.get(entry).is_some() {
                self.dirty.key(entry);
            }
        }
    }

    fn set_stats_due(&mut self, at: Timestamp) {
        self.pending_stats.due = Some(at);
        self.timers.set(at, Timer::KeyStats);
    }
}

#[cfg(test)]
#[path = "key_stats_tests.rs"]
mod key_stats_tests;
