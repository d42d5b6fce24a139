//! Normalizes payloads so that every client can decode them.
//!
//! Payloads usually pass through unchanged, but decoders differ. Python's rejects a whole frame for a non-string key, invalid UTF-8 or an
//! invalid timestamp, so one such job would block its worker from all other jobs. Other languages also decode JavaScript's `undefined` to a
//! value that cannot be serialized as JSON. Such payloads are rewritten on arrival: keys become strings, invalid UTF-8 is replaced, an
//! invalid `Date` becomes null, and `undefined` is handled as in JSON. Long integers become doubles.

use crate::long_integer;
use crate::msgpack::read::{Token, key_text};
use crate::msgpack::{DEPTH_MAX, EXT_UNDEFINED, Raw, Reader, write};
use crate::timestamp::{self, EXT_TIMESTAMP};
use bytes::{BufMut, BytesMut};
use onceover_engine::model::add_notes::LongInteger;
use std::borrow::Cow;

/// Returns the payload, rewritten if some client could not decode it. Appends the long integers that it replaces to `long`.
pub fn normalize<'a>(payload: Raw<'a>, long: &mut Vec<LongInteger>) -> Cow<'a, [u8]> {
    if read_normalized(&mut Reader::new(payload.bytes())).is_some() {
        return Cow::Borrowed(payload.bytes());
    }
    let mut out = BytesMut::with_capacity(payload.bytes().len());
    rewrite(&mut Reader::new(payload.bytes()), &mut out, long);
    Cow::Owned(out.to_vec())
}

/// Validates the value of a request's field and returns its bytes. Returns `None` if it is malformed or would be rewritten.
#[inline]
pub fn read_normalized<'a>(reader: &mut Reader<'a>) -> Option<&'a [u8]> {
    let start = reader.rest();
    is_normalized(reader, DEPTH_MAX - 1).then(|| &start[..start.len() - reader.rest().len()])
}

#[inline(always)]
fn is_normalized(reader: &mut Reader<'_>, depth_left: usize) -> bool {
    match reader.token() {
        Ok(Token::Str(text)) => is_text(text),
        Ok(Token::Ext(kind, bytes)) => is_known(kind, bytes),
        Ok(Token::Array(count)) => are_normalized(reader, count, false, depth_left),
        Ok(Token::Map(count)) => are_normalized(reader, count, true, depth_left),
        other => other.is_ok(),
    }
}

/// Checks the elements of an array, or the pairs of a map.
fn are_normalized(reader: &mut Reader<'_>, count: u32, is_map: bool, depth_left: usize) -> bool {
    depth_left > 0 && (0..count).all(|_| (!is_map || is_name(reader)) && is_normalized(reader, depth_left - 1))
}

#[inline]
fn is_name(reader: &mut Reader<'_>) -> bool {
    match reader.fixstr() {
        Some(text) => is_text(text),
        None => matches!(reader.token(), Ok(Token::Str(text)) if is_text(text)),
    }
}

#[inline]
fn is_text(text: &[u8]) -> bool {
    // Nearly all names are ASCII, which is four times faster to check.
    text.is_ascii() || std::str::from_utf8(text).is_ok()
}

fn is_known(kind: i8, bytes: &[u8]) -> bool {
    match kind {
        EXT_UNDEFINED => false,
        EXT_TIMESTAMP => timestamp::is_valid(bytes),
        _ => long_integer::digits(kind, bytes).is_none(),
    }
}

fn rewrite(reader: &mut Reader<'_>, out: &mut BytesMut, long: &mut Vec<LongInteger>) {
    let before = reader.rest();
    match reader.token() {
        Ok(Token::Str(text)) => write::str(out, &String::from_utf8_lossy(text)),
        Ok(Token::Ext(kind, bytes)) if !is_known(kind, bytes) => match long_integer::digits(kind, bytes) {
            Some(digits) => {
                long.push(LongInteger { offset: out.len(), digits: digits.into() });
                write::float(out, digits.parse().unwrap_or_default());
            }
            None => write::nil(out),
        },
        Ok(Token::Array(count)) => {
            write::array(out, count as usize);
            (0..count).for_each(|_| rewrite(reader, out, long));
        }
        Ok(Token::Map(count)) => rewrite_fields(reader, count, out, long),
        _ => out.put_slice(&before[..before.len() - reader.rest().len()]),
    }
}

/// Rewrites a map, omitting `undefined` fields.
fn rewrite_fields(reader: &mut Reader<'_>, count: u32, out: &mut BytesMut, long: &mut Vec<LongInteger>) {
    let start = write::begin_map(out);
    let mut written = 0;
    for _ in 0..count {
        let key = reader.token().ok().and_then(key_text).unwrap_or_default();
        if matches!(reader.clone().token(), Ok(Token::Ext(EXT_UNDEFINED, _))) {
            let _undefined = reader.token();
            continue;
        }
        write::str(out, &String::from_utf8_lossy(&key));
        rewrite(reader, out, long);
        written += 1;
    }
    write::end(out, start, written);
}

#[cfg(test)]
mod readable_tests {
    use super::{Cow, Raw, normalize};
    use crate::testing::{pack, unpack};
    use serde_json::json;

    #[test]
    fn portable_values_are_unchanged() {
        let payload = pack(&json!({"é": [1, null, {"a": "b"}]}));
        let extension = [0x81, 0xa1, b'a', 0xd6, 0xff, 1, 2, 3, 4];
        for bytes in [&payload[..], &extension, &[0xc4, 2, 0xff, 0xfe]] {
            assert!(
                matches!(normalize(Raw::parse(bytes).unwrap(), &mut Vec::new()), Cow::Borrowed(same) if same == bytes)
            );
        }
    }

    #[test]
    fn non_portable_values_take_their_json_form() {
        let undefined = json!({"$undefined": true});
        for (sent, read) in [
            (pack(&json!({"a": undefined, "b": [undefined, 1]})), json!({"b": [null, 1]})),
            // {1: "gold", true: {nil: "caf\xe9"}}
            (
                b"\x82\x01\xa4gold\xc3\x81\xc0\xa4caf\xe9".to_vec(),
                json!({"1": "gold", "true": {"null": "caf\u{fffd}"}}),
            ),
            // Binary and timestamp keys, and an invalid timestamp, which JavaScript encodes as one byte.
            (b"\x81\xc4\x01a\x01".to_vec(), json!({"data:YQ==": 1})),
            (b"\x81\xd6\xff\0\0\0\0\x01".to_vec(), json!({"1970-01-01T00:00:00.000Z": 1})),
            (b"\x92\xd4\xff\xff\x07".to_vec(), json!([null, 7])),
        ] {
            assert_eq!(unpack(&normalize(Raw::parse(&sent).unwrap(), &mut Vec::new())), read, "{sent:02x?}");
        }
    }

    #[test]
    fn sibling_values_are_copied() {
        // A timestamp next to a map with a numeric key.
        let sent = b"\x92\x81\x01\x02\xd6\xff\x01\x02\x03\x04";
        assert!(normalize(Raw::parse(sent).unwrap(), &mut Vec::new()).ends_with(&sent[4..]));
    }
}
