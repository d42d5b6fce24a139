//! Releases keys and changes jobs. The protocol has no conditional commands, so each change is checked against a recent read.

use crate::{Client, parse};
use onceover_backend::{Error, Job, JobChange, JobState, Key, Outcome};
use serde_json::json;

pub const COMPLETED_NOT_REMOVABLE: &str = "Completed jobs cannot be removed individually over this connection.";

impl Client {
    /// Releases `key` if it still matches `current`, which the caller has just read. The server also checks that the same job ID
    /// still owns the key.
    pub async fn release(&self, key: &Key, current: Option<Key>) -> Result<Outcome, Error> {
        let is_unchanged = current.is_some_and(|current| current.is_unchanged_since(key));
        let Some(owner) = key.owner.as_ref().filter(|_| is_unchanged) else { return Ok(Outcome::Stale) };
        let response = self.connection.execute(json!({ "cmd": "RemoveJobDeduplicationKey", "id": owner.id })).await??;
        self.evict(&owner.id);
        Ok(if response["data"]["removed"] == true { Outcome::Applied } else { Outcome::Stale })
    }

    pub async fn change_jobs(&self, jobs: &[Job], change: JobChange) -> Result<Vec<Outcome>, Error> {
        let mut outcomes = Vec::with_capacity(jobs.len());
        let result = async {
            for job in jobs {
                outcomes.push(self.change_job(job, change).await?);
            }
            Ok(())
        };
        let result = result.await;
        Outcome::complete(outcomes, jobs.len(), result)
    }

    async fn change_job(&self, job: &Job, change: JobChange) -> Result<Outcome, Error> {
        let current = self.record(&job.id).await?.as_ref().and_then(parse::job);
        if current.is_none_or(|current| current.version != job.version) {
            return Ok(Outcome::Stale);
        }
        let command = match (change, job.state) {
            (JobChange::Retry, JobState::Completed) => {
                json!({ "cmd": "RetryCompleted", "queue": job.queue.name, "id": job.id })
            }
            (JobChange::Retry, _) => json!({ "cmd": "RetryDlq", "queue": job.queue.name, "jobId": job.id }),
            (JobChange::Promote, _) => json!({ "cmd": "Promote", "id": job.id }),
            (JobChange::Remove, JobState::Failed) => {
                json!({ "cmd": "RemoveDlqJob", "queue": job.queue.name, "jobId": job.id })
            }
            (JobChange::Remove, JobState::Completed) => {
                return Ok(Outcome::Refused(COMPLETED_NOT_REMOVABLE.to_owned()));
            }
            (JobChange::Remove, _) => json!({ "cmd": "Cancel", "id": job.id }),
        };
        Ok(match self.connection.execute(command).await? {
            Ok(response) if response["count"] == 0 || response["data"]["removed"] == false => Outcome::Stale,
            Ok(_) => Outcome::Applied,
            Err(rejection) => Outcome::Refused(Error::from(rejection).message),
        })
    }
}
