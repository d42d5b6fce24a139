//! Encodes an edited value as MessagePack. Numbers and strings have several encodings, so unchanged values keep their original
//! bytes. New integers and lengths use the shortest encoding.
//!
//! Map entries are matched by key and array items by index. If an array's length has changed, its common prefix and suffix are
//! matched.

use super::FLOAT32;
use super::parse::Node;
use onceover_wire::long_integer;
use onceover_wire::msgpack::{EXT_UNDEFINED, Raw, Value};
use std::collections::HashMap;

/// Appends the value to `out`. `base` is the value at the same position before the edit.
pub fn write(node: &Node, base: Option<Raw<'_>>, out: &mut Vec<u8>) {
    if let Some(raw) = base.filter(|raw| is_unchanged(node, *raw)) {
        out.extend(raw.bytes());
        return;
    }
    match node {
        Node::Nil => out.push(0xc0),
        Node::Bool(value) => out.push(if *value { 0xc3 } else { 0xc2 }),
        Node::UInt(value) => unsigned(*value, out),
        Node::Int(value) => negative(*value, out),
        Node::Float(value) => tagged(0xcb, &value.to_be_bytes(), out),
        Node::Str(bytes) if bytes.len() < 32 => {
            out.push(0xa0 | bytes.len() as u8);
            out.extend(&**bytes);
        }
        Node::Str(bytes) => length_prefixed(0xd9, bytes, out),
        Node::Bin(bytes) => length_prefixed(0xc4, bytes, out),
        Node::Ext(kind, bytes) => extension(*kind, bytes, out),
        Node::Array(items) => {
            container_header(items.len(), 0x90, 0xdc, out);
            items.iter().zip(base_items(items, base)).for_each(|(item, base)| write(item, base, out));
        }
        Node::Map(pairs) => {
            container_header(pairs.len(), 0x80, 0xde, out);
            let mut fields = BaseFields::new(base);
            for (key, value) in pairs {
                let (base_key, base_value) = fields.take(key).unzip();
                write(key, base_key, out);
                write(value, base_value, out);
            }
        }
    }
}

/// Returns whether a value equals the original, regardless of encoding.
fn is_unchanged(node: &Node, raw: Raw<'_>) -> bool {
    match (node, raw.value()) {
        (Node::Nil, Value::Nil) => true,
        (Node::Bool(value), Value::Bool(base)) => *value == base,
        (Node::UInt(value), Value::Int(base)) => i128::from(*value) == base,
        (Node::Int(value), Value::Int(base)) => i128::from(*value) == base,
        (Node::UInt(value), Value::Ext(kind, base)) => long_integer::digits(kind, base) == Some(&value.to_string()),
        (Node::Int(value), Value::Ext(kind, base)) => long_integer::digits(kind, base) == Some(&value.to_string()),
        (Node::Float(value), Value::Float(base)) if value.is_nan() => base.is_nan(),
        (Node::Float(value), Value::Float(base)) if raw.bytes()[0] == FLOAT32 => {
            (*value as f32).to_bits() == (base as f32).to_bits()
        }
        (Node::Float(value), Value::Float(base)) => value.to_bits() == base.to_bits(),
        (Node::Str(text), Value::Str(base)) => **text == *base,
        (Node::Bin(bytes), Value::Bin(base)) => **bytes == *base,
        (Node::Ext(kind, bytes), Value::Ext(base, content)) => *kind == base && **bytes == *content,
        (Node::Ext(EXT_UNDEFINED, bytes), Value::Absent) => raw.bytes().ends_with(bytes),
        (Node::Array(items), Value::Array(base)) => {
            items.len() == base.len() && items.iter().zip(base.iter()).all(|(item, base)| is_unchanged(item, base))
        }
        (Node::Map(pairs), Value::Map(base)) => {
            let is_same = |((key, value), (base_key, base)): (&(Node, Node), (Raw<'_>, Raw<'_>))| {
                is_unchanged(key, base_key) && is_unchanged(value, base)
            };
            pairs.len() == base.len() && pairs.iter().zip(base.spans()).all(is_same)
        }
        _ => false,
    }
}

