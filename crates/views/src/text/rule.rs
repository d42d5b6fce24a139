//! Describes a queue's deduplication rule.

use crate::text::words::{code, join_list, period, plural};
pub use onceover_engine::model::deduplication_rule::DeduplicationRule;

pub const CHANGED_AFTER_PREVIEW: &str = "Nothing was changed, because the queue's rule changed after the preview.";

/// Describes which adds the rule treats as duplicates, and what it does with them.
#[must_use]
pub fn sentence(rule: &DeduplicationRule) -> String {
    describe(rule, "Duplicates")
}

/// Describes a rule that has not been applied yet, and that may start as a dry run.
pub fn proposal(rule: &DeduplicationRule) -> String {
    describe(rule, "When the rule is enforced, duplicates")
}

/// Says how many keys a change to an enforced rule releases.
pub fn release_warning(keys: u64) -> String {
    match keys {
        0 => "This change releases 0 keys.".to_owned(),
        _ => format!("This change releases {}, so duplicates of earlier adds can create jobs.", plural(keys, "key")),
    }
}

/// Starts the sentence about the effect with `subject`, unless the rule is a dry run.
fn describe(rule: &DeduplicationRule, subject: &str) -> String {
    let equal = match rule.fields.as_deref() {
        None => "the same job name and payload".to_owned(),
        Some(fields) => {
            let values = if fields.len() == 1 { "value" } else { "values" };
            format!(
                "the same job name and the same {values} for {}",
                join_list(fields.iter().map(|field| code(field)), "and")
            )
        }
    };
    let other = match (rule.ttl.map(period), rule.replace) {
        (None, false) => "an unfinished job has".to_owned(),
        (None, true) => "a waiting or delayed job has".to_owned(),
        (Some(ttl), true) => format!("a waiting or delayed job created in the last {ttl} has"),
        (Some(ttl), false) if rule.extend => format!("another add in the last {ttl} had"),
        (Some(ttl), false) => format!("a job created in the last {ttl} has"),
    };
    let action = match (rule.replace, rule.extend) {
        (true, _) => "replace that job",
        (false, true) if rule.dry_run => "be discarded, and the TTL will be reset",
        (false, true) => "are discarded, and the TTL is reset",
        (false, false) if rule.dry_run => "be discarded",
        (false, false) => "are discarded",
    };
    let effect = if rule.dry_run {
        format!(
            "This is a dry run, so every add still creates a job. If you enforce the rule, duplicates will {action}"
        )
    } else {
        format!("{subject} {action}")
    };
    format!("In the {} queue, an add is a duplicate if {other} {equal}. {effect}.", code(&rule.queue))
}

#[cfg(test)]
mod rule_tests {
    use super::*;
    use onceover_engine::time::Millis;
    use std::sync::Arc;

    #[test]
    fn every_option_of_a_rule_is_described() {
        let all = DeduplicationRule {
            queue: Arc::from("invoices"),
            fields: None,
            ttl: None,
            extend: false,
            replace: true,
            dry_run: false,
        };
        let text = "In the `invoices` queue, an add is a duplicate if a waiting or delayed job has the same job name and payload. Duplicates replace that job.";
        assert_eq!(sentence(&all), text);
        assert!(proposal(&all).ends_with("When the rule is enforced, duplicates replace that job."));
        let same = Some(["a", "b.c", "d"].map(Arc::from).to_vec());
        let fields = DeduplicationRule {
            fields: same,
            ttl: Some(Millis(600_000)),
            extend: true,
            replace: false,
            dry_run: true,
            ..all
        };
        let text = "In the `invoices` queue, an add is a duplicate if another add in the last 10 minutes had the same job name and the same values for `a`, `b.c` and `d`. This is a dry run, so every add still creates a job. If you enforce the rule, duplicates will be discarded, and the TTL will be reset.";
        assert_eq!(sentence(&fields), text);
        let default = DeduplicationRule { extend: false, ..fields };
        assert!(sentence(&default).contains("if a job created in the last 10 minutes has the same"));
        let replace = DeduplicationRule { replace: true, ..default.clone() };
        assert!(sentence(&replace).contains("if a waiting or delayed job created in the last 10 minutes has the same"));
        assert!(sentence(&DeduplicationRule { ttl: None, ..default }).contains("if an unfinished job has the same"));
    }
}
