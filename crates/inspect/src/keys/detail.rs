//! One key in full: its row, who works on its owner, its newest adds, and what a release would do.

use crate::api::view::{Action, ActionStatus, ApiError, KeyDetail};
use crate::keys::job_ids;
use crate::keys::release::{self, preview};
use crate::keys::row::{Held, row};
use crate::query::attention::KeyInspector;
use crate::query::core_access::{not_found, read_core};
use crate::query::limits::{KEY_ADDS_MAX, LOG_SCAN_MAX, TEXT_BYTES_MAX};
use crate::query::worker::worker;
use crate::text::words::code;
use crate::{adds, jobs, query};
use onceover_broker::observe::add_log::AddEntry;
use onceover_broker::{BrokerHandle, CoreView, canonical_json};
use onceover_engine::model::ids::JobId;
use onceover_engine::model::job::Job;
use onceover_engine::model::key::{DedupWindow, KeyEntry};

/// One held key in full.
///
/// # Errors
/// Neither a key nor an unfinished job's custom id is called so, or the broker does not run.
pub async fn open(broker: &BrokerHandle, queue: String, key: String) -> Result<KeyDetail, ApiError> {
    let gone = no_key(&key);
    read_core(broker, move |core| find(core, &queue, &key)).await?.ok_or(gone)
}

pub fn no_key(key: &str) -> ApiError {
    not_found(format!("Key {} is no longer held by any job.", code(key)))
}

fn find(core: &CoreView<'_>, queue: &str, key: &str) -> Option<KeyDetail> {
    let Some(entry) = core.engine.key(queue, key, core.now) else { return find_job_id(core, queue, key) };
    let owner = core.engine.job_by_key(entry.owner);
    let inspector = KeyInspector::new(core);
    let held = Held { core, entry, queue, codes: inspector.codes(entry, owner) };
    let adds: Vec<&AddEntry> = core.activity.of_key(queue, key, LOG_SCAN_MAX).take(KEY_ADDS_MAX).collect();
    Some(KeyDetail {
        revision: core.revision,
        now: core.now.0,
        row: row(&inspector, &held),
        worker: owner.and_then(|job| worker(core, &inspector, job)),
        window_note: window_note(core, entry, owner),
        hashed_text: hashed_text(core, entry),
        release: preview(core, &inspector, entry),
        last_adds: adds.iter().map(|entry| adds::row::short_row(entry)).collect(),
        can: can(core, None, owner, adds.first().copied()),
    })
}

/// What can be done with a key, its owner and its last add. `fixed` says why the key itself cannot be changed.
fn can(core: &CoreView<'_>, fixed: Option<&str>, owner: Option<&Job>, add: Option<&AddEntry>) -> Vec<ActionStatus> {
    let of_key = |action| ActionStatus { action, allowed: fixed.is_none(), reason: fixed.map(str::to_owned) };
    let replay = |entry| query::data::can_replay(entry, query::data::whole_data(core, entry).is_some());
    let mut can = vec![of_key(Action::Release), of_key(Action::Window), add.map_or_else(no_replay, replay)];
    let about_owner = [Action::Retry, Action::Remove, Action::Return, Action::Promote];
    let of_owner = owner.map(|job| jobs::allowed::all(core, job)).unwrap_or_default();
    can.extend(of_owner.into_iter().filter(|one| about_owner.contains(&one.action)));
    can
}

/// The text whose hash is the key, as far as its owner's data still tells it.
fn hashed_text(core: &CoreView<'_>, entry: &KeyEntry) -> Option<String> {
    let data = entry.from_hash.then(|| query::data::job_data(core, entry.owner)).flatten()?;
    canonical_json(&data, TEXT_BYTES_MAX).ok()
}

pub fn named_job<'a>(core: &'a CoreView<'_>, queue: &str, id: &str) -> Option<&'a Job> {
    let job = core.engine.job_by_id(&JobId::parse(id))?;
    (job.is_live() && job.has_custom_id && *job.spec.queue == *queue).then_some(job)
}

fn find_job_id(core: &CoreView<'_>, queue: &str, id: &str) -> Option<KeyDetail> {
    let job = named_job(core, queue, id)?;
    let asked_for =
        |entry: &&AddEntry| entry.decided().is_some_and(|record| record.add.custom_id.as_ref() == Some(&job.id));
    let looked_at = core.activity.iter().take(LOG_SCAN_MAX);
    let adds: Vec<&AddEntry> = looked_at.filter(asked_for).take(KEY_ADDS_MAX).collect();
    let release = release::of_job_id(core, job);
    Some(KeyDetail {
        revision: core.revision,
        now: core.now.0,
        row: job_ids::row(job, core.now),
        worker: worker(core, &KeyInspector::new(core), job),
        window_note: Some("Job IDs are shared by all queues. An ID is in use until its job finishes.".to_owned()),
        hashed_text: None,
        last_adds: adds.iter().map(|entry| adds::row::short_row(entry)).collect(),
        can: can(core, release.reason.as_deref(), Some(job), adds.first().copied()),
        release,
    })
}

fn no_replay() -> ActionStatus {
    let reason = Some("The add log no longer has an add with this key.".to_owned());
    ActionStatus { action: Action::Replay, allowed: false, reason }
}

/// What the setting of the broker means for this window, where that is not plain.
fn window_note(core: &CoreView<'_>, entry: &KeyEntry, owner: Option<&Job>) -> Option<String> {
    let text = match (core.engine.config().dedup_window, entry.expires_at(), owner) {
        (_, None, _) => "The key has no TTL. It is released when its job finishes.",
        (DedupWindow::UntilDone, Some(_), _) => {
            "`dedupWindow` is `until-done`, so the key is released when its job finishes or its TTL expires, whichever comes first."
        }
        (DedupWindow::Ttl, Some(_), Some(job)) if job.is_live() => {
            "The key is held until its TTL expires, even if the job finishes first."
        }
        (DedupWindow::Ttl, Some(_), _) => "The job has finished. The key is held until its TTL expires.",
    };
    Some(text.to_owned())
}
