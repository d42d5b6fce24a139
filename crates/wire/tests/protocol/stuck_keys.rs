//! The facts in `ListDeduplicationKeys` that show whether a key is stuck.

use crate::test_broker::{TestBroker, merged};
use serde_json::{Value as Json, json};

fn list(broker: &mut TestBroker, fields: Json) -> Json {
    broker.ok(&merged(json!({"cmd": "ListDeduplicationKeys", "queue": "q"}), fields))["data"].clone()
}

fn row(broker: &mut TestBroker, key: &str) -> Json {
    list(broker, json!({"key": key}))["keys"][0].clone()
}

#[test]
fn renewals_are_dated_even_if_the_owner_was_removed() {
    for remove in [false, true] {
        let mut broker = TestBroker::new();
        let dedup = json!({"uniqueKey": "k", "dedup": {"ttl": 1_000, "extend": true}, "removeOnComplete": remove});
        let id = broker.push(dedup.clone());
        let (_, token) = broker.at(100).lock(5_000);
        broker.ok(&json!({"cmd": "ACK", "id": id, "token": token}));
        assert_eq!(row(&mut broker, "k")["renewedAt"], Json::Null);
        for at in [900, 1_700] {
            broker.at(at).error(&merged(json!({"cmd": "PUSH", "queue": "q"}), dedup.clone()));
        }
        let key = row(broker.at(2_000), "k");
        let since_add = |field: &str| key[field].as_f64().zip(key["registeredAt"].as_f64()).map(|(at, add)| at - add);
        assert_eq!((since_add("finishedAt"), since_add("renewedAt")), (Some(100.0), Some(1_700.0)));
        assert_eq!(key["extended"], 2);
    }
}

#[test]
fn an_owner_is_blocked_while_a_descendant_has_failed_or_is_gone() {
    let mut broker = TestBroker::new();
    let leaf = broker.push(json!({"maxAttempts": 1}));
    let middle = broker.push(json!({"dependsOn": [leaf], "uniqueKey": "middle"}));
    broker.push(json!({"dependsOn": [middle], "uniqueKey": "root"}));
    let blockers =
        |broker: &mut TestBroker| [0, 1].map(|index| list(broker, json!({}))["keys"][index]["blockedBy"].clone());
    let blocked =
        |state: &str| [1, 2].map(|depth| json!({"queue": "q", "jobId": leaf, "state": state, "depth": depth}));
    assert_eq!(blockers(&mut broker), [Json::Null, Json::Null]);
    let (_, token) = broker.lock(5_000);
    broker.ok(&json!({"cmd": "FAIL", "id": leaf, "token": token, "error": "no"}));
    assert_eq!(blockers(&mut broker), blocked("failed"));
    assert_eq!(row(&mut broker, "root")["blockedBy"], blocked("failed")[1]);
    broker.ok(&json!({"cmd": "RetryDlq", "queue": "q", "jobId": leaf}));
    assert_eq!(blockers(&mut broker), [Json::Null, Json::Null]);
    broker.ok(&json!({"cmd": "Cancel", "id": leaf}));
    assert_eq!(blockers(&mut broker), blocked("gone"));
}

#[test]
fn a_child_that_will_be_retried_automatically_blocks_nothing() {
    let mut broker = TestBroker::new();
    broker.ok(&json!({"cmd": "SetDlqConfig", "queue": "q", "config": {"autoRetry": true, "maxAutoRetries": 1}}));
    let child = broker.push(json!({"maxAttempts": 1}));
    broker.push(json!({"dependsOn": [child], "uniqueKey": "k"}));
    let (_, token) = broker.lock(5_000);
    broker.ok(&json!({"cmd": "FAIL", "id": child, "token": token, "error": "no"}));
    assert_eq!((broker.state(&child).as_str(), &row(&mut broker, "k")["blockedBy"]), ("failed", &Json::Null));
}

#[test]
fn a_cursor_skips_no_key_when_earlier_ones_are_released() {
    let mut broker = TestBroker::new();
    for key in ["a", "b", "c"] {
        broker.push(json!({"uniqueKey": key}));
    }
    let first = list(&mut broker, json!({"limit": 2}));
    broker.ok(&json!({"cmd": "RemoveDeduplicationKey", "queue": "q", "deduplicationId": "b"}));
    let second = list(&mut broker, json!({"limit": 2, "after": first["next"]}));
    assert_eq!((&second["keys"][0]["key"], &second["next"]), (&json!("c"), &Json::Null));
    assert_eq!(broker.error(&json!({"cmd": "ListDeduplicationKeys", "key": "a"})), "queue is required if key is set");
}
