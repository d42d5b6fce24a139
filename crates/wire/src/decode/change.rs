//! Decodes commands that change one job: its progress, payload, priority, state, logs or key.

use super::fields::Fields;
use super::names::{self, claim};
use super::query::deduplication_key;
use super::{DecodeContext, Result, engine};
use crate::request::Request;
use crate::schema::numbers as n;
use onceover_engine::api::command::{Command, JobCommand, KeyCommand};
use onceover_engine::time::Millis;

pub fn progress(fields: &Fields<'_>, _: &mut DecodeContext) -> Result<Request> {
    let id = fields.job_id("id")?;
    let progress = fields.number(&n::PROGRESS)?.ok_or_else(|| fields.must_be("progress", "a number"))?;
    let message = match fields.raw("message") {
        None => None,
        Some(_) => Some(fields.lossy_text("message")?),
    };
    engine(Command::Job(JobCommand::Progress { id, progress, message }))
}

pub fn update(fields: &Fields<'_>, _: &mut DecodeContext) -> Result<Request> {
    let id = fields.job_id("id")?;
    let data = fields.raw("data");
    if let Some(raw) = data {
        names::check_payload(raw)?;
    }
    let data = data.map(names::payload);
    if fields.is_set("failed")? {
        return engine(Command::Job(JobCommand::UpdateFailed { id, data }));
    }
    engine(Command::Job(JobCommand::Update { id, data }))
}

pub fn change_priority(fields: &Fields<'_>, _: &mut DecodeContext) -> Result<Request> {
    let id = fields.job_id("id")?;
    let lifo = fields.option_flag("lifo")?;
    // Clients send `changePriority({lifo: true})` without a priority.
    let priority = fields.integer(&n::NEW_PRIORITY)?.or(lifo.map(|_| 0)).ok_or_else(|| fields.required("priority"))?;
    engine(Command::Job(JobCommand::ChangePriority { id, priority, lifo }))
}

pub fn change_delay(fields: &Fields<'_>, _: &mut DecodeContext) -> Result<Request> {
    engine(Command::Job(JobCommand::ChangeDelay { claim: claim(fields)?, delay: delay(fields)? }))
}

pub fn move_to_delayed(fields: &Fields<'_>, _: &mut DecodeContext) -> Result<Request> {
    engine(Command::Job(JobCommand::MoveToDelayed { claim: claim(fields)?, delay: delay(fields)? }))
}

fn delay(fields: &Fields<'_>) -> Result<Millis> {
    fields.millis(&n::DELAY)?.ok_or_else(|| fields.required("delay"))
}

pub fn move_to_wait(fields: &Fields<'_>, _: &mut DecodeContext) -> Result<Request> {
    engine(Command::Job(JobCommand::MoveToWait { claim: claim(fields)? }))
}

pub fn move_to_waiting_children(fields: &Fields<'_>, _: &mut DecodeContext) -> Result<Request> {
    engine(Command::Job(JobCommand::MoveToWaitingChildren { claim: claim(fields)? }))
}

pub fn promote(fields: &Fields<'_>, _: &mut DecodeContext) -> Result<Request> {
    engine(Command::Job(JobCommand::Promote { id: fields.job_id("id")? }))
}

pub fn cancel(fields: &Fields<'_>, _: &mut DecodeContext) -> Result<Request> {
    engine(Command::Job(JobCommand::Cancel {
        id: fields.job_id("id")?,
        may_delete: fields.texts_if_present("mayDelete")?,
    }))
}

pub fn discard(fields: &Fields<'_>, _: &mut DecodeContext) -> Result<Request> {
    engine(Command::Job(JobCommand::Discard { claim: claim(fields)? }))
}

pub fn add_log(fields: &Fields<'_>, _: &mut DecodeContext) -> Result<Request> {
    engine(Command::Job(JobCommand::AddLog {
        id: fields.job_id("id")?,
        message: fields.lossy_text("message")?.ok_or_else(|| fields.required("message"))?,
        level: fields.lossy_text("level")?.unwrap_or_else(|| "info".to_owned()),
    }))
}

pub fn clear_logs(fields: &Fields<'_>, _: &mut DecodeContext) -> Result<Request> {
    engine(Command::Job(JobCommand::ClearLogs {
        id: fields.job_id("id")?,
        keep: fields.number(&n::KEEP_LOGS)?.unwrap_or(0.0) as usize,
    }))
}

pub fn remove_deduplication_key(fields: &Fields<'_>, _: &mut DecodeContext) -> Result<Request> {
    let queue = names::queue(fields)?;
    engine(Command::Key(KeyCommand::RemoveDeduplicationKey { queue, key: deduplication_key(fields)? }))
}

pub fn remove_job_deduplication_key(fields: &Fields<'_>, _: &mut DecodeContext) -> Result<Request> {
    engine(Command::Key(KeyCommand::RemoveJobDeduplicationKey { id: fields.job_id("id")? }))
}
