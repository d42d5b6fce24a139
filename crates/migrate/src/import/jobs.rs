//! Converts bunqueue's jobs and dead letters, and determines the state that bunqueue would restore each one to.

use super::database::BunqueueError;
use super::options::Options;
use super::reader::{Content, Source};
use super::record::{EncodedRow, Record, text, text_column};
use super::report::{Note, Reason};
use onceover_engine::api::command::{Command, ImportItem, ImportedDependency, ImportedJob, ImportedState, SourceJob};
use onceover_engine::model::ids::{Generation, JobId};
use onceover_engine::model::import_log::{ImportKind, ImportLogEntry};
use onceover_engine::model::job::{AutoRetries, FailedAttempt, Failure, FailureReason};
use onceover_engine::model::job_spec::{Add, DedupRequest};
use onceover_engine::model::limits::FAILED_ATTEMPTS_MAX;
use onceover_engine::model::rows::DependencyOutcome;
use onceover_engine::model::schedule::overlap_key;
use onceover_engine::time::{Millis, Timestamp};
use std::collections::BTreeSet;
use std::sync::Arc;

/// Fields that decide whether and when a job runs. A job is skipped if one of them is invalid.
const ESSENTIAL_FIELDS: [&str; 6] = ["dependsOn", "childrenIds", "parentId", "groupId", "uniqueKey", "repeat"];
/// Fields that a job can run without.
const OPTIONAL_FIELDS: [&str; 6] = ["tags", "stackTraceLimit", "keepLogs", "sizeLimit", "debounceId", "debounceTtl"];
const UNSUPPORTED_FIELDS: [&str; 4] = ["weight", "telemetry", "deferredFailure", "deduplicationReschedule"];
const FLAGS: [&str; 6] = [
    "lifo",
    "durable",
    "failParentOnFailure",
    "removeDependencyOnFailure",
    "continueParentOnFailure",
    "ignoreDependencyOnFailure",
];

/// Converts a row of bunqueue's `jobs` table.
pub fn job(source: &Source<'_>, row: &EncodedRow) -> Result<Content, BunqueueError> {
    let mut notes = Vec::new();
    let converted = row.record(&["data", "dependsOn"], &mut notes).and_then(|record| {
        let record = record.extended_by("extended");
        Ok((record, queued_job(source, record, &mut notes)?))
    });
    let (record, mut job) = match converted {
        Ok(converted) => converted,
        Err(note) => return Ok(Content::Skipped(note)),
    };
    job.auto_retries = record.inner("dlqRetryState").and_then(auto_retries);
    match record.text("state").as_deref() {
        Some("completed") => {
            let at = record.timestamp("completedAt").unwrap_or(source.now);
            job.state = ImportedState::Completed { at, result: record.raw("result").map(|raw| raw.bytes().into()) };
            return Ok(item(job, notes));
        }
        Some("active") if job.add.spec.rare.as_ref().is_some_and(|rare| rare.drop_if_lost) => {
            return Ok(Content::Skipped(Reason::InterruptedScheduleRun.into()));
        }
        Some("active") => {
            job.state = ImportedState::Active;
            notes.push(Reason::WasActive.into());
        }
        Some("waiting-children") if depends_on(&job).is_empty() => job.state = ImportedState::Parked,
        Some("waiting-children") => job.state = ImportedState::Blocked(open_dependencies(source, depends_on(&job))?),
        Some("waiting" | "prioritized" | "delayed") => {}
        state => {
            return Ok(Content::Skipped(Reason::Invalid.with(format!("unknown state {}", state.unwrap_or("NULL")))));
        }
    }
    apply_child_failures(source, &mut job)?;
    let ttl = job.add.spec.rare.as_ref().and_then(|rare| rare.ttl);
    if job.state == ImportedState::Queued
        && ttl.is_some_and(|ttl| job.source.log_entry.created_at.plus(ttl) < source.now)
    {
        notes.push(Reason::Expired.into());
    }
    Ok(item(job, notes))
}

/// Converts a row of bunqueue's `dlq` table.
pub fn dead_letter(source: &Source<'_>, row: &EncodedRow) -> Content {
    let mut notes = Vec::new();
    let converted = row.record(&["entry"], &mut notes).and_then(|row| {
        let found = row.inner("entry").and_then(|entry| Some((entry, entry.inner("job")?)));
        let (entry, record) = found.ok_or_else(|| Reason::Invalid.with("the dead letter contains no job"))?;
        let failure = failure(entry, source.now);
        if failure.expires_at.is_some_and(|at| at.is_due(source.now)) {
            notes.push(Reason::Expired.into());
        }
        let attempts = entry.list("attempts");
        let newest = attempts.iter().skip(attempts.len().saturating_sub(FAILED_ATTEMPTS_MAX));
        let attempts =
            newest.filter_map(|raw| Record::of(*raw)).map(|record| failed_attempt(record, source.now)).collect();
        let state = ImportedState::Failed { failure, attempts };
        Ok(ImportedJob { state, auto_retries: auto_retries(entry), ..queued_job(source, record, &mut notes)? })
    });
    converted.map_or_else(Content::Skipped, |job| item(job, notes))
}

