//! Creates the database file and opens connections to it.

use crate::backup::TempDatabase;
use crate::checkpoint::Checkpoints;
use crate::error::{StoreError, program};
use crate::file_watch::FileWatch;
use crate::identify::{FileKind, identify};
use crate::lock_file::owner_only_options;
use crate::volume::Access;
use crate::wal_check::{WalStatus, check_integrity, set_wal_aside, wal_status};
use crate::{permissions, schema, space};
use rusqlite::config::DbConfig;
use rusqlite::{Connection, OpenFlags, OptionalExtension};
use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

/// How long a commit waits for another program's lock. Readers never block a commit.
pub(crate) const BUSY_TIMEOUT: Duration = Duration::from_secs(5);

/// Larger than the number of distinct statements.
pub(crate) const STATEMENT_CACHE_SIZE: usize = 64;

/// The pages that are kept between transactions. Queries are answered from memory, so a larger cache would only slow down commits: SQLite
/// would reuse buffers that have left the processor's cache, and it visits every cached page after a commit that has reordered pages.
const CACHE_KIB: i64 = 1024;
/// The changed pages that a transaction keeps in memory before it writes some.
const SPILL_KIB: i64 = 16 * 1024;

/// The size to which the WAL file is truncated after a checkpoint, if a burst or a slow reader made it larger.
const WAL_SIZE_LIMIT: i64 = 64 * 1024 * 1024;

/// Returns the absolute path and resolves a symlink, so that both paths to a database use the same lock file.
///
/// # Errors
/// The symlink is broken.
pub fn real_path(file: &Path) -> io::Result<PathBuf> {
    match fs::symlink_metadata(file) {
        Ok(found) if found.is_symlink() => fs::canonicalize(file),
        Ok(_) | Err(_) => std::path::absolute(file),
    }
}

pub(crate) fn create_folder(file: &Path) -> io::Result<()> {
    let Some(folder) = file.parent() else { return Ok(()) };
    let mut builder = fs::DirBuilder::new();
    builder.recursive(true);
    #[cfg(unix)]
    std::os::unix::fs::DirBuilderExt::mode(&mut builder, 0o700);
    builder.create(folder)
}

/// Creates the database if it is missing, and handles external changes since the last run. Runs before the first connection. Returns
/// warnings for the user.
pub(crate) fn prepare(file: &Path) -> Result<Vec<String>, StoreError> {
    let mut warnings = Vec::new();
    // Check again, because another broker may have changed the file before the lock was acquired.
    if identify(file)? == FileKind::Empty {
        if let Some(kept) = set_wal_aside(file)? {
            let kept = kept.display();
            warnings.push(format!(
                "The database was missing, so a new one was created. The write-ahead log of the old database was \
                     moved to {kept}."
            ));
        }
        create(file)?;
    }
    warnings.extend(permissions::restrict(file));
    match wal_status(file) {
        WalStatus::Matches => {}
        WalStatus::Foreign => {
            let kept = set_wal_aside(file)?.unwrap_or_default();
            warnings.push(format!(
                "The database file was replaced, but the write-ahead log of the previous database was left behind. \
                 That log, which contains the previous database's last changes, was moved to {}. The new database was \
                 not changed.",
                kept.display()
            ));
        }
        WalStatus::Missing => {
            check_integrity(file)?;
            warnings.push(format!(
                "The database was copied without its -wal file while a broker was running, so the most recent jobs \
                 may be missing. Use `{} backup FILE` to make complete copies.",
                program()
            ));
        }
    }
    Ok(warnings)
}

/// Creates the database under a temporary name and then renames it. The file at `file` therefore always has Onceover's application ID, and
/// cannot be mistaken for another program's after a crash.
pub(crate) fn create(file: &Path) -> Result<(), StoreError> {
    let temp = TempDatabase::with_suffix(file, ".new");
    let failed = |cause| StoreError::from_io("create", file, cause);
    let created = owner_only_options().write(true).create_new(true).open(temp.path()).map_err(failed)?;
    fill(temp.path())?;
    created.sync_all().map_err(failed)?;
    drop(created);
    fs::rename(temp.path(), file).map_err(failed)?;
    sync_folder(file).map_err(failed)?;
    tracing::info!(file = %file.display(), "created");
    Ok(())
}

fn fill(temp: &Path) -> Result<(), StoreError> {
    let failed = |cause| StoreError::from_sqlite("create", temp, cause);
    let mut conn = open_existing(temp).map_err(failed)?;
    // An incomplete draft never needs to be recovered.
    set(&conn, "journal_mode", "OFF").map_err(failed)?;
    space::prepare_new(&conn).map_err(failed)?;
    schema::migrate(&mut conn, 0, temp)?;
    conn.close().map_err(|(_, cause)| failed(cause))
}

