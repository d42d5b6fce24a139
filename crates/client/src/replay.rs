//! Reconstructs the add of a job from its record.

use crate::Client;
use crate::onceover::logged_add::logged_command;
use crate::packed::PackedRecord;
use crate::push::Push;
use onceover_backend::{Error, ErrorKind, Job, JobAction, JobLinks, Refusal, ReplayEdits, ReplaySource};
use onceover_engine::model::deduplication_rule::is_rule_key;
use serde_json::{Value, json};

/// Fields of a job record that `PUSH` accepts under the same names.
const OPTIONS: [&str; 20] = [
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
];
const UNKNOWN_DELAY: &str = "The job was added with a delay, which the server overwrote when the job was retried. Retry the job, or \
    add it again with `onceoverd add --delay`.";

impl Client {
    /// Returns the command that sends an add again.
    pub async fn replay_command(&self, source: &ReplaySource, edits: &ReplayEdits) -> Result<Push, Error> {
        match source {
            ReplaySource::Job(job) => self.command_of_job(job, edits).await,
            ReplaySource::Add(add) => self.edited(logged_command(add)?, edits),
            ReplaySource::Copy(copy) => {
                self.edited(Push { fields: copy.fields.clone(), data: copy.data.clone().map(Into::into) }, edits)
            }
        }
    }

    /// Reads a job and returns a command that adds it again.
    pub async fn command_of_job(&self, job: &Job, edits: &ReplayEdits) -> Result<Push, Error> {
        let gone = || Error::new(ErrorKind::InvalidInput, format!("Job {} and its payload no longer exist.", job.id));
        let PackedRecord { record, data: stored } = self.connection.packed_record(&job.id).await?.ok_or_else(gone)?;
        let delay = original_delay(&record).ok_or_else(|| Refusal::Unsupported(UNKNOWN_DELAY.to_owned()))?;
        let mut fields = json!({ "jobId": record["customId"], "delay": delay });
        for name in OPTIONS {
            fields[name] = record[name].clone();
        }
        if record["backoffConfig"].is_object() {
            fields["backoff"] = record["backoffConfig"].clone();
        }
        // A key that a rule derived from the old payload does not apply to a new one.
        if (edits.data.is_some() || edits.name.is_some()) && record["uniqueKey"].as_str().is_some_and(is_rule_key) {
            fields["uniqueKey"] = Value::Null;
        }
        if !fields["uniqueKey"].is_null() {
            let [ttl, extend, replace] =
                ["Ttl", "Extend", "Replace"].map(|name| &record[format!("deduplication{name}")]);
            fields["dedup"] = json!({ "ttl": ttl, "extend": extend, "replace": replace });
        }
        // A stored payload that cannot be sent again does not matter if it is being replaced.
        let stored = if edits.data.is_some() { None } else { stored? };
        self.edited(Push { fields, data: stored }, edits)
    }

    fn edited(&self, add: Push, edits: &ReplayEdits) -> Result<Push, Error> {
        let Push { mut fields, data: stored } = add;
        if let Some(name) = &edits.name {
            fields["name"] = if name.is_empty() { "default" } else { name }.into();
        }
        if let Some(edited) = &edits.options {
            fields["jobId"] = json!(edited.id);
            fields["delay"] = json!(edited.delay_ms);
            fields["uniqueKey"] = json!(edited.key);
            fields["dedup"] = self.dedup_fields(edited)?;
        }
        if edits.replace && fields["dedup"].is_object() {
            fields["dedup"]["replace"] = true.into();
        }
        Ok(Push { fields, data: edits.data.as_deref().map_or(Ok(stored), |data| self.pack_payload(data).map(Some))? })
    }
}

/// Returns the links that decide whether a job can be replayed.
pub(crate) fn links(record: &Value) -> JobLinks {
    let has_items = |name: &str| record[name].as_array().is_some_and(|items| !items.is_empty());
    let unknown_delay = original_delay(record).is_none().then(|| (JobAction::Replay, UNKNOWN_DELAY.to_owned()));
    JobLinks {
        is_in_flow: !record["parentId"].is_null() || has_items("childrenIds") || has_items("dependsOn"),
        is_scheduled: !record["repeat"].is_null(),
        has_custom_id: !record["customId"].is_null(),
        dedup: crate::parse::dedup(record),
        delay_ms: original_delay(record).unwrap_or(0),
        unsupported: unknown_delay.into_iter().collect(),
        is_locked: false,
        is_awaited: false,
        owns_children: false,
        is_next_run: false,
        is_in_group: false,
        consequences: Vec::new(),
        failed_children: Vec::new(),
    }
}

pub(crate) fn origin(record: &Value) -> onceover_backend::JobOrigin {
    let links = links(record);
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
