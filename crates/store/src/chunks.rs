//! Writes large payloads in chunks (pieces), over several commits before the job's own.
//!
//! Writing a 10 MiB payload (2,500 pages) at once would block all clients. With chunks, other turns run in between, and the job's row
//! stores a payload number instead of the bytes. Each commit deletes one unreferenced chunk, left by a deleted job, an add that created no
//! job, or an interrupted process. Only the payloads of new jobs are chunked. Results, updated payloads and schedules are written whole.

use crate::CHUNK_BYTES;
use onceover_engine::model::ids::Generation;
use onceover_engine::model::job::Blob;
use onceover_engine::model::job_spec::Payload;
use rusqlite::types::{Type, ValueRef};
use rusqlite::{Connection, OptionalExtension, params};
use std::collections::{HashMap, HashSet};
use std::hash::{BuildHasher, Hasher, RandomState};
use std::sync::{Arc, Weak};

const PUT_CHUNK: &str = "INSERT INTO pieces (number, place, length, bytes) VALUES (?1, ?2, ?3, ?4)";
const READ_CHUNKS: &str = "SELECT length, bytes FROM pieces WHERE number = ?1 ORDER BY place";
const DELETE_CHUNK: &str = "
DELETE FROM pieces WHERE number = ?1 AND place = (SELECT max(place) FROM pieces WHERE number = ?1)";

/// Tracks chunked payloads. Every load rebuilds it, which discards the state of a failed commit.
#[derive(Debug, Default)]
pub(crate) struct ChunkStore {
    /// The last payload number assigned.
    last: i64,
    /// Payloads that no row refers to yet.
    staged: Vec<Staged>,
    /// Payload numbers by job.
    by_job: HashMap<Generation, i64>,
    /// The numbers of payloads to delete.
    garbage: Vec<i64>,
}

#[derive(Debug)]
struct Staged {
    /// Identifies the payload by its address, which cannot be reused while this weak reference exists.
    payload: Weak<[u8]>,
    number: i64,
    /// Bytes written so far.
    written: usize,
}

impl Staged {
    fn is_same_payload(&self, payload: &Payload) -> bool {
        is_same_payload(&self.payload, payload)
    }
}

/// Compares payloads by address, not by content.
pub(crate) fn is_same_payload(known: &Weak<[u8]>, payload: &Payload) -> bool {
    std::ptr::addr_eq(known.as_ptr(), Arc::as_ptr(payload))
}

impl ChunkStore {
    /// Writes the next chunk, if any. Returns whether the whole payload has been written.
    pub(crate) fn stage(&mut self, conn: &Connection, payload: &Payload) -> rusqlite::Result<bool> {
        let at = self.staged.iter().position(|staged| staged.is_same_payload(payload)).unwrap_or_else(|| {
            self.last += 1;
            self.staged.push(Staged { payload: Arc::downgrade(payload), number: self.last, written: 0 });
            self.staged.len() - 1
        });
        let Staged { number, written, .. } = &mut self.staged[at];
        let rest = &payload[*written..];
        if rest.is_empty() {
            return Ok(true);
        }
        let chunk = &rest[..rest.len().min(CHUNK_BYTES)];
        let values = params![*number, (*written / CHUNK_BYTES) as i64, payload.len() as i64, chunk];
        conn.prepare_cached(PUT_CHUNK)?.execute(values)?;
        *written += chunk.len();
        Ok(*written == payload.len())
    }

