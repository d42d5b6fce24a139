//! The life of a deduplication key: taken, prolonged, freed (docs/dedup.md, "Key lifecycle").

use crate::model::ids::{EntryId, Generation, QueueId};
use crate::model::job::Job;
use crate::model::key::{DedupWindow, FreedBy, FreedKey, KeyCounters, KeyEntry, KeyStats, TtlWindow};
use crate::state::Engine;
use crate::time::{Millis, Timestamp};

/// How an owner ended, for its key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum OwnerEnd {
    /// Completed or failed for good: a window stays open.
    Finished,
    /// Taken out of the broker by hand: the key goes with it, window or not.
    Removed,
}

impl Engine {
    /// The valid entry of a key: with an expiry `now < expires_at`, without one its owner lives.
    pub(crate) fn valid_key(&self, queue: QueueId, key: &str, now: Timestamp) -> Option<&KeyEntry> {
        let entry = self.keys.find(queue, key)?;
        let is_valid = match entry.expires_at() {
            Some(end) => !end.is_due(now),
            None => self.jobs.get(entry.owner).is_some_and(Job::is_live),
        };
        is_valid.then_some(entry)
    }

    /// The entry that this job owns, if it owns one: ownership is by generation.
    pub(crate) fn owned_key(&self, job: &Job) -> Option<&KeyEntry> {
        let entry = self.keys.find(job.queue, job.dedup_key.as_ref()?)?;
        (entry.owner == job.key).then_some(entry)
    }

    /// Gives the key that `job` requested to it, with a window of its own from `now`. A ttl of 0 is never valid, so nothing is
    /// registered; keepLastIfActive has no window.
    pub(crate) fn register_key(&mut self, job: Generation, now: Timestamp) {
        let Some(taken) = self.jobs.get(job).and_then(|job| KeyEntry::of(job, EntryId(0), now)) else { return };
        let before = self.keys.find(taken.queue, &taken.key).map(|entry| entry.entry);
        let counted = match before.and_then(|entry| self.unlink_key(entry)) {
            Some(entry) if entry.owner != job => {
                KeyStats { replaced: entry.stats().replaced + 1, ..KeyStats::default() }
            }
            Some(_) | None => KeyStats::default(),
        };
        if taken.ttl() == Some(Millis(0)) {
            return;
        }
        // A new number for each owner, so that a row of the file has one owner for its whole life.
        let entry = EntryId(self.next_number());
        self.link_key(KeyEntry { entry, stats: KeyCounters::new(counted), ..taken });
    }

    /// Restarts a window (or gives one to a key without), or lifts it.
    pub(crate) fn set_key_window(&mut self, entry: EntryId, ttl: Option<Millis>, until: Option<Timestamp>) {
        self.keys.set_window(entry, TtlWindow::new(ttl, until));
        self.dirty.key(entry);
    }

    /// What becomes of the key when its owner ends. Does nothing for a job that owns none (any more).
    pub(crate) fn end_key_of(&mut self, job: Generation, end: OwnerEnd, by: FreedBy, now: Timestamp) {
        let Some(entry) = self.jobs.get(job).and_then(|job| self.owned_key(job)) else { return };
        let window_stays = entry.expires_at().is_some_and(|end| !end.is_due(now))
            && self.config.dedup_window == DedupWindow::Ttl
            && end == OwnerEnd::Finished;
        if !window_stays {
            self.free_key(entry.entry, by, now);
        }
    }

    /// The key is free from now on; how it became so is remembered.
    pub(crate) fn free_key(&mut self, entry: EntryId, by: FreedBy, now: Timestamp) {
        let Some(entry) = self.unlink_key(entry) else { return };
        let freed = FreedKey {
            owner: entry.owner,
            owner_id: entry.owner_id.clone(),
            by,
            at: now,
            would_end_at: entry.expires_at(),
            entry,
        };
        if by == FreedBy::ReleasedByHand {
            self.keys.released.push(freed.clone());
        }
        self.keys.freed.push(freed);
    }

    /// A finished job that comes back takes its key again with a full window, unless another live job owns it. Answers
    /// whether the job may come back.
    pub(crate) fn reclaim_key(&mut self, job: Generation, now: Timestamp) -> bool {
        let Some(found) = self.jobs.get(job) else { return false };
        let Some(key) = &found.dedup_key else { return true };
        if let Some(entry) = self.valid_key(found.queue, key, now)
            && entry.owner != job
            && self.jobs.get(entry.owner).is_some_and(Job::is_live)
        {
            return false;
        }
        self.register_key(job, now);
        true
    }

    /// Puts an entry among the live keys.
    pub(crate) fn link_key(&mut self, entry: KeyEntry) {
        self.queues.get_mut(entry.queue).keys.insert(entry.entry);
        self.dirty.key(entry.entry);
        self.keys.insert(entry);
    }

    fn unlink_key(&mut self, entry: EntryId) -> Option<KeyEntry> {
        let entry = self.keys.remove(entry)?;
        self.queues.get_mut(entry.queue).keys.remove(&entry.entry);
        self.dirty.key_gone(entry.entry);
        if entry.entry == entry.owner.first_entry() {
            self.dirty.taken_key_gone(entry.owner);
        }
        Some(entry)
    }

    /// The job's row, which may tell of its key, goes: a key that stays gets a row of its own.
    pub(crate) fn keep_key_without(&mut self, job: Generation) {
        let entry = job.first_entry();
        if self.keys.get(entry).is_some_and(|entry| entry.owner == job) {
            self.dirty.key(entry);
        }
    }
}
