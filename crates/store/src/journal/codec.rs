//! The journal's encoding, which is part of the database format.
//!
//! A change is a tag, a key ID and its fields. Numbers are LEB128, and each string follows its length. A key's value leaves out the start
//! that it shares with the value from an earlier commit in the journal, so a job's progress does not repeat its payload.

use super::pending::Pending;
use onceover_keyspace::{Change, KeyId, KeyRow, Kind};

const PUT_KEY: u8 = 1;
const DELETE_KEY: u8 = 2;
const PUT_ELEMENT: u8 = 3;
const DELETE_ELEMENT: u8 = 4;

/// Values are compared in blocks of this size, which is much faster than byte by byte.
const BLOCK_BYTES: usize = 32;

/// Appends one commit, in which no row may change twice.
pub(super) fn encode(changes: &[Change], earlier: &Pending, output: &mut Vec<u8>) {
    let mut encoder = Encoder(output);
    for change in changes {
        match change {
            Change::PutKey(row) => encoder.key_row(row, earlier),
            Change::DeleteKey { id, has_elements } => {
                encoder.start(DELETE_KEY, *id);
                encoder.flag(*has_elements);
            }
            Change::PutElement { key, name, value } => {
                encoder.start(PUT_ELEMENT, *key);
                encoder.string(name);
                encoder.string(value);
            }
            Change::DeleteElement { key, name } => {
                encoder.start(DELETE_ELEMENT, *key);
                encoder.string(name);
            }
        }
    }
}

/// Returns `None` if the input is malformed.
pub(super) fn decode(input: &[u8]) -> Option<Pending> {
    let mut decoder = Decoder(input);
    let mut pending = Pending::default();
    while let Some(tag) = decoder.byte() {
        let id = decoder.number()?.cast_signed();
        let change = match tag {
            PUT_KEY => Change::PutKey(decoder.key_row(id, &pending)?),
            DELETE_KEY => Change::DeleteKey { id, has_elements: decoder.flag()? },
            PUT_ELEMENT => {
                Change::PutElement { key: id, name: decoder.string()?.into(), value: decoder.string()?.into() }
            }
            DELETE_ELEMENT => Change::DeleteElement { key: id, name: decoder.string()?.into() },
            _ => return None,
        };
        pending.apply(change);
    }
    Some(pending)
}

fn shared_len(left: &[u8], right: &[u8]) -> usize {
    let blocks = left.as_chunks::<BLOCK_BYTES>().0.iter().zip(right.as_chunks::<BLOCK_BYTES>().0);
    blocks.take_while(|(left, right)| left == right).count() * BLOCK_BYTES
}

struct Encoder<'a>(&'a mut Vec<u8>);

impl Encoder<'_> {
    fn start(&mut self, tag: u8, id: KeyId) {
        self.0.push(tag);
        self.number(id.cast_unsigned());
    }

    fn flag(&mut self, flag: bool) {
        self.0.push(flag.into());
    }

    fn number(&mut self, mut number: u64) {
        while number >= 0x80 {
            self.0.push(number as u8 | 0x80);
            number >>= 7;
        }
        self.0.push(number as u8);
    }

    fn string(&mut self, string: &[u8]) {
        self.number(string.len() as u64);
        self.0.extend_from_slice(string);
    }

    fn key_row(&mut self, row: &KeyRow, earlier: &Pending) {
        let KeyRow { id, db, name, kind, expires_at, value } = row;
        self.start(PUT_KEY, *id);
        self.0.push(*db);
        self.string(name);
        self.string(kind.name().as_bytes());
        self.flag(expires_at.is_some());
        if let Some(expires_at) = expires_at {
            self.number(expires_at.cast_unsigned());
        }
        self.flag(value.is_some());
        if let Some(value) = value {
            let shared = shared_len(earlier.value(*id), value);
            self.number(shared as u64);
            self.string(&value[shared..]);
        }
    }
}

struct Decoder<'a>(&'a [u8]);

impl<'a> Decoder<'a> {
    fn byte(&mut self) -> Option<u8> {
        self.0.split_off_first().copied()
    }

    fn flag(&mut self) -> Option<bool> {
        self.byte().map(|byte| byte != 0)
    }

    fn number(&mut self) -> Option<u64> {
        let mut number = 0;
        for shift in (0..u64::BITS).step_by(7) {
            let byte = self.byte()?;
            number |= u64::from(byte & 0x7f) << shift;
            if byte < 0x80 {
                return Some(number);
            }
        }
        None
    }

    fn string(&mut self) -> Option<&'a [u8]> {
        let len = usize::try_from(self.number()?).ok()?;
        self.0.split_off(..len)
    }

    fn key_row(&mut self, id: KeyId, earlier: &Pending) -> Option<KeyRow> {
        let db = self.byte()?;
        let name = self.string()?.into();
        let kind = Kind::from_name(str::from_utf8(self.string()?).ok()?)?;
        let mut row = KeyRow { id, db, name, kind, expires_at: None, value: None };
        if self.flag()? {
            row.expires_at = Some(self.number()?.cast_signed());
        }
        if self.flag()? {
            let shared = earlier.value(id).get(..usize::try_from(self.number()?).ok()?)?;
            row.value = Some([shared, self.string()?].concat().into());
        }
        Some(row)
    }
}
