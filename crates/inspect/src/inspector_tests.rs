//! Tests that send JSON requests to an inspector backed by a real broker.

use super::*;
use crate::testing::TestBroker;
use serde_json::json;

#[test]
fn invalid_request_error_names_the_field() {
    let bench = TestBroker::new();
    let table = [
        (json!(1), "the request must be an object"),
        (json!({}), "type: must be a string that names the request"),
        (json!({ "type": "add" }), "missing field `seq`"),
        (json!({ "type": "add", "seq": "x" }), "seq: invalid type: string \"x\", expected u64"),
        (json!({ "type": "keys", "chip": "all", "limit": -1 }), "limit: invalid value: integer `-1`, expected u32"),
        (json!({ "type": "usePort", "port": 0 }), "port: must be between 1 and 65535"),
        (json!({ "type": "adds", "after": "x" }), "after: invalid cursor for this list"),
        (json!({ "type": "keys", "after": "x" }), "after: invalid cursor for this list"),
        (json!({ "type": "jobs", "state": "gone" }), "state: gone applies only to key owners, not to jobs"),
        (
            json!({ "type": "releaseKey", "queue": "q", "key": "", "ownerId": "a", "generation": 1 }),
            "key: must not be empty",
        ),
    ];
    for (request, message) in table {
        let error = bench.call_err(request);
        assert_eq!((error.code, error.message.as_str()), (ApiErrorCode::BadRequest, message));
    }
    assert!(bench.call_err(json!({ "type": "nonsense" })).message.contains("unknown variant `nonsense`"));
    for kind in ["adds", "keys", "jobs"] {
        assert_eq!(bench.call_err(json!({ "type": kind, "filter": "a\"" })).code, ApiErrorCode::BadFilter);
    }
    let missing = [
        json!({ "type": "add", "seq": 7 }),
        json!({ "type": "key", "queue": "q", "key": "k" }),
        json!({ "type": "releasePreview", "queue": "q", "key": "k" }),
        json!({ "type": "job", "id": "nobody" }),
    ];
    for request in missing {
        assert_eq!(bench.call_err(request).code, ApiErrorCode::NotFound);
    }
}

#[test]
fn add_and_duplicate_are_listed_with_explanations() {
    let bench = TestBroker::new();
    let first = bench.add(json!({}));
    assert_eq!((&first["ok"], &first["seq"]), (&json!(true), &json!(1)));
    let id = first["jobId"].as_str().unwrap();
    assert_eq!(first["message"], format!("Created job …{}.", &id[id.len() - 6..]));
    let second = bench.add(json!({ "dataText": "{\"n\": 2}" }));
    assert_eq!(second["jobId"], first["jobId"]);
    assert!(second["message"].as_str().unwrap().starts_with("Deduplicated: job …"));

    let page = bench.call(json!({ "type": "adds", "limit": 10, "since": 1 }));
    let decisions: Vec<&Value> = page["rows"].as_array().unwrap().iter().map(|row| &row["decision"]).collect();
    assert_eq!(decisions, ["existing.key", "created"]);
    assert_eq!(page["rows"][0]["client"], "UI");
    assert_eq!(page["rows"][0]["warn"], true);
    assert_eq!((&page["newer"], &page["newestSeq"], &page["hidden"]), (&json!(1), &json!(2), &json!(0)));
    assert_eq!(
        page["counts"],
        json!({ "all": 2, "collapsed": 1, "rejected": 0, "dataDiffers": 1, "mayRunTwice": 0, "late": 0, "replays": 0,
            "statuses": { "notRun": 1, "repeated": 0, "superseded": 0 } })
    );
    let filtered = bench.call(json!({ "type": "adds", "limit": 10, "filter": "decision:existing -key:other" }));
    assert_eq!((filtered["rows"].as_array().unwrap().len(), &filtered["hidden"]), (1, &json!(1)));

    let detail = bench.call(json!({ "type": "add", "seq": 2 }));
    assert_eq!(detail["data"]["text"], "{\n  \"n\": 2\n}");
    assert_eq!(detail["ownerData"]["text"], "1");
    assert_eq!(detail["answered"], format!("{{\"ok\": true, \"id\": {}, \"duplicate\": \"default\"}}", first["jobId"]));
    let expected_options = json!([
        { "name": "queue", "value": "q" },
        { "name": "name", "value": "default" },
        { "name": "uniqueKey", "value": "k" },
        { "name": "dedup.ttl", "value": "60000" }
    ]);
    assert_eq!(detail["asked"], expected_options);
}

