//! Tests a queue's rate and concurrency limits (docs/protocol.md, "Limits").

use crate::test_broker::{TestBroker, merged};
use serde_json::{Value as Json, json};

fn rate(broker: &mut TestBroker, fields: Json) {
    let response = broker.ok(&merged(json!({"cmd": "RateLimit", "queue": "q"}), fields));
    assert_eq!(response, json!({"ok": true}));
}

fn limits(broker: &mut TestBroker, fields: Json) -> Json {
    broker.ok(&merged(json!({"cmd": "GetQueueLimits", "queue": "q"}), fields))["data"]["limits"].clone()
}

fn add(broker: &mut TestBroker, count: usize) {
    (0..count).for_each(|at| drop(broker.push(json!({"jobId": format!("j{at}")}))));
}

fn takes(broker: &mut TestBroker, count: u32) -> usize {
    let response = broker.ok(&json!({"cmd": "PULLB", "queue": "q", "count": count}));
    response["jobs"].as_array().expect("jobs").len()
}

#[test]
fn querying_limits_reports_none_and_creates_no_queue() {
    let mut broker = TestBroker::new();
    let none = json!({"rateLimit": null, "rateLimitTtl": -2, "concurrencyLimit": null, "maxed": false});
    assert_eq!(limits(&mut broker, json!({})), none);
    assert_eq!(broker.ok(&json!({"cmd": "RateLimitClear", "queue": "q"})), json!({"ok": true}));
    assert_eq!(broker.ok(&json!({"cmd": "ClearConcurrency", "queue": "q"})), json!({"ok": true}));
    assert_eq!(broker.ok(&json!({"cmd": "ListQueues"}))["queues"], json!([]));
    rate(&mut broker, json!({"limit": "7"}));
    assert_eq!(broker.ok(&json!({"cmd": "ListQueues"}))["queues"], json!(["q"]));
    assert_eq!(limits(&mut broker, json!({}))["rateLimit"], json!({"max": 7, "duration": 1_000}));
}

#[test]
fn a_rate_of_two_blocks_the_third_pull_until_the_refill() {
    let mut broker = TestBroker::new();
    rate(&mut broker, json!({"limit": 2, "duration": 1_000, "ttl": {"$undefined": true}}));
    add(&mut broker, 5);
    assert_eq!((takes(&mut broker, 1), takes(&mut broker, 1), takes(&mut broker, 1)), (1, 1, 0));
    assert_eq!(limits(&mut broker, json!({}))["rateLimitTtl"], 500);
    assert_eq!(limits(&mut broker, json!({"maxJobs": 3}))["rateLimitTtl"], 0);
    broker.park(2, &json!({"cmd": "PULL", "queue": "q", "timeout": 3_000}));
    broker.advance_to(499);
    assert_eq!(broker.parked_responses.len(), 0);
    broker.advance_to(500);
    assert_eq!(broker.parked_responses.remove(0).1["job"]["id"], "j2");
}

#[test]
fn a_rate_with_a_ttl_expires_on_time() {
    let mut broker = TestBroker::new();
    rate(&mut broker, json!({"limit": 1, "ttl": 400}));
    add(&mut broker, 3);
    assert_eq!(takes(&mut broker, 9), 1);
    assert_eq!(limits(&mut broker, json!({}))["rateLimitTtl"], 400);
    broker.park(2, &json!({"cmd": "PULL", "queue": "q", "timeout": 3_000}));
    broker.advance_to(400);
    assert_eq!(broker.parked_responses.remove(0).1["job"]["id"], "j1");
    assert_eq!(limits(&mut broker, json!({}))["rateLimit"], json!(null));
}

