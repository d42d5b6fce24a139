//! Stores the engine's rows in SQLite and loads them at startup.
//!
//! Each `commit` is atomic and survives a killed process. A `durable` commit also survives a power failure. A file that another program or
//! a newer version wrote is rejected without being modified.
//!
//! The store makes no decisions: no query serves a client directly, there are no secondary indexes, and the engine enforces uniqueness and
//! order. After startup, only data that the engine does not keep in memory is read: old payloads and results, the history and the import
//! log.

pub mod alerts;
mod backup;
mod backup_path;
mod checkpoint;
mod chunks;
mod connect;
mod error;
mod file_watch;
mod identify;
mod import_log;
mod journal;
mod keyspace;
mod last_adds;
mod load;
mod lock_file;
mod memory;
mod permissions;
mod records;
mod recovery;
mod schema;
mod set_aside;
mod space;
mod sqlite;
mod volume;
mod wal_check;
mod writer;

#[cfg(any(test, feature = "sim"))]
mod sim_store;

#[cfg(test)]
mod contract_tests;
#[cfg(test)]
mod delivered_list_tests;
#[cfg(test)]
mod fixtures;
#[cfg(test)]
mod inline_key_tests;

pub use backup::{
    SpaceReservation, TempDatabase, back_up, is_in_use, is_same_file, remove, replace_database, undo_replace,
};
pub use backup_path::{BackupPathError, check_backup_source, check_backup_target};
pub use connect::real_path;
pub use error::{StoreError, program};
pub use identify::{HEADER_BYTES, MAGIC, file_uri, open_immutable};
pub use last_adds::{AddLogChange, StoredAdd};
pub use lock_file::{owner_only_options, with_suffix};
pub use memory::{MEMORY_PATH, MemoryStore};
pub use records::HistoryChange;
pub use schema::NEWEST as DATA_FORMAT;
pub use sqlite::SqliteStore;
pub use volume::Access;

#[cfg(any(test, feature = "sim"))]
pub use sim_store::{CommitFailure, SimDisk, SimStore};

use onceover_engine::Engine;
use onceover_engine::model::history::Series;
use onceover_engine::model::ids::Generation;
use onceover_engine::model::import_log::{ImportKind, ImportLogEntry};
use onceover_engine::model::job_spec::Payload;
use onceover_engine::model::rows::{Change, Snapshot};
use onceover_engine::time::Timestamp;
use onceover_keyspace::Change as KeyspaceChange;
use std::collections::BTreeSet;
use std::path::Path;
use std::time::Duration;

/// Receives one changed row.
pub type RowSink<'a> = dyn FnMut(Change<'_>) -> Result<(), StoreError> + 'a;

/// Passes all changed rows of a turn to a sink, and stops at the sink's first error.
pub type RowSource<'a> = dyn FnMut(&mut RowSink<'_>) -> Result<(), StoreError> + 'a;

/// Longer payloads are written in chunks of this size, before the commit of the rows that refer to them.
pub const CHUNK_BYTES: usize = 128 * 1024;

/// The outcome of an incremental load.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LoadOutcome {
    /// All rows were loaded.
    Complete,
    /// Unreadable rows were set aside, with related rows that may already have been returned. The caller must load again.
    SetAside,
}

/// A kind of blob that is stored for a job.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BlobKind {
    Payload,
    Result,
}

/// Stores an engine's rows. Only the core's thread uses it.
pub trait Storage: Send {
    /// Loads all rows. Payloads of unfinished jobs are read into memory. Payloads of finished jobs and all results stay on disk.
    ///
    /// An unreadable row is moved to the `set_aside` table and reported in a remark.
    ///
    /// # Errors
    /// `Corrupt` if too many rows are unreadable. The error names the first one.
    fn load(&mut self) -> Result<Snapshot, StoreError>;

    /// Loads the rows in batches, in the order that `EngineLoader` needs, so that a million jobs are not in memory twice.
    ///
    /// # Errors
    /// Same as `load`.
    fn load_batches(&mut self, take: &mut dyn FnMut(Snapshot)) -> Result<LoadOutcome, StoreError> {
        take(self.load()?);
        Ok(LoadOutcome::Complete)
    }

