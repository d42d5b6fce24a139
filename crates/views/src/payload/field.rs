//! Matches a payload's fields against a search term that is written as JSON, such as `"user": 42`.

use super::{FLOAT32, LONG_DECIMAL};
use crate::api::view::ApiError;
use crate::text::fold;
use onceover_wire::long_integer::LONG_INTEGER;
use onceover_wire::msgpack::{Reader, Token};
use regex::bytes::Regex;
use std::borrow::Cow;

/// A field of a search term. `T` is the spellings of a name or scalar, or their compiled pattern.
#[derive(Clone, Debug)]
pub struct JsonField<T = Vec<String>> {
    pub name: T,
    pub value: JsonValue<T>,
}

#[derive(Clone, Debug)]
pub enum JsonValue<T = Vec<String>> {
    /// The term ends after the field's name.
    Any,
    /// Matches a string, number or literal with this text.
    Scalar(T),
    /// Matches an array with exactly these items.
    Array(Vec<JsonValue<T>>),
    /// Matches an object with at least these fields. An empty object matches only itself.
    Object(Vec<JsonField<T>>),
}

/// Returns a pattern that matches any of these texts.
pub fn any_of(spellings: &[String]) -> String {
    let mut literals: Vec<String> = spellings.iter().map(|text| fold::literal(text)).collect();
    literals.dedup();
    format!("(?:{})", literals.join("|"))
}

fn entire(spellings: &[String]) -> Result<Regex, ApiError> {
    fold::compiled(&format!(r"\A{}\z", any_of(spellings)))
}

impl JsonField {
    pub(super) fn compile(&self) -> Result<JsonField<Regex>, ApiError> {
        Ok(JsonField { name: entire(&self.name)?, value: self.value.compile()? })
    }

    /// Returns a pattern for the field in text that cannot be parsed, such as an error message or a truncated payload.
    pub(super) fn text_pattern(&self) -> String {
        format!(r#""{}"\s*:\s*{}"#, any_of(&self.name), self.value.text_pattern())
    }
}

impl JsonValue {
    fn compile(&self) -> Result<JsonValue<Regex>, ApiError> {
        Ok(match self {
            JsonValue::Any => JsonValue::Any,
            JsonValue::Scalar(spellings) => JsonValue::Scalar(entire(spellings)?),
            JsonValue::Array(items) => JsonValue::Array(items.iter().map(Self::compile).collect::<Result<_, _>>()?),
            JsonValue::Object(fields) => {
                JsonValue::Object(fields.iter().map(JsonField::compile).collect::<Result<_, _>>()?)
            }
        })
    }

    fn text_pattern(&self) -> String {
        let list = |patterns: Vec<String>| patterns.join(r"\s*,\s*");
        match self {
            JsonValue::Any => String::new(),
            JsonValue::Scalar(spellings) => format!(r#"(?:"{0}"|{0})"#, any_of(spellings)),
            JsonValue::Array(items) => format!(r"\[\s*{}\s*\]", list(items.iter().map(Self::text_pattern).collect())),
            JsonValue::Object(fields) => {
                format!(r"\{{\s*{}\s*\}}", list(fields.iter().map(JsonField::text_pattern).collect()))
            }
        }
    }
}

impl JsonField<Regex> {
    /// Tests a field. `value` starts with its encoded value, and may continue past it.
    pub(super) fn matches(&self, name: &[u8], value: &[u8]) -> bool {
        self.name.is_match(name) && self.value.matches(value)
    }
}

impl JsonValue<Regex> {
    fn matches(&self, value: &[u8]) -> bool {
        let mut reader = Reader::new(value);
        match (self, reader.token()) {
            (JsonValue::Any, _) => true,
            (JsonValue::Scalar(pattern), _) => scalar_text(value).is_some_and(|text| pattern.is_match(&text)),
            (JsonValue::Array(items), Ok(Token::Array(length))) => {
                items.len() == length as usize
                    && items.iter().all(|item| reader.skip().is_ok_and(|value| item.matches(value)))
            }
            (JsonValue::Object(fields), Ok(Token::Map(length))) => {
                let has = |field: &JsonField<Regex>| {
                    let mut reader = Reader::new(reader.rest());
                    let mut pairs = (0..length).map_while(|_| reader.skip().ok().zip(reader.skip().ok()));
                    pairs.any(|(name, value)| scalar_text(name).is_some_and(|name| field.matches(&name, value)))
                };
                fields.is_empty() == (length == 0) && fields.iter().all(has)
            }
            (JsonValue::Array(_) | JsonValue::Object(_), _) => false,
        }
    }
}

/// Returns the text of the string, number or literal at the start of `value`.
pub fn scalar_text(value: &[u8]) -> Option<Cow<'_, [u8]>> {
    let text = match Reader::new(value).token().ok()? {
        Token::Str(text) | Token::Ext(LONG_INTEGER | LONG_DECIMAL, text) => return Some(Cow::Borrowed(text)),
        Token::Int(number) => number.to_string(),
        Token::Float(number) if value.first() == Some(&FLOAT32) => (number as f32).to_string(),
        Token::Float(number) => number.to_string(),
        Token::Bool(flag) => flag.to_string(),
        Token::Nil => "null".to_owned(),
        Token::Bin(_) | Token::Ext(..) | Token::Array(_) | Token::Map(_) => return None,
    };
    Some(Cow::Owned(text.into_bytes()))
}

/// Returns the name of each field at any depth, with the rest of the payload from its value on.
pub fn fields(payload: &[u8]) -> impl Iterator<Item = (Cow<'_, [u8]>, &[u8])> {
    let mut reader = Reader::new(payload);
    // For each open container, the number of items left and whether it is a map.
    let mut open: Vec<(u64, bool)> = Vec::new();
    std::iter::from_fn(move || {
        loop {
            let (start, token) = (reader.rest(), reader.token().ok()?);
            let is_name = open.last_mut().is_some_and(|(left, is_map)| {
                *left -= 1;
                *is_map && *left % 2 == 1
            });
            while open.pop_if(|(left, _)| *left == 0).is_some() {}
            match token {
                Token::Array(length @ 1..) => open.push((length.into(), false)),
                Token::Map(length @ 1..) => open.push((2 * u64::from(length), true)),
                _ if is_name => return Some((scalar_text(start).unwrap_or_default(), reader.rest())),
                _ => {}
            }
        }
    })
}