#[test]
fn add_log_pages_are_contiguous() {
    let bench = TestBroker::new();
    for number in 0..5 {
        bench.add(json!({ "dedupId": format!("k{number}") }));
    }
    let (mut after, mut seen) = (Value::Null, Vec::new());
    loop {
        let page = bench.call(json!({ "type": "adds", "limit": 2, "after": after }));
        seen.extend(page["rows"].as_array().unwrap().iter().map(|row| row["seq"].as_u64().unwrap()));
        after = page["next"].clone();
        if after.is_null() {
            break;
        }
    }
    assert_eq!(seen, [5, 4, 3, 2, 1]);
    let counts_only = bench.call(json!({ "type": "adds", "limit": 0 }));
    assert_eq!((&counts_only["rows"], &counts_only["next"]), (&json!([]), &Value::Null));
}

#[test]
fn release_checks_owner_and_generation_and_can_be_undone() {
    let bench = TestBroker::new();
    let first = bench.add(json!({}));
    let stale = bench.key_action("releaseKey");
    let second = bench.add(json!({ "replace": true }));
    let result = bench.call(stale);
    assert_eq!(
        (&result["ok"], &result["code"], &result["jobId"]),
        (&json!(false), &json!("changed"), &second["jobId"])
    );
    assert!(
        result["message"]
            .as_str()
            .unwrap()
            .starts_with("The key has changed since it was loaded: it is now held by job …")
    );
    assert_ne!(first["jobId"], second["jobId"]);

    let preview = bench.call(json!({ "type": "releasePreview", "queue": "q", "key": "k" }));
    assert!(preview["text"].as_str().unwrap().contains("The next add with key `k` creates a second job"));
    let released = bench.call(bench.key_action("releaseKey"));
    assert_eq!((&released["ok"], &released["message"]), (&json!(true), &json!("Released `k`.")));
    let again = json!({ "type": "releaseKey", "queue": "q", "key": "k", "ownerId": second["jobId"], "generation": 2 });
    assert_eq!(bench.call(again)["code"], "gone");

    let undo = released["undo"].clone();
    assert_eq!(bench.call(undo.clone())["ok"], true);
    assert_eq!(bench.key_action("x")["ownerId"], second["jobId"]);
    let taken = bench.call(undo);
    assert_eq!((&taken["ok"], &taken["code"]), (&json!(false), &json!("keyTaken")));
}

#[test]
fn logged_add_can_be_replayed() {
    let bench = TestBroker::new();
    bench.add(json!({ "dataText": "{\"big\": 9007199254740993}", "priority": 5 }));
    let mut replay = bench.call(json!({ "type": "draft", "seq": 1 }))["add"].take();
    replay["type"] = json!("sendAdd");
    let repeated = bench.call(replay.clone());
    assert_eq!((&repeated["ok"], &repeated["seq"]), (&json!(true), &json!(2)));
    assert_eq!(bench.call(json!({ "type": "add", "seq": 2 }))["row"]["replayOf"], 1);
    bench.call(bench.key_action("releaseKey"));
    let created = bench.call(replay);
    let logged = bench.call(json!({ "type": "add", "seq": created["seq"] }));
    assert!(logged["row"]["why"].as_str().unwrap().contains("had not finished. Both jobs could run."), "{logged}");
    let job = bench.call(json!({ "type": "job", "id": created["jobId"] }));
    assert_eq!((&job["data"]["text"], &job["priority"]), (&json!("{\n  \"big\": 9007199254740993\n}"), &json!(5)));
    let keys = bench.call(json!({ "type": "keys", "limit": 10 }));
    assert_eq!(keys["rows"][0]["attention"][0]["code"], "twin");
    assert_eq!(keys["rows"][0]["attention"][0]["title"], "2 unfinished jobs share this key");
}

#[test]
fn rejected_adds_report_the_client_error() {
    let bench = TestBroker::new();
    let result = bench.add(json!({ "queue": "a b" }));
    assert_eq!(
        (&result["code"], &result["message"]),
        (&json!("rejected"), &json!("Queue name contains invalid characters"))
    );
    bench.add(json!({}));
    bench.pull();
    let extended = bench.add(json!({ "extend": true }));
    assert_eq!((&extended["ok"], &extended["code"]), (&json!(false), &json!("rejected")));
    for text in ["Duplicate unique_key (extended TTL)", "`extend` reset the key's TTL"] {
        assert!(extended["message"].as_str().unwrap().contains(text), "{extended}");
    }
}

