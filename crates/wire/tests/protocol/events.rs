//! Tests event types, order and fields, and that events precede their response (docs/protocol.md, "Events").
//!
//! The fields of `failed`, `stalled`, `progress`, `completed` and `delayed` are tested with the commands that cause them.

use crate::test_broker::TestBroker;
use serde_json::{Value as Json, json};

#[test]
fn each_command_emits_its_events_before_its_response() {
    let mut broker = TestBroker::new();
    let steps = [
        (json!({"cmd": "PUSH", "queue": "q", "jobId": "a", "uniqueKey": "k"}), "pushed reply"),
        (json!({"cmd": "PUSH", "queue": "q", "uniqueKey": "k"}), "duplicated reply"),
        (json!({"cmd": "PUSH", "queue": "q", "jobId": "a"}), "duplicated reply"),
        (
            json!({"cmd": "PUSH", "queue": "q", "uniqueKey": "k", "dedup": {"replace": true}, "jobId": "b"}),
            "removed pushed reply",
        ),
        (
            json!({"cmd": "PUSHB", "queue": "q", "jobs": [{"customId": "c", "delay": 90}, {"customId": "d", "dependsOn": ["c"]}]}),
            "pushed pushed reply",
        ),
        (json!({"cmd": "ChangePriority", "id": "b", "priority": 3}), "reply"),
        (json!({"cmd": "ChangeDelay", "id": "b", "delay": 0}), "reply"),
        (json!({"cmd": "Update", "id": "b", "data": 1}), "reply"),
        (json!({"cmd": "PULL", "queue": "q"}), "pulled reply"),
        (json!({"cmd": "Progress", "id": "b", "progress": 5}), "progress reply"),
        (json!({"cmd": "AddLog", "id": "b", "message": "m"}), "reply"),
        (json!({"cmd": "JobHeartbeat", "id": "b"}), "reply"),
        (json!({"cmd": "MoveToDelayed", "id": "b", "delay": 5}), "delayed reply"),
        (json!({"cmd": "Promote", "id": "b"}), "reply"),
        (json!({"cmd": "PULL", "queue": "q"}), "pulled reply"),
        (json!({"cmd": "MoveToWait", "id": "b"}), "waiting reply"),
        (json!({"cmd": "PULLB", "queue": "q", "count": 5}), "pulled reply"),
        (json!({"cmd": "FAIL", "id": "b"}), "failed retried reply"),
        (json!({"cmd": "MoveToWait", "id": "b"}), "reply"),
        (json!({"cmd": "PULL", "queue": "q"}), "pulled reply"),
        (json!({"cmd": "FAIL", "id": "b", "unrecoverable": true}), "failed reply"),
        (json!({"cmd": "RetryDlq", "queue": "q"}), "reply"),
        (json!({"cmd": "PULL", "queue": "q"}), "pulled reply"),
        (json!({"cmd": "MoveToWaitingChildren", "id": "b"}), "waiting-children reply"),
        (json!({"cmd": "Cancel", "id": "b"}), "removed reply"),
        (json!({"cmd": "Promote", "id": "c"}), "reply"),
        (json!({"cmd": "PULL", "queue": "q"}), "pulled reply"),
        (json!({"cmd": "ACK", "id": "c"}), "completed reply"),
        (json!({"cmd": "Discard", "id": "d"}), "reply"),
        (json!({"cmd": "Pause", "queue": "q"}), "paused reply"),
        (json!({"cmd": "Resume", "queue": "q"}), "resumed reply"),
        (json!({"cmd": "RetryCompleted", "queue": "q"}), "reply"),
        (json!({"cmd": "Drain", "queue": "q"}), "reply"),
        (json!({"cmd": "Clean", "queue": "q", "grace": 0, "state": "failed"}), "reply"),
        (json!({"cmd": "Obliterate", "queue": "q"}), "reply"),
    ];
    for (request, expected) in steps {
        broker.ok(&request);
        assert_eq!(broker.order(), expected, "{request}");
    }
}

#[test]
fn a_parked_pull_returns_after_the_events_and_response_of_its_add() {
    let mut broker = TestBroker::new();
    broker.park(2, &json!({"cmd": "PULL", "queue": "q", "timeout": 100}));
    broker.push(json!({"jobId": "a"}));
    assert_eq!(broker.order(), "pushed reply pulled");
    assert_eq!(broker.parked_responses.len(), 1);
}

#[test]
fn rejections_and_queries_emit_no_events() {
    let mut broker = TestBroker::new();
    broker.push(json!({"uniqueKey": "k", "dedup": {"ttl": 500}}));
    broker.pull(json!({}));
    broker.order();
    broker.error(&json!({"cmd": "PUSH", "queue": "q", "uniqueKey": "k", "dedup": {"ttl": 500, "extend": true}}));
    broker.error(&json!({"cmd": "ACK", "id": "nowhere"}));
    for query in ["GetJobs", "GetJobCounts", "Count", "Dlq", "IsPaused"] {
        broker.ok(&json!({"cmd": query, "queue": "q"}));
    }
    assert_eq!(broker.order().replace("reply", "").trim(), "");
}

#[test]
fn fields_of_add_and_queue_events() {
    let mut broker = TestBroker::new();
    broker.push(json!({"jobId": "a", "uniqueKey": "k"}));
    broker.push(json!({"uniqueKey": "k"}));
    broker.push(json!({"jobId": "a"}));
    broker.push(json!({"jobId": "b", "uniqueKey": "k", "dedup": {"replace": true}}));
    broker.pull(json!({}));
    broker.ok(&json!({"cmd": "Pause", "queue": "q"}));
    broker.ok(&json!({"cmd": "Resume", "queue": "q"}));
    let expected: Vec<Json> = vec![
        json!({"eventType": "pushed", "jobId": "a"}),
        json!({"eventType": "duplicated", "jobId": "a", "deduplicationId": "k", "strategy": "default"}),
        json!({"eventType": "duplicated", "jobId": "a", "strategy": "jobId"}),
        json!({"eventType": "removed", "jobId": "a", "prev": "waiting"}),
        json!({"eventType": "pushed", "jobId": "b"}),
        json!({"eventType": "pulled", "jobId": "b"}),
        json!({"eventType": "paused", "jobId": ""}),
        json!({"eventType": "resumed", "jobId": ""}),
    ];
    assert_eq!(broker.events(), expected);
}

#[test]
fn timers_emit_only_failure_and_stall_events() {
    let mut broker = TestBroker::new();
    broker.push(json!({"jobId": "a", "delay": 50, "uniqueKey": "k", "dedup": {"ttl": 70}}));
    broker.push(json!({"jobId": "b", "ttl": 60}));
    broker.events();
    broker.advance_to(9_000);
    assert_eq!((broker.state("a"), broker.state("b")), ("waiting".to_owned(), "unknown".to_owned()));
    assert_eq!(broker.events(), Vec::<Json>::new());
}
