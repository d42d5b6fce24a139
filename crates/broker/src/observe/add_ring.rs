//! An indexed ring buffer of adds, oldest first. The log has two (`add_log.rs`), so each has gaps in its sequence numbers.

use crate::observe::add_groups::{Group, GroupIndex, same};
use crate::observe::add_log::{AddEntry, Category, LoggedAdd};
use crate::observe::scripted_index::ScriptedIndex;
use onceover_engine::model::key::Outcome;
use std::collections::VecDeque;

#[derive(Debug, Default)]
pub(crate) struct Ring {
    entries: VecDeque<AddEntry>,
    /// The sequence numbers of the entries with each mark, ascending. Indexed by `Category`.
    by_category: [VecDeque<u64>; Category::ALL.len()],
    groups: GroupIndex,
    bytes: usize,
    has_dropped: bool,
    pub(crate) scripted: ScriptedIndex,
    pub(crate) last_evicted_scripted: u64,
}

impl Ring {
    pub(crate) fn len(&self) -> usize {
        self.entries.len()
    }

    pub(crate) fn bytes(&self) -> usize {
        self.bytes
    }

    /// Returns whether any entry has been evicted.
    pub(crate) fn has_dropped(&self) -> bool {
        self.has_dropped
    }

    pub(crate) fn oldest_seq(&self) -> Option<u64> {
        self.entries.front().map(|entry| entry.seq)
    }

    pub(crate) fn get(&self, seq: u64) -> Option<&AddEntry> {
        get(&self.entries, seq)
    }

    /// Returns the entries with a smaller number than `before`, newest first.
    pub(crate) fn before(&self, before: u64) -> impl Iterator<Item = &AddEntry> {
        let end = self.entries.partition_point(|entry| entry.seq < before);
        self.entries.range(..end).rev()
    }

    /// Returns the entries with a greater number than `after`, oldest first.
    pub(crate) fn after(&self, after: u64) -> impl Iterator<Item = &AddEntry> {
        self.entries.range(self.entries.partition_point(|entry| entry.seq <= after)..)
    }

    pub(crate) fn count_in(&self, category: Category, since: u64) -> usize {
        let numbers = &self.by_category[category as usize];
        numbers.len() - numbers.partition_point(|seq| *seq <= since)
    }

    /// Returns the entries that have `category` and a smaller number than `before`, newest first.
    pub(crate) fn in_category_before(&self, category: Category, before: u64) -> impl Iterator<Item = &AddEntry> {
        let numbers = &self.by_category[category as usize];
        let end = numbers.partition_point(|seq| *seq < before);
        numbers.range(..end).rev().filter_map(|seq| self.get(*seq))
    }

    /// Returns the groups whose first add has a smaller number than `before`, newest first.
    pub(crate) fn groups_before(&self, before: u64) -> impl Iterator<Item = &Group> {
        let groups = self.groups.groups();
        groups.range(..groups.partition_point(|group| group.oldest < before)).rev()
    }

    /// Returns the group whose first add has this sequence number.
    pub(crate) fn group(&self, oldest: u64) -> Option<Group> {
        self.groups.get(oldest)
    }

    /// Returns the retained adds of a group, newest first.
    pub(crate) fn members(&self, group: Group) -> impl Iterator<Item = &AddEntry> {
        let newest = self.get(group.newest);
        let range = self.before(group.newest + 1).take_while(move |entry| entry.seq >= group.oldest);
        range.filter(move |entry| newest.is_some_and(|newest| same(newest, entry)))
    }

    pub(crate) fn push(&mut self, entry: AddEntry) {
        self.bytes += entry.weight();
        for category in Category::ALL.into_iter().filter(|category| entry.is_in(*category)) {
            self.by_category[category as usize].push_back(entry.seq);
        }
        self.groups.record(&entry, |seq| get(&self.entries, seq));
        if let LoggedAdd::Scripted(add) = &entry.add
            && let Some(key) = &add.key
        {
            let is_creator = add.outcome() == Some(Outcome::Created) || add.replaced_job.is_some();
            self.scripted.insert(&add.queue, key, entry.seq, is_creator);
        }
        self.entries.push_back(entry);
    }

    /// Removes entries, and rebuilds the indexes.
    pub(crate) fn remove(&mut self, is_removed: impl Fn(&AddEntry) -> bool) {
        if self.entries.iter().any(&is_removed) {
            let old = std::mem::take(self);
            (self.has_dropped, self.last_evicted_scripted) = (old.has_dropped, old.last_evicted_scripted);
            old.entries.into_iter().filter(|entry| !is_removed(entry)).for_each(|entry| self.push(entry));
        }
    }

    /// Evicts the oldest entry. Returns false if the ring is empty.
    pub(crate) fn pop(&mut self) -> bool {
        let Some(oldest) = self.entries.pop_front() else { return false };
        self.bytes -= oldest.weight();
        self.has_dropped = true;
        if let LoggedAdd::Scripted(add) = &oldest.add {
            self.last_evicted_scripted = oldest.seq;
            add.key.iter().for_each(|key| self.scripted.evict(&add.queue, key, oldest.seq));
        }
        for numbers in &mut self.by_category {
            numbers.pop_front_if(|seq| *seq == oldest.seq);
        }
        self.groups.evict_before(self.oldest_seq().unwrap_or(u64::MAX));
        true
    }

    /// Adds `by` to all sequence numbers, to continue after the log of the previous database.
    pub(crate) fn shift(&mut self, by: u64) {
        self.entries.iter_mut().for_each(|entry| entry.seq += by);
        self.by_category.iter_mut().flatten().for_each(|seq| *seq += by);
        self.groups.shift(by);
        self.scripted.shift(by);
    }
}

fn get(entries: &VecDeque<AddEntry>, seq: u64) -> Option<&AddEntry> {
    let behind = usize::try_from(entries.back()?.seq.checked_sub(seq)?).unwrap_or(usize::MAX);
    // Without gaps, the entry is at this index. Otherwise, it comes later.
    let min = entries.len().saturating_sub(behind.saturating_add(1));
    let first = entries.get(min)?;
    if first.seq == seq {
        return Some(first);
    }
    let at = entries.partition_point(|entry| entry.seq < seq);
    entries.get(at).filter(|entry| entry.seq == seq)
}
