//! Describes a queue's deduplication rule.

use crate::text::words::{code, exact_duration};
pub use onceover_engine::model::deduplication_rule::DeduplicationRule;

/// Describes which adds the rule treats as duplicates, and what it does with them.
#[must_use]
pub fn sentence(rule: &DeduplicationRule) -> String {
    let equal = match rule.same.as_deref() {
        None => "the same job name and payload".to_owned(),
        Some([field]) => format!("the same job name and {}", code(field)),
        Some(fields) => {
            let named: Vec<String> = fields.iter().map(|field| code(field)).collect();
            let (last, others) = named.split_last().map_or(("", &named[..]), |(last, others)| (last.as_str(), others));
            format!("the same job name, {} and {last}", others.join(", "))
        }
    };
    let within = rule.ttl.map_or_else(
        || "as an unfinished job".to_owned(),
        |ttl| format!("as an earlier add in the last {}", exact_duration(ttl)),
    );
    let action = match (rule.replace, rule.extend) {
        (true, _) => "replace the waiting job",
        (false, true) => "are discarded, and the TTL is reset",
        (false, false) => "are discarded",
    };
    let effect = if rule.mark {
        format!("Dry run: every add still creates a job. Once the rule is enforced, duplicates {action}")
    } else {
        format!("Duplicates {action}")
    };
    format!("In queue {}, an add is a duplicate if it has {equal} {within}. {effect}.", code(&rule.queue))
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
            same: None,
            ttl: None,
            extend: false,
            replace: true,
            mark: false,
        };
        let text = "In queue `invoices`, an add is a duplicate if it has the same job name and payload as an unfinished job. Duplicates replace the waiting job.";
        assert_eq!(sentence(&all), text);
        let same = Some(["a", "b.c", "d"].map(Arc::from).to_vec());
        let fields =
            DeduplicationRule { same, ttl: Some(Millis(600_000)), extend: true, replace: false, mark: true, ..all };
        let text = "In queue `invoices`, an add is a duplicate if it has the same job name, `a`, `b.c` and `d` as an earlier add in the last 10m. Dry run: every add still creates a job. Once the rule is enforced, duplicates are discarded, and the TTL is reset.";
        assert_eq!(sentence(&fields), text);
    }
}
