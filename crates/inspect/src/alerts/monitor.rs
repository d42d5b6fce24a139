//! Detects alerts from periodic samples of any backend's queues. The caller supplies the time.

use crate::api::view::{Alert, AlertCause, AlertedQueue};
use crate::text::key::stuck_rows;
use crate::text::words::{code, exact_duration, plural};
use onceover_engine::time::Millis;
use std::collections::{BTreeMap, BTreeSet, VecDeque};

const MINUTE: i64 = 60_000;
/// How long jobs may be ready without a worker. This allows for worker restarts.
const NO_WORKER_GRACE: i64 = 2 * MINUTE;
const WAIT_MAX: i64 = 15 * MINUTE;
/// Failures in this period are compared with those in the preceding baseline period.
const RECENT_PERIOD: i64 = 5 * MINUTE;
const BASELINE_PERIOD: i64 = 60 * MINUTE;
/// The failure rate is high if recent failures reach both this count and `FAILURES_FACTOR` times the baseline.
const FAILURES_MIN: u64 = 5;
const FAILURES_FACTOR: u64 = 3;
/// An alert that recurs within this period is not raised again.
const COOLDOWN: i64 = 15 * MINUTE;
/// Queues listed per alert in the UI.
const QUEUES_LISTED_MAX: usize = 10;

impl AlertCause {
    pub(crate) const ALL: [AlertCause; 5] = [
        AlertCause::StuckKeys,
        AlertCause::NoWorker,
        AlertCause::FailuresRise,
        AlertCause::LongWait,
        AlertCause::PostponedJobs,
    ];

    /// Returns the name used in webhooks and in the database.
    pub(crate) fn as_str(self) -> &'static str {
        match self {
            AlertCause::StuckKeys => "stuck_keys",
            AlertCause::NoWorker => "no_worker",
            AlertCause::FailuresRise => "failures_rise",
            AlertCause::LongWait => "long_wait",
            AlertCause::PostponedJobs => "postponed_jobs",
        }
    }

    pub(crate) fn title(self) -> &'static str {
        match self {
            AlertCause::StuckKeys => "Stuck keys",
            AlertCause::NoWorker => "No workers",
            AlertCause::FailuresRise => "High failure rate",
            AlertCause::LongWait => "Long wait time",
            AlertCause::PostponedJobs => "Endless debouncing",
        }
    }
}

/// One sample of a queue's state.
#[derive(Clone, Debug, Default)]
pub struct QueueMetrics {
    pub queue: String,
    /// Jobs that can be pulled now. Zero while the queue is paused.
    pub ready: u64,
    /// When the oldest or the next job became ready, whichever is earlier, in Unix milliseconds.
    pub ready_since: Option<i64>,
    pub has_worker: bool,
    /// A counter that increases when jobs are pulled.
    pub pulled: u64,
    /// A counter of permanently failed jobs.
    pub failed: u64,
    pub stuck_keys: u64,
    pub stuck_job_ids: u64,
    /// Jobs that have never run because each add with their key postpones them.
    pub postponed_jobs: u64,
}

/// A queue's state carried over between samples.
#[derive(Debug, Default)]
struct QueueHistory {
    pulled: u64,
    failed: u64,
    no_worker_since: Option<i64>,
    /// Sample times and the number of failures since the previous sample, oldest first.
    failures: VecDeque<(i64, u64)>,
    /// When each alert was last active and not muted.
    last_active_at: BTreeMap<AlertCause, i64>,
}

/// Affected queues by alert cause.
pub type AlertsByCause = BTreeMap<AlertCause, Vec<AlertedQueue>>;

#[derive(Debug, Default)]
pub struct AlertMonitor {
    /// Times of the first and last samples in the current uninterrupted series.
    sampled: Option<(i64, i64)>,
    queues: BTreeMap<String, QueueHistory>,
    active: AlertsByCause,
    pub muted: BTreeSet<AlertCause>,
}

