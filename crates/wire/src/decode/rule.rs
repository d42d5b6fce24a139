//! Decodes the commands for deduplication rules (docs/dedup.md, "Rules").

use super::fields::Fields;
use super::{DecodeContext, Result, engine, names};
use crate::msgpack::Value;
use crate::request::{DecodeError, Request};
use crate::schema::numbers as n;
use onceover_engine::api::command::{Command, RuleCommand};
use onceover_engine::model::deduplication_rule::DeduplicationRule;
use std::sync::Arc;

/// Each rule option with its common synonyms, in lowercase and without separators.
const OPTIONS: [(&str, &[&str]); 5] = [
    ("same", &["by", "field", "fields", "key", "keys", "match", "on", "part", "parts", "path", "paths"]),
    ("ttl", &["duration", "expire", "expires", "expiry", "period", "time", "timeout", "window", "within"]),
    ("extend", &["debounce"]),
    ("replace", &["overwrite"]),
    ("mark", &["dry", "dryrun", "enforce", "onlymark"]),
];

fn is_field(name: &str) -> bool {
    matches!(name, "cmd" | "reqId" | "queue") || OPTIONS.iter().any(|(option, _)| *option == name)
}

/// Returns the option that an unknown field was probably meant to be.
fn intended_option(name: &str) -> Option<&'static str> {
    const NAME_BYTES_MAX: usize = 32;
    // `name` is one letter away from `fields`, but is a label.
    if name == "name" || name.len() > NAME_BYTES_MAX {
        return None;
    }
    let plain = name.to_lowercase().replace(['_', '-', ' '], "");
    // As in `ttlMs` or `same_fields`.
    let first_word = name.split(|char: char| !char.is_ascii_lowercase()).next().unwrap_or_default();
    let is_typo_of = |word: &str| strsim::osa_distance(&plain, word) <= if word.len() < 6 { 1 } else { 2 };
    let found = OPTIONS.iter().find(|(option, synonyms)| {
        is_typo_of(option)
            || plain.strip_suffix("ed") == Some(option)
            || first_word == *option
            || synonyms.contains(&&*plain)
    });
    found.map(|(option, _)| *option)
}

/// Rejects unknown fields if ignoring them would set a different rule than intended.
fn check_names(fields: &Fields<'_>) -> Result<()> {
    for name in fields.names().filter(|name| !is_field(name)) {
        if let Some(option) = intended_option(&name) {
            return Err(DecodeError::invalid(format!("Unknown rule field `{name}`. Did you mean `{option}`?")));
        }
        let is_wrapper = matches!(&*name, "rule" | "data" | "config" | "options" | "dedup" | "deduplication");
        if is_wrapper && matches!(fields.non_nil(&name), Some(Value::Map(_))) {
            return Err(DecodeError::invalid(format!(
                "Unknown rule field `{name}`. Put the rule's fields at the top level."
            )));
        }
    }
    Ok(())
}

pub fn set(fields: &Fields<'_>, _: &mut DecodeContext) -> Result<Request> {
    let queue = names::queue(fields)?;
    check_names(fields)?;
    let parts = fields.texts("same")?.into_iter().map(Arc::from).collect();
    let rule = DeduplicationRule {
        queue,
        fields: fields.non_nil("same").map(|_| parts),
        ttl: fields.millis(&n::RULE_TTL)?,
        extend: fields.is_set("extend")?,
        replace: fields.is_set("replace")?,
        dry_run: fields.is_set("mark")?,
    };
    let rule = rule.validate().map_err(|bad| DecodeError::invalid(bad.to_string()))?;
    engine(Command::Rule(RuleCommand::Set(Arc::new(rule))))
}

pub fn get(fields: &Fields<'_>, _: &mut DecodeContext) -> Result<Request> {
    engine(Command::Rule(RuleCommand::Get { queue: names::queue(fields)? }))
}

pub fn list(_: &Fields<'_>, _: &mut DecodeContext) -> Result<Request> {
    engine(Command::Rule(RuleCommand::List))
}

pub fn remove(fields: &Fields<'_>, _: &mut DecodeContext) -> Result<Request> {
    engine(Command::Rule(RuleCommand::Remove { queue: names::queue(fields)? }))
}
