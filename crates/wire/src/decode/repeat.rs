//! Decodes the `repeat` option of an add, which makes a job create its successor when it completes.

use super::Result;
use super::fields::Fields;
use crate::request::DecodeError;
use crate::schema::{Number, numbers as n};
use onceover_engine::model::job_spec::{RareOptions, Repeat};
use onceover_engine::model::schedule::Timing;
use onceover_engine::time::calendar::Pattern;
use onceover_engine::time::{Millis, Timestamp};
use std::sync::Arc;

/// Reads `repeat`. The engine validates the time zone name, because it has the time zone rules.
pub fn repeat(fields: &Fields<'_>) -> Result<Option<Repeat>> {
    let Some(options) = fields.map("repeat", "repeat.")? else { return Ok(None) };
    if options.non_nil("every").is_some() == options.non_nil("pattern").is_some() {
        return Err(DecodeError::in_field("repeat", "repeat requires exactly one of every or pattern"));
    }
    let timing = timing(&options)?;
    Ok(Some(Repeat {
        timing,
        limit: options.integer(&n::REPEAT_LIMIT)?.map(|limit| limit as u64),
        count: options.integer(&n::REPEAT_COUNT)?.unwrap_or(0) as u64,
        immediately: options.flag("immediately")?,
        start: timestamp(&options, &n::REPEAT_START)?,
        end: timestamp(&options, &n::REPEAT_END)?,
        offset: offset(&options)?,
        job_id: options.ident("jobId")?.filter(|id| !id.is_empty()).map(|id| Arc::from(&*id)),
    }))
}

fn timing(options: &Fields<'_>) -> Result<Timing> {
    let bad = |reason| DecodeError::in_field("repeat.pattern", format!("Invalid repeat pattern: {reason}"));
    let zone = options.non_empty_text("tz")?;
    if options.non_nil("pattern").is_some() {
        let text = options.text("pattern")?.unwrap_or_default();
        return Pattern::parse(text, zone).map(Timing::Calendar).map_err(bad);
    }
    match options.number(&n::REPEAT_EVERY) {
        // Use at least 1ms, because zero would mean no interval.
        Ok(Some(every)) if every > 0.0 => Ok(Timing::Every(Millis((every.floor() as i64).max(1)))),
        Ok(_) | Err(_) => Err(options.must_be("every", "a positive finite number")),
    }
}

fn offset(options: &Fields<'_>) -> Result<Millis> {
    let Number { name, min, max, .. } = n::REPEAT_OFFSET;
    options.number(&Number::any(name)).map_err(|_| options.must_be(name, "a finite number"))?;
    let offset = options.millis(&n::REPEAT_OFFSET).map(Option::unwrap_or_default);
    offset.map_err(|_| options.must_be(name, &format!("between {min} and {max}")))
}

fn timestamp(options: &Fields<'_>, field: &Number) -> Result<Option<Timestamp>> {
    options.timestamp(field).map_err(|_| options.must_be(field.name, "a finite timestamp"))
}

/// Rejects a repeating job with a custom ID, which its successor could not reuse, or with links, which it would not inherit.
pub fn check_no_id_or_links(rare: &RareOptions, has_custom_id: bool) -> Result<()> {
    if has_custom_id {
        let text = "repeat jobs cannot use JobOptions.jobId; use repeat.jobId instead";
        return Err(DecodeError::in_field("repeat", text));
    }
    if rare.parent_id.is_some() || !rare.depends_on.is_empty() || !rare.children_ids.is_empty() {
        let text = "repeat jobs cannot participate in parent or dependency relationships";
        return Err(DecodeError::in_field("repeat", text));
    }
    Ok(())
}