/// Syncs the parent folder, so that a new file name survives a power failure. Windows neither supports nor needs this.
pub(crate) fn sync_folder(file: &Path) -> io::Result<()> {
    if let (true, Some(folder)) = (cfg!(unix), file.parent()) {
        // The parent of a bare file name is the empty path.
        File::open(Path::new(".").join(folder))?.sync_all()?;
    }
    Ok(())
}

/// Opens a connection, sets up checkpoints, and records the identity of the opened files.
pub(crate) fn connect_and_watch(
    file: &Path,
    access: Access,
) -> Result<(Connection, Checkpoints, FileWatch), StoreError> {
    let failed = |cause| StoreError::from_sqlite("open", file, cause);
    let mut conn = connect(file, access)?;
    // The first read makes SQLite create the WAL index next to the file.
    schema::format(&conn, file)?;
    let own = if access == Access::Shared { connect_for_checkpoints(file) } else { None };
    let mut checkpoints = Checkpoints::new(&mut conn, own).map_err(failed)?;
    checkpoints.restart_wal(&conn);
    let watch = FileWatch::new(file).map_err(|cause| StoreError::from_io("open", file, cause))?;
    checkpoints.file = Some(watch.handle.clone());
    Ok((conn, checkpoints, watch))
}

/// Returns `None` on failure, in which case commits run the checkpoints.
fn connect_for_checkpoints(file: &Path) -> Option<Connection> {
    let conn = open_existing(file).ok()?;
    set(&conn, "wal_autocheckpoint", 0).ok()?;
    // A read makes SQLite open the WAL now, before its path can refer to another file.
    schema::format(&conn, file).ok()?;
    Some(conn)
}

fn connect(file: &Path, access: Access) -> Result<Connection, StoreError> {
    let failed = |cause| StoreError::from_sqlite("open", file, cause);
    let mut conn = open_existing(file).map_err(failed)?;
    // SQLite opens a read-only file without an error and fails only at the first commit.
    if conn.is_readonly(rusqlite::MAIN_DB).map_err(failed)? {
        return Err(StoreError::ReadOnly { operation: "open", file: file.to_owned() });
    }
    conn.busy_timeout(BUSY_TIMEOUT).map_err(failed)?;
    if access == Access::Exclusive {
        // Must be set before the first WAL access, so that the WAL needs no shared memory.
        set(&conn, "locking_mode", "EXCLUSIVE").map_err(failed)?;
    }
    // The header in the main file may be older than the WAL, so check the format again.
    let format = schema::format(&conn, file)?;
    if let Err(newer) = schema::check_supported(format, file) {
        // Do not checkpoint the WAL of an unknown version when this connection closes.
        conn.set_db_config(DbConfig::SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, true).map_err(failed)?;
        return Err(newer);
    }
    enable_wal(&conn, file)?;
    for (name, value) in [("temp_store", "MEMORY"), ("synchronous", "NORMAL")] {
        set(&conn, name, value).map_err(failed)?;
    }
    set(&conn, "cache_size", -CACHE_KIB).map_err(failed)?;
    set(&conn, "cache_spill", -SPILL_KIB).map_err(failed)?;
    set(&conn, "journal_size_limit", WAL_SIZE_LIMIT).map_err(failed)?;
    conn.set_prepared_statement_cache_capacity(STATEMENT_CACHE_SIZE);
    schema::migrate(&mut conn, format, file)?;
    if let Err(error) = space::prepare_old(&conn) {
        tracing::warn!(%error, "cannot enable auto-vacuum; the database will not shrink");
    }
    Ok(conn)
}

/// Opens the database with `fullfsync`. Without it, macOS leaves synced data in the drive's cache.
pub(crate) fn open_existing(file: &Path) -> rusqlite::Result<Connection> {
    let conn = Connection::open_with_flags(file, OpenFlags::SQLITE_OPEN_READ_WRITE | OpenFlags::SQLITE_OPEN_NO_MUTEX)?;
    for name in ["fullfsync", "checkpoint_fullfsync"] {
        set(&conn, name, true)?;
    }
    Ok(conn)
}

/// Sets a pragma, whether or not it returns its new value.
fn set(conn: &Connection, name: &str, value: impl rusqlite::ToSql) -> rusqlite::Result<()> {
    conn.pragma_update_and_check(None, name, value, |_| Ok(())).optional().map(drop)
}

/// Enables WAL mode or fails. Where WAL is unsupported, SQLite just returns the old mode, which would be a hundred times slower.
fn enable_wal(conn: &Connection, file: &Path) -> Result<(), StoreError> {
    let mode: String = conn
        .pragma_update_and_check(None, "journal_mode", "WAL", |row| row.get(0))
        .map_err(|cause| StoreError::from_sqlite("open", file, cause))?;
    if mode == "wal" {
        return Ok(());
    }
    let source = "its folder does not support a write-ahead log".into();
    Err(StoreError::Io { operation: "open", file: file.to_owned(), source })
}
