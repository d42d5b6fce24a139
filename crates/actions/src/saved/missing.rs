//! Explains why a job or a change has no saved copies.

use super::{select, storage};
use onceover_activity::saved::{Archive, Selection};
use onceover_backend::Result;
use onceover_views::text::words::code;

const NO_JOB: &str = "No saved jobs were found. Check the queue and the ID. A job has no copy if it could not be saved, or if its copy \
    was erased or has expired after 7 days.";
const NO_CHANGE: &str =
    "The change has no saved copies. They were erased or have expired after 7 days, or the change saved none.";
const OTHER_SERVER: &str = "The change's copies belong to another address or database. Use the address that the activity log shows for \
    the change.";

/// Returns `None` if the selection has a copy.
pub fn explain_missing(archive: &Archive, selection: &Selection) -> Result<Option<String>> {
    if archive.count(selection).map_err(storage)? > 0 {
        return Ok(None);
    }
    let in_any_queue = Selection { queues: select(archive, None)?.queues, ..selection.clone() };
    if (selection.change.is_some() || selection.id.is_some())
        && let Some(saved) = archive.page(&in_any_queue, i64::MAX).map_err(storage)?.first()
    {
        let queue = code(&saved.copy.job.queue.short());
        let subject = if selection.id.is_some() { "A job with this ID was removed" } else { "The change removed jobs" };
        return Ok(Some(format!("No saved jobs were found in this queue. {subject} from {queue}.")));
    }
    let text = match &selection.change {
        Some(change) if selection.id.is_none() && archive.has_change(change).map_err(storage)? => OTHER_SERVER,
        Some(_) if selection.id.is_none() => NO_CHANGE,
        _ => NO_JOB,
    };
    Ok(Some(text.to_owned()))
}
