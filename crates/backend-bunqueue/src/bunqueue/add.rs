//! Sends an add and infers its decision, because bunqueue responds with only a job ID. bunqueue has no conditional add either, so
//! [`AddRequest::may_delete`] is checked just before the add is sent, and a [`Snapshot`] has the jobs that change after that.

use super::keys::owner_id;
use super::snapshot::{Snapshot, SnapshotQuery};
use super::{postgres, replace_by_id};
use crate::packed::PackedRecord;
use crate::push::push_result;
use crate::{Client, Push, parse, rate_limit};
use onceover_backend::budget::Backoff;
use onceover_backend::saved::LateCopy;
use onceover_backend::{AddRequest, AddResult, Decision, Error, Job, JobState};
use serde_json::json;

/// See [`Writer::work_versions`](onceover_backend::Writer::work_versions).
pub async fn work_versions(client: &Client, jobs: &[Job]) -> Result<Vec<String>, Error> {
    let mut versions = Vec::new();
    for job in jobs {
        versions.extend(read_job(client, &job.id).await?.as_ref().map(work_version));
    }
    Ok(versions)
}

fn work_version(job: &Job) -> String {
    format!("{} {:?} {:?}", job.id, job.added_at, job.data_digest())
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

/// Returns whether the add would delete only what it may. No unfinished job has its ID, and `owner` holds its key.
async fn is_allowed(client: &Client, request: &AddRequest, owner: Option<&str>) -> Result<bool, Error> {
    if request.may_delete.is_none() || (owner.is_some() && !request.job.replace) {
        return Ok(true);
    }
    let mut deleted = Vec::new();
    if let Some(id) = &request.job.id {
        deleted.extend(read_job(client, id).await?.filter(|job| job.state == JobState::Failed));
    }
    if let Some(id) = owner {
        let job = read_job(client, id).await?;
        // A missing owner may have just been replaced.
        if job.is_none()
            && let Some(key) = &request.job.key
            && owner_id(client, &request.queue.name, key).await?.is_some_and(|newer| newer != id)
        {
            return Ok(false);
        }
        deleted.extend(job.filter(is_replaceable));
    }
    Ok(deleted.iter().all(|job| may_delete(request, job)))
}

pub async fn send(client: &Client, request: &AddRequest) -> Result<Option<AddResult>, Error> {
    let job = &request.job;
    let used_id = match &job.id {
        Some(id) => client.job_id(id, 0).await?,
        None => None,
    };
    let can_delete = used_id.is_some() || (job.replace && job.key.is_some());
    if !can_delete || !postgres::is_in_use(client).await? {
        return send_unchanged(client, request, used_id.is_some()).await;
    }
    // The server ignores such an add, but would delete the job if it failed while the add was on its way.
    if let Some(used) = used_id {
        return Ok(Some(AddResult::new(Decision::ExistingJobId, used.key)));
    }
    if !is_allowed(client, request, None).await? {
        return Ok(None);
    }
    replace_by_id::send(client, request).await
}

async fn send_unchanged(client: &Client, request: &AddRequest, is_id_in_use: bool) -> Result<Option<AddResult>, Error> {
    let push = &Push::from(request);
    let dedup = &push.fields["dedup"];
    let key = push.fields["uniqueKey"].as_str();
    let now = client.now().await?;
    // bunqueue takes the timestamp of an add, if it has one, as the creation time.
    let sent_at = push.fields["timestamp"].as_i64().unwrap_or(now);
    let query = SnapshotQuery::plan(client, request, now).await?;
    let replaces = key.is_some() && dedup["replace"] == true;
    let mut backoff = Backoff::default();
    let (owner, response, mut snapshot) = loop {
        let owner = match key {
            Some(key) => owner_id(client, &request.queue.name, key).await?,
            None => None,
        };
        if !is_id_in_use && !is_allowed(client, request, owner.as_deref()).await? {
            return Ok(None);
        }
        let Some(query) = &query else { break (owner, client.push(push).await?, Snapshot::default()) };
        if let Some((response, snapshot)) = query.send(client, push, owner.as_deref()).await? {
            break (owner, push_result(response)?, snapshot);
        }
        // The check is repeated after a wait for the rate limit.
        if !backoff.wait().await {
            return Err(rate_limit::error());
        }
    };
    let Some(response) = response else { return Ok(None) };
    let id = response["id"].as_str().unwrap_or_default().to_owned();
    // The add has been applied, so a failed read must not become its result.
    let created_at = client.record(&id).await.ok().flatten().and_then(|record| record["createdAt"].as_f64());
    let was_seen = is_id_in_use || owner.as_ref() == Some(&id);
    // A job that was created in the same millisecond as the add is new only if it was not seen before. Only a custom ID is ever reused.
    let may_be_new = !was_seen || request.job.id.as_ref() == Some(&id);
    let is_new =
        may_be_new && created_at.map_or(!was_seen, |at| at > sent_at as f64 || (at == sent_at as f64 && !was_seen));
    let failed = snapshot.take_failed(&id);
    snapshot.owner.take_if(|owner| *owner == id);
    let mut last_owner = snapshot.take_owner(now);
    let has_kept_owner = snapshot.is_key_free
        || last_owner.take_if(|found| parse::job(&found.record).is_some_and(|job| !is_replaceable(&job))).is_some();
    let owner = snapshot.owner.or(owner).filter(|_| replaces && !has_kept_owner);
    let decision = match (is_new, &owner) {
        (true, Some(owner)) if is_gone(client, owner).await => Decision::Replaced,
        (true, _) => Decision::Created,
        (false, _) if is_id_in_use || key.is_none() => Decision::ExistingJobId,
        (false, _) if dedup["extend"] == true && dedup["ttl"].as_f64() > Some(0.0) => Decision::Extended,
        (false, _) => Decision::ExistingKey,
    };
    let late_copies = late_copies(client, request, [last_owner, failed], now).await;
    let replaced = owner.filter(|_| decision == Decision::Replaced);
    Ok(Some(AddResult { replaced, has_kept_owner, late_copies, ..AddResult::new(decision, id) }))
}

/// Copies the jobs that were not saved as they are in these records.
async fn late_copies(
    client: &Client,
    request: &AddRequest,
    records: [Option<PackedRecord>; 2],
    now: i64,
) -> Vec<LateCopy> {
    let mut copies = Vec::new();
    for found in records.into_iter().flatten() {
        if let Some(job) = parse::job(&found.record).filter(|job| !may_delete(request, job)) {
            copies.push(LateCopy { job, read: client.copy_of(found).await, now });
        }
    }
    copies
}

async fn is_gone(client: &Client, id: &str) -> bool {
    let response = client.connection().query(json!({ "cmd": "GetState", "id": id })).await;
    response.is_ok_and(|response| response["state"] == "unknown")
}
