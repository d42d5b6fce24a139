//! Finds out whether a job is in a queue's waiting lists. These can have millions of entries and a search would block
//! Redis, so they are read in chunks, once for all keys of a queue.

use crate::connection::Connection;
use crate::keyspace::Keyspace;
use crate::value::list;
use onceover_backend::Error;
use redis::{Pipeline, Value};
use std::collections::{HashMap, HashSet};
use std::hash::{BuildHasher, RandomState};

/// Entries per read, which takes about 0.1ms.
const CHUNK_SIZE: isize = 1_000;
/// Overlap between chunks, because entries shift when the list shrinks during the read.
const OVERLAP: isize = 100;
/// The lists of waiting jobs. BullMQ 4 and 5 use `paused` while the queue is paused.
const LISTS: [&str; 2] = ["wait", "paused"];

/// A cache of the jobs that were seen waiting, by queue.
#[derive(Default)]
pub struct WaitingJobs {
    /// Job IDs are hashed so that millions of them fit in memory.
    queues: HashMap<Keyspace, HashSet<u64>>,
    hasher: RandomState,
}

impl WaitingJobs {
    /// Returns whether a job is waiting, or was when its queue was read. Newer jobs are searched for at both ends of
    /// the lists.
    pub async fn contains(&mut self, conn: &Connection, keyspace: &Keyspace, job: &str) -> Result<bool, Error> {
        let id = self.hasher.hash_one(job.as_bytes());
        match self.queues.get(keyspace) {
            Some(ids) if ids.contains(&id) => return Ok(true),
            Some(_) => self.read_ends(conn, keyspace).await?,
            None => self.read_all(conn, keyspace).await?,
        }
        Ok(self.queues.get(keyspace).is_some_and(|ids| ids.contains(&id)))
    }

    /// Records a job as waiting without reading the lists.
    pub fn insert(&mut self, keyspace: &Keyspace, job: &str) {
        self.queues.entry(keyspace.clone()).or_default().insert(self.hasher.hash_one(job.as_bytes()));
    }

    /// Discards a queue's cached IDs, so that the next lookup reads its lists again.
    pub fn invalidate(&mut self, keyspace: &Keyspace) {
        self.queues.remove(keyspace);
    }

    async fn read_all(&mut self, conn: &Connection, keyspace: &Keyspace) -> Result<(), Error> {
        for name in LISTS {
            let mut from = 0;
            while self.read(conn, keyspace, &[(name, from, from + CHUNK_SIZE - 1)]).await? == CHUNK_SIZE as usize {
                from += CHUNK_SIZE - OVERLAP;
            }
        }
        Ok(())
    }

    async fn read_ends(&mut self, conn: &Connection, keyspace: &Keyspace) -> Result<(), Error> {
        let ends = LISTS.map(|name| [(name, 0, CHUNK_SIZE - 1), (name, -CHUNK_SIZE, -1)]);
        self.read(conn, keyspace, ends.as_flattened()).await?;
        Ok(())
    }

    /// Reads inclusive ranges of lists into the cache, and returns the number of entries read.
    async fn read(
        &mut self,
        conn: &Connection,
        keyspace: &Keyspace,
        ranges: &[(&str, isize, isize)],
    ) -> Result<usize, Error> {
        let mut commands = Pipeline::new();
        for (name, from, to) in ranges {
            commands.cmd("LRANGE").arg(keyspace.key(name)).arg(from).arg(to);
        }
        let responses = conn.query(&commands).await?;
        let ids = self.queues.entry(keyspace.clone()).or_default();
        ids.extend(responses.iter().flat_map(list).filter_map(|job| match job {
            Value::BulkString(id) => Some(self.hasher.hash_one(&id[..])),
            _ => None,
        }));
        Ok(responses.iter().map(|response| list(response).len()).sum())
    }
}
