//! Lets the sender of an add or a removal name the work that it may delete, so that the sender can save that work first.

use crate::api::rejection::Rejection;
use crate::model::ids::JobId;
use crate::model::job::{Job, StoredState};
use crate::model::job_spec::Add;
use crate::rules::plan::Action;
use crate::state::Engine;
use crate::time::Timestamp;

impl Job {
    /// Identifies the job and its [`Job::content_version`].
    pub fn work_version(&self, now: Timestamp) -> String {
        format!("{:x}.{:x}", self.generation.0, self.content_version(now))
    }
}

impl Engine {
    /// Returns the unfinished and failed jobs that an add would delete now. An active job loses only its deferred add.
    pub fn deleted_by(&self, now: Timestamp, add: &Add) -> Vec<&Job> {
        let generations = match self.plan(now, add).map(|plan| plan.action) {
            Ok(Action::Create { replaced, retired }) => [replaced, retired],
            Ok(Action::Defer { owner, .. }) if self.job(owner).has_deferred_add() => [Some(owner), None],
            _ => return Vec::new(),
        };
        let jobs = generations.into_iter().flatten().map(|generation| self.job(generation));
        jobs.filter(|job| job.state != StoredState::Completed).collect()
    }

    /// Fails if the add would delete work whose [`Job::work_version`] is not in `may_delete`.
    pub(crate) fn check_deletions(&self, now: Timestamp, add: &Add, may_delete: &[String]) -> Result<(), Rejection> {
        for job in self.deleted_by(now, add) {
            if !may_delete.contains(&job.work_version(now)) {
                return Err(Rejection::UnexpectedDeletion);
            }
        }
        Ok(())
    }

    /// Fails if a removal is conditional, and its job is gone or has another [`Job::work_version`].
    pub(crate) fn check_removal(
        &self,
        now: Timestamp,
        id: &JobId,
        may_delete: Option<&[String]>,
    ) -> Result<(), Rejection> {
        let Some(versions) = may_delete else { return Ok(()) };
        match self.jobs.by_id(id) {
            Some(job) if versions.contains(&job.work_version(now)) => Ok(()),
            _ => Err(Rejection::UnexpectedRemoval),
        }
    }
}
