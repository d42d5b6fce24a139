//! Decodes the worker commands: pull, acknowledge, fail, heartbeat and register.

use super::fields::{Fields, utf8};
use super::names::{self, claim};
use super::{DecodeContext, Result, engine, group};
use crate::canonical::canonical_json;
use crate::msgpack::{Array, Raw, Value};
use crate::request::{DecodeError, Request};
use crate::schema::{Number, numbers as n};
use onceover_engine::api::command::Command;
use onceover_engine::api::worker_command::{Ack, Claim, Fail, Pull, Renewal, WorkerInfo};
use onceover_engine::model::ids::JobId;
use onceover_engine::model::limits::STACK_LINES_MAX;
use onceover_engine::time::Millis;
use std::sync::Arc;

const LOCK_TTL_DEFAULT: Millis = Millis(30_000);
/// The size limit for the JSON form of a `FAIL` error that is not a string.
const ERROR_JSON_BYTES_MAX: usize = 64 * 1024;

pub fn pull(fields: &Fields<'_>, _: &mut DecodeContext) -> Result<Request> {
    engine(Command::Pull(pull_options(fields, 1, false)?))
}

pub fn pull_bulk(fields: &Fields<'_>, _: &mut DecodeContext) -> Result<Request> {
    let pull = pull_options(fields, 1, true)?;
    let count = fields.number(&n::PULL_COUNT)?.ok_or_else(|| fields.required("count"))?;
    engine(Command::Pull(Pull { count: count.ceil() as u32, ..pull }))
}

fn pull_options(fields: &Fields<'_>, count: u32, bulk: bool) -> Result<Pull> {
    let queue = names::queue(fields)?;
    let timeout = fields.millis(&n::PULL_TIMEOUT)?.unwrap_or_default();
    Ok(Pull {
        queue,
        count,
        bulk,
        timeout,
        owner: fields.non_empty_text("owner")?.map(Arc::from),
        lock_ttl: fields.millis(&n::LOCK_TTL)?.unwrap_or(LOCK_TTL_DEFAULT),
        detach: fields.is_set("detach")?,
        group: group::group_options(fields)?,
    })
}

pub fn ack(fields: &Fields<'_>, _: &mut DecodeContext) -> Result<Request> {
    let Claim { id, token } = claim(fields)?;
    let result = fields.raw("result").map(names::payload);
    // Unlike the job option, this accepts only `true`, so that an unexpected value cannot discard a result.
    let remove = fields.non_nil("removeOnComplete") == Some(Value::Bool(true));
    engine(Command::Ack(Ack { id, token, result, remove }))
}

pub fn ack_bulk(fields: &Fields<'_>, _: &mut DecodeContext) -> Result<Request> {
    let ids = fields.required_list("ids")?;
    let beside = |name: &str| -> Result<Vec<Option<Raw<'_>>>> {
        let list = fields.list(name)?;
        if list.is_some_and(|list| list.len() != ids.len()) {
            return Err(DecodeError::invalid(format!("ACKB {name} length must match ids length")));
        }
        Ok(parallel(list, ids.len()))
    };
    let tokens = beside("tokens")?;
    let results = beside("results")?;
    let removes = beside("removeOnCompletes")?;
    let mut acks = Vec::with_capacity(ids.len());
    for (at, id) in job_ids(fields, ids)?.into_iter().enumerate() {
        let result = results[at].filter(|raw| raw.value() != Value::Absent).map(names::payload);
        let remove = removes[at].is_some_and(|raw| raw.value() == Value::Bool(true));
        acks.push(Ack { id, token: token(fields, tokens[at])?, result, remove });
    }
    engine(Command::AckBulk { acks })
}

pub fn fail(fields: &Fields<'_>, _: &mut DecodeContext) -> Result<Request> {
    let Claim { id, token } = claim(fields)?;
    engine(Command::Fail(Fail {
        id,
        token,
        error: fields.raw("error").and_then(error_text),
        unrecoverable: fields.non_nil("unrecoverable") == Some(Value::Bool(true)),
        stack: stack(fields),
        remove: fields.non_nil("removeOnFail") == Some(Value::Bool(true)),
    }))
}

/// Converts the error to text. Clients may send any value, so non-strings are formatted as JSON.
fn error_text(raw: Raw<'_>) -> Option<String> {
    match raw.value() {
        Value::Nil => None,
        Value::Str(text) => Some(String::from_utf8_lossy(text).into_owned()),
        _ => Some(canonical_json(raw.bytes(), ERROR_JSON_BYTES_MAX).unwrap_or_else(|error| format!("({error})"))),
    }
}

/// Reads the first 100 strings of `stack`, trims them and drops empty ones.
fn stack(fields: &Fields<'_>) -> Vec<String> {
    let Some(Value::Array(lines)) = fields.non_nil("stack") else { return Vec::new() };
    let texts = lines.iter().filter_map(|line| match line.value() {
        Value::Str(text) => Some(String::from_utf8_lossy(text).trim().to_owned()),
        _ => None,
    });
    texts.take(STACK_LINES_MAX).filter(|line| !line.is_empty()).collect()
}

