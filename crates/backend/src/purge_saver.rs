//! Saves the jobs of a purge, batch by batch. The local engine removes jobs faster than their copies reach the disk, so its next batch is
//! committed on another thread meanwhile. That is safe because the engine skips a job that has changed since the preview.

use crate::deletions::of_listed;
use crate::saved::ListOrder;
use crate::saving::{Saved, Uncommitted};
use crate::{Error, ErrorKind, Guarded, Job, ListedJob, Outcome, QueueName, Result};
use parking_lot::Mutex;
use std::borrow::Cow;
use std::collections::HashSet;
use tokio::task::JoinHandle;

pub(crate) struct PurgeSaver<'a> {
    backend: &'a Guarded,
    queue: &'a QueueName,
    /// The jobs whose batches have not been requested yet.
    rest: Mutex<&'a [ListedJob]>,
    /// The commit of the next batch.
    next: Mutex<Option<JoinHandle<Saved>>>,
    /// The previous batch. Settling it would have to wait for that commit.
    unsettled: Mutex<Option<(Saved, Result<Vec<Outcome>>)>>,
    /// The IDs of the jobs whose copies differ from their listed versions.
    edited: Mutex<HashSet<String>>,
}

impl<'a> PurgeSaver<'a> {
    pub(crate) fn new(backend: &'a Guarded, queue: &'a QueueName, jobs: &'a [ListedJob]) -> PurgeSaver<'a> {
        PurgeSaver {
            backend,
            queue,
            rest: Mutex::new(jobs),
            next: Mutex::default(),
            unsettled: Mutex::default(),
            edited: Mutex::default(),
        }
    }

    /// Returns once the batch's copies are on the disk. Batches must come in order, and all but the last must have the same size.
    pub(crate) async fn save(&self, batch: &[ListedJob]) -> Result<Saved> {
        let rest = *self.rest.lock();
        let rest = &rest[batch.len()..];
        *self.rest.lock() = rest;
        if self.next.lock().is_none() {
            self.start_commit(self.read(batch).await?);
        }
        let mut following = None;
        if self.backend.is_local_engine() && !rest.is_empty() {
            following = Some(self.read(&rest[..rest.len().min(batch.len())]).await?);
        }
        let saved = self.finish_commit().await;
        if let Some(following) = following {
            self.start_commit(following);
        }
        saved.ok_or_else(|| Error::new(ErrorKind::Other, "Saving the jobs failed with an internal error."))
    }

    /// Makes the edited jobs of a saved batch stale, even if their edits have since been reverted.
    pub(crate) fn invalidate_edited<'b>(&self, batch: &'b [ListedJob]) -> Cow<'b, [ListedJob]> {
        let edited = self.edited.lock();
        let mut jobs = Cow::Borrowed(batch);
        for (index, job) in batch.iter().enumerate() {
            if edited.contains(&job.id) {
                jobs.to_mut()[index].version.clear();
            }
        }
        jobs
    }

    pub(crate) fn settle(&self, saved: Saved, outcomes: Result<Vec<Outcome>>) {
        *self.unsettled.lock() = Some((saved, outcomes));
    }

    /// Settles the last batch, and discards the copies of a batch that was never sent.
    pub(crate) async fn finish(&self) {
        if let Some(unsent) = self.finish_commit().await {
            unsent.discard();
        }
    }

    async fn read(&self, batch: &[ListedJob]) -> Result<Uncommitted> {
        let mut jobs: Vec<Job> = batch.iter().map(|job| of_listed(self.queue, job)).collect();
        let copies = self.backend.read_batch(&mut jobs, ListOrder::NextLast).await?;
        for (job, listed) in jobs.iter().zip(batch) {
            if job.copied.as_ref().is_some_and(|copied| !copied.are_in(&listed.version)) {
                self.edited.lock().insert(job.id.clone());
            }
        }
        Ok(copies)
    }

    fn start_commit(&self, batch: Uncommitted) {
        *self.next.lock() = Some(tokio::task::spawn_blocking(move || batch.commit()));
    }

    async fn finish_commit(&self) -> Option<Saved> {
        let commit = self.next.lock().take();
        let saved = match commit {
            Some(commit) => commit.await.ok(),
            None => None,
        };
        if let Some((previous, outcomes)) = self.unsettled.lock().take() {
            previous.settle(outcomes.as_deref());
        }
        saved
    }
}
