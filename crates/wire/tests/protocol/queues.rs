//! Tests queue-wide commands, and the registries of queues and workers (docs/protocol.md, "Control").

use crate::test_broker::{START, TestBroker, merged, text};
use serde_json::{Value as Json, json};

fn queues(broker: &mut TestBroker) -> Json {
    broker.ok(&json!({"cmd": "ListQueues"}))["queues"].clone()
}

fn clean(broker: &mut TestBroker, more: Json) -> Vec<String> {
    let response = broker.ok(&merged(json!({"cmd": "Clean", "queue": "q"}), more));
    let ids: Vec<String> = response["ids"].as_array().expect("ids").iter().map(text).collect();
    assert_eq!(response["count"], ids.len());
    ids
}

fn owner(broker: &mut TestBroker, key: &str) -> Json {
    let request = json!({"cmd": "GetDeduplicationJobId", "queue": "q", "deduplicationId": key});
    broker.ok(&request)["data"]["jobId"].clone()
}

#[test]
fn queues_are_listed_in_creation_order_across_restarts() {
    let mut broker = TestBroker::new();
    // A pull alone does not register a queue.
    broker.park(9, &json!({"cmd": "PULL", "queue": "zoo", "timeout": 60_000}));
    for name in ["m", "a", "zoo", "b"] {
        broker.ok(&json!({"cmd": "PUSH", "queue": name, "delay": 900_000}));
    }
    broker.ok(&json!({"cmd": "Pause", "queue": "0"}));
    broker.ok(&json!({"cmd": "SetStallConfig", "queue": "1", "config": {"maxStalls": 9}}));
    let order = json!(["m", "a", "zoo", "b", "0", "1"]);
    assert_eq!(queues(&mut broker), order);
    broker.restart(1);
    assert_eq!(queues(&mut broker), order);
    broker.ok(&json!({"cmd": "Obliterate", "queue": "m"}));
    broker.ok(&json!({"cmd": "PUSH", "queue": "m"}));
    assert_eq!(queues(&mut broker), json!(["a", "zoo", "b", "0", "1", "m"]), "it came anew");
}

#[test]
fn queries_and_no_op_changes_create_no_queue() {
    let mut broker = TestBroker::new();
    let commands = [
        "Resume",
        "IsPaused",
        "Drain",
        "Obliterate",
        "Count",
        "GetJobCounts",
        "PromoteJobs",
        "RetryCompleted",
        "RetryDlq",
        "PurgeDlq",
        "Dlq",
        "GetDlqStats",
        "GetDlqConfig",
        "GetStallConfig",
        "SetStallConfig",
        "GetJobs",
    ];
    for cmd in commands {
        broker.ok(&json!({"cmd": cmd, "queue": "q"}));
    }
    broker.ok(&json!({"cmd": "SetStallConfig", "queue": "q", "config": {"maxStalls": 3, "unknown": 1}}));
    assert_eq!(queues(&mut broker), json!([]));
}

#[test]
fn only_empty_queues_without_settings_are_dropped() {
    let mut broker = TestBroker::new();
    let prepare: [(&str, Json); 6] = [
        ("paused", json!({"cmd": "Pause"})),
        ("stalls", json!({"cmd": "SetStallConfig", "config": {"maxStalls": 1}})),
        ("dead", json!({"cmd": "SetDlqConfig", "config": {"maxAge": 5}})),
        ("waits", json!({"cmd": "PUSH"})),
        (
            "key",
            json!({"cmd": "PUSH", "jobId": "k", "uniqueKey": "k", "dedup": {"ttl": 900_000}, "removeOnComplete": true}),
        ),
        ("empty", json!({"cmd": "PUSH", "jobId": "e"})),
    ];
    for (queue, request) in prepare {
        broker.ok(&merged(request, json!({"queue": queue})));
    }
    broker.ok(&json!({"cmd": "PULL", "queue": "key"}));
    broker.ok(&json!({"cmd": "ACK", "id": "k"}));
    broker.ok(&json!({"cmd": "Cancel", "id": "e"}));
    assert_eq!(
        broker.advance_to(11_000).ok(&json!({"cmd": "ListQueues"}))["queues"],
        json!(["paused", "stalls", "dead", "waits", "key"])
    );
    broker.ok(&json!({"cmd": "Resume", "queue": "paused"}));
    broker.ok(&json!({"cmd": "SetStallConfig", "queue": "stalls", "config": {"maxStalls": 3}}));
    broker.ok(&json!({"cmd": "SetDlqConfig", "queue": "dead", "config": {"maxAge": 604_800_000}}));
    broker.advance_to(22_000);
    assert_eq!(queues(&mut broker), json!(["waits", "key"]), "what is set back is nothing set");
}

