//! Reads a bunqueue database in place, without changing, locking or copying it.

use onceover_store::{HEADER_BYTES, MAGIC, file_uri, open_immutable, real_path, with_suffix};
use rusqlite::config::DbConfig;
use rusqlite::types::ValueRef;
use rusqlite::{Connection, ErrorCode, OpenFlags, Params};
use std::fs::File;
use std::io::{self, Read};
use std::path::{Path, PathBuf};
use std::time::SystemTime;

/// The oldest schema version that has all the job columns read here, and the versions that added group settings.
const OLDEST_VERSION: i64 = 34;
const GROUPS_VERSION: i64 = 35;
const PAUSED_GROUPS_VERSION: i64 = 36;

const PAGE_SIZE_OFFSET: usize = 16;
/// The header of a write-ahead log. It changes whenever the log starts over.
const WAL_HEADER_BYTES: usize = 32;

/// Why a bunqueue database cannot be read.
#[derive(Debug, thiserror::Error)]
pub enum BunqueueError {
    #[error("the file does not exist. Pass the file set in bunqueue's BUNQUEUE_DATA_PATH.")]
    Missing,
    #[error("the path names a folder. Pass the file set in bunqueue's BUNQUEUE_DATA_PATH.")]
    Folder,
    #[error("the file is not a bunqueue database. Pass the file set in bunqueue's BUNQUEUE_DATA_PATH.")]
    NotBunqueue,
    #[error("the database was written by an older bunqueue version. Open it once with bunqueue 2.9.5 to upgrade it.")]
    TooOld,
    #[error(
        "the database is damaged ({0}). If it is a copy, stop bunqueue and copy it again, together with its -wal file."
    )]
    Damaged(String),
    #[error("the database changed while it was being read. Stop bunqueue first.")]
    Changed,
    #[error("{0}.")]
    Unreadable(String),
}

impl From<io::Error> for BunqueueError {
    fn from(error: io::Error) -> BunqueueError {
        if matches!(error.kind(), io::ErrorKind::NotFound | io::ErrorKind::NotADirectory) {
            return BunqueueError::Missing;
        }
        BunqueueError::Unreadable(error.to_string())
    }
}

impl From<rusqlite::Error> for BunqueueError {
    fn from(error: rusqlite::Error) -> BunqueueError {
        match error.sqlite_error_code() {
            Some(ErrorCode::DatabaseCorrupt | ErrorCode::NotADatabase) => BunqueueError::Damaged(error.to_string()),
            _ => BunqueueError::Unreadable(error.to_string()),
        }
    }
}

type Result<T> = std::result::Result<T, BunqueueError>;

/// A set of rows to read. Columns have the names of the fields in bunqueue's protocol.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Table {
    Queues,
    Groups,
    /// IDs of jobs that completed and were removed.
    CompletedIds,
    CompletedJobs,
    /// The unfinished jobs that are stored as `waiting-children`.
    WaitingParents,
    UnfinishedJobs,
    /// Newest first.
    DeadLetters,
    Schedules,
}

const JOBS: &str = "
SELECT id, queue, name, data, priority, created_at AS createdAt, run_at AS runAt, started_at AS startedAt,
    completed_at AS completedAt, attempts, max_attempts AS maxAttempts, backoff, ttl, timeout, unique_key AS uniqueKey,
    custom_id AS customId, depends_on AS dependsOn, parent_id AS parentId, children_ids AS childrenIds, tags, state, lifo,
    group_id AS groupId, progress, progress_msg AS progressMessage, remove_on_complete AS removeOnComplete,
    remove_on_fail AS removeOnFail, fail_parent_on_failure AS failParentOnFailure,
    remove_dependency_on_failure AS removeDependencyOnFailure, continue_parent_on_failure AS continueParentOnFailure,
    ignore_dependency_on_failure AS ignoreDependencyOnFailure, stall_timeout AS stallTimeout, stall_count AS stallCount,
    timeline, stacktrace, dlq_retry_state AS dlqRetryState, extended_options AS extended,
    (SELECT result FROM job_results WHERE job_id = id) AS result
FROM jobs";

/// An active job that also has a dead letter has already failed: bunqueue stopped between the two writes.
const UNFINISHED: &str = "state <> 'completed' AND NOT (state = 'active' AND id IN (SELECT job_id FROM dlq))";

