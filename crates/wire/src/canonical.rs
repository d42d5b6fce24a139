//! Canonical JSON of a MessagePack payload, and its SHA-256: the deduplication key of `hash: true`.
//!
//! The form is RFC 8785: fields sorted by the UTF-16 code units of their names, ECMAScript number and string formats, and no whitespace.
//! These rules cover what MessagePack adds to JSON:
//!
//! - integers keep all their digits, so that distinct integers never collide;
//! - `undefined` fields are omitted; `undefined` in an array, NaN and the infinities become null;
//! - binary becomes the string `data:` + base64, and other extension values become `ext:<type>:` + base64;
//! - if a field name is duplicated, the last value wins.
//!
//! Invalid UTF-8 has no canonical form and is rejected, because replacing bytes would make different payloads collide.

use crate::long_integer::{self, IMPRECISE_FROM};
use crate::msgpack::read::{Reader, Token, key_text};
use crate::msgpack::{DEPTH_MAX, EXT_UNDEFINED, Malformed};
use base64::prelude::{BASE64_STANDARD, Engine as _};
use sha2::{Digest, Sha256};
use std::borrow::Cow;
use std::cmp::Ordering;
use std::ops::Range;

#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum CanonicalError {
    #[error("payload is not one MessagePack value")]
    Malformed,
    /// A string or field name is not valid UTF-8.
    #[error("payload contains text that is not UTF-8")]
    NotText,
    /// The JSON would exceed the caller's size limit.
    #[error("canonical JSON is too long")]
    TooLong,
}

impl From<Malformed> for CanonicalError {
    fn from(_: Malformed) -> Self {
        Self::Malformed
    }
}

/// Converts one MessagePack value to canonical JSON. An `undefined` payload becomes null.
///
/// # Errors
/// [`CanonicalError`]. `TooLong` is returned once the output exceeds `json_bytes_max` by more than one scalar value.
pub fn canonical_json(payload: &[u8], json_bytes_max: usize) -> Result<String, CanonicalError> {
    Canonical::of(payload, json_bytes_max).map(|canonical| canonical.json)
}

/// Returns the SHA-256 of the canonical JSON, in lowercase hexadecimal.
///
/// # Errors
/// [`CanonicalError::Malformed`] and [`CanonicalError::NotText`].
pub fn canonical_hash(payload: &[u8]) -> Result<String, CanonicalError> {
    Ok(sha256(&canonical_json(payload, usize::MAX)?))
}

/// Returns the SHA-256 in lowercase hexadecimal.
pub(crate) fn sha256(text: &str) -> String {
    let digest = Sha256::digest(text.as_bytes());
    let hex = |nibble: u8| b"0123456789abcdef"[usize::from(nibble)];
    let digits: [[u8; 2]; 32] = std::array::from_fn(|at| [hex(digest[at] >> 4), hex(digest[at] & 0x0f)]);
    String::from_utf8(digits.as_flattened().to_vec()).expect("hexadecimal digits are ASCII")
}

/// A field's name, and the range of its `"name":value` in the output.
struct FieldSpan<'a> {
    name: Cow<'a, str>,
    span: Range<usize>,
}

pub(crate) struct Canonical {
    pub(crate) json: String,
    /// The smallest magnitude among floats of 2^53 or more, which may be integers that have lost digits.
    pub(crate) smallest_imprecise: Option<f64>,
    json_bytes_max: usize,
}

impl Canonical {
    pub(crate) fn of(payload: &[u8], json_bytes_max: usize) -> Result<Canonical, CanonicalError> {
        let mut reader = Reader::new(payload);
        let mut writer =
            Canonical { json: String::with_capacity(payload.len()), smallest_imprecise: None, json_bytes_max };
        writer.value(&mut reader, 0)?;
        if reader.rest().is_empty() { Ok(writer) } else { Err(CanonicalError::Malformed) }
    }

    fn value(&mut self, reader: &mut Reader<'_>, depth: usize) -> Result<(), CanonicalError> {
        let token = reader.token()?;
        self.token(token, reader, depth)
    }

