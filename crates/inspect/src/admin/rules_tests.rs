//! Tests enforcing, dry-running and removing a rule, and undoing each change.

use crate::testing::TestBroker;
use serde_json::{Value, json};

fn change(bench: &TestBroker, rule: Value, dry_run: bool) -> Value {
    bench.call(json!({ "type": "useRule", "queue": "q", "rule": rule, "mark": dry_run }))
}

/// Adds the same payload twice and returns the logged decision for the second add.
fn duplicate_decision(bench: &TestBroker) -> Value {
    let plain = || bench.add(json!({ "dedupId": null, "ttlMs": null }));
    let seq = [plain(), plain()][1]["seq"].clone();
    bench.call(json!({ "type": "add", "seq": seq }))["row"]["decision"].clone()
}

#[test]
fn rule_changes_take_effect_and_can_be_undone() {
    let bench = TestBroker::new();
    let rule = json!({ "same": null, "ttlMs": 60_000, "extend": false, "replace": false });
    assert_eq!(duplicate_decision(&bench), "created");
    assert_eq!(change(&bench, Value::Null, false)["code"], "gone");
    let dry_run = change(&bench, rule.clone(), true);
    assert_eq!(duplicate_decision(&bench), "created.marked");
    change(&bench, rule.clone(), false);
    assert_eq!(duplicate_decision(&bench), "existing.hash");
    let row = &bench.call(json!({ "type": "queues" }))["rows"][0];
    assert_eq!((&row["rule"]["rule"], &row["rule"]["mark"]), (&rule, &json!(false)));
    let stopped = change(&bench, Value::Null, false);
    assert_eq!((stopped["ok"].as_bool(), duplicate_decision(&bench)), (Some(true), json!("created")));
    bench.call(stopped["undo"].clone());
    assert_eq!(duplicate_decision(&bench), "existing.hash");
    bench.call(dry_run["undo"].clone());
    assert_eq!(duplicate_decision(&bench), "created", "undoing the first change removes the rule");
}
