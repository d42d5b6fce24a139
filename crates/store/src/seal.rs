//! Whether a database and the log beside it belong together.
//!
//! SQLite plays any log that lies beside a database into it, also that of the file which lay there before, and damages it. And
//! a database that was copied without its log lacks what stood in there, without a word. So a number stands in the table `meta`
//! and grows by one whenever the log is about to be checkpointed, and by one when a new log begins. In the file itself, without
//! its log, the number is odd as long as something is missing there. The second number is that of the file when its log began:
//! a file with a smaller one is another, or an older copy of this one.

use crate::backup::remove;
use crate::connect::{BUSY_WAIT, open_existing};
use crate::error::StoreError;
use crate::identify::{is_in_log_mode, open_alone};
use crate::lock_file::beside;
use rusqlite::config::DbConfig;
use rusqlite::{Connection, ErrorCode, params};
use std::fs;
use std::hash::{BuildHasher, RandomState};
use std::path::{Path, PathBuf};
use std::time::Duration;

const READ: &str = "SELECT coalesce((SELECT value FROM meta WHERE name = 'log_begun_at'), 0),
    coalesce((SELECT value FROM meta WHERE name = 'log'), 0)";
const WRITE: &str = "REPLACE INTO meta (name, value) VALUES ('log_begun_at', ?1), ('log', ?2)";

/// Of a database; 0 in those that have none yet.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Numbers {
    log_begun_at: i64,
    now: i64,
}

impl Numbers {
    fn read(conn: &Connection) -> rusqlite::Result<Numbers> {
        conn.query_row(READ, [], |row| Ok(Numbers { log_begun_at: row.get(0)?, now: row.get(1)? }))
    }

    fn write(self, conn: &Connection) -> rusqlite::Result<()> {
        conn.prepare_cached(WRITE)?.execute(params![self.log_begun_at, self.now]).map(drop)
    }

    /// The next odd number. The first one is any, so that those of two databases have nothing in common.
    fn unmerged(self) -> Numbers {
        let now = if self.now == 0 { (RandomState::new().hash_one(0) >> 2).cast_signed() } else { self.now + 1 };
        Numbers { now: now | 1, ..self }
    }
}

/// Before the log is checkpointed: a copy of the file that is made meanwhile is told to be one.
pub(crate) fn announce(conn: &Connection) -> rusqlite::Result<()> {
    at_once(conn, || Numbers::read(conn)?.unmerged().write(conn))
}

/// Checkpoints the log and begins a new one. False when somebody still reads the log: then it goes on.
pub(crate) fn seal(conn: &Connection, merge: impl FnOnce(&Connection) -> bool) -> rusqlite::Result<bool> {
    at_once(conn, || {
        let unmerged = Numbers::read(conn)?.unmerged();
        unmerged.write(conn)?;
        // Nobody else writes, so that the file is now what it was at this very number.
        let is_merged = merge(conn);
        let log_begun_at = if is_merged { unmerged.now } else { unmerged.log_begun_at };
        Numbers { log_begun_at, now: unmerged.now + 1 }.write(conn)?;
        Ok(is_merged)
    })
}

/// Before the end: the file lacks nothing once the log is checkpointed.
pub(crate) fn settle(conn: &Connection) -> rusqlite::Result<()> {
    let Numbers { log_begun_at, now } = Numbers::read(conn)?;
    if now % 2 == 1 { at_once(conn, || Numbers { log_begun_at, now: now + 1 }.write(conn)) } else { Ok(()) }
}

/// It can wait until another program is done with the file; those who wait for an answer cannot.
pub(crate) fn at_once<T>(conn: &Connection, work: impl FnOnce() -> rusqlite::Result<T>) -> rusqlite::Result<T> {
    conn.busy_timeout(Duration::ZERO)?;
    let done = work();
    conn.busy_timeout(BUSY_WAIT)?;
    done
}

/// What lies beside a database.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Log {
    /// Its log, or nothing, and nothing is missing.
    Fits,
    /// The log of another database, or of this one at another time.
    Strange,
    /// Nothing, but something is missing.
    Missing,
}

