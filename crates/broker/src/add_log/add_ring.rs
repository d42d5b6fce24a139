//! An indexed ring buffer of adds, oldest first. The log has two (`add_log.rs`), so each has gaps in its sequence numbers.

use crate::add_log::add_groups::{Group, GroupIndex, same};
use crate::add_log::job_index::{JobIndex, Name};
use crate::add_log::job_record::JobStep;
use crate::add_log::scripted::ScriptedAdd;
use crate::add_log::scripted_index::ScriptedIndex;
use crate::add_log::ticks::TickIndex;
use crate::add_log::unsaved::{Saved, Unsaved};
use crate::add_log::{AddEntry, Category, LoggedAdd};
use onceover_backend::trace::{JobEvent, JobEventKind};
use onceover_engine::api::effects::SpareRecords;
use onceover_engine::model::call_site::CallSite;
use onceover_engine::model::key::{DecisionCode, Outcome};
use std::collections::{BTreeSet, VecDeque};
use std::hint::black_box;
use std::sync::Arc;

/// How many entries [`Ring::prefetch_oldest`] reads at a time.
const PREFETCHED_ENTRIES: usize = 32;

#[derive(Debug, Default)]
pub(crate) struct Ring {
    entries: VecDeque<AddEntry>,
    /// The sequence numbers of the entries with each mark, ascending. Indexed by `Category`.
    by_category: [VecDeque<u64>; Category::ALL.len()],
    groups: GroupIndex,
    bytes: usize,
    /// How many of the oldest entries have been prefetched.
    prefetched: usize,
    /// The highest number of an evicted entry, or 0.
    pub(crate) last_evicted: u64,
    /// The entries whose job has been removed.
    pub(crate) removed_jobs: BTreeSet<u64>,
    pub(crate) unsaved: Unsaved,
    pub(crate) scripted: ScriptedIndex,
    pub(crate) jobs: JobIndex,
    pub(crate) ticks: TickIndex,
    pub(crate) last_evicted_scripted: u64,
}

impl Ring {
    pub(crate) fn len(&self) -> usize {
        self.entries.len()
    }

    pub(crate) fn bytes(&self) -> usize {
        self.bytes
    }

    pub(crate) fn oldest_seq(&self) -> Option<u64> {
        self.entries.front().map(|entry| entry.seq)
    }

    pub(crate) fn get(&self, seq: u64) -> Option<&AddEntry> {
        get(&self.entries, seq)
    }

    pub(crate) fn get_mut(&mut self, seq: u64) -> Option<&mut AddEntry> {
        let index = position(&self.entries, seq)?;
        self.entries.get_mut(index)
    }

    /// Returns the entries that have `category` and a greater number than `after`, oldest first.
    pub(crate) fn in_category_after(&self, category: Category, after: u64) -> impl Iterator<Item = &AddEntry> {
        let numbers = &self.by_category[category as usize];
        numbers.range(numbers.partition_point(|seq| *seq <= after)..).filter_map(|seq| self.get(*seq))
    }

    /// Returns the entries with a smaller number than `before`, newest first.
    pub(crate) fn before(&self, before: u64) -> impl Iterator<Item = &AddEntry> {
        let end = self.entries.partition_point(|entry| entry.seq < before);
        self.entries.range(..end).rev()
    }

