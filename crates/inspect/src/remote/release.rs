//! Releasing keys of a place: what it would do, and what became of each. A key that changed since it was on the screen is left
//! alone, which the place checks once more in the same step.

use crate::api::request::{KeyRef, KeysChosen, KeysQuery, QueueAction, Request};
use crate::api::view::{ActionResult, ApiError, KeyGroup, KeysPreview, RefusalCode, Skipped};
use crate::keys::bulk::{Released, bounded, group, left, restored};
use crate::keys::row::question;
use crate::query::core_access::{done, refused};
use crate::query::limits::{BULK_KEYS_MAX, REMOTE_BATCH_SIZE, SAMPLE_ROWS, SKIPPED_ROWS_MAX};
use crate::remote::cache::{Cache, generation, name_of};
use crate::remote::connection::Connection;
use crate::remote::keys::state;
use crate::text::words::{code, count, plural, state_name};
use onceover_backend::{Backend, Capability, ErrorKind, JobState, Key, Outcome, Verdict};
use std::collections::{BTreeMap, HashSet};

const HOUR_MS: i64 = 3_600_000;

/// Whether what is kept for the end of a key's owner goes with the key: an owner that is still to end makes a job of it.
pub fn drops_kept(key: &Key) -> bool {
    key.owner.as_ref().is_none_or(|owner| !owner.state.is_unfinished())
}

/// Whether a release can be undone. A stuck key would be stuck again.
pub fn can_undo(at: &Connection, key: &Key) -> bool {
    at.backend.capabilities().supports(Capability::Restore)
        && matches!(key.verdict(), Verdict::Held | Verdict::HeldUntilExpiry)
}

/// What a release of many keys would do.
///
/// # Errors
/// Too many keys, or a filter with a mistake.
pub async fn preview(at: &Connection, chosen: KeysChosen) -> Result<KeysPreview, ApiError> {
    let known = at.cache();
    let (keys, refs, more) = match chosen {
        KeysChosen::Refs { keys } => {
            let refs = bounded(keys)?;
            let keys = refs.iter().filter_map(|seen| known.as_seen(seen)).map(|held| held.key.clone()).collect();
            (keys, refs, false)
        }
        KeysChosen::Matching { filter, chip } => {
            let question = question(&KeysQuery { filter, chip, ..KeysQuery::default() })?;
            let (keys, more) = known.matching(&question, BULK_KEYS_MAX);
            let refs = keys.iter().map(|key| reference(&known, key)).collect();
            (keys, refs, more)
        }
    };
    let active = keys.iter().filter(|key| is_active(key)).count() as u64;
    Ok(KeysPreview {
        revision: known.revision,
        now: known.now(),
        changed: (refs.len() - keys.len()) as u64,
        groups: groups(&keys),
        active,
        sample: keys.iter().take(SAMPLE_ROWS).filter_map(|key| known.row(&name_of(key))).collect(),
        note: more
            .then(|| format!("Too many keys match. This action applies to the first {}.", count(BULK_KEYS_MAX as u64))),
        outlook: outlook(&known, &keys),
        undoable: keys.iter().all(|key| can_undo(at, key)),
        keys: refs,
    })
}

fn reference(known: &Cache, key: &Key) -> KeyRef {
    KeyRef {
        queue: known.names.of(&key.queue).to_owned(),
        key: key.key.clone(),
        owner_id: key.owner.as_ref().map_or_else(String::new, |owner| owner.id.clone()),
        generation: generation(key),
    }
}

fn is_active(key: &Key) -> bool {
    key.owner.as_ref().is_some_and(|owner| owner.state == JobState::Active)
}

/// By state of the owner, the riskiest last.
fn groups(keys: &[Key]) -> Vec<KeyGroup> {
    let mut by_state: BTreeMap<(bool, Option<JobState>), u64> = BTreeMap::new();
    for key in keys {
        let state = key.owner.as_ref().map(|owner| owner.state);
        *by_state.entry((state.is_some_and(JobState::is_unfinished), state)).or_default() += 1;
    }
    by_state.into_iter().map(|((_, state), keys)| in_state(state, keys)).collect()
}

fn in_state(owner: Option<JobState>, keys: u64) -> KeyGroup {
    let next = "the next add creates a job immediately".to_owned();
    let (has, does, carries) = if keys == 1 { ("has", "does", "its key") } else { ("have", "do", "their keys") };
    let owners = match owner {
        None => format!("{} deferred with no owner", plural(keys, "add")),
        Some(JobState::OtherJob) => format!("{} {does} not reference {carries}", plural(keys, "owner")),
        Some(JobState::InNoList) => format!("{} {has} no state", plural(keys, "owner")),
        Some(listed) => return group(state_name(state(listed)), keys),
    };
    let next = match owner {
        None => "deferred adds will be discarded".to_owned(),
        Some(_) => next,
    };
    KeyGroup { state: crate::api::view::JobState::Gone, keys, owners, next }
}

