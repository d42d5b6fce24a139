//! Decodes read-only queries for jobs, states, results, counts, logs, keys and metrics.

use super::fields::Fields;
use super::{DecodeContext, Result, engine, names};
use crate::msgpack::{Raw, Value};
use crate::request::{DecodeError, Monitor, Request};
use crate::schema::numbers as n;
use onceover_engine::api::command::{Command, Query};
use onceover_engine::api::view::KeyFilter;
use onceover_engine::model::ids::EntryId;
use onceover_engine::model::job_state::{JobState, ListState};
use onceover_engine::time::Millis;
use std::sync::Arc;

const WAIT_TIMEOUT_DEFAULT: Millis = Millis(30_000);
/// The default number of jobs or keys per page.
const PAGE_DEFAULT: usize = 100;

pub fn job(fields: &Fields<'_>, _: &mut DecodeContext) -> Result<Request> {
    let id = fields.job_id("id")?;
    engine(Command::Query(if fields.is_set("withVersion")? {
        Query::GetJobWithVersion { id }
    } else {
        Query::GetJob { id }
    }))
}

pub fn job_by_custom_id(fields: &Fields<'_>, _: &mut DecodeContext) -> Result<Request> {
    engine(Command::Query(Query::GetJobByCustomId { id: fields.job_id("customId")? }))
}

pub fn state(fields: &Fields<'_>, _: &mut DecodeContext) -> Result<Request> {
    engine(Command::Query(Query::GetState { id: fields.job_id("id")? }))
}

pub fn result(fields: &Fields<'_>, _: &mut DecodeContext) -> Result<Request> {
    engine(Command::Query(Query::GetResult { id: fields.job_id("id")? }))
}

pub fn progress(fields: &Fields<'_>, _: &mut DecodeContext) -> Result<Request> {
    engine(Command::Query(Query::GetProgress { id: fields.job_id("id")? }))
}

pub fn wait(fields: &Fields<'_>, _: &mut DecodeContext) -> Result<Request> {
    let id = fields.job_id("id")?;
    let timeout = fields.millis(&n::WAIT_TIMEOUT)?.unwrap_or(WAIT_TIMEOUT_DEFAULT);
    engine(Command::WaitJob { id, timeout })
}

pub fn jobs(fields: &Fields<'_>, _: &mut DecodeContext) -> Result<Request> {
    let queue = names::queue(fields)?;
    let mut states = Vec::new();
    let mut unknown = false;
    for text in state_texts(fields)? {
        match list_state(text) {
            Some(state) if !states.contains(&state) => states.push(state),
            Some(_) => {}
            None => unknown = true,
        }
    }
    engine(Command::Query(Query::GetJobs {
        queue,
        // An unknown state is ignored next to a known one. On its own, it must not be read as "all states".
        unknown_state: unknown && states.is_empty(),
        states,
        offset: fields.count("offset")?.unwrap_or(0),
        limit: fields.count("limit")?.unwrap_or(PAGE_DEFAULT),
        ascending: fields.flag("asc")?.unwrap_or(true),
    }))
}

/// Reads `state` as a string or an array of strings. Nil, an empty string and an empty array all give an empty list.
fn state_texts<'a>(fields: &Fields<'a>) -> Result<Vec<&'a str>> {
    match fields.non_nil("state") {
        Some(Value::Array(_)) => fields.texts("state"),
        None | Some(_) => Ok(fields.non_empty_text("state")?.into_iter().collect()),
    }
}

fn list_state(text: &str) -> Option<ListState> {
    match text {
        "paused" => Some(ListState::Paused),
        text => JobState::parse(text).map(ListState::State),
    }
}

pub fn job_counts(fields: &Fields<'_>, _: &mut DecodeContext) -> Result<Request> {
    engine(Command::Query(Query::GetJobCounts { queue: names::queue(fields)? }))
}

pub fn counts_per_priority(fields: &Fields<'_>, _: &mut DecodeContext) -> Result<Request> {
    engine(Command::Query(Query::GetCountsPerPriority { queue: names::queue(fields)? }))
}

pub fn count(fields: &Fields<'_>, _: &mut DecodeContext) -> Result<Request> {
    engine(Command::Query(Query::Count { queue: names::queue(fields)? }))
}

pub fn logs(fields: &Fields<'_>, _: &mut DecodeContext) -> Result<Request> {
    engine(Command::Query(Query::GetLogs {
        id: fields.job_id("id")?,
        start: fields.count("start")?.unwrap_or(0),
        end: fields.number(&n::LOGS_END)?.map(|end| end.floor() as i64),
    }))
}

pub fn deduplication_job_id(fields: &Fields<'_>, _: &mut DecodeContext) -> Result<Request> {
    let queue = names::queue(fields)?;
    engine(Command::Query(Query::GetDeduplicationJobId { queue, key: deduplication_key(fields)? }))
}

/// Reads `deduplicationId`. An empty string is accepted, although no job can hold that key.
pub fn deduplication_key(fields: &Fields<'_>) -> Result<Arc<str>> {
    let is_text = fields.raw("deduplicationId").is_some_and(|field| matches!(field.value(), Value::Str(_)));
    match fields.ident("deduplicationId")? {
        None if is_text => Ok(Arc::from("")),
        None => Err(fields.required("deduplicationId")),
        Some(key) => Ok(Arc::from(&*key)),
    }
}

pub fn deduplication_keys(fields: &Fields<'_>, _: &mut DecodeContext) -> Result<Request> {
    let queue = match fields.non_empty_text("queue")? {
        Some(_) => Some(names::queue(fields)?),
        None => None,
    };
    let key = fields.ident("key")?.map(|key| Arc::from(&*key));
    if key.is_some() && queue.is_none() {
        return Err(DecodeError::invalid("queue is required if key is set"));
    }
    let after = fields.count("after")?.map(|after| EntryId(after as u64));
    engine(Command::Query(Query::ListDeduplicationKeys {
        filter: Box::new(KeyFilter { queue, key, after }),
        offset: fields.count("offset")?.unwrap_or(0),
        limit: fields.count("limit")?.unwrap_or(PAGE_DEFAULT),
    }))
}

/// Requests the broker's totals if both `queue` and `type` are missing, and otherwise the metrics of one queue.
pub fn metrics(fields: &Fields<'_>, _: &mut DecodeContext) -> Result<Request> {
    let kind = fields.non_nil("type");
    if fields.non_nil("queue").is_none() {
        return match kind {
            None => Ok(Request::Monitor(Monitor::Metrics)),
            Some(_) => Err(DecodeError::invalid("Metrics queue is required")),
        };
    }
    let queue = names::queue(fields)?;
    let start = series_index(fields, "start", 0)?.unwrap_or(0);
    let end = series_index(fields, "end", -1)?;
    let failed = match kind {
        None | Some(Value::Str(b"completed")) => false,
        Some(Value::Str(b"failed")) => true,
        Some(_) => return Err(DecodeError::invalid("Metrics type must be 'completed' or 'failed'")),
    };
    Ok(Request::Monitor(Monitor::QueueMetrics { queue, failed, start, end }))
}

/// Reads an index into a metrics series. Returns `None` for -1, where that is allowed.
fn series_index(fields: &Fields<'_>, name: &str, min: i64) -> Result<Option<usize>> {
    let Some(value) = fields.raw(name).map(Raw::value) else { return Ok(None) };
    match value.integer() {
        Some(number) if number >= min => Ok(usize::try_from(number).ok()),
        Some(_) | None => Err(fields.must_be(name, "a non-negative safe integer")),
    }
}
