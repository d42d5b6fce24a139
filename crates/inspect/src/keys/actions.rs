//! Actions on a single key. Each command carries the owner or generation that the user saw, so a key that has changed
//! since is not affected. Bulk actions are in `bulk.rs`.

use crate::query::core_access::{execute, read_core};
use onceover_broker::{BrokerHandle, CoreView};
use onceover_engine::api::command::{Command, KeyCommand, TtlChange};
use onceover_engine::model::ids::{Generation, JobId};
use onceover_engine::time::{Millis, Timestamp};
use onceover_explain::api::request::{BrokerAction, KeyRef, KeyTtl, QueueAction, Request};
use onceover_explain::api::result::{Outcome, done, refused};
use onceover_explain::api::view::{ActionResult, ApiError, ApiErrorCode, JobState, RefusalCode};
use onceover_explain::changes::keys::{requested_expiry, ttl_message};
use onceover_explain::text::words::{ago, code, short_id, state_view};
use std::sync::Arc;

pub const OWNER_STATE_CHANGED: &str =
    "The key was not released, because the state of its job changed after the preview.";

/// Returns the current state of the owner that the reference names.
pub(crate) fn current_state(key: &KeyRef, core: &CoreView<'_>) -> JobState {
    state_view(core.engine.job_by_generation(Generation(key.generation)).map(|job| job.state_name(core.now)))
}

/// Returns whether the owner still holds the key, but has left the state in which the preview showed it.
pub(crate) fn has_other_state(key: &KeyRef, core: &CoreView<'_>) -> bool {
    let entry = core.engine.key(&key.queue, &key.key, core.now);
    entry.is_some_and(|entry| entry.owner == Generation(key.generation))
        && key.owner_state.is_some_and(|seen| seen != current_state(key, core))
}

/// Returns the command that releases the key if its owner has not changed.
pub fn release_command(key: &KeyRef) -> Command {
    Command::Key(KeyCommand::ReleaseKey {
        queue: Arc::from(&*key.queue),
        key: Arc::from(&*key.key),
        owner: JobId::parse(&key.owner_id),
        generation: Generation(key.generation),
    })
}

/// Returns the command that undoes the release.
pub fn restore_command(key: &KeyRef) -> Command {
    Command::Key(KeyCommand::RestoreKey {
        queue: Arc::from(&*key.queue),
        key: Arc::from(&*key.key),
        generation: Generation(key.generation),
    })
}

/// Rejects an empty queue or key, so that an empty form cannot release anything.
fn validate(key: KeyRef) -> Result<KeyRef, ApiError> {
    let missing = [("queue", &key.queue), ("key", &key.key)].into_iter().find(|(_, text)| text.is_empty());
    match missing {
        Some((field, _)) => Err(ApiError::new(ApiErrorCode::BadRequest, format!("{field}: must not be empty"))),
        None => Ok(key),
    }
}

/// Releases a key. The result includes an undo request.
pub async fn release(broker: &BrokerHandle, key: KeyRef) -> Outcome {
    let seen = validate(key)?;
    let key = KeyRef { owner_state: None, ..seen.clone() };
    if read_core(broker, move |core| has_other_state(&seen, core)).await? {
        return Ok(refused(RefusalCode::Changed, OWNER_STATE_CHANGED.to_owned()));
    }
    let result = match execute(broker, release_command(&key)).await? {
        Ok(_) => {
            let message = format!("Released {}.", code(&key.key));
            let job_id = Some(key.owner_id.clone());
            ActionResult {
                job_id,
                undo: Some(Box::new(Request::QueueAction(QueueAction::RestoreKeys { keys: vec![key] }))),
                ..done(message)
            }
        }
        Err(text) => read_core(broker, move |core| change_refused(core, &key, text)).await?,
    };
    Ok(result)
}

