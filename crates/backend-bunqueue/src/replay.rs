//! Reconstructs the add of a job from its record.

use crate::onceover::logged_add::job_fields;
use crate::packed::PackedRecord;
use crate::push::Push;
use crate::{Client, ServerKind};
use onceover_backend::{Error, ErrorKind, Job, JobAction, JobLinks, OriginalAdd, Refusal};
use onceover_engine::model::deduplication_rule::is_rule_key;
use serde_json::{Value, json};

/// Fields of a job record that `PUSH` accepts under the same names.
pub(crate) const OPTIONS: [&str; 23] = [
    "queue",
    "name",
    "priority",
    "lifo",
    "maxAttempts",
    "backoff",
    "timeout",
    "ttl",
    "stallTimeout",
    "removeOnComplete",
    "removeOnFail",
    "durable",
    "tags",
    "groupId",
    "uniqueKey",
    "stackTraceLimit",
    "keepLogs",
    "sizeLimit",
    "debounceId",
    "debounceTtl",
    "weight",
    "telemetry",
    "deferredFailure",
];
/// The fields of `PUSH`'s `dedup`, each with its name in a job record.
pub(crate) const DEDUP_OPTIONS: [(&str, &str); 5] = [
    ("ttl", "deduplicationTtl"),
    ("extend", "deduplicationExtend"),
    ("replace", "deduplicationReplace"),
    ("keepLastIfActive", "deduplicationKeepLastIfActive"),
    ("reschedule", "deduplicationReschedule"),
];
const UNKNOWN_DELAY: &str = "The server has overwritten the job's original delay, because the job was retried or its delay was \
    changed. Retry or promote the job, or add it again with `onceoverd add --delay`.";

impl Client {
    pub(crate) async fn rebuild_add(&self, job: &Job, with_data: bool) -> Result<OriginalAdd, Error> {
        let gone = || Error::new(ErrorKind::InvalidInput, format!("Job {} and its payload no longer exist.", job.id));
        let PackedRecord { record, data, .. } = self.packed_record(&job.id).await?.ok_or_else(gone)?;
        let exact = if self.kind == ServerKind::Onceover { job_fields(self, &job.id).await? } else { None };
        let fields = exact.map_or_else(|| fields_of_record(&record, self.kind), Ok)?;
        // A stored payload that cannot be sent again does not matter if it is being replaced.
        let data = if with_data { data? } else { data.unwrap_or_default() };
        Ok(OriginalAdd {
            has_payload: with_data,
            ..Push { fields, data: data.map(|data| data[..].into()) }.into_original()
        })
    }
}

fn fields_of_record(record: &Value, server: ServerKind) -> Result<Value, Error> {
    let delay = original_delay(record).ok_or_else(|| Refusal::Unsupported(UNKNOWN_DELAY.to_owned()))?;
    Ok(fields_with_delay(record, server, delay))
}

pub(crate) fn fields_with_delay(record: &Value, server: ServerKind, delay: u64) -> Value {
    let mut fields = json!({ "cmd": "PUSH", "jobId": record["customId"], "delay": delay });
    for name in OPTIONS {
        fields[name] = record[name].clone();
    }
    if record["backoffConfig"].is_object() {
        fields["backoff"] = record["backoffConfig"].clone();
    }
    // The queue's rule derives its key again.
    if server == ServerKind::Onceover && record["uniqueKey"].as_str().is_some_and(is_rule_key) {
        fields["uniqueKey"] = Value::Null;
    }
    if !fields["uniqueKey"].is_null() {
        for (option, name) in DEDUP_OPTIONS {
            if let Some(value) = record.get(name) {
                fields["dedup"][option] = value.clone();
            }
        }
    }
    fields
}

/// Returns the links that decide whether a job can be replayed.
pub(crate) fn links(record: &Value) -> JobLinks {
    let has_items = |name: &str| record[name].as_array().is_some_and(|items| !items.is_empty());
    let unknown_delay = original_delay(record).is_none().then(|| (JobAction::Replay, UNKNOWN_DELAY.to_owned()));
    JobLinks {
        is_in_flow: !record["parentId"].is_null() || has_items("childrenIds") || has_items("dependsOn"),
        is_scheduled: !record["repeat"].is_null(),
        delay_ms: original_delay(record).unwrap_or(0),
        has_generated_id: None,
        unsupported: unknown_delay.into_iter().collect(),
        is_locked: false,
        is_awaited: false,
        has_dependents: None,
        owns_children: false,
        is_next_run: false,
        is_in_group: false,
        consequences: Vec::new(),
        failed_children: Vec::new(),
    }
}

pub(crate) fn origin(record: &Value, links: &JobLinks) -> onceover_backend::JobOrigin {
    let is_independent = !links.is_in_flow && !links.is_scheduled && record["groupId"].is_null();
    onceover_backend::JobOrigin { is_independent, delay_ms: links.delay_ms }
}

/// Returns the delay that a job was added with, or `None` if that is unknown. A record has only the time at which the job last became
/// ready, which every retry overwrites.
fn original_delay(record: &Value) -> Option<u64> {
    let steps: Vec<&str> =
        record["timeline"].as_array().into_iter().flatten().filter_map(|step| step["state"].as_str()).collect();
    let delay = (record["runAt"].as_f64()? - record["createdAt"].as_f64()?).max(0.0) as u64;
    match steps[..] {
        [first, ..] if first != "delayed" => Some(0),
        [_] | [_, "failed"] | [_, "active", "completed"] => Some(delay),
        [_, "active"] => (record["state"] == "active" || record["state"] == "failed").then_some(delay),
        [_, "active", "failed"] => (record["state"] == "failed").then_some(delay),
        [] => (record["attempts"].as_u64() <= Some(u64::from(record["state"] == "failed"))).then_some(delay),
        _ => None,
    }
}