    /// Returns the entries with a greater number than `after`, oldest first.
    pub(crate) fn after(&self, after: u64) -> impl ExactSizeIterator<Item = &AddEntry> {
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

    #[inline]
    pub(crate) fn push(&mut self, mut entry: AddEntry) {
        if let LoggedAdd::Scripted(add) = &mut entry.add
            && let Some(add) = Arc::get_mut(add)
            && let Some(similar) = self.similar_to(add)
        {
            add.share_values_with(similar);
        }
        entry.weight = u32::try_from(entry.measure()).unwrap_or(u32::MAX);
        self.bytes += entry.weight as usize;
        if entry.removed_at().is_some() {
            self.removed_jobs.insert(entry.seq);
        }
        for category in Category::ALL.into_iter().filter(|category| entry.is_in(*category)) {
            self.by_category[category as usize].push_back(entry.seq);
        }
        self.groups.record(&entry, |seq| get(&self.entries, seq));
        if let LoggedAdd::Scripted(add) = &entry.add
            && let Some(key) = &add.key
        {
            let adds = self.scripted.get_mut(&add.queue, key);
            adds.newest = entry.seq;
            if add.outcome() == Some(Outcome::Created) || entry.deferred_job().is_some() {
                adds.creator = entry.seq;
            } else if matches!(add.decision, Some(DecisionCode::NextHeld | DecisionCode::NextUpdated)) {
                adds.deferred = entry.seq;
            }
        }
        self.jobs.insert(&entry);
        self.ticks.insert(&entry);
        self.entries.push_back(entry);
    }

    /// Sets the callers of a BullMQ or Bull add. Does nothing if the add is in the other ring.
    pub(crate) fn set_call_site(&mut self, seq: u64, site: &Arc<CallSite>) {
        let Some(index) = position(&self.entries, seq) else { return };
        let previous = index.checked_sub(1).and_then(|index| self.entries[index].scripted().cloned());
        let entry = &mut self.entries[index];
        let LoggedAdd::Scripted(add) = &mut entry.add else { return };
        let add = Arc::make_mut(add);
        add.call_site = Some(Arc::clone(site));
        if let Some(previous) = previous {
            add.share_values_with(&previous);
        }
        let weight = u32::try_from(entry.measure()).unwrap_or(u32::MAX);
        self.bytes = self.bytes + weight as usize - entry.weight as usize;
        entry.weight = weight;
        self.unsaved.record_change(entry);
    }

    /// Returns the newest add with the same key, or else the newest add.
    fn similar_to(&self, add: &ScriptedAdd) -> Option<&Arc<ScriptedAdd>> {
        let same_key = add.key.as_ref().and_then(|key| self.get(self.scripted.get(&add.queue, key).newest));
        same_key.or(self.entries.back())?.scripted()
    }

    /// Returns the add that created a job.
    pub(crate) fn creator(&self, job: Name<'_>) -> Option<&AddEntry> {
        self.get(self.jobs.creator(job)?)
    }

    /// Records that a job with this key or ID has started, so its duplicates are no longer late.
    pub(crate) fn clear_late(&mut self, name: Name<'_>) {
        if self.jobs.late_count == 0 {
            return;
        }
        for seq in self.jobs.take_late(name) {
            if let Some(index) = position(&self.entries, seq) {
                self.entries[index].is_late = Some(false);
                self.unsaved.record_change(&mut self.entries[index]);
            }
        }
    }

    /// Records a step of the job that the add `seq` created, and with `event` also adds it to the history of its key.
    pub(crate) fn record_step(&mut self, seq: u64, at: i64, step: JobStep, event: Option<JobEvent>) {
        let Some(index) = position(&self.entries, seq) else { return };
        let entry = &mut self.entries[index];
        // A later step may belong to another job.
        if entry.is_lost() {
            return;
        }
        let is_key_step = matches!(step, JobStep::Created | JobStep::KeyReleased);
        // A key can outlive its job. Any other step belongs to a new job with the same ID.
        if !matches!(step, JobStep::KeyReleased)
            && (entry.removed_at().is_some() || entry.has_event(JobEventKind::Removed))
        {
            return;
        }
        self.unsaved.record_change(entry);
        if let Some(event) = event.filter(|_| entry.has_identity()) {
            entry.job.get_or_insert_default().push(event);
        }
        if is_key_step {
            return;
        }
        let old_bytes = entry.record.as_ref().map_or(0, |record| record.bytes());
        let record = Arc::make_mut(entry.record.get_or_insert_default());
        record.apply(at, step);
        if record.removed_at.is_some() {
            self.removed_jobs.insert(seq);
        }
        let weight =
            u32::try_from((entry.weight as usize + record.bytes()).saturating_sub(old_bytes)).unwrap_or(u32::MAX);
        self.bytes = self.bytes + weight as usize - entry.weight as usize;
        entry.weight = weight;
    }

    /// Records that a key's newest deferred add has become the job `id`.
    pub(crate) fn link_deferred_job(&mut self, queue: &str, key: &str, id: &str) {
        let Some(index) = position(&self.entries, self.scripted.get(queue, key).deferred) else { return };
        if self.entries[index].is_lost() {
            return;
        }
        let (entry, adds) = (&mut self.entries[index], self.scripted.get_mut(queue, key));
        adds.creator = std::mem::take(&mut adds.deferred);
        entry.job.get_or_insert_default().deferred_job = Some(id.to_owned());
        self.jobs.insert(entry);
        self.unsaved.record_change(entry);
    }

    /// Removes entries, and rebuilds the indexes.
    pub(crate) fn remove(&mut self, is_removed: impl Fn(&AddEntry) -> bool) {
        if self.entries.iter().any(&is_removed) {
            let old = std::mem::take(self);
            self.last_evicted = old.last_evicted;
            self.last_evicted_scripted = old.last_evicted_scripted;
            self.unsaved = old.unsaved;
            for entry in old.entries {
                if is_removed(&entry) {
                    self.unsaved.record_removal(&entry);
                } else {
                    self.push(entry);
                }
            }
        }
    }

    /// Evicts the oldest entry. Returns false if the ring is empty.
    #[inline]
    pub(crate) fn pop(&mut self, spares: &mut SpareRecords) -> bool {
        if self.prefetched == 0 {
            self.prefetch_oldest();
        }
        self.prefetched -= 1;
        let Some(oldest) = self.entries.pop_front() else { return false };
        self.bytes -= oldest.weight as usize;
        self.last_evicted = oldest.seq;
        self.unsaved.record_removal(&oldest);
        self.jobs.evict(&oldest);
        self.ticks.evict(&oldest);
        if oldest.removed_at().is_some() {
            self.removed_jobs.pop_first();
        }
        if let LoggedAdd::Scripted(add) = &oldest.add {
            self.last_evicted_scripted = oldest.seq;
            add.key.iter().for_each(|key| self.scripted.evict(&add.queue, key, oldest.seq));
        }
        for numbers in &mut self.by_category {
            numbers.pop_front_if(|seq| *seq == oldest.seq);
        }
        self.groups.evict_before(self.oldest_seq().unwrap_or(u64::MAX));
        if let LoggedAdd::Decided(record) = oldest.add {
            spares.push(record);
        }
        true
    }

    /// Reads the memory that the next evictions will free, which has long left the processor's cache. In this loop the cache misses
    /// overlap, whereas each eviction would wait for its own in turn.
    fn prefetch_oldest(&mut self) {
        self.prefetched = PREFETCHED_ENTRIES;
        for record in self.entries.iter().take(PREFETCHED_ENTRIES).filter_map(AddEntry::decided) {
            let decision = &record.decision;
            black_box((record.at, record.key_before.is_some(), record.key_after.is_some()));
            black_box((decision.code, decision.job.is_some(), decision.owner.is_some(), decision.rejection.is_some()));
            black_box(record.add.dedup_key.as_ref().map(Arc::strong_count));
            black_box(record.add.data.as_ref().map(|data| (Arc::strong_count(data), data.last().copied())));
        }
    }

    /// Adds `by` to all sequence numbers, to continue after the log of the previous database.
    pub(crate) fn shift(&mut self, by: u64) {
        for entry in &mut self.entries {
            entry.seq += by;
            entry.saved = Saved::Never;
            let replay_of = match &mut entry.add {
                LoggedAdd::Decided(record) => record.replay_of.as_mut(),
                LoggedAdd::Scripted(add) => Arc::make_mut(add).replay_of.as_mut(),
                LoggedAdd::Invalid(_) => None,
            };
            replay_of.into_iter().for_each(|seq| *seq += by);
            entry.job.iter_mut().flat_map(|job| &mut job.events).for_each(|event| event.after += by);
        }
        self.by_category.iter_mut().flatten().for_each(|seq| *seq += by);
        self.removed_jobs = self.removed_jobs.iter().map(|seq| seq + by).collect();
        self.unsaved = Unsaved::default();
        if self.last_evicted > 0 {
            self.last_evicted += by;
        }
        self.groups.shift(by);
        self.scripted.shift(by);
        self.jobs.shift(by);
        self.ticks.shift(by);
    }
}

fn get(entries: &VecDeque<AddEntry>, seq: u64) -> Option<&AddEntry> {
    entries.get(position(entries, seq)?)
}

fn position(entries: &VecDeque<AddEntry>, seq: u64) -> Option<usize> {
    let behind = usize::try_from(entries.back()?.seq.checked_sub(seq)?).unwrap_or(usize::MAX);
    // Without gaps, the entry is at this index. Otherwise, it comes later.
    let min = entries.len().saturating_sub(behind.saturating_add(1));
    let first = entries.get(min)?;
    if first.seq == seq {
        return Some(min);
    }
    let at = entries.partition_point(|entry| entry.seq < seq);
    (entries.get(at)?.seq == seq).then_some(at)
}
