//! Saves the add log as it grows, in small transactions of its own between turns. A failure only postpones them.
//!
//! Two facts cannot wait, so they are staged for the commit of the adds themselves: which sequence numbers may be in use, and that the
//! stored log is behind. After a crash, numbering continues above those numbers, and the unsaved part becomes a [`LogGap`].

use crate::add_log::add_log_loader::AddLogLoader;
use crate::add_log::stored_entry::encode;
use crate::add_log::unsaved::Saved;
use crate::add_log::{AddEntry, AddLog};
use onceover_backend::record::{Flush, LogGap};
use onceover_engine::time::{Millis, Timestamp};
use onceover_store::{AddLogChange, Storage, StoreError, StoredAdd};
use serde::{Deserialize, Serialize};

const SAVE_INTERVAL: Millis = Millis(100);
const RETRY_INTERVAL: Millis = Millis(500);
/// How many sequence numbers are reserved at a time.
const RESERVE_STEP: u64 = 10_000;
/// The limits of one save. They apply to the recent adds, and again to all other changes.
const NORMAL: Budget = Budget { rows: 500, bytes: 4 << 20 };
/// The limits for the other changes while workers are busy, but all earlier adds are saved.
const BUSY: Budget = Budget { rows: 1_000, bytes: 4 << 20 };
/// The most changes between two saves that [`BUSY`] can keep up with. A job's start, end and removal usually share one write.
const BUSY_CHANGES_MAX: u64 = 3_000;
/// Adds are saved before everything else, unless they exceed this rate by more than [`BURST_ADDS_MAX`].
const ADDS_PER_SECOND_MAX: u64 = 1_200;
const BURST_ADDS_MAX: u64 = 1_500;
/// The limits for the other changes while they arrive faster than they could be saved. The broker needs its time for clients then.
const OVERLOADED: Budget = Budget { rows: 50, bytes: 256 << 10 };
const UNLIMITED: Budget = Budget { rows: usize::MAX, bytes: usize::MAX };

#[derive(Clone, Copy)]
struct Budget {
    rows: usize,
    bytes: usize,
}

/// What is stored besides the entries.
#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(default)]
struct State {
    /// No add has a higher sequence number.
    reserved: u64,
    /// Every add up to this number was saved.
    complete_through: u64,
    /// The time of the oldest change that may not be saved.
    behind_since: Option<Timestamp>,
    gaps: Vec<LogGap>,
    /// Whether the records were compared with the stored jobs after each gap, which version 0.5.0 did not do.
    is_reconciled: bool,
    flushes: Vec<Flush>,
    last_evicted: [u64; 2],
}

/// Measures the rate of adds from one save to the next.
#[derive(Default)]
struct AddRate {
    at: Timestamp,
    newest_seq: u64,
    /// The adds beyond [`ADDS_PER_SECOND_MAX`].
    excess: u64,
}

impl AddRate {
    /// Returns whether adds are arriving too fast to save them at once.
    fn update(&mut self, now: Timestamp, newest_seq: u64) -> bool {
        let allowed = now.since(self.at).0.clamp(0, 1_000).unsigned_abs() * ADDS_PER_SECOND_MAX / 1_000;
        let excess =
            self.excess.min(BURST_ADDS_MAX).saturating_sub(allowed) + newest_seq.saturating_sub(self.newest_seq);
        *self = AddRate { at: now, newest_seq, excess };
        excess > BURST_ADDS_MAX
    }
}

#[derive(Default)]
pub(crate) struct AddLogSaver {
    /// Whether the loaded records may contradict the stored jobs.
    pub(crate) has_new_gap: bool,
    add_rate: AddRate,
    /// The adds after this number have arrived at a normal rate, and are not saved yet.
    recent_after: u64,
    /// False if the database is not a file.
    is_enabled: bool,
    state: State,
    due_at: Option<Timestamp>,
    /// The value of [`AddLog::changes`] at the last save.
    changes: u64,
    has_failed: bool,
    /// Nothing is saved until the stored entries are loaded.
    loader: Option<AddLogLoader>,
}

