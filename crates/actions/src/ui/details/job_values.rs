//! A job's stored values, formatted for its drawer.

use onceover_backend::job_options::long_name;
use onceover_backend::record::RecordedJob;
use onceover_backend::{Content, JobDetail, JobField};
use onceover_views::api::request::JobPart;
use onceover_views::api::view::{JobError, LogLine, Named, NotLoaded, Text};
use onceover_views::payload;
use onceover_views::query::limits::TEXT_BYTES_MAX;
use onceover_views::rows::job::progress_label;
use onceover_views::rows::values::payload_text;
use onceover_views::text::content::text_or_size;
use onceover_views::text::words::count;
use serde_json::value::{RawValue, to_raw_value};
use serde_json::{Value, json};
use std::collections::BTreeMap;

/// The fields that a job's record includes.
pub const RECORD_FIELDS: [JobField; 5] =
    [JobField::Data, JobField::Options, JobField::Progress, JobField::Result, JobField::Errors];

/// The local engine formats these itself, because JSON cannot express all MessagePack values.
pub struct JobValues {
    pub data: Text,
    pub result: Option<Text>,
    pub options: Vec<Named>,
    pub progress: Option<String>,
    /// Newest first.
    pub errors: Vec<JobError>,
    pub logs: Vec<LogLine>,
    pub raw: Text,
    pub not_loaded: Vec<NotLoaded>,
}

impl JobValues {
    pub fn from_json(detail: &JobDetail) -> JobValues {
        let progress = detail.progress.as_ref().and_then(Content::text);
        let missing = detail.not_loaded().into_iter();
        JobValues {
            data: text(&detail.job.data),
            result: detail.result.as_ref().map(text),
            options: option_list(&parsed(&detail.options)),
            progress: progress.and_then(|json| {
                if json.parse::<f64>().is_ok() { progress_label(json) } else { Some(json.to_owned()) }
            }),
            errors: errors(detail),
            logs: logs(detail),
            raw: raw(detail),
            not_loaded: missing.map(|(field, bytes)| NotLoaded { part: part_of(field), bytes }).collect(),
        }
    }

    /// A value that the add log has not kept is empty and incomplete, and cannot be loaded later.
    pub fn from_record(recorded: &RecordedJob, detail: &JobDetail) -> JobValues {
        let mut errors: Vec<JobError> = Vec::new();
        for run in &recorded.runs {
            let Some(message) = run.error.clone() else { continue };
            let stack = run.stack.clone().unwrap_or_default();
            errors.push(JobError { attempt: errors.len() as u32 + 1, at: run.ended_at, message, stack });
        }
        if let Some(message) = recorded.error.clone()
            && errors.last().is_none_or(|last| last.message != message)
        {
            let attempt = errors.len() as u32 + 1;
            errors.push(JobError { attempt, at: recorded.finished_at, message, stack: String::new() });
        }
        errors.reverse();
        let missing = |value: &Content| Text { text: String::new(), ..text(value) };
        let result =
            |value: &Content| if value.is_loaded() { Text { complete: true, ..text(value) } } else { missing(value) };
        let values = JobValues::from_json(detail);
        JobValues {
            data: if recorded.data.is_loaded() { values.data } else { missing(&recorded.data) },
            result: recorded.result.as_ref().map(result),
            errors,
            raw: Text { complete: true, ..values.raw },
            not_loaded: Vec::new(),
            ..values
        }
    }
}

/// Formats a JSON value for the payload viewer.
pub fn text(value: &Content) -> Text {
    let Content::Loaded(json) = value else {
        return Text { text: value.known_text().to_owned(), bytes: value.bytes().unwrap_or(0), complete: false };
    };
    match payload::parse_for_reading(json) {
        Ok(data) => Text { bytes: json.len() as u64, ..payload_text(&data, data.len()) },
        Err(_) => {
            let end = json.floor_char_boundary(TEXT_BYTES_MAX);
            Text { text: json[..end].to_owned(), bytes: json.len() as u64, complete: end == json.len() }
        }
    }
}

fn part_of(field: JobField) -> JobPart {
    match field {
        JobField::Data => JobPart::Data,
        JobField::Options => JobPart::Options,
        JobField::Progress => JobPart::Progress,
        JobField::Result => JobPart::Result,
        JobField::Errors => JobPart::Errors,
        JobField::Logs => JobPart::Logs,
    }
}

/// Returns the job's record, marked as incomplete if it has placeholders for large values.
fn raw(detail: &JobDetail) -> Text {
    let mut raw = text(&record(detail).into());
    for (_, bytes) in detail.not_loaded().into_iter().filter(|(field, _)| RECORD_FIELDS.contains(field)) {
        raw.bytes += bytes.unwrap_or(0);
        raw.complete = false;
    }
    raw
}

