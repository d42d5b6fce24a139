//! Releasing many keys: a preview, the release itself, and its undo. Keys that changed meanwhile are left alone and
//! listed with the reason; nothing is undone because of them.

use crate::api::request::{KeyRef, KeysChosen, KeysQuery, QueueAction, Request};
use crate::api::view::{ActionResult, ApiError, ApiErrorCode, KeyGroup, KeysPreview, RefusalCode, Skipped};
use crate::keys::actions::{self, not_as_seen, restore_refused};
use crate::keys::health::HealthCache;
use crate::keys::row::{self, Held, Question};
use crate::keys::search::Matching;
use crate::query::attention::KeyInspector;
use crate::query::core_access::{Outcome, done, read_core, refused};
use crate::query::limits::{BULK_AT_ONCE, BULK_KEYS_MAX, SAMPLE_ROWS, SKIPPED_ROWS_MAX};
use crate::text::words::{count, plural, state_view, state_word};
use onceover_broker::{BrokerHandle, CoreView};
use onceover_engine::api::command::Command;
use onceover_engine::api::reply::Reply;
use onceover_engine::model::ids::Generation;
use onceover_engine::model::job_state::JobState;
use onceover_engine::model::key::KeyEntry;
use std::collections::BTreeMap;

/// The keys that a request is about, parsed.
pub enum Chosen {
    Refs(Vec<KeyRef>),
    Matching(Box<Question>),
}

/// Parses which keys a request is about.
///
/// # Errors
/// Too many keys, or a filter with a mistake.
fn chosen(keys: KeysChosen) -> Result<Chosen, ApiError> {
    match keys {
        KeysChosen::Refs { keys } => Ok(Chosen::Refs(bounded(keys)?)),
        KeysChosen::Matching { filter, chip } => {
            let query = KeysQuery { filter, chip, ..KeysQuery::default() };
            Ok(Chosen::Matching(Box::new(row::question(&query)?)))
        }
    }
}

/// # Errors
/// More keys than one action takes.
pub fn bounded(keys: Vec<KeyRef>) -> Result<Vec<KeyRef>, ApiError> {
    match keys.len() {
        0..=BULK_KEYS_MAX => Ok(keys),
        _ => Err(ApiError {
            code: ApiErrorCode::BadRequest,
            message: format!("keys: at most {} per request", count(BULK_KEYS_MAX as u64)),
        }),
    }
}

/// A key as it is now, if it is still what was on the screen.
fn as_seen<'a>(core: &CoreView<'a>, seen: &KeyRef) -> Option<&'a KeyEntry> {
    core.engine.key(&seen.queue, &seen.key, core.now).filter(|entry| entry.owner == Generation(seen.generation))
}

/// What a release would do.
///
/// # Errors
/// The broker does not run.
pub async fn preview(broker: &BrokerHandle, keys: KeysChosen, health: &HealthCache) -> Result<KeysPreview, ApiError> {
    let question = match chosen(keys)? {
        Chosen::Refs(keys) => {
            return read_core(broker, move |core| {
                let entries: Vec<&KeyEntry> = keys.iter().filter_map(|seen| as_seen(core, seen)).collect();
                found(core, &entries, keys.clone(), false)
            })
            .await;
        }
        Chosen::Matching(question) => question,
    };
    let mut matching = Matching::new(*question, health.get(broker).await?, BULK_KEYS_MAX);
    while !matching.done {
        matching = read_core(broker, move |core| matching.step(core)).await?;
    }
    read_core(broker, move |core| {
        let entries = matching.keys.iter().filter_map(|entry| core.engine.key_by_entry(*entry));
        let entries: Vec<&KeyEntry> = entries.collect();
        let inspector = KeyInspector::new(core);
        let keys = entries.iter().map(|entry| seen(&inspector, entry)).collect();
        found(core, &entries, keys, matching.more)
    })
    .await
}