const QUEUES: &str = "
SELECT name AS queue, paused, rate_limit AS \"limit\", rate_limit_duration AS duration, rate_limit_expires_at AS expiresAt,
    concurrency_limit AS concurrency, stall_enabled AS enabled, stall_interval AS stallInterval, max_stalls AS maxStalls,
    stall_grace_period AS gracePeriod, dlq_config AS config
FROM queue_state ORDER BY name";

const SCHEDULES: &str = "
SELECT name, queue, job_name AS jobName, data, schedule, repeat_every AS repeatEvery, priority, next_run AS nextRun,
    max_limit AS maxLimit, executions, timezone, unique_key AS uniqueKey, dedup, skip_missed_on_restart AS skipMissedOnRestart,
    skip_if_no_worker AS skipIfNoWorker, prevent_overlap AS preventOverlap, job_options AS jobOptions
FROM cron_jobs ORDER BY name";

const COMPLETED_IDS: &str = "
SELECT job_id AS id FROM dependency_completions WHERE job_id NOT IN (SELECT id FROM jobs) ORDER BY sequence";

const HAS_COMPLETED: &str = "
SELECT EXISTS (SELECT 1 FROM dependency_completions WHERE job_id = ?1)
    OR EXISTS (SELECT 1 FROM jobs WHERE id = ?1 AND state = 'completed')";

/// The value of a column.
#[derive(Clone, Debug, PartialEq)]
pub enum Cell {
    Integer(i64),
    Real(f64),
    Text(String),
    /// MessagePack.
    Bytes(Vec<u8>),
}

/// A row as (column name, value), without the columns that are NULL.
pub type Row = Vec<(String, Cell)>;

/// An open bunqueue database.
pub struct BunqueueFile {
    conn: Connection,
    file: PathBuf,
    version: i64,
    opened_as: FileVersion,
}

/// Changes when a running bunqueue overwrites pages that a reader may need. Appending to the log does not change it.
#[derive(PartialEq)]
struct FileVersion {
    bytes: u64,
    modified: Option<SystemTime>,
    wal_header: Vec<u8>,
}

impl FileVersion {
    fn of(file: &Path) -> Result<FileVersion> {
        let metadata = file.metadata()?;
        let wal_header = match first_bytes(&with_suffix(file, "-wal"), WAL_HEADER_BYTES) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Vec::new(),
            header => header?,
        };
        Ok(FileVersion { bytes: metadata.len(), modified: metadata.modified().ok(), wal_header })
    }
}

impl BunqueueFile {
    /// Opens a database and checks its integrity. It must not be open elsewhere in this process, because closing it would
    /// release that connection's locks.
    ///
    /// # Errors
    /// The file is missing, damaged, too old or not a bunqueue database.
    pub fn open(file: &Path) -> Result<BunqueueFile> {
        let file = real_path(file)?;
        if file.is_dir() {
            return Err(BunqueueError::Folder);
        }
        if !file.metadata()?.is_file() {
            return Err(BunqueueError::NotBunqueue);
        }
        let opened_as = FileVersion::of(&file)?;
        check_header(&file, opened_as.bytes)?;
        let conn = if opened_as.wal_header.is_empty() { open_immutable(&file)? } else { open_with_wal(&file)? };
        let mut opened = BunqueueFile { conn, file, version: 0, opened_as };
        let version = opened.checked_version();
        opened.check_unchanged()?;
        opened.version = version?;
        Ok(opened)
    }

    fn checked_version(&self) -> Result<i64> {
        let tables = "SELECT count(*) FROM sqlite_master WHERE name IN ('jobs', 'job_results', 'migrations')";
        if self.conn.query_row(tables, [], |row| row.get::<_, i64>(0))? < 3 {
            return Err(BunqueueError::NotBunqueue);
        }
        let state: String = self.conn.query_row("PRAGMA quick_check(1)", [], |row| row.get(0))?;
        if state != "ok" {
            return Err(BunqueueError::Damaged("SQLite's integrity check failed".to_owned()));
        }
        match self.conn.query_row("SELECT max(version) FROM migrations", [], |row| row.get::<_, Option<i64>>(0)) {
            Ok(Some(version)) if version >= OLDEST_VERSION => Ok(version),
            Ok(Some(_)) => Err(BunqueueError::TooOld),
            Ok(None) | Err(_) => Err(BunqueueError::NotBunqueue),
        }
    }

