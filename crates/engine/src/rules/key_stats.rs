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
const WRITTEN_AFTER: Millis = Millis(1_000);
/// Maximum number of keys whose counters are written in one turn, to keep turns short.
const AT_ONCE_MAX: usize = 512;
/// The delay between batches while more keys are waiting.
const BETWEEN: Millis = Millis(100);

impl Engine {
    /// Updates a key's counters and schedules their write.
    pub(crate) fn count_for_key(&mut self, entry: EntryId, now: Timestamp, change: impl FnOnce(&mut KeyStats)) {
        if !self.keys.count(entry, change) {
            return;
        }
        if self.dirty.has_key(entry) || !self.stats_to_write.is_waiting.insert(entry) {
            return;
        }
        self.stats_to_write.waiting.push_back(entry);
        if self.stats_to_write.due.is_none() {
            self.set_stats_due(now.plus(WRITTEN_AFTER));
        }
    }

    /// Writes the batch of counters that have waited longest.
    pub(crate) fn stats_due(&mut self, now: Timestamp) {
        self.cancel_stats();
        self.write_stats(AT_ONCE_MAX);
        if !self.stats_to_write.waiting.is_empty() {
            self.set_stats_due(now.plus(BETWEEN));
        }
    }

    /// Includes all deferred writes in the current turn. Call it when there may be no further turn.
    pub fn write_all(&mut self) {
        self.write_stats(usize::MAX);
        self.cancel_stats();
    }

    fn cancel_stats(&mut self) {
        if let Some(due) = self.stats_to_write.due.take() {
            self.timers.cancel(due, Timer::KeyStats);
        }
    }

    /// Restarts the write delay from `now` after a clock correction.
    pub(crate) fn set_stats_right(&mut self, now: Timestamp) {
        if self.stats_to_write.due.is_some() {
            self.cancel_stats();
            self.set_stats_due(now.plus(WRITTEN_AFTER));
        }
    }

    fn write_stats(&mut self, most: usize) {
        for _ in 0..most {
            let Some(entry) = self.stats_to_write.waiting.pop_front() else { return };
            self.stats_to_write.is_waiting.remove(&entry);
            if self.keys.get(entry).is_some() {
                self.dirty.key(entry);
            }
        }
    }

    fn set_stats_due(&mut self, at: Timestamp) {
        self.stats_to_write.due = Some(at);
        self.timers.set(at, Timer::KeyStats);
    }
}

#[cfg(test)]
#[path = "key_stats_tests.rs"]
mod key_stats_tests;
