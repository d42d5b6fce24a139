//! Queue rate limits and concurrency limits (docs/protocol.md, "Limits").
//!
//! The concurrency limit counts every active job in the queue, including jobs that started before it was set. The token bucket is not
//! persisted. A restart refills it, minus the known job starts in the last `duration`.

use crate::api::command::LimitCommand;
use crate::api::reply::{LimitsReply, Reply};
use crate::model::ids::QueueId;
use crate::model::settings::{Limits, Rate};
use crate::state::Engine;
use crate::state::limiter::RateLimiter;
use crate::state::queue::Queue;
use crate::state::timers::Timer;
use crate::state::token_bucket::Bucket;
use crate::time::{Millis, Timestamp};
use std::sync::Arc;

impl Engine {
    pub(crate) fn dispatch_limit(&mut self, now: Timestamp, request: LimitCommand) -> Reply {
        match request {
            LimitCommand::SetRate { queue, rate, ttl } => self.set_rate(now, &queue, rate, ttl),
            LimitCommand::ClearRate { queue } => self.clear_rate(&queue),
            LimitCommand::SetConcurrency { queue, limit } => self.set_concurrency(&queue, limit),
            LimitCommand::ClearConcurrency { queue } => self.clear_concurrency(&queue),
            LimitCommand::Get { queue, max_jobs } => return Reply::Limits(self.limits(now, &queue, max_jobs)),
        }
        Reply::Ok
    }

    /// Sets a rate limit. Repeating the permanent rate keeps its bucket, so workers that set it at startup do not refill it.
    fn set_rate(&mut self, now: Timestamp, name: &Arc<str>, rate: Rate, ttl: Option<Millis>) {
        let id = self.ensure_registered(name);
        match ttl {
            Some(ttl) => {
                self.end_temporary(id);
                let end = now.plus(ttl);
                let queue = self.queues.get_mut(id);
                queue.settings.limits.temporary = Some((rate, end));
                queue.limiter.temporary = Some(Bucket::new(rate, now, 0));
                self.timers.set(end, Timer::RateExpiry(id));
            }
            None => {
                self.end_temporary(id);
                let queue = self.queues.get_mut(id);
                queue.settings.limits.rate = Some(rate);
                if queue.limiter.permanent.is_none_or(|bucket| bucket.rate() != rate) {
                    queue.limiter.permanent = Some(Bucket::new(rate, now, 0));
                }
            }
        }
        self.limits_changed(id);
    }

    fn clear_rate(&mut self, name: &Arc<str>) {
        let Some(id) = self.queues.find(name).map(|queue| queue.id) else { return };
        self.remove_rate(id);
        self.limits_changed(id);
    }

    /// Removes the permanent and temporary rate limits and their timers.
    pub(crate) fn remove_rate(&mut self, id: QueueId) {
        self.end_temporary(id);
        let queue = self.queues.get_mut(id);
        queue.settings.limits.rate = None;
        queue.limiter.permanent = None;
        self.wait_for_refill(id, None);
    }

    fn end_temporary(&mut self, id: QueueId) {
        let queue = self.queues.get_mut(id);
        queue.limiter.temporary = None;
        if let Some((_, end)) = queue.settings.limits.temporary.take() {
            self.timers.cancel(end, Timer::RateExpiry(id));
        }
    }

    /// Removes an expired temporary rate limit.
    pub(crate) fn expire_rate(&mut self, id: QueueId) {
        self.end_temporary(id);
        self.limits_changed(id);
    }

    fn set_concurrency(&mut self, name: &Arc<str>, limit: u64) {
        let id = self.ensure_registered(name);
        self.queues.get_mut(id).settings.limits.concurrency = Some(limit);
        self.limits_changed(id);
    }

    fn clear_concurrency(&mut self, name: &Arc<str>) {
        let Some(id) = self.queues.find(name).map(|queue| queue.id) else { return };
        self.queues.get_mut(id).settings.limits.concurrency = None;
        self.limits_changed(id);
    }

    fn limits_changed(&mut self, id: QueueId) {
        let name = self.queues.get(id).name.clone();
        self.dirty.queue(&name);
        self.queues_to_serve.push(id);
    }

