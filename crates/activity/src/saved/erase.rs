//! Erases selected copies, and keeps what they record about the remaining ones.

use super::database::{self, Fallible};
use super::{Archive, Selection};
use onceover_backend::QueueName;
use rusqlite::Connection;
use std::collections::BTreeSet;

/// The result of an erasure. An error can stop it after some copies are gone.
#[must_use]
pub struct Erased {
    pub jobs: u64,
    pub error: Option<String>,
}

impl Archive {
    /// Erases copies from the file, and returns their number.
    pub fn erase(&self, selection: &Selection) -> Erased {
        let mut jobs = 0;
        let result = self.store.read(|connection| {
            let names: BTreeSet<&QueueName> = selection.queues.iter().map(|queue| &queue.name).collect();
            for name in names {
                let mut in_queue = selection.clone();
                in_queue.queues.retain(|queue| queue.name == *name);
                // Erasing must work on a full disk.
                if let Err(error) = relink(connection, &in_queue) {
                    tracing::warn!("Cannot record in earlier copies that their jobs have come back again: {error}.");
                }
            }
            database::delete(connection, &selection.condition(), &mut jobs)?;
            database::empty_log(connection)
        });
        Erased { jobs, error: result.err() }
    }
}

/// Points each remaining copy at its latest job, if that job is known only from a copy in `erased`. A job that was removed and brought
/// back twice would otherwise look lost, and `--again` would repeat it.
fn relink(connection: &Connection, erased: &Selection) -> Fallible<()> {
    let condition = erased.condition();
    let mut find = connection.prepare(&format!(
        "WITH links AS (
           SELECT number AS kept, (
             SELECT number FROM jobs WHERE {condition} AND id = earlier.replayed_as AND number > earlier.number
               AND name = earlier.name AND data = earlier.data AND coalesce(added_at = earlier.replay_added_at, TRUE)
             ORDER BY number DESC LIMIT 1
           ) AS latest
           FROM jobs AS earlier WHERE queue IN ({}) AND replayed_as IS NOT NULL AND NOT ({condition})
         )
         SELECT kept, replayed_as, replay_added_at FROM links CROSS JOIN jobs ON number = latest WHERE replayed_as IS NOT NULL",
        erased.queue_numbers()
    ))?;
    let links: Vec<(i64, String, Option<i64>)> = find.query_map([], |row| row.try_into())?.collect::<Result<_, _>>()?;
    // An update rewrites the payload too, so each has its own commit, which keeps the write-ahead log short.
    let mut update = connection.prepare(
        "UPDATE jobs SET replayed_as = ?2, replay_added_at = ?3 WHERE number = ?1 AND replayed_as IS NOT NULL",
    )?;
    for link in links {
        update.execute(link)?;
    }
    Ok(())
}
