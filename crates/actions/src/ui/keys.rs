//! Handles the UI's requests to release and restore keys, and to set their TTLs. A key that has changed since the user saw it is skipped.

use crate::keys::{self, DeferredAdd, can_restore};
use crate::ui::key_preview::owner_state;
use crate::ui::{Applied, FoundKey, RowSource, require_write_access};
use crate::{Report, SkipReason};
use onceover_backend::{self as backend, Backend, ErrorKind, Key, KeyKind, SetKeyTtl, Verdict};
use onceover_engine::time::{Millis, Timestamp};
use onceover_views::api::bulk::{BulkAction, BulkSummary};
use onceover_views::api::request::{BrokerAction, KeyRef, KeyTtl, QueueAction, Request, SeenTtl};
use onceover_views::api::result::{Outcome, bad_request, done, refused};
use onceover_views::api::view::{ActionResult, ApiError, JobState, RefusalCode, Skipped};
use onceover_views::changes::keys::{
    JOB_ID_NOT_RELEASABLE, ReleaseSummary, check_limit, requested_expiry, restore_message, skipped_row, ttl_message,
};
use onceover_views::query::limits::SKIPPED_ROWS_MAX;
use onceover_views::query::plan_store::check_still_saving;
use onceover_views::text::words::code;

/// The keys that an action did not change, each with the result that it would have had on its own.
type Refusals = Vec<(KeyRef, ActionResult)>;

/// Releases one key. The result includes an undo request if the key can be restored.
pub async fn release_one(source: &dyn RowSource, key: KeyRef) -> Outcome {
    require_names(&key)?;
    let message = format!("Released {}.", code(&key.key));
    let (report, mut refusals, _) = release(source, vec![key], false).await?;
    if let Some((_, refusal)) = refusals.pop() {
        return Ok(refusal);
    }
    let (undo, ending) = (undo_release(source, &report), Some(report.ending(false)));
    let job_id = report.applied.first().and_then(|key| owner_id(source, key));
    let result = match report.into_result("key") {
        Ok(()) => done(message),
        Err(error) => refused(RefusalCode::NotPossible, error.to_string()),
    };
    Ok(ActionResult { undo, ending, job_id, ..result })
}

pub async fn release_many(source: &dyn RowSource, keys: Vec<KeyRef>, skip_active: bool) -> Outcome {
    let (report, refusals, active) = release(source, check_limit(keys)?, skip_active).await?;
    let error = report.error.as_ref().map(|error| error.message.as_str());
    let summary = ReleaseSummary { keys: report.applied.len() as u64, active, changed: refusals.len() as u64, error };
    let message = summary.message() + &report.unknown_note("key");
    let has_failed = report.has_failed() || (report.applied.is_empty() && !refusals.is_empty());
    let result = if has_failed { refused(RefusalCode::Changed, message) } else { done(message) };
    let (undo, ending) = (undo_release(source, &report), Some(report.ending(!refusals.is_empty())));
    let summary = BulkSummary::new(BulkAction::Release { active }, report.applied.len(), refusals.len());
    let summary = (!report.has_failed()).then_some(summary);
    Ok(ActionResult { undo, ending, summary, left_alone: skipped_rows(refusals), ..result })
}

/// Also returns the number of keys that `skip_active` left out.
async fn release(
    source: &dyn RowSource,
    refs: Vec<KeyRef>,
    skip_active: bool,
) -> Result<(Report<Key>, Refusals, u64), ApiError> {
    check_still_saving(refs.iter().any(|named| named.was_saving == Some(true)))?;
    let (mut planned, mut refusals, mut active) = (Vec::new(), Refusals::new(), 0);
    for (found, named) in source.find_keys(&refs).await?.into_iter().zip(refs) {
        match found {
            FoundKey::SameOwner(key) if skip_active && owner_state(&key) == JobState::Active => active += 1,
            FoundKey::SameOwner(key) if key.kind == KeyKind::JobId => {
                refusals.push((named, refused(RefusalCode::NotPossible, JOB_ID_NOT_RELEASABLE.to_owned())));
            }
            FoundKey::SameOwner(key) if named.owner_state.is_none_or(|seen| seen == owner_state(&key)) => {
                planned.push(as_previewed(key, named.seen_ttl));
            }
            found => refusals.push((named.clone(), key_changed(source, &named.key, &found))),
        }
    }
    let plan = keys::plan_release(source.backend(), &planned, DeferredAdd::DiscardIfOrphaned);
    let report = require_write_access(keys::release(source.backend(), plan).await)?;
    source.refresh(Applied::Release(&report)).await;
    let explain = |name: &str, reason: &SkipReason, found: &FoundKey| match reason {
        SkipReason::Stale => key_changed(source, name, found),
        SkipReason::Refused(reason) => refused(RefusalCode::NotPossible, reason.clone()),
    };
    refusals.extend(explain_skipped(source, &report, explain).await?);
    Ok((report, refusals, active))
}

