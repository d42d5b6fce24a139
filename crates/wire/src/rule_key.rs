//! Derives an add's deduplication key from its queue's rule. Adds that the rule considers duplicates get the same key.

use crate::canonical::{Canonical, sha256};
use crate::field_path::field_at;
use crate::long_integer::exact_payload;
use crate::msgpack::Raw;
use onceover_engine::model::add_notes::{RuleSkipped, SkipCause};
use onceover_engine::model::deduplication_rule::{DeduplicationRule, applies_to, format_rule_key};
use onceover_engine::model::job_spec::Add;
use std::sync::Arc;

/// Text that is longer than its hash is replaced by the hash.
const TEXT_BYTES_MAX: usize = 64;
/// A missing payload counts as null, as with `hash: true`.
const NIL: &[u8] = &[0xc0];

/// Returns the key for an add with this job name and MessagePack payload. Jobs with different names do different work, so they are never
/// duplicates.
///
/// `data` must contain the original digits of long integers (see [`crate::long_integer::exact_payload`]).
///
/// # Errors
/// The rule cannot be applied, in which case the add creates a new job.
pub fn rule_key(rule: &DeduplicationRule, name: &str, data: Option<&[u8]>) -> Result<String, SkipCause> {
    let data = data.unwrap_or(NIL);
    let mut text = serde_json::to_string(name).map_err(|_| SkipCause::NotText)?;
    match &rule.fields {
        None => append(&mut text, data, None)?,
        Some(paths) => {
            let data = Raw::parse(data).ok();
            for path in paths {
                let value = data.and_then(|data| field_at(data, path));
                let value = value.ok_or_else(|| SkipCause::Missing(Arc::clone(path)))?;
                append(&mut text, value.bytes(), Some(path))?;
            }
        }
    }
    let text = if text.len() > TEXT_BYTES_MAX { sha256(&text) } else { text };
    Ok(format_rule_key(&text))
}

/// Gives each add that the rule applies to its key, or records why the rule was skipped.
pub fn assign_rule_keys(rule: &DeduplicationRule, adds: &mut [Add]) {
    for add in adds.iter_mut().filter(|add| applies_to(add)) {
        let data = add.data.as_deref().map(|data| exact_payload(add, data));
        let key = rule_key(rule, &add.spec.name, data.as_deref());
        // A replayed job has only its rounded payload, but brings the key that the rule made of the exact digits.
        if matches!(key, Err(SkipCause::Imprecise(_))) && add.dedup_key.is_some() {
            continue;
        }
        add.dedup_key = key.as_deref().ok().map(Arc::from);
        add.set_rule_skipped(key.err().map(|cause| RuleSkipped { cause, dry_run: rule.dry_run }));
    }
}

fn append(text: &mut String, value: &[u8], path: Option<&Arc<str>>) -> Result<(), SkipCause> {
    let canonical = Canonical::of(value, usize::MAX).map_err(|_| SkipCause::NotText)?;
    if canonical.smallest_imprecise.is_some() {
        return Err(SkipCause::Imprecise(path.cloned()));
    }
    text.push(',');
    text.push_str(&canonical.json);
    Ok(())
}
