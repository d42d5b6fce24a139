//! Converts responses to the types of `onceover_backend` (docs/protocol.md, "Job record").

use crate::bunqueue::{deferred, numbers};
use crate::dead_letters;
use onceover_backend::{Content, Dedup, Error, ErrorKind, Job, JobDetail, JobState, QueueName, RowLinks, Schedule};
use serde::Deserialize;
use serde_json::Value;

/// Parses every element of an array. Fails if the value is not an array or any element is invalid.
pub fn rows<T>(array: &Value, parse: impl Fn(&Value) -> Option<T>) -> Result<Vec<T>, Error> {
    let message = "Cannot read the broker's response. The broker may be running a different version.";
    let rows = array.as_array().and_then(|rows| rows.iter().map(parse).collect());
    rows.ok_or_else(|| Error::new(ErrorKind::Other, message))
}

/// Parses a response to `GetJobs`. bunqueue looks up the states afterward, and a job that is gone by then becomes `None`.
pub(crate) fn listed_jobs<T>(response: &Value, parse: impl Fn(&Value) -> Option<T>) -> Result<Vec<Option<T>>, Error> {
    rows(&response["jobs"], |record| if record["state"] == "unknown" { Some(None) } else { parse(record).map(Some) })
}

/// Returns a queue name without a prefix, since the protocol has no prefixes.
pub fn queue(name: &str) -> QueueName {
    QueueName { prefix: None, name: name.to_owned() }
}

pub fn string(value: &Value) -> Option<String> {
    value.as_str().map(str::to_owned)
}

/// Serializes a value, unless it is absent or null.
pub fn json(value: &Value) -> Option<String> {
    (!value.is_null()).then(|| value.to_string())
}

/// Parses milliseconds since the Unix epoch, which JavaScript may encode as a float.
pub fn timestamp(value: &Value) -> Option<i64> {
    value.as_f64().map(|millis| millis as i64)
}

/// Returns the deduplication options of a job record.
pub(crate) fn dedup(record: &Value) -> Dedup {
    let flag = |name: &str| record[name] == true;
    Dedup {
        ttl_ms: record["deduplicationTtl"].as_u64(),
        extend: flag("deduplicationExtend"),
        replace: flag("deduplicationReplace"),
        keep_last: flag("deduplicationKeepLastIfActive"),
        reschedule: flag("deduplicationReschedule"),
        ..Dedup::default()
    }
}

/// Returns the server's time of a job's add. `createdAt` can come from the client.
pub(crate) fn received_at(record: &Value) -> Option<i64> {
    timestamp(&record["timeline"][0]["timestamp"])
}

/// Returns the state of the last step in a job record's timeline, or an empty string if it has none.
pub(crate) fn last_state(record: &Value) -> &str {
    let last_step = record["timeline"].as_array().and_then(|steps| steps.last());
    last_step.and_then(|step| step["state"].as_str()).unwrap_or_default()
}

/// Returns whether bunqueue has stopped recording the steps of a job.
pub(crate) fn is_timeline_full(record: &Value) -> bool {
    const STEPS_MAX: usize = 20;
    record["timeline"].as_array().is_some_and(|steps| steps.len() >= STEPS_MAX)
}

/// The fields of a job record that the server sets. bunqueue stores the others as a client sent them, so they can have any type.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct JobRecord<'a> {
    queue: &'a str,
    state: JobState,
    attempts: Option<u64>,
    stall_count: Option<u64>,
    started_at: Option<f64>,
    completed_at: Option<f64>,
    timeline: Option<Vec<Step>>,
    has_deferred_add: Option<bool>,
}

#[derive(Deserialize)]
struct Step {
    timestamp: Option<f64>,
}

