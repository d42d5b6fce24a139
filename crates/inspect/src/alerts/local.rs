//! Checks the local broker for alerts periodically, and reports them to the UI, webhooks and the host program.

use crate::alerts::local_findings::{LocalFindings, unlisted_queues};
use crate::alerts::local_jobs::waiting_demo_jobs;
use crate::alerts::local_keys::{self, WatchedKeys};
use crate::history::charts;
use crate::keys::health::{Health, HealthCache};
use crate::query::core_access::{broker_error, read_core};
use crate::query::local_key::stuck_ids;
use crate::query::local_queue;
use crate::server::LocalServer;
use onceover_actions::patterns::rejected_adds;
use onceover_backend::{Instant, JobState, Queue, UNWRITABLE_DATABASE, WORKER_RESTART_MS};
use onceover_backend_view::findings::{Findings, QueueState};
use onceover_broker::add_log::sample_jobs::is_sample_queue;
use onceover_broker::alert_store::AlertFile;
use onceover_broker::{BrokerHandle, CoreView, RaisedAlert};
use onceover_engine::api::view::QueueView;
use onceover_engine::time::Timestamp;
use onceover_monitoring::alerts::monitor::{Check, QueueMetrics};
use onceover_monitoring::alerts::remote::RemoteTrackers;
use onceover_monitoring::alerts::tracker::{Changes, Tracker, not_saved};
use onceover_monitoring::alerts::{AlertCauseExt, MuteTarget};
use onceover_views::api::request::HistoryQuery;
use onceover_views::api::result::Outcome;
use onceover_views::api::view::{
    ActionResult, Alert, AlertCause, AlertSummary, AlertsView, ApiError, HistoryView, UndetectedAlert,
};
use onceover_views::text::words::plural;
use parking_lot::Mutex;

use std::collections::HashMap;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

const CHECK_INTERVAL: Duration = Duration::from_secs(5);
/// A request for alerts or charts runs a check first if the last one is older than this.
const REQUEST_MAX_AGE: Duration = Duration::from_secs(1);

/// Notifies the user of a new alert.
pub type Notifier = fn(title: &str, text: &str);

/// The alerts of the local broker and of remote servers. Clones share them.
#[derive(Clone, Default)]
pub struct Alerts {
    local: Arc<Local>,
    pub remote: RemoteTrackers,
}

#[derive(Default)]
struct Local {
    /// Absent before the first check. May be locked while the disk is busy, so never lock it on the core thread.
    state: Mutex<Option<State>>,
    /// A copy for the overview, which must not wait for the disk.
    summary: Mutex<(AlertSummary, Vec<Alert>)>,
    /// Locked only on the core thread.
    watched_keys: Mutex<WatchedKeys>,
    /// Numbers the snapshots, because concurrent checks may deliver them out of order.
    snapshots: AtomicU64,
    checked_at: Mutex<Option<Instant>>,
    /// Whether a change was made in the UI since the last check.
    is_outdated: AtomicBool,
    notify: OnceLock<Notifier>,
    findings: LocalFindings,
}

struct State {
    tracker: Tracker,
    /// The database that the tracker belongs to, and when it was opened.
    database: (PathBuf, Timestamp),
    /// Snapshots with a lower number are outdated.
    next_snapshot: u64,
}

struct Snapshot {
    number: u64,
    check: Check,
    muted_causes: Vec<String>,
    opened_at: Timestamp,
}

impl Alerts {
    /// Starts periodic checks, which run until the broker stops.
    pub fn watch(&self, server: &LocalServer, health: &HealthCache, notify: Notifier) {
        let broker = server.broker();
        self.local.notify.get_or_init(|| notify);
        let (alerts, handle, health) = (self.clone(), server.clone(), health.clone());
        broker.repeat(CHECK_INTERVAL, move || {
            let (alerts, server, health) = (alerts.clone(), handle.clone(), health.clone());
            async move {
                alerts.local.findings.refresh(&server, &health).await;
                // A check fails only if the broker has stopped.
                let _ = alerts.check(&server, &health).await;
                let _ = server.broker().run_blocking(move || alerts.remote.save_abandoned()).await;
            }
        });
        let alerts = self.clone();
        broker.on_stop(move || {
            alerts.local.state.lock().iter_mut().for_each(|state| state.tracker.save());
            alerts.remote.save_all();
        });
    }