#[test]
fn keys_are_listed_in_order_and_counted() {
    let bench = TestBroker::new();
    bench.add(json!({ "dedupId": "long", "ttlMs": 600_000 }));
    bench.add(json!({ "dedupId": "short", "ttlMs": 9_000 }));
    bench.add(json!({ "dedupId": "endless", "ttlMs": null }));
    bench.add(json!({ "dedupId": "lossy", "ttlMs": 700_000 }));
    bench.add(json!({ "dedupId": "lossy", "ttlMs": 700_000, "dataText": "2" }));
    bench.add(json!({ "dedupId": null, "ttlMs": null, "jobId": "order-1" }));
    let list = |request: Value| -> Vec<String> {
        let page = bench.call(request);
        page["rows"].as_array().unwrap().iter().map(|row| row["key"].as_str().unwrap().to_owned()).collect()
    };
    assert_eq!(list(json!({ "type": "keys", "limit": 10 })), ["lossy", "short", "long", "endless"]);
    assert_eq!(
        list(json!({ "type": "keys", "limit": 10, "sort": "key", "reverse": true })),
        ["short", "lossy", "long", "endless"]
    );
    assert_eq!(list(json!({ "type": "keys", "limit": 10, "chip": "expiring" })), ["short"]);
    assert_eq!(list(json!({ "type": "keys", "limit": 10, "chip": "noTtl" })), ["endless"]);
    assert_eq!(list(json!({ "type": "keys", "limit": 10, "chip": "jobIds" })), ["order-1"]);
    assert_eq!(list(json!({ "type": "keys", "limit": 10, "filter": "collapsed:>0" })), ["lossy"]);
    assert_eq!(list(json!({ "type": "keys", "limit": 10, "filter": "left:<1m" })), ["short"]);
    let page = bench.call(json!({ "type": "keys", "limit": 1 }));
    let counts = json!({ "all": 4, "attention": 1, "stuck": 0, "expiring": 1, "noTtl": 1, "hot": 0, "jobIds": 1 });
    assert_eq!((&page["counts"], &page["total"]), (&counts, &json!(4)));
    assert_eq!(list(json!({ "type": "keys", "limit": 9, "after": page["next"] })), ["short", "long", "endless"]);
    let id = bench.call(json!({ "type": "key", "queue": "q", "key": "order-1" }));
    assert_eq!((&id["row"]["kind"], &id["release"]["allowed"]), (&json!("jobId"), &json!(false)));
}

#[test]
fn job_actions_depend_on_job_state() {
    let bench = TestBroker::new();
    let delayed = bench.add(json!({ "delayMs": 60_000 }));
    let id = delayed["jobId"].clone();
    let page = bench.call(json!({ "type": "jobs", "limit": 10, "state": "delayed", "filter": "key:k" }));
    assert_eq!((&page["rows"][0]["id"], &page["rows"][0]["key"]["held"]), (&id, &json!(true)));
    let retried = bench.call(json!({ "type": "retryJob", "id": id }));
    assert_eq!(
        (&retried["code"], retried["message"].as_str().unwrap().contains("The job is delayed")),
        (&json!("notPossible"), true)
    );
    assert_eq!(bench.call(json!({ "type": "promoteJob", "id": id }))["ok"], true);
    assert_eq!(bench.call(json!({ "type": "promoteJob", "id": id }))["code"], "notPossible");
    bench.pull();
    let active = bench.call(json!({ "type": "job", "id": id }));
    assert_eq!((&active["row"]["state"], &active["row"]["holder"]["name"]), (&json!("active"), &json!("worker-1")));
    assert_eq!(bench.call(json!({ "type": "removeJob", "id": id }))["code"], "notPossible");
    let other = bench.add(json!({ "dedupId": "other" }));
    assert_eq!(bench.call(json!({ "type": "removeJob", "id": other["jobId"] }))["ok"], true);
    assert_eq!(bench.call(json!({ "type": "removeJob", "id": other["jobId"] }))["code"], "gone");
    assert_eq!(bench.call(json!({ "type": "queues" }))["rows"][0]["active"], 1);
    assert_eq!(bench.call(json!({ "type": "pauseQueue", "queue": "q" }))["ok"], true);
    assert_eq!(bench.call(json!({ "type": "queues" }))["rows"][0]["note"], "paused");
    assert_eq!(bench.call(json!({ "type": "resumeQueue", "queue": "q" }))["ok"], true);
    assert_eq!(bench.call(json!({ "type": "pauseQueue", "queue": "nothing" }))["code"], "gone");
}

#[test]
fn key_reports_disconnected_worker_and_recovery_time() {
    let bench = TestBroker::new();
    bench.add(json!({}));
    // The job is pulled without a connection, which looks the same as a worker that has disconnected.
    bench.pull();
    let key = bench.call(json!({ "type": "key", "queue": "q", "key": "k" }));
    let attention = &key["row"]["attention"][0];
    assert_eq!((&attention["code"], &attention["severity"]), (&json!("worker_gone"), &json!("warn")));
    assert_eq!(attention["title"], "The worker has disconnected");
    // The estimate is the 30s lock plus the time until the next sweep.
    assert!(
        attention["text"].as_str().unwrap().starts_with("The broker will requeue the job automatically."),
        "{attention}"
    );
    assert_eq!((&key["worker"]["gone"], &key["release"]["risky"]), (&json!(true), &json!(true)));
    assert_eq!(bench.call(json!({ "type": "overview" }))["counts"]["attention"], 1);
    assert_eq!(bench.call(json!({ "type": "keys", "chip": "attention", "limit": 5 }))["total"], 1);
}

