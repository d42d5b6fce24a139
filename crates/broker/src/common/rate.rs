//! A moving average per second, for metrics in the UI.

use onceover_engine::time::Timestamp;

pub const RATE_SECONDS: usize = 5;

/// Events per second, averaged over the last `RATE_SECONDS` full seconds.
#[derive(Clone, Copy, Debug, Default)]
pub struct Rate {
    second: i64,
    /// A ring buffer of the counts for `second` and the full seconds before it, indexed by second modulo its length.
    counts: [u64; RATE_SECONDS + 1],
}

impl Rate {
    /// Counts `n` events at `now`.
    pub fn add(&mut self, now: Timestamp, n: u64) {
        self.advance(now);
        self.counts[slot(self.second)] += n;
    }

    /// Returns the rate, excluding the current second.
    #[must_use]
    pub fn per_second(&self, now: Timestamp) -> f64 {
        let mut copy = *self;
        copy.advance(now);
        let full: u64 = copy.counts.iter().sum::<u64>() - copy.counts[slot(copy.second)];
        full as f64 / RATE_SECONDS as f64
    }

    /// Returns whether the rate will change even without new events.
    #[must_use]
    pub fn is_moving(&self, now: Timestamp) -> bool {
        let mut copy = *self;
        copy.advance(now);
        copy.counts.iter().any(|count| *count > 0)
    }

    fn advance(&mut self, now: Timestamp) {
        let second = now.0.div_euclid(1000);
        if second < self.second - RATE_SECONDS as i64 {
            // The clock was set back.
            *self = Rate { second, ..Rate::default() };
        }
        let steps = (second - self.second).clamp(0, self.counts.len() as i64);
        for step in 0..steps {
            self.counts[slot(second - step)] = 0;
        }
        self.second = self.second.max(second);
    }
}

fn slot(second: i64) -> usize {
    second.rem_euclid(RATE_SECONDS as i64 + 1) as usize
}

#[cfg(test)]
#[path = "rate_tests.rs"]
mod rate_tests;
