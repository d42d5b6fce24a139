//! Counts what happens in each queue, and hands it to the file minute by minute. No answer waits for that, and a killed broker
//! loses the counts of a minute.

use onceover_engine::Engine;
use onceover_engine::model::history::{ALL_QUEUES, Counted, Curve, HISTORY_QUEUES_MAX, JobEnd, Period, Tally};
use onceover_engine::time::{Millis, Timestamp};
use onceover_store::{Record, Storage, StoreError};
use std::collections::{BTreeSet, HashMap, VecDeque};
use std::sync::Arc;

/// Tallies that one turn writes: about a millisecond.
const SAVED_AT_ONCE: usize = 16;
/// Tallies that wait while the file cannot be written; the oldest go.
const UNSAVED_MAX: usize = 10_000;
/// So long nothing is written after a start, or after a write has failed.
const REST: Millis = Millis(60_000);

/// What is counted and not in the file yet.
#[derive(Debug)]
pub(crate) struct History {
    pub(crate) opened_at: Timestamp,
    /// When the running minute began.
    minute: Timestamp,
    /// Of that minute. The first is for what has no tally of its own.
    open: Vec<(Arc<str>, Tally)>,
    /// Where each queue stands in `open`.
    places: HashMap<Arc<str>, usize>,
    /// The place that was asked for last.
    last: usize,
    unsaved: VecDeque<Counted>,
    rests_until: Timestamp,
}

impl History {
    pub(crate) fn new(now: Timestamp) -> History {
        History {
            opened_at: now,
            minute: Period::HOUR.step_of(now),
            open: vec![(ALL_QUEUES.into(), Tally::default())],
            places: HashMap::new(),
            last: 0,
            unsaved: VecDeque::new(),
            rests_until: now.plus(REST),
        }
    }

    /// A queue's tally of the running minute. Adds in a row share one text of its name, so its address spares them the hash.
    #[inline]
    pub(crate) fn of(&mut self, queue: &Arc<str>) -> &mut Tally {
        if !Arc::ptr_eq(&self.open[self.last].0, queue) {
            self.last = self.place_of(queue);
        }
        &mut self.open[self.last].1
    }

    /// The tally of what belongs to no queue.
    pub(crate) fn of_no_queue(&mut self) -> &mut Tally {
        &mut self.open[0].1
    }

    pub(crate) fn count_ends(&mut self, ended: &[(Arc<str>, JobEnd)]) {
        ended.iter().for_each(|(queue, end)| self.of(queue).count_end(*end));
    }

    /// Call it at the beginning of each second, before anything of that is counted.
    pub(crate) fn tick(&mut self, now: Timestamp, engine: &Engine) {
        if Period::HOUR.step_of(now) != self.minute {
            self.begin_minute(now);
        }
        for (queue, since) in engine.ready_since() {
            let tally = self.of(queue);
            tally.oldest_wait = tally.oldest_wait.max(now.since(since));
        }
    }

    /// Writes some of what is not in the file yet.
    pub(crate) fn save_some(&mut self, now: Timestamp, storage: &mut impl Storage) {
        if !self.unsaved.is_empty() && self.rests_until.is_due(now) && !self.save(SAVED_AT_ONCE, storage) {
            self.rests_until = now.plus(REST);
        }
    }

    /// Writes all of it, the running minute included.
    pub(crate) fn save_all(&mut self, storage: &mut impl Storage) {
        self.begin_minute(self.minute);
        if !self.unsaved.is_empty() {
            self.save(usize::MAX, storage);
        }
    }

    /// The clock was set back to `now`: what is dated later goes back with it.
    pub(crate) fn set_back(&mut self, now: Timestamp, by: Millis, storage: &mut impl Storage) {
        self.begin_minute(now);
        for counted in self.unsaved.iter_mut().filter(|counted| counted.at > now) {
            counted.at = Timestamp(counted.at.0 - by.0).min(now);
        }
        self.rests_until = self.rests_until.min(now.plus(REST));
        if let Err(error) = storage.record(Record::SetBack { now, by }) {
            tracing::warn!(%error, "cannot correct the history timestamps that were recorded while the clock was ahead");
        }
    }

    /// What happened in a queue, or in all, up to this moment.
    pub(crate) fn fill(&self, queue: &str, curve: &mut Curve, storage: &dyn Storage) -> Result<(), StoreError> {
        storage.read_history(queue, curve)?;
        for counted in self.unsaved.iter().filter(|counted| *counted.queue == *queue) {
            curve.count(counted.at, |tally| tally.add(&counted.tally));
        }
        for (_, more) in self.open.iter().filter(|(name, _)| queue == ALL_QUEUES || **name == *queue) {
            curve.count(self.minute, |tally| tally.add(more));
        }
        Ok(())
    }

    /// The queues in which something has happened since about then.
    pub(crate) fn queues(&self, since: Timestamp, storage: &dyn Storage) -> Result<BTreeSet<String>, StoreError> {
        let mut queues = storage.recorded_queues(since, self.minute)?;
        let counted = self.places.keys().chain(self.unsaved.iter().map(|counted| &counted.queue));
        queues.extend(counted.map(ToString::to_string));
        queues.remove(ALL_QUEUES);
        Ok(queues)
    }

    fn place_of(&mut self, queue: &Arc<str>) -> usize {
        if let Some(&place) = self.places.get(queue) {
            // The next add most likely shares this very text.
            self.open[place].0 = Arc::clone(queue);
            return place;
        }
        if self.places.len() == HISTORY_QUEUES_MAX {
            return 0;
        }
        self.places.insert(Arc::clone(queue), self.open.len());
        self.open.push((Arc::clone(queue), Tally::default()));
        self.open.len() - 1
    }

    fn begin_minute(&mut self, now: Timestamp) {
        let (at, mut all) = (self.minute, std::mem::take(self.of_no_queue()));
        for (queue, tally) in self.open.drain(1..) {
            all.add(&tally);
            self.unsaved.push_back(Counted { at, queue, tally });
        }
        if all != Tally::default() {
            self.unsaved.push_back(Counted { at, queue: ALL_QUEUES.into(), tally: all });
        }
        self.unsaved.drain(..self.unsaved.len().saturating_sub(UNSAVED_MAX));
        self.places.clear();
        (self.minute, self.last) = (Period::HOUR.step_of(now), 0);
    }

    /// Whether it was written.
    fn save(&mut self, most: usize, storage: &mut impl Storage) -> bool {
        let part = ..self.unsaved.len().min(most);
        let saved = storage.record(Record::Counted(&self.unsaved.make_contiguous()[part]));
        match &saved {
            Ok(()) => drop(self.unsaved.drain(part)),
            Err(error) => tracing::warn!(%error, "cannot save the history"),
        }
        saved.is_ok()
    }
}
