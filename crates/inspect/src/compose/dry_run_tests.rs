//! Tests for mapping rejections to options and for notes on ineffective options.

use super::*;

#[test]
fn rejection_maps_to_its_option() {
    let table = [
        ("Queue name is required", Some("queue")),
        ("Job name must be a non-empty string of at most 256 characters", Some("name")),
        ("The data is not valid JSON: expected value at line 1 column 1", Some("data")),
        ("Deduplication requires either hash: true or a custom key", Some("dedup.key")),
        ("dedup.ttl must be at most 9007199254740991", Some("dedup.ttl")),
        ("maxAttempts must be at least 1", Some("maxAttempts")),
        ("backoff.delay must be at most 86400000", Some("backoff.delay")),
        ("repeat jobs cannot use JobOptions.jobId; use repeat.jobId instead", Some("repeat")),
        ("Cannot replace", None),
    ];
    for (message, field) in table {
        assert_eq!(rejected_field(message).as_deref(), field, "{message}");
    }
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
        assert_eq!(notes(&add), expected);
    }
}
