//! Searches the local broker for findings. They send no notifications, so the search runs only for an open UI.

use crate::core_backend::CoreRows;
use crate::keys::health::HealthCache;
use crate::query::core_access::read_core;
use crate::query::local_queue;
use crate::server::LocalServer;
use onceover_actions::patterns::{EVIDENCE_MS, Patterns};
use onceover_actions::ui::RowSource;
use onceover_backend::{Instant, JobState, Queue};
use onceover_broker::CoreView;
use onceover_broker::observe::add_log::AddEntry;
use onceover_explain::api::view::ApiError;
use onceover_inspect_remote::findings::Findings;
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

/// The newest adds that are checked.
const ADDS_MAX: usize = 2_000;
/// The pause after a search, as a multiple of its duration.
const PAUSE_FACTOR: u32 = 20;

#[derive(Default)]
pub struct LocalFindings {
    /// Whether the UI has asked for alerts since the last search.
    is_wanted: AtomicBool,
    last: Mutex<Option<LastSearch>>,
    searching: tokio::sync::Mutex<()>,
}

struct LastSearch {
    findings: Arc<Findings>,
    /// The broker's revision, the Redis server's change count and the hour, in which evidence can expire.
    version: (u64, u64, i64),
    paused_until: Instant,
}

impl LocalFindings {
    pub fn latest(&self) -> Option<Arc<Findings>> {
        self.last.lock().as_ref().map(|last| Arc::clone(&last.findings))
    }

    pub fn record_request(&self) {
        self.is_wanted.store(true, Ordering::Relaxed);
    }

    pub fn end_pause(&self) {
        if let Some(last) = &mut *self.last.lock() {
            last.paused_until = Instant::now();
        }
    }

    /// Searches again if that is due. Returns whether the findings have changed.
    pub async fn refresh(&self, server: &LocalServer, health: &HealthCache) -> bool {
        let _searching = self.searching.lock().await;
        let broker = server.broker();
        let version = (broker.revision(), server.redis().change_count(), broker.now().0 / (EVIDENCE_MS / 24));
        let before = self.latest();
        let is_due =
            self.last.lock().as_ref().is_none_or(|last| last.version != version && last.paused_until <= Instant::now());
        // An active finding is followed to its end, so that the alert log has the right duration.
        let is_active = before.as_ref().is_some_and(|findings| !findings.by_queue.is_empty());
        if !is_due || !(self.is_wanted.swap(false, Ordering::Relaxed) || is_active) {
            return false;
        }
        let started = Instant::now();
        // The panel reports why the queues cannot be read.
        let Ok(findings) = search(server, health).await else { return false };
        let has_changed = before.is_none_or(|before| before.by_queue != findings.by_queue);
        let paused_until = Instant::now() + started.elapsed() * PAUSE_FACTOR;
        *self.last.lock() = Some(LastSearch { findings: Arc::new(findings), version, paused_until });
        has_changed
    }
}

async fn search(server: &LocalServer, health: &HealthCache) -> Result<Findings, ApiError> {
    let broker = server.broker();
    let now = broker.now().0;
    let (entries, queues) = read_core(broker, read).await?;
    let mut patterns: BTreeMap<String, Patterns> = BTreeMap::new();
    for entry in entries.iter().take(ADDS_MAX) {
        let of_queue = patterns.entry(entry.queue().unwrap_or_default().to_owned()).or_default();
        of_queue.record_add(&entry.to_add(), now);
        of_queue.lacks_adds = entries.len() > ADDS_MAX;
    }
    let mut findings = Findings::default();
    findings.search(CoreRows::new(broker, health).backend(), queues, &mut patterns, now).await?;
    for database in server.databases().await?.values() {
        database.search_findings(&mut findings, &mut patterns).await?;
    }
    Ok(findings)
}

/// Returns the newest adds, and the bunqueue queues.
fn read(core: &CoreView<'_>) -> (Vec<AddEntry>, Vec<(String, Queue)>) {
    let mut queues = Vec::new();
    for (_, mut queue) in local_queue::all(core) {
        // This backend lists no completed jobs.
        queue.counts.remove(&JobState::Completed);
        queues.push((queue.name.name.clone(), queue));
    }
    (core.add_log.iter().take(ADDS_MAX + 1).cloned().collect(), queues)
}
