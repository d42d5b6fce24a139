//! The MessagePack reader: [`Reader`], the validated span [`Raw`], and its decoded [`Value`].
//!
//! The parent module states the guarantees. The `decode` module, not this one, decides which values a field accepts.

use super::{DEPTH_MAX, EXT_UNDEFINED, Malformed, RESPONSE_LEVELS_MAX};
use crate::canonical::base64;
use crate::long_integer;
use crate::timestamp::{EXT_TIMESTAMP, to_iso};
use std::borrow::Cow;

/// A scalar, or the header of a container whose elements follow.
#[derive(Debug, Clone, Copy, PartialEq)]
pub enum Token<'a> {
    Nil,
    Bool(bool),
    /// Any integer encoding, up to the full range of u64 and i64.
    Int(i128),
    /// float32 or float64.
    Float(f64),
    /// A string, not validated as UTF-8.
    Str(&'a [u8]),
    Bin(&'a [u8]),
    /// An extension's type and data.
    Ext(i8, &'a [u8]),
    /// An array and its number of elements.
    Array(u32),
    /// A map and its number of pairs.
    Map(u32),
}

/// A cursor over untrusted bytes.
#[derive(Debug, Clone)]
pub struct Reader<'a> {
    rest: &'a [u8],
}

impl<'a> Reader<'a> {
    #[must_use]
    pub fn new(bytes: &'a [u8]) -> Self {
        Self { rest: bytes }
    }

    /// Returns the unread bytes.
    #[must_use]
    pub fn rest(&self) -> &'a [u8] {
        self.rest
    }

    /// Reads one token. After an array or map its elements (keys and values alternating) follow.
    ///
    /// # Errors
    /// [`Malformed::Bytes`] if the input is truncated or the type byte is unassigned (0xc1).
    // Always inlined, so that callers that only need the type or the length do not pay for the value.
    #[inline(always)]
    pub fn token(&mut self) -> Result<Token<'a>, Malformed> {
        let tag = self.byte()?;
        Ok(match tag {
            0x00..=0x7f => Token::Int(i128::from(tag)),
            0x80..=0x8f => Token::Map(u32::from(tag & 0x0f)),
            0x90..=0x9f => Token::Array(u32::from(tag & 0x0f)),
            0xa0..=0xbf => Token::Str(self.take(usize::from(tag & 0x1f))?),
            0xc0 => Token::Nil,
            0xc1 => return Err(Malformed::Bytes),
            0xc2 => Token::Bool(false),
            0xc3 => Token::Bool(true),
            0xc4..=0xc6 => {
                let length = self.length(tag - 0xc4)?;
                Token::Bin(self.take(length)?)
            }
            0xc7..=0xc9 => {
                let length = self.length(tag - 0xc7)?;
                self.ext(length)?
            }
            0xca => Token::Float(f64::from(f32::from_be_bytes(self.array()?))),
            0xcb => Token::Float(f64::from_be_bytes(self.array()?)),
            0xcc => Token::Int(i128::from(self.byte()?)),
            0xcd => Token::Int(i128::from(u16::from_be_bytes(self.array()?))),
            0xce => Token::Int(i128::from(u32::from_be_bytes(self.array()?))),
            0xcf => Token::Int(i128::from(u64::from_be_bytes(self.array()?))),
            0xd0 => Token::Int(i128::from(i8::from_be_bytes(self.array()?))),
            0xd1 => Token::Int(i128::from(i16::from_be_bytes(self.array()?))),
            0xd2 => Token::Int(i128::from(i32::from_be_bytes(self.array()?))),
            0xd3 => Token::Int(i128::from(i64::from_be_bytes(self.array()?))),
            0xd4..=0xd8 => self.ext(1 << (tag - 0xd4))?,
            0xd9..=0xdb => {
                let length = self.length(tag - 0xd9)?;
                Token::Str(self.take(length)?)
            }
            0xdc => Token::Array(u32::from(u16::from_be_bytes(self.array()?))),
            0xdd => Token::Array(u32::from_be_bytes(self.array()?)),
            0xde => Token::Map(u32::from(u16::from_be_bytes(self.array()?))),
            0xdf => Token::Map(u32::from_be_bytes(self.array()?)),
            0xe0..=0xff => Token::Int(i128::from(tag as i8)),
        })
    }

    /// Validates one value, including its contents, and returns its span.
    ///
    /// # Errors
    /// [`Malformed`] for invalid bytes, nesting beyond [`DEPTH_MAX`], or a map key that is an array or a map.
    pub fn raw(&mut self) -> Result<Raw<'a>, Malformed> {
        self.raw_within(DEPTH_MAX)
    }

    #[inline]
    fn raw_within(&mut self, depth_left: usize) -> Result<Raw<'a>, Malformed> {
        let start = self.rest;
        self.walk(depth_left)?;
        let walked_bytes = start.len() - self.rest.len();
        Ok(Raw(&start[..walked_bytes]))
    }

    /// Reads one pair of the outermost map. Returns the key, if it is a string, and the value. The map itself counts as one level of
    /// [`DEPTH_MAX`].
    ///
    /// # Errors
    /// [`Malformed`] as for [`Reader::raw`], or if the key is invalid.
    #[inline]
    pub fn pair(&mut self) -> Result<(Option<&'a [u8]>, Raw<'a>), Malformed> {
        let name = match self.fixstr() {
            Some(name) => Some(name),
            None => self.other_key()?,
        };
        Ok((name, self.raw_within(DEPTH_MAX - 1)?))
    }

    /// Reads a fixstr (at most 31 bytes, like all field names). Returns `None` without advancing if the next value is anything else.
    #[inline]
    pub fn fixstr(&mut self) -> Option<&'a [u8]> {
        let (tag @ 0xa0..=0xbf, rest) = self.rest.split_first()? else { return None };
        let (text, rest) = rest.split_at_checked(usize::from(tag & 0x1f))?;
        self.rest = rest;
        Some(text)
    }

    /// Reads a key that is not a fixstr, and returns it if it is a string.
    fn other_key(&mut self) -> Result<Option<&'a [u8]>, Malformed> {
        match self.token()? {
            Token::Str(name) => Ok(Some(name)),
            Token::Array(_) | Token::Map(_) => Err(Malformed::Key),
            _ => Ok(None),
        }
    }

    /// Skips one value of any depth, so that the caller can read what follows. It is iterative, so depth uses no stack.
    pub fn skip(&mut self) -> Result<&'a [u8], Malformed> {
        let start = self.rest;
        let mut to_come = 1_u64;
        while to_come > 0 {
            to_come = to_come - 1
                + match self.token()? {
                    Token::Array(count) => u64::from(count),
                    Token::Map(count) => 2 * u64::from(count),
                    _ => 0,
                };
        }
        Ok(&start[..start.len() - self.rest.len()])
    }

    /// Validates one value. `depth_left` bounds the recursion, regardless of the input.
    #[inline]
    fn walk(&mut self, depth_left: usize) -> Result<(), Malformed> {
        match self.fixstr() {
            Some(_) => Ok(()),
            None => self.walk_other(depth_left),
        }
    }

    fn walk_other(&mut self, depth_left: usize) -> Result<(), Malformed> {
        let (count, is_map) = match self.token()? {
            Token::Array(count) => (count, false),
            Token::Map(count) => (count, true),
            Token::Nil | Token::Bool(_) | Token::Int(_) | Token::Float(_) => return Ok(()),
            Token::Str(_) | Token::Bin(_) | Token::Ext(..) => return Ok(()),
        };
        let depth_left = depth_left.checked_sub(1).ok_or(Malformed::Depth)?;
        for _ in 0..count {
            if is_map && self.fixstr().is_none() {
                self.other_key()?;
            }
            self.walk(depth_left)?;
        }
        Ok(())
    }

    #[inline]
    fn byte(&mut self) -> Result<u8, Malformed> {
        let (first, rest) = self.rest.split_first().ok_or(Malformed::Bytes)?;
        self.rest = rest;
        Ok(*first)
    }

    #[inline]
    fn array<const N: usize>(&mut self) -> Result<[u8; N], Malformed> {
        let (first, rest) = self.rest.split_first_chunk::<N>().ok_or(Malformed::Bytes)?;
        self.rest = rest;
        Ok(*first)
    }

    #[inline]
    fn take(&mut self, count: usize) -> Result<&'a [u8], Malformed> {
        let (taken, rest) = self.rest.split_at_checked(count).ok_or(Malformed::Bytes)?;
        self.rest = rest;
        Ok(taken)
    }

    /// Reads a length of 1, 2 or 4 bytes, for a `width` of 0, 1 or 2.
    #[inline]
    fn length(&mut self, width: u8) -> Result<usize, Malformed> {
        Ok(match width {
            0 => usize::from(self.byte()?),
            1 => usize::from(u16::from_be_bytes(self.array()?)),
            _ => u32::from_be_bytes(self.array()?) as usize,
        })
    }

    fn ext(&mut self, length: usize) -> Result<Token<'a>, Malformed> {
        let kind = self.byte()? as i8;
        Ok(Token::Ext(kind, self.take(length)?))
    }
}

