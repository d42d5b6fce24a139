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
const TRY_EVERY: Millis = Millis(10_000);

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HealthNotice {
    /// When it was noticed.
    pub at: Timestamp,
    pub what: Event,
}

/// An event that does not stop the broker.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Event {
    /// A message from the store about the database file.
    File(String),
    /// Commits succeed again.
    WorksAgain {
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
pub struct Trouble {
    /// When the first commit failed.
    pub since: Timestamp,
    /// The error of the last failed commit.
    pub error: String,
    tried: Timestamp,
}

/// The current write error, if any, and recent notices.
#[derive(Debug, Default)]
pub struct HealthNotices {
    trouble: Option<Trouble>,
    happened: VecDeque<HealthNotice>,
}

impl HealthNotices {
    /// Returns the current write error, if any.
    #[must_use]
    pub fn trouble(&self) -> Option<&Trouble> {
        self.trouble.as_ref()
    }

    /// Returns the notices, oldest first.
    pub fn iter(&self) -> impl Iterator<Item = &HealthNotice> {
        self.happened.iter()
    }

    /// Records a clock jump.
    pub(crate) fn clock(&mut self, at: Timestamp, jump: Jump) {
        tracing::warn!(?jump, "the system clock jumped");
        // Keep only the latest jump, or a machine that sleeps every night would flood the UI.
        self.happened.retain(|notice| !matches!(notice.what, Event::Clock(_)));
        self.add(at, Event::Clock(jump));
        if let Some(trouble) = &mut self.trouble {
            trouble.tried = trouble.tried.min(at);
        }
    }

    /// Records that a commit failed, or would fail.
    pub(crate) fn failed(&mut self, now: Timestamp, error: &StoreError) {
        let since = self.trouble.take().map_or(now, |before| before.since);
        self.trouble = Some(Trouble { since, error: error.to_string(), tried: now });
    }

    /// Checks the storage after a turn that had no failed commit. Returns true if there is something new to show.
    pub(crate) fn look_after(&mut self, now: Timestamp, storage: &mut impl Storage, committed: bool) -> bool {
        let is_fine = match &self.trouble {
            _ if committed => Ok(()),
            None => storage.maintain(),
            Some(trouble) if now.since(trouble.tried) < TRY_EVERY => return false,
            Some(_) => storage.try_write(),
        };
        let mut changed = false;
        match is_fine {
            Ok(()) => {
                if let Some(Trouble { since, error, .. }) = self.trouble.take() {
                    tracing::info!("the database is writable again");
                    self.add(now, Event::WorksAgain { since, error });
                    changed = true;
                }
            }
            Err(error) => {
                if self.trouble.is_none() {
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

    fn add(&mut self, at: Timestamp, what: Event) {
        if self.happened.len() == NOTICES_MAX {
            self.happened.pop_front();
        }
        self.happened.push_back(HealthNotice { at, what });
    }
}

#[cfg(test)]
#[path = "health_tests.rs"]
mod health_tests;
