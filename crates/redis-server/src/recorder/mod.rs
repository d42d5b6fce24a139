//! The add log: what each BullMQ add requested, and what its script decided.
//!
//! An add is recognized by its arguments. Its decision comes from comparing a few keys before and after the script, so it does
//! not depend on events, which some duplicates do not write. Recording never changes what a script does.

mod decision;
mod request;

pub(crate) use decision::PendingAdd;

use onceover_keyspace::{Bytes, Reply};
use std::collections::VecDeque;

const RECORDS_MAX: usize = 10_000;
const LOG_BYTES_MAX: usize = 64 << 20;
/// A page ends with the record that exceeds this size.
const PAGE_BYTES: usize = 4 << 20;
/// A longer field is recorded as its length.
const FIELD_BYTES_MAX: usize = 256 << 10;

struct Record {
    number: i64,
    db: u8,
    bytes: usize,
    fields: Vec<(&'static str, Reply)>,
}

#[derive(Default)]
pub(crate) struct AddLog {
    records: VecDeque<Record>,
    bytes: usize,
    last_number: i64,
}

/// Returns the value of a field that holds text from a client.
fn text(bytes: &[u8]) -> Reply {
    if bytes.len() > FIELD_BYTES_MAX { Reply::count(bytes.len()) } else { Reply::bulk(bytes) }
}

/// Like [`text`], without copying.
fn shared_text(bytes: Bytes) -> Reply {
    if bytes.len() > FIELD_BYTES_MAX { Reply::count(bytes.len()) } else { Reply::Bulk(bytes) }
}

impl AddLog {
    pub(crate) fn push(&mut self, db: u8, mut fields: Vec<(&'static str, Reply)>) {
        self.last_number += 1;
        fields.push(("number", Reply::Integer(self.last_number)));
        let bytes = fields.iter().map(|(_, value)| if let Reply::Bulk(bytes) = value { bytes.len() } else { 0 }).sum();
        self.bytes += bytes;
        self.records.push_back(Record { number: self.last_number, db, bytes, fields });
        while self.records.len() > RECORDS_MAX || self.bytes > LOG_BYTES_MAX {
            self.bytes -= self.records.pop_front().map_or(0, |record| record.bytes);
        }
    }

    /// Forgets all records. Numbers keep ascending, so a reader's position stays valid.
    pub(crate) fn clear(&mut self) {
        (self.records, self.bytes) = (VecDeque::new(), 0);
    }

    /// Returns the number of the last record that was dropped, and a page of one database's records after the number `after`.
    pub(crate) fn page(&self, db: u8, after: i64, count: usize) -> Reply {
        let start = self.records.partition_point(|record| record.number <= after);
        let (mut found, mut bytes) = (Vec::new(), 0);
        for record in self.records.range(start..).filter(|record| record.db == db).take(count) {
            let fields = record.fields.iter().flat_map(|(name, value)| [Reply::bulk(name), value.clone()]);
            found.push(Reply::Map(fields.collect()));
            bytes += record.bytes;
            if bytes > PAGE_BYTES {
                break;
            }
        }
        Reply::Array(vec![Reply::Integer(self.last_number - self.records.len() as i64), Reply::Array(found)])
    }
}
