//! Tests completion, results, waits, dependencies, and the state after a restart (docs/protocol.md, "Completion").

use crate::test_broker::{START, TestBroker, merged};
use onceover_engine::EngineConfig;
use serde_json::{Value as Json, json};

/// Creates a broker with one active, unlocked job `a`.
fn active(fields: Json) -> TestBroker {
    let mut broker = TestBroker::new();
    broker.push(merged(json!({"jobId": "a"}), fields));
    broker.pull(json!({}));
    broker.events();
    broker
}

const NOT_PROCESSING: &str = "Job not found or not in processing state: a";

#[test]
fn an_acknowledged_job_is_completed_with_its_result() {
    let mut broker = active(json!({}));
    assert_eq!(broker.at(30).ok(&json!({"cmd": "ACK", "id": "a", "result": {"sum": 5}})), json!({"ok": true}));
    assert_eq!(broker.events(), [json!({"eventType": "completed", "jobId": "a", "data": {"sum": 5}})]);
    let job = broker.job("a");
    let shown = json!([
        job["state"],
        job["returnvalue"],
        job["progress"],
        job["startedAt"],
        job["completedAt"],
        job["attempts"]
    ]);
    assert_eq!(shown, json!(["completed", {"sum": 5}, 100, START as f64, (START + 30) as f64, 0]));
    assert_eq!(broker.error(&json!({"cmd": "ACK", "id": "a"})), NOT_PROCESSING);
    assert_eq!(broker.error(&json!({"cmd": "FAIL", "id": "a"})), NOT_PROCESSING);
}

#[test]
fn an_absent_result_differs_from_null() {
    for (result, known) in [(json!(null), true), (json!({"$undefined": true}), false)] {
        let mut broker = active(json!({}));
        broker.ok(&json!({"cmd": "ACK", "id": "a", "result": result}));
        let event = broker.events().remove(0);
        assert_eq!(broker.result("a"), known.then_some(json!(null)));
        let waited = broker.ok(&json!({"cmd": "WaitJob", "id": "a"}));
        let job = broker.job("a");
        for (name, of) in [("data", &event), ("result", &waited), ("returnvalue", &job)] {
            assert_eq!(of.get(name), known.then_some(&json!(null)), "{of}");
        }
    }
}

#[test]
fn only_active_jobs_can_finish() {
    let mut broker = TestBroker::new();
    for command in ["ACK", "FAIL"] {
        let request = json!({"cmd": command, "id": "a"});
        assert_eq!(broker.error(&request), NOT_PROCESSING, "unknown");
        broker.push(json!({"jobId": "a", "delay": 50}));
        assert_eq!(broker.error(&request), NOT_PROCESSING, "delayed");
        broker.ok(&json!({"cmd": "Cancel", "id": "a"}));
    }
    let mut broker = active(json!({}));
    broker.ok(&json!({"cmd": "FAIL", "id": "a"}));
    assert_eq!(broker.error(&json!({"cmd": "ACK", "id": "a"})), NOT_PROCESSING, "a token-less result of a queued job");
}

#[test]
fn a_bulk_ack_reports_the_first_failure() {
    let mut broker = TestBroker::new();
    for id in ["a", "b", "c"] {
        broker.push(json!({"jobId": id}));
    }
    broker.ok(&json!({"cmd": "PULLB", "queue": "q", "count": 3}));
    let request =
        json!({"cmd": "ACKB", "ids": ["a", "x", "b", "y", "c"], "results": [1, 2, {"$undefined": true}, 4, null]});
    assert_eq!(broker.error(&request), "Job not found or not in processing state: x");
    assert_eq!(["a", "b", "c"].map(|id| broker.state(id)), ["completed"; 3], "all valid ones are done");
    let result = |broker: &mut TestBroker, id: &str| broker.result(id);
    assert_eq!(
        [result(&mut broker, "a"), result(&mut broker, "b"), result(&mut broker, "c")],
        [Some(json!(1)), None, Some(json!(null))]
    );
    assert_eq!(broker.ok(&json!({"cmd": "ACKB", "ids": []})), json!({"ok": true}));
    broker.push(json!({"jobId": "d"}));
    broker.pull(json!({}));
    assert_eq!(broker.error(&json!({"cmd": "ACKB", "ids": ["d", "d"]})), "Job not found or not in processing state: d");
    assert_eq!(broker.state("d"), "completed");
}

#[test]
fn one_bad_token_rejects_a_whole_bulk_ack() {
    let mut broker = TestBroker::new();
    broker.push(json!({"jobId": "a"}));
    broker.push(json!({"jobId": "b"}));
    let response = broker.ok(&json!({"cmd": "PULLB", "queue": "q", "count": 2, "owner": "w"}));
    let (first, second) = (response["tokens"][0].clone(), response["tokens"][1].clone());
    let request = |tokens: Json| json!({"cmd": "ACKB", "ids": ["a", "b"], "tokens": tokens});
    assert_eq!(broker.error(&request(json!([first, first]))), "Invalid or expired lock token for job b");
    assert_eq!(broker.error(&request(json!([first, ""]))), "Lock token required for job b");
    assert_eq!(["a", "b"].map(|id| broker.state(id)), ["active"; 2]);
    broker.ok(&request(json!([first, second])));
}

