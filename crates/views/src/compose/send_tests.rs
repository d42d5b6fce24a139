//! Tests for converting and validating composed adds.

use super::*;
use crate::payload::{line, parse};
use onceover_engine::model::job_spec::Backoff;
use onceover_engine::time::Millis;

fn minimal_add() -> NewAdd {
    NewAdd { queue: "mail".to_owned(), ..NewAdd::default() }
}

#[test]
fn omitted_options_get_client_defaults() {
    let add = add(&minimal_add(), None).unwrap();
    assert_eq!((&*add.spec.name, add.spec.max_attempts, add.data), ("default", 3, None));
    assert_eq!((&add.custom_id, &add.dedup_key, &add.spec.rare), (&None, &None, &None));
}

#[test]
fn options_reach_the_engine_add() {
    let draft = NewAdd {
        job_id: Some("order-1".to_owned()),
        dedup_id: Some("k".to_owned()),
        ttl_ms: Some(60_000),
        extend: true,
        priority: Some(-5),
        delay_ms: Some(10),
        backoff: Some(BackoffOptions { kind: Some(BackoffKind::Fixed), delay_ms: 5, max_delay_ms: Some(9) }),
        ..minimal_add()
    };
    let add = add(&draft, Some(&parse("{\"n\": 9007199254740993}", None).unwrap())).unwrap();
    let dedup = &add.spec.dedup;
    assert_eq!(add.dedup_key.as_deref(), Some("k"));
    assert_eq!((dedup.ttl, dedup.extend, dedup.replace), (Some(Millis(60_000)), true, false));
    assert_eq!((add.spec.priority, add.spec.delay), (-5, Millis(10)));
    assert_eq!(
        add.spec.backoff,
        Backoff { delay: Millis(5), fixed: true, as_object: true, max_delay: Some(Millis(9)) }
    );
    assert_eq!(line(&add.data.unwrap(), 100), "{\"n\": 9007199254740993}");
}

#[test]
fn the_key_can_be_the_hash_of_the_data() {
    let draft = NewAdd { dedup_hash: true, ..minimal_add() };
    let hashed = |text: &str| add(&draft, Some(&parse(text, None).unwrap())).unwrap();
    let key = |text: &str| hashed(text).dedup_key;
    assert!(hashed("1").spec.dedup.from_hash);
    assert_eq!(key("{\"a\": 1, \"b\": 2}"), key("{\"b\": 2, \"a\": 1}"), "field order is ignored");
    assert_ne!(key("1"), key("2"));
}

#[test]
fn invalid_adds_are_rejected() {
    let table = [
        (NewAdd::default(), "Queue name is required"),
        (NewAdd { queue: "a b".to_owned(), ..minimal_add() }, "Queue name contains invalid characters"),
        (NewAdd { priority: Some(i32::MIN), ..minimal_add() }, "priority must be at least -2147483647"),
        (NewAdd { extend: true, ..minimal_add() }, onceover_wire::MISSING_KEY),
    ];
    for (draft, text) in table {
        assert_eq!(add(&draft, None).unwrap_err().message, text);
    }
}
