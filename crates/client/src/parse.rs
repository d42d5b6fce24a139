//! Turns the broker's answers into the types of `onceover_backend` (docs/protocol.md, "Job record").

use onceover_backend::{Add, Content, Decision, Dedup, Job, JobDetail, JobState, Key, Owner, QueueName, Schedule};
use serde_json::Value;

/// A queue's name: a broker has no prefixes.
pub fn queue(name: &str) -> QueueName {
    QueueName { prefix: None, name: name.to_owned() }
}

fn text(value: &Value) -> Option<String> {
    value.as_str().map(str::to_owned)
}

/// JSON as text; none for what is absent or null.
fn json(value: &Value) -> Option<String> {
    (!value.is_null()).then(|| value.to_string())
}

/// A moment in milliseconds since 1970.
fn moment(value: &Value) -> Option<i64> {
    value.as_f64().map(|moment| moment as i64)
}

/// A row of `ListDeduplicationKeys`, read at `now`.
pub fn key(key: &Value, now: i64) -> Option<Key> {
    let state = key["state"].as_str()?;
    let state = if state == JobState::Gone.as_str() { JobState::Gone } else { JobState::parse(state)? };
    let owner = Owner {
        version: key["registeredAt"].to_string(),
        added_at: moment(&key["registeredAt"]),
        dedup: Some(Dedup { ttl_ms: key["ttl"].as_u64(), ..Dedup::default() }),
        ..Owner::new(key["jobId"].as_str()?, state)
    };
    Some(Key {
        queue: queue(key["queue"].as_str()?),
        key: text(&key["key"])?,
        owner: Some(owner),
        ttl_ms: key["remainingMs"].as_i64().map(|left| left.max(0) as u64),
        has_deferred_add: false,
        read_at: now,
    })
}

/// Returns the deduplication options of a job record.
pub fn dedup(record: &Value) -> Dedup {
    let flag = |name: &str| record[name] == true;
    Dedup {
        ttl_ms: record["deduplicationTtl"].as_u64(),
        extend: flag("deduplicationExtend"),
        replace: flag("deduplicationReplace"),
        keep_last: false,
    }
}

/// The key that a job of bunqueue holds, read at `now`.
pub fn key_of_job(job: &Job, dedup: Dedup, key: &str, now: i64) -> Key {
    let ends_at = job.added_at.zip(dedup.ttl_ms).map(|(added_at, ttl)| added_at.saturating_add_unsigned(ttl));
    let owner = Owner {
        version: job.added_at.unwrap_or_default().to_string(),
        added_at: job.added_at,
        runs_at: job.runs_at,
        dedup: Some(dedup),
        ..Owner::new(job.id.clone(), job.state)
    };
    Key {
        queue: job.queue.clone(),
        key: key.to_owned(),
        owner: Some(owner),
        ttl_ms: ends_at.map(|end| u64::try_from(end - now).unwrap_or(0)),
        has_deferred_add: false,
        read_at: now,
    }
}

/// A job record with its state.
pub fn job(job: &Value) -> Option<Job> {
    let state = JobState::parse(job["state"].as_str()?)?;
    let last_step = job["timeline"].as_array().and_then(|steps| steps.last()).filter(|_| state == JobState::Failed);
    let ended_at = moment(&job["completedAt"]).or_else(|| moment(&last_step?["timestamp"]));
    Some(Job {
        queue: queue(job["queue"].as_str()?),
        id: text(&job["id"])?,
        name: text(&job["name"]).unwrap_or_default(),
        state,
        version: format!("{}/{}/{}", job["createdAt"], state.as_str(), job["attempts"]),
        key: text(&job["uniqueKey"]),
        attempts: job["attempts"].as_u64().unwrap_or(0),
        added_at: moment(&job["createdAt"]),
        runs_at: moment(&job["runAt"]).filter(|_| state == JobState::Delayed),
        started_at: moment(&job["startedAt"]),
        finished_at: ended_at,
        error: text(&job["failedReason"]).map(Content::from),
        data: json(&job["data"]).unwrap_or_default().into(),
    })
}

/// Returns the text of a line in the response to `GetLogs`.
pub fn log_line(line: &Value) -> Content {
    text(line).or_else(|| text(&line["message"])).unwrap_or_default().into()
}

/// Converts a job record. The log is not part of it, and stays empty.
pub fn detail(record: &Value) -> Option<JobDetail> {
    let texts = |value: &Value| value.as_array().map(|all| all.iter().filter_map(text).collect()).unwrap_or_default();
    let mut options = record.clone();
    // `JobDetail` has these in fields of their own, or leaves them out.
    for name in ["id", "queue", "name", "data", "state", "returnvalue", "failedReason", "stacktrace", "timeline"] {
        options.as_object_mut()?.remove(name);
    }
    let stack: Vec<String> = texts(&record["stacktrace"]);
    Some(JobDetail {
        job: job(record)?,
        options: options.to_string().into(),
        result: json(&record["returnvalue"]).map(Content::from),
        progress: json(&record["progress"]).map(Content::from),
        worker: None,
        is_locked: record["state"] == "active",
        errors: if stack.is_empty() { Vec::new() } else { vec![stack.join("\n").into()] },
        logs: Vec::new(),
        logs_total: 0,
        parent: text(&record["parentId"]),
        children: texts(&record["childrenIds"]),
        has_more_children: false,
        may_fail: ["removeDependencyOnFailure", "ignoreDependencyOnFailure"].iter().any(|name| record[name] == true),
    })
}

/// A row of `ListAdds`.
pub fn add(add: &Value) -> Option<Add> {
    Some(Add {
        queue: queue(add["queue"].as_str().unwrap_or_default()),
        at: moment(&add["at"])?,
        id: add["seq"].to_string(),
        decision: Decision::parse(add["decision"].as_str()?),
        count: 1,
        job: text(&add["jobId"]),
        key: text(&add["deduplicationId"]),
        removed: text(&add["replaced"]),
        postponed_until: None,
        schedule: None,
        name: text(&add["name"]),
        data: json(&add["data"]).map(Content::from),
        client: text(&add["client"]),
        held: None,
        explanation: text(&add["error"]),
        missing_rule_field: text(&add["missingRuleField"]),
        rounded_field: add["roundedField"].as_str().map(str::to_owned),
    })
}

/// A row of `CronList`.
pub fn schedule(schedule: &Value) -> Option<Schedule> {
    Some(Schedule {
        queue: queue(schedule["queue"].as_str()?),
        id: text(&schedule["name"])?,
        name: text(&schedule["jobName"]),
        pattern: text(&schedule["schedule"]),
        time_zone: text(&schedule["timezone"]),
        every_ms: schedule["repeatEvery"].as_u64(),
        next_at: moment(&schedule["nextRun"]),
    })
}