    /// Acquires the write lock until the next commit or load. Call this before changing the engine, so that there is nothing to undo if the
    /// lock is unavailable.
    ///
    /// # Errors
    /// `Busy`, without waiting, if another program is writing. Otherwise the same as `commit_rows`. Nothing has changed.
    fn begin(&mut self) -> Result<(), StoreError> {
        Ok(())
    }

    /// Writes `rows` in one transaction, which survives a power failure if `durable` is set.
    ///
    /// # Errors
    /// As far as the store can tell, nothing was stored. The engine is ahead of the file and must be restored from it.
    fn commit_rows(&mut self, durable: bool, rows: &mut RowSource<'_>) -> Result<(), StoreError>;

    /// Writes the changes since the last call of `Engine::committed`. The caller must call that again on success.
    ///
    /// # Errors
    /// Same as `commit_rows`.
    fn commit(&mut self, engine: &Engine, durable: bool) -> Result<(), StoreError> {
        self.commit_rows(durable && engine.has_changes(), &mut |sink| engine.for_each_change(sink))
    }

    /// Adds the next chunk of a payload to the next commit, so that the job's own commit does not have to write it. Returns whether the
    /// whole payload is staged, which is immediately true up to [`CHUNK_BYTES`]. Once the last reference to a staged payload is dropped,
    /// its chunks are deleted.
    ///
    /// # Errors
    /// Same as `commit_rows`. The next load discards staged chunks.
    fn stage(&mut self, payload: &Payload) -> Result<bool, StoreError>;

    /// Checks, at most once a second, that the file is still at its path. Every commit makes the same check.
    ///
    /// # Errors
    /// The file is no longer at its path, so a commit would fail.
    fn maintain(&mut self) -> Result<(), StoreError> {
        Ok(())
    }

    /// Returns how soon to call `maintain` again, if it has incremental work in progress.
    fn next_maintenance_in(&self) -> Option<Duration> {
        None
    }

    /// Returns the database file, if there is one.
    fn file(&self) -> Option<&Path> {
        None
    }

    /// Copies the committed data to `target`, which must not exist. This blocks all requests, so use [`back_up`] if a second connection is
    /// possible.
    ///
    /// # Errors
    /// No file was created at `target`.
    fn back_up(&self, target: &Path) -> Result<(), StoreError> {
        Err(StoreError::from_io("write", target, std::io::Error::other("the data is not stored in a file")))
    }

    /// Writes a dummy row to test whether commits succeed again after a failure.
    ///
    /// # Errors
    /// Same as `commit_rows`.
    fn try_write(&mut self) -> Result<(), StoreError> {
        Ok(())
    }

    /// Returns the warnings for the user about nonfatal file problems since the last call.
    fn take_warnings(&mut self) -> Vec<String> {
        Vec::new()
    }

    /// Reads a job's payload, if it has one.
    ///
    /// # Errors
    /// The file cannot be read.
    fn payload(&self, job: Generation) -> Result<Option<Payload>, StoreError>;

    /// Reads a job's result, if it has one.
    ///
    /// # Errors
    /// The file cannot be read.
    fn result(&self, job: Generation) -> Result<Option<Payload>, StoreError>;

    /// Passes the requested payloads and results to `take` in order, with `None` for a missing one, until `take` returns false. This is
    /// faster than reading them one by one.
    ///
    /// # Errors
    /// The file cannot be read.
    fn read(
        &self,
        blobs: &[(BlobKind, Generation)],
        take: &mut dyn FnMut(Option<Payload>) -> bool,
    ) -> Result<(), StoreError> {
        for (what, job) in blobs {
            let found = match what {
                BlobKind::Payload => self.payload(*job),
                BlobKind::Result => self.result(*job),
            };
            if !take(found?) {
                break;
            }
        }
        Ok(())
    }

    /// Changes the stored add log between two commits. Does not wait for another program's lock.
    ///
    /// # Errors
    /// The file cannot be written. Nothing has changed.
    fn save_add_log(&mut self, _change: &AddLogChange<'_>) -> Result<(), StoreError> {
        Ok(())
    }

    /// Rewrites the file between two commits, so that neither it nor its WAL has any bytes of deleted rows.
    ///
    /// # Errors
    /// The file cannot be written, or another program is using it. Deleted rows may still be readable.
    fn erase_deleted(&mut self) -> Result<(), StoreError> {
        Ok(())
    }

    /// Adds the state of the add log to the next commit, whether that is the engine's or the keyspace's.
    fn stage_add_log_state(&mut self, _state: String) {}

    /// Returns `None` if no broker has saved an add log since the file got format 20.
    ///
    /// # Errors
    /// The file cannot be read.
    fn load_add_log_state(&self) -> Result<Option<String>, StoreError> {
        Ok(None)
    }

    /// Reads the add log's rows with a greater number than `after`, in order, until they have at least `bytes_max` bytes.
    ///
    /// # Errors
    /// The file cannot be read.
    fn load_adds(&self, _after: u64, _bytes_max: usize) -> Result<Vec<StoredAdd>, StoreError> {
        Ok(Vec::new())
    }

    /// Updates the history or the muted alerts between two commits. Does not wait for another program's lock.
    ///
    /// # Errors
    /// The file cannot be written. Nothing has changed.
    fn record(&mut self, _record: HistoryChange<'_>) -> Result<(), StoreError> {
        Ok(())
    }

    /// Fills a chart with a queue's history.
    ///
    /// # Errors
    /// The file cannot be read.
    fn read_history(&self, _queue: &str, _series: &mut Series) -> Result<(), StoreError> {
        Ok(())
    }

    /// Returns the queues that have history in approximately this time range.
    ///
    /// # Errors
    /// The file cannot be read.
    fn recorded_queues(&self, _from: Timestamp, _to: Timestamp) -> Result<BTreeSet<String>, StoreError> {
        Ok(BTreeSet::new())
    }

    /// Returns the muted alert causes.
    ///
    /// # Errors
    /// The file cannot be read.
    fn muted_alerts(&self) -> Result<Vec<String>, StoreError> {
        Ok(Vec::new())
    }

    /// Returns the entries of one kind in the import log: all of them, or those with this name.
    ///
    /// # Errors
    /// The file cannot be read.
    fn import_log(&self, _kind: ImportKind, _name: Option<&str>) -> Result<Vec<ImportLogEntry>, StoreError> {
        Ok(Vec::new())
    }

    /// Returns the first generation that the import log covers. Older jobs were added before the file had that log.
    ///
    /// # Errors
    /// The file cannot be read.
    fn import_log_start(&self) -> Result<Generation, StoreError> {
        Ok(Generation(0))
    }

    /// Returns the rows of the Redis keyspace, each key followed by its elements.
    ///
    /// # Errors
    /// The file cannot be read.
    fn load_keyspace(&self) -> Result<Vec<KeyspaceChange>, StoreError> {
        Ok(Vec::new())
    }

    /// Works like `load_keyspace`, but may leave out the keys whose database and name are not wanted.
    ///
    /// # Errors
    /// The file cannot be read.
    fn load_keys(&self, _is_wanted: &dyn Fn(u8, &[u8]) -> bool) -> Result<Vec<KeyspaceChange>, StoreError> {
        self.load_keyspace()
    }

    /// Returns at least the Redis keys that can mark a BullMQ or Bull queue, with the start of their values. Scans all keys.
    ///
    /// # Errors
    /// The file cannot be read.
    fn queue_markers(&self) -> Result<Vec<KeyspaceChange>, StoreError> {
        Ok(Vec::new())
    }

    /// Returns whether any Redis key is stored.
    ///
    /// # Errors
    /// The database cannot be read.
    fn has_keyspace(&self) -> Result<bool, StoreError> {
        Ok(false)
    }

    /// Writes changes to the Redis keyspace in one transaction, between two commits of the engine. No row may change twice.
    ///
    /// # Errors
    /// Nothing was stored. `Busy` is returned without waiting if another program holds the lock.
    fn commit_keyspace(&mut self, _changes: &[KeyspaceChange]) -> Result<(), StoreError> {
        Err(StoreError::from_io("write to", Path::new("this storage"), std::io::ErrorKind::Unsupported.into()))
    }

    /// Returns the size on disk, including the WAL.
    fn file_bytes(&self) -> u64;

    /// Folds the journal, checkpoints the WAL and closes the file. Committed data is also safe if the store is only dropped.
    ///
    /// # Errors
    /// The file cannot be written.
    fn close(self: Box<Self>) -> Result<(), StoreError>;
}

/// Lets the owner switch to another storage at run time.
impl Storage for Box<dyn Storage> {
    fn load(&mut self) -> Result<Snapshot, StoreError> {
        (**self).load()
    }

