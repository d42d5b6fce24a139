//! Progress and cancellation of a long-running command, such as an import or a move.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

/// Shared between a command and its caller. The command reports progress; the caller can cancel it.
#[derive(Clone, Debug, Default)]
pub struct Progress(Arc<State>);

#[derive(Debug, Default)]
struct State {
    done: AtomicU64,
    total: AtomicU64,
    canceled: AtomicBool,
}

impl Progress {
    /// Sets the number of jobs that the command expects to process.
    pub fn set_total(&self, jobs: u64) {
        self.0.total.store(jobs, Ordering::Relaxed);
    }

    /// Counts jobs as processed, whether they were accepted or skipped.
    pub fn advance(&self, jobs: u64) {
        self.0.done.fetch_add(jobs, Ordering::Relaxed);
    }

    /// Returns the processed and the expected number of jobs, or `None` until a total is known.
    pub fn counts(&self) -> Option<(u64, u64)> {
        let total = self.0.total.load(Ordering::Relaxed);
        (total > 0).then(|| (self.0.done.load(Ordering::Relaxed).min(total), total))
    }

    /// Asks the command to stop at the next point where that is safe.
    pub fn cancel(&self) {
        self.0.canceled.store(true, Ordering::Relaxed);
    }

    /// Returns whether the caller has canceled the command or has gone away.
    pub fn is_canceled(&self) -> bool {
        self.0.canceled.load(Ordering::Relaxed)
    }
}
