//! Formats the values of a bunqueue job: its payload, result, errors, log and record.

use crate::jobs::record::record;
use crate::query::core_access::read_core;
use crate::query::data::job_data;
use onceover_actions::ui::details::job_values::JobValues;
use onceover_backend::record::RunOutcome;
use onceover_broker::{BrokerHandle, CoreView};
use onceover_engine::model::ids::JobId;
use onceover_engine::model::job::{Blob, Job};
use onceover_engine::model::job_spec::Payload;
use onceover_views::api::request::JobPart;
use onceover_views::api::result::not_found;
use onceover_views::api::view::{ApiError, JobError, LogLine, Text};
use onceover_views::payload;
use onceover_views::query::job_errors::attempt_errors;
use onceover_views::query::limits::TEXT_BYTES_MAX;
use onceover_views::rows::values::payload_text;
use onceover_views::text::options::options;
use onceover_views::text::words;

/// Returns one part of a job without truncation, as editable JSON that round-trips or, with `plain`, as plain JSON.
pub async fn text(broker: &BrokerHandle, id: String, part: JobPart, plain: bool) -> Result<Text, ApiError> {
    let missing = job_not_found(&id);
    read_core(broker, move |core| full_text(core, &id, part, plain)).await?.ok_or(missing)
}

pub fn job_not_found(id: &str) -> ApiError {
    not_found(format!("Job {} no longer exists.", words::code(id)))
}

pub fn values(core: &CoreView<'_>, job: &Job, data: Option<&[u8]>) -> JobValues {
    let result = result(core, job);
    JobValues {
        data: data.map_or_else(empty_text, |data| payload_text(data, data.len())),
        result: result.as_deref().map(|result| payload_text(result, result.len())),
        options: options(&job.spec, job.dedup_key.as_deref()),
        progress: progress(job),
        errors: errors(core, job),
        logs: job.rare().map_or_else(Vec::new, |rare| rare.logs.iter().map(log_line).collect()),
        raw: truncated_record(core, job, data, result.as_deref()),
        not_loaded: Vec::new(),
    }
}

/// Returns `None` if the job does not exist, and for the parts that a local job's detail always includes.
pub fn full_text(core: &CoreView<'_>, id: &str, part: JobPart, plain: bool) -> Option<Text> {
    let format_payload = if plain { payload::json } else { payload::edit };
    let job = core.engine.job_by_id(&JobId::parse(id))?;
    let (data, result) = (job_data(core, job.generation), result(core, job));
    let render = |bytes: Option<&[u8]>| {
        let text = bytes.map_or(Some(String::new()), format_payload);
        (text.is_some(), text.unwrap_or_default(), bytes.map_or(0, <[u8]>::len))
    };
    let (complete, text, bytes) = match part {
        JobPart::Data => render(data.as_deref()),
        JobPart::Result => render(result.as_deref()),
        JobPart::Options | JobPart::Progress | JobPart::Errors | JobPart::Logs => return None,
        JobPart::Record => {
            let body = |bytes: &[u8]| format_payload(bytes).unwrap_or_else(|| "null".to_owned());
            let text = record(core, job, data.as_deref(), result.as_deref(), body);
            (true, text, data.map_or(0, |data| data.len()) + result.map_or(0, |result| result.len()))
        }
    };
    Some(Text { text, bytes: bytes as u64, complete })
}

/// Returns the job's record, truncated to `TEXT_BYTES_MAX`.
fn truncated_record(core: &CoreView<'_>, job: &Job, data: Option<&[u8]>, result: Option<&[u8]>) -> Text {
    let mut text = record(core, job, data, result, |bytes| payload_text(bytes, bytes.len()).text);
    let is_truncated = |bytes: &[u8]| !payload_text(bytes, bytes.len()).complete;
    let complete = text.len() <= TEXT_BYTES_MAX && !data.is_some_and(is_truncated) && !result.is_some_and(is_truncated);
    text.truncate(text.floor_char_boundary(TEXT_BYTES_MAX));
    let stored_bytes = data.map_or(0, <[u8]>::len) + result.map_or(0, <[u8]>::len);
    let bytes = if complete { text.len() } else { stored_bytes.max(text.len()) };
    Text { text, bytes: bytes as u64, complete }
}

/// Adds the stack traces of earlier attempts, which only the add log keeps.
fn errors(core: &CoreView<'_>, job: &Job) -> Vec<JobError> {
    let mut errors = attempt_errors(job);
    let Some(record) = core.add_log.creator(job.generation).and_then(|entry| entry.record.as_ref()) else {
        return errors;
    };
    let mut failures =
        record.runs.iter().rev().filter(|run| matches!(run.outcome, RunOutcome::Failed | RunOutcome::Stalled));
    for error in &mut errors {
        if let Some(run) = failures.next().filter(|run| run.ended_at == error.at)
            && (error.stack.is_empty() || run.stack.is_none())
        {
            error.stack = run.stack.clone().unwrap_or_default();
        }
    }
    errors
}

fn empty_text() -> Text {
    Text { text: String::new(), bytes: 0, complete: true }
}

fn result(core: &CoreView<'_>, job: &Job) -> Option<Payload> {
    match &job.result {
        Blob::Absent => None,
        Blob::InMemory(result) => Some(result.clone()),
        Blob::OnDisk => core.result(job.generation).ok().flatten(),
    }
}

fn progress(job: &Job) -> Option<String> {
    let message = job.rare().and_then(|rare| rare.progress_message.as_deref());
    match message {
        Some(message) => Some(format!("{}%: {message}", job.progress)),
        None => (job.progress > 0.0).then(|| format!("{}%", job.progress)),
    }
}

fn log_line(line: &onceover_engine::model::job::LogLine) -> LogLine {
    LogLine { at: Some(line.at.0), level: line.level.clone(), text: line.message.clone() }
}

/// Returns an opaque token that lets an edit detect a concurrent change to the payload.
pub fn data_version(job: &Job) -> String {
    format!("{:016x}", job.fingerprint)
}
