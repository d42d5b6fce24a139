//! Returns the database's free pages to the file system.
//!
//! This is done in small steps, and some free pages are kept for new jobs. SQLite moves pages from the end of the file into free ones,
//! which requires `auto_vacuum` to track the references to each page. An older file without that setting is rewritten at startup if it is
//! small enough.

use rusqlite::Connection;
use std::time::Duration;

/// The value of `PRAGMA auto_vacuum` for incremental mode.
const INCREMENTAL: i64 = 2;

/// Pages moved per step (512 KiB), which takes a few milliseconds.
const STEP_PAGES: i64 = 128;

pub(crate) const STEP_INTERVAL: Duration = Duration::from_millis(50);

/// The free pages to keep: 1 MiB, plus one for every `USED_PAGES_PER_FREE` pages in use.
const FREE_PAGES_MIN: i64 = 256;
const USED_PAGES_PER_FREE: i64 = 4;

/// Up to this many used pages (32 MiB), rewriting a file takes less time than the rest of startup.
const REWRITTEN_PAGES_MAX: i64 = 8_192;

/// The result of one vacuum step.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum VacuumStep {
    /// There was nothing to reclaim.
    Idle,
    /// Some space was reclaimed, and more remains.
    InProgress,
    /// The remaining space was reclaimed.
    Done,
}

/// Enables incremental vacuum. Must run before the first table is created.
pub(crate) fn prepare_new(conn: &Connection) -> rusqlite::Result<()> {
    conn.pragma_update(None, "auto_vacuum", INCREMENTAL)
}

/// Enables incremental vacuum for copies made through this connection. Returns whether the file itself already has it.
pub(crate) fn prepare_copies(conn: &Connection) -> rusqlite::Result<bool> {
    let mode: i64 = conn.pragma_query_value(None, "auto_vacuum", |row| row.get(0))?;
    if mode != INCREMENTAL {
        conn.pragma_update(None, "auto_vacuum", INCREMENTAL)?;
    }
    Ok(mode == INCREMENTAL)
}

/// Rewrites a small file to enable incremental vacuum. Runs at startup, before any client is waiting.
pub(crate) fn prepare_old(conn: &Connection) -> rusqlite::Result<()> {
    if !prepare_copies(conn)? && pages(conn)?.0 <= REWRITTEN_PAGES_MAX {
        conn.execute_batch("VACUUM")?;
    }
    Ok(())
}

/// Rewrites the database from its rows, which drops the bytes that deleted rows have left in free pages and between other rows.
pub(crate) fn rewrite(conn: &Connection) -> rusqlite::Result<()> {
    // SQLite builds a complete copy first, which may not fit in memory.
    if pages(conn)?.0 > REWRITTEN_PAGES_MAX {
        conn.pragma_update(None, "temp_store", "FILE")?;
    }
    let rewritten = conn.execute_batch("VACUUM");
    conn.pragma_update(None, "temp_store", "MEMORY")?;
    rewritten
}

/// Runs one incremental vacuum step.
pub(crate) fn vacuum_step(conn: &Connection) -> rusqlite::Result<VacuumStep> {
    let (used, free) = pages(conn)?;
    let more = free - (FREE_PAGES_MIN + used / USED_PAGES_PER_FREE);
    if more <= 0 || conn.pragma_query_value(None, "auto_vacuum", |row| row.get::<_, i64>(0))? != INCREMENTAL {
        return Ok(VacuumStep::Idle);
    }
    let mut step = conn.prepare_cached("PRAGMA incremental_vacuum(128)")?;
    let mut moved = step.query([])?;
    while moved.next()?.is_some() {}
    Ok(if more > STEP_PAGES { VacuumStep::InProgress } else { VacuumStep::Done })
}

/// Returns the numbers of used and free pages.
fn pages(conn: &Connection) -> rusqlite::Result<(i64, i64)> {
    let number = |query| conn.prepare_cached(query)?.query_row([], |row| row.get::<_, i64>(0));
    let free = number("PRAGMA freelist_count")?;
    Ok((number("PRAGMA page_count")? - free, free))
}

#[cfg(test)]
#[path = "space_tests.rs"]
mod space_tests;
