//! The broker's file: the engine's rows written to SQLite and read back at start.
//!
//! It guarantees that the changes of one `commit` are in the file all together or not at all, that they survive a killed
//! process from then on, and a power cut when `durable` was requested. It guarantees that a file which is not ours, or which a
//! newer version wrote, is refused without a byte of it being changed.
//!
//! It decides nothing: no query answers a client, there is no secondary index, and uniqueness and order live in the engine.
//! Only what the engine does not hold is read back: old payloads and results, the history and the import log.

pub mod alerts;
mod backup;
mod backup_path;
mod checkpoint;
mod connect;
mod error;
mod identify;
mod import_log;
mod keyspace;
mod last_adds;
mod load;
mod lock_file;
mod memory;
mod pieces;
mod place;
mod records;
mod rescue;
mod rights;
mod schema;
mod seal;
mod set_aside;
mod space;
mod sqlite;
mod volume;
mod writer;

#[cfg(any(test, feature = "sim"))]
mod sim_store;

#[cfg(test)]
mod contract_tests;
#[cfg(test)]
mod samples;
#[cfg(test)]
mod taken_key_tests;
#[cfg(test)]
mod taken_list_tests;

pub use backup::{Draft, Reserve, back_up, exchange, is_in_use, is_same, put_back, remove};
pub use backup_path::{BackupPathError, check_backup_source, check_backup_target};
pub use connect::real_path;
pub use error::{StoreError, program};
pub use identify::{HEADER_BYTES, MAGIC, file_uri, open_alone};
pub use lock_file::beside;
pub use memory::{MEMORY_PATH, MemoryStore};
pub use records::Record;
pub use schema::NEWEST as DATA_FORMAT;
pub use sqlite::SqliteStore;
pub use volume::Access;

#[cfg(any(test, feature = "sim"))]
pub use sim_store::{CommitFailure, SimDisk, SimStore};

use onceover_engine::Engine;
use onceover_engine::model::history::Curve;
use onceover_engine::model::ids::Generation;
use onceover_engine::model::import_log::{ImportKind, ImportLogEntry};
use onceover_engine::model::job_spec::Payload;
use onceover_engine::model::rows::{Change, Snapshot};
use onceover_engine::time::Timestamp;
use onceover_keyspace::Change as KeyspaceChange;
use std::collections::BTreeSet;
use std::path::Path;
use std::time::Duration;

/// Takes one changed row.
pub type RowSink<'a> = dyn FnMut(Change<'_>) -> Result<(), StoreError> + 'a;

/// Gives all changed rows of a turn to the sink it is called with, and ends early when the sink fails.
pub type RowSource<'a> = dyn FnMut(&mut RowSink<'_>) -> Result<(), StoreError> + 'a;

/// Payloads longer than this are written in pieces of so many bytes, before the commit of the rows that have them.
pub const PIECE_BYTES: usize = 128 * 1024;

/// What became of a load in parts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Loaded {
    /// The parts were all there is.
    Whole,
    /// Rows were set aside, and others with them that were given already: it has to be read once more.
    SetAside,
}

/// What is stored of a job beside its row.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Stored {
    /// What it was added with.
    Payload,
    /// What its worker returned.
    Result,
}

/// Where the rows of an engine are kept. One owner, one thread: the core's.
pub trait Storage: Send {
    /// Everything that is stored. Payloads of live jobs are in memory, those of finished jobs and all results stay behind.
    ///
    /// A row that cannot be read is set aside in the file, with a remark.
    ///
    /// # Errors
    /// `Corrupt` when there are too many of them, and names the first.
    fn load(&mut self) -> Result<Snapshot, StoreError>;

    /// The same in parts, so that a million jobs are not in memory twice, in the order that `Restoring` needs.
    ///
    /// # Errors
    /// As `load`.
    fn load_parts(&mut self, take: &mut dyn FnMut(Snapshot)) -> Result<Loaded, StoreError> {
        take(self.load()?);
        Ok(Loaded::Whole)
    }

