//! Decodes the group commands and the group options of a pull (docs/protocol.md, "Groups").

use super::fields::{Fields, utf8};
use super::{DecodeContext, Result, engine, names};
use crate::limits::NAME_CHARS_MAX;
use crate::msgpack::Value;
use crate::request::{DecodeError, Request};
use crate::schema::Number;
use onceover_engine::api::command::{Command, GroupAction, GroupCommand};
use onceover_engine::model::settings::{Affinity, GroupLimits, GroupOptions, Rate};
use onceover_engine::time::Millis;
use std::sync::Arc;

pub fn total_job_count(fields: &Fields<'_>, _: &mut DecodeContext) -> Result<Request> {
    engine(Command::Group(GroupCommand::TotalJobCount { queue: names::queue(fields)? }))
}

pub fn jobs_count(fields: &Fields<'_>, _: &mut DecodeContext) -> Result<Request> {
    group_command(fields, |_| Ok(GroupAction::JobsCount))
}

pub fn active_count(fields: &Fields<'_>, _: &mut DecodeContext) -> Result<Request> {
    group_command(fields, |_| Ok(GroupAction::ActiveCount))
}

pub fn set_rate(fields: &Fields<'_>, _: &mut DecodeContext) -> Result<Request> {
    group_command(fields, |fields| Ok(GroupAction::SetRate(rate(fields)?)))
}

pub fn rate_limit(fields: &Fields<'_>, _: &mut DecodeContext) -> Result<Request> {
    group_command(fields, |_| Ok(GroupAction::Rate))
}

pub fn remove_rate(fields: &Fields<'_>, _: &mut DecodeContext) -> Result<Request> {
    group_command(fields, |_| Ok(GroupAction::RemoveRate))
}

pub fn rate_ttl(fields: &Fields<'_>, _: &mut DecodeContext) -> Result<Request> {
    group_command(fields, |fields| match fields.non_nil("maxJobs") {
        None => Ok(GroupAction::RateTtl(None)),
        Some(_) => Ok(GroupAction::RateTtl(Some(positive(fields, "maxJobs")?))),
    })
}

pub fn set_concurrency(fields: &Fields<'_>, _: &mut DecodeContext) -> Result<Request> {
    group_command(fields, |fields| Ok(GroupAction::SetConcurrency(positive(fields, "concurrency")?)))
}

pub fn concurrency(fields: &Fields<'_>, _: &mut DecodeContext) -> Result<Request> {
    group_command(fields, |_| Ok(GroupAction::Concurrency))
}

pub fn remove_concurrency(fields: &Fields<'_>, _: &mut DecodeContext) -> Result<Request> {
    group_command(fields, |_| Ok(GroupAction::RemoveConcurrency))
}

pub fn pause(fields: &Fields<'_>, _: &mut DecodeContext) -> Result<Request> {
    group_command(fields, |_| Ok(GroupAction::Pause))
}

pub fn resume(fields: &Fields<'_>, _: &mut DecodeContext) -> Result<Request> {
    group_command(fields, |_| Ok(GroupAction::Resume))
}

pub fn is_paused(fields: &Fields<'_>, _: &mut DecodeContext) -> Result<Request> {
    group_command(fields, |_| Ok(GroupAction::IsPaused))
}

pub fn rate_limit_for(fields: &Fields<'_>, _: &mut DecodeContext) -> Result<Request> {
    group_command(fields, |fields| Ok(GroupAction::RateLimitFor(duration(fields)?)))
}

fn group_command(fields: &Fields<'_>, action: impl FnOnce(&Fields<'_>) -> Result<GroupAction>) -> Result<Request> {
    let queue = names::queue(fields)?;
    let Some(id) = fields.non_nil("groupId") else { return Err(fields.required("groupId")) };
    let group = group_id(fields, id)?;
    engine(Command::Group(GroupCommand::Single { queue, group, action: action(fields)? }))
}

/// Validates the value of a `groupId` field.
pub fn group_id(fields: &Fields<'_>, value: Value<'_>) -> Result<Arc<str>> {
    let Value::Str(text) = value else { return Err(fields.must_be("groupId", "a string")) };
    let text = utf8(text)?;
    if text.is_empty() {
        return Err(fields.must_be("groupId", "a non-empty string"));
    } else if names::longer_than(text, NAME_CHARS_MAX) {
        return Err(fields.must_be("groupId", "at most 256 characters"));
    } else if text.contains('\0') {
        return Err(DecodeError::in_field("groupId", "groupId must not contain NUL characters"));
    }
    Ok(Arc::from(text))
}

/// Reads the `group` field of a pull.
pub fn group_options(fields: &Fields<'_>) -> Result<Option<Arc<GroupOptions>>> {
    let Some(raw) = fields.raw("group") else { return Ok(None) };
    let Value::Map(map) = raw.value() else { return Err(fields.must_be("group", "an object")) };
    let group = Fields::new(map, "group.")?;
    let affinity = match group.raw("affinity").map(|raw| raw.value()) {
        None => Affinity::Any,
        Some(Value::Nil) => Affinity::Ungrouped,
        Some(Value::Str(text)) => Affinity::Group(Arc::from(utf8(text)?)),
        Some(_) => return Err(group.must_be("affinity", "a string or null")),
    };
    let concurrency = match group.non_nil("concurrency") {
        None => None,
        Some(_) => Some(positive(&group, "concurrency")?),
    };
    let rate = match group.map("limit", "group.limit.")? {
        None => None,
        Some(limit) => Some(rate(&limit)?),
    };
    let options = GroupOptions { affinity, limits: GroupLimits { concurrency, rate } };
    Ok(Some(options).filter(|options| *options != GroupOptions::default()).map(Arc::new))
}

fn rate(fields: &Fields<'_>) -> Result<Rate> {
    Ok(Rate { max: positive(fields, "max")?, duration: duration(fields)? })
}

fn duration(fields: &Fields<'_>) -> Result<Millis> {
    positive(fields, "duration").map(|duration| Millis(duration.cast_signed()))
}

fn positive(fields: &Fields<'_>, name: &'static str) -> Result<u64> {
    match fields.integer(&Number::positive_integer(name)) {
        Ok(Some(number)) => Ok(number.unsigned_abs()),
        Ok(None) | Err(_) => Err(fields.must_be(name, "a positive safe integer")),
    }
}
