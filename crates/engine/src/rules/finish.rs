//! The end of a delivery: completion, failure, retry with backoff, dead letters and retention (docs/protocol.md, "Retries").

use crate::api::effects::Effects;
use crate::api::event::EventKind;
use crate::api::rejection::Rejection;
use crate::api::reply::Reply;
use crate::api::worker_command::{Ack, Fail, cut};
use crate::model::history::JobEnd;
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
use crate::rules::lock::given;
use crate::state::Engine;
use crate::state::chunked::Acks;
use crate::time::Timestamp;
use std::sync::Arc;

/// The status of the delivery that an ACK or FAIL refers to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Standing {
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
fn end_of(job: &Job, now: Timestamp) -> (Arc<str>, JobEnd) {
    let waited_and_ran = job.started_at.map(|started| (started.since(job.run_at), now.since(started)));
    (Arc::clone(&job.spec.queue), JobEnd { failed: job.state == StoredState::Failed, waited_and_ran })
}

impl Engine {
    fn standing(&self, id: &JobId, token: Option<&str>) -> Result<Standing, Rejection> {
        let unknown = || Rejection::NotInProcessing(id.clone());
        let job = self.jobs.by_id(id).ok_or_else(unknown)?;
        let is_given = |other: &LockToken| given(token).is_some_and(|token| other.matches(token));
        if job.rare().is_some_and(|rare| rare.timed_out.iter().any(is_given)) {
            return Ok(Standing::TimedOut);
        }
        match job.state {
            StoredState::Active => self.check_token(job, token).map(|()| Standing::Current(job.key)),
            StoredState::Queued if job.rare().and_then(|rare| rare.late_token.as_ref()).is_some_and(is_given) => {
                Ok(Standing::Late(job.key))
            }
            StoredState::Queued | StoredState::Blocked | StoredState::Completed | StoredState::Failed => Err(unknown()),
        }
    }

