//! The changes that a backend can make.

use crate::saved::{CopyRead, JobCopy};
use crate::{
    AddEdits, AddRequest, AddResult, Backend, Capability, CleanBatch, Cleaned, DeferredSearch, IdentityCheck, Intent,
    Job, JobChange, Key, ListedJob, ListedSchedule, LogSelection, OriginalAdd, Outcome, PreparedAdd, Purge, QueueName,
    Result, SearchBudget, SetKeyTtl, Target, async_trait,
};
use std::sync::Arc;

/// The part of a backend that changes the server. Only [`Guarded`](crate::Guarded) calls it, with the targets of a plan.
///
/// Each change takes a [`Key`] or [`Job`] as it was read, and is applied only if that is still unchanged. For a job, this covers
/// its state, [`Job::version`], [`Job::started_at`], [`Job::data_digest`] and [`Job::copied`].
#[async_trait]
pub trait Writer: Backend {
    /// Returns the record of this backend's reconnects.
    fn identity(&self) -> Arc<IdentityCheck>;

    /// Drops the cached searches for waiting jobs, so that a plan and its confirmation each find the newest ones.
    fn forget_links(&self) {}

    /// See [`Guarded::server_ids`](crate::Guarded::server_ids).
    fn server_ids(&self) -> Vec<String> {
        Vec::new()
    }

    /// Returns the size of each job's payload, or why the server cannot send it now. Changes nothing.
    async fn payload_sizes(&self, jobs: &[Job]) -> Result<Vec<Result<u64>>> {
        Ok(jobs.iter().map(|job| Ok(job.data.bytes().unwrap_or(0))).collect())
    }

    /// Returns how many of the first jobs to save and remove together. A server that is short of memory needs small steps, because each
    /// step frees the memory for reading the next copies. Changes nothing.
    async fn removal_limit(&self, jobs: &[Job]) -> Result<usize> {
        Ok(jobs.len())
    }

    /// Reads the jobs that now have these IDs. May stop early to limit memory, but not before the first. Changes nothing.
    async fn read_copies(&self, _jobs: &[Job]) -> Result<Vec<CopyRead>> {
        Err(self.capabilities().unsupported(Capability::Replay))
    }

    /// Reads the add that is deferred under a job's key. Changes nothing.
    async fn read_deferred_add(&self, _owner: &Job) -> CopyRead {
        Err(self.capabilities().unsupported(Capability::Replay))
    }

    /// Returns for each job whether it is listed as finished although a job with its ID is waiting. Changes nothing.
    async fn find_superseded(&self, jobs: &[Job]) -> Result<Vec<bool>> {
        Ok(vec![false; jobs.len()])
    }

    /// Searches for the deferred adds that would compete with a job of this queue for its custom ID. Changes nothing.
    async fn find_deferred_ids(&self, _queue: &QueueName, _search: &mut DeferredSearch) -> Result<()> {
        Ok(())
    }

    /// Adds a consequence to each completed job whose removal would harm the retry of a failed job. Changes nothing on the server.
    async fn note_failed_dependents(&self, _targets: &mut [Target<Job>], _budget: SearchBudget) -> Result<()> {
        Ok(())
    }

    /// Returns the jobs that [`Writer::delete_schedule`] would delete. Changes nothing.
    async fn next_runs(&self, _queue: &QueueName, _id: &str) -> Result<Vec<Job>> {
        Ok(Vec::new())
    }

    /// See [`Guarded::request_of_copy`](crate::Guarded::request_of_copy), which sets the queue.
    fn request_of_copy(&self, _copy: &JobCopy, _now: i64) -> Result<AddRequest> {
        Err(self.capabilities().unsupported(Capability::Replay))
    }

    /// Returns whether two copies have the same options, even if different front ends have saved them.
    fn have_same_options(&self, a: &JobCopy, b: &JobCopy) -> bool {
        a.options == b.options
    }

    /// Fails if the server is known to refuse a change, for example because the credentials allow only reading. Changes nothing.
    async fn check_intent(&self, _queue: &QueueName, _intent: Intent<'_>) -> Result<()> {
        Ok(())
    }

    /// Contacts the node that would now get a queue's changes, so that the server's IDs include that node.
    async fn reach_primary(&self, _queue: &QueueName) -> Result<()> {
        Ok(())
    }

    /// Releases keys from their owners. On Redis, `drop_deferred` also removes their deferred adds.
    /// [`Guarded`](crate::Guarded) rejects job IDs.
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

