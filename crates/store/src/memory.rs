//! The storage of an ephemeral broker: an in-memory SQLite database with the same tables as a file.

use crate::chunks::{ChunkStore, blob_of};
use crate::connect::STATEMENT_CACHE_SIZE;
use crate::error::StoreError;
use crate::journal::Pending;
use crate::records::{self, HistoryChange};
use crate::sqlite::{PAYLOAD, RESULT};
use crate::writer::{Scratch, Writer, row_id};
use crate::{RowSource, Storage, backup, import_log, keyspace, load, schema, space};
use onceover_engine::model::history::Series;
use onceover_engine::model::ids::Generation;
use onceover_engine::model::import_log::{ImportKind, ImportLogEntry};
use onceover_engine::model::job_spec::Payload;
use onceover_engine::model::rows::Snapshot;
use onceover_engine::time::Timestamp;
use onceover_keyspace::Change;
use parking_lot::Mutex;
use rusqlite::Connection;
use rusqlite::backup::Backup;
use std::collections::BTreeSet;
use std::path::Path;
use std::time::Duration;

/// The data path that selects an in-memory database, as in SQLite and bunqueue.
pub const MEMORY_PATH: &str = ":memory:";

/// A database that writes no file, unless it is backed up.
#[derive(Debug)]
pub struct MemoryStore {
    conn: Connection,
    scratch: Scratch,
    chunks: ChunkStore,
}

impl MemoryStore {
    ///
    /// # Errors
    /// The system is out of memory.
    pub fn new() -> Result<MemoryStore, StoreError> {
        let create = || {
            let mut conn = open()?;
            conn.set_prepared_statement_cache_capacity(STATEMENT_CACHE_SIZE);
            copy_empty_database(&mut conn)?;
            Ok(MemoryStore { conn, scratch: Scratch::default(), chunks: ChunkStore::default() })
        };
        create().map_err(failed("create"))
    }

    fn blob(&self, query: &str, job: Generation) -> Result<Option<Payload>, StoreError> {
        let statement = self.conn.prepare_cached(query);
        statement.and_then(|mut statement| blob_of(&self.conn, &mut statement, row_id(job.0))).map_err(failed(READ))
    }
}

/// Fills `target` with the empty tables. Running the migrations again would take most of the time of a reset.
fn copy_empty_database(target: &mut Connection) -> rusqlite::Result<()> {
    static EMPTY: Mutex<Option<Connection>> = Mutex::new(None);
    let mut cached = EMPTY.lock();
    let empty = match &mut *cached {
        Some(empty) => empty,
        None => {
            let mut empty = open()?;
            schema::create(&mut empty)?;
            cached.insert(empty)
        }
    };
    Backup::new(empty, target)?.run_to_completion(i32::MAX, Duration::ZERO, None)
}

fn open() -> rusqlite::Result<Connection> {
    let conn = Connection::open_in_memory()?;
    conn.pragma_update(None, "temp_store", "MEMORY")?;
    Ok(conn)
}

const READ: &str = "read from";
const WRITE: &str = "write to";

fn path() -> &'static Path {
    Path::new(MEMORY_PATH)
}

fn failed(operation: &'static str) -> impl Fn(rusqlite::Error) -> StoreError {
    move |cause| StoreError::from_sqlite(operation, path(), cause)
}

impl Storage for MemoryStore {
    fn load(&mut self) -> Result<Snapshot, StoreError> {
        let mut all = Snapshot::default();
        // No other program can write to this database, so there are no damaged rows to set aside.
        load::load(&mut self.conn, path(), &mut self.chunks, &mut |batch| all.append(batch))?;
        Ok(all)
    }

    fn commit_rows(&mut self, _durable: bool, rows: &mut RowSource<'_>) -> Result<(), StoreError> {
        let transaction = self.conn.unchecked_transaction().map_err(failed(WRITE))?;
        let mut writer = Writer::new(&self.conn, path(), &mut self.scratch, &mut self.chunks);
        rows(&mut |change| writer.write(&change))?;
        drop(writer);
        transaction.commit().map_err(failed(WRITE))
    }

    /// Does nothing, because copying even the largest payload in memory takes only milliseconds.
    fn stage(&mut self, _payload: &Payload) -> Result<bool, StoreError> {
        Ok(true)
    }

    fn back_up(&self, target: &Path) -> Result<(), StoreError> {
        space::prepare_copies(&self.conn).map_err(failed(READ))?;
        backup::back_up_connection(&self.conn, path(), target)
    }

    fn payload(&self, job: Generation) -> Result<Option<Payload>, StoreError> {
        self.blob(PAYLOAD, job)
    }

    fn result(&self, job: Generation) -> Result<Option<Payload>, StoreError> {
        self.blob(RESULT, job)
    }

    fn record(&mut self, record: HistoryChange<'_>) -> Result<(), StoreError> {
        records::write(&self.conn, record).map_err(failed(WRITE))
    }

    fn read_history(&self, queue: &str, series: &mut Series) -> Result<(), StoreError> {
        records::read(&self.conn, queue, series).map_err(failed(READ))
    }

    fn recorded_queues(&self, from: Timestamp, to: Timestamp) -> Result<BTreeSet<String>, StoreError> {
        records::queues(&self.conn, from, to).map_err(failed(READ))
    }

    fn muted_alerts(&self) -> Result<Vec<String>, StoreError> {
        records::muted_alerts(&self.conn).map_err(failed(READ))
    }

    fn import_log(&self, kind: ImportKind, name: Option<&str>) -> Result<Vec<ImportLogEntry>, StoreError> {
        import_log::entries(&self.conn, kind, name).map_err(failed(READ))
    }

    fn import_log_start(&self) -> Result<Generation, StoreError> {
        import_log::start(&self.conn).map_err(failed(READ))
    }

    fn load_keyspace(&self) -> Result<Vec<Change>, StoreError> {
        keyspace::read(&self.conn, &Pending::default()).map_err(failed(READ))
    }

    fn queue_markers(&self) -> Result<Vec<Change>, StoreError> {
        keyspace::read_queue_markers(&self.conn, &Pending::default()).map_err(failed(READ))
    }

    fn has_keyspace(&self) -> Result<bool, StoreError> {
        keyspace::has_keys(&self.conn, &Pending::default()).map_err(failed(READ))
    }

    fn commit_keyspace(&mut self, changes: &[Change]) -> Result<(), StoreError> {
        let transaction = self.conn.unchecked_transaction().map_err(failed(WRITE))?;
        keyspace::write(&self.conn, changes).and_then(|()| transaction.commit()).map_err(failed(WRITE))
    }

    fn file_bytes(&self) -> u64 {
        0
    }

    fn close(self: Box<Self>) -> Result<(), StoreError> {
        Ok(())
    }
}
