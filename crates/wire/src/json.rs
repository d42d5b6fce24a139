//! Converts between MessagePack and JSON, for the HTTP API and webhooks.
//!
//! Fields keep their order. Values that JSON lacks are written as JavaScript would write them: `undefined` fields are omitted, any other
//! `undefined`, NaN and the infinities become null, and a `Date` becomes an ISO string. Binary becomes `data:` + base64, and other
//! extensions become `ext:<type>:` + base64. Invalid UTF-8 is replaced, because lossy text is more useful than none.
//!
//! In JSON input, integers of 2^53 or more keep their digits (see [`crate::long_integer`]), and an unpaired surrogate becomes a replacement
//! character.

use crate::canonical::base64;
use crate::long_integer::{self, NumberLiterals};
use crate::msgpack::{DEPTH_MAX, Malformed, RESPONSE_LEVELS_MAX, Raw, Value, write};
use crate::timestamp::{EXT_TIMESTAMP, to_iso};
use bytes::{BufMut, BytesMut};
use onceover_engine::model::json_text::replace_lone_surrogates;
use serde::de::{DeserializeSeed, Deserializer, MapAccess, SeqAccess, Visitor};
use serde::ser::{SerializeMap, SerializeSeq};
use serde::{Deserialize, Serialize, Serializer};
use std::fmt;

/// A double represents every integer up to this value exactly.
const EXACT: u64 = 1 << 53;

/// Serializes a MessagePack value as JSON.
#[derive(Clone, Copy, Debug)]
pub struct AsJson<'a>(pub Raw<'a>);

impl Serialize for AsJson<'_> {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        match self.0.value() {
            Value::Absent | Value::Nil => to.serialize_unit(),
            Value::Bool(value) => to.serialize_bool(value),
            // The value always fits in either `i64` or `u64`.
            Value::Int(value) => match i64::try_from(value) {
                Ok(value) => to.serialize_i64(value),
                Err(_) => to.serialize_u64(value as u64),
            },
            // JSON has one number type, and clients expect an integer wherever a double holds one exactly.
            Value::Float(value) if value.fract() == 0.0 && value.abs() <= EXACT as f64 => {
                to.serialize_i64(value as i64)
            }
            Value::Float(value) => to.serialize_f64(value),
            Value::Str(text) => to.serialize_str(&String::from_utf8_lossy(text)),
            Value::Bin(bytes) => to.serialize_str(&base64("data:", bytes)),
            Value::Ext(EXT_TIMESTAMP, bytes) => to_iso(bytes).serialize(to),
            Value::Ext(kind, bytes) => match long_integer::digits(kind, bytes) {
                Some(digits) => digits.parse::<serde_json::Number>().ok().serialize(to),
                None => to.serialize_str(&base64(&format!("ext:{kind}:"), bytes)),
            },
            Value::Array(items) => {
                let mut list = to.serialize_seq(Some(items.len()))?;
                items.iter().try_for_each(|item| list.serialize_element(&AsJson(item)))?;
                list.end()
            }
            Value::Map(pairs) => {
                let mut map = to.serialize_map(None)?;
                for (name, value) in pairs.iter().filter(|(_, value)| !value.is_undefined()) {
                    map.serialize_entry(&String::from_utf8_lossy(&name), &AsJson(value))?;
                }
                map.end()
            }
        }
    }
}

/// Converts one MessagePack value to JSON text. Malformed input becomes null.
#[must_use]
pub fn to_json(value: &[u8]) -> String {
    let raw = Raw::parse_response(value).ok();
    raw.and_then(|raw| serde_json::to_string(&AsJson(raw)).ok()).unwrap_or_else(|| "null".to_owned())
}

/// Converts one MessagePack value to a JSON value. Malformed input becomes null.
#[must_use]
pub fn to_json_value(value: &[u8]) -> serde_json::Value {
    let raw = Raw::parse_response(value).ok();
    raw.and_then(|raw| serde_json::to_value(AsJson(raw)).ok()).unwrap_or_default()
}

/// Converts one JSON value to MessagePack for this broker's decoder. No other program can read its long integers.
///
/// # Errors
/// The text is not exactly one JSON value, or is nested deeper than [`DEPTH_MAX`] levels.
pub fn from_json(text: &[u8]) -> Result<BytesMut, serde_json::Error> {
    pack(text, DEPTH_MAX).or_else(|error| match replace_lone_surrogates(text) {
        Some(text) => pack(&text, DEPTH_MAX),
        None => Err(error),
    })
}