    /// Verifies that the rows read so far are from one consistent state of the database.
    ///
    /// # Errors
    /// A running bunqueue has overwritten part of it.
    pub fn check_unchanged(&self) -> Result<()> {
        let now = FileVersion::of(&self.file)?;
        let (then, reads_wal) = (&self.opened_as, !self.opened_as.wal_header.is_empty());
        if (now.bytes, now.modified) != (then.bytes, then.modified) || reads_wal && now.wal_header != then.wal_header {
            return Err(BunqueueError::Changed);
        }
        Ok(())
    }

    /// Passes each row to `take`, and stops at its first error.
    ///
    /// # Errors
    /// The rows cannot be read, or `take` fails.
    pub fn read<E: From<BunqueueError>>(
        &self,
        table: Table,
        take: impl FnMut(Row) -> std::result::Result<(), E>,
    ) -> std::result::Result<(), E> {
        // A group's jobs run in the order of their adds, which custom IDs do not show.
        let order = "created_at, CASE WHEN group_id IS NOT NULL THEN rowid END, id";
        let jobs = |condition: &str| format!("{JOBS} WHERE {condition} ORDER BY {order}");
        let sql = match table {
            Table::Queues => QUEUES.to_owned(),
            Table::Groups if self.version < GROUPS_VERSION => return Ok(()),
            Table::Groups => format!(
                "SELECT queue, group_id AS groupId, {} AS paused, rate_limit AS max, rate_duration AS duration,
                    concurrency_limit AS concurrency
                FROM group_state ORDER BY queue, group_id",
                if self.version < PAUSED_GROUPS_VERSION { "0" } else { "paused" }
            ),
            Table::CompletedIds => COMPLETED_IDS.to_owned(),
            Table::CompletedJobs => jobs("state = 'completed'"),
            Table::WaitingParents => jobs("state = 'waiting-children'"),
            Table::UnfinishedJobs => jobs(UNFINISHED),
            Table::DeadLetters => {
                "SELECT job_id AS id, queue, entry FROM dlq ORDER BY entered_at DESC, dlq.id".to_owned()
            }
            Table::Schedules => SCHEDULES.to_owned(),
        };
        self.query(&sql, [], take)
    }

    /// Counts the jobs, including dead letters.
    ///
    /// # Errors
    /// The database cannot be read.
    pub fn job_count(&self) -> Result<u64> {
        let sql = "SELECT (SELECT count(*) FROM jobs) + (SELECT count(*) FROM dlq)";
        Ok(self.conn.query_row(sql, [], |row| row.get::<_, i64>(0))?.unsigned_abs())
    }

    /// Returns the names of all queues that have jobs, schedules or settings, sorted.
    ///
    /// # Errors
    /// The database cannot be read.
    pub fn queue_names(&self) -> Result<Vec<String>> {
        let groups = if self.version < GROUPS_VERSION { "" } else { "UNION SELECT queue FROM group_state" };
        let sql = format!(
            "SELECT queue FROM jobs UNION SELECT queue FROM dlq UNION SELECT queue FROM cron_jobs
            UNION SELECT name FROM queue_state {groups} ORDER BY 1"
        );
        let text = |(_, cell)| if let Cell::Text(name) = cell { Some(name) } else { None };
        Ok(self.all_rows(&sql, [])?.into_iter().flatten().filter_map(text).collect())
    }

    /// Returns whether a job has completed, even if it was then removed.
    ///
    /// # Errors
    /// The database cannot be read.
    pub fn has_completed(&self, id: &str) -> Result<bool> {
        Ok(self.conn.prepare_cached(HAS_COMPLETED)?.query_row([id], |row| row.get(0))?)
    }

