//! The add log: recent adds and their decisions, for the UI and for replay.
//!
//! The log is in memory, and is bounded by entry count and by size. It is copied to the database as it grows (`saved_add_log.rs`). Entries are
//! recorded after the commit, so the log never shows an effect that was undone. Adds without a key or custom ID are stored separately, so
//! that a large import does not evict deduplicated adds.

mod add_entry;
mod add_groups;
mod add_log_loader;
mod add_ring;
pub(crate) mod add_trace;
mod call_sites;
mod flushes;
pub mod job_edits;
mod job_index;
pub mod job_record;
mod job_steps;
mod reconcile;
mod recorded_job;
pub mod sample_jobs;
pub(crate) mod saved_add_log;
pub mod scripted;
mod scripted_index;
mod status;
mod stored_entry;
pub(crate) mod stored_jobs;
mod ticks;
mod unsaved;

pub use crate::add_log::add_entry::{AddEntry, AddSource, Category, InvalidEntry, LoggedAdd};
pub use crate::add_log::add_groups::Group;
use crate::add_log::add_ring::Ring;
use crate::add_log::add_trace::{is_late, link_scripted};
use crate::add_log::job_record::JobStep;
use crate::add_log::sample_jobs::is_sample;
use crate::add_log::scripted::{ScriptedAdd, ScriptedJobEvent};
use crate::add_log::unsaved::Saved;
use crate::common::explainer::Explainer;
use crate::common::limits::{ADD_LOG_BYTES_MAX, ADD_LOG_ENTRIES_MAX, ADD_LOG_PAYLOAD_BYTES_MAX};
use crate::common::rate::Rate;
use onceover_backend::Content;
use onceover_backend::record::{Flush, LogGap};
use onceover_engine::api::effects::SpareRecords;
use onceover_engine::model::job_spec::Payload;
use onceover_engine::model::key::DecisionCode;
use onceover_engine::time::Timestamp;
use std::sync::Arc;

/// The add log.
#[derive(Debug, Default)]
pub struct AddLog {
    /// Adds without a key or custom ID.
    plain: Ring,
    /// Adds with a key or custom ID.
    keyed: Ring,
    newest_seq: u64,
    /// How many sequence numbers were used for another database, or before the log was cleared.
    seq_offset: u64,
    rate: Rate,
    /// Oldest first.
    gaps: Vec<LogGap>,
    /// Oldest first.
    flushes: Vec<Flush>,
    /// Increases whenever an entry is added or changed.
    changes: u64,
    /// The stored entries must all be replaced.
    needs_rewrite: bool,
    /// The database has entries of a Redis database that was flushed, or of a removed sample application.
    has_flushed_rows: bool,
    /// Indexed by `DecisionCode`.
    totals: [u64; DecisionCode::ALL.len()],
    pub(crate) explainer: Option<Explainer>,
    pub(crate) spare_records: SpareRecords,
    /// Queries update this while they read the log.
    statuses: parking_lot::Mutex<status::StatusIndex>,
}

/// Merges two iterators that are both in descending order of `seq`.
fn merged<T: Copy>(
    one: impl Iterator<Item = T>,
    other: impl Iterator<Item = T>,
    seq: impl Fn(T) -> u64,
) -> impl Iterator<Item = T> {
    let (mut one, mut other) = (one.peekable(), other.peekable());
    std::iter::from_fn(move || match (one.peek(), other.peek()) {
        (Some(first), Some(second)) if seq(*first) < seq(*second) => other.next(),
        (Some(_), _) => one.next(),
        (None, _) => other.next(),
    })
}

impl AddLog {
    /// Returns the entry with this sequence number, unless it was evicted.
    #[must_use]
    pub fn get(&self, seq: u64) -> Option<&AddEntry> {
        self.keyed.get(seq).or_else(|| self.plain.get(seq))
    }

    /// Removes all entries. Sequence numbers keep increasing.
    pub(crate) fn clear(&mut self) {
        (self.plain, self.keyed) = (Ring::default(), Ring::default());
        self.seq_offset = self.newest_seq;
        self.gaps.clear();
        self.flushes.clear();
        self.needs_rewrite = true;
    }

    /// Removes all entries and sets the counters to zero. Sequence numbers keep increasing.
    pub(crate) fn reset(&mut self) {
        self.clear();
        (self.rate, self.totals) = (Rate::default(), [0; DecisionCode::ALL.len()]);
    }

    #[must_use]
    pub fn len(&self) -> usize {
        self.plain.len() + self.keyed.len()
    }

    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Returns the highest sequence number that may have been used. 0 before the first add.
    #[must_use]
    pub fn newest_seq(&self) -> u64 {
        self.newest_seq
    }

