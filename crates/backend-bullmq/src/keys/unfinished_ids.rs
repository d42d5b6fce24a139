//! Lists the IDs of a queue's unfinished jobs for a search, while workers keep moving them.

use crate::keys::unfinished::{self, CHUNK_SIZE, COLLECTIONS};
use crate::transport::connection::Connection;
use crate::transport::keyspace::Keyspace;
use crate::transport::value::{list, size, text};
use onceover_backend::{Error, ListCursor, SearchBudget};
use redis::{Value, cmd};
use std::collections::HashSet;
use std::mem::take;

/// Each method returns only the IDs that no earlier call has returned. Call [`UnfinishedIds::first`] before the others.
pub struct UnfinishedIds<'a> {
    conn: &'a Connection,
    keyspace: &'a Keyspace,
    seen: HashSet<String>,
    /// The IDs in `seen` that have not been returned.
    new: Vec<String>,
    /// The [`COLLECTIONS`] that were longer than one chunk in the last snapshot.
    long: Vec<(&'static str, &'static str, &'static str)>,
}

impl<'a> UnfinishedIds<'a> {
    pub fn new(conn: &'a Connection, keyspace: &'a Keyspace) -> UnfinishedIds<'a> {
        UnfinishedIds { conn, keyspace, seen: HashSet::new(), new: Vec::new(), long: Vec::new() }
    }

    /// Lists one chunk of every collection, which usually has the jobs that were retried.
    pub async fn first(&mut self, budget: &mut SearchBudget) -> Result<Vec<String>, Error> {
        self.snapshot(budget).await?;
        Ok(take(&mut self.new))
    }

    /// Lists the chunk at the other end of each long collection.
    pub async fn last(&mut self, budget: &mut SearchBudget) -> Result<Vec<String>, Error> {
        for (name, command, _) in self.long.clone() {
            let mut command = cmd(command);
            command.arg(self.keyspace.key(name)).arg(-CHUNK_SIZE.cast_signed()).arg(-1);
            let chunk = self.conn.query_one(&command).await?;
            self.accept(&chunk, budget);
        }
        Ok(take(&mut self.new))
    }

    /// Lists all the other IDs at once, which gives jobs less time to move than if the caller checked each chunk.
    pub async fn rest(&mut self, budget: &mut SearchBudget) -> Result<Vec<String>, Error> {
        let mut listed = HashSet::new();
        while let Some(&(name, _, command)) = self.long.iter().find(|(name, ..)| !listed.contains(name))
            && budget.may_list()
        {
            listed.insert(name);
            self.list(name, command, budget).await?;
            // A job that has left the collection meanwhile shows up in the next snapshot.
            self.snapshot(budget).await?;
        }
        Ok(take(&mut self.new))
    }

    /// Lists one chunk of every collection in a transaction.
    async fn snapshot(&mut self, budget: &mut SearchBudget) -> Result<(), Error> {
        let first = unfinished::first_chunks(self.conn, self.keyspace).await?;
        if first.has_groups {
            budget.mark_incomplete("Jobs that wait in BullMQ Pro groups cannot be searched.");
        }
        self.long.clear();
        for (collection, chunk) in COLLECTIONS.into_iter().zip(&first.chunks) {
            if self.accept(chunk, budget).len() == CHUNK_SIZE {
                self.long.push(collection);
            }
        }
        Ok(())
    }

    async fn list(&mut self, name: &str, command: &str, budget: &mut SearchBudget) -> Result<(), Error> {
        let mut cursor = ListCursor::default();
        let collection = self.keyspace.key(name);
        while !cursor.is_at_end() && budget.may_list() {
            let from = cursor.offset(CHUNK_SIZE);
            let chunk = self.conn.query_one(cmd(command).arg(&collection).arg(from).arg(from + CHUNK_SIZE - 1)).await?;
            cursor.advance(&self.accept(&chunk, budget), CHUNK_SIZE);
        }
        budget.record_gaps(&cursor);
        Ok(())
    }

    /// Remembers the new IDs in a chunk, and returns all of its IDs.
    fn accept(&mut self, chunk: &Value, budget: &mut SearchBudget) -> Vec<Option<String>> {
        let ids: Vec<_> = list(chunk).iter().map(text).collect();
        let known = self.seen.len();
        if ids.contains(&None) {
            budget.mark_incomplete("The ID of an unfinished job is not valid UTF-8.");
        }
        self.new.extend(ids.iter().flatten().filter(|id| self.seen.insert(String::clone(id))).cloned());
        budget.spend(self.seen.len() - known, size(chunk));
        ids
    }
}
