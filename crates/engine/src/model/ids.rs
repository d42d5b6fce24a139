//! Identifiers: jobs, generations, queues, connections, lock tokens.

use arcstr::ArcStr;
use ecow::EcoString;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use std::fmt;
use std::hash::{Hash, Hasher};
use std::num::NonZeroU64;
use std::ops::Deref;

/// A job's public ID, unique among all jobs in the broker.
///
/// A canonical lowercase UUID is stored as a number, so a custom ID with the same text as a generated ID is the same ID.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum JobId {
    /// A canonical lowercase UUID, generated or custom, whose upper half is not 0.
    Uuid(Uuid),
    /// Any other string, compared by code point.
    Text(ArcStr),
}

/// There may be a million jobs and keys, each with an ID. The niche in `Uuid`'s nonzero half holds the enum's tag.
const _: () = assert!(size_of::<JobId>() == 16);

/// A UUID stored as two halves. The alignment of a `u128` would add 8 bytes to every job and key.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Uuid {
    high: NonZeroU64,
    low: u64,
}

impl Uuid {
    /// Returns `None` if the upper half is 0, which happens only for the nil UUID and artificial ones.
    pub(crate) fn new(bits: u128) -> Option<Uuid> {
        NonZeroU64::new((bits >> 64) as u64).map(|high| Uuid { high, low: bits as u64 })
    }

    /// Returns the upper half of a UUIDv7, which starts with its time. The IDs that one engine generates ascend in it.
    pub(crate) fn time_order(self) -> Option<u64> {
        let high = self.high.get();
        (high & 0xf000 == 0x7000).then_some(high)
    }

    fn bits(self) -> u128 {
        u128::from(self.high.get()) << 64 | u128::from(self.low)
    }

    /// Returns the canonical form as ASCII bytes.
    #[must_use]
    pub fn text(self) -> [u8; 36] {
        uuid_text(self.bits())
    }
}

/// The text of a deduplication key, compared by code point. There may be a million of them, so short keys are stored inline and longer
/// ones are shared.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct KeyText(EcoString);

impl From<&str> for KeyText {
    fn from(text: &str) -> KeyText {
        KeyText(EcoString::from(text))
    }
}

impl Deref for KeyText {
    type Target = str;

    fn deref(&self) -> &str {
        &self.0
    }
}

impl fmt::Display for KeyText {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(self)
    }
}

impl fmt::Debug for KeyText {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(&**self, out)
    }
}

impl JobId {
    /// Parses an ID. Never fails, because any string is a valid ID.
    pub fn parse(text: &str) -> JobId {
        match parse_uuid(text).and_then(Uuid::new) {
            Some(uuid) => JobId::Uuid(uuid),
            None => JobId::Text(ArcStr::from(text)),
        }
    }
}

/// Hashes a UUID in a single write, because each write to a hasher has a fixed cost.
impl Hash for JobId {
    fn hash<H: Hasher>(&self, to: &mut H) {
        match self {
            JobId::Uuid(uuid) => to.write(&uuid.bits().to_ne_bytes()),
            JobId::Text(text) => text.hash(to),
        }
    }
}

impl fmt::Display for JobId {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            JobId::Uuid(uuid) => write_uuid(uuid.bits(), out),
            JobId::Text(text) => out.write_str(text),
        }
    }
}

impl fmt::Debug for JobId {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "{self}")
    }
}

