//! What is set for a queue and for its groups. Stored.

use crate::model::deduplication_rule::DeduplicationRule;
use crate::model::job::{AutoRetries, Job};
use crate::time::{Millis, Timestamp};
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// A queue's stall configuration.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct StallConfig {
    /// Take part in stall detection.
    pub enabled: bool,
    /// Silence after which a job counts as stalled.
    pub stall_interval: Millis,
    /// Stalls at which the job fails for good.
    pub max_stalls: u32,
    /// Time after the start in which nothing is checked.
    pub grace_period: Millis,
}

/// What is stored of a queue besides its jobs.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct QueueSettings {
    /// Nothing is taken from it.
    pub paused: bool,
    /// Its stall configuration.
    pub stall: StallConfig,
    /// Its rate and concurrency.
    pub limits: Limits,
    /// What becomes of its dead letters.
    pub dlq: DlqConfig,
    /// What it takes for a repeat.
    #[serde(default)]
    pub rule: Option<Arc<DeduplicationRule>>,
    /// Its place in the order of registration, ascending from 1. 0 = not registered, or stored by a version that kept
    /// no order.
    pub place: u64,
}

/// What becomes of a queue's dead letters. Stored with the queue.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct DlqConfig {
    /// Dead letters are tried once more by themselves.
    pub auto_retry: bool,
    /// Time from the failure to the first retry; each further one waits twice as long as the one before.
    pub auto_retry_interval: Millis,
    /// Automatic retries of one job, at most.
    pub max_auto_retries: u32,
    /// Time after which a dead letter is forgotten; none = never.
    pub max_age: Option<Millis>,
    /// Dead letters kept, at least 1; the oldest go. None = as many as the broker keeps of a queue (`EngineConfig`).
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
    /// When a job that fails for good at `now` is tried once more by itself.
    pub(crate) fn next_retry_at(&self, retries: Option<AutoRetries>, now: Timestamp) -> Option<Timestamp> {
        let count = retries.map_or(0, |retries| retries.count);
        let doubled = 1_i64.checked_shl(count.min(62)).unwrap_or(i64::MAX);
        let wait = Millis(self.auto_retry_interval.0.saturating_mul(doubled));
        (self.auto_retry && count < self.max_auto_retries).then(|| now.plus(wait))
    }

    /// When a job that fails for good at `now` is forgotten.
    pub(crate) fn expires_at(&self, now: Timestamp) -> Option<Timestamp> {
        self.max_age.map(|age| now.plus(age))
    }

    /// When a dead letter is tried once more: what was stamped counts, as long as its queue still wants retries.
    pub(crate) fn retry_due_at(&self, job: &Job) -> Option<Timestamp> {
        let retries = job.rare().and_then(|rare| rare.auto_retries).map_or(0, |retries| retries.count);
        let at = job.failure().and_then(|failure| failure.next_retry_at);
        at.filter(|_| self.auto_retry && retries < self.max_auto_retries)
    }
}

/// What a queue's workers are held to. Stored.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Limits {
    /// The rate that holds until it is cleared.
    pub rate: Option<Rate>,
    /// A rate that replaces `rate` until this time; then `rate` counts again.
    pub temporary: Option<(Rate, Timestamp)>,
    /// Active jobs at once; 0 = nothing is delivered, `None` = no limit.
    pub concurrency: Option<u64>,
}

/// What is set for a group. Stored.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct GroupSettings {
    /// Nothing of it is taken.
    pub paused: bool,
    /// Nothing of it is taken before this moment (RateLimitGroup).
    pub held_until: Option<Timestamp>,
    /// Counts instead of a worker's own rate.
    pub rate: Option<Rate>,
    /// Counts instead of a worker's own number of jobs at once; at least 1.
    pub concurrency: Option<u64>,
}

/// The limits per group that a worker requests with its pull.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct GroupLimits {
    /// Active jobs of a group at once.
    pub concurrency: Option<u64>,
    /// Starts of a group in a window of time. The window begins with its first start.
    pub rate: Option<Rate>,
}

impl GroupLimits {
    /// A worker that requests none.
    pub const NONE: GroupLimits = GroupLimits { concurrency: None, rate: None };
}

/// Which jobs a pull asks for.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Affinity {
    #[default]
    Any,
    /// Those without a group.
    Ungrouped,
    /// Those of this group.
    Group(Arc<str>),
}

/// What a pull says about groups.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct GroupWants {
    pub affinity: Affinity,
    /// The worker's limits.
    pub limits: GroupLimits,
}

/// Settings of a queue nobody has configured.
pub fn default_settings() -> QueueSettings {
    let stall =
        StallConfig { enabled: true, stall_interval: Millis(30_000), max_stalls: 3, grace_period: Millis(5_000) };
    let (limits, dlq) = (Limits::default(), DlqConfig::default());
    QueueSettings { paused: false, stall, limits, dlq, rule: None, place: 0 }
}

/// So many jobs in so much time.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Rate {
    /// Jobs; 0 = none at all.
    pub max: u64,
    /// In this time, at least 1 ms.
    pub duration: Millis,
}
