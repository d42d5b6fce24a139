//! Sentences about an add's rounded numbers, and about a rule that was not applied to it.

use crate::api::view::Fact;
use crate::text::words::{code, plural};
use onceover_engine::model::add_notes::{Rounded, SkipCause};
use onceover_engine::model::job_spec::Add;

/// Explains why the queue's rule gave the add no key, if that happened.
pub fn rule_skipped(add: &Add) -> Option<String> {
    let cause = &add.rule_skipped()?.cause;
    let advice = if matches!(cause, SkipCause::Imprecise(_)) { " Send it as a string." } else { "" };
    Some(format!("The rule was not applied: {}.{advice}", skip_cause(cause)))
}

/// Words the cause as a clause, such as "the payload has no `id`".
pub fn skip_cause(cause: &SkipCause) -> String {
    match cause {
        SkipCause::Missing(field) => format!("the payload has no {}", code(field)),
        SkipCause::Imprecise(field) => {
            let holder = field.as_deref().map_or_else(|| "the payload".to_owned(), code);
            format!("{holder} has a float of 2^53 or more, which may have lost digits")
        }
        SkipCause::NotText => "the payload has text that is not UTF-8".to_owned(),
    }
}

/// Names the first rounded number and counts the others.
pub fn rounded(Rounded { field, sent, stored, count }: &Rounded) -> String {
    let subject = if field.is_empty() { "The payload".to_owned() } else { code(field) };
    let others = match count.saturating_sub(1) {
        0 => String::new(),
        others => format!(" ({} too)", plural(others as u64, "more number")),
    };
    format!("{subject} was rounded from {sent} to {stored}{others}. Send long numbers as strings to keep all digits.")
}

/// Returns the warnings for the add's row.
pub fn facts(add: &Add) -> impl Iterator<Item = Fact> {
    let texts = [("rule not applied", rule_skipped(add)), ("number rounded", add.rounded().map(rounded))];
    texts.into_iter().filter_map(|(label, text)| Some(Fact { label: label.to_owned(), text: text?, warn: true }))
}
