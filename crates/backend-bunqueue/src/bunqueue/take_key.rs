//! Carries out an add with `replace` without deleting a job. The option alone would delete whichever job holds the key when the add
//! arrives. Unless it uses PostgreSQL, bunqueue applies a batch in one step, so the add is sent after two others that free the key:
//!
//! | Add | If the key is held | If the key is free |
//! |---|---|---|
//! | A placeholder | Returns the owner's ID | Takes the key |
//! | The same, with `extend` and a negative TTL | Makes the key expire | Is ignored, because its ID is in use |
//! | The real add | Takes the key | Replaces the placeholder before a worker can see it |
//!
//! The caller then saves the former owner, and removes it by its ID.

use super::add::{is_replaceable, may_delete, read_job, release_key_of};
use super::former_owner::Handover;
use super::keys;
use super::numbers;
use super::sent_add::SentAdd;
use crate::{Client, Push};
use bytes::BytesMut;
use onceover_backend::{AddRequest, AddResult, Decision, Error, ErrorKind, Job, JobState, random_uuid};
use onceover_wire::json::write_json;
use onceover_wire::msgpack::write::{self, MapWriter};
use serde_json::{Value, json};

/// The start of a placeholder's ID.
pub const PLACEHOLDER: &str = "onceover-placeholder";
/// Limits how long a placeholder holds the key if the real add fails and the connection is lost.
const PLACEHOLDER_TTL_MS: i64 = 10_000;
/// The batch is sent again only if the key's owner has just started, or was drained.
const ATTEMPTS_MAX: usize = 5;

/// Returns `None` if the add may not delete the key's owner.
pub async fn send(client: &Client, request: &AddRequest, key: &str) -> Result<Option<AddResult>, Error> {
    let owner = keys::read_owner(client, &request.queue.name, key).await?.map(|row| row.job);
    if let Some(owner) = owner.as_ref().filter(|owner| owner.state.is_unfinished()) {
        // A row lacks a large payload, and can come from the cache.
        let current = read_job(client, &owner.id).await?;
        if current.is_some_and(|job| is_replaceable(&job) && !may_delete(request, &job)) {
            return Ok(None);
        }
        if has_dependents(client, owner).await? {
            let message = format!("Nothing was added. Job {} holds the key, and other jobs depend on it.", owner.id);
            return Err(Error::new(ErrorKind::Forbidden, message));
        }
    }
    let mut transfer =
        Transfer { client, request, key, seen: Vec::new(), former_owners: Vec::new(), touched: None, is_retry: false };
    transfer.run(owner).await.map_err(|error| transfer.explain(error))
}

async fn has_dependents(client: &Client, job: &Job) -> Result<bool, Error> {
    client.forget_awaited_jobs();
    Ok(client.dependents(std::slice::from_ref(&job.id)).await?.iter().any(|dependents| !dependents.is_empty()))
}

enum Batch {
    Applied(Box<AddResult>),
    /// The server rejected the batch, because the key's owner is not queued.
    Rejected,
    /// The batch was not sent, because another job has taken the add's custom ID.
    IdTaken,
}

struct Transfer<'a> {
    client: &'a Client,
    request: &'a AddRequest,
    key: &'a str,
    /// The jobs that held the key at any check.
    seen: Vec<Job>,
    /// The jobs that have lost the key.
    former_owners: Vec<String>,
    /// The last known owner, once a request may have changed its key.
    touched: Option<String>,
    is_retry: bool,
}

