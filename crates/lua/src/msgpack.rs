//! `cmsgpack.unpack`. As in Redis, binary and extension values are errors.

use crate::DEPTH_MAX;
use crate::convert::{Item, string_item};
use mlua::{Either, Error, IntoLua, Lua, MultiValue, Result, Value};

/// Each value takes a slot on Lua's stack.
const VALUES_MAX: usize = 8_000;
/// The most fields that a map gets room for in advance. The input may not have as many as it claims.
const RESERVED_MAX: u64 = 16;

/// Returns all values in the input.
pub(crate) fn unpack(lua: &Lua, input: &[u8]) -> Result<MultiValue> {
    let (mut reader, mut values) = (Reader { lua, input }, MultiValue::new());
    while !reader.input.is_empty() {
        if values.len() == VALUES_MAX {
            return Err(Error::runtime("Too many values in input."));
        }
        values.push_back(reader.value(0)?.into_lua(lua)?);
    }
    Ok(values)
}

struct Reader<'a> {
    lua: &'a Lua,
    input: &'a [u8],
}

impl<'a> Reader<'a> {
    fn take(&mut self, len: u64) -> Result<&'a [u8]> {
        let taken = usize::try_from(len).ok().and_then(|len| self.input.split_off(..len));
        taken.ok_or_else(|| Error::runtime("Missing bytes in input."))
    }

    /// Reads a big-endian integer of 2^`size` bytes.
    fn unsigned(&mut self, size: u8) -> Result<u64> {
        Ok(self.take(1 << size)?.iter().fold(0, |number, byte| number << 8 | u64::from(*byte)))
    }

    fn value(&mut self, depth: usize) -> Result<Item<'a>> {
        if depth > DEPTH_MAX {
            return Err(Error::runtime("Too many nested values in input."));
        }
        let marker = self.take(1)?[0];
        let len = match marker {
            0x80..=0x9f => u64::from(marker & 0x0f),
            0xa0..=0xbf => u64::from(marker & 0x1f),
            0xd9..=0xdb => self.unsigned(marker - 0xd9)?,
            0xdc..=0xdf => self.unsigned(1 + (marker & 1))?,
            _ => return self.scalar(marker).map(Either::Right),
        };
        if matches!(marker, 0xa0..=0xbf | 0xd9..=0xdb) {
            return string_item(self.lua, self.take(len)?);
        }
        let is_map = matches!(marker, 0x80..=0x8f | 0xde | 0xdf);
        // An array gets no room in advance, which would change its length if it contains nil.
        let table = self.lua.create_table_with_capacity(0, if is_map { len.min(RESERVED_MAX) as usize } else { 0 })?;
        for index in 1..=len {
            let key = if is_map { self.value(depth + 1)? } else { Either::Right(Value::Number(index as f64)) };
            table.raw_set(key, self.value(depth + 1)?)?;
        }
        Ok(Either::Right(Value::Table(table)))
    }

    fn scalar(&mut self, marker: u8) -> Result<Value> {
        Ok(Value::Number(match marker {
            0xc0 => return Ok(Value::Nil),
            0xc2 | 0xc3 => return Ok(Value::Boolean(marker == 0xc3)),
            0x00..=0x7f | 0xe0..=0xff => f64::from(marker as i8),
            0xca => f64::from(f32::from_bits(self.unsigned(2)? as u32)),
            0xcb => f64::from_bits(self.unsigned(3)?),
            0xcc..=0xcf => self.unsigned(marker - 0xcc)? as f64,
            0xd0..=0xd3 => {
                let unused_bits = 64 - (8 << (marker - 0xd0));
                ((self.unsigned(marker - 0xd0)? << unused_bits) as i64 >> unused_bits) as f64
            }
            _ => return Err(Error::runtime("Bad data format in input.")),
        }))
    }
}
