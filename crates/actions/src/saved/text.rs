//! What previews, results and lists say about saved copies.

use super::storage;
use onceover_activity::Entry;
use onceover_activity::saved::{Archive, Erased, Receipt, SavedJob, Selection};
use onceover_backend::saved::Tie;
use onceover_backend::{Deletions, Guarded, Result};
use onceover_views::api::view::CopiesNote;
use onceover_views::query::limits::SAMPLE_ROWS;
use onceover_views::text::key::millis;
use onceover_views::text::plan::joined;
use onceover_views::text::shell;
use onceover_views::text::words::{code, count, duration, plural};

pub const UNVERIFIED: &str = "Cannot confirm that the copy comes from this server. The server may have restarted, or its address may now lead to another one.";
pub const UNCONFIRMED: &str =
    "Onceover has no confirmation of the removal, so a worker may have run or edited the job instead.";
pub(super) const MISSING: &str = "The server no longer has that job with this payload";
/// The released keys that a list of activity entries describes.
const SHOWN_KEYS_MAX: usize = 3;
const ADVISED_ID_BYTES_MAX: usize = 200;

/// Says what a plan will save. Returns `None` if it deletes no job.
pub async fn forecast(backend: &Guarded, plan: &dyn Deletions) -> Option<CopiesNote> {
    let forecast = backend.forecast_copies(plan).await;
    let mut sentences = Vec::new();
    match (&forecast.cause, forecast.unsaved) {
        (_, 0) => {}
        (Some(cause), jobs) => sentences.push(format!("{} cannot be saved. {cause}", plural(jobs, "job"))),
        (None, _) => sentences.push("Saved copies are turned off, so none is made.".to_owned()),
    }
    match (forecast.retention, forecast.saved) {
        (None, _) | (_, 0) => {}
        (Some(period), 1) if forecast.unsaved + forecast.completed == 0 => {
            sentences.push(format!("A copy will be kept {period}."))
        }
        (Some(period), jobs) => sentences.push(format!("{} will be kept {period}.", copies_of(jobs))),
    }
    if forecast.saved > 0 && plan.can_undo_be_blocked() {
        sentences.push("An undo can skip a job if another job has the same key.".to_owned());
    }
    if forecast.tied > 0 {
        let jobs = plural(forecast.tied, "job");
        sentences
            .push(format!("{jobs} of a flow, schedule or group cannot be brought back. The copy can still be read."));
    }
    if forecast.completed > 0 {
        sentences.push("Completed jobs are not saved.".to_owned());
    }
    Some(CopiesNote { text: joined(sentences)?, is_warning: forecast.cause.is_some() })
}

fn copies_of(jobs: u64) -> String {
    format!("{} of {}", if jobs == 1 { "A copy" } else { "Copies" }, plural(jobs, "job"))
}

/// Says how a change has deleted other work than it had previewed or saved.
pub fn receipt_warning(receipt: &Receipt) -> Option<String> {
    let mut sentences = Vec::new();
    if !receipt.changed_late.is_empty() {
        let fate = if receipt.saved > 0 && receipt.unsaved == 0 { "removed and saved" } else { "removed" };
        sentences.push(format!(
            "Another client changed {}, or reused the ID, after the last check. The newer version was {fate}.",
            named_jobs(&receipt.changed_late)
        ));
    }
    if !receipt.unchecked.is_empty() && receipt.saved > 0 {
        sentences.push(format!(
            "Onceover cannot tell whether another client changed {} at the moment of removal. The saved copy would lack such a change.",
            named_jobs(&receipt.unchecked)
        ));
    }
    if let Some(cause) = &receipt.cause {
        sentences.push(format!("No copy was saved of {}. {cause}", plural(receipt.unsaved, "removed job")));
    }
    if !receipt.unsaved_ids.is_empty() {
        sentences.push(format!("IDs not saved: {}.", listed_ids(&receipt.unsaved_ids, receipt.unsaved)));
    }
    joined(sentences)
}

/// Says how many of a change's copies cannot be brought back.
pub fn tied_note(archive: &Archive) -> Option<String> {
    let tied = archive.count_tied().ok().filter(|tied| *tied > 0)?;
    Some(format!("{} belonged to a flow, schedule or group, and cannot be brought back.", plural(tied, "saved job")))
}

fn named_jobs(ids: &[String]) -> String {
    let noun = if ids.len() == 1 { "job" } else { "jobs" };
    format!("{noun} {}", listed_ids(ids, ids.len() as u64))
}

/// Lists the first of `total` jobs, and counts the rest.
fn listed_ids(ids: &[String], total: u64) -> String {
    let shown: Vec<String> = ids.iter().take(SAMPLE_ROWS).map(|id| code(id)).collect();
    let more = total - shown.len() as u64;
    let others = if more > 0 { format!(" and {} more", count(more)) } else { String::new() };
    format!("{}{others}", shown.join(", "))
}