#[test]
fn a_slot_is_freed_however_a_job_leaves_active() {
    let mut broker = TestBroker::new();
    broker.ok(&json!({"cmd": "SetConcurrency", "queue": "q", "limit": 1}));
    let one = |broker: &mut TestBroker, way: &str| {
        assert_eq!(takes(broker, 9), 0, "{way}: the slot is taken");
        assert_eq!(limits(broker, json!({}))["maxed"], true);
    };
    for (way, request) in [
        ("acknowledged", json!({"cmd": "ACK", "id": "j0"})),
        ("failed", json!({"cmd": "FAIL", "id": "j0", "error": "x"})),
        ("unrecoverable", json!({"cmd": "FAIL", "id": "j0", "error": "x", "unrecoverable": true})),
        ("moved to wait", json!({"cmd": "MoveToWait", "id": "j0"})),
        ("moved to delayed", json!({"cmd": "MoveToDelayed", "id": "j0", "delay": 60_000})),
        ("parked", json!({"cmd": "MoveToWaitingChildren", "id": "j0"})),
        ("discarded", json!({"cmd": "Discard", "id": "j0"})),
    ] {
        add(&mut broker, 2);
        broker.pull(json!({}));
        one(&mut broker, way);
        broker.ok(&request);
        assert_eq!(takes(&mut broker, 9), 1, "{way}");
        broker.ok(&json!({"cmd": "Obliterate", "queue": "q"}));
        broker.ok(&json!({"cmd": "SetConcurrency", "queue": "q", "limit": 1}));
    }
    add(&mut broker, 2);
    broker.conn(5).pull(json!({}));
    one(&mut broker, "its connection ended");
    broker.drop_conn(5).conn(1);
    assert_eq!(takes(&mut broker, 9), 1, "its connection ended");
}

#[test]
fn a_slot_is_freed_by_a_lost_lock_or_a_stall() {
    for lock in [true, false] {
        let mut broker = TestBroker::new();
        broker.ok(&json!({"cmd": "SetConcurrency", "queue": "q", "limit": 1}));
        add(&mut broker, 1);
        if lock {
            broker.lock(1_000)
        } else {
            broker.pull(json!({}))
        };
        broker.push(json!({"jobId": "next", "priority": 5}));
        broker.park(2, &json!({"cmd": "PULL", "queue": "q", "timeout": 60_000}));
        broker.advance_to(59_000);
        assert_eq!(broker.parked_responses.remove(0).1["job"]["id"], "next");
    }
}

#[test]
fn limits_survive_a_restart_and_nothing_is_active_after_it() {
    let mut broker = TestBroker::new();
    rate(&mut broker, json!({"limit": 5, "duration": 60_000}));
    broker.ok(&json!({"cmd": "SetConcurrency", "queue": "q", "limit": 2}));
    add(&mut broker, 5);
    assert_eq!(takes(&mut broker, 9), 2);
    broker.restart(1_000);
    let reported = limits(&mut broker, json!({}));
    assert_eq!(reported["rateLimit"], json!({"max": 5, "duration": 60_000}));
    assert_eq!((&reported["concurrencyLimit"], &reported["maxed"]), (&json!(2), &json!(false)));
}

#[test]
fn a_zero_limit_stops_the_queue() {
    let mut broker = TestBroker::new();
    add(&mut broker, 1);
    for (set, clear) in [("SetConcurrency", "ClearConcurrency"), ("RateLimit", "RateLimitClear")] {
        broker.ok(&json!({"cmd": set, "queue": "q", "limit": 0}));
        assert_eq!(takes(&mut broker, 1), 0);
        broker.ok(&json!({"cmd": clear, "queue": "q"}));
    }
    assert_eq!(takes(&mut broker, 1), 1);
}

#[test]
fn fractional_and_negative_limits_behave_as_in_bunqueue() {
    let mut broker = TestBroker::new();
    rate(&mut broker, json!({"limit": 2.9, "duration": 0.5, "ttl": 0.5}));
    assert_eq!(limits(&mut broker, json!({}))["rateLimit"], json!({"max": 2, "duration": 1}));
    broker.ok(&json!({"cmd": "RateLimitClear", "queue": "q"}));
    add(&mut broker, 9);
    broker.ok(&json!({"cmd": "SetConcurrency", "queue": "q", "limit": 1.5}));
    assert_eq!(takes(&mut broker, 9), 2, "half a job more than one is a second one");
    broker.ok(&json!({"cmd": "ClearConcurrency", "queue": "q"}));
    for limit in [json!(0.5), json!(-1), json!("-3")] {
        rate(&mut broker, json!({"limit": limit}));
        assert_eq!(takes(&mut broker, 9), 0, "{limit}");
        broker.ok(&json!({"cmd": "RateLimitClear", "queue": "q"}));
        broker.ok(&json!({"cmd": "SetConcurrency", "queue": "q", "limit": -1}));
        assert_eq!(takes(&mut broker, 9), 0, "{limit}");
        broker.ok(&json!({"cmd": "ClearConcurrency", "queue": "q"}));
    }
    assert_eq!(takes(&mut broker, 9), 7);
}
