//! Tells a slow server from a silent one, for work that takes many round trips.

use parking_lot::Mutex;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

tokio::task_local! {
    static CURRENT: ResponseTimer;
}

/// Measures how long some work has waited for its next response. Clones share one timer.
#[derive(Clone, Debug)]
pub struct ResponseTimer(Arc<Mutex<Instant>>);

impl ResponseTimer {
    pub fn start() -> ResponseTimer {
        ResponseTimer(Arc::new(Mutex::new(Instant::now())))
    }

    pub fn elapsed(&self) -> Duration {
        self.0.lock().elapsed()
    }

    /// Runs `work`, and restarts the timer at each response to it.
    pub async fn watch<T>(self, work: impl Future<Output = T>) -> T {
        CURRENT.scope(self, work).await
    }
}

/// Restarts the timer of the current work, if it has one. Each transport calls it, except for a rate limit's refusal.
pub fn record_response() {
    let _ = CURRENT.try_with(|timer| *timer.0.lock() = Instant::now());
}
