//! Releases and restores deduplication keys.

use crate::{ActionError, Report, jobs, redis_name};
use onceover_backend::{
    Backend, Capabilities, Capability, Consequence, Error, ErrorKind, Guarded, Intent, JobAction, JobChange, JobDetail,
    JobState, Key, KeyKind, Owner, Plan, ReleaseKeys, RestoreKeys, Verdict,
};
use onceover_connect::ServerUrl;
use onceover_views::text::diagnosis::retry_target;
use onceover_views::text::words::visible;
use onceover_views::text::{key, shell};
use std::collections::HashSet;

/// What a release does with an add that is deferred until the key's owner finishes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DeferredAdd {
    /// Keeps the add, if the server can.
    Keep,
    /// Discards the add.
    Discard,
    /// Discards the add only if no unfinished owner will turn it into a job.
    DiscardIfOrphaned,
}

impl DeferredAdd {
    pub fn is_discarded(self, key: &Key) -> bool {
        match self {
            _ if key.release_discards_deferred_add => true,
            DeferredAdd::Keep => false,
            DeferredAdd::Discard => true,
            DeferredAdd::DiscardIfOrphaned => key.verdict() != Verdict::Held,
        }
    }
}

/// Reads a key in order to release it. `address` is used in the command that a refusal suggests.
///
/// # Errors
/// Refuses if the key is not held, or is held by a job other than `expected_owner`.
pub async fn find(
    backend: &dyn Backend,
    address: &ServerUrl,
    queue: &str,
    name: &str,
    expected_owner: Option<&str>,
) -> Result<Key, ActionError> {
    let found = backend.key(queue, name).await;
    let is_owner_unknown = match &found {
        Ok(key) => key.as_ref().is_some_and(|key| key.may_have_other_owner),
        Err(error) => error.kind == ErrorKind::TooLarge,
    };
    let found = match expected_owner {
        Some(id) if is_owner_unknown => {
            let not_held =
                || ActionError::Refused(format!("Key {} is not held by job {}.", visible(name), visible(id)));
            Some(find_through_owner(backend, queue, name, id).await?.ok_or_else(not_held)?)
        }
        _ => found?,
    };
    let Some(found) = found else {
        let not_held = format!("Key {} is not held in {}.", visible(name), visible(queue));
        // The key is free either way, so a failed lookup only shortens the message.
        let Ok(Some(job_id)) = backend.job_id(queue, name).await else {
            let not_held = redis_name::with_suggestion(backend, queue, name, not_held).await;
            return Err(ActionError::Refused(not_held));
        };
        let (holder, fix) = (key::holder(&job_id), removal_advice(backend, address, &job_id).await);
        return Err(ActionError::Refused(format!(
            "{not_held} It is a job ID, which cannot be released. {holder} {fix}"
        )));
    };
    match expected_owner {
        Some(id) if found.owner.as_ref().is_none_or(|owner| owner.id != id) => Err(ActionError::Refused(format!(
            "Key {} is not held by job {}. {}",
            visible(name),
            visible(id),
            key::holder(&found)
        ))),
        _ => Ok(found),
    }
}

/// Returns a key if the job `id` holds it. Unlike a lookup, this needs no search of the queue.
async fn find_through_owner(backend: &dyn Backend, queue: &str, name: &str, id: &str) -> Result<Option<Key>, Error> {
    let Some(JobDetail { job, .. }) = backend.job(queue, id).await? else { return Ok(None) };
    let presumed = Key::new(job.queue.clone(), name, Some(Owner::from(&job)), 0);
    let found = backend.refresh_keys(&[presumed]).await?.pop().flatten();
    Ok(found.filter(|key| key.owner.as_ref().is_some_and(|owner| owner.id == id)))
}

/// Returns the key if its owner is in the `expected` state, or if no state is expected.
///
/// # Errors
/// Refuses if the owner is in another state.
pub fn require_state(key: Key, expected: Option<JobState>) -> Result<Key, ActionError> {
    match expected {
        Some(state) if key.owner.as_ref().is_none_or(|owner| owner.state != state) => Err(ActionError::Refused(
            format!("Nothing was changed, because the state of the key's owner is not {state}. {}", key::holder(&key)),
        )),
        _ => Ok(key),
    }
}

/// Says how to free a job ID, or why that is not possible now.
async fn removal_advice(backend: &dyn Backend, address: &ServerUrl, id: &Key) -> String {
    // `remove` checks the job again, so its command is also offered if this lookup fails.
    if let Ok(Some(reason)) = removal_refusal(backend, id).await {
        return format!("The job cannot be removed now. {reason}");
    }
    let queue = id.queue.to_string();
    let mut flags = vec![("queue", queue.as_str())];
    flags.extend(id.owner.as_ref().map(|owner| ("state", owner.state.as_str())));
    let command = shell::command("remove", &address.arguments(), &flags, &id.key);
    format!("To free the ID, remove the job{}", command.map_or_else(|| ".".to_owned(), |line| format!(": {line}")))
}

