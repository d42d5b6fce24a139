//! Converts between the entries of the add log and their rows in the database.

use crate::observe::add_log::{AddEntry, LoggedAdd};
use onceover_backend::Content;
use onceover_store::StoredAdd;
use std::sync::Arc;
use std::thread;

/// A larger payload is stored beside the entry's JSON, which is smaller and faster to read.
const INLINE_BYTES_MAX: usize = 256;
/// The fewest rows for which a thread is started.
const THREAD_ROWS_MIN: usize = 2_000;

pub(super) fn encode(entry: &AddEntry) -> StoredAdd {
    let to_json = |entry: &AddEntry| serde_json::to_string(entry).unwrap_or_default();
    if entry.data_bytes <= INLINE_BYTES_MAX {
        return StoredAdd { number: entry.seq, entry: to_json(entry), payload: None };
    }
    let mut entry = entry.clone();
    let payload = match &mut entry.add {
        LoggedAdd::Decided(record) => record.add.data.take().map(|data| data.to_vec()),
        LoggedAdd::Scripted(add) => {
            Arc::make_mut(add).data.take_if(|data| data.is_loaded()).map(|data| data.known_text().into())
        }
        LoggedAdd::Invalid(_) => None,
    };
    StoredAdd { number: entry.seq, entry: to_json(&entry), payload }
}

/// Decodes the rows on all cores, because the broker cannot start before that. An unreadable row becomes its number.
pub(super) fn decode_all(mut rows: Vec<StoredAdd>) -> impl Iterator<Item = Result<AddEntry, u64>> {
    let decode_chunk =
        |rows: &mut [StoredAdd]| rows.iter_mut().map(|row| decode(row).ok_or(row.number)).collect::<Vec<_>>();
    let threads = thread::available_parallelism().map_or(1, usize::from);
    let chunk_len = rows.len().div_ceil(threads).max(THREAD_ROWS_MIN);
    let mut chunks = rows.chunks_mut(chunk_len);
    let first = chunks.next().unwrap_or_default();
    let decoded = thread::scope(|scope| {
        let others: Vec<_> = chunks.map(|chunk| scope.spawn(move || decode_chunk(chunk))).collect();
        let mut decoded = vec![decode_chunk(first)];
        for other in others {
            decoded.push(other.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic)));
        }
        decoded
    });
    decoded.into_iter().flatten()
}

fn decode(row: &mut StoredAdd) -> Option<AddEntry> {
    let mut entry: AddEntry = serde_json::from_str(&std::mem::take(&mut row.entry)).ok()?;
    match (&mut entry.add, row.payload.take()) {
        (LoggedAdd::Decided(record), Some(payload)) => record.add.data = Some(payload.into()),
        (LoggedAdd::Scripted(add), Some(payload)) => {
            Arc::make_mut(add).data = Some(Content::Loaded(String::from_utf8(payload).ok()?))
        }
        _ => {}
    }
    Some(entry)
}
