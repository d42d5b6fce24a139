//! `cjson.encode` and `cjson.decode`. Strings are bytes, which need not be UTF-8.

use crate::DEPTH_MAX;
use crate::convert::{number, string};
use mlua::{Error, Lua, Result, Table, Value};
use onceover_keyspace::number::with_c_exponent;

/// An array of up to this length may have any number of holes. A longer one must be at least half full.
const SPARSE_LEN_MAX: usize = 10;

pub(crate) fn encode(value: &Value, bytes_max: usize) -> Result<Vec<u8>> {
    let mut writer = Writer { output: Vec::with_capacity(128), bytes_max };
    writer.value(value, 0)?;
    Ok(writer.output)
}

struct Writer {
    output: Vec<u8>,
    bytes_max: usize,
}

fn cannot_encode(what: &str, why: &str) -> Error {
    Error::runtime(format!("Cannot serialise {what}: {why}"))
}

impl Writer {
    fn write(&mut self, bytes: &[u8]) -> Result<()> {
        if self.output.len() + bytes.len() > self.bytes_max {
            return Err(Error::MemoryError("the result of cjson.encode is too large".to_owned()));
        }
        self.output.extend_from_slice(bytes);
        Ok(())
    }

    fn value(&mut self, value: &Value, depth: usize) -> Result<()> {
        match value {
            Value::Boolean(flag) => self.write(if *flag { b"true" } else { b"false" }),
            Value::String(text) => self.string(&text.as_bytes()),
            Value::Table(_) if depth >= DEPTH_MAX => Err(cannot_encode("table", "excessive nesting")),
            Value::Table(table) => self.table(table, depth + 1),
            _ if value.is_nil() || value.is_null() => self.write(b"null"),
            _ => {
                let number = number(value).ok_or_else(|| cannot_encode(value.type_name(), "type not supported"))?;
                self.write(format_number(number)?.as_bytes())
            }
        }
    }

    fn string(&mut self, mut text: &[u8]) -> Result<()> {
        self.write(b"\"")?;
        while let Some(at) = text.iter().position(|byte| matches!(byte, ..b' ' | b'"' | b'\\' | b'/' | 0x7f)) {
            self.write(&text[..at])?;
            match ESCAPES.iter().find(|(_, byte)| *byte == text[at]) {
                Some((letter, _)) => self.write(&[b'\\', *letter])?,
                None => self.write(format!("\\u{:04x}", text[at]).as_bytes())?,
            }
            text = &text[at + 1..];
        }
        self.write(text)?;
        self.write(b"\"")
    }

    fn table(&mut self, table: &Table, depth: usize) -> Result<()> {
        if let Some(len) = array_len(table)? {
            for index in 1..=len {
                self.write(if index == 1 { b"[" } else { b"," })?;
                self.value(&table.raw_get(index)?, depth)?;
            }
            return self.write(b"]");
        }
        self.write(b"{")?;
        let mut separator: &[u8] = b"";
        table.for_each(|key: Value, value: Value| {
            self.write(std::mem::replace(&mut separator, b","))?;
            match (&key, number(&key)) {
                (Value::String(text), _) => self.string(&text.as_bytes())?,
                (_, Some(number)) => self.string(format_number(number)?.as_bytes())?,
                (_, None) => return Err(cannot_encode(key.type_name(), "table key must be a number or string")),
            }
            self.write(b":")?;
            self.value(&value, depth)
        })?;
        self.write(b"}")
    }
}

/// Each letter after a backslash, and the byte that it stands for.
const ESCAPES: [(u8, u8); 8] =
    [(b'"', b'"'), (b'\\', b'\\'), (b'/', b'/'), (b'b', 8), (b'f', 12), (b'n', b'\n'), (b'r', b'\r'), (b't', b'\t')];

/// Returns the highest key if all keys are positive integers. An empty table is an object.
fn array_len(table: &Table) -> Result<Option<usize>> {
    let (mut len, mut count) = (0, 0);
    for pair in table.pairs::<Value, Value>() {
        let Some(index) = number(&pair?.0).filter(|key| *key >= 1.0 && key.fract() == 0.0) else { return Ok(None) };
        (len, count) = (len.max(index as usize), count + 1);
    }
    if len > SPARSE_LEN_MAX.max(2 * count) {
        return Err(cannot_encode("table", "excessively sparse array"));
    }
    Ok((len > 0).then_some(len))
}

