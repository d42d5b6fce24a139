//! Passes a throttle or debounce key from a job that has come back to the next job of its change.

use super::lineage::is_same_job;
use onceover_activity::saved::SavedJob;
use onceover_backend::{Backend, Guarded, Key, Outcome, Result};

/// A release is stale whenever a worker has just started or finished the key's owner.
const RELEASE_ATTEMPTS_MAX: usize = 20;

/// The copy that takes a key before another copy does.
#[derive(Clone, Copy)]
pub(super) struct Predecessor {
    pub number: i64,
    /// Whether the same plan brings it back.
    pub is_planned: bool,
}

/// Returns whether a copy's key is free once [`release`] has been called.
pub(super) async fn is_free_after(backend: &Guarded, saved: &SavedJob) -> Result<bool> {
    let job = &saved.copy.job;
    let Some(name) = &job.key else { return Ok(false) };
    // In this order, a key that expires between the two reads counts as free.
    Ok(own_key(backend, saved, false).await?.is_some()
        || backend.key(&backend.queue_of_copy(&job.queue).to_string(), name).await?.is_none())
}

/// Returns a copy's key if the job that it came back as holds it, and no deferred add depends on it.
async fn own_key(backend: &Guarded, saved: &SavedJob, is_just_back: bool) -> Result<Option<Key>> {
    let job = &saved.copy.job;
    let (Some(name), Some(id)) = (&job.key, &saved.replayed_as) else { return Ok(None) };
    let queue = backend.queue_of_copy(&job.queue).to_string();
    let Some(key) = backend.key(&queue, name).await?.filter(|key| !key.has_deferred_add) else { return Ok(None) };
    let Some(owner) = key.owner.as_ref().filter(|owner| owner.id == *id) else { return Ok(None) };
    let has_custom_id = *id == job.id;
    // If the owner is gone, only a recent add rules out a job of the program that has reused its ID.
    let is_own = match (saved.replay_added_at, owner.added_at) {
        (Some(recorded), Some(found)) => recorded == found,
        (Some(_), None) => is_just_back,
        // Only Redis can generate an ID twice.
        (None, _) if !has_custom_id && !backend.system().is_on_redis() => true,
        (None, _) => match backend.job(&queue, id).await? {
            Some(found) => is_same_job(&found.job, job, None),
            None => is_just_back,
        },
    };
    Ok(is_own.then_some(key))
}

/// Releases the [`own_key`], if there is one. If the key stays held, the next add is skipped.
pub(super) async fn release(backend: &Guarded, saved: &SavedJob, is_just_back: bool) -> Result<()> {
    for _ in 0..RELEASE_ATTEMPTS_MAX {
        let Some(key) = backend.prepare_step(own_key(backend, saved, is_just_back)).await? else { break };
        if backend.release_before_add(key).await? != Outcome::Stale {
            break;
        }
    }
    Ok(())
}
