//! Checks that a database and its write-ahead log (WAL) belong together.
//!
//! SQLite replays any WAL that is next to a database, even one from a previous file at that path, which corrupts the database. And a
//! database that was copied without its WAL silently loses data. To detect both cases, a counter in the `meta` table is incremented before
//! each checkpoint and again when a new WAL starts. Read without the WAL, the counter is odd whenever the file is incomplete. A second
//! value records the file's counter when the WAL started: a file with a smaller counter is a different database or an older copy.

use crate::backup::remove;
use crate::connect::{BUSY_TIMEOUT, open_existing};
use crate::error::StoreError;
use crate::identify::{is_wal_mode, open_immutable};
use crate::lock_file::with_suffix;
use rusqlite::config::DbConfig;
use rusqlite::{Connection, ErrorCode, params};
use std::fs;
use std::hash::{BuildHasher, RandomState};
use std::path::{Path, PathBuf};
use std::time::Duration;

const READ: &str = "SELECT coalesce((SELECT value FROM meta WHERE name = 'log_begun_at'), 0),
    coalesce((SELECT value FROM meta WHERE name = 'log'), 0)";
const WRITE: &str = "REPLACE INTO meta (name, value) VALUES ('log_begun_at', ?1), ('log', ?2)";

/// The two counters of a database. Both are 0 until they are first written.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct WalCounters {
    wal_started_at: i64,
    now: i64,
}

impl WalCounters {
    fn read(conn: &Connection) -> rusqlite::Result<WalCounters> {
        conn.query_row(READ, [], |row| Ok(WalCounters { wal_started_at: row.get(0)?, now: row.get(1)? }))
    }

    fn write(self, conn: &Connection) -> rusqlite::Result<()> {
        conn.prepare_cached(WRITE)?.execute(params![self.wal_started_at, self.now]).map(drop)
    }

    /// Advances to the next odd value. The first value is random, so that the counters of two databases do not overlap.
    fn next_incomplete(self) -> WalCounters {
        let now = if self.now == 0 { (RandomState::new().hash_one(0) >> 2).cast_signed() } else { self.now + 1 };
        WalCounters { now: now | 1, ..self }
    }
}

/// Marks the file as incomplete before a checkpoint, so that a copy made during the checkpoint can be detected.
pub(crate) fn mark_incomplete(conn: &Connection) -> rusqlite::Result<()> {
    without_waiting(conn, || WalCounters::read(conn)?.next_incomplete().write(conn))
}

/// Checkpoints the WAL and starts a new one. Returns false if a reader is still using the WAL, which then continues.
pub(crate) fn restart_wal(conn: &Connection, merge: impl FnOnce(&Connection) -> bool) -> rusqlite::Result<bool> {
    without_waiting(conn, || {
        let unmerged = WalCounters::read(conn)?.next_incomplete();
        unmerged.write(conn)?;
        // There is no other writer, so the checkpointed file matches exactly this counter value.
        let is_merged = merge(conn);
        let wal_started_at = if is_merged { unmerged.now } else { unmerged.wal_started_at };
        WalCounters { wal_started_at, now: unmerged.now + 1 }.write(conn)?;
        Ok(is_merged)
    })
}

/// Makes the counter even, so that the file counts as complete once the WAL is checkpointed.
pub(crate) fn mark_complete(conn: &Connection) -> rusqlite::Result<()> {
    let WalCounters { wal_started_at, now } = WalCounters::read(conn)?;
    if now % 2 == 1 {
        without_waiting(conn, || WalCounters { wal_started_at, now: now + 1 }.write(conn))
    } else {
        Ok(())
    }
}

/// Runs `work` without a busy timeout, so that clients do not have to wait for another program's lock.
pub(crate) fn without_waiting<T>(conn: &Connection, work: impl FnOnce() -> rusqlite::Result<T>) -> rusqlite::Result<T> {
    conn.busy_timeout(Duration::ZERO)?;
    let done = work();
    conn.busy_timeout(BUSY_TIMEOUT)?;
    done
}

/// The status of the WAL next to a database.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum WalStatus {
    /// The WAL matches, or there is no WAL and the database is complete.
    Matches,
    /// The WAL belongs to another database, or to this one at another time.
    Foreign,
    /// There is no WAL, and the database is incomplete.
    Missing,
}