/// Parses a JSON value. One that is not loaded becomes a string that says so.
pub fn parsed(value: &Content) -> Value {
    match value.text() {
        Some(json) => serde_json::from_str(json).unwrap_or_default(),
        None => text_or_size(value).into(),
    }
}

/// Fields of a job record that are not options, or that the UI shows separately.
const NON_OPTION_FIELDS: [&str; 14] = [
    "priority",
    "attempts",
    "maxAttempts",
    "stallCount",
    "createdAt",
    "runAt",
    "startedAt",
    "completedAt",
    "lastHeartbeat",
    "progress",
    "uniqueKey",
    "parentId",
    "childrenIds",
    "childrenCompleted",
];

/// Options that BullMQ and Bull set for themselves. The job's raw record has them.
const INTERNAL_OPTIONS: [&str; 3] = ["prevMillis", "repeatJobKey", "timestamp"];

/// Lists the options that are set, by the names in the library's documentation.
fn option_list(options: &Value) -> Vec<Named> {
    let is_set = |value: &Value| !matches!(value, Value::Null | Value::Bool(false)) && *value != json!([]);
    let entries = options.as_object().into_iter().flatten();
    let entries = entries.filter(|(name, value)| is_set(value) && !NON_OPTION_FIELDS.contains(&name.as_str()));
    let entries = entries.filter(|(name, _)| !INTERNAL_OPTIONS.contains(&name.as_str()));
    entries.map(|(name, value)| Named { name: long_name(name).to_owned(), value: value.to_string() }).collect()
}

/// Splits each loaded error into its first line and its stack trace, newest attempt first.
pub(super) fn errors(detail: &JobDetail) -> Vec<JobError> {
    let job = &detail.job;
    let last_attempt = job.attempts.and_then(|attempts| attempts.try_into().ok()).unwrap_or(1);
    let mut errors = Vec::new();
    for (attempt, error) in (1..).zip(&detail.errors) {
        let Some(error) = error.text() else { continue };
        let (message, stack) = error.split_once('\n').unwrap_or((error, ""));
        errors.push(JobError { attempt, at: None, message: message.to_owned(), stack: stack.to_owned() });
    }
    if let Some(message) = job.error.as_ref().and_then(Content::text) {
        let mut last = JobError { attempt: last_attempt, at: None, message: message.to_owned(), stack: String::new() };
        if job.counts_only_failures {
            // bunqueue's protocol has only the last stack trace, which may lack the message.
            detail.errors.last().and_then(Content::text).unwrap_or_default().clone_into(&mut last.stack);
            return vec![last];
        }
        // A job that fails by stalling gets no stack trace.
        if detail.errors.last().is_none_or(|trace| trace.text().is_some_and(|trace| !trace.contains(message))) {
            errors.push(last);
        }
    }
    errors.reverse();
    errors
}

fn logs(job: &JobDetail) -> Vec<LogLine> {
    let omitted = job.logs_total.saturating_sub(job.logs.len() as u64);
    let note = (omitted > 0).then(|| format!("… {} older lines", count(omitted)));
    note.into_iter()
        .chain(job.logs.iter().map(|line| text_or_size(line).into_owned()))
        .map(|text| LogLine { at: None, level: String::new(), text })
        .collect()
}

/// Builds the raw record that the UI displays, as JSON. Stored values keep their text, so no number is rounded.
pub fn record(detail: &JobDetail) -> String {
    let job = &detail.job;
    let facts = json!({
        "id": job.id, "name": job.name, "queue": job.queue.to_string(), "state": job.state.as_str(), "key": job.key,
        "attempts": job.attempts, "addedAt": job.added_at, "runsAt": job.runs_at, "startedAt": job.started_at,
        "endedAt": job.finished_at, "worker": detail.worker,
        "errors": detail.errors.iter().map(text_or_size).collect::<Vec<_>>(),
    });
    let mut fields = BTreeMap::new();
    for (name, value) in facts.as_object().into_iter().flatten() {
        fields.insert(name.as_str(), to_raw_value(value).ok());
    }
    fields.insert("progress", detail.progress.as_ref().and_then(raw_value));
    fields.insert("options", raw_value(&detail.options));
    fields.insert("data", raw_value(&job.data));
    fields.insert("result", detail.result.as_ref().and_then(raw_value));
    serde_json::to_string(&fields).expect("the keys are strings, and the values are JSON")
}

/// Works like [`parsed`], but keeps the original text. Returns `None` if that is not JSON.
fn raw_value(value: &Content) -> Option<Box<RawValue>> {
    match value.text() {
        Some(json) => serde_json::from_str(json).ok(),
        None => to_raw_value(&text_or_size(value)).ok(),
    }
}
