//! Groups similar adds: those with the same queue, identity and decision within a 10s interval. Groups are updated as adds are logged, so
//! that a busy log can be summarized in a few rows without scanning it.
//!
//! Intervals are aligned to the clock, not to a group's first add. Groups are ordered by their first add, and stop growing when their
//! interval ends.

use crate::add_log::{AddEntry, LoggedAdd};
use hashbrown::{DefaultHashBuilder, HashMap};
use onceover_engine::model::ids::JobId;
use std::collections::VecDeque;
use std::hash::BuildHasher;

/// The length of a group's interval.
const SPAN_MS: i64 = 10_000;

/// A group of similar adds in the log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Group {
    /// The sequence number of the first add, which identifies the group.
    pub oldest: u64,
    /// The sequence number of the newest add.
    pub newest: u64,
    /// The number of adds, including those that the log has evicted.
    pub count: u64,
}

/// The groups of one ring of the log.
#[derive(Debug, Default)]
pub(crate) struct GroupIndex {
    /// In the order of their first adds.
    groups: VecDeque<Group>,
    /// How many groups have been removed from the front of `groups`.
    evicted: u64,
    /// The groups that can still grow, by the hash of their [`GroupKey`]. The value is the group's index, counting removed groups. A collision
    /// only splits a group into several rows, so a fast hash is enough, provided it is seeded so that clients cannot cause collisions.
    open: HashMap<u64, u64>,
    /// The index of the interval that `open` covers, counted from the Unix epoch.
    span: i64,
    hasher: DefaultHashBuilder,
}

impl GroupIndex {
    /// Returns the groups in the order of their first adds.
    pub(crate) fn groups(&self) -> &VecDeque<Group> {
        &self.groups
    }

    /// Returns the group whose first add has this sequence number.
    pub(crate) fn get(&self, oldest: u64) -> Option<Group> {
        let at = self.groups.partition_point(|group| group.oldest < oldest);
        self.groups.get(at).copied().filter(|group| group.oldest == oldest)
    }

    /// Counts an add that is about to enter the ring. `newest_of` looks up a group's newest add by its sequence number.
    pub(crate) fn record<'a>(&mut self, entry: &AddEntry, newest_of: impl Fn(u64) -> Option<&'a AddEntry>) {
        let span = entry.at().0.div_euclid(SPAN_MS);
        if span != self.span {
            self.span = span;
            self.open.clear();
        }
        let hash = self.hasher.hash_one(group_key(entry));
        let position = self.open.get(&hash).and_then(|before| usize::try_from(before.checked_sub(self.evicted)?).ok());
        if let Some(group) = position.and_then(|position| self.groups.get_mut(position))
            && newest_of(group.newest).is_some_and(|newest| same(newest, entry))
        {
            group.newest = entry.seq;
            group.count += 1;
            return;
        }
        self.open.insert(hash, self.evicted + self.groups.len() as u64);
        self.groups.push_back(Group { oldest: entry.seq, newest: entry.seq, count: 1 });
    }

    /// Removes the oldest groups whose adds all precede `seq`, after the ring has evicted those adds.
    pub(crate) fn evict_before(&mut self, seq: u64) {
        while self.groups.pop_front_if(|group| group.newest < seq).is_some() {
            self.evicted += 1;
        }
    }

    /// Adds `by` to all sequence numbers, to continue after the log of the previous database.
    pub(crate) fn shift(&mut self, by: u64) {
        for group in &mut self.groups {
            group.oldest += by;
            group.newest += by;
        }
    }
}

/// The grouping key: queue, identity and decision. Adds without a deduplication key or custom ID are grouped by job name.
#[derive(PartialEq, Hash)]
struct GroupKey<'a> {
    decision: u8,
    key: Option<&'a str>,
    /// The custom ID of an add that reached the engine.
    id: Option<&'a JobId>,
    /// The custom ID of any other add.
    id_text: Option<&'a str>,
    name: Option<&'a str>,
    queue: Option<&'a str>,
}

#[inline(always)]
fn group_key(entry: &AddEntry) -> GroupKey<'_> {
    let (queue, key) = (entry.queue(), entry.key());
    let (decision, id, id_text) = match &entry.add {
        LoggedAdd::Decided(record) => (record.decision.code as u8, record.add.custom_id.as_ref(), None),
        LoggedAdd::Invalid(rejected) => (u8::MAX, None, rejected.add.custom_id.as_deref()),
        LoggedAdd::Scripted(add) => (add.decision.map_or(u8::MAX, |code| code as u8), None, add.custom_id.as_deref()),
    };
    let name = if key.is_none() && id.is_none() && id_text.is_none() { entry.name() } else { None };
    GroupKey { decision, key, id, id_text, name, queue }
}

/// Returns whether two adds belong in the same group, ignoring their times.
pub(crate) fn same(one: &AddEntry, other: &AddEntry) -> bool {
    group_key(one) == group_key(other) && one.fault() == other.fault()
}

#[cfg(test)]
#[path = "add_groups_tests.rs"]
mod add_groups_tests;