    pub(crate) fn limits(&self, now: Timestamp, name: &str, max_jobs: Option<u64>) -> LimitsReply {
        let Some(queue) = self.queues.find(name) else {
            return LimitsReply { rate: None, wait: None, concurrency: None, maxed: false };
        };
        let limits = &queue.settings.limits;
        let wait = queue.limiter.bucket().map(|bucket| {
            let used = bucket.rate().max - bucket.tokens(now);
            match limits.temporary {
                _ if max_jobs.is_some_and(|max| used < max) => Millis(0),
                Some((_, end)) => end.since(now),
                // If no token will ever be available, tell the client to retry after the rate's duration.
                None => bucket.next_at().map_or(bucket.rate().duration, |at| Millis(at.since(now).0.max(0))),
            }
        });
        let maxed = queue.has_no_slot();
        LimitsReply { rate: queue.limiter.bucket().map(Bucket::rate), wait, concurrency: limits.concurrency, maxed }
    }

    /// Sets or cancels the timer that rechecks a queue's parked pulls.
    pub(crate) fn wait_for_refill(&mut self, id: QueueId, at: Option<Timestamp>) {
        let before = std::mem::replace(&mut self.queues.get_mut(id).limiter.refill_at, at);
        if before == at {
            return;
        }
        if let Some(before) = before {
            self.timers.cancel(before, Timer::Refill(id));
        }
        if let Some(at) = at {
            self.timers.set(at, Timer::Refill(id));
        }
    }

    /// Cancels the refill timer if no parked pull matches a ready job anymore. Call it after removing a job or a parked pull.
    pub(crate) fn cancel_unused_refill(&mut self, id: QueueId) {
        let queue = self.queues.get(id);
        let has_waiter =
            || queue.parked.group_options().any(|options| queue.ready.first(options, &queue.groups).is_some());
        if queue.limiter.refill_at.is_some() && !has_waiter() {
            self.wait_for_refill(id, None);
        }
    }

    /// Shifts the buckets and the temporary rate's expiration after the clock was set back by `by`.
    pub(crate) fn correct_limits(&mut self, id: QueueId, by: Millis) {
        let Queue { name, settings, limiter, .. } = self.queues.get_mut(id);
        limiter.temporary.iter_mut().chain(&mut limiter.permanent).for_each(|bucket| bucket.set_back(by));
        if let Some((_, end)) = &mut settings.limits.temporary {
            self.timers.cancel(*end, Timer::RateExpiry(id));
            *end = end.minus(by);
            self.timers.set(*end, Timer::RateExpiry(id));
            self.dirty.queue(name);
        }
        let refill_at = self.queues.get(id).limiter.refill_at.map(|at| at.minus(by));
        self.wait_for_refill(id, refill_at);
    }

    /// Wakes the parked pulls when a rate token becomes available.
    pub(crate) fn refilled(&mut self, id: QueueId) {
        self.wait_for_refill(id, None);
        self.queues_to_serve.push(id);
    }

    /// Rebuilds the buckets from the job starts in the last `duration`, and sets the timers of temporary rates. Call it after all jobs have
    /// been loaded.
    pub(crate) fn load_limits(&mut self, now: Timestamp) {
        let limited = self.queues.iter().filter(|queue| queue.settings.limits != Limits::default());
        let limited: Vec<QueueId> = limited.map(|queue| queue.id).collect();
        for id in limited {
            let queue = self.queues.get(id);
            let limits = queue.settings.limits;
            let rate = limits.temporary.map(|(rate, _)| rate).or(limits.rate);
            let started = rate.map_or(0, |rate| {
                let is_late = |generation| {
                    let started_at = self.job(generation).started_at;
                    started_at.is_some_and(|at| now.since(at) < rate.duration)
                };
                queue.all_jobs().filter(|generation| is_late(*generation)).count() as u64
            });
            self.queues.get_mut(id).limiter = RateLimiter::of(&limits, now, started);
            if let Some((_, end)) = limits.temporary {
                self.timers.set(end, Timer::RateExpiry(id));
            }
        }
    }
}

#[cfg(test)]
#[path = "limit_tests.rs"]
mod limit_tests;
