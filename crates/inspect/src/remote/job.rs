//! One job of a place in full, and why something cannot be done with it.

use crate::actions::jobs::{ActiveJobs, refusal};
use crate::api::request::JobPart;
use crate::api::view::{
    Action, ActionStatus, ApiError, ApiErrorCode, Family, JobDetail, JobError, JobState as Drawn, LifeSpan, LogLine,
    Named, NotLoaded, Text, TimeEntry, TimelineEntry,
};
use crate::jobs::life::{held_back, outcome, waited};
use crate::query::core_access::not_found;
use crate::query::limits::JOB_ADDS_MAX;
use crate::remote::adds::{chip_of, text};
use crate::remote::cache::Cache;
use crate::remote::connection::Connection;
use crate::remote::keys::state;
use crate::remote::names::job_of;
use crate::text::content::text_or_size;
use crate::text::decision::remote_sentence;
use crate::text::words::{chip_label, count};
use onceover_backend::{Add, Backend, Capability, Content, Job, JobChange, JobDetail as Found, JobField, JobState};
use serde_json::{Value, json};

/// The fields that a job's record includes.
const RECORD_FIELDS: [JobField; 5] =
    [JobField::Data, JobField::Options, JobField::Progress, JobField::Result, JobField::Errors];

/// One job in full.
///
/// # Errors
/// It does not exist, or the place does not answer.
pub async fn open(at: &Connection, name: &str) -> Result<JobDetail, ApiError> {
    let found = read(at, name).await?;
    let known = at.cache();
    let (job, options) = (&found.job, parsed(&found.options));
    let row = known.job_row(job, &options);
    let times =
        [("added", job.added_at), ("runs", job.runs_at), ("started", job.started_at), ("finished", job.finished_at)];
    let times = times.into_iter().filter_map(|(label, at)| Some(TimeEntry { label: label.to_owned(), at: at? }));
    let made = known.log.before(u64::MAX).find(|(_, add)| add.job.as_ref() == Some(&job.id) && add.queue == job.queue);
    Ok(JobDetail {
        revision: known.revision,
        now: known.now(),
        priority: options["priority"].as_i64().and_then(|priority| i32::try_from(priority).ok()).unwrap_or_default(),
        options: named(&options),
        times: times.collect(),
        life: life(&found, &options, known.now()),
        in_flow: found.parent.is_some() || !found.children.is_empty() || found.has_more_children,
        family: family(&found),
        generation: 0,
        data_mark: String::new(),
        add_seq: made.map(|(seq, _)| seq),
        progress: found.progress.as_ref().and_then(Content::text).filter(|text| *text != "0").map(str::to_owned),
        data: text(&job.data),
        result: found.result.as_ref().map(text),
        errors: errors(&found.errors),
        timeline: known.timeline(job),
        logs: logs(&found),
        raw: raw(&found),
        not_loaded: found
            .not_loaded()
            .into_iter()
            .map(|(field, bytes)| NotLoaded { part: part_of(field), bytes })
            .collect(),
        can: can(at, job),
        row,
    })
}

/// The job behind a name that the window has.
pub async fn read(at: &Connection, name: &str) -> Result<Found, ApiError> {
    load(at, name, &[]).await
}

/// Reads a job, with these fields even if they are large.
async fn load(at: &Connection, name: &str, fields: &[JobField]) -> Result<Found, ApiError> {
    let gone = || not_found("Job not found.".to_owned());
    let (queue, id) = job_of(name).ok_or_else(gone)?;
    let queue = at.cache().names.full(&queue);
    let found = if fields.is_empty() { at.backend.job(&queue, id) } else { at.backend.load_job(&queue, id, fields) };
    found.await?.ok_or_else(gone)
}