    fn token<'a>(&mut self, token: Token<'a>, reader: &mut Reader<'a>, depth: usize) -> Result<(), CanonicalError> {
        if self.json.len() > self.json_bytes_max {
            return Err(CanonicalError::TooLong);
        }
        match token {
            Token::Nil | Token::Ext(EXT_UNDEFINED, _) => self.json.push_str("null"),
            Token::Bool(true) => self.json.push_str("true"),
            Token::Bool(false) => self.json.push_str("false"),
            Token::Int(number) => self.json.push_str(&number.to_string()),
            Token::Float(number) if number.is_finite() => {
                if number.abs() >= IMPRECISE_FROM {
                    self.smallest_imprecise = Some(number.abs().min(self.smallest_imprecise.unwrap_or(f64::MAX)));
                }
                self.json.push_str(ryu_js::Buffer::new().format_finite(number));
            }
            Token::Float(_) => self.json.push_str("null"),
            Token::Str(text) => self.text(utf8(text)?),
            Token::Bin(bytes) => self.text(&base64("data:", bytes)),
            Token::Ext(kind, data) => match long_integer::digits(kind, data) {
                Some(digits) => self.json.push_str(digits),
                None => self.text(&base64(&format!("ext:{kind}:"), data)),
            },
            Token::Array(count) => self.array(count, reader, deeper(depth)?)?,
            Token::Map(count) => self.object(count, reader, deeper(depth)?)?,
        }
        Ok(())
    }

    fn array(&mut self, count: u32, reader: &mut Reader<'_>, depth: usize) -> Result<(), CanonicalError> {
        self.json.push('[');
        for index in 0..count {
            if index > 0 {
                self.json.push(',');
            }
            self.value(reader, depth)?;
        }
        self.json.push(']');
        Ok(())
    }

    /// Writes the fields in input order, then sorts the output. `count` is untrusted, so it is not used to reserve memory.
    fn object(&mut self, count: u32, reader: &mut Reader<'_>, depth: usize) -> Result<(), CanonicalError> {
        self.json.push('{');
        let start = self.json.len();
        let mut fields: Vec<FieldSpan<'_>> = Vec::new();
        for _ in 0..count {
            let name = key_text(reader.token()?).ok_or(CanonicalError::Malformed)?;
            let name = match name {
                Cow::Borrowed(text) => Cow::Borrowed(utf8(text)?),
                Cow::Owned(text) => Cow::Owned(utf8(&text)?.to_owned()),
            };
            let field_start = self.json.len();
            let token = reader.token()?;
            if !matches!(token, Token::Ext(EXT_UNDEFINED, _)) {
                self.text(&name);
                self.json.push(':');
                self.token(token, reader, depth)?;
            }
            fields.push(FieldSpan { name, span: field_start..self.json.len() });
        }
        // The sort is stable, so duplicate names keep their input order.
        fields.sort_by(|a, b| utf16_order(&a.name, &b.name));
        let mut sorted = String::with_capacity(self.json.len() - start + fields.len());
        for (index, field) in fields.iter().enumerate() {
            let superseded = fields.get(index + 1).is_some_and(|next| next.name == field.name);
            if superseded || field.span.is_empty() {
                continue;
            }
            if !sorted.is_empty() {
                sorted.push(',');
            }
            sorted.push_str(&self.json[field.span.clone()]);
        }
        self.json.truncate(start);
        self.json.push_str(&sorted);
        self.json.push('}');
        Ok(())
    }

    fn text(&mut self, text: &str) {
        self.json.push('"');
        // Unlike `any`, `fold` has no early exit, so it is vectorized.
        let has_escapes =
            text.bytes().fold(false, |found, byte| found | (byte < b' ') | (byte == b'"') | (byte == b'\\'));
        let (plain, rest) = if has_escapes { ("", text) } else { (text, "") };
        self.json.push_str(plain);
        for character in rest.chars() {
            match character {
                '"' => self.json.push_str("\\\""),
                '\\' => self.json.push_str("\\\\"),
                '\u{8}' => self.json.push_str("\\b"),
                '\t' => self.json.push_str("\\t"),
                '\n' => self.json.push_str("\\n"),
                '\u{c}' => self.json.push_str("\\f"),
                '\r' => self.json.push_str("\\r"),
                '\0'..='\u{1f}' => {
                    self.json.push_str(&format!("\\u{:04x}", u32::from(character)));
                }
                _ => self.json.push(character),
            }
        }
        self.json.push('"');
    }
}

/// Returns `prefix` followed by the base64 of `bytes`, without quotes.
pub(crate) fn base64(prefix: &str, bytes: &[u8]) -> String {
    let mut text = prefix.to_owned();
    BASE64_STANDARD.encode_string(bytes, &mut text);
    text
}

fn deeper(depth: usize) -> Result<usize, CanonicalError> {
    if depth < DEPTH_MAX { Ok(depth + 1) } else { Err(CanonicalError::Malformed) }
}

/// Compares strings by UTF-16 code units. This matches UTF-8 byte order, except that characters above U+FFFF (first byte 0xf0 or higher)
/// sort before U+E000 to U+FFFF (0xee and 0xef).
pub(crate) fn utf16_order(a: &str, b: &str) -> Ordering {
    let rank = |byte: u8| if matches!(byte, 0xee | 0xef) { byte | 0x10 } else { byte };
    a.bytes().map(rank).cmp(b.bytes().map(rank))
}

fn utf8(text: &[u8]) -> Result<&str, CanonicalError> {
    std::str::from_utf8(text).map_err(|_| CanonicalError::NotText)
}
