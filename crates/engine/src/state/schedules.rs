//! Schedule storage.

use crate::model::schedule::{Schedule, ScheduleId};
use rustc_hash::FxHashMap;
use std::collections::BTreeMap;
use std::sync::Arc;

/// The schedules, indexed by ID and by name.
#[derive(Debug, Default)]
pub(crate) struct Schedules {
    all: FxHashMap<ScheduleId, Schedule>,
    by_name: BTreeMap<Arc<str>, ScheduleId>,
}

impl Schedules {
    pub(crate) fn len(&self) -> usize {
        self.all.len()
    }

    pub(crate) fn get(&self, id: ScheduleId) -> Option<&Schedule> {
        self.all.get(&id)
    }

    pub(crate) fn get_mut(&mut self, id: ScheduleId) -> Option<&mut Schedule> {
        self.all.get_mut(&id)
    }

    pub(crate) fn find(&self, name: &str) -> Option<&Schedule> {
        self.all.get(self.by_name.get(name)?)
    }

    /// Iterates in name order.
    pub(crate) fn iter(&self) -> impl Iterator<Item = &Schedule> {
        self.by_name.values().map(|id| &self.all[id])
    }

    /// Adds a schedule, or replaces the one with the same ID, which must have the same name.
    pub(crate) fn put(&mut self, schedule: Schedule) {
        self.by_name.insert(schedule.rule.name.clone(), schedule.id);
        self.all.insert(schedule.id, schedule);
    }

    pub(crate) fn remove(&mut self, id: ScheduleId) -> Option<Schedule> {
        let schedule = self.all.remove(&id)?;
        self.by_name.remove(&schedule.rule.name);
        Some(schedule)
    }
}
