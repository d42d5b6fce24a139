//! Tests dead letters: configuration, automatic retries, age and count limits, queries and manual actions (docs/protocol.md, "Dead letters").

use crate::test_broker::{START, TestBroker, merged, text};
use serde_json::{Value as Json, json};

const HOUR: i64 = 3_600_000;
const WEEK: i64 = 604_800_000;

fn at(millis: i64) -> Json {
    json!((START + millis) as f64)
}

fn set(broker: &mut TestBroker, config: Json) {
    assert_eq!(broker.ok(&json!({"cmd": "SetDlqConfig", "queue": "q", "config": config})), json!({"ok": true}));
}

fn config(broker: &mut TestBroker) -> Json {
    broker.ok(&json!({"cmd": "GetDlqConfig", "queue": "q"}))["config"].clone()
}

/// Pulls the next job from `q` and fails it permanently.
fn fail(broker: &mut TestBroker) -> String {
    let (id, _) = broker.pull(json!({}));
    broker.ok(&json!({"cmd": "FAIL", "id": id, "error": "boom", "unrecoverable": true}));
    id
}

/// Adds a job and fails it permanently.
fn add_dead_letter(broker: &mut TestBroker, fields: Json) -> String {
    let id = broker.push(fields);
    assert_eq!(fail(broker), id);
    id
}

fn entry(broker: &mut TestBroker, id: &str) -> Json {
    let all = broker.ok(&json!({"cmd": "Dlq", "queue": "q"}));
    let found = all["entries"].as_array().and_then(|all| all.iter().find(|entry| entry["job"]["id"] == id));
    found.unwrap_or_else(|| panic!("{id} is no dead letter: {all}")).clone()
}

/// Returns the IDs of the matching dead letters, in order.
fn listed(broker: &mut TestBroker, more: Json) -> Vec<String> {
    let response = broker.ok(&merged(json!({"cmd": "Dlq", "queue": "q"}), more));
    let ids = |of: &Json, id: fn(&Json) -> &Json| -> Vec<String> {
        of.as_array().expect("a list").iter().map(|one| text(id(one))).collect()
    };
    let jobs = ids(&response["jobs"], |job| &job["id"]);
    assert_eq!(jobs, ids(&response["entries"], |entry| &entry["job"]["id"]), "jobs and entries are the same");
    jobs
}

#[test]
fn the_configuration_is_merged_persisted_and_removed_with_the_queue() {
    let mut broker = TestBroker::new();
    let defaults = json!({"autoRetry": false, "autoRetryInterval": HOUR, "maxAutoRetries": 3, "maxAge": WEEK,
        "maxEntries": 10_000});
    assert_eq!(config(&mut broker), defaults, "of a queue that nobody knows");
    set(&mut broker, json!({}));
    set(&mut broker, defaults.clone());
    assert_eq!(broker.ok(&json!({"cmd": "ListQueues"}))["queues"], json!([]), "what holds anyway makes no queue");
    set(&mut broker, json!({"autoRetry": true, "maxAge": null}));
    set(&mut broker, json!({"autoRetryInterval": 2.9, "maxEntries": -5, "maxAutoRetries": {"$undefined": true}}));
    let expected =
        json!({"autoRetry": true, "autoRetryInterval": 2, "maxAutoRetries": 3, "maxAge": null, "maxEntries": 1});
    assert_eq!(config(&mut broker), expected);
    assert_eq!(broker.ok(&json!({"cmd": "ListQueues"}))["queues"], json!(["q"]));
    broker.advance_to(20_000);
    assert_eq!(broker.ok(&json!({"cmd": "ListQueues"}))["queues"], json!(["q"]), "the sweep leaves what is set");
    broker.restart(5);
    assert_eq!(config(&mut broker), expected);
    broker.ok(&json!({"cmd": "Obliterate", "queue": "q"}));
    assert_eq!(config(&mut broker), defaults);
    let rejection = broker.error(&json!({"cmd": "SetDlqConfig", "queue": "q"}));
    assert_eq!(rejection, "config is required");
}

#[test]
fn auto_retry_doubles_its_interval() {
    let mut broker = TestBroker::new();
    set(&mut broker, json!({"autoRetry": true, "autoRetryInterval": 1_000, "maxAutoRetries": 2}));
    let id = add_dead_letter(&mut broker, json!({"jobId": "a", "maxAttempts": 3}));
    let first = entry(&mut broker, &id);
    let retry_fields = |entry: &Json| json!([entry["retryCount"], entry["lastRetryAt"], entry["nextRetryAt"]]);
    assert_eq!(retry_fields(&first), json!([0, null, at(1_000)]));
    assert_eq!(broker.at(999).state(&id), "failed");
    broker.events();
    assert_eq!(broker.at(1_000).state(&id), "waiting");
    assert_eq!(broker.events(), Vec::<Json>::new(), "subscribers of 2.9.5 do not see it either");
    assert_eq!(broker.job(&id)["attempts"], 0);
    broker.at(1_500);
    fail(&mut broker);
    let second = entry(&mut broker, &id);
    assert_eq!(retry_fields(&second), json!([1, at(1_000), at(3_500)]), "two seconds after the failure");
    assert_eq!(second["attempts"].as_array().map(Vec::len), Some(2), "the attempts before are kept");
    // The broker is down when the retry is due.
    broker.restart(4_000);
    assert_eq!(broker.state(&id), "waiting");
    fail(&mut broker);
    assert_eq!(retry_fields(&entry(&mut broker, &id)), json!([2, at(5_500), null]), "no third one");
    broker.advance_to(HOUR);
    assert_eq!(broker.state(&id), "failed");
    assert_eq!(broker.ok(&json!({"cmd": "RetryDlq", "queue": "q", "jobId": id})), json!({"ok": true, "count": 1}));
    fail(&mut broker);
    let manually = entry(&mut broker, &id);
    assert_eq!(retry_fields(&manually), json!([0, null, at(HOUR + 1_000)]), "a retry by hand begins anew");
    assert_eq!(manually["attempts"].as_array().map(Vec::len), Some(1));
}

