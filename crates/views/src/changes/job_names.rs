//! Names the jobs that a change will delete.

use crate::query::limits::SAMPLE_ROWS;
use crate::text::words::{code, count, queue_name};
use onceover_backend::{Job, join_list};
use std::collections::BTreeSet;

/// Lists the first names and counts the others, as in "`1`, `2` and 30 more".
pub fn first_names<'a>(names: impl ExactSizeIterator<Item = &'a str>) -> String {
    let others = names.len().saturating_sub(SAMPLE_ROWS);
    let more = (others > 0).then(|| format!("{} more", count(others as u64)));
    join_list(names.take(SAMPLE_ROWS).map(code).chain(more), "and")
}

/// Returns a sentence with the IDs of jobs in one queue.
pub fn ids_sentence<'a>(ids: impl ExactSizeIterator<Item = &'a str>) -> String {
    format!("{}: {}.", if ids.len() == 1 { "Job ID" } else { "Job IDs" }, first_names(ids))
}

/// Lists the queues of these jobs.
pub fn queues_of<'a>(jobs: impl Iterator<Item = &'a Job>) -> String {
    let queues: BTreeSet<String> = jobs.map(|job| job.queue.short()).collect();
    first_names(queues.iter().map(|queue| queue_name(queue)))
}