fn item(job: ImportedJob, notes: Vec<Note>) -> Content {
    Content::Item(ImportItem::Job(Box::new(job)), notes)
}

/// Converts everything but the state.
fn queued_job(source: &Source<'_>, record: Record<'_>, notes: &mut Vec<Note>) -> Result<ImportedJob, Note> {
    let identity =
        identity(source, record).ok_or_else(|| Reason::Invalid.with("its ID, queue or timestamp is missing"))?;
    let created_at = identity.log_entry.created_at;
    let (run_at, started_at) = (record.timestamp("runAt").unwrap_or(created_at), record.timestamp("startedAt"));
    let mut add = add(record, &identity, notes)?;
    note_unsupported(record, notes);
    let spec = Arc::make_mut(&mut add.spec);
    if started_at.is_none() {
        spec.delay = run_at.since(created_at).max(Millis(0));
    }
    let mut renamed_parent_queue = None;
    if let Some(queue) = spec.rare.as_mut().and_then(|rare| rare.parent_queue.as_mut())
        && source.names.local(queue) != &**queue
    {
        *queue = source.names.local(queue).into();
        renamed_parent_queue = Some(queue.clone());
    }
    Ok(ImportedJob {
        source: identity,
        add,
        state: ImportedState::Queued,
        run_at,
        started_at,
        attempts: record.count("attempts"),
        stall_count: record.count("stallCount"),
        progress: record.number("progress").map_or(0.0, |progress| progress.clamp(0.0, 100.0)),
        progress_message: record.text("progressMessage"),
        stacktrace: record.list("stacktrace").into_iter().filter_map(text).collect(),
        auto_retries: None,
        failed_children: Vec::new(),
        renamed_parent_queue,
    })
}

/// Reports what bunqueue has stored since version 2.9.27, and Onceover cannot import.
fn note_unsupported(record: Record<'_>, notes: &mut Vec<Note>) {
    for name in UNSUPPORTED_FIELDS {
        if record.get(name).is_some() {
            notes.push(Reason::OptionUnsupported.with(name));
        }
    }
    // A row has a flag with the same name as the field in its `extended` column.
    let extended = record.inner("extended").unwrap_or(record);
    for name in ["removeOnComplete", "removeOnFail"] {
        if extended.is_retention(name) {
            notes.push(Reason::OptionUnsupported.with(format!("{name} with a count or age")));
        }
    }
    if let Some(deferred) = record.inner("deduplicationNextJob") {
        notes.push(Reason::DeferredAddDropped.with(format!("key {}", deferred.text("uniqueKey").unwrap_or_default())));
    }
}

fn identity(source: &Source<'_>, record: Record<'_>) -> Option<SourceJob> {
    let (id, queue) = (record.text("id")?, record.text("queue")?);
    // bunqueue only appends to a timeline. Its first step is the add, unless that was not written to disk.
    let first_step = record.list("timeline").first().and_then(|raw| Record::of(*raw));
    let added = first_step.filter(|step| step.text("state").is_some_and(|state| state != "active"));
    Some(SourceJob {
        id: JobId::parse(&id),
        queue: source.names.local(&queue).into(),
        has_custom_id: record.get("customId").is_some(),
        log_entry: ImportLogEntry {
            created_at: record.timestamp("createdAt")?,
            received_at: added.and_then(|step| step.timestamp("timestamp")),
            ..ImportLogEntry::new(ImportKind::Job, &id, &queue)
        },
        predecessors: Vec::new(),
        log_start: Generation(0),
    })
}

