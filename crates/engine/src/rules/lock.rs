//! Locks: token checks, renewal, and the sweep that finds expired locks and stalled jobs (docs/protocol.md, "Locks").

use crate::api::effects::{Effects, Transition};
use crate::api::event::EventKind;
use crate::api::rejection::Rejection;
use crate::api::reply::Reply;
use crate::api::worker_command::{Claim, Renewal};
use crate::model::ids::{Generation, JobId};
use crate::model::job::{FailureReason, Job, StoredState};
use crate::model::job_state::JobState;
use crate::model::key::FreedBy;
use crate::rules::finish::FinalFailure;
use crate::state::Engine;
use crate::state::queue::Queue;
use crate::time::{Millis, Timestamp};
use std::sync::Arc;

/// Normalizes a request's token. Clients may send an empty string for no token.
pub(crate) fn non_empty_token(token: Option<&str>) -> Option<&str> {
    token.filter(|token| !token.is_empty())
}

impl Engine {
    /// Checks the token of a locked job. Only the token's holder may finish or move the job.
    pub(crate) fn check_token(&self, job: &Job, token: Option<&str>) -> Result<(), Rejection> {
        let Some(lock) = job.delivery.as_ref().and_then(|delivery| delivery.lock.as_ref()) else { return Ok(()) };
        match non_empty_token(token) {
            None => Err(Rejection::TokenRequired(job.id.clone())),
            Some(token) if lock.token.matches(token) => Ok(()),
            Some(_) => Err(Rejection::TokenInvalid(job.id.clone())),
        }
    }

    /// Returns the active job that a claim names, after checking the claim's token.
    pub(crate) fn claimed(&self, claim: &Claim) -> Result<Option<Generation>, Rejection> {
        let Some(job) = self.jobs.by_id(&claim.id) else { return Ok(None) };
        if job.state != StoredState::Active {
            return Ok(None);
        }
        self.check_token(job, claim.token.as_deref())?;
        Ok(Some(job.generation))
    }

    /// Handles JobHeartbeat. Without a token, records the heartbeat but does not renew the lock.
    pub(crate) fn job_heartbeat(&mut self, now: Timestamp, renewal: &Renewal) -> Result<Reply, Rejection> {
        match self.renew(now, renewal, non_empty_token(renewal.claim.token.as_deref())) {
            true => Ok(Reply::DataOk),
            false => Err(Rejection::HeartbeatRejected),
        }
    }

    /// Handles JobHeartbeatB. Rejected heartbeats are skipped and not counted.
    pub(crate) fn job_heartbeats(&mut self, now: Timestamp, renewals: &[Renewal]) -> Reply {
        let mut count = 0;
        for renewal in renewals {
            count += u64::from(self.renew(now, renewal, non_empty_token(renewal.claim.token.as_deref())));
        }
        Reply::Renewed { count }
    }

    /// Handles ExtendLock. Without a token, extends the current lock.
    pub(crate) fn extend_lock(&mut self, now: Timestamp, renewal: &Renewal) -> Result<Reply, Rejection> {
        match self.extend(now, renewal) {
            true => Ok(Reply::Ok),
            false => Err(Rejection::LockNotFound),
        }
    }

    /// Handles ExtendLocks. Rejected extensions are skipped and not counted.
    pub(crate) fn extend_locks(&mut self, now: Timestamp, renewals: &[Renewal]) -> Reply {
        let mut count = 0;
        for renewal in renewals {
            count += u64::from(self.extend(now, renewal));
        }
        Reply::Count(count)
    }

    fn extend(&mut self, now: Timestamp, renewal: &Renewal) -> bool {
        let lock = self.jobs.by_id(&renewal.claim.id).and_then(|job| job.delivery.as_ref()?.lock.as_ref());
        let Some(own) = lock.map(|lock| lock.token.to_string()) else { return false };
        let token = non_empty_token(renewal.claim.token.as_deref()).unwrap_or(&own).to_owned();
        self.renew(now, renewal, Some(&token))
    }