#[test]
fn clean_filters_by_state_and_age_before_applying_its_limit() {
    let mut broker = TestBroker::new();
    broker.push(json!({"jobId": "active"}));
    broker.pull(json!({}));
    for (at, id, fields) in [
        (10, "w1", json!({"uniqueKey": "k1"})),
        (20, "d1", json!({"delay": 900_000, "uniqueKey": "k2"})),
        (30, "p1", json!({"priority": 5})),
        (40, "w2", json!({})),
    ] {
        broker.at(at).push(merged(fields, json!({"jobId": id})));
    }
    broker.at(100);
    for (more, expected) in [
        (json!({"grace": 91}), vec![]),
        (json!({"grace": 0, "limit": 0}), vec![]),
        (json!({"grace": 0, "limit": -3}), vec![]),
        (json!({"grace": 0, "limit": {"$nan": true}}), vec![]),
        (json!({"grace": 0, "state": "active"}), vec![]),
        (json!({"grace": 0, "state": "waiting-children"}), vec![]),
        (json!({"grace": 0, "state": "nonsense"}), vec![]),
        // The oldest job overall is waiting, and bunqueue 2.9.5 would pick that one.
        (json!({"grace": 0, "state": "delayed", "limit": 1}), vec!["d1"]),
        (json!({"grace": 0, "state": "prioritized"}), vec!["p1"]),
        (json!({"grace": 60, "limit": 1.9}), vec!["w1"]),
        (json!({"grace": 0, "state": "wait", "limit": null}), vec!["w2"]),
    ] {
        assert_eq!(clean(&mut broker, more.clone()), expected, "{more}");
    }
    assert_eq!((owner(&mut broker, "k1"), owner(&mut broker, "k2")), (json!(null), json!(null)), "keys go along");
    assert_eq!(broker.state("active"), "active");
}

#[test]
fn clean_ages_finished_jobs_by_finish_time() {
    let mut broker = TestBroker::new();
    for (at, id) in [(0, "a"), (10, "b"), (20, "c"), (30, "d")] {
        broker.at(at).push(json!({"jobId": id}));
    }
    for (at, ends) in [(100, "ACK"), (200, "FAIL"), (300, "ACK"), (400, "FAIL")] {
        let (id, _) = broker.at(at).pull(json!({}));
        broker.ok(&json!({"cmd": ends, "id": id, "unrecoverable": true}));
    }
    broker.at(500);
    assert_eq!(clean(&mut broker, json!({"grace": 250, "state": "completed"})), ["a"]);
    assert_eq!(clean(&mut broker, json!({"grace": 0, "state": "failed", "limit": 1})), ["b"]);
    assert_eq!(clean(&mut broker, json!({"grace": 0, "state": "completed"})), ["c"]);
    assert_eq!(broker.result("c"), None);
    assert_eq!(broker.state("d"), "failed");
}

#[test]
fn drain_removes_only_queued_jobs() {
    let mut broker = TestBroker::new();
    for (id, fields) in [
        ("active", json!({})),
        ("w", json!({"uniqueKey": "k"})),
        ("d", json!({"delay": 900_000})),
        ("p", json!({"priority": 1})),
        ("blocked", json!({"dependsOn": ["active"]})),
    ] {
        broker.push(merged(fields, json!({"jobId": id})));
        if id == "active" {
            broker.pull(json!({}));
        }
    }
    broker.events();
    assert_eq!(broker.ok(&json!({"cmd": "Drain", "queue": "q"})), json!({"ok": true, "count": 3}));
    assert_eq!(broker.events(), Vec::<Json>::new());
    assert_eq!(owner(&mut broker, "k"), json!(null));
    assert_eq!([broker.state("active"), broker.state("blocked")], ["active", "waiting-children"]);
}

#[test]
fn the_oldest_delayed_jobs_are_promoted() {
    let mut broker = TestBroker::new();
    for (at, id, delay) in [(0, "a", 5_000), (1, "b", 3_000), (2, "c", 4_000)] {
        broker.at(at).push(json!({"jobId": id, "delay": delay}));
    }
    let promote = |broker: &mut TestBroker, count: Json| {
        broker.ok(&json!({"cmd": "PromoteJobs", "queue": "q", "count": count}))["count"].clone()
    };
    for nothing in [json!(0), json!(-1), json!(0.9), json!({"$nan": true})] {
        assert_eq!(promote(&mut broker, nothing.clone()), 0, "{nothing}");
    }
    broker.events();
    assert_eq!(promote(broker.at(10), json!(1.9)), 1);
    assert_eq!(broker.events(), Vec::<Json>::new());
    assert_eq!([broker.state("a"), broker.state("b")], ["waiting", "delayed"], "by their add, not by their moment");
    assert_eq!(broker.job("a")["runAt"], json!((START + 10) as f64));
    assert_eq!(promote(&mut broker, json!({"$undefined": true})), 2);
}

