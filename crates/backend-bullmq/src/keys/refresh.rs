//! Reads known deduplication keys again.

use crate::keys::owners::{KeyRef, key_batches, read};
use crate::layout::waiting::WaitingJobs;
use crate::transport::connection::Connection;
use crate::transport::keyspace::Keyspace;
use crate::transport::servers::Servers;
use onceover_backend::{Error, JobState, Key};
use std::ops::Range;

/// Reads keys again. A key that is free and has no deferred add is `None`.
pub async fn refresh(servers: &Servers, keys: &[Key]) -> Result<Vec<Option<Key>>, Error> {
    let mut refreshed = Vec::with_capacity(keys.len());
    for (conn, batch) in batches_by_server(servers, keys).await? {
        let mut waiting = WaitingJobs::default();
        for key in batch {
            // Assume that a waiting job still waits unless it is found in another state. Checking would read the whole
            // list.
            if let Some(owner) = key.owner.as_ref().filter(|owner| owner.state == JobState::Waiting) {
                waiting.insert(&Keyspace::from(&key.queue), &owner.id);
            }
        }
        refreshed.extend(read_current(&conn, &mut waiting, batch).await?);
    }
    Ok(refreshed)
}

pub async fn read_current(
    conn: &Connection,
    waiting: &mut WaitingJobs,
    keys: &[Key],
) -> Result<Vec<Option<Key>>, Error> {
    let refs: Vec<KeyRef> =
        keys.iter().map(|key| KeyRef { keyspace: Keyspace::from(&key.queue), key: key.key.clone() }).collect();
    let found = read(conn, waiting, &refs).await?;
    let current =
        |key: &Key| found.iter().find(|current| current.queue == key.queue && current.key == key.key).cloned();
    Ok(keys.iter().map(current).collect())
}

/// Splits keys into batches for one server each, preserving their order.
pub async fn batches_by_server<'a>(servers: &Servers, keys: &'a [Key]) -> Result<Vec<(Connection, &'a [Key])>, Error> {
    let (mut same_server, mut end): (Vec<(Connection, Range<usize>)>, usize) = (Vec::new(), 0);
    for same_queue in keys.chunk_by(|a, b| a.queue == b.queue) {
        let (conn, from) = (servers.for_queue(&Keyspace::from(&same_queue[0].queue)).await?, end);
        end += same_queue.len();
        match same_server.last_mut() {
            Some((last, range)) if last.is_same(&conn) => range.end = end,
            _ => same_server.push((conn, from..end)),
        }
    }
    let mut batches = Vec::new();
    for (conn, range) in same_server {
        batches.extend(
            key_batches(&conn, &keys[range], |key| &key.key).await?.into_iter().map(|batch| (conn.clone(), batch)),
        );
    }
    Ok(batches)
}