/// Converts a job record, which must include its state.
pub(crate) fn job(job: &Value) -> Option<Job> {
    let record = JobRecord::deserialize(job).ok()?;
    let state = record.state;
    let finished_at = if state != JobState::Failed {
        record.completed_at
    } else if dead_letters::has_last_failure(job) {
        record.completed_at.or_else(|| record.timeline?.last()?.timestamp)
    } else {
        job[dead_letters::FAILED_AT].as_f64()
    };
    let links = crate::replay::links(job);
    Some(Job {
        queue: queue(record.queue),
        id: numbers::to_text(&job["id"])?,
        name: string(&job["name"]).unwrap_or_default(),
        state,
        // The protocol does not report locks.
        is_abandoned: false,
        version: format!("{}/{}/{}", job["createdAt"], state.as_str(), job["attempts"]),
        key: numbers::to_text(&job["uniqueKey"]),
        attempts: record.attempts,
        counts_only_failures: true,
        priority: job["priority"].as_i64(),
        added_at: timestamp(&job["createdAt"]),
        runs_at: timestamp(&job["runAt"]).filter(|_| state == JobState::Delayed),
        started_at: record.started_at.map(|at| at as i64),
        removed_at: None,
        finished_at: finished_at.map(|at| at as i64),
        error: string(&job["failedReason"]).map(Content::from),
        data: json(&job["data"]).unwrap_or_default().into(),
        truncated_digest: None,
        copied: None,
        progress: json(&job["progress"]).filter(|_| state == JobState::Active).map(Content::from),
        links: RowLinks {
            saved: None,
            replayed_by: None,
            depends_on: job_ids(&job["dependsOn"]),
            repeats: job["repeat"].is_object(),
            has_deferred_add: record.has_deferred_add == Some(true) || job[deferred::FIELD].is_object(),
            is_tied: links.tie().is_some(),
            expires_at: job["createdAt"].as_f64().zip(job["ttl"].as_f64()).map(|(at, ttl)| (at + ttl) as i64),
            stalls: record.stall_count.unwrap_or(0),
            add_number: None,
            has_generated_id: Some(job["customId"].is_null()),
            origin: Some(crate::replay::origin(job, &links)),
            options: None,
        },
    })
}

fn job_ids(list: &Value) -> Vec<String> {
    list.as_array().into_iter().flatten().filter_map(numbers::to_text).collect()
}

/// Returns the text of a line in the response to `GetLogs`.
pub(crate) fn log_line(line: &Value) -> Content {
    string(line).or_else(|| string(&line["message"])).unwrap_or_default().into()
}

/// Converts a job record. The log is not part of it, and stays empty.
pub(crate) fn detail(record: &Value) -> Option<JobDetail> {
    let strings =
        |value: &Value| value.as_array().map(|items| items.iter().filter_map(string).collect()).unwrap_or_default();
    let mut options = record.clone();
    // `JobDetail` has these in fields of their own, or leaves them out.
    for name in ["id", "queue", "name", "data", "state", "returnvalue", "failedReason", "stacktrace", "timeline"] {
        options.as_object_mut()?.remove(name);
    }
    options.as_object_mut()?.remove(dead_letters::FAILED_AT);
    let stack: Vec<String> = strings(&record["stacktrace"]);
    Some(JobDetail {
        job: job(record)?,
        options: options.to_string().into(),
        result: json(&record["returnvalue"]).map(Content::from),
        progress: json(&record["progress"]).map(Content::from),
        is_locked: record["state"] == "active",
        stalls: record["stallCount"].as_u64(),
        errors: if stack.is_empty() { Vec::new() } else { vec![stack.join("\n").into()] },
        parent: numbers::to_text(&record["parentId"]),
        children: job_ids(&record["childrenIds"]),
        may_fail: ["removeDependencyOnFailure", "ignoreDependencyOnFailure"].iter().any(|name| record[name] == true),
        has_more_children: false,
        worker: None,
        logs: Vec::new(),
        logs_total: 0,
        runs: Vec::new(),
        omitted_runs: 0,
        edits: Vec::new(),
    })
}

/// Converts a row of `CronList`.
pub(crate) fn schedule(schedule: &Value) -> Option<Schedule> {
    Some(Schedule {
        queue: queue(schedule["queue"].as_str()?),
        id: string(&schedule["name"])?,
        name: string(&schedule["jobName"]),
        data_hash: schedule.get("data").map(onceover_backend::hash_of),
        pattern: string(&schedule["schedule"]),
        time_zone: string(&schedule["timezone"]),
        every_ms: schedule["repeatEvery"].as_u64(),
        next_at: timestamp(&schedule["nextRun"]),
        runs: schedule["executions"].as_u64(),
        runs_max: schedule["maxLimit"].as_u64(),
        ..Schedule::default()
    })
}
