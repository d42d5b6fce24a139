//! Tests for the notes on ineffective options.

use super::*;

#[test]
fn a_repeating_add_warns_about_a_second_series() {
    let add = serde_json::from_value(serde_json::json!({ "repeat": { "everyMs": 1_000 } })).unwrap();
    let notes = of_options(&add, true);
    assert_eq!(notes[0], "This add starts a new series of repeating jobs. Any existing series continues.");
}

#[test]
fn ineffective_options_get_a_note() {
    let key = NewAdd { dedup_id: Some("k".to_owned()), ..NewAdd::default() };
    let table = [
        (key.clone(), vec![]),
        (NewAdd { extend: true, ..key.clone() }, vec!["`extend` has no effect without a `ttl`."]),
        (
            NewAdd { extend: true, replace: true, ttl_ms: Some(5), ..key.clone() },
            vec!["`replace` takes precedence over `extend`."],
        ),
        (
            NewAdd { job_id: Some("x".to_owned()), ..key.clone() },
            vec!["Both a job ID and a key are set. The job ID is checked first and takes precedence."],
        ),
        (NewAdd { ttl_ms: Some(0), ..key }, vec!["With a `ttl` of 0, the key is not held."]),
    ];
    for (add, expected) in table {
        assert_eq!(of_options(&add, true), expected);
    }
}