/// Returns the flags that select one job of a copy's change. The job's ID alone would select a later job that has reused it.
pub(super) fn selection(saved: &SavedJob) -> String {
    flags_of_copy(&saved.change, &saved.copy.job.id)
}

pub(super) fn flags_of_copy(change: &str, id: &str) -> String {
    let is_printable = id.len() <= ADVISED_ID_BYTES_MAX && !id.starts_with('-') && !id.contains('`');
    format!("--change {change} --removed {}", shell::quote(if is_printable { id } else { "ID" }))
}

/// Names the changes if a selection has only a job's ID, and several have removed a job with that ID.
pub(super) fn reused_id(archive: &Archive, selection: &Selection) -> Result<Option<String>> {
    if selection.id.is_none() || selection.change.is_some() {
        return Ok(None);
    }
    let changes = archive.changes(&Selection { number: None, ..selection.clone() }).map_err(storage)?;
    let listed = listed_ids(&changes, changes.len() as u64);
    Ok((changes.len() > 1)
        .then(|| format!("Several changes removed a job with this ID. From the newest, they are {listed}.")))
}

/// Says that a job's ID has selected the newest of several copies.
pub fn older_copies(archive: &Archive, selection: &Selection) -> Result<Option<String>> {
    let mut selection = selection.clone();
    // Queues with different prefixes can share the typed name.
    if selection.id.is_some()
        && let Some(selected) = archive.page(&selection, i64::MAX).map_err(storage)?.first()
    {
        selection.queues.retain(|queue| queue.name == selected.copy.job.queue);
    }
    let reused = reused_id(archive, &selection)?;
    Ok(reused.map(|text| text + " The newest copy is selected. To select another, also pass its change."))
}

/// Says that the list and the undo of a whole change lack the jobs that have no copy.
pub fn unsaved_note(archive: &Archive, change: &str) -> Result<Option<String>> {
    let jobs = archive.count_unsaved(change).map_err(storage)?;
    let note = format!("The removal also deleted {} without a copy, so its undo is incomplete.", plural(jobs, "job"));
    Ok((jobs > 0).then_some(note))
}

/// Leaves out the error.
pub fn erased(erased: &Erased) -> String {
    let end = if erased.error.is_some() { ", and then stopped." } else { "." };
    format!("Erased {}{end}", plural(erased.jobs, "saved job"))
}

pub fn tie_refusal(tie: Tie) -> String {
    format!(
        "The job belonged to a {tie}, so it cannot be added again on its own. Its payload can still be read and copied."
    )
}

pub fn replayed(saved: &SavedJob) -> Option<String> {
    match (&saved.replayed_as, saved.replays) {
        (_, 0) => None,
        _ if saved.was_deferred() => {
            Some("The job was already brought back as a deferred add, which a later add can overwrite or the server can still reject.".to_owned())
        }
        (Some(job), 1) => Some(format!("The job was already brought back as job {}.", code(job))),
        (Some(job), times) => Some(format!(
            "The job was already brought back {times} times, most recently as job {}. Onceover looks only for that job.",
            code(job)
        )),
        (None, _) => Some("The job may already have been brought back, but that add was not confirmed.".to_owned()),
    }
}

pub fn replayed_by(seq: u64) -> String {
    format!("Add #{seq} has already replayed the job.")
}

/// Returns the part of [`Copies::notes`](super::Copies::notes) that needs no request.
pub(super) fn notes(saved: &SavedJob) -> Option<String> {
    let facts = [
        (saved.copy.is_deferred_add, "This deferred add had not become a job yet."),
        (!saved.is_confirmed, UNCONFIRMED),
        (!saved.is_verified, UNVERIFIED),
    ];
    let facts = facts.into_iter().filter(|(applies, _)| *applies).map(|(_, text)| text.to_owned());
    joined(facts.chain(replayed(saved)).chain(saved.copy.tie.map(tie_refusal)))
}

/// Describes the owners and TTLs of the keys that an entry of the activity log has released.
pub fn released_keys(entry: &Entry) -> Option<String> {
    let shown = entry.released.iter().take(SHOWN_KEYS_MAX).map(|key| key.describe(|ttl| duration(millis(ttl))));
    let more = entry.released.len().saturating_sub(SHOWN_KEYS_MAX) as u64;
    joined(shown.chain((more > 0).then(|| format!("The entry's JSON has {} more.", count(more)))))
}

/// Warns that a deferred add comes back as a job beside `owner`.
pub fn no_longer_deferred(owner: &str) -> String {
    format!(
        "The add no longer waits for job {}, which has not finished. To keep the two from overlapping or running in the wrong order, \
         bring the add back after that job has finished.",
        code(owner)
    )
}
