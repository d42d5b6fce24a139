//! Moves unreadable rows to the `set_aside` table, so that one damaged row does not stop the broker. Each row is stored as the SQL
//! statement that would restore it.
//!
//! Nothing is discarded: a job is moved with its payload, its result and its keys that have no TTL. A key with a TTL is held until it
//! expires, unless it was recorded only in the job's row and that row's spec is unreadable. A file with too many damaged rows is rejected
//! as corrupt.

use crate::error::StoreError;
use rusqlite::types::Value;
use rusqlite::{Connection, params};
use std::path::Path;

/// A file with more unreadable rows than this is rejected.
const ROWS_MAX: usize = 100;

/// Gives a key with a TTL its own row if it is recorded only in its job's row (`took_key`).
const KEEP_TTL_KEY: &str = "
INSERT INTO dedup_keys (entry, queue, key, is_payload_hash, owner_generation, owner_id, ttl_ms, expires_at_ms,
    registered_at_ms)
SELECT generation + 1, json_extract(spec, '$.queue'), dedup_key, coalesce(json_extract(spec, '$.dedup.from_hash'), 0),
    generation, id, json_extract(spec, '$.dedup.ttl'), created_at_ms + json_extract(spec, '$.dedup.ttl'), created_at_ms
FROM jobs
WHERE generation = ?1 AND took_key = 1 AND generation + 1 NOT IN (SELECT entry FROM dedup_keys)
    AND CASE WHEN json_valid(spec) THEN json_extract(spec, '$.dedup.ttl') NOT NULL
        AND json_extract(spec, '$.dedup.keep_last') IS NOT 1 END";

/// Runs after `KEEP_TTL_KEY`. Without it, restoring the job's row would record the key twice.
const CLEAR_TOOK_KEY: &str = "
UPDATE jobs SET took_key = 0 WHERE generation = ?1 AND generation + 1 IN (SELECT entry FROM dedup_keys)";

/// Selects the chunks of a job's payload.
const JOB_CHUNKS: &str = "number = (SELECT payload FROM jobs WHERE generation = ?1 AND typeof(payload) = 'integer')";

/// A row that cannot be read.
#[derive(Debug)]
pub(crate) struct UnreadableRow {
    pub(crate) table: &'static str,
    /// The row's primary key.
    pub(crate) row: Value,
    /// The primary key as text, for messages.
    pub(crate) name: String,
    pub(crate) reason: String,
}

impl UnreadableRow {
    fn text(&self) -> String {
        format!("table {}, row {}: {}", self.table, self.name, self.reason)
    }
}

/// Moves the rows in one transaction, and returns a warning for the user.
pub(crate) fn set_aside(
    conn: &mut Connection,
    file: &Path,
    unreadable: &[UnreadableRow],
) -> Result<String, StoreError> {
    let Some(first) = unreadable.first() else { return Ok(String::new()) };
    let more = match unreadable.len() - 1 {
        0 => String::new(),
        more => format!(" (and {more} more)"),
    };
    if unreadable.len() > ROWS_MAX {
        let what = format!("{}{more}", first.text());
        return Err(StoreError::Corrupt { operation: "read", file: file.to_owned(), what });
    }
    move_all(conn, unreadable).map_err(|cause| StoreError::from_sqlite("set aside unreadable rows in", file, cause))?;
    for row in unreadable {
        tracing::error!(file = %file.display(), "moved an unreadable row to the set_aside table: {}", row.text());
    }
    let rows = if unreadable.len() == 1 { "An unreadable row was" } else { "Unreadable rows were" };
    Ok(format!(
        "{rows} moved to the database's set_aside table: {}{more}. The rest of the data was loaded. File: {}",
        first.text(),
        file.display()
    ))
}

fn move_all(conn: &mut Connection, unreadable: &[UnreadableRow]) -> rusqlite::Result<()> {
    let turn = conn.transaction()?;
    for UnreadableRow { table, row, name: _, reason } in unreadable {
        match *table {
            "jobs" => {
                turn.execute(KEEP_TTL_KEY, [row])?;
                turn.execute(CLEAR_TOOK_KEY, [row])?;
                move_rows(&turn, "pieces", JOB_CHUNKS, row, "its job was set aside")?;
                move_rows(&turn, "jobs", "generation = ?1", row, reason)?;
                move_rows(&turn, "job_states", "generation = ?1", row, reason)?;
                move_rows(&turn, "results", "generation = ?1", row, "its job was set aside")?;
                let kept_alive = "owner_generation = ?1 AND expires_at_ms IS NULL";
                move_rows(&turn, "dedup_keys", kept_alive, row, "its owner was set aside")?;
            }
            "dedup_keys" => move_rows(&turn, "dedup_keys", "entry = ?1", row, reason)?,
            "schedules" => move_rows(&turn, "schedules", "number = ?1", row, reason)?,
            "dependency_ends" => move_rows(&turn, "dependency_ends", "number = ?1", row, reason)?,
            "taken_lists" => move_rows(&turn, "taken_lists", "first_generation = ?1", row, reason)?,
            "queues" => move_rows(&turn, "queues", "name = ?1", row, reason)?,
            "group_settings" => move_rows(&turn, "group_settings", "rowid = ?1", row, reason)?,
            "webhooks" => move_rows(&turn, "webhooks", "id = ?1", row, reason)?,
            other => move_rows(&turn, other, "generation = ?1", row, reason)?,
        }
    }
    turn.commit()
}

fn move_rows(conn: &Connection, table: &str, which: &str, row: &Value, reason: &str) -> rusqlite::Result<()> {
    let mut columns = conn.prepare("SELECT name FROM pragma_table_info(?1)")?;
    let columns: Vec<String> = columns.query_map([table], |row| row.get(0))?.collect::<Result<_, _>>()?;
    // SQLite's `quote` truncates text at the first NUL, so such text is written in hexadecimal.
    let cell = |name: &String| {
        format!(
            "CASE WHEN typeof({name}) = 'text' AND instr({name}, char(0)) > 0 \
             THEN 'CAST(X''' || hex({name}) || ''' AS TEXT)' ELSE quote({name}) END"
        )
    };
    let cells: Vec<String> = columns.iter().map(cell).collect();
    let copy = format!(
        "INSERT INTO set_aside (at_ms, source, reason, statement)
         SELECT CAST((julianday('now') - 2440587.5) * 86400000 AS INTEGER), '{table}', ?2,
             'INSERT INTO {table} ({}) VALUES (' || {} || ');'
         FROM {table} WHERE {which}",
        columns.join(", "),
        cells.join(" || ', ' || ")
    );
    conn.execute(&copy, params![row, reason])?;
    conn.execute(&format!("DELETE FROM {table} WHERE {which}"), [row]).map(drop)
}
