//! Changes to a single job other than adding, pulling and finishing it (docs/protocol.md, "Changing jobs").

use crate::api::effects::{Effects, Transition};
use crate::api::event::EventKind;
use crate::api::rejection::Rejection;
use crate::api::reply::Reply;
use crate::api::worker_command::{Claim, truncate};
use crate::model::ids::{Generation, JobId};
use crate::model::job::{Blob, FailureReason, LogLine, StoredState};
use crate::model::job_spec::Payload;
use crate::model::job_state::JobState;
use crate::model::key::FreedBy;
use crate::model::limits::{GROUP_PRIORITY_MAX, LOGS_MAX, PRIORITY_MAX, TEXT_BYTES_MAX};
use crate::rules::finish::FinalFailure;
use crate::state::Engine;
use crate::time::{Millis, Timestamp};

impl Engine {
    pub(crate) fn set_progress(
        &mut self,
        now: Timestamp,
        id: &JobId,
        progress: f64,
        message: Option<Option<String>>,
        effects: &mut Effects,
    ) -> Result<Reply, Rejection> {
        let generation = self.active_or(id, now)?;
        let job = self.job_mut(generation);
        job.progress = progress.clamp(0.0, 100.0);
        job.last_heartbeat = now;
        if let Some(message) = message {
            job.rare_mut().progress_message = message.map(|message| truncate(message, TEXT_BYTES_MAX));
        }
        if let Some(delivery) = job.delivery.as_deref_mut() {
            delivery.stall_candidate = false;
        }
        let (queue, progress) = (job.queue, job.progress);
        let message = job.rare().and_then(|rare| rare.progress_message.clone());
        self.dirty.job(generation);
        self.emit(effects, queue, Some(id), now, EventKind::Progress { progress, message });
        Ok(Reply::Ok)
    }

    /// Returns the active job with this ID, or a rejection that names the job's state.
    pub(crate) fn active_or(&self, id: &JobId, now: Timestamp) -> Result<Generation, Rejection> {
        let job = self.jobs.by_id(id).ok_or(Rejection::JobNotFound)?;
        match job.state {
            StoredState::Active => Ok(job.generation),
            StoredState::Queued | StoredState::Blocked | StoredState::Completed | StoredState::Failed => {
                Err(Rejection::WrongState(job.state_name(now).as_str()))
            }
        }
    }

    pub(crate) fn update_data(
        &mut self,
        now: Timestamp,
        id: &JobId,
        data: Option<Payload>,
        effects: &mut Effects,
    ) -> Result<Reply, Rejection> {
        let generation = self.current_run(id).ok_or(Rejection::CannotUpdate)?;
        Ok(self.replace_data(now, generation, data, effects))
    }

    pub(crate) fn update_failed(
        &mut self,
        now: Timestamp,
        id: &JobId,
        data: Option<Payload>,
        effects: &mut Effects,
    ) -> Result<Reply, Rejection> {
        let job = self.jobs.by_id(id).filter(|job| job.state == StoredState::Failed).ok_or(Rejection::CannotUpdate)?;
        Ok(self.replace_data(now, job.generation, data, effects))
    }

    fn replace_data(
        &mut self,
        now: Timestamp,
        generation: Generation,
        data: Option<Payload>,
        effects: &mut Effects,
    ) -> Reply {
        let fingerprint = self.fingerprint(data.as_ref());
        let job = self.job_mut(generation);
        job.edits = job.edits.wrapping_add(u16::from(job.fingerprint != fingerprint));
        job.fingerprint = fingerprint;
        job.data = Blob::from(data.clone());
        // Keep the flow links that clients read from the payload when the payload is replaced.
        if job.parent_id().is_some() || !job.children_ids().is_empty() {
            job.links_mut();
        }
        self.dirty.job_data(generation);
        effects.record(generation, now, Transition::Edited { data, conn: None });
        Reply::Ok
    }

    /// Returns the unfinished job with this ID or, for a repeating job that has completed, its current run.
    fn current_run(&self, id: &JobId) -> Option<Generation> {
        let mut job = self.jobs.by_id(id)?;
        // Each run has a higher generation than the previous one, so the loop terminates.
        while let Some(next) = job.rare().and_then(|rare| rare.next_run).filter(|_| !job.is_live()) {
            job = self.jobs.get(next)?;
        }
        job.is_live().then_some(job.generation)
    }

    pub(crate) fn change_priority(
        &mut self,
        now: Timestamp,
        id: &JobId,
        priority: i64,
        lifo: Option<bool>,
    ) -> Result<Reply, Rejection> {
        let generation = self.queued(id).ok_or(Rejection::NotInQueue)?;
        let grouped = self.job(generation).group().is_some();
        let bounds = if grouped { 0..=GROUP_PRIORITY_MAX } else { -PRIORITY_MAX..=PRIORITY_MAX };
        let fitting = i32::try_from(priority).ok().filter(|_| bounds.contains(&priority));
        let priority = fitting.ok_or(Rejection::PriorityOutOfBounds { priority, grouped })?;
        self.leave(generation);
        let job = self.job_mut(generation);
        job.priority = priority;
        job.lifo = lifo.unwrap_or(job.lifo);
        self.enter(generation, now);
        Ok(Reply::Ok)
    }

