//! Reads one bunqueue key or job ID for its drawer.

use crate::adds::row::short_row;
use crate::core_backend::{adds, keys};
use crate::jobs::allowed;
use crate::keys::{job_ids, row};
use crate::query::key_alerts::KeyInspector;
use crate::query::worker::worker;
use crate::query::{self, local_key, local_queue};
use onceover_actions::ui::details::key::OpenedKey;
use onceover_broker::add_log::AddEntry;
use onceover_broker::{CoreView, canonical_json};
use onceover_engine::api::view::BlockerCache;
use onceover_engine::model::ids::JobId;
use onceover_engine::model::job::Job;
use onceover_engine::model::key::{DedupWindow, KeyEntry};
use onceover_views::api::view::Action;
use onceover_views::query::limits::{KEY_ADDS_MAX, LOG_SCAN_MAX, TEXT_BYTES_MAX};

const OWNER_ACTIONS: [Action; 4] = [Action::Retry, Action::Remove, Action::Return, Action::Promote];

/// With `is_job_id`, the job can be in any queue.
pub fn open(core: &CoreView<'_>, queue: &str, text: &str, is_job_id: bool) -> Option<OpenedKey> {
    let inspector = KeyInspector::new(core);
    let mut blockers = BlockerCache::default();
    let with_row = |entry| (short_row(entry), adds::describe(entry));
    if !is_job_id && let Some(entry) = core.engine.key(queue, text, core.now) {
        let owner = core.engine.job_by_generation(entry.owner);
        return Some(OpenedKey {
            key: keys::describe(core, entry, &mut blockers),
            row: row::row(core, &inspector, entry, inspector.codes(entry, owner)),
            adds: core.add_log.of_key(queue, text, LOG_SCAN_MAX).take(KEY_ADDS_MAX).map(with_row).collect(),
            queue: local_queue::find(core, queue),
            worker: owner.and_then(|job| worker(core, &inspector, job)),
            expiry_note: expiry_note(core, entry, owner),
            hashed_text: hashed_text(core, entry),
            other_actions: owner.map_or_else(Vec::new, |job| allowed::statuses(core, job, &OWNER_ACTIONS)),
        });
    }
    let job = core.engine.job_by_id(&JobId::parse(text)).filter(|job| job.is_live())?;
    let has_id = |add: &&AddEntry| add.decided().is_some_and(|record| record.add.custom_id.as_ref() == Some(&job.id));
    (is_job_id || (job.has_custom_id && *job.spec.queue == *queue)).then(|| OpenedKey {
        key: local_key::job_id(core, job, &mut blockers),
        row: job_ids::row(core, job, &mut blockers),
        adds: core.add_log.with_identity().filter(has_id).take(KEY_ADDS_MAX).map(with_row).collect(),
        queue: local_queue::find(core, &job.spec.queue),
        worker: worker(core, &inspector, job),
        expiry_note: Some("Job IDs are shared by all queues. An ID is in use until its job finishes.".to_owned()),
        hashed_text: None,
        other_actions: allowed::statuses(core, job, &OWNER_ACTIONS),
    })
}

/// Returns the canonical JSON that was hashed to form the key, rebuilt from the owner's payload if that is available.
fn hashed_text(core: &CoreView<'_>, entry: &KeyEntry) -> Option<String> {
    let data = entry.from_hash.then(|| query::data::job_data(core, entry.owner)).flatten()?;
    canonical_json(&data, TEXT_BYTES_MAX).ok()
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
