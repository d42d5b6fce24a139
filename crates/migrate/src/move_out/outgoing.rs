//! Local jobs encoded for the server, and their comparison with what the server has stored.

use super::plan::PlannedJob;
use super::server::{MAX_BYTES, MAX_REQUESTS};
use crate::Error;
use bytes::BytesMut;
use onceover_broker::CoreView;
use onceover_engine::api::command::{Command, JobCommand};
use onceover_engine::model::ids::Generation;
use onceover_engine::model::job::Job;
use onceover_engine::model::moving::MoveVersion;
use onceover_wire::encode::command::batch_entry;
use onceover_wire::json::to_json_value;
use serde_json::Value;
use std::collections::VecDeque;
use std::sync::Arc;

/// Estimated bytes that the server adds to a job when it returns it.
const RECORD_OVERHEAD: usize = 1024;

/// Options that have the same name in a request and in a stored job, and that running the job does not change.
const OPTIONS: [&str; 9] = [
    "priority",
    "lifo",
    "maxAttempts",
    "timeout",
    "stallTimeout",
    "ttl",
    "groupId",
    "removeOnComplete",
    "removeOnFail",
];

/// The same for options that the server fills in if they are absent. A key is absent once it has expired locally.
const OPTIONS_IF_SENT: [&str; 6] =
    ["uniqueKey", "stackTraceLimit", "keepLogs", "sizeLimit", "debounceId", "debounceTtl"];

/// The names of a job on the server.
pub(super) struct JobRef {
    pub(super) generation: Generation,
    pub(super) id: String,
    pub(super) queue: Arc<str>,
    /// The deduplication key that the job holds.
    pub(super) key: Option<String>,
    pub(super) key_has_ttl: bool,
    pub(super) version: MoveVersion,
    /// Whether it has errors or progress from earlier attempts, which are not copied.
    pub(super) has_history: bool,
}

/// Planned jobs with their queues, in the order in which they move.
pub(super) type Remaining = VecDeque<(Arc<str>, PlannedJob)>;

#[derive(Default)]
pub(super) struct Batch {
    pub(super) jobs: Vec<OutgoingJob>,
    /// Jobs that are no longer as they were planned.
    pub(super) changed: Remaining,
}

pub(super) struct OutgoingJob {
    pub(super) local: JobRef,
    /// The job as an entry of `PUSHB`.
    pub(super) entry: BytesMut,
    /// Removes the local job unless it has changed since it was encoded.
    pub(super) removal: Command,
}

/// How a job on the server relates to the local job with the same ID.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Comparison {
    Identical,
    /// The queue, name and creation time match, but the payload or an option does not.
    Altered,
    Unrelated,
}

impl OutgoingJob {
    /// Estimates the size of the job in a response.
    pub(super) fn record_bytes(&self) -> usize {
        self.entry.len() + RECORD_OVERHEAD
    }

    /// Returns the creation time that the job has on the server.
    pub(super) fn created_at(&self) -> i64 {
        to_json_value(&self.entry)["timestamp"].as_i64().unwrap_or_default()
    }

    /// Compares values, not bytes: the server decodes a payload and encodes it again.
    pub(super) fn compare(&self, stored: &Value) -> Comparison {
        let sent = to_json_value(&self.entry);
        let has_same_origin = stored["id"] == *self.local.id
            && stored["queue"] == *self.local.queue
            && stored["name"] == sent["name"]
            && stored["createdAt"] == sent["timestamp"];
        if !has_same_origin {
            return Comparison::Unrelated;
        }
        let run_at = sent["timestamp"].as_i64().zip(sent["delay"].as_i64()).map(|(created, delay)| created + delay);
        // A retry sets a new time.
        let has_run = stored["attempts"].as_u64().is_some_and(|attempts| attempts > 0);
        let tags = |job: &Value| job["tags"].as_array().cloned().unwrap_or_default();
        let is_identical = stored["data"] == sent["data"]
            && OPTIONS.iter().all(|option| stored[option] == sent[option])
            && OPTIONS_IF_SENT.iter().all(|option| sent[option].is_null() || stored[option] == sent[option])
            && stored["backoff"] == *sent["backoff"].get("delay").unwrap_or(&sent["backoff"])
            && tags(stored) == tags(&sent)
            && (has_run || stored["runAt"].as_i64() == run_at);
        if is_identical { Comparison::Identical } else { Comparison::Altered }
    }
}

/// Returns the names of a job, if it can move.
pub(super) fn job_ref(core: &CoreView<'_>, job: &Job) -> Option<JobRef> {
    let key = core.engine.key_held_by(job, core.now);
    Some(JobRef {
        version: core.engine.move_version(job, core.now).ok()?,
        generation: job.generation,
        id: job.id.to_string(),
        queue: Arc::clone(&job.spec.queue),
        key: key.map(|key| String::from(&*key.key)),
        key_has_ttl: key.is_some_and(|key| key.expires_at().is_some()),
        has_history: job.attempts > 0 || job.progress > 0.0 || job.failed_reason().is_some(),
    })
}

/// Takes as many jobs from the front as fit in one round trip, and encodes those that have not changed.
pub(super) fn next_batch(core: &CoreView<'_>, jobs: &mut Remaining) -> Result<Batch, Error> {
    let (mut batch, mut bytes) = (Batch::default(), 0);
    for _ in 0..MAX_REQUESTS {
        let Some((queue, planned)) = jobs.pop_front() else { break };
        let Some(job) = encode(core, planned.generation, planned.version)? else {
            batch.changed.push_back((queue, planned));
            continue;
        };
        bytes += job.record_bytes();
        if bytes > MAX_BYTES && !batch.jobs.is_empty() {
            jobs.push_front((queue, planned));
            break;
        }
        batch.jobs.push(job);
    }
    Ok(batch)
}

/// Returns `None` if the job is no longer as it was `seen`.
pub(super) fn encode(core: &CoreView<'_>, job: Generation, seen: MoveVersion) -> Result<Option<OutgoingJob>, Error> {
    let Some(job) = core.engine.job_by_generation(job) else { return Ok(None) };
    let Some(local) = job_ref(core, job).filter(|now| seen.covers(now.version)) else { return Ok(None) };
    let entry = batch_entry(job, core.payload_of(job)?.as_deref(), core.engine.key_held_by(job, core.now), core.now);
    let removal = Command::Job(JobCommand::RemoveMoved { id: job.id.clone(), copied: local.version });
    Ok(Some(OutgoingJob { local, entry, removal }))
}
