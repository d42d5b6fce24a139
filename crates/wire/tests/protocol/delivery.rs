//! Tests delivery order, delays, parked pulls, and the release of jobs on disconnect (docs/protocol.md, "Connections").

use crate::test_broker::{TestBroker, text};
use serde_json::{Value as Json, json};

/// Pulls the jobs from queue `q` and returns their custom IDs in order.
fn drained(broker: &mut TestBroker) -> String {
    let response = broker.ok(&json!({"cmd": "PULLB", "queue": "q", "count": 100}));
    let ids = response["jobs"].as_array().expect("a list").iter().map(|job| text(&job["id"]));
    ids.collect::<Vec<_>>().join(" ")
}

#[test]
fn jobs_are_ordered_by_priority_lifo_run_time_and_insertion() {
    let mut broker = TestBroker::new();
    for (id, fields) in [
        ("z", json!({})),
        ("y", json!({})),
        ("low", json!({"priority": -5})),
        ("high", json!({"priority": 5})),
        ("lifo1", json!({"lifo": true})),
        ("lifo2", json!({"lifo": true})),
        ("highlifo", json!({"priority": 5, "lifo": true})),
        ("early", json!({"timestamp": crate::test_broker::START - 10})),
        ("later", json!({"delay": 1, "priority": 9})),
        ("most", json!({"priority": 1_000_000})),
        ("least", json!({"priority": -1_000_000})),
    ] {
        broker.push(crate::test_broker::merged(json!({"jobId": id}), fields));
    }
    assert_eq!(drained(&mut broker), "most highlifo high lifo2 lifo1 early z y low least");
    broker.at(1);
    assert_eq!(drained(&mut broker), "later");
}

#[test]
fn priority_and_lifo_changes_apply_immediately() {
    let mut broker = TestBroker::new();
    for id in ["a", "b", "c"] {
        broker.push(json!({"jobId": id}));
    }
    broker.ok(&json!({"cmd": "ChangePriority", "id": "c", "priority": 1}));
    broker.ok(&json!({"cmd": "ChangePriority", "id": "b", "priority": 0, "lifo": true}));
    assert_eq!(drained(&mut broker), "c b a");
}

#[test]
fn a_delayed_job_is_ready_on_time_and_wakes_a_parked_pull() {
    let mut broker = TestBroker::new();
    broker.push(json!({"jobId": "a", "delay": 400}));
    assert_eq!(broker.state("a"), "delayed");
    assert_eq!(broker.at(399).pull(json!({})).0, "");
    broker.park(2, &json!({"cmd": "PULL", "queue": "q", "timeout": 1000}));
    broker.advance_to(5_000);
    let (conn, response) = broker.parked_responses.remove(0);
    assert_eq!(
        (conn, &response["job"]["id"], &response["job"]["startedAt"]),
        (2, &json!("a"), &json!((crate::test_broker::START + 400) as f64))
    );
    // A delayed job that is now due comes before a job that was added later and is due later.
    let mut broker = TestBroker::new();
    broker.push(json!({"jobId": "soon", "delay": 10}));
    broker.at(5).push(json!({"jobId": "later", "delay": 6}));
    broker.at(20).push(json!({"jobId": "now"}));
    assert_eq!(drained(&mut broker), "soon later now");
}

/// Creates a queue with no ready job. Its only job, if any, is `a`.
fn nothing_ready(what: &str) -> TestBroker {
    let mut broker = TestBroker::new();
    let add = |more: Json| crate::test_broker::merged(json!({"jobId": "a", "backoff": 50, "maxAttempts": 3}), more);
    match what {
        "no job" => {}
        "delayed" => drop(broker.push(add(json!({"delay": 50})))),
        "active" => {
            broker.push(add(json!({})));
            broker.pull(json!({}));
        }
        "leased" => {
            broker.push(add(json!({})));
            broker.lock(500);
        }
        "completed" | "failed" => {
            broker.push(add(json!({"maxAttempts": 1})));
            broker.pull(json!({}));
            broker.ok(&json!({"cmd": if what == "failed" { "FAIL" } else { "ACK" }, "id": "a"}));
        }
        "blocked" => {
            broker.push(json!({"jobId": "first"}));
            broker.pull(json!({}));
            broker.push(add(json!({"dependsOn": ["first"]})));
        }
        "paused" => {
            broker.push(add(json!({})));
            broker.ok(&json!({"cmd": "Pause", "queue": "q"}));
        }
        _ => panic!("unknown: {what}"),
    }
    broker
}

