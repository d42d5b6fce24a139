//! The SQLite store, which runs each commit as one transaction on one connection.
//!
//! The file is in WAL mode, so any SQLite tool can read it while the broker runs. A commit reaches the operating system before the response
//! is sent, so it survives a killed process. A `durable` commit is also synced to disk.

use crate::checkpoint::{Checkpoints, log_error};
use crate::chunks::{ChunkStore, blob_of};
use crate::connect::{connect_and_watch, create_folder, prepare, real_path};
use crate::error::StoreError;
use crate::file_watch::FileWatch;
use crate::identify::identify;
use crate::journal::Journal;
use crate::lock_file::{FileLock, with_suffix};
use crate::records::{self, HistoryChange};
use crate::set_aside::set_aside;
use crate::space::{self, STEP_INTERVAL, VacuumStep};
use crate::volume::{self, Access};
use crate::wal_check::without_waiting;
use crate::writer::{Scratch, Writer, row_id};
use crate::{
    AddLogChange, BlobKind, CHUNK_BYTES, LoadOutcome, RowSource, Storage, StoredAdd, backup, import_log, keyspace,
    last_adds, load,
};
use onceover_engine::model::history::Series;
use onceover_engine::model::ids::Generation;
use onceover_engine::model::import_log::{ImportKind, ImportLogEntry};
use onceover_engine::model::job_spec::Payload;
use onceover_engine::model::rows::Snapshot;
use onceover_engine::time::Timestamp;
use onceover_keyspace::Change;
use rusqlite::Connection;
use std::cell::Cell;
use std::collections::BTreeSet;
use std::fs::File;
use std::path::{Path, PathBuf};
use std::sync::mpsc;
use std::thread;
use std::time::{Duration, Instant};

/// The most batches that the reader thread can queue during a load.
const QUEUED_BATCHES_MAX: usize = 4;

const BEGIN: &str = "BEGIN IMMEDIATE";
pub(crate) const PAYLOAD: &str = "SELECT payload FROM jobs WHERE generation = ?1 AND payload IS NOT NULL";
pub(crate) const RESULT: &str = "SELECT result FROM results WHERE generation = ?1";

/// The row is never read. `REPLACE` forces SQLite to write a page.
const WRITE_PROBE: &str = "REPLACE INTO meta (name, value) VALUES ('last_try', unixepoch())";

/// A database file, open and locked against other brokers.
#[derive(Debug)]
pub struct SqliteStore {
    /// Field order matters: connections must be dropped before the file handle and the lock.
    pub(crate) checkpoints: Checkpoints,
    pub(crate) conn: Connection,
    pub(crate) watch: FileWatch,
    pub(crate) file: PathBuf,
    access: Access,
    /// Whether a failed read has rolled back the open transaction, and with it any staged chunks.
    is_transaction_lost: Cell<bool>,
    /// The time of the last vacuum step, if there is more space to reclaim.
    last_vacuum_at: Option<Instant>,
    /// The WAL, for syncing durable commits. SQLite takes no locks on this file, so a second handle is safe.
    wal: File,
    scratch: Scratch,
    chunks: ChunkStore,
    journal: Journal,
    /// Replaces the clock of the journal in a simulation.
    simulated_time: Option<Instant>,
    /// The state of the add log that the next commit includes.
    add_log_state: Option<String>,
    pub(crate) warnings: Vec<String>,
    pub(crate) lock: FileLock,
}

impl SqliteStore {
    /// Opens `file`. If it is missing, creates it and its folder, readable only by the current user.
    ///
    /// # Errors
    /// `InUse`, `ForeignFile`, `ForeignBunqueue`, `NewerSchema` and `ReadOnly` leave the file unchanged.
    pub fn open(file: &Path) -> Result<SqliteStore, StoreError> {
        SqliteStore::open_as(file, volume::access)
    }

