//! The job lifecycle in the naive model: pulling, finishing, removing and retrying jobs, timers, and restarts.
//!
//! States and messages follow docs/protocol.md. Keys follow docs/dedup.md, "Key lifecycle".

use crate::coverage::cover;
use crate::groups::PullOptions;
use crate::limits::Limits;
use crate::naive::{Delivery, Generation, Id, Job, Lock, Model, Rejection, Response, State};
use onceover_engine::api::command::DlqPatch;
use onceover_engine::model::job_state::CleanState;

/// The start time of a job that has not started.
const NEVER: i64 = i64::MIN / 2;
const STALL_INTERVAL: i64 = 30_000;
const STALL_GRACE: i64 = 5_000;
const STALLS_MAX: u32 = 3;
const SWEEP_INTERVAL: i64 = 5_000;

/// A timer.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Due {
    Expiry(Generation),
    Timeout(Generation),
    Promote(Generation),
    Schedule(usize),
    Retry(Generation),
    DeadLetterExpiry(Generation),
    Sweep,
}

/// The status of the delivery that a claim refers to.
enum DeliveryStatus {
    /// The job is active and the token is valid.
    Active(Generation),
    /// The job was requeued after its lock was lost.
    Late(Generation),
    /// The attempt timed out.
    TimedOut,
}

impl Model {
    /// Runs everything that is due, in time order.
    pub fn begin(&mut self, now: i64) {
        self.now = now;
        self.next_sweep.get_or_insert(now + SWEEP_INTERVAL);
        self.report_to_parents();
        while let Some((_, due)) = self.deadlines().into_iter().min().filter(|(at, _)| *at <= now) {
            match due {
                Due::Expiry(job) => {
                    cover("time", "job ttl");
                    self.will_report_to_parent(job);
                    self.remove_job(job);
                }
                Due::Timeout(job) => {
                    cover("time", "timeout");
                    let number = self.jobs[job].delivery.as_ref().map(|delivery| delivery.number);
                    self.jobs[job].timed_out.extend(number);
                    self.attempt_failed(job, false, false);
                }
                Due::Promote(job) => self.touch(job),
                Due::Schedule(number) => self.schedule_due(number),
                Due::Retry(job) => self.auto_retry(job),
                Due::DeadLetterExpiry(job) => {
                    cover("dead letter", "forgotten");
                    self.forget(job);
                }
                Due::Sweep => self.sweep(),
            }
            self.report_to_parents();
        }
    }

    fn deadlines(&self) -> Vec<(i64, Due)> {
        let mut all = Vec::new();
        for (at, job) in self.jobs.iter().enumerate() {
            let step = &job.spec.step;
            if let (State::Queued, Some(ttl)) = (job.state, step.job_ttl) {
                all.push((job.created_at + ttl + 1, Due::Expiry(at)));
            }
            if job.state == State::Queued && !job.is_ready_in_group && job.group().is_some() {
                all.push((job.run_at, Due::Promote(at)));
            }
            if let (State::Active, Some(timeout)) = (job.state, step.timeout.filter(|timeout| *timeout > 0)) {
                all.push((job.started_at + timeout, Due::Timeout(at)));
            }
            if job.state == State::Failed {
                let retry = job.retry_at.filter(|_| self.should_retry(job));
                all.extend(retry.map(|retry| (retry, Due::Retry(at))));
                all.extend(job.expires_at.map(|end| (end, Due::DeadLetterExpiry(at))));
            }
        }
        all.extend(self.schedules.iter().map(|schedule| (schedule.next_run, Due::Schedule(schedule.number))));
        all.extend(self.next_sweep.map(|at| (at, Due::Sweep)));
        all
    }

    /// Returns the upcoming deadlines in ascending order, so that a step can advance to one exactly.
    pub fn upcoming_deadlines(&self) -> Vec<i64> {
        let mut all: Vec<i64> = self.deadlines().into_iter().map(|(at, _)| at).collect();
        all.extend(self.entries.iter().filter_map(|entry| entry.expires_at));
        all.extend(self.jobs.iter().filter(|job| job.state == State::Queued).map(|job| job.run_at));
        let locks = self.jobs.iter().filter_map(|job| job.delivery.as_ref()?.lock.as_ref());
        all.extend(locks.map(|lock| lock.expires_at));
        all.extend(self.group_deadlines());
        all.extend(self.limits.iter().flat_map(Limits::deadlines));
        // Exclude distant deadlines, or most steps would jump to the dead letters' expiration a week later.
        all.retain(|at| *at > self.now && *at < self.now + 1_000_000);
        all.sort_unstable();
        all.dedup();
        all
    }

