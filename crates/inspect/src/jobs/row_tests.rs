//! Searches in more jobs than one look at the core may take.

use super::*;
use crate::testing::{Bench, spec};
use onceover_engine::api::command::Command;
use onceover_engine::model::job_spec::{Add, JobSpec};
use serde_json::{Value, json};

#[test]
fn a_search_in_many_jobs_goes_on_in_steps_and_says_how_far_it_looked() {
    let bench = Bench::new("steps");
    let named = |at: usize| JobSpec { name: Arc::from(if at == 24_999 { "last" } else { "other" }), ..spec(None) };
    let adds = (0..25_000).map(|at| Add::new(named(at)));
    let handle = bench.broker.as_ref().unwrap().handle();
    bench.wait(handle.act(Command::PushBulk { adds: adds.collect() })).unwrap();
    let query = |after: &Value| {
        let query = json!({ "queue": null, "state": null, "filter": "name:last", "after": after, "limit": 5 });
        Search::new(question(&serde_json::from_value(query).unwrap()).unwrap())
    };
    let step = |search: Search| {
        let search = bench.wait(handle.view(|core| search.step(core))).unwrap();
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
    // One request makes as many steps as it has time for: on a slow machine the next one goes on.
    let ask = |after: &Value| bench.ask(json!({ "type": "jobs", "filter": "name:last", "after": after, "limit": 5 }));
    let mut page = ask(&Value::Null);
    while !page["next"].is_null() {
        page = ask(&page["next"]);
    }
    assert_eq!((&page["rows"][0]["name"], &page["note"]), (&json!("last"), &Value::Null));
    let page = bench.ask(json!({ "type": "jobs", "limit": 5 }));
    assert_eq!((&page["total"], page["rows"].as_array().unwrap().len()), (&json!(25_000), 5));
    assert_eq!(
        bench.refused(json!({ "type": "jobs", "after": "nonsense", "limit": 5 })).message,
        "after: invalid cursor for this list"
    );
}

#[test]
fn several_words_are_found_in_every_job_whatever_its_size() {
    let bench = Bench::new("words");
    let long = "x".repeat(300_000);
    for at in 0..40 {
        let text = json!({ "at": at, "city": "Lisbon", "long": long, "street": "Rua do Ouro" }).to_string();
        bench.add(json!({ "dedupId": null, "ttlMs": null, "dataText": text }));
    }
    let whole = |filter: &str| {
        let (mut found, mut after, mut first) = (0, Value::Null, Value::Null);
        loop {
            let page = bench.ask(json!({ "type": "jobs", "filter": filter, "after": after, "limit": 7 }));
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
        let (found, first) = whole(filter);
        assert_eq!((found, &first["counted"]), (40, &json!(false)), "{filter}: nobody has counted them all");
    }
    let (found, first) = whole("queue:q");
    assert_eq!((found, &first["counted"], &first["total"]), (40, &json!(true), &json!(40)));
    let (_, first) = whole("rua");
    let shown = json!({ "place": "data", "before": "", "word": "Rua", "after": " do Ouro" });
    assert_eq!(first["rows"][0]["found"], shown);

    let matching = json!({ "by": "matching", "queue": null, "state": null, "filter": "Lisbon Rua" });
    let seen = bench.ask(json!({ "type": "jobsPreview", "action": "remove", "jobs": matching }));
    assert_eq!(seen["total"], 40);
    let removed = bench.ask(json!({ "type": "bulkJobs", "action": "remove", "jobs": matching }));
    assert_eq!(removed["message"], "Removed 40 jobs.");
}

#[test]
fn jobs_are_found_by_exactly_one_key_or_id() {
    let bench = Bench::new("exactly-jobs");
    for key in ["pay-aB1", "pay-Ab1", "{\"user\":42}"] {
        bench.add(json!({ "dedupId": key, "jobId": key }));
    }
    for key in ["pay-aB1", "pay-Ab1", "{\"user\":42}"] {
        for exactly in [json!({ "by": "key", "queue": "q", "key": key }), json!({ "by": "job", "id": key })] {
            let page = bench.ask(json!({ "type": "jobs", "exactly": exactly, "limit": 5 }));
            assert_eq!((&page["total"], &page["rows"][0]["id"]), (&json!(1), &json!(key)));
            let matching = json!({ "by": "matching", "queue": null, "state": null, "filter": "", "exactly": exactly });
            let seen = bench.ask(json!({ "type": "jobsPreview", "action": "remove", "jobs": matching }));
            assert_eq!(seen["total"], 1, "an action on all that match means no other");
        }
    }
    assert_eq!(bench.ask(json!({ "type": "jobs", "filter": "key:PAY-AB1", "limit": 5 }))["total"], 2);
}
