//! Sends an add, and finds out whether it created a job, because bunqueue responds with only a job ID.

use super::add::{may_delete, read_job};
use super::last_read;
use crate::packed::PackedRecord;
use crate::response::Response;
use crate::{Client, Push, checked, parse};
use onceover_backend::interrupt::cancelable;
use onceover_backend::saved::LateCopy;
use onceover_backend::{AddRequest, AddResult, Decision, Error, Job, JobState};

pub struct SentAdd<'a> {
    client: &'a Client,
    request: &'a AddRequest,
    pub response: Response,
    /// The server's time before the add.
    pub now: i64,
    /// The failed job that had the add's ID when the add arrived.
    failed: Option<PackedRecord>,
}

impl<'a> SentAdd<'a> {
    /// Sends `command`, which carries the add, at most once. An add deletes a failed job that has its custom ID, so this returns
    /// `None` instead if such a job is not saved, or could fail while the add is on its way.
    pub async fn send(
        client: &'a Client,
        request: &'a AddRequest,
        command: &[u8],
    ) -> Result<Option<SentAdd<'a>>, Error> {
        let id = request.job.id.as_deref().filter(|id| !id.is_empty());
        let is_at_risk = |job: Job| job.state != JobState::Completed && !may_delete(request, &job);
        checked::retry(|| async {
            let now = cancelable(client.now()).await?;
            let checkpoint = client.connection().checkpoint();
            if let Some(id) = id
                && cancelable(read_job(client, id)).await?.is_some_and(is_at_risk)
            {
                return Ok(None);
            }
            let (response, records) = last_read::execute(client, checkpoint, command, id).await?;
            Ok(Some(SentAdd { client, request, response, now, failed: records.into_iter().rfind(has_failed) }))
        })
        .await
    }

    /// `id` is the job that the response names, and `was_seen` says whether it held the key before. The decision is `Created` or
    /// `ExistingKey`.
    pub async fn into_result(self, id: String, was_seen: bool) -> AddResult {
        let decision = if self.is_new(&id, was_seen).await { Decision::Created } else { Decision::ExistingKey };
        AddResult { late_copy: self.into_late_copy().await, ..AddResult::new(decision, id) }
    }

    pub async fn into_late_copy(self) -> Option<LateCopy> {
        let mut found = self.failed?;
        found.record["state"] = "failed".into();
        let job = parse::job(&found.record).filter(|job| !may_delete(self.request, job))?;
        Some(LateCopy { job, read: self.client.copy_of(found).await, now: self.now })
    }

    async fn is_new(&self, id: &str, was_seen: bool) -> bool {
        // bunqueue takes the timestamp of an add, if it has one, as the creation time.
        let sent_at = Push::from(self.request).fields["timestamp"].as_i64().unwrap_or(self.now) as f64;
        // The add has been applied, so a failed read must not become its result.
        let created_at = self.client.record(id).await.ok().flatten().and_then(|record| record["createdAt"].as_f64());
        if was_seen {
            // Only a custom ID is ever reused.
            return self.request.job.id.as_deref() == Some(id) && created_at > Some(sent_at);
        }
        created_at.is_none_or(|created_at| created_at >= sent_at)
    }
}

fn has_failed(found: &PackedRecord) -> bool {
    let last_step = found.record["timeline"].as_array().and_then(|steps| steps.last());
    found.record["state"] == "failed" || last_step.is_some_and(|step| step["state"] == "failed")
}
