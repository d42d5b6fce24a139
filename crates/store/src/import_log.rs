//! Reads the import log. It is written with the engine's other rows, in `writer.rs`.

use onceover_engine::model::ids::Generation;
use onceover_engine::model::import_log::{ImportKind, ImportLogEntry};
use onceover_engine::time::Timestamp;
use rusqlite::{Connection, OptionalExtension, Result, Row, params};

const OF_KIND: &str = "SELECT name, queue, created_at_ms, received_at_ms FROM import_log WHERE kind = ?1";
const OF_NAME: &str = "SELECT name, queue, created_at_ms, received_at_ms FROM import_log WHERE kind = ?1 AND name = ?2";
const START: &str = "SELECT value FROM meta WHERE name = 'import_log_starts_at_generation'";

pub(crate) fn entries(conn: &Connection, kind: ImportKind, name: Option<&str>) -> Result<Vec<ImportLogEntry>> {
    let entry = |row: &Row<'_>| {
        Ok(ImportLogEntry {
            kind,
            name: row.get::<_, String>(0)?.into(),
            queue: row.get::<_, String>(1)?.into(),
            created_at: Timestamp(row.get(2)?),
            received_at: Some(Timestamp(row.get(3)?)).filter(|at| at.0 != 0),
        })
    };
    match name {
        Some(name) => conn.prepare_cached(OF_NAME)?.query_map(params![kind.as_str(), name], entry)?.collect(),
        None => conn.prepare_cached(OF_KIND)?.query_map([kind.as_str()], entry)?.collect(),
    }
}

pub(crate) fn start(conn: &Connection) -> Result<Generation> {
    let start: Option<i64> = conn.prepare_cached(START)?.query_row([], |row| row.get(0)).optional()?;
    Ok(Generation(start.unwrap_or(0).unsigned_abs()))
}
