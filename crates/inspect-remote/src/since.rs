//! Reads what has happened to an add's job and key since the add.

use crate::compose::if_queue_exists;
use crate::connection::Connection;
use onceover_backend::{Add, Backend, Capability, Decision, JobState, KeyKind};
use onceover_explain::api::view::ApiError;
use onceover_explain::text::decision::{Deferral, KeyChange, Since};
use onceover_explain::text::words::code;

/// How many of a key's newest adds are searched for the one that overwrote a deferred add.
const LATER_ADDS_MAX: usize = 1_000;

/// `state` is the current state of the add's job.
pub async fn read(connection: &Connection, seq: u64, add: &Add, state: JobState) -> Result<Since, ApiError> {
    let Some(job) = &add.job else { return Ok(Since::default()) };
    let is_paused = connection.cache().queues.get(&add.queue).is_some_and(|queue| queue.is_paused == Some(true));
    Ok(Since {
        state: Some(state),
        earlier_state: if add.is_created() { None } else { add.existing_state },
        end: add.trace.end.as_deref().cloned(),
        is_id_reused: false,
        is_paused,
        deferral: deferral(connection, seq, add, job).await?,
        key: key_change(connection, add, job).await?,
    })
}

fn is_deferred(add: &Add) -> bool {
    matches!(add.decision, Decision::Deferred | Decision::DeferredUpdated)
}

async fn deferral(connection: &Connection, seq: u64, add: &Add, job: &str) -> Result<Option<Deferral>, ApiError> {
    if !is_deferred(add) {
        return Ok(None);
    }
    if let Some(key) = &add.key {
        let adds = connection.adds_of(&(add.queue.clone(), key.clone(), KeyKind::Key), LATER_ADDS_MAX).await?;
        let next =
            adds.iter().rev().skip_while(|(other, _)| *other != seq).skip(1).find(|(_, later)| is_deferred(later));
        if next.is_some_and(|(_, next)| next.decision == Decision::DeferredUpdated && next.job == add.job) {
            return Ok(Some(Deferral::Overwritten));
        }
    }
    Ok(Some(match add.trace.job.as_ref().and_then(|trace| trace.deferred_job.as_deref()) {
        Some(created) => Deferral::Became(code(created)),
        None => Deferral::Behind(code(job)),
    }))
}

async fn key_change(connection: &Connection, add: &Add, job: &str) -> Result<Option<KeyChange>, ApiError> {
    let Some(key) = &add.key else { return Ok(None) };
    if add.decision == Decision::ExistingJobId || !connection.backend.capabilities().supports(Capability::Keys) {
        return Ok(None);
    }
    let held = if_queue_exists(connection.backend.key(&add.queue.to_string(), key).await)?.flatten();
    Ok(match held.and_then(|key| key.owner) {
        Some(owner) if owner.id == job => None,
        Some(owner) => Some(KeyChange::HeldBy(code(&owner.id))),
        None => Some(KeyChange::Free),
    })
}
