//! Makes small commits of the Redis keyspace cheap.
//!
//! One add changes about six pages of the keyspace's tables, and SQLite writes each in full. While small commits follow each other closely,
//! they are appended to `redis_journal` instead, which takes one page. A *fold* later writes their net effect to the tables and empties the
//! journal, in one transaction. So the tables plus the journal are always the committed data, and reading needs no fold.
//!
//! Each row is padded to fill a page, and is overwritten in the next round, because allocating a page would change three more.

mod codec;
mod pending;

pub(crate) use pending::Pending;

use crate::connect::open_existing;
use crate::error::StoreError;
use crate::{keyspace, schema};
use onceover_keyspace::Change;
use rusqlite::{Connection, Error, Result, ffi, params};
use std::path::Path;
use std::time::{Duration, Instant};

const FIRST_FORMAT: u32 = 21;
const ROW_BYTES: usize = 4_000;
/// Limits a fold, for which clients wait, to a few milliseconds.
const ROWS_MAX: i64 = 128;
/// A larger commit fills the pages that it changes, so writing it twice would cost more.
const COMMIT_BYTES_MAX: usize = 32 << 10;
/// How long the tables may lag.
const FOLD_AFTER: Duration = Duration::from_millis(400);
/// Commits that are further apart would share a fold with too few others.
const COMMIT_INTERVAL_MAX: Duration = Duration::from_millis(100);

const PUT_ROW: &str = "REPLACE INTO redis_journal VALUES (?1, ?2, ?3, ?4)";
const READ_ROWS: &str = "SELECT number, round, length, changes FROM redis_journal
    WHERE round = (SELECT max(round) FROM redis_journal) ORDER BY number";

/// Mirrors the committed journal. It changes only after a commit has succeeded.
#[derive(Debug, Default)]
pub(crate) struct Journal {
    pub(crate) pending: Pending,
    round: i64,
    last_row: Row,
    last_commit_at: Option<Instant>,
    /// `None` if the table has no rows, not even unused ones.
    pub(crate) fold_at: Option<Instant>,
}

#[derive(Debug, Default)]
struct Row {
    number: i64,
    /// Without the padding.
    changes: Vec<u8>,
}

impl Journal {
    /// Reads what an earlier process has left.
    pub(crate) fn read(conn: &Connection) -> Result<Journal> {
        let mut journal = Journal::default();
        let mut encoded = Vec::new();
        let mut statement = conn.prepare(READ_ROWS)?;
        let mut rows = statement.query([])?;
        for number in 0.. {
            let Some(row) = rows.next()? else { break };
            let (round, changes) = parse_row(row, number).ok_or_else(damaged)?;
            encoded.extend_from_slice(changes);
            journal.round = round;
            journal.last_row = Row { number, changes: changes.to_vec() };
            journal.fold_at = Some(Instant::now());
        }
        journal.pending = codec::decode(&encoded).ok_or_else(damaged)?;
        Ok(journal)
    }

    /// Writes the changes to the journal or the tables. `commit` must commit the caller's transaction.
    pub(crate) fn commit(
        &mut self,
        conn: &Connection,
        now: Instant,
        changes: &[Change],
        commit: impl FnOnce() -> Result<()>,
    ) -> Result<()> {
        if changes.is_empty() {
            return commit();
        }
        let is_frequent = self.last_commit_at.replace(now).is_some_and(|at| now - at <= COMMIT_INTERVAL_MAX);
        let is_small = changes.iter().map(Change::bytes).sum::<usize>() <= COMMIT_BYTES_MAX;
        if !is_frequent || !is_small || self.last_row.number >= ROWS_MAX {
            return self.fold(conn, now, || keyspace::write(conn, changes).and_then(|()| commit()));
        }
        let last_row = self.append(conn, changes)?;
        commit()?;
        self.last_row = last_row;
        self.fold_at.get_or_insert(now + FOLD_AFTER);
        for change in changes {
            self.pending.apply(change.clone());
        }
        Ok(())
    }

    /// Folds the journal, or clears it if it was not used since the last fold. A failure postpones the next attempt.
    pub(crate) fn maintain(&mut self, conn: &Connection, now: Instant) -> Result<()> {
        self.fold_at = Some(now + FOLD_AFTER);
        if self.pending.is_empty() {
            return self.clear(conn);
        }
        let transaction = begin(conn)?;
        self.fold(conn, now, || transaction.commit())
    }

