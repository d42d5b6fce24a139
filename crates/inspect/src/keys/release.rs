//! Previews the effect of releasing a key, based on the state of its owner.

use crate::keys::detail::job_by_custom_id;
use crate::query::core_access::read_core;
use crate::query::key_alerts::KeyInspector;
use crate::query::worker::worker;
use onceover_broker::{BrokerHandle, CoreView};
use onceover_engine::model::job::Job;
use onceover_engine::model::job_state::JobState;
use onceover_engine::model::key::KeyEntry;
use onceover_engine::time::Timestamp;
use onceover_explain::api::view::{ApiError, ReleasePreview};
use onceover_explain::changes::keys::{JOB_ID_NOT_RELEASABLE, key_not_found};
use onceover_explain::text::key::{DEFERRED_ADD_REMAINS, job_id_remains, release_effect};
use onceover_explain::text::words::{code, short_id, state_view};

/// Previews the release of a key or of an unfinished job's custom ID.
pub async fn view(broker: &BrokerHandle, queue: String, key: String) -> Result<ReleasePreview, ApiError> {
    let missing = key_not_found(&key);
    read_core(broker, move |core| find(core, &queue, &key)).await?.ok_or(missing)
}

fn find(core: &CoreView<'_>, queue: &str, key: &str) -> Option<ReleasePreview> {
    match core.engine.key(queue, key, core.now) {
        Some(entry) => Some(preview(core, &KeyInspector::new(core), entry)),
        None => job_by_custom_id(core, queue, key).map(|job| job_id_preview(core, job)),
    }
}

pub fn preview(core: &CoreView<'_>, inspector: &KeyInspector<'_>, entry: &KeyEntry) -> ReleasePreview {
    let owner = core.engine.job_by_generation(entry.owner);
    let state = owner.map(|job| job.state_name(core.now));
    let worker = owner.and_then(|job| worker(core, inspector, job)).map(|worker| worker.name);
    let deferred = if owner.is_some_and(Job::has_deferred_add) { DEFERRED_ADD_REMAINS } else { "" };
    let with_id = owner.filter(|job| job.is_live() && job.has_custom_id);
    let id = with_id.map(|job| job_id_remains(&job.id.to_string())).unwrap_or_default();
    ReleasePreview {
        queue: inspector.queue(entry.queue).name.to_string(),
        key: entry.key.to_string(),
        owner_id: entry.owner_id.to_string(),
        seen_ttl: None,
        owner_state: state_view(state),
        generation: entry.owner.0,
        text: describe_effect(entry, state, worker.as_deref(), core.now) + &id + deferred,
        risky: state == Some(JobState::Active),
        allowed: true,
        reason: None,
        undoable: true,
    }
}

/// Describes what happens to the owner and to the next add.
pub fn describe_effect(entry: &KeyEntry, state: Option<JobState>, worker: Option<&str>, now: Timestamp) -> String {
    let time_left = entry.expires_at().map(|end| end.since(now));
    release_effect(&short_id(&entry.owner_id), &code(&entry.key), state, worker, time_left)
}

/// Returns a preview that refuses the release, because a custom ID stays in use until its job finishes.
pub fn job_id_preview(core: &CoreView<'_>, job: &Job) -> ReleasePreview {
    let id = job.id.to_string();
    let reason = JOB_ID_NOT_RELEASABLE;
    ReleasePreview {
        queue: job.spec.queue.to_string(),
        text: format!("The ID {} is in use until its job finishes. {reason}", code(&id)),
        key: id.clone(),
        owner_id: id,
        seen_ttl: None,
        owner_state: state_view(Some(job.state_name(core.now))),
        generation: job.generation.0,
        risky: false,
        allowed: false,
        reason: Some(reason.to_owned()),
        undoable: true,
    }
}

#[cfg(test)]
#[path = "release_tests.rs"]
mod release_tests;
