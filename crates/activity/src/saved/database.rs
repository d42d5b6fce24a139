//! Locates and opens the file, and enforces its limits.

use onceover_backend::format_bytes;
use onceover_broker::common::config::{default_data_folder, parse_path};
use onceover_broker::{DataLocation, owner_only_options};
use parking_lot::Mutex;
use rusqlite::{Connection, ErrorCode, TransactionBehavior};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

/// The environment variable that names the file, or is `off`.
pub const VARIABLE: &str = "ONCEOVER_SAVED_JOBS";
const LIMIT_VARIABLE: &str = "ONCEOVER_SAVED_JOBS_MB";
const FILE_NAME: &str = "saved-jobs.db";
const MEBIBYTE: u64 = 1024 * 1024;
const FILE_BYTES_DEFAULT: u64 = 512 * MEBIBYTE;
const MEMORY_BYTES_MAX: u64 = 64 * MEBIBYTE;
/// Copies leave this much of the disk to other programs, such as a broker.
const DISK_RESERVE_BYTES: u64 = 32 * MEBIBYTE;
/// Erasing writes as many bytes to the write-ahead log, which must fit in the reserve.
const ERASE_STEP_BYTES: u64 = 4 * MEBIBYTE;
/// Estimates the space that a copy takes, in SQL.
const ROW_BYTES: &str =
    "200 + octet_length(data) + octet_length(options) + coalesce(octet_length(error), 0) + coalesce(length(packed), 0)";
const RETENTION_MS: i64 = 7 * 24 * 3_600_000;
pub(super) const LOCK_WAIT: Duration = Duration::from_secs(10);
/// Identifies the file and its format.
const APPLICATION_ID: i64 = 0x4f53_4a31;

/// The first format. See also [`MIGRATIONS`].
const SCHEMA: &str = "
CREATE TABLE IF NOT EXISTS queues (
  number INTEGER PRIMARY KEY AUTOINCREMENT, address TEXT NOT NULL, db INTEGER NOT NULL, ids TEXT NOT NULL, prefix TEXT, name TEXT NOT NULL
);
CREATE TABLE IF NOT EXISTS jobs (
  number INTEGER PRIMARY KEY AUTOINCREMENT, queue INTEGER NOT NULL, change TEXT NOT NULL, saved_at INTEGER NOT NULL,
  removed_at INTEGER NOT NULL, position INTEGER NOT NULL, rank INTEGER NOT NULL, replays INTEGER NOT NULL DEFAULT 0, replayed_as TEXT,
  id TEXT NOT NULL, state TEXT NOT NULL, is_deferred INTEGER NOT NULL, tie TEXT, attempts INTEGER, priority INTEGER, added_at INTEGER,
  runs_at INTEGER, started_at INTEGER, finished_at INTEGER, key TEXT, name TEXT NOT NULL, options TEXT NOT NULL, error TEXT,
  data TEXT NOT NULL, packed BLOB
);
CREATE INDEX IF NOT EXISTS jobs_by_id ON jobs (queue, id);
CREATE INDEX IF NOT EXISTS jobs_by_age ON jobs (saved_at);
-- The ranges of jobs.number whose removal has no known outcome. status: 'sent' until the server is checked, then 'present' or 'absent'.
CREATE TABLE IF NOT EXISTS unconfirmed (low INTEGER PRIMARY KEY, high INTEGER NOT NULL, status TEXT NOT NULL);
";

/// Each entry upgrades the format with its index to the next one.
const MIGRATIONS: [&str; 6] = [
    "ALTER TABLE jobs ADD is_bullmq INTEGER NOT NULL DEFAULT 0; PRAGMA user_version = 1",
    "ALTER TABLE jobs ADD replay_added_at INTEGER; PRAGMA user_version = 2",
    "CREATE TABLE unsaved (change TEXT PRIMARY KEY, jobs INTEGER NOT NULL) WITHOUT ROWID; PRAGMA user_version = 3",
    "ALTER TABLE jobs ADD owner TEXT; PRAGMA user_version = 4",
    "ALTER TABLE jobs ADD stalls INTEGER NOT NULL DEFAULT 0; PRAGMA user_version = 5",
    // An add may have replaced the job of an earlier copy, so it does not count as separate work.
    "ALTER TABLE jobs ADD is_displaced INTEGER NOT NULL DEFAULT 1; ALTER TABLE jobs ADD displaced_by TEXT; PRAGMA user_version = 6",
];

pub(super) type Fallible<T> = Result<T, Box<dyn std::error::Error>>;

