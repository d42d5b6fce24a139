//! Releases keys, and changes jobs and queues. Each change is checked against a recent read, because only a removal on an Onceover
//! broker can be conditional.

use crate::bunqueue::{deferred, failed_ids, held_id, keys, last_read, postgres};
use crate::checked::{self, Checkpoint};
use crate::connection::Command;
use crate::group::GROUP_SIZE;
use crate::response::{Response, check_stored};
use crate::{Client, ServerKind, parse};
use onceover_backend::{
    Error, ErrorKind, Job, JobChange, JobState, Key, Outcome, QueueName, Refusal, RowLinks, interrupt, sleep,
};
use serde_json::{Value, json};
use std::time::Duration;

/// On SQLite, `Cancel` changes the server's memory first, and does not undo that if its database fails.
const HALF_REMOVED: &str = " If the job is still listed, bunqueue may have removed it only from its memory. It then neither runs nor can \
    be removed until bunqueue restarts.";
const HAD_COMPLETED: &str = "The job completed just before its removal. Its work was done, and the server has deleted only its record and result.";
pub const COMPLETED_NOT_REMOVABLE: &str =
    "Completed jobs cannot be removed individually over this connection. Use `onceoverd clean` to remove old ones.";

/// Explains why the server does not retry a job.
pub fn key_taken(owner: &str) -> String {
    format!("Job {owner} now holds the job's key. Wait until that job has finished, or release the key.")
}

/// Returns whether both servers put `first` before `second` if their times are equal. bunqueue compares IDs, and Onceover adds.
pub(crate) fn wins_tie(first: &Job, second: &Job) -> bool {
    first.has_ascending_id() && second.has_ascending_id() && first.id < second.id
}

/// Returns the job that `record` describes, if it still matches both the listed `job` and its saved copy.
pub(crate) fn unchanged_job(kind: ServerKind, job: &Job, record: &Value, change: JobChange) -> Option<Job> {
    // bunqueue's lists and `GetJob` do not report the same options.
    let links = |job: &Job| RowLinks { options: None, ..job.links.clone() };
    // After a failed attempt, only its lists still have the start time.
    let started_at = |job: &Job| job.started_at.filter(|_| kind != ServerKind::Bunqueue || !job.state.is_unfinished());
    let is_same =
        |now: &Job| (&now.version, started_at(now), links(now)) == (&job.version, started_at(job), links(job));
    let current = parse::job(record).filter(|now| is_same(now) && now.may_have_data_of(job))?;
    let copied = job.copied.as_ref().map_or("", |copied| &copied.job);
    let is_copy_outdated = !copied.is_empty() && copied != crate::copies::version(record);
    let copied_add = job.copied.as_ref().and_then(|copied| copied.deferred_add.as_deref()).unwrap_or_default();
    let is_add_outdated = !copied_add.is_empty() && deferred::version(record).is_some_and(|now| now != copied_add);
    if is_copy_outdated || is_add_outdated || (change == JobChange::Remove && current.priority != job.priority) {
        return None;
    }
    Some(current)
}

/// Returns the command that removes an unfinished or failed job. With a `version`, the server removes no other version.
pub(crate) fn removal(job: &Job, version: Option<&str>) -> Value {
    let mut command = match job.state {
        JobState::Failed => json!({ "cmd": "RemoveDlqJob", "queue": job.queue.name, "jobId": job.id }),
        _ => json!({ "cmd": "Cancel", "id": job.id }),
    };
    if let Some(version) = version {
        command["mayDelete"] = json!([version]);
    }
    command
}

/// Interprets the response to a command that changes one job. It does not detect a skipped retry.
pub(crate) fn outcome_of(response: Response) -> Outcome {
    match response {
        Ok(response) if response["data"]["removed"] == false => Outcome::Stale,
        Ok(_) => Outcome::Applied,
        Err(rejection) if rejection.is_unexpected_deletion() => Outcome::Stale,
        Err(rejection) => Outcome::Refused(Error::from(rejection).message),
    }
}

