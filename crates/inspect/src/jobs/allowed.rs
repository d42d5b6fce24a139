//! Checks which actions a job currently allows. Each `*_refusal` function returns the reason why its action is not
//! allowed, or `None` if it is. The UI's controls, bulk actions and refusal messages all use these checks.

use crate::api::view::{Action, ActionStatus};
use crate::jobs::detail::creating_add;
use crate::query::data::{can_replay, full_payload};
use crate::query::key_alerts::KeyInspector;
use crate::text::words::{self, short_id};
use onceover_broker::CoreView;
use onceover_engine::model::job::{Job, StoredState};
use onceover_engine::model::job_state::JobState;

/// Returns the status of every job action.
pub fn statuses(core: &CoreView<'_>, job: &Job) -> Vec<ActionStatus> {
    let refusals = [
        (Action::Retry, retry_refusal(core, job)),
        (Action::Promote, promote_refusal(core, job)),
        (Action::Edit, edit_refusal(core, job)),
        (Action::Return, return_refusal(core, job)),
        (Action::Fail, fail_refusal(core, job)),
        (Action::Remove, remove_refusal(job)),
        (Action::Replay, replay_refusal(core, job)),
    ];
    refusals.into_iter().map(|(action, reason)| ActionStatus { action, allowed: reason.is_none(), reason }).collect()
}

pub fn retry_refusal(core: &CoreView<'_>, job: &Job) -> Option<String> {
    if job.is_live() {
        return Some(format!("The job {}. Only completed and failed jobs can be retried.", status(core, job)));
    }
    let holder = job.dedup_key.as_ref().and_then(|key| core.engine.key(&job.spec.queue, key, core.now))?;
    let is_live = core.engine.job_by_key(holder.owner).is_some_and(Job::is_live);
    (is_live && holder.owner != job.key).then(|| {
        format!("The job's key {} is now held by job {}.", words::code(&holder.key), short_id(&holder.owner_id))
    })
}

pub fn remove_refusal(job: &Job) -> Option<String> {
    let active = job.delivery.is_some();
    active.then(|| "The job is active. Wait for it to finish, or mark it as failed first.".to_owned())
}

pub fn promote_refusal(core: &CoreView<'_>, job: &Job) -> Option<String> {
    let reason = || format!("The job {}. Only delayed jobs can be run early.", status(core, job));
    (job.state_name(core.now) != JobState::Delayed).then(reason)
}

pub fn edit_refusal(core: &CoreView<'_>, job: &Job) -> Option<String> {
    match job.state {
        StoredState::Queued | StoredState::Blocked => None,
        StoredState::Active | StoredState::Completed | StoredState::Failed => {
            Some(format!("The job {}. A payload can be edited only before the job starts.", status(core, job)))
        }
    }
}

pub fn fail_refusal(core: &CoreView<'_>, job: &Job) -> Option<String> {
    match job.state {
        StoredState::Queued | StoredState::Active => None,
        StoredState::Blocked | StoredState::Completed | StoredState::Failed => {
            Some(format!("The job {}. Only waiting and active jobs can be marked as failed.", status(core, job)))
        }
    }
}

pub fn return_refusal(core: &CoreView<'_>, job: &Job) -> Option<String> {
    if job.delivery.is_none() {
        return Some(format!("The job {}. Only active jobs can be moved back to waiting.", status(core, job)));
    }
    let is_connected = KeyInspector::new(core).worker_left_at(job).is_none();
    is_connected.then(|| "The job's worker is still connected.".to_owned())
}

fn replay_refusal(core: &CoreView<'_>, job: &Job) -> Option<String> {
    match creating_add(core, job) {
        Some(entry) => can_replay(entry, full_payload(core, entry).is_some()).reason,
        None => Some("The add that created this job is no longer in the add log.".to_owned()),
    }
}

/// Returns the job's state as a predicate, such as `is waiting` or `has failed`.
fn status(core: &CoreView<'_>, job: &Job) -> String {
    match job.state_name(core.now) {
        state @ (JobState::Completed | JobState::Failed) => format!("has already {}", state.as_str()),
        JobState::WaitingChildren => "is waiting for children".to_owned(),
        state => format!("is {}", state.as_str()),
    }
}