    /// Checks for expired locks and stalled jobs.
    fn sweep(&mut self) {
        self.next_sweep = Some(self.now + SWEEP_INTERVAL);
        let mut active: Vec<Generation> = (0..self.jobs.len()).filter(|at| self.jobs[*at].delivery.is_some()).collect();
        let position = |queue: u8| self.sweep_order.iter().position(|other| *other == queue);
        active.sort_by_key(|at| (position(self.jobs[*at].spec.step.queue), *at));
        for at in active {
            let now = self.now;
            let job = &mut self.jobs[at];
            let silent = now - job.heartbeat_at > STALL_INTERVAL && now - job.started_at > STALL_GRACE;
            let Some(delivery) = job.delivery.as_mut() else { continue };
            let lock_expiry = delivery.lock.as_ref().map(|lock| lock.expires_at);
            if lock_expiry.is_some_and(|end| end <= now) {
                self.lock_lost(at, true);
            } else if silent && delivery.stall_candidate {
                self.lock_lost(at, false);
            } else {
                delivery.stall_candidate = silent;
            }
        }
    }

    /// Requeues a job immediately with its old `runAt` if its lock expired, or with the usual backoff if it stalled.
    fn lock_lost(&mut self, at: Generation, at_once: bool) {
        let now = self.now;
        if self.drop_lost(at) {
            return;
        }
        cover("time", if at_once { "lease lost" } else { "stalled" });
        let job = &mut self.jobs[at];
        job.attempts += 1;
        job.stalls += 1;
        job.heartbeat_at = now;
        let delivery = job.delivery.take().expect("only active jobs lose a lease");
        if job.attempts >= job.spec.step.attempts || job.stalls >= STALLS_MAX {
            // `removeOnFail` does not apply to expired locks or stalls.
            self.finished(at, State::Failed, false);
            return;
        }
        job.state = State::Queued;
        job.late = delivery.lock.as_ref().map(|_| delivery.number);
        if at_once {
            self.touch(at);
        } else {
            self.back_off(at);
        }
    }

    /// Schedules the next attempt: immediately or, for a `slow` job, within the jitter bounds.
    fn back_off(&mut self, at: Generation) {
        let job = &mut self.jobs[at];
        job.run_at = self.now;
        if job.spec.step.slow {
            job.run_at += 100_000;
            self.jittered.push((at, self.now + 80_000, self.now + 120_000));
        }
        self.touch(at);
    }

    fn attempt_failed(&mut self, at: Generation, unrecoverable: bool, remove: bool) {
        let job = &mut self.jobs[at];
        job.attempts += 1;
        if unrecoverable || job.attempts >= job.spec.step.attempts {
            let remove = remove || job.spec.step.forget_failed;
            return self.finished(at, State::Failed, remove);
        }
        job.state = State::Queued;
        job.delivery = None;
        self.back_off(at);
    }

    /// Models a clean shutdown and restart. Each active job uses one attempt.
    pub fn restart(&mut self, now: i64) {
        self.now = now;
        self.next_sweep = None;
        self.restart_limits();
        let mut were_active = Vec::new();
        // Requeue all jobs first: no worker is running, so a permanent failure below must not find another job active.
        for (at, job) in self.jobs.iter_mut().enumerate() {
            job.late = None;
            job.timed_out.clear();
            job.delivery = None;
            if job.state == State::Active {
                job.state = State::Queued;
                were_active.push(at);
            }
        }
        self.rebuild_order();
        self.skip_missed();
        for at in were_active {
            let job = &mut self.jobs[at];
            if job.state == State::Gone {
                // The deferred add of an earlier job has replaced this job.
                continue;
            }
            if self.drop_lost(at) {
                continue;
            }
            let job = &mut self.jobs[at];
            job.attempts += 1;
            job.stalls += 1;
            if job.attempts >= job.spec.step.attempts || job.stalls >= STALLS_MAX {
                cover("restart", "failed for good");
                self.finished(at, State::Failed, false);
            } else {
                cover("restart", "put back");
                self.back_off(at);
            }
        }
    }

