//! Queues and schedules.

use crate::JobState;
use std::collections::BTreeMap;
use std::fmt;

/// The name of a queue.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct QueueName {
    /// Separates the queues of applications that share a server; `None` if the server has no prefixes.
    pub prefix: Option<String>,
    pub name: String,
}

impl fmt::Display for QueueName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.prefix {
            Some(prefix) => write!(f, "{prefix}:{}", self.name),
            None => f.write_str(&self.name),
        }
    }
}

/// The current state of a queue.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Queue {
    pub name: QueueName,
    /// The number of jobs in each state. A state is missing if its count is unknown.
    pub counts: BTreeMap<JobState, u64>,
    /// `None` if the server does not report it.
    pub is_paused: Option<bool>,
    /// Connected workers; `None` if the server does not report them.
    pub workers: Option<u64>,
    /// The library that last wrote to the queue, such as `BullMQ 5.81.6`.
    pub written_by: Option<String>,
}

/// A schedule that adds jobs to a queue.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Schedule {
    pub queue: QueueName,
    /// The schedule's own name.
    pub id: String,
    /// The name of the jobs that it adds.
    pub name: Option<String>,
    /// A cron pattern.
    pub pattern: Option<String>,
    /// The time zone of the pattern.
    pub time_zone: Option<String>,
    /// The interval of a schedule without a pattern.
    pub every_ms: Option<u64>,
    /// When the next job becomes ready.
    pub next_at: Option<i64>,
}

/// The number of jobs that completed, or failed, in one minute.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MinuteCount {
    /// A timestamp within the minute.
    pub at: i64,
    pub failed: bool,
    pub jobs: u64,
}
