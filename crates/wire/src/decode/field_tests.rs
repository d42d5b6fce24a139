//! Tests that an error identifies the invalid field.

use crate::testing::pack;
use serde_json::json;

#[test]
fn an_invalid_add_names_its_field() {
    let table = [
        (json!({}), "queue"),
        (json!({ "queue": "a b" }), "queue"),
        (json!({ "queue": "q", "name": "n".repeat(257) }), "name"),
        (json!({ "queue": "q", "maxAttempts": 0 }), "maxAttempts"),
        (json!({ "queue": "q", "groupId": "g", "priority": -1 }), "priority"),
        (json!({ "queue": "q", "groupId": "g", "groupMaxSize": 0 }), "groupMaxSize"),
        (json!({ "queue": "q", "dedup": { "ttl": 1 } }), "dedup.key"),
        (json!({ "queue": "q", "dedup": { "key": "k", "ttl": [] } }), "dedup.ttl"),
        (json!({ "queue": "q", "backoff": { "delay": [] } }), "backoff.delay"),
        (json!({ "queue": "q", "repeat": { "pattern": "often" } }), "repeat.pattern"),
        (json!({ "queue": "q", "jobId": "a", "repeat": { "every": 1 } }), "repeat"),
    ];
    for (mut request, field) in table {
        request["cmd"] = json!("PUSH");
        let error = crate::decode(&pack(&request)).result.unwrap_err();
        assert_eq!(error.field.as_deref(), Some(field), "{error}");
    }
}