    /// Makes the next request run a check, so that a fixed alert disappears at once.
    pub fn invalidate(&self) {
        self.local.findings.end_pause();
        self.local.is_outdated.store(true, Ordering::Relaxed);
    }

    /// Returns the number of active alerts, and the alerts by cause.
    pub async fn summary(&self, server: &LocalServer, health: &HealthCache) -> (AlertSummary, Vec<Alert>) {
        self.local.findings.record_request();
        if self.local.is_outdated.load(Ordering::Relaxed) && self.local.summary.lock().0.count > 0 {
            self.local.findings.refresh(server, health).await;
        }
        // If the broker has stopped, the overview reports why.
        let _ = self.refresh(server, health, Duration::MAX).await;
        self.local.summary.lock().clone()
    }

    pub async fn view(&self, server: &LocalServer, health: &HealthCache) -> Result<AlertsView, ApiError> {
        let broker = server.broker();
        health.get(broker).await?;
        self.local.findings.record_request();
        let has_new_findings = self.local.findings.refresh(server, health).await;
        self.refresh(server, health, if has_new_findings { Duration::ZERO } else { REQUEST_MAX_AGE }).await?;
        let (revision, now) = (broker.revision(), broker.now().0);
        let mut view = self.with_state(broker, move |state| state.tracker.view(revision, now)).await?;
        view.undetected.extend(self.local.findings.latest().undetected());
        let gap = |title: &str, reason: String| UndetectedAlert { title: title.to_owned(), reason };
        match server.databases().await {
            Ok(databases) if databases.values().all(|database| database.local_counts().queues == 0) => {}
            Ok(databases) => {
                view.undetected.extend(databases.values().find_map(|database| database.doubtful_keys_note()));
                view.undetected.extend(
                    databases
                        .values()
                        .find_map(|database| database.incomplete_keys_note())
                        .map(|note| gap("Stuck keys", note)),
                );
            }
            Err(error) => view.undetected.push(gap("BullMQ queues", error.message)),
        }
        Ok(view)
    }

    /// Returns the findings as gauges for Prometheus.
    pub async fn metrics(&self, server: &LocalServer, health: &HealthCache) -> Result<String, ApiError> {
        self.local.findings.record_request();
        let has_new_findings = self.local.findings.refresh(server, health).await;
        self.refresh(server, health, if has_new_findings { Duration::ZERO } else { REQUEST_MAX_AGE }).await?;
        let has_whole_lists = server
            .databases()
            .await
            .is_ok_and(|databases| databases.values().all(|database| database.incomplete_keys_note().is_none()));
        let now = server.broker().now().0;
        self.with_state(server.broker(), move |state| state.tracker.metrics(has_whole_lists, now)).await
    }

    /// Returns the charts, with the queue depth and the alerts.
    pub async fn history(
        &self,
        server: &LocalServer,
        health: &HealthCache,
        query: HistoryQuery,
    ) -> Result<HistoryView, ApiError> {
        let broker = server.broker();
        let mut view = charts::view(broker, query.clone()).await?;
        // The newest interval would look like a gap until its first check.
        let is_new_interval = view.now.rem_euclid(view.step_ms).unsigned_abs() <= REQUEST_MAX_AGE.as_millis() as u64;
        self.refresh(server, health, if is_new_interval { Duration::ZERO } else { REQUEST_MAX_AGE }).await?;
        let is_ephemeral = broker.is_ephemeral();
        self.with_state(broker, move |state| {
            let samples = state.tracker.samples(&query);
            // An ephemeral broker also counts during the time that it skips, in which there are no checks.
            let adds_since = is_ephemeral.then_some(state.database.1.0);
            state.tracker.complete_history(&mut view, &query, &samples, adds_since);
            view
        })
        .await
    }

