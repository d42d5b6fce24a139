//! Decodes `PUSHF` and the commands that read or change flow links (docs/protocol.md, "Flows").
//!
//! This module validates each job of a `PUSHF`, and checks that its payload and its options name the same links. The engine checks that the
//! links form a tree.

use super::add::{add, with_add};
use super::fields::{Fields, utf8};
use super::{DecodeContext, Result, engine, names, unknown};
use crate::limits::{FLOW_JOBS_MAX, FLOW_RECORD_BYTES_MAX, ID_CHARS_MAX, NAME_CHARS_MAX};
use crate::markers::CHILDREN_IDS;
use crate::msgpack::{Raw, Value};
use crate::request::{DecodeError, Request};
use crate::schema::numbers as n;
use onceover_engine::api::command::{Command, FlowCommand, FlowJob};
use onceover_engine::model::ids::JobId;
use onceover_engine::model::limits::RESPONSE_BYTES_MAX;
use std::collections::HashMap;
use std::sync::Arc;

const POLICIES: [&str; 4] =
    ["failParentOnFailure", "removeDependencyOnFailure", "continueParentOnFailure", "ignoreDependencyOnFailure"];

fn invalid<T>(text: impl Into<String>) -> Result<T> {
    Err(DecodeError::invalid(text))
}

pub fn push(fields: &Fields<'_>, ctx: &mut DecodeContext) -> Result<Request> {
    flow(fields, ctx).map_err(|error| with_add(error, fields, fields, "customId"))
}

fn flow(fields: &Fields<'_>, ctx: &mut DecodeContext) -> Result<Request> {
    let jobs = match fields.non_nil("jobs") {
        Some(Value::Array(jobs)) => jobs,
        Some(_) | None => return invalid("flow jobs must be an array"),
    };
    if jobs.len() > FLOW_JOBS_MAX {
        return invalid(format!("flow exceeds the {FLOW_JOBS_MAX} job limit"));
    }
    // The response includes the jobs and must fit in one frame, so reject a flow whose response could not be sent.
    let request_bytes = fields.raw("jobs").map_or(0, |raw| raw.bytes().len());
    if request_bytes + jobs.len() * FLOW_RECORD_BYTES_MAX > RESPONSE_BYTES_MAX {
        return invalid("flow data is too large (max 64MB per atomic batch)");
    }
    let mut planned = Vec::with_capacity(jobs.len());
    for (at, raw) in jobs.iter().enumerate() {
        let Value::Map(map) = raw.value() else { return invalid(format!("flow jobs[{at}] must be an object")) };
        let entry = Fields::new(map, "")?;
        planned.push(job(&entry, ctx).map_err(|error| with_add(error, &entry, &entry, "customId"))?);
    }
    check_markers(&planned)?;
    engine(Command::Flow(FlowCommand::Push(planned)))
}

fn job(fields: &Fields<'_>, ctx: &mut DecodeContext) -> Result<FlowJob> {
    let id = planned_id(fields)?;
    let queue = match fields.raw("queue").map(Raw::value) {
        Some(Value::Str(text)) => utf8(text)?,
        Some(_) | None => return invalid("invalid flow queue: "),
    };
    if names::check_queue(queue).is_err() {
        return invalid(format!("invalid flow queue: {queue}"));
    }
    let Some(Value::Map(input)) = fields.non_nil("input") else {
        return invalid(format!("flow job input is invalid: {id}"));
    };
    let input = Fields::new(input, "")?;
    let replay_of = fields.integer(&n::REPLAY_OF)?.map(i64::unsigned_abs);
    let planned = check_input(&input, id).and_then(|()| add(&input, queue, "customId", &unknown::BATCH_JOB, ctx));
    match planned {
        Ok(add) => Ok(FlowJob { id: JobId::parse(id), add, replay_of }),
        Err(error) => Err(with_add(error, fields, &input, "customId")),
    }
}

/// Reads the ID that the client assigned to a job.
fn planned_id<'a>(fields: &Fields<'a>) -> Result<&'a str> {
    let Some(Value::Str(bytes)) = fields.raw("id").map(Raw::value) else {
        return invalid("flow job id must be a string");
    };
    match std::str::from_utf8(bytes) {
        Ok(id) if names::longer_than(id, ID_CHARS_MAX) => {
            invalid(format!("flow job id must be at most {ID_CHARS_MAX} characters"))
        }
        Ok(id) if id.contains(':') => invalid("flow job id cannot contain a colon"),
        Ok(id) if !id.is_empty() => Ok(id),
        Ok(_) | Err(_) => invalid("flow job id is invalid or is not well-formed Unicode"),
    }
}

