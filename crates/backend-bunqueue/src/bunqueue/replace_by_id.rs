//! Carries out an add with `replace` without sending that option, which would delete whichever job holds the key. On PostgreSQL, a
//! batch does not keep other clients out, and no read shows that job reliably. A plain add returns it, and it is then removed by its ID.

use super::add::{is_replaceable, may_delete, read_job, release_key_of};
use super::sent_add::SentAdd;
use super::{keep_last, keys, last_read, numbers};
use crate::push::push_result;
use crate::{Client, Push, checked, parse};
use onceover_backend::saved::LateCopy;
use onceover_backend::{AddRequest, AddResult, Decision, Error, ErrorKind, Job, JobState};
use serde_json::json;

const OPTION_NOT_STORED: &str = "The server uses PostgreSQL, so a job that Onceover adds is stored without `replace`.";

enum PlainAdd {
    Created(String, Option<Box<LateCopy>>),
    Duplicate(Box<Job>),
    /// The add was a duplicate of a job that is gone by now.
    Gone(String),
    /// The add was not sent, because another job has taken its custom ID.
    IdTaken,
}

/// Returns `None` if the add may not delete the key's owner.
pub async fn send(client: &Client, request: &AddRequest) -> Result<Option<AddResult>, Error> {
    let owner = match add_plain(client, request).await? {
        PlainAdd::Created(id, late) => return Ok(Some(created(id, late, None))),
        PlainAdd::Gone(_) | PlainAdd::IdTaken => return Ok(None),
        PlainAdd::Duplicate(owner) => owner,
    };
    let mut replaced = None;
    if is_replaceable(&owner) {
        if !checked::retry(|| remove(client, request, &owner)).await? {
            return Ok(None);
        }
        replaced = Some(owner.id.clone());
    } else if owner.state == JobState::Active {
        release_key_of(client, &owner).await?;
    }
    match add_plain(client, request).await {
        Ok(PlainAdd::Created(id, late)) => Ok(Some(created(id, late, replaced))),
        Ok(_) if replaced.is_none() => Ok(None),
        Ok(PlainAdd::Duplicate(newer)) => Ok(Some(only_removed(Decision::ExistingKey, newer.id, replaced))),
        Ok(PlainAdd::Gone(id)) => Ok(Some(only_removed(Decision::ExistingKey, id, replaced))),
        Ok(PlainAdd::IdTaken) => {
            let id = request.job.id.clone().unwrap_or_default();
            Ok(Some(only_removed(Decision::ExistingJobId, id, replaced)))
        }
        // This kind of error keeps the removed job's copy.
        Err(error) => {
            let change = if replaced.is_some() { "was removed" } else { "no longer holds the key" };
            let message = format!("Job {} {change}, but the add was not confirmed. {}", owner.id, error.message);
            Err(Error::new(ErrorKind::Unconfirmed, message))
        }
    }
}

fn created(id: String, late: Option<Box<LateCopy>>, replaced: Option<String>) -> AddResult {
    let decision = if replaced.is_none() { Decision::Created } else { Decision::Replaced };
    AddResult {
        replaced,
        late_copy: late.map(|late| *late),
        notes: vec![OPTION_NOT_STORED.to_owned()],
        ..AddResult::new(decision, id)
    }
}

/// Returns the result of an add whose key or ID the job `id` took after the owner had been removed.
fn only_removed(decision: Decision, id: String, replaced: Option<String>) -> AddResult {
    AddResult { replaced, is_partial: true, ..AddResult::new(decision, id) }
}

/// Returns false if the job has changed since the preview.
async fn remove(client: &Client, request: &AddRequest, owner: &Job) -> Result<bool, Error> {
    let refusal = |cause: &str| {
        Error::new(ErrorKind::Forbidden, format!("Nothing was added. Job {} holds the key, {cause}.", owner.id))
    };
    if !may_delete(request, owner) {
        return match keys::find(client, &owner.queue.name, owner.key.as_deref().unwrap_or_default(), 0).await {
            Ok(None) => Err(refusal("but the preview could not find it. Try again, or remove that job first")),
            Err(error) if error.kind == ErrorKind::TooLarge => Err(refusal(
                "but the queue is too large for the preview to find it. To continue, remove that job first",
            )),
            _ => Ok(false),
        };
    }
    let record = client.record(&owner.id).await?.unwrap_or_default();
    let Some(current) = parse::job(&record).filter(|job| may_delete(request, job)) else {
        return Ok(false);
    };
    keep_last::check_options(client, request, &record).await?;
    let checkpoint = client.connection().checkpoint();
    let cancel = json!({ "cmd": "Cancel", "id": record["id"] });
    let Some(response) = last_read::remove(client, checkpoint, &current, &record, &cancel).await? else {
        return Ok(false);
    };
    let Err(rejection) = response else { return Ok(true) };
    // After a database error, the job may be gone all the same.
    if !rejection.is_not_cancelable() {
        let message = format!(
            "Nothing was added, but job {} may have been removed. {}",
            owner.id,
            Error::from(rejection).message
        );
        return Err(Error::new(ErrorKind::Unconfirmed, message));
    }
    match read_job(client, &owner.id).await? {
        Some(job) if is_replaceable(&job) => {
            Err(refusal("and the server refused to remove it. Other jobs may depend on it"))
        }
        _ => Ok(false),
    }
}

async fn add_plain(client: &Client, request: &AddRequest) -> Result<PlainAdd, Error> {
    let mut push = Push::from(request);
    push.fields["dedup"]["replace"] = false.into();
    // The response has only an ID, so the creation time identifies the new job.
    let timestamp = match push.fields["timestamp"].as_i64() {
        Some(timestamp) => timestamp,
        None => client.now().await?,
    };
    push.fields["timestamp"] = timestamp.into();
    let Some(sent) = SentAdd::send(client, request, &push.encode(), None).await? else { return Ok(PlainAdd::IdTaken) };
    let id = numbers::to_text(&push_result(sent.response.clone())?.unwrap_or_default()["id"]).unwrap_or_default();
    let late = sent.into_late_copy().await.map(Box::new);
    let unconfirmed = |_| Error::unconfirmed(&client.connection().endpoint());
    let record = client.record(&id).await.map_err(unconfirmed)?.unwrap_or_default();
    Ok(match parse::job(&record) {
        Some(job) if job.added_at != Some(timestamp) || record["deduplicationReplace"] == true => {
            PlainAdd::Duplicate(Box::new(job))
        }
        Some(_) => PlainAdd::Created(id, late),
        // A worker may have completed and removed the new job already.
        None if request.job.id.as_ref().map_or(generated_at(&id) >= Some(timestamp), |own| *own == id) => {
            PlainAdd::Created(id, late)
        }
        None => PlainAdd::Gone(id),
    })
}

/// Reads the timestamp of a generated ID, which is a UUIDv7.
fn generated_at(id: &str) -> Option<i64> {
    i64::from_str_radix(&id.get(..13)?.replace('-', ""), 16).ok()
}
