//! The state of a queue's groups: their queued and active counts, and whatever blocks them.
//!
//! A group exists only while its state differs from the default. Whether it can be served depends on the limits in a worker's pull
//! (docs/protocol.md, "Groups"): a limit stored for the group overrides the worker's limit, but applies only if the worker has one. Pauses
//! and holds always apply.

use crate::model::settings::{GroupLimits, GroupSettings, Rate};
use crate::time::{Millis, Timestamp};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// A count of job starts. Each rate has its own window, so that workers with different rates do not reset each other's windows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct RateWindow {
    pub(crate) rate: Rate,
    pub(crate) expires_at: Timestamp,
    /// Jobs started since the window opened, including those pulled with a different rate.
    pub(crate) starts: u64,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Group {
    /// Ready and delayed jobs.
    pub(crate) queued: u64,
    pub(crate) active: u64,
    pub(crate) settings: GroupSettings,
    /// Not persisted. All are open, because a timer removes each window when it expires.
    pub(crate) windows: Vec<RateWindow>,
}

impl Group {
    /// Returns whether a worker with these limits may take a job from the group now.
    pub(crate) fn is_available(&self, limits: &GroupLimits) -> bool {
        let GroupSettings { paused, held_until, rate, concurrency } = self.settings;
        if paused || held_until.is_some() {
            return false;
        }
        let max = limits.concurrency.map(|own| concurrency.unwrap_or(own));
        let rate = limits.rate.map(|own| rate.unwrap_or(own));
        let window = rate.and_then(|rate| self.windows.iter().find(|window| window.rate == rate));
        max.is_none_or(|max| self.active < max) && window.is_none_or(|window| window.starts < window.rate.max)
    }

    /// Shifts the group's deadlines after the clock was set back by `by` with no time elapsed.
    pub(crate) fn set_back(&mut self, by: Millis) {
        self.settings.held_until.iter_mut().for_each(|end| *end = end.minus(by));
        self.windows.iter_mut().for_each(|window| window.expires_at = window.expires_at.minus(by));
    }

    /// Returns the expiration times of the group's hold and rate windows.
    pub(crate) fn expirations(&self) -> impl Iterator<Item = Timestamp> {
        self.settings.held_until.into_iter().chain(self.windows.iter().map(|window| window.expires_at))
    }
}

/// The groups of one queue.
#[derive(Debug, Default)]
pub(crate) struct Groups {
    by_name: BTreeMap<Arc<str>, Group>,
    /// The expiration times of all holds and rate windows.
    expirations: BTreeSet<(Timestamp, Arc<str>)>,
    /// The time of the timer that is set for the earliest expiration.
    pub(crate) timer: Option<Timestamp>,
    /// Ready and delayed jobs of all groups.
    queued: u64,
}

impl Groups {
    pub(crate) fn get(&self, name: &str) -> Option<&Group> {
        self.by_name.get(name)
    }

    pub(crate) fn settings(&self, name: &str) -> GroupSettings {
        self.get(name).map_or(GroupSettings::default(), |group| group.settings)
    }

    /// Iterates in name order.
    pub(crate) fn iter(&self) -> impl Iterator<Item = (&Arc<str>, &Group)> {
        self.by_name.iter()
    }

    pub(crate) fn len(&self) -> usize {
        self.by_name.len()
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.by_name.is_empty()
    }

    pub(crate) fn queued(&self) -> u64 {
        self.queued
    }

    pub(crate) fn is_available(&self, name: &str, limits: &GroupLimits) -> bool {
        self.get(name).is_none_or(|group| group.is_available(limits))
    }

    /// Applies a change to a group, creating the group if needed and removing it if it returns to the default state.
    pub(crate) fn change<T>(&mut self, name: &Arc<str>, how: impl FnOnce(&mut Group) -> T) -> T {
        let group = self.by_name.entry(name.clone()).or_default();
        for end in group.expirations() {
            self.expirations.remove(&(end, name.clone()));
        }
        self.queued -= group.queued;
        let changed = how(group);
        self.queued += group.queued;
        for end in group.expirations() {
            self.expirations.insert((end, name.clone()));
        }
        if *group == Group::default() {
            self.by_name.remove(name);
        }
        changed
    }

    /// Counts a job start in every rate window of the group, first opening a window for the effective rate if there is none.
    pub(crate) fn take(&mut self, name: &Arc<str>, limits: &GroupLimits, now: Timestamp) {
        let Some(own) = limits.rate else { return };
        self.change(name, |group| {
            let rate = group.settings.rate.unwrap_or(own);
            if !group.windows.iter().any(|window| window.rate == rate) {
                group.windows.push(RateWindow { rate, expires_at: now.plus(rate.duration), starts: 0 });
            }
            group.windows.iter_mut().for_each(|window| window.starts += 1);
        });
    }

    /// Finds the earliest expiration by scanning all groups instead of using the index.
    pub(crate) fn first_expiration(&self) -> Option<Timestamp> {
        self.by_name.values().flat_map(Group::expirations).min()
    }

    pub(crate) fn next_expiration(&self) -> Option<Timestamp> {
        self.expirations.first().map(|(at, _)| *at)
    }

    /// Removes expired holds and rate windows. Returns the affected groups, each with whether its row changed.
    pub(crate) fn expire_due(&mut self, now: Timestamp) -> Vec<(Arc<str>, bool)> {
        let mut ended = Vec::new();
        while let Some((_, name)) = self.expirations.first().filter(|(at, _)| at.is_due(now)).cloned() {
            let was_held = self.change(&name, |group| {
                group.windows.retain(|window| !window.expires_at.is_due(now));
                let over = group.settings.held_until.filter(|end| end.is_due(now));
                group.settings.held_until = group.settings.held_until.filter(|end| !end.is_due(now));
                over.is_some()
            });
            ended.push((name, was_held));
        }
        ended
    }
}