/// Returns a key with the TTL of its preview, because a poll may since have cached a new key that looks the same.
fn as_previewed(key: Key, seen: Option<SeenTtl>) -> Key {
    let (ttl_ms, read_at) = seen.map_or((key.ttl_ms, key.read_at), |seen| (seen.ttl_ms, seen.read_at));
    Key { ttl_ms, read_at, ..key }
}

fn undo_release(source: &dyn RowSource, report: &Report<Key>) -> Option<Box<Request>> {
    let undoable = report.applied.iter().filter(|key| can_restore(source.backend(), key));
    let keys: Vec<KeyRef> = undoable.map(|key| source.key_ref(key)).collect();
    (!keys.is_empty()).then(|| Box::new(Request::QueueAction(QueueAction::RestoreKeys { keys })))
}

/// Restores keys that were recently released through this source.
pub async fn restore(source: &dyn RowSource, refs: Vec<KeyRef>) -> Outcome {
    let (mut released, mut refusals) = (Vec::new(), Refusals::new());
    for named in check_limit(refs)? {
        require_names(&named)?;
        let unknown = "The key was not recently released from this connection.";
        match source.released_key(&named) {
            Some(key) => released.push(key),
            None => refusals.push((named, refused(RefusalCode::NotPossible, unknown.to_owned()))),
        }
    }
    let report = require_write_access(keys::restore(source.backend(), &released).await)?;
    source.refresh(Applied::Restore(&released)).await;
    refusals.extend(
        explain_skipped(source, &report, |name, reason, found| not_restored(source, name, reason, found)).await?,
    );

    let ending = Some(report.ending(!refusals.is_empty()));
    let error = report.error.as_ref().map(|error| error.message.as_str());
    let message =
        restore_message(report.applied.len() as u64, refusals.len() as u64, error) + &report.unknown_note("key");
    let summary =
        (!report.has_failed()).then(|| BulkSummary::new(BulkAction::Restore, report.applied.len(), refusals.len()));
    let result = match (&report.applied[..], refusals.len()) {
        _ if report.has_failed() => refused(RefusalCode::NotPossible, message),
        ([], 1) => refusals.remove(0).1,
        ([], _) => refused(RefusalCode::NotPossible, message),
        ([key @ Key { owner: Some(owner), .. }], 0) => {
            let message = format!("Key {} is held by job {} again.", code(&key.key), source.job_label(&owner.id));
            ActionResult { job_id: owner_id(source, key), ..done(message) }
        }
        _ => done(message),
    };
    Ok(ActionResult { ending, summary, left_alone: skipped_rows(refusals), ..result })
}

/// Changes or removes a key's TTL. The result includes an undo request, unless that would make the key stuck again.
pub async fn set_ttl(source: &dyn RowSource, request: KeyTtl) -> Outcome {
    let backend = source.backend();
    // A key can outlive the listing of its queue.
    let queue =
        source.find_queue(&request.queue).await?.map_or_else(|| request.queue.clone(), |queue| queue.name.to_string());
    let found = match backend.key(&queue, &request.key).await {
        Err(error) if error.kind == ErrorKind::InvalidInput => None,
        found => found?,
    };
    let now = Timestamp(found.as_ref().map_or(source.snapshot().now, |key| key.read_at));
    let until = requested_expiry(request.ttl_ms, request.expires_at, now)?;
    let key = match found.filter(|key| key.owner.is_some()) {
        Some(key) if source.key_ref(&key).generation == request.generation => key,
        other => return Ok(key_changed(source, &request.key, &other.map_or(FoundKey::Free, FoundKey::OtherOwner))),
    };
    if until.is_some_and(|until| until <= now) {
        return Ok(refused(RefusalCode::NotPossible, "That time has already passed. Nothing was changed.".to_owned()));
    }
    let full_ttl = key.owner.as_ref().and_then(|owner| i64::try_from(owner.dedup?.ttl_ms?).ok());
    let previous = KeyTtl { ttl_ms: key.ttl_ms.and(full_ttl), expires_at: key.expires_at(), ..request.clone() };
    let undo = (key.verdict() != Verdict::Stray)
        .then(|| Box::new(Request::BrokerAction(BrokerAction::SetKeyWindow(previous))));
    let ttl_ms = until.map(|until| until.0.abs_diff(now.0));
    let plan = backend.plan(SetKeyTtl { key: key.clone(), ttl_ms, full_ttl_ms: request.ttl_ms });
    Ok(match backend.set_key_ttl(plan).await? {
        backend::Outcome::Applied => {
            source.refresh(Applied::KeyTtl(&key)).await;
            let message = ttl_message(&request.key, request.ttl_ms.map(Millis), until, now);
            ActionResult { undo, job_id: owner_id(source, &key), ..done(message) }
        }
        backend::Outcome::Refused(reason) => refused(RefusalCode::NotPossible, reason),
        _ => refused(
            RefusalCode::Changed,
            format!("Key {} or its job has changed since it was loaded. Nothing was changed.", code(&key.key)),
        ),
    })
}

