//! Counts the activity in each queue, and saves it to the database every minute. Responses never wait for that, and a killed broker loses a
//! minute of counts.

use crate::add_log::sample_jobs::is_sample_queue;
use onceover_engine::Engine;
use onceover_engine::api::reply::Totals;
use onceover_engine::model::history::{ALL_QUEUES, HISTORY_QUEUES_MAX, JobOutcome, Period, QueueSample, Series, Tally};
use onceover_engine::model::key::{DecisionCode, Outcome};
use onceover_engine::time::{Millis, Timestamp};
use onceover_store::{HistoryChange, Storage, StoreError};
use std::collections::{BTreeSet, HashMap, VecDeque};
use std::sync::Arc;

/// Tallies written per turn, which takes about 1ms.
const SAVE_BATCH: usize = 16;
/// Tallies kept while the database cannot be written. The oldest are dropped.
const UNSAVED_MAX: usize = 10_000;
/// BullMQ and Bull queues that have totals. One more resets them all.
const SCRIPTED_QUEUES_MAX: usize = 10_000;
/// How long writing is suspended after startup or a failed write.
const SAVE_DELAY: Millis = Millis(60_000);

/// The counts that are not saved yet.
#[derive(Debug)]
pub(crate) struct History {
    pub(crate) opened_at: Timestamp,
    /// The start of the current minute.
    minute: Timestamp,
    /// The tallies of the current minute. The first is for counts that have no tally of their own.
    open: Vec<(Arc<str>, Tally)>,
    /// Each queue's index in `open`.
    indexes: HashMap<Arc<str>, usize>,
    /// The most recently used index.
    last: usize,
    unsaved: VecDeque<QueueSample>,
    /// The queues that have had sample jobs in the current minute.
    sample_queues: BTreeSet<Arc<str>>,
    /// Their earlier tallies. These are never saved, because they could not be taken out of the stored totals again.
    sample_tallies: VecDeque<QueueSample>,
    suspended_until: Timestamp,
    /// The totals of BullMQ and Bull queues by local ID, since the data was opened. The engine has those of its own queues.
    pub(crate) scripted: hashbrown::HashMap<Arc<str>, Totals>,
}

impl History {
    pub(crate) fn new(now: Timestamp) -> History {
        History {
            opened_at: now,
            minute: Period::HOUR.step_of(now),
            open: vec![(ALL_QUEUES.into(), Tally::default())],
            indexes: HashMap::new(),
            last: 0,
            unsaved: VecDeque::new(),
            sample_queues: BTreeSet::new(),
            sample_tallies: VecDeque::new(),
            scripted: hashbrown::HashMap::new(),
            suspended_until: now.plus(SAVE_DELAY),
        }
    }

    /// Returns a queue's tally for the current minute. Consecutive adds share their queue's `Arc`, so comparing pointers avoids a hash.
    #[inline]
    pub(crate) fn of(&mut self, queue: &Arc<str>) -> &mut Tally {
        if !Arc::ptr_eq(&self.open[self.last].0, queue) {
            self.last = self.index_of(queue);
        }
        &mut self.open[self.last].1
    }

    /// Returns the tally for counts that belong to no queue.
    pub(crate) fn global_tally(&mut self) -> &mut Tally {
        &mut self.open[0].1
    }

    pub(crate) fn count_outcomes(&mut self, ended: &[(Arc<str>, JobOutcome)]) {
        ended.iter().for_each(|(queue, end)| self.of(queue).count_outcome(*end));
    }

    pub(crate) fn count_scripted_add(&mut self, queue: &Arc<str>, code: DecisionCode) {
        self.of(queue).count_adds(code, 1);
        let totals = self.scripted_totals(queue);
        totals.pushed += u64::from(matches!(code, DecisionCode::Created | DecisionCode::Replaced));
        totals.deduplicated += u64::from(code.outcome() == Outcome::Deduplicated);
    }

    pub(crate) fn count_scripted_outcome(&mut self, queue: &Arc<str>, outcome: JobOutcome) {
        self.of(queue).count_outcome(outcome);
        let totals = self.scripted_totals(queue);
        *(if outcome.failed { &mut totals.failed } else { &mut totals.completed }) += 1;
    }

    fn scripted_totals(&mut self, queue: &Arc<str>) -> &mut Totals {
        if self.scripted.len() > SCRIPTED_QUEUES_MAX {
            self.scripted.clear();
        }
        self.scripted.entry(Arc::clone(queue)).or_default()
    }

    /// Samples wait times and rolls over the minute. Call this at the start of each second, before counting anything in it.
    pub(crate) fn tick(&mut self, now: Timestamp, engine: &Engine) {
        self.find_sample_queues(now, engine);
        if Period::HOUR.step_of(now) != self.minute {
            self.begin_minute(now);
            self.sample_queues.retain(|queue| is_sample_queue(engine, queue, now));
        }
        for (queue, since) in engine.ready_since() {
            let tally = self.of(queue);
            tally.oldest_wait = tally.oldest_wait.max(now.since(since));
        }
    }

