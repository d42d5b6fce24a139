//! Converts between the entries of the add log and their rows in the database.

use crate::add_log::{AddEntry, LoggedAdd};
use onceover_backend::Content;
use onceover_store::StoredAdd;
use std::sync::Arc;

/// A larger payload is stored beside the entry's JSON, which is smaller and faster to read.
const INLINE_BYTES_MAX: usize = 256;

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

pub(super) fn decode(row: StoredAdd) -> Option<AddEntry> {
    let mut entry: AddEntry = serde_json::from_str(&row.entry).ok()?;
    match (&mut entry.add, row.payload) {
        (LoggedAdd::Decided(record), Some(payload)) => record.add.data = Some(payload.into()),
        (LoggedAdd::Scripted(add), Some(payload)) => {
            Arc::make_mut(add).data = Some(Arc::new(Content::Loaded(String::from_utf8(payload).ok()?)))
        }
        _ => {}
    }
    Some(entry)
}
