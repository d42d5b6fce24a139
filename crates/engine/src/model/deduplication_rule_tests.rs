//! Tests for rule validation.

use super::{DeduplicationRule, RULE_FIELD_CHARS_MAX, RULE_FIELDS_MAX};
use crate::time::Millis;
use std::sync::Arc;

fn rule(parts: &[&str]) -> DeduplicationRule {
    DeduplicationRule {
        queue: Arc::from("invoices"),
        fields: Some(parts.iter().copied().map(Arc::from).collect()),
        ttl: Some(Millis(600_000)),
        extend: false,
        replace: false,
        dry_run: false,
    }
}

#[test]
fn fields_are_sorted_and_unique() {
    let checked = rule(&["invoice", "customer.id", "invoice"]).validate().unwrap();
    assert_eq!(checked, rule(&["customer.id", "invoice"]));
    let all = DeduplicationRule { fields: None, ttl: None, replace: true, ..rule(&[]) };
    assert_eq!(all.clone().validate(), Ok(all));
}

#[test]
fn invalid_rules_are_rejected_with_the_field_name() {
    let good = || rule(&["invoice"]);
    let many: Vec<String> = (0..=RULE_FIELDS_MAX).map(|at| format!("part{at}")).collect();
    let many: Vec<&str> = many.iter().map(String::as_str).collect();
    for (bad, text) in [
        (rule(&[]), "same must list at least one payload field; omit it to compare the entire payload"),
        (rule(&many), "same must list at most 16 fields"),
        (rule(&["invoice", ""]), "same[1] must be a field name, such as `invoice` or `customer.id`"),
        (rule(&["customer."]), "same[0] must be a field name, such as `invoice` or `customer.id`"),
        (rule(&["a.b.c.d.e.f.g.h.i.j.k"]), "same[0] must have at most 10 levels"),
        (
            rule(&["a;b"]),
            r#"same[0] must be one field, not `a;b`. List each field separately: ["a", "b"], or --same a,b"#,
        ),
        (
            rule(&["a[*].b"]),
            "same[0] cannot contain a wildcard: `a[*].b`. Name the whole list, or one element as in `items.0.id`",
        ),
        (rule(&[&"x".repeat(RULE_FIELD_CHARS_MAX + 1)]), "same[0] must have at most 256 characters"),
        (DeduplicationRule { ttl: Some(Millis(0)), ..good() }, "ttl must be at least 1"),
        (DeduplicationRule { ttl: Some(Millis(31_536_000_001)), ..good() }, "ttl must be at most 31536000000"),
        (DeduplicationRule { ttl: None, extend: true, ..good() }, "extend requires a ttl"),
        (DeduplicationRule { extend: true, replace: true, ..good() }, "extend and replace are mutually exclusive"),
    ] {
        assert_eq!(bad.validate().unwrap_err().to_string(), text);
    }
}