    /// Takes the file for writing, until the next commit or load. Whoever does so before deciding anything has nothing to take
    /// back when it cannot be had.
    ///
    /// # Errors
    /// `Busy` when another program writes to it, which is not waited for; otherwise as `commit_rows`. Nothing has happened.
    fn begin(&mut self) -> Result<(), StoreError> {
        Ok(())
    }

    /// Writes the rows that `rows` gives in one transaction, which survives a power cut when `durable`.
    ///
    /// # Errors
    /// Nothing of it is stored then, as far as the store can tell: the engine is ahead of the file and must be restored from it.
    fn commit_rows(&mut self, durable: bool, rows: &mut RowSource<'_>) -> Result<(), StoreError>;

    /// Writes what changed in `engine` since `Engine::committed` was called last; the caller calls it again after success.
    ///
    /// # Errors
    /// As `commit_rows`.
    fn commit(&mut self, engine: &Engine, durable: bool) -> Result<(), StoreError> {
        self.commit_rows(durable && engine.has_changes(), &mut |sink| engine.for_each_change(sink))
    }

    /// Writes the next piece of a payload with the next commit, so that a later one that has the payload need not. Whether all of
    /// it is written then; at once for one that has no more than [`PIECE_BYTES`]. A payload that nobody else holds any more is
    /// forgotten, and its pieces deleted.
    ///
    /// # Errors
    /// As `commit_rows`; what is staged is forgotten by the next load.
    fn stage(&mut self, payload: &Payload) -> Result<bool, StoreError>;

    /// Looks, once a second at most, whether the file still lies under its name. Every commit does the same.
    ///
    /// # Errors
    /// It does not: a commit would be refused.
    fn look(&mut self) -> Result<(), StoreError> {
        Ok(())
    }

    /// How soon `look` is to be called again because it does something in small steps.
    fn look_again_in(&self) -> Option<Duration> {
        None
    }

    /// Returns the database file, if there is one.
    fn file(&self) -> Option<&Path> {
        None
    }

    /// Writes a whole copy of what is committed to `target`, which must not exist yet. Everybody waits meanwhile; where other
    /// connections are possible, use [`back_up`].
    ///
    /// # Errors
    /// There is nothing new at `target`.
    fn back_up(&self, target: &Path) -> Result<(), StoreError> {
        Err(StoreError::from_io("write", target, std::io::Error::other("the data is not stored in a file")))
    }

    /// Writes a mark that means nothing, to see whether commits succeed again after one failed.
    ///
    /// # Errors
    /// As `commit_rows`.
    fn try_write(&mut self) -> Result<(), StoreError> {
        Ok(())
    }

    /// What happened to the file that people must know although all goes on, since this was asked last.
    fn take_remarks(&mut self) -> Vec<String> {
        Vec::new()
    }

    /// The stored payload of a job, if it has one.
    ///
    /// # Errors
    /// The file cannot be read.
    fn payload(&self, job: Generation) -> Result<Option<Payload>, StoreError>;

    /// The stored result of a job, if it has one.
    ///
    /// # Errors
    /// The file cannot be read.
    fn result(&self, job: Generation) -> Result<Option<Payload>, StoreError>;

    /// The payloads and results of several jobs, in this order, none where there is none; for less than one by one. `take` says
    /// whether to go on.
    ///
    /// # Errors
    /// The file cannot be read.
    fn read(
        &self,
        wanted: &[(Stored, Generation)],
        take: &mut dyn FnMut(Option<Payload>) -> bool,
    ) -> Result<(), StoreError> {
        for (what, job) in wanted {
            let found = match what {
                Stored::Payload => self.payload(*job),
                Stored::Result => self.result(*job),
            };
            if !take(found?) {
                break;
            }
        }
        Ok(())
    }

    /// Keeps texts for the next start, in the place of those kept before.
    ///
    /// # Errors
    /// The file cannot be written.
    fn keep_adds(&mut self, _texts: &[String]) -> Result<(), StoreError> {
        Ok(())
    }

    /// Takes out what `keep_adds` kept, in its order.
    ///
    /// # Errors
    /// The file cannot be read or written.
    fn take_adds(&mut self) -> Result<Vec<String>, StoreError> {
        Ok(Vec::new())
    }

    /// Changes what is kept beside the engine's rows, between two commits. Another program that writes is not waited for.
    ///
    /// # Errors
    /// The file cannot be written: nothing has changed.
    fn record(&mut self, _record: Record<'_>) -> Result<(), StoreError> {
        Ok(())
    }

    /// Fills a curve with what is recorded of a queue.
    ///
    /// # Errors
    /// The file cannot be read.
    fn read_history(&self, _queue: &str, _curve: &mut Curve) -> Result<(), StoreError> {
        Ok(())
    }

    /// The queues of which something is recorded at about this time.
    ///
    /// # Errors
    /// The file cannot be read.
    fn recorded_queues(&self, _from: Timestamp, _to: Timestamp) -> Result<BTreeSet<String>, StoreError> {
        Ok(BTreeSet::new())
    }

    /// The causes of alarms that nobody wants to hear of.
    ///
    /// # Errors
    /// The file cannot be read.
    fn muted_alarms(&self) -> Result<Vec<String>, StoreError> {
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

    /// Writes changes to the Redis keyspace in one transaction, between two commits of the engine.
    ///
    /// # Errors
    /// Nothing was stored. `Busy` means that another program holds the lock, which is not waited for.
    fn commit_keyspace(&mut self, _changes: &[KeyspaceChange]) -> Result<(), StoreError> {
        Err(StoreError::from_io("write to", Path::new("this storage"), std::io::ErrorKind::Unsupported.into()))
    }

    /// Bytes on disk, with what is not yet checkpointed into the main file.
    fn file_bytes(&self) -> u64;

    /// Checkpoints everything into the one main file and lets go of it. Dropping the store does the same, without a word about
    /// failures; nothing that was committed is lost either way.
    ///
    /// # Errors
    /// The file cannot be written.
    fn close(self: Box<Self>) -> Result<(), StoreError>;
}

/// For an owner that changes from one storage to another while it runs.
impl Storage for Box<dyn Storage> {
    fn load(&mut self) -> Result<Snapshot, StoreError> {
        (**self).load()
    }

    fn load_parts(&mut self, take: &mut dyn FnMut(Snapshot)) -> Result<Loaded, StoreError> {
        (**self).load_parts(take)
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

    fn look(&mut self) -> Result<(), StoreError> {
        (**self).look()
    }

    fn look_again_in(&self) -> Option<Duration> {
        (**self).look_again_in()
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

    fn take_remarks(&mut self) -> Vec<String> {
        (**self).take_remarks()
    }

    fn payload(&self, job: Generation) -> Result<Option<Payload>, StoreError> {
        (**self).payload(job)
    }

    fn result(&self, job: Generation) -> Result<Option<Payload>, StoreError> {
        (**self).result(job)
    }

    fn read(
        &self,
        wanted: &[(Stored, Generation)],
        take: &mut dyn FnMut(Option<Payload>) -> bool,
    ) -> Result<(), StoreError> {
        (**self).read(wanted, take)
    }

    fn keep_adds(&mut self, texts: &[String]) -> Result<(), StoreError> {
        (**self).keep_adds(texts)
    }

    fn take_adds(&mut self) -> Result<Vec<String>, StoreError> {
        (**self).take_adds()
    }

    fn record(&mut self, record: Record<'_>) -> Result<(), StoreError> {
        (**self).record(record)
    }

    fn read_history(&self, queue: &str, curve: &mut Curve) -> Result<(), StoreError> {
        (**self).read_history(queue, curve)
    }

    fn recorded_queues(&self, from: Timestamp, to: Timestamp) -> Result<BTreeSet<String>, StoreError> {
        (**self).recorded_queues(from, to)
    }

    fn muted_alarms(&self) -> Result<Vec<String>, StoreError> {
        (**self).muted_alarms()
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
