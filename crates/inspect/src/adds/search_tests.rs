//! Tests for pagination, filtering and grouping of the add log.

use super::*;
use crate::testing::{TestBroker, spec};
use onceover_engine::api::command::{Command, JobCommand};
use onceover_engine::model::job_spec::{Add, JobSpec};
use serde_json::{Value, json};
use std::sync::Arc;

/// Starts a broker with `count` adds. Every fifth add uses the same key, so all but the first of those are
/// deduplicated.
fn broker_with_adds(count: usize) -> TestBroker {
    let bench = TestBroker::new();
    let handle = bench.broker.as_ref().unwrap().handle();
    let add = |index: usize| {
        let dedup_key = index.is_multiple_of(5).then(|| Arc::from("k"));
        let ttl = dedup_key.is_some().then_some(600_000);
        let name = Arc::from(if index == 0 { "first" } else { "other" });
        Add { dedup_key, ..Add::new(JobSpec { name, ..spec(ttl) }) }
    };
    bench.block_on(handle.execute(Command::PushBulk { adds: (0..count).map(add).collect() })).unwrap();
    bench
}

/// Returns the sequence numbers from all pages of a query, and the first page.
fn collect_pages(bench: &TestBroker, chip: &str, filter: &str, limit: usize) -> (Vec<u64>, Value) {
    let (mut seqs, mut after, mut first) = (Vec::new(), Value::Null, Value::Null);
    loop {
        let page =
            bench.call(json!({ "type": "adds", "chip": chip, "filter": filter, "after": after, "limit": limit }));
        let rows = page["rows"].as_array().unwrap();
        assert!(rows.len() <= limit);
        seqs.extend(rows.iter().map(|row| row["seq"].as_u64().unwrap()));
        after = page["next"].clone();
        if first.is_null() {
            first = page;
        } else {
            assert_eq!(page["total"], first["total"], "every page reports the same total");
        }
        if after.is_null() {
            return (seqs, first);
        }
    }
}

#[test]
fn pages_cover_all_matches_for_any_chip_and_filter() {
    let bench = broker_with_adds(500);
    let all: Vec<u64> = (1..=500).rev().collect();
    let deduplicated: Vec<u64> = all.iter().copied().filter(|seq| seq % 5 == 1 && *seq > 1).collect();
    let table = [
        ("all", "", &all),
        ("all", "queue:q", &all),
        ("collapsed", "", &deduplicated),
        ("collapsed", "decision:existing", &deduplicated),
        ("all", "decision:existing", &deduplicated),
        ("rejected", "", &Vec::new()),
    ];
    for (chip, filter, expected) in table {
        for limit in [7, 99, 100, 200] {
            let (seqs, first) = collect_pages(&bench, chip, filter, limit);
            assert_eq!(seqs, *expected, "{chip} {filter:?} by {limit}");
            assert_eq!(first["total"], expected.len(), "{chip} {filter:?}");
            assert_eq!(first["hidden"], 500 - expected.len());
            assert_eq!(first["counts"]["collapsed"], 99);
        }
    }
    for (filter, newer) in [("", 20), ("queue:q", 20), ("decision:existing", 4)] {
        let page = bench.call(json!({ "type": "adds", "filter": filter, "since": 480, "limit": 0 }));
        assert_eq!((&page["newer"], page["rows"].as_array().unwrap().len()), (&json!(newer), 0), "{filter:?}");
    }
    for after in ["", "7", "1.2.x"] {
        let error = bench.call_err(json!({ "type": "adds", "after": after, "limit": 5 }));
        assert_eq!(error.message, "after: invalid cursor for this list");
    }
}

#[test]
fn search_resumes_in_steps_and_reports_progress() {
    let bench = broker_with_adds(25_000);
    let handle = bench.broker.as_ref().unwrap().handle();
    let search = |after: &Value| {
        let query = json!({ "filter": "name:first", "chip": "all", "after": after, "limit": 5, "since": null });
        Search::new(parse_query(&serde_json::from_value(query).unwrap()).unwrap())
    };
    let step = |search: Search| {
        let search = bench.block_on(handle.view(|core| search.step(core))).unwrap();
        (search.is_done(), serde_json::to_value(search.into_page()).unwrap())
    };
    let (done, first) = step(search(&Value::Null));
    assert_eq!((done, &first["note"], &first["rows"]), (false, &json!("Searched 10,000 of 25,000 adds."), &json!([])));
    let (done, second) = step(search(&first["next"]));
    assert_eq!((done, &second["note"]), (false, &json!("Searched 20,000 of 25,000 adds.")));
    let (done, third) = step(search(&second["next"]));
    assert_eq!((done, third.get("note"), &third["next"], &third["total"]), (true, None, &Value::Null, &json!(1)));
    assert_eq!(third["rows"][0]["seq"], 1);
}

