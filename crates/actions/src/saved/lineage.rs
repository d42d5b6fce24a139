//! Links the copies of the same work. A job that has come back can be removed again, and after a restore, so can the original job.

use super::{Copies, storage};
use onceover_activity::saved::{Returned, SavedJob, Selection};
use onceover_backend::{Job, Result};

/// How many of the copies that have come back with one key or ID are compared with a job.
const COMPARED_COPIES_MAX: usize = 20;

/// Reads a copy of any change.
fn get(copies: &Copies, number: i64) -> Result<Option<SavedJob>> {
    let selection = Selection { number: Some(number), queues: copies.selection.queues.clone(), ..Selection::default() };
    Ok(copies.archive.page(&selection, i64::MAX).map_err(storage)?.pop())
}

/// Returns the newest later copy that has the ID under which a job came back, and the same work.
pub(super) fn next_copy(copies: &Copies, saved: &SavedJob) -> Result<Option<SavedJob>> {
    let Some(id) = saved.replayed_as.clone() else { return Ok(None) };
    let job = &saved.copy.job;
    let mut selection = Selection { id: Some(id), queues: copies.selection.queues.clone(), ..Selection::default() };
    selection.queues.retain(|queue| queue.name == job.queue);
    for later in copies.archive.page(&selection, i64::MAX).map_err(storage)? {
        // A job that came back has no tie, and a copy with one could not be brought back instead.
        if later.number > saved.number
            && later.is_confirmed
            && later.copy.tie.is_none()
            && is_same_job(&later.copy.job, job, saved.replay_added_at)
        {
            return Ok(Some(later));
        }
    }
    Ok(None)
}

/// Returns whether a job with the right ID can be the one that brought `saved` back, which was created at `added_at` if that is known.
pub(super) fn is_same_job(found: &Job, saved: &Job, added_at: Option<i64>) -> bool {
    let has_other_time = added_at.zip(found.added_at).is_some_and(|(recorded, found)| recorded != found);
    !has_other_time && found.may_have_work_of(saved)
}

/// Returns the copies from which the job of `saved` has come back, ending with the one of the original job.
pub(super) fn earlier_copies(copies: &Copies, saved: &SavedJob, returned: &Returned) -> Result<Vec<SavedJob>> {
    let mut earlier: Vec<SavedJob> = Vec::new();
    while let Some(previous) = previous_copy(copies, earlier.last().unwrap_or(saved), returned)? {
        earlier.push(previous);
    }
    Ok(earlier)
}

fn previous_copy(copies: &Copies, saved: &SavedJob, returned: &Returned) -> Result<Option<SavedJob>> {
    let job = &saved.copy.job;
    for &number in returned.with_new_id_of(job).iter().rev().filter(|number| **number < saved.number) {
        if let Some(earlier) = get(copies, number)?
            && is_same_job(job, &earlier.copy.job, earlier.replay_added_at)
        {
            return Ok(Some(earlier));
        }
    }
    Ok(None)
}

/// Returns the other copies of the same work that have come back, and whose new jobs have not been removed since. They exist only if a
/// server has lost a removal, and the job was then removed a second time. `earlier` are the [`earlier_copies`] of `saved`.
pub(super) fn returned_twins(
    copies: &Copies,
    saved: &SavedJob,
    earlier: &[SavedJob],
    returned: &Returned,
) -> Result<Vec<SavedJob>> {
    let mut twins = Vec::new();
    for own in earlier.iter().chain([saved]).filter(|own| own.copy.job.added_at.is_some()) {
        let job = &own.copy.job;
        for &number in returned.copies_of(job).iter().filter(|number| **number != own.number) {
            let Some(mut twin) = get(copies, number)? else { continue };
            if twin.change == own.change || !twin.copy.job.may_have_work_of(job) {
                continue;
            }
            while let Some(later) = next_copy(copies, &twin)? {
                twin = later;
            }
            let is_own = twin.number == saved.number || earlier.iter().any(|own| own.number == twin.number);
            if twin.replayed_as.is_some() && !is_own {
                twins.push(twin);
            }
        }
    }
    Ok(twins)
}

/// Returns whether a job with the same key or custom ID, and with a later original add, has come back and has not been removed since.
pub(super) fn is_newer_job_back(
    copies: &Copies,
    saved: &SavedJob,
    custom_id: Option<&str>,
    returned: &Returned,
) -> Result<bool> {
    let first_added_at = |saved: &SavedJob| -> Result<Option<i64>> {
        Ok(earlier_copies(copies, saved, returned)?.last().unwrap_or(saved).copy.job.added_at)
    };
    for numbers in returned.with_identity_of(&saved.copy.job, custom_id) {
        let Some(added_at) = first_added_at(saved)? else { return Ok(false) };
        for &number in numbers.iter().rev().take(COMPARED_COPIES_MAX) {
            if let Some(other) = get(copies, number)?
                && first_added_at(&other)? > Some(added_at)
                && next_copy(copies, &other)?.is_none()
            {
                return Ok(true);
            }
        }
    }
    Ok(false)
}
