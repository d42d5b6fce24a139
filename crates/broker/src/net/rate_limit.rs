//! Limits how many frames a connection may send within a sliding window. Off by default: an idle worker of the npm
//! client already sends twenty a second.

use crate::common::config::RateLimit;
use std::collections::VecDeque;
use std::time::Instant;

/// The frames that one connection sent within the window.
pub struct RateWindow {
    limit: RateLimit,
    /// The arrival times of allowed frames, oldest first. Has at most `limit.frames_max` entries.
    taken: VecDeque<Instant>,
    rejecting: bool,
    reported: bool,
}

impl RateWindow {
    #[must_use]
    pub fn new(limit: RateLimit) -> RateWindow {
        RateWindow { limit, taken: VecDeque::new(), rejecting: false, reported: false }
    }

    /// Returns whether a frame that arrives `now` is allowed. Rejected frames do not count toward the limit.
    pub fn allows(&mut self, now: Instant) -> bool {
        while self.taken.front().is_some_and(|oldest| now.duration_since(*oldest) >= self.limit.window) {
            self.taken.pop_front();
        }
        self.rejecting = self.taken.len() >= self.limit.frames_max as usize;
        if !self.rejecting {
            self.reported = false;
            self.taken.push_back(now);
        }
        !self.rejecting
    }

    /// Returns true once for each series of rejected frames, so that the UI shows one problem per series.
    pub fn is_first_rejection(&mut self) -> bool {
        self.rejecting && !std::mem::replace(&mut self.reported, true)
    }
}

#[cfg(test)]
#[path = "rate_limit_tests.rs"]
mod rate_limit_tests;
