//! Detects problems in periodic checks of any server's queues. The caller supplies the time.

use onceover_backend::{JobState, Key, KeyKind, Queue, QueueStatus, WORKER_RESTART_MS};
use onceover_explain::api::view::AlertKind;
use onceover_explain::rows::finding::Finding;
use onceover_explain::text::queue_health::explain;
use std::collections::{BTreeMap, VecDeque};

pub const MINUTE: i64 = 60_000;
/// How long jobs may be ready without a worker, or be postponed by debouncing. This allows for worker restarts and for typing.
const GRACE_PERIOD: i64 = WORKER_RESTART_MS;

/// Failures in this period are compared with those in the preceding baseline period.
pub const RECENT_PERIOD: i64 = 5 * MINUTE;
const BASELINE_PERIOD: i64 = 60 * MINUTE;
/// The failure rate is high if recent failures reach both this count and `FAILURES_FACTOR` times the baseline.
const FAILURES_MIN: u64 = 5;
const FAILURES_FACTOR: u64 = 3;

/// The state of a server's queues at one time.
#[derive(Clone, Debug, Default)]
pub struct Check {
    pub now: i64,
    pub queues: Vec<QueueMetrics>,
    /// Whether a remote server's queues, or its keys, have not all been read yet.
    pub lacks_queues: bool,
    pub lacks_keys: bool,
    /// Whether the search for findings has not run yet.
    pub lacks_findings: bool,
    /// Whether the counters of a queue that was not in the previous check started at zero.
    pub counts_from_zero: bool,
}

#[derive(Clone, Debug, Default)]
pub struct QueueMetrics {
    pub queue: String,
    /// Waiting and prioritized jobs, or `None` if the server did not report them.
    pub waiting: Option<u64>,
    /// Jobs that need a worker now. Zero while the queue is paused.
    pub ready: u64,
    /// Since when the ready jobs have been held up, and why, if that has lasted too long.
    pub held_up: Option<(i64, String)>,
    /// Whether the server has only just started, so that its workers may still be reconnecting.
    pub is_starting: bool,
    /// Whether a worker was seen recently, or may exist without being seen.
    pub has_worker: bool,
    /// Whether that worker has stopped asking for jobs, and is counted only because it has not timed out yet.
    pub is_worker_silent: bool,
    /// A counter that changes when jobs are pulled.
    pub pulled: u64,
    /// Counters of finished jobs. A remote server counts only those that it retains.
    pub completed: Option<u64>,
    pub failed: Option<u64>,
    /// The generation and the time of failure of recently failed jobs. Empty for a remote server.
    pub failed_jobs: Vec<(u64, i64)>,
    pub keys: BTreeMap<AlertKind, AffectedKeys>,
    pub findings: Vec<Finding>,
    /// Explains a long-running job or a partial resume, which matter even if no job is ready.
    pub obstacle: Option<String>,
}

impl QueueMetrics {
    /// Takes the metrics that follow from a queue's counts and its diagnosis.
    pub fn of(id: String, queue: &Queue, now: i64) -> QueueMetrics {
        let (health, reported) = (queue.health(now, None), |state| queue.counts.get(&state).copied());
        let is_interrupted = queue.timing.is_abandoned || health.status == QueueStatus::Stalling;
        let ready = match health.status {
            QueueStatus::Paused => 0,
            _ if is_interrupted => queue.ready(now).max(1),
            _ => queue.ready(now),
        };
        QueueMetrics {
            queue: id,
            waiting: reported(JobState::Waiting).and(reported(JobState::Prioritized)).map(|_| queue.waiting()),
            ready,
            held_up: health.held_up_since.and_then(|since| Some((since, explain(queue, health.status, now)?))),
            has_worker: health.status != QueueStatus::NoWorkers,
            obstacle: explain(queue, health.status, now).filter(|_| {
                health.is_stuck && matches!(health.status, QueueStatus::LongRunning | QueueStatus::PartlyResumed)
            }),
            pulled: queue.count(JobState::Completed) + queue.count(JobState::Failed),
            completed: reported(JobState::Completed),
            failed: reported(JobState::Failed),
            ..QueueMetrics::default()
        }
    }
}

/// The keys, job IDs or schedules of one queue that have the same problem.
#[derive(Clone, Debug, Default)]
pub struct AffectedKeys {
    pub count: u64,
    /// How many of them are job IDs.
    job_ids: u64,
    /// The earliest known start of the problem.
    since: Option<i64>,
    first: Option<String>,
    /// The cause of the first one's problem, if its kind has several.
    pub cause: Option<String>,
}