    /// Works like [`SqliteStore::open`], but calls `access` to choose the access mode.
    ///
    /// # Errors
    /// Same as [`SqliteStore::open`].
    pub fn open_as(file: &Path, access: impl FnOnce(&Path) -> Access) -> Result<SqliteStore, StoreError> {
        let file = real_path(file).map_err(|cause| StoreError::from_io("open", file, cause))?;
        // Reject an unusable file before creating anything next to it, even a lock file.
        identify(&file)?;
        create_folder(&file).map_err(|cause| StoreError::from_io("create the folder for", &file, cause))?;
        let (access, lock) = (access(&file), FileLock::take(&file)?);
        let warnings = prepare(&file)?;
        let (conn, checkpoints, watch) = connect_and_watch(&file, access)?;
        let journal = Journal::read(&conn).map_err(|cause| StoreError::from_sqlite("open", &file, cause))?;
        let (wal, scratch, chunks) = (open_wal(&file)?, Scratch::default(), ChunkStore::default());
        let (warnings_before, last_vacuum_at) = (Vec::new(), None);
        let mut store = SqliteStore {
            checkpoints,
            conn,
            watch,
            file,
            access,
            last_vacuum_at,
            wal,
            scratch,
            chunks,
            journal,
            is_transaction_lost: Cell::new(false),
            simulated_time: None,
            add_log_state: None,
            warnings: warnings_before,
            lock,
        };
        warnings.iter().for_each(|warning| store.warn(warning));
        store.maintain_journal();
        Ok(store)
    }

    /// Returns the absolute path of the database.
    pub fn file(&self) -> &Path {
        &self.file
    }

    /// Connects to the file that is now at the database's path.
    pub(crate) fn reconnect(&mut self) -> Result<(), StoreError> {
        let (conn, checkpoints, watch) = connect_and_watch(&self.file, self.access)?;
        (self.checkpoints, self.conn, self.watch, self.wal) = (checkpoints, conn, watch, open_wal(&self.file)?);
        Ok(())
    }

    /// Stops the journal's clock at this time.
    #[cfg(any(test, feature = "sim"))]
    pub fn set_time(&mut self, now: Instant) {
        self.simulated_time = Some(now);
    }

    fn now(&self) -> Instant {
        self.simulated_time.unwrap_or_else(Instant::now)
    }

    /// Folds the journal if that is due. If the file is not writable, the next commit reports it.
    pub(crate) fn maintain_journal(&mut self) {
        let Some(fold_at) = self.journal.fold_at else { return };
        let now = self.now();
        if fold_at <= now
            && let Err(error) = without_waiting(&self.conn, || self.journal.maintain(&self.conn, now))
        {
            tracing::debug!(%error, "cannot fold the journal into the tables");
        }
    }

    /// Runs a vacuum step if one is due. Checks for free space once a second.
    pub(crate) fn reclaim_space(&mut self) {
        let is_due = self.last_vacuum_at.is_some_and(|at| at.elapsed() >= STEP_INTERVAL);
        if !is_due && !self.watch.was_refreshed() {
            return;
        }
        self.last_vacuum_at = None;
        match without_waiting(&self.conn, || space::vacuum_step(&self.conn)) {
            Ok(VacuumStep::Idle) => {}
            Ok(VacuumStep::InProgress) => self.last_vacuum_at = Some(Instant::now()),
            Ok(VacuumStep::Done) => self.checkpoints.request(),
            // If the file is not writable, the next commit reports it.
            Err(error) => tracing::debug!(%error, "cannot reclaim free space in the database"),
        }
    }

    /// Begins the transaction for the next commit, unless one is open.
    fn begin_write(&mut self, begin: impl FnOnce(&Connection) -> rusqlite::Result<()>) -> Result<(), StoreError> {
        if !self.conn.is_autocommit() {
            return Ok(());
        }
        self.ensure_file()?;
        begin(&self.conn).map_err(|cause| StoreError::from_sqlite("write to", &self.file, cause))
    }

    /// Rolls back the open transaction, if any.
    fn rollback(&self) -> Result<(), StoreError> {
        // SQLite rolls back automatically after some errors.
        if !self.conn.is_autocommit() {
            run(&self.conn, "ROLLBACK").map_err(self.read_error())?;
        }
        Ok(())
    }

