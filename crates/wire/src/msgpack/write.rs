//! Writes MessagePack in the encodings that clients in all languages read correctly.
//!
//! - Integers from -2^31 to 2^32-1 use the smallest integer encoding, because strict clients read counts only as integers.
//! - Other numbers are float64, because JavaScript clients turn 64-bit integers into `BigInt`.
//! - Timestamps are always float64 ([`time`]). They do not fit in 32 bits anyway.
//! - A missing value has no key. Nil is written only if the caller asks for it.
//!
//! All functions append to a `BytesMut` and cannot fail. Payload bytes are copied unchanged ([`raw`]).

use bytes::{BufMut, BytesMut};

/// The longest string whose length fits in the type byte.
const SHORT_TEXT_BYTES_MAX: usize = 31;
/// The size of a float64, including its type byte.
const FLOAT_BYTES: usize = 9;
/// The longest pair that is written with a single copy: a short key and a float64.
const PAIR_BYTES_MAX: usize = 1 + SHORT_TEXT_BYTES_MAX + FLOAT_BYTES;
const NIL: u8 = 0xc0;
const FALSE: u8 = 0xc2;
const TRUE: u8 = 0xc3;

#[inline]
pub fn nil(out: &mut BytesMut) {
    out.put_u8(NIL);
}

#[inline]
pub fn bool(out: &mut BytesMut, value: bool) {
    out.put_u8(if value { TRUE } else { FALSE });
}

/// Appends the smallest integer encoding for values from -2^31 to 2^32-1, and a float64 otherwise.
#[inline]
pub fn int(out: &mut BytesMut, value: i64) {
    match value {
        0..=0x7f => out.put_u8(value as u8),
        -32..=-1 => out.put_u8(value as i8 as u8),
        0x80..=0xff => out.extend_from_slice(&[0xcc, value as u8]),
        0x100..=0xffff => tagged(out, 0xcd, (value as u16).to_be_bytes()),
        0x1_0000..=0xffff_ffff => tagged(out, 0xce, (value as u32).to_be_bytes()),
        -0x80..=-33 => out.extend_from_slice(&[0xd0, value as i8 as u8]),
        -0x8000..=-0x81 => tagged(out, 0xd1, (value as i16).to_be_bytes()),
        -0x8000_0000..=-0x8001 => tagged(out, 0xd2, (value as i32).to_be_bytes()),
        _ => float(out, value as f64),
    }
}

/// Appends a number as an integer if it is integral and fits in 32 bits, and as a float64 otherwise.
pub fn number(out: &mut BytesMut, value: f64) {
    // Outside this range `int` would also write a float64, so no conversion is needed.
    if value.fract() == 0.0 && (-2_147_483_648.0..=4_294_967_295.0).contains(&value) {
        int(out, value as i64);
    } else {
        float(out, value);
    }
}

/// Appends a timestamp in Unix milliseconds, always as a float64.
#[inline]
pub fn time(out: &mut BytesMut, millis: i64) {
    float(out, millis as f64);
}

#[inline]
pub fn float(out: &mut BytesMut, value: f64) {
    out.extend_from_slice(&float_bytes(value));
}

#[inline(always)]
fn float_bytes(value: f64) -> [u8; FLOAT_BYTES] {
    let [a, b, c, d, e, f, g, h] = value.to_be_bytes();
    [0xcb, a, b, c, d, e, f, g, h]
}

#[inline]
pub fn str(out: &mut BytesMut, text: &str) {
    str_bytes(out, text.as_bytes());
}

/// Appends bytes as a string, without validating UTF-8.
pub fn str_bytes(out: &mut BytesMut, text: &[u8]) {
    text_bytes(out, text);
}

/// Appends a string whose length is known at compile time, which takes only a few move instructions.
#[inline]
pub fn str_array<const N: usize>(out: &mut BytesMut, text: &[u8; N]) {
    text_bytes(out, text);
}

#[inline(always)]
fn text_bytes(out: &mut BytesMut, text: &[u8]) {
    match text.len() {
        length @ 0..=SHORT_TEXT_BYTES_MAX => out.put_u8(0xa0 | length as u8),
        length @ 32..=0xff => out.extend_from_slice(&[0xd9, length as u8]),
        length @ 0x100..=0xffff => tagged(out, 0xda, (length as u16).to_be_bytes()),
        length => tagged(out, 0xdb, (length as u32).to_be_bytes()),
    }
    out.extend_from_slice(text);
}

/// Appends one value that is already MessagePack.
pub fn raw(out: &mut BytesMut, value: &[u8]) {
    out.extend_from_slice(value);
}

/// Appends the header of an array; `count` values must follow.
pub fn array(out: &mut BytesMut, count: usize) {
    match count {
        0..=15 => out.put_u8(0x90 | count as u8),
        16..=0xffff => tagged(out, 0xdc, (count as u16).to_be_bytes()),
        _ => tagged(out, 0xdd, (count as u32).to_be_bytes()),
    }
}

/// Appends the header of a map; `count` keys and values must follow, alternating.
pub fn map(out: &mut BytesMut, count: usize) {
    match count {
        0..=15 => out.put_u8(0x80 | count as u8),
        16..=0xffff => tagged(out, 0xde, (count as u16).to_be_bytes()),
        _ => tagged(out, 0xdf, (count as u32).to_be_bytes()),
    }
}

/// Begins an array of unknown length. Pass the returned offset to [`end`].
pub fn begin_array(out: &mut BytesMut) -> usize {
    tagged(out, 0xdd, [0; 4]);
    out.len() - 4
}