    /// Returns the columns that identify a job, or the `entry` column if the job is a dead letter.
    ///
    /// # Errors
    /// The database cannot be read.
    pub fn job_identity(&self, id: &str) -> Result<Option<Row>> {
        let sql = "SELECT id, queue, created_at AS createdAt, custom_id AS customId, timeline FROM jobs WHERE id = ?1";
        match self.all_rows(sql, [id])?.pop() {
            None => Ok(self.all_rows("SELECT entry FROM dlq WHERE job_id = ?1 ORDER BY id DESC LIMIT 1", [id])?.pop()),
            job => Ok(job),
        }
    }

    /// Returns the failures of a job's children, oldest first.
    ///
    /// # Errors
    /// The database cannot be read.
    pub fn failed_children(&self, parent: &str) -> Result<Vec<Row>> {
        let sql = "SELECT child_id AS id, child_queue AS queue, mode, error FROM flow_failures WHERE parent_id = ?1
            ORDER BY created_at, child_id";
        self.all_rows(sql, [parent])
    }

    fn all_rows(&self, sql: &str, values: impl Params) -> Result<Vec<Row>> {
        let mut rows = Vec::new();
        self.query::<BunqueueError>(sql, values, |row| {
            rows.push(row);
            Ok(())
        })?;
        Ok(rows)
    }

    fn query<E: From<BunqueueError>>(
        &self,
        sql: &str,
        values: impl Params,
        mut take: impl FnMut(Row) -> std::result::Result<(), E>,
    ) -> std::result::Result<(), E> {
        let mut statement = self.conn.prepare_cached(sql).map_err(BunqueueError::from)?;
        let names: Vec<String> = statement.column_names().map(str::to_owned).collect();
        let mut rows = statement.query(values).map_err(BunqueueError::from)?;
        while let Some(row) = rows.next().map_err(BunqueueError::from)? {
            let mut cells = Row::with_capacity(names.len());
            for (index, name) in names.iter().enumerate() {
                let cell = match row.get_ref(index).map_err(BunqueueError::from)? {
                    ValueRef::Null => continue,
                    ValueRef::Integer(number) => Cell::Integer(number),
                    ValueRef::Real(number) => Cell::Real(number),
                    ValueRef::Text(text) => Cell::Text(String::from_utf8_lossy(text).into_owned()),
                    ValueRef::Blob(bytes) => Cell::Bytes(bytes.to_owned()),
                };
                cells.push((name.clone(), cell));
            }
            take(cells)?;
        }
        Ok(())
    }
}

fn first_bytes(file: &Path, count: usize) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::with_capacity(count);
    File::open(file)?.take(count as u64).read_to_end(&mut bytes)?;
    Ok(bytes)
}

/// Detects a file that ends inside a page. SQLite would silently fill the rest of the page with zeros.
fn check_header(file: &Path, bytes: u64) -> Result<()> {
    let header = first_bytes(file, HEADER_BYTES)?;
    if !header.iter().zip(MAGIC).all(|(found, expected)| found == expected) {
        return Err(BunqueueError::NotBunqueue);
    }
    let page_bytes = match header.get(PAGE_SIZE_OFFSET..PAGE_SIZE_OFFSET + 2) {
        Some(&[0, 1]) => 65_536,
        Some(&[high, low]) => u64::from(u16::from_be_bytes([high, low])),
        _ => 0,
    };
    if header.len() < HEADER_BYTES || !bytes.is_multiple_of(page_bytes) {
        let what = if bytes == 0 { "the file is empty" } else { "the file is truncated" };
        return Err(BunqueueError::Damaged(what.to_owned()));
    }
    Ok(())
}

/// Opens a database together with its write-ahead log, read-only. In exclusive locking mode SQLite keeps the log's index in
/// memory instead of in a `-shm` file, and the `-none` file system layer turns the lock itself into a no-op.
fn open_with_wal(file: &Path) -> rusqlite::Result<Connection> {
    let vfs = if cfg!(windows) { "win32-none" } else { "unix-none" };
    let flags = OpenFlags::SQLITE_OPEN_READ_ONLY | OpenFlags::SQLITE_OPEN_URI | OpenFlags::SQLITE_OPEN_NO_MUTEX;
    let conn = Connection::open_with_flags(format!("{}?vfs={vfs}", file_uri(file)), flags)?;
    conn.set_db_config(DbConfig::SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, true)?;
    conn.pragma_update(None, "locking_mode", "exclusive")?;
    Ok(conn)
}