    fn load_batches(&mut self, take: &mut dyn FnMut(Snapshot)) -> Result<LoadOutcome, StoreError> {
        (**self).load_batches(take)
    }

    fn begin(&mut self) -> Result<(), StoreError> {
        (**self).begin()
    }

    fn commit_rows(&mut self, durable: bool, rows: &mut RowSource<'_>) -> Result<(), StoreError> {
        (**self).commit_rows(durable, rows)
    }

    fn commit(&mut self, engine: &Engine, durable: bool) -> Result<(), StoreError> {
        (**self).commit(engine, durable)
    }

    fn stage(&mut self, payload: &Payload) -> Result<bool, StoreError> {
        (**self).stage(payload)
    }

    fn maintain(&mut self) -> Result<(), StoreError> {
        (**self).maintain()
    }

    fn next_maintenance_in(&self) -> Option<Duration> {
        (**self).next_maintenance_in()
    }

    fn file(&self) -> Option<&Path> {
        (**self).file()
    }

    fn back_up(&self, target: &Path) -> Result<(), StoreError> {
        (**self).back_up(target)
    }

    fn try_write(&mut self) -> Result<(), StoreError> {
        (**self).try_write()
    }

    fn take_warnings(&mut self) -> Vec<String> {
        (**self).take_warnings()
    }

