//! Tests for formatting, parsing and searching payloads.

use super::*;

fn rendered(bytes: &[u8]) -> String {
    line(bytes, 10_000)
}

#[test]
fn scalars_keep_their_exact_value() {
    let table: [(&[u8], &str); 15] = [
        (&[0xc0], "null"),
        (&[0xc3], "true"),
        (&[0x07], "7"),
        (&[0xff], "-1"),
        (&[0xcf, 0, 0x20, 0, 0, 0, 0, 0, 1], "9007199254740993"),
        (&[0xcf, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff], "18446744073709551615"),
        (&[0xd3, 0x80, 0, 0, 0, 0, 0, 0, 0], "-9223372036854775808"),
        (&[0xcb, 0x3f, 0xf0, 0, 0, 0, 0, 0, 0], "1.0"),
        (&[0xcb, 0x80, 0, 0, 0, 0, 0, 0, 0], "-0.0"),
        (&[0xca, 0x3e, 0x80, 0, 0], "0.25"),
        (&[0xca, 0x3d, 0xcc, 0xcc, 0xcd], "0.1"),
        (&[0xc4, 3, 1, 2, 3], "<bytes 3>"),
        (&[0xd4, 0, 0], "<undefined>"),
        (&[0xd4, 5, 9], "<ext 5, 1 bytes>"),
        (&[0xd6, 0xff, 0, 0, 0, 1], "<time 1970-01-01T00:00:01Z>"),
    ];
    for (bytes, text) in table {
        assert_eq!(rendered(bytes), text);
    }
}

#[test]
fn timestamps_of_64_and_96_bits() {
    let at = 1_709_210_096_u64; // 2024-02-29T12:34:56Z
    let mut eight = vec![0xd7, 0xff];
    eight.extend((500_000_000_u64 << 34 | at).to_be_bytes());
    assert_eq!(rendered(&eight), "<time 2024-02-29T12:34:56.5Z>");
    let mut twelve = vec![0xc7, 12, 0xff];
    twelve.extend(1_u32.to_be_bytes());
    twelve.extend((-1_i64).to_be_bytes());
    assert_eq!(rendered(&twelve), "<time 1969-12-31T23:59:59.000000001Z>");
}

#[test]
fn plain_json_formats_timestamps_as_iso_8601() {
    let order = b"\x82\xa2at\xd6\xff\x66\xe4\x53\x70\xa4file\xc4\x03\x01\x02\x03";
    assert_eq!(json(order).unwrap(), "{\n  \"at\": \"2024-09-13T15:00:00.000Z\",\n  \"file\": \"data:AQID\"\n}");
    assert_eq!(json(b"\x82"), None);
}

#[test]
fn strings_are_escaped_and_invalid_utf8_is_marked() {
    assert_eq!(rendered(b"\xa5a\"\n\xc2\x85"), "\"a\\\"\\n\\u0085\"");
    assert_eq!(quoted("می\u{200c}خواهم 👩\u{200d}💻"), "\"می\u{200c}خواهم 👩\u{200d}💻\"");
    assert_eq!(quoted("a\u{200d}b\u{e0041}"), "\"a\\u200db\\udb40\\udc41\"");
    assert_eq!(rendered(b"\xa2a\xff"), "<not UTF-8, 2 bytes: \"a\u{fffd}\">");
}

#[test]
fn maps_keep_their_order_and_keys_that_are_not_text() {
    assert_eq!(rendered(&[0x83, 0xa1, b'b', 1, 0xa1, b'a', 0x92, 1, 2, 5, 0x80]), "{\"b\": 1, \"a\": [1, 2], 5: {}}");
    assert_eq!(text(&[0x81, 0xa1, b'a', 0x91, 1], 1000).text, "{\n  \"a\": [\n    1\n  ]\n}");
}

