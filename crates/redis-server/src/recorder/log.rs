//! The newest records, in memory, and the pages of `ONCEOVER ADDS`.

use onceover_keyspace::{Bytes, Reply};
use onceover_wire::json::to_json;
use onceover_wire::msgpack::{Raw, Value};
use std::collections::{HashMap, VecDeque};

const RECORDS_MAX: usize = 20_000;
const LOG_BYTES_MAX: usize = 64 << 20;
/// A page ends with the record that exceeds this size.
const PAGE_BYTES: usize = 1 << 20;
/// A longer field is recorded as its length.
const FIELD_BYTES_MAX: usize = 256 << 10;

/// A database, a queue and a deduplication key.
type KeyName = (u8, Bytes, Bytes);

/// One add. `crates/bullmq/src/add_log.rs` reads its fields.
pub(crate) struct Record {
    /// Such as `bull:mail`.
    queue: Bytes,
    decision: &'static str,
    fields: Vec<(&'static str, Reply)>,
    bytes: usize,
    /// A library's client sent the add and it was not rejected, so faults apply to it.
    pub(super) allows_faults: bool,
    /// The add is a duplicate of a job that has been removed, so only the log can have that job's payload.
    pub(super) is_owner_gone: bool,
}

impl Record {
    /// `prefix` ends with a colon.
    pub(super) fn new(prefix: &[u8], decision: &'static str) -> Record {
        let queue = Bytes::from(&prefix[..prefix.len() - 1]);
        let fields = Vec::with_capacity(9);
        Record { bytes: queue.len(), queue, decision, fields, allows_faults: false, is_owner_gone: false }
    }

    /// Returns a field unless it was too long to keep.
    fn get(&self, name: &str) -> Option<&Bytes> {
        match self.fields.iter().find(|(found, _)| *found == name)? {
            (_, Reply::Bulk(value)) => Some(value),
            _ => None,
        }
    }

    fn key_name(&self, db: u8) -> Option<KeyName> {
        Some((db, Bytes::clone(&self.queue), Bytes::clone(self.get("key")?)))
    }

    /// Returns the queue if a fault may be injected into this add.
    pub(crate) fn fault_target(&self) -> Option<&[u8]> {
        self.allows_faults.then_some(&self.queue)
    }

    pub(crate) fn set(&mut self, name: &'static str, value: Option<impl AsRef<[u8]> + Into<Bytes>>) {
        let Some(value) = value else { return };
        let len = value.as_ref().len();
        if len > FIELD_BYTES_MAX {
            self.fields.push((name, Reply::count(len)));
        } else {
            self.bytes += len;
            self.fields.push((name, Reply::Bulk(value.into())));
        }
    }
}

struct Entry {
    number: i64,
    db: u8,
    at: i64,
    record: Record,
}

impl Entry {
    fn reply(&self) -> Reply {
        let Record { queue, decision, fields, .. } = &self.record;
        let fixed = [
            ("number", Reply::Integer(self.number)),
            ("at", Reply::Integer(self.at)),
            ("queue", Reply::Bulk(Bytes::clone(queue))),
            ("decision", Reply::bulk(decision)),
        ];
        // Options are converted here because most records are never read.
        let fields = fields.iter().map(|(name, value)| match value {
            Reply::Bulk(options) if *name == "options" => (*name, as_json(options)),
            _ => (*name, value.clone()),
        });
        Reply::Map(fixed.into_iter().chain(fields).flat_map(|(name, value)| [Reply::bulk(name), value]).collect())
    }
}

/// BullMQ sends MessagePack, Bull 3 sends JSON, and Bull 4 sends JSON in a MessagePack string.
fn as_json(options: &[u8]) -> Reply {
    match Raw::parse(options).map(Raw::value) {
        Ok(Value::Str(json)) => Reply::bulk(json),
        Ok(_) => Reply::bulk(to_json(options)),
        Err(_) => Reply::bulk(options),
    }
}

#[derive(Clone, Copy)]
pub(crate) enum Direction {
    /// Oldest first.
    After,
    /// Newest first.
    Before,
}

#[derive(Default)]
pub(crate) struct AddLog {
    entries: VecDeque<Entry>,
    bytes: usize,
    last_number: i64,
    /// The number of the last entry that was dropped for lack of room.
    dropped: i64,
    /// For each key, the number of the newest entry that created a job with it.
    creators: HashMap<KeyName, i64>,
}

impl AddLog {
    pub(crate) fn push(&mut self, db: u8, at: i64, mut record: Record) {
        self.last_number += 1;
        if record.is_owner_gone {
            let existing = self.owner_data(db, &record).filter(|existing| record.get("data") != Some(existing));
            record.set("existingData", existing);
        } else if matches!(record.decision, "created" | "replaced") {
            self.creators.extend(record.key_name(db).map(|key| (key, self.last_number)));
        }
        self.bytes += record.bytes;
        self.entries.push_back(Entry { number: self.last_number, db, at, record });
        while (self.entries.len() > RECORDS_MAX || self.bytes > LOG_BYTES_MAX)
            && let Some(oldest) = self.entries.pop_front()
        {
            (self.bytes, self.dropped) = (self.bytes - oldest.record.bytes, oldest.number);
            if let Some(key) = oldest.record.key_name(oldest.db)
                && self.creators.get(&key) == Some(&oldest.number)
            {
                self.creators.remove(&key);
            }
        }
    }

