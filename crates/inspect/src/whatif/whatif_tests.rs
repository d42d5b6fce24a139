//! What a rule would have done to adds that a broker really got.

use crate::testing::Bench;
use serde_json::{Value, json};

/// Adds without a key: an invoice that is sent again with another amount, and one that comes once. Each says when it was made.
fn invoices(bench: &Bench) {
    let now = bench.ask(json!({ "type": "overview" }))["now"].as_i64().unwrap();
    for (at, (invoice, amount)) in [("A-1", 10), ("A-1", 10), ("A-2", 5), ("A-1", 12), ("A-1", 12)].iter().enumerate() {
        add(bench, &json!({ "invoice": invoice, "amount": { "net": amount }, "sentAt": now + at as i64 }));
    }
}

fn add(bench: &Bench, data: &Value) {
    bench.add(json!({ "queue": "invoices", "dedupId": null, "ttlMs": null, "dataText": data.to_string() }));
}

fn ask(bench: &Bench, rule: Value) -> Value {
    bench.ask(json!({ "type": "whatIf", "queue": "invoices", "rule": rule, "limit": 10 }))
}

fn rule(same: Value, ttl_ms: Value) -> Value {
    json!({ "same": same, "ttlMs": ttl_ms, "extend": false, "replace": false })
}

#[test]
fn it_proposes_all_but_the_time_of_the_add() {
    let bench = Bench::new("whatif-proposal");
    invoices(&bench);
    bench.add(json!({}));
    let view = bench.ask(json!({ "type": "whatIf", "limit": 10 }));
    assert_eq!(
        (&view["queue"], &view["queues"][1]),
        (&json!("invoices"), &json!({ "name": "q", "adds": 1, "byRule": 0 }))
    );
    assert_eq!(view["rule"], rule(json!(["amount.net", "invoice"]), json!(600_000)));
    let part = |name: &str, values: u64, stamp: bool| json!({ "name": name, "values": values, "alwaysAnother": stamp, "tellsTime": stamp, "proposed": !stamp });
    assert_eq!(
        view["parts"],
        json!([part("amount.net", 3, false), part("invoice", 2, false), part("sentAt", 5, true)])
    );
    assert_eq!(view["answer"], "2 of the last 5 adds would have been deduplicated: 3 jobs instead of 5.");
    assert_eq!((&view["data"], &view["programs"]), (&json!("No payloads would be discarded."), &json!(["UI"])));
    assert_eq!(
        view["notes"],
        json!(["`sentAt` looks like a timestamp, so it does not count as a difference between payloads."])
    );
}

#[test]
fn groups_that_lose_data_come_first_and_say_which() {
    let bench = Bench::new("whatif-lost");
    invoices(&bench);
    let view = ask(&bench, rule(json!(["invoice"]), json!(600_000)));
    assert_eq!(view["answer"], "3 of the last 5 adds would have been deduplicated: 2 jobs instead of 5.");
    assert_eq!(view["data"], "Of the duplicates, 2 had a different payload, which would have been discarded.");
    let [first, second] = [&view["groups"][0], &view["groups"][1]];
    assert_eq!((&first["title"], &first["adds"], &first["loses"]), (&json!("A-1"), &json!(4), &json!(true)));
    assert_eq!(
        (&first["data"], &second["data"]),
        (&json!("discarded: amount.net 12 (10 kept)"), &json!("no duplicates"))
    );
    assert_eq!(first["first"][2]["values"], json!([{ "part": "amount.net", "text": "12", "differs": true }]));
    assert_eq!((&first["first"][0]["chip"], &first["first"][2]["chip"]), (&json!("created"), &json!("returned")));

    let replacing = json!({ "same": ["invoice"], "ttlMs": null, "extend": false, "replace": true });
    let view = ask(&bench, replacing);
    assert_eq!(view["data"], "Of the duplicates, 1 would have replaced a different payload before it ran.");
    assert_eq!(view["groups"][0]["data"], "replaced: amount.net 10 (12 kept)");
}

#[test]
fn it_says_why_nothing_would_change() {
    let bench = Bench::new("whatif-nothing");
    let answer = |rule| ask(&bench, rule)["answer"].clone();
    assert_eq!(
        answer(Value::Null),
        "The add log has no adds for `invoices`. Try again after some jobs have been added."
    );
    invoices(&bench);
    let view = ask(&bench, rule(Value::Null, json!(600_000)));
    assert_eq!(view["answer"], "Nothing would change: `sentAt` is different in every add.");
    assert_eq!(view["spoiledBy"], json!(["sentAt"]));
    add(&bench, &json!({ "invoice": "A-3" }));
    let view = ask(&bench, rule(json!(["amount.net"]), json!(600_000)));
    assert_eq!(view["notes"][0], "1 add has no `amount.net`, so the rule would not apply.");
    let refused = bench.refused(json!({ "type": "whatIf", "queue": "invoices", "rule": rule(json!([]), Value::Null) }));
    assert_eq!(
        refused.message,
        "rule.same must list at least one payload field; omit it to compare the entire payload"
    );
}

#[test]
fn adds_with_a_key_of_their_own_count_when_they_are_wanted() {
    let bench = Bench::new("whatif-own");
    bench.add(json!({}));
    bench.add(json!({}));
    let ask = |own: bool| bench.ask(json!({ "type": "whatIf", "queue": "q", "withOwn": own }));
    assert_eq!(
        ask(false)["answer"],
        "Every logged add for `q` already has a deduplication key or job ID, so a rule would not apply."
    );
    assert_eq!(
        ask(true)["answer"],
        "1 of the last 2 adds would have been deduplicated: 1 job, the same as without this rule."
    );
}

#[test]
fn adds_of_the_log_run_in_the_playground_as_foretold() {
    let bench = Bench::new("whatif-scenario");
    invoices(&bench);
    let asked =
        json!({ "type": "whatIfScenario", "queue": "invoices", "rule": rule(json!(["invoice"]), json!(600_000)) });
    let scenario = bench.ask(asked);
    let play = |act: Value| bench.ask(json!({ "type": "playground", "session": "s", "act": act }));
    play(json!({ "do": "load", "scenario": scenario }));
    let ended = |_: &usize| play(json!({ "do": "step" }))["clock"] == "done";
    assert!((0..100).any(|at| ended(&at)), "it comes to its end");
    let lanes = &play(json!({ "do": "look" }))["run"]["lanes"];
    assert_eq!((&lanes[0]["figures"]["jobs"], &lanes[1]["figures"]["jobs"]), (&json!(5), &json!(2)));
}
