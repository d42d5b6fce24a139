//! The end of a delivery: completion, failure, retry with backoff, dead letters and retention (docs/protocol.md, "Retries").

use crate::api::effects::{Effects, Transition};
use crate::api::event::EventKind;
use crate::api::rejection::Rejection;
use crate::api::reply::Reply;
use crate::api::worker_command::{Ack, Fail, truncate};
use crate::model::history::JobOutcome;
use crate::model::ids::{Generation, JobId, LockToken};
use crate::model::job::{AutoRetries, Blob, FailedAttempt, Failure, FailureReason, Job, StoredState};
use crate::model::job_spec::Add;
use crate::model::job_state::JobState;
use crate::model::key::FreedBy;
use crate::model::limits::{
    BACKOFF_MAX, BACKOFF_SPREAD_MAX, CHECKED_PER_JOB, FAILED_ATTEMPTS_MAX, STACK_LINE_BYTES_MAX,
    STACK_TRACE_LIMIT_DEFAULT, TEXT_BYTES_MAX, TIMED_OUT_TOKENS_MAX,
};
use crate::rules::keys::OwnerEnd;
use crate::rules::lock::non_empty_token;
use crate::state::Engine;
use crate::state::chunked::Acks;
use crate::time::Timestamp;
use std::sync::Arc;

/// The status of the delivery that an ACK or FAIL refers to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum DeliveryStatus {
    /// The job is active and the token is valid.
    Current(Generation),
    /// The lock expired or the job stalled, and the job has not been delivered again. The result is still accepted.
    Late(Generation),
    /// The attempt timed out. The worker's report is ignored rather than rejected.
    TimedOut,
}

#[derive(Clone, Debug)]
pub(crate) struct FinalFailure {
    pub(crate) reason: FailureReason,
    pub(crate) error: Option<String>,
    /// The reason to record if the key is released.
    pub(crate) freed: FreedBy,
    /// Remove the job instead of keeping it as a dead letter.
    pub(crate) remove: bool,
}

/// Returns the queue name and timings of a job that has just finished.
fn outcome_of(job: &Job, now: Timestamp) -> (Arc<str>, JobOutcome) {
    let durations = job.started_at.map(|started| (started.since(job.run_at), now.since(started)));
    (Arc::clone(&job.spec.queue), JobOutcome { failed: job.state == StoredState::Failed, durations })
}

/// Returns why a job that was active when its broker stopped fails. The counts include that delivery.
pub(super) fn recovery_failure(
    attempts: u32,
    max_attempts: u32,
    stalls: u32,
    max_stalls: u32,
) -> Option<(FailureReason, String)> {
    if attempts >= max_attempts {
        let text = format!("Job reached max attempts ({attempts}) during startup recovery");
        return Some((FailureReason::MaxAttemptsExceeded, text));
    }
    (stalls >= max_stalls)
        .then(|| (FailureReason::Stalled, format!("Job stalled {stalls} times (recovered at startup)")))
}

impl Engine {
    fn delivery_status(&self, id: &JobId, token: Option<&str>) -> Result<DeliveryStatus, Rejection> {
        let unknown = || Rejection::NotInProcessing(id.clone());
        let job = self.jobs.by_id(id).ok_or_else(unknown)?;
        let has_token = |other: &LockToken| non_empty_token(token).is_some_and(|token| other.matches(token));
        if job.rare().is_some_and(|rare| rare.timed_out.iter().any(has_token)) {
            return Ok(DeliveryStatus::TimedOut);
        }
        match job.state {
            StoredState::Active => self.check_token(job, token).map(|()| DeliveryStatus::Current(job.generation)),
            StoredState::Queued if job.rare().and_then(|rare| rare.late_token.as_ref()).is_some_and(has_token) => {
                Ok(DeliveryStatus::Late(job.generation))
            }
            StoredState::Queued | StoredState::Blocked | StoredState::Completed | StoredState::Failed => Err(unknown()),
        }
    }

    pub(crate) fn ack(&mut self, now: Timestamp, ack: Ack, effects: &mut Effects) -> Result<Reply, Rejection> {
        match self.delivery_status(&ack.id, ack.token.as_deref())? {
            DeliveryStatus::Current(generation) if self.has_faults() && self.redeliver(generation, now, effects) => {
                Ok(Reply::Ok)
            }
            DeliveryStatus::Current(generation) if self.has_faults() && self.inject_stall(generation, now, effects) => {
                Ok(Reply::AlreadyFinalized)
            }
            DeliveryStatus::Current(generation) | DeliveryStatus::Late(generation) => {
                self.complete(generation, now, ack, effects);
                Ok(Reply::Ok)
            }
            DeliveryStatus::TimedOut => Ok(Reply::AlreadyFinalized),
        }
    }