    pub fn pull(
        &mut self,
        queue: u8,
        conn: u8,
        lock: Option<i64>,
        detach: bool,
        options: Option<PullOptions>,
    ) -> Response {
        let now = self.now;
        let first = self.first_for(queue, options.unwrap_or_default());
        let first = first.filter(|_| !self.paused[usize::from(queue)] && self.allows_pull(queue));
        let Some(at) = first else { return Response::Pulled(None) };
        self.take_token(queue);
        let number = self.deliveries;
        self.deliveries += 1;
        let job = &mut self.jobs[at];
        job.state = State::Active;
        self.touch(at);
        self.count_start(at, options);
        let job = &mut self.jobs[at];
        job.started_at = now;
        job.heartbeat_at = now;
        job.late = None;
        let detached = detach && lock.is_none();
        let lock = lock.map(|ttl| Lock { expires_at: now + ttl, ttl, renewed: false });
        let token = lock.as_ref().map(|_| number);
        job.delivery = Some(Delivery { number, conn: Some(conn), lock, detached, stall_candidate: false });
        if token.is_some() {
            self.locked_deliveries.push((job.id, number));
        }
        Response::Pulled(Some((at, token)))
    }

    /// Checks a token against an active job's lock.
    pub fn check_token(&self, at: Generation, token: Option<usize>) -> Result<(), Rejection> {
        let job = &self.jobs[at];
        let delivery = job.delivery.as_ref().expect("an active job has a delivery");
        match (&delivery.lock, token) {
            (None, _) => Ok(()),
            (Some(_), None) => Err(Rejection::TokenRequired(job.id)),
            (Some(_), Some(token)) if token == delivery.number => Ok(()),
            (Some(_), Some(_)) => Err(Rejection::TokenInvalid(job.id)),
        }
    }

    fn delivery_status(&self, id: Id, token: Option<usize>) -> Result<DeliveryStatus, Rejection> {
        let at = self.by_id(id).ok_or(Rejection::NotInProcessing(id))?;
        let job = &self.jobs[at];
        if token.is_some_and(|token| job.timed_out.contains(&token)) {
            return Ok(DeliveryStatus::TimedOut);
        }
        if job.state == State::Active {
            return self.check_token(at, token).map(|()| DeliveryStatus::Active(at));
        }
        if job.state == State::Queued && job.late.is_some() && job.late == token {
            return Ok(DeliveryStatus::Late(at));
        }
        Err(Rejection::NotInProcessing(id))
    }

    pub fn ack(&mut self, id: Id, token: Option<usize>, remove: bool) -> Response {
        match self.delivery_status(id, token) {
            Ok(DeliveryStatus::TimedOut) => Response::Finalized,
            Ok(right @ (DeliveryStatus::Active(at) | DeliveryStatus::Late(at))) => {
                if matches!(right, DeliveryStatus::Late(_)) {
                    cover("late", "completed");
                    // The job was requeued, which cleared its start time.
                    self.jobs[at].started_at = NEVER;
                }
                let remove = remove || self.jobs[at].spec.step.forget_done;
                self.finished(at, State::Completed, remove);
                Response::Ok
            }
            Err(reason) => Response::Rejected(reason),
        }
    }

    pub fn fail(&mut self, id: Id, token: Option<usize>, unrecoverable: bool, remove: bool) -> Response {
        match self.delivery_status(id, token) {
            Ok(DeliveryStatus::TimedOut | DeliveryStatus::Late(_)) => Response::Finalized,
            Ok(DeliveryStatus::Active(at)) => {
                self.attempt_failed(at, unrecoverable, remove);
                Response::Ok
            }
            Err(reason) => Response::Rejected(reason),
        }
    }

    /// Handles JobHeartbeat. If the lock has expired, the heartbeat fails and the lock is dropped.
    pub fn heartbeat(&mut self, id: Id, token: Option<usize>) -> Response {
        let now = self.now;
        let Some(at) = self.by_id(id).filter(|at| self.jobs[*at].state == State::Active) else {
            return Response::Rejected(Rejection::Heartbeat);
        };
        let job = &mut self.jobs[at];
        let delivery = job.delivery.as_mut().expect("an active job has a delivery");
        if let Some(token) = token {
            let Some(lock) = delivery.lock.as_mut().filter(|_| token == delivery.number) else {
                return Response::Rejected(Rejection::Heartbeat);
            };
            if lock.expires_at <= now {
                delivery.lock = None;
                return Response::Rejected(Rejection::Heartbeat);
            }
            lock.expires_at = now + lock.ttl;
            lock.renewed = true;
        }
        delivery.stall_candidate = false;
        job.heartbeat_at = now;
        Response::DataOk
    }