    /// Returns the sequence number of the oldest retained entry.
    #[must_use]
    pub fn oldest_seq(&self) -> Option<u64> {
        [&self.plain, &self.keyed].into_iter().filter_map(Ring::oldest_seq).min()
    }

    /// Returns the number of evicted entries.
    #[must_use]
    pub fn dropped(&self) -> u64 {
        self.newest_seq - self.seq_offset - self.len() as u64
    }

    /// Returns all entries, newest first.
    pub fn iter(&self) -> impl Iterator<Item = &AddEntry> {
        self.before(u64::MAX)
    }

    /// Returns the entries with a smaller number than `before`, newest first.
    pub fn before(&self, before: u64) -> impl Iterator<Item = &AddEntry> {
        merged(self.keyed.before(before), self.plain.before(before), |entry| entry.seq)
    }

    /// Returns the entries with a greater number than `after`, oldest first.
    pub fn after(&self, after: u64) -> impl Iterator<Item = &AddEntry> {
        merged(self.keyed.after(after), self.plain.after(after), |entry| u64::MAX - entry.seq)
    }

    /// Returns how many adds got each decision since the broker started.
    pub fn totals(&self) -> impl Iterator<Item = (DecisionCode, u64)> {
        DecisionCode::ALL.into_iter().map(|code| (code, self.totals[code as usize]))
    }

    /// Counts the entries with a greater number than `since`.
    #[must_use]
    pub fn count_after(&self, since: u64) -> usize {
        self.plain.after(since).len() + self.keyed.after(since).len()
    }

    /// Counts the entries that have `category` and a greater number than `since`.
    #[must_use]
    pub fn count_in(&self, category: Category, since: u64) -> usize {
        self.plain.count_in(category, since) + self.keyed.count_in(category, since)
    }

    /// Returns the entries that have `category` and a smaller number than `before`, newest first.
    pub fn in_category_before(&self, category: Category, before: u64) -> impl Iterator<Item = &AddEntry> {
        merged(
            self.keyed.in_category_before(category, before),
            self.plain.in_category_before(category, before),
            |entry| entry.seq,
        )
    }

    /// Returns the entries that have a key or custom ID, newest first.
    pub fn with_identity(&self) -> impl Iterator<Item = &AddEntry> {
        self.keyed.before(u64::MAX)
    }

    /// Returns the adds with this key, newest first. Scans only the newest `scan_max` entries that have a key or custom ID.
    pub fn of_key(&self, queue: &str, key: &str, scan_max: usize) -> impl Iterator<Item = &AddEntry> {
        let keyed = self.with_identity().take(scan_max);
        keyed.filter(move |entry| entry.queue() == Some(queue) && entry.key() == Some(key))
    }

    /// Returns the recent rate of adds.
    #[must_use]
    pub fn per_second(&self, now: Timestamp) -> f64 {
        self.rate.per_second(now)
    }

    pub(crate) fn is_rate_moving(&self, now: Timestamp) -> bool {
        self.rate.is_moving(now)
    }

    /// Continues the numbering after `before`, the previous database's log, so that a sequence number never refers to two adds.
    pub(crate) fn inherit(&mut self, before: &AddLog) {
        self.explainer = before.explainer;
        self.totals = before.totals;
        // The stored log must learn the new numbers even if it has no entries.
        self.needs_rewrite = true;
        if let Some(oldest) = self.oldest_seq()
            && oldest <= before.newest_seq
        {
            let by = before.newest_seq + 1 - oldest;
            self.plain.shift(by);
            self.keyed.shift(by);
            for gap in &mut self.gaps {
                gap.after += by;
                gap.before += by;
            }
            self.skip_to(self.newest_seq + by);
        }
        self.skip_to(before.newest_seq);
    }

    /// Returns the groups whose first add has a smaller number than `before`, newest first.
    pub fn groups_before(&self, before: u64) -> impl Iterator<Item = &Group> {
        merged(self.keyed.groups_before(before), self.plain.groups_before(before), |group| group.oldest)
    }

    /// Returns the retained adds of the group that starts at `oldest`, newest first. Empty if the group was evicted.
    pub fn members(&self, oldest: u64) -> impl Iterator<Item = &AddEntry> {
        let found = [&self.keyed, &self.plain].into_iter().find_map(|ring| Some((ring, ring.group(oldest)?)));
        found.into_iter().flat_map(|(ring, group)| ring.members(group))
    }

