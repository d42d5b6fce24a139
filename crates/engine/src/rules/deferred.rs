//! Decides a deferred add once the job that it has waited for is over (docs/dedup.md, "Deferred adds").

use crate::api::effects::Effects;
use crate::api::rejection::Rejection;
use crate::model::ids::{JobId, Origin};
use crate::model::job::{Job, StoredState};
use crate::model::job_spec::Add;
use crate::rules::admit::Source;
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
    /// The older deferred add of this job, which it overwrites.
    AddOf(&'a Job),
    /// An unfinished or failed job that it replaces.
    Job(&'a Job),
}

/// A deferred add that has left its job.
pub(crate) struct DeferredAdd {
    add: Box<Add>,
    behind: JobId,
    /// See [`Job::deferred_order`].
    order: u64,
}

impl Job {
    /// Returns a number that orders the job's add among all adds, by when their clients sent them.
    fn add_order(&self) -> u64 {
        self.rare().and_then(|rare| rare.add_order).unwrap_or(self.generation.0)
    }

    /// Works like [`Job::add_order`], for the job's deferred add.
    fn deferred_order(&self) -> u64 {
        self.rare().and_then(|rare| rare.deferred_order).unwrap_or(self.generation.0)
    }

    pub(crate) fn take_deferred_add(&mut self) -> Option<DeferredAdd> {
        let order = self.deferred_order();
        let rare = self.extra.rare.as_deref_mut()?;
        rare.deferred_order = None;
        Some(DeferredAdd { add: rare.deferred_add.take()?, behind: self.id.clone(), order })
    }
}

impl Engine {
    /// Applies a deferred add. It keeps its order if it becomes a job or is deferred again.
    pub(crate) fn admit_deferred(&mut self, now: Timestamp, deferred: DeferredAdd, effects: &mut Effects) {
        let DeferredAdd { mut add, behind, order } = deferred;
        self.drop_taken_id(&mut add);
        let source = Source { origin: Origin::Internal, bulk: None, replay_of: None };
        let plan = self.plan_deferred(now, &add, order);
        let action = plan.as_ref().ok().map(|plan| plan.action);
        let earlier_records = effects.adds.len();
        let result = self.admit_planned(now, source, *add, plan, effects);
        if let Some(record) = effects.adds[earlier_records..].last_mut() {
            record.decision.deferred_behind = Some(Box::new(behind));
        }
        // There is no client to respond to. A rejection is recorded in the add log.
        let Ok(added) = result else { return };
        match (action, self.jobs.generation_of(&added.id)) {
            (Some(Action::Create { .. }), Some(job)) => self.job_mut(job).rare_mut().add_order = Some(order),
            (Some(Action::Defer { owner, .. }), _) => self.job_mut(owner).rare_mut().deferred_order = Some(order),
            _ => {}
        }
    }

    /// Drops a deferred add's job ID if that is in use, so that the payload is not discarded.
    fn drop_taken_id(&self, add: &mut Add) {
        if !matches!(self.decide_id(add.custom_id.as_ref()), Ok(IdDecision::Free | IdDecision::Retire(_))) {
            add.custom_id = None;
        }
    }

    /// Plans a deferred add. If the key has another owner by now, that owner's newer work is kept.
    fn plan_deferred(&self, now: Timestamp, add: &Add, order: u64) -> Result<Plan, Rejection> {
        let plan = self.plan(now, add)?;
        let defers_newer_add = |job: &Job| job.has_deferred_add() && job.deferred_order() > order;
        let deletes_newer_work = match plan.action {
            Action::Defer { owner, .. } => defers_newer_add(self.job(owner)),
            Action::Create { replaced: Some(owner), .. } => {
                self.job(owner).add_order() > order || defers_newer_add(self.job(owner))
            }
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
        match self.plan_deferred(now, &add, job.deferred_order()).map(|plan| plan.action) {
            Ok(Action::Create { replaced, retired }) => {
                let jobs = replaced.into_iter().chain(retired).map(|generation| self.job(generation));
                jobs.filter(|job| job.state != StoredState::Completed).map(DeferredLoss::Job).collect()
            }
            Ok(Action::Defer { owner, .. }) if self.job(owner).has_deferred_add() => {
                vec![DeferredLoss::AddOf(self.job(owner))]
            }
            Ok(Action::Defer { .. }) => Vec::new(),
            _ => vec![DeferredLoss::Add],
        }
    }
}