    pub fn disconnect(&mut self, conn: u8) {
        for at in 0..self.jobs.len() {
            let job = &mut self.jobs[at];
            let Some(delivery) = job.delivery.as_mut().filter(|delivery| delivery.conn == Some(conn)) else { continue };
            let stays_active = delivery.lock.as_ref().map_or(delivery.detached, |lock| lock.renewed);
            cover("disconnect", if stays_active { "stays" } else { "released" });
            if stays_active {
                delivery.conn = None;
                continue;
            }
            if self.drop_lost(at) {
                continue;
            }
            let job = &mut self.jobs[at];
            job.delivery = None;
            job.state = State::Queued;
            job.heartbeat_at = self.now;
            self.touch(at);
        }
    }

    pub fn cancel(&mut self, id: Id) -> Response {
        let pending = |state| matches!(state, State::Queued | State::Blocked);
        match self.by_id(id).filter(|at| pending(self.jobs[*at].state)) {
            Some(at) => {
                self.remove_job(at);
                Response::Ok
            }
            None => Response::Rejected(Rejection::CannotCancel),
        }
    }

    /// Handles the UI's Remove action, which accepts any job that is not active.
    pub fn remove(&mut self, id: Id) -> Response {
        match self.by_id(id).filter(|at| self.jobs[*at].state != State::Active) {
            Some(at) => {
                self.remove_job(at);
                Response::Ok
            }
            None => Response::Rejected(Rejection::Some),
        }
    }

    /// Handles Discard, which fails a job permanently.
    pub fn discard(&mut self, id: Id, token: Option<usize>) -> Response {
        let known = self.by_id(id).filter(|at| matches!(self.jobs[*at].state, State::Queued | State::Active));
        let Some(at) = known else { return Response::Rejected(Rejection::NotFound) };
        if self.jobs[at].state == State::Active
            && let Err(reason) = self.check_token(at, token)
        {
            return Response::Rejected(reason);
        }
        let remove = self.jobs[at].spec.step.forget_failed;
        self.finished(at, State::Failed, remove);
        Response::Ok
    }

    fn all_in(&self, queue: u8, matches: impl Fn(&Job) -> bool) -> Vec<Generation> {
        let is_selected = |job: &Job| job.spec.step.queue == queue && job.state != State::Gone && matches(job);
        (0..self.jobs.len()).filter(|at| is_selected(&self.jobs[*at])).collect()
    }

    fn remove_all(&mut self, jobs: &[Generation]) -> u64 {
        jobs.iter().for_each(|at| self.remove_job(*at));
        jobs.len() as u64
    }

    /// Handles Drain, which removes all queued jobs.
    pub fn drain(&mut self, queue: u8) -> Response {
        let jobs = self.all_in(queue, |job| job.state == State::Queued);
        Response::Count(self.remove_all(&jobs))
    }

    /// Handles Clean without a grace period.
    pub fn clean(&mut self, queue: u8, state: CleanState, limit: usize) -> Response {
        use onceover_engine::model::job_state::JobState::{Delayed, Prioritized, Waiting};
        let now = self.now;
        let queued = |matches| move |job: &Job| job.shown(now) == Some(matches);
        let mut jobs = match state {
            CleanState::AnyPending => self.all_in(queue, |job| job.state == State::Queued),
            CleanState::Waiting => self.all_in(queue, queued(Waiting)),
            CleanState::Prioritized => self.all_in(queue, queued(Prioritized)),
            CleanState::Delayed => self.all_in(queue, queued(Delayed)),
            CleanState::Completed => self.all_in(queue, |job| job.state == State::Completed),
            CleanState::Failed => self.all_in(queue, |job| job.state == State::Failed),
            CleanState::Nothing => Vec::new(),
        };
        if state == CleanState::Completed {
            jobs.retain(|at| !self.is_needed(*at));
        }
        let has_ended = matches!(state, CleanState::Completed | CleanState::Failed);
        let age = |at: &Generation| if has_ended { self.jobs[*at].finished_at } else { self.jobs[*at].created_at };
        jobs.sort_by_key(|at| (age(at), *at));
        jobs.truncate(limit);
        let ids = jobs.iter().map(|at| self.jobs[*at].id).collect();
        self.remove_all(&jobs);
        Response::Cleaned(ids)
    }

    /// Handles Obliterate, which removes a queue's jobs, keys and settings.
    pub fn obliterate(&mut self, queue: u8) -> Response {
        let jobs = self.all_in(queue, |_| true);
        self.remove_all(&jobs);
        self.entries.retain(|entry| entry.queue != queue);
        self.paused[usize::from(queue)] = false;
        self.dlq[usize::from(queue)] = DlqPatch::default();
        self.limits[usize::from(queue)] = Limits::default();
        self.forget_groups(queue);
        Response::Ok
    }
}