    /// Returns the `payload` column for a new job: the payload number if it is fully staged, otherwise its bytes or NULL.
    pub(crate) fn bind<'b>(&mut self, job: Generation, data: &'b Blob) -> ValueRef<'b> {
        let payload = match data {
            Blob::InMemory(payload) => payload,
            Blob::Absent | Blob::OnDisk => return ValueRef::Null,
        };
        let is_complete = |staged: &Staged| staged.is_same_payload(payload) && staged.written == payload.len();
        match self.staged.iter().position(is_complete) {
            Some(at) => {
                let number = self.staged.swap_remove(at).number;
                self.by_job.insert(job, number);
                ValueRef::Integer(number)
            }
            None => ValueRef::Blob(payload),
        }
    }

    /// Marks a job's chunks for deletion, after the job was deleted or its payload changed.
    pub(crate) fn release(&mut self, job: Generation) {
        if !self.by_job.is_empty() {
            self.garbage.extend(self.by_job.remove(&job));
        }
    }

    /// Deletes one unreferenced chunk, if there is one.
    pub(crate) fn sweep(&mut self, conn: &Connection) -> rusqlite::Result<()> {
        if !self.staged.is_empty() {
            let dropped = self.staged.extract_if(.., |staged| staged.payload.strong_count() == 0);
            self.garbage.extend(dropped.map(|staged| staged.number));
        }
        if let Some(number) = self.garbage.last()
            && conn.prepare_cached(DELETE_CHUNK)?.execute([number])? == 0
        {
            self.garbage.pop();
        }
        Ok(())
    }

    /// Deletes the chunks of all removed payloads at once.
    pub(crate) fn sweep_all(&mut self, conn: &Connection) -> rusqlite::Result<()> {
        while !self.garbage.is_empty() {
            self.sweep(conn)?;
        }
        Ok(())
    }

    /// Resets the state before jobs are loaded. Numbering starts at a random value to avoid reuse: a damaged or set-aside row may refer to
    /// a number that is no longer in the table.
    pub(crate) fn begin_load(&mut self) {
        let anywhere = RandomState::new().build_hasher().finish() >> 2;
        *self = ChunkStore { last: anywhere.cast_signed(), ..ChunkStore::default() };
    }

    /// Records that a loaded job refers to a chunked payload.
    pub(crate) fn add_reference(&mut self, job: Generation, number: i64) {
        self.by_job.insert(job, number);
    }

    /// Marks the payloads that no loaded job refers to for deletion.
    pub(crate) fn end_load(&mut self, conn: &Connection) -> rusqlite::Result<()> {
        let mut numbers = conn.prepare("SELECT DISTINCT number FROM pieces")?;
        let needed: HashSet<i64> = self.by_job.values().copied().collect();
        for number in numbers.query_map([], |row| row.get(0))? {
            let number = number?;
            self.garbage.extend((!needed.contains(&number)).then_some(number));
        }
        Ok(())
    }
}

pub(crate) fn read(conn: &Connection, number: i64) -> rusqlite::Result<Payload> {
    let mut statement = conn.prepare_cached(READ_CHUNKS)?;
    let mut rows = statement.query([number])?;
    let (mut bytes, mut length) = (Vec::new(), 0);
    while let Some(row) = rows.next()? {
        length = row.get::<_, i64>(0)?;
        bytes.extend_from_slice(row.get_ref(1)?.as_blob()?);
    }
    if bytes.is_empty() || i64::try_from(bytes.len()) != Ok(length) {
        let reason = format!("table pieces has {} of the {length} bytes of payload {number}", bytes.len());
        return Err(rusqlite::Error::FromSqlConversionFailure(1, Type::Blob, reason.into()));
    }
    Ok(bytes.into())
}

/// Reads a payload that is stored inline or referenced by number.
pub(crate) fn payload_of(conn: &Connection, cell: ValueRef<'_>) -> rusqlite::Result<Payload> {
    match cell {
        ValueRef::Integer(number) => read(conn, number),
        other => Ok(Payload::from(other.as_blob()?)),
    }
}

/// Runs a query for a job's payload or result.
pub(crate) fn blob_of(
    conn: &Connection,
    statement: &mut rusqlite::CachedStatement<'_>,
    generation: i64,
) -> rusqlite::Result<Option<Payload>> {
    statement.query_row([generation], |row| payload_of(conn, row.get_ref(0)?)).optional()
}

#[cfg(test)]
#[path = "chunks_tests.rs"]
mod chunks_tests;
