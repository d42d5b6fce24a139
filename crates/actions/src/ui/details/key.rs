//! Builds the drawer of a key or job ID.

use crate::keys::{DeferredAdd, can_restore, plan_release, removal_refusal, retry_refusal, second_block};
use crate::saved::text::forecast;
use crate::ui::details::{DetailSource, with_others};
use crate::ui::key_preview::{loses_deferred_add, seen_ttl, was_saving};
use onceover_backend::{Add, Backend, BoxFuture, Capability, ErrorKind, JobState, Key, KeyKind, Queue, QueueStatus};
use onceover_views::api::view::{
    self, Action, ActionStatus, AddRow, ApiError, Diagnosis, FixAction, KeyAlert, KeyAlertCode, KeyDetail, KeyRow,
    KeyWorker, ReleasePreview, Severity,
};
use onceover_views::changes::keys::{JOB_ID_NOT_RELEASABLE, key_not_found};
use onceover_views::text::diagnosis::{Context, add_doubts, advise_on_payloads, diagnose, needs_fix, shorten};
use onceover_views::text::key::{holder, release_by_label};
use onceover_views::text::queue_health::{explain, label, owner_obstacle};
use onceover_views::text::words::capitalize;

/// What a source knows about a key or job ID.
pub struct OpenedKey {
    pub key: Key,
    pub row: KeyRow,
    /// Newest first.
    pub adds: Vec<(AddRow, Add)>,
    pub queue: Option<Queue>,
    pub worker: Option<KeyWorker>,
    pub expiry_note: Option<String>,
    pub hashed_text: Option<String>,
    /// The statuses of the actions on the key's owner and queue.
    pub other_actions: Vec<ActionStatus>,
}

pub fn open(
    source: &dyn DetailSource,
    queue: String,
    text: String,
    is_job_id: bool,
) -> BoxFuture<'_, Result<KeyDetail, ApiError>> {
    Box::pin(async move {
        let revision = source.snapshot().revision;
        let opened = source.read_key(&queue, &text, is_job_id).await?.ok_or_else(|| key_not_found(&text))?;
        let mut release = release_preview(source, &opened);
        if opened.key.has_deferred_add {
            let plan =
                plan_release(source.backend(), std::slice::from_ref(&opened.key), DeferredAdd::DiscardIfOrphaned);
            if let Some(copies) = forecast(source.backend(), &plan).await {
                release.text += &format!(" {}", copies.text);
            }
        }
        let OpenedKey { key, mut row, .. } = opened;
        let (last_adds, adds): (Vec<AddRow>, Vec<Add>) = opened.adds.into_iter().unzip();
        if let Some(obstacle) = opened.queue.and_then(|queue| obstacle_alert(&key, &queue))
            && row.attention.iter().all(|alert| alert.code != obstacle.code)
        {
            row.attention.push(obstacle);
        }
        let no_adds = adds.is_empty().then(|| "The add log has no adds with this key.".to_owned());
        let mut can = vec![
            ActionStatus::new(Action::Release, release.reason.clone()),
            ActionStatus::new(Action::Replay, no_adds),
        ];
        if source.backend().capabilities().supports(Capability::Administer) {
            let is_held = key.kind == KeyKind::Key && key.owner.is_some();
            let reason = (!is_held).then(|| "Only a held deduplication key can have a TTL.".to_owned());
            can.push(ActionStatus::new(Action::Window, reason));
        }
        Ok(KeyDetail {
            diagnosis: if needs_fix(&key) { Some(diagnosis(source, &key, &adds).await?) } else { None },
            revision,
            now: source.snapshot().now,
            row,
            worker: opened.worker,
            window_note: opened.expiry_note,
            hashed_text: opened.hashed_text,
            release,
            last_adds,
            can: with_others(can, opened.other_actions),
        })
    })
}