/// Where copies are stored. By default, that is in memory, and clones share them.
#[derive(Clone, Debug, Default)]
pub struct SavedJobs {
    /// The inner error says why there is no file.
    file: Option<Result<PathBuf, String>>,
    /// The value of [`LIMIT_VARIABLE`].
    limit: Option<String>,
    pub(super) is_off: bool,
    /// The connection, with the [`file_id`] of the file that it has opened.
    connection: Arc<Mutex<Option<(Connection, u64)>>>,
}

/// Compares the settings.
impl PartialEq for SavedJobs {
    fn eq(&self, other: &SavedJobs) -> bool {
        (&self.file, &self.limit, self.is_off) == (&other.file, &other.limit, other.is_off)
    }
}

impl Eq for SavedJobs {}

impl SavedJobs {
    pub fn from_env() -> SavedJobs {
        let env =
            |name: &str| std::env::var(name).ok().map(|text| text.trim().to_owned()).filter(|text| !text.is_empty());
        let setting = env(VARIABLE);
        let is_off = setting.as_deref().is_some_and(crate::location::is_off);
        let file = match setting {
            Some(text) if !is_off => {
                let path = parse_path(VARIABLE, &text, &env).unwrap_or_else(|_| text.as_str().into());
                Some(if path.is_dir() { path.join(FILE_NAME) } else { path })
            }
            _ => default_data_folder(env).map(|folder| folder.join(FILE_NAME)),
        };
        let file = file.ok_or_else(|| format!("This user has no home folder. Set {VARIABLE} to a file, or to off."));
        SavedJobs { file: Some(file), limit: env(LIMIT_VARIABLE), is_off, connection: Arc::default() }
    }

    /// Returns the store of a program that runs a broker, and erases expired copies. An ephemeral broker writes no files.
    #[must_use]
    pub fn for_broker(&self, data: &DataLocation) -> SavedJobs {
        if let Some(warning) = self.limit_warning() {
            tracing::warn!("{warning}");
        }
        let mut saved = self.clone();
        if matches!(data, DataLocation::Memory) {
            return SavedJobs { file: None, ..saved };
        }
        if let (Some(Err(_)), DataLocation::Folder(_) | DataLocation::File(_)) = (&saved.file, data) {
            saved.file = Some(Ok(data.file().with_file_name(FILE_NAME)));
        }
        if let Err(message) = saved.reopened().read(|_| Ok(())) {
            tracing::warn!("{message}");
        }
        saved
    }

    /// Stops saving if `is_off`. Earlier copies can still be read and erased.
    #[must_use]
    pub fn turned_off(self, is_off: bool) -> SavedJobs {
        SavedJobs { is_off: self.is_off || is_off, ..self }
    }

    fn limit_bytes(&self) -> Option<u64> {
        Some(u64::from(self.limit.as_ref()?.parse::<u32>().ok()?) * MEBIBYTE)
    }

    /// Describes an invalid size limit. It must neither block a removal nor prevent its copies.
    pub fn limit_warning(&self) -> Option<String> {
        let is_invalid = !self.is_off && self.limit.is_some() && self.limit_bytes().is_none();
        is_invalid.then(|| {
            format!("{LIMIT_VARIABLE} must be a whole number of MiB, such as 1024. The default limit applies.")
        })
    }

    pub fn is_in_memory(&self) -> bool {
        self.file.is_none()
    }

    /// Returns a handle with a connection of its own. No process keeps the file open, so the user can delete it.
    pub(super) fn reopened(&self) -> SavedJobs {
        if self.is_in_memory() { self.clone() } else { SavedJobs { connection: Arc::default(), ..self.clone() } }
    }

    /// Works like [`SavedJobs::write`], but creates no database.
    pub(super) fn read<T: Default>(&self, query: impl FnOnce(&mut Connection) -> Fallible<T>) -> Result<T, String> {
        let has_file = matches!(&self.file, Some(Ok(path)) if path.exists());
        if !has_file && self.connection.lock().is_none() {
            return Ok(T::default());
        }
        self.write(query)
    }

    pub(super) fn write<T>(&self, change: impl FnOnce(&mut Connection) -> Fallible<T>) -> Result<T, String> {
        self.write_within(LOCK_WAIT, change)
    }

