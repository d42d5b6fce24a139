//! MessagePack to JSON and back.

use crate::json::{from_json, parse_response, to_json, write_json};
use crate::msgpack::DEPTH_MAX;
use bytes::BytesMut;

fn round_trip(json: &str) -> String {
    to_json(&from_json(json.as_bytes()).unwrap())
}

#[test]
fn json_values_round_trip() {
    let texts = [
        "null",
        "true",
        "-129",
        "4294967296",
        "9007199254740992",
        "[9007199254740993,-1234567890123456789]",
        "0.1",
        "5e-324",
        "1.2345678901234566e-7",
        r#""é \" \u0001""#,
        r#"{"z":1,"a":[1,{"b":null}],"":{}}"#,
        "[]",
    ];
    for text in texts {
        assert_eq!(round_trip(text), text);
    }
}

#[test]
fn a_time_is_a_double_on_the_wire_and_an_integer_in_json() {
    let packed = from_json(b"1700000000000").unwrap();
    assert_eq!(packed[0], 0xcb);
    assert_eq!(to_json(&packed), "1700000000000");
}

#[test]
fn values_are_converted_as_in_javascript() {
    for (sent, read) in [
        // Strings cut inside an emoji: surrogates alone, in the wrong order, after a backslash, and before a complete pair.
        (r#""a\ud83d""#, "\"a\u{fffd}\""),
        (r#""\udE00\ud83d""#, "\"\u{fffd}\u{fffd}\""),
        (r#""\\ud83d \ud83d""#, "\"\\\\ud83d \u{fffd}\""),
        (r#"{"\ud83d\ud83d\ude00":1}"#, "{\"\u{fffd}\u{1f600}\":1}"),
    ] {
        assert_eq!(round_trip(sent), read, "{sent}");
    }
}

#[test]
fn json_may_be_as_deep_as_messagepack() {
    let nested = |depth: usize| format!("{}1{}", "[".repeat(depth), "]".repeat(depth));
    assert_eq!(round_trip(&nested(DEPTH_MAX)), nested(DEPTH_MAX));
    for depth in [DEPTH_MAX + 1, 1_000_000] {
        let error = from_json(nested(depth).as_bytes()).unwrap_err().to_string();
        assert!(error.starts_with("a value is nested deeper than 512 levels"), "{error}");
    }
    // A response that wraps the deepest allowed payload can still be read.
    let response = nested(DEPTH_MAX + 4);
    assert_eq!(parse_response(response.as_bytes()).unwrap().to_string(), response);
    assert!(parse_response(nested(1_000_000).as_bytes()).is_err());
}

#[test]
fn values_without_a_json_form() {
    let cases: [(&[u8], &str); 6] = [
        (&[0x82, 0xa1, b'a', 0xd4, 0, 0, 0xa1, b'b', 0x01], r#"{"b":1}"#),
        (&[0x91, 0xd4, 0, 0], "[null]"),
        (&[0xcb, 0x7f, 0xf8, 0, 0, 0, 0, 0, 0], "null"),
        (&[0xc4, 2, 1, 2], r#""data:AQI=""#),
        (&[0xa2, 0xff, b'x'], "\"\u{fffd}x\""),
        (&[0xc1], "null"),
    ];
    for (packed, json) in cases {
        assert_eq!(to_json(packed), json);
    }
}

#[test]
fn anything_but_one_json_value_is_rejected() {
    for text in ["", "{", "1 2", "[1,]", "nul"] {
        assert!(from_json(text.as_bytes()).is_err(), "{text}");
    }
}

#[test]
fn to_json_value_agrees_with_to_json() {
    let json = serde_json::json!({"a": [1, -1, 2.5], "b": {"at": 1_700_000_000_000_u64}});
    let mut out = BytesMut::new();
    write_json(&mut out, &json);
    assert_eq!(out, from_json(json.to_string().as_bytes()).unwrap());
    let int64 = [&[0xd3][..], &(-5_000_000_000_i64).to_be_bytes()].concat();
    assert_eq!(to_json(&int64), "-5000000000");
}
