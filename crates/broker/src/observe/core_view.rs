//! Read-only access to the core between two turns, for queries from the UI.

use crate::add_log::AddLog;
use crate::observe::connections::ConnTable;
use crate::observe::health::HealthNotices;
use crate::observe::history::History;
use crate::observe::last_minute::LastMinute;
use crate::observe::metrics::Metrics;
use crate::observe::redis_queues::RedisQueues;
use onceover_engine::Engine;
use onceover_engine::api::reply::Totals;
use onceover_engine::model::history::{Period, Series};
use onceover_engine::model::ids::Generation;
use onceover_engine::model::job::{Blob, Job};
use onceover_engine::model::job_spec::Payload;
use onceover_engine::time::Timestamp;
use onceover_store::{Storage, StoreError};
use std::collections::BTreeSet;

/// The state of the core between two turns.
pub struct CoreView<'a> {
    /// The time of the last turn.
    pub now: Timestamp,
    /// Increases with every turn that changes something.
    pub revision: u64,
    pub engine: &'a Engine,
    /// The add log.
    pub add_log: &'a AddLog,
    /// The error of the last database write. `None` if it succeeded.
    pub write_error: Option<&'a str>,
    /// Per-second counts of each queue over the last minute.
    pub last_minute: &'a LastMinute,
    /// Notices about the database and the clock.
    pub notices: &'a HealthNotices,
    pub connections: &'a ConnTable,
    /// Totals, rates and latencies since startup.
    pub metrics: &'a Metrics,
    /// The number of open HTTP event streams.
    pub streams: usize,
    /// The size of the database file.
    pub store_bytes: u64,
    pub(crate) history: &'a History,
    pub(crate) redis_queues: &'a RedisQueues,
    /// Read access to the database.
    pub storage: &'a dyn Storage,
}

impl CoreView<'_> {
    /// Reads a payload from the database.
    ///
    /// # Errors
    /// The database cannot be read.
    pub fn payload(&self, job: Generation) -> Result<Option<Payload>, StoreError> {
        self.storage.payload(job)
    }

    /// Returns a job's payload, from memory or from the database.
    ///
    /// # Errors
    /// The database cannot be read.
    pub fn payload_of(&self, job: &Job) -> Result<Option<Payload>, StoreError> {
        match &job.data {
            Blob::InMemory(bytes) => Ok(Some(bytes.clone())),
            Blob::Absent => Ok(None),
            Blob::OnDisk => self.payload(job.generation),
        }
    }

    /// Reads a result from the database.
    ///
    /// # Errors
    /// The database cannot be read.
    pub fn result(&self, job: Generation) -> Result<Option<Payload>, StoreError> {
        self.storage.result(job)
    }

    /// Returns a queue's history for the current period and the one before it.
    ///
    /// # Errors
    /// The database cannot be read.
    pub fn history(&self, queue: &str, period: Period) -> Result<Series, StoreError> {
        let mut series = Series::new(period, self.now);
        self.history.fill(queue, &mut series, self.storage)?;
        Ok(series)
    }

    /// Returns the queues that have had activity since approximately `since`.
    ///
    /// # Errors
    /// The database cannot be read.
    pub fn queues_since(&self, since: Timestamp) -> Result<BTreeSet<String>, StoreError> {
        self.history.queues(since, self.storage)
    }

    /// Returns the adds and the finished jobs of a BullMQ or Bull queue since the data was opened. Deliveries are not counted.
    #[must_use]
    pub fn scripted_totals(&self, local_id: &str) -> Totals {
        self.history.scripted.get(local_id).copied().unwrap_or_default()
    }

    /// Returns when the data was opened. This changes with every reset, restore or switch to another database.
    #[must_use]
    pub fn data_opened_at(&self) -> Timestamp {
        self.history.opened_at
    }

    /// Returns the causes of muted alerts, or an empty list if the database cannot be read.
    #[must_use]
    pub fn muted_alerts(&self) -> Vec<String> {
        self.storage.muted_alerts().unwrap_or_default()
    }

    /// Returns the rate of adds over the last 5s.
    #[must_use]
    pub fn adds_per_s(&self) -> f64 {
        self.add_log.per_second(self.now)
    }

    /// Returns whether the add rate or any connection's command rate will change even without new activity.
    #[must_use]
    pub fn has_moving_rate(&self) -> bool {
        self.add_log.is_rate_moving(self.now)
            || self.connections.iter().any(|info| info.commands_rate.is_moving(self.now))
    }
}