    pub async fn mute_queue(
        &self,
        server: &LocalServer,
        health: &HealthCache,
        (target, muted, for_ms): (MuteTarget, bool, Option<u64>),
    ) -> Outcome {
        let broker = server.broker();
        self.refresh(server, health, Duration::MAX).await?;
        let now = broker.now().0;
        let result = self.with_state(broker, move |state| state.tracker.mute_queue(target, muted, for_ms, now)).await?;
        broker.notify_external_change();
        result
    }

    pub async fn mute_cause(
        &self,
        server: &LocalServer,
        health: &HealthCache,
        cause: AlertCause,
        muted: bool,
    ) -> Outcome {
        let broker = server.broker();
        self.refresh(server, health, Duration::MAX).await?;
        if let Err(error) = broker.mute_alert(cause.as_str(), muted).await {
            return Ok(not_saved(&error));
        }
        let (next_snapshot, now) = (self.local.snapshots.load(Ordering::Relaxed), broker.now().0);
        let mute = move |state: &mut State| -> ActionResult {
            // Earlier snapshots have the old mutes.
            state.next_snapshot = state.next_snapshot.max(next_snapshot);
            state.tracker.mute_cause(cause, muted, now)
        };
        let result = self.with_state(broker, mute).await;
        broker.notify_external_change();
        result
    }

    async fn refresh(&self, server: &LocalServer, health: &HealthCache, max_age: Duration) -> Result<(), ApiError> {
        let is_old = self.local.checked_at.lock().is_none_or(|at| at.elapsed() >= max_age);
        if is_old || self.local.is_outdated.load(Ordering::Relaxed) { self.check(server, health).await } else { Ok(()) }
    }

    async fn check(&self, server: &LocalServer, health: &HealthCache) -> Result<(), ApiError> {
        let broker = server.broker();
        self.local.is_outdated.store(false, Ordering::Relaxed);
        let (local, health) = (Arc::clone(&self.local), health.latest());
        let is_unchanged = local.findings.is_current(server);
        let findings = local.findings.latest();
        let redis = server.databases().await.ok().map(|databases| {
            databases.values().map(|database| database.alert_check(&findings, is_unchanged)).collect()
        });
        let snapshot =
            read_core(broker, move |core| local.snapshot(core, health.as_deref(), redis, &findings, is_unchanged))
                .await?;
        self.local.findings.record_failures(snapshot.check.queues.iter().filter_map(|queue| queue.failed).sum());
        let (local, handle) = (Arc::clone(&self.local), broker.clone());
        // This also announces the alerts, so that none is lost if the request is canceled.
        let apply = broker.run_blocking(move || local.announce(&handle, local.apply(&handle, snapshot)));
        apply.await.map_err(|error| broker_error(broker, &error))
    }

    /// Runs `work` on a thread that may wait for the disk. A check must have run before.
    async fn with_state<T: Send + 'static>(
        &self,
        broker: &BrokerHandle,
        work: impl FnOnce(&mut State) -> T + Send + 'static,
    ) -> Result<T, ApiError> {
        let local = Arc::clone(&self.local);
        let result = broker.run_blocking(move || {
            let mut state = local.state.lock();
            let state = state.as_mut().expect("the first check creates the state");
            let result = work(state);
            local.publish(&state.tracker);
            result
        });
        result.await.map_err(|error| broker_error(broker, &error))
    }
}

