//! Tests of client limits: connections, in-flight commands, frame rate, problems and large batches.

use crate::kit::{TIMEOUT, connect, problem, problems, start, start_with};
use onceover_broker::common::config::RateLimit;
use onceover_broker::common::limits::{PROBLEMS_MAX, PROBLEMS_PER_PROCESS_MAX, TURN_COMMANDS_MAX};
use onceover_store::SimDisk;
use serde_json::{Value, json};
use std::time::{Duration, Instant};

#[test]
fn a_connection_over_the_limit_gets_an_error_and_is_closed() {
    let broker = start_with(&SimDisk::default(), |config| config.connections_max = 2);
    let (mut first, second) = (connect(&broker), connect(&broker));
    assert_eq!(first.call("Ping", json!({}))["ok"], true);
    let mut third = connect(&broker);
    assert_eq!(third.read(), Some(json!({"ok": false, "error": "Too many connections (max 2)"})));
    assert_eq!(third.read(), None);
    assert_eq!(problem(&broker, "connection limit").problem.text, "Too many connections (max 2)");
    drop(second);
    let deadline = Instant::now() + TIMEOUT;
    loop {
        let response = connect(&broker).call("Ping", json!({}));
        if response["ok"] == true {
            break;
        }
        assert!(Instant::now() < deadline, "there is room again, but: {response}");
    }
    assert_eq!(first.call("Ping", json!({}))["ok"], true);
}

#[test]
fn request_ids_of_any_length_come_back_and_do_not_pile_up() {
    let broker = start(&SimDisk::default(), &[]);
    let mut client = connect(&broker);
    let long = "r".repeat(3_000_000);
    for _ in 0..3 {
        client.send_as(&long, "PULL", json!({"queue": "q", "timeout": 60_000}));
    }
    client.send("Ping", json!({}));
    assert!(client.is_silent(Duration::from_millis(300)), "nine megabytes of ids are in progress already");
    connect(&broker).call("PUSH", json!({"queue": "q", "data": {}}));
    assert_eq!(client.read().unwrap()["reqId"], json!(long));
    assert_eq!(client.read().unwrap()["data"]["pong"], true, "it was read once there was room");
}

#[test]
fn a_configured_rate_limit_applies_and_logs_one_problem() {
    let limit = RateLimit { frames_max: 3, window: Duration::from_secs(86_400) };
    let broker = start_with(&SimDisk::default(), |config| config.connection.rate_limit = Some(limit));
    let mut client = connect(&broker);
    let responses: Vec<Value> = (0..6).map(|_| client.call("Ping", json!({}))).collect();
    assert!(responses[..3].iter().all(|response| response["ok"] == true));
    assert_eq!(responses[5], json!({"ok": false, "error": "Rate limit exceeded", "reqId": "6"}));
    assert_eq!(connect(&broker).call("Ping", json!({}))["ok"], true, "others have a window of their own");
    problem(&broker, "rate limit");
    assert_eq!(problems(&broker).len(), 1);
}

#[test]
fn every_kind_of_problem_is_logged_up_to_a_limit() {
    let broker = start(&SimDisk::default(), &["token"]);
    let mut client = connect(&broker);
    assert_eq!(client.call("Ping", json!({}))["ok"], false);
    assert_eq!(client.call("Auth", json!({"token": "wrong"}))["ok"], false);
    assert_eq!(client.call("Auth", json!({"token": "token"}))["ok"], true);
    client.raw(b"\x00\x00\x00\x03\xc1\xc1\xc1");
    client.read();
    client.call("Nonsense", json!({}));
    client.call("PUSH", json!({"queue": "a b", "data": {}}));
    client.raw(b"GET / HTTP/1.1\r\n\r\n");
    while client.read().is_some() {}
    let reported = problems(&broker);
    let labels: Vec<_> = reported.iter().rev().map(|entry| entry.problem.label).collect();
    let expected = ["not authenticated", "invalid token", "invalid frame", "unknown command", "invalid field", "HTTP"];
    assert_eq!(labels, expected);
    for entry in &reported {
        let is_unreadable = entry.problem.label == "invalid frame";
        assert_eq!(!entry.problem.bytes.is_empty(), is_unreadable, "bytes may hold secrets: {entry:?}");
        assert!(entry.client.conn.0 == 1 && entry.at >= entry.client.connected_at, "{entry:?}");
    }
    let mut noisy = connect(&broker);
    assert_eq!(noisy.call("Auth", json!({"token": "token"}))["ok"], true);
    (0..PROBLEMS_MAX).for_each(|_| drop(noisy.call("Nonsense", json!({}))));
    assert!(problems(&broker).len() <= 2 * PROBLEMS_PER_PROCESS_MAX, "before and after its program was found");
    assert!(problems(&broker).len() >= PROBLEMS_PER_PROCESS_MAX);
}

#[test]
fn a_large_batch_interleaves_with_others_and_gets_one_response() {
    let broker = start(&SimDisk::default(), &[]);
    let mut client = connect(&broker);
    let jobs: Vec<Value> =
        (0..3 * TURN_COMMANDS_MAX).map(|at| json!({"data": "x".repeat(50), "customId": at.to_string()})).collect();
    client.send("PUSHB", json!({"queue": "q", "jobs": jobs}));
    client.send("Count", json!({"queue": "q"}));
    let response = client.read().unwrap();
    let ids: Vec<_> = response["ids"].as_array().unwrap().iter().map(|id| id.as_str().unwrap().to_owned()).collect();
    assert!(ids.iter().cloned().eq((0..3 * TURN_COMMANDS_MAX).map(|at| at.to_string())));
    assert_eq!(client.read().unwrap()["count"], 3 * TURN_COMMANDS_MAX, "what came behind it saw all of it");
}

#[test]
fn a_rejection_in_a_large_batch_keeps_the_earlier_jobs() {
    let broker = start(&SimDisk::default(), &[]);
    let mut client = connect(&broker);
    let key = json!({"uniqueKey": "k", "dedup": {"ttl": 60_000, "extend": true}});
    let mut first = key.clone();
    first.as_object_mut().unwrap().extend([("queue".to_owned(), json!("q")), ("data".to_owned(), json!({}))]);
    assert_eq!(client.call("PUSH", first)["ok"], true);
    assert_ne!(client.call("PULL", json!({"queue": "q"}))["job"], Value::Null);
    let mut jobs = vec![json!({"data": "x".repeat(100)}); 3 * TURN_COMMANDS_MAX];
    jobs[TURN_COMMANDS_MAX + 10].as_object_mut().unwrap().extend(key.as_object().unwrap().clone());
    let response = client.call("PUSHB", json!({"queue": "q", "jobs": jobs}));
    assert_eq!(response["error"], "Duplicate unique_key (extended TTL)", "{response}");
    assert_eq!(client.call("Count", json!({"queue": "q"}))["count"], TURN_COMMANDS_MAX + 10);
}
