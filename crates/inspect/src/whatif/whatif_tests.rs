//! Tests "what if" analysis on the add log of a running broker.

use crate::testing::TestBroker;
use serde_json::{Value, json};

/// Sends timestamped adds without keys: one invoice four times with two different amounts, and another invoice once.
fn add_invoices(bench: &TestBroker) {
    let now = bench.call(json!({ "type": "overview" }))["now"].as_i64().unwrap();
    for (index, (invoice, amount)) in
        [("A-1", 10), ("A-1", 10), ("A-2", 5), ("A-1", 12), ("A-1", 12)].iter().enumerate()
    {
        add(bench, &json!({ "invoice": invoice, "amount": { "net": amount }, "sentAt": now + index as i64 }));
    }
}

fn add(bench: &TestBroker, data: &Value) {
    bench.add(json!({ "queue": "invoices", "dedupId": null, "ttlMs": null, "dataText": data.to_string() }));
}

fn what_if(bench: &TestBroker, rule: Value) -> Value {
    bench.call(json!({ "type": "whatIf", "queue": "invoices", "rule": rule, "limit": 10 }))
}

fn rule(same: Value, ttl_ms: Value) -> Value {
    json!({ "same": same, "ttlMs": ttl_ms, "extend": false, "replace": false })
}

#[test]
fn proposed_rule_excludes_timestamp_fields() {
    let bench = TestBroker::new();
    add_invoices(&bench);
    bench.add(json!({}));
    let view = bench.call(json!({ "type": "whatIf", "limit": 10 }));
    assert_eq!(
        (&view["queue"], &view["queues"][1]),
        (&json!("invoices"), &json!({ "name": "q", "adds": 1, "byRule": 0 }))
    );
    assert_eq!(view["rule"], rule(json!(["amount.net", "invoice"]), json!(600_000)));
    let field = |name: &str, values: u64, is_timestamp: bool| json!({ "name": name, "values": values, "alwaysAnother": is_timestamp, "tellsTime": is_timestamp, "proposed": !is_timestamp });
    assert_eq!(
        view["parts"],
        json!([field("amount.net", 3, false), field("invoice", 2, false), field("sentAt", 5, true)])
    );
    assert_eq!(view["answer"], "This rule would have deduplicated 2 of the last 5 adds, leaving 3 jobs.");
    let data = "Both duplicates match on the selected fields but differ elsewhere in the payload. Only the timestamps differ. Each job would keep its original payload.";
    assert_eq!((&view["data"], &view["programs"]), (&json!(data), &json!(["UI"])));
    assert_eq!(view["notes"], json!(["The rule ignores `sentAt`, which looks like a timestamp."]));
}

#[test]
fn groups_that_differ_in_more_than_timestamps_come_first_and_show_the_difference() {
    let bench = TestBroker::new();
    add_invoices(&bench);
    let view = what_if(&bench, rule(json!(["invoice"]), json!(600_000)));
    assert_eq!(view["answer"], "This rule would have deduplicated 3 of the last 5 adds, leaving 2 jobs.");
    assert_eq!(
        view["data"],
        "All 3 duplicates match on the selected fields but differ elsewhere in the payload. In some cases, only the timestamps differ. Each job would keep its original payload."
    );
    let [first, second] = [&view["groups"][0], &view["groups"][1]];
    assert_eq!((&first["title"], &first["adds"], &first["loses"]), (&json!("A-1"), &json!(4), &json!(true)));
    assert_eq!(
        (&first["data"], &second["data"]),
        (&json!("discarded: amount.net=12 (kept 10)"), &json!("no duplicates"))
    );
    assert_eq!(first["first"][2]["values"], json!([{ "part": "amount.net", "text": "12", "differs": true }]));
    assert_eq!((&first["first"][0]["chip"], &first["first"][2]["chip"]), (&json!("created"), &json!("returned")));

    let replacing = json!({ "same": ["invoice"], "ttlMs": null, "extend": false, "replace": true });
    let view = what_if(&bench, replacing);
    assert_eq!(
        view["data"],
        "All 3 duplicates match on the selected fields but differ elsewhere in the payload. In some cases, only the timestamps differ. Each job would use the newest payload."
    );
    assert_eq!(view["groups"][0]["data"], "replaced: amount.net=10 (kept 12)");
}