/// Rejects an empty queue or key, so that an empty form cannot change anything.
fn require_names(key: &KeyRef) -> Result<(), ApiError> {
    let empty = [("queue", &key.queue), ("key", &key.key)].into_iter().find(|(_, text)| text.is_empty());
    empty.map_or(Ok(()), |(field, _)| Err(bad_request(&format!("{field}: must not be empty"))))
}

fn owner_id(source: &dyn RowSource, key: &Key) -> Option<String> {
    key.owner.as_ref().map(|owner| source.job_id(&key.queue, &owner.id))
}

/// Explains each key that the backend skipped, using the key as it is now.
async fn explain_skipped(
    source: &dyn RowSource,
    report: &Report<Key>,
    explain: impl Fn(&str, &SkipReason, &FoundKey) -> ActionResult,
) -> Result<Refusals, ApiError> {
    let refs: Vec<KeyRef> = report.skipped.iter().map(|(key, _)| source.key_ref(key)).collect();
    let found = source.find_keys(&refs).await?;
    let results = report.skipped.iter().zip(&found).map(|((key, reason), found)| explain(&key.key, reason, found));
    Ok(refs.into_iter().zip(results).collect())
}

fn key_changed(source: &dyn RowSource, name: &str, found: &FoundKey) -> ActionResult {
    let (key, message) = match found {
        FoundKey::SameOwner(key @ Key { owner: Some(owner), .. }) => {
            let (label, state) = (source.job_label(&owner.id), owner.state.predicate());
            let subject =
                if key.has_deferred_add { "The key, its job or its deferred add" } else { "The key or its job" };
            (key, format!("{subject} changed after the preview. Job {label} {state}."))
        }
        FoundKey::OtherOwner(key @ Key { owner: Some(owner), .. }) => {
            let (label, state) = (source.job_label(&owner.id), owner.state);
            (key, format!("The key has changed since it was loaded: it is now held by job {label} ({state})."))
        }
        FoundKey::SameOwner(key) | FoundKey::OtherOwner(key) => (key, format!("Key {} is no longer held.", code(name))),
        FoundKey::Free => {
            return refused(RefusalCode::Gone, format!("Key {} is already free. Nothing was changed.", code(name)));
        }
    };
    ActionResult { job_id: owner_id(source, key), ..refused(RefusalCode::Changed, message + " Nothing was changed.") }
}

fn not_restored(source: &dyn RowSource, name: &str, reason: &SkipReason, found: &FoundKey) -> ActionResult {
    let failure = format!("Cannot restore key {}", code(name));
    if let FoundKey::SameOwner(key) | FoundKey::OtherOwner(key) = found
        && let Some(owner) = key.owner.as_ref().filter(|_| key.kind == KeyKind::Key)
    {
        let message = format!("{failure}: it is now held by job {}.", source.job_label(&owner.id));
        return ActionResult { job_id: owner_id(source, key), ..refused(RefusalCode::KeyTaken, message) };
    }
    let message = match reason {
        SkipReason::Stale => format!("{failure}: the key or its owner has changed since the release."),
        SkipReason::Refused(reason) => format!("{failure}. {reason}"),
    };
    refused(RefusalCode::NotPossible, message)
}

fn skipped_rows(refusals: Refusals) -> Vec<Skipped> {
    refusals.into_iter().take(SKIPPED_ROWS_MAX).map(|(key, refusal)| skipped_row(&key, refusal.message)).collect()
}