/// Checks a database that nobody in this process has open. Neither file is changed.
pub(crate) fn log_of(file: &Path) -> Log {
    let alone = open_alone(file).and_then(|conn| Numbers::read(&conn));
    let has_log = beside(file, "-wal").metadata().is_ok_and(|found| found.len() > 0);
    match alone {
        // Damaged, perhaps because it was copied while pages were written.
        Err(_) if !has_log && is_in_log_mode(file) => Log::Missing,
        Err(_) => Log::Fits,
        Ok(alone) if !has_log && alone.now % 2 == 1 => Log::Missing,
        Ok(_) if !has_log => Log::Fits,
        // Whole copies are made in the old mode, and we write in no other than the log's.
        Ok(_) if !is_in_log_mode(file) => Log::Strange,
        Ok(alone) => match with_log(file).and_then(|conn| Numbers::read(&conn)) {
            // Equal numbers prove nothing: a log of a file with another page layout may not have replaced the page that holds them.
            Ok(both) if both == alone && is_damaged_by_log(file) => Log::Strange,
            Ok(both) if (both.log_begun_at..=both.now).contains(&alone.now) => Log::Fits,
            Ok(_) => Log::Strange,
            // All that was read is sound in the file, so the log's pages are those of another one.
            Err(cause) => match cause.sqlite_error_code() {
                Some(ErrorCode::DatabaseCorrupt | ErrorCode::NotADatabase | ErrorCode::Unknown) => Log::Strange,
                _ => Log::Fits,
            },
        },
    }
}

/// Returns whether the database is intact without its log, and damaged with it. This reads the whole file.
fn is_damaged_by_log(file: &Path) -> bool {
    let is_damaged = match with_log(file).and_then(quick_check) {
        Ok(verdict) => verdict != "ok",
        Err(cause) => cause.sqlite_error_code() == Some(ErrorCode::DatabaseCorrupt),
    };
    is_damaged && refuse_torn(file).is_ok()
}

fn quick_check(conn: Connection) -> rusqlite::Result<String> {
    conn.query_row("PRAGMA quick_check(1)", [], |row| row.get(0))
}

fn with_log(file: &Path) -> rusqlite::Result<Connection> {
    let conn = open_existing(file)?;
    // It leaves nothing in memory that is shared.
    conn.pragma_update_and_check(None, "locking_mode", "EXCLUSIVE", |_| Ok(()))?;
    // Else the log would be checkpointed now.
    conn.set_db_config(DbConfig::SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, true)?;
    Ok(conn)
}

/// Moves what lies beside a missing or another database out of SQLite's way. Says where it is now.
pub(crate) fn set_log_aside(file: &Path) -> Result<Option<PathBuf>, StoreError> {
    let failed = |cause| StoreError::from_io("move aside the write-ahead log of", file, cause);
    let mut moved = None;
    for suffix in ["-wal", "-journal"] {
        let log = beside(file, suffix);
        if !log.metadata().is_ok_and(|found| found.len() > 0) {
            continue;
        }
        let names = (1..).map(|number: u32| {
            beside(&log, &format!(".kept{}", if number == 1 { String::new() } else { number.to_string() }))
        });
        let name = names.into_iter().find(|name| !name.exists()).expect("names are without end");
        fs::rename(&log, &name).map_err(failed)?;
        moved = Some(name);
    }
    remove(&beside(file, "-shm")).map_err(failed)?;
    Ok(moved)
}

/// Refuses a copy whose pages are of different moments.
pub(crate) fn refuse_torn(file: &Path) -> Result<(), StoreError> {
    match open_alone(file).and_then(quick_check) {
        Ok(verdict) if verdict == "ok" => Ok(()),
        Ok(what) => Err(StoreError::Torn { file: file.to_owned(), what }),
        Err(cause) => match StoreError::from_sqlite("open", file, cause) {
            StoreError::Corrupt { what, .. } => Err(StoreError::Torn { file: file.to_owned(), what }),
            other => Err(other),
        },
    }
}

#[cfg(test)]
#[path = "seal_tests.rs"]
mod seal_tests;
