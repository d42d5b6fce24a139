//! Reads fields of hashes within the byte budget: first their sizes, then the values that are small enough.

use crate::transport::budget::{BATCH_SIZE, Headroom};
use crate::transport::cache::MUTABLE_MAX_AGE;
use crate::transport::connection::Connection;
use crate::transport::value::{list, number, text, undecodable};
use crate::transport::{error, mistyped};
use onceover_backend::budget::batches;
use onceover_backend::{Content, Error};
use redis::{Pipeline, Value, cmd};
use std::collections::HashMap;
use std::time::Duration;

/// Fields that together change whenever a job is added again, started, finished or retried.
pub const VERSION: [&str; 4] = ["timestamp", "processedOn", "finishedOn", "atm"];
/// Fields that can change without changing the version.
const MUTABLE: [&str; 2] = ["data", "progress"];
/// The deduplication key is an identifier, so it is read regardless of its size.
const KEY: &str = "deid";
/// Fields that are short in practice. When sizes cannot be checked, they share a round trip with another field.
const LABELS: [&str; 3] = ["name", KEY, "pb"];
/// Values below this size are cheaper to read again than to cache.
const CACHED_BYTES_MIN: u64 = 256;

#[derive(Clone, Copy, Default)]
pub struct Selection<'a> {
    /// Numbers and IDs, which are read without checking their size. Those of [`VERSION`] are always included.
    pub short: &'a [&'static str],
    /// Fields of any size. Large values are reported by their size.
    pub values: &'a [&'static str],
    /// Fields for which only the size is needed.
    pub sizes: &'a [&'static str],
    /// Whether [`MUTABLE`] fields may come from the cache as long as their size is unchanged.
    pub allow_stale: bool,
    /// The `values` in which invalid UTF-8 is replaced, as Node.js does. Any other such value counts as missing.
    pub lossy: &'a [&'static str],
    /// Lowers the size above which a value is reported only by its size.
    pub value_max: Option<u64>,
}

