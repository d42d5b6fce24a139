//! Tests the deliberate differences from bunqueue 2.9.5 in docs/comparison.md. Some are tested elsewhere:
//!
//! - keys above 1,000, orphan keys, keys on retry and disconnect, windows: the dedup vectors, `scenario_tests`
//! - released jobs and ChangeDelay wake parked pulls: `delivery`
//! - int64: `record`; plain field errors: `bad_fields`; ttl swept: `delivery`; logs stored: `ending`
//! - commands of one connection in order, Auth without configured tokens, no rate limit: `onceover-broker`, `tests/sockets/serving.rs`
//! - names for protocol-2 workers: `envelope_tests`, `encode_job_tests`

use crate::test_broker::TestBroker;
use serde_json::json;

#[test]
fn jobs_are_not_removed_by_age() {
    let mut broker = TestBroker::new();
    broker.push(json!({"jobId": "first", "delay": 900_000_000}));
    broker.push(json!({"jobId": "blocked", "dependsOn": ["first"]}));
    broker.push(json!({"jobId": "active"}));
    broker.pull(json!({}));
    for minute in 1..=150 {
        broker.advance_to(minute * 60_000 - 40_000).ok(&json!({"cmd": "JobHeartbeat", "id": "active"}));
        broker.advance_to(minute * 60_000 - 20_000).ok(&json!({"cmd": "JobHeartbeat", "id": "active"}));
        broker.advance_to(minute * 60_000).ok(&json!({"cmd": "JobHeartbeat", "id": "active"}));
    }
    assert_eq!((broker.state("blocked").as_str(), broker.state("active").as_str()), ("waiting-children", "active"));
}

#[test]
fn results_waits_and_dependencies_know_completed_jobs_however_many_there_are() {
    let mut broker = TestBroker::new();
    let max = 60_000;
    for batch in 0..max / 1_000 {
        let jobs: Vec<_> = (0..1_000).map(|at| json!({"customId": format!("j{}", batch * 1_000 + at)})).collect();
        broker.fast(&json!({"cmd": "PUSHB", "queue": "q", "jobs": jobs}));
        let ids: Vec<_> = jobs.iter().map(|job| job["customId"].clone()).collect();
        broker.fast(&json!({"cmd": "PULLB", "queue": "q", "count": 1_000}));
        broker.fast(&json!({"cmd": "ACKB", "ids": ids, "results": ids}));
    }
    assert_eq!(broker.fast(&json!({"cmd": "GetResult", "id": "j0"}))["result"], "j0");
    assert_eq!(
        broker.fast(&json!({"cmd": "WaitJob", "id": "j0"})),
        json!({"ok": true, "completed": true, "result": "j0"})
    );
    broker.fast(&json!({"cmd": "PUSH", "queue": "q", "jobId": "child", "dependsOn": ["j0", "j59999"]}));
    assert_eq!(broker.fast(&json!({"cmd": "GetState", "id": "child"}))["state"], "waiting");
}

#[test]
fn a_disconnect_releases_only_jobs_still_held() {
    let mut broker = TestBroker::new();
    broker.push(json!({"jobId": "a"}));
    broker.conn(1).pull(json!({}));
    broker.conn(2).ok(&json!({"cmd": "ACK", "id": "a"}));
    broker.push(json!({"jobId": "a"}));
    broker.conn(3).pull(json!({}));
    broker.drop_conn(1);
    assert_eq!(broker.state("a"), "active", "the job of that id is another connection's now");
    broker.drop_conn(3);
    assert_eq!(broker.state("a"), "waiting");
}

#[test]
fn ordinary_words_are_not_reported_as_internal_errors() {
    let mut broker = TestBroker::new();
    for id in ["database", "relation", "SQLite driver", "host:5432", "constraint"] {
        let rejection = broker.error(&json!({"cmd": "ACK", "id": id}));
        assert_eq!(rejection, format!("Job not found or not in processing state: {id}"));
    }
}
