//! Bulk key release, with its preview and undo. Keys that have changed since they were loaded are skipped and reported
//! with a reason; the other releases are not rolled back.

use crate::keys::actions::{self, OWNER_STATE_CHANGED, change_refused, restore_refused};
use crate::keys::health::HealthCache;
use crate::keys::row;
use crate::keys::search::MatchAll;
use crate::query::core_access::read_core;
use crate::query::key_alerts::KeyInspector;
use onceover_activity::Ending;
use onceover_broker::{BrokerHandle, CoreView};
use onceover_engine::api::command::Command;
use onceover_engine::api::reply::Reply;
use onceover_engine::model::ids::Generation;
use onceover_engine::model::job_state::JobState;
use onceover_engine::model::key::KeyEntry;
use onceover_explain::api::request::{KeyRef, KeySelection, KeysQuery, QueueAction, Request};
use onceover_explain::api::result::{Outcome, done, refused};
use onceover_explain::api::view::{ActionResult, ApiError, KeysPreview, RefusalCode};
use onceover_explain::changes::keys::{ReleaseSummary, check_limit, describe_owners, restore_message, skipped_row};
use onceover_explain::query::limits::{BULK_BATCH_SIZE, BULK_KEYS_MAX, SAMPLE_ROWS, SKIPPED_ROWS_MAX};
use onceover_explain::rows::key::{ParsedQuery, parse_query};
use onceover_explain::text::words::count;
use std::collections::BTreeMap;

/// The parsed form of a request's key selection.
pub enum Selection {
    Refs(Vec<KeyRef>),
    Matching(Box<ParsedQuery>),
}

fn parse_selection(keys: KeySelection) -> Result<Selection, ApiError> {
    match keys {
        KeySelection::Refs { keys } => Ok(Selection::Refs(check_limit(keys)?)),
        KeySelection::Matching { filter, chip } => {
            let query = KeysQuery { filter, chip, ..KeysQuery::default() };
            Ok(Selection::Matching(Box::new(parse_query(&query)?)))
        }
    }
}

/// Returns the key's entry if it still has the owner that `key_ref` names.
fn unchanged_entry<'a>(core: &CoreView<'a>, key_ref: &KeyRef) -> Option<&'a KeyEntry> {
    core.engine
        .key(&key_ref.queue, &key_ref.key, core.now)
        .filter(|entry| entry.owner == Generation(key_ref.generation))
}

/// Returns what the release would do, without changing anything.
pub async fn preview(broker: &BrokerHandle, keys: KeySelection, health: &HealthCache) -> Result<KeysPreview, ApiError> {
    let query = match parse_selection(keys)? {
        Selection::Refs(keys) => {
            return read_core(broker, move |core| {
                let entries: Vec<&KeyEntry> =
                    keys.iter().filter_map(|key_ref| unchanged_entry(core, key_ref)).collect();
                build_preview(core, &entries, keys.clone(), false)
            })
            .await;
        }
        Selection::Matching(query) => query,
    };
    let mut search = MatchAll::new(*query, health.get(broker).await?, BULK_KEYS_MAX);
    while !search.done {
        search = read_core(broker, move |core| search.step(core)).await?;
    }
    read_core(broker, move |core| {
        let entries = search.keys.iter().filter_map(|entry| core.engine.key_by_entry(*entry));
        let entries: Vec<&KeyEntry> = entries.collect();
        let inspector = KeyInspector::new(core);
        let keys = entries.iter().map(|entry| to_key_ref(&inspector, entry)).collect();
        build_preview(core, &entries, keys, search.more)
    })
    .await
}

fn build_preview(core: &CoreView<'_>, entries: &[&KeyEntry], mut keys: Vec<KeyRef>, more: bool) -> KeysPreview {
    keys.iter_mut().for_each(|key| key.owner_state = Some(actions::current_state(key, core)));
    let inspector = KeyInspector::new(core);
    let mut by_state: BTreeMap<u8, (Option<JobState>, u64)> = BTreeMap::new();
    for entry in entries {
        let state = core.engine.job_by_generation(entry.owner).map(|job| job.state_name(core.now));
        by_state.entry(risk(state)).or_insert((state, 0)).1 += 1;
    }
    let row = |entry: &&KeyEntry| row::row(core, &inspector, entry, Default::default());
    KeysPreview {
        revision: core.revision,
        now: core.now.0,
        changed: (keys.len() - entries.len()) as u64,
        active: by_state.get(&risk(Some(JobState::Active))).map_or(0, |(_, keys)| *keys),
        groups: by_state.into_values().map(|(state, keys)| describe_owners(state, keys)).collect(),
        sample: entries.iter().take(SAMPLE_ROWS).map(row).collect(),
        keys,
        note: more
            .then(|| format!("Too many keys match. This action applies to the first {}.", count(BULK_KEYS_MAX as u64))),
        outlook: None,
        undoable: true,
    }
}

