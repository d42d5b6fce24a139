//! Integers of 2^53 or more that arrive as JSON (docs/dedup.md, "Large integers").
//!
//! Payloads store them as doubles, because JavaScript workers would get a `BigInt` otherwise. Keys, job IDs, hashes and rules need
//! the digits that were sent. So a request carries each one as an extension value that holds its digits. The decoder reads IDs
//! from that value, replaces it with a double in the payload, and keeps the digits in the add's notes.

use crate::msgpack::read::{Token, key_text};
use crate::msgpack::{Raw, Reader, write};
use bytes::{BufMut, BytesMut};
use onceover_engine::model::add_notes::{AddNotes, LongInteger, Rounded};
use onceover_engine::model::job_spec::Add;
use std::borrow::Cow;
use std::fmt::Write as _;

/// The extension type, from the range that MessagePack reserves. Its byte, 0xc1, is neither a type byte nor part of UTF-8 text.
pub const LONG_INTEGER: i8 = -63;
/// 2^53. From this value on, several integers map to the same double.
pub const IMPRECISE_FROM: f64 = 9_007_199_254_740_992.0;
/// Digits of 2^53.
const DIGITS_MIN: usize = 16;
/// Digits of the largest double.
const DIGITS_MAX: usize = 309;
/// The path of a rounded number is truncated to this length.
const PATH_BYTES_MAX: usize = 256;

/// Returns the digits, with their sign, if an extension value is a long integer.
#[must_use]
pub fn digits(kind: i8, bytes: &[u8]) -> Option<&str> {
    if kind != LONG_INTEGER {
        return None;
    }
    let unsigned = bytes.strip_prefix(b"-").unwrap_or(bytes);
    let is_long = (DIGITS_MIN..=DIGITS_MAX).contains(&unsigned.len()) && unsigned[0] != b'0';
    std::str::from_utf8(bytes).ok().filter(|_| is_long && unsigned.iter().all(u8::is_ascii_digit))
}

/// Returns the nearest double if an extension value is a long integer.
#[cold]
#[must_use]
pub fn nearest(kind: i8, bytes: &[u8]) -> Option<f64> {
    digits(kind, bytes)?.parse().ok()
}

pub fn write(out: &mut BytesMut, digits: &str) {
    out.put_u8(0xc8);
    out.put_u16(digits.len() as u16);
    out.put_i8(LONG_INTEGER);
    out.put_slice(digits.as_bytes());
}

/// Recovers the number literals of a JSON text, because `serde_json` returns integers beyond 64 bits only as doubles.
#[derive(Debug)]
pub struct NumberLiterals<'t> {
    /// The text after the last literal that was looked up.
    rest: &'t [u8],
    /// Numbers in `rest` that the parser has passed.
    passed: usize,
}

impl<'t> NumberLiterals<'t> {
    #[must_use]
    pub fn new(json: &'t [u8]) -> Self {
        Self { rest: json, passed: 0 }
    }

    /// Returns the digits of the number that the parser just read as `value`, if it is a long integer. Must be called for every
    /// number, in order. Scans the text at most once, and not at all if every number is small.
    pub fn next_long(&mut self, value: f64) -> Option<&'t str> {
        if value.abs() < IMPRECISE_FROM {
            self.passed += 1;
            return None;
        }
        for _ in 0..std::mem::take(&mut self.passed) {
            self.literal()?;
        }
        let literal = self.literal()?;
        match literal.strip_suffix(b".0") {
            None => digits(LONG_INTEGER, literal),
            // If a double prints like this, the sender had a float, which may have lost digits already.
            Some(all) => {
                digits(LONG_INTEGER, all).filter(|all| *all != format!("{value}") && *all != format!("{value:.0}"))
            }
        }
    }

    fn literal(&mut self) -> Option<&'t [u8]> {
        let (mut at, mut in_string) = (0, false);
        loop {
            match *self.rest.get(at)? {
                b'\\' => at += 1,
                b'"' => in_string = !in_string,
                b'-' | b'0'..=b'9' if !in_string => break,
                _ => {}
            }
            at += 1;
        }
        let number = &self.rest[at..];
        let length = number.iter().take_while(|byte| matches!(byte, b'0'..=b'9' | b'-' | b'+' | b'.' | b'e' | b'E'));
        let (literal, rest) = number.split_at(length.count());
        self.rest = rest;
        Some(literal)
    }
}

