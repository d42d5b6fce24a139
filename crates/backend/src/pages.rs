//! Lists that are read one page at a time.

use crate::record::{Flush, LogGap};
use crate::{Error, JobState, QueueName, Result};
use async_trait::async_trait;
use std::time::Duration;

/// A cursor over a list. Drop it to stop reading.
#[async_trait]
pub trait Pages<T>: Send {
    /// Returns the next page, which may be empty, or `None` at the end. After an error, the next call resumes at the same position.
    async fn next(&mut self) -> Result<Option<Page<T>>>;

    /// Returns what the pages so far have left out. A list is complete only if it has ended and this is empty.
    fn omissions(&self) -> Vec<Omission>;
}

/// One page of a list.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Page<T> {
    /// The matching rows.
    pub rows: Vec<T>,
    /// Progress so far, in a unit of the backend's choice.
    pub scanned: u64,
    /// The value that `scanned` will reach, if known.
    pub total: Option<u64>,
}

/// Why a list may lack rows that exist on the server.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Omission {
    /// A search skipped this many rows because a value that could match was too large to load.
    Unsearched(u64),
    /// Reading stopped after this many rows.
    RowLimit(u64),
    /// Reading stopped after this time.
    TimeLimit(Duration),
    /// The server discarded its record of this many adds before it was read, so their decisions are unknown.
    MissedAdds {
        queue: QueueName,
        adds: u64,
        /// Why, and how to avoid it, in complete sentences.
        cause: String,
    },
    /// The server does not record some rows. The text says which, in complete sentences.
    Unrecorded(String),
    /// A broker's add log has these gaps. Reading again cannot fill them.
    LogGaps(Vec<LogGap>),
    /// These flushes have deleted entries of a broker's add log. Oldest first.
    Flushes(Vec<Flush>),
    /// A key list has all keys, but may lack the job IDs of this many queues.
    UncheckedJobIds { queues: u64, error: Error },
    /// A key list has all keys, but only the job IDs of this many of a queue's jobs in one state.
    JobIdLimit { queue: QueueName, state: JobState, jobs: u64 },
    /// The user may not read these queues, which may be intended. They were recognized only by their full names, which are sorted.
    ForbiddenQueues { names: Vec<String> },
    /// The server has queues that this connection cannot read. The text says which, in complete sentences.
    HiddenQueues(String),
    /// Jobs left this queue faster than its list could be read, so the list may lack jobs that stayed, but no stuck key.
    BusyQueue(QueueName),
    /// A sorted list has all rows, but some may come later than they should.
    ExactOrder,
    /// The server is a replica that may not have received the latest changes.
    Outdated,
    /// A stored value is not what its name implies, so it holds none of the list's rows.
    WrongType {
        name: String,
        /// The server's name for the value's type.
        found: Option<String>,
    },
    /// Part of the server could not be read.
    Unreadable {
        /// What was skipped, such as `queue mail` or `node 10.0.0.7:6379`.
        part: String,
        /// The cause.
        error: Error,
    },
}

impl Omission {
    /// Returns whether the only cause is heavy traffic, which must neither fail a check nor block a change.
    pub fn is_busy_queue(&self) -> bool {
        matches!(self, Omission::BusyQueue(_))
    }

    /// Returns `None` if there are no flushes.
    pub fn flushes(flushes: &[Flush]) -> Option<Omission> {
        (!flushes.is_empty()).then(|| Omission::Flushes(flushes.to_vec()))
    }

    /// Returns `None` if there are no gaps.
    pub fn log_gaps(gaps: &[LogGap]) -> Option<Omission> {
        (!gaps.is_empty()).then(|| Omission::LogGaps(gaps.to_vec()))
    }
}

/// A list that cannot be read at all.
pub struct Failing(pub Error);

#[async_trait]
impl<T> Pages<T> for Failing {
    async fn next(&mut self) -> Result<Option<Page<T>>> {
        Err(self.0.clone())
    }

    fn omissions(&self) -> Vec<Omission> {
        Vec::new()
    }
}
