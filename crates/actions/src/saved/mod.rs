//! Finds the saved copies of removed jobs, and adds them again (docs/removed-jobs.md).

mod bring_back;
mod cautions;
mod erase;
mod lineage;
mod local;
mod missing;
mod original_adds;
mod presence;
mod progress;
mod repetition;
mod reservations;
mod send;
mod shared_key;
pub mod text;

pub use bring_back::{BringBack, SkipReason, SkippedJob};
pub use erase::Erasure;
pub use local::{LocalReplay, is_local_source, local_queue};
pub use missing::{explain_missing, queues_with_copies, suggest_other_address};
pub use progress::Progress;
pub use send::failover_since_preview;

use onceover_activity::saved::{Archive, SavedJob, SavedQueue, Selection, ServerKey};
use onceover_backend::{BoxFuture, Error, ErrorKind, Guarded, Job, JobDetail, QueueName, QueueSystem, Result};
use onceover_connect::ServerUrl;
use onceover_views::text::plan::joined;
use std::collections::BTreeMap;
use std::sync::Arc;

/// A lookup reads the whole job, and an open drawer repeats it. For a larger job, only a preview looks.
const LOSS_CHECK_BYTES_MAX: u64 = 64 * 1024;

/// Converts an error of the file.
pub fn storage(message: String) -> Error {
    Error::new(ErrorKind::Other, message)
}

pub fn server_key(url: &ServerUrl, ids: Vec<String>) -> ServerKey {
    let (address, database) = url.normalized();
    ServerKey { address, database, ids }
}

/// Returns the part of a broker that has a copy's queue. On other servers, that is the default.
pub fn system_of(queue: &QueueName) -> QueueSystem {
    if queue.prefix.is_some() { QueueSystem::default() } else { QueueSystem::split_local_id(&queue.name).0 }
}

/// Selects a server's copies in the queues that a typed name can mean, or in all queues.
pub fn select(archive: &Archive, typed: Option<&str>) -> Result<Selection> {
    let queues = with_name(archive.queues().map_err(storage)?, typed);
    Ok(Selection { queues, ..Selection::default() })
}

fn with_name(mut queues: Vec<SavedQueue>, typed: Option<&str>) -> Vec<SavedQueue> {
    if let Some(typed) = typed {
        // Only the queues of an Onceover broker have local IDs, and those have no prefix.
        let has_local_id = |name: &QueueName| name.prefix.is_none() && QueueSystem::selects(typed, &name.name);
        queues.retain(|queue| queue.name.match_name(typed).is_some() || has_local_id(&queue.name));
    }
    queues
}

/// Selected copies, with the backends that have their queues.
pub struct Copies {
    pub archive: Arc<Archive>,
    pub selection: Selection,
    pub backends: BTreeMap<QueueSystem, Guarded>,
}

impl Copies {
    fn backend(&self, queue: &QueueName) -> Result<&Guarded> {
        let unreachable = || {
            Error::new(
                ErrorKind::Forbidden,
                format!("This connection cannot reach queue {queue}. Use the address with which you removed the jobs."),
            )
        };
        self.backends.get(&system_of(queue)).ok_or_else(unreachable)
    }

    /// Asks the server about the removals without a known outcome. A job that cannot be checked stays listed as unconfirmed.
    pub fn check_unsettled(&self) -> BoxFuture<'_, Result<()>> {
        Box::pin(async move {
            let mut before = i64::MAX;
            loop {
                let page = self.archive.unsettled(&self.selection, before).map_err(storage)?;
                let Some(last) = page.last() else { return Ok(()) };
                before = last.number;
                let mut checks = Vec::new();
                for job in &page {
                    let Ok(backend) = self.backend(&job.copy.job.queue) else { continue };
                    match backend.find_original(&job.copy).await {
                        Ok(found) => checks.push((job, found)),
                        Err(error) if error.kind == ErrorKind::Unreachable => return Err(error),
                        Err(_) => {}
                    }
                }
                self.archive.record_checks(&self.selection, &checks).map_err(storage)?;
            }
        })
    }

    /// Returns what a user must know about a copy, beyond its job.
    pub async fn notes(&self, saved: &SavedJob) -> Option<String> {
        joined(text::notes(saved).into_iter().chain(self.loss_note(saved).await))
    }

    /// Says if a job that came back is missing on a server that may have lost writes. Returns `None` if the lookup fails.
    async fn loss_note(&self, saved: &SavedJob) -> Option<String> {
        if (saved.is_verified && !saved.has_new_node) || saved.copy.bytes() > LOSS_CHECK_BYTES_MAX {
            return None;
        }
        let is_missing = presence::is_missing(self, saved).await.ok()?;
        is_missing.then(|| format!("{}. It may have run, or been lost in a failover or restart.", text::MISSING))
    }

    /// See [`Archive::page`].
    pub fn page(&self, before: i64) -> Result<Vec<SavedJob>> {
        self.archive.page(&self.selection, before).map_err(storage)
    }

    pub fn newest(&self) -> Result<Option<SavedJob>> {
        Ok(self.page(i64::MAX)?.into_iter().next())
    }

    pub fn get(&self, number: i64) -> Result<Option<SavedJob>> {
        let selection = Selection { number: Some(number), ..self.selection.clone() };
        Ok(self.archive.page(&selection, i64::MAX).map_err(storage)?.pop())
    }
}

/// Returns the copies of a job that a broker's add log lists as removed.
pub fn copies_of_logged(archive: &Archive, selection: &Selection, job: &Job) -> Result<Vec<SavedJob>> {
    let mut copies = Vec::new();
    for number in archive.numbers_of(selection, std::slice::from_ref(job)).map_err(storage)? {
        let one = Selection { number: Some(number), ..selection.clone() };
        copies.extend(archive.page(&one, i64::MAX).map_err(storage)?);
    }
    Ok(copies)
}

/// Returns whether [`copies_of_logged`] finds a copy, without loading its payload.
pub fn has_copy_of_logged(archive: &Archive, selection: &Selection, job: &Job) -> Result<bool> {
    for number in archive.numbers_of(selection, std::slice::from_ref(job)).map_err(storage)? {
        if archive.count(&Selection { number: Some(number), ..selection.clone() }).map_err(storage)? > 0 {
            return Ok(true);
        }
    }
    Ok(false)
}

pub fn detail(saved: &SavedJob) -> JobDetail {
    JobDetail::of_removed(saved.row(), saved.copy.options.as_str().into())
}

/// Returns the last job that a change has saved, and whether any of its jobs may be brought back.
pub fn last_saved(archive: &Archive) -> Option<(Job, bool)> {
    if archive.receipt().saved == 0 {
        return None;
    }
    let selection = Selection { change: Some(archive.change.clone()), ..select(archive, None).ok()? };
    let last = archive.page(&selection, i64::MAX).ok()?.into_iter().next()?;
    Some((last.copy.job, archive.last_undoable_change(&selection).ok()?.is_some()))
}