impl AddLogSaver {
    /// Starts loading the log. [`AddLogSaver::save_due`] loads what is left.
    pub(crate) fn open(storage: &impl Storage, now: Timestamp) -> (AddLogSaver, AddLog) {
        let mut log = AddLog::default();
        match AddLogSaver::read(storage, now, &mut log) {
            Ok(saver) => (saver, log),
            Err(error) => {
                warn_about_loading(&error);
                (AddLogSaver::default(), log)
            }
        }
    }

    fn read(storage: &impl Storage, now: Timestamp, log: &mut AddLog) -> Result<AddLogSaver, StoreError> {
        let is_enabled = storage.file().is_some();
        let stored = storage.load_add_log_state()?.and_then(|json| serde_json::from_str::<State>(&json).ok());
        let Some(mut state) = stored else {
            // An older format numbered its rows differently, and only its entries have the sequence numbers.
            let mut loader = AddLogLoader::new(now, u64::MAX);
            while loader.step(log, storage)? {
                log.needs_rewrite = true;
            }
            let state = State { reserved: log.newest_seq(), complete_through: log.newest_seq(), ..State::default() };
            return Ok(AddLogSaver { is_enabled, state, ..AddLogSaver::default() });
        };
        log.gaps = std::mem::take(&mut state.gaps);
        log.flushes = std::mem::take(&mut state.flushes);
        let has_new_gap = state.behind_since.is_some() || (!state.is_reconciled && !log.gaps.is_empty());
        log.set_last_evicted(state.last_evicted);
        if let Some(since) = state.behind_since.take() {
            log.add_gap(LogGap { after: state.complete_through, before: state.reserved + 1, from: since.0, to: now.0 });
        }
        state.complete_through = state.reserved;
        let loader = Some(AddLogLoader::new(now, state.reserved));
        let recent_after = state.reserved;
        let add_rate = AddRate { at: now, newest_seq: recent_after, excess: 0 };
        let mut saver =
            AddLogSaver { is_enabled, state, loader, has_new_gap, add_rate, recent_after, ..AddLogSaver::default() };
        saver.load_step(log, storage);
        Ok(saver)
    }

    pub(crate) fn is_loading(&self) -> bool {
        self.loader.is_some()
    }

    pub(crate) fn finish_loading(&mut self, log: &mut AddLog, storage: &impl Storage) {
        while self.is_loading() {
            self.load_step(log, storage);
        }
    }

    /// Changes the log now, or else when it has been loaded. The change must record `adds` adds.
    #[inline]
    pub(crate) fn change(&mut self, log: &mut AddLog, adds: u64, change: impl FnOnce(&mut AddLog) + Send + 'static) {
        match &mut self.loader {
            Some(loader) => loader.postpone(adds, Box::new(change)),
            None => change(log),
        }
    }

    /// Returns the highest sequence number, including the adds that wait for the log to be loaded.
    #[inline]
    pub(crate) fn newest_seq(&self, log: &AddLog) -> u64 {
        self.loader.as_ref().map_or(log.newest_seq(), |loader| loader.newest_seq)
    }

    /// Returns when [`AddLogSaver::save_due`] has work to do.
    pub(crate) fn due_at(&self) -> Option<Timestamp> {
        if self.is_loading() { Some(Timestamp::default()) } else { self.due_at }
    }

    /// Announces a commit after which the log will change, by at most this many adds.
    #[inline]
    pub(crate) fn before_commit(&mut self, now: Timestamp, adds: usize, log: &AddLog, storage: &mut impl Storage) {
        let newest = self.newest_seq(log) + adds as u64;
        if self.is_enabled && (self.state.behind_since.is_none() || newest > self.state.reserved) {
            self.announce(now, newest);
            storage.stage_add_log_state(to_json(&self.state, log));
        }
    }

    /// Saves a part of the changes if that is due. Call this whenever the log may have changed, with no transaction open.
    #[inline]
    pub(crate) fn save_due(&mut self, now: Timestamp, log: &mut AddLog, storage: &mut impl Storage) {
        if self.is_loading() {
            self.load_step(log, storage);
        }
        if self.is_enabled
            && !self.is_loading()
            && (self.due_at.is_some() || log.changes != self.changes || log.is_erasing())
        {
            self.check(now, log, storage);
        }
    }