/// What a release of these keys would do; runs on the core thread.
fn found(core: &CoreView<'_>, entries: &[&KeyEntry], keys: Vec<KeyRef>, more: bool) -> KeysPreview {
    let inspector = KeyInspector::new(core);
    let mut by_state: BTreeMap<u8, (Option<JobState>, u64)> = BTreeMap::new();
    for entry in entries {
        let state = core.engine.job_by_key(entry.owner).map(|job| job.state_name(core.now));
        by_state.entry(risk(state)).or_insert((state, 0)).1 += 1;
    }
    let row = |entry: &&KeyEntry| {
        let held = Held { core, entry, queue: &inspector.queue(entry.queue).name, codes: Default::default() };
        row::row(&inspector, &held)
    };
    KeysPreview {
        revision: core.revision,
        now: core.now.0,
        changed: (keys.len() - entries.len()) as u64,
        active: by_state.get(&risk(Some(JobState::Active))).map_or(0, |(_, keys)| *keys),
        groups: by_state.into_values().map(|(state, keys)| group(state, keys)).collect(),
        sample: entries.iter().take(SAMPLE_ROWS).map(row).collect(),
        keys,
        note: more
            .then(|| format!("Too many keys match. This action applies to the first {}.", count(BULK_KEYS_MAX as u64))),
        outlook: None,
        undoable: true,
    }
}

fn seen(inspector: &KeyInspector<'_>, entry: &KeyEntry) -> KeyRef {
    KeyRef {
        queue: inspector.queue(entry.queue).name.to_string(),
        key: entry.key.to_string(),
        owner_id: entry.owner_id.to_string(),
        generation: entry.owner.0,
    }
}

/// Order of the groups: the riskiest last.
fn risk(state: Option<JobState>) -> u8 {
    match state {
        None => 0,
        Some(JobState::Completed) => 1,
        Some(JobState::Failed) => 2,
        Some(JobState::Waiting) => 3,
        Some(JobState::Prioritized) => 4,
        Some(JobState::WaitingChildren) => 5,
        Some(JobState::Delayed) => 6,
        Some(JobState::Active) => 7,
    }
}

/// What becomes of owners in this state, and of the next adds.
pub fn group(state: Option<JobState>, keys: u64) -> KeyGroup {
    let owners = plural(keys, "owner");
    let are = if keys == 1 { "is" } else { "are" };
    let have = if keys == 1 { "has" } else { "have" };
    let (owners, next) = match state {
        None => (
            format!("{owners} no longer {}", if keys == 1 { "exists" } else { "exist" }),
            "the next add creates a job immediately",
        ),
        Some(JobState::Completed | JobState::Failed) => {
            (format!("{owners} {have} {}", state_word(state)), "the next add creates a job immediately")
        }
        Some(JobState::Waiting) => (format!("{owners} {are} waiting"), "the next add creates a second waiting job"),
        Some(JobState::Prioritized) => {
            (format!("{owners} {are} prioritized"), "the next add creates a second waiting job")
        }
        Some(JobState::WaitingChildren) => (
            format!("{owners} {are} waiting for children"),
            "the next add creates a second job, which may run before the owner",
        ),
        Some(JobState::Delayed) => {
            (format!("{owners} {are} delayed"), "the next add creates a second job, which may run before the owner")
        }
        Some(JobState::Active) => (format!("{owners} {are} active"), "two jobs can run at the same time"),
    };
    KeyGroup { state: state_view(state), keys, owners, next: next.to_owned() }
}

/// Runs a command for each key, many to a commit. Returns the keys that it changed, those that were refused with the
/// reason, and the error that ended it early.
async fn run(
    broker: &BrokerHandle,
    keys: &[KeyRef],
    command: fn(&KeyRef) -> Command,
) -> (Vec<KeyRef>, Vec<(KeyRef, String)>, Option<String>) {
    let (mut changed, mut refused) = (Vec::new(), Vec::new());
    for part in keys.chunks(BULK_AT_ONCE) {
        // All commands of a part are sent before the first answer is awaited, so that they share a commit.
        let acts: Vec<_> = part.iter().map(|key| broker.begin(command(key))).collect();
        for (key, act) in part.iter().zip(acts) {
            match act.await.reply {
                Ok(Reply::Rejected(why)) => refused.push((key.clone(), why.to_string())),
                Ok(_) => changed.push(key.clone()),
                Err(error) => return (changed, refused, Some(error.to_string())),
            }
        }
    }
    (changed, refused, None)
}