/// The fields that exist in one hash.
#[derive(Default)]
pub struct Record(HashMap<&'static str, Content>);

impl FromIterator<(&'static str, String)> for Record {
    fn from_iter<I: IntoIterator<Item = (&'static str, String)>>(fields: I) -> Record {
        Record(fields.into_iter().map(|(field, text)| (field, Content::Loaded(text))).collect())
    }
}

impl Record {
    /// Returns whether the hash has none of the selected fields, usually because it does not exist.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns a field, whether it is loaded or not.
    pub fn get(&self, field: &str) -> Option<&Content> {
        self.0.get(field)
    }

    /// Returns the text of a field that is loaded.
    pub fn text(&self, field: &str) -> Option<&str> {
        self.get(field)?.text()
    }

    pub fn take(&mut self, field: &str) -> Option<Content> {
        self.0.remove(field)
    }

    /// Returns a token that changes whenever the job is added again, started, finished or retried.
    pub fn version(&self) -> String {
        VERSION.map(|field| self.text(field).unwrap_or_default()).join("/")
    }

    /// Fetches a field that was too large to be read with the others. `what` names it in the error if Redis has no room.
    pub async fn load(&mut self, conn: &Connection, hash: &str, field: &'static str, what: &str) -> Result<(), Error> {
        if let Some(value) = self.get(field) {
            let loaded = load(conn, hash, field, value, what).await?;
            self.set(field, loaded);
        }
        Ok(())
    }

    pub fn set(&mut self, field: &'static str, value: Option<Content>) {
        match value {
            Some(value) => self.0.insert(field, value),
            None => self.0.remove(field),
        };
    }
}

/// A value that has to be fetched: the index of its hash, its field, and its size if that is known.
#[derive(Clone, Copy)]
struct Fetch {
    row: usize,
    field: &'static str,
    bytes: Option<u64>,
}

/// Reads the selected fields of each hash, and returns one record per hash.
pub async fn read(conn: &Connection, hashes: &[String], selection: Selection<'_>) -> Result<Vec<Record>, Error> {
    let mut records = Vec::with_capacity(hashes.len());
    for hashes in hashes.chunks(BATCH_SIZE) {
        let headroom = conn.headroom().await?;
        let (mut batch, sized) = read_sizes(conn, hashes, selection).await?;
        let fetches = plan(conn, hashes, &mut batch, selection, headroom)?;
        let round_trips = match sized {
            true => batches(&fetches, usize::MAX, headroom.budget(), |fetch| fetch.bytes.unwrap_or(0) as usize),
            false => {
                fetches.chunk_by(|previous, next| previous.row == next.row && LABELS.contains(&next.field)).collect()
            }
        };
        for fetches in round_trips {
            if !sized {
                conn.headroom().await?.check_unsized_read("jobs", "+hstrlen")?;
            }
            fetch(conn, hashes, &mut batch, fetches, selection.lossy, headroom).await?;
        }
        records.append(&mut batch);
    }
    Ok(records)
}

/// Returns the complete value of a field that was read as `value`; `None` if it no longer exists. `what` names the value in the
/// error if Redis has no room to send it.
pub async fn load(
    conn: &Connection,
    hash: &str,
    field: &str,
    value: &Content,
    what: &str,
) -> Result<Option<Content>, Error> {
    match value {
        Content::Loaded(_) => return Ok(Some(value.clone())),
        Content::NotLoaded { bytes: Some(bytes), .. } => conn.current_headroom().await?.check_read(what, *bytes)?,
        Content::NotLoaded { bytes: None, .. } => {
            conn.current_headroom().await?.check_unsized_read(what, "+hstrlen")?
        }
    }
    Ok(list(&conn.query_one(cmd("HMGET").arg(hash).arg(field)).await?).first().and_then(text).map(Content::Loaded))
}

/// Reads the short fields, and marks the others as not loaded. Also returns whether this user may read their sizes.
async fn read_sizes(
    conn: &Connection,
    hashes: &[String],
    selection: Selection<'_>,
) -> Result<(Vec<Record>, bool), Error> {
    let short: Vec<&'static str> = VERSION.iter().chain(selection.short).copied().collect();
    let long: Vec<&'static str> = selection.values.iter().chain(selection.sizes).copied().collect();
    let measured = if conn.is_denied("HSTRLEN") { &[][..] } else { &long[..] };
    let mut commands = Pipeline::new();
    for hash in hashes {
        commands.cmd("HMGET").arg(hash).arg(&short);
        for field in measured {
            commands.cmd("HSTRLEN").arg(hash).arg(field);
        }
    }
    let mut responses = conn.try_query(&commands).await?;
    mistyped::skip(conn, &commands, &mut responses);
    let is_denied = responses.get(1).is_some_and(error::is_unavailable) && !measured.is_empty();
    if is_denied {
        conn.deny("HSTRLEN");
    }
    let sized = !is_denied && measured.len() == long.len();
    let mut records = Vec::with_capacity(hashes.len());
    for responses in responses.chunks(1 + measured.len()) {
        let mut record = Record::default();
        for (field, value) in short.iter().zip(list(&conn.check(responses[0].clone())?)) {
            record.set(field, text(value).map(Content::Loaded));
        }
        let mut sizes = vec![None; long.len()];
        for (size, response) in sizes.iter_mut().zip(&responses[1..]).filter(|_| sized) {
            *size = number(&conn.check(response.clone())?).map(i64::unsigned_abs);
        }
        if !record.is_empty() || sizes.iter().any(|size| size.is_some_and(|size| size > 0)) {
            record.0.extend(long.iter().zip(sizes).map(|(field, size)| (*field, Content::not_loaded(size))));
        }
        records.push(record);
    }
    Ok((records, sized))
}

/// Fills in cached values, and returns those that remain to be fetched, hash by hash with the labels last.
fn plan(
    conn: &Connection,
    hashes: &[String],
    records: &mut [Record],
    selection: Selection<'_>,
    headroom: Headroom,
) -> Result<Vec<Fetch>, Error> {
    let mut fields = selection.values.to_vec();
    fields.sort_by_key(|field| LABELS.contains(field));
    let mut fetches = Vec::new();
    let value_max = selection.value_max.unwrap_or(u64::MAX).min(headroom.value_max() as u64);
    for (row, (hash, record)) in hashes.iter().zip(records).enumerate() {
        // `HSTRLEN` reports 0 for a missing field too.
        for field in selection.sizes {
            if record.get(field).and_then(Content::bytes) == Some(0) {
                record.take(field);
            }
        }
        let version = record.version();
        for &field in &fields {
            let Some(bytes) = record.get(field).map(Content::bytes) else { continue };
            if let Some(value) = cached(conn, hash, field, &version, bytes, selection.allow_stale) {
                record.set(field, value);
            } else if field == KEY || bytes.is_none_or(|bytes| bytes <= value_max) {
                headroom.check_read("a deduplication key", bytes.filter(|_| field == KEY).unwrap_or(0))?;
                fetches.push(Fetch { row, field, bytes });
            }
        }
    }
    Ok(fetches)
}

/// Returns the cached value of a field if it is still valid. The inner `None` means that the field does not exist.
fn cached(
    conn: &Connection,
    hash: &str,
    field: &'static str,
    version: &str,
    bytes: Option<u64>,
    allow_stale: bool,
) -> Option<Option<Content>> {
    if bytes.is_some_and(|bytes| bytes < CACHED_BYTES_MIN) {
        return None;
    }
    // Without a timestamp the hash is not a job, and its version says nothing.
    let is_mutable = MUTABLE.contains(&field) || version.starts_with('/');
    let max_age = if is_mutable { MUTABLE_MAX_AGE } else { Duration::MAX };
    let value = conn.cache().get(hash, field, version, max_age)?.pop();
    let is_same_size = bytes.is_none() || bytes == value.as_ref().and_then(Content::bytes);
    let is_large = value.as_ref().is_some_and(|value| !value.is_loaded());
    (is_same_size && (!is_mutable || allow_stale || is_large)).then_some(value)
}

/// Fetches values in one round trip.
async fn fetch(
    conn: &Connection,
    hashes: &[String],
    records: &mut [Record],
    fetches: &[Fetch],
    lossy: &[&str],
    headroom: Headroom,
) -> Result<(), Error> {
    let mut commands = Pipeline::new();
    for same_hash in fetches.chunk_by(|previous, next| previous.row == next.row) {
        commands.cmd("HMGET").arg(&hashes[same_hash[0].row]);
        for fetch in same_hash {
            commands.arg(fetch.field);
        }
    }
    let responses = conn.query(&commands).await?;
    let values: Vec<&Value> = responses.iter().flat_map(list).collect();
    for (&Fetch { row, field, bytes }, value) in fetches.iter().zip(values) {
        if lossy.contains(&field)
            && let Some(bytes) = undecodable(value)
        {
            records[row].set(field, Some(String::from_utf8_lossy(bytes).into_owned().into()));
            continue;
        }
        let value = text(value).map(|text| match text.len() {
            length if length > headroom.value_max() && field != KEY => Content::not_loaded(Some(length as u64)),
            _ => Content::Loaded(text),
        });
        if bytes.is_none_or(|bytes| bytes >= CACHED_BYTES_MIN) {
            conn.cache().insert(&hashes[row], field, &records[row].version(), value.iter().cloned().collect());
        }
        records[row].set(field, value);
    }
    Ok(())
}