    /// Call this before the sample jobs are removed, which identify their queues, and again afterward.
    pub(crate) fn remove_samples(&mut self, now: Timestamp, engine: &Engine) {
        self.find_sample_queues(now, engine);
        self.begin_minute(self.minute);
        self.sample_tallies.clear();
        self.sample_queues.retain(|queue| is_sample_queue(engine, queue, now));
    }

    fn find_sample_queues(&mut self, now: Timestamp, engine: &Engine) {
        self.sample_queues.extend(self.indexes.keys().filter(|queue| is_sample_queue(engine, queue, now)).cloned());
    }

    /// Saves some of the unsaved tallies.
    pub(crate) fn save_some(&mut self, now: Timestamp, storage: &mut impl Storage) {
        if !self.unsaved.is_empty() && self.suspended_until.is_due(now) && !self.save(SAVE_BATCH, storage) {
            self.suspended_until = now.plus(SAVE_DELAY);
        }
    }

    /// Saves all tallies, including those of the current minute.
    pub(crate) fn save_all(&mut self, storage: &mut impl Storage) {
        self.begin_minute(self.minute);
        if !self.unsaved.is_empty() {
            self.save(usize::MAX, storage);
        }
    }

    /// Moves back the tallies that are later than `now`, after the clock was set back.
    pub(crate) fn set_back(&mut self, now: Timestamp, by: Millis, storage: &mut impl Storage) {
        self.begin_minute(now);
        for counted in self.unsaved.iter_mut().filter(|counted| counted.at > now) {
            counted.at = Timestamp(counted.at.0 - by.0).min(now);
        }
        self.suspended_until = self.suspended_until.min(now.plus(SAVE_DELAY));
        if let Err(error) = storage.record(HistoryChange::ClockSetBack { now, by }) {
            tracing::warn!(%error, "cannot correct the history timestamps that were recorded while the clock was ahead");
        }
    }

    /// Fills `series` with the saved and unsaved history of one queue, or of all queues.
    pub(crate) fn fill(&self, queue: &str, series: &mut Series, storage: &dyn Storage) -> Result<(), StoreError> {
        storage.read_history(queue, series)?;
        let samples = self.sample_tallies.iter().filter(|counted| queue == ALL_QUEUES || *counted.queue == *queue);
        for counted in self.unsaved.iter().filter(|counted| *counted.queue == *queue).chain(samples) {
            series.count(counted.at, |tally| tally.add(&counted.tally));
        }
        for (_, more) in self.open.iter().filter(|(name, _)| queue == ALL_QUEUES || **name == *queue) {
            series.count(self.minute, |tally| tally.add(more));
        }
        Ok(())
    }

    /// Returns the queues that have had activity since approximately `since`.
    pub(crate) fn queues(&self, since: Timestamp, storage: &dyn Storage) -> Result<BTreeSet<String>, StoreError> {
        let mut queues = storage.recorded_queues(since, self.minute)?;
        let counted =
            self.indexes.keys().chain(self.unsaved.iter().chain(&self.sample_tallies).map(|counted| &counted.queue));
        queues.extend(counted.map(ToString::to_string));
        queues.remove(ALL_QUEUES);
        Ok(queues)
    }

    fn index_of(&mut self, queue: &Arc<str>) -> usize {
        if let Some(&index) = self.indexes.get(queue) {
            // The next add most likely shares this `Arc`.
            self.open[index].0 = Arc::clone(queue);
            return index;
        }
        if self.indexes.len() == HISTORY_QUEUES_MAX {
            return 0;
        }
        self.indexes.insert(Arc::clone(queue), self.open.len());
        self.open.push((Arc::clone(queue), Tally::default()));
        self.open.len() - 1
    }

    fn begin_minute(&mut self, now: Timestamp) {
        let (at, mut all) = (self.minute, std::mem::take(self.global_tally()));
        for (queue, tally) in self.open.drain(1..) {
            if self.sample_queues.contains(&queue) {
                self.sample_tallies.push_back(QueueSample { at, queue, tally });
                continue;
            }
            all.add(&tally);
            self.unsaved.push_back(QueueSample { at, queue, tally });
        }
        if all != Tally::default() {
            self.unsaved.push_back(QueueSample { at, queue: ALL_QUEUES.into(), tally: all });
        }
        self.unsaved.drain(..self.unsaved.len().saturating_sub(UNSAVED_MAX));
        self.sample_tallies.drain(..self.sample_tallies.len().saturating_sub(UNSAVED_MAX));
        self.indexes.clear();
        (self.minute, self.last) = (Period::HOUR.step_of(now), 0);
    }

    /// Saves up to `max` tallies. Returns whether that succeeded.
    fn save(&mut self, max: usize, storage: &mut impl Storage) -> bool {
        let part = ..self.unsaved.len().min(max);
        let saved = storage.record(HistoryChange::Counts(&self.unsaved.make_contiguous()[part]));
        match &saved {
            Ok(()) => drop(self.unsaved.drain(part)),
            Err(error) => tracing::warn!(%error, "cannot save the history"),
        }
        saved.is_ok()
    }
}
