//! The rows of the Redis keyspace. [`Change`] describes their contents. Reads include the pending changes of the journal.

use crate::journal::Pending;
use onceover_keyspace::{Bytes, Change, KeyId, KeyRow, Kind};
use rusqlite::types::{FromSqlError, Type};
use rusqlite::{Connection, Error, Result, Row, params};
use std::collections::BTreeMap;

/// Writes within the caller's transaction.
pub(crate) fn write(conn: &Connection, changes: &[Change]) -> Result<()> {
    let mut put_key = conn.prepare_cached("REPLACE INTO redis_keys VALUES (?1, ?2, ?3, ?4, ?5, ?6)")?;
    let mut delete_key = conn.prepare_cached("DELETE FROM redis_keys WHERE id = ?1")?;
    let mut put_element = conn.prepare_cached("REPLACE INTO redis_elements VALUES (?1, ?2, ?3)")?;
    let mut delete_element = conn.prepare_cached("DELETE FROM redis_elements WHERE key_id = ?1 AND name = ?2")?;
    let mut delete_elements = conn.prepare_cached("DELETE FROM redis_elements WHERE key_id = ?1")?;
    for change in changes {
        match change {
            Change::PutKey(KeyRow { id, db, name, kind, expires_at, value }) => {
                put_key.execute(params![id, db, &**name, kind.name(), expires_at, value.as_deref()])
            }
            Change::DeleteKey { id, has_elements: false } => delete_key.execute([id]),
            Change::DeleteKey { id, .. } => delete_key.execute([id]).and_then(|_| delete_elements.execute([id])),
            Change::PutElement { key, name, value } => put_element.execute(params![key, &**name, &**value]),
            Change::DeleteElement { key, name } => delete_element.execute(params![key, &**name]),
        }?;
    }
    Ok(())
}

/// Returns each key followed by its elements. An element without a key is returned too, so that loading reports it.
pub(crate) fn read(conn: &Connection, pending: &Pending) -> Result<Vec<Change>> {
    let mut statement = conn.prepare(
        "SELECT id, NULL AS element, value, db, name, type, expires_at_ms FROM redis_keys
         UNION ALL SELECT key_id, name, value, NULL, NULL, NULL, NULL FROM redis_elements
         ORDER BY 1, 2",
    )?;
    let mut rows = statement.query_map([], change)?.collect::<Result<_>>()?;
    pending.overlay(&mut rows, |_| true);
    Ok(rows)
}

/// Returns each wanted key followed by its elements.
pub(crate) fn read_wanted(
    conn: &Connection,
    pending: &Pending,
    is_wanted: &dyn Fn(u8, &[u8]) -> bool,
) -> Result<Vec<Change>> {
    let mut keys = conn.prepare("SELECT id, NULL, value, db, name, type, expires_at_ms FROM redis_keys ORDER BY id")?;
    let mut elements =
        conn.prepare("SELECT key_id, name, value FROM redis_elements WHERE key_id = ?1 ORDER BY name")?;
    let mut wanted = BTreeMap::new();
    let mut rows = keys.query([])?;
    while let Some(row) = rows.next()? {
        let id = row.get(0)?;
        if is_wanted(row.get(3)?, row.get_ref(4)?.as_blob()?) && !pending.supersedes((id, None)) {
            wanted.insert(id, change(row)?);
        }
    }
    for row in pending.key_rows().filter(|row| is_wanted(row.db, &row.name)) {
        wanted.insert(row.id, Change::PutKey(row.clone()));
    }
    let mut found = Vec::new();
    for (id, key) in &wanted {
        found.push(key.clone());
        for element in elements.query_map([id], change)? {
            found.push(element?);
        }
    }
    pending.overlay(&mut found, |id| wanted.contains_key(&id));
    Ok(found)
}

pub(crate) fn read_queue_markers(conn: &Connection, pending: &Pending) -> Result<Vec<Change>> {
    let mut statement = conn.prepare(
        "SELECT id, NULL, substr(value, 1, 4096), db, name, type, expires_at_ms FROM redis_keys
         WHERE type = 'stream' OR substr(name, -3) = CAST(':id' AS BLOB) OR substr(name, -5) = CAST(':meta' AS BLOB)",
    )?;
    let mut rows: Vec<Change> = statement.query_map([], change)?.collect::<Result<_>>()?;
    rows.retain(|row| !pending.supersedes(row.row()));
    rows.extend(pending.key_rows().cloned().map(Change::PutKey));
    Ok(rows)
}

pub(crate) fn has_keys(conn: &Connection, pending: &Pending) -> Result<bool> {
    for id in conn.prepare("SELECT id FROM redis_keys")?.query_map([], |row| row.get(0))? {
        if !pending.supersedes((id?, None)) {
            return Ok(true);
        }
    }
    Ok(pending.key_rows().next().is_some())
}

/// Returns the highest key ID in the tables.
pub(crate) fn last_id(conn: &Connection) -> Result<Option<KeyId>> {
    conn.prepare_cached("SELECT max(id) FROM redis_keys")?.query_row([], |row| row.get(0))
}

fn change(row: &Row) -> Result<Change> {
    let invalid = |column, cause: FromSqlError| Error::FromSqlConversionFailure(column, Type::Blob, cause.into());
    let optional = |column| {
        let bytes = row.get_ref(column)?.as_blob_or_null().map_err(|cause| invalid(column, cause))?;
        Ok::<_, Error>(bytes.map(Bytes::from))
    };
    let required = |column| optional(column)?.ok_or_else(|| invalid(column, FromSqlError::InvalidType));
    if let Some(name) = optional(1)? {
        return Ok(Change::PutElement { key: row.get(0)?, name, value: required(2)? });
    }
    let kind = row.get_ref(5)?.as_str().ok().and_then(Kind::from_name);
    Ok(Change::PutKey(KeyRow {
        id: row.get(0)?,
        db: row.get(3)?,
        name: required(4)?,
        kind: kind.ok_or_else(|| invalid(5, FromSqlError::InvalidType))?,
        expires_at: row.get(6)?,
        value: optional(2)?,
    }))
}
