//! Chooses the name that each of bunqueue's queues has here. Embedded bunqueue allows any name; Onceover does not.

use super::record::command;
use onceover_engine::model::import_log::{ImportKind, ImportLogEntry};
use onceover_engine::time::Timestamp;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// Leaves room for a numeric suffix within the 256 characters of a queue name.
const GENERATED_CHARS_MAX: usize = 240;
/// The most queue names that an error lists.
const LISTED_MAX: usize = 20;

/// Maps names in bunqueue to names here. Queues that are not listed keep their names.
#[derive(Debug, Default)]
pub struct QueueNames {
    chosen: BTreeMap<String, String>,
    /// The latest choice for each name in the import log.
    logged: BTreeMap<String, String>,
}

impl QueueNames {
    /// Applies the `requested` renames, and renames the remaining invalid names so that no two queues are merged. A name
    /// that an earlier import chose (`log`) is used again.
    ///
    /// # Errors
    /// A requested rename is invalid.
    pub fn choose(
        in_file: &[String],
        requested: &[(String, String)],
        local: &[Arc<str>],
        mut log: Vec<ImportLogEntry>,
    ) -> Result<QueueNames, String> {
        let in_file: BTreeSet<&str> = in_file.iter().map(String::as_str).collect();
        let mut chosen = validate(&in_file, requested)?;
        log.sort_by_key(|entry| entry.created_at);
        let logged: BTreeMap<_, _> =
            log.iter().map(|entry| (entry.name.to_string(), entry.queue.to_string())).collect();
        let mut taken: BTreeSet<String> = in_file.iter().map(|name| (*name).to_owned()).collect();
        taken.extend(local.iter().chain(log.iter().map(|entry| &entry.queue)).map(ToString::to_string));
        taken.extend(chosen.values().cloned());
        // Logging that the target of a requested merge keeps its name stops a later import from renaming it.
        for target in chosen.values().filter(|target| in_file.contains(target.as_str())).cloned().collect::<Vec<_>>() {
            chosen.entry(target.clone()).or_insert(target);
        }
        let (valid, invalid): (Vec<&str>, Vec<&str>) =
            in_file.iter().filter(|name| !chosen.contains_key(**name)).partition(|name| is_valid(name));
        // A queue that appeared after an earlier import may have the name that this import gave to another one.
        let earlier = invalid.iter().chain(&valid).filter_map(|name| logged.get(*name));
        let reused: BTreeSet<&str> = earlier.map(String::as_str).collect();
        let needs_choice = |name: &&str| logged.contains_key(*name) || reused.contains(name);
        for name in invalid.into_iter().chain(valid.into_iter().filter(needs_choice)) {
            let new_name = logged.get(name).cloned().unwrap_or_else(|| unused_name(name, &taken));
            taken.insert(new_name.clone());
            chosen.insert(name.to_owned(), new_name);
        }
        Ok(QueueNames { chosen, logged })
    }

    /// Returns the name that a queue has here.
    pub fn local<'a>(&'a self, name: &'a str) -> &'a str {
        self.chosen.get(name).map_or(name, String::as_str)
    }

    /// Returns the queues that get another name, as (old name, new name).
    pub fn renames(&self) -> Vec<(String, String)> {
        self.chosen.iter().filter(|(old, new)| old != new).map(|(old, new)| (old.clone(), new.clone())).collect()
    }

    /// Returns the choices that the import log does not have yet.
    pub fn log_entries(&self, now: Timestamp) -> impl Iterator<Item = ImportLogEntry> {
        let new = self.chosen.iter().filter(|(old, new)| self.logged.get(*old) != Some(new));
        new.map(move |(old, new)| ImportLogEntry {
            created_at: now,
            ..ImportLogEntry::new(ImportKind::Rename, old, new)
        })
    }
}