    /// Records a heartbeat and, with a token, renews the lock. An expired lock is dropped instead, which leaves only stall detection to
    /// guard the job. Returns false if the heartbeat is rejected.
    fn renew(&mut self, now: Timestamp, renewal: &Renewal, token: Option<&str>) -> bool {
        let Some(generation) = self.jobs.generation_of(&renewal.claim.id) else { return false };
        let job = self.job_mut(generation);
        let Some(delivery) = job.delivery.as_deref_mut() else { return false };
        if let Some(token) = token {
            let Some(lock) = delivery.lock.as_mut().filter(|lock| lock.token.matches(token)) else { return false };
            if lock.expires_at.is_due(now) {
                delivery.lock = None;
                return false;
            }
            lock.expires_at = now.plus(renewal.duration.unwrap_or(lock.ttl));
            lock.renewals += 1;
        }
        delivery.stall_candidate = false;
        job.last_heartbeat = now;
        true
    }

    /// Checks for expired locks and stalled jobs, then removes silent workers and idle queues. Runs every 5s.
    pub(crate) fn sweep(&mut self, now: Timestamp, effects: &mut Effects) {
        self.begin_sweep(now, effects);
        self.workers.sweep(now, effects);
        self.notify_evicted(now, effects);
        self.queues.iter_mut().for_each(|queue| queue.prune_views(now));
        self.drop_idle_queues(effects);
    }

    /// Ends the job's delivery if its lock has expired or it has stalled. Returns whether the delivery ended.
    pub(crate) fn check_lock(&mut self, generation: Generation, now: Timestamp, effects: &mut Effects) -> bool {
        let Some(job) = self.jobs.get(generation).filter(|job| job.state == StoredState::Active) else { return false };
        let lock = job.delivery.as_ref().and_then(|delivery| delivery.lock.as_ref());
        if lock.is_some_and(|lock| lock.expires_at.is_due(now)) {
            self.lose_lock(generation, now, effects);
            return true;
        }
        self.check_stall(generation, now, effects)
    }

    /// Handles an expired lock, which uses one attempt and one stall. The job returns to its previous position immediately and keeps its
    /// key, or fails permanently if it has reached either limit.
    pub(crate) fn lose_lock(&mut self, generation: Generation, now: Timestamp, effects: &mut Effects) {
        effects.record(generation, now, Transition::Stalled);
        if self.drop_lost(generation, now, effects) {
            return;
        }
        let lock = self.job(generation).delivery.as_ref().and_then(|delivery| delivery.lock.clone());
        let (queue, id) = (self.job(generation).queue, self.job(generation).id.clone());
        let max_stalls = self.queues.get(queue).settings.stall.max_stalls;
        let job = self.job_mut(generation);
        job.attempts += 1;
        job.stall_count += 1;
        job.last_heartbeat = now;
        let stalls = job.stall_count;
        if effects.notices_enabled {
            let renewals = lock.as_ref().map_or(0, |lock| u64::from(lock.renewals));
            let fields =
                [("jobId", (&job.id).into()), ("queue", (&job.spec.queue).into()), ("renewalCount", renewals.into())];
            effects.notify(now, "job:lock-expired", fields);
        }
        let out_of_attempts = job.attempts >= job.spec.max_attempts;
        if out_of_attempts || stalls >= max_stalls {
            let (reason, text) = match out_of_attempts {
                true => (FailureReason::MaxAttemptsExceeded, "Lock expired (max attempts reached)"),
                false => (FailureReason::Stalled, "Lock expired (max stalls reached)"),
            };
            let detail = Some((stalls, true));
            self.emit(effects, queue, Some(&id), now, EventKind::Stalled { detail });
            let failed = EventKind::Failed { generation, error: Some(text.to_owned()), data: None, terminal: None };
            self.emit(effects, queue, Some(&id), now, failed);
            let failure = FinalFailure { reason, error: Some(text.to_owned()), freed: FreedBy::Stalled, remove: false };
            self.fail_permanently(generation, now, failure, effects);
            return;
        }
        self.emit(effects, queue, Some(&id), now, EventKind::Stalled { detail: None });
        self.record_attempt(generation, now, FailureReason::Stalled, Some("Lock expired".to_owned()));
        self.release_key_on_retry(generation, FreedBy::Stalled, now);
        self.release(generation, now);
        effects.record_requeue(self.job(generation), now);
        self.job_mut(generation).rare_mut().late_token = lock.map(|lock| lock.token);
    }