/// Explains a rejected change from the key's current state.
pub fn change_refused(core: &CoreView<'_>, key: &KeyRef, text: String) -> ActionResult {
    let Some(entry) = core.engine.key(&key.queue, &key.key, core.now) else {
        return refused(RefusalCode::Gone, format!("Key {} is already free. Nothing was changed.", code(&key.key)));
    };
    if entry.owner == Generation(key.generation) {
        return refused(RefusalCode::NotPossible, format!("{text}."));
    }
    let since = ago(core.now.since(entry.registered_at));
    let owner = short_id(&entry.owner_id);
    let message = format!(
        "The key has changed since it was loaded: it is now held by job {owner}, which took it {since}. Nothing was changed."
    );
    ActionResult { job_id: Some(entry.owner_id.to_string()), ..refused(RefusalCode::Changed, message) }
}

pub async fn restore(broker: &BrokerHandle, key: KeyRef) -> Outcome {
    let key = validate(key)?;
    let result = match execute(broker, restore_command(&key)).await? {
        Ok(_) => {
            let owner = short_id(&JobId::parse(&key.owner_id));
            ActionResult {
                job_id: Some(key.owner_id),
                ..done(format!("Key {} is held by job {owner} again.", code(&key.key)))
            }
        }
        Err(text) => read_core(broker, move |core| restore_refused(core, &key, &text)).await?,
    };
    Ok(result)
}

pub fn restore_refused(core: &CoreView<'_>, key: &KeyRef, text: &str) -> ActionResult {
    match core.engine.key(&key.queue, &key.key, core.now) {
        Some(entry) => {
            let owner = short_id(&entry.owner_id);
            let message = format!("Cannot restore key {}: it is now held by job {owner}.", code(&key.key));
            ActionResult { job_id: Some(entry.owner_id.to_string()), ..refused(RefusalCode::KeyTaken, message) }
        }
        None => refused(RefusalCode::NotPossible, format!("Cannot restore key {}. {text}.", code(&key.key))),
    }
}

/// Changes or removes a key's TTL. The result includes an undo request.
pub async fn set_ttl(broker: &BrokerHandle, request: KeyTtl) -> Outcome {
    let KeyTtl { ttl_ms, expires_at, .. } = request;
    let key = KeyRef {
        queue: request.queue,
        key: request.key,
        owner_id: request.owner_id,
        generation: request.generation,
        owner_state: None,
        seen_ttl: None,
    };
    let lookup = key.clone();
    let (now, previous) = read_core(broker, move |core| {
        let entry = core.engine.key(&lookup.queue, &lookup.key, core.now);
        (core.now, entry.map(|entry| (entry.ttl(), entry.expires_at())))
    })
    .await?;
    let (ttl, until) = (ttl_ms.map(Millis), requested_expiry(ttl_ms, expires_at, now)?);
    let change = TtlChange {
        queue: Arc::from(&*key.queue),
        key: Arc::from(&*key.key),
        owner: JobId::parse(&key.owner_id),
        generation: Generation(key.generation),
        ttl,
        until,
    };
    let result = match execute(broker, Command::Key(KeyCommand::SetKeyTtl(change))).await? {
        Ok(_) => {
            let undo = previous.map(|(ttl, until)| {
                Box::new(Request::BrokerAction(BrokerAction::SetKeyWindow(ttl_request(&key, ttl, until))))
            });
            let job_id = Some(key.owner_id.clone());
            ActionResult { job_id, undo, ..done(ttl_message(&key.key, ttl, until, now)) }
        }
        Err(text) => read_core(broker, move |core| change_refused(core, &key, text)).await?,
    };
    Ok(result)
}

fn ttl_request(key: &KeyRef, ttl: Option<Millis>, until: Option<Timestamp>) -> KeyTtl {
    let KeyRef { queue, key, owner_id, generation, .. } = key.clone();
    KeyTtl { queue, key, owner_id, generation, ttl_ms: ttl.map(|ttl| ttl.0), expires_at: until.map(|until| until.0) }
}

#[cfg(test)]
#[path = "actions_tests.rs"]
mod actions_tests;
