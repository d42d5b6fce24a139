//! Searches for [findings](Finding) in the background, for the Alerts panel. Unlike `onceoverd check`, it reads only the front of each queue.

use crate::connection::Connection;
use crate::poller::is_disconnected;
use onceover_actions::patterns::Patterns;
use onceover_actions::patterns::copies::Limits;
use onceover_backend::budget::metered;
use onceover_backend::{Backend, Error, Instant, Queue};
use onceover_explain::api::view::UndetectedAlert;
use onceover_explain::rows::finding::Finding;
use onceover_explain::text::words::plural;
use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::time::Duration;

const QUEUE_LIMITS: Limits =
    Limits { jobs: 500, bytes: 100_000, payload_bytes: Some(8_192), time: Duration::from_secs(2) };
/// One search of all queues stops after this time, or after receiving this many bytes.
const SEARCH_TIME: Duration = Duration::from_secs(3);
const SEARCH_BYTES: usize = 256_000;
/// The pause after a search of a remote server: at least this long, and long enough to keep the traffic below this rate.
const PAUSE_MIN: Duration = Duration::from_secs(30);
const BYTES_PER_S: u64 = 500;

/// The result of one search.
#[derive(Clone, Debug, Default)]
pub struct Findings {
    /// By the queue's ID in the UI.
    pub by_queue: BTreeMap<String, Vec<Finding>>,
    /// The queues that were not searched completely.
    incomplete: u64,
}

impl Findings {
    pub fn of(&self, queue: &str) -> Vec<Finding> {
        self.by_queue.get(queue).cloned().unwrap_or_default()
    }

    pub fn undetected(&self) -> Option<UndetectedAlert> {
        let reason = format!(
            "Only part of {} was checked. To check all jobs, run `onceoverd check`.",
            plural(self.incomplete, "queue")
        );
        (self.incomplete > 0).then(|| UndetectedAlert { title: "Queued copies and missing values".to_owned(), reason })
    }

    /// Searches a backend's queues, each with its ID in the UI. `patterns` has what their keys and adds show.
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
        let started = Instant::now();
        let mut bytes = 0;
        queues.sort_by_key(|(_, queue)| Reverse(queue.waiting()));
        for (id, mut queue) in queues {
            if bytes > SEARCH_BYTES || started.elapsed() > SEARCH_TIME {
                // Without counts, no list of jobs is read.
                self.incomplete += u64::from(std::mem::take(&mut queue.counts).values().any(|count| *count > 0));
            }
            let (found, received) =
                metered(patterns.remove(&id).unwrap_or_default().finish(backend, &queue, QUEUE_LIMITS, now)).await;
            bytes += received;
            match found {
                Ok(found) => {
                    self.incomplete += u64::from(found.partial.is_some());
                    self.by_queue.extend((!found.findings.is_empty()).then_some((id, found.findings)));
                }
                Err(error) if is_disconnected(&error) => return Err(error),
                Err(_) => self.incomplete += 1,
            }
        }
        Ok(bytes)
    }
}

/// A connection's last search.
#[derive(Debug)]
pub struct LastSearch {
    pub findings: Findings,
    started_at: Instant,
    pause: Duration,
}

impl LastSearch {
    /// Lets the next check repeat the search, so that a finding disappears once the user has fixed it.
    pub(crate) fn end_pause(&mut self) {
        if !self.findings.by_queue.is_empty() {
            self.pause = Duration::ZERO;
        }
    }
}

impl Connection {
    /// Adds the findings of this connection's queues. `patterns` has what the adds show, and gains the cached keys.
    ///
    /// # Errors
    /// The connection is lost.
    pub async fn search_findings(
        &self,
        findings: &mut Findings,
        patterns: &mut BTreeMap<String, Patterns>,
    ) -> Result<usize, Error> {
        let (queues, now) = {
            let cache = self.cache();
            let mut keys = cache.keys.values().peekable();
            while let Some(first) = keys.peek().copied() {
                let of_queue = patterns.entry(first.queue.id.to_string()).or_default();
                while let Some(held) = keys.next_if(|held| held.queue.id == first.queue.id) {
                    of_queue.record_key(held.text());
                }
            }
            let queues =
                cache.queues.values().map(|queue| (self.origin.ids().queue(&queue.name).into_owned(), queue.clone()));
            (queues.collect(), cache.now())
        };
        findings.search(&self.backend, queues, patterns, now).await
    }

    /// Searches a remote server, unless the last search is recent or nothing has changed since. Returns whether it did.
    pub(crate) async fn refresh_findings(&self) -> Result<bool, Error> {
        let started_at = Instant::now();
        let mut patterns: BTreeMap<String, Patterns> = BTreeMap::new();
        {
            let cache = self.cache();
            let is_due = |last: &LastSearch| {
                last.started_at.elapsed() >= last.pause && cache.activity.has_changed_since(last.started_at)
            };
            if !cache.alerts.last_search.as_ref().is_none_or(is_due) {
                return Ok(false);
            }
            for (_, add) in cache.log.before(u64::MAX) {
                let of_queue = patterns.entry(self.origin.ids().queue(&add.queue).into_owned()).or_default();
                of_queue.record_add(add, cache.now());
                of_queue.lacks_adds = cache.log.is_full();
            }
        }
        let mut findings = Findings::default();
        let bytes = self.search_findings(&mut findings, &mut patterns).await?;
        let pause = PAUSE_MIN.max(Duration::from_secs(bytes as u64 / BYTES_PER_S));
        self.cache().alerts.last_search = Some(LastSearch { findings, started_at, pause });
        Ok(true)
    }
}
