//! Sends an add, and finds out whether it created a job, because bunqueue responds with only a job ID.

use super::add::may_delete;
use super::last_read;
use crate::packed::PackedRecord;
use crate::response::Response;
use crate::{Client, Push, parse};
use onceover_backend::saved::LateCopy;
use onceover_backend::{AddRequest, AddResult, Decision, Error};

pub struct SentAdd<'a> {
    client: &'a Client,
    request: &'a AddRequest,
    pub response: Response,
    /// The server's time before the add.
    now: i64,
    /// The failed job that had the add's ID when the add arrived.
    failed: Option<PackedRecord>,
}

impl<'a> SentAdd<'a> {
    /// Sends `command`, which carries the add, at most once.
    pub async fn send(client: &'a Client, request: &'a AddRequest, command: &[u8]) -> Result<SentAdd<'a>, Error> {
        let now = client.now().await?;
        // An add with a custom ID deletes a failed job that has this ID.
        let (response, records) = last_read::execute(client, command, request.job.id.as_deref()).await?;
        Ok(SentAdd { client, request, response, now, failed: records.into_iter().rfind(has_failed) })
    }

    /// `id` is the job that the response names, and `was_seen` says whether it held the key before. The decision is `Created` or
    /// `ExistingKey`.
    pub async fn into_result(self, id: String, was_seen: bool) -> AddResult {
        let decision = if self.is_new(&id, was_seen).await { Decision::Created } else { Decision::ExistingKey };
        let mut added = AddResult::new(decision, id);
        if let Some(mut found) = self.failed {
            found.record["state"] = "failed".into();
            if let Some(job) = parse::job(&found.record).filter(|job| !may_delete(self.request, job)) {
                added.late_copy = Some(LateCopy { job, read: self.client.copy_of(found).await, now: self.now });
            }
        }
        added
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
