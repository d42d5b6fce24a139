//! Finds out whether a job is in a queue's waiting lists. These can have millions of entries and a search would block
//! Redis, so they are read in chunks, once for all keys of a queue.

use crate::transport::connection::Connection;
use crate::transport::keyspace::Keyspace;
use crate::transport::value::list;
use onceover_backend::Error;
use redis::{Value, cmd};
use std::collections::{HashMap, HashSet};
use std::hash::{BuildHasher, RandomState};

/// Number of list entries searched from each end, which takes less than a millisecond.
pub const SEARCH_DEPTH: &str = "10000";
/// Entries per read, which takes about 0.1ms.
const CHUNK_SIZE: usize = 1_000;
/// Overlap between chunks, because entries shift when the list shrinks during the read.
const OVERLAP: usize = 100;
/// How often one list is read again from an earlier position, because more than [`OVERLAP`] entries were removed from it.
const REWINDS_MAX: usize = 100;
/// The lists of waiting jobs. BullMQ 4 and 5 use `paused` while the queue is paused.
pub const LISTS: [&str; 2] = ["wait", "paused"];

/// A cache of the jobs that were seen waiting, by queue.
#[derive(Default)]
pub struct WaitingJobs {
    /// Job IDs are hashed so that millions of them fit in memory.
    queues: HashMap<Keyspace, HashSet<u64>>,
    hasher: RandomState,
}

impl WaitingJobs {
    /// Returns whether a job was seen waiting. `false` proves nothing.
    pub fn contains(&self, keyspace: &Keyspace, job: &str) -> bool {
        self.queues.get(keyspace).is_some_and(|ids| ids.contains(&self.hasher.hash_one(job.as_bytes())))
    }

    /// Returns whether anything is cached for a queue.
    pub fn knows(&self, keyspace: &Keyspace) -> bool {
        self.queues.contains_key(keyspace)
    }

    /// Records a job as waiting without reading the lists.
    pub fn insert(&mut self, keyspace: &Keyspace, job: &str) {
        self.queues.entry(keyspace.clone()).or_default().insert(self.hasher.hash_one(job.as_bytes()));
    }

    /// Replaces a queue's cached IDs with those in its lists. This finds every job that stays in one list throughout.
    pub async fn load(&mut self, conn: &Connection, keyspace: &Keyspace) -> Result<(), Error> {
        self.queues.remove(keyspace);
        let mut ids = HashSet::new();
        for name in LISTS {
            let (mut from, mut rewinds) = (0, 0);
            loop {
                let chunk = self.read(conn, &keyspace.key(name), from).await?;
                let may_have_skipped = from > 0 && chunk.first().is_none_or(|first| !ids.contains(first));
                ids.extend(chunk.iter().copied());
                if may_have_skipped && rewinds < REWINDS_MAX {
                    (from, rewinds) = (from - (CHUNK_SIZE - OVERLAP), rewinds + 1);
                } else if chunk.len() == CHUNK_SIZE {
                    from += CHUNK_SIZE - OVERLAP;
                } else {
                    break;
                }
            }
        }
        self.queues.insert(keyspace.clone(), ids);
        Ok(())
    }

    async fn read(&self, conn: &Connection, redis_key: &str, from: usize) -> Result<Vec<u64>, Error> {
        let response = conn.query_one(cmd("LRANGE").arg(redis_key).arg(from).arg(from + CHUNK_SIZE - 1)).await?;
        let hash = |job: &Value| match job {
            Value::BulkString(id) => Some(self.hasher.hash_one(&id[..])),
            _ => None,
        };
        Ok(list(&response).iter().filter_map(hash).collect())
    }
}