impl AffectedKeys {
    pub fn add(&mut self, key: &str, since: Option<i64>) {
        self.count += 1;
        self.since = self.since.into_iter().chain(since).min();
        self.first.get_or_insert_with(|| key.to_owned());
    }

    /// Adds a stuck key or job ID. The finish time of an owner that no longer exists is only an estimate, and is not used.
    pub fn add_stuck(&mut self, key: &Key) {
        let owner = key.owner.as_ref().filter(|owner| matches!(owner.state, JobState::Completed | JobState::Failed));
        self.add(&key.key, owner.and_then(|owner| owner.finished_at));
        self.job_ids += u64::from(key.kind == KeyKind::JobId);
    }
}

/// A condition that holds for a queue at one check.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Problem {
    pub kind: AlertKind,
    pub queue: String,
    /// The number of affected jobs or keys, and how many of those are job IDs.
    pub count: u64,
    pub job_ids: u64,
    /// The number for the alert log. For failures, it includes those that are no longer recent.
    pub peak: u64,
    /// When the condition began or, if that is unknown, when it was first seen.
    pub since: i64,
    pub is_start_known: bool,
    /// Whether the condition has not lasted long enough for a new alert.
    pub is_in_grace_period: bool,
    /// One of the affected keys.
    pub key: Option<String>,
    /// See [`AffectedKeys::cause`].
    pub cause: Option<String>,
    /// The rows of an alert about patterns.
    pub findings: Vec<Finding>,
}

/// A queue's state carried over between checks.
#[derive(Debug, Default)]
struct QueueHistory {
    pulled: u64,
    failed: Option<u64>,
    no_worker_since: Option<i64>,
    /// The first check at which no worker asked for the ready jobs. This is earlier, because workers take a while to time out.
    unserved_since: Option<i64>,
    /// Check times and the number of failures since the previous check, oldest first.
    failures: VecDeque<(i64, u64)>,
    /// When each recently failed job last failed, by generation.
    failed_jobs: BTreeMap<u64, i64>,
    /// How many of the recent failures may be of jobs that have been retried since. Only a remote server's counter shows this.
    retried: u64,
    /// When the failure rate became high, and the failures since then.
    failing: Option<(i64, u64)>,
}

/// The state of one uninterrupted series of checks.
#[derive(Debug, Default)]
pub(super) struct Monitor {
    /// The time of the first check, and of the first that had all queues.
    started_at: Option<i64>,
    complete_at: Option<i64>,
    queues: BTreeMap<String, QueueHistory>,
}

impl Monitor {
    pub fn detect(&mut self, check: &Check) -> Vec<Problem> {
        let (now, is_first) = (check.now, self.started_at.is_none());
        let checked_for = now - *self.started_at.get_or_insert(now);
        self.complete_at = self.complete_at.or((!check.lacks_queues).then_some(now));
        let (mut previous, mut problems) = (std::mem::take(&mut self.queues), Vec::new());
        for metrics in &check.queues {
            let (name, mut history) = previous.remove_entry(&metrics.queue).unwrap_or_else(|| {
                let failed = (check.counts_from_zero && !is_first).then_some(0);
                (metrics.queue.clone(), QueueHistory { pulled: metrics.pulled, failed, ..QueueHistory::default() })
            });
            history.update(now, metrics, checked_for);
            history.report(now, metrics, self.complete_at.unwrap_or(now), &mut problems);
            self.queues.insert(name, history);
        }
        problems
    }
}

impl QueueHistory {
    fn update(&mut self, now: i64, metrics: &QueueMetrics, checked_for: i64) {
        let needs_worker = metrics.ready > 0 && metrics.pulled == self.pulled;
        let since = |before: Option<i64>, holds: bool| before.or(Some(now)).filter(|_| needs_worker && holds);
        self.no_worker_since = since(self.no_worker_since, !metrics.has_worker);
        self.unserved_since = since(self.unserved_since, !metrics.has_worker || metrics.is_worker_silent);
        let new_failures = metrics.failed.zip(self.failed).map_or(0, |(failed, before)| failed.saturating_sub(before));
        let repeated = self.forget_repeated(now, metrics, new_failures);
        if new_failures > 0 {
            self.failures.push_back((now, new_failures));
        }
        self.failures.retain(|(at, _)| now - at < RECENT_PERIOD + BASELINE_PERIOD);
        (self.pulled, self.failed) = (metrics.pulled, metrics.failed);

        let recent = self.failures_within(now, RECENT_PERIOD);
        let baseline = self.failures_within(now, RECENT_PERIOD + BASELINE_PERIOD) - recent;
        let baseline_ms = (checked_for - RECENT_PERIOD).clamp(1, BASELINE_PERIOD);
        let expected = baseline * RECENT_PERIOD.unsigned_abs() / baseline_ms.unsigned_abs();
        self.failing = (recent >= FAILURES_MIN.max(FAILURES_FACTOR * expected)).then(|| match self.failing {
            Some((since, failed)) => (since, failed + new_failures - repeated),
            None => {
                let first = self.failures.iter().find(|(at, _)| now - at < RECENT_PERIOD);
                (first.map_or(now, |(at, _)| *at), recent)
            }
        });
    }

