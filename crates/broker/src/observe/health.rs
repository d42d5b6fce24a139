//! The broker's health: whether the database is writable, and notices about the database and the clock.
//!
//! Kept in memory for the UI, and also logged. A write error remains until a commit succeeds. A write is retried periodically, even if no
//! client sends a request.

use crate::common::clock::Jump;
use onceover_engine::time::{Millis, Timestamp};
use onceover_store::{Storage, StoreError};
use std::collections::VecDeque;

/// The oldest notices are dropped beyond this number.
const NOTICES_MAX: usize = 8;
/// The interval between test writes while the broker is idle. Long, because each may block until the store's lock timeout.
const RETRY_INTERVAL: Millis = Millis(10_000);

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HealthNotice {
    /// When it was noticed.
    pub at: Timestamp,
    pub event: Event,
}

/// An event that does not stop the broker.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Event {
    /// A message from the store about the database file.
    File(String),
    /// Commits succeed again.
    Recovered {
        /// When the first commit failed.
        since: Timestamp,
        /// The error of the last failed commit.
        error: String,
    },
    /// The clock jumped.
    Clock(Jump),
}

/// An ongoing failure to commit.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct WriteError {
    /// When the first commit failed.
    pub since: Timestamp,
    /// The error of the last failed commit.
    pub error: String,
    tried_at: Timestamp,
}

/// The current write error, if any, and recent notices.
#[derive(Debug, Default)]
pub struct HealthNotices {
    write_error: Option<WriteError>,
    notices: VecDeque<HealthNotice>,
}

impl HealthNotices {
    /// Returns the current write error, if any.
    #[must_use]
    pub fn write_error(&self) -> Option<&WriteError> {
        self.write_error.as_ref()
    }

    /// Returns the notices, oldest first.
    pub fn iter(&self) -> impl Iterator<Item = &HealthNotice> {
        self.notices.iter()
    }

    /// Records a clock jump.
    pub(crate) fn clock(&mut self, at: Timestamp, jump: Jump) {
        tracing::warn!(?jump, "the system clock jumped");
        // Keep only the latest jump, or a machine that sleeps every night would flood the UI.
        self.notices.retain(|notice| !matches!(notice.event, Event::Clock(_)));
        self.add(at, Event::Clock(jump));
        if let Some(write_error) = &mut self.write_error {
            write_error.tried_at = write_error.tried_at.min(at);
        }
    }

    /// Records that a commit failed, or would fail.
    pub(crate) fn failed(&mut self, now: Timestamp, error: &StoreError) {
        let since = self.write_error.take().map_or(now, |before| before.since);
        self.write_error = Some(WriteError { since, error: error.to_string(), tried_at: now });
    }

    /// Checks the storage after a turn that had no failed commit. Returns true if there is something new to show.
    pub(crate) fn check_storage(&mut self, now: Timestamp, storage: &mut impl Storage, committed: bool) -> bool {
        let is_fine = match &self.write_error {
            _ if committed => Ok(()),
            None => storage.maintain(),
            Some(write_error) if now.since(write_error.tried_at) < RETRY_INTERVAL => return false,
            Some(_) => storage.try_write(),
        };
        let mut changed = false;
        match is_fine {
            Ok(()) => {
                if let Some(WriteError { since, error, .. }) = self.write_error.take() {
                    tracing::info!("the database is writable again");
                    self.add(now, Event::Recovered { since, error });
                    changed = true;
                }
            }
            Err(error) => {
                if self.write_error.is_none() {
                    tracing::error!(%error, "cannot write to the database");
                }
                self.failed(now, &error);
                changed = true;
            }
        }
        for text in storage.take_warnings() {
            self.add(now, Event::File(text));
            changed = true;
        }
        changed
    }

    fn add(&mut self, at: Timestamp, event: Event) {
        if self.notices.len() == NOTICES_MAX {
            self.notices.pop_front();
        }
        self.notices.push_back(HealthNotice { at, event });
    }
}

#[cfg(test)]
#[path = "health_tests.rs"]
mod health_tests;
