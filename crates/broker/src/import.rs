//! What a file of bunqueue holds comes into a running broker: jobs in all states with their keys, schedules, settings.
//!
//! Each part is one command among those of clients, so nobody waits long. What is here already stays as it is: an import that
//! was interrupted can be repeated.

mod commands;

use crate::common::error::DataError;
use crate::common::progress::Progress;
use crate::common::words::counted;
use crate::handle::BrokerHandle;
use commands::{Item, items};
use onceover_engine::api::command::{Command, ImportedEnd, ImportedJob, Query};
use onceover_engine::api::reply::Reply;
use onceover_engine::time::Timestamp;
use onceover_store::BunqueueFile;
use serde::{Deserialize, Serialize};
use std::collections::HashSet;
use std::fmt;
use std::path::PathBuf;
use std::sync::Arc;
use tokio::sync::mpsc;

/// Items that are read ahead.
const AHEAD: usize = 1_000;
/// What one command takes in at most.
const JOBS_AT_ONCE: usize = 500;
const BYTES_AT_ONCE: usize = 4 * 1024 * 1024;

/// The bunqueue database to import, and how.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Import {
    /// Absolute path of the database.
    pub file: PathBuf,
    /// Queues to import under another name, as (name in the file, new name).
    pub rename_queues: Vec<(String, String)>,
}

/// How much came in.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Imported {
    pub waiting: u64,
    pub delayed: u64,
    pub failed: u64,
    pub completed: u64,
    pub keys: u64,
    pub schedules: u64,
    /// Queues whose settings came.
    pub queues: u64,
    /// Jobs and schedules whose names were taken.
    pub known: u64,
}

impl fmt::Display for Imported {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let parts = [
            (self.waiting, "waiting job"),
            (self.delayed, "delayed job"),
            (self.failed, "failed job"),
            (self.completed, "completed job"),
            (self.keys, "key"),
            (self.schedules, "schedule"),
            (self.queues, "queue with settings"),
        ];
        match counted(&parts) {
            None => write!(out, "Nothing in it is new.")?,
            Some(all) => write!(out, "Taken over: {all}.")?,
        }
        match self.known {
            0 => Ok(()),
            known => write!(out, " Left out, because the id or name is here already: {known}."),
        }
    }
}

impl BrokerHandle {
    /// Takes in what a file of bunqueue holds. The file stays as it is.
    ///
    /// # Errors
    /// The file cannot be used: then nothing came in. Or the broker has ended.
    pub async fn import(&self, import: Import, _progress: Progress) -> Result<Imported, DataError> {
        let (file, now) = (import.file, self.now());
        let source = self.aside(move || {
            let source = BunqueueFile::open(&file)?;
            // All of it is understood before any of it comes in.
            items(&source, now, &mut |_| true)?;
            Ok::<_, DataError>(source)
        });
        let source = source.await??;
        let (give, read_items) = mpsc::channel(AHEAD);
        let reader = self.aside(move || items(&source, now, &mut |item| give.blocking_send(item).is_ok()));
        let (done, read) = tokio::join!(self.take_in(read_items, now), reader);
        read??;
        done
    }

    /// Drops `items` after a failure: whoever reads the file then stops.
    async fn take_in(&self, mut items: mpsc::Receiver<Item>, now: Timestamp) -> Result<Imported, DataError> {
        let mut done = Imported::default();
        let known: HashSet<Arc<str>> = match self.act(Command::Query(Query::ListQueues)).await? {
            Reply::Queues(queues) => queues.into_iter().collect(),
            _ => HashSet::new(),
        };
        let (mut jobs, mut bytes, mut settled) = (Vec::new(), 0, HashSet::new());
        while let Some(item) = items.recv().await {
            match item {
                Item::Setting { queue, command } => {
                    if !known.contains(&queue) {
                        self.carry_out(command).await?;
                        settled.insert(queue);
                    }
                }
                Item::Job(job) => {
                    bytes += job.add.data.as_ref().map_or(0, |data| data.len());
                    jobs.push(*job);
                    if jobs.len() == JOBS_AT_ONCE || bytes > BYTES_AT_ONCE {
                        self.import_jobs(std::mem::take(&mut jobs), now, &mut done).await?;
                        bytes = 0;
                    }
                }
                Item::Schedule { name, command } => {
                    if self.view(move |core| core.engine.schedule(&name).is_some()).await? {
                        done.known += 1;
                    } else {
                        self.carry_out(command).await?;
                        done.schedules += 1;
                    }
                }
            }
        }
        self.import_jobs(jobs, now, &mut done).await?;
        done.queues = settled.len() as u64;
        Ok(done)
    }

    async fn import_jobs(&self, jobs: Vec<ImportedJob>, now: Timestamp, done: &mut Imported) -> Result<(), DataError> {
        let ends: Vec<(Option<bool>, bool)> = jobs
            .iter()
            .map(|job| (job.end.as_ref().map(|end| matches!(end, ImportedEnd::Completed { .. })), job.run_at > now))
            .collect();
        if let Reply::Imported { taken, keys } = self.carry_out(Command::Import(jobs)).await? {
            done.keys += keys;
            for (is_new, end) in taken.into_iter().zip(ends) {
                *match end {
                    _ if !is_new => &mut done.known,
                    (Some(true), _) => &mut done.completed,
                    (Some(false), _) => &mut done.failed,
                    (None, true) => &mut done.delayed,
                    (None, false) => &mut done.waiting,
                } += 1;
            }
        }
        Ok(())
    }

    async fn carry_out(&self, command: Command) -> Result<Reply, DataError> {
        match self.act(command).await? {
            Reply::Rejected(why) => Err(DataError::Import(why.to_string())),
            reply => Ok(reply),
        }
    }
}

#[cfg(test)]
mod import_tests {
    use super::*;

    #[test]
    fn the_sentence_names_what_there_was() {
        let done = Imported { waiting: 2, failed: 1, queues: 2, ..Imported::default() };
        assert_eq!(done.to_string(), "Taken over: 2 waiting jobs, 1 failed job and 2 queues with settings.");
        let known = Imported { known: 3, ..Imported::default() };
        assert_eq!(known.to_string(), "Nothing in it is new. Left out, because the id or name is here already: 3.");
    }
}
