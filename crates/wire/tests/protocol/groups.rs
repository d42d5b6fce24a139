//! Tests the group commands and the group options of a pull (docs/protocol.md, "Groups").

use crate::test_broker::{TestBroker, merged};
use serde_json::{Value as Json, json};

fn data(broker: &mut TestBroker, cmd: &str, fields: Json) -> Json {
    let request = merged(json!({"cmd": cmd, "queue": "q", "groupId": "g"}), fields);
    broker.ok(&request)["data"].clone()
}

fn done(broker: &mut TestBroker, cmd: &str, fields: Json) {
    let request = merged(json!({"cmd": cmd, "queue": "q", "groupId": "g"}), fields);
    assert_eq!(broker.ok(&request), json!({"ok": true}));
}

fn add(broker: &mut TestBroker, ids: &[&str]) {
    for id in ids {
        broker.push(json!({"jobId": id, "groupId": &id[..1]}));
    }
}

/// Returns the job IDs from a batch pull.
fn take(broker: &mut TestBroker, group: Json) -> String {
    let response = broker.ok(&json!({"cmd": "PULLB", "queue": "q", "count": 100, "group": group}));
    let ids = response["jobs"].as_array().expect("jobs").iter().map(|job| job["id"].as_str().expect("an id"));
    ids.collect::<Vec<_>>().join(" ")
}

#[test]
fn every_command_has_the_expected_response() {
    let mut broker = TestBroker::new();
    add(&mut broker, &["g1", "g2", "h1"]);
    broker.push(json!({"jobId": "g3", "groupId": "g", "delay": 9_000}));
    assert_eq!(data(&mut broker, "GetGroupsJobsCount", json!({"maxCount": 100})), json!({"count": 4}));
    assert_eq!(data(&mut broker, "GetGroupJobsCount", json!({})), json!({"count": 3}));
    assert_eq!(data(&mut broker, "GetGroupActiveCount", json!({})), json!({"count": 0}));
    assert_eq!(data(&mut broker, "GetGroupRateLimit", json!({})), json!({"limit": null}));
    assert_eq!(data(&mut broker, "GetGroupConcurrency", json!({})), json!({"concurrency": null}));
    assert_eq!(data(&mut broker, "GetGroupRateLimitTtl", json!({})), json!({"ttl": -2}));
    done(&mut broker, "SetGroupRateLimit", json!({"max": 2, "duration": 5_000}));
    done(&mut broker, "SetGroupConcurrency", json!({"concurrency": 3}));
    assert_eq!(data(&mut broker, "GetGroupRateLimit", json!({})), json!({"limit": {"max": 2, "duration": 5_000}}));
    assert_eq!(data(&mut broker, "GetGroupConcurrency", json!({})), json!({"concurrency": 3}));
    assert_eq!(data(&mut broker, "GetGroupRateLimitTtl", json!({})), json!({"ttl": -2}), "nothing was started yet");
    assert_eq!(data(&mut broker, "PauseGroup", json!({})), json!({"changed": true}));
    assert_eq!(data(&mut broker, "IsGroupPaused", json!({})), json!({"paused": true}));
    assert_eq!(data(&mut broker, "ResumeGroup", json!({})), json!({"changed": true}));
    assert_eq!(data(&mut broker, "ResumeGroup", json!({})), json!({"changed": false}));
    assert_eq!(take(&mut broker, json!({"limit": {"max": 9, "duration": 1}})), "g1 h1 g2");
    assert_eq!(
        data(&mut broker, "GetGroupRateLimitTtl", json!({"maxJobs": {"$undefined": true}})),
        json!({"ttl": 5_000})
    );
    assert_eq!(data(&mut broker, "GetGroupRateLimitTtl", json!({"maxJobs": 3})), json!({"ttl": 0}));
    assert_eq!(data(&mut broker, "GetGroupActiveCount", json!({})), json!({"count": 2}));
    assert_eq!(data(&mut broker, "RemoveGroupRateLimit", json!({})), json!({"removed": 1}));
    assert_eq!(data(&mut broker, "RemoveGroupRateLimit", json!({})), json!({"removed": 0}));
    assert_eq!(data(&mut broker, "RemoveGroupConcurrency", json!({})), json!({"removed": 1}));
    assert_eq!(data(&mut broker, "RemoveGroupConcurrency", json!({})), json!({"removed": 0}));
    done(&mut broker, "RateLimitGroup", json!({"duration": 700}));
    assert_eq!(data(&mut broker, "GetGroupRateLimitTtl", json!({})), json!({"ttl": 700}));
}

#[test]
fn a_worker_that_rate_limits_its_group_gets_the_job_again_afterward() {
    let mut broker = TestBroker::new();
    add(&mut broker, &["g1", "h1"]);
    let (id, token) = broker.lock(30_000);
    assert_eq!(id, "g1");
    done(&mut broker, "RateLimitGroup", json!({"duration": 700}));
    broker.ok(&json!({"cmd": "MoveToWait", "id": id, "token": token}));
    assert_eq!(take(&mut broker, json!({})), "h1");
    broker.park(2, &json!({"cmd": "PULL", "queue": "q", "timeout": 5_000, "group": {"concurrency": 1}}));
    broker.advance_to(699);
    assert_eq!(broker.parked_responses.len(), 0);
    broker.advance_to(700);
    assert_eq!(broker.parked_responses.remove(0).1["job"]["id"], "g1");
}

#[test]
fn a_batch_may_stay_with_one_group() {
    let mut broker = TestBroker::new();
    add(&mut broker, &["g1", "h1", "g2"]);
    broker.push(json!({"jobId": "-1"}));
    assert_eq!(take(&mut broker, json!({"affinity": "g"})), "g1 g2");
    assert_eq!(take(&mut broker, json!({"affinity": null})), "-1");
    assert_eq!(take(&mut broker, json!({"affinity": {"$undefined": true}})), "h1");
}

#[test]
fn over_time_a_group_is_served_at_its_rate_and_others_are_not_held_up() {
    let mut broker = TestBroker::new();
    for at in 0..30 {
        broker.push(json!({"jobId": format!("g{at}"), "groupId": "g"}));
        broker.push(json!({"jobId": format!("h{at}"), "groupId": "h"}));
    }
    done(&mut broker, "SetGroupRateLimit", json!({"max": 1, "duration": 2_000}));
    let limit = json!({"limit": {"max": 5, "duration": 1_000}});
    let (mut of_g, mut of_h) = (0, 0);
    for tenth in 0..50 {
        broker.advance_to(tenth * 100);
        let ids = take(&mut broker, limit.clone());
        of_g += ids.matches('g').count();
        of_h += ids.matches('h').count();
    }
    assert_eq!((of_g, of_h), (3, 25));
}
