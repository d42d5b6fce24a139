//! What a queue takes for a repeat where programs say nothing about it themselves (docs/dedup.md, "Rules").

use crate::model::job_spec::{Add, DedupRequest, JobSpec};
use crate::time::Millis;
use serde::{Deserialize, Serialize};
use std::fmt;
use std::sync::Arc;

/// Parts of the data that a rule names, at most.
pub const RULE_PARTS_MAX: usize = 16;
/// Characters of a part, at most.
pub const RULE_PART_CHARS_MAX: usize = 256;
/// Maximum number of levels in a field path: `data.object.id` has three.
pub const RULE_PATH_LEVELS_MAX: usize = 10;

/// The rule of one queue. Its JSON form is the same wherever it is read and written; `ttl`, `extend` and `replace` mean what they
/// mean beside a key.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DeduplicationRule {
    pub queue: Arc<str>,
    /// The parts of the data in which two adds are equal, ascending; `customer.id` is a member of a member. None = all data.
    #[serde(default)]
    pub same: Option<Vec<Arc<str>>>,
    /// For how long a repeat is one, at least 1 ms; none = until the job ends.
    #[serde(default)]
    pub ttl: Option<Millis>,
    /// A repeat starts that time anew.
    #[serde(default)]
    pub extend: bool,
    /// A repeat takes the place of the job before.
    #[serde(default)]
    pub replace: bool,
    /// Every add still makes a job; the log of adds says what the rule would have done.
    #[serde(default)]
    pub mark: bool,
}

/// Why a rule cannot be meant: the field and the cause.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BadRule(String);

impl fmt::Display for BadRule {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(&self.0)
    }
}

impl std::error::Error for BadRule {}

impl DeduplicationRule {
    /// The rule with its parts in order, if it can be meant.
    ///
    /// # Errors
    /// The text names the first field that is wrong.
    pub fn checked(mut self) -> Result<DeduplicationRule, BadRule> {
        let bad = |text: String| Err(BadRule(text));
        if let Some(parts) = &mut self.same {
            if parts.is_empty() {
                return bad(
                    "same must list at least one payload field; omit it to compare the entire payload".to_owned()
                );
            }
            if parts.len() > RULE_PARTS_MAX {
                return bad(format!("same must list at most {RULE_PARTS_MAX} fields"));
            }
            for (at, path) in parts.iter().enumerate() {
                check_path(path).map_err(|cause| BadRule(format!("same[{at}] {cause}")))?;
            }
            parts.sort_unstable();
            parts.dedup();
        }
        match self.ttl {
            Some(ttl) if ttl < Millis(1) => bad("ttl must be at least 1".to_owned()),
            Some(ttl) if ttl > Millis::YEAR => bad(format!("ttl must be at most {}", Millis::YEAR.0)),
            None if self.extend => bad("extend requires a ttl".to_owned()),
            _ if self.extend && self.replace => bad("extend and replace are mutually exclusive".to_owned()),
            Some(_) | None => Ok(self),
        }
    }

    /// Has an add with a key of the rule ask for what the rule does with repeats.
    pub fn ask(&self, add: &mut Add) {
        let DeduplicationRule { queue: _, same, ttl, extend, replace, mark: _ } = self;
        if add.dedup_key.as_deref().is_some_and(is_key_of_rule) {
            let (from_hash, ttl, extend, replace) = (same.is_none(), *ttl, *extend, *replace);
            let dedup = DedupRequest { from_hash, ttl, extend, replace, keep_last: false };
            add.spec = Arc::new(JobSpec { dedup, ..JobSpec::clone(&add.spec) });
        }
    }
}

/// Whether a rule is for such an add: not for one with a key or a job id of its own, nor for one that belongs to a tree of jobs
/// or repeats by itself.
#[must_use]
pub fn is_for(add: &Add) -> bool {
    let stands_alone = add.spec.rare.as_ref().is_none_or(|rare| {
        let has_family = rare.parent_id.is_some() || !rare.depends_on.is_empty() || !rare.children_ids.is_empty();
        !has_family && rare.repeat.is_none() && rare.schedule.is_none()
    });
    stands_alone && add.custom_id.is_none() && add.dedup_key.as_deref().is_none_or(is_key_of_rule)
}

/// The add as its program sent it, without what a rule gave it.
#[must_use]
pub fn as_sent(mut add: Add) -> Add {
    add.set_rule_skipped(None);
    add.set_fault(None);
    if !add.dedup_key.as_deref().is_some_and(is_key_of_rule) {
        return add;
    }
    let spec = JobSpec { dedup: DedupRequest::default(), ..JobSpec::clone(&add.spec) };
    Add { spec: Arc::new(spec), dedup_key: None, ..add }
}

/// Checks that a rule can name a field by this path.
///
/// # Errors
/// The cause, worded to follow the name of the rule's field.
pub fn check_path(path: &str) -> Result<(), String> {
    if path.split('.').any(str::is_empty) {
        return Err("must be a field name, such as `invoice` or `customer.id`".to_owned());
    }
    if path.chars().count() > RULE_PART_CHARS_MAX {
        return Err(format!("must have at most {RULE_PART_CHARS_MAX} characters"));
    }
    if path.contains([',', ';']) {
        return Err(format!(
            "must be one field, not `{path}`. List each field separately: [\"a\", \"b\"], or --same a,b"
        ));
    }
    if path.split(['.', '[', ']']).any(|level| level == "*") {
        return Err(format!(
            "cannot contain a wildcard: `{path}`. Name the whole list, or one element as in `items.0.id`"
        ));
    }
    if path.split(['.', '[']).count() > RULE_PATH_LEVELS_MAX {
        return Err(format!("must have at most {RULE_PATH_LEVELS_MAX} levels"));
    }
    Ok(())
}

/// What the keys of rules begin and end with, so that they are told from those of programs.
const KEY_START: &str = "rule:[";
const KEY_END: &str = "]";

/// The key that stands for `text`.
#[must_use]
pub fn key_of_rule(text: &str) -> String {
    [KEY_START, text, KEY_END].concat()
}

/// Whether a rule made this key.
#[must_use]
pub fn is_key_of_rule(key: &str) -> bool {
    key.starts_with(KEY_START) && key.ends_with(KEY_END)
}

#[cfg(test)]
#[path = "deduplication_rule_tests.rs"]
mod deduplication_rule_tests;
