//! Job details: payload, result, timestamps, errors, timeline, logs and allowed actions.

use crate::jobs::allowed;
use crate::jobs::family::{blocker, family};
use crate::jobs::lifecycle::life_spans;
use crate::jobs::record::record;
use crate::jobs::row::row;
use crate::query::core_access::read_core;
use crate::query::data::job_data;
use crate::query::key_alerts::KeyInspector;

use onceover_backend::record::RunOutcome;
use onceover_broker::{BrokerHandle, CoreView};
use onceover_engine::model::fault::Fault;
use onceover_engine::model::ids::JobId;
use onceover_engine::model::job::{Blob, Job};
use onceover_engine::model::job_spec::Payload;
use onceover_engine::model::job_state::JobState;
use onceover_explain::api::request::JobPart;
use onceover_explain::api::result::not_found;
use onceover_explain::api::view::{ApiError, JobDetail, JobError, LogLine, Text, TimeEntry, TimelineEntry};
use onceover_explain::payload;
use onceover_explain::query::job_errors::{attempt_errors, finish_time};
use onceover_explain::query::limits::{JOB_ADDS_MAX, LOG_SCAN_MAX, TEXT_BYTES_MAX};
use onceover_explain::rows::values::payload_text;
use onceover_explain::text::options::options;
use onceover_explain::text::{notes, words};

pub async fn get(broker: &BrokerHandle, id: String) -> Result<JobDetail, ApiError> {
    let missing = job_not_found(&id);
    read_core(broker, move |core| find(core, &id)).await?.ok_or(missing)
}

/// Returns one part of a job without truncation, as editable JSON that round-trips or, with `plain`, as plain JSON.
pub async fn text(broker: &BrokerHandle, id: String, part: JobPart, plain: bool) -> Result<Text, ApiError> {
    let missing = job_not_found(&id);
    read_core(broker, move |core| full_text(core, &id, part, plain)).await?.ok_or(missing)
}

pub fn job_not_found(id: &str) -> ApiError {
    not_found(format!("Job {} no longer exists.", words::code(id)))
}

fn find(core: &CoreView<'_>, id: &str) -> Option<JobDetail> {
    let job = core.engine.job_by_id(&JobId::parse(id))?;
    let data = job_data(core, job.generation);
    let result = result(core, job);
    Some(JobDetail {
        note: None,
        blocker: blocker(core, job),
        revision: core.revision,
        now: core.now.0,
        row: row(core, &KeyInspector::new(core), job),
        priority: job.priority,
        options: options(&job.spec, job.dedup_key.as_deref()),
        times: times(core, job),
        life: life_spans(core, job),
        in_flow: core.engine.is_in_flow(job),
        family: family(core, job),
        generation: job.generation.0,
        data_mark: data_version(job),
        add_seq: core.add_log.creator(job.generation).map(|entry| entry.seq),
        progress: progress(job),
        raw: truncated_record(core, job, data.as_deref(), result.as_deref()),
        data: data.as_deref().map_or_else(empty_text, |data| payload_text(data, data.len())),
        result: result.as_deref().map(|result| payload_text(result, result.len())),
        errors: errors(core, job),
        timeline: timeline(core, job),
        logs: job.rare().map_or_else(Vec::new, |rare| rare.logs.iter().map(log_line).collect()),
        not_loaded: Vec::new(),
        can: allowed::statuses(core, job),
    })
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

fn times(core: &CoreView<'_>, job: &Job) -> Vec<TimeEntry> {
    let delayed = job.state_name(core.now) == JobState::Delayed;
    let has_heartbeat = job.delivery.is_some() && job.started_at != Some(job.last_heartbeat);
    let times = [
        ("created", Some(job.created_at)),
        ("runs", Some(job.run_at).filter(|_| delayed)),
        ("started", job.started_at),
        ("last heartbeat", Some(job.last_heartbeat).filter(|_| has_heartbeat)),
        ("finished", (!job.is_live()).then(|| finish_time(job))),
    ];
    let present = times.into_iter().filter_map(|(label, at)| Some((label, at?)));
    present.map(|(label, at)| TimeEntry { label: label.to_owned(), at: at.0 }).collect()
}

fn progress(job: &Job) -> Option<String> {
    let message = job.rare().and_then(|rare| rare.progress_message.as_deref());
    match message {
        Some(message) => Some(format!("{}%: {message}", job.progress)),
        None => (job.progress > 0.0).then(|| format!("{}%", job.progress)),
    }
}

/// Merges the job's state changes with the adds that created or matched it, oldest first. At equal timestamps the add
/// comes first, because it caused the change.
fn timeline(core: &CoreView<'_>, job: &Job) -> Vec<TimelineEntry> {
    let related = core.add_log.iter().take(LOG_SCAN_MAX).filter_map(|entry| {
        let record = entry.decided()?;
        let is_owner = record.decision.owner.as_ref().is_some_and(|owner| owner.generation == job.generation);
        (record.decision.generation == Some(job.generation) || is_owner).then_some((entry.seq, record))
    });
    let adds = related.take(JOB_ADDS_MAX).map(|(seq, record)| {
        let label = words::chip_label(words::chip(record.decision.code));
        let sentence = onceover_explain::text::decision::logged_explanation(record).reason();
        let (label, text) = match record.add.fault() {
            Some(fault) => {
                (format!("{label} ({})", notes::INJECTED_FAULT), format!("{sentence} {}", notes::fault(fault)))
            }
            None => (label.to_owned(), sentence),
        };
        TimelineEntry { at: record.at.0, label, text, add_seq: Some(seq) }
    });
    let mut entries: Vec<TimelineEntry> = adds.collect();
    entries.reverse();
    entries.extend(job.timeline().into_iter().map(|step| {
        if step.is_redelivery() {
            let label = format!("{} ({})", step.state.as_str(), notes::INJECTED_FAULT);
            return TimelineEntry { at: step.at.0, label, text: notes::fault(Fault::Redeliver), add_seq: None };
        }
        let error = step.error.map(|error| error.lines().map(words::visible).collect::<Vec<_>>().join("\n"));
        TimelineEntry {
            at: step.at.0,
            label: step.state.as_str().to_owned(),
            text: match (step.attempt, error) {
                (Some(attempt), Some(error)) => format!("Attempt {attempt}: {error}"),
                (Some(attempt), None) => format!("Attempt {attempt}."),
                (None, error) => error.unwrap_or_default(),
            },
            add_seq: None,
        }
    }));
    entries.sort_by_key(|entry| entry.at);
    entries
}

fn log_line(line: &onceover_engine::model::job::LogLine) -> LogLine {
    LogLine { at: Some(line.at.0), level: line.level.clone(), text: line.message.clone() }
}

/// Returns an opaque token that lets an edit detect a concurrent change to the payload.
pub fn data_version(job: &Job) -> String {
    format!("{:016x}", job.fingerprint)
}
