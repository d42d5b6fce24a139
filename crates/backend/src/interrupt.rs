//! Stops a change between two of its steps.
//!
//! A change must not be dropped while it waits for a response. That response says which jobs were deleted, and on bunqueue it can hold the
//! only copy of a job that was just edited.

use crate::budget::time_limit;
use crate::{Error, ErrorKind, Result};
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::Duration;
use tokio::time::{Instant, sleep, timeout};

/// How long an exit waits for running changes. Docker kills a container after 10s, and the broker needs time to stop too.
const EXIT_WAIT: Duration = Duration::from_secs(5);
const POLL_INTERVAL: Duration = Duration::from_millis(50);

static IS_EXITING: AtomicBool = AtomicBool::new(false);
static RUNNING_CHANGES: AtomicUsize = AtomicUsize::new(0);

tokio::task_local! {
    static STOP: StopFlag;
    static SHIELD: ();
}

/// Makes [`wait_for_changes`] wait until this value is dropped.
#[must_use]
pub struct RunningChange(());

impl RunningChange {
    pub fn start() -> RunningChange {
        RUNNING_CHANGES.fetch_add(1, Ordering::SeqCst);
        RunningChange(())
    }
}

impl Drop for RunningChange {
    fn drop(&mut self) {
        RUNNING_CHANGES.fetch_sub(1, Ordering::SeqCst);
    }
}

/// Interrupts all current and future changes of this process.
pub fn begin_exit() {
    IS_EXITING.store(true, Ordering::SeqCst);
}

/// Waits until no change is running, for up to 5s.
pub async fn wait_for_changes() {
    let deadline = Instant::now() + time_limit(EXIT_WAIT);
    while RUNNING_CHANGES.load(Ordering::SeqCst) > 0 && Instant::now() < deadline {
        sleep(POLL_INTERVAL).await;
    }
}

/// Interrupts one change. Clones share the flag.
#[derive(Clone, Default)]
pub struct StopFlag(Arc<AtomicBool>);

impl StopFlag {
    pub fn set(&self) {
        self.0.store(true, Ordering::SeqCst);
    }

    /// Runs a change that this flag interrupts.
    pub fn scope<F: Future>(&self, change: F) -> impl Future<Output = F::Output> + use<F> {
        STOP.scope(self.clone(), change)
    }
}

/// Runs a change in its own task. Dropping the returned future, as the HTTP server does for a closed tab, only sets `stop`.
pub async fn detached<T: Send + 'static>(
    stop: StopFlag,
    change: impl Future<Output = T> + Send + 'static,
) -> Result<T> {
    let _caller = StopOnDrop(stop.clone());
    let running = RunningChange::start();
    let task = tokio::spawn(stop.scope(async move {
        let _running = running;
        change.await
    }));
    task.await.map_err(|error| Error::new(ErrorKind::Unconfirmed, format!("The change did not finish: {error}.")))
}

struct StopOnDrop(StopFlag);

impl Drop for StopOnDrop {
    fn drop(&mut self) {
        self.0.set();
    }
}

/// Fails with [`ErrorKind::Interrupted`] if the current change must not start another step.
pub fn check() -> Result<()> {
    let is_stopped = STOP.try_with(|stop| stop.0.load(Ordering::SeqCst)).unwrap_or(false);
    let is_shielded = SHIELD.try_with(|()| ()).is_ok();
    if (is_stopped || IS_EXITING.load(Ordering::SeqCst)) && !is_shielded {
        return Err(Error::new(ErrorKind::Interrupted, "The change was interrupted."));
    }
    Ok(())
}

/// Runs a read that prepares a step, and drops it at an interrupt. A read can wait a minute for the server's rate limit.
pub async fn cancelable<T>(read: impl Future<Output = Result<T>>) -> Result<T> {
    let mut read = pin!(read);
    loop {
        check()?;
        if let Ok(result) = timeout(POLL_INTERVAL, &mut read).await {
            return result;
        }
    }
}

/// Runs steps that an interrupt must not separate.
pub(crate) fn shielded<F: Future>(steps: F) -> impl Future<Output = F::Output> {
    SHIELD.scope((), steps)
}

#[cfg(test)]
#[path = "interrupt_tests.rs"]
mod interrupt_tests;
