//! Searches a payload's strings, keys, numbers and literals, ignoring case. Works on the encoded bytes without allocating, so
//! that one request can search thousands of payloads.

use super::FLOAT32;
use crate::api::view::ApiError;
use crate::text::fold;
use onceover_wire::msgpack::{Reader, Token};
use regex::bytes::Regex;
use std::io::Write as _;

/// A compiled, case-insensitive search term.
#[derive(Clone, Debug)]
pub struct Needle {
    lower: String,
    pattern: Regex,
    can_be_in_number: bool,
    can_be_in_uuid: bool,
}

impl Needle {
    /// Compiles a search term. Fails if it is too long.
    pub fn new(text: &str) -> Result<Needle, ApiError> {
        let lower = text.to_lowercase();
        let digit = |byte: u8| byte.is_ascii_digit() || matches!(byte, b'-' | b'.');
        let can_be_in_number = !lower.is_empty() && lower.bytes().all(digit);
        let can_be_in_uuid = lower.bytes().all(|byte| byte.is_ascii_hexdigit() || byte == b'-');
        Ok(Needle { pattern: fold::compiled(&fold::literal(text))?, lower, can_be_in_number, can_be_in_uuid })
    }

    /// Returns whether the term can occur in a generated ID, so that callers can avoid formatting IDs that cannot match.
    pub fn can_be_in_uuid(&self) -> bool {
        self.can_be_in_uuid
    }

    /// Returns the byte range of the first match.
    pub fn find_in(&self, text: &str) -> Option<std::ops::Range<usize>> {
        self.pattern.find(text.as_bytes()).map(|found| found.range())
    }

    pub fn is_in(&self, text: &[u8]) -> bool {
        self.pattern.is_match(text)
    }
}

/// Returns whether the readable part of the payload contains the term.
pub fn contains(payload: &[u8], needle: &Needle) -> bool {
    find(payload, needle, |_| ()).is_some()
}

/// Calls `on_match` with the first string, number or literal that contains the term, and returns its result.
pub fn find<T>(payload: &[u8], needle: &Needle, on_match: impl FnOnce(&[u8]) -> T) -> Option<T> {
    let mut reader = Reader::new(payload);
    let mut digits = [0_u8; 32];
    while let Some(&type_byte) = reader.rest().first() {
        let found = match reader.token().ok()? {
            Token::Str(text) => Some(text).filter(|text| needle.is_in(text)),
            Token::Int(value) if needle.can_be_in_number => match_number(&mut digits, format_args!("{value}"), needle),
            Token::Float(value) if needle.can_be_in_number && type_byte == FLOAT32 => {
                match_number(&mut digits, format_args!("{}", value as f32), needle)
            }
            Token::Float(value) if needle.can_be_in_number => {
                match_number(&mut digits, format_args!("{value}"), needle)
            }
            Token::Bool(true) => Some(&b"true"[..]).filter(|_| needle.lower == "true"),
            Token::Bool(false) => Some(&b"false"[..]).filter(|_| needle.lower == "false"),
            Token::Nil => Some(&b"null"[..]).filter(|_| needle.lower == "null"),
            Token::Int(_) | Token::Float(_) => None,
            Token::Bin(_) | Token::Ext(..) | Token::Array(_) | Token::Map(_) => None,
        };
        if let Some(text) = found {
            return Some(on_match(text));
        }
    }
    None
}

/// Formats a number into the buffer, and returns it if it contains the term. A number that does not fit never matches.
fn match_number<'a>(buffer: &'a mut [u8; 32], number: std::fmt::Arguments<'_>, needle: &Needle) -> Option<&'a [u8]> {
    let mut remaining = &mut buffer[..];
    remaining.write_fmt(number).ok()?;
    let unused = remaining.len();
    Some(&buffer[..32 - unused]).filter(|digits| needle.is_in(digits))
}
