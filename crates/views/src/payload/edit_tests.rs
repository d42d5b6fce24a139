//! Tests that editing a payload preserves the bytes of all unchanged values.

use super::*;
use crate::payload::parse;

/// Generates random MessagePack values.
struct Generator(fastrand::Rng);

impl Generator {
    fn bytes(&mut self, count: usize) -> Vec<u8> {
        (0..count).map(|_| self.0.u64(..256) as u8).collect()
    }

    /// Appends a random value in a random encoding, not always the shortest.
    fn value(&mut self, depth: usize, out: &mut Vec<u8>) {
        let fixed: [(u8, usize); 14] = [
            (0xcc, 1),
            (0xcd, 2),
            (0xce, 4),
            (0xcf, 8),
            (0xd0, 1),
            (0xd1, 2),
            (0xd2, 4),
            (0xd3, 8),
            (0xca, 4),
            (0xcb, 8),
            (0xd4, 2),
            (0xd6, 5),
            (0xd7, 9),
            (0xd8, 17),
        ];
        match self.0.u64(..if depth < 4 { 24 } else { 20 }) {
            0 => out.push(0xc0),
            1 => out.push(0xc2 + self.0.u64(..2) as u8),
            2 => out.push(self.0.u64(..128) as u8),
            at @ 3..=16 => {
                let (head, count) = fixed[at as usize - 3];
                out.push(head);
                out.extend(self.bytes(count));
            }
            17 => self.text(out),
            18 => {
                let count = self.0.u64(..40);
                out.extend([0xc5, 0, count as u8]);
                out.extend(self.bytes(count as usize));
            }
            19 => {
                let count = self.0.u64(..6);
                out.extend([0xc7, count as u8, self.0.u64(..256) as u8]);
                out.extend(self.bytes(count as usize));
            }
            20 | 21 => {
                let count = self.0.u64(..5);
                if self.0.u64(..2) == 0 {
                    out.push(0x90 | count as u8)
                } else {
                    out.extend([0xdc, 0, count as u8])
                }
                (0..count).for_each(|_| self.value(depth + 1, out));
            }
            _ => {
                let count = self.0.u64(..5);
                if self.0.u64(..2) == 0 {
                    out.push(0x80 | count as u8)
                } else {
                    out.extend([0xde, 0, count as u8])
                }
                for _ in 0..count {
                    if self.0.u64(..5) == 0 {
                        out.push(self.0.u64(..100) as u8)
                    } else {
                        self.text(out)
                    }
                    self.value(depth + 1, out);
                }
            }
        }
    }

    fn text(&mut self, out: &mut Vec<u8>) {
        const TEXTS: [&[u8]; 8] =
            [b"", b"a", b"a", b"$bytes", b"$map", "\u{e9}\u{1f600}\u{202e}".as_bytes(), b"\xff\xfe", b"\"\\\n"];
        let text = TEXTS[self.0.u64(..8) as usize];
        if self.0.u64(..2) == 0 {
            out.push(0xa0 | text.len() as u8)
        } else {
            out.extend([0xda, 0, text.len() as u8])
        }
        out.extend(text);
    }
}

#[test]
fn editable_text_round_trips_exactly() {
    for seed in 0..50_000 {
        let mut payload = Vec::new();
        Generator(fastrand::Rng::with_seed(seed)).value(0, &mut payload);
        let Some(text) = edit(&payload) else { continue };
        assert_eq!(parse(&text, Some(&payload)).unwrap(), payload, "seed {seed}: {text}");
        // Without the original, encodings may change but values may not.
        let alone = parse(&text, None).unwrap();
        assert!(edit(&alone).as_deref() == Some(&text), "seed {seed}: {text}");
    }
}

#[test]
fn non_json_values_are_tagged() {
    let table: [(&[u8], &str); 8] = [
        (&[0xc4, 3, 1, 2, 3], "{\"$bytes\": \"AQID\"}"),
        (&[0xd4, 5, 9], "{\"$ext\": [5, \"CQ==\"]}"),
        (&[0xd4, 0, 0], "{\"$ext\": [0, \"AA==\"]}"),
        (&[0xa2, b'a', 0xff], "{\"$text\": \"Yf8=\"}"),
        (&[0xcb, 0x7f, 0xf8, 0, 0, 0, 0, 0, 0], "{\"$number\": \"NaN\"}"),
        (&[0xcb, 0xff, 0xf0, 0, 0, 0, 0, 0, 0], "{\"$number\": \"-Infinity\"}"),
        (&[0x81, 5, 1], "{\"$map\": [\n  [5, 1]\n]}"),
        (&[0x81, 0xa6, b'$', b'b', b'y', b't', b'e', b's', 1], "{\"$map\": [\n  [\"$bytes\", 1]\n]}"),
    ];
    for (payload, text) in table {
        assert_eq!(edit(payload).as_deref(), Some(text));
        assert_eq!(parse(text, None).unwrap(), payload, "{text}");
    }
}

#[test]
fn editing_one_field_preserves_the_others() {
    // {"n": 9007199254740993 as 64 bits, "one": 1 in 32 bits, "list": [1 in 16 bits, 2, NaN], "bytes": 1}
    let payload: &[u8] = b"\x84\xa1n\xcf\x00\x20\x00\x00\x00\x00\x00\x01\xa3one\xce\x00\x00\x00\x01\
        \xa4list\x93\xcd\x00\x01\x02\xcb\x7f\xf8\x00\x00\x00\x00\x00\x00\xa5bytes\xc4\x01\x07";
    let text = edit(payload).unwrap();
    let changed = text.replace("2,\n", "2,\n    \"new\",\n").replace("\"one\": 1", "\"two\": 300");
    let wanted: &[u8] = b"\x84\xa1n\xcf\x00\x20\x00\x00\x00\x00\x00\x01\xa3two\xcd\x01\x2c\
        \xa4list\x94\xcd\x00\x01\x02\xa3new\xcb\x7f\xf8\x00\x00\x00\x00\x00\x00\xa5bytes\xc4\x01\x07";
    assert_eq!(parse(&changed, Some(payload)).unwrap(), wanted);
}

#[test]
fn errors_include_their_position() {
    let table = [
        ("{\"a\": }", "The data is not valid JSON: expected value at line 1 column 7"),
        ("{\"$bytes\": \"?\"}", "The data is not valid JSON: `$bytes` must be a base64 string at line 1 column 15"),
        (
            "{\"$ext\": [200, \"\"]}",
            "The data is not valid JSON: `$ext` must be an array of a type (-128 to 127) and a base64 string at line 1 column 19",
        ),
    ];
    for (text, error) in table {
        assert_eq!(parse(text, None).unwrap_err().to_string(), error);
    }
}

#[test]
fn the_largest_payload_is_read_and_written() {
    let mut payload = vec![0xdd, 0, 0x0a, 0, 0];
    (0..0xa_0000_u32).for_each(|at| {
        payload.push(0xce);
        payload.extend(at.to_be_bytes());
        payload.extend(b"\xaaand a text");
    });
    payload[1..5].copy_from_slice(&0x14_0000_u32.to_be_bytes());
    assert!(payload.len() > 10_000_000);
    // Quadratic cost would make this time out.
    let text = edit(&payload).unwrap();
    let back = parse(&text.replacen("\"and a text\"", "\"changed\"", 1), Some(&payload)).unwrap();
    assert_eq!(back.len(), payload.len() - 3);
    assert!(back.ends_with(&payload[payload.len() - 1000..]));
}
