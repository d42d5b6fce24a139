//! Change hints, which tell the UI to refresh. They are coalesced, so their rate does not grow with the rate of changes. No change is
//! missed, because a hint carries only the latest revision.

use crate::common::limits::{HINT_INTERVAL, QUIET_HINT_AFTER};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use tokio::sync::{Notify, watch};
use tokio::time::{sleep, timeout};

/// Written by the core and read by the hint task.
#[derive(Debug, Default)]
pub struct Hints {
    revision: AtomicU64,
    changed: AtomicBool,
    wake: Notify,
}

impl Hints {
    /// Reports a change to something that the UI shows.
    pub fn changed(&self, revision: u64) {
        self.revision.store(revision, Ordering::Relaxed);
        self.changed.store(true, Ordering::Release);
        self.wake.notify_one();
    }

    /// Reports that the core has stopped. Increments the revision, because the core no longer does.
    pub fn ended(&self) {
        let revision = self.revision.fetch_add(1, Ordering::Relaxed) + 1;
        self.changed(revision);
    }

    /// Reports that only connection counters have changed. These hints are sent less often.
    pub fn counted(&self, revision: u64) {
        self.revision.store(revision, Ordering::Relaxed);
        self.wake.notify_one();
    }
}

/// Forwards hints until the runtime shuts down.
pub async fn forward_hints(hints: Arc<Hints>, to: watch::Sender<u64>) {
    loop {
        hints.wake.notified().await;
        if !hints.changed.load(Ordering::Acquire) {
            // Returns early if more than counters have changed.
            let _ = timeout(QUIET_HINT_AFTER, until_changed(&hints)).await;
        }
        hints.changed.store(false, Ordering::Release);
        let revision = hints.revision.load(Ordering::Relaxed);
        to.send_if_modified(|shown| std::mem::replace(shown, revision) != revision);
        sleep(HINT_INTERVAL).await;
    }
}

async fn until_changed(hints: &Hints) {
    while !hints.changed.load(Ordering::Acquire) {
        hints.wake.notified().await;
    }
}

#[cfg(test)]
#[path = "change_hints_tests.rs"]
mod change_hints_tests;
