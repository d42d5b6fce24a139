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

impl Job {
    /// Returns the first millisecond at which `now > createdAt + ttl`, when a queued job expires.
    pub fn expires_at(&self) -> Option<Timestamp> {
        let ttl = self.spec.rare.as_ref()?.ttl?;
        Some(self.created_at.plus(Millis(ttl.0.saturating_add(1))))
    }
}

impl Engine {
    pub(crate) fn job(&self, generation: Generation) -> &Job {
        self.jobs.get(generation).expect("a generation in a set names a job")
    }

    pub(crate) fn job_mut(&mut self, generation: Generation) -> &mut Job {
        self.jobs.get_mut(generation).expect("a generation in a set names a job")
    }

    /// Removes the job from the set for its state and cancels its timers.
    pub(crate) fn leave(&mut self, generation: Generation) {
        let job = self.jobs.get(generation).expect("a generation in a set names a job");
        self.queues.get_mut(job.queue).remove(job);
        if job.is_live() && job.has_custom_id {
            self.jobs_with_custom_id.remove(&(job.created_at, generation));
        }
        match job.state {
            StoredState::Queued => {
                if !job.ready {
                    self.timers.cancel(job.run_at, Timer::Promote(generation));
                }
                if let Some(at) = job.expires_at() {
                    self.timers.cancel(at, Timer::JobExpiry(generation));
                }
                let (queue, was_ready) = (job.queue, job.ready);
                if was_ready {
                    self.cancel_unused_refill(queue);
                }
            }
            StoredState::Blocked => self.unindex_dependencies(generation),
            StoredState::Active => {
                // This frees a concurrency slot for a parked pull.
                let queue = self.queues.get(job.queue);
                if !queue.ready.is_empty() && !queue.parked.is_empty() {
                    self.queues_to_serve.push(queue.id);
                }
                self.end_delivery(generation);
            }
            StoredState::Completed => {
                self.completed.remove(&(crate::state::queue::finished_at(job), generation));
            }
            StoredState::Failed => {
                let timers = self.queues.get(job.queue).settings.dlq.timers(job);
                timers.for_each(|(at, timer)| self.timers.cancel(at, timer));
            }
        }
    }

    /// Inserts the job into the set for its state, sets its timers and marks its row for writing.
    pub(crate) fn enter(&mut self, generation: Generation, now: Timestamp) {
        self.enqueue(generation, now);
        self.dirty.job(generation);
    }

    fn enqueue(&mut self, generation: Generation, now: Timestamp) {
        let job = self.jobs.get_mut(generation).expect("a generation in a set names a job");
        job.ready = job.run_at.is_due(now);
        let job = &*job;
        match job.state {
            StoredState::Queued => {
                if job.ready {
                    if self.queues_to_serve.last() != Some(&job.queue) {
                        self.queues_to_serve.push(job.queue);
                    }
                } else {
                    self.timers.set(job.run_at, Timer::Promote(generation));
                }
                if let Some(at) = job.expires_at() {
                    self.timers.set(at, Timer::JobExpiry(generation));
                }
            }
            StoredState::Blocked => self.index_dependencies(generation),
            StoredState::Completed => {
                self.completed.insert((crate::state::queue::finished_at(job), generation));
            }
            StoredState::Failed => {
                let timers = self.queues.get(job.queue).settings.dlq.timers(job);
                timers.for_each(|(at, timer)| self.timers.set(at, timer));
            }
            StoredState::Active => {}
        }
        let job = self.jobs.get(generation).expect("a generation in a set names a job");
        self.queues.get_mut(job.queue).insert(job);
        if job.is_live() && job.has_custom_id {
            self.jobs_with_custom_id.insert((job.created_at, generation));
        }
    }

    /// Appends to the job's timeline unless it is full.
    pub(crate) fn record_timeline(
        &mut self,
        generation: Generation,
        state: JobState,
        at: Timestamp,
        error: Option<String>,
        attempt: Option<u32>,
    ) {
        self.job_mut(generation).extra.record(TimelineEntry { state, at, error, attempt, worker: None });
    }

    /// Makes a delayed job ready. Its row already has the due time, so it is not rewritten.
    pub(crate) fn delay_elapsed(&mut self, generation: Generation, now: Timestamp) {
        self.leave(generation);
        self.enqueue(generation, now);
    }

    /// Removes a queued job whose own TTL has expired, and releases its key.
    pub(crate) fn job_expired(&mut self, generation: Generation, now: Timestamp, effects: &mut Effects) {
        let job = self.job(generation);
        if let Some(ttl) = job.spec.rare.as_ref().and_then(|rare| rare.ttl) {
            let (queue, age) = (&job.spec.queue, now.since(job.created_at));
            let fields =
                [("queue", queue.into()), ("jobId", (&job.id).into()), ("ttl", ttl.into()), ("age", age.into())];
            effects.notify(now, "job:expired", fields);
        }
        // Nothing else would unblock a parent that waits for this job.
        self.report_to_parent(generation, Some("Job expired before it was processed".to_owned()));
        self.remove_job(generation, Some(FreedBy::JobExpired), now);
    }

    /// Removes a job. `by` is the reason for releasing its key. With `None` the key is left unchanged, so that a TTL outlasts retention,
    /// `removeOnComplete` and ID reuse.
    pub(crate) fn remove_job(&mut self, generation: Generation, by: Option<FreedBy>, now: Timestamp) {
        if let Some(by) = by {
            self.release_key_of(generation, OwnerEnd::Removed, by, now);
        }
        self.leave(generation);
        self.end_waits(generation);
        self.clear_dependency_outcomes(generation);
        let keep_result = self.orphan_result(generation);
        let job = self.jobs.remove(generation);
        if job.as_ref().is_some_and(|job| job.dedup_key.is_some()) {
            self.persist_orphaned_key(generation);
        }
        let has_result = job.as_ref().is_some_and(|job| !matches!(job.result, Blob::Absent));
        let logs = job.and_then(|job| job.extra.rare).map(|rare| rare.logs).unwrap_or_default();
        self.removed_jobs.push((generation, now, logs));
        self.dirty.job_deleted(generation, keep_result, has_result);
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
    pub(crate) fn remember_completed(&mut self, generation: Generation, id: JobId, now: Timestamp) {
        if let Some(before) = self.completed_ids.insert(generation, id, Some(now)) {
            self.dirty.completed_id_deleted(before);
        }
        self.dirty.completed_id(generation);
        while let Some(oldest) = self.completed_ids.evict_above(COMPLETED_IDS_MAX) {
            self.dirty.completed_id_deleted(oldest);
        }
    }
}
