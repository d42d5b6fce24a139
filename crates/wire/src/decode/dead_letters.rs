//! Decodes commands that list, retry, remove and configure dead letters (docs/protocol.md, "Dead letters").

use super::fields::Fields;
use super::{DecodeContext, Result, engine, names};
use crate::request::Request;
use crate::schema::numbers as n;
use onceover_engine::api::command::{ChunkedCommand, Command, DeadLetterCommand, DlqFilter, DlqPatch};

pub fn list(fields: &Fields<'_>, _: &mut DecodeContext) -> Result<Request> {
    let queue = names::queue(fields)?;
    let filter = filter(fields)?.unwrap_or_default();
    request(DeadLetterCommand::List { queue, count: fields.count("count")?, filter })
}

pub fn stats(fields: &Fields<'_>, _: &mut DecodeContext) -> Result<Request> {
    request(DeadLetterCommand::Stats { queue: names::queue(fields)? })
}

pub fn retry(fields: &Fields<'_>, _: &mut DecodeContext) -> Result<Request> {
    engine(Command::Chunked(ChunkedCommand::RetryDlq {
        queue: names::queue(fields)?,
        id: names::optional_job_id(fields, "jobId")?,
        count: fields.count("count")?,
        filter: filter(fields)?,
    }))
}

pub fn purge(fields: &Fields<'_>, _: &mut DecodeContext) -> Result<Request> {
    engine(Command::Chunked(ChunkedCommand::PurgeDlq { queue: names::queue(fields)? }))
}

pub fn remove(fields: &Fields<'_>, _: &mut DecodeContext) -> Result<Request> {
    request(DeadLetterCommand::Remove {
        queue: names::queue(fields)?,
        id: fields.job_id("jobId")?,
        may_delete: fields.texts_if_present("mayDelete")?,
    })
}

pub fn config(fields: &Fields<'_>, _: &mut DecodeContext) -> Result<Request> {
    request(DeadLetterCommand::Config { queue: names::queue(fields)? })
}

/// Raises numbers to their minimum, as bunqueue 2.9.5 does. A nil `maxAge` means no expiry, which differs from omitting it.
pub fn set_config(fields: &Fields<'_>, _: &mut DecodeContext) -> Result<Request> {
    let queue = names::queue(fields)?;
    let config = fields.map("config", "config.")?.ok_or_else(|| fields.required("config"))?;
    let count = |field| Ok(config.number(field)?.map(|number| number as u32));
    let max_age = match config.raw("maxAge") {
        Some(raw) if raw.is_nil() => Some(None),
        Some(_) | None => config.millis(&n::MAX_AGE)?.map(Some),
    };
    let patch = DlqPatch {
        auto_retry: config.flag("autoRetry")?,
        auto_retry_interval: config.millis(&n::AUTO_RETRY_INTERVAL)?,
        max_auto_retries: count(&n::MAX_AUTO_RETRIES)?,
        max_age,
        max_entries: count(&n::MAX_ENTRIES)?,
    };
    request(DeadLetterCommand::Configure { queue, patch })
}

/// Reads `filter`. Zero and empty strings mean "not set", as in bunqueue 2.9.5.
fn filter(fields: &Fields<'_>) -> Result<Option<DlqFilter>> {
    let Some(filter) = fields.map("filter", "filter.")? else { return Ok(None) };
    let time = |field| Ok(filter.timestamp(field)?.filter(|at| at.0 != 0));
    let limit = filter.count("limit")?.filter(|limit| *limit > 0);
    // Nothing can match these flags: jobs that are due for a retry or have expired are handled before any query runs.
    let none_can_match = filter.is_set("retriable")? | filter.is_set("expired")?;
    Ok(Some(DlqFilter {
        reason: filter.non_empty_text("reason")?.map(str::to_owned),
        older_than: time(&n::OLDER_THAN)?,
        newer_than: time(&n::NEWER_THAN)?,
        offset: filter.count("offset")?.unwrap_or(0),
        limit: if none_can_match { Some(0) } else { limit },
    }))
}

fn request(request: DeadLetterCommand) -> Result<Request> {
    engine(Command::DeadLetter(request))
}
