//! Key details: the key's row, its owner's worker, recent adds and the release preview.

use crate::keys::job_ids;
use crate::keys::release::{self, preview};
use crate::keys::row::row;
use crate::query::core_access::read_core;
use crate::query::key_alerts::KeyInspector;
use crate::query::worker::worker;
use crate::query::{self, local_key};
use crate::{adds, jobs};
use onceover_backend::{Key, System};
use onceover_broker::observe::add_log::AddEntry;
use onceover_broker::{BrokerHandle, CoreView, canonical_json};
use onceover_engine::api::view::BlockerCache;
use onceover_engine::model::ids::JobId;
use onceover_engine::model::job::Job;
use onceover_engine::model::key::{DedupWindow, KeyEntry};
use onceover_explain::api::view::{Action, ActionStatus, ApiError, Diagnosis, KeyDetail};
use onceover_explain::changes::keys::key_not_found;
use onceover_explain::query::limits::{KEY_ADDS_MAX, LOG_SCAN_MAX, TEXT_BYTES_MAX};
use onceover_explain::text::diagnosis::{Context, diagnose, needs_fix, shorten};

/// Returns the details of a held key or of an unfinished job's ID. With `is_job_id`, the job can be in any queue.
pub async fn get(broker: &BrokerHandle, queue: String, key: String, is_job_id: bool) -> Result<KeyDetail, ApiError> {
    let missing = key_not_found(&key);
    let found = read_core(broker, move |core| match is_job_id {
        true => {
            core.engine.job_by_id(&JobId::parse(&key)).filter(|job| job.is_live()).map(|job| job_id_detail(core, job))
        }
        false => find(core, &queue, &key),
    });
    found.await?.ok_or(missing)
}

fn find(core: &CoreView<'_>, queue: &str, key: &str) -> Option<KeyDetail> {
    let Some(entry) = core.engine.key(queue, key, core.now) else {
        return job_by_custom_id(core, queue, key).map(|job| job_id_detail(core, job));
    };
    let owner = core.engine.job_by_generation(entry.owner);
    let inspector = KeyInspector::new(core);
    let adds: Vec<&AddEntry> = core.add_log.of_key(queue, key, LOG_SCAN_MAX).take(KEY_ADDS_MAX).collect();
    Some(KeyDetail {
        revision: core.revision,
        now: core.now.0,
        row: row(core, &inspector, entry, inspector.codes(entry, owner)),
        diagnosis: diagnosis(core, &local_key::key(core, entry, &mut BlockerCache::default())),
        worker: owner.and_then(|job| worker(core, &inspector, job)),
        window_note: expiry_note(core, entry, owner),
        hashed_text: hashed_text(core, entry),
        release: preview(core, &inspector, entry),
        last_adds: adds.iter().map(|entry| adds::row::short_row(entry)).collect(),
        can: action_statuses(core, None, owner, adds.first().copied()),
    })
}

fn diagnosis(core: &CoreView<'_>, key: &Key) -> Option<Diagnosis> {
    let context = Context {
        queue: &key.queue,
        system: System::Onceover,
        server: None,
        discards_deferred: false,
        cannot_remove: None,
        second_block: None,
        owner_queue: None,
    };
    let mut diagnosis = needs_fix(key).then(|| diagnose(key, context))?;
    let name = |id: &str| core.engine.job_by_id(&JobId::parse(id)).map(|job| &*job.spec.name);
    let names = key.owner.as_ref().and_then(|owner| Some([name(&owner.id)?, name(&owner.blocked_by.as_ref()?.id)?]));
    shorten(&mut diagnosis, key, names);
    Some(diagnosis)
}

/// Returns the status of each action on a key, its owner and its last add. `refusal` is the reason why the key itself
/// cannot be changed, if any.
fn action_statuses(
    core: &CoreView<'_>,
    refusal: Option<&str>,
    owner: Option<&Job>,
    add: Option<&AddEntry>,
) -> Vec<ActionStatus> {
    let key_status = |action| ActionStatus { action, allowed: refusal.is_none(), reason: refusal.map(str::to_owned) };
    let replay = |entry| query::data::can_replay(entry, query::data::full_payload(core, entry).is_some());
    let mut statuses =
        vec![key_status(Action::Release), key_status(Action::Window), add.map_or_else(replay_unavailable, replay)];
    let owner_actions = [Action::Retry, Action::Remove, Action::Return, Action::Promote];
    let owner_statuses = owner.map(|job| jobs::allowed::statuses(core, job)).unwrap_or_default();
    statuses.extend(owner_statuses.into_iter().filter(|status| owner_actions.contains(&status.action)));
    statuses
}

/// Returns the canonical JSON that was hashed to form the key, rebuilt from the owner's payload if that is available.
fn hashed_text(core: &CoreView<'_>, entry: &KeyEntry) -> Option<String> {
    let data = entry.from_hash.then(|| query::data::job_data(core, entry.owner)).flatten()?;
    canonical_json(&data, TEXT_BYTES_MAX).ok()
}

pub fn job_by_custom_id<'a>(core: &'a CoreView<'_>, queue: &str, id: &str) -> Option<&'a Job> {
    let job = core.engine.job_by_id(&JobId::parse(id))?;
    (job.is_live() && job.has_custom_id && *job.spec.queue == *queue).then_some(job)
}

fn job_id_detail(core: &CoreView<'_>, job: &Job) -> KeyDetail {
    let has_this_id =
        |entry: &&AddEntry| entry.decided().is_some_and(|record| record.add.custom_id.as_ref() == Some(&job.id));
    let recent = core.add_log.iter().take(LOG_SCAN_MAX);
    let adds: Vec<&AddEntry> = recent.filter(has_this_id).take(KEY_ADDS_MAX).collect();
    let (release, mut blockers) = (release::job_id_preview(core, job), BlockerCache::default());
    KeyDetail {
        revision: core.revision,
        now: core.now.0,
        row: job_ids::row(core, job, &mut blockers),
        diagnosis: diagnosis(core, &local_key::job_id(core, job, &mut blockers)),
        worker: worker(core, &KeyInspector::new(core), job),
        window_note: Some("Job IDs are shared by all queues. An ID is in use until its job finishes.".to_owned()),
        hashed_text: None,
        last_adds: adds.iter().map(|entry| adds::row::short_row(entry)).collect(),
        can: action_statuses(core, release.reason.as_deref(), Some(job), adds.first().copied()),
        release,
    }
}

fn replay_unavailable() -> ActionStatus {
    let reason = Some("The add log no longer has an add with this key.".to_owned());
    ActionStatus { action: Action::Replay, allowed: false, reason }
}

/// Explains when the key is released under the broker's `dedupWindow` setting.
fn expiry_note(core: &CoreView<'_>, entry: &KeyEntry, owner: Option<&Job>) -> Option<String> {
    let text = match (core.engine.config().dedup_window, entry.expires_at(), owner) {
        (_, None, _) => "The key has no TTL. It is released when its job finishes.",
        (DedupWindow::UntilDone, Some(_), _) => {
            "`dedupWindow` is `until-done`, so the key is released when its job finishes or its TTL expires, whichever comes first."
        }
        (DedupWindow::Ttl, Some(_), Some(job)) if job.is_live() => {
            "The key is held until its TTL expires, even if the job finishes first."
        }
        (DedupWindow::Ttl, Some(_), _) => "The key is held until its TTL expires.",
    };
    Some(text.to_owned())
}