    /// Handles ACKB. One invalid token rejects the whole call. Otherwise completes every job that it can and reports the first error,
    /// whereas bunqueue 2.9.5 may skip the jobs after an error.
    pub(crate) fn ack_bulk(
        &mut self,
        now: Timestamp,
        acks: Vec<Ack>,
        effects: &mut Effects,
    ) -> Result<Reply, Rejection> {
        let mut acks = Acks::new(acks);
        while !self.ack_some(now, &mut acks, usize::MAX, effects) {}
        acks.response()
    }

    /// Checks tokens and, once all are checked, completes up to `max` jobs. Returns true after the last chunk.
    pub(crate) fn ack_some(&mut self, now: Timestamp, acks: &mut Acks, max: usize, effects: &mut Effects) -> bool {
        if acks.unchecked > 0 {
            let first = acks.left.len() - acks.unchecked;
            let chunk_len = acks.unchecked.min(max.saturating_mul(CHECKED_PER_JOB));
            acks.unchecked -= chunk_len;
            for ack in acks.left.range(first..first + chunk_len) {
                if let Err(reason @ (Rejection::TokenRequired(_) | Rejection::TokenInvalid(_))) =
                    self.delivery_status(&ack.id, ack.token.as_deref())
                {
                    acks.rejection = Some(reason);
                    return true;
                }
            }
            if acks.unchecked > 0 {
                return false;
            }
        }
        let chunk_len = acks.left.len().min(max);
        effects.bulk_jobs_changed += chunk_len;
        for ack in acks.left.drain(..chunk_len) {
            let id = ack.id.clone();
            match self.ack(now, ack, effects) {
                Ok(Reply::AlreadyFinalized) => acks.ignored.push((acks.done, id)),
                Ok(_) => {}
                Err(reason) => acks.rejection = acks.rejection.take().or(Some(reason)),
            }
            acks.done += 1;
        }
        acks.left.is_empty()
    }

    pub(crate) fn fail(&mut self, now: Timestamp, fail: Fail, effects: &mut Effects) -> Result<Reply, Rejection> {
        let generation = match self.delivery_status(&fail.id, fail.token.as_deref())? {
            DeliveryStatus::Current(generation) => generation,
            // The attempt has already ended, so there is nothing left to fail.
            DeliveryStatus::Late(_) | DeliveryStatus::TimedOut => return Ok(Reply::AlreadyFinalized),
        };
        let job = self.job_mut(generation);
        let limit = job.spec.rare.as_ref().and_then(|rare| rare.stack_trace_limit).unwrap_or(STACK_TRACE_LIMIT_DEFAULT);
        let has_stack = !fail.stack.is_empty();
        let stack: Vec<String> =
            fail.stack.into_iter().take(limit as usize).map(|line| truncate(line, STACK_LINE_BYTES_MAX)).collect();
        if has_stack {
            job.rare_mut().stacktrace.clone_from(&stack);
        }
        let remove = fail.remove || job.spec.remove_on_fail;
        let error = fail.error.map(|error| truncate(error, TEXT_BYTES_MAX));
        effects.record(generation, now, Transition::Error { message: error.clone().unwrap_or_default(), stack });
        self.attempt_failed(generation, now, error, FailureReason::ExplicitFail, fail.unrecoverable, remove, effects);
        Ok(Reply::Ok)
    }

    /// Fails an attempt that exceeded the job's timeout. A later report from its worker is ignored.
    pub(crate) fn job_timed_out(&mut self, generation: Generation, now: Timestamp, effects: &mut Effects) {
        let job = self.job_mut(generation);
        let token = job.delivery.as_ref().and_then(|delivery| delivery.lock.as_ref()).map(|lock| lock.token);
        if let Some(token) = token {
            let timed_out = &mut job.rare_mut().timed_out;
            if timed_out.len() == TIMED_OUT_TOKENS_MAX {
                timed_out.remove(0);
            }
            timed_out.push(token);
        }
        let remove = job.spec.remove_on_fail;
        if let Some(timeout) = job.spec.rare.as_ref().and_then(|rare| rare.timeout) {
            let queue = &job.spec.queue;
            let fields = [("jobId", (&job.id).into()), ("queue", queue.into()), ("timeout", timeout.into())];
            effects.notify(now, "job:timeout", fields);
        }
        let message = "Job timeout exceeded".to_owned();
        effects.record(generation, now, Transition::Error { message: message.clone(), stack: Vec::new() });
        self.attempt_failed(generation, now, Some(message), FailureReason::Timeout, false, remove, effects);
    }

