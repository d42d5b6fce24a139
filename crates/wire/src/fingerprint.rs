//! Fingerprints a payload independently of its encoding: integer width, integral floats, field order and header size do not matter.
//!
//! The fingerprint shows whether a duplicate had a different payload, so it is computed for every add, in one pass and without allocating.
//! It does not prove equality and is not collision-resistant. Duplicated fields all count, so such a payload differs from its logical
//! value. Fingerprinting blocks all clients, so a payload with very many values is hashed as raw bytes.

use crate::long_integer;
use crate::msgpack::read::{Token, key_text};
use crate::msgpack::{DEPTH_MAX, EXT_UNDEFINED, Malformed, Reader};
use rustc_hash::FxHasher;
use std::hash::Hasher;

/// The most elements and fields that are hashed individually (about 0.1ms). The count does not depend on the encoding.
pub(crate) const VALUES_MAX: u32 = 10_000;

/// A type tag, so that `[]`, `{}`, `""` and `0` hash differently.
#[derive(Clone, Copy)]
enum Kind {
    Nil = 1,
    Bool,
    Integer,
    Float,
    Text,
    Binary,
    Extension,
    Array,
    Map,
}

/// Fingerprints a payload. Hashes the raw bytes if it is malformed or has more than 10,000 values.
#[must_use]
pub fn fingerprint(payload: &[u8]) -> u64 {
    let mut hasher = FxHasher::default();
    let mut reader = Reader::new(payload);
    let read = reader.token().and_then(|token| add(&mut hasher, token, &mut reader, DEPTH_MAX, &mut { VALUES_MAX }));
    if read.is_err() || !reader.rest().is_empty() {
        hasher = FxHasher::default();
        hasher.write(payload);
    }
    hasher.finish()
}

// Always inlined, so that the token's type is matched only once.
#[inline(always)]
fn add<'a>(
    hasher: &mut FxHasher,
    token: Token<'a>,
    reader: &mut Reader<'a>,
    depth_left: usize,
    values_left: &mut u32,
) -> Result<(), Malformed> {
    let mut bytes = |kind: Kind, bytes: &[u8]| {
        hasher.write_u64(kind as u64 | (bytes.len() as u64) << 8);
        hasher.write(bytes);
    };
    match token {
        // An undefined element is null in JSON. Undefined fields are skipped before this point.
        Token::Nil | Token::Ext(EXT_UNDEFINED, _) => hasher.write_u64(Kind::Nil as u64),
        Token::Bool(value) => hasher.write_u64(Kind::Bool as u64 | u64::from(value) << 8),
        Token::Int(value) => integer(hasher, value),
        Token::Float(value) => float(hasher, value),
        Token::Str(text) => bytes(Kind::Text, text),
        Token::Bin(data) => bytes(Kind::Binary, data),
        Token::Ext(kind, data) => match long_integer::digits(kind, data).and_then(as_64_bits) {
            Some(value) => integer(hasher, value),
            None => {
                bytes(Kind::Extension, data);
                hasher.write_i8(kind);
            }
        },
        Token::Array(_) | Token::Map(_) if depth_left == 0 => return Err(Malformed::Depth),
        Token::Array(count) => add_elements(hasher, count, reader, depth_left - 1, values_left)?,
        Token::Map(count) => {
            let (fields, sum) = hash_fields(count, reader, depth_left - 1, values_left)?;
            hasher.write_u64(Kind::Map as u64 | fields << 8);
            hasher.write_u64(sum);
        }
    }
    Ok(())
}

fn add_elements(
    hasher: &mut FxHasher,
    count: u32,
    reader: &mut Reader<'_>,
    depth_left: usize,
    values_left: &mut u32,
) -> Result<(), Malformed> {
    *values_left = values_left.checked_sub(count).ok_or(Malformed::Bytes)?;
    hasher.write_u64(Kind::Array as u64 | u64::from(count) << 8);
    (0..count).try_for_each(|_| add(hasher, reader.token()?, reader, depth_left, values_left))
}

/// Returns the number of fields and an order-independent sum of their hashes.
fn hash_fields(
    count: u32,
    reader: &mut Reader<'_>,
    depth_left: usize,
    values_left: &mut u32,
) -> Result<(u64, u64), Malformed> {
    *values_left = values_left.checked_sub(count).ok_or(Malformed::Bytes)?;
    let (mut fields, mut sum) = (0, 0_u64);
    for _ in 0..count {
        let mut hasher = FxHasher::default();
        match reader.fixstr() {
            Some(text) => hasher.write(text),
            None => hasher.write(&key_text(reader.token()?).ok_or(Malformed::Key)?),
        }
        let value = reader.token()?;
        if matches!(value, Token::Ext(EXT_UNDEFINED, _)) {
            continue;
        }
        add(&mut hasher, value, reader, depth_left, values_left)?;
        fields += 1;
        sum = sum.wrapping_add(mix(hasher.finish()));
    }
    Ok((fields, sum))
}

/// Mixes the bits further, because sums of purely multiplicative hashes cancel out too easily.
fn mix(mut value: u64) -> u64 {
    value = (value ^ value >> 30).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    value = (value ^ value >> 27).wrapping_mul(0x94d0_49bb_1331_11eb);
    value ^ value >> 31
}

/// Parses a long integer that a client could also send as int64 or uint64.
fn as_64_bits(digits: &str) -> Option<i128> {
    digits.parse().ok().filter(|value| (i128::from(i64::MIN)..=i128::from(u64::MAX)).contains(value))
}

fn integer(hasher: &mut FxHasher, value: i128) {
    hasher.write_u64(Kind::Integer as u64);
    // The low 64 bits and the sign distinguish all `i64` and `u64` values.
    hasher.write_u64(value as u64);
    hasher.write_u8(u8::from(value < 0));
}

fn float(hasher: &mut FxHasher, value: f64) {
    // 2^64. Floats of this size or larger have no equivalent integer encoding.
    const LIMIT: f64 = 18_446_744_073_709_551_616.0;
    if value.fract() == 0.0 && value.abs() < LIMIT {
        return integer(hasher, value as i128);
    }
    let bits = if value.is_nan() { f64::NAN.to_bits() } else { value.to_bits() };
    hasher.write_u64(Kind::Float as u64);
    hasher.write_u64(bits);
}