    fn queued(&self, id: &JobId) -> Option<Generation> {
        self.jobs.by_id(id).filter(|job| job.state == StoredState::Queued).map(|job| job.generation)
    }

    pub(crate) fn change_delay(
        &mut self,
        now: Timestamp,
        claim: &Claim,
        delay: Millis,
        effects: &mut Effects,
    ) -> Result<Reply, Rejection> {
        if let Some(generation) = self.queued(&claim.id) {
            self.leave(generation);
            let job = self.job_mut(generation);
            (job.run_at, job.last_heartbeat) = (now.plus(delay), now);
            self.enter(generation, now);
            return Ok(Reply::Ok);
        }
        let generation = self.claimed(claim)?.ok_or(Rejection::CannotChangeDelay)?;
        self.delay_active(generation, now, delay, effects);
        Ok(Reply::Ok)
    }

    pub(crate) fn move_to_delayed(
        &mut self,
        now: Timestamp,
        claim: &Claim,
        delay: Millis,
        effects: &mut Effects,
    ) -> Result<Reply, Rejection> {
        if self.queued(&claim.id).is_none() {
            self.active_or(&claim.id, now)?;
        }
        self.change_delay(now, claim, delay, effects)
    }

    /// Moves an active job to the delayed state. The job keeps its key.
    fn delay_active(&mut self, generation: Generation, now: Timestamp, delay: Millis, effects: &mut Effects) {
        self.leave(generation);
        let job = self.job_mut(generation);
        job.state = StoredState::Queued;
        job.started_at = None;
        (job.run_at, job.last_heartbeat) = (now.plus(delay), now);
        let (id, queue) = (job.id.clone(), job.queue);
        self.enter(generation, now);
        effects.record_requeue(self.job(generation), now);
        self.emit(effects, queue, Some(&id), now, EventKind::Delayed { delay });
    }

    pub(crate) fn move_to_wait(
        &mut self,
        now: Timestamp,
        claim: &Claim,
        effects: &mut Effects,
    ) -> Result<Reply, Rejection> {
        let Some(job) = self.jobs.by_id(&claim.id) else { return Err(Rejection::CannotMoveToWait("unknown")) };
        let (generation, queue, state) = (job.generation, job.queue, job.state_name(now));
        match job.state {
            StoredState::Active => {
                self.claimed(claim)?;
                self.leave(generation);
                let job = self.job_mut(generation);
                job.state = StoredState::Queued;
                job.started_at = None;
                job.run_at = now;
                self.enter(generation, now);
                effects.record_requeue(self.job(generation), now);
                self.emit(effects, queue, Some(&claim.id), now, EventKind::Waiting { prev: JobState::Active });
                Ok(Reply::Ok)
            }
            StoredState::Queued => {
                if state == JobState::Delayed {
                    self.make_due(generation, now);
                }
                Ok(Reply::Ok)
            }
            StoredState::Failed => match self.requeue(generation, now) {
                true => Ok(Reply::Ok),
                false => Err(Rejection::NotInDlq),
            },
            StoredState::Blocked | StoredState::Completed => Err(Rejection::CannotMoveToWait(state.as_str())),
        }
    }

    /// Makes a queued job ready now.
    pub(crate) fn make_due(&mut self, generation: Generation, now: Timestamp) {
        self.leave(generation);
        self.job_mut(generation).run_at = now;
        self.enter(generation, now);
    }

    /// Parks an active job at its worker's request. The job keeps its key and waits for its unfinished children, or for children that are
    /// linked later.
    pub(crate) fn move_to_waiting_children(
        &mut self,
        now: Timestamp,
        claim: &Claim,
        effects: &mut Effects,
    ) -> Result<Reply, Rejection> {
        let generation = self.claimed(claim)?.ok_or(Rejection::NotActive)?;
        self.leave(generation);
        let waits_for = self.children_to_wait_for(generation);
        let job = self.job_mut(generation);
        job.state = StoredState::Blocked;
        job.started_at = None;
        let rare = job.rare_mut();
        rare.parked_by_worker = waits_for.is_empty();
        rare.unresolved = waits_for;
        let queue = job.queue;
        self.enter(generation, now);
        effects.record_requeue(self.job(generation), now);
        self.emit(effects, queue, Some(&claim.id), now, EventKind::WaitingChildren);
        Ok(Reply::Moved)
    }

    pub(crate) fn promote(&mut self, now: Timestamp, id: &JobId) -> Result<Reply, Rejection> {
        let job = self.jobs.by_id(id).filter(|job| job.state_name(now) == JobState::Delayed);
        let generation = job.map(|job| job.generation).ok_or(Rejection::NotDelayed)?;
        self.make_due(generation, now);
        Ok(Reply::Ok)
    }