    /// Saves everything, and gives back the unused sequence numbers.
    pub(crate) fn close(&mut self, log: &mut AddLog, storage: &mut impl Storage) {
        self.finish_loading(log, storage);
        let is_current = self.due_at.is_none() && self.state.reserved == log.newest_seq() && !log.is_erasing();
        if !self.is_enabled || is_current {
            return;
        }
        self.state.reserved = log.newest_seq();
        // Encoding a full log at once would double the broker's memory.
        loop {
            match self.save(NORMAL, true, log, storage) {
                Ok(true) => return,
                Ok(false) => {}
                Err(error) => return tracing::warn!(%error, "cannot save the newest entries of the add log"),
            }
        }
    }

    /// Deletes the stored entries of a cleared log now, if that has not succeeded yet.
    pub(crate) fn finish_erasing(&mut self, log: &mut AddLog, storage: &mut impl Storage) -> Result<(), StoreError> {
        if storage.file().is_some() && log.is_erasing() {
            self.save(NORMAL, true, log, storage)?;
        }
        Ok(())
    }

    fn load_step(&mut self, log: &mut AddLog, storage: &impl Storage) {
        let Some(mut loader) = self.loader.take() else { return };
        match loader.step(log, storage) {
            Ok(true) => self.loader = Some(loader),
            Ok(false) => loader.finish(log),
            Err(error) => {
                warn_about_loading(&error);
                self.is_enabled = false;
                self.due_at = None;
                loader.finish(log);
            }
        }
    }

    fn announce(&mut self, now: Timestamp, newest: u64) {
        if newest > self.state.reserved {
            self.state.reserved = newest + RESERVE_STEP;
        }
        self.state.behind_since.get_or_insert(now);
        self.due_at.get_or_insert(now.plus(SAVE_INTERVAL));
    }

    fn check(&mut self, now: Timestamp, log: &mut AddLog, storage: &mut impl Storage) {
        // Some changes come without a commit, such as an invalid add.
        let is_unannounced = self.state.behind_since.is_none() || log.newest_seq() > self.state.reserved;
        // A later time means that the clock was set back.
        let is_due = self.due_at.is_some_and(|at| at.is_due(now) || at > now.plus(RETRY_INTERVAL));
        if is_unannounced {
            self.announce(now, log.newest_seq());
        }
        let is_urgent = (is_unannounced || log.is_erasing()) && !self.has_failed;
        if !is_due && !is_urgent {
            return;
        }
        if self.add_rate.update(now, log.newest_seq()) {
            self.recent_after = log.newest_seq();
        }
        let budget = self.budget(log);
        self.changes = log.changes;
        // An unannounced change leaves the log marked as behind, so that the next ones need no transaction of their own.
        let saved = self.save(budget, is_due || log.is_erasing(), log, storage);
        if let Err(error) = &saved
            && !self.has_failed
            && !matches!(error, StoreError::Busy { .. })
        {
            tracing::warn!(%error, "cannot save the add log; will try again");
        }
        self.has_failed = saved.is_err();
        let pause = if self.has_failed { RETRY_INTERVAL } else { SAVE_INTERVAL };
        self.due_at = self.state.behind_since.map(|_| now.plus(pause));
    }

    /// Returns the limits for everything but the recent adds.
    fn budget(&self, log: &AddLog) -> Budget {
        let changes = log.changes - self.changes;
        let has_backlog = log.unsaved(self.recent_after).next().is_some_and(|entry| entry.saved == Saved::Never);
        if !has_backlog && changes <= BUSY_CHANGES_MAX {
            BUSY
        } else if changes <= NORMAL.rows as u64 {
            NORMAL
        } else {
            OVERLOADED
        }
    }