fn validate(in_file: &BTreeSet<&str>, requested: &[(String, String)]) -> Result<BTreeMap<String, String>, String> {
    let mut renames = BTreeMap::new();
    for (old, new) in requested {
        if !in_file.contains(old.as_str()) {
            let listed: Vec<String> = in_file.iter().take(LISTED_MAX).map(|name| format!("{name:?}")).collect();
            let listed = if listed.is_empty() { "none".to_owned() } else { listed.join(", ") };
            let more = if in_file.len() > LISTED_MAX { " and more" } else { "" };
            return Err(format!("--rename-queue: the database has no queue {old:?}. Its queues: {listed}{more}."));
        }
        if !is_valid(new) {
            return Err(format!(
                "--rename-queue: {new:?} is not a valid queue name. Use 1 to 256 of the characters A-Z, a-z, 0-9, \"_\", \"-\", \
                 \".\" and \":\"."
            ));
        }
        if let Some(other) = renames.insert(old.clone(), new.clone()).filter(|other| other != new) {
            return Err(format!("--rename-queue: {old:?} cannot be renamed to both {other:?} and {new:?}."));
        }
    }
    Ok(renames)
}

fn is_valid(name: &str) -> bool {
    command("Pause", |fields| fields.str("queue", name)).is_ok()
}

/// Joins the valid parts of a name with `-`, and appends a number if the result is taken.
fn unused_name(name: &str, taken: &BTreeSet<String>) -> String {
    let parts = name.split(|character: char| !is_valid(character.encode_utf8(&mut [0; 4])));
    let mut base = parts.filter(|part| !part.is_empty()).collect::<Vec<_>>().join("-");
    base.truncate(GENERATED_CHARS_MAX);
    if base.is_empty() {
        base = "queue".to_owned();
    }
    let (mut candidate, mut number) = (base.clone(), 1);
    while taken.contains(&candidate) {
        number += 1;
        candidate = format!("{base}-{number}");
    }
    candidate
}

#[cfg(test)]
mod queue_names_tests {
    use super::*;

    fn choose(in_file: &[&str], requested: &[(&str, &str)], earlier: &QueueNames) -> Result<QueueNames, String> {
        let in_file: Vec<String> = in_file.iter().map(ToString::to_string).collect();
        let requested: Vec<_> = requested.iter().map(|(old, new)| (old.to_string(), new.to_string())).collect();
        QueueNames::choose(&in_file, &requested, &["local-queue".into()], earlier.log_entries(Timestamp(1)).collect())
    }

    #[test]
    fn automatic_renames_never_merge_queues() {
        let long = "x".repeat(300);
        let in_file = ["a b", "a/b", "mails", "{mails}", "local queue", "日本", "", &long];
        let names = choose(&in_file, &[], &QueueNames::default()).unwrap();
        let expected = ["a-b", "a-b-2", "mails", "mails-2", "local-queue-2", "queue-2", "queue", &long[..240]];
        assert_eq!(in_file.map(|name| names.local(name)), expected);
    }

    #[test]
    fn a_later_import_keeps_earlier_choices() {
        let first = choose(&["a/b", "x y", "z"], &[("x y", "z")], &QueueNames::default()).unwrap();
        let in_file = ["a b", "a-b", "a/b", "x y", "z"];
        let second = choose(&in_file, &[], &first).unwrap();
        assert_eq!(in_file.map(|name| second.local(name)), ["a-b-2", "a-b-3", "a-b", "z", "z"]);
    }

    #[test]
    fn a_later_import_keeps_the_rename_of_a_valid_name() {
        let first = choose(&["orders"], &[("orders", "shop")], &QueueNames::default()).unwrap();
        let second = choose(&["orders", "shop"], &[], &first).unwrap();
        assert_eq!((second.local("orders"), second.local("shop")), ("shop", "shop-2"));
        assert_eq!(choose(&["orders"], &[("orders", "orders")], &first).unwrap().local("orders"), "orders");
    }

    #[test]
    fn requested_renames_are_validated() {
        let rename = |requested: &[(&str, &str)]| choose(&["a", "b"], requested, &QueueNames::default());
        let swapped = rename(&[("a", "b"), ("b", "a")]).unwrap();
        assert_eq!((swapped.local("a"), swapped.local("b")), ("b", "a"));
        assert!(rename(&[("c", "d")]).unwrap_err().contains(r#"no queue "c". Its queues: "a", "b"."#));
        assert!(rename(&[("a", "x y")]).unwrap_err().contains("not a valid queue name"));
        assert!(rename(&[("a", "c"), ("a", "d")]).unwrap_err().contains("both"));
    }
}