impl Client {
    /// Releases `key` if it still matches `current`, which the caller has just read. If the owner exists, the server also checks that
    /// it still owns the key.
    pub(crate) async fn release(&self, key: &Key, current: Option<Key>, since: Checkpoint) -> Result<Outcome, Error> {
        let is_unchanged = current.is_some_and(|current| current.is_unchanged_since(key));
        let Some(owner) = key.owner.as_ref().filter(|_| is_unchanged) else { return Ok(Outcome::Stale) };
        let response = if owner.state == JobState::Gone {
            // A key with a TTL can outlive its job, and then cannot be found through it.
            let command =
                json!({ "cmd": "RemoveDeduplicationKey", "queue": key.queue.name, "deduplicationId": key.key });
            // A lost connection shows only when it is used.
            self.now().await?;
            self.connection.execute_checked(since, Command::Tree(&command)).await??
        } else {
            let Some(id) = held_id::find(self, owner.id.as_str().into()).await? else {
                return Ok(Outcome::Refused(held_id::SHARED_ID.to_owned()));
            };
            let saved = key.copied.as_ref().and_then(|copied| copied.deferred_add.clone());
            deferred::release(self, since, &id, deferred::Known { exists: key.has_deferred_add, saved }).await??
        };
        self.evict(&owner.id);
        Ok(if response["data"]["removed"] == true || response["data"]["count"] == 1 {
            Outcome::Applied
        } else {
            Outcome::Stale
        })
    }

    pub async fn change_jobs(&self, jobs: &[Job], change: JobChange) -> Result<Vec<Outcome>, Error> {
        let mut outcomes = vec![None; jobs.len()];
        let result = self.change_each(jobs, change, &mut outcomes).await;
        for (job, outcome) in jobs.iter().zip(&outcomes) {
            if change == JobChange::Remove && *outcome == Some(Outcome::Applied) {
                self.forget_parent(job);
            }
        }
        let Err(error) = result else {
            return Ok(outcomes.into_iter().flatten().collect());
        };
        if outcomes.iter().all(Option::is_none) {
            return Err(error);
        }
        Ok(outcomes.into_iter().map(|outcome| outcome.unwrap_or_else(|| Outcome::Failed(error.clone()))).collect())
    }

    /// Sets the outcome of each job. After an error, the jobs without an outcome have not been changed.
    async fn change_each(
        &self,
        jobs: &[Job],
        change: JobChange,
        outcomes: &mut [Option<Outcome>],
    ) -> Result<(), Error> {
        let mut previous = None;
        for (group, outcomes) in jobs.chunks(GROUP_SIZE).zip(outcomes.chunks_mut(GROUP_SIZE)) {
            if change == JobChange::Remove {
                self.remove_group(group, outcomes).await?;
            }
            for (job, outcome) in group.iter().zip(outcomes) {
                if outcome.is_some() {
                    continue;
                }
                if change != JobChange::Remove && !previous.is_some_and(|previous| wins_tie(previous, job)) {
                    sleep(Duration::from_millis(1)).await;
                }
                previous = Some(job);
                let result = checked::retry(|| self.change_job(job, change)).await;
                if let Err(Error { kind: ErrorKind::Unconfirmed, message, .. }) = &result {
                    *outcome = Some(Outcome::Unknown(message.clone()));
                }
                *outcome = Some(result?);
            }
        }
        Ok(())
    }

    /// Requests a job's record, and from an Onceover broker also its version and generation.
    pub(crate) fn record_query(&self, id: &str) -> Value {
        match self.kind {
            ServerKind::Onceover => json!({ "cmd": "GetJob", "id": id, "withVersion": true }),
            ServerKind::Bunqueue => json!({ "cmd": "GetJob", "id": id }),
        }
    }