    /// Folds the journal and deletes its rows, which can still hold the data of deleted keys.
    pub(crate) fn clear(&mut self, conn: &Connection) -> Result<()> {
        if self.fold_at.is_some() {
            let transaction = begin(conn)?;
            self.write_pending(conn)?;
            conn.execute("DELETE FROM redis_journal", [])?;
            transaction.commit()?;
            *self = Journal::default();
        }
        Ok(())
    }

    fn fold(&mut self, conn: &Connection, now: Instant, commit: impl FnOnce() -> Result<()>) -> Result<()> {
        if self.pending.is_empty() {
            return commit();
        }
        self.write_pending(conn)?;
        put_row(conn, 0, self.round + 1, &[])?;
        commit()?;
        self.pending = Pending::default();
        self.round += 1;
        self.last_row = Row::default();
        self.fold_at = Some(now + FOLD_AFTER);
        Ok(())
    }

    fn write_pending(&self, conn: &Connection) -> Result<()> {
        keyspace::write(conn, &self.pending.changes(keyspace::last_id(conn)?))
    }

    /// Returns the new last row.
    fn append(&self, conn: &Connection, changes: &[Change]) -> Result<Row> {
        let mut number = self.last_row.number;
        let mut encoded = Vec::with_capacity(2 * ROW_BYTES);
        encoded.extend_from_slice(&self.last_row.changes);
        let stored_len = encoded.len();
        codec::encode(changes, &self.pending, &mut encoded);
        // Starting a new row can save a page.
        if (encoded.len() - stored_len).div_ceil(ROW_BYTES) < encoded.len().div_ceil(ROW_BYTES) {
            encoded.drain(..stored_len);
            number += 1;
        }
        while encoded.len() > ROW_BYTES {
            put_row(conn, number, self.round, encoded.drain(..ROW_BYTES).as_slice())?;
            number += 1;
        }
        put_row(conn, number, self.round, &encoded)?;
        Ok(Row { number, changes: encoded })
    }
}

/// Completes the tables in a copy of the database `source`, which may have any format.
pub(crate) fn fold_copy(copy: &Path, source: &Path) -> Result<(), StoreError> {
    let failed = |cause| StoreError::from_sqlite("write", copy, cause);
    let conn = open_existing(copy).map_err(failed)?;
    if schema::format(&conn, copy)? < FIRST_FORMAT {
        return Ok(());
    }
    let mut journal = Journal::read(&conn).map_err(|cause| StoreError::from_sqlite("copy", source, cause))?;
    // A backup has no bytes of deleted data.
    conn.pragma_update_and_check(None, "secure_delete", true, |_| Ok(())).map_err(failed)?;
    journal.clear(&conn).map_err(failed)
}

fn begin(conn: &Connection) -> Result<rusqlite::Transaction<'_>> {
    rusqlite::Transaction::new_unchecked(conn, rusqlite::TransactionBehavior::Immediate)
}

fn put_row(conn: &Connection, number: i64, round: i64, changes: &[u8]) -> Result<()> {
    let mut padded = [0; ROW_BYTES];
    padded[..changes.len()].copy_from_slice(changes);
    conn.prepare_cached(PUT_ROW)?.execute(params![number, round, changes.len() as i64, &padded[..]]).map(drop)
}

/// Returns the round and the changes, unless the row is malformed or has another number.
fn parse_row<'a>(row: &'a rusqlite::Row<'_>, number: i64) -> Option<(i64, &'a [u8])> {
    let round = row.get(1).ok()?;
    let len = row.get::<_, u16>(2).ok()?;
    let changes = row.get_ref(3).ok()?.as_blob().ok()?.get(..usize::from(len))?;
    let is_valid = row.get::<_, i64>(0).ok()? == number && (0..i64::MAX / 2).contains(&round);
    is_valid.then_some((round, changes))
}

fn damaged() -> Error {
    let message = "table redis_journal has a missing or malformed row";
    Error::SqliteFailure(ffi::Error::new(ffi::SQLITE_CORRUPT), Some(message.to_owned()))
}

#[cfg(test)]
mod journal_tests;
