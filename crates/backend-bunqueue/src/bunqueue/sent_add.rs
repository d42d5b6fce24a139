//! Sends an add, and finds out whether it created a job, because bunqueue responds with only a job ID.

use super::add::{may_delete, read_job};
use super::{keep_last, last_read, numbers};
use crate::packed::PackedRecord;
use crate::response::Response;
use crate::{Client, Push, checked, parse};
use onceover_backend::interrupt::cancelable;
use onceover_backend::saved::LateCopy;
use onceover_backend::{AddRequest, AddResult, Decision, Error, Job, JobState};
use onceover_wire::json::to_json_value;
use serde_json::Value;

pub struct SentAdd<'a> {
    client: &'a Client,
    request: &'a AddRequest,
    pub response: Response,
    /// The server's time before the add.
    pub now: i64,
    /// The failed job that had the add's ID when the add arrived.
    failed: Option<PackedRecord>,
    /// The record of the key's owner when the add arrived, if that was requested and could be read.
    pub owner: Option<PackedRecord>,
}

impl<'a> SentAdd<'a> {
    /// Sends `command`, which carries the add, at most once. An add deletes a failed job that has its custom ID, so this returns
    /// `None` instead if such a job is not saved, or could fail while the add is on its way.
    pub async fn send(
        client: &'a Client,
        request: &'a AddRequest,
        command: &[u8],
        owner_id: Option<&Value>,
    ) -> Result<Option<SentAdd<'a>>, Error> {
        let id = request.job.id.as_deref().filter(|id| !id.is_empty());
        let sent_id = id.map(|_| Push::from(request).fields["jobId"].take());
        let is_at_risk = |job: Job| job.state != JobState::Completed && !may_delete(request, &job);
        checked::retry(|| async {
            let now = cancelable(client.now()).await?;
            let checkpoint = client.connection().checkpoint();
            if let Some(id) = id
                && cancelable(read_job(client, id)).await?.is_some_and(is_at_risk)
            {
                return Ok(None);
            }
            let ids: Vec<&Value> = sent_id.iter().chain(owner_id).collect();
            let (response, records) = last_read::execute(client, checkpoint, command, &ids).await?;
            let (mut owners, others): (Vec<_>, Vec<_>) =
                records.into_iter().partition(|found| Some(&found.record["id"]) == owner_id);
            let failed = others.into_iter().rfind(may_have_failed);
            Ok(Some(SentAdd { client, request, response, now, failed, owner: owners.pop() }))
        })
        .await
    }

    /// `id` is the job that the response names, and `was_seen` says whether it held the key before. The decision is `Created` or
    /// `ExistingKey`.
    pub async fn into_result(self, id: String, was_seen: bool) -> AddResult {
        // The add has been applied, so a failed read must not become its result.
        let record = self.client.record(&id).await.ok().flatten().unwrap_or_default();
        let mut is_new = self.is_recent(&id, &record, was_seen) && !self.has_other_id(&id, &record);
        let mut notes = Vec::new();
        let push = Push::from(self.request);
        if is_new && self.can_be_duplicate() && has_other_work(&push, &record) {
            let may_be_edited =
                record["timeline"].as_array().into_iter().flatten().any(|step| step["state"] == "active");
            if may_be_edited && !keep_last::is_stored_in(&push, &record) {
                notes.push(format!(
                    "Job `{id}` already has another payload. If its worker did not edit it, this add was a duplicate."
                ));
            } else {
                is_new = false;
            }
        }
        let decision = if is_new { Decision::Created } else { Decision::ExistingKey };
        AddResult { late_copy: self.into_late_copy().await, notes, ..AddResult::new(decision, id) }
    }

    /// Returns whether a job lacks the add's custom ID.
    fn has_other_id(&self, id: &str, record: &Value) -> bool {
        let Some(custom) = self.request.job.id.as_deref().filter(|custom| !custom.is_empty()) else { return false };
        custom != id && numbers::to_text(&record["customId"]).as_deref() != Some(custom)
    }

    fn can_be_duplicate(&self) -> bool {
        let job = &self.request.job;
        job.id.is_some() || (job.key.is_some() && !job.replace)
    }

    pub async fn into_late_copy(self) -> Option<LateCopy> {
        let mut found = self.failed?;
        found.record["state"] = "failed".into();
        let job = parse::job(&found.record).filter(|job| !may_delete(self.request, job))?;
        Some(LateCopy { job, read: self.client.copy_of(found).await, now: self.now })
    }

    /// Returns whether the job was created after the last check, by this add or by another client's.
    fn is_recent(&self, id: &str, record: &Value, was_seen: bool) -> bool {
        // bunqueue takes the timestamp of an add, if it has one, as the creation time.
        let sent_at = Push::from(self.request).fields["timestamp"].as_i64().unwrap_or(self.now) as f64;
        let created_at = record["createdAt"].as_f64();
        if was_seen {
            // Only a custom ID is ever reused.
            return self.request.job.id.as_deref() == Some(id) && created_at > Some(sent_at);
        }
        created_at.is_none_or(|created_at| created_at >= sent_at)
    }
}

/// Returns whether a job's name or payload is known to differ from that of an add.
pub fn has_other_work(push: &Push, record: &Value) -> bool {
    let has_other_data =
        || push.data.as_deref().is_some_and(|data| !is_same_value(&to_json_value(data), &record["data"]));
    match (push.fields["name"].as_str(), record["name"].as_str()) {
        (Some(sent), Some(stored)) => sent != stored || has_other_data(),
        // Without a name, the server takes one out of the payload.
        (None, Some(_)) => false,
        // An old server has no names.
        (_, None) => record.is_object() && has_other_data(),
    }
}

/// Ignores how numbers are encoded, and the fields that the server adds or renames, such as `__parentId`.
fn is_same_value(sent: &Value, stored: &Value) -> bool {
    match (sent, stored) {
        (Value::Number(a), Value::Number(b)) => a.as_f64() == b.as_f64(),
        (Value::Array(a), Value::Array(b)) => a.len() == b.len() && a.iter().zip(b).all(|(a, b)| is_same_value(a, b)),
        (Value::Object(a), Value::Object(b)) => {
            let mut names = a.keys().chain(b.keys().filter(|name| !a.contains_key(*name)));
            names.all(|name| name.starts_with("__") || is_same_value(&sent[name], &stored[name]))
        }
        _ => sent == stored,
    }
}

/// A record's `state` can be that of the job that has replaced it.
fn may_have_failed(PackedRecord { record, .. }: &PackedRecord) -> bool {
    record["state"] == "failed"
        || parse::last_state(record) == "failed"
        || (parse::is_timeline_full(record) && record["completedAt"].is_null())
}
