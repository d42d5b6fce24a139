//! The state of work that runs in chunks, interleaved with other commands.

use crate::api::command::Command;
use crate::api::rejection::Rejection;
use crate::api::reply::Reply;
use crate::api::worker_command::Ack;
use crate::model::ids::{ConnId, EntryId, Generation, JobId, Origin};
use crate::model::job::StoredState;
use crate::model::job_state::CleanState;
use crate::model::limits::CHUNK_JOBS_MAX;
use crate::time::Timestamp;
use std::collections::VecDeque;
use std::sync::Arc;

/// Unfinished chunked work, served round-robin.
#[derive(Debug)]
pub(crate) struct ChunkedRuns {
    pub(crate) pending: VecDeque<ChunkedRun>,
    /// When the last chunk ran.
    pub(crate) at: Timestamp,
    /// Maximum number of jobs per chunk.
    pub(crate) max_jobs: usize,
    /// Paused so that interactive clients are served first.
    pub(crate) paused: bool,
}

impl Default for ChunkedRuns {
    fn default() -> ChunkedRuns {
        ChunkedRuns { pending: VecDeque::new(), at: Timestamp::default(), max_jobs: CHUNK_JOBS_MAX, paused: false }
    }
}

impl ChunkedRuns {
    /// Returns when the next chunk is due, which is immediately unless the work is paused or there is none.
    pub(crate) fn next(&self) -> Option<Timestamp> {
        (!self.paused && !self.pending.is_empty()).then_some(self.at)
    }

    /// Keeps the next chunk due immediately after a clock correction.
    pub(crate) fn reset_due_time(&mut self, now: Timestamp) {
        self.at = now;
    }

    /// Defers the dashboard notification for the command from `origin` until the command finishes.
    pub(crate) fn notify_later(&mut self, origin: Origin, command: Option<Box<Command>>) {
        if let Some(run) = self.pending.back_mut().filter(|run| run.requester == Some(origin)) {
            run.notification = command;
        }
    }
}

#[derive(Debug)]
pub(crate) struct ChunkedRun {
    pub(crate) work: ChunkedWork,
    /// The requester that is waiting for the response.
    pub(crate) requester: Option<Origin>,
    /// The command to report to dashboards when the response is sent.
    pub(crate) notification: Option<Box<Command>>,
}

#[derive(Debug)]
pub(crate) enum ChunkedWork {
    /// Obliterate or Drain. `seen` is the number of jobs that had been added to the queue as of the previous chunk.
    Empty { queue: Arc<str>, all: bool, count: u64, seen: Option<u64> },
    /// Removes up to `left` jobs in `state` dated no later than `until`. The scan of completed jobs resumes at `after`.
    Clean {
        queue: Arc<str>,
        state: CleanState,
        until: Timestamp,
        left: usize,
        after: Option<(Timestamp, Generation)>,
        ids: Vec<JobId>,
    },
    /// Applies the same action to each job.
    Bulk { jobs: VecDeque<Generation>, action: BulkAction, count: u64 },
    /// ACKB.
    Acks(Acks),
    /// Returns the jobs of a closed connection to their queues.
    Release(ConnId),
    /// Checks the jobs that were active when the sweep began for expired locks and stalls.
    Sweep(VecDeque<Generation>),
    /// Releases the keys in `next..end` that a queue's previous rule generated.
    FreeKeysOfRule { queue: Arc<str>, next: EntryId, end: EntryId, response: Reply },
}

/// The action to apply to a job, provided that it is still in the expected state.
#[derive(Clone, Copy, Debug)]
pub(crate) enum BulkAction {
    /// RetryCompleted or RetryDlq. Skips jobs whose key now belongs to another unfinished job.
    Retry(StoredState),
    /// PurgeDlq.
    Purge,
    /// PromoteJobs.
    Promote,
}

impl ChunkedWork {
    /// Returns the response. Call it after the last chunk.
    pub(crate) fn response(&mut self) -> Result<Reply, Rejection> {
        match self {
            ChunkedWork::Empty { all: true, .. } | ChunkedWork::Release(_) | ChunkedWork::Sweep(_) => Ok(Reply::Ok),
            ChunkedWork::Empty { count, .. } | ChunkedWork::Bulk { count, .. } => Ok(Reply::Count(*count)),
            ChunkedWork::Clean { ids, .. } => Ok(Reply::Cleaned(std::mem::take(ids))),
            ChunkedWork::Acks(acks) => acks.response(),
            ChunkedWork::FreeKeysOfRule { response, .. } => Ok(response.clone()),
        }
    }
}

/// The progress of an ACKB.
#[derive(Debug)]
pub(crate) struct Acks {
    pub(crate) left: VecDeque<Ack>,
    /// Number of entries at the end of `left` whose token is unchecked.
    pub(crate) unchecked: usize,
    pub(crate) done: usize,
    pub(crate) ignored: Vec<(usize, JobId)>,
    pub(crate) rejection: Option<Rejection>,
}

impl Acks {
    pub(crate) fn new(acks: Vec<Ack>) -> Acks {
        Acks { unchecked: acks.len(), left: acks.into(), done: 0, ignored: Vec::new(), rejection: None }
    }

    /// Returns the response for the whole batch. Call it after the last chunk.
    pub(crate) fn response(&mut self) -> Result<Reply, Rejection> {
        match self.rejection.take() {
            Some(reason) => Err(reason),
            None if self.ignored.is_empty() => Ok(Reply::Ok),
            None => Ok(Reply::AckBulkIgnored { ignored: std::mem::take(&mut self.ignored) }),
        }
    }
}
