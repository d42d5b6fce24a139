//! Saves the copies of one batch of jobs: reads them, commits them, and records which of the jobs were deleted.

use crate::saved::{
    COPY_BYTES_MAX, CopyMatch, CopyRead, CopyStore, Fate, JobCopy, LateCopy, ListOrder, Unsaved, current_store,
    deferred_id, needs_copy,
};
use crate::{Backend, BoxFuture, Error, ErrorKind, Guarded, Job, Outcome, Result, interrupt};
use std::borrow::Cow;
use std::sync::Arc;

/// Copies are committed once they have this many bytes, even if their batch has more jobs.
const UNCOMMITTED_BYTES_MAX: u64 = COPY_BYTES_MAX / 2;

/// The copies of one batch. Unless they are settled, their next reader asks the server whether the jobs still exist.
pub struct Saved {
    pub(crate) store: Option<Arc<dyn CopyStore>>,
    /// The index of a deleted job, with the number of its copy or the reason why it has none.
    pub(crate) copies: Vec<(usize, Result<i64, Unsaved>)>,
}

impl Saved {
    /// Records the outcome of each job, in the order in which the jobs were given.
    pub fn settle(self, outcomes: Result<&[Outcome], &Error>) {
        let Some(store) = self.store.clone() else { return };
        self.record_fates(outcomes);
        let applied = outcomes.unwrap_or_default().iter().filter(|outcome| **outcome == Outcome::Applied);
        store.record_progress(applied.count() as u64);
    }

    /// Works like [`Saved::settle`], but does not count the jobs as the change's progress.
    pub(crate) fn record_fates(self, outcomes: Result<&[Outcome], &Error>) {
        let Some(store) = self.store else { return };
        let fate = |index: usize| match outcomes.map(|outcomes| outcomes.get(index)) {
            Ok(Some(Outcome::Applied)) => Fate::Removed,
            Ok(Some(Outcome::Unknown(_)) | None) | Err(Error { kind: ErrorKind::Unconfirmed, .. }) => Fate::Unknown,
            Ok(Some(_)) | Err(_) => Fate::Kept,
        };
        store.settle(self.copies.into_iter().map(|(index, copy)| (copy, fate(index))).collect());
    }

    /// Counts jobs that the same command has deleted without copies.
    pub fn record_unsaved(&self, jobs: usize, cause: &str) {
        if let Some(store) = self.store.as_ref().filter(|store| store.retention().is_some()) {
            store.settle(vec![(Err(Unsaved { id: None, cause: cause.to_owned() }), Fate::Removed); jobs]);
        }
    }

    /// Returns the outcome of a failed job whose ID a deferred add will take. The server deletes it once `owner` has finished.
    pub fn defer_deletion(&self, failed: &Job, owner: &str) -> Outcome {
        if let Some(store) = self.store.as_ref().filter(|store| store.retention().is_some()) {
            store.record_owner(failed, owner);
        }
        Outcome::Unknown(String::new())
    }

    /// Deletes the copies, because their removal was not applied.
    pub fn discard(self) {
        if let Some(store) = self.store {
            store.settle(self.copies.into_iter().map(|(_, copy)| (copy, Fate::Kept)).collect());
        }
    }

    /// Settles jobs that share one outcome.
    pub(crate) fn settle_together(self, jobs: usize, outcome: Result<Outcome>) -> Result<Outcome> {
        self.settle(outcome.clone().map(|outcome| vec![outcome; jobs]).as_deref());
        outcome
    }
}

/// The copies of one batch, of which the last are still in memory.
pub(crate) struct Uncommitted {
    saved: Saved,
    copies: Vec<JobCopy>,
    /// The index of each copy's job.
    indexes: Vec<usize>,
    bytes: u64,
    order: ListOrder,
    /// The server's time.
    now: i64,
}

impl Uncommitted {
    /// Blocks until the copies are on the disk.
    pub(crate) fn commit(mut self) -> Saved {
        self.flush();
        self.saved
    }

    fn flush(&mut self) {
        if let Some(store) = &self.saved.store
            && !self.copies.is_empty()
        {
            let numbers = store.save(&self.copies, self.order, self.now);
            for ((index, copy), number) in self.indexes.drain(..).zip(&self.copies).zip(numbers) {
                self.saved.copies.push((index, number.map_err(|cause| Unsaved::new(&copy.job.id, cause))));
            }
        }
        self.copies.clear();
        self.bytes = 0;
    }

    fn push(&mut self, backend: &Guarded, index: usize, id: Option<&str>, read: CopyRead) -> Result<()> {
        let unsaved = |cause: String| (index, Err(Unsaved { id: id.map(str::to_owned), cause }));
        match read {
            Ok(Some(mut copy)) => {
                copy.job.queue = backend.saved_name(copy.job.queue);
                self.bytes += copy.bytes();
                self.indexes.push(index);
                self.copies.push(copy);
            }
            Ok(None) => self.saved.copies.push(unsaved("The server no longer had the payload.".to_owned())),
            Err(error) if is_fatal(&error) => return Err(error),
            Err(error) => self.saved.copies.push(unsaved(error.message)),
        }
        if self.bytes > UNCOMMITTED_BYTES_MAX {
            self.flush();
        }
        Ok(())
    }
}

