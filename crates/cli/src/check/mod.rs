//! `onceoverd check`, and the exit code of `keys --check` and `queues --check`. Missing evidence never counts as health.

pub mod command;
pub mod lines;
pub mod report;
mod rows;
mod selection;

use crate::FAILURE;
use crate::listing::Listing;
use onceover_backend::{Backend, Error, ErrorKind};
use onceover_terminal as terminal;
use onceover_views::text::words::code;

/// The exit code if anything is stuck.
pub const STUCK: u8 = 3;

/// What a check found in the rows that it read.
#[derive(Clone, Copy)]
pub struct Findings {
    pub is_stuck: bool,
    pub is_doubtful: bool,
}

/// `list` must have been read to its end, and `queue` is the name with which it was opened.
pub async fn exit_code<T>(
    backend: &dyn Backend,
    queue: Option<&str>,
    list: &Listing<'_, T>,
    found: Findings,
) -> Result<u8, Error> {
    if found.is_stuck && !list.is_outdated() {
        return Ok(STUCK);
    }
    let missing = missing_queue(backend, queue, list.other_data.is_some()).await?;
    missing.iter().for_each(|text| terminal::warn(text));
    let is_incomplete = list.omissions().iter().any(|omission| !omission.is_busy_queue());
    Ok(if found.is_doubtful || missing.is_some() || is_incomplete { FAILURE } else { 0 })
}

/// Says that a list has not found the queues that it was meant to check.
async fn missing_queue(
    backend: &dyn Backend,
    queue: Option<&str>,
    has_other_data: bool,
) -> Result<Option<String>, Error> {
    let cause = match queue {
        Some(queue) => (!is_in_use(backend, queue).await?).then(|| format!("queue {} was not found", code(queue))),
        None => has_other_data.then(|| "no queue was found among the server's data".to_owned()),
    };
    Ok(cause.map(|cause| format!("The check is incomplete: {cause}.")))
}

/// A broker stops listing a queue that has no jobs, but a registered worker shows that the name is right.
pub async fn is_in_use(backend: &dyn Backend, queue: &str) -> Result<bool, Error> {
    match backend.has_queue(queue).await {
        Err(error) if error.kind == ErrorKind::InvalidInput => Ok(false),
        is_listed => Ok(is_listed? || backend.queue(queue).await?.workers > Some(0)),
    }
}