impl AlertMonitor {
    /// Processes a sample of all queues and returns the newly raised alerts that are not muted.
    pub fn observe(&mut self, now: i64, queues: impl IntoIterator<Item = QueueMetrics>) -> AlertsByCause {
        // After a gap in sampling or a clock jump, the history is unreliable and is discarded.
        let since =
            self.sampled.filter(|(_, last)| (0..=RECENT_PERIOD).contains(&(now - last))).map(|(first, _)| first);
        let (mut previous, mut raised) = (std::mem::take(&mut self.queues), AlertsByCause::new());
        self.sampled = Some((since.unwrap_or(now), now));
        self.active.clear();
        for metrics in queues {
            let first = || QueueHistory { pulled: metrics.pulled, failed: metrics.failed, ..QueueHistory::default() };
            let mut history = previous.remove(&metrics.queue).filter(|_| since.is_some()).unwrap_or_else(first);
            history.update(now, &metrics);
            for cause in AlertCause::ALL {
                let Some(text) = history.message(cause, &metrics, now, now - since.unwrap_or(now)) else { continue };
                let queue = AlertedQueue { queue: metrics.queue.clone(), text };
                if !self.muted.contains(&cause)
                    && history.last_active_at.insert(cause, now).is_none_or(|last| now - last > COOLDOWN)
                {
                    raised.entry(cause).or_default().push(queue.clone());
                }
                self.active.entry(cause).or_default().push(queue);
            }
            self.queues.insert(metrics.queue, history);
        }
        raised
    }

    /// Registers an unknown queue as newly created, so that all its failures count as recent.
    pub fn register_new_queue(&mut self, queue: &str) {
        if !self.queues.contains_key(queue) {
            self.queues.insert(queue.to_owned(), QueueHistory::default());
        }
    }

    /// Mutes or unmutes an alert and returns a confirmation message.
    pub fn mute(&mut self, cause: AlertCause, muted: bool) -> String {
        self.muted.retain(|existing| *existing != cause);
        self.muted.extend(muted.then_some(cause));
        format!("The “{}” alert is {}.", cause.title(), if muted { "muted" } else { "enabled" })
    }

    /// Returns one entry per cause, as of the last sample.
    pub fn alerts(&self) -> Vec<Alert> {
        let alert = |cause| {
            let queues =
                self.active.get(&cause).filter(|_| !self.muted.contains(&cause)).map_or(&[][..], Vec::as_slice);
            let (listed, more) = queues.split_at(queues.len().min(QUEUES_LISTED_MAX));
            let (title, muted) = (cause.title().to_owned(), self.muted.contains(&cause));
            Alert { cause, title, muted, queues: listed.to_vec(), more: more.len() as u64, unknown: None }
        };
        AlertCause::ALL.map(alert).into()
    }
}

impl QueueHistory {
    fn update(&mut self, now: i64, metrics: &QueueMetrics) {
        let is_served = metrics.ready == 0 || metrics.has_worker || metrics.pulled != self.pulled;
        self.no_worker_since = if is_served { None } else { self.no_worker_since.or(Some(now)) };
        if metrics.failed > self.failed {
            self.failures.push_back((now, metrics.failed - self.failed));
        }
        self.failures.retain(|(at, _)| now - at < RECENT_PERIOD + BASELINE_PERIOD);
        (self.pulled, self.failed) = (metrics.pulled, metrics.failed);
    }

