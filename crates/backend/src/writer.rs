//! The changes that a backend can make.

use crate::{
    Add, AddResult, Backend, Capability, CleanBatch, Cleaned, IdentityCheck, Job, JobChange, JobCopy, Key, ListedJob,
    NewJob, Outcome, Purge, QueueName, ReplayEdits, Result, SetKeyTtl, Target, async_trait,
};
use std::sync::Arc;

/// The part of a backend that changes the server. Only [`Guarded`](crate::Guarded) calls it, with the targets of a plan.
///
/// Each change takes a [`Key`] or [`Job`] as it was read, and is applied only if that is still unchanged. For a job, this covers
/// its state, [`Job::version`], [`Job::started_at`] and [`Job::data_digest`].
#[async_trait]
pub trait Writer: Backend {
    /// Returns the record of this backend's reconnects.
    fn identity(&self) -> Arc<IdentityCheck>;

    /// Releases keys from their owners. `drop_deferred` also removes their deferred adds. [`Guarded`](crate::Guarded) rejects job IDs.
    async fn release(&self, _keys: &[Key], _drop_deferred: bool) -> Result<Vec<Outcome>> {
        Err(self.capabilities().unsupported(Capability::Release))
    }

    /// Returns released keys to their owners with their remaining TTL. Refuses keys that would be stuck, and does not restore deferred
    /// adds.
    async fn restore(&self, _keys: &[Key]) -> Result<Vec<Outcome>> {
        Err(self.capabilities().unsupported(Capability::Restore))
    }

    /// Applies the same change to each job. The caller has checked [`JobAction::refusal`](crate::JobAction::refusal).
    async fn change_jobs(&self, _jobs: &[Job], _change: JobChange) -> Result<Vec<Outcome>> {
        Err(self.capabilities().unsupported(Capability::ChangeJobs))
    }

    /// Works like [`Writer::change_jobs`]. A backend overrides it if it can check a target's consequences while it changes the job.
    async fn change_targets(&self, targets: &[Target<Job>], change: JobChange) -> Result<Vec<Outcome>> {
        let jobs: Vec<Job> = targets.iter().map(|target| target.job.clone()).collect();
        self.change_jobs(&jobs, change).await
    }

    /// Sends a job's add again, with these edits. The add is deduplicated like any other. The
    /// caller has checked [`JobAction::refusal`](crate::JobAction::refusal).
    async fn replay(&self, _job: &Job, _edits: &ReplayEdits) -> Result<AddResult> {
        Err(self.capabilities().unsupported(Capability::Replay))
    }

    /// Works like [`Writer::replay`], for an add that has [`Add::links`].
    async fn replay_add(&self, _add: &Add, _edits: &ReplayEdits) -> Result<AddResult> {
        Err(self.capabilities().unsupported(Capability::Replay))
    }

    /// Reads [`JobCopy::fields`] and [`JobCopy::data`]. Changes nothing.
    async fn stored_add(&self, _job: &Job) -> Result<(serde_json::Value, Option<Vec<u8>>)> {
        Err(self.capabilities().unsupported(Capability::Replay))
    }

    /// Works like [`Writer::replay`], without reading the job.
    async fn replay_copy(&self, _copy: &JobCopy, _edits: &ReplayEdits) -> Result<AddResult> {
        Err(self.capabilities().unsupported(Capability::Replay))
    }

    /// Sends the recorded adds of a flow again, parents first, and generates its generated IDs again. Returns each add's result.
    async fn replay_flow(&self, _adds: &[Add]) -> Result<Vec<AddResult>> {
        Err(self.capabilities().unsupported(Capability::Replay))
    }

    /// Removes a flow's jobs with their keys, unless one of them has changed or the flow has gained a job.
    async fn remove_flow(&self, _jobs: &[Job]) -> Result<Outcome> {
        Err(self.capabilities().unsupported(Capability::RemoveFlow))
    }

    /// Returns the add that runs a schedule once, out of turn, for [`Writer::replay_add`]. Changes nothing.
    async fn schedule_template(&self, _queue: &QueueName, _id: &str) -> Result<Add> {
        Err(self.capabilities().unsupported(Capability::RunSchedule))
    }

    /// Replaces a job's payload with JSON, unless the job or its payload has changed. [`Job::data`] is loaded, and the caller has
    /// checked [`JobAction::refusal`](crate::JobAction::refusal).
    async fn edit_data(&self, _job: &Job, _data: &str) -> Result<Outcome> {
        Err(self.capabilities().unsupported(Capability::EditData))
    }

    /// Adds a job, and creates the queue if necessary. The caller has checked that the payload is JSON.
    async fn add(&self, _queue: &QueueName, _job: &NewJob) -> Result<AddResult> {
        Err(self.capabilities().unsupported(Capability::Add))
    }

    /// Pauses or resumes a queue. Active jobs continue, and adds are still accepted.
    async fn set_paused(&self, _queue: &QueueName, _is_paused: bool) -> Result<()> {
        Err(self.capabilities().unsupported(Capability::Pause))
    }

    /// Sets the remaining time of a key, or removes its TTL.
    async fn set_key_ttl(&self, _change: &SetKeyTtl) -> Result<Outcome> {
        Err(self.capabilities().unsupported(Capability::Administer))
    }

    /// Deletes a schedule, and its next job if that is still delayed. [`Outcome::Stale`] means that it does not exist.
    async fn delete_schedule(&self, _queue: &QueueName, _id: &str) -> Result<Outcome> {
        Err(self.capabilities().unsupported(Capability::Administer))
    }

    /// Lists the jobs and schedules that a purge selects. Changes nothing.
    async fn purge_targets(&self, _queue: &QueueName, _purge: Purge) -> Result<(Vec<ListedJob>, Vec<String>)> {
        Err(self.capabilities().unsupported(Capability::Administer))
    }

    /// Removes the jobs that are still as they were listed, with their keys.
    async fn purge_jobs(&self, _queue: &QueueName, _purge: Purge, _jobs: &[ListedJob]) -> Result<Vec<Outcome>> {
        Err(self.capabilities().unsupported(Capability::Administer))
    }

    /// Deletes a queue's settings and keys. Except for [`Purge::Erase`], a queue with jobs or schedules is [`Outcome::Stale`].
    async fn delete_queue(&self, _queue: &QueueName, _purge: Purge) -> Result<Outcome> {
        Err(self.capabilities().unsupported(Capability::Administer))
    }

    /// Removes jobs from [`Backend::old_jobs`] as the server's own cleanup would, and releases their keys.
    async fn clean(&self, _batch: CleanBatch<'_>) -> Result<Cleaned> {
        Err(self.capabilities().unsupported(Capability::Clean))
    }
}
