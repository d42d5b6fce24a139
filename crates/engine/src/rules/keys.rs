//! Registering, extending and releasing deduplication keys (docs/dedup.md, "Key lifecycle").

use crate::model::ids::{EntryId, Generation, QueueId};
use crate::model::job::Job;
use crate::model::key::{DedupWindow, FreedBy, FreedKey, KeyCounters, KeyEntry, KeyStats, TtlWindow};
use crate::state::Engine;
use crate::time::{Millis, Timestamp};

/// How a key's owner ended, which determines whether the key is released.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum OwnerEnd {
    /// Completed or failed permanently. A key with a TTL stays held.
    Finished,
    /// Removed from the broker. The key is released even if it has a TTL.
    Removed,
}

impl Engine {
    /// Returns the key's entry if it is held: its TTL has not expired or, without a TTL, its owner is unfinished.
    pub(crate) fn valid_key(&self, queue: QueueId, key: &str, now: Timestamp) -> Option<&KeyEntry> {
        let entry = self.keys.find(queue, key)?;
        let is_valid = match entry.expires_at() {
            Some(end) => !end.is_due(now),
            None => self.jobs.get(entry.owner).is_some_and(Job::is_live),
        };
        is_valid.then_some(entry)
    }

    /// Returns the key that this job owns, if any. Ownership is by generation, not by ID.
    pub(crate) fn owned_key(&self, job: &Job) -> Option<&KeyEntry> {
        let entry = self.keys.find(job.queue, job.dedup_key.as_ref()?)?;
        (entry.owner == job.generation).then_some(entry)
    }

    /// Gives `job` the key that it requested, with a new TTL starting at `now`. A TTL of 0 expires immediately, so nothing is registered. A
    /// `keepLastIfActive` key has no TTL.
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
        // Each owner gets a new entry ID, so that a database row never changes owner.
        let entry = EntryId(self.next_number());
        self.link_key(KeyEntry { entry, stats: KeyCounters::new(counted), ..taken });
    }

    /// Sets, restarts or removes a key's TTL.
    pub(crate) fn set_key_ttl(&mut self, entry: EntryId, ttl: Option<Millis>, until: Option<Timestamp>) {
        self.keys.set_ttl(entry, TtlWindow::new(ttl, until));
        self.dirty.key(entry);
    }

    /// Releases the key of a job that has ended, unless the key's TTL keeps it held. Does nothing if the job owns no key.
    pub(crate) fn release_key_of(&mut self, job: Generation, end: OwnerEnd, by: FreedBy, now: Timestamp) {
        let Some(entry) = self.jobs.get(job).and_then(|job| self.owned_key(job)) else { return };
        let keeps_ttl_key = entry.expires_at().is_some_and(|end| !end.is_due(now))
            && self.config.dedup_window == DedupWindow::Ttl
            && end == OwnerEnd::Finished
            // The deferred add would otherwise be a duplicate of the job that it has waited for.
            && !self.job(job).has_deferred_add();
        if !keeps_ttl_key {
            self.free_key(entry.entry, by, now);
        }
    }

    /// Releases a key and records the reason.
    pub(crate) fn free_key(&mut self, entry: EntryId, by: FreedBy, now: Timestamp) {
        let Some(entry) = self.unlink_key(entry) else { return };
        let freed = FreedKey {
            owner: entry.owner,
            owner_id: entry.owner_id.clone(),
            by,
            at: now,
            would_expire_at: entry.expires_at(),
            entry,
        };
        if by == FreedBy::ReleasedManually {
            self.keys.released.push(freed.clone());
        }
        self.keys.freed.push(freed);
    }

    /// Gives a retried job its key back with a full TTL. Returns false, meaning that the job cannot be retried, if another unfinished job
    /// owns the key.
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

    /// Inserts an entry into the held keys and marks it for writing.
    pub(crate) fn link_key(&mut self, entry: KeyEntry) {
        self.queues.get_mut(entry.queue).keys.insert(entry.entry);
        self.dirty.key(entry.entry);
        self.keys.insert(entry);
    }

    fn unlink_key(&mut self, entry: EntryId) -> Option<KeyEntry> {
        let entry = self.keys.remove(entry)?;
        self.queues.get_mut(entry.queue).keys.remove(&entry.entry);
        self.dirty.key_deleted(entry.entry);
        if entry.entry == entry.owner.first_entry() {
            self.dirty.inline_key_released(entry.owner);
        }
        Some(entry)
    }

    /// Gives a key that outlives its owner its own row, because the job's row, which may record the key, is being deleted.
    pub(crate) fn persist_orphaned_key(&mut self, job: Generation) {
        let entry = job.first_entry();
        if self.keys.get(entry).is_some_and(|entry| entry.owner == job) {
            self.dirty.key(entry);
        }
    }
}