#[test]
fn overview_reports_broker_state() {
    let mut bench = TestBroker::new();
    assert_eq!(bench.call(json!({ "type": "overview" }))["broker"]["state"], "starting");
    let opened = bench.call(json!({ "type": "retryPort" }));
    assert_eq!(opened["ok"], true, "{opened}");
    bench.add(json!({}));
    let overview = bench.call(json!({ "type": "overview" }));
    assert_eq!(overview["broker"]["state"], "listening");
    assert_eq!((&overview["counts"]["adds"], &overview["counts"]["keys"]), (&json!(1), &json!(1)));
    let taken = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let port = taken.local_addr().unwrap().port();
    assert_eq!(bench.call(json!({ "type": "usePort", "port": port }))["code"], "notPossible");
    assert_eq!(bench.call(json!({ "type": "clients" }))["processes"], json!([]));
    bench.broker.take().unwrap().stop();
    assert_eq!(bench.call(json!({ "type": "overview" }))["broker"]["state"], "stopped");
    assert_eq!(bench.call_err(json!({ "type": "queues" })).code, ApiErrorCode::NotRunning);
}

#[test]
fn unchanged_draft_repeats_the_original_add() {
    let bench = TestBroker::new();
    bench.add(json!({ "priority": 3, "tags": ["a"], "dataText": "{\"n\": 9007199254740993}" }));
    let draft = bench.call(json!({ "type": "draft", "seq": 1 }));
    assert_eq!((&draft["add"]["origin"], &draft["add"]["dataText"]), (&json!(1), &Value::Null));
    let mut send = draft["add"].clone();
    send["type"] = json!("sendAdd");
    let sent = bench.call(send);
    assert_eq!(sent["seq"], json!(2));
    let both = [1, 2].map(|seq| bench.call(json!({ "type": "add", "seq": seq })));
    assert_eq!(both[0]["asked"], both[1]["asked"]);
    assert_eq!(both[0]["data"], both[1]["data"]);
    assert_eq!(both[1]["row"]["replayOf"], json!(1));
    assert_eq!(bench.call_err(json!({ "type": "draft", "seq": 9 })).code, ApiErrorCode::NotFound);
}

#[test]
fn the_playground_needs_no_broker() {
    let closed = StartupFailure {
        message: "The data file is in use.".to_owned(),
        addr: "127.0.0.1:6789".parse().unwrap(),
        data_file: "onceover.db".to_owned(),
        at: 0,
    };
    let inspector = Inspector::closed(closed);
    let runtime = tokio::runtime::Builder::new_current_thread().build().unwrap();
    let call = |request| runtime.block_on(inspector.call(request)).unwrap();
    let scenarios = call(json!({ "type": "scenarios" }));
    assert_eq!(scenarios["scenarios"].as_array().unwrap().len(), 12);
    let view = call(json!({ "type": "playground", "act": { "do": "show", "scenario": scenarios["scenarios"][4] } }));
    assert_eq!(view["run"]["lanes"][1]["figures"]["ran"], "Ran twice: light, auto");
    let bad = json!({ "type": "playground", "act": { "do": "jump" } });
    let error = runtime.block_on(inspector.call(bad)).unwrap_err();
    assert!(error.message.starts_with("act: unknown variant `jump`"), "{}", error.message);
}

#[test]
fn overview_reports_when_it_goes_stale() {
    let bench = TestBroker::new();
    assert_eq!(bench.call(json!({ "type": "overview" }))["staleAt"], Value::Null);
    bench.add(json!({}));
    bench.add(json!({}));
    let overview = bench.call(json!({ "type": "overview" }));
    let remaining = overview["staleAt"].as_i64().unwrap() - overview["now"].as_i64().unwrap();
    assert!((1..=1_000).contains(&remaining), "rates should go stale within 1s, not in {remaining}ms");
    let broker = bench.inspector.broker().unwrap();
    let health = bench.block_on(bench.inspector.health.get(broker)).unwrap();
    let ready_at = bench.call(json!({ "type": "jobs", "limit": 1 }))["rows"][0]["createdAt"].as_i64().unwrap();
    assert_eq!(health.stale_at().map(|at| at.0), Some(ready_at + 30_000), "the job will have waited too long by then");
}
