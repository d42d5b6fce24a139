//! Applies a change that the user has confirmed to the jobs that are still as the preview showed them.

use crate::api::command::{ChunkedCommand, Command, JobCommand, PlannedChange, PlannedJob};
use crate::api::effects::Effects;
use crate::api::reply::Reply;
use crate::api::worker_command::Claim;
use crate::model::ids::JobId;
use crate::model::job::{Job, StoredState};
use crate::model::job_spec::Add;
use crate::model::key::FreedBy;
use crate::rules::notify::notify_command;
use crate::state::Engine;
use crate::time::{Millis, Timestamp};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::Arc;

impl Job {
    /// Returns a value that changes with the job's state, attempts, payload, priority and due time, and with whether it has a deferred add.
    pub fn version(&self, now: Timestamp) -> u64 {
        let mut hasher = DefaultHasher::new();
        let times = [Some(self.created_at), self.started_at, self.completed_at].map(|at| at.map(|at| at.0));
        (self.state_name(now).as_str(), self.attempts, times, self.fingerprint, self.has_deferred_add())
            .hash(&mut hasher);
        let is_deferring = self.state == StoredState::Active && self.has_deferred_add();
        (self.priority, self.run_at.0, (!is_deferring).then_some(self.edits)).hash(&mut hasher);
        hasher.finish()
    }

    /// Works like [`Job::version`], but also changes when the deferred add is overwritten, which can happen only while the job is active.
    pub fn content_version(&self, now: Timestamp) -> u64 {
        let Some(deferred) = self.rare().and_then(|rare| rare.deferred_add.as_deref()) else {
            return self.version(now);
        };
        let mut hasher = DefaultHasher::new();
        let options = format!("{:?}", deferred.spec);
        (self.version(now), self.edits, options, &deferred.custom_id, deferred.data.as_deref()).hash(&mut hasher);
        hasher.finish()
    }

    pub(crate) fn set_deferred_add(&mut self, add: Add, order: u64) {
        self.rare_mut().deferred_order = Some(order);
        let slot = &mut self.rare_mut().deferred_add;
        let is_edit = slot.as_ref().is_some_and(|old| old.data != add.data || old.spec != add.spec);
        *slot = Some(Box::new(add));
        self.edits = self.edits.wrapping_add(u16::from(is_edit));
    }

    /// Returns whether an add with `keepLastIfActive` will become a job when this one finishes.
    pub fn has_deferred_add(&self) -> bool {
        self.rare().is_some_and(|rare| rare.deferred_add.is_some())
    }
}

impl Engine {
    /// Returns the jobs that cannot run until this one completes, or that need its result.
    pub fn waiting_for<'a>(&'a self, job: &'a Job) -> impl Iterator<Item = &'a Job> {
        let is_waiting = |parent: &&Job| match job.state {
            StoredState::Completed => parent.state == StoredState::Blocked,
            _ => self.is_waiting_for(parent.generation, &job.id),
        };
        self.dependents_of(&job.id).filter(is_waiting)
    }

    /// Returns the failed dependencies that a retry of this job would not wait for, and whose failure it does not ignore.
    pub fn failed_dependencies<'a>(&'a self, job: &'a Job) -> impl Iterator<Item = &'a Job> {
        let may_fail = |child: &Job| {
            child.spec.rare.as_ref().is_some_and(|rare| {
                rare.ignore_dependency_on_failure
                    || rare.remove_dependency_on_failure
                    || rare.continue_parent_on_failure
            })
        };
        let dependencies = job.depends_on().iter().filter_map(|id| self.jobs.by_id(id));
        dependencies.filter(move |child| child.state == StoredState::Failed && !may_fail(child))
    }

    /// Returns the dependencies that were removed without completing, if the job failed while it waited for them.
    pub fn lost_dependencies<'a>(&'a self, job: &'a Job) -> impl Iterator<Item = &'a JobId> {
        let has_not_run = job.state == StoredState::Failed && job.started_at.is_none() && job.attempts == 0;
        let has_outcome =
            |id| self.dependencies.get(&job.generation).is_some_and(|known| known.outcomes.contains_key(id));
        job.depends_on().iter().filter(move |id| {
            has_not_run && self.jobs.by_id(id).is_none() && !self.has_completed(id) && !has_outcome(*id)
        })
    }

    /// Returns [`Reply::Cleaned`] with the IDs of the jobs that were changed.
    pub(crate) fn apply_plan(
        &mut self,
        now: Timestamp,
        change: &PlannedChange,
        jobs: &[PlannedJob],
        effects: &mut Effects,
    ) -> Reply {
        let reply = Reply::Cleaned(jobs.iter().filter_map(|job| self.apply_to(now, change, job, effects)).collect());
        effects.bulk_jobs_changed += jobs.len();
        let like = match change {
            PlannedChange::Clean { queue, state } => {
                ChunkedCommand::Clean { queue: Arc::clone(queue), state: *state, grace: Millis(0), limit: jobs.len() }
            }
            PlannedChange::Drain { queue } => ChunkedCommand::Drain { queue: Arc::clone(queue) },
            PlannedChange::Obliterate { queue } if jobs.is_empty() && self.listed_len(Some(queue), None) == 0 => {
                self.obliterate_now(now, queue, effects);
                ChunkedCommand::Obliterate { queue: Arc::clone(queue) }
            }
            _ => return reply,
        };
        notify_command(now, &Command::Chunked(like), &reply, effects);
        reply
    }

    fn apply_to(
        &mut self,
        now: Timestamp,
        change: &PlannedChange,
        planned: &PlannedJob,
        effects: &mut Effects,
    ) -> Option<JobId> {
        let version =
            if matches!(change, PlannedChange::Obliterate { .. }) { Job::content_version } else { Job::version };
        let job = self.jobs.get(planned.generation).filter(|job| version(job, now) == planned.version)?;
        let affects_flow = match change {
            PlannedChange::Retry => {
                self.failed_dependencies(job).next().is_some() || self.lost_dependencies(job).next().is_some()
            }
            PlannedChange::Promote | PlannedChange::Fail => false,
            _ => self.waiting_for(job).next().is_some(),
        };
        if affects_flow && !planned.may_affect_flow {
            return None;
        }
        let (id, generation) = (job.id.clone(), job.generation);
        let remove = |engine: &mut Engine, by| {
            engine.remove_job(generation, Some(by), now);
            Some(id.clone())
        };
        let command = match change {
            PlannedChange::Clean { .. } => return remove(self, FreedBy::Cleaned),
            PlannedChange::Drain { .. } => return remove(self, FreedBy::Drained),
            PlannedChange::Obliterate { .. } => return remove(self, FreedBy::Obliterated),
            PlannedChange::Retry => JobCommand::RetryJob { id: id.clone() },
            PlannedChange::Promote => JobCommand::Promote { id: id.clone() },
            PlannedChange::Remove => JobCommand::RemoveJob { id: id.clone() },
            PlannedChange::Fail => {
                let lock = job.delivery.as_deref().and_then(|delivery| delivery.lock.as_ref());
                JobCommand::Discard { claim: Claim { id: id.clone(), token: lock.map(|lock| lock.token.to_string()) } }
            }
        };
        let reply = self.change_job(now, command.clone(), effects).ok()?;
        notify_command(now, &Command::Job(command), &reply, effects);
        Some(id)
    }
}