#[test]
fn the_add_log_agrees_that_ignored_fields_lose_nothing() {
    let bench = TestBroker::new();
    add_invoices(&bench);
    let rule = rule(json!(["invoice"]), json!(97_531));
    let predicted = what_if(&bench, rule.clone());
    assert_eq!(predicted["rule"], rule, "any TTL is accepted");
    bench.call(json!({ "type": "clearLog" }));
    bench.call(json!({ "type": "useRule", "queue": "invoices", "rule": rule, "mark": false }));
    add_invoices(&bench);
    let page = bench.call(json!({ "type": "adds", "limit": 10 }));
    assert_eq!((&page["counts"]["collapsed"], &page["counts"]["dataDiffers"]), (&predicted["absorbed"], &json!(0)));
    let rows = page["rows"].as_array().unwrap();
    assert!(rows.iter().all(|row| row["lost"].is_null() && row["warn"] == false), "{rows:?}");
    let differs = |row: &&Value| row["facts"][0]["label"] == "differs only in ignored fields";
    assert_eq!(rows.iter().filter(differs).count(), predicted["otherData"]);
    assert_eq!(bench.call(json!({ "type": "attention" }))["total"], 0);
}

#[test]
fn explains_why_nothing_would_change() {
    let bench = TestBroker::new();
    let answer = |rule| what_if(&bench, rule)["answer"].clone();
    assert_eq!(
        answer(Value::Null),
        "The add log has no adds for `invoices`. Try again after some jobs have been added."
    );
    add_invoices(&bench);
    let view = what_if(&bench, rule(Value::Null, json!(600_000)));
    assert_eq!(view["answer"], "Nothing would change: `sentAt` is different in every add.");
    assert_eq!(view["spoiledBy"], json!(["sentAt"]));
    add(&bench, &json!({ "invoice": "A-3" }));
    let view = what_if(&bench, rule(json!(["amount.net"]), json!(600_000)));
    assert_eq!(view["notes"][0], "1 add has no `amount.net`, so the rule would not apply.");
    let error = bench.call_err(json!({ "type": "whatIf", "queue": "invoices", "rule": rule(json!([]), Value::Null) }));
    assert_eq!(error.message, "rule.same must list at least one payload field; omit it to compare the entire payload");
}

#[test]
fn adds_with_explicit_keys_are_included_on_request() {
    let bench = TestBroker::new();
    bench.add(json!({}));
    bench.add(json!({}));
    let what_if = |with_own: bool| bench.call(json!({ "type": "whatIf", "queue": "q", "withOwn": with_own }));
    assert_eq!(
        what_if(false)["answer"],
        "Every logged add for `q` already has a deduplication key or job ID, so a rule would not apply."
    );
    assert_eq!(
        what_if(true)["answer"],
        "This rule would have deduplicated 1 of the last 2 adds, leaving 1 job, the same as without this rule."
    );
}

#[test]
fn playground_scenario_matches_the_simulation() {
    let bench = TestBroker::new();
    add_invoices(&bench);
    let request =
        json!({ "type": "whatIfScenario", "queue": "invoices", "rule": rule(json!(["invoice"]), json!(600_000)) });
    let scenario = bench.call(request);
    let view = bench.call(json!({ "type": "playground", "act": { "do": "show", "scenario": scenario } }));
    let lanes = &view["run"]["lanes"];
    assert_eq!((&lanes[0]["figures"]["jobs"], &lanes[1]["figures"]["jobs"]), (&json!(5), &json!(2)));
}