#[test]
fn an_auto_retry_wakes_a_parked_pull() {
    let mut broker = TestBroker::new();
    set(&mut broker, json!({"autoRetry": true, "autoRetryInterval": 700}));
    let id = add_dead_letter(&mut broker, json!({"jobId": "a"}));
    broker.park(2, &json!({"cmd": "PULL", "queue": "q", "timeout": 5_000})).at(700);
    let (conn, response) = broker.parked_responses.pop().expect("it is answered");
    assert_eq!((conn, text(&response["job"]["id"])), (2, id));
}

#[test]
fn auto_retries_follow_the_queue_setting() {
    let mut broker = TestBroker::new();
    let stats = |broker: &mut TestBroker| {
        broker.ok(&json!({"cmd": "GetDlqStats", "queue": "q"}))["data"]["stats"]["pendingRetry"].clone()
    };
    let before = add_dead_letter(&mut broker, json!({}));
    set(&mut broker, json!({"autoRetry": true, "autoRetryInterval": 1_000}));
    let id = add_dead_letter(&mut broker, json!({}));
    assert_eq!(entry(&mut broker, &before)["nextRetryAt"], json!(null), "it died when nobody wanted retries");
    assert_eq!(stats(&mut broker), 1);
    set(&mut broker, json!({"autoRetry": false, "autoRetryInterval": 5}));
    assert_eq!((stats(&mut broker), broker.at(2_000).state(&id)), (json!(0), "failed".to_owned()));
    assert_eq!(entry(&mut broker, &id)["nextRetryAt"], at(1_000), "what was stamped stays");
    set(&mut broker, json!({"autoRetry": true}));
    assert_eq!((broker.state(&id), broker.state(&before)), ("waiting".to_owned(), "failed".to_owned()));
}

#[test]
fn an_auto_retry_is_used_up_if_its_key_is_taken() {
    let mut broker = TestBroker::new();
    set(&mut broker, json!({"autoRetry": true, "autoRetryInterval": 100, "maxAutoRetries": 2}));
    let id = add_dead_letter(&mut broker, json!({"uniqueKey": "k"}));
    let other = broker.push(json!({"uniqueKey": "k"}));
    broker.at(100);
    let left = entry(&mut broker, &id);
    assert_eq!((&left["retryCount"], &left["nextRetryAt"]), (&json!(1), &at(300)));
    broker.ok(&json!({"cmd": "Cancel", "id": other}));
    assert_eq!(broker.at(300).state(&id), "waiting");
    let owner = broker.ok(&json!({"cmd": "GetDeduplicationJobId", "queue": "q", "deduplicationId": "k"}));
    assert_eq!(owner["data"]["jobId"], id);
}

#[test]
fn a_dead_letter_expires_at_max_age_and_its_ttl_key_remains() {
    let mut broker = TestBroker::new();
    set(&mut broker, json!({"maxAge": 1_000}));
    let id = add_dead_letter(&mut broker, json!({"uniqueKey": "k", "dedup": {"ttl": 5_000}}));
    assert_eq!(entry(&mut broker, &id)["expiresAt"], at(1_000));
    set(&mut broker, json!({"maxAge": null}));
    let lasting = add_dead_letter(&mut broker, json!({}));
    assert_eq!(entry(&mut broker, &lasting)["expiresAt"], json!(null));
    assert_eq!(broker.at(999).state(&id), "failed");
    assert_eq!(broker.at(1_000).state(&id), "unknown");
    let owner = broker.ok(&json!({"cmd": "GetDeduplicationJobId", "queue": "q", "deduplicationId": "k"}));
    assert_eq!(owner["data"]["jobId"], id, "the window is open to its end");
    assert_eq!(broker.advance_to(2 * WEEK).state(&lasting), "failed");
}

#[test]
fn a_dead_letter_that_expired_while_stopped_is_removed_at_startup() {
    let mut broker = TestBroker::new();
    let id = add_dead_letter(&mut broker, json!({}));
    assert_eq!(entry(&mut broker, &id)["expiresAt"], at(WEEK), "without a word seven days");
    broker.restart(WEEK - 1);
    assert_eq!(broker.state(&id), "failed");
    broker.restart(1);
    assert_eq!(broker.state(&id), "unknown");
}

