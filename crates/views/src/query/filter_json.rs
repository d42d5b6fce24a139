//! Reads the payload fields in a filter. People paste fragments of JSON, and objects as JavaScript and Python print them, so brackets
//! need not be closed and any kind of quote is accepted.

use crate::api::view::ApiError;
use crate::payload::{JsonField, JsonValue};
use crate::query::filter::bad_filter;
use crate::query::filter_tokens::{MISSING_QUOTE, quoted_length};
use onceover_backend::decode_escapes;
use onceover_backend::exact_json::is_long_decimal;

const DEPTH_MAX: usize = 32;

/// Reads the field or object at the start of `text`. Returns its fields and its length, or `None` if the text starts otherwise.
pub fn read_fields(text: &[char]) -> Result<Option<(Vec<JsonField>, usize)>, ApiError> {
    let mut parser = Parser { rest: text };
    parser.accept('[');
    let fields = if parser.accept('{') { parser.object(0)? } else { Vec::from_iter(parser.field(0)?) };
    parser.take_while(|character| "}],;".contains(character));
    Ok((!fields.is_empty()).then_some((fields, text.len() - parser.rest.len())))
}

#[derive(Clone, Copy)]
struct Parser<'a> {
    rest: &'a [char],
}

impl Parser<'_> {
    fn take_while(&mut self, is_taken: impl Fn(char) -> bool) -> String {
        let taken;
        (taken, self.rest) = self.rest.split_at(self.rest.iter().take_while(|next| is_taken(**next)).count());
        taken.iter().collect()
    }

    /// Skips white space, and then `expected` if it follows.
    fn accept(&mut self, expected: char) -> bool {
        self.take_while(char::is_whitespace);
        self.rest.strip_prefix(&[expected]).inspect(|rest| self.rest = rest).is_some()
    }

    /// Reads a string with and without decoding its escapes, because a typed `C:\new` has no line break.
    fn string(&mut self) -> Option<Vec<String>> {
        let length = quoted_length(self.rest)?;
        let text: String = self.rest[1..length - 1].iter().collect();
        self.rest = &self.rest[length..];
        Some(vec![decode_escapes(&text).into_owned(), text])
    }

    /// Reads a name and its colon. An unquoted name needs braces and a space, unlike the key `{user:7}`.
    fn name(&mut self, is_in_object: bool) -> Option<Vec<String>> {
        self.take_while(char::is_whitespace);
        let name = self.string().or_else(|| {
            let name = self.take_while(|character| character.is_alphanumeric() || "_$".contains(character));
            let has_space = matches!(self.rest, [':', next, ..] if next.is_whitespace());
            (is_in_object && !name.is_empty() && has_space).then(|| vec![name])
        })?;
        (self.accept(':') || self.accept('：')).then_some(name)
    }

    fn field(&mut self, depth: usize) -> Result<Option<JsonField>, ApiError> {
        let mut ahead = *self;
        let Some(name) = ahead.name(depth > 0) else { return Ok(None) };
        *self = ahead;
        let value = self.value(&name[0], depth)?;
        if matches!(self.rest, [',', '0'..='9', ..]) {
            return Err(bad_value(&name[0], "write one value, and a number as in JSON, such as 1500 or 1.5."));
        }
        Ok(Some(JsonField { name, value }))
    }

    fn object(&mut self, depth: usize) -> Result<Vec<JsonField>, ApiError> {
        let mut fields = Vec::new();
        while let Some(field) = self.field(depth + 1)? {
            fields.push(field);
            self.accept(',');
        }
        self.accept('}');
        Ok(fields)
    }

    fn value(&mut self, name: &str, depth: usize) -> Result<JsonValue, ApiError> {
        if depth > DEPTH_MAX {
            return Err(bad_value(name, &format!("the value is nested more than {DEPTH_MAX} levels deep.")));
        }
        if self.rest.iter().all(|character| character.is_whitespace() || "{[".contains(*character)) {
            self.rest = &[];
            return Ok(JsonValue::Any);
        }
        if self.accept('{') {
            return self.object(depth).map(JsonValue::Object);
        }
        if self.accept('[') {
            let mut items = Vec::new();
            while !self.accept(']') && !self.rest.is_empty() {
                items.push(self.value(name, depth + 1)?);
                self.accept(',');
            }
            return Ok(JsonValue::Array(items));
        }
        if let Some(spellings) = self.string() {
            return Ok(JsonValue::Scalar(spellings));
        }
        match self.take_while(|character| !character.is_whitespace() && !"}],;".contains(character)) {
            text if text.is_empty() => Err(bad_value(name, "missing value.")),
            text if text.contains('"') => Err(bad_filter(MISSING_QUOTE)),
            text => Ok(JsonValue::Scalar(other_spelling(&text).into_iter().chain([text]).collect())),
        }
    }
}

/// Returns how a payload displays an unquoted value such as `7.50` or Python's `None`.
fn other_spelling(text: &str) -> Option<String> {
    match text {
        "None" => Some("null".to_owned()),
        _ if is_long_decimal(text) => None,
        _ if text.contains(['.', 'e', 'E']) => text.parse::<f64>().ok().map(|number| number.to_string()),
        _ => None,
    }
}

fn bad_value(name: &str, problem: &str) -> ApiError {
    bad_filter(&format!("{name:?}: {problem}"))
}
