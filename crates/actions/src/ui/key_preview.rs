//! Previews the release of keys.

use crate::keys::{DeferredAdd, can_restore, check_release, plan_release};
use crate::saved::text::forecast;
use crate::ui::details::{self, DetailSource};
use crate::ui::{FoundKey, FoundKeys, RowSource, Snapshot};
use onceover_backend::saved::is_saving;
use onceover_backend::{Intent, JobState, Key, KeyKind, Verdict};
use onceover_views::api::request::{KeyRef, KeySelection, KeysQuery, SeenTtl};
use onceover_views::api::view::{self, ApiError, KeyGroup, KeysPreview, ReleasePreview};
use onceover_views::changes::keys::{check_limit, describe_owners};
use onceover_views::query::limits::{BULK_KEYS_MAX, SAMPLE_ROWS};
use onceover_views::text::plan::joined;
use onceover_views::text::words::{backend_state_view, count, plural, state_name};
use std::collections::BTreeMap;

/// Adds the server's refusal, if any, to the preview in a key's drawer.
pub async fn preview_one(source: &dyn DetailSource, queue: String, key: String) -> Result<ReleasePreview, ApiError> {
    let preview = details::key::open(source, queue.clone(), key.clone(), false).await?.release;
    if preview.allowed
        && let Some(queue) = source.find_queue(&queue).await?
        && let Err(error) = source.backend().check_intent(&queue.name, Intent::Release(&key)).await
    {
        return Ok(ReleasePreview { allowed: false, reason: Some(error.message), ..preview });
    }
    Ok(preview)
}

pub async fn preview(source: &dyn RowSource, selection: KeySelection) -> Result<KeysPreview, ApiError> {
    let seen = |key: &Key, named: KeyRef| KeyRef {
        owner_state: Some(owner_state(key)),
        seen_ttl: seen_ttl(key),
        // An open dialog repeats its preview, but keeps showing the promise of the first one.
        was_saving: named.was_saving.max(was_saving(key)),
        ..named
    };
    let (mut found, mut refs, mut protected) = (FoundKeys::default(), Vec::new(), 0);
    match selection {
        KeySelection::Refs { keys } => {
            let selected = check_limit(keys)?;
            for (current, named) in source.find_keys(&selected).await?.into_iter().zip(selected) {
                let FoundKey::SameOwner(key) = current else {
                    refs.push(named);
                    continue;
                };
                refs.push(seen(&key, named));
                found.keys.extend((key.kind == KeyKind::Key).then_some(key));
            }
        }
        KeySelection::Matching { filter, chip } => {
            found = source.search_keys(KeysQuery { filter, chip, ..KeysQuery::default() }).await?;
            protected = found.keys.extract_if(.., |key| loses_deferred_add(key)).count() as u64;
            refs.extend(found.keys.iter().map(|key| seen(key, source.key_ref(key))));
        }
    }
    let FoundKeys { keys, has_more, missing } = found;
    check_release(source.backend(), &keys).await?;
    let deferred_note = match (protected, keys.iter().filter(|key| loses_deferred_add(key)).count() as u64) {
        (0, 0) => None,
        (0, adds) => {
            Some(format!("The release also deletes {}, whose work has not run.", plural(adds, "deferred add")))
        }
        (keys, _) => Some(format!(
            "{} will be skipped, because a release would delete a deferred add. To release such a key anyway, select it individually.",
            plural(keys, "key")
        )),
    };

    let deferring: Vec<Key> = keys.iter().filter(|key| loses_deferred_add(key)).cloned().collect();
    let copies = forecast(source.backend(), &plan_release(source.backend(), &deferring, DeferredAdd::Discard)).await;
    let deferred_note = joined(deferred_note.into_iter().chain(copies.map(|note| note.text)));
    let more = has_more
        .then(|| format!("Too many keys match. This action applies to the first {}.", count(BULK_KEYS_MAX as u64)));
    let with_ids = keys.iter().filter(|key| key.has_blocking_job_id()).count() as u64;
    let id_note = (with_ids > 0).then(|| {
        format!(
            "For {}, the job also has a custom job ID. An add that repeats that ID is still dropped.",
            plural(with_ids, "key")
        )
    });
    let sample = source.key_rows(&keys[..keys.len().min(SAMPLE_ROWS)]).await?;
    let Snapshot { revision, now } = source.snapshot();
    Ok(KeysPreview {
        revision,
        now,
        changed: (refs.len() - keys.len()) as u64,
        groups: groups(&keys),
        active: keys.iter().filter(|key| owner_state(key) == view::JobState::Active).count() as u64,
        sample,
        note: joined([more, deferred_note, id_note, missing].into_iter().flatten()),
        outlook: source.forecast(&keys),
        undoable: keys.iter().all(|key| can_restore(source.backend(), key)),
        keys: refs,
    })
}

pub(super) fn owner_state(key: &Key) -> view::JobState {
    backend_state_view(key.owner.as_ref().map_or(JobState::Gone, |owner| owner.state))
}

/// Returns the TTL that a release must be checked against, if the key's owner no longer exists.
pub fn seen_ttl(key: &Key) -> Option<SeenTtl> {
    key.is_owner_gone().then_some(SeenTtl { ttl_ms: key.ttl_ms, read_at: key.read_at })
}

/// Returns whether copies are turned on, if the key's release would need one.
pub fn was_saving(key: &Key) -> Option<bool> {
    loses_deferred_add(key).then(is_saving)
}

pub fn loses_deferred_add(key: &Key) -> bool {
    key.has_deferred_add && DeferredAdd::DiscardIfOrphaned.is_discarded(key)
}

/// Groups keys by the state of their owners, riskiest last.
fn groups(keys: &[Key]) -> Vec<KeyGroup> {
    let mut by_state: BTreeMap<(u8, bool, Option<JobState>), u64> = BTreeMap::new();
    for key in keys {
        let state = key.owner.as_ref().map(|owner| owner.state);
        let is_in_ttl = key.verdict() == Verdict::HeldUntilExpiry && !key.is_stuck();
        *by_state.entry((state.map_or(0, risk), is_in_ttl, state)).or_default() += 1;
    }
    let describe = |((_, is_in_ttl, state), keys)| match (is_in_ttl, owner_group(state, keys)) {
        (true, group) => KeyGroup {
            owners: format!("{}, with time left on the TTL", group.owners),
            next: "Release only if it is safe to repeat the work before the TTL expires.".to_owned(),
            ..group
        },
        (false, group) => group,
    };
    by_state.into_iter().map(describe).collect()
}

fn risk(owner: JobState) -> u8 {
    match owner {
        JobState::Active => 3,
        JobState::Delayed => 2,
        _ => u8::from(owner.is_unfinished()),
    }
}

fn owner_group(owner: Option<JobState>, keys: u64) -> KeyGroup {
    let (jobs, do_not) = if keys == 1 { ("a job", "does not reference it") } else { ("jobs", "do not reference them") };
    let subject = plural(keys, "key");
    let owners = match owner {
        None => format!("{subject} with only a deferred add"),
        Some(JobState::OtherJob) => format!("{subject} held by {jobs} that {do_not}"),
        Some(JobState::InNoList) => format!("{subject} held by {jobs} with no state"),
        Some(listed) => return describe_owners(state_name(backend_state_view(listed)), keys),
    };
    let next = match owner {
        None => "Deferred adds will be discarded.".to_owned(),
        Some(_) => describe_owners(None, keys).next,
    };
    KeyGroup { state: view::JobState::Gone, keys, owners, next }
}