    /// Returns a job's record, which is null if the job is gone, and its version if the server supports `mayDelete`.
    async fn versioned_record(&self, id: &str) -> Result<(Value, Option<String>), Error> {
        if self.kind == ServerKind::Bunqueue {
            return Ok((self.record(id).await?.unwrap_or_default(), None));
        }
        self.evict(id);
        let mut response = match self.connection.try_query(self.record_query(id)).await? {
            Err(rejection) if rejection.is_not_found() => return Ok((Value::Null, None)),
            response => response?,
        };
        Ok((response["job"].take(), parse::string(&response["jobVersion"])))
    }

    async fn change_job(&self, job: &Job, change: JobChange) -> Result<Outcome, Error> {
        // This can take many requests, so it must not come between the check and the change.
        if interrupt::cancelable(failed_ids::is_shared(self, job)).await? {
            return Ok(Outcome::Refused(held_id::SHARED_ID.to_owned()));
        }
        let (record, version) = interrupt::cancelable(self.versioned_record(&job.id)).await?;
        let checkpoint = self.connection.checkpoint();
        let Some(record) = interrupt::cancelable(held_id::unshared_record(self, record)).await? else {
            return Ok(Outcome::Refused(held_id::SHARED_ID.to_owned()));
        };
        let Some(checked) = unchanged_job(self.kind, job, &record, change) else { return Ok(Outcome::Stale) };
        if change == JobChange::Remove && self.has_waiting_parent(&record).await? {
            return Ok(Refusal::Awaited.into());
        }
        let mut command = match (change, job.state) {
            (JobChange::Retry, JobState::Completed) => {
                json!({ "cmd": "RetryCompleted", "queue": job.queue.name, "id": job.id })
            }
            (JobChange::Retry, _) => json!({ "cmd": "RetryDlq", "queue": job.queue.name, "jobId": job.id }),
            (JobChange::Requeue, state) => return Ok(Refusal::NotActive(state).into()),
            (JobChange::Promote, _) => json!({ "cmd": "Promote", "id": job.id }),
            (JobChange::Remove, JobState::Completed) => {
                return Ok(Outcome::Refused(COMPLETED_NOT_REMOVABLE.to_owned()));
            }
            (JobChange::Remove, _) => removal(job, version.as_deref()),
        };
        if record["id"].is_number() {
            let field = if command.get("id").is_some() { "id" } else { "jobId" };
            command[field] = record["id"].clone();
        }
        let response = if change == JobChange::Remove && self.kind == ServerKind::Bunqueue {
            let Some(response) = last_read::remove(self, checkpoint, &checked, &record, &command).await? else {
                return Ok(Outcome::Refused(HAD_COMPLETED.to_owned()));
            };
            match check_stored(response) {
                Err(error) if job.state.is_unfinished() && postgres::is_in_use(self).await != Ok(true) => {
                    return Err(Error::new(error.kind, error.message + HALF_REMOVED));
                }
                response => response?,
            }
        } else {
            self.connection.execute_checked(checkpoint, Command::Tree(&command)).await?
        };
        Ok(match response {
            Ok(response) if response["count"] == 0 => self.explain_skipped_retry(job).await,
            response => outcome_of(response),
        })
    }

    /// The server skips a job whose key another job has taken, without saying so.
    async fn explain_skipped_retry(&self, job: &Job) -> Outcome {
        let Some(key) = &job.key else { return Outcome::Stale };
        let owner = keys::owner_id(self, &job.queue.name, key).await.ok().flatten();
        match owner.filter(|owner| *owner != job.id) {
            Some(owner) => Outcome::Refused(key_taken(&owner)),
            None => Outcome::Stale,
        }
    }

    pub async fn set_paused(&self, queue: &QueueName, is_paused: bool) -> Result<(), Error> {
        self.connection
            .execute(json!({ "cmd": if is_paused { "Pause" } else { "Resume" }, "queue": queue.name }))
            .await??;
        Ok(())
    }
}
