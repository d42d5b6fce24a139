//! The details of one remote job.

use crate::adds::{chip_of, text};
use crate::connection::Connection;
use crate::edit::data_mark;
use crate::lifecycle::lifecycle;
use crate::local::broker_down;
use crate::origin::Origin;
use onceover_actions::jobs::refusals;
use onceover_backend::job_options::long_name;
use onceover_backend::record::RecordedJob;
use onceover_backend::{
    Add, Backend, Capability, Content, Job, JobAction, JobChange, JobDetail as BackendJob, JobField, JobState, KeyKind,
    System,
};
use onceover_broker::observe::job_record::Worker;
use onceover_explain::api::request::JobPart;
use onceover_explain::api::result::not_found;
use onceover_explain::api::view::{
    Action, ActionStatus, ApiError, ApiErrorCode, BlockingJob, Family, JobDetail, JobError, JobRow, LogLine, Named,
    NotLoaded, Text, TimeEntry, TimelineEntry,
};
use onceover_explain::query::limits::JOB_ADDS_MAX;
use onceover_explain::rows::job::progress_label;
use onceover_explain::rows::values::split_qualified_id;
use onceover_explain::text::blocker::{FailedJob, describe, no_children};
use onceover_explain::text::content::text_or_size;
use onceover_explain::text::decision::logged_remote_sentence;
use onceover_explain::text::queue::job_note;
use onceover_explain::text::words::{chip_label, count};
use serde_json::{Value, json};

/// The fields that a job's record includes.
const RECORD_FIELDS: [JobField; 5] =
    [JobField::Data, JobField::Options, JobField::Progress, JobField::Result, JobField::Errors];

pub async fn open(connection: &Connection, name: &str) -> Result<JobDetail, ApiError> {
    let mut detail = read(connection, name).await?;
    add_runs(connection, &mut detail).await?;
    let can = action_statuses(connection, &detail).await;
    let (blocker, blocker_note) = match blocker(connection, &detail).await {
        Ok(blocker) => (blocker, None),
        Err(error) => (None, Some(format!("Cannot check whether a child has failed. {}", error.message))),
    };
    let adds =
        connection.adds_of(&(detail.job.queue.clone(), detail.job.id.clone(), KeyKind::JobId), JOB_ADDS_MAX).await?;
    let cache = connection.cache();
    let (job, options) = (&detail.job, parsed(&detail.options));
    let mut row = cache.job_row(job, &options);
    row.stalls = detail.stalls.and_then(|stalls| stalls.try_into().ok()).unwrap_or_default();
    row.disconnected_at = detail.disconnected_at();
    let times =
        [("added", job.added_at), ("runs", job.runs_at), ("started", job.started_at), ("finished", job.finished_at)];
    let times = times.into_iter().filter_map(|(label, at)| Some(TimeEntry { label: label.to_owned(), at: at? }));
    let origin = adds.first();
    Ok(JobDetail {
        revision: cache.revision,
        now: cache.now(),
        priority: options["priority"].as_i64().and_then(|priority| i32::try_from(priority).ok()).unwrap_or_default(),
        options: option_list(&options),
        times: times.collect(),
        life: lifecycle(&detail, &options, cache.now()),
        in_flow: is_in_flow(&detail),
        family: Family::default(),
        generation: 0,
        data_mark: data_mark(job),
        add_seq: origin.map(|(seq, _)| *seq),
        progress: detail
            .progress
            .as_ref()
            .and_then(Content::text)
            .and_then(|json| if json.parse::<f64>().is_ok() { progress_label(json) } else { Some(json.to_owned()) }),
        data: text(&job.data),
        result: detail.result.as_ref().map(text),
        errors: errors(&detail.errors),
        timeline: timeline(job, &adds),
        logs: logs(&detail),
        raw: raw(&detail),
        not_loaded: detail
            .not_loaded()
            .into_iter()
            .map(|(field, bytes)| NotLoaded { part: part_of(field), bytes })
            .collect(),
        note: blocker_note.or_else(|| job_note(job, cache.queues.get(&job.queue), cache.now())),
        blocker,
        can,
        row,
    })
}