/// Begins a map of unknown length. Pass the returned offset to `end`.
pub fn begin_map(out: &mut BytesMut) -> usize {
    tagged(out, 0xdf, [0; 4]);
    out.len() - 4
}

/// Fills in the length of an array or a map.
pub fn end(out: &mut BytesMut, start: usize, count: u32) {
    out[start..start + 4].copy_from_slice(&count.to_be_bytes());
}

pub fn strs<T: AsRef<str>>(out: &mut BytesMut, texts: &[T]) {
    array(out, texts.len());
    for text in texts {
        str(out, text.as_ref());
    }
}

#[inline]
fn tagged<const N: usize>(out: &mut BytesMut, tag: u8, bytes: [u8; N]) {
    out.put_u8(tag);
    out.extend_from_slice(&bytes);
}

/// Writes a map with string keys whose length is not known in advance.
///
/// The header is a map16, as in bunqueue, and is completed when the writer is dropped. If the keys come from data and may exceed 65,535,
/// write the header with [`map`] instead.
#[derive(Debug)]
pub struct MapWriter<'w> {
    out: &'w mut BytesMut,
    count_at: usize,
    count: u16,
}

impl<'w> MapWriter<'w> {
    /// Begins a map at the end of `out`.
    pub fn begin(out: &'w mut BytesMut) -> Self {
        out.extend_from_slice(&[0xde, 0, 0]);
        Self { count_at: out.len() - 2, out, count: 0 }
    }

    /// Writes a key. The caller must append exactly one value to the returned buffer.
    ///
    /// Always inlined: the length of a literal key is known at compile time, so writing it takes a few move
    /// instructions. It matters because a job has 47 keys.
    #[inline(always)]
    pub fn key(&mut self, key: &str) -> &mut BytesMut {
        self.pair(key, []);
        self.out
    }

    /// Writes a key and an encoded value, with a single copy if the key is short.
    #[inline(always)]
    fn pair<const N: usize>(&mut self, key: &str, value: [u8; N]) {
        self.count += 1;
        if key.len() <= SHORT_TEXT_BYTES_MAX {
            let mut piece = [0; PAIR_BYTES_MAX];
            piece[0] = 0xa0 | key.len() as u8;
            piece[1..=key.len()].copy_from_slice(key.as_bytes());
            let end = 1 + key.len() + N;
            piece[1 + key.len()..end].copy_from_slice(&value);
            self.out.extend_from_slice(&piece[..end]);
        } else {
            str(self.out, key);
            self.out.extend_from_slice(&value);
        }
    }

    pub fn map(&mut self, key: &str) -> MapWriter<'_> {
        MapWriter::begin(self.key(key))
    }

    #[inline(always)]
    pub fn bool(&mut self, key: &str, value: bool) {
        self.pair(key, [if value { TRUE } else { FALSE }]);
    }

    #[inline(always)]
    pub fn int(&mut self, key: &str, value: i64) {
        match value {
            0..=0x7f => self.pair(key, [value as u8]),
            _ => int(self.key(key), value),
        }
    }

    #[inline(always)]
    pub fn number(&mut self, key: &str, value: f64) {
        number(self.key(key), value);
    }

    /// Writes a timestamp in Unix milliseconds.
    #[inline(always)]
    pub fn time(&mut self, key: &str, millis: i64) {
        self.pair(key, float_bytes(millis as f64));
    }

    #[inline(always)]
    pub fn str(&mut self, key: &str, text: &str) {
        str(self.key(key), text);
    }

    pub fn strs<T: AsRef<str>>(&mut self, key: &str, texts: &[T]) {
        strs(self.key(key), texts);
    }

    /// Writes an array, calling `write` for each element.
    pub fn list<T>(
        &mut self,
        key: &str,
        items: impl ExactSizeIterator<Item = T>,
        mut write: impl FnMut(&mut BytesMut, T),
    ) {
        let out = self.key(key);
        array(out, items.len());
        items.for_each(|item| write(out, item));
    }

    /// Writes a value that is already encoded.
    pub fn raw(&mut self, key: &str, value: &[u8]) {
        raw(self.key(key), value);
    }

    /// Appends pre-encoded pairs.
    pub fn pairs(&mut self, pairs: &Pairs) {
        self.count += pairs.count;
        raw(self.out, &pairs.bytes);
    }

    #[inline(always)]
    pub fn nil(&mut self, key: &str) {
        self.pair(key, [NIL]);
    }

    /// Writes the value with `write`, or nil if it is `None`. The key is always present.
    #[inline(always)]
    pub fn or_nil<T>(&mut self, key: &str, value: Option<T>, write: impl FnOnce(&mut BytesMut, T)) {
        match value {
            Some(value) => write(self.key(key), value),
            None => self.nil(key),
        }
    }
}

/// Constant map pairs that are encoded once.
#[derive(Debug)]
pub struct Pairs {
    bytes: BytesMut,
    count: u16,
}

impl Pairs {
    /// Captures the pairs that `write` produces.
    pub fn new(write: impl FnOnce(&mut MapWriter<'_>)) -> Pairs {
        let mut bytes = BytesMut::new();
        let mut map = MapWriter::begin(&mut bytes);
        write(&mut map);
        let (count, from) = (map.count, map.count_at + size_of::<u16>());
        drop(map);
        Pairs { bytes: bytes.split_off(from), count }
    }
}

impl Drop for MapWriter<'_> {
    fn drop(&mut self) {
        self.out[self.count_at..self.count_at + 2].copy_from_slice(&self.count.to_be_bytes());
    }
}
