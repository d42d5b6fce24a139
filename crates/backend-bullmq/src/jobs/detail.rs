//! Reads the details of one job.

use crate::jobs::job_list::{gone, label, row};
use crate::keys::libraries::Version;
use crate::keys::owners;
use crate::layout::fields::{self, Record, Selection};
use crate::layout::snapshot::may_be_other_hash;
use crate::layout::{children, flavor, job_hash, locks, logs, state};
use crate::queues::counts::is_marker;
use crate::queues::queue_list;
use crate::transport::atomic;
use crate::transport::connection::Connection;
use crate::transport::keyspace::Keyspace;
use crate::transport::servers::Servers;
use crate::transport::value::{is_present, list, text};
use onceover_backend::{Content, Error, JobDetail, JobField, JobState};
use redis::{Pipeline, Value};

/// Waiting jobs that are searched for an ID without a job, starting with the next one to run. This takes about 1ms.
const GONE_SEARCH_MAX: usize = 10_000;
const SHORT_FIELDS: [&str; 5] = ["attemptsMade", "parentKey", "priority", "stc", "stalledCounter"];
/// The hash field behind each job field, and its name in error messages.
const LOADABLE: [(JobField, &str, &str); 6] = [
    (JobField::Data, "data", "the job's payload"),
    (JobField::Options, "opts", "the job's options"),
    (JobField::Progress, "progress", "the job's progress"),
    (JobField::Result, "returnvalue", "the job's result"),
    (JobField::Errors, "failedReason", "the job's error"),
    (JobField::Errors, "stacktrace", "the job's stack traces"),
];

/// Resolves a queue name and reads one of its jobs.
pub async fn find(servers: &Servers, queue: &str, id: &str, load: &[JobField]) -> Result<Option<JobDetail>, Error> {
    let (conn, keyspace) = queue_list::resolve(servers, queue).await?;
    match read(&conn, &keyspace, id, load).await? {
        None => read_gone(&conn, &keyspace, id).await,
        found => Ok(found),
    }
}

/// Returns an empty job if the ID is in one of the queue's collections although its job does not exist.
async fn read_gone(conn: &Connection, keyspace: &Keyspace, id: &str) -> Result<Option<JobDetail>, Error> {
    let mut commands = Pipeline::new();
    commands.cmd("MULTI");
    commands.cmd("EXISTS").arg(keyspace.key(id));
    for name in ["wait", "paused"] {
        commands.cmd("LPOS").arg(keyspace.key(name)).arg(id).arg("RANK").arg(-1).arg("MAXLEN").arg(GONE_SEARCH_MAX);
    }
    state::push_commands(&mut commands, keyspace, id);
    commands.cmd("EXEC");
    let responses = atomic::query(conn, &commands).await?;
    let [Value::Int(0), wait, paused, status @ ..] = responses.last().map_or(&[][..], list) else { return Ok(None) };
    let is_listed = is_present(wait) || is_present(paused) || state::parse(status).state.is_some();
    Ok((is_listed && !is_marker(id)).then(|| JobDetail::of_removed(gone(keyspace, id), Content::default())))
}

/// Reads a job; `None` if it does not exist. Large values are loaded only for the fields in `load`.
pub async fn read(
    conn: &Connection,
    keyspace: &Keyspace,
    id: &str,
    load: &[JobField],
) -> Result<Option<JobDetail>, Error> {
    let mut commands = Pipeline::new();
    commands.cmd("MULTI");
    commands.cmd("TYPE").arg(keyspace.key(id));
    state::push_commands(&mut commands, keyspace, id);
    commands.cmd("EXEC");
    let responses = atomic::query(conn, &commands).await?;
    let [kind, status @ ..] = responses.last().map_or(&[][..], list) else { return Ok(None) };
    // The ID could be the name of another of BullMQ's keys.
    if text(kind).as_deref() != Some("hash") {
        return Ok(None);
    }
    let status = state::parse(status);
    let mut record = read_hash(conn, &keyspace.key(id), load).await?;
    if may_be_other_hash(id) && record.get("timestamp").is_none() {
        return Ok(None);
    }
    let options: serde_json::Value = record.text("opts").and_then(|text| text.parse().ok()).unwrap_or_default();
    let is_finished =
        record.get("finishedOn").is_some() && !may_be_newer(conn, keyspace, id, &record, &options).await?;
    let state = match status.state {
        Some(state) if state.is_unfinished() || is_finished => state,
        _ => match owners::read_job_id(conn, keyspace, id).await?.and_then(|row| row.owner) {
            Some(owner) => owner.state,
            None => return Ok(None),
        },
    };
    if !job_hash::is_job(conn, &keyspace.key(id), &record, state).await? {
        return Ok(None);
    }
    let (logs, logs_total) =
        logs::read(conn, &keyspace.logs_key(id), &record.version(), load.contains(&JobField::Logs)).await?;
    let (children, has_more_children) = children::read(conn, keyspace, id).await?;
    let mut job = flavor::of(conn, keyspace).await?.complete_job(row(keyspace, id, state, status.runs_at, &mut record));
    job.is_abandoned = status.state == Some(JobState::Active) && locks::is_expected(&job) && !status.is_locked;
    Ok(Some(JobDetail {
        job,
        options: record.take("opts").unwrap_or_default(),
        result: record.take("returnvalue"),
        progress: record.take("progress"),
        worker: record.take("pb").map(label),
        is_locked: status.is_locked,
        stalls: record.text("stc").or_else(|| record.text("stalledCounter")).unwrap_or("0").parse().ok(),
        errors: record.take("stacktrace").map(stack_traces).unwrap_or_default(),
        logs,
        logs_total,
        parent: record.text("parentKey").map(str::to_owned),
        children,
        has_more_children,
        // `removeDependencyOnFailure` and `ignoreDependencyOnFailure`, as they are stored.
        runs: Vec::new(),
        omitted_runs: 0,
        edits: Vec::new(),
        may_fail: ["rdof", "idof"].iter().any(|name| options[name] == true),
    }))
}

/// Returns whether a job may have overwritten a finished one. Finding its state can then take a read of all waiting IDs, so a producer's
/// fast clock alone is not enough.
async fn may_be_newer(
    conn: &Connection,
    keyspace: &Keyspace,
    id: &str,
    record: &Record,
    options: &serde_json::Value,
) -> Result<bool, Error> {
    let can_be_deferred = options["de"]["keepLastIfActive"] == true;
    if !state::may_be_overwritten(id, can_be_deferred, record.text("timestamp"), record.text("finishedOn")) {
        return Ok(false);
    }
    Ok(can_be_deferred || Version::read(conn, keyspace).await?.accepts_numbers_as_ids())
}

async fn read_hash(conn: &Connection, hash: &str, load: &[JobField]) -> Result<Record, Error> {
    let all = ["name", "deid", "pb", "opts", "failedReason", "data", "progress", "returnvalue", "stacktrace"];
    let selection = Selection { short: &SHORT_FIELDS, values: &all, ..Selection::default() };
    let mut record = fields::read(conn, &[hash.to_owned()], selection).await?.pop().unwrap_or_default();
    for (field, name, what) in LOADABLE {
        if load.contains(&field) {
            record.load(conn, hash, name, what).await?;
        }
    }
    Ok(record)
}

/// Splits the JSON array in which BullMQ keeps the stack trace of each attempt.
fn stack_traces(array: Content) -> Vec<Content> {
    match array.text() {
        Some(json) => serde_json::from_str::<Vec<String>>(json).into_iter().flatten().map(Content::from).collect(),
        None => vec![array],
    }
}
