//! The key that a queue's rule gives to an add: equal for two adds that the rule takes for the same.

use crate::canonical::{Canonical, sha256};
use crate::field_path::field_at;
use crate::msgpack::Raw;
use onceover_engine::model::add_notes::SkipCause;
use onceover_engine::model::deduplication_rule::{DeduplicationRule, key_of_rule};
use std::sync::Arc;

/// What is longer than its hash is replaced by it.
const TEXT_BYTES_MAX: usize = 64;
/// Data that is absent reads as null, as with `hash: true`.
const NIL: &[u8] = &[0xc0];

/// The key of an add with this job name and these MessagePack data. Jobs of different names do different things, so they are
/// never the same.
///
/// `data` must hold the digits that were sent, see [`crate::long_integer::exact_payload`].
///
/// # Errors
/// Why the rule cannot be applied. Such an add creates a job of its own.
pub fn rule_key(rule: &DeduplicationRule, name: &str, data: Option<&[u8]>) -> Result<String, SkipCause> {
    let data = data.unwrap_or(NIL);
    let mut text = serde_json::to_string(name).map_err(|_| SkipCause::NotText)?;
    match &rule.same {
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
    Ok(key_of_rule(&text))
}

fn append(text: &mut String, value: &[u8], path: Option<&Arc<str>>) -> Result<(), SkipCause> {
    let canonical = Canonical::of(value, usize::MAX).map_err(|_| SkipCause::NotText)?;
    if canonical.least_imprecise.is_some() {
        return Err(SkipCause::Imprecise(path.cloned()));
    }
    text.push(',');
    text.push_str(&canonical.json);
    Ok(())
}
