//! Checkpoints SQLite's write-ahead log (WAL) in the background.
//!
//! A checkpoint copies WAL pages into the database and syncs twice. A thread does this on its own connection, so commits do not wait. The
//! WAL can restart only when it is fully checkpointed, so the thread repeats until nothing is left. The core's thread then checkpoints the
//! few pages written in the meantime and restarts the WAL, because only the writer can update the counters that distinguish the file from
//! older copies (see [`crate::wal_check`]).

use crate::wal_check::{mark_complete, mark_incomplete, restart_wal};
use rusqlite::Connection;
use std::fs::File;
use std::sync::Arc;
use std::sync::atomic::{AtomicI32, Ordering};
use std::thread::{self, JoinHandle};

/// The WAL size that triggers a checkpoint (16 MiB). A later checkpoint writes little more than an earlier one would, because the WAL
/// mostly repeats the same pages.
const CHECKPOINT_AFTER_PAGES: i32 = 4_096;
/// The most pages that a commit normally checkpoints itself (1 MiB). Writing them takes no longer than the two syncs.
const INLINE_PAGES_MAX: i32 = 256;
/// The most passes that the thread makes to catch up with new pages.
const ROUNDS_MAX: usize = 8;
/// At this WAL size (64 MiB) the thread is not keeping up, so a commit runs the checkpoint however long it takes.
const WAL_PAGES_MAX: i32 = 16_384;

/// Decides when the WAL is checkpointed, and on which thread.
#[derive(Debug)]
pub(crate) struct Checkpoints {
    runner: Runner,
    /// The WAL size in pages, as of the last commit.
    wal: Arc<AtomicI32>,
    /// The WAL size in pages at which the next checkpoint starts.
    due_at: i32,
    /// The database file, which the thread syncs.
    pub(crate) file: Option<Arc<File>>,
}

#[derive(Debug)]
enum Runner {
    /// Idle. Holds the connection for the next checkpoint thread.
    Thread(Connection),
    /// The thread is running. It returns the number of checkpointed pages, or `None` on failure.
    Busy(JoinHandle<(Connection, Option<i32>)>),
    /// There is no thread, so commits run the checkpoints.
    Commits,
}

impl Checkpoints {
    /// Starts tracking the WAL size of `conn`. Checkpoints run on `own`, a second connection to the same file, or during commits if it is
    /// `None`.
    ///
    /// # Errors
    /// SQLite is out of memory.
    pub(crate) fn new(conn: &mut Connection, own: Option<Connection>) -> rusqlite::Result<Checkpoints> {
        let wal = Arc::<AtomicI32>::default();
        let counted = Arc::clone(&wal);
        // Replaces SQLite's default hook, which runs automatic checkpoints.
        conn.wal_hook(Some(move |_: &mut _, pages| {
            counted.store(pages, Ordering::Relaxed);
            Ok(())
        }))?;
        let runner = own.map_or(Runner::Commits, Runner::Thread);
        Ok(Checkpoints { runner, wal, due_at: CHECKPOINT_AFTER_PAGES, file: None })
    }

    /// Checkpoints the WAL that an earlier process left behind.
    pub(crate) fn restart_wal(&mut self, conn: &Connection) {
        self.checkpoint_inline(conn, 0);
    }