#[test]
fn truncated_deep_and_long_payloads_are_shown_partially() {
    let truncated = text(&[0x92, 1, 0xcd, 1], 1000);
    assert_eq!((truncated.text.as_str(), truncated.complete), ("[\n  1,\n  <unexpected end of payload>", false));
    let mut deep = vec![0x91; 100_000];
    deep.push(0xc0);
    let rendered = text(&deep, 1_000_000);
    assert!(rendered.text.contains("<nested too deeply to show>") && !rendered.complete);
    let mut long = vec![0xdb, 0, 1, 0, 0];
    long.extend(vec![b'x'; 65_536]);
    let rendered = text(&long, 100);
    assert!(rendered.text.len() < 110 && !rendered.complete);
    assert_eq!(line(&long, 120).chars().count(), 120);
    assert!(!text(&[1, 2], 100).complete);
}

#[test]
fn the_start_of_a_large_payload_looks_like_the_whole_payload() {
    for json in [r#"{"body": "TEXT", "n": 1}"#, r#"{"body": "TEXT"}"#] {
        let whole = parse(&json.replace("TEXT", &"é".repeat(100_000)), None).unwrap();
        for cut in [1000, 1001] {
            assert_eq!(text(&whole[..cut], 100), text(&whole, 100));
            assert_eq!(line(&whole[..cut], 14), "{\"body\": \"ééé…");
        }
    }
    assert_eq!(text(b"\xa5ab", 100).text, "\"ab\"<unexpected end of payload>");
    assert_eq!(line(&[0x91, 0xc6, 0, 0x10, 0, 0, 7], 100), "[<bytes 1,048,576>…");
}

#[test]
fn a_length_beyond_the_payload_allocates_nothing() {
    assert!(!text(&[0xdd, 0xff, 0xff, 0xff, 0xff], 1000).complete);
    assert!(!text(&[0xc6, 0xff, 0xff, 0xff, 0xff], 1000).complete);
}

#[test]
fn text_round_trips() {
    let table = [
        "null",
        "true",
        "127",
        "128",
        "65536",
        "9007199254740993",
        "18446744073709551615",
        "-32",
        "-33",
        "-40000",
        "-9223372036854775808",
        "1.5",
        "\"ä\\n\"",
        "{\"z\": 1, \"a\": [\"x\", {}], \"n\": null}",
    ];
    for text in table {
        assert_eq!(rendered(&parse(text, None).unwrap()), text);
    }
    let long = format!("[{}]", vec!["1"; 70_000].join(", "));
    assert_eq!(line(&parse(&long, None).unwrap(), 1_000_000), long);
}

#[test]
fn syntax_errors_include_their_position() {
    let error = parse("{\"a\": }", None).unwrap_err().to_string();
    assert_eq!(error, "The data is not valid JSON: expected value at line 1 column 7");
    assert!(parse("1 2", None).is_err());
    assert!(parse(&"[".repeat(1000), None).is_err());
}

#[test]
fn search_covers_strings_keys_and_numbers() {
    let payload = parse("{\"User\": {\"id\": 4711, \"mail\": \"Ann@example.org\"}, \"ok\": true}", None).unwrap();
    for word in ["user", "ANN@", "4711", "71", "true"] {
        assert!(contains(&payload, &Needle::new(word).unwrap()), "{word}");
    }
    for word in ["bob", "48", "tru"] {
        assert!(!contains(&payload, &Needle::new(word).unwrap()), "{word}");
    }
}

#[test]
fn search_matches_a_32_bit_float_as_displayed() {
    let payload = [0xca, 0x3d, 0xcc, 0xcc, 0xcd];
    assert_eq!(find(&payload, &Needle::new("0.1").unwrap(), <[u8]>::to_vec).unwrap(), b"0.1");
}

#[test]
fn base64_is_decoded_leniently() {
    let bytes = |text: &str| parse(&format!(r#"{{"$bytes": "{text}"}}"#), None).ok();
    for text in ["AQ==", "AQ=", "AQ", "AQ====", "AR=="] {
        assert_eq!(bytes(text), Some(vec![0xc4, 1, 1]), "{text}");
    }
    for text in ["A", "A=Q", "AQ==AQ==", "A Q", "-_"] {
        assert_eq!(bytes(text), None, "{text}");
    }
}
