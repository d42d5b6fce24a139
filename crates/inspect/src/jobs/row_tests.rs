//! Tests for job searches, including those that take several steps.

use super::*;
use crate::testing::{TestBroker, spec};
use onceover_engine::api::command::Command;
use onceover_engine::model::job_spec::{Add, JobSpec};
use serde_json::{Value, json};

#[test]
fn large_search_runs_in_steps_and_reports_progress() {
    let bench = TestBroker::new();
    let named =
        |index: usize| JobSpec { name: Arc::from(if index == 24_999 { "last" } else { "other" }), ..spec(None) };
    let adds = (0..25_000).map(|index| Add::new(named(index)));
    let handle = bench.broker.as_ref().unwrap().handle();
    bench.block_on(handle.execute(Command::PushBulk { adds: adds.collect() })).unwrap();
    let query = |after: &Value| {
        let query = json!({ "queue": null, "state": null, "filter": "name:last", "after": after, "limit": 5 });
        Search::new(parse_query(&serde_json::from_value(query).unwrap()).unwrap())
    };
    let step = |search: Search| {
        let search = bench.block_on(handle.view(|core| search.step(core))).unwrap();
        (search.is_done(), serde_json::to_value(search.page()).unwrap())
    };
    let (done, first) = step(query(&Value::Null));
    assert_eq!((done, &first["note"]), (false, &json!("Searched 10,000 of 25,000 jobs.")));
    assert_eq!((&first["rows"], &first["total"]), (&json!([]), &json!(0)));
    let (done, second) = step(query(&first["next"]));
    assert_eq!((done, &second["note"]), (false, &json!("Searched 20,000 of 25,000 jobs.")));
    let (done, third) = step(query(&second["next"]));
    assert_eq!((done, &third["note"], &third["next"]), (true, &Value::Null, &Value::Null));
    assert_eq!(third["rows"][0]["name"], "last");
    // A request runs as many steps as its time limit allows, so a slow machine needs several requests.
    let fetch =
        |after: &Value| bench.call(json!({ "type": "jobs", "filter": "name:last", "after": after, "limit": 5 }));
    let mut page = fetch(&Value::Null);
    while !page["next"].is_null() {
        page = fetch(&page["next"]);
    }
    assert_eq!((&page["rows"][0]["name"], &page["note"]), (&json!("last"), &Value::Null));
    let page = bench.call(json!({ "type": "jobs", "limit": 5 }));
    assert_eq!((&page["total"], page["rows"].as_array().unwrap().len()), (&json!(25_000), 5));
    assert_eq!(
        bench.call_err(json!({ "type": "jobs", "after": "nonsense", "limit": 5 })).message,
        "after: invalid cursor for this list"
    );
}

#[test]
fn multi_word_search_finds_large_jobs() {
    let bench = TestBroker::new();
    let long = "x".repeat(300_000);
    for index in 0..40 {
        let text = json!({ "at": index, "city": "Lisbon", "long": long, "street": "Rua do Ouro" }).to_string();
        bench.add(json!({ "dedupId": null, "ttlMs": null, "dataText": text }));
    }
    let search_all = |filter: &str| {
        let (mut found, mut after, mut first) = (0, Value::Null, Value::Null);
        loop {
            let page = bench.call(json!({ "type": "jobs", "filter": filter, "after": after, "limit": 7 }));
            found += page["rows"].as_array().unwrap().len();
            after = page["next"].clone();
            if first.is_null() {
                first = page;
            }
            if after.is_null() {
                return (found, first);
            }
        }
    };
    for filter in ["lisbon", "Lisbon Rua", "rua OURO lisbon"] {
        let (found, first) = search_all(filter);
        assert_eq!((found, &first["counted"]), (40, &json!(false)), "{filter}: the total is incomplete");
    }
    let (found, first) = search_all("queue:q");
    assert_eq!((found, &first["counted"], &first["total"]), (40, &json!(true), &json!(40)));
    let (_, first) = search_all("rua");
    let excerpt = json!({ "place": "data", "before": "\"street\": \"", "word": "Rua", "after": " do Ouro\"" });
    assert_eq!(first["rows"][0]["found"], excerpt);

    let matching = json!({ "by": "matching", "queue": null, "state": null, "filter": "Lisbon Rua" });
    let preview = bench.call(json!({ "type": "jobsPreview", "action": "remove", "jobs": matching }));
    assert_eq!(preview["total"], 40);
    let removed = bench.call(json!({ "type": "bulkJobs", "action": "remove", "jobs": matching }));
    assert_eq!(removed["message"], "Removed 40 jobs.");
}

#[test]
fn exact_match_selects_one_key_or_id() {
    let bench = TestBroker::new();
    for key in ["pay-aB1", "pay-Ab1", "{\"user\":42}"] {
        bench.add(json!({ "dedupId": key, "jobId": key }));
    }
    for key in ["pay-aB1", "pay-Ab1", "{\"user\":42}"] {
        for exactly in [json!({ "by": "key", "queue": "q", "key": key }), json!({ "by": "job", "id": key })] {
            let page = bench.call(json!({ "type": "jobs", "exactly": exactly, "limit": 5 }));
            assert_eq!((&page["total"], &page["rows"][0]["id"]), (&json!(1), &json!(key)));
            let matching = json!({ "by": "matching", "queue": null, "state": null, "filter": "", "exactly": exactly });
            let preview = bench.call(json!({ "type": "jobsPreview", "action": "remove", "jobs": matching }));
            assert_eq!(preview["total"], 1, "a bulk action selects only the exact match");
        }
    }
    assert_eq!(bench.call(json!({ "type": "jobs", "filter": "key:PAY-AB1", "limit": 5 }))["total"], 2);
}
