//! Streams. Each entry's fields are packed into one string, which is also its stored form.

use crate::Bytes;
use crate::change::Log;
use crate::number::{DIGITS_MAX, write_digits};
use crate::types::ElementStep;
use crate::types::packed::{pack_fields, packed_len, unpack_fields};
use std::collections::BTreeMap;

const ID_BYTES: usize = size_of::<u128>();

/// The time in milliseconds in the upper half, and the sequence number in the lower half.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct StreamId(pub(crate) u128);

impl StreamId {
    pub(crate) const MAX: StreamId = StreamId(u128::MAX);

    pub(crate) fn new(time: u64, sequence: u64) -> StreamId {
        StreamId(u128::from(time) << 64 | u128::from(sequence))
    }

    pub(crate) fn time(self) -> u64 {
        (self.0 >> 64) as u64
    }

    pub(crate) fn next(self) -> Option<StreamId> {
        self.0.checked_add(1).map(StreamId)
    }

    /// Returns the ID as clients see it: `TIME-SEQUENCE`.
    pub(crate) fn to_text(self) -> Bytes {
        let mut buffer = [b'-'; 2 * DIGITS_MAX + 1];
        let dash = write_digits(self.0 as u64, &mut buffer) - 1;
        let start = write_digits(self.time(), &mut buffer[..dash]);
        buffer[start..].into()
    }

    fn to_bytes(self) -> Bytes {
        self.0.to_be_bytes().into()
    }

    fn from_bytes(bytes: &[u8]) -> Option<StreamId> {
        Some(StreamId(u128::from_be_bytes(bytes.try_into().ok()?)))
    }
}

#[derive(Default)]
pub(crate) struct Stream {
    pub(crate) entries: BTreeMap<StreamId, Bytes>,
    /// The highest ID that was ever added.
    pub(crate) last_id: StreamId,
    has_last_id_row: bool,
}

pub(crate) enum StreamStep {
    Added { last_id: StreamId },
    Removed { id: StreamId, packed: Bytes, had_last_id_row: bool },
}

impl Stream {
    pub(super) fn reverse(&mut self, step: StreamStep) {
        match step {
            StreamStep::Added { last_id } => {
                self.entries.pop_last();
                self.last_id = last_id;
            }
            StreamStep::Removed { id, packed, had_last_id_row } => {
                self.entries.insert(id, packed);
                self.has_last_id_row = had_last_id_row;
            }
        }
    }

    pub(crate) fn load(&mut self, name: &[u8], value: Bytes) -> Option<()> {
        let id = StreamId::from_bytes(if name.is_empty() { &value } else { name })?;
        self.last_id = self.last_id.max(id);
        if name.is_empty() {
            self.has_last_id_row = true;
            return Some(());
        }
        let is_whole = packed_len(unpack_fields(&value)) == value.len();
        (is_whole && self.entries.insert(id, value).is_none()).then_some(())
    }

    pub(super) fn copy(&self, log: &mut Log) -> Stream {
        self.entries.iter().for_each(|(id, packed)| log.put(&id.to_bytes(), packed, None));
        if self.has_last_id_row {
            log.put(&Bytes::default(), &self.last_id.to_bytes(), None);
        }
        Stream { entries: self.entries.clone(), ..*self }
    }

    /// `id` must be above the last one.
    pub(crate) fn add(&mut self, id: StreamId, fields: &[&[u8]], log: &mut Log) {
        let packed = pack_fields(fields.iter().copied());
        log.put(&id.to_bytes(), &packed, None);
        self.entries.insert(id, packed);
        log.step(ElementStep::Stream(StreamStep::Added { last_id: self.last_id }));
        self.last_id = id;
    }

    pub(crate) fn remove(&mut self, id: StreamId, log: &mut Log) -> bool {
        let Some(packed) = self.entries.remove(&id) else { return false };
        log.delete(id.to_bytes(), packed.len());
        log.step(ElementStep::Stream(StreamStep::Removed { id, packed, had_last_id_row: self.has_last_id_row }));
        if id == self.last_id {
            let previous = std::mem::replace(&mut self.has_last_id_row, true).then_some(ID_BYTES);
            log.put(&Bytes::default(), &id.to_bytes(), previous);
        }
        true
    }
}
