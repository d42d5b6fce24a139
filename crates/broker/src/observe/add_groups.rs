//! Adds that are the same to a reader: same queue, same identity, same decision, within ten seconds. They are counted
//! while the log takes them, so that a busy log can be shown as few rows without a pass over it.
//!
//! The ten seconds begin at fixed times of the clock, not with a group's first add. Groups keep their order, that of
//! their first adds, and only grow until their ten seconds are over.

use crate::observe::add_log::{AddEntry, LoggedAdd};
use hashbrown::{DefaultHashBuilder, HashMap};
use onceover_engine::model::ids::JobId;
use std::collections::VecDeque;
use std::hash::BuildHasher;

/// Length of the time that a group covers, in ms.
const SPAN_MS: i64 = 10_000;

/// Adds of the log that are the same to a reader.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Group {
    /// Number of its first add, which names the group.
    pub oldest: u64,
    /// Number of its newest add.
    pub newest: u64,
    /// How many adds, whether the log still has them or not.
    pub count: u64,
}

/// The groups of one ring of the log.
#[derive(Debug, Default)]
pub(crate) struct Repeats {
    /// In the order of their first adds.
    groups: VecDeque<Group>,
    /// How many groups have been removed from the front of `groups`.
    forgotten: u64,
    /// The groups that can still grow, by the hash of their [`What`]: how many groups there were before each, forgotten
    /// ones included. A collision only splits a group into several rows, so a fast hash is good enough, as long as it
    /// is seeded and clients cannot provoke them.
    open: HashMap<u64, u64>,
    /// The ten seconds that `open` is about, as a number since 1970.
    span: i64,
    hasher: DefaultHashBuilder,
}

impl Repeats {
    /// In the order of their first adds.
    pub(crate) fn groups(&self) -> &VecDeque<Group> {
        &self.groups
    }

    /// The group that begins with this add.
    pub(crate) fn get(&self, oldest: u64) -> Option<Group> {
        let at = self.groups.partition_point(|group| group.oldest < oldest);
        self.groups.get(at).copied().filter(|group| group.oldest == oldest)
    }

    /// Takes an add that the ring is about to take. `newest_of` gives the newest add of a group by its number in the
    /// log.
    pub(crate) fn record<'a>(&mut self, entry: &AddEntry, newest_of: impl Fn(u64) -> Option<&'a AddEntry>) {
        let span = entry.at().0.div_euclid(SPAN_MS);
        if span != self.span {
            self.span = span;
            self.open.clear();
        }
        let hash = self.hasher.hash_one(what(entry));
        let place = self.open.get(&hash).and_then(|before| usize::try_from(before.checked_sub(self.forgotten)?).ok());
        if let Some(group) = place.and_then(|place| self.groups.get_mut(place))
            && newest_of(group.newest).is_some_and(|newest| same(newest, entry))
        {
            group.newest = entry.seq;
            group.count += 1;
            return;
        }
        self.open.insert(hash, self.forgotten + self.groups.len() as u64);
        self.groups.push_back(Group { oldest: entry.seq, newest: entry.seq, count: 1 });
    }

    /// The ring has dropped everything before this number.
    pub(crate) fn forget_before(&mut self, seq: u64) {
        while self.groups.pop_front_if(|group| group.newest < seq).is_some() {
            self.forgotten += 1;
        }
    }

    /// The numbers of all adds have grown by `by`, as the log goes on behind that of other data.
    pub(crate) fn shift(&mut self, by: u64) {
        for group in &mut self.groups {
            group.oldest += by;
            group.newest += by;
        }
    }
}

/// What makes adds the same: where, under which identity, and what came of it. Adds without any identity are the same
/// by name.
#[derive(PartialEq, Hash)]
struct What<'a> {
    decision: u8,
    key: Option<&'a str>,
    /// Of an add that was decided.
    id: Option<&'a JobId>,
    /// Of one that was refused.
    id_text: Option<&'a str>,
    name: Option<&'a str>,
    queue: Option<&'a str>,
}

fn what(entry: &AddEntry) -> What<'_> {
    let (queue, key) = (entry.queue(), entry.key());
    let (decision, id, id_text) = match &entry.add {
        LoggedAdd::Decided(record) => (record.decision.code as u8, record.add.custom_id.as_ref(), None),
        LoggedAdd::Refused(refused) => (u8::MAX, None, refused.add.custom_id.as_deref()),
    };
    let name = if key.is_none() && id.is_none() && id_text.is_none() { entry.name() } else { None };
    What { decision, key, id, id_text, name, queue }
}

/// Whether two adds are the same to a reader, but for their times.
pub(crate) fn same(one: &AddEntry, other: &AddEntry) -> bool {
    what(one) == what(other) && one.fault() == other.fault()
}

#[cfg(test)]
#[path = "add_groups_tests.rs"]
mod add_groups_tests;
