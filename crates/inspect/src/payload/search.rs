//! Whether a word stands in a payload: in its texts and keys without regard to case, or in the digits of its numbers.
//! Reads the bytes as they are and copies nothing, so that a page can search thousands of payloads.

use super::FLOAT32;
use crate::api::view::ApiError;
use crate::text::fold;
use onceover_wire::msgpack::{Reader, Token};
use regex::bytes::Regex;
use std::io::Write as _;

/// A word to search for, prepared once.
#[derive(Clone, Debug)]
pub struct Needle {
    lower: String,
    pattern: Regex,
    /// Whether it can be part of a number.
    number: bool,
    /// Whether it can be part of a UUID.
    hex: bool,
}

impl Needle {
    /// `text` in any case.
    ///
    /// # Errors
    /// It is too long to be searched for.
    pub fn new(text: &str) -> Result<Needle, ApiError> {
        let lower = text.to_lowercase();
        let digit = |byte: u8| byte.is_ascii_digit() || matches!(byte, b'-' | b'.');
        let number = !lower.is_empty() && lower.bytes().all(digit);
        let hex = lower.bytes().all(|byte| byte.is_ascii_hexdigit() || byte == b'-');
        Ok(Needle { pattern: fold::compiled(&fold::literal(text))?, lower, number, hex })
    }

    /// Whether it can be part of a generated id. Cheap to ask before the id is made into text.
    pub fn can_be_in_uuid(&self) -> bool {
        self.hex
    }

    /// Where it first stands in `text`.
    pub fn place_in(&self, text: &str) -> Option<std::ops::Range<usize>> {
        self.pattern.find(text.as_bytes()).map(|found| found.range())
    }

    /// Whether it stands in `text`.
    pub fn is_in(&self, text: &[u8]) -> bool {
        self.pattern.is_match(text)
    }
}

/// Whether the word stands in the payload, as far as the payload can be read.
pub fn contains(payload: &[u8], needle: &Needle) -> bool {
    find(payload, needle, |_| ()).is_some()
}

/// Calls `of` with the first text or number in the payload that holds the word, and returns its result.
pub fn find<T>(payload: &[u8], needle: &Needle, of: impl FnOnce(&[u8]) -> T) -> Option<T> {
    let mut reader = Reader::new(payload);
    let mut digits = [0_u8; 32];
    while let Some(&type_byte) = reader.rest().first() {
        let found = match reader.token().ok()? {
            Token::Str(text) => Some(text).filter(|text| needle.is_in(text)),
            Token::Int(value) if needle.number => printed(&mut digits, format_args!("{value}"), needle),
            Token::Float(value) if needle.number && type_byte == FLOAT32 => {
                printed(&mut digits, format_args!("{}", value as f32), needle)
            }
            Token::Float(value) if needle.number => printed(&mut digits, format_args!("{value}"), needle),
            Token::Bool(true) => Some(&b"true"[..]).filter(|_| needle.lower == "true"),
            Token::Bool(false) => Some(&b"false"[..]).filter(|_| needle.lower == "false"),
            Token::Nil => Some(&b"null"[..]).filter(|_| needle.lower == "null"),
            Token::Int(_) | Token::Float(_) => None,
            Token::Bin(_) | Token::Ext(..) | Token::Array(_) | Token::Map(_) => None,
        };
        if let Some(text) = found {
            return Some(of(text));
        }
    }
    None
}

/// Writes a number into the buffer, and returns it if the word stands in it. Numbers too long for the buffer are never
/// found.
fn printed<'a>(buffer: &'a mut [u8; 32], number: std::fmt::Arguments<'_>, needle: &Needle) -> Option<&'a [u8]> {
    let mut room = &mut buffer[..];
    room.write_fmt(number).ok()?;
    let unused = room.len();
    Some(&buffer[..32 - unused]).filter(|digits| needle.is_in(digits))
}