/// A long text of a job from end to end.
///
/// # Errors
/// The job does not exist, the server does not respond, or it has no room to send the text.
pub async fn data(at: &Connection, name: &str, part: JobPart) -> Result<Text, ApiError> {
    let fields: &[JobField] = match part {
        JobPart::Data => &[JobField::Data],
        JobPart::Result => &[JobField::Result],
        JobPart::Options => &[JobField::Options],
        JobPart::Progress => &[JobField::Progress],
        JobPart::Errors => &[JobField::Errors],
        JobPart::Logs => &[JobField::Logs],
        JobPart::Record => &RECORD_FIELDS,
    };
    let found = load(at, name, fields).await?;
    if found.not_loaded().iter().any(|(field, _)| fields.contains(field)) {
        let message = format!("This value is too large for {} to send.", at.backend.title());
        return Err(ApiError { code: ApiErrorCode::Refused, message });
    }
    let values = match part {
        JobPart::Data => vec![found.job.data],
        JobPart::Result => found.result.into_iter().collect(),
        JobPart::Options => vec![found.options],
        JobPart::Progress => found.progress.into_iter().collect(),
        JobPart::Errors if found.errors.is_empty() => found.job.error.into_iter().collect(),
        JobPart::Errors => found.errors,
        JobPart::Logs => found.logs,
        JobPart::Record => vec![record(&found).to_string().into()],
    };
    let text = values.iter().map(Content::known_text).collect::<Vec<_>>().join("\n");
    Ok(Text { bytes: text.len() as u64, text, complete: true })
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
fn raw(found: &Found) -> Text {
    let mut raw = text(&record(found).to_string().into());
    for (_, bytes) in found.not_loaded().into_iter().filter(|(field, _)| RECORD_FIELDS.contains(field)) {
        raw.bytes += bytes.unwrap_or(0);
        raw.complete = false;
    }
    raw
}

fn can(at: &Connection, job: &Job) -> Vec<ActionStatus> {
    let capabilities = at.backend.capabilities();
    let status = |action, change: Option<JobChange>| {
        let capability = if change.is_some() { Capability::ChangeJobs } else { Capability::Replay };
        let reason =
            capabilities.reason(capability).map(str::to_owned).or_else(|| refusal(job, change?, ActiveJobs::Skip));
        ActionStatus { action, allowed: reason.is_none(), reason }
    };
    vec![
        status(Action::Retry, Some(JobChange::Retry)),
        status(Action::Promote, Some(JobChange::Promote)),
        status(Action::Remove, Some(JobChange::Remove)),
        status(Action::Replay, None),
    ]
}

/// Parses a JSON value. One that is not loaded becomes a string that says so.
fn parsed(value: &Content) -> Value {
    match value.text() {
        Some(json) => serde_json::from_str(json).unwrap_or_default(),
        None => text_or_size(value).into(),
    }
}

/// What a job has besides its options, or what is shown elsewhere.
const NO_OPTIONS: [&str; 14] = [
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

/// Options in the words of the place, as far as they say something.
fn named(options: &Value) -> Vec<Named> {
    let says = |value: &Value| !matches!(value, Value::Null | Value::Bool(false)) && *value != json!([]);
    let known = options.as_object().into_iter().flatten();
    let known = known.filter(|(name, value)| says(value) && !NO_OPTIONS.contains(&name.as_str()));
    known.map(|(name, value)| Named { name: name.clone(), value: value.to_string() }).collect()
}

/// Places keep the moments of the last attempt only.
fn life(found: &Found, options: &Value, now: i64) -> Vec<LifeSpan> {
    let job = &found.job;
    let Some(from) = job.added_at else { return Vec::new() };
    let has_run = matches!(job.state, JobState::Active | JobState::Completed | JobState::Failed);
    let to = job.started_at.filter(|_| has_run).or(job.finished_at);
    let before = |state, text: &str| LifeSpan { from, to, state, text: text.to_owned(), worker: None };
    let delay = options["delay"].as_i64().unwrap_or_default();
    let is_known = found.errors.iter().all(Content::is_loaded);
    let errors = if is_known {
        found.errors.len() as u64
    } else {
        job.attempts - u64::from(job.state == JobState::Completed).min(job.attempts)
    };
    let mut spans = if errors > u64::from(job.state == JobState::Failed) {
        vec![before(Drawn::Delayed, "Earlier waits, attempts and backoffs (this server does not record their times)")]
    } else if !found.children.is_empty() {
        vec![before(Drawn::WaitingChildren, "Waiting for children")]
    } else if delay > 0 || job.state == JobState::Delayed {
        held_back(before(Drawn::Delayed, "Delayed"), from.saturating_add(delay), now)
    } else {
        vec![waited(from, to)]
    };
    if let Some(from) = job.started_at.filter(|_| has_run) {
        let (state, text) = outcome(state(job.state), job.error.as_ref().map(text_or_size).as_deref());
        spans.push(LifeSpan { from, to: job.finished_at, state, text, worker: found.worker.clone() });
    }
    spans
}

fn family(job: &Found) -> Family {
    let parent = job.parent.iter().map(|parent| format!("Job `{parent}` is waiting for this job."));
    let children = (!job.children.is_empty()).then(|| format!("This job depends on `{}`.", job.children.join("`, `")));
    let note: Vec<String> = parent.chain(children).collect();
    Family {
        parent: None,
        children: Vec::new(),
        children_total: 0,
        waits_for: Vec::new(),
        note: (!note.is_empty()).then(|| note.join(" ")),
    }
}

/// Newest attempt first. The first line is the message, what follows the stack.
fn errors(errors: &[Content]) -> Vec<JobError> {
    let one = |(at, error): (usize, &Content)| {
        let error = error.known_text();
        let (message, stack) = error.split_once('\n').unwrap_or((error, ""));
        let attempt = u32::try_from(at + 1).unwrap_or(u32::MAX);
        JobError { attempt, at: None, message: message.to_owned(), stack: stack.to_owned() }
    };
    errors.iter().enumerate().rev().filter(|(_, error)| error.is_loaded()).map(one).collect()
}

fn logs(job: &Found) -> Vec<LogLine> {
    let left_out = job.logs_total.saturating_sub(job.logs.len() as u64);
    let note = (left_out > 0).then(|| format!("… {} older lines", count(left_out)));
    note.into_iter()
        .chain(job.logs.iter().map(|line| text_or_size(line).into_owned()))
        .map(|text| LogLine { at: None, level: String::new(), text })
        .collect()
}

/// Everything that is known of it.
fn record(found: &Found) -> Value {
    let job = &found.job;
    json!({
        "id": job.id, "name": job.name, "queue": job.queue.to_string(), "state": job.state.as_str(), "key": job.key,
        "attempts": job.attempts, "addedAt": job.added_at, "runsAt": job.runs_at, "startedAt": job.started_at,
        "endedAt": job.finished_at, "worker": found.worker, "progress": found.progress.as_ref().map(parsed),
        "options": parsed(&found.options), "data": parsed(&job.data), "result": found.result.as_ref().map(parsed),
        "errors": found.errors.iter().map(text_or_size).collect::<Vec<_>>(),
    })
}

impl Cache {
    /// The adds that had to do with a job, and what is known of its life.
    fn timeline(&self, job: &Job) -> Vec<TimelineEntry> {
        let mut entries = self.adds_of(job);
        let steps = [("active", job.started_at), (job.state.as_str(), job.finished_at)];
        let steps = steps.into_iter().filter_map(|(label, at)| {
            Some(TimelineEntry { at: at?, label: label.to_owned(), text: String::new(), add_seq: None })
        });
        entries.extend(steps);
        entries.sort_by_key(|entry| entry.at);
        entries
    }

    fn adds_of(&self, job: &Job) -> Vec<TimelineEntry> {
        let its =
            self.log.before(u64::MAX).filter(|(_, add)| add.queue == job.queue && add.job.as_ref() == Some(&job.id));
        let one = |(seq, add): (u64, &Add)| TimelineEntry {
            at: add.at,
            label: chip_label(chip_of(add)).to_owned(),
            text: remote_sentence(add),
            add_seq: Some(seq),
        };
        let mut found: Vec<TimelineEntry> = its.take(JOB_ADDS_MAX).map(one).collect();
        found.reverse();
        found
    }
}