    /// Returns the payload with which the job that a duplicate returned was added.
    fn owner_data(&self, db: u8, duplicate: &Record) -> Option<Bytes> {
        let number = self.creators.get(&duplicate.key_name(db)?)?;
        let creator = &self.entries[self.entries.binary_search_by_key(number, |entry| entry.number).ok()?].record;
        creator.get("data").filter(|_| creator.get("job") == duplicate.get("job")).cloned()
    }

    pub(crate) fn last_number(&self) -> i64 {
        self.last_number
    }

    /// Forgets the adds after this number, which were not stored.
    pub(crate) fn truncate(&mut self, number: i64) {
        let kept = self.entries.partition_point(|entry| entry.number <= number);
        self.bytes -= self.entries.drain(kept..).map(|entry| entry.record.bytes).sum::<usize>();
        self.creators.retain(|_, creator| *creator <= number);
    }

    /// Forgets the adds of one database, or of all. After a flush, their job IDs would name other jobs.
    pub(crate) fn flush(&mut self, db: Option<u8>) {
        self.entries.retain(|entry| db.is_some_and(|db| entry.db != db));
        self.creators.retain(|(key_db, ..), _| db.is_some_and(|db| *key_db != db));
        self.bytes = self.entries.iter().map(|entry| entry.record.bytes).sum();
    }

    /// Returns the numbers of the last dropped record and of the newest one, and the records that follow `number` in a direction.
    pub(crate) fn page(&self, db: u8, queue: Option<&[u8]>, direction: Direction, number: i64, count: usize) -> Reply {
        let entries: &mut dyn Iterator<Item = &Entry> = match direction {
            Direction::After => &mut self.entries.range(self.entries.partition_point(|entry| entry.number <= number)..),
            Direction::Before => {
                &mut self.entries.range(..self.entries.partition_point(|entry| entry.number < number)).rev()
            }
        };
        let is_wanted = |entry: &&Entry| entry.db == db && queue.is_none_or(|queue| *queue == *entry.record.queue);
        let (mut found, mut bytes) = (Vec::new(), 0);
        for entry in entries.filter(is_wanted).take(count) {
            found.push(entry.reply());
            bytes += entry.record.bytes;
            if bytes > PAGE_BYTES {
                break;
            }
        }
        Reply::Array(vec![Reply::Integer(self.dropped), Reply::Integer(self.last_number), Reply::Array(found)])
    }
}
