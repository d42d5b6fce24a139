//! Searches a payload's strings, keys, numbers and literals, ignoring case. Works on the encoded bytes, so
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
    /// For a term such as `"user": 42`, the patterns of the field's name and of its entire value.
    field: Option<Box<(Regex, Regex)>>,
}

impl Needle {
    /// Compiles a search term. Fails if it is too long.
    pub fn new(text: &str) -> Result<Needle, ApiError> {
        Needle::with_gaps(&[text.to_owned()])
    }

    /// Compiles a term that matches a field with this value, in a payload or in JSON text.
    pub fn field(name: &str, value: &str) -> Result<Needle, ApiError> {
        let (name, value) = (fold::literal(name), fold::literal(value));
        let entire = |pattern: &str| fold::compiled(&format!(r"\A{pattern}\z"));
        Ok(Needle {
            lower: String::new(),
            pattern: fold::compiled(&format!(r#""{name}"\s*:\s*(?:"{value}"|{value}\s*(?:[,}}]|\z))|{name}:{value}"#))?,
            can_be_in_number: false,
            can_be_in_uuid: false,
            field: Some(Box::new((entire(&name)?, entire(&value)?))),
        })
    }

    /// Compiles a term whose parts must occur in this order, with any text between them.
    pub fn with_gaps(parts: &[String]) -> Result<Needle, ApiError> {
        let literals: Vec<String> =
            parts.iter().filter(|part| !part.is_empty()).map(|part| fold::literal(part)).collect();
        let lower = parts.concat().to_lowercase();
        let digit = |byte: u8| byte.is_ascii_digit() || matches!(byte, b'-' | b'.');
        let can_be_in_number = !lower.is_empty() && lower.bytes().all(digit);
        let can_be_in_uuid = lower.bytes().all(|byte| byte.is_ascii_hexdigit() || byte == b'-');
        Ok(Needle {
            pattern: fold::compiled(&literals.join("(?s:.*?)"))?,
            lower,
            can_be_in_number,
            can_be_in_uuid,
            field: None,
        })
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
    if let Some(json) = needle.field.as_deref().and_then(|(name, value)| find_field(payload, name, value)) {
        return Some(on_match(json.as_bytes()));
    }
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

/// Returns the first field with this name and value, at any depth, as JSON-like text.
fn find_field(payload: &[u8], name: &Regex, value: &Regex) -> Option<String> {
    let mut reader = Reader::new(payload);
    // For each open container, the number of items left and whether it is a map.
    let mut open: Vec<(u64, bool)> = Vec::new();
    let mut matched_name: Option<&[u8]> = None;
    loop {
        let (is_float32, token) = (reader.rest().first() == Some(&FLOAT32), reader.token().ok()?);
        if let Some(name) = matched_name.take() {
            let text = match token {
                Token::Str(text) => Some((String::from_utf8_lossy(text).into_owned(), "\"")),
                Token::Int(number) => Some((number.to_string(), "")),
                Token::Float(number) if is_float32 => Some(((number as f32).to_string(), "")),
                Token::Float(number) => Some((number.to_string(), "")),
                Token::Bool(flag) => Some((flag.to_string(), "")),
                Token::Nil => Some(("null".to_owned(), "")),
                Token::Bin(_) | Token::Ext(..) | Token::Array(_) | Token::Map(_) => None,
            };
            if let Some((text, quote)) = text.filter(|(text, _)| value.is_match(text.as_bytes())) {
                return Some(format!("\"{}\": {quote}{text}{quote}", String::from_utf8_lossy(name)));
            }
        }
        let is_name = open.last_mut().is_some_and(|(left, is_map)| {
            *left -= 1;
            *is_map && *left % 2 == 1
        });
        while open.pop_if(|(left, _)| *left == 0).is_some() {}
        match token {
            Token::Str(text) if is_name && name.is_match(text) => matched_name = Some(text),
            Token::Array(length @ 1..) => open.push((length as u64, false)),
            Token::Map(length @ 1..) => open.push((2 * length as u64, true)),
            _ => {}
        }
    }
}

/// Formats a number into the buffer, and returns it if it contains the term. A number that does not fit never matches.
fn match_number<'a>(buffer: &'a mut [u8; 32], number: std::fmt::Arguments<'_>, needle: &Needle) -> Option<&'a [u8]> {
    let mut remaining = &mut buffer[..];
    remaining.write_fmt(number).ok()?;
    let unused = remaining.len();
    Some(&buffer[..32 - unused]).filter(|digits| needle.is_in(digits))
}