    /// Marks a job without a recent heartbeat as a candidate, and stalls it if it is still silent at the next sweep. A heartbeat that is
    /// merely late therefore does no harm. Returns whether the job stalled.
    fn check_stall(&mut self, generation: Generation, now: Timestamp, effects: &mut Effects) -> bool {
        let silent = self.stall_deadline(self.job(generation)).is_some_and(|after| now > after);
        let delivery =
            self.job_mut(generation).delivery.as_deref_mut().expect("an active job has exactly one delivery");
        if silent && delivery.stall_candidate {
            self.stalled(generation, now, effects);
            return true;
        }
        delivery.stall_candidate = silent;
        false
    }

    /// Returns the time after which an active job without a further heartbeat is a stall candidate, or `None` if its queue does
    /// not detect stalls.
    pub(crate) fn stall_deadline(&self, job: &Job) -> Option<Timestamp> {
        let stall = self.queues.get(job.queue).settings.stall;
        let interval = job.spec.rare.as_ref().and_then(|rare| rare.stall_timeout).unwrap_or(stall.stall_interval);
        let skipped = job.delivery.as_ref().map_or(Millis(0), |delivery| delivery.skipped);
        let grace_end = job.started_at?.plus(skipped).plus(stall.grace_period);
        stall.enabled.then(|| grace_end.max(job.last_heartbeat.plus(interval)))
    }

    fn stalled(&mut self, generation: Generation, now: Timestamp, effects: &mut Effects) {
        effects.record(generation, now, Transition::Stalled);
        if self.drop_lost(generation, now, effects) {
            return;
        }
        let job = self.job(generation);
        let (queue, id): (_, JobId) = (job.queue, job.id.clone());
        let token = job.delivery.as_ref().and_then(|delivery| delivery.lock.as_ref()).map(|lock| lock.token);
        let max_stalls = self.queues.get(queue).settings.stall.max_stalls;
        let job = self.job_mut(generation);
        job.attempts += 1;
        job.stall_count += 1;
        let (attempts, stalls) = (job.attempts, job.stall_count);
        let out_of_stalls = stalls >= max_stalls;
        let is_dead = out_of_stalls || attempts >= job.spec.max_attempts;
        let detail = Some((stalls, is_dead));
        self.emit(effects, queue, Some(&id), now, EventKind::Stalled { detail });
        if !is_dead {
            self.record_attempt(generation, now, FailureReason::Stalled, Some("stalled".to_owned()));
            self.record_timeline(generation, JobState::Failed, now, Some("stalled".to_owned()), Some(attempts));
            self.release_key_on_retry(generation, FreedBy::Stalled, now);
            self.retry_later(generation, now);
            effects.record_requeue(self.job(generation), now);
            self.job_mut(generation).rare_mut().late_token = token;
            return;
        }
        let (reason, text) = match out_of_stalls {
            true => (FailureReason::Stalled, format!("Job stalled {stalls} times")),
            false => (FailureReason::MaxAttemptsExceeded, format!("Job stalled at max attempts ({attempts})")),
        };
        let failure = FinalFailure { reason, error: Some(text), freed: FreedBy::Stalled, remove: false };
        self.fail_permanently(generation, now, failure, effects);
    }

    /// Removes queues that are unused and have no settings.
    pub(crate) fn drop_idle_queues(&mut self, effects: &mut Effects) {
        let idle: Vec<_> = self.queues.iter().filter(|queue| queue.is_idle()).map(|queue| queue.id).collect();
        for queue in idle {
            let Queue { name, totals, .. } = self.queues.get(queue);
            let name = Arc::clone(name);
            effects.dropped_queues.push((Arc::clone(&name), *totals));
            self.queues.remove(queue);
            // The queue may still be in `queues_to_serve`, if a job became ready and was then dropped in this step.
            self.queues_to_serve.retain(|other| *other != queue);
            self.dirty.queue(&name);
        }
    }
}
