//! Counts the ticks of each schedule, so that a list can show them as one row. A tick is the add of a scheduled run.

use crate::add_log::{AddEntry, AddLog, AddSource};
use hashbrown::{DefaultHashBuilder, HashMap};
use onceover_engine::model::key::DecisionCode;
use std::hash::BuildHasher;

/// The ticks of one schedule that are in the log.
#[derive(Clone, Copy, Debug, Default)]
pub struct Ticks {
    pub newest: u64,
    pub count: u64,
}

/// Stores [`Ticks`] by the seeded 64-bit hash of [`AddEntry::tick_of`].
#[derive(Debug, Default)]
pub(crate) struct TickIndex {
    by_schedule: HashMap<u64, Ticks>,
    hasher: DefaultHashBuilder,
}

impl TickIndex {
    #[inline]
    pub(crate) fn insert(&mut self, entry: &AddEntry) {
        let Some(schedule) = entry.tick_of() else { return };
        let ticks = self.by_schedule.entry(self.hasher.hash_one(schedule)).or_default();
        ticks.newest = entry.seq;
        ticks.count += 1;
    }

    /// Forgets the oldest entry.
    #[inline]
    pub(crate) fn evict(&mut self, entry: &AddEntry) {
        let Some(hash) = entry.tick_of().map(|schedule| self.hasher.hash_one(schedule)) else { return };
        match self.by_schedule.get_mut(&hash) {
            Some(ticks) if ticks.count > 1 => ticks.count -= 1,
            _ => _ = self.by_schedule.remove(&hash),
        }
    }

    /// Adds `by` to all sequence numbers.
    pub(crate) fn shift(&mut self, by: u64) {
        self.by_schedule.values_mut().for_each(|ticks| ticks.newest += by);
    }
}

impl AddEntry {
    /// Returns what the ticks in one row share: the queue, the schedule and the decision. For BullMQ and Bull, the schedule is a part
    /// of the job ID.
    #[must_use]
    #[inline]
    pub fn tick_of(&self) -> Option<(&str, &str, &str)> {
        if let Some(record) = self.decided() {
            let spec = &record.add.spec;
            let schedule = spec.rare.as_ref()?.schedule.as_deref()?;
            return matches!(self.source, AddSource::Broker)
                .then(|| (&*spec.queue, schedule, record.decision.code.as_str()));
        }
        let add = self.scripted().filter(|add| add.decision == Some(DecisionCode::Created))?;
        let (schedule, _) = add.job.as_deref()?.strip_prefix("repeat:")?.rsplit_once(':')?;
        Some((&add.queue, schedule, DecisionCode::Created.as_str()))
    }
}

impl AddLog {
    /// Returns the ticks of the schedule that an entry is a tick of.
    #[must_use]
    pub fn ticks(&self, entry: &AddEntry) -> Option<Ticks> {
        let index = if entry.has_identity() { &self.keyed.ticks } else { &self.plain.ticks };
        index.by_schedule.get(&index.hasher.hash_one(entry.tick_of()?)).copied()
    }

    /// Counts the ticks that are not the newest of their schedule.
    #[must_use]
    pub fn older_ticks(&self) -> u64 {
        let all = self.keyed.ticks.by_schedule.values().chain(self.plain.ticks.by_schedule.values());
        all.map(|ticks| ticks.count - 1).sum()
    }
}
