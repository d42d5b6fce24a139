//! The job options that bunqueue's clients send since 2.9.7, and options that the broker does not know.

use crate::test_broker::{TestBroker, merged, pack};
use onceover_engine::api::command::Command;
use onceover_wire::decode;
use onceover_wire::request::Request;
use serde_json::{Value as Json, json};

#[test]
fn option_values_are_stored_as_bunqueue_stores_them() {
    let year = 365 * 86_400_000_i64;
    for (options, field, stored) in [
        (json!({"maxAttempts": 2.5}), "maxAttempts", json!(3)),
        (json!({"maxAttempts": 5_000}), "maxAttempts", json!(5_000)),
        (json!({"maxAttempts": 1e300}), "maxAttempts", json!(i32::MAX)),
        (json!({"maxAttempts": " 3 "}), "maxAttempts", json!(3)),
        (json!({"priority": "5"}), "priority", json!(5)),
        (json!({"priority": 2_097_152}), "priority", json!(2_097_152)),
        (json!({"delay": -500}), "state", json!("waiting")),
        (json!({"delay": "1000"}), "state", json!("delayed")),
        (json!({"delay": 2 * year}), "state", json!("delayed")),
        (json!({"delay": 1e300}), "state", json!("delayed")),
        (json!({"timeout": 172_800_000}), "timeout", json!(172_800_000)),
        (json!({"lifo": 1}), "lifo", json!(true)),
        (json!({"removeOnFail": 0}), "removeOnFail", json!(false)),
        (json!({"backoff": "200"}), "backoff", json!(200)),
        (json!({"backoff": {"type": "exponential"}}), "backoffConfig", json!({"type": "exponential", "delay": 1_000})),
        (
            json!({"backoff": {"type": "linear", "delay": 5}}),
            "backoffConfig",
            json!({"type": "exponential", "delay": 5}),
        ),
        (json!({"uniqueKey": "k", "dedup": {"ttl": 100}}), "deduplicationTtl", json!(100)),
    ] {
        let mut broker = TestBroker::new();
        let id = broker.push(options.clone());
        assert_eq!(broker.job(&id)[field], stored, "{options}");
        let input = merged(json!({"data": {}}), options.clone());
        if options["uniqueKey"].is_null() {
            broker.ok(&json!({"cmd": "PUSHF", "jobs": [{"id": "flow", "queue": "q", "input": input}]}));
            assert_eq!(broker.job("flow")[field], stored, "{options} in a flow");
        }
    }
}

#[test]
fn max_delay_caps_the_backoff_and_can_raise_the_default_cap() {
    const HOUR: f64 = 3_600_000.0;
    for (backoff, waits) in [
        (json!({"type": "exponential", "delay": 60_000, "maxDelay": 2_000}), 2_000.0..=2_000.0),
        (json!({"type": "fixed", "delay": 60_000, "maxDelay": 0}), 0.0..=0.0),
        (json!({"type": "exponential", "delay": HOUR}), HOUR..=HOUR),
        (json!({"type": "exponential", "delay": HOUR, "maxDelay": 24.0 * HOUR}), HOUR + 1.0..=3.0 * HOUR),
    ] {
        let mut broker = TestBroker::new();
        broker.push(json!({"backoff": backoff}));
        let (id, token) = broker.lock(5_000);
        broker.ok(&json!({"cmd": "FAIL", "id": id, "token": token, "error": "down"}));
        let job = broker.job(&id);
        let wait = job["runAt"].as_f64().unwrap() - job["createdAt"].as_f64().unwrap();
        assert!(waits.contains(&wait), "{backoff}: {wait}");
        assert_eq!(job["backoffConfig"]["maxDelay"].as_f64(), backoff["maxDelay"].as_f64());
    }
}

#[test]
fn unknown_options_are_reported_for_the_connection_and_the_add() {
    let push = |options: Json| merged(json!({"cmd": "PUSH", "queue": "q", "data": {"free": 1}, "reqId": "1"}), options);
    let flow = json!([{"id": "a", "queue": "q", "input": {"data": {}, "weight": 1}}]);
    for (request, expected) in [
        (push(json!({"priority": 1, "unset": null, "repeat": {"every": 5, "prevMillis": 1}})), &[][..]),
        (push(json!({"prioriti": 1, "attempts": 2})), &["attempts", "prioriti"]),
        // This name has the same length, first letter and last letter as `data`.
        (push(json!({"dada": 1})), &["dada"]),
        (push(json!({"uniqueKey": "k", "dedup": {"tll": 5}})), &["dedup.tll"]),
        (push(json!({"dedup": {"key": "a"}, "deduplication": {"id": "b"}})), &["deduplication"]),
        (push(json!({"backoff": {"type": "custom", "jitter": 0.5}})), &["backoff.jitter", "backoff.type"]),
        (push(json!({"repeat": {"every": 5, "key": "k"}})), &["repeat.key"]),
        (json!({"cmd": "PUSHB", "queue": "q", "delay": 5, "jobs": [{"a": 1}, {"a": 2, "b": 3}]}), &["delay", "a", "b"]),
        (json!({"cmd": "PUSHF", "jobs": flow}), &["weight"]),
        (
            json!({"cmd": "Cron", "name": "s", "queue": "q", "repeatEvery": 5, "jobOptions": {"lifo": true}}),
            &["jobOptions.lifo"],
        ),
    ] {
        let decoded = decode(&pack(&request));
        assert_eq!(decoded.unknown_options, expected, "{request}");
        if let Request::Engine(Command::Push { add, .. }) = decoded.result.unwrap() {
            assert_eq!(add.unknown_options(), expected, "{request}");
        }
    }
}
