//! Decides a deferred add once the job that it has waited for is over (docs/dedup.md, "Deferred adds").

use crate::api::rejection::Rejection;
use crate::model::ids::Generation;
use crate::model::job::{Job, StoredState};
use crate::model::job_spec::Add;
use crate::rules::custom_id::IdDecision;
use crate::rules::dedup::DedupDecision;
use crate::rules::plan::{Action, Plan};
use crate::state::Engine;
use crate::time::Timestamp;

/// The work that is lost when a deferred add is applied.
#[derive(Debug)]
pub enum DeferredLoss<'a> {
    /// The deferred add itself, which is deduplicated or rejected.
    Add,
    /// An unfinished or failed job that it replaces.
    Job(&'a Job),
}

impl Engine {
    /// Drops a deferred add's job ID if that is in use, so that the payload is not discarded.
    pub(crate) fn drop_taken_id(&self, add: &mut Add) {
        if !matches!(self.decide_id(add.custom_id.as_ref()), Ok(IdDecision::Free | IdDecision::Retire(_))) {
            add.custom_id = None;
        }
    }

    /// Plans the add that has waited for the job `awaited`. If the key has another owner by now, that owner's newer work is kept.
    pub(crate) fn plan_deferred(&self, now: Timestamp, add: &Add, awaited: Generation) -> Result<Plan, Rejection> {
        let plan = self.plan(now, add)?;
        let deletes_newer_work = match plan.action {
            Action::Defer { owner, .. } => self.job(owner).has_deferred_add(),
            // An older job can have regained the key through a retry.
            Action::Create { replaced: Some(owner), .. } => owner > awaited,
            _ => false,
        };
        match self.entry_of(add) {
            Some(entry) if deletes_newer_work => {
                Ok(self.plan_held_key(now, add, entry, DedupDecision::ReturnOwner, None))
            }
            _ => Ok(plan),
        }
    }

    /// Predicts what would be lost through the job's deferred add, if the job finished now.
    pub fn deferred_losses(&self, now: Timestamp, job: &Job) -> Vec<DeferredLoss<'_>> {
        let Some(mut add) = job.rare().and_then(|rare| rare.deferred_add.as_deref()).cloned() else {
            return Vec::new();
        };
        self.drop_taken_id(&mut add);
        if self.owned_key(job).is_some() {
            add.dedup_key = None;
        }
        match self.plan_deferred(now, &add, job.generation).map(|plan| plan.action) {
            Ok(Action::Create { replaced, retired }) => {
                let jobs = replaced.into_iter().chain(retired).map(|generation| self.job(generation));
                jobs.filter(|job| job.state != StoredState::Completed).map(DeferredLoss::Job).collect()
            }
            Ok(Action::Defer { .. }) => Vec::new(),
            _ => vec![DeferredLoss::Add],
        }
    }
}
