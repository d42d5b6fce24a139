//! Local jobs encoded for the server, and their comparison with what the server has stored.

use super::server::{MAX_BYTES, MAX_REQUESTS};
use crate::Error;
use bytes::BytesMut;
use onceover_broker::CoreView;
use onceover_engine::api::command::{Command, JobCommand};
use onceover_engine::model::ids::Generation;
use onceover_engine::model::job::{Job, StoredState};
use onceover_engine::model::key::KeyEntry;
use onceover_wire::encode::command::batch_entry;
use onceover_wire::json::to_tree;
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

/// The names of a job on the server.
pub(super) struct JobRef {
    pub(super) generation: Generation,
    pub(super) id: String,
    pub(super) queue: Arc<str>,
    /// The deduplication key that the job holds.
    pub(super) key: Option<String>,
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
        to_tree(&self.entry)["timestamp"].as_i64().unwrap_or_default()
    }

    /// Compares values, not bytes: the server decodes a payload and encodes it again.
    pub(super) fn compare(&self, stored: &Value) -> Comparison {
        let sent = to_tree(&self.entry);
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
            && stored["backoff"] == *sent["backoff"].get("delay").unwrap_or(&sent["backoff"])
            && tags(stored) == tags(&sent)
            && (has_run || stored["runAt"].as_i64() == run_at);
        if is_identical { Comparison::Identical } else { Comparison::Altered }
    }
}

/// Returns the names of those jobs that can still move.
pub(super) fn refs(core: &CoreView<'_>, jobs: &[Generation]) -> Vec<JobRef> {
    jobs.iter().filter_map(|job| movable(core, *job)).map(|job| job_ref(core, job)).collect()
}

/// Takes as many jobs from the front as fit in one round trip, and encodes those that can still move.
pub(super) fn next_batch(core: &CoreView<'_>, jobs: &mut VecDeque<Generation>) -> Result<Vec<OutgoingJob>, Error> {
    let (mut batch, mut bytes) = (Vec::new(), 0);
    for _ in 0..MAX_REQUESTS {
        let Some(generation) = jobs.pop_front() else { break };
        let Some(job) = encode(core, generation)? else { continue };
        bytes += job.record_bytes();
        if bytes > MAX_BYTES && !batch.is_empty() {
            jobs.push_front(generation);
            break;
        }
        batch.push(job);
    }
    Ok(batch)
}

pub(super) fn encode(core: &CoreView<'_>, generation: Generation) -> Result<Option<OutgoingJob>, Error> {
    let Some(job) = movable(core, generation) else { return Ok(None) };
    let entry = batch_entry(job, core.payload_of(job)?.as_deref(), held_key(core, job), core.now);
    let removal = Command::Job(JobCommand::CancelUnchanged {
        id: job.id.clone(),
        generation,
        fingerprint: job.fingerprint,
        priority: job.priority,
        run_at: job.run_at,
    });
    Ok(Some(OutgoingJob { local: job_ref(core, job), entry, removal }))
}

fn movable<'a>(core: &'a CoreView<'_>, generation: Generation) -> Option<&'a Job> {
    core.engine.job_by_key(generation).filter(|job| job.state == StoredState::Queued && !core.engine.is_in_flow(job))
}

fn held_key<'a>(core: &'a CoreView<'_>, job: &Job) -> Option<&'a KeyEntry> {
    let key = core.engine.key(&job.spec.queue, job.dedup_key.as_ref()?, core.now)?;
    (key.owner == job.key).then_some(key)
}

fn job_ref(core: &CoreView<'_>, job: &Job) -> JobRef {
    let key = held_key(core, job).map(|key| String::from(&*key.key));
    JobRef { generation: job.key, id: job.id.to_string(), queue: Arc::clone(&job.spec.queue), key }
}