#[test]
fn the_oldest_are_evicted_over_the_limit() {
    let mut broker = TestBroker::new();
    let ids: Vec<String> = (0..5).map(|time| add_dead_letter(broker.at(time), json!({}))).collect();
    set(&mut broker, json!({"maxEntries": 3}));
    assert_eq!(listed(&mut broker, json!({})), ids[2..], "at once");
    assert_eq!(broker.state(&ids[0]), "unknown");
    let sixth = add_dead_letter(broker.at(9), json!({}));
    assert_eq!(listed(&mut broker, json!({})), [ids[3].clone(), ids[4].clone(), sixth]);
}

#[test]
fn filters_combine_and_count_limits_the_result() {
    let mut broker = TestBroker::new();
    let ids: Vec<String> = (0..4).map(|time| add_dead_letter(broker.at(time * 10), json!({}))).collect();
    let discarded = broker.push(json!({"delay": 5}));
    broker.at(40).ok(&json!({"cmd": "Discard", "id": discarded}));
    let cases = [
        (json!({}), vec![0, 1, 2, 3, 4]),
        (json!({"count": 2}), vec![0, 1]),
        (json!({"count": 0}), vec![]),
        (json!({"count": -1}), vec![]),
        (json!({"filter": {"reason": "unknown"}}), vec![4]),
        (json!({"filter": {"reason": "timeout"}}), vec![]),
        (
            json!({"filter": {"reason": "max_attempts_exceeded", "olderThan": START + 20, "newerThan": START + 10}}),
            vec![1, 2],
        ),
        (json!({"filter": {"offset": 1, "limit": 2}}), vec![1, 2]),
        (json!({"filter": {"offset": 9}}), vec![]),
        (json!({"filter": {"limit": 0, "reason": "", "olderThan": 0, "retriable": false}, "count": 1}), vec![0]),
        (json!({"filter": {"retriable": true}}), vec![]),
        (json!({"filter": {"expired": true}}), vec![]),
    ];
    let known: Vec<String> = ids.iter().cloned().chain([discarded]).collect();
    for (more, expected) in cases {
        let expected: Vec<String> = expected.into_iter().map(|at: usize| known[at].clone()).collect();
        assert_eq!(listed(&mut broker, more.clone()), expected, "{more}");
    }
    let retry = |broker: &mut TestBroker, more: Json| {
        broker.ok(&merged(json!({"cmd": "RetryDlq", "queue": "q"}), more))["count"].clone()
    };
    assert_eq!(retry(&mut broker, json!({"jobId": "nobody"})), 0);
    assert_eq!(retry(&mut broker, json!({"count": 0})), 0);
    // A filter overrides both `jobId` and `count`, and `jobId` overrides `count`.
    assert_eq!(retry(&mut broker, json!({"jobId": ids[0], "count": 0, "filter": {"olderThan": START + 10}})), 2);
    assert_eq!(retry(&mut broker, json!({"jobId": ids[3], "count": 0})), 1);
    assert_eq!(retry(&mut broker, json!({"jobId": {"$undefined": true}, "count": {"$undefined": true}})), 2);
    assert_eq!(listed(&mut broker, json!({})), Vec::<String>::new());
}

#[test]
fn dead_letter_stats_and_manual_removal() {
    let mut broker = TestBroker::new();
    let nothing = broker.ok(&json!({"cmd": "GetDlqStats", "queue": "never"}))["data"]["stats"].clone();
    assert_eq!((&nothing["total"], &nothing["oldestEntry"]), (&json!(0), &json!(null)));
    let first = add_dead_letter(&mut broker, json!({"uniqueKey": "k"}));
    add_dead_letter(broker.at(7), json!({}));
    let stats = broker.ok(&json!({"cmd": "GetDlqStats", "queue": "q"}))["data"]["stats"].clone();
    assert_eq!(stats["byReason"]["max_attempts_exceeded"], 2);
    let retry_fields =
        json!([stats["total"], stats["expired"], stats["byQueue"], stats["oldestEntry"], stats["newestEntry"]]);
    assert_eq!(retry_fields, json!([2, 0, {"q": 2}, at(0), at(7)]));
    let remove = |broker: &mut TestBroker, queue: &str, id: &str| {
        broker.ok(&json!({"cmd": "RemoveDlqJob", "queue": queue, "jobId": id}))["data"]["removed"].clone()
    };
    assert_eq!(remove(&mut broker, "other", &first), false);
    assert_eq!(remove(&mut broker, "q", "nobody"), false);
    assert_eq!((remove(&mut broker, "q", &first), remove(&mut broker, "q", &first)), (json!(true), json!(false)));
    assert_eq!(broker.ok(&json!({"cmd": "PurgeDlq", "queue": "q"})), json!({"ok": true, "count": 1}));
    assert_eq!(broker.ok(&json!({"cmd": "PurgeDlq", "queue": "q"}))["count"], 0);
}