/// Returns the original value, if any, for each item of an array.
fn base_items<'a>(items: &[Node], base: Option<Raw<'a>>) -> Vec<Option<Raw<'a>>> {
    let Some(Value::Array(base)) = base.map(Raw::value) else { return vec![None; items.len()] };
    let base: Vec<Raw<'a>> = base.iter().collect();
    if base.len() == items.len() {
        return base.into_iter().map(Some).collect();
    }
    let min_len = base.len().min(items.len());
    let prefix = items.iter().zip(&base).take_while(|(item, base)| is_unchanged(item, **base)).count();
    let suffix =
        items.iter().rev().zip(base.iter().rev()).take_while(|(item, base)| is_unchanged(item, **base)).count();
    let suffix = suffix.min(min_len - prefix);
    let middle = vec![None; items.len() - prefix - suffix];
    let tail = base[base.len() - suffix..].iter().copied().map(Some);
    base[..prefix].iter().copied().map(Some).chain(middle).chain(tail).collect()
}

/// The entries of the original map by key. Entries with the same key are taken in order.
struct BaseFields<'a>(HashMap<&'a [u8], Vec<(Raw<'a>, Raw<'a>)>>);

impl<'a> BaseFields<'a> {
    fn new(base: Option<Raw<'a>>) -> BaseFields<'a> {
        let mut fields: HashMap<&[u8], Vec<_>> = HashMap::new();
        if let Some(Value::Map(map)) = base.map(Raw::value) {
            for (key, value) in map.spans() {
                if let Value::Str(name) = key.value() {
                    fields.entry(name).or_default().push((key, value));
                }
            }
            fields.values_mut().for_each(|found| found.reverse());
        }
        BaseFields(fields)
    }

    fn take(&mut self, key: &Node) -> Option<(Raw<'a>, Raw<'a>)> {
        let Node::Str(name) = key else { return None };
        self.0.get_mut(&**name)?.pop()
    }
}

fn unsigned(value: u64, out: &mut Vec<u8>) {
    match (u8::try_from(value), u16::try_from(value), u32::try_from(value)) {
        (Ok(small @ 0..=0x7f), _, _) => out.push(small),
        (Ok(byte), _, _) => out.extend([0xcc, byte]),
        (_, Ok(short), _) => tagged(0xcd, &short.to_be_bytes(), out),
        (_, _, Ok(word)) => tagged(0xce, &word.to_be_bytes(), out),
        _ => tagged(0xcf, &value.to_be_bytes(), out),
    }
}

fn negative(value: i64, out: &mut Vec<u8>) {
    match (i8::try_from(value), i16::try_from(value), i32::try_from(value)) {
        (Ok(small @ -32..), _, _) => out.push(small as u8),
        (Ok(byte), _, _) => out.extend([0xd0, byte as u8]),
        (_, Ok(short), _) => tagged(0xd1, &short.to_be_bytes(), out),
        (_, _, Ok(word)) => tagged(0xd2, &word.to_be_bytes(), out),
        _ => tagged(0xd3, &value.to_be_bytes(), out),
    }
}

fn extension(kind: i8, bytes: &[u8], out: &mut Vec<u8>) {
    match bytes.len() {
        length @ (1 | 2 | 4 | 8 | 16) => out.push(0xd4 + length.trailing_zeros() as u8),
        length => length_header(0xc7, length, out),
    }
    out.push(kind as u8);
    out.extend(bytes);
}

fn length_prefixed(first: u8, bytes: &[u8], out: &mut Vec<u8>) {
    length_header(first, bytes.len(), out);
    out.extend(bytes);
}

/// Writes the type byte and a length of one, two or four bytes. `first` is the type byte for one byte; the other two follow it.
fn length_header(first: u8, length: usize, out: &mut Vec<u8>) {
    match (u8::try_from(length), u16::try_from(length)) {
        (Ok(byte), _) => out.extend([first, byte]),
        (_, Ok(short)) => tagged(first + 1, &short.to_be_bytes(), out),
        _ => tagged(first + 2, &(length as u32).to_be_bytes(), out),
    }
}

/// Writes the header of an array or map. `short` is the type byte for up to 15 entries, `medium` for up to 65,535.
fn container_header(count: usize, short: u8, medium: u8, out: &mut Vec<u8>) {
    match count {
        0..=15 => out.push(short | count as u8),
        16..=0xffff => tagged(medium, &(count as u16).to_be_bytes(), out),
        _ => tagged(medium + 1, &(count as u32).to_be_bytes(), out),
    }
}

fn tagged(type_byte: u8, bytes: &[u8], out: &mut Vec<u8>) {
    out.push(type_byte);
    out.extend(bytes);
}
