//! The input of a periodic check, and the grouping of its findings into alerts. The rules are in `onceover_actions::patterns`.

use onceover_backend::{JobState, Queue, WORKER_RESTART_MS};
use onceover_views::api::view::{AlertKind, Severity};
use onceover_views::rows::finding::Finding;
use std::collections::BTreeMap;

pub const MINUTE: i64 = 60_000;

/// The state of a server's queues at one time.
#[derive(Clone, Debug, Default)]
pub struct Check {
    pub now: i64,
    pub queues: Vec<QueueMetrics>,
    /// A finding about the server itself.
    pub server: Option<Finding>,
    /// Whether a remote server's queues, or its keys, have not all been read yet.
    pub lacks_queues: bool,
    pub lacks_keys: bool,
    /// Whether the adds and runs of each queue have not been searched yet.
    pub lacks_findings: bool,
    /// Whether the server has only just started, so that its workers may still be reconnecting.
    pub is_starting: bool,
}

#[derive(Clone, Debug, Default)]
pub struct QueueMetrics {
    pub queue: String,
    /// Waiting and prioritized jobs, or `None` if the server did not report them.
    pub waiting: Option<u64>,
    /// A counter that changes when jobs are pulled.
    pub pulled: u64,
    /// Counters of finished jobs. A remote server counts only those that it retains.
    pub completed: Option<u64>,
    pub failed: Option<u64>,
    pub findings: Vec<Finding>,
    /// The finding that follows if the missing workers are not just restarting.
    pub missing_workers: Option<Finding>,
    /// When a job was last seen to start or finish.
    pub moved_at: Option<i64>,
    /// Until this time, jobs may have run without leaving a record.
    pub unrecorded_until: Option<i64>,
    /// Why an error may have been missed.
    pub doubt: Option<String>,
    /// The kinds of alerts whose absence does not show that their problem is gone.
    pub unjudged_kinds: Vec<AlertKind>,
    /// Whether the search of the queue's adds and runs has failed.
    pub lacks_findings: bool,
}

impl QueueMetrics {
    /// Takes the metrics that follow from a queue's counts.
    pub fn of(id: String, queue: &Queue) -> QueueMetrics {
        let reported = |state| queue.counts.get(&state).copied();
        QueueMetrics {
            queue: id,
            waiting: reported(JobState::Waiting).and(reported(JobState::Prioritized)).map(|_| queue.waiting()),
            pulled: queue.count(JobState::Completed) + queue.count(JobState::Failed),
            completed: reported(JobState::Completed),
            failed: reported(JobState::Failed),
            moved_at: queue.timing.moved_at,
            unrecorded_until: queue.timing.unrecorded_until,
            ..QueueMetrics::default()
        }
    }
}

/// The findings of one kind in one queue, which are logged and muted together.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Problem {
    pub kind: AlertKind,
    /// Empty for the server itself.
    pub queue: String,
    pub findings: Vec<Finding>,
    /// Whether the problem calls for a notification now.
    pub is_urgent: bool,
}

impl Problem {
    pub fn count(&self) -> u64 {
        self.findings.iter().map(|finding| finding.count).sum()
    }

    pub fn began_at(&self) -> Option<i64> {
        self.findings.iter().filter_map(|finding| finding.span.began_at).min()
    }

    pub fn severity(&self) -> Option<Severity> {
        self.findings.iter().map(Finding::severity).max()
    }
}

impl Check {
    pub(super) fn problems(&self) -> Vec<Problem> {
        let of_queues =
            self.queues.iter().flat_map(|queue| queue.findings.iter().map(|finding| (&*queue.queue, finding)));
        let mut problems = BTreeMap::new();
        for (queue, finding) in self.server.iter().map(|finding| ("", finding)).chain(of_queues) {
            let kind = finding.kind;
            let new = || Problem { kind, queue: queue.to_owned(), findings: Vec::new(), is_urgent: false };
            let problem = problems.entry((kind, queue)).or_insert_with(new);
            problem.is_urgent |= self.is_urgent(finding);
            problem.findings.push(finding.clone());
        }
        problems.into_values().collect()
    }

    /// A notification interrupts the user, so it waits for a worker that is about to be started.
    fn is_urgent(&self, finding: &Finding) -> bool {
        let is_new = finding.span.began_at.is_some_and(|at| self.now.saturating_sub(at) < WORKER_RESTART_MS);
        match finding.kind {
            AlertKind::FailuresRise | AlertKind::PostponedJobs => !finding.is_dormant,
            AlertKind::NoWorker | AlertKind::LongWait | AlertKind::NoCompletions => {
                finding.is_error && !self.is_starting && !is_new
            }
            _ => finding.is_error,
        }
    }
}