/// How many jobs are to be expected, from what programs did in the last hour. Nothing is said when less than that is known.
fn outlook(known: &Cache, keys: &[Key]) -> Option<String> {
    let stuck: HashSet<_> = keys.iter().filter(|key| drops_kept(key)).map(name_of).collect();
    let since = known.now() - HOUR_MS;
    if stuck.is_empty() || known.log.oldest().is_none_or(|oldest| oldest.at > since) {
        return None;
    }
    let (mut adds, mut sent) = (0, HashSet::new());
    for add in known.log.since(since) {
        let Some(name) = add.key.as_ref().map(|key| (add.queue.clone(), key.clone())) else { continue };
        if stuck.contains(&name) {
            adds += add.count;
            sent.insert(name);
        }
    }
    Some(match adds {
        0 => "No adds used these keys in the last hour, so new jobs are unlikely right away.".to_owned(),
        _ => {
            let sent = sent.len() as u64;
            format!(
                "Adds with these keys will create jobs again. In the last hour, {} used {}.",
                plural(adds, "add"),
                if sent == 1 { "1 of them".to_owned() } else { format!("{} of them", count(sent)) }
            )
        }
    })
}

/// What became of many changes.
#[derive(Default)]
struct Told {
    done: Vec<Key>,
    left: Vec<(KeyRef, String)>,
    /// Why it ended early.
    error: Option<onceover_backend::Error>,
}

impl Told {
    /// Nothing was done because nothing may be done yet: that is for the window to ask about, not for a message.
    fn checked(self) -> Result<Told, ApiError> {
        match self.error {
            Some(failure) if self.done.is_empty() && failure.kind == ErrorKind::ReadOnly => Err(failure.into()),
            error => Ok(Told { error, ..self }),
        }
    }

    fn left_alone(&self) -> Vec<Skipped> {
        self.left.iter().take(SKIPPED_ROWS_MAX).map(|(seen, reason)| left(seen, reason.clone())).collect()
    }

    fn error(&self) -> Option<&str> {
        self.error.as_ref().map(|failure| failure.message.as_str())
    }
}

/// Frees a key.
///
/// # Errors
/// Nothing may be changed yet.
pub async fn one(at: &Connection, seen: KeyRef) -> Result<ActionResult, ApiError> {
    let told = release(at, vec![seen.clone()]).await?;
    if let Some((_, reason)) = told.left.first() {
        let is_there = at.cache().names.find(&seen.queue).cloned().map(|queue| (queue, seen.key.clone()));
        let is_there = is_there.is_some_and(|name| at.cache().keys.contains_key(&name));
        let code = if is_there { RefusalCode::Changed } else { RefusalCode::Gone };
        return Ok(refused(code, reason.clone()));
    }
    if let Some(error) = told.error() {
        return Ok(refused(RefusalCode::NotPossible, error.to_owned()));
    }
    let undo = told.done.iter().any(|key| can_undo(at, key));
    let undo = undo.then(|| Box::new(Request::QueueAction(QueueAction::RestoreKeys { keys: vec![seen.clone()] })));
    Ok(ActionResult { undo, ..done(format!("Released {}.", code(&seen.key))) })
}

/// Frees many keys.
///
/// # Errors
/// Too many, or nothing may be changed yet.
pub async fn many(at: &Connection, keys: Vec<KeyRef>, leave_out_active: bool) -> Result<ActionResult, ApiError> {
    let mut keys = bounded(keys)?;
    let asked = keys.len();
    if leave_out_active {
        let known = at.cache();
        keys.retain(|seen| !known.as_seen(seen).is_some_and(|held| is_active(&held.key)));
    }
    let active = (asked - keys.len()) as u64;
    let told = release(at, keys).await?;
    let (done_keys, changed) = (told.done.len() as u64, told.left.len() as u64);
    let message = Released { keys: done_keys, active, changed, error: told.error() }.message();
    let undo: Vec<KeyRef> = {
        let known = at.cache();
        told.done.iter().filter(|key| can_undo(at, key)).map(|key| reference(&known, key)).collect()
    };
    let nothing = told.done.is_empty() && changed > 0;
    let result = if told.error.is_some() || nothing { refused(RefusalCode::Changed, message) } else { done(message) };
    let undo = (!undo.is_empty()).then(|| Box::new(Request::QueueAction(QueueAction::RestoreKeys { keys: undo })));
    Ok(ActionResult { left_alone: told.left_alone(), undo, ..result })
}