    /// Counts a failed attempt, then schedules a retry or fails the job permanently.
    #[expect(clippy::too_many_arguments, reason = "each argument is one fact of the failure, named at both callers")]
    fn attempt_failed(
        &mut self,
        generation: Generation,
        now: Timestamp,
        error: Option<String>,
        reason: FailureReason,
        unrecoverable: bool,
        remove: bool,
        effects: &mut Effects,
    ) {
        let job = self.job_mut(generation);
        job.attempts += 1;
        let (id, queue, attempts) = (job.id.clone(), job.queue, job.attempts);
        let terminal = unrecoverable || attempts >= job.spec.max_attempts;
        let data = Some(job.data.clone());
        let failed = EventKind::Failed { generation, error: error.clone(), data, terminal: Some(terminal) };
        self.emit(effects, queue, Some(&id), now, failed);
        if terminal {
            let (reason, freed) = match reason {
                FailureReason::Timeout => (FailureReason::Timeout, FreedBy::TimedOut),
                FailureReason::ExplicitFail
                | FailureReason::MaxAttemptsExceeded
                | FailureReason::Stalled
                | FailureReason::Unknown => (FailureReason::MaxAttemptsExceeded, FreedBy::Failed),
            };
            self.fail_permanently(generation, now, FinalFailure { reason, error, freed, remove }, effects);
            return;
        }
        self.record_attempt(generation, now, reason, error.clone());
        self.record_timeline(generation, JobState::Failed, now, error, Some(attempts));
        self.release_key_on_retry(generation, FreedBy::AttemptFailed, now);
        self.retry_later(generation, now);
        effects.record_requeue(self.job(generation), now);
        self.emit(effects, queue, Some(&id), now, EventKind::Retried);
    }

    /// Requeues a job with its backoff delay. The job keeps its key.
    pub(crate) fn retry_later(&mut self, generation: Generation, now: Timestamp) {
        let (backoff, attempts) = (self.job(generation).spec.backoff, self.job(generation).attempts);
        let base = backoff.delay.0 as f64;
        let delay = match backoff.fixed {
            true => {
                let share = (BACKOFF_SPREAD_MAX.0 as f64 / base).min(0.2);
                self.jitter(base, 1.0 - share, 1.0 + share)
            }
            // 2^30 times the smallest base already exceeds the cap. The default cap is 1h, or the base delay if that is longer.
            false => {
                let scaled = self.jitter(base * 2f64.powi(attempts.min(30) as i32), 0.5, 1.5);
                scaled.min(backoff.max_delay.unwrap_or(BACKOFF_MAX.max(backoff.delay)))
            }
        };
        let delay = backoff.max_delay.map_or(delay, |max| delay.min(max));
        self.leave(generation);
        let job = self.job_mut(generation);
        // During startup recovery, a deferred add of an earlier job may have become this job's child.
        let waits = job.rare().is_some_and(|rare| !rare.unresolved.is_empty());
        job.state = if waits { StoredState::Blocked } else { StoredState::Queued };
        job.started_at = None;
        job.run_at = now.plus(delay);
        self.record_timeline(generation, JobState::Waiting, now, None, Some(attempts + 1));
        self.enter(generation, now);
    }

    pub(crate) fn record_attempt(
        &mut self,
        generation: Generation,
        now: Timestamp,
        reason: FailureReason,
        error: Option<String>,
    ) {
        let job = self.job_mut(generation);
        let entry = FailedAttempt { attempt: job.attempts, started_at: job.started_at, failed_at: now, reason, error };
        let attempts = &mut job.rare_mut().failed_attempts;
        if attempts.len() == FAILED_ATTEMPTS_MAX {
            attempts.remove(0);
        }
        attempts.push(entry);
    }

