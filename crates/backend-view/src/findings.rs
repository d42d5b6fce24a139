//! Reads the evidence for findings in the background, for the alerts. Unlike `onceoverd check`, it reads only the front of each queue.

use crate::cache::Cache;
use crate::connection::Connection;
use crate::poller::is_disconnected;
use onceover_actions::patterns::copies::Limits;
use onceover_actions::patterns::{self, Facts, Found, Judgment, Patterns, Streak, Weight};
use onceover_backend::budget::{metered, time_limit};
use onceover_backend::{Backend, Error, Instant, Key, Queue, QueueIdentity, System};
use onceover_monitoring::alerts::monitor::QueueMetrics;
use onceover_views::api::view::{AlertKind, UndetectedAlert};
use onceover_views::rows::finding::Code;
use onceover_views::text::words::plural;
use std::cmp::Reverse;
use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;
use std::time::Duration;

const QUEUE_LIMITS: Limits =
    Limits { jobs: 500, bytes: 100_000, payload_bytes: Some(8_192), time: Duration::from_secs(2) };
/// One search stops after this time, or after receiving this many bytes. The next one continues with the remaining queues.
const SEARCH_TIME: Duration = Duration::from_secs(3);
const SEARCH_BYTES: usize = 256_000;
/// The pause after a search of a remote server keeps the traffic below this rate, within these limits.
const BYTES_PER_S: u64 = 500;
const PAUSE_MIN: Duration = Duration::from_secs(5);
const PAUSE_MAX: Duration = Duration::from_secs(120);
/// How often a queue that looks the same is searched, if the server does not signal its changes.
const POLLED_INTERVAL: Duration = Duration::from_secs(120);

/// The latest evidence about each queue.
#[derive(Clone, Debug, Default)]
pub struct Findings {
    /// By the queue's ID in the UI.
    by_queue: BTreeMap<String, Arc<Searched>>,
    /// Whether the last search ended before it had reached every queue.
    pub is_behind: bool,
    /// Whether a search has reached every queue.
    pub has_all_queues: bool,
}

#[derive(Debug)]
struct Searched {
    queue: Queue,
    found: Result<Found, Error>,
    started_at: Instant,
    /// On the server's clock.
    at: i64,
}

/// The current state of a queue, which is judged together with its last search.
pub struct QueueState<'a> {
    pub id: String,
    pub queue: &'a Queue,
    pub keys: &'a [&'a Key],
    pub streaks: &'a [Streak],
    /// Whether the queue is known not to have changed since that search.
    pub is_unchanged: bool,
}

/// Returns the kinds of alerts that the evidence neither shows nor rules out.
fn unjudged_kinds(judgment: &Judgment, queue: &Queue) -> Vec<AlertKind> {
    let mut kinds = Vec::new();
    for (code, weight, _) in &judgment.doubts {
        if *weight == Weight::Missing {
            kinds.push(code.kind());
        }
        if *code == Code::Unknown && queue.workers.unwrap_or(0) == 0 {
            kinds.push(AlertKind::NoWorker);
        }
    }
    kinds
}

impl Findings {
    /// `served` is the result of [`patterns::served_queues`].
    #[must_use]
    pub fn judge(&self, state: QueueState<'_>, served: &HashMap<QueueIdentity, String>, now: i64) -> QueueMetrics {
        let QueueState { id, queue, keys, streaks, is_unchanged } = state;
        let searched = self.by_queue.get(&id);
        let nothing = Found::default();
        let found = searched.and_then(|last| last.found.as_ref().ok()).unwrap_or(&nothing);
        let found_until = if is_unchanged { now } else { searched.map_or(now, |last| last.at) };
        let facts = Facts { queue, keys, found, found_until, counted_streaks: streaks, served, now, max_wait_ms: None };
        let judgment = patterns::judge(&facts);
        let error =
            searched.and_then(|last| last.found.as_ref().err()).map(|error| format!("Cannot read the jobs: {error}"));
        let unjudged_kinds = unjudged_kinds(&judgment, queue);
        let doubt =
            judgment.doubts.into_iter().find(|(_, weight, _)| *weight == Weight::Missing).map(|(.., text)| text);
        QueueMetrics {
            findings: judgment.findings,
            missing_workers: judgment.missing_workers,
            unjudged_kinds,
            lacks_findings: error.is_some(),
            doubt: doubt.or(error),
            ..QueueMetrics::of(id, queue)
        }
    }

    pub fn undetected(&self) -> Option<UndetectedAlert> {
        let partial = self
            .by_queue
            .values()
            .filter(|last| last.found.as_ref().is_ok_and(|found| found.partial.is_some()))
            .count() as u64;
        let reason =
            format!("Only part of {} was checked. To check all jobs, run `onceoverd check`.", plural(partial, "queue"));
        (partial > 0).then(|| UndetectedAlert { title: "Queued copies and missing values".to_owned(), reason })
    }

    /// Starts a search, and forgets the queues that no longer exist.
    pub fn begin(&mut self, exists: impl Fn(&str) -> bool) {
        self.is_behind = false;
        self.by_queue.retain(|id, _| exists(id));
    }

