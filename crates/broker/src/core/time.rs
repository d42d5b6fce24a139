//! Updates the core when time passes, the clock jumps or the time zones change.

use super::Core;
use crate::common::clock::Jump;
use onceover_engine::time::Timestamp;
use onceover_engine::time::calendar::Zones;
use onceover_store::Storage;

impl<S: Storage> Core<S> {
    #[must_use]
    pub fn opened_at(&self) -> Timestamp {
        self.opened_at
    }

    /// Updates the charts, at most once per second.
    #[inline]
    pub(super) fn sample(&mut self, now: Timestamp) {
        if self.last_minute.is_due(now) {
            let scripted = self.history.scripted.iter().map(|(queue, totals)| (queue, *totals));
            self.last_minute.roll(now, self.engine.queue_totals().chain(scripted));
            self.history.tick(now, &self.engine);
        }
    }

    /// Adjusts to a clock jump to `now`, so that no wait gets longer. Call this before the first turn with the new time.
    pub fn clock_jumped(&mut self, now: Timestamp, jump: Jump) {
        match jump {
            Jump::Ahead(by) => self.engine.apply_clock_jump(by),
            Jump::Back { by, since } => {
                self.engine.correct_clock(now, since.plus(self.clock_offset.get()), by);
                self.last_minute.reset(now);
                self.history.set_back(now, by, &mut self.storage);
            }
        }
        self.notices.clock(now, jump);
        self.revision += 1;
    }

    /// Applies a change of the local time zone or the time zone database.
    pub fn zones_changed(&mut self, now: Timestamp, zones: Zones) {
        self.engine.set_zones(now, zones);
        self.revision += 1;
    }
}
