//! Searches a queue's unfinished jobs for deduplication keys, without reading payloads. Bull stores both in the same way.

use crate::layout::fields::{self, Selection};
use crate::transport::atomic;
use crate::transport::connection::Connection;
use crate::transport::keyspace::Keyspace;
use crate::transport::value::{list, number, size, text};
use onceover_backend::budget::batches;
use onceover_backend::{Error, ListCursor, TwinSearch};
use redis::{Pipeline, Value, cmd};
use std::collections::HashSet;
use std::time::Duration;

/// Jobs per round trip, which takes Redis less than a millisecond.
const CHUNK_SIZE: usize = 500;
/// Leaves Redis to its other clients between two chunks.
const PAUSE: Duration = Duration::from_millis(2);
/// The size of a command that reads a job's key, without the name of the job's hash.
const COMMAND_BYTES: usize = 40;
/// The collections of unfinished jobs, in the order in which jobs pass through them. The first command reads the end at which moving
/// jobs usually arrive. The second starts at the end that workers do not take from, so that offsets stay valid.
const COLLECTIONS: [(&str, &str, &str); 6] = [
    ("waiting-children", "ZREVRANGE", "ZREVRANGE"),
    ("delayed", "ZRANGE", "ZREVRANGE"),
    ("prioritized", "ZRANGE", "ZREVRANGE"),
    ("paused", "LRANGE", "LRANGE"),
    ("wait", "LRANGE", "LRANGE"),
    ("active", "LRANGE", "LRANGE"),
];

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
        let mut commands = Pipeline::new();
        commands.cmd("MULTI");
        for (name, command, _) in COLLECTIONS {
            commands.cmd(command).arg(self.keyspace.key(name)).arg(0).arg(CHUNK_SIZE - 1);
        }
        commands.cmd("EXISTS").arg(self.keyspace.key("groups")).cmd("EXEC");
        let results = atomic::query(self.conn, &commands).await?.pop().unwrap_or_default();
        if list(&results).last().and_then(number) == Some(1) {
            self.search.mark_incomplete("Jobs that wait in BullMQ Pro groups cannot be searched.");
        }
        let mut long = Vec::new();
        for ((name, _, command), chunk) in COLLECTIONS.into_iter().zip(list(&results)) {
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
        let budget = self.conn.headroom().await?.budget();
        for batch in batches(&ids, CHUNK_SIZE, budget, |id| job_bytes + id.len()) {
            if !self.search.may_read() {
                break;
            }
            for (id, key) in self.read_keys(batch, &lengths).await? {
                self.search.spend(0, key.len());
                self.search.record(&key, id);
            }
            tokio::time::sleep(PAUSE).await;
        }
        Ok(())
    }

    /// Returns jobs with their keys. A key can be as long as a payload, so only keys with one of these `lengths` are fetched.
    async fn read_keys<'i>(
        &self,
        ids: &'i [String],
        lengths: &HashSet<usize>,
    ) -> Result<Vec<(&'i String, String)>, Error> {
        let hashes: Vec<String> = ids.iter().map(|id| self.keyspace.key(id)).collect();
        let Some(sizes) = self.key_sizes(&hashes).await? else {
            let records =
                fields::read(self.conn, &hashes, Selection { values: &["deid"], ..Selection::default() }).await?;
            return Ok(ids
                .iter()
                .zip(records)
                .filter_map(|(id, job)| Some((id, job.text("deid")?.to_owned())))
                .collect());
        };
        let (mut commands, mut candidates) = (Pipeline::new(), Vec::new());
        for ((id, hash), _) in ids.iter().zip(&hashes).zip(sizes).filter(|(_, size)| lengths.contains(size)) {
            commands.cmd("HMGET").arg(hash).arg("deid");
            candidates.push(id);
        }
        let keys = if commands.is_empty() { Vec::new() } else { self.conn.query(&commands).await? };
        Ok(candidates.into_iter().zip(keys).filter_map(|(id, key)| Some((id, text(list(&key).first()?)?))).collect())
    }

    /// Returns the length of each job's key, or `None` if this user may not read lengths.
    async fn key_sizes(&self, hashes: &[String]) -> Result<Option<Vec<usize>>, Error> {
        if self.conn.is_denied("HSTRLEN") {
            return Ok(None);
        }
        let mut commands = Pipeline::new();
        for hash in hashes {
            commands.cmd("HSTRLEN").arg(hash).arg("deid");
        }
        let sizes = self.conn.try_query(&commands).await?;
        // After any error, the caller's slower read either copes or reports it.
        Ok(sizes.iter().map(|size| usize::try_from(number(size)?).ok()).collect())
    }
}