impl Local {
    /// `redis` has a check for each Redis database, or is `None` if they cannot be read.
    fn snapshot(
        &self,
        core: &CoreView<'_>,
        health: Option<&Health>,
        redis: Option<Vec<Check>>,
        findings: &Findings,
        is_unchanged: bool,
    ) -> Snapshot {
        let mut keys = local_keys::find(core, health, &mut self.watched_keys.lock());
        let judge = |queue: &Queue, keys: &[&_], streaks: &[_]| {
            let state = QueueState { id: queue.name.name.clone(), queue, keys, streaks, is_unchanged };
            findings.judge(state, &HashMap::new(), core.now.0)
        };
        let metrics = |(view, mut queue): (QueueView, Queue)| {
            let totals = core.engine.totals_of(&view.name);
            let waiting = Some(queue.waiting());
            let (mut keys, streaks) = keys.remove(&view.id).unwrap_or_default();
            keys.extend(stuck_ids(core, &view).into_iter().map(|(_, id)| id));
            queue.counts.insert(
                JobState::Waiting,
                queue.count(JobState::Waiting).saturating_sub(waiting_demo_jobs(core, &view)),
            );
            if queue.waiting() == 0 {
                queue.timing.waiting_since = None;
            }
            QueueMetrics {
                waiting,
                pulled: totals.pulled,
                completed: Some(totals.completed),
                failed: Some(totals.failed),
                ..judge(&queue, &Vec::from_iter(&keys), &streaks)
            }
        };
        let (lacks_queues, lacks_keys) = (redis.is_none(), redis.iter().flatten().any(|check| check.lacks_keys));
        let redis_rejection = redis.iter().flatten().find_map(|check| check.server.clone());
        // The broker also counts the jobs that are removed as they finish.
        let scripted = redis.into_iter().flatten().flat_map(|check| check.queues).map(|queue| {
            let totals = core.scripted_totals(&queue.queue);
            QueueMetrics {
                pulled: totals.completed + totals.failed,
                completed: Some(totals.completed),
                failed: Some(totals.failed),
                ..queue
            }
        });
        let own = local_queue::all(core).filter(|(queue, _)| !is_sample_queue(core.engine, &queue.name, core.now));
        let queues = own.map(metrics).chain(scripted);
        let is_starting = core.now.since(core.data_opened_at()).0 < WORKER_RESTART_MS;
        let unlisted =
            unlisted_queues(core).into_iter().map(|queue| QueueMetrics { waiting: Some(0), ..judge(&queue, &[], &[]) });
        let queues = queues.chain(unlisted).collect();
        Snapshot {
            number: self.snapshots.fetch_add(1, Ordering::Relaxed),
            check: Check {
                now: core.now.0,
                queues,
                lacks_queues,
                lacks_keys,
                lacks_findings: !findings.has_all_queues,
                server: core.write_error.is_some().then(|| rejected_adds(UNWRITABLE_DATABASE)).or(redis_rejection),
                is_starting,
            },
            muted_causes: core.muted_alerts(),
            opened_at: core.data_opened_at(),
        }
    }

    fn apply(&self, broker: &BrokerHandle, snapshot: Snapshot) -> Changes {
        let (mut state, database) = (self.state.lock(), (broker.data_file(), snapshot.opened_at));
        if state.as_ref().is_some_and(|state| snapshot.number < state.next_snapshot) {
            return Changes::default();
        }
        let replaced = state.take_if(|state| state.database != database);
        let is_replaced = replaced.is_some();
        match replaced {
            Some(mut old) if old.database.0 == database.0 => old.tracker.save_without_samples(),
            Some(mut old) => old.tracker.save(),
            None => {}
        }
        let state = state.get_or_insert_with(|| {
            let file = if broker.is_ephemeral() { AlertFile::in_memory() } else { AlertFile::local(&database.0) };
            State { tracker: Tracker::local(file), database, next_snapshot: 0 }
        });
        state.next_snapshot = snapshot.number + 1;
        let has_other_mutes = state.tracker.set_muted_causes(&snapshot.muted_causes);
        let changes = state.tracker.observe(snapshot.check);
        self.publish(&state.tracker);
        *self.checked_at.lock() = Some(Instant::now());
        Changes { is_visible: changes.is_visible || has_other_mutes || is_replaced, ..changes }
    }

    fn publish(&self, tracker: &Tracker) {
        *self.summary.lock() = (tracker.summary(), tracker.by_cause());
    }

    fn announce(&self, broker: &BrokerHandle, changes: Changes) {
        for (cause, queues) in changes.raised {
            let more = match queues.len() as u64 - 1 {
                0 => String::new(),
                others => format!(" Also affects {}.", plural(others, "other queue")),
            };
            if let Some(notify) = self.notify.get() {
                notify(cause.title(), &format!("{}{more}", queues[0].text.replace('`', "")));
            }
            let queues = queues.into_iter().map(|alerted| (alerted.queue, alerted.text)).collect();
            broker.raise_alert(RaisedAlert { cause: cause.as_str(), queues });
        }
        if changes.is_visible {
            broker.notify_external_change();
        }
    }
}