    /// Fails a job permanently, keeping it as a dead letter or removing it. Releases its key unless a TTL keeps the key held.
    pub(crate) fn fail_permanently(
        &mut self,
        generation: Generation,
        now: Timestamp,
        failure: FinalFailure,
        effects: &mut Effects,
    ) {
        let FinalFailure { reason, error, freed, remove } = failure;
        if reason != FailureReason::Unknown {
            self.record_attempt(generation, now, reason, error.clone());
        }
        self.leave(generation);
        let attempts = self.job(generation).attempts;
        self.record_timeline(generation, JobState::Failed, now, error.clone(), Some(attempts));
        let queue = self.job(generation).queue;
        let dlq = self.queues.get(queue).settings.dlq;
        let job = self.job_mut(generation);
        job.state = StoredState::Failed;
        effects.finished.push(outcome_of(job, now));
        effects.record(generation, now, Transition::Failed { error: error.clone() });
        let next_retry_at = dlq.next_retry_at(job.rare().and_then(|rare| rare.auto_retries), now);
        let expires_at = dlq.expires_at(now);
        let rare = job.rare_mut();
        rare.failure = Some(Failure { reason, error: error.clone(), entered_at: now, next_retry_at, expires_at });
        rare.unresolved.clear();
        rare.parked_by_worker = false;
        self.enter(generation, now);
        self.totals.failed += 1;
        self.queues.get_mut(queue).totals.failed += 1;
        self.release_key_of(generation, OwnerEnd::Finished, freed, now);
        self.after_finish(generation, now, effects);
        self.report_to_parent(generation, error);
        if remove && !self.defer_removal(generation) {
            self.remove_job(generation, None, now);
        } else if effects.notices_enabled {
            let job = self.job(generation);
            let fields =
                [("queue", (&job.spec.queue).into()), ("jobId", (&job.id).into()), ("reason", reason.as_str().into())];
            effects.notify(now, "dlq:added", fields);
        }
        self.evict_dead(queue, now);
    }

    /// Completes a job: stores its result, unblocks its dependents, adds the next run if it repeats, and applies retention.
    fn complete(&mut self, generation: Generation, now: Timestamp, ack: Ack, effects: &mut Effects) {
        self.leave(generation);
        self.record_timeline(generation, JobState::Completed, now, None, None);
        if let Some(started) = self.job(generation).started_at {
            self.totals.timed_completions += 1;
            self.totals.run_time_ms += now.since(started).0.max(0).unsigned_abs();
        }
        let job = self.job_mut(generation);
        job.state = StoredState::Completed;
        effects.finished.push(outcome_of(job, now));
        effects.record(generation, now, Transition::Completed { result: ack.result.clone() });
        job.completed_at = Some(now);
        job.progress = 100.0;
        let earlier = std::mem::replace(&mut job.result, Blob::from(ack.result.clone()));
        let has_result = [&earlier, &job.result].into_iter().any(|result| !matches!(result, Blob::Absent));
        let (id, queue) = (job.id.clone(), job.queue);
        let remove = ack.remove || job.spec.remove_on_complete;
        if let Some(rare) = job.extra.rare.as_deref_mut() {
            rare.late_token = None;
        }
        self.enter(generation, now);
        if has_result {
            self.dirty.job_result(generation);
        }
        self.totals.completed += 1;
        self.queues.get_mut(queue).totals.completed += 1;
        self.emit(effects, queue, Some(&id), now, EventKind::Completed { result: ack.result });
        self.release_key_of(generation, OwnerEnd::Finished, FreedBy::Completed, now);
        let freed = self.resolve_dependents(generation, now);
        self.notify_completion(generation, &freed, now, effects);
        self.clear_dependency_outcomes(generation);
        let next = self.next_run(self.job(generation), now);
        self.after_finish(generation, now, effects);
        if remove && !self.defer_removal(generation) {
            self.remove_job(generation, None, now);
            self.remember_completed(generation, id, now);
        }
        if let Some(next) = next {
            let next = self.admit_repeat(now, &next, effects);
            if let Some(job) = self.jobs.get_mut(generation) {
                job.rare_mut().next_run = Some(next);
            }
        }
        while self.completed.len() > self.config.completed_max {
            let oldest = self.completed.first().expect("more than the bound are there").1;
            self.remove_job(oldest, None, now);
            self.evicted_completed += 1;
        }
    }

    /// Postpones the removal of a job whose parent is not linked yet, because the parent needs its outcome. Returns true if so.
    fn defer_removal(&mut self, generation: Generation) -> bool {
        let job = self.job_mut(generation);
        let is_pending = job.is_parent_pending();
        if is_pending {
            job.rare_mut().remove_when_linked = true;
        }
        is_pending
    }

