//! Which jobs wait. Lists can have millions of entries, and Redis serves nobody else while it searches one, so they are read in
//! parts, once for all keys of a queue.

use crate::connection::Connection;
use crate::keyspace::Keyspace;
use crate::value::list;
use onceover_backend::Error;
use redis::{Pipeline, Value};
use std::collections::{HashMap, HashSet};
use std::hash::{BuildHasher, RandomState};

/// Entries of a part: 0.1 ms.
const CHUNK_SIZE: isize = 1_000;
/// Entries that are read twice: a list that loses entries while it is read moves up.
const OVERLAP: isize = 100;
/// Ready jobs. BullMQ 4 and 5 keep those of a paused queue in the second.
const LISTS: [&str; 2] = ["wait", "paused"];

/// The jobs that were seen to wait, of each queue that was asked for.
#[derive(Default)]
pub struct WaitingJobs {
    /// Ids as numbers, so that millions of them fit.
    queues: HashMap<Keyspace, HashSet<u64>>,
    hasher: RandomState,
}

impl WaitingJobs {
    /// Whether a job waits, or did when its queue was read. Jobs that came since are looked for at both ends.
    pub async fn contains(&mut self, conn: &Connection, keyspace: &Keyspace, job: &str) -> Result<bool, Error> {
        let id = self.hasher.hash_one(job.as_bytes());
        match self.queues.get(keyspace) {
            Some(ids) if ids.contains(&id) => return Ok(true),
            Some(_) => self.read_ends(conn, keyspace).await?,
            None => self.read_all(conn, keyspace).await?,
        }
        Ok(self.queues.get(keyspace).is_some_and(|ids| ids.contains(&id)))
    }

    /// It waited when it was read before, and is in no other place now.
    pub fn insert(&mut self, keyspace: &Keyspace, job: &str) {
        self.queues.entry(keyspace.clone()).or_default().insert(self.hasher.hash_one(job.as_bytes()));
    }

    /// The next question about this queue reads it anew.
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

    /// Reads parts of lists, each from one place to another, and says how many entries that were.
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