    /// Searches a backend's queues, each with its ID in the UI, and returns the bytes received. `patterns` has what their keys and
    /// adds show.
    ///
    /// # Errors
    /// The connection is lost.
    pub async fn search(
        &mut self,
        backend: &dyn Backend,
        mut queues: Vec<(String, Queue)>,
        patterns: &mut BTreeMap<String, Patterns>,
        now: i64,
    ) -> Result<usize, Error> {
        let started_at = Instant::now();
        let queue_limits = Limits { time: time_limit(QUEUE_LIMITS.time), ..QUEUE_LIMITS };
        let mut bytes = 0;
        queues.sort_by_key(|(id, queue)| (self.by_queue.get(id).map(|last| last.started_at), Reverse(queue.waiting())));
        for (id, queue) in queues {
            // A queue's first search is never put off for its size, but then leaves out the queued jobs.
            let limits = (bytes <= SEARCH_BYTES).then_some(queue_limits);
            let is_first = !self.by_queue.contains_key(&id);
            if started_at.elapsed() > time_limit(SEARCH_TIME) || (limits.is_none() && !is_first) {
                self.is_behind = true;
                break;
            }
            let (found, received) =
                metered(patterns.remove(&id).unwrap_or_default().finish(backend, &queue, limits, now)).await;
            bytes += received;
            if let Err(error) = &found
                && is_disconnected(error)
            {
                return Err(error.clone());
            }
            self.by_queue.insert(id, Arc::new(Searched { queue, found, started_at, at: now }));
        }
        Ok(bytes)
    }

    /// Ends a search of the queues with these IDs.
    pub fn end<'a>(&mut self, mut ids: impl Iterator<Item = &'a String>) {
        self.has_all_queues |= ids.all(|id| self.by_queue.contains_key(id));
    }
}

/// A connection's searches.
#[derive(Debug, Default)]
pub struct Searches {
    pub findings: Findings,
    pub paused_until: Option<Instant>,
    /// See [`Backend::rejection`]. The server's warnings at that time show when to ask again.
    pub rejection: Option<String>,
    warnings: Vec<String>,
}

impl Cache {
    /// Returns whether a remote queue's last search is still current.
    pub(crate) fn is_searched(&self, id: &str, queue: &Queue) -> bool {
        self.alerts.searches.findings.by_queue.get(id).is_some_and(|last| {
            let is_same = last.queue.counts == queue.counts && last.queue.timing.moved_at == queue.timing.moved_at;
            let is_unsure = last.found.is_err() || self.activity.is_polled(&queue.name);
            is_same
                && !self.activity.has_changed_since(&queue.name, last.started_at)
                && !(is_unsure && last.started_at.elapsed() >= POLLED_INTERVAL)
        })
    }
}

impl Connection {
    /// Returns the cached queues by their IDs in the UI.
    pub fn queues_by_id(&self) -> BTreeMap<String, Queue> {
        self.cache()
            .queues
            .values()
            .map(|queue| (self.origin.ids().queue(&queue.name).into_owned(), queue.clone()))
            .collect()
    }

    /// Adds what the cached keys show.
    pub fn record_keys(&self, patterns: &mut BTreeMap<String, Patterns>) {
        let cache = self.cache();
        let mut keys = cache.keys.values().peekable();
        while let Some(first) = keys.peek().copied() {
            let of_queue = patterns.entry(first.queue.id.to_string()).or_default();
            while let Some(held) = keys.next_if(|held| held.queue.id == first.queue.id) {
                of_queue.record_key(held.text());
            }
        }
    }

    /// Asks whether the server rejects adds.
    ///
    /// # Errors
    /// The connection is lost.
    pub async fn refresh_rejection(&self) -> Result<(), Error> {
        let rejection = match self.backend.rejection().await {
            Err(error) if is_disconnected(&error) => return Err(error),
            rejection => rejection.unwrap_or_default(),
        };
        let searches = &mut self.cache().alerts.searches;
        searches.rejection = rejection;
        searches.warnings = self.backend.warnings();
        Ok(())
    }

    /// Searches the queues of a remote server that have changed, unless the last search is too recent. Returns whether it did.
    pub(crate) async fn refresh_findings(&self) -> Result<bool, Error> {
        if self.cache().alerts.searches.paused_until > Some(Instant::now()) {
            return Ok(false);
        }
        let mut patterns: BTreeMap<String, Patterns> = BTreeMap::new();
        let (mut findings, changed, now) = {
            let cache = self.cache();
            let searches = &cache.alerts.searches;
            let queues = cache.queues.values().map(|queue| (self.origin.ids().queue(&queue.name), queue));
            let changed = queues.filter(|(id, queue)| !cache.is_searched(id, queue));
            let changed: Vec<_> = changed.map(|(id, queue)| (id.into_owned(), queue.clone())).collect();
            let may_reject = searches.rejection.is_some() || searches.warnings != self.backend.warnings();
            if changed.is_empty() && searches.findings.has_all_queues && !may_reject {
                return Ok(false);
            }
            for (_, add) in cache.log.before(u64::MAX) {
                let of_queue = patterns.entry(self.origin.ids().queue(&add.queue).into_owned()).or_default();
                of_queue.record_add(add, cache.now());
                of_queue.lacks_adds = cache.log.is_full();
            }
            (searches.findings.clone(), changed, cache.now())
        };
        self.record_keys(&mut patterns);
        if self.backend.system() != System::BullMq
            && let Ok(Some(page)) = self.backend.schedules(None).next().await
        {
            for schedule in page.rows {
                patterns.entry(schedule.queue.name.clone()).or_default().record_schedule(schedule);
            }
        }
        let queues = self.queues_by_id();
        findings.begin(|id| queues.contains_key(id));
        let bytes = findings.search(&self.backend, changed, &mut patterns, now).await?;
        findings.end(queues.keys());
        self.refresh_rejection().await?;
        let pause = Duration::from_secs(bytes as u64 / BYTES_PER_S).clamp(PAUSE_MIN, PAUSE_MAX);
        let searches = &mut self.cache().alerts.searches;
        searches.paused_until = findings.has_all_queues.then(|| Instant::now() + pause);
        searches.findings = findings;
        Ok(true)
    }
}
