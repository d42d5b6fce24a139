//! Reads and protects deferred adds. bunqueue stores one in the record of the key's owner, and deletes it together with that job, with
//! a release of the key, or with an add that replaces the job or is deferred itself.

use super::features::Feature;
use super::{keys, last_read, numbers, postgres};
use crate::checked::Checkpoint;
use crate::connection::Command;
use crate::copies::{copy_options, packed_copy};
use crate::packed::{PackedRecord, pack};
use crate::response::{Response, check_stored};
use crate::{Client, ServerKind, parse, replay};
use onceover_backend::saved::{self, CopyRead, DeferredCopy, JobCopy, deferred_id, named_job};
use onceover_backend::{AddRequest, Error, ErrorKind, Job, JobState, OWNER_UNKNOWN, Outcome};
use serde_json::{Value, json};
use std::hash::{DefaultHasher, Hash, Hasher};

/// The field of a job record that has the deferred add.
pub const FIELD: &str = "deduplicationNextJob";

pub fn is_supported(client: &Client) -> bool {
    client.kind() == ServerKind::Bunqueue && !client.lacks(Feature::DeferredAdds)
}

/// On PostgreSQL, the first add after a key has expired deletes the deferred add of its owner.
pub async fn can_be_deleted_by_any_add(client: &Client) -> Result<bool, Error> {
    Ok(is_supported(client) && postgres::is_in_use(client).await?)
}

/// Returns the [`JobCopy::version`] of a record's deferred add, if it has one.
pub fn version(record: &Value) -> Option<String> {
    let mut hasher = DefaultHasher::new();
    record[FIELD].as_object()?.hash(&mut hasher);
    Some(format!("{:x}", hasher.finish()))
}

pub async fn read(client: &Client, owner: &str) -> CopyRead {
    client.packed_record(owner).await?.as_ref().map_or(Ok(None), copy_in)
}

/// Returns the row that stands for the deferred add of a record.
fn row_of(record: &Value) -> Job {
    let key = numbers::to_text(&record[FIELD]["uniqueKey"]).unwrap_or_default();
    let queue = parse::queue(record["queue"].as_str().unwrap_or_default());
    Job {
        name: parse::string(&record[FIELD]["name"]).unwrap_or_default(),
        key: Some(key.clone()),
        ..named_job(&queue, &deferred_id(&key), JobState::default())
    }
}

fn copy_in(found: &PackedRecord) -> CopyRead {
    let Some(version) = version(&found.record) else { return Ok(None) };
    let mut fields = found.record[FIELD].clone();
    let tie = replay::links(&fields).tie();
    fields["data"] = Value::Null;
    fields["jobId"] = fields["customId"].take();
    let packed = found.deferred_data.as_ref().map(|data| data[..].into());
    let copy = packed_copy(row_of(&found.record), copy_options(fields), packed)?;
    let owner = numbers::to_text(&found.record["id"]);
    Ok(Some(JobCopy { tie, version, owner, is_deferred_add: true, queued_at: i64::MAX, ..copy }))
}

/// Makes `copy` match the deferred add in `found`, if there is one.
pub fn update_copy(copy: &mut DeferredCopy, found: &PackedRecord) {
    if let Some(version) = version(&found.record) {
        copy.update(row_of(&found.record), version, || copy_in(found));
    }
}

/// Records that a command may have deleted a newer deferred add than the one in `record`.
pub fn record_unchecked(record: &Value) {
    saved::record_unchecked(&row_of(record));
}

/// What is known about the deferred add of a key that is about to be released.
pub struct Known {
    /// Whether the last check found one.
    pub exists: bool,
    /// The version that the change has saved.
    pub saved: Option<String>,
}

/// Releases the key of the job with the ID `owner`. If the deferred add has changed, the newer one is saved. Skipping the release
/// instead would make a busy key impossible to release.
pub async fn release(client: &Client, since: Checkpoint, owner: &Value, known: Known) -> Result<Response, Error> {
    let command = json!({ "cmd": "RemoveJobDeduplicationKey", "id": owner });
    // A lost connection shows only when it is used.
    let mut copy = DeferredCopy::new(known.saved, client.now().await?);
    if !is_supported(client) {
        return client.connection().execute_checked(since, Command::Tree(&command)).await;
    }
    if known.exists
        && let Some(found) = client.connection().read_record(&json!({ "cmd": "GetJob", "id": owner }), false).await?
    {
        update_copy(&mut copy, &found);
    }
    let executed = last_read::execute(client, since, &pack(&command), &[owner]).await;
    let (response, mut records) = match executed.and_then(|(response, records)| Ok((check_stored(response)?, records)))
    {
        Ok(executed) => executed,
        Err(error) => {
            copy.settle(Err(error.clone()));
            return Err(error);
        }
    };
    if !response.as_ref().is_ok_and(|response| response["data"]["removed"] == true) {
        copy.settle(Ok(Outcome::Stale));
        return Ok(response);
    }
    let last_read = records.pop();
    if let Some(found) = &last_read {
        update_copy(&mut copy, found);
    }
    // On PostgreSQL, another add can be deferred between the read and the release.
    if last_read.is_none() || (known.exists && postgres::is_in_use(client).await != Ok(false)) {
        copy.record_unchecked();
    }
    copy.settle(Ok(Outcome::Applied));
    Ok(response)
}

/// Reads the record of the job that holds an add's key, if the add could delete a deferred add or become one.
pub async fn read_owner(client: &Client, request: &AddRequest) -> Result<Option<PackedRecord>, Error> {
    let Some(key) = &request.job.key else { return Ok(None) };
    let has_strategy = request.job.replace || request.job.extend || request.job.keep_last;
    if !is_supported(client) || !(has_strategy || can_be_deleted_by_any_add(client).await?) {
        return Ok(None);
    }
    // An earlier search can lack the owner, whose deferred add would then be lost.
    client.cache().owner_index = None;
    let (held, is_unknown) = match keys::find(client, &request.queue.name, key, 0).await {
        Ok(Some(held)) if held.may_have_other_owner => (Some(held), true),
        Err(error) if error.kind == ErrorKind::TooLarge => (None, true),
        held => (held?, false),
    };
    if is_unknown && request.needs_deferred_add_check && can_be_deleted_by_any_add(client).await? {
        return Err(Error::new(ErrorKind::InvalidInput, format!("Nothing was added. {OWNER_UNKNOWN}")));
    }
    let Some(owner) = held.and_then(|held| held.owner) else { return Ok(None) };
    client.evict(&owner.id);
    client.packed_record(&owner.id).await
}