#[test]
fn completed_jobs_can_be_retried() {
    let mut broker = TestBroker::new();
    for (at, id) in [(0, "a"), (10, "b"), (20, "c")] {
        broker.at(at).push(json!({"jobId": id, "uniqueKey": id, "priority": 1}));
        broker.pull(json!({}));
        broker.ok(&json!({"cmd": "ACK", "id": id, "result": 5}));
    }
    let retry = |broker: &mut TestBroker, more: Json| {
        broker.ok(&merged(json!({"cmd": "RetryCompleted", "queue": "q"}), more))["count"].clone()
    };
    assert_eq!(broker.ok(&json!({"cmd": "RetryCompleted", "queue": "other", "id": "a"}))["count"], 0);
    for nothing in [json!({"id": "nobody"}), json!({"count": 0}), json!({"count": -2}), json!({"timestamp": START - 1})]
    {
        assert_eq!(retry(&mut broker, nothing.clone()), 0, "{nothing}");
    }
    broker.events();
    assert_eq!(retry(broker.at(30), json!({"timestamp": START + 10, "count": 1})), 1);
    assert_eq!(broker.events(), Vec::<Json>::new());
    let job = broker.job("a");
    let shown =
        json!([job["state"], job["attempts"], job["progress"], job["startedAt"], job["completedAt"], job["runAt"]]);
    assert_eq!(shown, json!(["prioritized", 0, 0, null, null, (START + 30) as f64]));
    assert_eq!(job.get("returnvalue"), None);
    assert_eq!(owner(&mut broker, "a"), "a");
    // Its key belongs to another job now.
    let other = broker.push(json!({"uniqueKey": "b"}));
    assert_eq!(retry(&mut broker, json!({"id": "b"})), 0);
    assert_eq!(retry(&mut broker, json!({})), 1, "only c");
    assert_eq!((owner(&mut broker, "b"), broker.state("b")), (json!(other), "completed".to_owned()));
}

fn register(broker: &mut TestBroker, more: Json) -> Json {
    broker.ok(&merged(json!({"cmd": "RegisterWorker", "name": "n", "queues": ["q"], "workerId": "w"}), more))["data"]
        .clone()
}

fn workers(broker: &mut TestBroker) -> Json {
    broker.ok(&json!({"cmd": "ListWorkers"}))["data"].clone()
}

#[test]
fn a_worker_that_registers_again_belongs_to_its_new_connection() {
    let mut broker = TestBroker::new();
    let first = register(broker.conn(1), json!({"startedAt": START - 5, "hostname": "h", "pid": 7}));
    let again = register(broker.at(50).conn(2), json!({"name": "other", "queues": ["r"], "concurrency": 3}));
    assert_eq!((&again["name"], &again["registeredAt"]), (&first["name"], &json!((START - 5) as f64)));
    assert_eq!(
        json!([again["queues"], again["concurrency"], again["lastSeen"]]),
        json!([["r"], 3, (START + 50) as f64])
    );
    broker.drop_conn(1);
    assert_eq!(workers(broker.conn(3))["stats"]["total"], 1, "the old connection took nothing along");
    broker.drop_conn(2);
    assert_eq!(workers(&mut broker)["stats"]["total"], 0);
}

#[test]
fn silent_workers_go_stale_then_expire_and_their_totals_remain() {
    let mut broker = TestBroker::new();
    register(&mut broker, json!({"concurrency": 4}));
    register(&mut broker, json!({"workerId": "v", "concurrency": 2}));
    let beat = |broker: &mut TestBroker, processed: i64, failed: i64| {
        broker.ok(&json!({"cmd": "Heartbeat", "id": "w", "activeJobs": 3, "processed": processed, "failed": failed}))
    };
    assert_eq!(beat(broker.at(1_000), 5, 1)["data"], json!({"ok": true}));
    beat(broker.at(2_000), 9, 1);
    let listed = workers(broker.at(31_000));
    let status = |at: usize| text(&listed["workers"][at]["status"]);
    assert_eq!((status(0), status(1)), ("stale".to_owned(), "active".to_owned()), "v was heard of 31 s ago");
    assert_eq!(listed["workers"][1]["uptime"], 31_000);
    assert_eq!(
        listed["stats"],
        json!({"total": 2, "active": 1, "totalProcessed": 9, "totalFailed": 1, "activeJobs": 3, "concurrencySlots": 6})
    );
    // A restarted worker counts from 0 again.
    beat(&mut broker, 2, 0);
    assert_eq!(workers(broker.advance_to(96_000))["stats"]["total"], 1, "v is gone after 90 s");
    broker.ok(&json!({"cmd": "UnregisterWorker", "workerId": "w"}));
    assert_eq!(broker.error(&json!({"cmd": "UnregisterWorker", "workerId": "w"})), "Worker not found");
    assert_eq!(broker.error(&json!({"cmd": "Heartbeat", "id": "w"})), "Worker not found");
    let stats = workers(&mut broker)["stats"].clone();
    assert_eq!(json!([stats["total"], stats["totalProcessed"], stats["totalFailed"]]), json!([0, 11, 1]));
}
