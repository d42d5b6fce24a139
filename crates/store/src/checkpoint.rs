//! Checkpoints of SQLite's log into the file, beside the commits.
//!
//! A checkpoint writes what the log holds to where it belongs, and waits for the disk twice. A thread does that over a
//! connection of its own, for which commits need not wait. The log can begin anew only when all of it is checkpointed, so the
//! thread goes on until it finds nothing left. Then the core's thread checkpoints what has come meanwhile, which is little, and
//! begins a new log: only who writes can tell the file from older copies of it (see [`crate::seal`]).

use crate::seal::{announce, seal, settle};
use rusqlite::Connection;
use std::sync::Arc;
use std::sync::atomic::{AtomicI32, Ordering};
use std::thread::{self, JoinHandle};

/// Pages of the log after which it is checkpointed, 16 MiB of them. Later checkpoints write little more than earlier ones,
/// because most of the log are the same pages again and again.
const CHECKPOINT_AFTER_PAGES: i32 = 4_096;
/// Pages that a commit checkpoints itself, 1 MiB of them: they take no longer than the two waits for the disk.
const LEFT_PAGES_MAX: i32 = 256;
/// How often the thread looks for pages that have come meanwhile.
const ROUNDS_MAX: usize = 8;
/// A log of so many pages, 64 MiB of them, is checkpointed by a commit, whatever it takes: the thread does not keep up.
const LOG_PAGES_MAX: i32 = 16_384;

/// When the log is checkpointed, and by whom.
#[derive(Debug)]
pub(crate) struct Checkpoints {
    by: By,
    /// Pages of the log, as of the last commit.
    log: Arc<AtomicI32>,
    /// The next checkpoint begins once the log has so many pages.
    due_at: i32,
}

#[derive(Debug)]
enum By {
    /// The connection for it, at rest.
    Thread(Connection),
    /// It is at work. It gives back how many pages of the log are checkpointed; none when that failed.
    Busy(JoinHandle<(Connection, Option<i32>)>),
    /// There is no thread for it.
    Commits,
}

impl Checkpoints {
    /// Counts the pages of the log of `conn`. They are checkpointed over `own`, another connection to the same file, or by
    /// commits.
    ///
    /// # Errors
    /// SQLite has no memory left.
    pub(crate) fn new(conn: &mut Connection, own: Option<Connection>) -> rusqlite::Result<Checkpoints> {
        let log = Arc::<AtomicI32>::default();
        let counted = Arc::clone(&log);
        // This takes the place of SQLite's own hook, which checkpoints.
        conn.wal_hook(Some(move |_: &mut _, pages| {
            counted.store(pages, Ordering::Relaxed);
            Ok(())
        }))?;
        Ok(Checkpoints { by: own.map_or(By::Commits, By::Thread), log, due_at: CHECKPOINT_AFTER_PAGES })
    }

    /// Checkpoints what an earlier process left.
    pub(crate) fn begin_log(&mut self, conn: &Connection) {
        self.checkpoint_here(conn, 0);
    }

    /// All of the log is checkpointed soon, however little it is: the file gets smaller then.
    pub(crate) fn hurry(&mut self) {
        self.due_at = 0;
    }

    /// After a commit over `conn`, and now and then: begins a checkpoint that is due, or ends it. What cannot be checkpointed
    /// stays in the log, where it is as safe, and is tried again.
    pub(crate) fn look(&mut self, conn: &Connection) {
        let pages = self.log.load(Ordering::Relaxed);
        if pages < CHECKPOINT_AFTER_PAGES && self.due_at > CHECKPOINT_AFTER_PAGES {
            // It has begun anew.
            self.due_at = CHECKPOINT_AFTER_PAGES;
        }
        self.by = match std::mem::replace(&mut self.by, By::Commits) {
            By::Busy(thread) if !thread.is_finished() && pages < LOG_PAGES_MAX => By::Busy(thread),
            By::Busy(thread) => {
                let (own, merged) = thread.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic));
                match merged {
                    Some(merged) if pages - merged > LEFT_PAGES_MAX && pages < LOG_PAGES_MAX => begin(own),
                    Some(_) => {
                        self.checkpoint_here(conn, pages);
                        By::Thread(own)
                    }
                    None => {
                        tell(settle(conn));
                        self.due_at = pages + CHECKPOINT_AFTER_PAGES;
                        By::Thread(own)
                    }
                }
            }
            By::Thread(own) if pages >= self.due_at => {
                tell(announce(conn));
                begin(own)
            }
            By::Commits if pages >= self.due_at => {
                self.checkpoint_here(conn, pages);
                By::Commits
            }
            at_rest => at_rest,
        };
    }

    /// When somebody else still reads the log, or the disk is full, it grows on.
    fn checkpoint_here(&mut self, conn: &Connection, pages: i32) {
        let begun = seal(conn, |conn| checkpoint(conn).is_some_and(|(pages, merged)| pages == merged));
        self.due_at = if matches!(begun, Ok(true)) { CHECKPOINT_AFTER_PAGES } else { pages + CHECKPOINT_AFTER_PAGES };
        if begun.is_err() {
            // On a full disk there may be room in the log once it is checkpointed.
            checkpoint(conn);
        }
        tell(begun);
    }
}

/// Nothing is lost by it: what is not checkpointed is as safe in the log.
fn tell<T>(result: rusqlite::Result<T>) {
    if let Err(error) = result {
        tracing::debug!(%error, "cannot restart the write-ahead log");
    }
}

/// Waits for the thread: its connection is closed before others.
impl Drop for Checkpoints {
    fn drop(&mut self) {
        if let By::Busy(thread) = std::mem::replace(&mut self.by, By::Commits) {
            // A panic in it changed nothing, and there is nobody left to be told.
            if let Ok((own, _)) = thread.join() {
                tell(settle(&own));
            }
        }
    }
}

fn begin(own: Connection) -> By {
    let work = move || {
        let mut merged = None;
        for _ in 0..ROUNDS_MAX {
            let Some((pages, so_far)) = checkpoint(&own) else { return (own, None) };
            merged = Some(so_far);
            if so_far == pages {
                break;
            }
        }
        (own, merged)
    };
    // A machine that has no room for a thread loses the connection with it.
    thread::Builder::new().name("onceover-merge".to_owned()).spawn(work).map_or(By::Commits, By::Busy)
}

/// How many pages the log has, and how many of them are checkpointed now. It waits for no reader. None when it failed, for
/// example because the disk is full.
pub(crate) fn checkpoint(conn: &Connection) -> Option<(i32, i32)> {
    let merged = conn.query_row("PRAGMA wal_checkpoint(PASSIVE)", [], |row| Ok((row.get(1)?, row.get(2)?)));
    merged.inspect_err(|error| tracing::debug!(%error, "cannot checkpoint the write-ahead log")).ok()
}

#[cfg(test)]
#[path = "checkpoint_tests.rs"]
mod checkpoint_tests;