    /// Fails if another program holds a lock on the file for longer than `wait`.
    pub(super) fn write_within<T>(
        &self,
        wait: Duration,
        change: impl FnOnce(&mut Connection) -> Fallible<T>,
    ) -> Result<T, String> {
        let path = self.file.clone().transpose()?;
        let describe = |error: Box<dyn std::error::Error>| {
            let place = path.as_ref().map_or_else(|| "memory".to_owned(), |path| path.display().to_string());
            let mut message = format!("Cannot use the saved jobs in {place}: {error}.");
            if path.as_deref().and_then(free_disk_bytes).is_some_and(|free| free < MEBIBYTE) {
                message += " The disk is full. Free some space. Deleting that file also frees space, but all copies are then lost.";
            }
            message
        };
        let mut slot = self.connection.lock();
        let opened = match slot.take() {
            Some(opened) => opened,
            None => (open(path.as_deref(), wait).map_err(describe)?, path.as_deref().map_or(0, file_id)),
        };
        let (connection, id) = slot.insert(opened);
        // SQLite would keep writing to the deleted file.
        if path.as_deref().map_or(0, file_id) != *id {
            return Err(describe("the file was deleted or replaced while it was in use".into()));
        }
        connection.busy_timeout(wait).map_err(|error| describe(error.into()))?;
        change(connection).map_err(describe)
    }

    /// Returns the free bytes, and what limits them. No copy is evicted for a newer one, because its preview has promised to keep it.
    pub(super) fn room(&self, connection: &Connection) -> Fallible<(u64, String)> {
        let default = if self.is_in_memory() { MEMORY_BYTES_MAX } else { FILE_BYTES_DEFAULT };
        let limit = self.limit_bytes().unwrap_or(default);
        let used = pragma(connection, "page_count")? * pragma(connection, "page_size")?;
        let room = limit.saturating_sub(used.unsigned_abs());
        if let Some(Ok(path)) = &self.file
            && let Some(free) = disk_room(path, used.unsigned_abs())
            && free < room
        {
            return Ok((
                free,
                format!(
                    "The disk that has {} is too full, because copies leave {} free. Free some space, or set {VARIABLE} to a file on another disk.",
                    path.display(),
                    format_bytes(DISK_RESERVE_BYTES)
                ),
            ));
        }
        Ok((
            room,
            format!("Saved jobs are limited to {}. Erase older ones, or raise {LIMIT_VARIABLE}.", format_bytes(limit)),
        ))
    }
}

/// Returns how much a database of `used` bytes may grow. Its write-ahead log comes out of the reserve, so that a removal has the room
/// that its preview found.
fn disk_room(path: &Path, used: u64) -> Option<u64> {
    let size = |path: &Path| path.metadata().map_or(0, |file| file.len());
    let mut log = path.as_os_str().to_owned();
    log.push("-wal");
    let own = size(path) + size(Path::new(&log)).min(DISK_RESERVE_BYTES);
    Some(free_disk_bytes(path)?.saturating_add(own).saturating_sub(used + DISK_RESERVE_BYTES))
}

#[cfg(unix)]
fn free_disk_bytes(path: &Path) -> Option<u64> {
    rustix::fs::statvfs(path).ok().map(|disk| disk.f_bavail.saturating_mul(disk.f_frsize))
}

#[cfg(not(unix))]
fn free_disk_bytes(_path: &Path) -> Option<u64> {
    None
}

/// Returns 0 if the file does not exist.
#[cfg(unix)]
fn file_id(path: &Path) -> u64 {
    path.metadata().map_or(0, |file| std::os::unix::fs::MetadataExt::ino(&file))
}

/// Windows does not delete a file that SQLite has open.
#[cfg(not(unix))]
fn file_id(_path: &Path) -> u64 {
    0
}

fn pragma(connection: &Connection, name: &str) -> rusqlite::Result<i64> {
    connection.pragma_query_value(None, name, |row| row.get(0))
}

fn open(path: Option<&Path>, wait: Duration) -> Fallible<Connection> {
    let mut connection = match path {
        Some(path) => Connection::open(create_private(path)?)?,
        None => Connection::open_in_memory()?,
    };
    connection.busy_timeout(wait)?;
    let contents = "SELECT application_id, (SELECT count(*) FROM sqlite_schema) FROM pragma_application_id";
    match connection.query_row(contents, [], |row| Ok((row.get::<_, i64>(0)?, row.get::<_, i64>(1)?)))? {
        (APPLICATION_ID, _) => {}
        (0, 0) => create_tables(&mut connection, path, wait)?,
        _ => return Err("the file has other content".into()),
    }
    connection.execute_batch("PRAGMA secure_delete = ON; PRAGMA synchronous = NORMAL; PRAGMA temp_store = MEMORY")?;
    migrate(&mut connection)?;
    let expired = format!("saved_at < {}", crate::recording::now() - RETENTION_MS);
    let has_expired = connection.prepare(&format!("SELECT 1 FROM jobs WHERE {expired}"))?.exists([])?;
    if has_expired {
        delete(&connection, &expired, &mut 0)?;
        // Another program's long read must not prevent new copies.
        if let Err(error) = empty_log(&connection) {
            tracing::warn!("Cannot finish erasing the expired copies: {error}.");
        }
    }
    Ok(connection)
}

