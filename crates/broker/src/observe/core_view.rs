//! What a question of the app may read, between two turns. Read-only, so that asking changes nothing.

use crate::observe::add_log::Activity;
use crate::observe::connections::ConnTable;
use crate::observe::health::HealthNotices;
use crate::observe::history::History;
use crate::observe::last_minute::LastMinute;
use crate::observe::metrics::Metrics;
use onceover_engine::Engine;
use onceover_engine::model::history::{Curve, Period};
use onceover_engine::model::ids::Generation;
use onceover_engine::model::job::{Blob, Job};
use onceover_engine::model::job_spec::Payload;
use onceover_engine::time::Timestamp;
use onceover_store::{Storage, StoreError};
use std::collections::BTreeSet;

/// The core at rest.
pub struct CoreView<'a> {
    /// The time of the last turn.
    pub now: Timestamp,
    /// Grows with every turn that changed something.
    pub revision: u64,
    /// The queues.
    pub engine: &'a Engine,
    /// The log of adds.
    pub activity: &'a Activity,
    /// Why the file could not be written the last time; none when it could.
    pub trouble: Option<&'a str>,
    /// The last minute of each queue.
    pub last_minute: &'a LastMinute,
    /// What people must know about the file and the clock.
    pub notices: &'a HealthNotices,
    /// Who is connected.
    pub connections: &'a ConnTable,
    /// Totals, rates and durations since the start.
    pub figures: &'a Metrics,
    /// Event streams of the HTTP interface that are open.
    pub streams: usize,
    /// Size of the data file, in bytes.
    pub store_bytes: u64,
    pub(crate) history: &'a History,
    /// Read access to the database.
    pub storage: &'a dyn Storage,
}

impl CoreView<'_> {
    /// A payload that is not in memory.
    ///
    /// # Errors
    /// The file cannot be read.
    pub fn payload(&self, job: Generation) -> Result<Option<Payload>, StoreError> {
        self.storage.payload(job)
    }

    /// A job's payload, wherever it is.
    ///
    /// # Errors
    /// The file cannot be read.
    pub fn payload_of(&self, job: &Job) -> Result<Option<Payload>, StoreError> {
        match &job.data {
            Blob::InMemory(bytes) => Ok(Some(bytes.clone())),
            Blob::Absent => Ok(None),
            Blob::OnDisk => self.payload(job.key),
        }
    }

    /// A result that is not in memory.
    ///
    /// # Errors
    /// The file cannot be read.
    pub fn result(&self, job: Generation) -> Result<Option<Payload>, StoreError> {
        self.storage.result(job)
    }

    /// What happened in a queue during a period and the one before it.
    ///
    /// # Errors
    /// The file cannot be read.
    pub fn history(&self, queue: &str, period: Period) -> Result<Curve, StoreError> {
        let mut curve = Curve::new(period, self.now);
        self.history.fill(queue, &mut curve, self.storage)?;
        Ok(curve)
    }

    /// The queues in which something has happened since about then.
    ///
    /// # Errors
    /// The file cannot be read.
    pub fn queues_since(&self, since: Timestamp) -> Result<BTreeSet<String>, StoreError> {
        self.history.queues(since, self.storage)
    }

    /// Returns when the data was opened. This changes with every reset, restore or switch to another database.
    #[must_use]
    pub fn data_opened_at(&self) -> Timestamp {
        self.history.opened_at
    }

    /// The causes of alarms that nobody wants to hear of. None while the file cannot be read.
    #[must_use]
    pub fn muted_alarms(&self) -> Vec<String> {
        self.storage.muted_alarms().unwrap_or_default()
    }

    /// Adds per second, over the last five seconds.
    #[must_use]
    pub fn adds_per_s(&self) -> f64 {
        self.activity.per_second(self.now)
    }

    /// Whether a rate, of adds or of a connection's commands, will be another one though nothing happens.
    #[must_use]
    pub fn has_moving_rate(&self) -> bool {
        self.activity.is_rate_moving(self.now)
            || self.connections.iter().any(|info| info.commands_rate.is_moving(self.now))
    }
}
