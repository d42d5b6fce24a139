//! Queues and schedules.

use crate::JobState;
use std::collections::BTreeMap;
use std::fmt;

/// The name of a queue.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct QueueName {
    /// Keeps apart the queues of several programs in one place; none where a place has no prefixes.
    pub prefix: Option<String>,
    /// What programs call it.
    pub name: String,
}

impl fmt::Display for QueueName {
    fn fmt(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.prefix {
            Some(prefix) => write!(to, "{prefix}:{}", self.name),
            None => to.write_str(&self.name),
        }
    }
}

/// A queue as it is now.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Queue {
    /// Its name.
    pub name: QueueName,
    /// Jobs in each state; a state without jobs may be left out.
    pub counts: BTreeMap<JobState, u64>,
    /// Whether its jobs are held back from workers.
    pub is_paused: bool,
    /// Workers that are connected; none when the place does not tell.
    pub workers: Option<u64>,
    /// What wrote to it last, such as `BullMQ 5.81.6`.
    pub written_by: Option<String>,
}

/// Adds jobs to a queue at set times.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Schedule {
    /// Where the jobs go.
    pub queue: QueueName,
    /// Its own name; `name` is that of its jobs.
    pub id: String,
    /// Name of its jobs.
    pub name: Option<String>,
    /// A cron pattern.
    pub pattern: Option<String>,
    /// The time zone of the pattern.
    pub time_zone: Option<String>,
    /// Milliseconds from one job to the next, where there is no pattern.
    pub every_ms: Option<u64>,
    /// When its next job may run, in milliseconds since 1970.
    pub next_at: Option<i64>,
}

/// How many jobs of a queue ended in one minute, in one way.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MinuteCount {
    /// A moment of that minute.
    pub at: i64,
    /// Whether they failed for good; else they completed.
    pub failed: bool,
    /// How many.
    pub jobs: u64,
}
