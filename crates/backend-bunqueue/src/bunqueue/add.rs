//! Sends an add. bunqueue has no conditional add, so [`AddRequest::may_delete`] is checked just before, and an add with `replace` is
//! sent in a form that cannot delete another job.

use super::excess::Excess;
use super::features::Feature;
use super::keys::owner_id;
use super::sent_add::SentAdd;
use super::{deferred, failed_ids, held_id, keep_last, numbers, postgres, replace_by_id, take_key};
use crate::push::push_result;
use crate::{Client, Push, checked, parse};
use onceover_backend::interrupt::cancelable;
use onceover_backend::{AddRequest, AddResult, Decision, Error, Job, JobState};
use serde_json::json;

const REPLACE_NOT_SENT: &str =
    "This bunqueue version cannot name the job that `replace` would delete, so that option was not sent.";

/// See [`Writer::work_versions`](onceover_backend::Writer::work_versions).
pub async fn work_versions(client: &Client, jobs: &[Job]) -> Result<Vec<String>, Error> {
    let mut versions = Vec::new();
    for job in jobs {
        let Some(found) = client.find_record(json!({ "cmd": "GetJob" }), &job.id, false).await? else { continue };
        if job.links.has_deferred_add {
            versions.extend(deferred::version(&found.record));
        }
        // Such a row stands only for the deferred add.
        if job.state != JobState::Gone {
            versions.extend(parse::job(&found.record).as_ref().map(work_version));
            versions.push(crate::copies::version(&found.record));
        }
    }
    Ok(versions)
}

fn work_version(job: &Job) -> String {
    format!("{:?}", (&job.queue, &job.id, &job.name, job.added_at, job.data_digest()))
}

pub(super) fn may_delete(request: &AddRequest, job: &Job) -> bool {
    request.may_delete.as_ref().is_none_or(|versions| versions.contains(&work_version(job)))
}

pub(super) fn is_replaceable(job: &Job) -> bool {
    job.state.is_unfinished() && job.state != JobState::Active
}

pub(super) async fn read_job(client: &Client, id: &str) -> Result<Option<Job>, Error> {
    Ok(client.record(id).await?.as_ref().and_then(parse::job))
}

/// Releases the key of `owner`. Returns false if the job is gone, or a newer job has its ID.
pub(super) async fn release_key_of(client: &Client, owner: &Job) -> Result<bool, Error> {
    let Some(id) = held_id::find(client, owner.id.as_str().into()).await? else { return Ok(false) };
    checked::retry(|| async {
        let current = read_job(client, &owner.id).await?;
        let checkpoint = client.connection().checkpoint();
        let Some(current) = current.filter(|job| job.added_at == owner.added_at) else { return Ok(false) };
        let known = deferred::Known { exists: current.links.has_deferred_add, saved: None };
        deferred::release(client, checkpoint, &id, known).await??;
        Ok(true)
    })
    .await
}

pub async fn send(client: &Client, request: &AddRequest) -> Result<Option<AddResult>, Error> {
    let excess = Excess::of(client, request);
    let mut added = send_within_limits(client, excess.as_ref().map_or(request, |excess| &excess.request)).await?;
    if let Some(excess) = excess
        && let Some(added) = &mut added
    {
        Box::pin(excess.restore(client, added)).await;
    }
    Ok(added)
}

async fn send_within_limits(client: &Client, request: &AddRequest) -> Result<Option<AddResult>, Error> {
    let changed = cancelable(without_reschedule(client, request)).await?;
    let request = changed.as_ref().unwrap_or(request);
    let job = &request.job;
    if let Some(id) = &job.id
        && cancelable(read_job(client, id)).await?.is_some()
    {
        // The server ignores such an add, but would delete the job if it failed while the add was on its way.
        if let Some(used) = cancelable(client.job_id(id, 0)).await? {
            return Ok(Some(AddResult::new(Decision::ExistingJobId, used.key)));
        }
        let failed = cancelable(read_job(client, id)).await?.filter(|job| job.state == JobState::Failed);
        if let Some(failed) = failed {
            if !may_delete(request, &failed) {
                return Ok(None);
            }
            if cancelable(failed_ids::is_shared(client, &failed)).await? {
                return Err(Error::invalid("jobId", held_id::SHARED_ID));
            }
        }
    }
    if let Some(owner) = cancelable(deferred::read_owner(client, request)).await? {
        cancelable(keep_last::check_options(client, request, &owner.record)).await?;
        let is_deferred = keep_last::is_deferred(request, &owner.record);
        // The owner can also start while the add is on its way.
        if job.keep_last {
            cancelable(postgres::check_job_id(client, request, is_deferred)).await?;
        }
        if job.keep_last && (!job.replace || is_deferred) {
            return keep_last::send(client, request, &owner).await;
        }
    }
    match job.key.as_deref().filter(|key| job.replace && !key.is_empty()) {
        None => send_unchanged(client, request).await,
        Some(_) if client.lacks(Feature::KeyCommands) => send_without_replace(client, request).await,
        Some(_) if postgres::is_in_use(client).await? => replace_by_id::send(client, request).await,
        Some(key) => take_key::send(client, request, key).await,
    }
}

/// Removes `reschedule` if the add would apply its delay to the key's owner. A replay's delay is only a guess then, because a record has
/// just the due time, which that option overwrites.
async fn without_reschedule(client: &Client, request: &AddRequest) -> Result<Option<AddRequest>, Error> {
    let Some(key) = &request.job.key else { return Ok(None) };
    let mut fields = Push::from(request).fields;
    if fields["dedup"]["reschedule"] != true || owner_id(client, &request.queue.name, key).await?.is_none() {
        return Ok(None);
    }
    fields["dedup"]["reschedule"] = false.into();
    Ok(Some(AddRequest { options: Some(fields.to_string()), ..request.clone() }))
}

async fn send_without_replace(client: &Client, request: &AddRequest) -> Result<Option<AddResult>, Error> {
    let mut fields = Push::from(request).fields;
    fields["dedup"]["replace"] = false.into();
    let mut plain = AddRequest { options: Some(fields.to_string()), ..request.clone() };
    plain.job.replace = false;
    let added = send_unchanged(client, &plain).await?;
    Ok(added.map(|mut added| {
        added.notes.push(REPLACE_NOT_SENT.to_owned());
        added
    }))
}

async fn send_unchanged(client: &Client, request: &AddRequest) -> Result<Option<AddResult>, Error> {
    let job = &request.job;
    let owner = match &job.key {
        Some(key) => cancelable(owner_id(client, &request.queue.name, key)).await?,
        None => None,
    };
    let Some(sent) = SentAdd::send(client, request, &Push::from(request).encode(), None).await? else {
        return Ok(None);
    };
    let Some(response) = push_result(sent.response.clone())? else { return Ok(None) };
    let id = numbers::to_text(&response["id"]).unwrap_or_default();
    let was_seen = owner.as_ref() == Some(&id);
    let mut added = sent.into_result(id, was_seen).await;
    if added.decision != Decision::Created {
        if job.key.is_none() {
            added.decision = Decision::ExistingJobId;
        } else if job.keep_last
            // The key was free at the last check. The add has been applied, so a failed read must not become its result.
            && let Ok(Some(record)) = client.record(&added.job).await
            && keep_last::is_stored_in(&Push::from(request), &record)
        {
            added.decision = Decision::Deferred;
        } else if job.extend && job.ttl_ms > Some(0) {
            added.decision = Decision::Extended;
        }
    }
    Ok(Some(added))
}