#[test]
fn repeated_adds_form_an_expandable_group() {
    let bench = broker_with_adds(500);
    let page = bench.call(json!({ "type": "adds", "limit": 100, "grouped": true }));
    let rows = page["rows"].as_array().unwrap();
    let counted: u64 = rows.iter().map(|row| row["group"]["count"].as_u64().unwrap()).sum();
    assert_eq!(counted, 500, "every add is in one row");
    let deduplicated: Vec<&Value> = rows.iter().filter(|row| row["decision"] == "existing.key").collect();
    assert!(!deduplicated.is_empty() && deduplicated.len() <= 2, "the adds may span two 10s grouping intervals");
    assert_eq!(deduplicated.iter().map(|row| row["group"]["count"].as_u64().unwrap()).sum::<u64>(), 99);

    let group = &deduplicated[0]["group"];
    let (mut after, mut add_count) = (Value::Null, 0);
    loop {
        let request = json!({ "type": "adds", "limit": 30, "within": group["firstSeq"], "after": after });
        let page = bench.call(request);
        for row in page["rows"].as_array().unwrap() {
            assert_eq!((&row["decision"], &row["group"]), (&json!("existing.key"), &Value::Null));
            add_count += 1;
        }
        after = page["next"].clone();
        if after.is_null() {
            break;
        }
    }
    assert_eq!(add_count, group["count"].as_u64().unwrap());

    let filtered =
        bench.call(json!({ "type": "adds", "limit": 1, "grouped": true, "filter": "decision:existing.key" }));
    assert_eq!(filtered["rows"].as_array().unwrap().len(), 1);
    assert_eq!(filtered["total"].as_u64().unwrap(), deduplicated.len() as u64);
    let first = rows.last().unwrap()["group"]["firstSeq"].clone();
    let newer = bench.call(json!({ "type": "adds", "limit": 0, "grouped": true, "since": first }))["newer"].clone();
    assert_eq!(newer.as_u64().unwrap(), rows.len() as u64 - 1);
}

#[test]
fn exact_match_is_literal_and_case_sensitive() {
    let bench = TestBroker::new();
    for key in ["pay-aB1", "pay-Ab1", "{\"user\":42}", "user*"] {
        bench.add(json!({ "dedupId": key, "dataText": "1" }));
        bench.add(json!({ "dedupId": key, "dataText": "2" }));
    }
    for key in ["pay-aB1", "pay-Ab1", "{\"user\":42}", "user*"] {
        let exactly = json!({ "by": "key", "queue": "q", "key": key });
        let page = bench.call(json!({ "type": "adds", "exactly": exactly, "chip": "dataDiffers", "limit": 5 }));
        assert_eq!((&page["total"], &page["rows"][0]["idText"]), (&json!(1), &json!(key)));
        let other_queue = json!({ "by": "key", "queue": "Q", "key": key });
        assert_eq!(bench.call(json!({ "type": "adds", "exactly": other_queue, "limit": 5 }))["total"], 0);
    }
}

#[test]
fn reused_id_is_not_flagged_if_its_job_never_completed() {
    let bench = TestBroker::new();
    let order = json!({ "dedupId": null, "ttlMs": null, "jobId": "order-1" });
    bench.add(order.clone());
    bench.pull();
    let handle = bench.broker.as_ref().unwrap().handle();
    let id = onceover_engine::model::ids::JobId::parse("order-1");
    bench.block_on(handle.execute(Command::Job(JobCommand::RemoveJob { id }))).unwrap();
    bench.add(order.clone());
    let page = bench.call(json!({ "type": "adds", "chip": "mayRunTwice", "limit": 5 }));
    assert_eq!(
        (&page["total"], &page["counts"]["mayRunTwice"]),
        (&json!(0), &json!(0)),
        "the first job never completed"
    );
}

#[test]
fn long_ids_are_elided_in_rows_but_not_in_details() {
    let bench = TestBroker::new();
    let key = format!("{}-the-end", "k".repeat(100_000));
    let sent = bench.add(json!({ "dedupId": key }));
    let page = bench.call(json!({ "type": "adds", "limit": 5 }));
    let row = &page["rows"][0];
    assert!(row["cut"] == true && row["idText"].as_str().unwrap().ends_with("-the-end"));
    assert!(page.to_string().len() < 4_000, "{}", page.to_string().len());
    let detail = bench.call(json!({ "type": "add", "seq": sent["seq"] }));
    assert_eq!((&detail["row"]["idText"], &detail["row"]["cut"]), (&json!(key), &json!(false)));
}
