//! Job delivery: pulls, and the release of jobs when a connection closes (docs/protocol.md, "Connections").

use crate::api::effects::{Effects, Transition};
use crate::api::event::EventKind;
use crate::api::rejection::Rejection;
use crate::api::reply::{Delivered, JobRecord, Reply};
use crate::api::worker_command::Pull;
use crate::collections::ranked_set::RankedSet;
use crate::model::ids::{ConnId, Generation, Origin};
use crate::model::job::{Delivery, JobLock, StoredState, TimelineEntry};
use crate::model::job_state::JobState;
use crate::model::limits::DELIVERY_BYTES_MAX;
use crate::state::Engine;
use crate::state::timers::Timer;
use crate::time::{Millis, Timestamp};

impl Engine {
    /// Handles PULL and PULLB. Delivers the available jobs, or parks the request until there are some.
    pub(crate) fn pull(
        &mut self,
        now: Timestamp,
        origin: Origin,
        pull: Pull,
        effects: &mut Effects,
    ) -> Result<Option<Reply>, Rejection> {
        let found = self.queues.find(&pull.queue).map(|queue| queue.id);
        let may_wait = pull.timeout.0 > 0 && pull.count > 0;
        let queue = match found {
            Some(queue) => queue,
            None if may_wait => self.queues.ensure(&pull.queue),
            None => return Ok(Some(Engine::empty_pull(&pull))),
        };
        self.queues.get_mut(queue).prepare_group_view(pull.group.as_deref(), now)?;
        if matches!(self.imitated_rules(), Some(rules) if rules.promotes_on_pull) {
            self.promote_on_pull(queue, now);
        }
        let has_work = self.queues.get(queue).next_job(pull.group.as_deref(), now).is_some();
        if !has_work {
            self.queues.get(queue).notify_limit_reached(now, effects);
            if !may_wait {
                self.queues.get_mut(queue).polled_at = Some(now);
            }
        }
        if has_work || !may_wait {
            return Ok(Some(self.deliver(now, origin, &pull, effects)));
        }
        self.park_pull(now, origin, queue, pull)?;
        Ok(None)
    }

    pub(crate) fn empty_pull(pull: &Pull) -> Reply {
        let locked = pull.owner.is_some();
        match pull.bulk {
            true => Reply::PulledBulk { jobs: Vec::new(), locked },
            false => Reply::Pulled { job: None, locked },
        }
    }

    /// Delivers at most `pull.count` ready jobs, or fewer if their payloads are large.
    pub(crate) fn deliver(&mut self, now: Timestamp, origin: Origin, pull: &Pull, effects: &mut Effects) -> Reply {
        let (mut jobs, mut bytes) = (Vec::new(), 0);
        while jobs.len() < pull.count as usize && bytes < DELIVERY_BYTES_MAX {
            let queue = self.queues.find(&pull.queue);
            let Some(generation) = queue.and_then(|queue| queue.next_job(pull.group.as_deref(), now)) else { break };
            bytes += self.job(generation).payload_bytes();
            jobs.push(self.deliver_one(now, origin, pull, generation, effects));
        }
        effects.bulk_jobs_changed += jobs.len();
        let locked = pull.owner.is_some();
        match pull.bulk {
            true => Reply::PulledBulk { jobs, locked },
            false => Reply::Pulled { job: jobs.pop().map(Box::new), locked },
        }
    }

