//! Explains why a job or a change has no saved copies.

use super::{select, storage, with_name};
use onceover_activity::saved::{Archive, Selection};
use onceover_backend::{QueueName, Result};
use onceover_views::query::limits::SAMPLE_ROWS;
use onceover_views::text::words::code;
use std::collections::BTreeSet;

const NO_JOB: &str = "No saved jobs were found. Check the address, the queue and the ID. A job has no copy if it could not be saved, or \
    if its copy was erased or has expired after 7 days. If the server has a new address, find the change with `onceoverd activity`, \
    and select it with `--change ID`.";
const NO_CHANGE: &str = "The change has no saved copies. If its ID is correct and complete, they were erased or have expired after 7 \
    days, or the change saved none. If a removal was not confirmed, its copy is also hidden while the server still has the job.";
const OTHER_SERVER: &str = "The change's copies belong to another address or database. To find the address, run `onceoverd activity` \
    without one.";

/// Returns `None` if the selection has a copy.
pub fn explain_missing(archive: &Archive, selection: &Selection) -> Result<Option<String>> {
    if archive.count(selection).map_err(storage)? > 0 {
        return Ok(None);
    }
    if let Some(id) = &selection.id
        && archive.has_change(id).map_err(storage)?
    {
        return Ok(Some(format!("{} is the ID of a change, not of a job. Select its jobs with `--change`.", code(id))));
    }
    // Job IDs repeat across queues, so only a change is looked for elsewhere.
    let Some(change) = &selection.change else { return Ok(Some(NO_JOB.to_owned())) };
    if let Some(id) = &selection.id
        && archive.count(&Selection { id: None, number: None, ..selection.clone() }).map_err(storage)? > 0
    {
        return Ok(Some(format!("The change has saved copies, but none of job {}.", code(id))));
    }
    let in_any_queue = Selection { change: Some(change.clone()), ..select(archive, None)? };
    if let Some(saved) = archive.page(&in_any_queue, i64::MAX).map_err(storage)?.first() {
        let queue = code(&saved.copy.job.queue.short());
        return Ok(Some(format!("No saved jobs were found in this queue. The change removed jobs from {queue}.")));
    }
    if let Some(queue) = archive.moved_queues(Some(change)).map_err(storage)?.first() {
        return Ok(Some(format!(
            "The change's copies belong to another address, {}. Use that address if you can. If that server has moved or failed over to this one, or \
             shares its database, pass `--same-server` to `onceoverd replay` or `jobs`.",
            code(queue.address.trim_end_matches('#'))
        )));
    }
    let text = if archive.has_change(change).map_err(storage)? { OTHER_SERVER } else { NO_CHANGE };
    Ok(Some(text.to_owned()))
}

/// Returns the queues in which a selection has copies.
pub fn queues_with_copies(archive: &Archive, selection: &Selection) -> Result<BTreeSet<QueueName>> {
    let mut names = BTreeSet::new();
    for queue in &selection.queues {
        if archive.count(&Selection { queues: vec![queue.clone()], ..selection.clone() }).map_err(storage)? > 0 {
            names.insert(queue.name.clone());
        }
    }
    Ok(names)
}

/// Names this server's queues that have copies, for a queue name that selects none.
pub fn suggest_other_queues(archive: &Archive) -> Result<Option<String>> {
    let queues = queues_with_copies(archive, &select(archive, None)?)?;
    let names: Vec<String> = queues.iter().take(SAMPLE_ROWS).map(|queue| code(&queue.short())).collect();
    Ok((!names.is_empty()).then(|| format!("This queue has no saved copies. Others do, such as {}.", names.join(", "))))
}

/// Names other addresses that have copies, if this server has none and could have moved from there.
pub fn suggest_other_address(archive: &Archive, queue: Option<&str>) -> Result<Option<String>> {
    if archive.count(&select(archive, queue)?).map_err(storage)? > 0 {
        return Ok(None);
    }
    let mut addresses = Vec::new();
    for moved in with_name(archive.moved_queues(None).map_err(storage)?, queue) {
        let address = code(moved.address.trim_end_matches('#'));
        if addresses.len() < SAMPLE_ROWS
            && !addresses.contains(&address)
            && archive.count(&Selection { queues: vec![moved], ..Selection::default() }).map_err(storage)? > 0
        {
            addresses.push(address);
        }
    }
    let (source, server) = match addresses.len() {
        0 => return Ok(None),
        1 => ("another address", "that server"),
        _ => ("other addresses", "one of those servers"),
    };
    Ok(Some(format!(
        "This computer has copies from {source}, {}. If {server} has moved to this one, find the change with `onceoverd activity`, \
         and add `--change ID --same-server`.",
        addresses.join(", ")
    )))
}
