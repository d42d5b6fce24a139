//! Removes a job that has been copied to another server (docs/migration.md, "Move to bunqueue").

use crate::api::effects::Effects;
use crate::api::rejection::Rejection;
use crate::api::reply::Reply;
use crate::model::ids::JobId;
use crate::model::job::Job;
use crate::model::key::KeyEntry;
use crate::model::moving::{MoveVersion, Obstacle};
use crate::state::Engine;
use crate::time::Timestamp;

impl Engine {
    /// Returns the deduplication key that the job holds.
    pub fn key_held_by(&self, job: &Job, now: Timestamp) -> Option<&KeyEntry> {
        self.valid_key(job.queue, job.dedup_key.as_ref()?, now).filter(|key| key.owner == job.generation)
    }

    /// Returns the version of a job that can move. The preview, the copy and the removal all depend on this one rule.
    ///
    /// # Errors
    /// The job has to stay.
    pub fn move_version(&self, job: &Job, now: Timestamp) -> Result<MoveVersion, Obstacle> {
        match MoveVersion::of(job, self.key_held_by(job, now)) {
            Err(Obstacle::NotQueued) => Err(Obstacle::NotQueued),
            _ if self.is_in_flow(job) => Err(Obstacle::Flow),
            version => version,
        }
    }

    pub(crate) fn remove_moved(
        &mut self,
        now: Timestamp,
        id: &JobId,
        copied: MoveVersion,
        effects: &mut Effects,
    ) -> Result<Reply, Rejection> {
        match self.jobs.by_id(id).map(|job| self.move_version(job, now)) {
            Some(Ok(version)) if copied.covers(version) => self.cancel(now, id, effects),
            Some(_) | None => Err(Rejection::CannotCancel),
        }
    }
}
