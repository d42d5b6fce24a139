//! Limits the traffic that the UI's refreshes cause on a server. Every query passes through here, so no screen can exceed the budget.
//!
//! A query that keeps being repeated is a refresh. Refreshes share a budget of bytes, and wait while it is used up. Nothing else waits.

use crate::connection::Connection;
use onceover_backend::budget::metered;
use onceover_backend::{Instant, sleep};
use onceover_views::api::request::QueueQuery;
use onceover_views::api::view::{ApiError, Reply};
use std::collections::HashMap;
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
use std::time::Duration;

/// The bytes that refreshes may receive at once, and per second while the server is idle or changing.
const BURST_BYTES: f64 = 256_000.0;
const IDLE_BYTES_PER_S: f64 = 3_000.0;
const BUSY_BYTES_PER_S: f64 = 1_000_000.0;
/// A query is a refresh once it has been answered this many times, with no longer pause than `REPEAT_WITHIN`.
const FREE_REQUESTS: u32 = 3;
const REPEAT_WITHIN: Duration = Duration::from_secs(20);
/// A screen is refreshed at least this often, whatever that costs.
const WAIT_MAX: Duration = Duration::from_secs(60);
const CHECK_INTERVAL: Duration = Duration::from_millis(100);

#[derive(Debug, Default)]
pub struct RefreshBudget {
    /// The number of responses to each recent query and the time of the last one, by the query's hash.
    recent: HashMap<u64, (u32, Instant)>,
    spent_bytes: f64,
    refilled_at: Option<Instant>,
}

impl RefreshBudget {
    fn is_refresh(&mut self, query: u64, now: Instant) -> bool {
        self.recent.retain(|_, (_, at)| now - *at < REPEAT_WITHIN);
        self.recent.get(&query).is_some_and(|(responses, _)| *responses >= FREE_REQUESTS)
    }

    fn has_room(&mut self, is_idle: bool, now: Instant) -> bool {
        let elapsed = now - self.refilled_at.replace(now).unwrap_or(now);
        let rate = if is_idle { IDLE_BYTES_PER_S } else { BUSY_BYTES_PER_S };
        self.spent_bytes = (self.spent_bytes - rate * elapsed.as_secs_f64()).max(0.0);
        self.spent_bytes < BURST_BYTES
    }

    fn record(&mut self, query: u64, refresh_bytes: Option<usize>, now: Instant) {
        // A refresh that has waited for long is no longer listed, and must not start to count again.
        let before = if refresh_bytes.is_some() {
            FREE_REQUESTS
        } else {
            self.recent.get(&query).map_or(0, |(responses, _)| *responses)
        };
        self.recent.insert(query, (before + 1, now));
        self.spent_bytes += refresh_bytes.unwrap_or(0) as f64;
    }
}

impl Connection {
    /// Answers a query. A refresh first waits until the budget has room.
    pub(crate) async fn query_within_budget(&self, query: QueueQuery) -> Result<Reply, ApiError> {
        // The first two are answered from memory, and show the state of the connection.
        if matches!(query, QueueQuery::Overview | QueueQuery::Alerts) || self.origin.is_local() {
            return self.query_queues(query).await;
        }
        let hash = BuildHasherDefault::<DefaultHasher>::default().hash_one(serde_json::json!(query).to_string());
        let started = Instant::now();
        let is_refresh = self.cache().refreshes.is_refresh(hash, started);
        while is_refresh && !self.has_room_for_refresh() && started.elapsed() < WAIT_MAX {
            sleep(CHECK_INTERVAL).await;
        }
        let (reply, bytes) = metered(self.query_queues(query)).await;
        self.cache().refreshes.record(hash, is_refresh.then_some(bytes), Instant::now());
        reply
    }

    fn has_room_for_refresh(&self) -> bool {
        let mut cache = self.cache();
        let is_idle = cache.is_idle();
        cache.refreshes.has_room(is_idle, Instant::now())
    }
}

#[cfg(test)]
#[path = "refresh_budget_tests.rs"]
mod refresh_budget_tests;