/// Parses an HTTP API response, allowing enough depth for the most deeply nested payload.
///
/// # Errors
/// The text is not exactly one JSON value, or is nested deeper than any valid response.
pub fn parse_response(text: &[u8]) -> Result<serde_json::Value, serde_json::Error> {
    // Building the value is recursive, so check the depth first.
    pack(text, DEPTH_MAX + RESPONSE_LEVELS_MAX)?;
    let mut json = serde_json::Deserializer::from_slice(text);
    json.disable_recursion_limit();
    serde_json::Value::deserialize(&mut json)
}

fn pack(text: &[u8], depth_max: usize) -> Result<BytesMut, serde_json::Error> {
    let mut out = BytesMut::with_capacity(text.len());
    let mut json = serde_json::Deserializer::from_slice(text);
    json.disable_recursion_limit();
    json.deserialize_any(PackVisitor {
        out: &mut out,
        literals: &mut Some(NumberLiterals::new(text)),
        depth_left: depth_max,
    })?;
    json.end()?;
    Ok(out)
}

/// Appends a JSON value. Integers beyond 2^53 are written as int64 or uint64, so that they keep their digits.
pub fn write_json(out: &mut BytesMut, value: &serde_json::Value) {
    // No depth limit: a value in memory was already checked, and may be wrapped in a response.
    let writing = PackVisitor { out, literals: &mut None, depth_left: usize::MAX };
    value.deserialize_any(writing).expect("a tree in memory can be written as it stands");
}

/// A Serde visitor that appends each value as MessagePack.
struct PackVisitor<'o, 't> {
    out: &'o mut BytesMut,
    /// The number literals of the text being parsed, or `None` for an in-memory value.
    literals: &'o mut Option<NumberLiterals<'t>>,
    depth_left: usize,
}

impl PackVisitor<'_, '_> {
    /// Appends the number that was just parsed if it is a long integer, and returns whether it is one.
    fn long_integer(&mut self, value: f64) -> bool {
        let digits = self.literals.as_mut().and_then(|literals| literals.next_long(value));
        digits.map(|digits| long_integer::write(self.out, digits)).is_some()
    }

    fn integer(mut self, value: i128) {
        if self.long_integer(value as f64) {
            return;
        }
        if value.unsigned_abs() <= u128::from(EXACT) {
            return write::number(self.out, value as f64);
        }
        self.out.put_u8(if value < 0 { 0xd3 } else { 0xcf });
        self.out.put_u64(value as u64);
    }

    /// Returns the remaining depth for the contents of an array or a map.
    fn deeper<E: serde::de::Error>(&self) -> Result<usize, E> {
        self.depth_left.checked_sub(1).ok_or_else(|| E::custom(format_args!("a value {}", Malformed::Depth)))
    }
}

impl<'de> DeserializeSeed<'de> for PackVisitor<'_, '_> {
    type Value = ();

    fn deserialize<D: Deserializer<'de>>(self, from: D) -> Result<(), D::Error> {
        from.deserialize_any(self)
    }
}

impl<'de> Visitor<'de> for PackVisitor<'_, '_> {
    type Value = ();

    fn expecting(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str("a JSON value")
    }

    fn visit_unit<E>(self) -> Result<(), E> {
        write::nil(self.out);
        Ok(())
    }

    fn visit_bool<E>(self, value: bool) -> Result<(), E> {
        write::bool(self.out, value);
        Ok(())
    }

    fn visit_u64<E>(self, value: u64) -> Result<(), E> {
        self.integer(value.into());
        Ok(())
    }

    fn visit_i64<E>(self, value: i64) -> Result<(), E> {
        self.integer(value.into());
        Ok(())
    }

    fn visit_f64<E>(mut self, value: f64) -> Result<(), E> {
        if !self.long_integer(value) {
            write::float(self.out, value);
        }
        Ok(())
    }

    fn visit_str<E>(self, text: &str) -> Result<(), E> {
        write::str(self.out, text);
        Ok(())
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<(), A::Error> {
        let depth_left = self.deeper()?;
        let start = write::begin_array(self.out);
        let mut count = 0_u32;
        while items.next_element_seed(PackVisitor { out: self.out, literals: self.literals, depth_left })?.is_some() {
            count += 1;
        }
        write::end(self.out, start, count);
        Ok(())
    }

    fn visit_map<A: MapAccess<'de>>(self, mut members: A) -> Result<(), A::Error> {
        let depth_left = self.deeper()?;
        let start = write::begin_map(self.out);
        let mut count = 0_u32;
        while members.next_key_seed(PackVisitor { out: self.out, literals: self.literals, depth_left })?.is_some() {
            members.next_value_seed(PackVisitor { out: self.out, literals: self.literals, depth_left })?;
            count += 1;
        }
        write::end(self.out, start, count);
        Ok(())
    }
}
