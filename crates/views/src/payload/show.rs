//! Formats a payload for display. Values that JSON cannot represent (bytes, extensions, timestamps and invalid UTF-8) appear in
//! angle brackets, so that they are not mistaken for strings.

use super::{FLOAT32, LONG_DECIMAL};
use crate::text::words::count;
use onceover_hidden_chars::flag_hidden;
use onceover_wire::long_integer;
use onceover_wire::msgpack::{Malformed, Reader, Token};
use onceover_wire::timestamp::{EXT_TIMESTAMP, parse};
use std::fmt::Write as _;

/// Deeper values are replaced by a placeholder.
const DEPTH_MAX: usize = 64;

/// A formatted payload, possibly truncated.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Rendered {
    pub text: String,
    /// Whether the text represents the entire payload.
    pub complete: bool,
}

/// Formats a payload with indentation, stopping after about `bytes_max` bytes.
pub fn text(payload: &[u8], bytes_max: usize) -> Rendered {
    render(payload, bytes_max, true)
}

/// Formats a payload as one line of at most `chars_max` characters, ending in `…` if it was truncated.
pub fn line(payload: &[u8], chars_max: usize) -> String {
    let rendered = render(payload, chars_max * 4, false);
    if rendered.complete && rendered.text.chars().count() <= chars_max {
        return rendered.text;
    }
    rendered.text.chars().take(chars_max.saturating_sub(1)).chain(['…']).collect()
}

fn render(payload: &[u8], bytes_max: usize, pretty: bool) -> Rendered {
    let mut printer = Printer { out: String::new(), bytes_max, pretty, complete: true };
    let mut reader = Reader::new(payload);
    match printer.value(&mut reader, 0) {
        Ok(()) if !reader.rest().is_empty() => {
            printer.out.push_str(" <more bytes follow the value>");
            printer.complete = false;
        }
        Ok(()) => {}
        Err(Stop::Full) => printer.complete = false,
        Err(Stop::Malformed) => {
            printer.out.push_str("<unexpected end of payload>");
            printer.complete = false;
        }
    }
    Rendered { text: printer.out, complete: printer.complete }
}

/// Why printing ended early.
enum Stop {
    /// The size limit was reached.
    Full,
    Malformed,
}

impl From<Malformed> for Stop {
    fn from(_: Malformed) -> Stop {
        Stop::Malformed
    }
}

struct Printer {
    out: String,
    bytes_max: usize,
    pretty: bool,
    complete: bool,
}

impl Printer {
    fn value(&mut self, reader: &mut Reader<'_>, depth: usize) -> Result<(), Stop> {
        if self.out.len() > self.bytes_max {
            return Err(Stop::Full);
        }
        let is_f32 = reader.rest().first() == Some(&FLOAT32);
        let start = reader.rest();
        let Ok(token) = reader.token() else {
            *reader = Reader::new(&[]);
            return self.cut_value(start);
        };
        match token {
            Token::Array(length) => self.container(reader, depth, length, '[', ']', false),
            Token::Map(length) => self.container(reader, depth, length, '{', '}', true),
            scalar => {
                self.scalar(scalar, is_f32);
                Ok(())
            }
        }
    }

    /// Prints a string or binary value whose end is missing, because the add log keeps only the start of a large payload.
    fn cut_value(&mut self, encoded: &[u8]) -> Result<(), Stop> {
        let bytes = match *encoded {
            [0xa0..=0xbf, ref bytes @ ..]
            | [0xd9, _, ref bytes @ ..]
            | [0xda, _, _, ref bytes @ ..]
            | [0xdb, _, _, _, _, ref bytes @ ..] => bytes,
            [0xc6, a, b, c, d, ..] => {
                self.put(format_args!("<bytes {}>", count(u64::from(u32::from_be_bytes([a, b, c, d])))));
                return Err(Stop::Full);
            }
            _ => return Err(Stop::Malformed),
        };
        // The cut can fall inside a character.
        let text = bytes.utf8_chunks().next().map_or("", |chunk| chunk.valid());
        let fills_output = self.out.len() + text.len() > self.bytes_max;
        self.string(text.as_bytes());
        // If the output is full, it looks the same as for the complete payload.
        if fills_output { Ok(()) } else { Err(Stop::Malformed) }
    }

    fn container(
        &mut self,
        reader: &mut Reader<'_>,
        depth: usize,
        length: u32,
        open: char,
        close: char,
        is_map: bool,
    ) -> Result<(), Stop> {
        if depth == DEPTH_MAX {
            self.out.push_str("<nested too deeply to show>");
            self.complete = false;
            for _ in 0..u64::from(length) * if is_map { 2 } else { 1 } {
                reader.skip()?;
            }
            return Ok(());
        }
        self.out.push(open);
        for index in 0..length {
            if index > 0 {
                self.out.push_str(if self.pretty { "," } else { ", " });
            }
            self.indent(depth + 1);
            if is_map {
                self.value(reader, depth + 1)?;
                self.out.push_str(": ");
            }
            self.value(reader, depth + 1)?;
        }
        if length > 0 {
            self.indent(depth);
        }
        self.out.push(close);
        Ok(())
    }

    fn indent(&mut self, depth: usize) {
        if self.pretty {
            self.out.push('\n');
            self.out.extend(std::iter::repeat_n("  ", depth));
        }
    }