    /// Returns the gaps that crashes have left among the retained entries, oldest first.
    #[must_use]
    pub fn gaps(&self) -> &[LogGap] {
        let is_evicted = |gap: &LogGap| {
            [&self.plain, &self.keyed].iter().any(|ring| ring.last_evicted >= gap.before)
                && self.oldest_seq().is_none_or(|oldest| oldest > gap.before)
        };
        &self.gaps[self.gaps.partition_point(is_evicted)..]
    }

    fn add_gap(&mut self, gap: LogGap) {
        if self.gaps.len() == GAPS_MAX {
            let oldest = self.gaps.remove(0);
            self.gaps[0] = LogGap { after: oldest.after, from: oldest.from, ..self.gaps[0] };
        }
        self.gaps.push(gap);
    }

    /// Returns the highest number of an evicted add without a key or custom ID, and of one with them. 0 stands for none.
    #[must_use]
    pub fn last_evicted(&self) -> [u64; 2] {
        [self.plain.last_evicted, self.keyed.last_evicted]
    }

    fn set_last_evicted(&mut self, [plain, keyed]: [u64; 2]) {
        self.plain.last_evicted = plain;
        self.keyed.last_evicted = keyed;
    }

    /// Returns the adds whose job has been removed and whose number is smaller than `before`, newest first.
    pub fn removed_before(&self, before: u64) -> impl Iterator<Item = &AddEntry> {
        let numbers = merged(
            self.keyed.removed_jobs.range(..before).rev(),
            self.plain.removed_jobs.range(..before).rev(),
            |seq| *seq,
        );
        numbers.filter_map(|seq| self.get(*seq))
    }

    #[must_use]
    pub fn removed_count(&self) -> usize {
        self.keyed.removed_jobs.len() + self.plain.removed_jobs.len()
    }

    /// Returns whether adds without a key or custom ID were evicted while older adds with one were retained.
    #[must_use]
    pub fn has_gaps(&self) -> bool {
        let oldest = |ring: &Ring| ring.oldest_seq().unwrap_or(self.newest_seq);
        self.plain.last_evicted > 0 && oldest(&self.plain) > oldest(&self.keyed)
    }

    pub(crate) fn record(&mut self, now: Timestamp, add: LoggedAdd, source: AddSource, took_us: u64) -> u64 {
        self.record_with_owner_data(now, add, source, took_us, None)
    }

    pub(crate) fn record_with_owner_data(
        &mut self,
        now: Timestamp,
        add: LoggedAdd,
        source: AddSource,
        took_us: u64,
        owner_data: Option<Payload>,
    ) -> u64 {
        self.newest_seq += 1;
        self.changes += 1;
        self.rate.add(now, 1);
        match &add {
            LoggedAdd::Decided(record) => self.totals[record.decision.code as usize] += 1,
            LoggedAdd::Invalid(_) => self.totals[DecisionCode::RejectedInvalid as usize] += 1,
            LoggedAdd::Scripted(add) => add.decision.into_iter().for_each(|code| self.totals[code as usize] += 1),
        }
        let (add, data_bytes) = with_truncated_data(add);
        // A schedule that skips a run has lost no change.
        let is_late = if matches!(source, AddSource::Broker) { Some(false) } else { is_late(&self.keyed, &add) };
        let mut entry = AddEntry {
            seq: self.newest_seq,
            add,
            source,
            took_us,
            data_bytes,
            owner_data,
            is_late,
            job: None,
            record: None,
            status: None,
            saved: Saved::Never,
            weight: 0,
        };
        if entry.call_site().is_some() {
            self.link_first_callers(&mut entry);
        }
        self.ring_of(&entry).push(entry);
        self.evict();
        self.newest_seq
    }

    /// Evicts the oldest entries until the log is within its limits.
    #[inline]
    fn evict(&mut self) {
        while self.len() > ADD_LOG_ENTRIES_MAX || self.plain.bytes() + self.keyed.bytes() > ADD_LOG_BYTES_MAX {
            let is_plain_first = self.plain_exceeds_share();
            let spares = &mut self.spare_records;
            let evicted =
                (is_plain_first && self.plain.pop(spares)) || self.keyed.pop(spares) || self.plain.pop(spares);
            if !evicted {
                break;
            }
        }
    }

    /// Records a BullMQ or Bull add, with the facts that only earlier entries have.
    pub(crate) fn record_scripted(&mut self, now: Timestamp, mut add: Arc<ScriptedAdd>, source: AddSource) {
        if add.key.is_some() || add.custom_id.is_some() {
            link_scripted(self, Arc::make_mut(&mut add));
        }
        if add.overwritten.is_some()
            && let Some(id) = &add.job
        {
            let step = JobStep::Removed { logs: Vec::new(), logs_total: 0 };
            self.record_scripted_event(ScriptedJobEvent {
                at: add.at,
                queue: Arc::clone(&add.queue),
                id: id.as_str().into(),
                key: None,
                step,
            });
        }
        self.record(now, LoggedAdd::Scripted(add), source, 0);
    }