async fn diagnosis(source: &dyn DetailSource, key: &Key, adds: &[Add]) -> Result<Diagnosis, ApiError> {
    let backend = source.backend();
    let (system, doubts) = match backend.policy(&key.queue.to_string()).await {
        // The key has outlived its queue.
        Err(error) if error.kind == ErrorKind::InvalidInput => (backend.system(), Vec::new()),
        policy => policy.map(|policy| (policy.system, policy.doubts))?,
    };
    let cannot_remove = removal_refusal(backend, key).await?;
    let cannot_retry = retry_refusal(backend, key).await;
    let second_block = second_block(backend, key).await?;
    let context = Context {
        queue: &key.queue,
        system,
        server: None,
        discards_deferred: DeferredAdd::DiscardIfOrphaned.is_discarded(key),
        cannot_remove: cannot_remove.as_deref(),
        cannot_retry: cannot_retry.as_deref(),
        second_block: second_block.as_ref(),
        owner_queue: None,
    };
    let mut diagnosis = diagnose(key, context);
    add_doubts(&mut diagnosis, &doubts);
    let names = flow_names(backend, key).await?;
    shorten(&mut diagnosis, key, names.as_ref().map(|names| names.each_ref().map(String::as_str)));
    advise_on_payloads(&mut diagnosis, adds);
    let child = key.owner.as_ref().and_then(|owner| owner.blocked_by.as_deref());
    for fix in &mut diagnosis.fixes {
        fix.job = match (fix.action, child) {
            (FixAction::RetryChild, Some(child)) => source.link_to_job(&child.queue, &fix.job),
            _ => source.link_to_job(&key.queue, &fix.job),
        };
    }
    Ok(diagnosis)
}

/// Returns the names of a key's owner and of the failed job that blocks it.
async fn flow_names(backend: &dyn Backend, key: &Key) -> Result<Option<[String; 2]>, ApiError> {
    let Some(owner) = &key.owner else { return Ok(None) };
    let Some(child) = owner.blocked_by.as_deref().filter(|child| child.state == JobState::Failed) else {
        return Ok(None);
    };
    let owner = backend.job(&key.queue.to_string(), &owner.id).await?;
    let child = backend.job(&child.queue.to_string(), &child.id).await?;
    Ok(owner.zip(child).map(|(owner, child)| [owner.job.name, child.job.name]))
}

/// Returns the alert for a key whose owner cannot start because of its queue.
fn obstacle_alert(key: &Key, queue: &Queue) -> Option<KeyAlert> {
    let status = owner_obstacle(key, queue)?;
    let (code, severity, title) = match status {
        QueueStatus::Paused | QueueStatus::PartlyResumed => {
            (KeyAlertCode::Paused, Severity::Info, format!("Queue {}", label(status)?))
        }
        QueueStatus::NoWorkers | QueueStatus::NotMoving | QueueStatus::LongRunning | QueueStatus::Overtaken => {
            (KeyAlertCode::NoWorker, Severity::Warn, capitalize(label(status)?))
        }
        _ => return None,
    };
    let text = explain(queue, status, key.read_at)?;
    Some(KeyAlert { code, severity, title, text, since: None, heals_at: None })
}

fn release_preview(source: &dyn DetailSource, OpenedKey { key, row, worker, .. }: &OpenedKey) -> ReleasePreview {
    let discards = DeferredAdd::DiscardIfOrphaned.is_discarded(key);
    let (text, reason) = match key.kind {
        KeyKind::JobId => (format!("{} {JOB_ID_NOT_RELEASABLE}", holder(key)), Some(JOB_ID_NOT_RELEASABLE.to_owned())),
        KeyKind::Key => (
            release_by_label(key, discards, |id| source.job_label(id), worker.as_ref().map(|worker| &*worker.name)),
            source.backend().capabilities().reason(Capability::Release).map(str::to_owned),
        ),
    };
    ReleasePreview {
        queue: row.queue.clone(),
        key: row.key.clone(),
        owner_id: row.owner_id.clone(),
        owner_state: row.owner_state,
        seen_ttl: seen_ttl(key),
        was_saving: was_saving(key),
        generation: row.generation,
        text,
        risky: row.owner_state == view::JobState::Active || loses_deferred_add(key),
        allowed: reason.is_none(),
        reason,
        undoable: can_restore(source.backend(), key),
    }
}
