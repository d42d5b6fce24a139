//! Parses a payload typed in the UI into MessagePack: JSON, plus the tagged objects of `edit.rs`. Integers up to 64 bits stay
//! exact, keys keep their order, and errors include the line and column.
//!
//! If the original payload is given, unchanged values keep their bytes, because clients encode the same number in different
//! ways.

use super::merge::write;
use super::{LONG_DECIMAL, date};
use base64::Engine as _;
use base64::engine::general_purpose::{GeneralPurpose, NO_PAD};
use onceover_backend::exact_json::{find_long_decimal, is_long_decimal, numbers};
use onceover_wire::long_integer::{LONG_INTEGER, NumberLiterals};
use onceover_wire::msgpack::Raw;
use onceover_wire::timestamp::EXT_TIMESTAMP;
use serde::de::{Deserializer, Error, MapAccess, SeqAccess, Visitor};
use std::fmt;

/// The text is not JSON.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("The data is not valid JSON: {0}")]
pub struct ParseError(pub(crate) String);

#[derive(Clone, Debug, PartialEq)]
pub enum Node {
    Nil,
    Bool(bool),
    UInt(u64),
    /// Always negative.
    Int(i64),
    Float(f64),
    /// Not necessarily UTF-8.
    Str(Box<[u8]>),
    Bin(Box<[u8]>),
    Ext(i8, Box<[u8]>),
    Array(Vec<Node>),
    Map(Vec<(Node, Node)>),
}

/// Parses a payload. `base` is the original payload, if `text` is an edit of one.
///
/// # Errors
/// The text is not one JSON value, or is nested deeper than 128 levels.
pub fn parse(text: &str, base: Option<&[u8]>) -> Result<Vec<u8>, ParseError> {
    read(text, base, Literals::default())
}

/// Parses a payload for an add. Unlike [`parse`], it keeps integers beyond 64 bits as long integers, so the result must go
/// through the decoder before it is stored.
///
/// # Errors
/// As for [`parse`].
pub fn parse_exact(text: &str, base: Option<&[u8]>) -> Result<Vec<u8>, ParseError> {
    read(text, base, Literals { integers: Some(NumberLiterals::new(text.as_bytes())), ..Literals::default() })
}

/// Parses a payload to display or search it. Unlike [`parse_exact`], it also keeps long decimals, so the result must not be sent.
///
/// # Errors
/// As for [`parse`].
pub fn parse_for_reading(text: &str) -> Result<Vec<u8>, ParseError> {
    let all = if find_long_decimal(text).is_some() { numbers(text).collect() } else { Vec::new() };
    read(text, None, Literals { integers: Some(NumberLiterals::new(text.as_bytes())), all: all.into_iter() })
}

fn read(text: &str, base: Option<&[u8]>, mut literals: Literals<'_>) -> Result<Vec<u8>, ParseError> {
    let mut json = serde_json::Deserializer::from_str(text);
    let node = json.deserialize_any(NodeVisitor(&mut literals)).map_err(|error| ParseError(error.to_string()))?;
    json.end().map_err(|error| ParseError(error.to_string()))?;
    let mut out = Vec::new();
    write(&node, base.and_then(|bytes| Raw::parse(bytes).ok()), &mut out);
    Ok(out)
}

/// Finds the numbers whose digits are to be kept.
#[derive(Default)]
struct Literals<'t> {
    integers: Option<NumberLiterals<'t>>,
    /// The numbers that the parser has not reached. Empty unless a long decimal is to be kept.
    all: std::vec::IntoIter<&'t str>,
}

struct NodeVisitor<'r, 't>(&'r mut Literals<'t>);

impl NodeVisitor<'_, '_> {
    /// Returns the number that was just parsed with all its digits, if they are to be kept. Must be called for every number.
    fn long_number(self, value: f64) -> Option<Node> {
        let decimal = self.0.all.next().filter(|literal| is_long_decimal(literal));
        if let Some(digits) = self.0.integers.as_mut()?.next_long(value) {
            return Some(Node::Ext(LONG_INTEGER, digits.as_bytes().into()));
        }
        decimal.map(|digits| Node::Ext(LONG_DECIMAL, digits.as_bytes().into()))
    }
}

impl<'de> serde::de::DeserializeSeed<'de> for NodeVisitor<'_, '_> {
    type Value = Node;

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<Node, D::Error> {
        deserializer.deserialize_any(self)
    }
}

impl<'de> Visitor<'de> for NodeVisitor<'_, '_> {
    type Value = Node;

    fn expecting(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str("a JSON value")
    }

    fn visit_unit<E>(self) -> Result<Node, E> {
        Ok(Node::Nil)
    }

    fn visit_bool<E>(self, value: bool) -> Result<Node, E> {
        Ok(Node::Bool(value))
    }

    fn visit_u64<E>(self, value: u64) -> Result<Node, E> {
        self.long_number(value as f64);
        Ok(Node::UInt(value))
    }

