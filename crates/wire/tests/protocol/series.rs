//! Repeating jobs that are named with `repeat.jobId`.

use crate::test_broker::{TestBroker, merged};
use serde_json::{Value as Json, json};

fn series(more: Json) -> Json {
    merged(json!({"data": {"v": 1}, "repeat": {"every": 1_000, "jobId": "report"}}), more)
}

fn unfinished(broker: &mut TestBroker) -> Vec<Json> {
    let request = json!({"cmd": "GetJobs", "queue": "q", "state": ["waiting", "delayed", "active"]});
    broker.ok(&request)["jobs"].as_array().expect("jobs is a list").clone()
}

fn complete(broker: &mut TestBroker, (id, token): (String, String)) {
    broker.ok(&json!({"cmd": "ACK", "id": id, "token": token}));
}

#[test]
fn adding_a_series_again_returns_its_current_run() {
    let mut broker = TestBroker::new();
    let first = broker.push(series(json!({})));
    assert_eq!(broker.push(series(json!({}))), first);
    let active = broker.lock(5_000);
    assert_eq!(broker.push(series(json!({}))), first);
    complete(&mut broker, active);
    let second = broker.push(series(json!({})));
    assert_ne!(second, first);
    assert_eq!(unfinished(&mut broker).len(), 1);
    assert_eq!(broker.state(&second), "delayed");
}

#[test]
fn other_names_and_unnamed_series_are_independent() {
    let mut broker = TestBroker::new();
    for repeat in
        [json!({"every": 5, "jobId": "a"}), json!({"every": 5, "jobId": "b"}), json!({"every": 5}), json!({"every": 5})]
    {
        broker.push(json!({"repeat": repeat}));
    }
    assert_eq!(unfinished(&mut broker).len(), 4);
}

#[test]
fn a_changed_definition_replaces_the_series() {
    let changes =
        [json!({"data": {"v": 2}}), json!({"repeat": {"every": 60_000, "jobId": "report"}}), json!({"maxAttempts": 9})];
    for change in changes {
        for is_active in [false, true] {
            let mut broker = TestBroker::new();
            broker.push(series(json!({})));
            let active = is_active.then(|| broker.lock(5_000));
            let new = broker.push(series(change.clone()));
            active.into_iter().for_each(|run| complete(&mut broker, run));
            let ids: Vec<Json> = unfinished(&mut broker).iter().map(|job| job["id"].clone()).collect();
            assert_eq!(ids, [json!(new)], "{change}, active: {is_active}");
        }
    }
}

#[test]
fn a_series_that_has_ended_can_be_started_again() {
    let mut broker = TestBroker::new();
    let first = broker.push(series(json!({})));
    broker.ok(&json!({"cmd": "Cancel", "id": first}));
    assert_ne!(broker.push(series(json!({}))), first);
    assert_eq!(unfinished(&mut broker).len(), 1);
}