/// Converts a map key to a string. Numbers, booleans and nil become their JavaScript property names. Other types use the string that they
/// have as values in canonical JSON.
///
/// Returns `None` for a token that cannot be a key.
#[must_use]
pub fn key_text<'a>(token: Token<'a>) -> Option<Cow<'a, [u8]>> {
    Some(match token {
        Token::Str(text) => Cow::Borrowed(text),
        Token::Int(number) => Cow::Owned(number.to_string().into_bytes()),
        Token::Float(number) => Cow::Owned(ryu_js::Buffer::new().format(number).as_bytes().to_vec()),
        Token::Bool(true) => Cow::Borrowed(b"true"),
        Token::Bool(false) => Cow::Borrowed(b"false"),
        Token::Nil => Cow::Borrowed(b"null"),
        Token::Bin(bytes) => Cow::Owned(base64("data:", bytes).into_bytes()),
        Token::Ext(EXT_UNDEFINED, _) => Cow::Borrowed(b"undefined"),
        Token::Ext(EXT_TIMESTAMP, bytes) => {
            to_iso(bytes).map_or(Cow::Borrowed(b"null"), |text| Cow::Owned(text.into_bytes()))
        }
        Token::Ext(kind, bytes) => Cow::Owned(base64(&format!("ext:{kind}:"), bytes).into_bytes()),
        Token::Array(_) | Token::Map(_) => return None,
    })
}