/// Returns an add's payload with its original long integers. `stored` must be the whole payload, which the add log may have truncated.
#[must_use]
pub fn exact_payload<'p>(add: &Add, stored: &'p [u8]) -> Cow<'p, [u8]> {
    restore(stored, add.notes.as_ref().map_or(&[], |notes| &notes.long_integers))
}

/// Puts long integers back in place of their doubles. Skips those whose double is no longer there: a job's data can be edited.
pub(crate) fn restore<'p>(stored: &'p [u8], integers: &[LongInteger]) -> Cow<'p, [u8]> {
    if integers.is_empty() {
        return Cow::Borrowed(stored);
    }
    let (mut out, mut copied, mut double) = (BytesMut::with_capacity(stored.len()), 0, BytesMut::new());
    for LongInteger { offset, digits } in integers {
        double.clear();
        write::float(&mut double, digits.parse().unwrap_or_default());
        if *offset >= copied && stored.get(*offset..).is_some_and(|rest| rest.starts_with(&double)) {
            out.put_slice(&stored[copied..*offset]);
            write(&mut out, digits);
            copied = offset + double.len();
        }
    }
    out.put_slice(&stored[copied..]);
    Cow::Owned(out.into())
}

/// Builds the notes of an add whose payload had long integers.
#[cold]
pub(crate) fn notes(stored: &[u8], long_integers: Vec<LongInteger>) -> AddNotes {
    let mut rounded: Option<Rounded> = None;
    for_each_rounded(&restore(stored, &long_integers), &mut |field, sent, stored| {
        let first = || Rounded { field: field.to_owned(), sent: sent.to_owned(), stored: stored.to_owned(), count: 0 };
        rounded.get_or_insert_with(first).count += 1;
    });
    AddNotes { long_integers, rounded, ..AddNotes::default() }
}

/// Calls `found` with the path, the original digits and the stored digits of each long integer that a double cannot hold.
pub fn for_each_rounded(value: &[u8], found: &mut dyn FnMut(&str, &str, &str)) {
    // Parsing bounds the depth of the recursion.
    if value.contains(&LONG_INTEGER.cast_unsigned()) && Raw::parse(value).is_ok() {
        visit(&mut Reader::new(value), &mut String::new(), found);
    }
}

fn visit(reader: &mut Reader<'_>, path: &mut String, found: &mut dyn FnMut(&str, &str, &str)) -> Option<()> {
    let length = path.len();
    match reader.token().ok()? {
        Token::Ext(kind, bytes) => {
            if let Some((sent, double)) = digits(kind, bytes).zip(nearest(kind, bytes)) {
                let stored = format!("{double:.0}");
                if stored != sent {
                    found(&path[..path.floor_char_boundary(PATH_BYTES_MAX)], sent, &stored);
                }
            }
        }
        Token::Array(count) => {
            for index in 0..count {
                write!(path, "[{index}]").ok()?;
                visit(reader, path, found)?;
                path.truncate(length);
            }
        }
        Token::Map(count) => {
            for _ in 0..count {
                if length > 0 {
                    path.push('.');
                }
                path.push_str(&String::from_utf8_lossy(&key_text(reader.token().ok()?)?));
                visit(reader, path, found)?;
                path.truncate(length);
            }
        }
        Token::Nil | Token::Bool(_) | Token::Int(_) | Token::Float(_) | Token::Str(_) | Token::Bin(_) => {}
    }
    Some(())
}
