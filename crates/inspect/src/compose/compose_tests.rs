//! Tests of the composer against a broker: drafts, dry runs, runs over TCP and log exports.

use crate::testing::TestBroker;
use onceover_engine::api::command::Command;
use onceover_engine::model::job_spec::Payload;
use onceover_views::api::view::ApiErrorCode;
use serde_json::{Value, json};
use std::net::SocketAddr;
use std::time::{Duration, Instant};

/// `{"n": 1 in 64 bits, "b": bytes, "x": NaN}`
const NON_JSON_PAYLOAD: &[u8] = b"\x83\xa1n\xcf\0\0\0\0\0\0\0\x01\xa1b\xc4\x02\x01\x02\xa1x\xcb\x7f\xf8\0\0\0\0\0\0";

fn build_request(kind: &str, add: &Value, overrides: Value) -> Value {
    let mut request = json!({ "type": kind });
    let fields = request.as_object_mut().unwrap();
    fields.extend(add.as_object().unwrap().clone());
    fields.extend(overrides.as_object().unwrap().clone());
    request
}

fn logged_payload(bench: &TestBroker, seq: u64) -> Payload {
    let broker = bench.broker.as_ref().unwrap().handle();
    let data = bench.block_on(broker.view(move |core| core.add_log.get(seq)?.decided()?.add.data.clone()));
    data.unwrap().unwrap()
}

/// Adds a job with a raw MessagePack payload, which may hold values that JSON cannot express.
fn add_raw(bench: &TestBroker, data: &[u8]) {
    let add = onceover_views::compose::send::add(
        &onceover_views::api::request::NewAdd { queue: "q".into(), ..Default::default() },
        Some(data),
    )
    .unwrap();
    let broker = bench.broker.as_ref().unwrap().handle();
    bench.block_on(broker.execute(Command::Push { add, replay_of: None })).unwrap();
}

#[test]
fn editing_preserves_the_encoding_of_unchanged_values() {
    let bench = TestBroker::new();
    add_raw(&bench, NON_JSON_PAYLOAD);
    let draft = bench.call(json!({ "type": "draft", "seq": 1 }))["add"].clone();
    let text = bench.call(json!({ "type": "addData", "seq": 1 }))["text"].as_str().unwrap().to_owned();
    assert!(bench.call(build_request("sendAdd", &draft, json!({ "dataText": text })))["ok"].as_bool().unwrap());
    assert_eq!(&*logged_payload(&bench, 2), NON_JSON_PAYLOAD);
    let changed = text.replace("\"n\": 1", "\"n\": 2");
    bench.call(build_request("sendAdd", &draft, json!({ "dataText": changed })));
    let mut expected = b"\x83\xa1n\x02".to_vec();
    expected.extend(&NON_JSON_PAYLOAD[12..]);
    assert_eq!(&*logged_payload(&bench, 3), expected);
}

#[test]
fn dry_run_predicts_the_decision_without_side_effects() {
    let bench = TestBroker::new();
    let add = json!({ "queue": "q", "dedupId": "k", "ttlMs": 60_000, "dataText": "1" });
    let first = bench.call(build_request("dryRun", &add, json!({})));
    assert_eq!((&first["decision"], &first["reason"]), (&json!("created"), &json!("The key `k` is not in use.")));
    assert_eq!(bench.call(json!({ "type": "adds" }))["total"], json!(0), "a dry run is not logged");
    bench.call(build_request("sendAdd", &add, json!({})));
    let again = bench.call(build_request("dryRun", &add, json!({ "dataText": "2", "extend": true })));
    assert_eq!((&again["decision"], &again["facts"][0]["label"]), (&json!("extended"), &json!("payload discarded")));
    let sent = bench.call(build_request("sendAdd", &add, json!({ "dataText": "2", "extend": true })));
    let row = bench.call(json!({ "type": "add", "seq": sent["seq"] }))["row"].clone();
    assert_eq!((&row["decision"], &row["facts"][0]["label"]), (&again["decision"], &again["facts"][0]["label"]));
    let invalid = [
        (json!({ "queue": "" }), "queue", "Queue name is required"),
        (json!({ "priority": i32::MIN }), "priority", "priority must be at least -2147483647"),
        (json!({ "dedupId": "", "extend": true }), "dedup.key", onceover_wire::MISSING_KEY),
        (json!({ "dependsOn": ["nobody"] }), "dependsOn", "Dependency job not found: nobody"),
        (
            json!({ "dataText": "{" }),
            "data",
            "The data is not valid JSON: EOF while parsing an object at line 1 column 1",
        ),
    ];
    for (change, field, message) in invalid {
        let result = bench.call(build_request("dryRun", &add, change));
        assert_eq!((result["field"].as_str(), result["why"].as_str()), (Some(field), Some(message)));
        assert_eq!(result["chip"], json!("rejected"));
    }
}