    pub(crate) fn cancel(&mut self, now: Timestamp, id: &JobId, effects: &mut Effects) -> Result<Reply, Rejection> {
        let job = self.jobs.by_id(id).filter(|job| job.is_live() && job.state != StoredState::Active);
        let (generation, queue) = job.map(|job| (job.generation, job.queue)).ok_or(Rejection::CannotCancel)?;
        self.remove_job(generation, Some(FreedBy::Cancelled), now);
        // Always report `waiting`, as bunqueue 2.9.5 clients expect.
        self.emit(effects, queue, Some(id), now, EventKind::Removed { prev: JobState::Waiting });
        Ok(Reply::Ok)
    }

    /// Handles the UI's Remove action, which accepts any job that is not active.
    pub(crate) fn remove_manually(
        &mut self,
        now: Timestamp,
        id: &JobId,
        effects: &mut Effects,
    ) -> Result<Reply, Rejection> {
        let job = self.jobs.by_id(id).ok_or(Rejection::JobNotFound)?;
        let (generation, queue, prev) = (job.generation, job.queue, job.state_name(now));
        if job.state == StoredState::Active {
            return Err(Rejection::CannotCancel);
        }
        self.remove_job(generation, Some(FreedBy::Cancelled), now);
        self.emit(effects, queue, Some(id), now, EventKind::Removed { prev });
        Ok(Reply::Ok)
    }

    /// Handles the UI's Edit action. Rejects the edit if the job is active or completed, or its payload has changed since it was loaded.
    pub(crate) fn edit_manually(
        &mut self,
        now: Timestamp,
        id: &JobId,
        generation: Generation,
        seen: u64,
        data: Option<Payload>,
        effects: &mut Effects,
    ) -> Result<Reply, Rejection> {
        let job = self.jobs.by_id(id).filter(|job| job.generation == generation).ok_or(Rejection::JobNotFound)?;
        match job.state {
            StoredState::Queued | StoredState::Blocked | StoredState::Failed => {}
            StoredState::Active | StoredState::Completed => {
                return Err(Rejection::Changed(format!("Job {id} is now {}", job.state_name(now).as_str())));
            }
        }
        if job.fingerprint != seen {
            return Err(Rejection::Changed(format!("The payload of job {id} has changed since it was loaded")));
        }
        Ok(self.replace_data(now, generation, data, effects))
    }

    /// Handles the UI's Retry action. Requeues a finished job unless another unfinished job owns its key.
    pub(crate) fn retry_manually(&mut self, now: Timestamp, id: &JobId) -> Result<Reply, Rejection> {
        let job = self.jobs.by_id(id).ok_or(Rejection::JobNotFound)?;
        let generation = job.generation;
        if job.is_live() {
            let state = job.state_name(now).as_str();
            return Err(Rejection::Changed(format!(
                "Job {id} is {state}: only completed and failed jobs can be retried"
            )));
        }
        let holder = job.dedup_key.as_ref().and_then(|text| self.valid_key(job.queue, text, now));
        let rejection = holder.map(|entry| {
            Rejection::Changed(format!(
                "Job {id} cannot be retried: its key {} is held by job {}",
                entry.key, entry.owner_id
            ))
        });
        match self.requeue(generation, now) {
            true => Ok(Reply::Ok),
            false => Err(rejection.unwrap_or(Rejection::NotInDlq)),
        }
    }

    /// Fails a job permanently at the client's request, without using an attempt or emitting an event.
    pub(crate) fn discard(&mut self, now: Timestamp, claim: &Claim, effects: &mut Effects) -> Result<Reply, Rejection> {
        let job = self.jobs.by_id(&claim.id).ok_or(Rejection::JobNotFound)?;
        let generation = match job.state {
            StoredState::Queued => job.generation,
            StoredState::Active => self.claimed(claim)?.ok_or(Rejection::JobNotFound)?,
            StoredState::Blocked | StoredState::Completed | StoredState::Failed => return Err(Rejection::JobNotFound),
        };
        let remove = self.job(generation).spec.remove_on_fail;
        let failure = FinalFailure { reason: FailureReason::Unknown, error: None, freed: FreedBy::Discarded, remove };
        self.fail_permanently(generation, now, failure, effects);
        Ok(Reply::Ok)
    }

    pub(crate) fn add_log(
        &mut self,
        now: Timestamp,
        id: &JobId,
        message: String,
        level: String,
    ) -> Result<Reply, Rejection> {
        let generation = self.jobs.generation_of(id).ok_or(Rejection::JobNotFound)?;
        let logs = &mut self.job_mut(generation).rare_mut().logs;
        if logs.len() == LOGS_MAX {
            logs.remove(0);
        }
        let (level, message) = (truncate(level, TEXT_BYTES_MAX), truncate(message, TEXT_BYTES_MAX));
        logs.push(LogLine { at: now, level, message });
        self.dirty.job(generation);
        Ok(Reply::LogAdded)
    }

    pub(crate) fn clear_logs(&mut self, id: &JobId, keep: usize) -> Reply {
        if let Some(generation) = self.jobs.generation_of(id) {
            let logs = &mut self.job_mut(generation).rare_mut().logs;
            let gone = logs.len().saturating_sub(keep);
            logs.drain(..gone);
            self.dirty.job(generation);
        }
        Reply::Ok
    }
}