    fn visit_i64<E>(self, value: i64) -> Result<Node, E> {
        self.long_number(value as f64);
        Ok(u64::try_from(value).map_or(Node::Int(value), Node::UInt))
    }

    fn visit_f64<E>(self, value: f64) -> Result<Node, E> {
        Ok(self.long_number(value).unwrap_or(Node::Float(value)))
    }

    fn visit_str<E>(self, value: &str) -> Result<Node, E> {
        Ok(Node::Str(value.as_bytes().into()))
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut access: A) -> Result<Node, A::Error> {
        let mut items = Vec::new();
        while let Some(item) = access.next_element_seed(NodeVisitor(self.0))? {
            items.push(item);
        }
        Ok(Node::Array(items))
    }

    fn visit_map<A: MapAccess<'de>>(self, mut access: A) -> Result<Node, A::Error> {
        let mut pairs = Vec::new();
        while let Some(key) = access.next_key_seed(NodeVisitor(self.0))? {
            pairs.push((key, access.next_value_seed(NodeVisitor(self.0))?));
        }
        untagged(pairs).map_err(A::Error::custom)
    }
}

/// Converts a tagged object to the value that it represents. Other objects stay maps.
fn untagged(mut pairs: Vec<(Node, Node)>) -> Result<Node, String> {
    let tag = match &pairs[..] {
        [(Node::Str(name), _)] => std::str::from_utf8(name).unwrap_or_default().to_owned(),
        _ => return Ok(Node::Map(pairs)),
    };
    let bytes = |node: &Node| match node {
        Node::Str(text) => std::str::from_utf8(text).ok().and_then(decode_base64).map(Vec::into_boxed_slice),
        _ => None,
    };
    let value = &pairs[0].1;
    match tag.as_str() {
        "$bytes" => bytes(value).map(Node::Bin).ok_or_else(|| "`$bytes` must be a base64 string".to_owned()),
        "$text" => bytes(value).map(Node::Str).ok_or_else(|| "`$text` must be a base64 string".to_owned()),
        "$ext" if is_date(value) => timestamp(value)
            .ok_or_else(|| "a `Date` must have a time and a UTC offset, as in 2026-12-24T09:00:00Z".to_owned()),
        "$ext" => extension(value, bytes)
            .ok_or_else(|| "`$ext` must be an array of a type (-128 to 127) and a base64 string".to_owned()),
        "$number" => number(value).ok_or_else(|| "`$number` must be \"NaN\", \"Infinity\" or \"-Infinity\"".to_owned()),
        "$map" => match std::mem::replace(&mut pairs[0].1, Node::Nil) {
            Node::Array(items) => items.into_iter().map(pair).collect::<Option<Vec<_>>>().map(Node::Map),
            _ => None,
        }
        .ok_or_else(|| "`$map` must be an array of [key, value] pairs whose keys are strings or numbers".to_owned()),
        _ => Ok(Node::Map(pairs)),
    }
}

/// Decodes base64 leniently, because people type it: any amount of padding and nonzero trailing bits are accepted.
fn decode_base64(text: &str) -> Option<Vec<u8>> {
    const LENIENT: GeneralPurpose =
        GeneralPurpose::new(&base64::alphabet::STANDARD, NO_PAD.with_decode_allow_trailing_bits(true));
    LENIENT.decode(text.trim_end_matches('=')).ok()
}

fn extension(value: &Node, bytes: impl Fn(&Node) -> Option<Box<[u8]>>) -> Option<Node> {
    let Node::Array(items) = value else { return None };
    let [kind, content] = &items[..] else { return None };
    let kind = match kind {
        Node::UInt(kind) => i8::try_from(*kind).ok()?,
        Node::Int(kind) => i8::try_from(*kind).ok()?,
        _ => return None,
    };
    Some(Node::Ext(kind, bytes(content)?))
}

fn is_date(value: &Node) -> bool {
    let Node::Array(items) = value else { return false };
    matches!(items.first(), Some(Node::Str(name)) if **name == *date::TYPE_NAME.as_bytes())
}

fn timestamp(value: &Node) -> Option<Node> {
    let Node::Array(items) = value else { return None };
    let [_, Node::Str(text)] = &items[..] else { return None };
    let bytes = date::from_text(std::str::from_utf8(text).ok()?)?;
    Some(Node::Ext(EXT_TIMESTAMP, bytes.into()))
}

fn number(value: &Node) -> Option<Node> {
    let Node::Str(name) = value else { return None };
    let value = match &**name {
        b"NaN" => f64::NAN,
        b"Infinity" => f64::INFINITY,
        b"-Infinity" => f64::NEG_INFINITY,
        _ => return None,
    };
    Some(Node::Float(value))
}

fn pair(node: Node) -> Option<(Node, Node)> {
    let Node::Array(items) = node else { return None };
    let [key, value] = <[Node; 2]>::try_from(items).ok()?;
    matches!(key, Node::Str(_) | Node::UInt(_) | Node::Int(_) | Node::Float(_)).then_some((key, value))
}
