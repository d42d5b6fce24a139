//! A decoder that has seen earlier adds must give the same result as a new one.

use crate::decode::{Decoder, decode};
use crate::msgpack::DEPTH_MAX;
use crate::testing::pack;
use serde_json::{Value, json};

fn push(fields: &Value) -> Value {
    let mut frame =
        json!({"cmd": "PUSH", "reqId": "1", "queue": "mail", "name": "send", "data": {"to": "é", "n": [1, 2.5]}});
    frame.as_object_mut().unwrap().extend(fields.as_object().unwrap().clone());
    frame
}

/// Returns adds with every combination of variables, and those that must not become a template.
fn examples() -> Vec<Value> {
    let undefined = json!({"$undefined": true});
    let fields = [
        json!({}),
        json!({"uniqueKey": "user:42", "dedup": {"ttl": 5000, "extend": true}, "priority": 3}),
        json!({"jobId": "order-1", "uniqueKey": "user:42", "reqId": 7}),
        json!({"jobId": "order-1", "uniqueKey": null, "delay": undefined, "reqId": undefined, "data": undefined}),
        json!({"uniqueKey": "user:42", "dedup": {"hash": true}}),
        json!({"uniqueKey": "", "dedup": {"hash": true}}),
        json!({"dedup": {"key": "user:42"}}),
        json!({"jobId": 17}),
        json!({"name": undefined, "data": {"name": "send", "data": 1}}),
        json!({"tags": ["a"]}),
        json!({"atempts": 3}),
    ];
    fields.iter().map(push).collect()
}

/// Decodes `frame` after `example`, and returns whether it took the shortcut.
fn check(example: &[u8], frame: &[u8]) -> bool {
    let mut decoder = Decoder::default();
    for _ in 0..2 {
        assert!(decoder.decode(example, usize::MAX).unwrap().result.is_ok());
    }
    let fits = decoder.template.as_ref().is_some_and(|template| template.decode(frame).is_some());
    let (cached, full) = (decoder.decode(frame, usize::MAX).unwrap(), decode(frame));
    assert_eq!(format!("{cached:?}"), format!("{full:?}"), "{frame:02x?} after {example:02x?}");
    fits
}

#[test]
fn other_ids_payloads_and_keys_take_the_shortcut() {
    let example = push(&json!({"uniqueKey": "a", "jobId": "b", "dedup": {"ttl": 5000}}));
    let other = json!({"uniqueKey": "user:42", "jobId": "17", "dedup": {"ttl": 5000}, "reqId": "py-2", "data": [null]});
    assert!(check(&pack(&example), &pack(&push(&other))));
}

#[test]
fn any_value_of_any_field_is_decoded_as_usual() {
    let nested = |depth| (0..depth).fold(json!(1), |inner, _| json!([inner]));
    let mut values = vec![nested(DEPTH_MAX - 1), nested(DEPTH_MAX), json!("x".repeat(70_000))];
    let small =
        json!([null, "", "x", "rust-1", 0, 1.5, 1e19, true, [], {"name": "a", "data": 1}, {"$undefined": true}]);
    values.extend(small.as_array().unwrap().clone());
    values.push(json!({"a": {"$undefined": true}}));
    for example in examples() {
        for name in example.as_object().unwrap().keys() {
            for value in &values {
                let mut frame = example.clone();
                frame[name] = value.clone();
                check(&pack(&example), &pack(&frame));
            }
        }
    }
}

#[test]
fn changed_missing_and_extra_bytes_are_decoded_as_usual() {
    for example in examples().iter().map(pack) {
        check(&example, &[&example[..], &[0]].concat());
        for at in 0..example.len() {
            check(&example, &example[..at]);
            for byte in [0, b'z', 0x81, 0x91, 0xa0, 0xa1, 0xc0, 0xc1, 0xd4, 0xff] {
                let mut frame = example.clone();
                frame[at] = byte;
                check(&example, &frame);
            }
        }
    }
}

#[test]
fn the_last_of_two_fields_with_one_name_counts() {
    let frame = |first: &str, last: &str| {
        let mut frame = pack(&push(&json!({"uniqueKey": first, "uniqueKez": last})));
        let at = frame.windows(3).position(|bytes| bytes == b"Kez").unwrap();
        frame[at + 2] = b'y';
        frame
    };
    assert!(check(&frame("a", "b"), &frame("a", "c")));
    assert!(!check(&frame("a", "b"), &frame("c", "b")));
}