#[test]
fn command_text_is_parsed_or_rejected() {
    let bench = TestBroker::new();
    let read = |text: &str| bench.call(json!({ "type": "readAdd", "text": text, "origin": 7 }));
    let good = read(
        "{\"cmd\": \"PUSH\", \"queue\": \"q\", \"dedup\": {\"key\": \"k\", \"ttl\": 5}, \"data\": {\"n\": 9007199254740993}, \"prio\": 1}",
    );
    let add = &good["add"];
    assert_eq!(
        (&add["queue"], &add["dedupId"], &add["ttlMs"], &add["origin"]),
        (&json!("q"), &json!("k"), &json!(5), &json!(7))
    );
    assert_eq!(add["dataText"], json!("{\n  \"n\": 9007199254740993\n}"));
    assert_eq!(good["ignored"], json!(["prio"]));
    let table = [
        ("{\"cmd\": \"PUSH\"}", "Queue name is required"),
        ("{\"queue\": \"q\"}", "cmd must be \"PUSH\""),
        ("{\"cmd\": \"PULL\", \"queue\": \"q\"}", "cmd must be \"PUSH\""),
        ("{\"cmd\": \"PUSH\", \"queue\": \"q\", \"priority\": true}", "priority must be a number"),
        ("[]", "The command must be an object."),
        ("{", "This is not valid JSON: EOF while parsing an object at line 1 column 1"),
    ];
    for (text, error) in table {
        assert_eq!((read(text)["error"].as_str(), &read(text)["add"]), (Some(error), &Value::Null), "{text}");
    }
}

/// Waits for the most recent run to finish and returns it.
fn wait_for_run(bench: &TestBroker) -> Value {
    let start = Instant::now();
    loop {
        let run = bench.call(json!({ "type": "run" }))["run"].clone();
        if run["going"] == json!(false) {
            return run;
        }
        assert!(start.elapsed() < Duration::from_secs(60), "{run}");
        std::thread::sleep(Duration::from_millis(5));
    }
}

#[test]
fn a_thousand_adds_over_sixteen_connections_make_one_job() {
    let bench = TestBroker::new();
    let broker = bench.broker.as_ref().unwrap().handle();
    let add = json!({ "queue": "q", "dedupId": "k", "ttlMs": 60_000, "dataText": "{\"n\": 1}" });
    let run = |times: u32, connections: u32, overrides: Value| {
        let add = build_request("", &add, overrides);
        json!({ "type": "startRun", "add": add, "times": times, "gapMs": 0, "connections": connections })
    };
    let not_listening = bench.call(run(1, 1, json!({})));
    assert_eq!(not_listening["message"], json!("The broker is not accepting client connections, so nothing was sent."));
    broker.listen(SocketAddr::from(([127, 0, 0, 1], 0))).unwrap();
    bench.call(build_request("sendAdd", &add, json!({ "dedupId": "other", "tags": ["a"] })));
    let origin = bench.call(json!({ "type": "draft", "seq": 1 }))["add"].clone();
    let started = bench.call(run(1_000, 16, build_request("", &origin, json!({ "dedupId": "k" }))));
    assert_eq!(started["message"], json!("Sending 1,000 adds over 16 connections."));
    let run_1 = wait_for_run(&bench);
    assert_eq!(
        (&run_1["created"], &run_1["returned"], &run_1["rejected"]),
        (&json!(1), &json!(999), &json!(0)),
        "{run_1}"
    );
    let found = bench.call(json!({ "type": "adds", "filter": "run:1", "limit": 1 }));
    assert_eq!(found["total"], json!(1_000));
    assert_eq!(found["rows"][0]["replayOf"], json!(1), "a row of a run points to its origin");
    let (sent, first) = (found["rows"][0]["seq"].clone(), bench.call(json!({ "type": "add", "seq": 1 })));
    let replayed = bench.call(json!({ "type": "add", "seq": sent }));
    let options = |add: &Value| {
        add["asked"]
            .as_array()
            .unwrap()
            .iter()
            .filter(|option| option["name"] != "uniqueKey")
            .cloned()
            .collect::<Vec<_>>()
    };
    assert_eq!(options(&replayed), options(&first));
    assert_eq!(&*logged_payload(&bench, 1), &*logged_payload(&bench, 2));
    let bad = bench.call(run(1, 1, json!({ "priority": i32::MIN })));
    assert_eq!((&bad["ok"], &bad["message"]), (&json!(false), &json!("priority must be at least -2147483647")));
    for (request, text) in [
        (run(0, 1, json!({})), "times: must be between 1 and 1000"),
        (run(1, 17, json!({})), "connections: must be between 1 and 16"),
    ] {
        assert_eq!(bench.call_err(request).message, text);
    }
}