    /// Responds to the requests that wait for a finished job, and applies its deferred `keepLastIfActive` add.
    fn after_finish(&mut self, generation: Generation, now: Timestamp, effects: &mut Effects) {
        self.respond_to_waits(generation, effects);
        let next = self.job_mut(generation).take_deferred_add();
        if let Some(next) = next {
            self.admit_deferred(now, next, effects);
        }
    }

    /// Builds the add for a repeating job's next run, with a new ID and an incremented count. Returns `None` after the last run.
    fn next_run(&self, job: &Job, now: Timestamp) -> Option<Add> {
        let repeat = job.spec.rare.as_ref()?.repeat.as_ref()?;
        if repeat.limit.is_some_and(|limit| repeat.count >= limit) || self.is_series_taken_over(job, now) {
            return None;
        }
        let mut spec = (*job.spec).clone();
        spec.delay = repeat.next(now, &self.config.zones)?.since(now);
        let rare = spec.rare.as_mut()?;
        rare.timestamp = Some(now);
        rare.repeat.as_mut()?.count += 1;
        let data = match &job.data {
            Blob::InMemory(bytes) => Some(bytes.clone()),
            Blob::Absent | Blob::OnDisk => None,
        };
        Some(Add { dedup_key: Engine::key_of_next_run(job), data, ..Add::new(spec) })
    }

    /// Retries a finished job on request, clearing its record of failed attempts.
    pub(crate) fn requeue(&mut self, generation: Generation, now: Timestamp) -> bool {
        self.retry_finished(generation, now, None)
    }

    /// Requeues a finished job, resetting its attempts and result and reclaiming its key with a full TTL. An automatic dead-letter retry
    /// (`retries`) keeps the failed attempts. Returns false if another unfinished job owns the key.
    pub(crate) fn retry_finished(
        &mut self,
        generation: Generation,
        now: Timestamp,
        retries: Option<AutoRetries>,
    ) -> bool {
        if !self.reclaim_key(generation, now) {
            return false;
        }
        self.leave(generation);
        let waits_for = self.waits_again_for(generation);
        let job = self.job_mut(generation);
        job.state = if waits_for.is_empty() { StoredState::Queued } else { StoredState::Blocked };
        job.attempts = 0;
        job.stall_count = 0;
        job.progress = 0.0;
        job.started_at = None;
        job.completed_at = None;
        job.run_at = now;
        let had_result = !matches!(std::mem::take(&mut job.result), Blob::Absent);
        if let Some(rare) = job.extra.rare.as_deref_mut() {
            rare.failure = None;
            rare.auto_retries = retries;
            if retries.is_none() {
                rare.failed_attempts.clear();
            }
            rare.late_token = None;
            rare.timed_out.clear();
            rare.remove_when_linked = false;
        }
        let waits = !waits_for.is_empty();
        if waits {
            job.rare_mut().unresolved = waits_for;
        }
        self.record_timeline(
            generation,
            if waits { JobState::WaitingChildren } else { JobState::Waiting },
            now,
            None,
            None,
        );
        self.retried_jobs.push(generation);
        self.enter(generation, now);
        if had_result {
            self.dirty.job_result(generation);
        }
        true
    }

    /// Recovers a job that was active when the broker stopped. Counts an attempt and a stall, then retries the job or fails it.
    pub(crate) fn recover_active(&mut self, generation: Generation, now: Timestamp, effects: &mut Effects) {
        effects.record(generation, now, Transition::Stalled);
        if self.drop_lost(generation, now, effects) {
            return;
        }
        let queue = self.job(generation).queue;
        let max_stalls = self.queues.get(queue).settings.stall.max_stalls;
        let job = self.job_mut(generation);
        job.attempts += 1;
        job.stall_count += 1;
        let Some((reason, text)) = recovery_failure(job.attempts, job.spec.max_attempts, job.stall_count, max_stalls)
        else {
            self.record_attempt(generation, now, FailureReason::Stalled, Some("broker restarted".to_owned()));
            self.retry_later(generation, now);
            effects.record_requeue(self.job(generation), now);
            return;
        };
        self.fail_permanently(
            generation,
            now,
            FinalFailure { reason, error: Some(text), freed: FreedBy::Stalled, remove: false },
            effects,
        );
    }
}