fn migrate(connection: &mut Connection) -> Fallible<()> {
    if usize::try_from(pragma(connection, "user_version")?)? >= MIGRATIONS.len() {
        return Ok(());
    }
    let transaction = connection.transaction_with_behavior(TransactionBehavior::Immediate)?;
    // Another process may have been first.
    let format = usize::try_from(pragma(&transaction, "user_version")?)?;
    for migration in MIGRATIONS.iter().skip(format) {
        transaction.execute_batch(migration)?;
    }
    Ok(transaction.commit()?)
}

/// Creates the file if necessary, and returns its absolute path, which SQLite cannot take for a URI.
fn create_private(path: &Path) -> Fallible<PathBuf> {
    // Closing any descriptor of a file releases this process's SQLite locks on it.
    static CREATING: Mutex<()> = Mutex::new(());
    let _guard = CREATING.lock();
    if !path.exists() {
        let mut folder = std::fs::DirBuilder::new();
        #[cfg(unix)]
        std::os::unix::fs::DirBuilderExt::mode(&mut folder, 0o700);
        folder.recursive(true).create(path.parent().unwrap_or(path))?;
        owner_only_options().create(true).append(true).open(path)?;
    }
    if !path.is_file() {
        return Err("it is not a regular file".into());
    }
    Ok(std::path::absolute(path)?)
}

#[cfg_attr(not(unix), allow(unused_variables))]
fn create_tables(connection: &mut Connection, path: Option<&Path>, wait: Duration) -> Fallible<()> {
    // The user may have created the empty file.
    #[cfg(unix)]
    if let Some(path) = path {
        std::fs::set_permissions(path, std::os::unix::fs::PermissionsExt::from_mode(0o600))?;
    }
    // SQLite does not wait for the lock that changes the journal mode.
    let deadline = Instant::now() + wait;
    while let Err(error) = connection.execute_batch("PRAGMA auto_vacuum = FULL; PRAGMA journal_mode = WAL") {
        if error.sqlite_error_code() != Some(ErrorCode::DatabaseBusy) || Instant::now() > deadline {
            return Err(error.into());
        }
        std::thread::sleep(Duration::from_millis(10));
    }
    let transaction = connection.transaction_with_behavior(TransactionBehavior::Immediate)?;
    transaction.execute_batch(SCHEMA)?;
    transaction.pragma_update(None, "application_id", APPLICATION_ID)?;
    Ok(transaction.commit()?)
}

/// Deletes the matching copies and overwrites their pages. Counts them in `erased`, because an error leaves the earlier steps committed.
pub(super) fn delete(connection: &Connection, condition: &str, erased: &mut u64) -> Fallible<()> {
    // Small steps keep the log short, and let other processes save in between.
    let mut step = connection.prepare(&format!(
        "WITH sizes AS (SELECT number, {ROW_BYTES} AS size FROM jobs WHERE {condition} LIMIT 1000),
         totals AS (SELECT number, sum(size) OVER (ORDER BY number) - size AS earlier FROM sizes)
         DELETE FROM jobs WHERE number IN (SELECT number FROM totals WHERE earlier <= ?)"
    ))?;
    loop {
        let mut step_bytes = ERASE_STEP_BYTES;
        if let Some(free) = connection.path().and_then(|path| free_disk_bytes(Path::new(path)))
            && free < DISK_RESERVE_BYTES
        {
            // Other programs have used the reserve. The file shrinks only when the log is emptied.
            connection.execute_batch("PRAGMA wal_checkpoint(TRUNCATE)")?;
            step_bytes = ERASE_STEP_BYTES * free / DISK_RESERVE_BYTES;
        }
        match step.execute([step_bytes.cast_signed()])? {
            0 => break,
            deleted => *erased += deleted as u64,
        }
    }
    connection.execute("DELETE FROM queues WHERE NOT EXISTS (SELECT 1 FROM jobs WHERE queue = queues.number)", [])?;
    connection.execute(
        "DELETE FROM unconfirmed WHERE NOT EXISTS (SELECT 1 FROM jobs WHERE number BETWEEN low AND high)",
        [],
    )?;
    connection.execute("DELETE FROM unsaved WHERE change NOT IN (SELECT change FROM jobs)", [])?;
    Ok(())
}

/// Writes the overwritten pages to the file, and empties the write-ahead log. Until then, both can contain deleted payloads.
pub(super) fn empty_log(connection: &Connection) -> Fallible<()> {
    if connection.query_row("PRAGMA wal_checkpoint(TRUNCATE)", [], |row| row.get::<_, bool>(0))? {
        return Err("another program is reading the file, so the erased payloads are still on the disk. To overwrite them, close that \
            program and list the removed jobs again"
            .into());
    }
    Ok(())
}