/// The bytes of exactly one value that a [`Reader`] has validated.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Raw<'a>(&'a [u8]);

/// The decoded form of a [`Raw`].
#[derive(Debug, Clone, Copy, PartialEq)]
pub enum Value<'a> {
    /// JavaScript's `undefined` (extension type 0), which is equivalent to a missing key.
    Absent,
    Nil,
    Bool(bool),
    Int(i128),
    /// Any float, including an integral one. Use [`Value::number`] if the difference does not matter.
    Float(f64),
    /// A string, not validated as UTF-8.
    Str(&'a [u8]),
    Bin(&'a [u8]),
    /// An extension value with a type other than 0.
    Ext(i8, &'a [u8]),
    Array(Array<'a>),
    Map(Map<'a>),
}

impl<'a> Raw<'a> {
    /// Validates that the bytes are exactly one value.
    ///
    /// # Errors
    /// [`Malformed`] as for [`Reader::raw`], or if there are trailing bytes.
    pub fn parse(bytes: &'a [u8]) -> Result<Self, Malformed> {
        Raw::parse_within(bytes, DEPTH_MAX)
    }

    /// Parses a broker's response, allowing for the extra levels around the most deeply nested payload.
    ///
    /// # Errors
    /// Same as [`Raw::parse`].
    pub fn parse_response(bytes: &'a [u8]) -> Result<Self, Malformed> {
        Raw::parse_within(bytes, DEPTH_MAX + RESPONSE_LEVELS_MAX)
    }

    fn parse_within(bytes: &'a [u8], depth_max: usize) -> Result<Self, Malformed> {
        let mut reader = Reader::new(bytes);
        let raw = reader.raw_within(depth_max)?;
        if reader.rest().is_empty() { Ok(raw) } else { Err(Malformed::Bytes) }
    }

    /// Returns the encoded bytes, which can be copied into another message.
    #[must_use]
    pub fn bytes(self) -> &'a [u8] {
        self.0
    }

    #[must_use]
    pub fn is_nil(self) -> bool {
        self.0 == [0xc0]
    }

    /// Returns whether this is JavaScript's `undefined`: extension type 0, with any length.
    #[must_use]
    #[inline]
    pub fn is_undefined(self) -> bool {
        matches!(self.0[0], 0xc7..=0xc9 | 0xd4..=0xd8) && self.value() == Value::Absent
    }

    /// Decodes the value, but not the contents of a container.
    #[must_use]
    pub fn value(self) -> Value<'a> {
        let mut reader = Reader::new(self.0);
        match reader.token().expect("a Raw holds bytes that a Reader has walked through") {
            Token::Ext(EXT_UNDEFINED, _) => Value::Absent,
            Token::Nil => Value::Nil,
            Token::Bool(value) => Value::Bool(value),
            Token::Int(value) => Value::Int(value),
            Token::Float(value) => Value::Float(value),
            Token::Str(text) => Value::Str(text),
            Token::Bin(bytes) => Value::Bin(bytes),
            Token::Ext(kind, data) => Value::Ext(kind, data),
            Token::Array(count) => Value::Array(Array { body: reader.rest, count }),
            Token::Map(count) => Value::Map(Map { body: reader.rest, count }),
        }
    }
}

impl Value<'_> {
    /// Converts any numeric encoding to a double. Integers beyond 2^53 are rounded.
    #[must_use]
    pub fn number(self) -> Option<f64> {
        match self {
            // Converting an `i64` to a float takes one instruction. An `i128` takes about fifty.
            Value::Int(value) => Some(i64::try_from(value).map_or_else(|_| value as f64, |value| value as f64)),
            Value::Float(value) => Some(value),
            Value::Ext(kind, bytes) => long_integer::nearest(kind, bytes),
            Value::Absent | Value::Nil | Value::Bool(_) | Value::Str(_) => None,
            Value::Bin(_) | Value::Array(_) | Value::Map(_) => None,
        }
    }

    /// Returns the value if it is an exact integer, even if it was sent as a float.
    #[must_use]
    pub fn integer(self) -> Option<i64> {
        match self {
            Value::Int(value) => i64::try_from(value).ok(),
            Value::Float(value) => float_to_integer(value),
            Value::Ext(kind, bytes) => long_integer::digits(kind, bytes)?.parse().ok(),
            Value::Absent | Value::Nil | Value::Bool(_) | Value::Str(_) => None,
            Value::Bin(_) | Value::Array(_) | Value::Map(_) => None,
        }
    }
}

/// Converts an integral float to an integer, if it fits.
fn float_to_integer(value: f64) -> Option<i64> {
    // 2^63 is a float but not an `i64`. -2^63 is both.
    const LIMIT: f64 = 9_223_372_036_854_775_808.0;
    (value.fract() == 0.0 && (-LIMIT..LIMIT).contains(&value)).then_some(value as i64)
}

#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Array<'a> {
    body: &'a [u8],
    count: u32,
}

