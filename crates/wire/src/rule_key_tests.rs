//! Tests which adds share a key, and which get no key.

use crate::rule_key;
use crate::testing::pack;
use onceover_engine::model::add_notes::SkipCause;
use onceover_engine::model::deduplication_rule::{DeduplicationRule, is_rule_key};
use serde_json::{Value as Json, json};

fn rule(same: Json) -> DeduplicationRule {
    let rule: DeduplicationRule = serde_json::from_value(json!({"queue": "invoices", "same": same})).unwrap();
    rule.validate().unwrap()
}

fn key(same: Json, name: &str, data: &Json) -> Option<String> {
    rule_key(&rule(same), name, Some(&pack(data))).ok()
}

#[test]
fn adds_with_equal_fields_have_one_key() {
    let parts = || json!(["invoice", "customer.id"]);
    let first = key(parts(), "paid", &json!({"invoice": "A-1", "customer": {"id": 7, "name": "Ada"}, "at": 1}));
    assert_eq!(first.as_deref(), Some(r#"rule:["paid",7,"A-1"]"#));
    let again = json!({"at": 2, "customer": {"name": "Bob", "id": 7.0}, "invoice": "A-1"});
    assert_eq!(key(parts(), "paid", &again), first);
    assert_eq!(key(parts(), "paid", &json!({"invoice": "A-1", "customer.id": 7})), first);
    assert_ne!(key(parts(), "paid", &json!({"invoice": "A-1", "customer": {"id": "7"}})), first);
    assert_ne!(key(parts(), "sent", &again), first, "another job name, another job");
}

#[test]
fn an_add_with_a_missing_field_has_no_key() {
    let undefined = json!({"$undefined": true});
    for data in [json!({}), json!({"invoice": undefined}), json!(["invoice"]), json!("invoice"), json!(null)] {
        assert_eq!(key(json!(["invoice"]), "paid", &data), None, "{data}");
    }
    assert_eq!(rule_key(&rule(json!(["invoice"])), "paid", None), Err(SkipCause::Missing("invoice".into())));
    assert_eq!(rule_key(&rule(json!(["invoice"])), "paid", Some(b"\x81\xa7invoice\xa1\xff")), Err(SkipCause::NotText));
    assert!(key(json!(["invoice"]), "paid", &json!({"invoice": null})).is_some(), "null is a value");
}

#[test]
fn all_data_is_compared_whatever_its_order_and_length() {
    let all = Json::Null;
    assert_eq!(key(all.clone(), "n", &json!({"b": 1, "a": [2]})).as_deref(), Some(r#"rule:["n",{"a":[2],"b":1}]"#));
    assert_eq!(rule_key(&rule(all.clone()), "n", None).ok(), key(all.clone(), "n", &Json::Null));
    let long = key(all.clone(), "n", &json!({"text": "x".repeat(1_000)})).unwrap();
    assert_eq!(long.len(), "rule:[]".len() + 64);
    assert_ne!(Some(&long), key(all, "n", &json!({"text": "x".repeat(1_001)})).as_ref());
    assert!(is_rule_key(&long) && !is_rule_key("rule:42"));
}

#[test]
fn paths_reach_nested_fields_and_list_elements() {
    let data =
        json!({"data": {"object": {"id": 1}}, "items": [{"id": 2}], "k8s.io": {"name": 3}, "user[id]": 4, "id": 5});
    for (path, value) in [
        ("data.object.id", 1),
        ("items.0.id", 2),
        ("items[0].id", 2),
        ("$.items[0]['id']", 2),
        ("k8s.io.name", 3),
        ("user[id]", 4),
        ("$.id", 5),
    ] {
        assert_eq!(key(json!([path]), "n", &data), Some(format!(r#"rule:["n",{value}]"#)), "{path}");
    }
    assert_eq!(key(json!(["$.id"]), "n", &json!({"$": {"id": 6}, "id": 5})).as_deref(), Some(r#"rule:["n",6]"#));
    assert_eq!(key(json!(["items.1.id"]), "n", &data), None);
}

#[test]
fn a_float_that_may_have_lost_digits_gives_no_key() {
    let data = pack(&json!({"id": 9_007_199_254_740_992.0, "safe": 9_007_199_254_740_991.0}));
    assert_eq!(rule_key(&rule(json!(["id"])), "n", Some(&data)), Err(SkipCause::Imprecise(Some("id".into()))));
    assert_eq!(rule_key(&rule(Json::Null), "n", Some(&data)), Err(SkipCause::Imprecise(None)));
    assert!(rule_key(&rule(json!(["safe"])), "n", Some(&data)).is_ok());
}
