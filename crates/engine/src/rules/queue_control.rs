//! Queue control: pausing, settings, job selection for bulk commands, and manual key changes (docs/protocol.md, "Control").

use crate::api::command::{StallPatch, TtlChange};
use crate::api::effects::Effects;
use crate::api::event::EventKind;
use crate::api::rejection::Rejection;
use crate::api::reply::Reply;
use crate::model::ids::{EntryId, Generation, JobId, QueueId};
use crate::model::job::{Job, StoredState};
use crate::model::job_state::JobState;
use crate::model::key::FreedBy;
use crate::model::settings::{QueueSettings, StallConfig};
use crate::state::Engine;
use crate::time::Timestamp;
use std::collections::VecDeque;
use std::sync::Arc;

impl Engine {
    /// Creates and lists the named queue if needed, and returns its ID.
    pub(crate) fn ensure_registered(&mut self, name: &Arc<str>) -> QueueId {
        let id = self.queues.ensure(name);
        self.register(id);
        id
    }

    /// Adds an existing queue to the list of queues.
    pub(crate) fn register(&mut self, id: QueueId) {
        if self.queues.register(id) {
            self.dirty.queue(&self.queues.get(id).name);
        }
    }

    pub(crate) fn pause(&mut self, now: Timestamp, name: &Arc<str>, effects: &mut Effects) -> Reply {
        let id = self.ensure_registered(name);
        self.queues.get_mut(id).settings.paused = true;
        self.wait_for_refill(id, None);
        self.dirty.queue(name);
        self.emit(effects, id, None, now, EventKind::Paused);
        Reply::Ok
    }

    pub(crate) fn resume(&mut self, now: Timestamp, name: &Arc<str>, effects: &mut Effects) -> Reply {
        let Some(id) = self.queues.find(name).map(|queue| queue.id) else { return Reply::Ok };
        self.queues.get_mut(id).settings.paused = false;
        self.queues_to_serve.push(id);
        self.dirty.queue(name);
        self.emit(effects, id, None, now, EventKind::Resumed);
        Reply::Ok
    }

    /// Returns up to `count` delayed jobs, oldest first.
    pub(crate) fn delayed_in(&self, name: &str, count: Option<usize>) -> VecDeque<Generation> {
        let Some(queue) = self.queues.find(name) else { return VecDeque::new() };
        let delayed = queue.by_age(JobState::Delayed).slice(0..count.unwrap_or(usize::MAX));
        delayed.map(|(_, generation)| *generation).collect()
    }

    /// Returns the jobs that RetryCompleted selects, in order of completion.
    pub(crate) fn completed_in(
        &self,
        name: &str,
        id: Option<JobId>,
        count: Option<usize>,
        until: Option<Timestamp>,
    ) -> VecDeque<Generation> {
        let Some(queue) = self.queues.find(name) else { return VecDeque::new() };
        match id {
            Some(id) => self.finished_in(queue.id, &id, StoredState::Completed).into_iter().collect(),
            None => {
                let in_time = queue.completed.iter().take_while(|(at, _)| until.is_none_or(|until| *at <= until));
                in_time.map(|(_, generation)| *generation).take(count.unwrap_or(usize::MAX)).collect()
            }
        }
    }

    pub(crate) fn finished_in(&self, queue: QueueId, id: &JobId, state: StoredState) -> Option<Generation> {
        self.jobs.by_id(id).filter(|job| job.queue == queue && job.state == state).map(|job| job.generation)
    }

    /// Handles SetStallConfig. A patch that changes nothing does not create the queue.
    pub(crate) fn set_stall_config(&mut self, name: &Arc<str>, patch: StallPatch) -> Reply {
        let mut stall = self.stall_of(name);
        stall.enabled = patch.enabled.unwrap_or(stall.enabled);
        stall.stall_interval = patch.stall_interval.unwrap_or(stall.stall_interval);
        stall.max_stalls = patch.max_stalls.unwrap_or(stall.max_stalls);
        stall.grace_period = patch.grace_period.unwrap_or(stall.grace_period);
        if stall != self.stall_of(name) {
            let id = self.ensure_registered(name);
            self.queues.get_mut(id).settings.stall = stall;
            self.dirty.queue(name);
        }
        Reply::Ok
    }

    /// Returns a queue's stall configuration, or the defaults if the queue does not exist.
    pub(crate) fn stall_of(&self, name: &str) -> StallConfig {
        self.queues.find(name).map_or(QueueSettings::default().stall, |queue| queue.settings.stall)
    }

