//! Sends an add and infers its decision, because bunqueue responds with only a job ID. bunqueue has no conditional add either, so
//! [`AddRequest::may_delete`] is checked just before the add is sent.

use super::keys::owner_id;
use crate::{Client, Push, parse, rate_limit};
use bytes::BytesMut;
use onceover_backend::budget::Backoff;
use onceover_backend::{AddRequest, AddResult, Decision, Error, ErrorKind, Job, JobState};
use onceover_wire::json::write_json;
use serde_json::{Value, json};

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

async fn read_job(client: &Client, id: &str) -> Result<Option<Job>, Error> {
    Ok(client.record(id).await?.as_ref().and_then(parse::job))
}

/// Returns whether the add would delete only what it may. No unfinished job has its ID, and `owner` holds its key.
async fn is_allowed(client: &Client, request: &AddRequest, owner: Option<&str>) -> Result<bool, Error> {
    let Some(may_delete) = &request.may_delete else { return Ok(true) };
    if owner.is_some() && !request.job.replace {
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
        deleted.extend(job.filter(|job| job.state.is_unfinished() && job.state != JobState::Active));
    }
    Ok(deleted.iter().all(|job| may_delete.contains(&work_version(job))))
}

pub async fn send(client: &Client, request: &AddRequest) -> Result<Option<AddResult>, Error> {
    let push = &Push::from(request);
    let dedup = &push.fields["dedup"];
    let key = push.fields["uniqueKey"].as_str();
    let is_id_in_use = match push.fields["jobId"].as_str() {
        Some(id) => client.job_id(id, 0).await?.is_some(),
        None => false,
    };
    // bunqueue takes the timestamp of an add, if it has one, as the creation time.
    let sent_at = match push.fields["timestamp"].as_i64() {
        Some(timestamp) => timestamp,
        None => client.now().await?,
    };
    let replaces = key.is_some() && dedup["replace"] == true;
    let mut backoff = Backoff::default();
    let (owner, response, last_owner) = loop {
        let owner = match key {
            Some(key) => owner_id(client, &request.queue.name, key).await?,
            None => None,
        };
        if !is_id_in_use && !is_allowed(client, request, owner.as_deref()).await? {
            return Ok(None);
        }
        if !replaces {
            let Some(response) = client.push(push).await? else { return Ok(None) };
            break (owner, response, None);
        }
        if let Some((response, last_owner)) = push_with_owner(client, push).await? {
            break (owner, response, last_owner);
        }
        if !backoff.wait().await {
            return Err(rate_limit::error());
        }
    };
    let id = response["id"].as_str().unwrap_or_default().to_owned();
    // The add has been applied, so a failed read must not become its result.
    let created_at = client.record(&id).await.ok().flatten().and_then(|record| record["createdAt"].as_f64());
    let was_seen = is_id_in_use || owner.as_ref() == Some(&id);
    // A job that was created in the same millisecond as the add is new only if it was not seen before. Only a custom ID is ever reused.
    let may_be_new = !was_seen || request.job.id.as_ref() == Some(&id);
    let is_new =
        may_be_new && created_at.map_or(!was_seen, |at| at > sent_at as f64 || (at == sent_at as f64 && !was_seen));
    let decision = match (is_new, last_owner.filter(|owner| *owner != id).or(owner)) {
        (true, Some(owner)) if replaces && is_gone(client, &owner).await => {
            return Ok(Some(AddResult { replaced: Some(owner), ..AddResult::new(Decision::Replaced, id) }));
        }
        (true, _) => Decision::Created,
        (false, _) if is_id_in_use || key.is_none() => Decision::ExistingJobId,
        (false, _) if dedup["extend"] == true && dedup["ttl"].as_f64() > Some(0.0) => Decision::Extended,
        (false, _) => Decision::ExistingKey,
    };
    Ok(Some(AddResult::new(decision, id)))
}

/// Sends an add, and reads its key's owner in the same write. That reveals a job which has taken the key since the last check.
/// Returns `None` if the rate limit refused the add, because the check must be repeated after a wait.
async fn push_with_owner(client: &Client, push: &Push) -> Result<Option<(Value, Option<String>)>, Error> {
    let connection = client.connection();
    let fields = &push.fields;
    let mut query = BytesMut::new();
    write_json(
        &mut query,
        &json!({ "cmd": "GetDeduplicationJobId", "queue": fields["queue"], "deduplicationId": fields["uniqueKey"] }),
    );
    let mut responses = match connection.send_all(&[&query, &push.encode()], &|| false).await {
        Err(error) if error.kind == ErrorKind::Unreachable => return Err(Error::unconfirmed(&connection.endpoint())),
        responses => responses?,
    };
    let Some(response) = responses.pop().flatten() else { return Ok(None) };
    let owner = responses.pop().flatten().and_then(|owner| parse::string(&owner.ok()?["data"]["jobId"]));
    Ok(Some((response?, owner)))
}

async fn is_gone(client: &Client, id: &str) -> bool {
    let response = client.connection().query(json!({ "cmd": "GetState", "id": id })).await;
    response.is_ok_and(|response| response["state"] == "unknown")
}