    /// Forgets the earlier failure of each job that has failed again, so that the job counts once. Returns how many there were.
    fn forget_repeated(&mut self, now: i64, metrics: &QueueMetrics, new_failures: u64) -> u64 {
        self.failed_jobs.retain(|_, at| now - *at < RECENT_PERIOD);
        let mut again = 0;
        for &(job, at) in &metrics.failed_jobs {
            again += u64::from(self.failed_jobs.insert(job, at).is_some_and(|before| before != at));
        }
        // A remote server reports only the number of failed jobs. If it falls and rises again, assume that they are the same jobs.
        let fall = self.failed.zip(metrics.failed).map_or(0, |(before, failed)| before.saturating_sub(failed));
        let recent = self.failures_within(now, RECENT_PERIOD);
        let retried = (self.retried + fall).min(recent);
        let repeated = (again + retried).min(new_failures).min(recent);
        self.retried = retried.saturating_sub(repeated);
        let mut left = repeated;
        for (_, jobs) in self.failures.iter_mut().filter(|(at, _)| now - at < RECENT_PERIOD) {
            let forgotten = left.min(*jobs);
            (*jobs, left) = (*jobs - forgotten, left - forgotten);
        }
        repeated
    }

    fn failures_within(&self, now: i64, period: i64) -> u64 {
        self.failures.iter().filter(|(at, _)| now - at < period).map(|(_, jobs)| jobs).sum()
    }

    /// A condition that already held at `watched_since` may have begun earlier.
    fn report(&self, now: i64, metrics: &QueueMetrics, watched_since: i64, problems: &mut Vec<Problem>) {
        let problem = |kind, count, since| Problem {
            kind,
            queue: metrics.queue.clone(),
            count,
            job_ids: 0,
            peak: count,
            since,
            is_start_known: true,
            is_in_grace_period: false,
            key: None,
            cause: None,
            findings: Vec::new(),
        };
        if let Some((no_worker_since, since)) = self.no_worker_since.zip(self.unserved_since) {
            problems.push(Problem {
                is_start_known: since > watched_since,
                is_in_grace_period: now - no_worker_since < GRACE_PERIOD
                    && (metrics.held_up.is_none() || metrics.is_starting),
                ..problem(AlertKind::NoWorker, metrics.ready, since)
            });
        } else if let Some((since, cause)) = metrics.held_up.clone().filter(|_| metrics.ready > 0) {
            problems.push(Problem {
                cause: Some(cause),
                is_in_grace_period: metrics.is_starting,
                ..problem(AlertKind::LongWait, metrics.ready, since)
            });
        } else if let Some(cause) = metrics.obstacle.clone() {
            let is_in_grace_period = metrics.is_starting;
            problems.push(Problem {
                cause: Some(cause),
                is_start_known: false,
                is_in_grace_period,
                ..problem(AlertKind::StuckQueue, 1, now)
            });
        }
        for findings in metrics.findings.chunk_by(|a, b| a.kind() == b.kind()) {
            let count = findings.iter().map(|finding| finding.count).sum();
            problems.push(Problem {
                is_start_known: false,
                findings: findings.to_vec(),
                ..problem(findings[0].kind(), count, now)
            });
        }
        if let Some((since, peak)) = self.failing {
            let recent = self.failures_within(now, RECENT_PERIOD);
            problems.push(Problem { peak, ..problem(AlertKind::FailuresRise, recent, since) });
        }
        for (&kind, keys) in &metrics.keys {
            let since = keys.since.map_or(now, |since| since.min(now));
            // The time of a postponed job is when it was first seen.
            let is_postponed = kind == AlertKind::PostponedJobs;
            problems.push(Problem {
                job_ids: keys.job_ids,
                is_start_known: keys.since.is_some() && !is_postponed,
                is_in_grace_period: is_postponed && now - since < GRACE_PERIOD,
                key: keys.first.clone(),
                cause: keys.cause.clone(),
                ..problem(kind, keys.count, since)
            });
        }
    }
}