/// Finds the failed or missing job that keeps a job waiting.
async fn blocker(connection: &Connection, detail: &BackendJob) -> Result<Option<BlockingJob>, ApiError> {
    let job = &detail.job;
    if job.state != JobState::WaitingChildren {
        return Ok(None);
    }
    let (backend, queue) = (&connection.backend, job.queue.to_string());
    let mut held = backend.job_id(&queue, &job.id).await?;
    // bunqueue finds only custom IDs that way.
    if let (None, Some(key)) = (&held, &job.key) {
        held = backend.key(&queue, key).await?;
    }
    let owner = held.and_then(|key| key.owner).filter(|owner| owner.id == job.id);
    let is_checked =
        owner.as_ref().is_some_and(|owner| !owner.has_unchecked_dependencies && owner.blocked_by.is_none());
    let is_childless = is_checked && detail.children.is_empty() && !detail.has_more_children;
    // A bunqueue job can also wait for jobs that are not its children.
    if is_childless && backend.policy(&queue).await?.system == System::BullMq {
        return Ok(Some(no_children()));
    }
    let Some(blocker) = owner.and_then(|owner| owner.blocked_by) else { return Ok(None) };
    let child = match blocker.state {
        JobState::Gone => None,
        _ => backend.job(&blocker.queue.to_string(), &blocker.id).await?,
    };
    let failed = child.map(|BackendJob { job, errors: attempts, .. }| {
        connection.cache().names.register(&job.queue);
        let error = errors(&attempts).into_iter().chain(errors(job.error.as_slice())).next();
        FailedJob { id: connection.origin.ids().job(&job.queue, &job.id), name: job.name, error }
    });
    Ok(Some(describe(&blocker, failed)))
}

/// Reads a job by its qualified ID.
pub async fn read(connection: &Connection, name: &str) -> Result<BackendJob, ApiError> {
    load(connection, name, &[]).await
}

/// Reads a job, with these fields even if they are large.
pub async fn load(connection: &Connection, name: &str, fields: &[JobField]) -> Result<BackendJob, ApiError> {
    let missing = || not_found("Job not found.".to_owned());
    let (queue, id) = split_qualified_id(name).ok_or_else(missing)?;
    let queue = connection.cache().names.qualified(&queue);
    let detail = if fields.is_empty() {
        connection.backend.job(&queue, id)
    } else {
        connection.backend.load_job(&queue, id, fields)
    };
    detail.await?.ok_or_else(missing)
}

