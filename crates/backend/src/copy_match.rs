//! Compares a saved copy with what its server has now.

use crate::saved::JobCopy;
use crate::{Backend, BoxFuture, ErrorKind, Guarded, Job, Result};

/// Whether the server has the job that was copied.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CopyMatch {
    Same,
    /// A job has its ID and creation time, but differs from the copy. A program can set both itself, so this can be the edited job or a
    /// new one.
    Ambiguous,
    Absent,
}

impl Guarded {
    /// `current` is the job that has the ID of `saved` now.
    pub fn match_copy(&self, saved: &Job, current: &JobCopy) -> CopyMatch {
        if current.job.added_at != saved.added_at || current.job.queue != saved.queue {
            return CopyMatch::Absent;
        }
        if current.job.may_have_work_of(saved) || self.has_unique_id(current) {
            return CopyMatch::Same;
        }
        CopyMatch::Ambiguous
    }

    /// Returns whether the ID is a generated UUID. Redis numbers jobs instead, and starts again after an obliteration.
    fn has_unique_id(&self, copy: &JobCopy) -> bool {
        !self.system().is_on_redis()
            && copy.tie.is_none()
            && self.request_of_copy(copy, 0).is_ok_and(|request| request.job.id.is_none())
    }

    /// Looks for the job or deferred add that was copied.
    pub fn find_original<'a>(&'a self, copy: &'a JobCopy) -> BoxFuture<'a, Result<CopyMatch>> {
        Box::pin(async move {
            let job = Job { queue: self.queue_of_copy(&copy.job.queue), ..copy.job.clone() };
            if !copy.is_deferred_add {
                let Some(current) = self.read_copy(&job).await? else { return Ok(CopyMatch::Absent) };
                let has_other_options =
                    !self.backend.have_same_options(&current, copy) && !self.has_unique_id(&current);
                return Ok(match self.match_copy(&job, &current) {
                    CopyMatch::Same if has_other_options => CopyMatch::Ambiguous,
                    found => found,
                });
            }
            let key = match self.key(&job.queue.to_string(), job.key.as_deref().unwrap_or_default()).await {
                // The queue no longer exists.
                Err(error) if error.kind == ErrorKind::InvalidInput => None,
                key => key?,
            };
            let Some(key) = key.filter(|key| key.has_deferred_add) else { return Ok(CopyMatch::Absent) };
            let deferred = self.read(self.backend.read_deferred_add(&crate::deletions::of_key(&key))).await?;
            let is_same = deferred
                .is_some_and(|now| now.job.may_have_work_of(&job) && self.backend.have_same_options(&now, copy));
            Ok(if is_same { CopyMatch::Same } else { CopyMatch::Absent })
        })
    }
}