/// Rounds to 14 significant digits, like C's `%.14g`.
fn format_number(number: f64) -> Result<String> {
    if !number.is_finite() {
        return Err(cannot_encode("number", "must not be NaN or Inf"));
    }
    if number.fract() == 0.0 && number.abs() < 1e14 {
        return Ok((number as i64).to_string());
    }
    let rounded: f64 = format!("{number:.13e}").parse().unwrap_or(number);
    Ok(if (1e-4..1e14).contains(&rounded.abs()) {
        rounded.to_string()
    } else {
        with_c_exponent(&format!("{rounded:e}"))
    })
}

pub(crate) fn decode(lua: &Lua, input: &[u8]) -> Result<Value> {
    let mut reader = Reader { lua, input, len: input.len() };
    let value = reader.value(0)?;
    if reader.input.trim_ascii_start().is_empty() { Ok(value) } else { Err(reader.expected("the end")) }
}

struct Reader<'a> {
    lua: &'a Lua,
    /// What is left to read.
    input: &'a [u8],
    len: usize,
}

impl Reader<'_> {
    fn expected(&self, what: &str) -> Error {
        Error::runtime(format!("Expected {what} at character {}", self.len - self.input.len() + 1))
    }

    /// Skips whitespace, and then the token if it is next.
    fn eat(&mut self, token: &str) -> bool {
        self.input = self.input.trim_ascii_start();
        self.input.strip_prefix(token.as_bytes()).inspect(|rest| self.input = rest).is_some()
    }

    fn expect(&mut self, token: &str) -> Result<()> {
        if self.eat(token) { Ok(()) } else { Err(self.expected(&format!("'{token}'"))) }
    }

    fn value(&mut self, depth: usize) -> Result<Value> {
        if self.eat("\"") {
            return self.string();
        }
        for (open, close) in [("{", "}"), ("[", "]")] {
            if self.eat(open) {
                return self.table(close, depth + 1);
            }
        }
        for (word, value) in [("true", Value::Boolean(true)), ("false", Value::Boolean(false)), ("null", Value::NULL)] {
            if self.eat(word) {
                return Ok(value);
            }
        }
        let len =
            self.input.iter().take_while(|byte| matches!(byte, b'0'..=b'9' | b'-' | b'+' | b'.' | b'e' | b'E')).count();
        let number = str::from_utf8(&self.input[..len]).ok().and_then(|text| text.parse().ok());
        let number = number.ok_or_else(|| self.expected("value"))?;
        self.input = &self.input[len..];
        Ok(Value::Number(number))
    }

    fn table(&mut self, close: &str, depth: usize) -> Result<Value> {
        if depth > DEPTH_MAX {
            return Err(Error::runtime("Found too many nested data structures"));
        }
        let (table, mut count) = (self.lua.create_table()?, 0_u32);
        while !self.eat(close) {
            if count > 0 {
                self.expect(",")?;
            }
            count += 1;
            let mut key = Value::Number(count.into());
            if close == "}" {
                self.expect("\"")?;
                key = self.string()?;
                self.expect(":")?;
            }
            table.raw_set(key, self.value(depth)?)?;
        }
        Ok(Value::Table(table))
    }

    /// Reads a string after its opening quote.
    fn string(&mut self) -> Result<Value> {
        let mut text = Vec::new();
        loop {
            let at = self.input.iter().position(|byte| matches!(byte, b'"' | b'\\'));
            let at = at.ok_or_else(|| self.expected("the end of the string"))?;
            text.extend_from_slice(&self.input[..at]);
            let is_end = self.input[at] == b'"';
            self.input = &self.input[at + 1..];
            if is_end {
                return string(self.lua, text);
            }
            let character = self.escape().ok_or_else(|| self.expected("a valid escape"))?;
            text.extend_from_slice(character.encode_utf8(&mut [0; 4]).as_bytes());
        }
    }

    /// Reads an escape after its backslash.
    fn escape(&mut self) -> Option<char> {
        let letter = *self.input.split_off_first()?;
        if letter != b'u' {
            return ESCAPES.iter().find(|(known, _)| *known == letter).map(|(_, byte)| char::from(*byte));
        }
        let first = self.code_unit()?;
        char::from_u32(first.into()).or_else(|| {
            self.input = self.input.strip_prefix(b"\\u")?;
            char::decode_utf16([first, self.code_unit()?]).next()?.ok()
        })
    }

    fn code_unit(&mut self) -> Option<u16> {
        let digits = self.input.split_off(..4)?;
        digits.iter().try_fold(0, |unit, digit| Some(unit << 4 | char::from(*digit).to_digit(16)? as u16))
    }
}