async fn release(at: &Connection, keys: Vec<KeyRef>) -> Result<Told, ApiError> {
    let mut told = Told::default();
    let mut found: [Vec<(KeyRef, Key)>; 2] = Default::default();
    {
        let known = at.cache();
        for seen in keys {
            match known.as_seen(&seen).map(|held| held.key.clone()) {
                Some(key) => found[usize::from(drops_kept(&key))].push((seen, key)),
                None => {
                    let reason = changed(&known, &seen);
                    told.left.push((seen, reason));
                }
            }
        }
    }
    for (drops, keys) in [false, true].into_iter().zip(found) {
        for part in keys.chunks(REMOTE_BATCH_SIZE) {
            if told.error.is_some() {
                break;
            }
            let asked: Vec<Key> = part.iter().map(|(_, key)| key.clone()).collect();
            match at.backend.release(&asked, drops).await {
                Ok(outcomes) => sort(at, part, outcomes, &mut told).await,
                Err(failure) => told.error = Some(failure),
            }
        }
    }
    told.checked()
}

/// Notes what became of each of these keys. Those that had changed are read anew, to say what they are now.
async fn sort(at: &Connection, part: &[(KeyRef, Key)], outcomes: Vec<Outcome>, told: &mut Told) {
    let changed_keys = part.iter().zip(&outcomes).filter(|(_, outcome)| **outcome == Outcome::Stale);
    // Without what was known of their owners: some of it is wrong.
    let changed_keys: Vec<Key> = changed_keys.map(|((_, key), _)| Key { owner: None, ..key.clone() }).collect();
    if !changed_keys.is_empty()
        && let Err(failure) = at.renew(changed_keys).await
    {
        at.cache().failed(failure);
    }
    let mut known = at.cache();
    for ((seen, key), outcome) in part.iter().zip(outcomes) {
        match outcome {
            Outcome::Applied => {
                known.release(key.clone());
                told.done.push(key.clone());
            }
            Outcome::Stale => told.left.push((seen.clone(), changed(&known, seen))),
            Outcome::Refused(reason) | Outcome::Unknown(reason) => told.left.push((seen.clone(), reason)),
        }
    }
}

/// What became of a key since somebody saw it.
fn changed(known: &Cache, seen: &KeyRef) -> String {
    let now = known.names.find(&seen.queue).and_then(|queue| known.keys.get(&(queue.clone(), seen.key.clone())));
    match now.map(|held| held.key.owner.as_ref()) {
        None => format!("Key {} is already free. Nothing was changed.", code(&seen.key)),
        Some(None) => format!("Key {} is no longer held. Nothing was changed.", code(&seen.key)),
        Some(Some(owner)) => {
            let owner = code(&owner.id);
            format!("The key changed after it was loaded and now belongs to job {owner}. It was not released.")
        }
    }
}

/// Gives released keys back to their owners.
///
/// # Errors
/// Too many, or nothing may be changed any more.
pub async fn restore(at: &Connection, keys: Vec<KeyRef>) -> Result<ActionResult, ApiError> {
    let mut told = Told::default();
    let mut found = Vec::new();
    for seen in bounded(keys)? {
        match at.cache().released(&seen).cloned() {
            Some(key) => found.push((seen, key)),
            None => told.left.push((seen, "The key was not recently released from this connection.".to_owned())),
        }
    }
    for part in found.chunks(REMOTE_BATCH_SIZE) {
        let asked: Vec<Key> = part.iter().map(|(_, key)| key.clone()).collect();
        let outcomes = match at.backend.restore(&asked).await {
            Ok(outcomes) => outcomes,
            Err(failure) => {
                told.error = Some(failure);
                break;
            }
        };
        for ((seen, key), outcome) in part.iter().zip(outcomes) {
            match outcome {
                Outcome::Applied => told.done.push(key.clone()),
                Outcome::Stale => {
                    let reason = format!(
                        "Cannot restore key {}: the key or its owner has changed since the release.",
                        code(&key.key)
                    );
                    told.left.push((seen.clone(), reason));
                }
                Outcome::Refused(reason) | Outcome::Unknown(reason) => told.left.push((seen.clone(), reason)),
            }
        }
    }
    let told = told.checked()?;
    if let Err(failure) = at.renew(told.done.clone()).await {
        at.cache().failed(failure);
    }
    let message = match &told.left[..] {
        [(_, reason)] if told.done.is_empty() => reason.clone(),
        left => restored(told.done.len() as u64, left.len() as u64, told.error()),
    };
    let result = match told.done.is_empty() || told.error.is_some() {
        true => refused(RefusalCode::NotPossible, message),
        false => done(message),
    };
    Ok(ActionResult { left_alone: told.left_alone(), ..result })
}
