//! Tells a key from a later one whose owner had the same ID. A removed job leaves no timestamps, so only the expiry differs. But
//! `extend` moves the expiry too, and a key that it keeps alive must remain releasable. The queue's events show which happened.

use crate::transport::connection::Connection;
use crate::transport::events::{self, EventKind};
use crate::transport::keyspace::Keyspace;
use onceover_backend::{Error, ErrorKind, JobState, Key, QueueName, RENEWAL_MIN_MS};
use std::collections::hash_map::Entry;
use std::collections::{HashMap, HashSet};

/// Enough pages for the 10,000 events that BullMQ keeps by default.
const PAGES_MAX: usize = 55;

/// Compares keys with their previews, and reads each queue's events at most once.
pub struct ReuseCheck {
    /// When the earliest of the keys was read.
    since: i64,
    queues: HashMap<QueueName, RecentAdds>,
}

impl ReuseCheck {
    pub fn new(planned: &[Key]) -> ReuseCheck {
        ReuseCheck { since: planned.iter().map(|key| key.read_at).min().unwrap_or(0), queues: HashMap::new() }
    }

    /// Returns whether `current`, whose owner looks the same, is known to be the key that was read as `planned`.
    pub async fn is_same_key(&mut self, conn: &Connection, planned: &Key, current: &Key) -> Result<bool, Error> {
        let Some(owner) = planned.owner.as_ref().filter(|owner| owner.state == JobState::Gone) else { return Ok(true) };
        match (planned.expires_at(), current.expires_at()) {
            // Either key blocks adds for a job that no longer exists, and never expires.
            (None, None) => return Ok(true),
            (Some(before), Some(now)) if before.abs_diff(now) <= RENEWAL_MIN_MS.unsigned_abs() => return Ok(true),
            _ => {}
        }
        let adds = match self.queues.entry(planned.queue.clone()) {
            Entry::Occupied(known) => known.into_mut(),
            Entry::Vacant(slot) => {
                slot.insert(RecentAdds::read(conn, &Keyspace::from(&planned.queue), self.since).await?)
            }
        };
        if adds.created_at.get(&owner.id).is_some_and(|at| *at >= planned.read_at) {
            return Ok(false);
        }
        // The owner's options are gone. BullMQ for Node.js rejects a number as a custom ID in every version that has keys.
        let is_generated = owner.id.parse::<u64>().is_ok();
        let is_complete = adds.oldest_at.is_some_and(|at| at < planned.read_at);
        Ok(adds.duplicated.contains(&owner.id) && (is_complete || is_generated))
    }
}

/// What a queue's newest events say about adds. Bull has neither events nor `extend`.
#[derive(Default)]
struct RecentAdds {
    /// When a job with each ID was last created.
    created_at: HashMap<String, i64>,
    /// The owners whose keys have deduplicated an add.
    duplicated: HashSet<String>,
    /// The time of the oldest event that was read.
    oldest_at: Option<i64>,
}

impl RecentAdds {
    async fn read(conn: &Connection, keyspace: &Keyspace, since: i64) -> Result<RecentAdds, Error> {
        let (mut adds, mut position) = (RecentAdds::default(), None);
        for _ in 0..PAGES_MAX {
            let page = match events::before(conn, keyspace, position).await {
                Err(error) if matches!(error.kind, ErrorKind::Forbidden | ErrorKind::TooLarge) => break,
                page => page?,
            };
            for event in page.entries.into_iter().rev() {
                let at = event.id.0.cast_signed();
                (position, adds.oldest_at) = (Some(event.id), Some(at));
                match event.kind {
                    _ if at < since => return Ok(adds),
                    EventKind::Added { job, .. } => {
                        adds.created_at.entry(job).or_insert(at);
                    }
                    EventKind::Deduplicated { job, .. } | EventKind::Debounced { job, .. } => {
                        adds.duplicated.insert(job);
                    }
                    _ => {}
                }
            }
            if page.at_end {
                break;
            }
        }
        Ok(adds)
    }
}
