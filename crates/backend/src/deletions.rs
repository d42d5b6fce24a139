//! Lists the jobs and deferred adds that each kind of plan deletes.

use crate::saved::{named_job, needs_copy};
use crate::{
    AddJob, ChangeJobs, CleanJobs, Consequence, Job, JobChange, JobState, Key, ListedJob, Loss, PurgeQueue, QueueName,
    ReleaseKeys, RemoveFlow, Target,
};

type Rows<'a> = Box<dyn Iterator<Item = Job> + Send + 'a>;

/// A plan that can delete work.
pub trait Deletions: Sync {
    /// Returns the deleted jobs. `links.has_deferred_add` is set if a deferred add is deleted too, or for a gone job instead.
    fn deletions(&self) -> Rows<'_>;

    /// Returns whether a deleted job is known to have a key, so that deduplication could keep it from coming back.
    fn can_undo_be_blocked(&self) -> bool {
        self.deletions().any(|job| job.links.has_deferred_add || (job.key.is_some() && needs_copy(job.state)))
    }
}

pub(crate) fn with_deferred_add(mut job: Job, has_deferred_add: bool) -> Job {
    job.links.has_deferred_add = has_deferred_add;
    job
}

fn with_tie(mut job: Job, is_tied: bool) -> Job {
    job.links.is_tied = is_tied;
    job
}

pub(crate) fn of_target(target: &Target<Job>) -> Job {
    with_deferred_add(target.job.clone(), target.consequences.contains(&Consequence::DeletesDeferredAdd))
}

pub(crate) fn of_listed(queue: &QueueName, job: &ListedJob) -> Job {
    with_deferred_add(with_tie(named_job(queue, &job.id, job.state), job.is_tied), job.has_deferred_add)
}

/// Returns the row that stands for a key's deferred add.
pub(crate) fn of_key(key: &Key) -> Job {
    let owner = key.owner.as_ref().map_or("", |owner| &owner.id);
    let job = Job { key: Some(key.key.clone()), ..named_job(&key.queue, owner, JobState::Gone) };
    with_deferred_add(job, key.has_deferred_add)
}

impl Deletions for Vec<Job> {
    fn deletions(&self) -> Rows<'_> {
        Box::new(self.iter().cloned())
    }
}

impl Deletions for ChangeJobs {
    fn deletions(&self) -> Rows<'_> {
        let targets = if self.change == JobChange::Remove { &self.targets[..] } else { &[] };
        Box::new(targets.iter().map(of_target))
    }
}

impl Deletions for CleanJobs {
    fn deletions(&self) -> Rows<'_> {
        Box::new(self.targets.iter().map(of_target))
    }
}

impl Deletions for PurgeQueue {
    fn deletions(&self) -> Rows<'_> {
        Box::new(self.jobs.iter().map(|job| of_listed(&self.queue, job)))
    }

    fn can_undo_be_blocked(&self) -> bool {
        self.jobs.iter().any(|job| job.has_deferred_add || (job.holds_key && needs_copy(job.state)))
    }
}

impl Deletions for RemoveFlow {
    fn deletions(&self) -> Rows<'_> {
        Box::new(self.jobs.iter().map(|job| {
            // The first step of a bunqueue chain has no tie, but every job of a BullMQ flow has one.
            let is_tied = job.links.is_tied || job.queue.prefix.is_some();
            with_deferred_add(with_tie(job.clone(), is_tied), self.with_deferred_add.contains(&job.id))
        }))
    }
}

impl Deletions for ReleaseKeys {
    fn deletions(&self) -> Rows<'_> {
        let keys = if self.drop_deferred { &self.keys[..] } else { &[] };
        Box::new(keys.iter().map(of_key))
    }
}

impl Deletions for AddJob {
    fn deletions(&self) -> Rows<'_> {
        let held = self.prediction.held.as_ref();
        let with_its_tie = |job: Job| {
            let is_tied = self.prediction.tied_jobs.contains(&job.id);
            with_tie(job, is_tied)
        };
        Box::new(self.prediction.losses.iter().filter_map(move |loss| match loss {
            Loss::Owner(_) | Loss::OwnerUnderRule(_) => {
                // BullMQ also replaces a delayed job that has only reused the owner's ID.
                let state = Some(held?.owner.as_ref()?.state).filter(|state| state.is_unfinished());
                let owner = Job { state: state.unwrap_or(JobState::Delayed), ..of_key(held?) };
                Some(with_its_tie(owner))
            }
            Loss::DeferredAdd(_) => held.map(of_key),
            Loss::FinishedJob(id, state, queue) => Some(with_its_tie(named_job(queue, id, *state))),
            Loss::OrphanedDeferredAdd => {
                let row =
                    Job { key: self.prediction.add.key.clone(), ..named_job(&self.request.queue, "", JobState::Gone) };
                Some(with_deferred_add(row, true))
            }
            Loss::KeyTtl => None,
        }))
    }

    /// The undo replaces the add's own job.
    fn can_undo_be_blocked(&self) -> bool {
        false
    }
}
