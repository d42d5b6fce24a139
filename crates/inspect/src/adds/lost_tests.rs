//! Tests for the description of discarded payloads.

use super::*;
use crate::testing::TestBroker;
use onceover_views::payload::parse;
use serde_json::{Value as Json, json};

fn diff(lost: &str, kept: &str) -> Option<String> {
    difference(&parse(lost, None).unwrap(), &parse(kept, None).unwrap(), "job will use", &|_| true)
}

#[test]
fn lists_differing_fields() {
    let table = [
        (r#"{"order": 1, "amount": 24.9}"#, r#"{"order": 1, "amount": 19.9}"#, "amount=24.9 (job will use 19.9)"),
        (
            r#"{"a": 1, "b": 2, "c": 3, "d": 4}"#,
            r#"{"a": 0, "b": 0, "c": 0, "d": 0}"#,
            "a=1 (job will use 0), b=2 (job will use 0) and 2 more",
        ),
        (
            r#"{"user": {"id": 7, "zip": "1"}}"#,
            r#"{"user": {"id": 7, "zip": "2"}}"#,
            r#"user.zip="1" (job will use "2")"#,
        ),
        (r#"{"tags": ["a", "b"]}"#, r#"{"tags": ["a"]}"#, r#"tags=["a", "b"] (job will use ["a"])"#),
        (r#"{"a": 1, "coupon": "X"}"#, r#"{"a": 1}"#, r#"coupon="X""#),
        (r#"{"a": 1}"#, r#"{"a": 1, "plan": "old"}"#, r#"no plan (job will use "old")"#),
        ("7", "8", "7 (job will use 8)"),
        (
            r#"{"subject": "Ihre Rechnung über 1.249,00 € ist fällig"}"#,
            r#"{"subject": "Willkommen bei Grünwald & Söhne"}"#,
            r#"subject="Ihre Rechnung über 1.249,00 € ist fällig""#,
        ),
    ];
    for (lost, kept, expected) in table {
        assert_eq!(diff(lost, kept).as_deref(), Some(expected));
    }
    assert_eq!(diff(r#"{"a": 1.0, "b": 2}"#, r#"{"b": 2, "a": 1}"#), None, "number format and field order are ignored");
}

fn newest_row(bench: &TestBroker) -> Json {
    bench.call(json!({ "type": "adds", "limit": 1 }))["rows"][0].clone()
}

#[test]
fn row_describes_discarded_payload() {
    let bench = TestBroker::new();
    bench.add(json!({ "dataText": r#"{"plan": "old"}"# }));
    assert_eq!(newest_row(&bench)["lost"], Json::Null);
    bench.add(json!({ "dataText": r#"{"plan": "old"}"# }));
    assert_eq!(newest_row(&bench)["lost"], Json::Null, "the payloads are equal");
    bench.add(json!({ "dataText": r#"{"plan": "new"}"# }));
    assert_eq!(newest_row(&bench)["lost"], r#"plan="new" (job will use "old")"#);
    bench.pull();
    bench.add(json!({ "dataText": r#"{"plan": "new"}"# }));
    assert_eq!(newest_row(&bench)["lost"], r#"plan="new" (job uses "old")"#);
    let id = newest_row(&bench)["jobId"].clone();
    for action in ["failJob", "removeJob"] {
        assert_eq!(bench.call(json!({ "type": action, "id": id }))["ok"], true);
    }
    assert_eq!(newest_row(&bench)["lost"], r#"plan="new" (job uses "old")"#, "the existing job was removed");

    let order = |queue: &str| json!({ "queue": queue, "dedupId": null, "ttlMs": null, "jobId": "order-1" });
    bench.add(order("orders"));
    bench.add(order("mails"));
    assert_eq!(newest_row(&bench)["lost"], "the entire add");
}

#[test]
fn the_difference_survives_the_other_job() {
    let bench = crate::testing::TestBroker::new();
    // The log keeps a small payload with the duplicate, and finds a large one in the add that created the job.
    for (key, padding) in [("small", 0), ("large", 20_000)] {
        let add = |amount: u32, replace: bool| {
            let data = serde_json::json!({ "amount": amount, "padding": "x".repeat(padding) }).to_string();
            bench.add(serde_json::json!({ "dedupId": key, "replace": replace, "dataText": data }))["seq"].clone()
        };
        add(10, false);
        if padding == 0 {
            bench.call(serde_json::json!({ "type": "clearLog" }));
        }
        let duplicate = add(12, false);
        (13..20).for_each(|amount| drop(add(amount, true)));
        let detail = bench.call(serde_json::json!({ "type": "add", "seq": duplicate }));
        assert!(detail["ownerData"]["text"].as_str().unwrap().contains("\"amount\": 10"), "{key}");
    }
    let page = bench.call(serde_json::json!({ "type": "adds", "chip": "dataDiffers", "limit": 5 }));
    assert_eq!(page["rows"][1]["lost"], "amount=12 (job will use 10)");
}