#[test]
fn runs_are_exclusive_and_can_be_stopped() {
    let bench = TestBroker::new();
    bench.broker.as_ref().unwrap().handle().listen(SocketAddr::from(([127, 0, 0, 1], 0))).unwrap();
    let slow = json!({ "type": "startRun", "add": { "queue": "q" }, "times": 3, "gapMs": 60_000, "connections": 1 });
    assert_eq!(bench.call(slow.clone())["ok"], json!(true));
    assert_eq!(bench.call(slow)["message"], json!("Run 1 is still sending. Stop it, or wait for it to finish."));
    let start = Instant::now();
    while bench.call(json!({ "type": "run" }))["run"]["answered"] == json!(0) {
        assert!(start.elapsed() < Duration::from_secs(60));
        std::thread::sleep(Duration::from_millis(5));
    }
    assert_eq!(bench.call(json!({ "type": "stopRun", "id": 1 }))["ok"], json!(true));
    let sentence = wait_for_run(&bench)["sentence"].as_str().unwrap().to_owned();
    assert!(sentence.starts_with("Stopped after 1 of 3 adds: 1 created, 0 deduplicated, 0 rejected in "), "{sentence}");
    assert_eq!(bench.call(json!({ "type": "stopRun", "id": 1 }))["ok"], json!(false));
}

#[test]
fn log_can_be_exported_and_cleared() {
    let bench = TestBroker::new();
    for n in 0..450 {
        bench.add(json!({ "dedupId": format!("k{}", n % 300), "dataText": format!("{{\"n\": {n}}}"), "priority": 2 }));
    }
    add_raw(&bench, NON_JSON_PAYLOAD);
    let (mut lines, mut after) = (Vec::new(), Value::Null);
    loop {
        let chunk = bench.call(json!({
            "type": "exportAdds", "query": { "chip": "all", "filter": "" }, "format": "ndjson", "after": after
        }));
        let text = chunk["text"].as_str().unwrap();
        lines.extend(text.lines().map(|line| serde_json::from_str::<Value>(line).unwrap()));
        after = chunk["next"].clone();
        if after.is_null() {
            break;
        }
    }
    let seqs: Vec<u64> = lines.iter().map(|line| line["seq"].as_u64().unwrap()).collect();
    assert_eq!(seqs, (1..=451).rev().collect::<Vec<_>>());
    assert_eq!(
        onceover_views::payload::parse(lines[0]["data"].as_str().unwrap(), Some(NON_JSON_PAYLOAD)).unwrap(),
        NON_JSON_PAYLOAD
    );
    let row = &lines[1];
    assert_eq!(
        (&row["decision"], &row["key"], &row["options"]["priority"]),
        (&json!("existing.key"), &json!("k149"), &json!(2))
    );
    assert_eq!(row["options"]["dedup"], json!({ "key": "k149", "ttl": 60_000 }));
    let csv_request = json!({ "type": "exportAdds", "query": { "chip": "collapsed", "filter": "key:k1" }, "format": "csv", "after": null });
    let table = bench.call(csv_request)["text"].as_str().unwrap().to_owned();
    assert_eq!(table.matches("\r\n").count(), 2, "{table}");
    assert!(table.starts_with("\u{feff}seq,at (UTC),client,"));
    assert_eq!(bench.call(json!({ "type": "clearLog" }))["ok"], json!(true));
    assert_eq!(bench.call(json!({ "type": "adds" }))["total"], json!(0));
    assert_eq!(bench.call(json!({ "type": "jobs" }))["total"], json!(301), "jobs are kept");
    let broker = bench.broker.as_ref().unwrap().handle();
    let add = crate::testing::keyed_add(None);
    bench.block_on(broker.execute(Command::Push { add, replay_of: None })).unwrap();
    assert_eq!(
        bench.call(json!({ "type": "adds", "limit": 1 }))["rows"][0]["seq"],
        json!(452),
        "sequence numbers are not reused"
    );
    assert_eq!(bench.call_err(json!({ "type": "addData", "seq": 1 })).code, ApiErrorCode::NotFound);
}
