//! Commands for a queue's rate limit and concurrency limit.

use crate::model::settings::Rate;
use crate::time::Millis;
use std::sync::Arc;

/// Variants are named after their wire commands, unless documented otherwise.
#[derive(Clone, Debug, PartialEq)]
pub enum LimitCommand {
    /// `RateLimit`
    SetRate {
        queue: Arc<str>,
        rate: Rate,
        /// How long the limit applies, at least 1ms. `None` applies it until it is cleared.
        ttl: Option<Millis>,
    },
    /// `RateLimitClear`
    ClearRate {
        queue: Arc<str>,
    },
    SetConcurrency {
        queue: Arc<str>,
        /// 0 stops all deliveries.
        limit: u64,
    },
    ClearConcurrency {
        queue: Arc<str>,
    },
    /// `GetQueueLimits`
    Get {
        queue: Arc<str>,
        /// The reported wait time is 0 until this many tokens have been used.
        max_jobs: Option<u64>,
    },
}
