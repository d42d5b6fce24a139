//! Fills a new connection's cache before its first query, so that a response does not depend on whether a poll came first.

use crate::connection::Connection;
use onceover_backend::{Instant, sleep};
use std::time::Duration;

/// Enough polls to read a small server. On a larger one, responses say which lists are still incomplete.
const POLLS_MAX: u32 = 8;
/// How long queries wait once a UI is polling. It repeats them as more is read, so a slow server need not delay its first screen.
const POLLING_UI_WAIT: Duration = Duration::from_millis(300);
/// How often a query checks whether another request's poll has ended.
const CHECK_INTERVAL: Duration = Duration::from_millis(10);

#[derive(Debug, Default)]
pub struct FirstRead {
    polls: u32,
    is_done: bool,
    ui_polling_since: Option<Instant>,
}

impl FirstRead {
    pub fn record_poll_request(&mut self) {
        self.ui_polling_since.get_or_insert_with(Instant::now);
    }

    /// Records the end of a poll. `has_more` is false if it read everything or failed.
    pub fn record_poll(&mut self, has_more: bool) {
        self.polls = self.polls.saturating_add(1);
        self.is_done |= !has_more || self.polls >= POLLS_MAX;
    }
}

impl Connection {
    /// Returns at once, except on a new connection.
    pub async fn finish_first_read(&self) {
        while !self.origin.is_local() && self.needs_first_read() {
            if self.try_poll().await.is_none() {
                sleep(CHECK_INTERVAL).await;
            }
        }
    }

    fn needs_first_read(&self) -> bool {
        let cache = self.cache();
        let has_waited = cache.first_read.ui_polling_since.is_some_and(|since| since.elapsed() >= POLLING_UI_WAIT);
        !(cache.first_read.is_done || cache.outage().is_some() || (has_waited && cache.has_clock()))
    }
}