    /// Handles RemoveDeduplicationKey. The key's owner is not removed.
    pub(crate) fn remove_key(&mut self, now: Timestamp, name: &str, key: &str) -> Reply {
        let queue = self.queues.find(name).map(|queue| queue.id);
        let entry = queue.and_then(|queue| self.valid_key(queue, key, now)).map(|entry| entry.entry);
        if let Some(entry) = entry {
            self.free_key(entry, FreedBy::ReleasedByClient, now);
        }
        Reply::KeysRemoved(u64::from(entry.is_some()))
    }

    /// Handles RemoveJobDeduplicationKey. Releases the key only if this job still owns it.
    pub(crate) fn remove_key_of_job(&mut self, now: Timestamp, id: &JobId) -> Reply {
        let job = self.jobs.by_id(id);
        let valid = job.and_then(|job| {
            self.valid_key(job.queue, job.dedup_key.as_ref()?, now).filter(|entry| entry.owner == job.generation)
        });
        let entry = valid.map(|entry| entry.entry);
        if let Some(entry) = entry {
            self.free_key(entry, FreedBy::ReleasedByClient, now);
        }
        Reply::Removed(entry.is_some())
    }

    /// Handles the UI's Release action. Fails unless the owner and generation match what the user saw.
    pub(crate) fn release_key(
        &mut self,
        now: Timestamp,
        name: &str,
        key: &str,
        owner: &JobId,
        generation: Generation,
    ) -> Result<Reply, Rejection> {
        let queue = self.queues.find(name).map(|queue| queue.id);
        let entry = self.expect_key_owner(now, queue, key, owner, generation)?;
        self.free_key(entry, FreedBy::ReleasedManually, now);
        Ok(Reply::Ok)
    }

    /// Returns a key's entry if its owner and generation match what the user saw.
    fn expect_key_owner(
        &self,
        now: Timestamp,
        queue: Option<QueueId>,
        key: &str,
        owner: &JobId,
        generation: Generation,
    ) -> Result<EntryId, Rejection> {
        let Some(entry) = queue.and_then(|queue| self.valid_key(queue, key, now)) else {
            return Err(Rejection::Changed(format!("Key {key} is no longer held")));
        };
        if entry.owner != generation || entry.owner_id != *owner {
            let text = format!("The key has changed since it was loaded: it is now held by job {}", entry.owner_id);
            return Err(Rejection::Changed(text));
        }
        Ok(entry.entry)
    }

    /// Handles the UI's Extend action, if the key's owner matches what the user saw. Without `until`, the key is held until its owner
    /// finishes, so the owner must be unfinished.
    pub(crate) fn set_ttl_manually(&mut self, now: Timestamp, change: TtlChange) -> Result<Reply, Rejection> {
        let queue = self.queues.find(&change.queue).map(|queue| queue.id);
        let entry = self.expect_key_owner(now, queue, &change.key, &change.owner, change.generation)?;
        let owner_lives = self.jobs.get(change.generation).is_some_and(Job::is_live);
        match change.until {
            None if !owner_lives => {
                let text = "The key needs a TTL because its owner has finished";
                return Err(Rejection::Changed(text.to_owned()));
            }
            Some(until) if until.is_due(now) => {
                return Err(Rejection::Changed("The new expiration time is in the past".to_owned()));
            }
            Some(_) | None => {}
        }
        self.set_key_ttl(entry, change.ttl, change.until);
        Ok(Reply::Ok)
    }

    /// Undoes a release, restoring the same owner and expiration time. The key must still be free, and its TTL must not have expired or,
    /// without a TTL, its owner must be unfinished.
    pub(crate) fn restore_key(
        &mut self,
        now: Timestamp,
        name: &str,
        key: &str,
        generation: Generation,
    ) -> Result<Reply, Rejection> {
        let changed = |text: String| Err(Rejection::Changed(text));
        let Some(queue) = self.queues.find(name).map(|queue| queue.id) else {
            return changed(format!("Queue {name} no longer exists"));
        };
        if let Some(entry) = self.valid_key(queue, key, now) {
            return changed(format!("Key {key} is now held by job {}", entry.owner_id));
        }
        let freed = self.keys.released(queue, key).filter(|freed| freed.owner == generation);
        let Some(entry) = freed.map(|freed| freed.entry.clone()) else {
            return changed(format!("Key {key} was released too long ago to undo the release"));
        };
        let window_open = entry.expires_at().is_some_and(|end| !end.is_due(now));
        let owner_lives = self.jobs.get(generation).is_some_and(Job::is_live);
        if entry.expires_at().is_some() && !window_open {
            return changed(format!("The TTL of key {key} has already expired"));
        }
        if entry.expires_at().is_none() && !owner_lives {
            return changed(format!("The owner of key {key} has already finished"));
        }
        let entry = crate::model::key::KeyEntry { entry: EntryId(self.next_number()), ..entry };
        self.link_key(entry);
        Ok(Reply::Ok)
    }
}