    /// Returns the alert's message if its condition holds. `sampled_for` is the length of the current series of
    /// samples.
    fn message(&self, cause: AlertCause, metrics: &QueueMetrics, now: i64, sampled_for: i64) -> Option<String> {
        let queue = || code(&metrics.queue);
        match cause {
            AlertCause::StuckKeys => stuck_rows(metrics.stuck_keys, metrics.stuck_job_ids)
                .map(|rows| format!("{} has {rows} blocking new jobs.", queue())),
            AlertCause::PostponedJobs => (metrics.postponed_jobs > 0)
                .then(|| format!("New adds keep postponing {} in {}.", plural(metrics.postponed_jobs, "job"), queue())),
            AlertCause::NoWorker => (now - self.no_worker_since? >= NO_WORKER_GRACE)
                .then(|| format!("{} has {} ready to run but no workers.", queue(), plural(metrics.ready, "job"))),
            AlertCause::FailuresRise => {
                let within =
                    |time| self.failures.iter().filter(|(at, _)| now - at < time).map(|(_, jobs)| jobs).sum::<u64>();
                let (recent, baseline_ms) =
                    (within(RECENT_PERIOD), (sampled_for - RECENT_PERIOD).clamp(1, BASELINE_PERIOD));
                let expected = (within(RECENT_PERIOD + BASELINE_PERIOD) - recent) * RECENT_PERIOD.unsigned_abs()
                    / baseline_ms.unsigned_abs();
                (recent >= FAILURES_MIN.max(FAILURES_FACTOR * expected)).then(|| {
                    format!(
                        "{} in {} failed permanently in the last {}.",
                        plural(recent, "job"),
                        queue(),
                        exact_duration(Millis(RECENT_PERIOD))
                    )
                })
            }
            // A queue without workers already has its own alert.
            AlertCause::LongWait => (metrics.ready > 0
                && self.no_worker_since.is_none()
                && now - metrics.ready_since? >= WAIT_MAX)
                .then(|| {
                    format!("A job in {} has been waiting for more than {}.", queue(), exact_duration(Millis(WAIT_MAX)))
                }),
        }
    }
}

#[cfg(test)]
mod monitor_tests {
    use super::*;

    /// Samples a queue once a minute for two hours, and returns each raised alert with its minute.
    fn raised_alerts(metrics: impl Fn(i64) -> QueueMetrics) -> Vec<(i64, AlertCause)> {
        let mut monitor = AlertMonitor::default();
        (0..120)
            .flat_map(|at| monitor.observe(at * MINUTE, [metrics(at)]).into_keys().map(move |cause| (at, cause)))
            .collect()
    }

    #[test]
    fn no_worker_alert_repeats_only_after_the_cooldown() {
        let has_worker = |at| at == 10 || (30..60).contains(&at);
        let raised =
            raised_alerts(|at| QueueMetrics { ready: 1, has_worker: has_worker(at), ..QueueMetrics::default() });
        assert_eq!(raised, [(2, AlertCause::NoWorker), (62, AlertCause::NoWorker)]);
    }

    #[test]
    fn long_wait_alert_requires_a_worker() {
        let waiting = QueueMetrics { ready: 1, ready_since: Some(0), ..QueueMetrics::default() };
        assert_eq!(
            raised_alerts(|at| QueueMetrics { pulled: at.unsigned_abs(), ..waiting.clone() }),
            [(15, AlertCause::LongWait)]
        );
        assert_eq!(raised_alerts(|_| waiting.clone()), [(2, AlertCause::NoWorker)]);
        assert_eq!(raised_alerts(|_| QueueMetrics { ready: 0, ..waiting.clone() }), []);
    }

    #[test]
    fn failure_rate_is_compared_with_the_baseline() {
        let failed =
            |minute: i64| 1_000 + 2 * minute + if minute >= 50 { 15 } else { 0 } + if minute >= 100 { 40 } else { 0 };
        let raised =
            raised_alerts(|minute| QueueMetrics { failed: failed(minute).unsigned_abs(), ..QueueMetrics::default() });
        assert_eq!(raised, [(3, AlertCause::FailuresRise), (100, AlertCause::FailuresRise)]);
    }

    #[test]
    fn failures_during_a_sampling_gap_raise_no_alert() {
        let mut monitor = AlertMonitor::default();
        monitor.observe(0, [QueueMetrics::default()]);
        assert_eq!(
            monitor.observe(600 * MINUTE, [QueueMetrics { failed: 50, ..QueueMetrics::default() }]),
            AlertsByCause::new()
        );
    }
}
