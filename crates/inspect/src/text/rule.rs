//! A queue's rule in words, for the window and for terminals.

use crate::text::words::{code, span};
pub use onceover_engine::model::deduplication_rule::DeduplicationRule;

/// What it takes for a repeat, and what it does with one.
#[must_use]
pub fn sentence(rule: &DeduplicationRule) -> String {
    let equal = match rule.same.as_deref() {
        None => "their entire payloads match".to_owned(),
        Some([part]) => format!("{} matches", code(part)),
        Some(parts) => {
            let named: Vec<String> = parts.iter().map(|part| code(part)).collect();
            let (last, others) = named.split_last().map_or(("", &named[..]), |(last, others)| (last.as_str(), others));
            format!("{} and {last} match", others.join(", "))
        }
    };
    let within = rule.ttl.map_or_else(
        || "and the first job has not finished".to_owned(),
        |ttl| format!("within a {} window", span(ttl)),
    );
    let repeat = match (rule.replace, rule.extend) {
        (true, _) => "replaces the waiting job",
        (false, true) => "is discarded and resets the TTL",
        (false, false) => "is discarded",
    };
    let effect = if rule.mark {
        format!("Dry run: every add still creates a job. Once the rule is enforced, a duplicate {repeat}")
    } else {
        format!("A duplicate {repeat}")
    };
    format!("Adds to {} are duplicates when {equal} {within}. {effect}.", code(&rule.queue))
}

#[cfg(test)]
mod rule_tests {
    use super::*;
    use onceover_engine::time::Millis;
    use std::sync::Arc;

    #[test]
    fn each_part_of_a_rule_is_said() {
        let all = DeduplicationRule {
            queue: Arc::from("invoices"),
            same: None,
            ttl: None,
            extend: false,
            replace: true,
            mark: false,
        };
        let text = "Adds to `invoices` are duplicates when their entire payloads match and the first job has not finished. A duplicate replaces the waiting job.";
        assert_eq!(sentence(&all), text);
        let same = Some(["a", "b.c", "d"].map(Arc::from).to_vec());
        let parts =
            DeduplicationRule { same, ttl: Some(Millis(600_000)), extend: true, replace: false, mark: true, ..all };
        let text = "Adds to `invoices` are duplicates when `a`, `b.c` and `d` match within a 10m window. Dry run: every add still creates a job. Once the rule is enforced, a duplicate is discarded and resets the TTL.";
        assert_eq!(sentence(&parts), text);
    }
}