/// What became of a release of many keys.
pub struct Released<'a> {
    pub keys: u64,
    /// Left out because their owners were active.
    pub active: u64,
    /// Left alone because they had changed.
    pub changed: u64,
    /// Why it ended early.
    pub error: Option<&'a str>,
}

impl Released<'_> {
    /// The same in words.
    pub fn message(&self) -> String {
        let Released { keys, active, changed, error } = *self;
        let mut message = format!("Released {}.", plural(keys, "key"));
        if active > 0 {
            message.push_str(&format!(" {} with an active owner {} skipped.", count(active), were(active)));
        }
        if changed > 0 {
            message.push_str(&format!(" {} had changed and {} skipped.", count(changed), were(changed)));
        }
        if let Some(error) = error {
            message.push_str(&format!(" The action then stopped with an error: {error}"));
        }
        message
    }
}

/// What became of an undo of that.
pub fn restored(keys: u64, not: u64, error: Option<&str>) -> String {
    let mut message = format!("{} {} held again.", plural(keys, "key"), if keys == 1 { "is" } else { "are" });
    if not > 0 {
        message.push_str(&format!(" {} could not be restored.", count(not)));
    }
    if let Some(error) = error {
        message.push_str(&format!(" The action then stopped with an error: {error}"));
    }
    message
}

/// Frees many keys.
pub async fn release(broker: &BrokerHandle, keys: Vec<KeyRef>, leave_out_active: bool) -> Outcome {
    let mut keys = bounded(keys)?;
    let mut active = 0;
    if leave_out_active {
        let asked = keys.len();
        keys = read_core(broker, move |core| {
            keys.retain(|seen| !as_seen(core, seen).is_some_and(|entry| is_active(core, entry)));
            keys
        })
        .await?;
        active = (asked - keys.len()) as u64;
    }
    let (released, changed, error) = run(broker, &keys, KeyRef::release).await;
    let told = Released { keys: released.len() as u64, active, changed: changed.len() as u64, error: error.as_deref() };
    let message = told.message();
    let left_alone = read_core(broker, move |core| {
        let why = |(seen, text): &(KeyRef, String)| left(seen, not_as_seen(core, seen, text.clone()).message);
        changed.iter().take(SKIPPED_ROWS_MAX).map(why).collect()
    })
    .await?;
    let nothing = released.is_empty() && error.is_none() && !keys.is_empty();
    let result = match error.is_some() || nothing {
        true => refused(RefusalCode::Changed, message),
        false => done(message),
    };
    let undo =
        (!released.is_empty()).then(|| Box::new(Request::QueueAction(QueueAction::RestoreKeys { keys: released })));
    Ok(ActionResult { left_alone, undo, ..result })
}

/// Puts released keys back.
pub async fn restore(broker: &BrokerHandle, mut keys: Vec<KeyRef>) -> Outcome {
    if keys.len() == 1 {
        return actions::restore(broker, keys.remove(0)).await;
    }
    let (back, not, error) = run(broker, &bounded(keys)?, KeyRef::restore).await;
    let number = back.len() as u64;
    let message = restored(number, not.len() as u64, error.as_deref());
    let left_alone = read_core(broker, move |core| {
        let why = |(seen, text): &(KeyRef, String)| left(seen, restore_refused(core, seen, text).message);
        not.iter().take(SKIPPED_ROWS_MAX).map(why).collect()
    })
    .await?;
    let result = match error.is_some() || number == 0 {
        true => refused(RefusalCode::NotPossible, message),
        false => done(message),
    };
    Ok(ActionResult { left_alone, ..result })
}

fn is_active(core: &CoreView<'_>, entry: &KeyEntry) -> bool {
    core.engine.job_by_key(entry.owner).is_some_and(|job| job.state_name(core.now) == JobState::Active)
}

/// One that was left alone.
pub fn left(seen: &KeyRef, reason: String) -> Skipped {
    Skipped { id: seen.key.clone(), queue: seen.queue.clone(), reason }
}

fn were(number: u64) -> &'static str {
    if number == 1 { "was" } else { "were" }
}
