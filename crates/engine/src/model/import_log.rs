//! The import log: what has been imported from bunqueue. Entries outlive their jobs, so a repeated import cannot run a job
//! twice. The engine writes entries in the same commit as the imported rows, but does not keep them in memory.

use crate::time::Timestamp;
use std::sync::Arc;

/// What an entry of the import log describes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, strum::IntoStaticStr)]
#[strum(serialize_all = "lowercase")]
pub enum ImportKind {
    Job,
    Schedule,
    /// The settings of a queue and its groups.
    Settings,
    /// A queue that was imported under another name.
    Rename,
}

impl ImportKind {
    /// Returns the name that is stored in the database.
    #[must_use]
    pub fn as_str(self) -> &'static str {
        self.into()
    }
}

/// One row of the import log.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct ImportLogEntry {
    pub kind: ImportKind,
    /// The job ID, schedule name or queue name in bunqueue.
    pub name: Arc<str>,
    /// For a job or schedule, its queue in bunqueue. For settings and renames, the queue's name here.
    pub queue: Arc<str>,
    /// A job's `timestamp`, which tells apart jobs that used the same custom ID. For a rename, the time of the import.
    pub created_at: Timestamp,
    /// When bunqueue received a job. A job that was moved to bunqueue keeps its ID and `timestamp`, but is received again.
    pub received_at: Option<Timestamp>,
}

impl ImportLogEntry {
    /// Creates an entry without timestamps.
    #[must_use]
    pub fn new(kind: ImportKind, name: &str, queue: &str) -> ImportLogEntry {
        ImportLogEntry { kind, name: name.into(), queue: queue.into(), created_at: Timestamp(0), received_at: None }
    }

    /// Returns whether both entries describe the same thing. An unknown `received_at` matches any.
    #[must_use]
    pub fn matches(&self, other: &ImportLogEntry) -> bool {
        (self.kind, &self.name, &self.queue, self.created_at)
            == (other.kind, &other.name, &other.queue, other.created_at)
            && self.received_at.zip(other.received_at).is_none_or(|(one, other)| one == other)
    }
}

/// A change to the import log.
#[derive(Clone, Debug, PartialEq)]
pub enum ImportLogChange {
    Add(ImportLogEntry),
    /// Removes the entries for the schedule with this name.
    RemoveSchedule(Arc<str>),
}
