//! Searches a queue's unfinished jobs for deduplication keys.

use crate::keys::unfinished::{self, CHUNK_SIZE, COLLECTIONS, COMMAND_BYTES};
use crate::transport::connection::Connection;
use crate::transport::keyspace::Keyspace;
use crate::transport::value::{list, size, text};
use onceover_backend::budget::batches;
use onceover_backend::{Error, ListCursor, TwinSearch};
use redis::{Value, cmd};
use std::collections::HashSet;
use std::time::Duration;

/// Leaves Redis to its other clients between two chunks.
const PAUSE: Duration = Duration::from_millis(2);

pub async fn find(conn: &Connection, keyspace: &Keyspace, search: &mut TwinSearch) -> Result<(), Error> {
    let mut reader = Reader { conn, keyspace, search, seen: HashSet::new(), unchecked: Vec::new() };
    let mut listed = HashSet::new();
    // A job that leaves a long collection while that is being listed shows up in the next snapshot.
    loop {
        let long = reader.snapshot().await?.into_iter().find(|(name, _)| listed.insert(*name));
        // A retried job is usually in the first snapshot. Otherwise all IDs are listed first, which gives jobs less time to move.
        if listed.len() == 1 || long.is_none() {
            reader.check_keys().await?;
        }
        match long {
            Some((name, command)) => reader.list_ids(name, command).await?,
            None => return Ok(()),
        }
    }
}

struct Reader<'a> {
    conn: &'a Connection,
    keyspace: &'a Keyspace,
    search: &'a mut TwinSearch,
    seen: HashSet<String>,
    /// The IDs in `seen` whose keys have not been read.
    unchecked: Vec<String>,
}

impl Reader<'_> {
    /// Lists one chunk of every collection in a transaction. Returns the longer collections, each with the command that lists it.
    async fn snapshot(&mut self) -> Result<Vec<(&'static str, &'static str)>, Error> {
        let first = unfinished::first_chunks(self.conn, self.keyspace).await?;
        if first.has_groups {
            self.search.mark_incomplete("Jobs that wait in BullMQ Pro groups cannot be searched.");
        }
        let mut long = Vec::new();
        for ((name, _, command), chunk) in COLLECTIONS.into_iter().zip(&first.chunks) {
            long.extend((self.accept(chunk).len() == CHUNK_SIZE).then_some((name, command)));
        }
        Ok(long)
    }

    async fn list_ids(&mut self, name: &str, command: &str) -> Result<(), Error> {
        let (mut cursor, collection) = (ListCursor::default(), self.keyspace.key(name));
        while !cursor.is_at_end() && self.search.may_list() {
            let from = cursor.offset(CHUNK_SIZE);
            let chunk = self.conn.query_one(cmd(command).arg(&collection).arg(from).arg(from + CHUNK_SIZE - 1)).await?;
            cursor.advance(&self.accept(&chunk), CHUNK_SIZE);
        }
        self.search.record_gaps(&cursor);
        Ok(())
    }

    /// Remembers the new IDs in a chunk, and returns all of its IDs.
    fn accept(&mut self, chunk: &Value) -> Vec<Option<String>> {
        let (ids, known): (Vec<_>, _) = (list(chunk).iter().map(text).collect(), self.seen.len());
        if ids.contains(&None) {
            self.search.mark_incomplete("The ID of an unfinished job is not valid UTF-8.");
        }
        self.unchecked.extend(ids.iter().flatten().filter(|id| self.seen.insert(String::clone(id))).cloned());
        self.search.spend(self.seen.len() - known, size(chunk));
        ids
    }

    async fn check_keys(&mut self) -> Result<(), Error> {
        let ids = std::mem::take(&mut self.unchecked);
        let lengths: HashSet<usize> = self.search.missing().iter().map(String::len).collect();
        let job_bytes = COMMAND_BYTES + self.keyspace.base().len() + lengths.iter().max().unwrap_or(&0);
        let is_wanted = |length: usize| lengths.contains(&length);
        let budget = self.conn.headroom().await?.budget();
        for batch in batches(&ids, CHUNK_SIZE, budget, |id| job_bytes + id.len()) {
            if !self.search.may_read() {
                break;
            }
            for (id, key) in unfinished::read_keys(self.conn, self.keyspace, batch, is_wanted).await? {
                self.search.spend(0, key.len());
                self.search.record(&key, id);
            }
            tokio::time::sleep(PAUSE).await;
        }
        Ok(())
    }
}