    fn scalar(&mut self, token: Token<'_>, is_f32: bool) {
        match token {
            Token::Nil => self.out.push_str("null"),
            Token::Bool(value) => self.put(format_args!("{value}")),
            Token::Int(value) => self.put(format_args!("{value}")),
            Token::Float(value) if is_f32 => self.put(format_args!("{:?}", value as f32)),
            Token::Float(value) => self.put(format_args!("{value:?}")),
            Token::Str(bytes) => self.string(bytes),
            Token::Bin(bytes) => self.put(format_args!("<bytes {}>", count(bytes.len() as u64))),
            Token::Ext(LONG_DECIMAL, bytes) if bytes.iter().all(|byte| b"0123456789+-.eE".contains(byte)) => {
                self.out.push_str(&String::from_utf8_lossy(bytes))
            }
            Token::Ext(kind, bytes) => match long_integer::digits(kind, bytes) {
                Some(digits) => self.out.push_str(digits),
                None => self.extension(kind, bytes),
            },
            Token::Array(_) | Token::Map(_) => unreachable!("containers are printed by value()"),
        }
    }

    fn put(&mut self, text: std::fmt::Arguments<'_>) {
        self.out.write_fmt(text).expect("writing to a String cannot fail");
    }

    fn string(&mut self, bytes: &[u8]) {
        let remaining = self.bytes_max.saturating_sub(self.out.len());
        let is_truncated = bytes.len() > remaining;
        match std::str::from_utf8(bytes) {
            Ok(text) => quote(&mut self.out, &text[..text.floor_char_boundary(remaining)]),
            Err(_) => {
                self.put(format_args!("<not UTF-8, {} bytes: ", count(bytes.len() as u64)));
                let text = String::from_utf8_lossy(bytes);
                quote(&mut self.out, &text[..text.floor_char_boundary(remaining)]);
                self.out.push('>');
            }
        }
        self.complete &= !is_truncated;
    }

    fn extension(&mut self, kind: i8, bytes: &[u8]) {
        match (kind, bytes) {
            // msgpackr's encoding of JavaScript's `undefined`.
            (0, [0]) => self.out.push_str("<undefined>"),
            (EXT_TIMESTAMP, bytes) => match parse(bytes).and_then(|(seconds, nanos)| utc(seconds, nanos)) {
                Some(text) => self.put(format_args!("<time {text}>")),
                None => self.put(format_args!("<time, {} bytes>", bytes.len())),
            },
            (kind, bytes) => self.put(format_args!("<ext {kind}, {} bytes>", count(bytes.len() as u64))),
        }
    }
}

/// Appends a JSON string. Invisible characters and those that affect the following text are escaped too.
pub fn quote(out: &mut String, text: &str) {
    out.push('"');
    for (character, hidden) in flag_hidden(text) {
        match character {
            '"' => out.push_str("\\\""),
            '\\' => out.push_str("\\\\"),
            '\n' => out.push_str("\\n"),
            '\r' => out.push_str("\\r"),
            '\t' => out.push_str("\\t"),
            _ if hidden || character < ' ' => {
                // JSON escapes a character beyond U+FFFF as a surrogate pair.
                for unit in character.encode_utf16(&mut [0; 2]) {
                    write!(out, "\\u{unit:04x}").expect("writing to a String cannot fail");
                }
            }
            other => out.push(other),
        }
    }
    out.push('"');
}

/// Returns `text` as a JSON string, escaped as by [`quote`].
pub fn quoted(text: &str) -> String {
    let mut out = String::with_capacity(text.len() + 2);
    quote(&mut out, text);
    out
}

/// Formats a Unix timestamp as ISO 8601 in UTC. Returns `None` on overflow.
pub fn utc(seconds: i64, nanos: u32) -> Option<String> {
    let (year, month, day) = civil_from_days(seconds.div_euclid(86_400))?;
    let second_of_day = seconds.rem_euclid(86_400);
    let (hour, minute, second) = (second_of_day / 3600, second_of_day / 60 % 60, second_of_day % 60);
    let mut text = format!("{year:04}-{month:02}-{day:02}T{hour:02}:{minute:02}:{second:02}");
    if nanos > 0 {
        let fraction = format!("{nanos:09}");
        text.push('.');
        text.push_str(fraction.trim_end_matches('0'));
    }
    text.push('Z');
    Some(text)
}

/// Converts days since 1970-01-01 to a Gregorian (year, month, day), using 400-year eras.
fn civil_from_days(days: i64) -> Option<(i64, i64, i64)> {
    let shifted = days.checked_add(719_468)?;
    let era = shifted.div_euclid(146_097);
    let day_of_era = shifted.rem_euclid(146_097);
    let year_of_era = (day_of_era - day_of_era / 1_460 + day_of_era / 36_524 - day_of_era / 146_096) / 365;
    let day_of_year = day_of_era - (365 * year_of_era + year_of_era / 4 - year_of_era / 100);
    let month_from_march = (5 * day_of_year + 2) / 153;
    let day = day_of_year - (153 * month_from_march + 2) / 5 + 1;
    let month = if month_from_march < 10 { month_from_march + 3 } else { month_from_march - 9 };
    let year = year_of_era + era * 400 + i64::from(month <= 2);
    Some((year, month, day))
}
