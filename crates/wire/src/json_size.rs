//! Computes a payload's length as JSON without serializing it.
//!
//! The length matches the output of `canonical.rs`, except that every duplicated field counts. Counting needs no buffer, reads each byte
//! once and stops at the limit, so an oversized payload costs no more than a valid one.

use crate::canonical::CanonicalError;
use crate::long_integer;
use crate::msgpack::read::{Reader, Token, key_text};
use crate::msgpack::{DEPTH_MAX, EXT_UNDEFINED};

/// Returns the length in UTF-16 units, as JavaScript counts it, up to `units_max`.
///
/// # Errors
/// [`CanonicalError`]. `TooLong` is returned as soon as the limit is exceeded.
pub fn json_units(payload: &[u8], units_max: usize) -> Result<usize, CanonicalError> {
    let mut reader = Reader::new(payload);
    let mut counter = Counter { units: 0, units_max };
    let token = reader.token()?;
    counter.token(token, &mut reader, DEPTH_MAX)?;
    if reader.rest().is_empty() { Ok(counter.units) } else { Err(CanonicalError::Malformed) }
}

struct Counter {
    units: usize,
    units_max: usize,
}

impl Counter {
    fn add(&mut self, units: usize) -> Result<(), CanonicalError> {
        self.units = self.units.saturating_add(units);
        if self.units > self.units_max { Err(CanonicalError::TooLong) } else { Ok(()) }
    }

    fn token(&mut self, token: Token<'_>, reader: &mut Reader<'_>, depth_left: usize) -> Result<(), CanonicalError> {
        match token {
            Token::Nil | Token::Ext(EXT_UNDEFINED, _) | Token::Bool(true) => self.add(4),
            Token::Bool(false) => self.add(5),
            Token::Int(number) => self.add(digits(number)),
            Token::Float(number) if number.is_finite() => self.add(ryu_js::Buffer::new().format_finite(number).len()),
            Token::Float(_) => self.add(4),
            Token::Str(text) => self.text(text),
            Token::Bin(bytes) => self.add(base64("data:".len(), bytes)),
            Token::Ext(kind, data) if long_integer::digits(kind, data).is_some() => self.add(data.len()),
            Token::Ext(kind, data) => self.add(base64("ext::".len() + digits(kind.into()), data)),
            Token::Array(_) | Token::Map(_) if depth_left == 0 => Err(CanonicalError::Malformed),
            Token::Array(count) => self.array(count, reader, depth_left - 1),
            Token::Map(count) => self.object(count, reader, depth_left - 1),
        }
    }

    fn array(&mut self, count: u32, reader: &mut Reader<'_>, depth_left: usize) -> Result<(), CanonicalError> {
        self.add(2 + (count as usize).saturating_sub(1))?;
        for _ in 0..count {
            let token = reader.token()?;
            self.token(token, reader, depth_left)?;
        }
        Ok(())
    }

    fn object(&mut self, count: u32, reader: &mut Reader<'_>, depth_left: usize) -> Result<(), CanonicalError> {
        self.add(2)?;
        let mut members = 0;
        for _ in 0..count {
            let name = key_text(reader.token()?).ok_or(CanonicalError::Malformed)?;
            let token = reader.token()?;
            if matches!(token, Token::Ext(EXT_UNDEFINED, _)) {
                continue;
            }
            members += 1;
            // The colon, and a comma before every field but the first.
            self.add(1 + usize::from(members > 1))?;
            self.text(&name)?;
            self.token(token, reader, depth_left)?;
        }
        Ok(())
    }

    fn text(&mut self, text: &[u8]) -> Result<(), CanonicalError> {
        // The longest UTF-8 form of a UTF-16 unit.
        const BYTES_PER_UNIT_MAX: usize = 3;
        if text.len() / BYTES_PER_UNIT_MAX > self.units_max {
            return Err(CanonicalError::TooLong);
        }
        if std::str::from_utf8(text).is_err() {
            return Err(CanonicalError::NotText);
        }
        self.add(2 + text.iter().map(|byte| usize::from(UNITS[usize::from(*byte)])).sum::<usize>())
    }
}

/// The UTF-16 units, including escapes, that each UTF-8 byte contributes. A character is counted at its first byte.
const UNITS: [u8; 256] = {
    let mut units = [1; 256];
    let mut byte = 0;
    while byte < 256 {
        units[byte] = match byte as u8 {
            b'"' | b'\\' | 0x08 | b'\t' | b'\n' | 0x0c | b'\r' => 2,
            0x00..=0x1f => 6,
            0x80..=0xbf => 0,
            0xf0..=0xff => 2,
            _ => 1,
        };
        byte += 1;
    }
    units
};

/// Returns the length of an integer in decimal, including its sign.
fn digits(number: i128) -> usize {
    number.unsigned_abs().checked_ilog10().map_or(1, |log| log as usize + 1) + usize::from(number < 0)
}

/// Returns the length of a quoted string with a prefix and base64 data.
fn base64(prefix: usize, bytes: &[u8]) -> usize {
    2 + prefix + bytes.len().div_ceil(3) * 4
}