impl<'a> Array<'a> {
    /// Returns the number of elements. It is safe to use as an allocation size, because the elements have been validated.
    #[must_use]
    pub fn len(self) -> usize {
        self.count as usize
    }

    #[must_use]
    pub fn is_empty(self) -> bool {
        self.count == 0
    }

    /// Returns a reader for callers that parse every element anyway. [`Array::iter`] would traverse them twice.
    #[must_use]
    pub fn reader(self) -> Reader<'a> {
        Reader::new(self.body)
    }

    pub fn iter(self) -> impl Iterator<Item = Raw<'a>> {
        let mut reader = Reader::new(self.body);
        (0..self.count).map(move |_| walked(&mut reader))
    }
}

#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Map<'a> {
    body: &'a [u8],
    count: u32,
}

impl<'a> Map<'a> {
    /// Returns the number of pairs, including duplicate keys.
    #[must_use]
    pub fn len(self) -> usize {
        self.count as usize
    }

    #[must_use]
    pub fn is_empty(self) -> bool {
        self.count == 0
    }

    /// Iterates over the pairs, with keys converted to strings. Keys may be duplicated, in which case the last pair takes precedence.
    pub fn iter(self) -> impl Iterator<Item = (Cow<'a, [u8]>, Raw<'a>)> {
        let mut reader = Reader::new(self.body);
        (0..self.count).map(move |_| {
            let key = reader.fixstr().map(Cow::Borrowed).or_else(|| key_text(reader.token().ok()?));
            (key.expect("keys of a walked map have a text form"), walked(&mut reader))
        })
    }

    /// Iterates over the pairs, with keys in their original encoding.
    pub fn spans(self) -> impl Iterator<Item = (Raw<'a>, Raw<'a>)> {
        let mut reader = Reader::new(self.body);
        (0..self.count).map(move |_| (walked(&mut reader), walked(&mut reader)))
    }

    /// Iterates over the pairs, with `None` for a key that is not a string.
    pub fn named(self) -> impl Iterator<Item = (Option<&'a [u8]>, Raw<'a>)> {
        let mut reader = Reader::new(self.body);
        (0..self.count).map(move |_| reader.pair().expect("elements of a walked container are walked"))
    }

    /// Returns the value of the last pair with this key, or `None` if it is missing or `undefined`.
    #[must_use]
    pub fn get(self, key: &str) -> Option<Raw<'a>> {
        self.iter()
            .filter(|(name, _)| name.as_ref() == key.as_bytes())
            .last()
            .map(|(_, value)| value)
            .filter(|value| value.value() != Value::Absent)
    }
}

fn walked<'a>(reader: &mut Reader<'a>) -> Raw<'a> {
    reader.raw().expect("elements of a walked container are walked")
}