fn add(record: Record<'_>, identity: &SourceJob, notes: &mut Vec<Note>) -> Result<Add, Note> {
    let name = record.text("name");
    let command = record.command("PUSH", &OPTIONAL_FIELDS, notes, |fields| {
        fields.str("queue", &identity.queue);
        // Workers dispatch on the name, so it is set below whatever its length. Without one, the decoder looks in the data.
        if name.is_some() {
            fields.str("name", "imported");
        }
        if let Some(data) = record.raw("data") {
            fields.raw("data", data.bytes());
        }
        record.copy(&ESSENTIAL_FIELDS, fields);
        FLAGS.into_iter().filter(|flag| record.is_set(flag)).for_each(|flag| fields.bool(flag, true));
    })?;
    let Command::Push { mut add, .. } = command else { unreachable!("PUSH decodes to a push") };
    add.custom_id = identity.has_custom_id.then(|| identity.id.clone());
    let spec = Arc::make_mut(&mut add.spec);
    if let Some(name) = name {
        spec.name = name.into();
    }
    let mut options = Options { record, notes };
    options.apply_to(spec);
    spec.priority = options.priority(record.get("groupId").is_some());
    if let Some(key) = &add.dedup_key {
        spec.dedup = DedupRequest {
            ttl: options.duration("deduplicationTtl"),
            extend: record.is_set("deduplicationExtend"),
            replace: record.is_set("deduplicationReplace"),
            keep_last: record.is_set("deduplicationKeepLastIfActive"),
            ..DedupRequest::default()
        };
        if let Some(schedule) = key.strip_prefix(&overlap_key("")) {
            let rare = spec.rare.get_or_insert_default();
            (rare.schedule, rare.drop_if_lost) = (Some(schedule.into()), true);
        }
    }
    Ok(add)
}

fn depends_on(job: &ImportedJob) -> &[JobId] {
    job.add.spec.rare.as_ref().map_or(&[], |rare| &rare.depends_on)
}

fn open_dependencies(source: &Source<'_>, ids: &[JobId]) -> Result<Vec<ImportedDependency>, BunqueueError> {
    let mut open = Vec::new();
    for id in ids {
        let id_text = id.to_string();
        if !source.file.has_completed(&id_text)? {
            let row = source.file.job_identity(&id_text)?.map(|row| EncodedRow::new(&row));
            let pending = row.and_then(|row| {
                let record = row.record(&[], &mut Vec::new()).ok()?;
                identity(source, record.inner("entry").and_then(|entry| entry.inner("job")).unwrap_or(record))
            });
            open.push(ImportedDependency { id: id.clone(), pending });
        }
    }
    Ok(open)
}

/// Applies the failures of an unfinished job's children, including those that bunqueue recorded but had not yet acted on.
fn apply_child_failures(source: &Source<'_>, job: &mut ImportedJob) -> Result<(), BunqueueError> {
    let mut resolved = BTreeSet::new();
    let mut runs_now = false;
    for row in source.file.failed_children(&job.source.log_entry.name)? {
        let (id, error) = (JobId::parse(text_column(&row, "id")), text_column(&row, "error").to_owned());
        let queue = source.names.local(text_column(&row, "queue")).into();
        match text_column(&row, "mode") {
            "fail" => {
                let (reason, error) = (FailureReason::Unknown, Some(format!("Child job {id} failed: {error}")));
                let failure = Failure { reason, error, entered_at: source.now, next_retry_at: None, expires_at: None };
                job.state = ImportedState::Failed { failure, attempts: Vec::new() };
            }
            "continue" => {
                runs_now = true;
                job.failed_children.push((id.clone(), queue, DependencyOutcome::Continued(error)));
            }
            "ignore" => job.failed_children.push((id.clone(), queue, DependencyOutcome::Ignored(error))),
            _ => {}
        }
        resolved.insert(id);
    }
    if let ImportedState::Blocked(open) = &mut job.state {
        open.retain(|dependency| !resolved.contains(&dependency.id));
        runs_now |= open.is_empty();
    }
    let is_released = match job.state {
        ImportedState::Blocked(_) => runs_now,
        ImportedState::Parked => !resolved.is_empty(),
        _ => false,
    };
    if is_released {
        job.state = ImportedState::Queued;
        if !resolved.is_empty() {
            job.run_at = job.run_at.min(source.now);
        }
    }
    Ok(())
}

fn failure(entry: Record<'_>, now: Timestamp) -> Failure {
    let entered_at = entry.timestamp("enteredAt").unwrap_or(now);
    let deadline = |name| entry.timestamp(name).map(|at| at.max(entered_at));
    Failure {
        reason: failure_reason(entry),
        error: entry.text("error"),
        entered_at,
        next_retry_at: deadline("nextRetryAt"),
        expires_at: deadline("expiresAt"),
    }
}

fn auto_retries(record: Record<'_>) -> Option<AutoRetries> {
    let count = Some(record.count("retryCount")).filter(|count| *count > 0)?;
    Some(AutoRetries { count, last_at: record.timestamp("lastRetryAt")? })
}

fn failed_attempt(record: Record<'_>, now: Timestamp) -> FailedAttempt {
    FailedAttempt {
        attempt: record.count("attempt").max(1),
        started_at: record.timestamp("startedAt"),
        failed_at: record.timestamp("failedAt").unwrap_or(now),
        reason: failure_reason(record),
        error: record.text("error"),
    }
}

fn failure_reason(record: Record<'_>) -> FailureReason {
    record.text("reason").and_then(|text| text.parse().ok()).unwrap_or(FailureReason::Unknown)
}
