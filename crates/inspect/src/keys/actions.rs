//! Actions on one key: each is an engine command that names the owner and generation that were on the screen, and its
//! outcome in words. Actions on many keys are in `bulk.rs`.

use crate::api::request::{BrokerAction, KeyRef, KeyWindow, QueueAction, Request};
use crate::api::view::{ActionResult, ApiError, ApiErrorCode, RefusalCode};
use crate::query::core_access::{Done, Outcome, act, done, read_core, refused};
use crate::query::limits::WINDOW_MS_MAX;
use crate::text::words::{ago, code, left, short_id, span};
use onceover_broker::{BrokerHandle, CoreView};
use onceover_engine::api::command::{Command, KeyCommand, WindowChange};
use onceover_engine::model::ids::{Generation, JobId};
use onceover_engine::time::{Millis, Timestamp};
use std::sync::Arc;

impl KeyRef {
    /// The command that frees it, if it is still what was on the screen.
    pub fn release(&self) -> Command {
        Command::Key(KeyCommand::ReleaseKey {
            queue: Arc::from(&*self.queue),
            key: Arc::from(&*self.key),
            owner: JobId::parse(&self.owner_id),
            generation: Generation(self.generation),
        })
    }

    /// The command that undoes its release.
    pub fn restore(&self) -> Command {
        Command::Key(KeyCommand::RestoreKey {
            queue: Arc::from(&*self.queue),
            key: Arc::from(&*self.key),
            generation: Generation(self.generation),
        })
    }
}

/// An action on a key names the key, so that an empty form releases nothing.
fn named(key: KeyRef) -> Result<KeyRef, ApiError> {
    let missing = [("queue", &key.queue), ("key", &key.key)].into_iter().find(|(_, text)| text.is_empty());
    match missing {
        Some((field, _)) => {
            Err(ApiError { code: ApiErrorCode::BadRequest, message: format!("{field}: must not be empty") })
        }
        None => Ok(key),
    }
}

/// Frees a key.
pub async fn release(broker: &BrokerHandle, key: KeyRef) -> Outcome {
    let key = named(key)?;
    let result = match act(broker, key.release()).await? {
        Done::Yes => {
            let message = format!("Released {}.", code(&key.key));
            let job_id = Some(key.owner_id.clone());
            ActionResult {
                job_id,
                undo: Some(Box::new(Request::QueueAction(QueueAction::RestoreKeys { keys: vec![key] }))),
                ..done(message)
            }
        }
        Done::No(text) => read_core(broker, move |core| not_as_seen(core, &key, text)).await?,
    };
    Ok(result)
}

/// Says what the key is now, for whoever saw something older.
pub fn not_as_seen(core: &CoreView<'_>, key: &KeyRef, text: String) -> ActionResult {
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

/// Puts a released key back.
pub async fn restore(broker: &BrokerHandle, key: KeyRef) -> Outcome {
    let key = named(key)?;
    let result = match act(broker, key.restore()).await? {
        Done::Yes => {
            let owner = short_id(&JobId::parse(&key.owner_id));
            ActionResult {
                job_id: Some(key.owner_id),
                ..done(format!("Key {} is held by job {owner} again.", code(&key.key)))
            }
        }
        Done::No(text) => read_core(broker, move |core| restore_refused(core, &key, &text)).await?,
    };
    Ok(result)
}

/// Says why a key cannot be put back.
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

/// Gives a key another window.
pub async fn set_window(broker: &BrokerHandle, wanted: KeyWindow) -> Outcome {
    let out_of_range = |field: &str| ApiError {
        code: ApiErrorCode::BadRequest,
        message: format!("{field}: must be between 1ms and 365 days from now"),
    };
    if wanted.ttl_ms.is_some_and(|ttl| !(1..=WINDOW_MS_MAX).contains(&ttl)) {
        return Err(out_of_range("ttlMs"));
    }
    let key = KeyRef { queue: wanted.queue, key: wanted.key, owner_id: wanted.owner_id, generation: wanted.generation };
    let seen = key.clone();
    let (now, before) = read_core(broker, move |core| {
        let entry = core.engine.key(&seen.queue, &seen.key, core.now);
        (core.now, entry.map(|entry| (entry.ttl(), entry.expires_at())))
    })
    .await?;
    let ttl = wanted.ttl_ms.map(Millis);
    let until = wanted.expires_at.map(Timestamp).or(ttl.map(|ttl| now.plus(ttl)));
    if until.is_some_and(|until| until.since(now).0 > WINDOW_MS_MAX) {
        return Err(out_of_range("expiresAt"));
    }
    let change = WindowChange {
        queue: Arc::from(&*key.queue),
        key: Arc::from(&*key.key),
        owner: JobId::parse(&key.owner_id),
        generation: Generation(key.generation),
        ttl,
        until,
    };
    let result = match act(broker, Command::Key(KeyCommand::SetKeyWindow(change))).await? {
        Done::Yes => {
            let undo = before.map(|(ttl, until)| {
                Box::new(Request::BrokerAction(BrokerAction::SetKeyWindow(key.window(ttl, until))))
            });
            let job_id = Some(key.owner_id.clone());
            ActionResult { job_id, undo, ..done(window_sentence(&key.key, ttl, until, now)) }
        }
        Done::No(text) => read_core(broker, move |core| not_as_seen(core, &key, text)).await?,
    };
    Ok(result)
}

impl KeyRef {
    fn window(&self, ttl: Option<Millis>, until: Option<Timestamp>) -> KeyWindow {
        let KeyRef { queue, key, owner_id, generation } = self.clone();
        KeyWindow {
            queue,
            key,
            owner_id,
            generation,
            ttl_ms: ttl.map(|ttl| ttl.0),
            expires_at: until.map(|until| until.0),
        }
    }
}

fn window_sentence(key: &str, ttl: Option<Millis>, until: Option<Timestamp>, now: Timestamp) -> String {
    match (ttl, until) {
        (Some(ttl), Some(until)) if until == now.plus(ttl) => {
            format!("Key {} now expires in {}.", code(key), span(ttl))
        }
        (_, Some(until)) => format!("Key {} is held for another {}.", code(key), left(until.since(now))),
        (_, None) => format!("Key {} no longer has a TTL. It is held until its job finishes.", code(key)),
    }
}

#[cfg(test)]
#[path = "actions_tests.rs"]
mod actions_tests;
