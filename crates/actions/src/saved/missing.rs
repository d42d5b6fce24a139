//! Explains why a job or a change has no saved copies.

use super::{select, storage};
use onceover_activity::saved::{Archive, Selection};
use onceover_backend::Result;
use onceover_views::text::words::code;

const NO_JOB: &str = "No saved jobs were found. Check the address, the queue and the ID. A job has no copy if it could not be saved, or \
    if its copy was erased or has expired after 7 days.";
const NO_CHANGE: &str = "The change has no saved copies. If its ID is correct and complete, they were erased or have expired after 7 \
    days, or the change saved none.";
const OTHER_SERVER: &str = "The change's copies belong to another address or database. To find it, run `onceoverd activity` without an \
    address.";
const MAY_HAVE_MOVED: &str = "If that server has moved here, or shares its database with this one, pass `--same-server` to `onceoverd replay` or `jobs`.";

/// Returns `None` if the selection has a copy.
pub fn explain_missing(archive: &Archive, selection: &Selection) -> Result<Option<String>> {
    if archive.count(selection).map_err(storage)? > 0 {
        return Ok(None);
    }
    // Job IDs repeat across queues, so only a change is looked for elsewhere.
    let (Some(change), None) = (&selection.change, &selection.id) else { return Ok(Some(NO_JOB.to_owned())) };
    let in_any_queue = Selection { change: Some(change.clone()), ..select(archive, None)? };
    if let Some(saved) = archive.page(&in_any_queue, i64::MAX).map_err(storage)?.first() {
        let queue = code(&saved.copy.job.queue.short());
        return Ok(Some(format!("No saved jobs were found in this queue. The change removed jobs from {queue}.")));
    }
    if !archive.moved_queues(change).map_err(storage)?.is_empty() {
        return Ok(Some(format!("{OTHER_SERVER} {MAY_HAVE_MOVED}")));
    }
    let text = if archive.has_change(change).map_err(storage)? { OTHER_SERVER } else { NO_CHANGE };
    Ok(Some(text.to_owned()))
}