#[test]
fn everything_that_makes_a_job_ready_wakes_a_parked_pull() {
    let of_job = |cmd: &str| Some(json!({"cmd": cmd, "id": "a"}));
    let of_queue = |cmd: &str| Some(json!({"cmd": cmd, "queue": "q"}));
    // The initial state, the request, and the time that passes afterward.
    let cases = [
        ("no job", Some(json!({"cmd": "PUSH", "queue": "q", "jobId": "a"})), 0),
        ("no job", Some(json!({"cmd": "PUSHB", "queue": "q", "jobs": [{"customId": "a"}]})), 0),
        ("delayed", None, 50),
        ("delayed", of_job("Promote"), 0),
        ("delayed", of_queue("PromoteJobs"), 0),
        ("delayed", of_job("MoveToWait"), 0),
        ("delayed", Some(json!({"cmd": "ChangeDelay", "id": "a", "delay": 0})), 0),
        ("active", of_job("MoveToWait"), 0),
        ("active", Some(json!({"cmd": "MoveToDelayed", "id": "a", "delay": 70})), 70),
        ("active", of_job("FAIL"), 400),
        ("active", None, 45_000),
        ("leased", None, 5_000),
        ("paused", of_queue("Resume"), 0),
        ("blocked", Some(json!({"cmd": "ACK", "id": "first"})), 0),
        ("failed", of_queue("RetryDlq"), 0),
        ("failed", of_job("MoveToWait"), 0),
        ("completed", of_queue("RetryCompleted"), 0),
    ];
    for (what, request, time) in cases {
        let mut broker = nothing_ready(what);
        broker.park(2, &json!({"cmd": "PULL", "queue": "q", "timeout": 60_000}));
        assert!(broker.parked_responses.is_empty(), "{what}: nothing is there yet");
        let response = request.as_ref().map(|request| broker.ok(request));
        broker.advance_to(time);
        let responses: Vec<_> =
            broker.parked_responses.iter().map(|(conn, response)| (*conn, text(&response["job"]["id"]))).collect();
        assert_eq!(responses, [(2, "a".to_owned())], "{what}, {request:?}: {response:?}");
    }
    let mut broker = nothing_ready("active");
    broker.park(2, &json!({"cmd": "PULL", "queue": "q", "timeout": 60_000}));
    broker.drop_conn(1);
    assert_eq!(broker.parked_responses.len(), 1, "the end of its connection");
}

#[test]
fn parked_pulls_are_served_in_order_and_time_out() {
    let mut broker = TestBroker::new();
    broker.park(2, &json!({"cmd": "PULL", "queue": "q", "timeout": 100, "owner": "w"}));
    broker.park(3, &json!({"cmd": "PULLB", "queue": "q", "timeout": 300, "count": 5}));
    broker.park(4, &json!({"cmd": "PULL", "queue": "q", "timeout": 500}));
    assert!(broker.advance_to(99).parked_responses.is_empty());
    let (conn, response) = broker.advance_to(100).parked_responses.remove(0);
    assert_eq!((conn, response), (2, json!({"ok": true, "job": null, "token": null})));
    broker
        .ok(&json!({"cmd": "PUSHB", "queue": "q", "jobs": [{"customId": "a"}, {"customId": "b"}, {"customId": "c"}]}));
    let late = std::mem::take(&mut broker.parked_responses);
    assert_eq!(
        late.iter().map(|(conn, _)| *conn).collect::<Vec<_>>(),
        [3],
        "the batch's jobs go to the first who asked for many"
    );
    assert_eq!(late[0].1["jobs"].as_array().map(Vec::len), Some(3));
    assert!(late[0].1.get("tokens").is_none(), "no owner, no tokens");
    let (conn, response) = broker.advance_to(500).parked_responses.remove(0);
    assert_eq!((conn, response), (4, json!({"ok": true, "job": null})));
}

#[test]
fn a_bulk_pull_returns_the_ready_jobs_with_a_token_each() {
    let mut broker = TestBroker::new();
    broker.push(json!({"jobId": "a"}));
    broker.push(json!({"jobId": "b"}));
    let response = broker.ok(&json!({"cmd": "PULLB", "queue": "q", "count": 5, "owner": "w", "timeout": 1000}));
    let tokens: Vec<String> = response["tokens"].as_array().expect("tokens").iter().map(text).collect();
    assert_eq!((response["jobs"].as_array().map(Vec::len), tokens.len()), (Some(2), 2));
    assert!(tokens[0] != tokens[1] && tokens.iter().all(|token| token.len() == 36));
    broker.ok(&json!({"cmd": "ACK", "id": response["jobs"][1]["id"], "token": tokens[1]}));
    assert_eq!(
        broker.ok(&json!({"cmd": "PULLB", "queue": "q", "count": 1.2, "owner": "w"})),
        json!({"ok": true, "jobs": [], "tokens": []})
    );
    assert_eq!(
        broker.ok(&json!({"cmd": "PULL", "queue": "never", "owner": ""})),
        json!({"ok": true, "job": null}),
        "an empty owner is none"
    );
}

#[test]
fn a_paused_queue_delivers_nothing() {
    let mut broker = TestBroker::new();
    broker.push(json!({"jobId": "a"}));
    broker.ok(&json!({"cmd": "Pause", "queue": "q"}));
    assert_eq!(broker.pull(json!({})).0, "");
    broker.push(json!({"jobId": "b"}));
    broker.ok(&json!({"cmd": "Resume", "queue": "q"}));
    assert_eq!(drained(&mut broker), "a b");
}