/// Explains why the job that holds a job ID cannot be removed. Returns `None` if it can, and for a key whose owner has no custom ID.
pub async fn removal_refusal(backend: &dyn Backend, held: &Key) -> Result<Option<String>, Error> {
    let Some(owner) = held.owner.as_ref().filter(|_| held.kind == KeyKind::JobId || held.has_blocking_job_id()) else {
        return Ok(None);
    };
    let Some(detail) = backend.job(&held.queue.to_string(), &owner.id).await? else { return Ok(None) };
    let remove = JobAction::Change(JobChange::Remove);
    let mut links = backend.links_of(&detail.job, &[remove]).await?;
    // Such a removal would only block another job instead.
    links.is_awaited |= links.consequences.contains(&Consequence::LeavesParentWaiting);
    // The capabilities of this connection do not matter, because the fix can be run on another one.
    let refusal = remove.refusal(&Capabilities::all(), &detail.job, &links);
    Ok(refusal.map(|refusal| refusal.to_string()))
}

/// Explains why the job whose retry is a fix for a key or job ID cannot be retried. Returns `None` if it can, or if there is no such job.
pub async fn retry_refusal(backend: &Guarded, held: &Key) -> Option<String> {
    let target = retry_target(held)?;
    // A retry checks the job again, so it is also offered if one of these reads fails.
    let job = backend.job(&target.queue.to_string(), target.id).await.ok()??.job;
    let links = backend.links_of(&job, &[JobAction::Change(JobChange::Retry)]).await.ok()?;
    jobs::retry_refusal(backend, &job, &links).await.ok()?
}

/// Returns the key of the job that holds a job ID, if another job holds that key. Removing the first job does not free it.
pub async fn second_block(backend: &dyn Backend, id: &Key) -> Result<Option<Key>, Error> {
    if id.kind != KeyKind::JobId {
        return Ok(None);
    }
    let queue = id.queue.to_string();
    let Some(key) = backend.job(&queue, &id.key).await?.and_then(|detail| detail.job.key) else { return Ok(None) };
    let held = backend.key(&queue, &key).await?;
    Ok(held.filter(|held| held.blocks_adds() && held.owner.as_ref().is_some_and(|owner| owner.id != id.key)))
}

/// Describes what releasing the key would do.
pub fn preview(key: &Key, deferred: DeferredAdd) -> String {
    key::release(key, deferred.is_discarded(key))
}

/// Returns whether a release of the key can be undone. Restoring a stuck key would only make it stuck again.
pub fn can_restore(backend: &dyn Backend, key: &Key) -> bool {
    backend.capabilities().supports(Capability::Restore)
        && matches!(key.verdict(), Verdict::Held | Verdict::HeldUntilExpiry)
}

/// Fails if the server is known to refuse the release of these keys. Asks once for each queue.
pub async fn check_release(backend: &Guarded, keys: &[Key]) -> Result<(), Error> {
    backend.capabilities().require(Capability::Release)?;
    let mut checked = HashSet::new();
    for key in keys {
        if checked.insert(&key.queue) {
            backend.check_intent(&key.queue, Intent::Release(&key.key)).await?;
        }
    }
    Ok(())
}

/// Refuses to discard a deferred add that is part of its key's owner.
pub fn check_discard(backend: &Guarded, key: &Key, deferred: DeferredAdd) -> Result<(), ActionError> {
    let can_discard = backend.system().is_on_redis() || key.release_discards_deferred_add;
    if !key.has_deferred_add || !deferred.is_discarded(key) || can_discard {
        return Ok(());
    }
    let message = "Nothing was changed. In a bunqueue queue, a deferred add is stored with the key's owner, so a release cannot discard \
        it. Remove the owner instead. If the owner is active, pause the queue, wait for it to finish, and remove the new job.";
    Err(ActionError::Refused(message.to_owned()))
}

/// The release of keys as they were read, in one plan for each way to treat a deferred add.
pub struct ReleasePlan(Vec<Plan<ReleaseKeys>>);

pub fn plan_release(backend: &Guarded, keys: &[Key], deferred: DeferredAdd) -> ReleasePlan {
    let (discarding, keeping): (Vec<Key>, Vec<Key>) = keys.iter().cloned().partition(|key| deferred.is_discarded(key));
    let groups = [(keeping, false), (discarding, true)].into_iter().filter(|(keys, _)| !keys.is_empty());
    ReleasePlan(groups.map(|(keys, drop_deferred)| backend.plan(ReleaseKeys { keys, drop_deferred })).collect())
}

impl onceover_backend::Deletions for ReleasePlan {
    fn deletions(&self) -> Box<dyn Iterator<Item = onceover_backend::Job> + Send + '_> {
        Box::new(self.0.iter().flat_map(|plan| plan.deletions()))
    }
}

/// Releases each key that has not changed since it was read.
pub async fn release(backend: &Guarded, plan: ReleasePlan) -> Report<Key> {
    let mut report = Report::empty();
    for plan in plan.0 {
        if !report.record(&plan.keys.clone(), backend.release(plan).await) {
            break;
        }
    }
    report
}

/// Returns released keys to their owners. `keys` are the values that were passed to [`plan_release`].
pub async fn restore(backend: &Guarded, keys: &[Key]) -> Report<Key> {
    let mut report = Report::empty();
    if !keys.is_empty() {
        report.record(keys, backend.restore(backend.plan(RestoreKeys(keys.to_vec()))).await);
    }
    report
}