/// Applies the extra validation for an add inside a flow.
fn check_input(input: &Fields<'_>, id: &str) -> Result<()> {
    if input.non_nil("customId").is_some_and(|custom| custom != Value::Str(id.as_bytes())) {
        return invalid(format!("custom id does not match planned id: {id}"));
    }
    if input.non_nil("parentId").is_some_and(|parent| !is_id(parent)) {
        return invalid(format!("flow parent id is invalid: {id}"));
    }
    for name in ["dependsOn", "childrenIds"] {
        let is_list = |value| matches!(value, Value::Array(ids) if ids.iter().all(|id| is_id(id.value())));
        if input.non_nil(name).is_some_and(|value| !is_list(value)) {
            return invalid(format!("{name} must be an array of valid string job ids"));
        }
    }
    if !matches!(input.non_nil("data"), Some(Value::Map(_))) {
        return invalid("flow job data must be an object");
    }
    let mut policies = 0;
    for name in POLICIES {
        policies += usize::from(input.has_option(name)?);
    }
    let is_tag = |tag: Raw<'_>| {
        matches!(tag.value(), Value::Str(text)
        if std::str::from_utf8(text).is_ok_and(|text| !names::longer_than(text, NAME_CHARS_MAX)))
    };
    if input.non_nil("tags").is_some_and(|tags| !matches!(tags, Value::Array(tags) if tags.iter().all(is_tag))) {
        return invalid("tags must be an array of strings of at most 256 characters");
    }
    if input.non_nil("repeat").is_some() {
        return invalid("repeat is not supported inside an atomic flow");
    }
    if input.non_nil("uniqueKey").is_some()
        || input.non_nil("dedup").is_some()
        || input.non_nil("deduplication").is_some()
    {
        return invalid("deduplication is not supported inside an atomic flow");
    }
    if input.non_nil("debounceId").is_some() || input.non_nil("debounceTtl").is_some() {
        return invalid("debounce is not supported inside an atomic flow");
    }
    match policies {
        0 => Ok(()),
        1 if input.non_nil("parentId").is_some() => Ok(()),
        1 => invalid("a flow failure policy requires a parent"),
        _ => invalid("flow failure policies are mutually exclusive"),
    }
}

fn is_id(value: Value<'_>) -> bool {
    let Value::Str(bytes) = value else { return false };
    std::str::from_utf8(bytes).is_ok_and(|id| !id.is_empty() && !names::longer_than(id, ID_CHARS_MAX))
}

/// Checks that each payload's markers match the job's links, because clients read the links from the payload.
fn check_markers(jobs: &[FlowJob]) -> Result<()> {
    let queues: HashMap<&JobId, &Arc<str>> = jobs.iter().map(|job| (&job.id, &job.add.spec.queue)).collect();
    for FlowJob { id, add, .. } in jobs {
        let Some(rare) = add.spec.rare.as_deref() else { continue };
        // The engine rejects a parent that is not in the flow.
        if let Some((parent, queue)) = rare.parent_id.as_ref().and_then(|parent| queues.get_key_value(parent))
            && rare.parent_queue.as_ref() != Some(*queue)
        {
            return invalid(format!("flow child {id} metadata does not match parent {parent}"));
        }
        let named = || {
            let Value::Map(data) = Raw::parse(add.data.as_deref()?).ok()?.value() else { return None };
            let Value::Array(ids) = data.get(CHILDREN_IDS)?.value() else { return None };
            let text = |id: Raw<'_>| match id.value() {
                Value::Str(text) => std::str::from_utf8(text).ok().map(JobId::parse),
                _ => None,
            };
            ids.iter().map(text).collect::<Option<Vec<JobId>>>()
        };
        if !rare.children_ids.is_empty() && named().as_ref() != Some(&rare.children_ids) {
            return invalid(format!("flow parent {id} children does not match the canonical flow topology"));
        }
    }
    Ok(())
}

pub fn update_parent(fields: &Fields<'_>, _: &mut DecodeContext) -> Result<Request> {
    engine(Command::Flow(FlowCommand::UpdateParent {
        child: fields.job_id("childId")?,
        parent: fields.job_id("parentId")?,
    }))
}

pub fn children_values(fields: &Fields<'_>, _: &mut DecodeContext) -> Result<Request> {
    engine(Command::Flow(FlowCommand::ChildrenValues(fields.job_id("id")?)))
}

pub fn failed_children_values(fields: &Fields<'_>, _: &mut DecodeContext) -> Result<Request> {
    engine(Command::Flow(FlowCommand::FailedChildren(fields.job_id("id")?)))
}

pub fn ignored_children_failures(fields: &Fields<'_>, _: &mut DecodeContext) -> Result<Request> {
    engine(Command::Flow(FlowCommand::IgnoredChildren(fields.job_id("id")?)))
}

pub fn remove_child_dependency(fields: &Fields<'_>, _: &mut DecodeContext) -> Result<Request> {
    engine(Command::Flow(FlowCommand::RemoveChildDependency(fields.job_id("id")?)))
}

pub fn remove_unprocessed_children(fields: &Fields<'_>, _: &mut DecodeContext) -> Result<Request> {
    engine(Command::Flow(FlowCommand::RemoveUnprocessedChildren(fields.job_id("id")?)))
}
