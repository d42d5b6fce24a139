//! Sends an add with `keepLastIfActive` whose key is held. If the owner is active, the server defers the add, and overwrites any other
//! deferred add.

use super::sent_add::{SentAdd, has_other_work};
use super::{deferred, numbers, postgres};
use crate::packed::PackedRecord;
use crate::push::push_result;
use crate::{Client, Push};
use onceover_backend::saved::DeferredCopy;
use onceover_backend::{AddRequest, AddResult, Decision, Error, ErrorKind, Outcome};
use serde_json::Value;

const REPLACE_NOT_SENT: &str = "The key's owner was active, so `replace` was not needed and was not sent.";

/// Fails if the add could make the server delete the deferred add of the key's owner without replacing it. That can happen at any step
/// of a replacement, or whenever a key expires, so Onceover could not save the right version.
pub async fn check_options(client: &Client, request: &AddRequest, owner: &Value) -> Result<(), Error> {
    let job = &request.job;
    if deferred::version(owner).is_none() {
        return Ok(());
    }
    // Deferring an add removes the key's TTL, but a later `extend` sets one again. The record shows neither.
    let effect = if owner["deduplicationTtl"].is_number() && postgres::is_in_use(client).await? {
        "any add would delete it if the key's TTL has expired, which the server does not report"
    } else if is_deferred(request, owner) {
        return Ok(());
    } else if job.replace {
        "`replace` would delete it"
    } else if job.extend && job.ttl_ms.is_some() && !job.keep_last {
        "`extend` would give the key a TTL, whose expiry would delete it"
    } else {
        return Ok(());
    };
    let message = format!(
        "Job `{}` holds the key and has a deferred add, and {effect}. First release the key, which saves a copy of the deferred add.",
        numbers::to_text(&owner["id"]).unwrap_or_default()
    );
    Err(Error::new(ErrorKind::InvalidInput, message))
}

/// Returns whether the server would defer an add whose key's owner has this record.
pub fn is_deferred(request: &AddRequest, owner: &Value) -> bool {
    request.job.keep_last && owner["state"] == "active"
}

/// Returns `None` if the add may not overwrite the deferred add of `owner`.
pub async fn send(client: &Client, request: &AddRequest, owner: &PackedRecord) -> Result<Option<AddResult>, Error> {
    let saved = if is_deferred(request, &owner.record) { deferred::version(&owner.record) } else { None };
    if let Some(version) = &saved
        && request.may_delete.as_ref().is_some_and(|versions| !versions.contains(version))
    {
        return Ok(None);
    }
    let mut push = Push::from(request);
    if request.job.replace {
        // If the owner returned to its queue meanwhile, the option would delete it.
        push.fields["dedup"]["replace"] = false.into();
    }
    let owner_id = &owner.record["id"];
    let Some(mut sent) = SentAdd::send(client, request, &push.encode(), Some(owner_id)).await? else { return Ok(None) };
    let Some(response) = push_result(sent.response.clone())? else { return Ok(None) };
    let id = numbers::to_text(&response["id"]).unwrap_or_default();
    let was_seen = numbers::to_text(owner_id).as_ref() == Some(&id);
    let mut copy = DeferredCopy::new(saved.clone(), sent.now);
    let last_read = sent.owner.take();
    let mut added = sent.into_result(id, was_seen).await;
    if request.job.replace {
        added.notes.push(REPLACE_NOT_SENT.to_owned());
    }
    let before = last_read.as_ref().unwrap_or(owner);
    // On PostgreSQL, the read can run after the add, when the owner has finished.
    let has_started = matches!(before.record["state"].as_str(), Some("active" | "completed" | "failed"));
    if was_seen && has_started {
        let has_other_add = before.record[deferred::FIELD].is_object() && !is_stored_in(&push, &before.record);
        if has_other_add {
            deferred::update_copy(&mut copy, before);
        }
        // On PostgreSQL, another add can be deferred between the read and this add.
        if saved.is_some() && (last_read.is_none() || postgres::is_in_use(client).await != Ok(false)) {
            deferred::record_unchecked(&owner.record);
        }
        copy.settle(Ok(Outcome::Applied));
        let has_overwritten = has_other_add || saved.is_some();
        added.decision = if has_overwritten { Decision::DeferredUpdated } else { Decision::Deferred };
    } else if added.decision != Decision::Created
        // The add has been applied, so a failed read must not become its result.
        && let Ok(Some(after)) = client.record(&added.job).await
        && deferred::version(&after) != deferred::version(&owner.record)
        && is_stored_in(&push, &after)
    {
        added.decision = if was_seen && saved.is_some() { Decision::DeferredUpdated } else { Decision::Deferred };
    }
    Ok(Some(added))
}

/// Returns whether the deferred add in a job's record has the name and payload of `push`.
pub fn is_stored_in(push: &Push, record: &Value) -> bool {
    record[deferred::FIELD].is_object() && !has_other_work(push, &record[deferred::FIELD])
}
