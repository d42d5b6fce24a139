//! Job state transitions. Every transition calls `leave`, changes the job and calls `enter`. Nothing else modifies the state sets, the
//! timers of queued jobs or the dependency index.

use crate::api::effects::Effects;
use crate::model::ids::{Generation, JobId};
use crate::model::job::{Blob, Job, StoredState, TimelineEntry};
use crate::model::job_state::JobState;
use crate::model::key::FreedBy;
use crate::model::limits::COMPLETED_IDS_MAX;
use crate::rules::keys::OwnerEnd;
use crate::state::Engine;
use crate::state::timers::Timer;
use crate::time::{Millis, Timestamp};

/// Returns the first millisecond at which `now > createdAt + ttl`, when a queued job expires.
fn expires_at(job: &Job) -> Option<Timestamp> {
    let ttl = job.spec.rare.as_ref()?.ttl?;
    Some(job.created_at.plus(Millis(ttl.0.saturating_add(1))))
}

impl Engine {
    pub(crate) fn job(&self, key: Generation) -> &Job {
        self.jobs.get(key).expect("a generation in a set names a job")
    }

    pub(crate) fn job_mut(&mut self, key: Generation) -> &mut Job {
        self.jobs.get_mut(key).expect("a generation in a set names a job")
    }

    /// Removes the job from the set for its state and cancels its timers.
    pub(crate) fn leave(&mut self, key: Generation) {
        let job = self.jobs.get(key).expect("a generation in a set names a job");
        self.queues.get_mut(job.queue).remove(job);
        if job.is_live() && job.has_custom_id {
            self.named.remove(&(job.created_at, key));
        }
        match job.state {
            StoredState::Queued => {
                if !job.ready {
                    self.timers.cancel(job.run_at, Timer::Promote(key));
                }
                if let Some(at) = expires_at(job) {
                    self.timers.cancel(at, Timer::JobExpiry(key));
                }
                let (queue, was_ready) = (job.queue, job.ready);
                if was_ready {
                    self.review_refill(queue);
                }
            }
            StoredState::Blocked => self.stop_to_wait(key),
            StoredState::Active => {
                // This frees a concurrency slot for a parked pull.
                let queue = self.queues.get(job.queue);
                if !queue.ready.is_empty() && !queue.parked.is_empty() {
                    self.woken.push(queue.id);
                }
                self.end_delivery(key);
            }
            StoredState::Completed => {
                self.completed.remove(&(crate::state::queue::ended_at(job), key));
            }
            StoredState::Failed => {
                let timers = self.queues.get(job.queue).settings.dlq.timers(job);
                timers.for_each(|(at, timer)| self.timers.cancel(at, timer));
            }
        }
    }

    /// Inserts the job into the set for its state, sets its timers and marks its row for writing.
    pub(crate) fn enter(&mut self, key: Generation, now: Timestamp) {
        self.place(key, now);
        self.dirty.job(key);
    }

    fn place(&mut self, key: Generation, now: Timestamp) {
        let job = self.jobs.get_mut(key).expect("a generation in a set names a job");
        job.ready = job.run_at.is_due(now);
        let job = &*job;
        match job.state {
            StoredState::Queued => {
                if job.ready {
                    if self.woken.last() != Some(&job.queue) {
                        self.woken.push(job.queue);
                    }
                } else {
                    self.timers.set(job.run_at, Timer::Promote(key));
                }
                if let Some(at) = expires_at(job) {
                    self.timers.set(at, Timer::JobExpiry(key));
                }
            }
            StoredState::Blocked => self.begin_to_wait(key),
            StoredState::Completed => {
                self.completed.insert((crate::state::queue::ended_at(job), key));
            }
            StoredState::Failed => {
                let timers = self.queues.get(job.queue).settings.dlq.timers(job);
                timers.for_each(|(at, timer)| self.timers.set(at, timer));
            }
            StoredState::Active => {}
        }
        let job = self.jobs.get(key).expect("a generation in a set names a job");
        self.queues.get_mut(job.queue).insert(job);
        if job.is_live() && job.has_custom_id {
            self.named.insert((job.created_at, key));
        }
    }

    /// Appends to the job's timeline unless it is full.
    pub(crate) fn note(
        &mut self,
        key: Generation,
        state: JobState,
        at: Timestamp,
        error: Option<String>,
        attempt: Option<u32>,
    ) {
        self.job_mut(key).extra.note(TimelineEntry { state, at, error, attempt, worker: None });
    }

    /// Makes a delayed job ready. Its row already has the due time, so it is not rewritten.
    pub(crate) fn delay_elapsed(&mut self, key: Generation, now: Timestamp) {
        self.leave(key);
        self.place(key, now);
    }

    /// Removes a queued job whose own TTL has expired, and releases its key.
    pub(crate) fn job_expired(&mut self, key: Generation, now: Timestamp, effects: &mut Effects) {
        let job = self.job(key);
        if let Some(ttl) = job.spec.rare.as_ref().and_then(|rare| rare.ttl) {
            let (queue, age) = (&job.spec.queue, now.since(job.created_at));
            let fields =
                [("queue", queue.into()), ("jobId", (&job.id).into()), ("ttl", ttl.into()), ("age", age.into())];
            effects.notify(now, "job:expired", fields);
        }
        // Nothing else would unblock a parent that waits for this job.
        self.report_to_parent(key, Some("Job expired before it was processed".to_owned()));
        self.remove_job(key, Some(FreedBy::JobExpired), now);
    }

    /// Removes a job. `by` is the reason for releasing its key. With `None` the key is left unchanged, so that a TTL outlasts retention,
    /// `removeOnComplete` and ID reuse.
    pub(crate) fn remove_job(&mut self, key: Generation, by: Option<FreedBy>, now: Timestamp) {
        if let Some(by) = by {
            self.end_key_of(key, OwnerEnd::Removed, by, now);
        }
        self.leave(key);
        self.end_waits(key);
        self.drop_family(key);
        let keep_result = self.orphan_result(key);
        let job = self.jobs.remove(key);
        if job.as_ref().is_some_and(|job| job.dedup_key.is_some()) {
            self.keep_key_without(key);
        }
        let has_result = job.is_some_and(|job| !matches!(job.result, Blob::Absent));
        self.dirty.job_gone(key, keep_result, has_result);
    }

    /// Returns whether this ID is a valid dependency: its job exists or is known to have completed.
    pub(crate) fn is_known_id(&self, id: &JobId) -> bool {
        self.jobs.by_id(id).is_some() || self.completed_ids.contains(id)
    }

    /// Returns whether a dependency on this ID has been met.
    pub(crate) fn has_completed(&self, id: &JobId) -> bool {
        match self.jobs.by_id(id) {
            Some(job) => job.state == StoredState::Completed,
            None => self.completed_ids.contains(id),
        }
    }

    /// Records that a removed job had completed.
    pub(crate) fn remember_completed(&mut self, key: Generation, id: JobId, now: Timestamp) {
        if let Some(before) = self.completed_ids.insert(key, id, Some(now)) {
            self.dirty.completed_id_gone(before);
        }
        self.dirty.completed_id(key);
        while let Some(oldest) = self.completed_ids.pop_over(COMPLETED_IDS_MAX) {
            self.dirty.completed_id_gone(oldest);
        }
    }
}