/// Returns one of a job's values in full. Fails if the value is too large for the server to send.
pub async fn data(connection: &Connection, name: &str, part: JobPart) -> Result<Text, ApiError> {
    let fields: &[JobField] = match part {
        JobPart::Data => &[JobField::Data],
        JobPart::Result => &[JobField::Result],
        JobPart::Options => &[JobField::Options],
        JobPart::Progress => &[JobField::Progress],
        JobPart::Errors => &[JobField::Errors],
        JobPart::Logs => &[JobField::Logs],
        JobPart::Record => &RECORD_FIELDS,
    };
    let detail = load(connection, name, fields).await?;
    if detail.not_loaded().iter().any(|(field, _)| fields.contains(field)) {
        let message = format!("This value is too large for {} to send.", connection.backend.title());
        return Err(ApiError::new(ApiErrorCode::Refused, message));
    }
    if part == JobPart::Data {
        connection.loaded_payloads.lock().remember(&detail.job);
    }
    let values = match part {
        JobPart::Data => vec![detail.job.data],
        JobPart::Result => detail.result.into_iter().collect(),
        JobPart::Options => vec![detail.options],
        JobPart::Progress => detail.progress.into_iter().collect(),
        JobPart::Errors if detail.errors.is_empty() => detail.job.error.into_iter().collect(),
        JobPart::Errors => detail.errors,
        JobPart::Logs => detail.logs,
        JobPart::Record => vec![record(&detail).to_string().into()],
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
fn raw(detail: &BackendJob) -> Text {
    let mut raw = text(&record(detail).to_string().into());
    for (_, bytes) in detail.not_loaded().into_iter().filter(|(field, _)| RECORD_FIELDS.contains(field)) {
        raw.bytes += bytes.unwrap_or(0);
        raw.complete = false;
    }
    raw
}

/// Returns the actions on a job, each disabled with its reason if it would be refused or that cannot be checked.
async fn action_statuses(connection: &Connection, detail: &BackendJob) -> Vec<ActionStatus> {
    let [retry, promote, remove, requeue] =
        [JobChange::Retry, JobChange::Promote, JobChange::Remove, JobChange::Requeue].map(JobAction::Change);
    let actions = [retry, promote, remove, JobAction::Replay, JobAction::Edit, requeue];
    let reasons = match refusals(&connection.backend, &detail.job, actions).await {
        Ok(refusals) => refusals.map(|refusal| Some(refusal?.to_string())),
        Err(error) => std::array::from_fn(|_| Some(error.message.clone())),
    };
    let actions = [Action::Retry, Action::Promote, Action::Remove, Action::Replay, Action::Edit, Action::Return];
    let mut statuses = Vec::new();
    for (action, reason) in actions.into_iter().zip(reasons) {
        let reason = reason.or_else(|| crate::requeue::refusal(detail).filter(|_| action == Action::Return));
        statuses.push(ActionStatus::new(action, reason));
    }
    if is_in_flow(detail) {
        let unsupported = connection.backend.capabilities().reason(Capability::RemoveFlow).map(str::to_owned);
        let active = (detail.job.state == JobState::Active).then(|| "The job is active.".to_owned());
        statuses.push(ActionStatus::new(Action::RemoveFlow, unsupported.or(active)));
    }
    statuses
}

fn is_in_flow(detail: &BackendJob) -> bool {
    detail.parent.is_some() || !detail.children.is_empty() || detail.has_more_children
}

/// Parses a JSON value. One that is not loaded becomes a string that says so.
fn parsed(value: &Content) -> Value {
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

/// Adds the runs that the local broker has recorded.
pub async fn add_runs(connection: &Connection, detail: &mut BackendJob) -> Result<(), ApiError> {
    let Origin::Local { broker, .. } = &connection.origin else { return Ok(()) };
    let queue = connection.origin.ids().queue(&detail.job.queue).into_owned();
    let id = detail.job.id.clone();
    let record = broker
        .view(move |core| core.add_log.scripted_creator(&queue, &id)?.record.clone())
        .await
        .map_err(broker_down)?;
    if let Some(record) = record.filter(|record| record.removed_at.is_none()) {
        detail.runs = record.runs.iter().map(|run| run.labeled(Worker::label)).collect();
        detail.omitted_runs = record.omitted_runs;
    }
    Ok(())
}

/// Describes a removed job of any library from its record. The only action on it is a replay of its add.
pub fn removed_detail(recorded: &RecordedJob, row: JobRow, options: Option<Vec<Named>>, now: i64) -> JobDetail {
    let detail = recorded.to_detail();
    let stored_options = parsed(&detail.options);
    let times = [
        ("added", Some(recorded.added_at)),
        ("started", detail.job.started_at),
        ("finished", recorded.finished_at),
        ("removed", recorded.removed_at),
    ];
    let mut errors = Vec::new();
    for run in recorded.runs.iter().filter(|run| run.error.is_some()) {
        let message = run.error.clone().unwrap_or_default();
        errors.insert(
            0,
            JobError {
                attempt: errors.len() as u32 + 1,
                at: run.ended_at,
                message,
                stack: run.stack.clone().unwrap_or_default(),
            },
        );
    }
    if let Some(message) =
        recorded.error.clone().filter(|error| errors.first().is_none_or(|last| last.message != *error))
    {
        errors.insert(
            0,
            JobError { attempt: errors.len() as u32 + 1, at: recorded.finished_at, message, stack: String::new() },
        );
    }
    let complete = |value: &Content| Text { complete: true, ..text(&text_or_size(value).as_ref().into()) };
    JobDetail {
        revision: 0,
        now,
        row,
        priority: 0,
        options: options.unwrap_or_else(|| option_list(&stored_options)),
        times: times
            .into_iter()
            .filter_map(|(label, at)| Some(TimeEntry { label: label.to_owned(), at: at? }))
            .collect(),
        life: lifecycle(&detail, &stored_options, now),
        in_flow: false,
        family: Family::default(),
        generation: 0,
        data_mark: String::new(),
        add_seq: Some(recorded.seq),
        progress: None,
        data: if recorded.data.is_loaded() { text(&recorded.data) } else { complete(&recorded.data) },
        result: recorded.result.as_ref().map(complete),
        errors,
        timeline: timeline(&detail.job, &[]),
        logs: logs(&detail),
        raw: complete(&record(&detail).to_string().into()),
        not_loaded: Vec::new(),
        note: None,
        blocker: None,
        can: Vec::new(),
    }
}

/// Splits each loaded error into its first line and its stack trace, newest attempt first.
fn errors(errors: &[Content]) -> Vec<JobError> {
    let convert = |(index, error): (usize, &Content)| {
        let error = error.known_text();
        let (message, stack) = error.split_once('\n').unwrap_or((error, ""));
        let attempt = u32::try_from(index + 1).unwrap_or(u32::MAX);
        JobError { attempt, at: None, message: message.to_owned(), stack: stack.to_owned() }
    };
    errors.iter().enumerate().rev().filter(|(_, error)| error.is_loaded()).map(convert).collect()
}

fn logs(job: &BackendJob) -> Vec<LogLine> {
    let omitted = job.logs_total.saturating_sub(job.logs.len() as u64);
    let note = (omitted > 0).then(|| format!("… {} older lines", count(omitted)));
    note.into_iter()
        .chain(job.logs.iter().map(|line| text_or_size(line).into_owned()))
        .map(|text| LogLine { at: None, level: String::new(), text })
        .collect()
}

/// Builds the raw record that the UI displays.
fn record(detail: &BackendJob) -> Value {
    let job = &detail.job;
    json!({
        "id": job.id, "name": job.name, "queue": job.queue.to_string(), "state": job.state.as_str(), "key": job.key,
        "attempts": job.attempts, "addedAt": job.added_at, "runsAt": job.runs_at, "startedAt": job.started_at,
        "endedAt": job.finished_at, "worker": detail.worker, "progress": detail.progress.as_ref().map(parsed),
        "options": parsed(&detail.options), "data": parsed(&job.data), "result": detail.result.as_ref().map(parsed),
        "errors": detail.errors.iter().map(text_or_size).collect::<Vec<_>>(),
    })
}

/// Lists the adds that refer to a job, and its start and finish, in time order.
fn timeline(job: &Job, adds: &[(u64, Add)]) -> Vec<TimelineEntry> {
    let mut entries = adds.iter().rev().map(add_entry).collect::<Vec<_>>();
    let steps = [("active", job.started_at), (job.state.as_str(), job.finished_at)];
    let steps = steps.into_iter().filter_map(|(label, at)| {
        Some(TimelineEntry { at: at?, label: label.to_owned(), text: String::new(), add_seq: None })
    });
    entries.extend(steps);
    entries.sort_by_key(|entry| entry.at);
    entries
}

fn add_entry((seq, add): &(u64, Add)) -> TimelineEntry {
    TimelineEntry {
        at: add.at,
        label: chip_label(chip_of(add)).to_owned(),
        text: logged_remote_sentence(add).reason(),
        add_seq: Some(*seq),
    }
}
