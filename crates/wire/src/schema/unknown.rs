//! Finds the options of a request that are not in the table, so that none is dropped silently.

use super::{Field, Kind, fields_of};
use crate::limits::FIELDS_MAX;
use crate::msgpack::{Map, Raw, Value};
use std::collections::BTreeSet;

/// Longer names are truncated.
const NAME_BYTES_MAX: usize = 100;

/// The paths of unknown options, such as `deduplication.tll`.
#[derive(Debug, Default)]
pub struct UnknownOptions(BTreeSet<String>);

impl UnknownOptions {
    fn insert(&mut self, prefix: &str, name: &[u8]) {
        if self.0.len() < FIELDS_MAX {
            self.0.insert(format!("{prefix}{}", String::from_utf8_lossy(&name[..name.len().min(NAME_BYTES_MAX)])));
        }
    }

    /// Returns the paths in alphabetical order.
    pub fn into_paths(self) -> Vec<String> {
        self.0.into_iter().collect()
    }
}

/// Lists the options of a command that have no effect because the broker does not know them. The options of a batch's or flow's
/// jobs are listed once, without the job's position. A command that does not exist has none.
#[must_use]
pub fn unknown_options(command: &str, request: Map<'_>) -> Vec<String> {
    let mut unknown = UnknownOptions::default();
    if let Some(table) = fields_of(command) {
        collect_unknown(entries(request), table, "", &mut unknown);
    }
    unknown.into_paths()
}

fn entries(map: Map<'_>) -> impl Iterator<Item = (&[u8], Raw<'_>)> {
    map.named().filter_map(|(name, value)| Some((name?, value)))
}

/// Adds the entries that `table` lacks, including those of nested objects. Entries that are null or undefined are not options.
pub fn collect_unknown<'a>(
    entries: impl Iterator<Item = (&'a [u8], Raw<'a>)>,
    table: &[Field],
    prefix: &str,
    unknown: &mut UnknownOptions,
) {
    let mut dedup_options = 0;
    for (name, raw) in entries.filter(|(_, raw)| !matches!(raw.value(), Value::Nil | Value::Absent)) {
        match table.iter().find(|field| field.name.as_bytes() == name) {
            Some(field) => {
                dedup_options += usize::from(matches!(field.name, "dedup" | "deduplication"));
                collect_inside(field, raw, prefix, unknown);
            }
            None if prefix.is_empty() && matches!(name, b"cmd" | b"reqId") => {}
            None => unknown.insert(prefix, name),
        }
    }
    // `dedup` takes precedence over its alias.
    if dedup_options > 1 {
        unknown.insert(prefix, b"deduplication");
    }
}

fn collect_inside(field: &Field, raw: Raw<'_>, prefix: &str, unknown: &mut UnknownOptions) {
    let table = field.kind.fields();
    match (&field.kind, raw.value()) {
        (Kind::Choice(choices), Value::Str(text)) if !choices.iter().any(|choice| choice.as_bytes() == text) => {
            unknown.insert(prefix, field.name.as_bytes());
        }
        _ if table.is_empty() => {}
        (Kind::List(_), Value::Array(elements)) => {
            for element in elements.iter() {
                if let Value::Map(map) = element.value() {
                    collect_unknown(entries(map), table, "", unknown);
                }
            }
        }
        // A flow's jobs have their options in `input`.
        (_, Value::Map(map)) if field.name == "input" => collect_unknown(entries(map), table, "", unknown),
        (_, Value::Map(map)) => collect_unknown(entries(map), table, &format!("{prefix}{}.", field.name), unknown),
        _ => {}
    }
}