#[test]
fn remove_on_complete_in_all_its_forms() {
    for (option, per_ack, gone) in [
        (json!(true), json!(null), true),
        (json!(true), json!(false), true),
        (json!(null), json!(null), false),
        (json!(false), json!(true), true),
        (json!(false), json!(1), false),
        (json!(null), json!("true"), false),
    ] {
        let mut broker = active(json!({"removeOnComplete": option}));
        broker.ok(&json!({"cmd": "ACK", "id": "a", "result": 1, "removeOnComplete": per_ack}));
        assert_eq!(broker.state("a"), if gone { "unknown" } else { "completed" }, "{option} {per_ack}");
        assert_eq!(broker.result("a").is_some(), !gone);
        assert_eq!(broker.events()[0]["eventType"], "completed");
        // The ID still satisfies a dependency.
        broker.push(json!({"jobId": "b", "dependsOn": ["a"]}));
        assert_eq!(broker.state("b"), "waiting");
    }
    let mut broker = active(json!({}));
    broker.ok(&json!({"cmd": "ACKB", "ids": ["a"], "results": [1], "removeOnCompletes": [true]}));
    assert_eq!(broker.state("a"), "unknown");
}

#[test]
fn the_oldest_finished_jobs_are_evicted_first() {
    let mut broker = TestBroker::with(EngineConfig { completed_max: 2, failed_max: 1, ..EngineConfig::default() });
    for id in ["a", "b", "c"] {
        broker.push(json!({"jobId": id}));
        broker.pull(json!({}));
        broker.ok(&json!({"cmd": "ACK", "id": id}));
    }
    assert_eq!(["a", "b", "c"].map(|id| broker.state(id)), ["unknown", "completed", "completed"]);
    for id in ["x", "y"] {
        broker.push(json!({"jobId": id, "maxAttempts": 1}));
        broker.pull(json!({}));
        broker.ok(&json!({"cmd": "FAIL", "id": id}));
    }
    assert_eq!(["x", "y"].map(|id| broker.state(id)), ["unknown", "failed"]);
}

#[test]
fn a_wait_returns_however_the_job_finishes() {
    let cases = [
        (json!({"cmd": "ACK", "result": [1]}), json!({"ok": true, "completed": true, "result": [1]})),
        (json!({"cmd": "ACK", "removeOnComplete": true}), json!({"ok": true, "completed": true})),
        (
            json!({"cmd": "FAIL", "error": "no", "unrecoverable": true}),
            json!({"ok": true, "completed": false, "failedReason": "no"}),
        ),
        (json!({"cmd": "Discard"}), json!({"ok": true, "completed": false, "failedReason": ""})),
    ];
    for (command, expected) in cases {
        let mut broker = active(json!({}));
        broker.park(2, &json!({"cmd": "WaitJob", "id": "a", "timeout": 600_000}));
        broker.ok(&merged(command.clone(), json!({"id": "a"})));
        assert_eq!(broker.parked_responses, [(2, expected)], "{command}");
    }
    // A failed attempt does not finish the job.
    let mut broker = active(json!({}));
    broker.park(2, &json!({"cmd": "WaitJob", "id": "a", "timeout": 500}));
    broker.ok(&json!({"cmd": "FAIL", "id": "a"}));
    assert!(broker.advance_to(499).parked_responses.is_empty());
    assert_eq!(broker.advance_to(500).parked_responses, [(2, json!({"ok": true, "completed": false}))]);
    // A job that is removed will never complete.
    for command in [
        json!({"cmd": "Cancel", "id": "a"}),
        json!({"cmd": "Drain", "queue": "q"}),
        json!({"cmd": "Obliterate", "queue": "q"}),
    ] {
        let mut broker = TestBroker::new();
        broker.push(json!({"jobId": "a"}));
        broker.park(2, &json!({"cmd": "WaitJob", "id": "a"}));
        broker.ok(&command);
        assert_eq!(broker.parked_responses, [(2, json!({"ok": true, "completed": false}))], "{command}: at once");
    }
    let mut broker = active(json!({}));
    assert_eq!(broker.ok(&json!({"cmd": "WaitJob", "id": "a", "timeout": 0})), json!({"ok": true, "completed": false}));
    assert_eq!(broker.error(&json!({"cmd": "WaitJob", "id": "nowhere"})), "Job not found");
    broker.park(2, &json!({"cmd": "WaitJob", "id": "a"}));
    assert_eq!(
        broker.advance_to(29_999).parked_responses.len() + broker.advance_to(30_000).parked_responses.len(),
        1,
        "30 s when not said"
    );
}