fn to_key_ref(inspector: &KeyInspector<'_>, entry: &KeyEntry) -> KeyRef {
    KeyRef {
        queue: inspector.queue(entry.queue).name.to_string(),
        key: entry.key.to_string(),
        owner_id: entry.owner_id.to_string(),
        generation: entry.owner.0,
        owner_state: None,
        seen_ttl: None,
    }
}

/// Orders the preview's groups, riskiest last.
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

/// Runs a command for each key, in batches. Returns the changed keys, the rejected keys with their reasons, and the
/// error that stopped the run, if any.
async fn run(
    broker: &BrokerHandle,
    keys: &[KeyRef],
    command: fn(&KeyRef) -> Command,
) -> (Vec<KeyRef>, Vec<(KeyRef, String)>, Option<String>) {
    let (mut changed, mut refused) = (Vec::new(), Vec::new());
    for batch in keys.chunks(BULK_BATCH_SIZE) {
        // Send the whole batch before awaiting the first reply, so that its commands share a commit.
        let pending: Vec<_> = batch.iter().map(|key| broker.submit(command(key))).collect();
        for (key, response) in batch.iter().zip(pending) {
            match response.await.reply {
                Ok(Reply::Rejected(reason)) => refused.push((key.clone(), reason.to_string())),
                Ok(_) => changed.push(key.clone()),
                Err(error) => return (changed, refused, Some(error.to_string())),
            }
        }
    }
    (changed, refused, None)
}

pub async fn release(broker: &BrokerHandle, keys: Vec<KeyRef>, skip_active: bool) -> Outcome {
    let mut keys = check_limit(keys)?;
    let mut active = 0;
    if skip_active {
        let requested = keys.len();
        keys = read_core(broker, move |core| {
            keys.retain(|key_ref| !unchanged_entry(core, key_ref).is_some_and(|entry| is_active(core, entry)));
            keys
        })
        .await?;
        active = (requested - keys.len()) as u64;
    }
    let partition =
        move |core: &CoreView<'_>| keys.into_iter().partition::<Vec<_>, _>(|key| actions::has_other_state(key, core));
    let (moved_on, mut keys) = read_core(broker, partition).await?;
    keys.iter_mut().for_each(|key| key.owner_state = None);
    let (released, changed, error) = run(broker, &keys, actions::release_command).await;
    let requested = keys.len() + moved_on.len();
    let summary = ReleaseSummary {
        keys: released.len() as u64,
        active,
        changed: (changed.len() + moved_on.len()) as u64,
        error: error.as_deref(),
    };
    let message = summary.message();
    let skipped = read_core(broker, move |core| {
        let to_row = |(key_ref, text): &(KeyRef, String)| {
            skipped_row(key_ref, change_refused(core, key_ref, text.clone()).message)
        };
        let moved_on = moved_on.iter().map(|key| skipped_row(key, OWNER_STATE_CHANGED.to_owned()));
        moved_on.chain(changed.iter().map(to_row)).take(SKIPPED_ROWS_MAX).collect()
    })
    .await?;
    let ending = Some(Ending::of_items(released.len() as u64, released.len() < requested, false));
    let all_skipped = released.is_empty() && error.is_none() && requested > 0;
    let result = match error.is_some() || all_skipped {
        true => refused(RefusalCode::Changed, message),
        false => done(message),
    };
    let undo =
        (!released.is_empty()).then(|| Box::new(Request::QueueAction(QueueAction::RestoreKeys { keys: released })));
    Ok(ActionResult { left_alone: skipped, undo, ending, ..result })
}

pub async fn restore(broker: &BrokerHandle, mut keys: Vec<KeyRef>) -> Outcome {
    if keys.len() == 1 {
        return actions::restore(broker, keys.remove(0)).await;
    }
    let (succeeded, failed, error) = run(broker, &check_limit(keys)?, actions::restore_command).await;
    let (total, has_skipped) = (succeeded.len() as u64, !failed.is_empty());
    let message = restore_message(total, failed.len() as u64, error.as_deref());
    let skipped = read_core(broker, move |core| {
        let to_row =
            |(key_ref, text): &(KeyRef, String)| skipped_row(key_ref, restore_refused(core, key_ref, text).message);
        failed.iter().take(SKIPPED_ROWS_MAX).map(to_row).collect()
    })
    .await?;
    let result = match error.is_some() || total == 0 {
        true => refused(RefusalCode::NotPossible, message),
        false => done(message),
    };
    let ending = Some(Ending::of_items(total, !result.ok || has_skipped, false));
    Ok(ActionResult { left_alone: skipped, ending, ..result })
}

fn is_active(core: &CoreView<'_>, entry: &KeyEntry) -> bool {
    core.engine.job_by_generation(entry.owner).is_some_and(|job| job.state_name(core.now) == JobState::Active)
}
