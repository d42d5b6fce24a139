//! Derives a remote connection's alerts from its cache. Only schedules and [findings](crate::findings) are read for this purpose.

use crate::cache::Cache;
use crate::connection::Connection;
use crate::findings::{Findings, QueueState, Searches};
use crate::omissions::Source;
use crate::poller::is_disconnected;
use onceover_actions::patterns::{self, FAR_FUTURE_MS, Streak};
use onceover_backend::{Backend, Error, Instant, Key, Queue, QueueName, Schedule, ScheduleState};
use onceover_broker::common::clock::wall_now;
use onceover_monitoring::alerts::monitor::Check;
use onceover_monitoring::alerts::remote::RemoteTrackers;
use onceover_monitoring::alerts::tracker::SharedTracker;
use onceover_monitoring::alerts::{AlertCauseExt, AlertKindExt, MuteTarget};
use onceover_views::api::result::Outcome;
use onceover_views::api::view::{
    ActionResult, Alert, AlertCause, AlertKind, AlertSummary, AlertsView, UndetectedAlert,
};
use onceover_views::text::words::count;
use std::collections::HashMap;
use std::time::Duration;
use strum::VariantArray;

/// A connection's share in its server's alerts.
#[derive(Debug, Default)]
pub struct ConnectionAlerts {
    pub tracker: SharedTracker,
    has_all_queues: bool,
    /// The server's time at the connection's first check, and at its last one after a poll.
    pub first_check_at: Option<i64>,
    last_poll_at: Option<i64>,
    pub searches: Searches,
    /// When each queue's schedules were read, and the stopped ones among them.
    schedules: HashMap<QueueName, (Instant, Vec<(String, ScheduleState)>)>,
}

/// The shortest time between two reads of a queue's schedules, and the time that each of them adds.
const SCHEDULES_INTERVAL: Duration = Duration::from_secs(10);
const TIME_PER_SCHEDULE: Duration = Duration::from_millis(500);
/// Queues whose schedules are read per check, and the most schedules that such a queue may have.
const SCHEDULE_QUEUES_MAX: usize = 5;
const SCHEDULES_MAX: u64 = 2_000;

/// The cache is checked between polls only if it was polled this recently, in ms.
const POLL_MAX_AGE: i64 = 10_000;

impl ConnectionAlerts {
    pub fn troubled_schedules(&self, queue: &QueueName) -> Vec<(String, ScheduleState)> {
        self.schedules.get(queue).map(|(_, troubled)| troubled.clone()).unwrap_or_default()
    }

    /// Replaces the troubled schedules with those in a complete list.
    pub fn set_schedules(&mut self, schedules: Vec<Schedule>) {
        self.schedules.clear();
        for Schedule { queue, id, state, .. } in schedules {
            let (_, troubled) = self.schedules.entry(queue).or_insert((Instant::now(), Vec::new()));
            if state.is_troubled() {
                troubled.push((id, state));
            }
        }
    }
}

impl Connection {
    /// Makes the connection use the tracker that all connections to its server share.
    pub fn use_tracker(&self, trackers: &RemoteTrackers) {
        let tracker = trackers.get(&self.address);
        self.cache().alerts.tracker = tracker;
    }

    /// Records that every queue has been listed, which shows what the queue names in older alerts and samples refer to.
    pub fn record_all_queues(&self) {
        let (tracker, former_names) = {
            let mut cache = self.cache();
            cache.names.is_complete = true;
            cache.revision += 1;
            (cache.alerts.tracker.clone(), cache.names.former_names())
        };
        tracker.lock().rename_queues(&former_names);
    }

    /// Reads the schedules of a few queues that may have changed.
    pub async fn check_schedules(&self) -> Result<(), Error> {
        let mut due: Vec<(Option<Instant>, QueueName)> = Vec::new();
        {
            let cache = &mut *self.cache();
            let is_checked = |queue: &&Queue| (1..=SCHEDULES_MAX).contains(&queue.chained_schedules);
            cache.alerts.schedules.retain(|name, _| cache.queues.get(name).filter(is_checked).is_some());
            for queue in cache.queues.values().filter(is_checked) {
                let read_at = cache.alerts.schedules.get(&queue.name).map(|(at, _)| *at);
                let interval = SCHEDULES_INTERVAL.max(TIME_PER_SCHEDULE * queue.chained_schedules as u32);
                if read_at
                    .is_none_or(|at| at.elapsed() >= interval && !cache.activity.is_unchanged(Some(&queue.name), at))
                {
                    due.push((read_at, queue.name.clone()));
                }
            }
        }
        due.sort();
        for (_, queue) in due.into_iter().take(SCHEDULE_QUEUES_MAX) {
            let (read_at, result) = (Instant::now(), self.troubled_schedules(&queue).await);
            let mut cache = self.cache();
            let entry = cache.alerts.schedules.entry(queue).or_insert((read_at, Vec::new()));
            match result {
                Ok(stopped) => *entry = (read_at, stopped),
                Err(error) if is_disconnected(&error) => return Err(error),
                // The Schedules screen shows the error.
                Err(_) => entry.0 = read_at,
            }
        }
        Ok(())
    }

