//! Sentences about an add's rounded numbers, unknown options and injected fault, and about a rule that was not applied to it.

use crate::api::view::Fact;
use crate::text::words::{Tense, code, plural};
use onceover_engine::model::add_notes::{Rounded, SkipCause};
use onceover_engine::model::fault::Fault;
use onceover_engine::model::job_spec::Add;

pub const INJECTED_FAULT: &str = "injected fault";
pub const ROUNDING_ADVICE: &str = "Send long numbers as strings to keep all digits.";

/// Explains why the queue's rule gave the add no key, if that happened.
pub fn rule_skipped(add: &Add, tense: Tense) -> Option<String> {
    Some(rule_not_applied(&add.rule_skipped()?.cause, tense))
}

pub fn rule_not_applied(cause: &SkipCause, tense: Tense) -> String {
    let advice = if matches!(cause, SkipCause::Imprecise(_)) { " Send it as a string." } else { "" };
    format!("The rule {} applied: {}.{advice}", tense.pick("was not", "will not be"), skip_cause(cause))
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
    let subject = field_or_payload(field);
    let others = match count.saturating_sub(1) {
        0 => String::new(),
        others => format!(" ({} too)", plural(others as u64, "more number")),
    };
    format!("{subject} was rounded from {sent} to {stored}{others}. {ROUNDING_ADVICE}")
}

/// Names the options that the broker ignored, if there are any.
pub fn unknown_options(add: &Add) -> Option<String> {
    unknown_options_sentence(add.unknown_options())
}

pub(crate) fn unknown_options_sentence(paths: &[String]) -> Option<String> {
    let names: Vec<String> = paths.iter().map(|name| code(name)).collect();
    let noun = if names.len() == 1 { "option" } else { "options" };
    (!names.is_empty()).then(|| format!("Ignored the unknown {noun} {}.", names.join(", ")))
}

/// Names an injected fault and describes its effect.
pub fn fault(fault: Fault) -> String {
    let effect = match fault {
        Fault::DuplicateAdd => "repeated the client's add",
        Fault::DropResponse => "closed the connection before the client received the response",
        Fault::Redeliver => "discarded the worker's acknowledgment, so the job is delivered again",
        Fault::Stall => "made the job lose its lock",
    };
    format!("The {} fault {effect}.", code(fault.as_str()))
}

/// Names a field at the start of a sentence. An empty path is the payload itself.
pub fn field_or_payload(path: &str) -> String {
    if path.is_empty() { "The payload".to_owned() } else { code(path) }
}

/// Returns the remarks for the add's row.
pub fn facts(add: &Add, tense: Tense) -> impl Iterator<Item = Fact> {
    let texts = [
        ("rule not applied", rule_skipped(add, tense)),
        ("number rounded", add.rounded().map(rounded)),
        ("unknown option", unknown_options(add)),
    ];
    let injected = add.fault().map(|injected| Fact {
        label: INJECTED_FAULT.to_owned(),
        text: fault(injected),
        warn: false,
        kind: None,
    });
    let warnings = texts
        .into_iter()
        .filter_map(|(label, text)| Some(Fact { label: label.to_owned(), text: text?, warn: true, kind: None }));
    injected.into_iter().chain(warnings)
}
