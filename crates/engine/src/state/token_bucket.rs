//! A token bucket with integer arithmetic, so that rounding never loses or creates a token and refill times are exact.

use crate::model::settings::Rate;
use crate::time::{Millis, Timestamp};

/// A bucket that holds `rate.max` tokens and refills `rate.max` tokens per `rate.duration`.
///
/// Its only state is the time at which it will be full, measured in parts of `1 / rate.max` milliseconds, so one token is `rate.duration`
/// parts. The current number of tokens is `(max * duration - parts until full) / duration`, rounded down.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct Bucket {
    rate: Rate,
    full_at: i128,
}

impl Bucket {
    /// Creates a bucket with `taken` tokens already used, capped at its capacity.
    pub(crate) fn new(rate: Rate, now: Timestamp, taken: u64) -> Bucket {
        let missing = i128::from(taken.min(rate.max)) * i128::from(rate.duration.0);
        Bucket { rate, full_at: parts(rate, now) + missing }
    }

    pub(crate) fn rate(&self) -> Rate {
        self.rate
    }

    fn capacity(&self) -> i128 {
        i128::from(self.rate.max) * i128::from(self.rate.duration.0)
    }

    fn missing(&self, now: Timestamp) -> i128 {
        (self.full_at - parts(self.rate, now)).clamp(0, self.capacity())
    }

    /// Returns the available tokens, from 0 to `rate.max`.
    pub(crate) fn tokens(&self, now: Timestamp) -> u64 {
        ((self.capacity() - self.missing(now)) / i128::from(self.rate.duration.0)) as u64
    }

    /// Takes one token. An empty bucket does not go into debt.
    pub(crate) fn take(&mut self, now: Timestamp) {
        let missing = (self.missing(now) + i128::from(self.rate.duration.0)).min(self.capacity());
        self.full_at = parts(self.rate, now) + missing;
    }

    /// Compensates for the clock being set back by `by`, or forward if `by` is negative, with no time elapsed.
    pub(crate) fn set_back(&mut self, by: Millis) {
        self.full_at -= i128::from(by.0) * i128::from(self.rate.max);
    }

    /// Returns the first millisecond at which a token is available, which may be in the past, or `None` if the rate is 0.
    pub(crate) fn next_at(&self) -> Option<Timestamp> {
        if self.rate.max == 0 {
            return None;
        }
        let last_empty = self.full_at - (self.capacity() - i128::from(self.rate.duration.0));
        let max = i128::from(self.rate.max);
        let at = last_empty.div_euclid(max) + i128::from(last_empty.rem_euclid(max) != 0);
        Some(Timestamp(at.clamp(0, i128::from(i64::MAX)) as i64))
    }
}

fn parts(rate: Rate, at: Timestamp) -> i128 {
    i128::from(at.0) * i128::from(rate.max)
}

#[cfg(test)]
#[path = "token_bucket_tests.rs"]
mod token_bucket_tests;