    async fn troubled_schedules(&self, queue: &QueueName) -> Result<Vec<(String, ScheduleState)>, Error> {
        let mut troubled = Vec::new();
        let mut pages = self.backend.schedules(Some(&queue.to_string()));
        while let Some(page) = pages.next().await? {
            for schedule in page.rows {
                if schedule.state.is_troubled() {
                    troubled.push((schedule.id, schedule.state));
                }
            }
        }
        Ok(troubled)
    }

    /// Checks for alerts after the poller has read the server.
    pub fn check_alerts(&self, has_all_queues: bool) {
        {
            let mut cache = self.cache();
            let now = cache.now();
            cache.alerts.first_check_at.get_or_insert(now);
            (cache.alerts.has_all_queues, cache.alerts.last_poll_at) = (has_all_queues, Some(now));
        }
        self.refresh_alerts();
    }

    /// Checks the cache again, so that an alert disappears as soon as its keys are released. A stale cache is not checked.
    pub fn refresh_alerts(&self) {
        let (tracker, check) = {
            let cache = self.cache();
            let is_fresh = cache.alerts.last_poll_at.is_some_and(|at| cache.now() - at <= POLL_MAX_AGE);
            if !is_fresh || cache.has_failed() {
                return;
            }
            (
                cache.alerts.tracker.clone(),
                check(&cache, &cache.alerts.searches.findings, |id, queue| cache.is_searched(id, queue)),
            )
        };
        let is_visible = tracker.lock().observe(check).is_visible;
        self.cache().revision += u64::from(is_visible);
    }

    pub fn alerts(&self) -> AlertsView {
        self.refresh_alerts();
        let (tracker, now) = self.tracker();
        let (revision, undetected) = {
            let cache = self.cache();
            (cache.revision, undetected(&cache))
        };
        let note = format!("Alerts for {} are checked while this connection is open.", self.backend.title());
        AlertsView { undetected, note: Some(note), ..tracker.lock().view(revision, now) }
    }

    /// Polls until nothing is left to read, unless a window is polling already.
    pub async fn catch_up(&self, time_max: Duration) {
        let started = Instant::now();
        // The poll reports a lost connection.
        let _ = self.refresh_rejection().await;
        while let Some(again_ms) = self.try_poll().await {
            let is_busy = again_ms == crate::poller::BUSY_MS || !self.cache().alerts.searches.findings.has_all_queues;
            let lacks_schedules = self.cache().lacks_schedules();
            if !(is_busy || lacks_schedules) || started.elapsed() >= time_max || self.cache().has_failed() {
                break;
            }
            onceover_backend::sleep(Duration::from_millis(again_ms.into())).await;
        }
    }

    /// Returns the findings as gauges for Prometheus.
    pub fn metrics(&self) -> String {
        self.refresh_alerts();
        let (tracker, now) = self.tracker();
        let has_whole_lists = self.cache().has_whole_lists();
        tracker.lock().metrics(has_whole_lists, now)
    }

    pub fn mute_queue(&self, target: MuteTarget, muted: bool, for_ms: Option<u64>) -> Outcome {
        let (tracker, now) = self.tracker();
        let result = tracker.lock().mute_queue(target, muted, for_ms, now);
        self.cache().revision += 1;
        result
    }

    pub fn mute_cause(&self, cause: AlertCause, muted: bool) -> ActionResult {
        let (tracker, now) = self.tracker();
        let result = tracker.lock().mute_cause(cause, muted, now);
        self.cache().revision += 1;
        result
    }

    /// Returns the tracker and the server's time. Before the server's clock has been read, that is this computer's time.
    pub fn tracker(&self) -> (SharedTracker, i64) {
        self.cache().tracker()
    }
}

impl Cache {
    /// Returns whether a queue's schedules have yet to be read for the first time.
    fn lacks_schedules(&self) -> bool {
        self.queues.values().any(|queue| {
            (1..=SCHEDULES_MAX).contains(&queue.chained_schedules) && !self.alerts.schedules.contains_key(&queue.name)
        })
    }

    /// Returns the number of active alerts, and the alerts by cause.
    pub fn alert_summary(&self) -> (AlertSummary, Vec<Alert>) {
        let (tracker, _) = self.tracker();
        let tracker = tracker.lock();
        let with_limit = |alert: Alert| Alert { unknown: limitation(self, alert.cause).map(str::to_owned), ..alert };
        (tracker.summary(), tracker.by_cause().into_iter().map(with_limit).collect())
    }