    /// Checkpoints the WAL and truncates its file, which still has pages that were overwritten since. Returns false if a reader
    /// prevents this.
    pub(crate) fn erase_wal(&mut self, conn: &Connection) -> rusqlite::Result<bool> {
        self.runner = match std::mem::replace(&mut self.runner, Runner::Commits) {
            Runner::Busy(thread) => {
                Runner::Thread(thread.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic)).0)
            }
            at_rest => at_rest,
        };
        let mut is_busy = Ok(true);
        restart_wal(conn, |conn| {
            is_busy = conn.query_row("PRAGMA wal_checkpoint(TRUNCATE)", [], |row| row.get::<_, bool>(0));
            matches!(is_busy, Ok(false))
        })?;
        Ok(!is_busy?)
    }

    /// Requests a checkpoint regardless of the WAL size, so that the file shrinks.
    pub(crate) fn request(&mut self) {
        self.due_at = 0;
    }

    /// Starts a checkpoint that is due, or finishes one. Call it after each commit on `conn`, and periodically. Pages that cannot be
    /// checkpointed stay safely in the WAL and are retried later.
    pub(crate) fn poll(&mut self, conn: &Connection) {
        let pages = self.wal.load(Ordering::Relaxed);
        if pages < CHECKPOINT_AFTER_PAGES && self.due_at > CHECKPOINT_AFTER_PAGES {
            // The WAL has restarted.
            self.due_at = CHECKPOINT_AFTER_PAGES;
        }
        self.runner = match std::mem::replace(&mut self.runner, Runner::Commits) {
            Runner::Busy(thread) if !thread.is_finished() && pages < WAL_PAGES_MAX => Runner::Busy(thread),
            Runner::Busy(thread) => {
                let (own, merged) = thread.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic));
                match merged {
                    Some(merged) if pages - merged > INLINE_PAGES_MAX && pages < WAL_PAGES_MAX => {
                        begin(own, self.file.clone())
                    }
                    Some(_) => {
                        self.checkpoint_inline(conn, pages);
                        Runner::Thread(own)
                    }
                    None => {
                        log_error(mark_complete(conn));
                        self.due_at = pages + CHECKPOINT_AFTER_PAGES;
                        Runner::Thread(own)
                    }
                }
            }
            Runner::Thread(own) if pages >= self.due_at => {
                log_error(mark_incomplete(conn));
                begin(own, self.file.clone())
            }
            Runner::Commits if pages >= self.due_at => {
                self.checkpoint_inline(conn, pages);
                Runner::Commits
            }
            at_rest => at_rest,
        };
    }

    /// Checkpoints on the current thread. The WAL keeps growing if a reader is still using it or the disk is full.
    fn checkpoint_inline(&mut self, conn: &Connection, pages: i32) {
        let restarted = restart_wal(conn, |conn| checkpoint(conn).is_some_and(|(pages, merged)| pages == merged));
        self.due_at =
            if matches!(restarted, Ok(true)) { CHECKPOINT_AFTER_PAGES } else { pages + CHECKPOINT_AFTER_PAGES };
        if restarted.is_err() {
            // On a full disk, a checkpoint may free space in the WAL.
            checkpoint(conn);
        }
        log_error(restarted);
    }
}

/// Logs an error. No data is lost, because pages that were not checkpointed stay in the WAL.
pub(crate) fn log_error<T>(result: rusqlite::Result<T>) {
    if let Err(error) = result {
        tracing::debug!(%error, "cannot restart the write-ahead log");
    }
}

/// Joins the thread, so that its connection closes before the others.
impl Drop for Checkpoints {
    fn drop(&mut self) {
        if let Runner::Busy(thread) = std::mem::replace(&mut self.runner, Runner::Commits) {
            // A panic in the thread changed nothing, and there is no caller to report it to.
            if let Ok((own, _)) = thread.join() {
                log_error(mark_complete(&own));
            }
        }
    }
}

fn begin(own: Connection, file: Option<Arc<File>>) -> Runner {
    let work = move || {
        let mut merged = None;
        for _ in 0..ROUNDS_MAX {
            let Some((pages, so_far)) = checkpoint(&own) else { return (own, None) };
            merged = Some(so_far);
            if so_far == pages {
                break;
            }
        }
        // SQLite syncs the file only if no commit came during the checkpoint, which would leave the wait to the core's thread. Only
        // Linux reports a write error to every handle, so that SQLite still learns of it.
        if cfg!(target_os = "linux")
            && let Some(file) = file
            && let Err(error) = file.sync_data()
        {
            tracing::debug!(%error, "cannot sync the database");
        }
        (own, merged)
    };
    // If the thread cannot be spawned, its connection is dropped and commits take over.
    thread::Builder::new().name("onceover-merge".to_owned()).spawn(work).map_or(Runner::Commits, Runner::Busy)
}

/// Runs a checkpoint without waiting for readers. Returns the number of pages in the WAL and the number checkpointed, or `None` on failure,
/// for example if the disk is full.
pub(crate) fn checkpoint(conn: &Connection) -> Option<(i32, i32)> {
    let merged = conn.query_row("PRAGMA wal_checkpoint(PASSIVE)", [], |row| Ok((row.get(1)?, row.get(2)?)));
    merged.inspect_err(|error| tracing::debug!(%error, "cannot checkpoint the write-ahead log")).ok()
}

#[cfg(test)]
#[path = "checkpoint_tests.rs"]
mod checkpoint_tests;
