//! Builds the `PUSH` command that replays a job.

use crate::Client;
use onceover_backend::{Error, ErrorKind, Job};
use onceover_wire::json::from_json;
use onceover_wire::long_integer::for_each_rounded;
use serde_json::{Value, json};

/// Fields of a job record that `PUSH` accepts under the same names.
const OPTIONS: [&str; 13] = [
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
];

impl Client {
    /// Reads a job and returns a command that adds it again, with `data` (JSON) as its payload if given.
    pub async fn replay_command(&self, job: &Job, data: Option<&str>) -> Result<Value, Error> {
        let gone = || Error::new(ErrorKind::InvalidInput, format!("Job {} and its payload no longer exist.", job.id));
        let mut record = self.record(&job.id).await?.ok_or_else(gone)?;
        let is_in_flow =
            !record["parentId"].is_null() || record["childrenIds"].as_array().is_some_and(|ids| !ids.is_empty());
        if is_in_flow || !record["repeat"].is_null() {
            let message = "The job belongs to a flow or is a repeating job, so it cannot be replayed individually.";
            return Err(Error::new(ErrorKind::Forbidden, message));
        }
        if let Some(data) = data {
            record = with_data(record, data)?;
        }
        let mut add = json!({ "cmd": "PUSH", "queue": job.queue.name, "name": job.name, "data": record["data"] });
        for name in OPTIONS.into_iter().filter(|name| !record[*name].is_null()) {
            add[name] = record[name].clone();
        }
        add["jobId"] = record["customId"].clone();
        if !record["uniqueKey"].is_null() {
            add["dedup"] =
                json!({ "extend": record["deduplicationExtend"], "replace": record["deduplicationReplace"] });
            if !record["deduplicationTtl"].is_null() {
                add["dedup"]["ttl"] = record["deduplicationTtl"].clone();
            }
        }
        Ok(add)
    }
}

/// Replaces the payload in a job record, and drops a key that a rule derived from the old payload. Fails if `json` is invalid or
/// has an integer that cannot be sent without rounding.
fn with_data(mut record: Value, json: &str) -> Result<Value, Error> {
    let invalid = |error| Error::new(ErrorKind::InvalidInput, format!("The payload is not valid JSON: {error}."));
    record["data"] = serde_json::from_str(json).map_err(invalid)?;
    let mut too_long = None;
    for_each_rounded(&from_json(json.as_bytes()).map_err(invalid)?, &mut |_, digits, _| {
        if digits.parse::<i64>().is_err() && digits.parse::<u64>().is_err() {
            too_long = Some(format!("The number {digits} does not fit in 64 bits. Use a string instead."));
        }
    });
    if let Some(text) = too_long {
        return Err(Error::new(ErrorKind::InvalidInput, text));
    }
    if record["uniqueKey"].as_str().is_some_and(|key| key.starts_with("rule:[") && key.ends_with(']')) {
        record["uniqueKey"] = Value::Null;
    }
    Ok(record)
}
