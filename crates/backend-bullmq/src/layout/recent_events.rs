//! Searches the newest events of a queue for the evidence that a diagnosis needs.

use crate::transport::connection::Connection;
use crate::transport::events::{self, Entry, EventKind};
use crate::transport::keyspace::Keyspace;
use crate::transport::probe::is_disconnected;
use onceover_backend::Error;

/// The events that are read first, which usually suffice.
const FIRST_EVENTS: usize = 25;
const EVENTS_MAX: usize = 2_000;

#[derive(Default)]
pub struct RecentEvents {
    /// Oldest first. Empty if the queue has no events, or they cannot be read.
    pub entries: Vec<Entry>,
    /// Whether the entries start with the queue's first add.
    pub is_whole: bool,
}

impl RecentEvents {
    /// Returns whether no event after this time is missing.
    pub fn covers(&self, since: i64) -> bool {
        self.is_whole || self.entries.first().is_some_and(|oldest| oldest.at() <= since)
    }
}

/// Reads backwards until an entry `is_enough`, or up to [`EVENTS_MAX`]. Fails only if the connection is lost.
pub async fn read(
    conn: &Connection,
    keyspace: &Keyspace,
    is_enough: impl Fn(&Entry) -> bool,
) -> Result<RecentEvents, Error> {
    match search(conn, keyspace, is_enough).await {
        Err(error) if !is_disconnected(&error) => Ok(RecentEvents::default()),
        result => result,
    }
}

async fn search(
    conn: &Connection,
    keyspace: &Keyspace,
    is_enough: impl Fn(&Entry) -> bool,
) -> Result<RecentEvents, Error> {
    let mut page = events::newest(conn, keyspace, FIRST_EVENTS).await?;
    let mut is_found = page.entries.iter().any(&is_enough);
    if !page.at_end && !is_found {
        // These pages are cached.
        page = events::before(conn, keyspace, None).await?;
        is_found = page.entries.iter().any(&is_enough);
    }
    while !page.at_end && !is_found && page.entries.len() < EVENTS_MAX {
        let Some(oldest) = page.entries.first() else { break };
        let older = events::before(conn, keyspace, Some(oldest.id)).await?;
        is_found = older.entries.iter().any(&is_enough);
        page.at_end = older.at_end || older.entries.is_empty();
        page.entries.splice(0..0, older.entries);
    }
    // Every add increments the counter, even if it creates no job.
    let is_add = |entry: &&Entry| {
        matches!(entry.kind, EventKind::Added { .. } | EventKind::Duplicated { .. } | EventKind::Deduplicated { .. })
    };
    let adds = page.entries.iter().filter(is_add).count() as u64;
    let is_whole = page.at_end && page.counter.is_some_and(|counter| adds >= counter);
    Ok(RecentEvents { entries: page.entries, is_whole })
}