#[test]
fn dependents_wait_until_all_dependencies_complete() {
    let mut broker = TestBroker::new();
    assert_eq!(
        broker.error(&json!({"cmd": "PUSH", "queue": "q", "dependsOn": ["no"]})),
        "Dependency job not found: no"
    );
    broker.push(json!({"jobId": "a", "maxAttempts": 1}));
    broker.push(json!({"jobId": "b", "queue": "r"}));
    broker.push(json!({"jobId": "child", "dependsOn": ["a", "b"], "priority": 2}));
    assert_eq!(broker.state("child"), "waiting-children");
    broker.pull(json!({}));
    broker.ok(&json!({"cmd": "ACK", "id": "a"}));
    assert_eq!(broker.state("child"), "waiting-children");
    broker.ok(&json!({"cmd": "PULL", "queue": "r"}));
    broker.ok(&json!({"cmd": "ACK", "id": "b"}));
    assert_eq!(broker.state("child"), "prioritized");
    broker.push(json!({"jobId": "dead", "maxAttempts": 1, "priority": 9}));
    broker.push(json!({"jobId": "orphan", "dependsOn": ["dead"]}));
    broker.pull(json!({}));
    broker.ok(&json!({"cmd": "FAIL", "id": "dead"}));
    assert_eq!(broker.state("orphan"), "waiting-children", "a failed dependency never resolves");
    broker.advance_to(7_200_000);
    assert_eq!(broker.state("orphan"), "waiting-children", "however long it takes");
}

#[test]
fn a_batch_may_depend_on_itself_in_any_order() {
    let mut broker = TestBroker::new();
    let jobs = json!([{"customId": "second", "dependsOn": ["first"]}, {"customId": "first"}]);
    assert_eq!(broker.ok(&json!({"cmd": "PUSHB", "queue": "q", "jobs": jobs}))["ids"], json!(["second", "first"]));
    assert_eq!((broker.state("second"), broker.state("first")), ("waiting-children".to_owned(), "waiting".to_owned()));
    let jobs = json!([{"customId": "x"}, {"customId": "me", "dependsOn": ["me"]}]);
    assert_eq!(
        broker.error(&json!({"cmd": "PUSHB", "queue": "q", "jobs": jobs})),
        "jobs[1]: Job cannot depend on itself: me"
    );
    assert_eq!(broker.state("x"), "unknown");
    assert_eq!(broker.ok(&json!({"cmd": "PUSHB", "queue": "q", "jobs": []}))["ids"], json!([]));
}

#[test]
fn a_restart_counts_an_attempt_and_a_stall_and_drops_locks() {
    let mut broker = TestBroker::new();
    broker.push(json!({"jobId": "a", "backoff": 1_000}));
    broker.push(json!({"jobId": "last", "maxAttempts": 1}));
    broker.push(json!({"jobId": "waiting", "priority": -1}));
    broker.push(json!({"jobId": "delayed", "delay": 100_000}));
    let (_, token) = broker.lock(60_000);
    broker.lock(60_000);
    broker.ok(&json!({"cmd": "AddLog", "id": "a", "message": "kept"}));
    broker.ok(&json!({"cmd": "Progress", "id": "a", "progress": 40.5, "message": "half"}));
    broker.ok(&json!({"cmd": "Pause", "queue": "q"}));
    broker.restart(5_000);
    let job = broker.job("a");
    let wait = job["runAt"].as_f64().expect("a moment") as i64 - START - 5_000;
    assert!((1_000..=3_000).contains(&wait), "{wait}");
    assert_eq!(
        json!([job["state"], job["attempts"], job["stallCount"], job["progress"], job["progressMessage"]]),
        json!(["delayed", 1, 1, 40.5, "half"])
    );
    assert_eq!(broker.ok(&json!({"cmd": "GetLogs", "id": "a"}))["data"]["logs"][0]["message"], "kept");
    assert_eq!(broker.error(&json!({"cmd": "ACK", "id": "a", "token": token})), NOT_PROCESSING);
    assert_eq!(broker.job("last")["failedReason"], "Job reached max attempts (1) during startup recovery");
    assert_eq!(broker.ok(&json!({"cmd": "IsPaused", "queue": "q"}))["paused"], true);
    assert_eq!(["waiting", "delayed"].map(|id| broker.state(id)), ["waiting", "delayed"]);
    assert_eq!(broker.job("delayed")["runAt"], json!((START + 100_000) as f64));
    // A job fails permanently if the restart makes it reach its stall limit.
    broker.ok(&json!({"cmd": "SetStallConfig", "queue": "r", "config": {"maxStalls": 1}}));
    broker.ok(&json!({"cmd": "PUSH", "queue": "r", "jobId": "stalled"}));
    broker.ok(&json!({"cmd": "PULL", "queue": "r"}));
    broker.restart(0);
    assert_eq!(broker.job("stalled")["failedReason"], "Job stalled 1 times (recovered at startup)");
}