    fn deliver_one(
        &mut self,
        now: Timestamp,
        origin: Origin,
        pull: &Pull,
        generation: Generation,
        effects: &mut Effects,
    ) -> Delivered {
        let conn = match origin {
            Origin::Client { conn, .. } => Some(conn),
            Origin::Inspector { .. } | Origin::Internal => None,
        };
        let lock = pull.owner.as_ref().map(|owner| JobLock {
            token: self.ids.token(now),
            owner: owner.clone(),
            ttl: pull.lock_ttl,
            expires_at: now.plus(pull.lock_ttl),
            renewals: 0,
        });
        let token = lock.as_ref().map(|lock| lock.token.to_string());
        self.deliveries += 1;
        let number = self.deliveries;
        let detached = pull.detach && lock.is_none() && !pull.bulk;
        self.leave(generation);
        let job = self.job_mut(generation);
        job.extra.record(TimelineEntry { worker: pull.owner.clone(), ..TimelineEntry::new(JobState::Active, now) });
        job.state = StoredState::Active;
        job.started_at = Some(now);
        job.last_heartbeat = now;
        effects.record_start(job, now, conn, pull.owner.clone());
        // Copy the job before attaching its delivery. The token is returned separately.
        let record = JobRecord { job: job.clone(), state: JobState::Active };
        job.delivery =
            Some(Box::new(Delivery { number, conn, lock, detached, skipped: Millis(0), ..Delivery::default() }));
        if let Some(rare) = job.extra.rare.as_deref_mut() {
            // From now on, only this delivery's result is accepted.
            rare.late_token = None;
        }
        let attempt_ends_at = job.attempt_ends_at();
        self.enter(generation, now);
        self.dirty.job_delivered(generation);
        if let Some(end) = attempt_ends_at {
            self.timers.set(end, Timer::JobTimeout(generation));
        }
        if let Some(conn) = conn {
            self.delivered.entry(conn).or_default().insert(generation);
        }
        let job = self.job(generation);
        let (id, queue, group) = (job.id.clone(), job.queue, job.group().cloned());
        self.totals.pulled += 1;
        let home = self.queues.get_mut(queue);
        home.totals.pulled += 1;
        home.limiter.take(now);
        if let Some((group, options)) = group.zip(pull.group.as_deref()) {
            self.count_start(queue, &group, options, now);
        }
        self.emit(effects, queue, Some(&id), now, EventKind::Pulled);
        Delivered { record, token }
    }

    /// Ends the delivery of a job that is leaving the active state, and cancels its timeout. Called by `leave`.
    pub(crate) fn end_delivery(&mut self, generation: Generation) {
        let job = self.job_mut(generation);
        let attempt_ends_at = job.attempt_ends_at();
        let delivery = job.delivery.take().expect("an active job has exactly one delivery");
        if let Some(end) = attempt_ends_at {
            self.timers.cancel(end, Timer::JobTimeout(generation));
        }
        if let Some(list) = delivery.list {
            self.leave_list(list);
        }
        if let Some(conn) = delivery.conn
            && let Some(taken) = self.delivered.get_mut(&conn)
        {
            taken.remove(&generation);
            if taken.is_empty() {
                self.delivered.remove(&conn);
            }
        }
    }

    /// Returns whether the connection has active jobs to release when it closes.
    pub fn has_delivered(&self, conn: ConnId) -> bool {
        self.delivered.contains_key(&conn)
    }

    /// Requeues one chunk of a closed connection's jobs, which keep their keys. Jobs with a renewed lock stay active until it expires, and
    /// detached jobs until they stall. A job that its schedule will replace is dropped instead. Returns true after the last chunk.
    pub(crate) fn release_some(&mut self, conn: ConnId, now: Timestamp, effects: &mut Effects) -> bool {
        for _ in 0..self.chunked.max_jobs {
            let Some(generation) = self.delivered.get_mut(&conn).and_then(RankedSet::pop_first) else { break };
            let delivery =
                self.job_mut(generation).delivery.as_deref_mut().expect("an active job has exactly one delivery");
            let stays_active = match &delivery.lock {
                Some(lock) => lock.renewals > 0,
                None => delivery.detached,
            };
            delivery.conn = None;
            effects.record(generation, now, Transition::Disconnected);
            effects.bulk_jobs_changed += 1;
            if stays_active {
                delivery.conn_lost_at = Some(now);
            } else if !self.drop_lost(generation, now, effects) {
                self.release(generation, now);
                effects.record(generation, now, Transition::Released);
            }
        }
        let is_last = self.delivered.get(&conn).is_none_or(RankedSet::is_empty);
        if is_last {
            self.delivered.remove(&conn);
        }
        is_last
    }

    /// Returns a job to its previous position in the queue, without using an attempt or adding a timeline entry.
    pub(crate) fn release(&mut self, generation: Generation, now: Timestamp) {
        self.leave(generation);
        let job = self.job_mut(generation);
        job.state = StoredState::Queued;
        job.started_at = None;
        job.last_heartbeat = now;
        self.enter(generation, now);
    }
}