/// Checks the WAL of a database that is not open in this process. Changes neither file.
pub(crate) fn wal_status(file: &Path) -> WalStatus {
    let alone = open_immutable(file).and_then(|conn| WalCounters::read(&conn));
    let has_log = with_suffix(file, "-wal").metadata().is_ok_and(|found| found.len() > 0);
    match alone {
        // The file is damaged, perhaps because it was copied during a write.
        Err(_) if !has_log && is_wal_mode(file) => WalStatus::Missing,
        Err(_) => WalStatus::Matches,
        Ok(alone) if !has_log && alone.now % 2 == 1 => WalStatus::Missing,
        Ok(_) if !has_log => WalStatus::Matches,
        // Backups use rollback journal mode and the broker writes only in WAL mode, so this WAL cannot belong to the file.
        Ok(_) if !is_wal_mode(file) => WalStatus::Foreign,
        Ok(alone) => match open_with_wal(file).and_then(|conn| WalCounters::read(&conn)) {
            // Equal numbers prove nothing: a log of a file with another page layout may not have replaced the page that holds them.
            Ok(both) if both == alone && is_damaged_by_wal(file) => WalStatus::Foreign,
            Ok(both) if (both.wal_started_at..=both.now).contains(&alone.now) => WalStatus::Matches,
            Ok(_) => WalStatus::Foreign,
            // The same read succeeded without the WAL, so the WAL's pages belong to another database.
            Err(cause) => match cause.sqlite_error_code() {
                Some(ErrorCode::DatabaseCorrupt | ErrorCode::NotADatabase | ErrorCode::Unknown) => WalStatus::Foreign,
                _ => WalStatus::Matches,
            },
        },
    }
}

/// Returns whether the database is intact without its log, and damaged with it. This reads the whole file.
fn is_damaged_by_wal(file: &Path) -> bool {
    let is_damaged = match open_with_wal(file).and_then(quick_check) {
        Ok(verdict) => verdict != "ok",
        Err(cause) => cause.sqlite_error_code() == Some(ErrorCode::DatabaseCorrupt),
    };
    is_damaged && check_integrity(file).is_ok()
}

fn quick_check(conn: Connection) -> rusqlite::Result<String> {
    conn.query_row("PRAGMA quick_check(1)", [], |row| row.get(0))
}

fn open_with_wal(file: &Path) -> rusqlite::Result<Connection> {
    let conn = open_existing(file)?;
    // Exclusive mode avoids creating shared memory.
    conn.pragma_update_and_check(None, "locking_mode", "EXCLUSIVE", |_| Ok(()))?;
    // Otherwise closing the connection would checkpoint the WAL.
    conn.set_db_config(DbConfig::SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, true)?;
    Ok(conn)
}

/// Renames a leftover WAL or journal so that SQLite does not replay it. Returns its new path.
pub(crate) fn set_wal_aside(file: &Path) -> Result<Option<PathBuf>, StoreError> {
    let failed = |cause| StoreError::from_io("move aside the write-ahead log of", file, cause);
    let mut moved = None;
    for suffix in ["-wal", "-journal"] {
        let log = with_suffix(file, suffix);
        if !log.metadata().is_ok_and(|found| found.len() > 0) {
            continue;
        }
        let names = (1..).map(|number: u32| {
            with_suffix(&log, &format!(".kept{}", if number == 1 { String::new() } else { number.to_string() }))
        });
        let name = names.into_iter().find(|name| !name.exists()).expect("names are without end");
        fs::rename(&log, &name).map_err(failed)?;
        moved = Some(name);
    }
    remove(&with_suffix(file, "-shm")).map_err(failed)?;
    Ok(moved)
}

/// Rejects a copy whose pages are from different points in time.
pub(crate) fn check_integrity(file: &Path) -> Result<(), StoreError> {
    match open_immutable(file).and_then(quick_check) {
        Ok(verdict) if verdict == "ok" => Ok(()),
        Ok(what) => Err(StoreError::Inconsistent { file: file.to_owned(), what }),
        Err(cause) => match StoreError::from_sqlite("open", file, cause) {
            StoreError::Corrupt { what, .. } => Err(StoreError::Inconsistent { file: file.to_owned(), what }),
            other => Err(other),
        },
    }
}

#[cfg(test)]
#[path = "wal_check_tests.rs"]
mod wal_check_tests;