    fn tracker(&self) -> (SharedTracker, i64) {
        let (tracker, now) = (self.alerts.tracker.clone(), self.now());
        if now == 0 {
            return (tracker, wall_now().0);
        }
        tracker.lock().end_series_if_interrupted(now);
        (tracker, now)
    }
}

/// `is_unchanged` returns whether the last search of the queue with an ID is still current.
pub fn check(cache: &Cache, findings: &Findings, is_unchanged: impl Fn(&str, &Queue) -> bool) -> Check {
    let now = cache.now();
    let mut notable = cache.flagged_keys(patterns::is_notable);
    if let Some(index) = &cache.index {
        let far = index.expiring_after(now + FAR_FUTURE_MS).filter_map(|id| cache.keys.by_id(id)?.whole());
        notable.extend(far.filter(|key| !key.is_stuck() && key.doubt().is_none()));
    }
    let mut keys: HashMap<&QueueName, Vec<&Key>> = HashMap::new();
    for key in notable {
        keys.entry(&key.queue).or_default().push(key);
    }
    let mut streaks: HashMap<&QueueName, Vec<Streak>> = HashMap::new();
    for ((queue, ..), streak) in cache.postponed_keys() {
        streaks.entry(queue).or_default().push(streak);
    }
    let served = patterns::served_queues(cache.queues.values());
    let mut queues = Vec::new();
    for queue in cache.queues.values() {
        let id = cache.names.ids.queue(&queue.name).into_owned();
        let state = QueueState {
            is_unchanged: is_unchanged(&id, queue),
            id,
            queue: &Queue { troubled_schedules: cache.alerts.troubled_schedules(&queue.name), ..queue.clone() },
            keys: &keys.remove(&queue.name).unwrap_or_default(),
            streaks: &streaks.remove(&queue.name).unwrap_or_default(),
        };
        queues.push(findings.judge(state, &served, now));
    }
    Check {
        now,
        queues,
        server: cache.alerts.searches.rejection.as_deref().map(patterns::rejected_adds),
        lacks_queues: !cache.alerts.has_all_queues,
        // This entry appears when the first key scan ends.
        lacks_keys: !cache.omissions.contains_key(&Source::Keys),
        lacks_findings: !findings.has_all_queues || cache.lacks_schedules(),
        is_starting: false,
    }
}

fn lacks_events(queue: &Queue) -> bool {
    queue.name.prefix.is_none() || queue.written_by.as_deref() == Some(onceover_backend::System::Bull.name())
}

fn limitation(cache: &Cache, cause: AlertCause) -> Option<&'static str> {
    match cause {
        AlertCause::LongWait if cache.queues.values().any(|queue| queue.timing.is_incomplete) => {
            Some("Not detected for queues whose jobs could not be read.")
        }
        AlertCause::FailuresRise | AlertCause::NoCompletions if cache.queues.values().any(lacks_events) => {
            Some("On Bull and bunqueue, jobs that are removed as they fail leave no record.")
        }
        AlertCause::NoWorker
            if cache.queues.values().any(|queue| queue.workers.is_none() && !queue.has_no_registered_worker) =>
        {
            Some("Not detected for queues whose workers this server does not report.")
        }
        _ => None,
    }
}

/// Points to the keys and job IDs that raise no alert because they only may be stuck.
pub fn doubtful_keys(cache: &Cache) -> Option<UndetectedAlert> {
    let keys = cache.doubtful_keys()?;
    let reason = format!("Found {}. To see why, filter the keys by `alert:may_be_stuck`.", count(keys));
    Some(UndetectedAlert { title: "Keys and job IDs that may be stuck".to_owned(), reason })
}

fn undetected(cache: &Cache) -> Vec<UndetectedAlert> {
    let entry = |title: &str, reason: String| UndetectedAlert { title: title.to_owned(), reason };
    let causes =
        AlertCause::VARIANTS.iter().map(|&cause| Some(entry(cause.title(), limitation(cache, cause)?.to_owned())));
    let others = [
        cache.missing_keys_note().map(|note| entry(AlertKind::StuckKeys.label(), note)),
        cache.queues.values().any(|queue| queue.chained_schedules > SCHEDULES_MAX).then(|| {
            let reason = format!("Not detected in queues with more than {SCHEDULES_MAX} schedules.");
            entry(AlertKind::StoppedSchedules.label(), reason)
        }),
        doubtful_keys(cache),
        cache.alerts.searches.findings.undetected(),
        cache.missing_queues_note().map(|note| entry("Unlisted queues", note)),
        Some(entry(
            "Lost changes, ignored options and disconnected workers",
            "Detected only on an Onceover broker.".to_owned(),
        )),
    ];
    causes.chain(others).flatten().collect()
}
