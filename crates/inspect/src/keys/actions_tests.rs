//! Tests for releasing keys, changing TTLs and listing key alerts.

use crate::testing::TestBroker;
use onceover_engine::api::command::{Command, KeyCommand};
use serde_json::{Value, json};
use std::sync::Arc;

fn refs(bench: &TestBroker, numbers: std::ops::Range<usize>) -> Vec<Value> {
    let key_ref = |n| {
        let row = bench.call(json!({ "type": "key", "queue": "q", "key": format!("k{n}") }))["row"].clone();
        json!({ "queue": "q", "key": row["key"], "ownerId": row["ownerId"], "generation": row["generation"] })
    };
    numbers.map(key_ref).collect()
}

fn key_count(bench: &TestBroker) -> u64 {
    bench.call(json!({ "type": "overview" }))["counts"]["keys"].as_u64().unwrap()
}

#[test]
fn bulk_release_skips_changed_keys_and_can_be_undone() {
    let bench = TestBroker::new();
    for n in 0..1_000 {
        bench.add(json!({ "dedupId": format!("k{n}"), "ttlMs": 600_000 }));
    }
    let loaded = refs(&bench, 0..1_000);
    for n in 0..10 {
        bench.add(json!({ "dedupId": format!("k{}", n * 7), "ttlMs": 600_000, "replace": true }));
    }
    let preview = bench.call(json!({ "type": "keysPreview", "keys": { "by": "refs", "keys": loaded } }));
    assert_eq!((&preview["changed"], &preview["groups"][0]["keys"]), (&json!(10), &json!(990)));
    assert_eq!(preview["groups"][0]["owners"], "990 keys held by waiting jobs");
    assert_eq!(preview["sample"].as_array().unwrap().len(), 20);

    let released = bench.call(json!({ "type": "releaseKeys", "keys": loaded, "leaveOutActive": false }));
    assert_eq!(released["message"], "Released 990 keys. 10 had changed and were skipped.");
    let skipped = released["leftAlone"].as_array().unwrap();
    assert_eq!(skipped.len(), 10);
    assert_eq!((&skipped[1]["id"], &skipped[1]["queue"]), (&json!("k7"), &json!("q")));
    assert!(skipped[1]["reason"].as_str().unwrap().contains("it is now held by job …"));
    assert_eq!(key_count(&bench), 10);

    let restored = bench.call(released["undo"].clone());
    assert_eq!(restored["message"], "990 keys are held again.");
    assert_eq!(key_count(&bench), 1_000);
    let twice = bench.call(released["undo"].clone());
    assert_eq!((&twice["ok"], twice["leftAlone"].as_array().unwrap().len()), (&json!(false), 100));
}

#[test]
fn bulk_release_can_skip_active_owners() {
    let bench = TestBroker::new();
    bench.add(json!({ "dedupId": "k0" }));
    bench.pull();
    bench.add(json!({ "dedupId": "k1" }));
    bench.add(json!({ "dedupId": "k2", "delayMs": 60_000 }));
    let all = json!({ "by": "matching", "filter": "queue:q", "chip": "all" });
    let preview = bench.call(json!({ "type": "keysPreview", "keys": all }));
    let states: Vec<&str> =
        preview["groups"].as_array().unwrap().iter().map(|g| g["state"].as_str().unwrap()).collect();
    assert_eq!((states, &preview["active"]), (vec!["waiting", "delayed", "active"], &json!(1)));
    let released = bench.call(json!({ "type": "releaseKeys", "keys": preview["keys"], "leaveOutActive": true }));
    assert_eq!(released["message"], "Released 2 keys. Skipped 1 key because its job is active.");
    assert_eq!(bench.call(json!({ "type": "key", "queue": "q", "key": "k0" }))["row"]["ownerState"], "active");
}

#[test]
fn ttl_change_can_be_undone() {
    let bench = TestBroker::new();
    bench.add(json!({ "ttlMs": 60_000 }));
    let before = bench.call(json!({ "type": "key", "queue": "q", "key": "k" }))["row"].clone();
    let mut change = bench.key_action("setKeyWindow");
    change["ttlMs"] = json!(3_600_000);
    let changed = bench.call(change.clone());
    assert_eq!(changed["message"], "Key `k` now expires in 1h.");
    let after = bench.call(json!({ "type": "key", "queue": "q", "key": "k" }))["row"].clone();
    assert_eq!(after["ttlMs"], 3_600_000);
    bench.call(changed["undo"].clone());
    let undone = bench.call(json!({ "type": "key", "queue": "q", "key": "k" }))["row"].clone();
    assert_eq!((&undone["ttlMs"], &undone["expiresAt"]), (&before["ttlMs"], &before["expiresAt"]));

    let mut without_ttl = change.clone();
    without_ttl["ttlMs"] = Value::Null;
    assert_eq!(bench.call(without_ttl)["message"], "Key `k` no longer has a TTL. It is held until its job finishes.");
    let mut stale = change.clone();
    stale["generation"] = json!(99);
    assert_eq!(bench.call(stale)["code"], "changed");
    for (field, value) in [("ttlMs", json!(0)), ("ttlMs", json!(-5)), ("expiresAt", json!(99_999_999_999_999_i64))] {
        let mut bad = change.clone();
        bad[field] = value;
        assert!(bench.call_err(bad).message.starts_with(field));
    }
}

#[test]
fn alerts_are_grouped_and_sorted_by_severity() {
    let bench = TestBroker::new();
    bench.add(json!({ "dedupId": "healthy" }));
    bench.add(json!({ "dedupId": "lost", "dataText": "1" }));
    bench.add(json!({ "dedupId": "lost", "dataText": "2" }));
    bench.add(json!({ "dedupId": "twin" }));
    let broker = bench.broker.as_ref().unwrap().handle();
    let (queue, key): (Arc<str>, Arc<str>) = (Arc::from("q"), Arc::from("twin"));
    bench.block_on(broker.execute(Command::Key(KeyCommand::RemoveDeduplicationKey { queue, key }))).unwrap();
    bench.add(json!({ "dedupId": "twin" }));
    let view = bench.call(json!({ "type": "attention" }));
    let groups = |view: &Value| -> Vec<(String, u64, String)> {
        let text = |value: &Value| value.as_str().unwrap().to_owned();
        let groups = view["causes"].as_array().unwrap().iter();
        groups
            .map(|group| (text(&group["key"]["key"]), group["keys"].as_u64().unwrap(), text(&group["what"]["title"])))
            .collect()
    };
    let lost = |title: &str, keys| ("lost".to_owned(), keys, title.to_owned());
    let twin = ("twin".to_owned(), 1, "2 unfinished jobs share this key".to_owned());
    assert_eq!(groups(&view), [twin.clone(), lost("1 duplicate had a different payload", 1)]);
    assert_eq!(view["total"], 2);

    for key in ["more", "more", "yet more", "yet more", "yet more"] {
        bench.add(json!({ "dedupId": key, "dataText": "1" }));
        bench.add(json!({ "dedupId": key, "dataText": "2" }));
    }
    let view = bench.call(json!({ "type": "attention" }));
    assert_eq!(groups(&view), [twin, lost("`q`: 6 duplicates had a different payload", 3)]);
    assert_eq!(
        bench.call(json!({ "type": "overview" }))["counts"]["attention"],
        2,
        "alert groups are counted, not keys"
    );
}
