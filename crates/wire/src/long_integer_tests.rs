//! Tests long integers from JSON input to the decoded add.

use crate::canonical::canonical_json;
use crate::decode;
use crate::json::{from_json, to_json};
use crate::long_integer::exact_payload;
use crate::request::Request;
use onceover_engine::api::command::Command;
use onceover_engine::model::job_spec::Add;
use serde_json::Value as Json;

fn add(fields: &str) -> Result<Add, String> {
    let frame = from_json(format!(r#"{{"cmd": "PUSH", "queue": "q", {fields}}}"#).as_bytes()).unwrap();
    match decode(&frame).result.map_err(|error| error.text)? {
        Request::Engine(Command::Push { add, .. }) => Ok(add),
        other => panic!("{other:?}"),
    }
}

#[test]
fn digits_are_found_among_strings_and_other_numbers() {
    let text = r#"["1 \" 2\\",-0.5e+1,true,{"-3":36893488147419103233},1e30,-9007199254740993,9007199254740993.00,9007199254740993.0,false,7]"#;
    let exact = r#"["1 \" 2\\",-5,true,{"-3":36893488147419103233},1e+30,-9007199254740993,9007199254740992,9007199254740993,false,7]"#;
    assert_eq!(canonical_json(&from_json(text.as_bytes()).unwrap(), usize::MAX).unwrap(), exact);
}

#[test]
fn the_payload_is_rounded_and_the_add_keeps_the_digits() {
    // An add without a name extracts `name` from the payload, which shifts the numbers' offsets.
    let add =
        add(r#""data": {"name": "n", "a": [9007199254740992, 9007199254740993], "b": 9007199254740995}"#).unwrap();
    let stored = add.data.as_deref().unwrap();
    assert_eq!(to_json(stored), r#"{"a":[9007199254740992,9007199254740992],"b":9007199254740996.0}"#);
    assert_eq!(
        to_json(&exact_payload(&add, stored)),
        r#"{"a":[9007199254740992,9007199254740993],"b":9007199254740995}"#
    );
    let rounded = add.rounded().unwrap();
    assert_eq!((&*rounded.field, &*rounded.stored, rounded.count), ("a[1]", "9007199254740992", 2));
    assert_eq!(*exact_payload(&add, b"\xc0"), *b"\xc0", "an edited payload stays as it is");
}

#[test]
fn the_hash_vectors_hold_for_adds_in_json() {
    let vectors: Vec<Json> = serde_json::from_str(include_str!("../../../tests/dedup/hash-vectors.json")).unwrap();
    for vector in vectors {
        let add =
            add(&format!(r#""name": "n", "dedup": {{"hash": true}}, "data": {}"#, vector["json"].as_str().unwrap()));
        assert_eq!(add.unwrap().dedup_key.as_deref(), vector["sha256"].as_str(), "{}", vector["name"]);
    }
}

#[test]
fn a_long_integer_is_still_a_number_in_options() {
    assert_eq!(add(r#""priority": 9007199254740993"#).unwrap_err(), "priority must be at most 2147483647");
}
