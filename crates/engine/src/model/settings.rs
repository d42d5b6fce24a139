//! The persisted settings of queues and groups.

use crate::model::deduplication_rule::DeduplicationRule;
use crate::model::job::{AutoRetries, Job};
use crate::time::{Millis, Timestamp};
use serde::{Deserialize, Serialize};
use std::sync::Arc;

#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct StallConfig {
    /// Whether stall detection is enabled.
    pub enabled: bool,
    /// How long a job can go without a heartbeat before it counts as stalled.
    pub stall_interval: Millis,
    /// The number of stalls at which a job fails permanently.
    pub max_stalls: u32,
    /// How long after a job starts before stall checks begin.
    pub grace_period: Millis,
}

/// The data stored for a queue, apart from its jobs.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct QueueSettings {
    /// A paused queue delivers no jobs.
    pub paused: bool,
    pub stall: StallConfig,
    pub limits: Limits,
    pub dlq: DlqConfig,
    #[serde(default)]
    pub rule: Option<Arc<DeduplicationRule>>,
    /// The queue's position in registration order, starting at 1. It is 0 if the queue is not registered, or was stored by a version
    /// that did not record the order.
    #[serde(rename = "place")]
    pub position: u64,
}

/// A queue's dead-letter settings, stored with the queue.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct DlqConfig {
    /// Whether dead letters are retried automatically.
    pub auto_retry: bool,
    /// The time from the failure to the first retry. The interval doubles with each further retry.
    pub auto_retry_interval: Millis,
    /// Maximum number of automatic retries per job.
    pub max_auto_retries: u32,
    /// How long a dead letter is kept. `None` means that it never expires.
    pub max_age: Option<Millis>,
    /// Maximum number of dead letters, at least 1. The oldest are removed first. `None` uses the broker's default (`EngineConfig`).
    pub max_entries: Option<u32>,
}

impl Default for DlqConfig {
    fn default() -> DlqConfig {
        DlqConfig {
            auto_retry: false,
            auto_retry_interval: Millis(3_600_000),
            max_auto_retries: 3,
            max_age: Some(Millis(604_800_000)),
            max_entries: None,
        }
    }
}

impl DlqConfig {
    /// Returns when to automatically retry a job that fails permanently at `now`.
    pub(crate) fn next_retry_at(&self, retries: Option<AutoRetries>, now: Timestamp) -> Option<Timestamp> {
        let count = retries.map_or(0, |retries| retries.count);
        let doubled = 1_i64.checked_shl(count.min(62)).unwrap_or(i64::MAX);
        let wait = Millis(self.auto_retry_interval.0.saturating_mul(doubled));
        (self.auto_retry && count < self.max_auto_retries).then(|| now.plus(wait))
    }

    /// Returns when to remove a job that fails permanently at `now`.
    pub(crate) fn expires_at(&self, now: Timestamp) -> Option<Timestamp> {
        self.max_age.map(|age| now.plus(age))
    }

    /// Returns a dead letter's recorded retry time, provided that the queue's current settings still allow the retry.
    pub(crate) fn retry_due_at(&self, job: &Job) -> Option<Timestamp> {
        let retries = job.rare().and_then(|rare| rare.auto_retries).map_or(0, |retries| retries.count);
        let at = job.failure().and_then(|failure| failure.next_retry_at);
        at.filter(|_| self.auto_retry && retries < self.max_auto_retries)
    }
}

/// A queue's persisted rate and concurrency limits.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Limits {
    /// The rate limit that applies until it is cleared.
    pub rate: Option<Rate>,
    /// A rate limit that overrides `rate` until the given time.
    pub temporary: Option<(Rate, Timestamp)>,
    /// Maximum number of active jobs. 0 stops all deliveries, and `None` means no limit.
    pub concurrency: Option<u64>,
}

/// A group's persisted settings.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct GroupSettings {
    /// A paused group delivers no jobs.
    pub paused: bool,
    /// The group delivers no jobs before this time (`RateLimitGroup`).
    pub held_until: Option<Timestamp>,
    /// Overrides the worker's per-group rate limit.
    pub rate: Option<Rate>,
    /// Overrides the worker's per-group concurrency limit. At least 1.
    pub concurrency: Option<u64>,
}

/// The per-group limits that a worker sends with a pull.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct GroupLimits {
    /// Maximum number of active jobs per group.
    pub concurrency: Option<u64>,
    /// Maximum number of job starts per group in a time window. The window begins with its first start.
    pub rate: Option<Rate>,
}

impl GroupLimits {
    pub const NONE: GroupLimits = GroupLimits { concurrency: None, rate: None };
}

/// The groups that a pull accepts jobs from.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Affinity {
    #[default]
    Any,
    Ungrouped,
    Group(Arc<str>),
}

/// The group options of a pull.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct GroupOptions {
    pub affinity: Affinity,
    pub limits: GroupLimits,
}

impl Default for QueueSettings {
    /// Returns the settings of a queue that has not been configured.
    fn default() -> QueueSettings {
        let stall =
            StallConfig { enabled: true, stall_interval: Millis(30_000), max_stalls: 3, grace_period: Millis(5_000) };
        let (limits, dlq) = (Limits::default(), DlqConfig::default());
        QueueSettings { paused: false, stall, limits, dlq, rule: None, position: 0 }
    }
}

/// A rate limit of `max` jobs per `duration`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Rate {
    /// 0 allows no jobs.
    pub max: u64,
    /// At least 1ms.
    pub duration: Millis,
}