    /// Returns whether nothing is left to save. With `may_complete`, the log then stops being marked as behind.
    fn save(
        &mut self,
        budget: Budget,
        may_complete: bool,
        log: &mut AddLog,
        storage: &mut impl Storage,
    ) -> Result<bool, StoreError> {
        let (mut written, mut has_all_entries) = if log.needs_rewrite {
            take(log.after(0), UNLIMITED)
        } else {
            take(log.after(self.recent_after).filter(|entry| entry.saved == Saved::Never), NORMAL)
        };
        let recent_after = written.last().map_or(self.recent_after, |row| row.number);
        if !log.needs_rewrite {
            let (others, has_all_others) = take(log.unsaved(self.recent_after), budget);
            written.extend(others);
            has_all_entries &= has_all_others;
        }
        // Deleting more rows than are written keeps the file within the log's limits.
        let deleted_max = if log.is_erasing() { usize::MAX } else { budget.rows.max(written.len()) * 2 };
        let deleted: Vec<u64> = log.deleted().take(deleted_max).collect();
        let mut state = self.state.clone();
        let is_complete = has_all_entries && deleted.len() < deleted_max;
        if may_complete && is_complete {
            state.complete_through = log.newest_seq();
            state.behind_since = None;
        }
        storage.save_add_log(&AddLogChange {
            deletes_all: log.needs_rewrite,
            deleted: &deleted,
            written: &written,
            state: &to_json(&state, log),
        })?;
        log.mark_saved(written.iter().map(|row| row.number), deleted.len());
        self.state = state;
        self.recent_after = recent_after;
        Ok(is_complete)
    }
}

fn warn_about_loading(error: &StoreError) {
    tracing::warn!(%error, "cannot load the add log; new adds will be logged only in memory");
}

/// Encodes entries until the budget is used up. Also returns whether none was left.
fn take<'a>(entries: impl Iterator<Item = &'a AddEntry>, budget: Budget) -> (Vec<StoredAdd>, bool) {
    let mut rows = Vec::new();
    let mut bytes = 0;
    for entry in entries {
        if rows.len() == budget.rows || bytes >= budget.bytes {
            return (rows, false);
        }
        bytes += entry.weight as usize;
        rows.push(encode(entry));
    }
    (rows, true)
}

fn to_json(state: &State, log: &AddLog) -> String {
    let state = State {
        gaps: log.gaps().to_vec(),
        is_reconciled: true,
        flushes: log.flushes.clone(),
        last_evicted: log.last_evicted(),
        ..state.clone()
    };
    serde_json::to_string(&state).unwrap_or_default()
}

impl AddLog {
    /// Returns whether the database still has entries that a user has cleared or flushed.
    #[must_use]
    pub fn is_erasing(&self) -> bool {
        self.needs_rewrite || self.has_flushed_rows
    }

    /// Returns the entries to save, most important first, except for new ones with a greater number than `through`.
    fn unsaved(&self, through: u64) -> impl Iterator<Item = &AddEntry> {
        let new = self
            .keyed
            .new_discarded()
            .chain(self.plain.new_discarded())
            .chain(self.keyed.new_others())
            .chain(self.plain.new_others());
        new.filter(move |entry| entry.seq <= through).chain(self.keyed.outdated()).chain(self.plain.outdated())
    }

    fn deleted(&self) -> impl Iterator<Item = u64> {
        self.keyed.unsaved.deleted.iter().chain(&self.plain.unsaved.deleted).copied()
    }

    /// Records that these entries were written, and that the first `deleted` rows of [`AddLog::deleted`] were deleted.
    fn mark_saved(&mut self, written: impl Iterator<Item = u64>, mut deleted: usize) {
        for seq in written {
            if let Some(entry) = self.keyed.get_mut(seq).or_else(|| self.plain.get_mut(seq)) {
                entry.saved = Saved::Current;
            }
        }
        for ring in [&mut self.keyed, &mut self.plain] {
            let count = deleted.min(ring.unsaved.deleted.len());
            ring.unsaved.deleted.drain(..count);
            deleted -= count;
            ring.skip_saved();
        }
        self.needs_rewrite = false;
        self.has_flushed_rows = false;
    }
}

#[cfg(test)]
#[path = "saved_add_log_tests.rs"]
mod saved_add_log_tests;
