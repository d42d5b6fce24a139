//! Pauses, resumes and cleans a queue as Bull's own methods do.

use super::script;
use crate::connection::Connection;
use crate::control::CLEAN_STEP;
use crate::keyspace::Keyspace;
use crate::value::{list, number};
use onceover_backend::{Cleaned, Cleanup, Error, ErrorKind, JobState};

pub async fn set_paused(conn: &Connection, keyspace: &Keyspace, is_paused: bool) -> Result<(), Error> {
    let (event, verb) = if is_paused { ("paused", "pause") } else { ("resumed", "resume") };
    if number(&script::run(conn, keyspace, include_str!("scripts/pause.lua"), &[event]).await?) == Some(1) {
        return Ok(());
    }
    let message = format!(
        "Cannot {verb} {}: both its `wait` and `paused` lists have jobs, and Bull would lose the jobs of one list. \
         Let a worker finish the jobs in `wait` first.",
        keyspace.queue()
    );
    Err(Error::new(ErrorKind::Forbidden, message))
}

/// Cleans in steps, and keeps `cleaned` current so that it is correct after an error.
pub async fn clean(
    conn: &Connection,
    keyspace: &Keyspace,
    cleanup: Cleanup,
    cleaned: &mut Cleaned,
) -> Result<(), Error> {
    let collections = match cleanup.state {
        JobState::Waiting => vec!["paused", "wait"],
        // Bull's prioritized jobs are waiting.
        JobState::Prioritized => Vec::new(),
        state => vec![state.as_str()],
    };
    for collection in collections {
        let (mut offset, mut has_more) = (0, true);
        while has_more {
            let [skip, step, limit] = [offset, CLEAN_STEP, cleanup.limit - cleaned.removed].map(|n| n.to_string());
            let args = [collection, &cleanup.until.to_string(), &skip, &step, &limit];
            let response = script::run(conn, keyspace, include_str!("scripts/clean.lua"), &args).await?;
            let [checked, removed, kept, more] =
                [0, 1, 2, 3].map(|index| list(&response).get(index).and_then(number).unwrap_or(0).unsigned_abs());
            (cleaned.removed, cleaned.kept) = (cleaned.removed + removed, cleaned.kept + kept);
            (offset, has_more) = (offset + checked - removed, more == 1);
        }
    }
    Ok(())
}
