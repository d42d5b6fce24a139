//! Lists of jobs that were delivered in the same turn and share one database row.

use crate::model::ids::Generation;
use crate::time::Timestamp;
use rustc_hash::FxHashMap;

/// The number of active jobs in each list, keyed by the list's first job.
pub(crate) type DeliveredLists = FxHashMap<Generation, usize>;

/// A list to write in the current turn.
#[derive(Debug)]
pub(crate) struct DeliveredList {
    /// When the jobs were delivered.
    pub(crate) at: Timestamp,
    /// At least `LIST_MIN` jobs.
    pub(crate) jobs: Vec<Generation>,
}

impl DeliveredList {
    /// Returns the list's identifier in the database. A job is never in two lists at once.
    pub(crate) fn first(&self) -> Generation {
        self.jobs[0]
    }
}