    pub(crate) fn ack(&mut self, now: Timestamp, ack: Ack, effects: &mut Effects) -> Result<Reply, Rejection> {
        match self.standing(&ack.id, ack.token.as_deref())? {
            Standing::Current(key) if self.has_faults() && self.redeliver(key, now) => Ok(Reply::Ok),
            Standing::Current(key) | Standing::Late(key) => {
                self.complete(key, now, ack, effects);
                Ok(Reply::Ok)
            }
            Standing::TimedOut => Ok(Reply::AlreadyFinalized),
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
        acks.answer()
    }

    /// Checks tokens and, once all are checked, completes up to `most` jobs. Returns true after the last chunk.
    pub(crate) fn ack_some(&mut self, now: Timestamp, acks: &mut Acks, most: usize, effects: &mut Effects) -> bool {
        if acks.unchecked > 0 {
            let first = acks.left.len() - acks.unchecked;
            let part = acks.unchecked.min(most.saturating_mul(CHECKED_PER_JOB));
            acks.unchecked -= part;
            for ack in acks.left.range(first..first + part) {
                if let Err(why @ (Rejection::TokenRequired(_) | Rejection::TokenInvalid(_))) =
                    self.standing(&ack.id, ack.token.as_deref())
                {
                    acks.refusal = Some(why);
                    return true;
                }
            }
            if acks.unchecked > 0 {
                return false;
            }
        }
        let part = acks.left.len().min(most);
        effects.handled += part;
        for ack in acks.left.drain(..part) {
            let id = ack.id.clone();
            match self.ack(now, ack, effects) {
                Ok(Reply::AlreadyFinalized) => acks.ignored.push((acks.done, id)),
                Ok(_) => {}
                Err(why) => acks.refusal = acks.refusal.take().or(Some(why)),
            }
            acks.done += 1;
        }
        acks.left.is_empty()
    }

    pub(crate) fn fail(&mut self, now: Timestamp, fail: Fail, effects: &mut Effects) -> Result<Reply, Rejection> {
        let key = match self.standing(&fail.id, fail.token.as_deref())? {
            Standing::Current(key) => key,
            // The attempt has already ended, so there is nothing left to fail.
            Standing::Late(_) | Standing::TimedOut => return Ok(Reply::AlreadyFinalized),
        };
        let job = self.job_mut(key);
        let limit = job.spec.rare.as_ref().and_then(|rare| rare.stack_trace_limit).unwrap_or(STACK_TRACE_LIMIT_DEFAULT);
        if !fail.stack.is_empty() {
            let lines = fail.stack.into_iter().take(limit as usize);
            job.rare_mut().stacktrace = lines.map(|line| cut(line, STACK_LINE_BYTES_MAX)).collect();
        }
        let remove = fail.remove || job.spec.remove_on_fail;
        let error = fail.error.map(|error| cut(error, TEXT_BYTES_MAX));
        self.attempt_failed(key, now, error, FailureReason::ExplicitFail, fail.unrecoverable, remove, effects);
        Ok(Reply::Ok)
    }

    /// Fails an attempt that exceeded the job's timeout. A later report from its worker is ignored.
    pub(crate) fn job_timed_out(&mut self, key: Generation, now: Timestamp, effects: &mut Effects) {
        let job = self.job_mut(key);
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
        let error = Some("Job timeout exceeded".to_owned());
        self.attempt_failed(key, now, error, FailureReason::Timeout, false, remove, effects);
    }

    /// Counts a failed attempt, then schedules a retry or fails the job permanently.
    #[expect(clippy::too_many_arguments, reason = "each argument is one fact of the failure, named at both callers")]
    fn attempt_failed(
        &mut self,
        key: Generation,
        now: Timestamp,
        error: Option<String>,
        reason: FailureReason,
        unrecoverable: bool,
        remove: bool,
        effects: &mut Effects,
    ) {
        let job = self.job_mut(key);
        job.attempts += 1;
        let (id, queue, attempts) = (job.id.clone(), job.queue, job.attempts);
        let terminal = unrecoverable || attempts >= job.spec.max_attempts;
        let data = Some(job.data.clone());
        let failed = EventKind::Failed { error: error.clone(), data, terminal: Some(terminal) };
        self.emit(effects, queue, Some(&id), now, failed);
        if terminal {
            let (reason, freed) = match reason {
                FailureReason::Timeout => (FailureReason::Timeout, FreedBy::TimedOut),
                FailureReason::ExplicitFail
                | FailureReason::MaxAttemptsExceeded
                | FailureReason::Stalled
                | FailureReason::Unknown => (FailureReason::MaxAttemptsExceeded, FreedBy::FailedForGood),
            };
            self.fail_for_good(key, now, FinalFailure { reason, error, freed, remove }, effects);
            return;
        }
        self.note_attempt(key, now, reason, error.clone());
        self.note(key, JobState::Failed, now, error, Some(attempts));
        self.release_key_on_retry(key, FreedBy::AttemptFailed, now);
        self.retry_later(key, now);
        self.emit(effects, queue, Some(&id), now, EventKind::Retried);
    }

    /// Requeues a job with its backoff delay. The job keeps its key.
    pub(crate) fn retry_later(&mut self, key: Generation, now: Timestamp) {
        let (backoff, attempts) = (self.job(key).spec.backoff, self.job(key).attempts);
        let base = backoff.delay.0 as f64;
        let delay = match backoff.fixed {
            true => {
                let share = (BACKOFF_SPREAD_MAX.0 as f64 / base).min(0.2);
                self.jitter(base, 1.0 - share, 1.0 + share)
            }
            // 2^30 times the smallest base already exceeds the cap. The default cap is 1h, or the base delay if that is longer.
            false => {
                let grown = self.jitter(base * 2f64.powi(attempts.min(30) as i32), 0.5, 1.5);
                grown.min(backoff.max_delay.unwrap_or(BACKOFF_MAX.max(backoff.delay)))
            }
        };
        let delay = backoff.max_delay.map_or(delay, |max| delay.min(max));
        self.leave(key);
        let job = self.job_mut(key);
        // During startup recovery, a deferred add of an earlier job may have become this job's child.
        let waits = job.rare().is_some_and(|rare| !rare.unresolved.is_empty());
        job.state = if waits { StoredState::Blocked } else { StoredState::Queued };
        job.started_at = None;
        job.run_at = now.plus(delay);
        self.note(key, JobState::Waiting, now, None, Some(attempts + 1));
        self.enter(key, now);
    }

    pub(crate) fn note_attempt(
        &mut self,
        key: Generation,
        now: Timestamp,
        reason: FailureReason,
        error: Option<String>,
    ) {
        let job = self.job_mut(key);
        let entry = FailedAttempt { attempt: job.attempts, started_at: job.started_at, failed_at: now, reason, error };
        let attempts = &mut job.rare_mut().failed_attempts;
        if attempts.len() == FAILED_ATTEMPTS_MAX {
            attempts.remove(0);
        }
        attempts.push(entry);
    }

    /// Fails a job permanently, keeping it as a dead letter or removing it. Releases its key unless a TTL keeps the key held.
    pub(crate) fn fail_for_good(
        &mut self,
        key: Generation,
        now: Timestamp,
        burial: FinalFailure,
        effects: &mut Effects,
    ) {
        let FinalFailure { reason, error, freed, remove } = burial;
        if reason != FailureReason::Unknown {
            self.note_attempt(key, now, reason, error.clone());
        }
        self.leave(key);
        let attempts = self.job(key).attempts;
        self.note(key, JobState::Failed, now, error.clone(), Some(attempts));
        let queue = self.job(key).queue;
        let dlq = self.queues.get(queue).settings.dlq;
        let job = self.job_mut(key);
        job.state = StoredState::Failed;
        effects.ended.push(end_of(job, now));
        let next_retry_at = dlq.next_retry_at(job.rare().and_then(|rare| rare.auto_retries), now);
        let expires_at = dlq.expires_at(now);
        let rare = job.rare_mut();
        rare.failure = Some(Failure { reason, error: error.clone(), entered_at: now, next_retry_at, expires_at });
        rare.unresolved.clear();
        rare.parked_by_worker = false;
        self.enter(key, now);
        self.totals.failed += 1;
        self.queues.get_mut(queue).totals.failed += 1;
        self.end_key_of(key, OwnerEnd::Finished, freed, now);
        self.after_end(key, now, effects);
        self.report_to_parent(key, error);
        if remove && !self.leaves_later(key) {
            self.remove_job(key, None, now);
        } else if effects.watched {
            let job = self.job(key);
            let fields =
                [("queue", (&job.spec.queue).into()), ("jobId", (&job.id).into()), ("reason", reason.as_str().into())];
            effects.notify(now, "dlq:added", fields);
        }
        self.evict_dead(queue, now);
    }

    /// Completes a job: stores its result, unblocks its dependents, adds the next run if it repeats, and applies retention.
    fn complete(&mut self, key: Generation, now: Timestamp, ack: Ack, effects: &mut Effects) {
        self.leave(key);
        self.note(key, JobState::Completed, now, None, None);
        if let Some(started) = self.job(key).started_at {
            self.totals.worked += 1;
            self.totals.worked_ms += now.since(started).0.max(0).unsigned_abs();
        }
        let job = self.job_mut(key);
        job.state = StoredState::Completed;
        effects.ended.push(end_of(job, now));
        job.completed_at = Some(now);
        job.progress = 100.0;
        let earlier = std::mem::replace(&mut job.result, Blob::from(ack.result.clone()));
        let has_result = [&earlier, &job.result].into_iter().any(|result| !matches!(result, Blob::Absent));
        let (id, queue) = (job.id.clone(), job.queue);
        let remove = ack.remove || job.spec.remove_on_complete;
        if let Some(rare) = job.extra.rare.as_deref_mut() {
            rare.late_token = None;
        }
        self.enter(key, now);
        if has_result {
            self.dirty.job_result(key);
        }
        self.totals.completed += 1;
        self.queues.get_mut(queue).totals.completed += 1;
        self.emit(effects, queue, Some(&id), now, EventKind::Completed { result: ack.result });
        self.end_key_of(key, OwnerEnd::Finished, FreedBy::Completed, now);
        let freed = self.resolve_dependants(key, now);
        self.notify_of_completion(key, &freed, now, effects);
        self.drop_family(key);
        let next = self.next_run(self.job(key), now);
        self.after_end(key, now, effects);
        if remove && !self.leaves_later(key) {
            self.remove_job(key, None, now);
            self.remember_completed(key, id, now);
        }
        if let Some(next) = next {
            let next = self.admit_repeat(now, &next, effects);
            if let Some(job) = self.jobs.get_mut(key) {
                job.rare_mut().next_run = Some(next);
            }
        }
        while self.completed.len() > self.config.completed_max {
            let oldest = self.completed.first().expect("more than the bound are there").1;
            self.remove_job(oldest, None, now);
            self.made_room += 1;
        }
    }

    /// Postpones the removal of a job whose parent is not linked yet, because the parent needs its outcome. Returns true if so.
    fn leaves_later(&mut self, key: Generation) -> bool {
        let job = self.job_mut(key);
        let is_pending = job.is_parent_pending();
        if is_pending {
            job.rare_mut().remove_when_linked = true;
        }
        is_pending
    }

    /// Responds to the requests that wait for a finished job, and applies its deferred `keepLastIfActive` add.
    fn after_end(&mut self, key: Generation, now: Timestamp, effects: &mut Effects) {
        self.answer_waits(key, effects);
        let next = self.job_mut(key).extra.rare.as_deref_mut().and_then(|rare| rare.stored_next.take());
        if let Some(next) = next {
            self.admit_stored(now, *next, effects);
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
    pub(crate) fn requeue(&mut self, key: Generation, now: Timestamp) -> bool {
        self.wait_again(key, now, None)
    }

    /// Requeues a finished job, resetting its attempts and result and reclaiming its key with a full TTL. An automatic dead-letter retry
    /// (`retries`) keeps the failed attempts. Returns false if another unfinished job owns the key.
    pub(crate) fn wait_again(&mut self, key: Generation, now: Timestamp, retries: Option<AutoRetries>) -> bool {
        if !self.reclaim_key(key, now) {
            return false;
        }
        self.leave(key);
        let waits_for = self.waits_again_for(key);
        let job = self.job_mut(key);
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
        self.note(key, if waits { JobState::WaitingChildren } else { JobState::Waiting }, now, None, None);
        self.enter(key, now);
        if had_result {
            self.dirty.job_result(key);
        }
        true
    }

    /// Recovers a job that was active when the broker stopped. Counts an attempt and a stall, then retries the job or fails it.
    pub(crate) fn recover_active(&mut self, key: Generation, now: Timestamp, effects: &mut Effects) {
        if self.drop_lost(key, now, effects) {
            return;
        }
        let queue = self.job(key).queue;
        let max_stalls = self.queues.get(queue).settings.stall.max_stalls;
        let job = self.job_mut(key);
        job.attempts += 1;
        job.stall_count += 1;
        let (attempts, stalls, max_attempts) = (job.attempts, job.stall_count, job.spec.max_attempts);
        let (reason, text) = if attempts >= max_attempts {
            let text = format!("Job reached max attempts ({attempts}) during startup recovery");
            (FailureReason::MaxAttemptsExceeded, text)
        } else if stalls >= max_stalls {
            (FailureReason::Stalled, format!("Job stalled {stalls} times (recovered at startup)"))
        } else {
            self.note_attempt(key, now, FailureReason::Stalled, Some("broker restarted".to_owned()));
            self.retry_later(key, now);
            return;
        };
        self.fail_for_good(
            key,
            now,
            FinalFailure { reason, error: Some(text), freed: FreedBy::Stalled, remove: false },
            effects,
        );
    }
}