pub fn job_heartbeat(fields: &Fields<'_>, _: &mut DecodeContext) -> Result<Request> {
    engine(Command::JobHeartbeat(renewal(fields)?))
}

pub fn extend_lock(fields: &Fields<'_>, _: &mut DecodeContext) -> Result<Request> {
    engine(Command::ExtendLock(renewal(fields)?))
}

pub fn job_heartbeat_bulk(fields: &Fields<'_>, _: &mut DecodeContext) -> Result<Request> {
    engine(Command::JobHeartbeatBulk { renewals: renewals(fields)? })
}

pub fn extend_locks(fields: &Fields<'_>, _: &mut DecodeContext) -> Result<Request> {
    engine(Command::ExtendLocks { renewals: renewals(fields)? })
}

fn renewal(fields: &Fields<'_>) -> Result<Renewal> {
    let claim = claim(fields)?;
    Ok(Renewal { claim, duration: fields.millis(&n::LOCK_DURATION)? })
}

fn renewals(fields: &Fields<'_>) -> Result<Vec<Renewal>> {
    let ids = fields.required_list("ids")?;
    let tokens = parallel(fields.list("tokens")?, ids.len());
    let durations = parallel(fields.list("durations")?, ids.len());
    let mut renewals = Vec::with_capacity(ids.len());
    for (at, id) in job_ids(fields, ids)?.into_iter().enumerate() {
        let duration = match durations[at].map_or(Value::Absent, Raw::value) {
            Value::Absent | Value::Nil => None,
            value => match value.number() {
                Some(millis) if millis.is_finite() => Some(Millis(millis.max(0.0) as i64)),
                Some(_) | None => return Err(fields.must_be("durations", "an array of numbers")),
            },
        };
        renewals.push(Renewal { claim: Claim { id, token: token(fields, tokens[at])? }, duration });
    }
    Ok(renewals)
}

/// Pads or truncates an array to the length of the ID list. Missing elements are `None`.
fn parallel(list: Option<Array<'_>>, length: usize) -> Vec<Option<Raw<'_>>> {
    let entries = list.into_iter().flat_map(Array::iter).map(Some);
    entries.chain(std::iter::repeat(None)).take(length).collect()
}

fn job_ids<'a>(fields: &Fields<'a>, ids: Array<'a>) -> Result<Vec<JobId>> {
    ids.iter()
        .map(|raw| match fields.exact_ident("ids", raw.value())? {
            Some(text) => Ok(JobId::parse(&text)),
            None => Err(fields.must_be("ids", "an array of strings")),
        })
        .collect()
}

/// Reads one element of `tokens`. An empty token counts as missing.
fn token(fields: &Fields<'_>, raw: Option<Raw<'_>>) -> Result<Option<String>> {
    match raw.map_or(Value::Absent, Raw::value) {
        Value::Absent | Value::Nil => Ok(None),
        Value::Str(text) => Ok(Some(utf8(text)?.to_owned()).filter(|token| !token.is_empty())),
        _ => Err(fields.must_be("tokens", "an array of strings")),
    }
}

pub fn register_worker(fields: &Fields<'_>, _: &mut DecodeContext) -> Result<Request> {
    engine(Command::RegisterWorker(WorkerInfo {
        worker_id: fields.ident("workerId")?.map(|id| id.into_owned()),
        name: fields.lossy_text("name")?.unwrap_or_default(),
        queues: fields.texts("queues")?.into_iter().map(Arc::from).collect(),
        concurrency: fields.number(&n::WORKER_CONCURRENCY)?.unwrap_or(1.0) as u32,
        hostname: fields.lossy_text("hostname")?.unwrap_or_else(|| "unknown".to_owned()),
        pid: natural(fields, &n::WORKER_PID)?.unwrap_or(0),
        started_at: fields.timestamp(&n::WORKER_STARTED_AT)?,
    }))
}

pub fn worker_heartbeat(fields: &Fields<'_>, _: &mut DecodeContext) -> Result<Request> {
    engine(Command::WorkerHeartbeat {
        id: fields.required_ident("id")?.into_owned(),
        active_jobs: natural(fields, &n::WORKER_ACTIVE_JOBS)?,
        processed: natural(fields, &n::WORKER_PROCESSED)?,
        failed: natural(fields, &n::WORKER_FAILED)?,
    })
}

pub fn unregister_worker(fields: &Fields<'_>, _: &mut DecodeContext) -> Result<Request> {
    engine(Command::UnregisterWorker { id: fields.required_ident("workerId")?.into_owned() })
}

pub fn list_workers(_: &Fields<'_>, _: &mut DecodeContext) -> Result<Request> {
    engine(Command::ListWorkers)
}

fn natural(fields: &Fields<'_>, field: &Number) -> Result<Option<u64>> {
    Ok(fields.number(field)?.map(|number| number as u64))
}