impl Transfer<'_> {
    async fn run(&mut self, mut owner: Option<Job>) -> Result<Option<AddResult>, Error> {
        for _ in 0..ATTEMPTS_MAX {
            self.seen.extend(owner.clone());
            // `extend` is rejected unless the owner is queued.
            if let Some(job) = owner.as_ref().filter(|job| !is_queued(job)) {
                self.touched = Some(job.id.clone());
                if release_key_of(self.client, job).await? && job.state.is_unfinished() {
                    self.former_owners.push(job.id.clone());
                }
            }
            match self.send_batch(owner.map(|job| job.id)).await? {
                Batch::Applied(added) => return Ok(Some(*added)),
                Batch::Rejected => self.is_retry = true,
                Batch::IdTaken if self.touched.is_none() => return Ok(None),
                Batch::IdTaken => {
                    return Err(Error::new(
                        ErrorKind::Other,
                        "Nothing was added, because another job has taken the ID.",
                    ));
                }
            }
            owner = keys::read_owner(self.client, &self.request.queue.name, self.key).await?.map(|row| row.job);
        }
        Err(Error::new(ErrorKind::Other, "Nothing was added, because the key's owner kept changing. Try again."))
    }

    /// `expected` held the key at the last check.
    async fn send_batch(&mut self, expected: Option<String>) -> Result<Batch, Error> {
        let placeholder = format!("{PLACEHOLDER}-{}", random_uuid()?);
        let sent = SentAdd::send(self.client, self.request, &self.encode(&placeholder), None).await;
        let sent = sent.inspect_err(|error| {
            if error.kind == ErrorKind::Unconfirmed {
                self.touched = expected.clone().or(self.touched.take());
            }
        })?;
        let Some(mut sent) = sent else { return Ok(Batch::IdTaken) };
        let ids = match &mut sent.response {
            Ok(response) => response["ids"].take(),
            Err(rejection) => {
                // The server validates the whole batch before it applies any add.
                if let Some(reason) = rejection.reason.strip_prefix("jobs[2]: ") {
                    rejection.reason = reason.to_owned();
                    return Err(rejection.clone().into());
                }
                self.touched = expected.or(self.touched.take());
                if rejection.is_extended() {
                    return Ok(Batch::Rejected);
                }
                self.remove_placeholder(&placeholder).await;
                return Err(rejection.clone().into_add_error());
            }
        };
        let id = numbers::to_text(&ids[2]).unwrap_or_default();
        self.former_owners.extend(numbers::to_text(&ids[0]).filter(|owner| *owner != placeholder));
        let was_owner = self.former_owners.contains(&id);
        let sent_at = sent.now;
        let mut added = sent.into_result(id, false).await;
        // The server ignores the real add only if another add has just used its custom ID.
        let has_custom_id = self.request.job.id.as_ref() == Some(&added.job);
        if has_custom_id && ids[0] == placeholder {
            self.remove_placeholder(&placeholder).await;
        }
        if has_custom_id && (was_owner || added.decision != Decision::Created) {
            added.decision = Decision::ExistingJobId;
            added.notes.extend(self.former_owners.iter().map(|id| format!("Job `{id}` no longer holds the key.")));
        } else {
            added.decision = Decision::Created;
            let handover =
                Handover { client: self.client, key: self.key, seen: &self.seen, new_job: &added.job, sent_at };
            added.former_owners = handover.identify(&self.former_owners).await;
        }
        Ok(Batch::Applied(Box::new(added)))
    }

    fn encode(&self, placeholder: &str) -> BytesMut {
        let mut push = Push::from(self.request);
        push.fields["cmd"] = Value::Null;
        push.fields["queue"] = Value::Null;
        push.fields["customId"] = push.fields["jobId"].take();
        let key = if push.fields["uniqueKey"].is_number() { push.fields["uniqueKey"].clone() } else { self.key.into() };
        let mut frame = BytesMut::new();
        let mut command = MapWriter::begin(&mut frame);
        command.str("cmd", "PUSHB");
        command.str("queue", &self.request.queue.name);
        let jobs = command.key("jobs");
        write::array(jobs, 3);
        // `extend` spares listeners a `duplicated` event, but only a plain add takes the key from a job that was drained.
        for (extend, key_ttl) in [(!self.is_retry, PLACEHOLDER_TTL_MS), (true, -PLACEHOLDER_TTL_MS)] {
            // A placeholder that remains expires before it is due, so it never runs.
            let add = json!({
                "name": PLACEHOLDER, "data": {}, "customId": placeholder, "ttl": 1, "delay": PLACEHOLDER_TTL_MS,
                "uniqueKey": key, "dedup": { "extend": extend, "ttl": key_ttl },
            });
            write_json(jobs, &add);
        }
        write::raw(jobs, &push.encode());
        drop(command);
        frame
    }

    async fn remove_placeholder(&self, id: &str) {
        // Usually there is none, and otherwise it expires by itself.
        let _ = self.client.connection().execute_now(json!({ "cmd": "Cancel", "id": id })).await;
    }

    /// Adds what may have happened to the key's owner.
    fn explain(&self, error: Error) -> Error {
        let Some(owner) = &self.touched else { return error };
        let message = format!(
            "{} Job {owner} was not deleted, but may have lost the key. If a new job has the key, both jobs run unless you remove one.",
            error.message
        );
        // A bulk change must stop and show this, instead of skipping the add.
        let kind = if error.kind == ErrorKind::InvalidInput { ErrorKind::Other } else { error.kind };
        Error { kind, message, ..error }
    }
}

fn is_queued(job: &Job) -> bool {
    matches!(job.state, JobState::Waiting | JobState::Prioritized | JobState::Delayed)
}