impl Guarded {
    /// Reads the copies of the [`Deletions`](crate::Deletions) in `jobs`, and sets [`Job::copied`], so that a later change
    /// makes a job stale. Fails if the server does not respond.
    pub(crate) fn read_batch<'a>(
        &'a self,
        jobs: &'a mut [Job],
        order: ListOrder,
    ) -> BoxFuture<'a, Result<Uncommitted>> {
        Box::pin(async move {
            let mut batch = Uncommitted {
                saved: Saved { store: current_store().ok(), copies: Vec::new() },
                copies: Vec::with_capacity(jobs.len()),
                indexes: Vec::new(),
                bytes: 0,
                // Only Redis lists jobs in the order in which they run.
                order: if self.system().is_on_redis() { order } else { ListOrder::Unknown },
                now: 0,
            };
            for job in jobs.iter_mut().filter(|job| job.links.has_deferred_add) {
                job.copied.get_or_insert_default().deferred_add = Some(String::new());
            }
            if jobs.iter().any(|job| needs_copy(job.state) || job.links.has_deferred_add)
                && current_store()?.retention().is_some()
                && let Err(error) = interrupt::cancelable(self.read_into(&mut batch, jobs)).await
            {
                batch.saved.discard();
                return Err(error);
            }
            Ok(batch)
        })
    }

    /// Saves a job that an add has found in its way, and then asks the server whether it is gone. Returns whether its copy remains.
    pub(crate) async fn save_late_copy(&self, late: LateCopy) -> bool {
        let Some(store) = current_store().ok().filter(|store| store.retention().is_some()) else { return false };
        let LateCopy { job, read, now } = late;
        let number = match &read {
            Ok(copy) => store.save(copy.as_slice(), ListOrder::Unknown, now).pop(),
            Err(error) => Some(Err(error.message.clone())),
        };
        let Some(number) = number else { return false };
        let copy = read.ok().flatten().unwrap_or(JobCopy { job, ..JobCopy::default() });
        let fate = match self.find_original(&copy).await {
            Ok(CopyMatch::Same) => Fate::Kept,
            Ok(CopyMatch::Absent) => Fate::Removed,
            Ok(CopyMatch::Ambiguous) | Err(_) => Fate::Unknown,
        };
        let is_stored = number.is_ok() && fate != Fate::Kept;
        store.settle(vec![(number.map_err(|cause| Unsaved::new(&copy.job.id, cause)), fate)]);
        is_stored
    }

    async fn read_into(&self, batch: &mut Uncommitted, jobs: &mut [Job]) -> Result<()> {
        let indexes: Vec<usize> = (0..jobs.len()).filter(|index| needs_copy(jobs[*index].state)).collect();
        if indexes.is_empty() {
            batch.now = self.now().await?;
        }
        let mut unread = &indexes[..];
        let mut size = self.removal_batch_size();
        while !unread.is_empty() {
            let selected = select(jobs, &unread[..unread.len().min(size)]);
            let reads = self.read_copies(&selected).await;
            let reads = match reads {
                Err(error) if is_fatal(&error) => return Err(error),
                // The error may concern only one job, or may have passed.
                Err(_) if size > 1 => {
                    size = 1;
                    continue;
                }
                reads => reads.unwrap_or_else(|error| vec![Err(error)]),
            };
            // This time links a copy to its add in a broker's log, so it must not be earlier than the read.
            batch.now = self.now().await?;
            let (read_indexes, rest) = unread.split_at(reads.len());
            unread = rest;
            for (index, read) in read_indexes.iter().zip(reads) {
                if let Ok(Some(copy)) = &read
                    && !copy.version.is_empty()
                {
                    jobs[*index].copied.get_or_insert_default().job.clone_from(&copy.version);
                }
                batch.push(self, *index, Some(&jobs[*index].id), read)?;
            }
        }
        for (index, job) in jobs.iter_mut().enumerate() {
            if job.links.has_deferred_add {
                let read = self.read(self.backend.read_deferred_add(job)).await;
                if let Ok(Some(copy)) = &read {
                    job.copied.get_or_insert_default().deferred_add = Some(copy.version.clone());
                }
                batch.push(self, index, job.key.as_deref().map(deferred_id).as_deref(), read)?;
            }
        }
        Ok(())
    }
}

fn is_fatal(error: &Error) -> bool {
    matches!(error.kind, ErrorKind::Unreachable | ErrorKind::ServerChanged)
}

/// Returns the jobs at these ascending indexes, which are usually consecutive.
fn select<'a>(jobs: &'a [Job], indexes: &[usize]) -> Cow<'a, [Job]> {
    match *indexes {
        [first, .., last] if last - first + 1 == indexes.len() => Cow::Borrowed(&jobs[first..=last]),
        _ => indexes.iter().map(|index| jobs[*index].clone()).collect(),
    }
}
