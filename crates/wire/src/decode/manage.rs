//! Decodes queue-wide commands, the stall configuration and connection commands.

use super::fields::Fields;
use super::{DecodeContext, Result, engine, names};
use crate::msgpack::Value;
use crate::request::Request;
use crate::schema::numbers as n;
use onceover_engine::api::command::{ChunkedCommand, Command, Query, QueueCommand, StallPatch};
use onceover_engine::model::job_state::CleanState;
use onceover_engine::time::Millis;

/// The number of jobs that `Clean` removes if the request has no limit.
const CLEAN_LIMIT_DEFAULT: usize = 1000;

pub fn hello(_: &Fields<'_>, _: &mut DecodeContext) -> Result<Request> {
    Ok(Request::Hello)
}

pub fn ping(_: &Fields<'_>, _: &mut DecodeContext) -> Result<Request> {
    Ok(Request::Ping)
}

pub fn auth(fields: &Fields<'_>, _: &mut DecodeContext) -> Result<Request> {
    // A token of the wrong type counts as a wrong token, not a malformed request, so the client learns only "Invalid token".
    let token = fields.text("token").ok().flatten().unwrap_or_default().to_owned();
    Ok(Request::Auth { token })
}

pub fn subscribe(fields: &Fields<'_>, _: &mut DecodeContext) -> Result<Request> {
    Ok(Request::Subscribe { queue: names::queue(fields)? })
}

pub fn unsubscribe(_: &Fields<'_>, _: &mut DecodeContext) -> Result<Request> {
    Ok(Request::Unsubscribe)
}

pub fn pause(fields: &Fields<'_>, _: &mut DecodeContext) -> Result<Request> {
    engine(Command::Queue(QueueCommand::Pause { queue: names::queue(fields)? }))
}

pub fn resume(fields: &Fields<'_>, _: &mut DecodeContext) -> Result<Request> {
    engine(Command::Queue(QueueCommand::Resume { queue: names::queue(fields)? }))
}

pub fn is_paused(fields: &Fields<'_>, _: &mut DecodeContext) -> Result<Request> {
    engine(Command::Query(Query::IsPaused { queue: names::queue(fields)? }))
}

pub fn drain(fields: &Fields<'_>, _: &mut DecodeContext) -> Result<Request> {
    engine(Command::Chunked(ChunkedCommand::Drain { queue: names::queue(fields)? }))
}

pub fn obliterate(fields: &Fields<'_>, _: &mut DecodeContext) -> Result<Request> {
    engine(Command::Chunked(ChunkedCommand::Obliterate { queue: names::queue(fields)? }))
}

pub fn list_queues(_: &Fields<'_>, _: &mut DecodeContext) -> Result<Request> {
    engine(Command::Query(Query::ListQueues))
}

pub fn promote_jobs(fields: &Fields<'_>, _: &mut DecodeContext) -> Result<Request> {
    engine(Command::Chunked(ChunkedCommand::PromoteJobs {
        queue: names::queue(fields)?,
        count: fields.count("count")?,
    }))
}

pub fn clean(fields: &Fields<'_>, _: &mut DecodeContext) -> Result<Request> {
    let queue = names::queue(fields)?;
    let grace = fields.millis(&n::CLEAN_GRACE)?.ok_or_else(|| fields.required("grace"))?;
    let limit = match fields.non_nil("limit").and_then(Value::number) {
        // A non-finite limit removes nothing, as in bunqueue 2.9.5, so that a client bug cannot delete more jobs than intended.
        Some(limit) if !limit.is_finite() => 0,
        Some(_) | None => fields.count("limit")?.unwrap_or(CLEAN_LIMIT_DEFAULT),
    };
    engine(Command::Chunked(ChunkedCommand::Clean { queue, grace, state: clean_state(fields.text("state")?), limit }))
}

fn clean_state(text: Option<&str>) -> CleanState {
    match text {
        None => CleanState::AnyPending,
        // Paused jobs are the waiting jobs of a paused queue.
        Some("waiting" | "wait" | "paused") => CleanState::Waiting,
        Some("prioritized") => CleanState::Prioritized,
        Some("delayed") => CleanState::Delayed,
        Some("completed") => CleanState::Completed,
        Some("failed") => CleanState::Failed,
        Some(_) => CleanState::Nothing,
    }
}

pub fn retry_completed(fields: &Fields<'_>, _: &mut DecodeContext) -> Result<Request> {
    engine(Command::Chunked(ChunkedCommand::RetryCompleted {
        queue: names::queue(fields)?,
        id: names::optional_job_id(fields, "id")?,
        count: fields.count("count")?,
        until: fields.timestamp(&n::COMPLETED_BEFORE)?,
    }))
}

pub fn stall_config(fields: &Fields<'_>, _: &mut DecodeContext) -> Result<Request> {
    engine(Command::Query(Query::GetStallConfig { queue: names::queue(fields)? }))
}

pub fn set_stall_config(fields: &Fields<'_>, _: &mut DecodeContext) -> Result<Request> {
    let queue = names::queue(fields)?;
    let patch = match fields.map("config", "config.")? {
        None => StallPatch::default(),
        Some(config) => StallPatch {
            enabled: config.flag("enabled")?,
            stall_interval: non_negative(&config, "stallInterval")?.map(|number| Millis(number as i64)),
            max_stalls: non_negative(&config, "maxStalls")?.map(|number| number as u32),
            grace_period: non_negative(&config, "gracePeriod")?.map(|number| Millis(number as i64)),
        },
    };
    engine(Command::Queue(QueueCommand::SetStallConfig { queue, patch }))
}

/// Reads a non-negative number or numeric string.
fn non_negative(fields: &Fields<'_>, name: &str) -> Result<Option<f64>> {
    let number = match fields.non_nil(name) {
        None => return Ok(None),
        Some(Value::Str(text)) => std::str::from_utf8(text).ok().and_then(|text| text.trim().parse().ok()),
        Some(value) => value.number(),
    };
    let number = number.filter(|number: &f64| number.is_finite() && *number >= 0.0);
    number.map(Some).ok_or_else(|| fields.must_be(name, "a non-negative number"))
}