    fn payload(&self, job: Generation) -> Result<Option<Payload>, StoreError> {
        (**self).payload(job)
    }

    fn result(&self, job: Generation) -> Result<Option<Payload>, StoreError> {
        (**self).result(job)
    }

    fn read(
        &self,
        blobs: &[(BlobKind, Generation)],
        take: &mut dyn FnMut(Option<Payload>) -> bool,
    ) -> Result<(), StoreError> {
        (**self).read(blobs, take)
    }

    fn save_add_log(&mut self, change: &AddLogChange<'_>) -> Result<(), StoreError> {
        (**self).save_add_log(change)
    }

    fn stage_add_log_state(&mut self, state: String) {
        (**self).stage_add_log_state(state);
    }

    fn load_add_log_state(&self) -> Result<Option<String>, StoreError> {
        (**self).load_add_log_state()
    }

    fn load_adds(&self, after: u64, bytes_max: usize) -> Result<Vec<StoredAdd>, StoreError> {
        (**self).load_adds(after, bytes_max)
    }

    fn record(&mut self, record: HistoryChange<'_>) -> Result<(), StoreError> {
        (**self).record(record)
    }

    fn read_history(&self, queue: &str, series: &mut Series) -> Result<(), StoreError> {
        (**self).read_history(queue, series)
    }

    fn recorded_queues(&self, from: Timestamp, to: Timestamp) -> Result<BTreeSet<String>, StoreError> {
        (**self).recorded_queues(from, to)
    }

    fn muted_alerts(&self) -> Result<Vec<String>, StoreError> {
        (**self).muted_alerts()
    }

    fn import_log(&self, kind: ImportKind, name: Option<&str>) -> Result<Vec<ImportLogEntry>, StoreError> {
        (**self).import_log(kind, name)
    }

    fn import_log_start(&self) -> Result<Generation, StoreError> {
        (**self).import_log_start()
    }

    fn load_keyspace(&self) -> Result<Vec<KeyspaceChange>, StoreError> {
        (**self).load_keyspace()
    }

    fn has_keyspace(&self) -> Result<bool, StoreError> {
        (**self).has_keyspace()
    }

    fn queue_markers(&self) -> Result<Vec<KeyspaceChange>, StoreError> {
        (**self).queue_markers()
    }

    fn load_keys(&self, is_wanted: &dyn Fn(u8, &[u8]) -> bool) -> Result<Vec<KeyspaceChange>, StoreError> {
        (**self).load_keys(is_wanted)
    }

    fn erase_deleted(&mut self) -> Result<(), StoreError> {
        (**self).erase_deleted()
    }

    fn commit_keyspace(&mut self, changes: &[KeyspaceChange]) -> Result<(), StoreError> {
        (**self).commit_keyspace(changes)
    }

    fn file_bytes(&self) -> u64 {
        (**self).file_bytes()
    }

    fn close(self: Box<Self>) -> Result<(), StoreError> {
        (*self).close()
    }
}
