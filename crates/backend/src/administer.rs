//! The changes that need [`Capability::Administer`]. Only the local server's queues have it.

use crate::{Backend, Capability, Cleaned, Cleanup, Guarded, Job, JobState, Key, Outcome, Plan, QueueName, Result};

/// Why a connection lacks [`Capability::Administer`].
pub const LOCAL_ONLY: &str = "This action is available only on the local broker.";

/// Sets the remaining time of a key, or removes its TTL.
#[derive(Debug)]
pub struct SetKeyTtl {
    pub key: Key,
    /// The remaining time, counted from [`Key::read_at`].
    pub ttl_ms: Option<u64>,
    /// The whole TTL, for a server that displays it. An undo restores both.
    pub full_ttl_ms: Option<i64>,
}

/// A schedule as a plan has read it.
#[derive(Clone, Debug)]
pub struct ListedSchedule {
    pub id: String,
    /// Opaque token that changes with the schedule's timing, payload and options, but not with its runs.
    pub version: String,
}

/// Only [`Guarded::plan_schedule_deletion`] creates one.
#[derive(Debug)]
#[non_exhaustive]
pub struct DeleteSchedule {
    pub queue: QueueName,
    pub schedule: ListedSchedule,
}

/// A removal that concerns a whole queue.
#[derive(Clone, Copy, Debug, PartialEq, Eq, strum::IntoStaticStr)]
#[strum(serialize_all = "lowercase")]
pub enum Purge {
    /// Removes the old jobs that no other work needs, however many there are. Only the local broker lists them this way.
    Clean(Cleanup),
    /// Removes the waiting and delayed jobs, except those that a flow, a schedule or a deferred add needs.
    Drain,
    /// Removes the jobs that no other queue needs and the schedules, and then the queue if it is empty.
    Obliterate,
    /// Removes the queue with everything that it has by then.
    Erase,
}

/// A job that a [`Purge`] selects.
#[derive(Clone, Debug)]
pub struct ListedJob {
    pub id: String,
    pub state: JobState,
    /// Opaque token for detecting changes to the job, its payload and its deferred add.
    pub version: String,
    pub holds_key: bool,
    pub has_deferred_add: bool,
    /// Whether the job adds its next run itself, without a schedule.
    pub repeats: bool,
    /// Whether the purge has to keep the job for other work.
    pub is_needed: bool,
    /// See [`RowLinks::is_tied`](crate::RowLinks::is_tied).
    pub is_tied: bool,
}

/// Only [`Guarded::plan_purge`] creates one.
#[derive(Debug)]
#[non_exhaustive]
pub struct PurgeQueue {
    pub queue: QueueName,
    pub purge: Purge,
    pub jobs: Vec<ListedJob>,
    pub schedules: Vec<ListedSchedule>,
    /// The number of selected jobs that other work still needs.
    pub kept: u64,
}

#[derive(Debug)]
pub struct Purged {
    pub jobs: Cleaned,
    pub schedules: u64,
    pub is_queue_deleted: bool,
}

impl Guarded {
    pub async fn set_key_ttl(&self, plan: Plan<SetKeyTtl>) -> Result<Outcome> {
        let change = self.open(plan, Capability::Administer).await?;
        self.write_one(Capability::Administer, self.backend.set_key_ttl(&change)).await
    }

    /// Returns the jobs that would be deleted with a schedule now.
    pub async fn schedule_deletions(&self, queue: &QueueName, id: &str) -> Result<Vec<Job>> {
        let mut jobs = self.read(self.backend.next_runs(queue, id)).await?;
        for job in &mut jobs {
            job.links.is_tied = true;
        }
        Ok(jobs)
    }

    /// Returns `None` if the queue has no such schedule.
    pub async fn plan_schedule_deletion(&self, queue: QueueName, id: &str) -> Result<Option<Plan<DeleteSchedule>>> {
        self.capabilities().require(Capability::Administer)?;
        let schedule = self.read(self.backend.listed_schedule(&queue, id)).await?;
        Ok(schedule.map(|schedule| self.plan(DeleteSchedule { queue, schedule })))
    }

    /// Returns [`Outcome::Stale`] if the schedule has changed or no longer exists.
    pub async fn delete_schedule(&self, plan: Plan<DeleteSchedule>) -> Result<Outcome> {
        let DeleteSchedule { queue, schedule } = self.open(plan, Capability::Administer).await?;
        self.write_one(Capability::Administer, self.delete_schedule_and_job(&queue, &schedule)).await
    }

    pub async fn plan_purge(&self, queue: QueueName, purge: Purge) -> Result<Plan<PurgeQueue>> {
        self.capabilities().require(Capability::Administer)?;
        let (mut jobs, schedules) = self.read(self.backend.purge_targets(&queue, purge)).await?;
        let kept = jobs.extract_if(.., |job| job.is_needed).count() as u64;
        Ok(self.plan(PurgeQueue { queue, purge, jobs, schedules, kept }))
    }

    /// Fails only if nothing was changed. A later error is in [`Cleaned::error`].
    pub async fn purge(&self, plan: Plan<PurgeQueue>) -> Result<Purged> {
        let capability = Capability::Administer;
        let PurgeQueue { queue, purge, jobs, schedules, kept } = self.open(plan, capability).await?;
        let outcomes = self.purge_listed(&queue, purge, &jobs).await?;
        let (mut jobs, mut deleted) = (Cleaned { kept, ..Cleaned::of_outcomes(&outcomes) }, 0);
        if matches!(purge, Purge::Clean(_) | Purge::Drain) || jobs.error.is_some() {
            return Ok(Purged { jobs, schedules: 0, is_queue_deleted: false });
        }
        let rest = async {
            for schedule in &schedules {
                let outcome = self.write_one(capability, self.delete_schedule_and_job(&queue, schedule)).await?;
                deleted += u64::from(outcome == Outcome::Applied);
            }
            self.write_one(capability, self.delete_empty_queue(&queue, purge)).await
        };
        let result = rest.await;
        let is_queue_deleted = result == Ok(Outcome::Applied);
        jobs.error = result.err();
        Ok(Purged { jobs, schedules: deleted, is_queue_deleted })
    }
}
