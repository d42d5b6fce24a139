//! Reads the local broker's adds and runs for the alerts: after each change while the UI is open, and otherwise once a minute.

use crate::alerts::local_jobs::recently_failed;
use crate::core_backend::CoreRows;
use crate::keys::health::HealthCache;
use crate::query::core_access::read_core;
use crate::query::{local_key, local_queue};
use crate::server::LocalServer;
use onceover_actions::patterns::Patterns;
use onceover_actions::ui::RowSource;
use onceover_backend::{Instant, Queue, Schedule, hash_of};
use onceover_backend_view::findings::Findings;
use onceover_broker::CoreView;
use onceover_broker::add_log::AddEntry;
use onceover_engine::model::schedule::Timing;
use onceover_views::api::view::ApiError;
use parking_lot::Mutex;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

/// The newest adds that are checked.
const ADDS_MAX: usize = 2_000;
/// The pause after a search, as a multiple of its duration.
const PAUSE_FACTOR: u32 = 20;
const PAUSE_MAX: Duration = Duration::from_secs(20);
const UNATTENDED_INTERVAL_MS: u64 = 60_000;
const HOUR_MS: i64 = 3_600_000;

/// The broker's revision, the Redis server's change count and the hour, in which evidence can expire.
type Version = (u64, u64, i64);

#[derive(Default)]
pub struct LocalFindings {
    /// Whether the alerts were requested, or jobs have failed, since the last search.
    is_wanted: AtomicBool,
    failed_jobs: AtomicU64,
    first_called_at: OnceLock<i64>,
    last: Mutex<Option<LastSearch>>,
    searching: tokio::sync::Mutex<()>,
}

#[derive(Clone)]
struct LastSearch {
    findings: Arc<Findings>,
    version: Version,
    at: i64,
    paused_until: Instant,
}

fn version(server: &LocalServer) -> Version {
    (server.broker().revision(), server.redis().change_count(), server.broker().now().0 / HOUR_MS)
}

impl LocalFindings {
    pub fn latest(&self) -> Arc<Findings> {
        self.last.lock().as_ref().map(|last| Arc::clone(&last.findings)).unwrap_or_default()
    }

    /// Returns whether nothing has changed since the last search.
    pub fn is_current(&self, server: &LocalServer) -> bool {
        self.last.lock().as_ref().is_some_and(|last| last.version == version(server) && !last.findings.is_behind)
    }

    pub fn record_request(&self) {
        self.is_wanted.store(true, Ordering::Relaxed);
    }

    /// Takes the number of jobs that have failed so far.
    pub fn record_failures(&self, jobs: u64) {
        if self.failed_jobs.swap(jobs, Ordering::Relaxed) < jobs {
            self.record_request();
        }
    }

    pub fn end_pause(&self) {
        if let Some(last) = &mut *self.last.lock() {
            last.paused_until = Instant::now();
        }
    }

    /// Searches again if that is due. Returns whether it did.
    pub async fn refresh(&self, server: &LocalServer, health: &HealthCache) -> bool {
        let _searching = self.searching.lock().await;
        let at = server.broker().now().0;
        let last = self.last.lock().clone();
        let last_at = last.as_ref().map_or(*self.first_called_at.get_or_init(|| at), |last| last.at);
        let is_old = at.abs_diff(last_at) >= UNATTENDED_INTERVAL_MS;
        let is_paused = last.is_some_and(|last| last.paused_until > Instant::now());
        if self.is_current(server) || is_paused || !(self.is_wanted.swap(false, Ordering::Relaxed) || is_old) {
            return false;
        }
        let version = version(server);
        let started = Instant::now();
        // The panel reports why the queues cannot be read.
        let Ok(findings) = search(server, health, Findings::clone(&self.latest())).await else { return false };
        let pause =
            if findings.has_all_queues { PAUSE_MAX.min(started.elapsed() * PAUSE_FACTOR) } else { Duration::ZERO };
        let paused_until = Instant::now() + pause;
        *self.last.lock() = Some(LastSearch { findings: Arc::new(findings), version, at, paused_until });
        true
    }
}

async fn search(server: &LocalServer, health: &HealthCache, mut findings: Findings) -> Result<Findings, ApiError> {
    let broker = server.broker();
    let now = broker.now().0;
    let CoreEvidence { adds, queues, mut patterns } = read_core(broker, read).await?;
    for entry in adds.iter().take(ADDS_MAX) {
        let of_queue = patterns.entry(entry.queue().unwrap_or_default().to_owned()).or_default();
        of_queue.record_add(&entry.to_add(), now);
        of_queue.lacks_adds = adds.len() > ADDS_MAX;
    }
    let databases = server.databases().await?;
    let redis_queues: Vec<_> = databases.values().map(|database| database.queues_by_id()).collect();
    let mut ids: BTreeSet<String> = queues.iter().map(|(id, _)| id.clone()).collect();
    ids.extend(redis_queues.iter().flat_map(BTreeMap::keys).cloned());
    findings.begin(|id| ids.contains(id));
    findings.search(CoreRows::new(broker, health).backend(), queues, &mut patterns, now).await?;
    for (database, queues) in databases.values().zip(redis_queues) {
        database.refresh_rejection().await?;
        database.record_keys(&mut patterns);
        findings.search(&database.backend, queues.into_iter().collect(), &mut patterns, now).await?;
    }
    findings.end(ids.iter());
    Ok(findings)
}

/// The newest adds, and the bunqueue queues with their schedules and failed jobs.
struct CoreEvidence {
    adds: Vec<AddEntry>,
    queues: Vec<(String, Queue)>,
    patterns: BTreeMap<String, Patterns>,
}

fn read(core: &CoreView<'_>) -> CoreEvidence {
    let mut patterns: BTreeMap<String, Patterns> = BTreeMap::new();
    let mut queues = unlisted_queues(core);
    for (view, queue) in local_queue::all(core) {
        for run in recently_failed(core, &view) {
            patterns.entry(view.name.to_string()).or_default().record_run(run);
        }
        queues.push(queue);
    }
    for schedule in core.engine.schedules().filter(|schedule| !schedule.is_exhausted()) {
        let rule = &schedule.rule;
        let mut row = Schedule {
            id: rule.name.to_string(),
            name: Some(rule.spec.name.to_string()),
            data_hash: Some(hash_of(&schedule.data.as_deref())),
            ..Schedule::default()
        };
        match &rule.timing {
            Timing::Every(every) => row.every_ms = Some(every.0.unsigned_abs()),
            Timing::Calendar(pattern) => row.pattern = Some(pattern.text().to_string()),
        }
        patterns.entry(rule.spec.queue.to_string()).or_default().record_schedule(row);
    }
    let queues = queues.into_iter().map(|queue| (queue.name.name.clone(), queue)).collect();
    CoreEvidence { adds: core.add_log.iter().take(ADDS_MAX + 1).cloned().collect(), queues, patterns }
}

/// Returns the bunqueue queues that have a schedule or a worker, but no jobs.
pub fn unlisted_queues(core: &CoreView<'_>) -> Vec<Queue> {
    let mut names: BTreeSet<&str> = core.engine.schedules().map(|schedule| &*schedule.rule.spec.queue).collect();
    names.extend(core.engine.workers().flat_map(|worker| &worker.queues).map(|name| &**name));
    for queue in core.engine.queues() {
        names.remove(&*queue.name);
    }
    names.into_iter().map(|name| Queue { name: local_key::queue(name), ..Queue::default() }).collect()
}
