//! Decodes the broker-wide monitoring commands.

use super::fields::Fields;
use super::{DecodeContext, Result, names};
use crate::msgpack::{Raw, Value};
use crate::request::{AddsQuery, DecodeError, Monitor, Request, Systems};

/// The default and maximum number of jobs per state that `DashboardQueue` returns.
const JOBS_DEFAULT: usize = 10;
const JOBS_MAX: usize = 50;
/// The default and maximum number of adds that `ListAdds` returns.
const ADDS_DEFAULT: usize = 100;
const ADDS_MAX: usize = 1_000;

pub fn stats(_: &Fields<'_>, _: &mut DecodeContext) -> Result<Request> {
    Ok(Request::Monitor(Monitor::Stats))
}

pub fn prometheus(_: &Fields<'_>, _: &mut DecodeContext) -> Result<Request> {
    Ok(Request::Monitor(Monitor::Prometheus))
}

pub fn storage_status(_: &Fields<'_>, _: &mut DecodeContext) -> Result<Request> {
    Ok(Request::Monitor(Monitor::StorageStatus))
}

pub fn compact_memory(_: &Fields<'_>, _: &mut DecodeContext) -> Result<Request> {
    Ok(Request::Monitor(Monitor::CompactMemory))
}

pub fn overview(_: &Fields<'_>, _: &mut DecodeContext) -> Result<Request> {
    Ok(Request::Monitor(Monitor::Overview))
}

pub fn queues(_: &Fields<'_>, _: &mut DecodeContext) -> Result<Request> {
    Ok(Request::Monitor(Monitor::Queues))
}

pub fn queue(fields: &Fields<'_>, _: &mut DecodeContext) -> Result<Request> {
    let queue = names::queue(fields)?;
    let limit = fields.count("jobsLimit")?.unwrap_or(JOBS_DEFAULT).min(JOBS_MAX);
    let jobs = fields.is_set("includeJobs")?.then_some(limit);
    Ok(Request::Monitor(Monitor::Queue { queue, jobs }))
}

pub fn adds(fields: &Fields<'_>, _: &mut DecodeContext) -> Result<Request> {
    match fields.text("summary")? {
        Some(name @ ("queues" | "jobIds")) => {
            return Ok(Request::Monitor(Monitor::RedisSummary { with_job_ids: name == "jobIds" }));
        }
        Some(_) => return Err(fields.must_be("summary", "queues or jobIds")),
        None => {}
    }
    let system = fields.text("system")?.map_or(Some(Systems::Bunqueue), Systems::parse);
    let system = system.ok_or_else(|| fields.must_be("system", "all, bullmq or bunqueue"))?;
    let queue = match fields.non_empty_text("queue")? {
        Some(name) if system != Systems::Bunqueue => Some(name.into()),
        Some(_) => Some(names::queue(fields)?),
        None => None,
    };
    let number = |name| -> Result<Option<u64>> { Ok(fields.count(name)?.map(|number| number as u64)) };
    Ok(Request::Monitor(Monitor::Adds(Box::new(AddsQuery {
        queue,
        before: number("before")?,
        after: number("after")?,
        limit: fields.count("limit")?.unwrap_or(ADDS_DEFAULT).min(ADDS_MAX),
        ascending: fields.is_set("asc")?,
        system,
        removed: fields.is_set("removed")?,
        request: fields.is_set("request")?,
        job_id: fields.non_empty_text("jobId")?.map(str::to_owned),
    }))))
}

/// Validates the fields even though nothing is removed, so that a client bug shows up here and not first on another server.
pub fn trim_events(fields: &Fields<'_>, _: &mut DecodeContext) -> Result<Request> {
    names::queue(fields)?;
    let max = fields.raw("maxLength").map(Raw::value).and_then(Value::integer);
    match max {
        Some(0..=9_007_199_254_740_991) => Ok(Request::Monitor(Monitor::TrimEvents)),
        Some(_) | None => Err(DecodeError::invalid("maxLength must be a non-negative safe integer")),
    }
}