    /// Reads a page of a broker's add log, oldest first. Leaves out the adds whose name and options were not kept. Changes nothing.
    async fn logged_requests(&self, _selection: LogSelection<'_>) -> Result<Vec<OriginalAdd>> {
        Ok(Vec::new())
    }

    /// Reconstructs an add from what its job stores. Changes nothing.
    async fn rebuild_add(&self, _job: &Job, _with_data: bool) -> Result<OriginalAdd> {
        Err(self.capabilities().unsupported(Capability::Replay))
    }

    /// Applies edits to a request, and fails for everything that [`Writer::add`] is known to reject. Changes nothing.
    async fn prepare_add(&self, _base: &AddRequest, _edits: &AddEdits) -> Result<PreparedAdd> {
        Err(self.capabilities().unsupported(Capability::Add))
    }

    /// Returns whether an add's job ID is a number that the server would not turn into a string.
    async fn keeps_numeric_id(&self, _request: &AddRequest) -> Result<bool> {
        Ok(false)
    }

    /// Returns whether an add with `replace` leaves the key's owner in [`AddResult::former_owners`] instead of deleting it.
    async fn keeps_former_owner(&self) -> Result<bool> {
        Ok(false)
    }

    /// Identifies the current content of an add's [`Deletions`](crate::Deletions), for [`AddRequest::may_delete`]. Returns `None` if that
    /// condition cannot be checked. Changes nothing.
    async fn work_versions(&self, _jobs: &[Job]) -> Result<Option<Vec<String>>> {
        Ok(None)
    }

    /// Sends a request that has just been prepared, and creates the queue if necessary. Returns `None`, and changes nothing, if the add
    /// would delete work that [`AddRequest::may_delete`] does not list.
    async fn add(&self, _request: &AddRequest) -> Result<Option<AddResult>> {
        Err(self.capabilities().unsupported(Capability::Add))
    }

    /// Sends the logged adds of a flow in one step, with new IDs in place of the generated ones. A dry run only checks them.
    async fn add_flow(&self, _adds: &[OriginalAdd], _is_dry_run: bool) -> Result<Vec<AddResult>> {
        Err(self.capabilities().unsupported(Capability::Replay))
    }

    /// Removes a flow's jobs with their keys, unless one of them has changed or the flow has gained a job.
    async fn remove_flow(&self, _jobs: &[Job]) -> Result<Outcome> {
        Err(self.capabilities().unsupported(Capability::RemoveFlow))
    }

    /// Returns the add that runs a schedule once, out of turn. Changes nothing.
    async fn schedule_template(&self, _queue: &QueueName, _id: &str) -> Result<OriginalAdd> {
        Err(self.capabilities().unsupported(Capability::RunSchedule))
    }

    /// Replaces a job's payload with JSON, unless the job or its payload has changed. [`Job::data`] is loaded, and the caller has
    /// checked [`JobAction::refusal`](crate::JobAction::refusal).
    async fn edit_data(&self, _job: &Job, _data: &str) -> Result<Outcome> {
        Err(self.capabilities().unsupported(Capability::EditData))
    }

    /// Pauses or resumes a queue. Active jobs continue, and adds are still accepted.
    async fn set_paused(&self, _queue: &QueueName, _is_paused: bool) -> Result<()> {
        Err(self.capabilities().unsupported(Capability::Pause))
    }

    /// Sets the remaining time of a key, or removes its TTL.
    async fn set_key_ttl(&self, _change: &SetKeyTtl) -> Result<Outcome> {
        Err(self.capabilities().unsupported(Capability::Administer))
    }

    /// Returns `None` if the queue has no such schedule. Changes nothing.
    async fn listed_schedule(&self, _queue: &QueueName, _id: &str) -> Result<Option<ListedSchedule>> {
        Err(self.capabilities().unsupported(Capability::Administer))
    }

    /// Deletes a schedule, and its next job if that is still delayed. [`Outcome::Stale`] means that the schedule has changed or no longer
    /// exists. Returns `None`, and changes nothing, if `next_runs` are no longer the jobs to delete.
    async fn delete_schedule(
        &self,
        _queue: &QueueName,
        _schedule: &ListedSchedule,
        _next_runs: &[Job],
    ) -> Result<Option<Outcome>> {
        Err(self.capabilities().unsupported(Capability::Administer))
    }

    /// Lists the jobs and schedules that a purge selects. Changes nothing.
    async fn purge_targets(&self, _queue: &QueueName, _purge: Purge) -> Result<(Vec<ListedJob>, Vec<ListedSchedule>)> {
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
