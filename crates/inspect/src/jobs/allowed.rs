//! Checks which actions a local job allows. The rules that all servers share are in [`JobAction::job_refusal`].

use crate::query::key_alerts::KeyInspector;
use onceover_backend::{JobAction, JobChange, JobLinks, JobState, Refusal};
use onceover_broker::CoreView;
use onceover_engine::model::job::Job;
use onceover_engine::model::key::KeyEntry;
use onceover_views::api::view::{Action, ActionStatus};
use onceover_views::text::words::{backend_state, code, short_id};

pub fn statuses(core: &CoreView<'_>, job: &Job, actions: &[Action]) -> Vec<ActionStatus> {
    actions.iter().map(|&action| ActionStatus::new(action, refusal(core, action, job))).collect()
}

/// Returns why the job does not allow the action, or `None` if it does.
pub fn refusal(core: &CoreView<'_>, action: Action, job: &Job) -> Option<String> {
    let state = backend_state(Some(job.state_name(core.now)));
    let links = JobLinks::of_state(state);
    let shared = |action: JobAction| action.job_refusal(state, &links).map(|refusal| refusal.to_string());
    let only = |jobs: &str| Some(format!("The job {}. Only {jobs}.", state.predicate()));
    let has_expired = job.expires_at().is_some_and(|at| at.is_due(core.now));
    match (action, state) {
        (Action::Retry, JobState::Failed | JobState::Completed) if has_expired => Some(Refusal::Expired.to_string()),
        (Action::Return, JobState::Active) if has_expired => Some(
            "The job's `ttl` has expired, so the broker would delete it instead of running it. To keep the job, use Fail permanently.".to_owned(),
        ),
        (Action::Retry, _) => shared(JobAction::Change(JobChange::Retry)).or_else(|| key_taken(core, job)),
        (Action::Promote, _) => shared(JobAction::Change(JobChange::Promote)),
        (Action::Edit, _) => shared(JobAction::Edit),
        (Action::Fail, JobState::WaitingChildren | JobState::Completed | JobState::Failed) => {
            only("waiting and active jobs can be marked as failed")
        }
        (Action::Fail, _) => None,
        (Action::Return, JobState::Active) => KeyInspector::new(core)
            .worker_left_at(job)
            .is_none()
            .then(|| "The job's worker is still connected.".to_owned()),
        (Action::Return, _) => only("active jobs can be moved back to waiting"),
        (Action::Replay, _) => shared(JobAction::Replay),
        _ => shared(JobAction::Change(JobChange::Remove)),
    }
}

fn key_taken(core: &CoreView<'_>, job: &Job) -> Option<String> {
    let holder = key_taken_by(core, job)?;
    Some(format!("The job's key {} is now held by job {}.", code(&holder.key), short_id(&holder.owner_id)))
}

/// Returns the job's key if another unfinished job holds it.
pub fn key_taken_by<'a>(core: &CoreView<'a>, job: &Job) -> Option<&'a KeyEntry> {
    let holder = job.dedup_key.as_ref().and_then(|key| core.engine.key(&job.spec.queue, key, core.now))?;
    let is_live = core.engine.job_by_generation(holder.owner).is_some_and(Job::is_live);
    (is_live && holder.owner != job.generation).then_some(holder)
}
