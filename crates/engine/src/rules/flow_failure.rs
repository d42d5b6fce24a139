//! Propagates a child's permanent failure to its parent (docs/protocol.md, "Flows").
//!
//! Failures are queued until the end of the step and then processed one at a time. A failed parent may itself be a child, and recursion up
//! a deep tree would overflow the stack.

use crate::api::effects::Effects;
use crate::api::event::EventKind;
use crate::model::ids::{Generation, JobId};
use crate::model::job::{FailureReason, Job, StoredState};
use crate::model::job_state::JobState;
use crate::model::key::FreedBy;
use crate::model::links::{FailurePolicy, is_pending};
use crate::model::rows::DependencyOutcome;
use crate::rules::finish::FinalFailure;
use crate::state::Engine;
use crate::state::flows::FailedChild;
use crate::time::Timestamp;
use std::collections::BTreeSet;

const NO_TEXT: &str = "unknown error";

impl Job {
    /// Returns false for a job that has only reused the ID of the child's parent.
    fn is_parent_of(&self, child: &JobId) -> bool {
        self.children_ids().contains(child) || self.depends_on().contains(child)
    }

    /// Returns false for an active or finished parent, which a child's failure does not affect.
    pub(super) fn can_wait_for_children(&self) -> bool {
        matches!(self.state, StoredState::Queued | StoredState::Blocked)
    }
}

impl Engine {
    /// Returns the job, followed by the ancestors that would fail with it.
    pub fn failure_chain<'a>(&'a self, mut job: &'a Job) -> Vec<&'a Job> {
        let mut chain = vec![job];
        let mut seen = BTreeSet::from([job.generation]);
        while job.policy() == FailurePolicy::Fail
            && let Some(parent) = job.parent_id().and_then(|id| self.jobs.by_id(id))
            && parent.is_parent_of(&job.id)
            && parent.can_wait_for_children()
            && seen.insert(parent.generation)
        {
            chain.push(parent);
            job = parent;
        }
        chain
    }

    /// Queues a job's permanent failure for its parent, unless the client has not linked the parent yet.
    pub(crate) fn report_to_parent(&mut self, job: Generation, error: Option<String>) {
        let job = self.job(job);
        let Some(parent) = job.parent_id().filter(|parent| !is_pending(parent)) else { return };
        let queue = self.queues.get(job.queue).name.clone();
        let failed = FailedChild { id: job.id.clone(), queue, parent: parent.clone(), policy: job.policy(), error };
        self.failed_children.push_back(failed);
    }

    /// Propagates this step's failures, and any failures that they cause.
    pub(crate) fn report_to_parents(&mut self, now: Timestamp, effects: &mut Effects) {
        while let Some(failed) = self.failed_children.pop_front() {
            self.child_failed(failed, now, effects);
        }
    }

    fn child_failed(&mut self, failed: FailedChild, now: Timestamp, effects: &mut Effects) {
        let FailedChild { id, queue, parent, policy, error } = failed;
        let Some(job) = self.jobs.by_id(&parent).filter(|job| job.is_parent_of(&id)) else { return };
        let fields = [
            ("parentJobId", (&parent).into()),
            ("failedChildId", (&id).into()),
            ("queue", (&self.queues.get(job.queue).name).into()),
            ("error", error.as_deref().unwrap_or(NO_TEXT).into()),
        ];
        effects.notify(now, "flow:failed", fields);
        if !job.can_wait_for_children() {
            return;
        }
        let generation = job.generation;
        let text = || error.clone().unwrap_or_else(|| NO_TEXT.to_owned());
        match policy {
            FailurePolicy::KeepWaiting => {}
            FailurePolicy::Fail => {
                self.fail_parent(generation, format!("Child job {id} failed: {}", text()), now, effects)
            }
            FailurePolicy::Continue => {
                self.record_outcome(generation, id, queue, DependencyOutcome::Continued(text()));
                if self.job(generation).state == StoredState::Blocked {
                    self.job_mut(generation).run_at = now;
                    self.unblock(generation, now);
                    self.notify_unblocked(generation, now, effects);
                }
            }
            FailurePolicy::Ignore if self.is_waiting_for(generation, &id) => {
                if self.resolve_dependency(generation, &id, &queue, DependencyOutcome::Ignored(text()), now) {
                    self.notify_unblocked(generation, now, effects);
                }
            }
            FailurePolicy::Ignore => self.record_outcome(generation, id, queue, DependencyOutcome::Ignored(text())),
            FailurePolicy::Remove => {
                if self.resolve_dependency(generation, &id, &queue, DependencyOutcome::Dropped, now) {
                    self.notify_unblocked(generation, now, effects);
                }
            }
        }
    }

    fn fail_parent(&mut self, generation: Generation, error: String, now: Timestamp, effects: &mut Effects) {
        let job = self.job(generation);
        let (id, queue, remove) = (job.id.clone(), job.queue, job.spec.remove_on_fail);
        let kind = EventKind::Failed {
            generation,
            error: Some(error.clone()),
            data: Some(job.data.clone()),
            terminal: Some(true),
        };
        self.emit(effects, queue, Some(&id), now, kind);
        let (reason, freed) = (FailureReason::Unknown, FreedBy::Failed);
        self.fail_permanently(generation, now, FinalFailure { reason, error: Some(error), freed, remove }, effects);
    }

    /// Reports that a parent may run although a child did not complete.
    pub(crate) fn notify_unblocked(&self, generation: Generation, now: Timestamp, effects: &mut Effects) {
        let job = self.job(generation);
        let kind = EventKind::Waiting { prev: JobState::WaitingChildren };
        self.emit(effects, job.queue, Some(&job.id), now, kind);
    }
}
