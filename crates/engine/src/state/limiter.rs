//! Tracks the usage of a queue's limits, and whether the queue can deliver a job now.

use crate::api::effects::Effects;
use crate::model::settings::{Limits, Rate};
use crate::state::queue::Queue;
use crate::state::token_bucket::Bucket;
use crate::time::Timestamp;

/// The current usage of a queue's rate limits. Not persisted.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct RateLimiter {
    pub(crate) permanent: Option<Bucket>,
    pub(crate) temporary: Option<Bucket>,
    /// When the next token becomes available for a parked pull.
    pub(crate) refill_at: Option<Timestamp>,
}

impl RateLimiter {
    /// Returns the bucket in effect.
    pub(crate) fn bucket(&self) -> Option<&Bucket> {
        self.temporary.as_ref().or(self.permanent.as_ref())
    }

    /// Takes a token from both buckets, so that the permanent one is not full when the temporary one expires.
    pub(crate) fn take(&mut self, now: Timestamp) {
        self.temporary.iter_mut().chain(&mut self.permanent).for_each(|bucket| bucket.take(now));
    }

    /// Checks the invariant that the buckets match the configured rates exactly.
    pub(crate) fn matches(&self, settings: &Limits) -> bool {
        let rates = [self.permanent, self.temporary].map(|bucket| bucket.map(|bucket| bucket.rate()));
        rates == [settings.rate, settings.temporary.map(|(rate, _)| rate)]
    }

    /// Rebuilds the buckets from stored limits. `taken` is the number of jobs started in the last `duration` of the rate in effect.
    pub(crate) fn of(settings: &Limits, now: Timestamp, taken: u64) -> RateLimiter {
        let bucket = |rate: Rate| Bucket::new(rate, now, taken);
        let temporary = settings.temporary.map(|(rate, _)| bucket(rate));
        RateLimiter { permanent: settings.rate.map(bucket), temporary, refill_at: None }
    }
}

/// Whether a queue can deliver a job now.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Availability {
    Open,
    /// Unavailable until the queue's state changes.
    Closed,
    /// Unavailable until this time.
    Until(Timestamp),
}

impl Queue {
    /// Reports a pull that failed only because of a limit.
    pub(crate) fn notify_limit_reached(&self, now: Timestamp, effects: &mut Effects) {
        if self.settings.paused || self.emptying_commands > 0 || self.ready.is_empty() {
            return;
        }
        let name = match self.availability(now) {
            Availability::Open => return,
            Availability::Closed if self.has_no_slot() => "concurrency:rejected",
            Availability::Closed | Availability::Until(_) => "ratelimit:rejected",
        };
        effects.notify(now, name, [("queue", (&self.name).into())]);
    }

    pub(crate) fn has_no_slot(&self) -> bool {
        self.settings.limits.concurrency.is_some_and(|max| self.active.len() as u64 >= max)
    }

    /// Checks, in the specified order, for a pause, a concurrency slot and a rate token. Reserves nothing, so there is nothing to roll
    /// back. A queue that is being emptied is unavailable.
    pub(crate) fn availability(&self, now: Timestamp) -> Availability {
        if self.settings.paused || self.emptying_commands > 0 || self.has_no_slot() {
            return Availability::Closed;
        }
        match self.limiter.bucket() {
            Some(bucket) if bucket.tokens(now) == 0 => {
                bucket.next_at().map_or(Availability::Closed, Availability::Until)
            }
            Some(_) | None => Availability::Open,
        }
    }
}
