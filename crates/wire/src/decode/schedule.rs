//! Decodes `Cron`, `CronGet`, `CronList` and `CronDelete` (docs/protocol.md, "Schedules").
//!
//! Everything is validated here except the time zone name, which the engine checks. Where bunqueue 2.9.5 accepts any value (the queue,
//! `jobOptions`, an unknown time zone with an interval), the rules for an add apply.

use super::fields::Fields;
use super::unknown::{self, Nested};
use super::{DecodeContext, Result, add, engine, names};
use crate::limits::SCHEDULE_NAME_CHARS_MAX;
use crate::request::{DecodeError, Request};
use crate::schema::numbers as n;
use onceover_engine::api::command::{Command, SaveSchedule, ScheduleCommand};
use onceover_engine::model::job_spec::{JobSpec, RareOptions};
use onceover_engine::model::schedule::{ScheduleSpec, Timing, overlap_key};
use onceover_engine::time::Millis;
use onceover_engine::time::calendar::Pattern;
use std::sync::Arc;

pub fn save(fields: &Fields<'_>, ctx: &mut DecodeContext) -> Result<Request> {
    let name = name(fields)?;
    let queue = names::queue(fields)?;
    if let Some(raw) = fields.raw("data") {
        names::check_payload(raw)?;
    }
    let mut long = Vec::new();
    let (job_name, data) = add::name_and_data(fields, "jobName", &mut long, ctx)?;
    let timezone = fields.non_empty_text("timezone")?;
    let (timing, also_every) = timing(fields, timezone)?;
    let limit = fields.integer(&n::SCHEDULE_LIMIT)?;
    let prevent_overlap = fields.flag("preventOverlap")?;
    let own_key = prevent_overlap.unwrap_or(true).then(|| overlap_key(&name));
    let (dedup_key, dedup) = add::dedup(fields, data.as_deref(), &long, own_key.as_deref(), &mut Nested::default())?;
    let is_own = dedup_key.is_some() && dedup_key.as_deref() == own_key.as_deref();
    let drop_if_lost = is_own && fields.ident("uniqueKey")?.is_none();
    let spec = JobSpec {
        dedup,
        priority: fields.integer(&n::PRIORITY)?.unwrap_or(0) as i32,
        ..job_options(fields, JobSpec::new(queue, job_name))?
    };
    let rare =
        RareOptions { schedule: Some(name.clone()), drop_if_lost, ..spec.rare.as_deref().cloned().unwrap_or_default() };
    let rule = ScheduleSpec {
        name,
        timing,
        also_every,
        timezone: timezone.map(Arc::from),
        limit: limit.and_then(|limit| u64::try_from(limit).ok()).filter(|limit| *limit > 0),
        skip_missed_on_restart: fields.flag("skipMissedOnRestart")?.unwrap_or(true),
        skip_if_no_worker: fields.is_set("skipIfNoWorker")?,
        spec: Arc::new(JobSpec { rare: Some(Box::new(rare)), ..spec }),
        dedup_key,
    };
    let immediately = fields.is_set("immediately")?;
    unknown::of_schedule(fields, ctx);
    let removes_queued_job = prevent_overlap == Some(true);
    request(ScheduleCommand::Save(Box::new(SaveSchedule {
        rule: Arc::new(rule),
        data,
        immediately,
        removes_queued_job,
    })))
}

pub fn get(fields: &Fields<'_>, _: &mut DecodeContext) -> Result<Request> {
    request(ScheduleCommand::Get { name: name(fields)? })
}

pub fn list(_: &Fields<'_>, _: &mut DecodeContext) -> Result<Request> {
    request(ScheduleCommand::List)
}

pub fn delete(fields: &Fields<'_>, _: &mut DecodeContext) -> Result<Request> {
    request(ScheduleCommand::Delete { name: name(fields)? })
}

fn request(request: ScheduleCommand) -> Result<Request> {
    engine(Command::Schedule(request))
}

fn name(fields: &Fields<'_>) -> Result<Arc<str>> {
    let name = fields.required_ident("name")?;
    if names::longer_than(&name, SCHEDULE_NAME_CHARS_MAX) {
        return Err(fields.must_be("name", &format!("at most {SCHEDULE_NAME_CHARS_MAX} characters")));
    }
    Ok(Arc::from(&*name))
}

/// Reads the cron pattern or the interval. If both are given, the pattern is used and the interval is only displayed.
fn timing(fields: &Fields<'_>, timezone: Option<&str>) -> Result<(Timing, Option<Millis>)> {
    const NOT_POSITIVE: &str = "Cron repeatEvery must be a positive safe integer number of milliseconds";
    let every = match fields.integer(&n::SCHEDULE_EVERY) {
        Ok(every) => every.map(Millis),
        Err(_) => return Err(DecodeError::invalid(NOT_POSITIVE)),
    };
    match (fields.non_empty_text("schedule")?, every) {
        (Some(text), every) => {
            let pattern = Pattern::parse(text, timezone);
            let pattern =
                pattern.map_err(|reason| DecodeError::invalid(format!("Invalid cron expression: {reason}")))?;
            Ok((Timing::Calendar(pattern), every))
        }
        (None, Some(every)) => Ok((Timing::Every(every), None)),
        (None, None) => Err(DecodeError::invalid("Cron job must have either schedule or repeatEvery")),
    }
}

/// Reads `jobOptions`, which covers everything except the job's name, payload, priority and key.
fn job_options(fields: &Fields<'_>, job: JobSpec) -> Result<JobSpec> {
    let Some(options) = fields.map("jobOptions", "jobOptions.")? else { return Ok(job) };
    let rare = RareOptions {
        timeout: options.millis(&n::TIMEOUT)?,
        stall_timeout: options.millis(&n::STALL_TIMEOUT)?,
        ..RareOptions::default()
    };
    Ok(JobSpec {
        delay: options.millis(&n::DELAY)?.unwrap_or_default(),
        max_attempts: add::max_attempts(&options)?.unwrap_or(job.max_attempts),
        backoff: add::backoff(&options, &mut Nested::default())?,
        remove_on_complete: options.has_option("removeOnComplete")?,
        remove_on_fail: options.has_option("removeOnFail")?,
        rare: Some(Box::new(rare)),
        ..job
    })
}
