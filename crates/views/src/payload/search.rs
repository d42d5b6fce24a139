//! Searches a payload's strings, keys, numbers and literals, ignoring case. Works on the encoded bytes, so
//! that one request can search thousands of payloads.

use super::field::{JsonField, JsonValue, any_of, fields, scalar_text};
use super::{FLOAT32, LONG_DECIMAL, line, parse_for_reading};
use crate::api::view::ApiError;
use crate::text::fold;
use onceover_backend::{Content, decode_escapes};
use onceover_wire::long_integer::LONG_INTEGER;
use onceover_wire::msgpack::{Reader, Token};
use regex::bytes::Regex;
use std::io::Write as _;
use std::ops::Range;

/// Characters of an array or object in the text of a match.
const CONTAINER_CHARS_MAX: usize = 90;

/// A compiled, case-insensitive search term.
#[derive(Clone, Debug)]
pub struct Needle {
    lower: String,
    pattern: Regex,
    can_be_in_number: bool,
    can_be_in_uuid: bool,
    form: Form,
}

#[derive(Clone, Debug)]
enum Form {
    /// Matches within one name or value of a payload.
    Word,
    /// Matches a payload's JSON text, including its punctuation.
    Plain,
    /// `name` finds the field's name in JSON text.
    Field { field: Box<JsonField<Regex>>, name: Regex },
}

impl Needle {
    /// Compiles a search term. Fails if it is too long.
    pub fn new(text: &str) -> Result<Needle, ApiError> {
        Needle::with_gaps(&[text.to_owned()])
    }

    /// Compiles a term that matches a field with this value, in a payload or in JSON text.
    pub fn field(field: &JsonField) -> Result<Needle, ApiError> {
        // Without a delimiter, a number could be the start of a longer one.
        let end = if matches!(field.value, JsonValue::Any) { "" } else { r"\s*[,}]" };
        Ok(Needle {
            lower: String::new(),
            pattern: fold::compiled(&(field.text_pattern() + end))?,
            can_be_in_number: false,
            can_be_in_uuid: false,
            form: Form::Field { field: Box::new(field.compile()?), name: fold::compiled(&any_of(&field.name))? },
        })
    }

    /// Compiles a word of `--find`, in which no character is special. A word that was copied from JSON can still have its escapes.
    pub fn plain(word: &str) -> Result<Needle, ApiError> {
        let pattern = fold::compiled(&any_of(&[word.to_owned(), decode_escapes(word).into_owned()]))?;
        Ok(Needle { pattern, form: Form::Plain, ..Needle::new(word)? })
    }

    pub fn is_plain(&self) -> bool {
        matches!(self.form, Form::Plain)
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
            form: Form::Word,
        })
    }

    /// Returns whether the term can occur in a generated ID, so that callers can avoid formatting IDs that cannot match.
    pub fn can_be_in_uuid(&self) -> bool {
        self.can_be_in_uuid
    }

    /// Returns the byte range of the first match.
    pub fn find_in(&self, text: &str) -> Option<Range<usize>> {
        self.pattern.find(text.as_bytes()).map(|found| found.range())
    }

    pub fn is_in(&self, text: &[u8]) -> bool {
        self.pattern.is_match(text)
    }
}

/// Returns whether the readable part of the payload contains the term.
pub fn contains(payload: &[u8], needle: &Needle) -> bool {
    let has_field = |field: &JsonField<Regex>| fields(payload).any(|(name, value)| field.matches(&name, value));
    matches!(&needle.form, Form::Field { field, .. } if has_field(field)) || find(payload, needle, |_| ()).is_some()
}

/// Returns whether a JSON payload contains the term, with the same result as for its MessagePack form.
pub fn json_contains(json: &Content, needle: &Needle) -> bool {
    let text = json.decoded_json();
    // Most payloads can be ruled out without parsing them.
    let required = if let Form::Field { name, .. } = &needle.form { name } else { &needle.pattern };
    required.is_match(text.as_bytes())
        && packed(json, needle).map_or_else(|| needle.is_in(text.as_bytes()), |payload| contains(&payload, needle))
}

/// Converts JSON for a search. Returns `None` if it has to be searched as text.
pub fn packed(json: &Content, needle: &Needle) -> Option<Vec<u8>> {
    parse_for_reading(json.text().filter(|_| !needle.is_plain())?).ok()
}

/// Returns the first field that matches the term as `"name": value`, and the position of the match in that text. A match outside
/// any field is returned without a name.
pub fn locate(payload: &[u8], needle: &Needle) -> Option<(String, Range<usize>)> {
    let lossy = |text: &[u8]| String::from_utf8_lossy(text).into_owned();
    let in_field = fields(payload).find_map(|(name, value)| {
        let (is_entire, scalar) =
            (matches!(&needle.form, Form::Field { field, .. } if field.matches(&name, value)), scalar_text(value));
        if !is_entire && !needle.is_in(&name) && !scalar.as_ref().is_some_and(|text| needle.is_in(text)) {
            return None;
        }
        let value = match (Reader::new(value).token(), scalar) {
            (Ok(Token::Str(text)), _) => format!("\"{}\"", lossy(text)),
            (_, Some(text)) => lossy(&text),
            (_, None) => line(Reader::new(value).skip().unwrap_or(value), CONTAINER_CHARS_MAX),
        };
        let text = format!("\"{}\": {value}", lossy(&name));
        let range = if is_entire { 0..text.len() } else { needle.find_in(&text)? };
        Some((text, range))
    });
    in_field.or_else(|| find(payload, needle, lossy).and_then(|text| needle.find_in(&text).map(|range| (text, range))))
}

/// Calls `on_match` with the first string, number or literal that contains the term, and returns its result.
pub fn find<T>(payload: &[u8], needle: &Needle, on_match: impl FnOnce(&[u8]) -> T) -> Option<T> {
    let mut reader = Reader::new(payload);
    let mut digits = [0_u8; 32];
    while let Some(&type_byte) = reader.rest().first() {
        let found = match reader.token().ok()? {
            Token::Str(text) | Token::Ext(LONG_INTEGER | LONG_DECIMAL, text) => {
                Some(text).filter(|text| needle.is_in(text))
            }
            Token::Int(value) if needle.can_be_in_number => match_number(&mut digits, format_args!("{value}"), needle),
            Token::Float(value) if needle.can_be_in_number && type_byte == FLOAT32 => {
                match_number(&mut digits, format_args!("{}", value as f32), needle)
            }
            Token::Float(value) if needle.can_be_in_number => {
                match_number(&mut digits, format_args!("{value}"), needle)
            }
            Token::Bool(true) => (needle.lower == "true").then_some(&b"true"[..]),
            Token::Bool(false) => (needle.lower == "false").then_some(&b"false"[..]),
            Token::Nil => (needle.lower == "null").then_some(&b"null"[..]),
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