    fn blob(&self, query: &str, job: Generation) -> Result<Option<Payload>, StoreError> {
        self.run_read(|| blob_of(&self.conn, &mut self.conn.prepare_cached(query)?, row_id(job.0)))
    }

    /// Runs a read, which may be part of a turn's transaction.
    fn run_read<T>(&self, read: impl FnOnce() -> rusqlite::Result<T>) -> Result<T, StoreError> {
        let had_transaction = !self.conn.is_autocommit();
        let result = read();
        if had_transaction && self.conn.is_autocommit() {
            self.is_transaction_lost.set(true);
        }
        result.map_err(self.read_error())
    }

    fn read_error(&self) -> impl Fn(rusqlite::Error) -> StoreError {
        |cause| StoreError::from_sqlite("read from", &self.file, cause)
    }
}

impl Storage for SqliteStore {
    fn load(&mut self) -> Result<Snapshot, StoreError> {
        let mut all = Snapshot::default();
        if self.load_batches(&mut |batch| all.append(batch))? == LoadOutcome::SetAside {
            all = Snapshot::default();
            self.load_batches(&mut |batch| all.append(batch))?;
        }
        Ok(all)
    }

    /// Reads and decodes rows on a separate thread while `take` processes earlier batches.
    fn load_batches(&mut self, take: &mut dyn FnMut(Snapshot)) -> Result<LoadOutcome, StoreError> {
        self.rollback()?;
        self.is_transaction_lost.set(false);
        let SqliteStore { conn, file, chunks, .. } = self;
        let faults = thread::scope(|scope| {
            let (batches, read) = mpsc::sync_channel(QUEUED_BATCHES_MAX);
            // A send fails only if the receiving thread is unwinding.
            let reader = scope.spawn(move || load::load(conn, file, chunks, &mut |batch| drop(batches.send(batch))));
            read.into_iter().for_each(take);
            reader.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic))
        })?;
        if faults.is_empty() {
            return Ok(LoadOutcome::Complete);
        }
        let warning = set_aside(&mut self.conn, &self.file, &faults)?;
        self.warnings.push(warning);
        Ok(LoadOutcome::SetAside)
    }

    fn begin(&mut self) -> Result<(), StoreError> {
        self.begin_write(|conn| without_waiting(conn, || run(conn, BEGIN)))
    }

    fn commit_rows(&mut self, durable: bool, rows: &mut RowSource<'_>) -> Result<(), StoreError> {
        if self.is_transaction_lost.take() {
            let cause = std::io::Error::other("a failed read has rolled back the transaction");
            return Err(StoreError::from_io("write to", &self.file, cause));
        }
        self.begin_write(|conn| run(conn, BEGIN))?;
        let SqliteStore { conn, checkpoints, file, wal, scratch, chunks, add_log_state, .. } = self;
        let failed = |cause| StoreError::from_sqlite("write to", file, cause);
        let mut write = || {
            let mut writer = Writer::new(conn, file, scratch, chunks);
            rows(&mut |change| writer.write(&change))?;
            drop(writer);
            chunks.sweep(conn).and_then(|()| commit(conn, add_log_state)).map_err(failed)?;
            // Equivalent to `PRAGMA synchronous=FULL`. That must be set before the transaction begins, but whether the commit is durable is
            // known only now.
            if durable { wal.sync_data().map_err(|cause| StoreError::from_io("write to", file, cause)) } else { Ok(()) }
        };
        match write() {
            Ok(()) => checkpoints.poll(conn),
            Err(error) => {
                self.rollback()?;
                return Err(error);
            }
        }
        Ok(())
    }

    fn stage(&mut self, payload: &Payload) -> Result<bool, StoreError> {
        if payload.len() <= CHUNK_BYTES {
            return Ok(true);
        }
        self.begin_write(|conn| run(conn, BEGIN))?;
        let staged = self.chunks.stage(&self.conn, payload);
        staged.map_err(|cause| StoreError::from_sqlite("write to", &self.file, cause))
    }

    fn maintain(&mut self) -> Result<(), StoreError> {
        self.ensure_file()?;
        self.checkpoints.poll(&self.conn);
        Ok(())
    }

    fn next_maintenance_in(&self) -> Option<Duration> {
        if self.last_vacuum_at.is_some() {
            return Some(STEP_INTERVAL);
        }
        // A fold stays overdue while the file is not at its path.
        self.journal.fold_at.map(|at| (at - self.now()).max(STEP_INTERVAL))
    }

    fn file(&self) -> Option<&Path> {
        Some(&self.file)
    }

    fn back_up(&self, target: &Path) -> Result<(), StoreError> {
        backup::back_up_connection(&self.conn, &self.file, target)
    }

    fn try_write(&mut self) -> Result<(), StoreError> {
        self.ensure_file()?;
        let written = self.conn.execute(WRITE_PROBE, []);
        written.map(drop).map_err(|cause| StoreError::from_sqlite("write to", &self.file, cause))
    }

    fn take_warnings(&mut self) -> Vec<String> {
        std::mem::take(&mut self.warnings)
    }

    fn payload(&self, job: Generation) -> Result<Option<Payload>, StoreError> {
        self.blob(PAYLOAD, job)
    }

    fn result(&self, job: Generation) -> Result<Option<Payload>, StoreError> {
        self.blob(RESULT, job)
    }

    /// Uses one transaction, because beginning and ending one costs as much as finding a row.
    fn read(
        &self,
        blobs: &[(BlobKind, Generation)],
        take: &mut dyn FnMut(Option<Payload>) -> bool,
    ) -> Result<(), StoreError> {
        self.run_read(|| {
            let reading = if self.conn.is_autocommit() { Some(self.conn.unchecked_transaction()?) } else { None };
            let (mut payload, mut result) = (self.conn.prepare_cached(PAYLOAD)?, self.conn.prepare_cached(RESULT)?);
            for (what, job) in blobs {
                let statement = match what {
                    BlobKind::Payload => &mut payload,
                    BlobKind::Result => &mut result,
                };
                if !take(blob_of(&self.conn, statement, row_id(job.0))?) {
                    break;
                }
            }
            reading.map_or(Ok(()), rusqlite::Transaction::commit)
        })
    }

    fn save_add_log(&mut self, change: &AddLogChange<'_>) -> Result<(), StoreError> {
        self.ensure_file()?;
        let written = without_waiting(&self.conn, || last_adds::write(&self.conn, change));
        written.map_err(|cause| StoreError::from_sqlite("write to", &self.file, cause))?;
        self.add_log_state = None;
        if change.deletes_all {
            log_error(self.checkpoints.erase_wal(&self.conn));
        }
        self.checkpoints.poll(&self.conn);
        Ok(())
    }

    fn erase_deleted(&mut self) -> Result<(), StoreError> {
        self.ensure_file()?;
        let SqliteStore { conn, checkpoints, chunks, journal, file, .. } = self;
        let failed = |cause| StoreError::from_sqlite("rewrite", file, cause);
        let rewritten = without_waiting(conn, || {
            journal.clear(conn)?;
            chunks.sweep_all(conn)?;
            space::rewrite(conn)
        });
        // This also frees the disk space that a failed rewrite has taken.
        let is_erased = checkpoints.erase_wal(conn);
        if rewritten.and(is_erased).map_err(failed)? {
            return Ok(());
        }
        Err(StoreError::from_io("rewrite", file, std::io::Error::other("a backup or another program is reading it")))
    }

    fn stage_add_log_state(&mut self, state: String) {
        self.add_log_state = Some(state);
    }

    fn load_add_log_state(&self) -> Result<Option<String>, StoreError> {
        last_adds::read_state(&self.conn).map_err(self.read_error())
    }

    fn load_adds(&self, after: u64, bytes_max: usize) -> Result<Vec<StoredAdd>, StoreError> {
        last_adds::read_after(&self.conn, after, bytes_max).map_err(self.read_error())
    }

    fn record(&mut self, record: HistoryChange<'_>) -> Result<(), StoreError> {
        self.ensure_file()?;
        let written = without_waiting(&self.conn, || records::write(&self.conn, record));
        written.map_err(|cause| StoreError::from_sqlite("write to", &self.file, cause))
    }

    fn read_history(&self, queue: &str, series: &mut Series) -> Result<(), StoreError> {
        records::read(&self.conn, queue, series).map_err(self.read_error())
    }

    fn recorded_queues(&self, from: Timestamp, to: Timestamp) -> Result<BTreeSet<String>, StoreError> {
        records::queues(&self.conn, from, to).map_err(self.read_error())
    }

    fn muted_alerts(&self) -> Result<Vec<String>, StoreError> {
        records::muted_alerts(&self.conn).map_err(self.read_error())
    }

    fn import_log(&self, kind: ImportKind, name: Option<&str>) -> Result<Vec<ImportLogEntry>, StoreError> {
        import_log::entries(&self.conn, kind, name).map_err(self.read_error())
    }

    fn import_log_start(&self) -> Result<Generation, StoreError> {
        import_log::start(&self.conn).map_err(self.read_error())
    }

    fn load_keyspace(&self) -> Result<Vec<Change>, StoreError> {
        keyspace::read(&self.conn, &self.journal.pending).map_err(self.read_error())
    }

    fn load_keys(&self, is_wanted: &dyn Fn(u8, &[u8]) -> bool) -> Result<Vec<Change>, StoreError> {
        keyspace::read_wanted(&self.conn, &self.journal.pending, is_wanted).map_err(self.read_error())
    }

    fn queue_markers(&self) -> Result<Vec<Change>, StoreError> {
        keyspace::read_queue_markers(&self.conn, &self.journal.pending).map_err(self.read_error())
    }

    fn has_keyspace(&self) -> Result<bool, StoreError> {
        keyspace::has_keys(&self.conn, &self.journal.pending).map_err(self.read_error())
    }

    fn commit_keyspace(&mut self, changes: &[Change]) -> Result<(), StoreError> {
        self.begin()?;
        let now = self.now();
        if let Err(cause) =
            self.journal.commit(&self.conn, now, changes, || commit(&self.conn, &mut self.add_log_state))
        {
            let error = StoreError::from_sqlite("write to", &self.file, cause);
            self.rollback()?;
            return Err(error);
        }
        self.checkpoints.poll(&self.conn);
        Ok(())
    }

    fn file_bytes(&self) -> u64 {
        let size = |path: &Path| path.metadata().map_or(0, |found| found.len());
        size(&self.file) + size(&with_suffix(&self.file, "-wal"))
    }

    fn close(mut self: Box<Self>) -> Result<(), StoreError> {
        self.save_before_close()?;
        let folded = self.journal.clear(&self.conn);
        let SqliteStore { checkpoints, conn, watch: _watch, file, lock: _lock, .. } = *self;
        let failed = |cause| StoreError::from_sqlite("close", &file, cause);
        drop(checkpoints);
        // SQLite checkpoints the log when the last connection closes, but keeps quiet when that fails.
        conn.query_row("PRAGMA wal_checkpoint(TRUNCATE)", [], |_| Ok(())).map_err(failed)?;
        conn.close().map_err(|(_, cause)| cause).and(folded).map_err(failed)
    }
}

/// Opens the WAL, which a connection must already have created.
fn open_wal(file: &Path) -> Result<File, StoreError> {
    File::options()
        .write(true)
        .open(with_suffix(file, "-wal"))
        .map_err(|cause| StoreError::from_io("open", file, cause))
}

/// Runs a statement that has no parameters and returns no rows.
fn run(conn: &Connection, statement: &str) -> rusqlite::Result<()> {
    conn.prepare_cached(statement)?.execute([]).map(drop)
}

/// Commits the open transaction with the staged state of the add log. If only that state cannot be written, the commit goes ahead.
fn commit(conn: &Connection, add_log_state: &mut Option<String>) -> rusqlite::Result<()> {
    if let Some(state) = add_log_state
        && let Err(cause) = last_adds::write_state(conn, state)
        && conn.is_autocommit()
    {
        return Err(cause);
    }
    run(conn, "COMMIT")?;
    *add_log_state = None;
    Ok(())
}

#[cfg(test)]
#[path = "sqlite_tests.rs"]
mod sqlite_tests;
