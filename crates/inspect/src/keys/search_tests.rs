//! Tests for key searches that take several steps.

use crate::testing::{TestBroker, spec};
use onceover_engine::api::command::Command;
use onceover_engine::model::job_spec::{Add, DedupRequest, JobSpec};
use onceover_engine::time::Millis;
use serde_json::{Value, json};
use std::collections::HashSet;
use std::sync::Arc;

const KEYS: usize = 12_000;

/// Creates `KEYS` keys. Every third has no TTL, and every hundredth has deduplicated an add with a different payload.
fn bench() -> TestBroker {
    let bench = TestBroker::new();
    let handle = bench.broker.as_ref().unwrap().handle();
    let add = |index: usize, data: u8| {
        let ttl = (!index.is_multiple_of(3)).then_some(Millis(600_000 + index as i64 * 7_919 % 100_000));
        let dedup = DedupRequest { ttl, ..DedupRequest::default() };
        let queue = Arc::from(format!("q{}", index % 3));
        let (dedup_key, data) = (Some(format!("key-{index}").into()), Some(vec![data].into()));
        Add { dedup_key, data, ..Add::new(JobSpec { queue, dedup, ..spec(None) }) }
    };
    let adds = (0..KEYS).map(|index| add(index, 1)).chain((0..KEYS).step_by(100).map(|index| add(index, 2)));
    bench.block_on(handle.execute(Command::PushBulk { adds: adds.collect() })).unwrap();
    bench
}

fn all_pages(bench: &TestBroker, query: &Value, limit: usize) -> (Vec<String>, Value) {
    let (mut keys, mut after, mut first) = (Vec::new(), Value::Null, Value::Null);
    loop {
        let mut request = json!({ "type": "keys", "limit": limit, "after": after });
        request.as_object_mut().unwrap().extend(query.as_object().unwrap().clone());
        let page = bench.call(request);
        keys.extend(page["rows"].as_array().unwrap().iter().map(|row| row["key"].as_str().unwrap().to_owned()));
        after = page["next"].clone();
        if first.is_null() {
            first = page;
        }
        if after.is_null() {
            return (keys, first);
        }
    }
}

#[test]
fn index_and_scan_return_the_same_pages() {
    let bench = bench();
    for sort in ["attention", "timeLeft"] {
        let (ordered, first) = all_pages(&bench, &json!({ "sort": sort }), 200);
        let distinct: HashSet<&String> = ordered.iter().collect();
        assert_eq!((ordered.len(), distinct.len(), &first["total"]), (KEYS, KEYS, &json!(KEYS)), "{sort}");
        // This filter matches every key but forces a scan.
        let scan_query = json!({ "sort": sort, "filter": "collapsed:>=0", "limit": 200 });
        let mut page = bench.call(json!({ "type": "keys", "sort": sort, "filter": "collapsed:>=0", "limit": 200 }));
        for expected in ordered.chunks(200).take(4) {
            let keys: Vec<&str> =
                page["rows"].as_array().unwrap().iter().map(|row| row["key"].as_str().unwrap()).collect();
            assert_eq!(keys, expected, "{sort}");
            let mut next = scan_query.clone();
            next["type"] = json!("keys");
            next["after"] = page["next"].clone();
            page = bench.call(next);
        }
        assert_eq!((&page["total"], &page["hidden"]), (&json!(KEYS), &json!(0)));
    }
    let (alerted, _) = all_pages(&bench, &json!({ "chip": "attention" }), 50);
    assert_eq!(alerted.len(), KEYS / 100);
    let first = bench.call(json!({ "type": "keys", "sort": "attention", "limit": 120 }));
    assert!(first["rows"].as_array().unwrap().iter().all(|row| row["attention"][0]["code"] == "data_lost"));
}

#[test]
fn counts_and_selections_cover_all_keys() {
    let bench = bench();
    let page = bench.call(json!({ "type": "keys", "chip": "noTtl", "limit": 1 }));
    let counts = &page["counts"];
    assert_eq!((&page["total"], &counts["noTtl"], &counts["all"]), (&json!(4_000), &json!(4_000), &json!(KEYS)));
    assert_eq!((&counts["attention"], &counts["expiring"], &counts["hot"]), (&json!(120), &json!(0), &json!(0)));
    let preview = json!({ "type": "keysPreview", "keys": { "by": "matching", "filter": "queue:q1", "chip": "all" } });
    let preview = bench.call(preview);
    assert_eq!((preview["keys"].as_array().unwrap().len(), &preview["note"]), (4_000, &Value::Null), "{preview:.200}");
    let (descending, _) = all_pages(&bench, &json!({ "sort": "key", "reverse": true, "filter": "key:key-99*" }), 7);
    let mut sorted = descending.clone();
    sorted.sort_by(|a, b| b.cmp(a));
    assert_eq!((descending.len(), &descending), (111, &sorted));
}