impl Serialize for JobId {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        to.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for JobId {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<JobId, D::Error> {
        let text = <std::borrow::Cow<'de, str>>::deserialize(from)?;
        Ok(JobId::parse(&text))
    }
}

/// A job's internal number. Generations ascend and are never reused. They are also the SQLite row ID and the sort tiebreaker.
///
/// Ownership checks always compare generations, never job IDs.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Generation(pub u64);

impl Generation {
    /// Returns the entry ID of a key that the job acquires when it is added, which is the next number after its generation.
    #[must_use]
    pub fn first_entry(self) -> EntryId {
        EntryId(self.0 + 1)
    }
}

/// A queue's internal ID, never reused while the process runs. Outside the engine, queues are identified by name.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct QueueId(pub u32);

/// The ID of a deduplication key's entry. IDs ascend and are also the SQLite row ID.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct EntryId(pub u64);

/// The ID of a client connection. Assigned by the broker, and never reused while the process runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ConnId(pub u64);

/// The ID of a parked request: a pull or a wait that could not be answered immediately.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ParkId(pub u64);

/// The sender of a command, used to route the reply.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Origin {
    /// A frame from a client connection.
    Client {
        conn: ConnId,
        /// The frame's sequence number on that connection.
        request: u64,
    },
    /// An action in the UI.
    Inspector {
        /// The number that the caller assigned to the call.
        call: u64,
    },
    /// The broker itself, for example for a deferred `keepLastIfActive` add or the next run of a repeating job.
    #[default]
    Internal,
}

/// The secret token for one delivery. It is a UUIDv7 on the wire.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct LockToken(pub u128);

impl LockToken {
    pub fn matches(self, text: &str) -> bool {
        parse_uuid(text) == Some(self.0)
    }
}

impl fmt::Display for LockToken {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write_uuid(self.0, out)
    }
}

/// The offset of each byte's two digits in a formatted UUID.
const DIGIT_OFFSETS: [usize; 16] = [0, 2, 4, 6, 9, 11, 14, 16, 19, 21, 24, 26, 28, 30, 32, 34];

fn write_uuid(bits: u128, out: &mut fmt::Formatter<'_>) -> fmt::Result {
    out.write_str(std::str::from_utf8(&uuid_text(bits)).expect("hexadecimal digits and dashes are ASCII"))
}

/// The two hexadecimal digits of each byte.
const DIGITS: [[u8; 2]; 256] = {
    const DIGIT: &[u8; 16] = b"0123456789abcdef";
    let mut pairs = [[0; 2]; 256];
    let mut byte = 0;
    while byte < 256 {
        pairs[byte] = [DIGIT[byte >> 4], DIGIT[byte & 15]];
        byte += 1;
    }
    pairs
};

fn uuid_text(bits: u128) -> [u8; 36] {
    let mut text = [b'-'; 36];
    for (byte, offset) in bits.to_be_bytes().into_iter().zip(DIGIT_OFFSETS) {
        text[offset..offset + 2].copy_from_slice(&DIGITS[usize::from(byte)]);
    }
    text
}

/// The value of each byte as a lowercase hexadecimal digit, or [`NO_DIGIT`] if it is not one.
const DIGIT_VALUES: [u8; 256] = {
    let mut values = [NO_DIGIT; 256];
    let mut byte = 0;
    while byte < 256 {
        let [high, low] = DIGITS[byte];
        (values[high as usize], values[low as usize]) = (byte as u8 >> 4, byte as u8 & 15);
        byte += 1;
    }
    values
};
const NO_DIGIT: u8 = 0x10;

/// Parses a UUID in canonical lowercase form. Returns `None` for any other string.
fn parse_uuid(text: &str) -> Option<u128> {
    let text: &[u8; 36] = text.as_bytes().try_into().ok()?;
    if [8, 13, 18, 23].into_iter().any(|dash: usize| text[dash] != b'-') {
        return None;
    }
    let digit = |offset: usize| DIGIT_VALUES[usize::from(text[offset])];
    let (mut bytes, mut all) = ([0; 16], 0);
    for (byte, offset) in bytes.iter_mut().zip(DIGIT_OFFSETS) {
        let (high, low) = (digit(offset), digit(offset + 1));
        all |= high | low;
        *byte = high << 4 | low;
    }
    (all & NO_DIGIT == 0).then_some(u128::from_be_bytes(bytes))
}

#[cfg(test)]
#[path = "ids_tests.rs"]
mod ids_tests;