    /// Counts the late duplicates.
    #[must_use]
    pub fn late_count(&self) -> usize {
        self.keyed.jobs.late_count
    }

    /// Returns the newest BullMQ or Bull add with this key.
    #[must_use]
    pub fn newest_scripted(&self, queue: &str, key: &str) -> Option<&AddEntry> {
        let entry = self.keyed.get(self.keyed.scripted.get(queue, key).newest)?;
        (entry.queue() == Some(queue) && entry.key() == Some(key)).then_some(entry)
    }

    /// Returns the highest number of an evicted BullMQ or Bull add, or 0.
    #[must_use]
    pub fn last_evicted_scripted(&self) -> u64 {
        self.keyed.last_evicted_scripted.max(self.plain.last_evicted_scripted)
    }

    /// Removes the adds of one Redis database, or of all. An add that threw in its client names no job, so it is kept.
    pub(crate) fn remove_database(&mut self, database: Option<u8>) {
        self.remove(&|entry| {
            entry.scripted().is_some_and(|add| database.is_none_or(|database| add.database == database))
                && entry.call_site().is_none_or(|site| site.error.is_none())
        });
    }

    pub(crate) fn remove_samples(&mut self) {
        self.remove(&|entry| entry.decided().is_some_and(|record| is_sample(&record.add.spec)));
    }

    fn remove(&mut self, is_removed: &dyn Fn(&AddEntry) -> bool) {
        let before = self.len();
        self.plain.remove(is_removed);
        self.keyed.remove(is_removed);
        self.seq_offset += (before - self.len()) as u64;
        self.has_flushed_rows |= !self.plain.unsaved.deleted.is_empty() || !self.keyed.unsaved.deleted.is_empty();
    }

    /// Restores an entry from before the restart, with its sequence number. Call this oldest first, before recording any add.
    fn restore(&mut self, mut entry: AddEntry, now: Timestamp) {
        self.skip_to(entry.seq - 1);
        self.newest_seq = entry.seq;
        entry.saved = Saved::Current;
        // No connection has survived the restart.
        if let Some(record) = entry.record.as_mut().filter(|record| record.current_run().is_some()) {
            Arc::make_mut(record).apply(now.0, JobStep::Disconnected);
        }
        self.ring_of(&entry).push(entry);
        self.evict();
    }

    /// Leaves the sequence numbers up to `seq` unused.
    fn skip_to(&mut self, seq: u64) {
        let skipped = seq.saturating_sub(self.newest_seq);
        self.newest_seq += skipped;
        self.seq_offset += skipped;
    }

    fn ring_of(&mut self, entry: &AddEntry) -> &mut Ring {
        if entry.has_identity() { &mut self.keyed } else { &mut self.plain }
    }

    /// Returns whether adds without a key or custom ID exceed their guaranteed share of the log.
    fn plain_exceeds_share(&self) -> bool {
        self.plain.len() > ADD_LOG_ENTRIES_MAX / PLAIN_SHARE || self.plain.bytes() > ADD_LOG_BYTES_MAX / PLAIN_SHARE
    }
}

/// One more gap merges the two oldest.
const GAPS_MAX: usize = 20;

/// Adds without a key or custom ID are guaranteed one fifth of the log: 10,000 of 50,000 entries.
const PLAIN_SHARE: usize = 5;

/// Truncates a large payload. Also returns its original size.
fn with_truncated_data(mut add: LoggedAdd) -> (LoggedAdd, usize) {
    let record = match &mut add {
        LoggedAdd::Decided(record) => record,
        LoggedAdd::Invalid(_) => return (add, 0),
        LoggedAdd::Scripted(scripted) => {
            let bytes = scripted.data.as_deref().and_then(Content::bytes).unwrap_or(0);
            return (add, bytes as usize);
        }
    };
    let Some(data) = &record.add.data else { return (add, 0) };
    let data_bytes = data.len();
    if data_bytes > ADD_LOG_PAYLOAD_BYTES_MAX {
        record.add.data = Some(Arc::from(&data[..ADD_LOG_PAYLOAD_BYTES_MAX]));
    }
    (add, data_bytes)
}

#[cfg(test)]
#[path = "add_log_tests.rs"]
mod add_log_tests;
