//! Decodes a queue's rate and concurrency limits (docs/protocol.md, "Limits").
//!
//! A limit of 0 stops the queue, as in bunqueue 2.9.5. Clients ignore the responses to these commands, so an error would let jobs run that
//! the user meant to stop. For the same reason, negative limits become 0 and fractions behave as in 2.9.5: a rate is rounded down, because
//! a job needs a whole token, and a concurrency is rounded up.

use super::fields::Fields;
use super::{DecodeContext, Result, engine, names};
use crate::msgpack::Value;
use crate::request::Request;
use crate::schema::{Number, numbers as n};
use onceover_engine::api::command::{Command, LimitCommand};
use onceover_engine::model::settings::Rate;
use onceover_engine::time::Millis;

const DURATION_DEFAULT: Millis = Millis(1_000);

pub fn set_rate(fields: &Fields<'_>, _: &mut DecodeContext) -> Result<Request> {
    let queue = names::queue(fields)?;
    let max = limit(fields)?.floor() as u64;
    let duration = time(fields, &n::RATE_DURATION)?.unwrap_or(DURATION_DEFAULT);
    let ttl = time(fields, &n::RATE_TTL)?;
    engine(Command::Limit(LimitCommand::SetRate { queue, rate: Rate { max, duration }, ttl }))
}

pub fn clear_rate(fields: &Fields<'_>, _: &mut DecodeContext) -> Result<Request> {
    engine(Command::Limit(LimitCommand::ClearRate { queue: names::queue(fields)? }))
}

pub fn set_concurrency(fields: &Fields<'_>, _: &mut DecodeContext) -> Result<Request> {
    let queue = names::queue(fields)?;
    engine(Command::Limit(LimitCommand::SetConcurrency { queue, limit: limit(fields)?.ceil() as u64 }))
}

pub fn clear_concurrency(fields: &Fields<'_>, _: &mut DecodeContext) -> Result<Request> {
    engine(Command::Limit(LimitCommand::ClearConcurrency { queue: names::queue(fields)? }))
}

pub fn get(fields: &Fields<'_>, _: &mut DecodeContext) -> Result<Request> {
    let queue = names::queue(fields)?;
    let max_jobs = fields.integer(&n::MAX_JOBS)?.map(i64::unsigned_abs);
    engine(Command::Limit(LimitCommand::Get { queue, max_jobs }))
}

/// Reads a positive duration. Rounds up to whole milliseconds, so that no job runs earlier than requested.
fn time(fields: &Fields<'_>, field: &Number) -> Result<Option<Millis>> {
    match fields.number(field)? {
        Some(time) if time > 0.0 => Ok(Some(Millis(time.ceil() as i64))),
        Some(_) => Err(fields.must_be(field.name, "above 0")),
        None => Ok(None),
    }
}

/// Reads `limit` as a number or a numeric string. Negative values become 0.
fn limit(fields: &Fields<'_>) -> Result<f64> {
    let number = match fields.non_nil("limit") {
        Some(Value::Str(text)) => std::str::from_utf8(text).ok().and_then(|text| text.trim().parse().ok()),
        Some(value) => value.number(),
        None => None,
    };
    let number: f64 =
        number.filter(|number: &f64| number.is_finite()).ok_or_else(|| fields.must_be("limit", "a finite number"))?;
    if number > n::SAFE_MAX as f64 {
        return Err(fields.must_be("limit", &format!("at most {}", n::SAFE_MAX)));
    }
    Ok(number.max(0.0))
}