#[test]
fn a_disconnect_requeues_jobs_unless_a_lock_or_stall_detection_applies() {
    for (pull, renew, after) in [
        (json!({"owner": "w"}), false, "waiting"),
        (json!({"owner": "w"}), true, "active"),
        (json!({}), false, "waiting"),
        (json!({}), true, "waiting"),
        (json!({"detach": true}), false, "active"),
        (json!({"detach": true, "owner": "w"}), false, "waiting"),
    ] {
        let mut broker = TestBroker::new();
        broker.push(json!({"jobId": "a", "delay": 5}));
        broker.at(10);
        let (_, token) = broker.pull(pull.clone());
        if renew {
            // Renew over another connection, because a renewal belongs to the lease.
            broker.conn(9).ok(&json!({"cmd": "JobHeartbeat", "id": "a", "token": token}));
        }
        broker.events();
        broker.at(20).drop_conn(1);
        assert_eq!(broker.state("a"), after, "{pull} renewed: {renew}");
        let job = broker.job("a");
        assert_eq!((&job["attempts"], &job["stallCount"], broker.events().len()), (&json!(0), &json!(0), 0), "{pull}");
        if after == "waiting" {
            let times =
                json!([job["runAt"], job["startedAt"], job["lastHeartbeat"], job["timeline"].as_array().map(Vec::len)]);
            let expected = [(crate::test_broker::START + 5) as f64, (crate::test_broker::START + 20) as f64];
            assert_eq!(times, json!([expected[0], null, expected[1], 2]), "{pull}: the old place, no further entry");
            let rejection = broker.error(&json!({"cmd": "ACK", "id": "a", "token": token}));
            assert_eq!(rejection, "Job not found or not in processing state: a");
        }
    }
    let mut broker = TestBroker::new();
    broker.push(json!({"jobId": "a"}));
    broker.ok(&json!({"cmd": "PULLB", "queue": "q", "count": 1, "detach": true}));
    assert_eq!(broker.drop_conn(1).state("a"), "waiting", "a bulk pull cannot detach");
}

#[test]
fn parked_pulls_are_dropped_with_their_connection() {
    let mut broker = TestBroker::new();
    broker.park(2, &json!({"cmd": "PULL", "queue": "q", "timeout": 1000}));
    broker.drop_conn(2);
    broker.push(json!({"jobId": "a"}));
    assert_eq!((broker.state("a").as_str(), broker.advance_to(2_000).parked_responses.len()), ("waiting", 0));
}

#[test]
fn a_job_is_dropped_one_millisecond_after_its_ttl() {
    let mut broker = TestBroker::new();
    broker.push(json!({"jobId": "a", "ttl": 100}));
    broker.push(json!({"jobId": "late", "ttl": 100, "delay": 300}));
    broker.push(json!({"jobId": "taken", "ttl": 0}));
    assert_eq!(broker.at(100).state("a"), "waiting");
    broker.events();
    broker.at(101);
    assert_eq!([broker.state("a"), broker.state("late"), broker.state("taken")], ["unknown", "unknown", "unknown"]);
    assert_eq!((broker.counts()["waiting"].clone(), broker.order()), (json!(0), "reply reply reply reply".to_owned()));
    // An active job does not expire, but it does if it returns to the queue after its TTL.
    let mut broker = TestBroker::new();
    broker.push(json!({"jobId": "a", "ttl": 100}));
    broker.pull(json!({}));
    assert_eq!(broker.at(200).state("a"), "active");
    broker.ok(&json!({"cmd": "MoveToWait", "id": "a"}));
    assert_eq!(broker.state("a"), "unknown");
}

#[test]
fn a_job_that_has_expired_when_it_is_added_reaches_no_worker() {
    let mut broker = TestBroker::new();
    broker.park(2, &json!({"cmd": "PULL", "queue": "q", "timeout": 1000}));
    broker.push(json!({"jobId": "a", "ttl": 100, "timestamp": crate::test_broker::START - 101}));
    assert!(broker.parked_responses.is_empty());
    assert_eq!((broker.pull(json!({})).0, broker.state("a")), (String::new(), "unknown".to_owned()));
}

#[test]
fn a_pull_of_large_payloads_returns_fewer_jobs() {
    let mut broker = TestBroker::new();
    let data = "x".repeat(1024 * 1024);
    for _ in 0..20 {
        broker.push(json!({"data": data}));
    }
    let pulled = |broker: &mut TestBroker| {
        broker.ok(&json!({"cmd": "PULLB", "queue": "q", "count": 20}))["jobs"].as_array().expect("a list").len()
    };
    assert_eq!((pulled(&mut broker), pulled(&mut broker), pulled(&mut broker)), (16, 4, 0));
}
