//! What a release would do now, told before it is done (docs/ui.md, "Keys"), from the state of the key's owner.

use crate::api::view::{ApiError, ReleasePreview};
use crate::keys::detail::{named_job, no_key};
use crate::query::attention::KeyInspector;
use crate::query::core_access::read_core;
use crate::query::worker::worker;
use crate::text::key::release_effect;
use crate::text::words::{code, short_id, state_view};
use onceover_broker::{BrokerHandle, CoreView};
use onceover_engine::model::job::Job;
use onceover_engine::model::job_state::JobState;
use onceover_engine::model::key::KeyEntry;
use onceover_engine::time::Timestamp;

/// What a release would do if it happened now.
///
/// # Errors
/// Neither a key nor an unfinished job's custom id is called so, or the broker does not run.
pub async fn view(broker: &BrokerHandle, queue: String, key: String) -> Result<ReleasePreview, ApiError> {
    let gone = no_key(&key);
    read_core(broker, move |core| find(core, &queue, &key)).await?.ok_or(gone)
}

fn find(core: &CoreView<'_>, queue: &str, key: &str) -> Option<ReleasePreview> {
    match core.engine.key(queue, key, core.now) {
        Some(entry) => Some(preview(core, &KeyInspector::new(core), entry)),
        None => named_job(core, queue, key).map(|job| of_job_id(core, job)),
    }
}

/// The preview of a key's release.
pub fn preview(core: &CoreView<'_>, inspector: &KeyInspector<'_>, entry: &KeyEntry) -> ReleasePreview {
    let owner = core.engine.job_by_key(entry.owner);
    let state = owner.map(|job| job.state_name(core.now));
    let worker = owner.and_then(|job| worker(core, inspector, job)).map(|worker| worker.name);
    ReleasePreview {
        queue: inspector.queue(entry.queue).name.to_string(),
        key: entry.key.to_string(),
        owner_id: entry.owner_id.to_string(),
        owner_state: state_view(state),
        generation: entry.owner.0,
        text: consequence(entry, state, worker.as_deref(), core.now),
        risky: state == Some(JobState::Active),
        allowed: true,
        reason: None,
        undoable: true,
    }
}

/// What becomes of the owner, and what the next add does.
pub fn consequence(entry: &KeyEntry, state: Option<JobState>, worker: Option<&str>, now: Timestamp) -> String {
    let time_left = entry.expires_at().map(|end| end.since(now));
    release_effect(&short_id(&entry.owner_id), &code(&entry.key), state, worker, time_left)
}

/// A custom job id has no window of its own, so there is nothing to release.
pub fn of_job_id(core: &CoreView<'_>, job: &Job) -> ReleasePreview {
    let id = job.id.to_string();
    let reason = "A job ID cannot be released. Remove the job instead.";
    ReleasePreview {
        queue: job.spec.queue.to_string(),
        text: format!("The ID {} is in use until its job finishes. {reason}", code(&id)),
        key: id.clone(),
        owner_id: id,
        owner_state: state_view(Some(job.state_name(core.now))),
        generation: job.key.0,
        risky: false,
        allowed: false,
        reason: Some(reason.to_owned()),
        undoable: true,
    }
}

#[cfg(test)]
#[path = "release_tests.rs"]
mod release_tests;
