//! The requests that only an ephemeral broker accepts (docs/http.md, "Testing").

use crate::broker::random_seed;
use crate::common::config::DataPlace;
use crate::common::error::{CoreFailure, TestingError};
use crate::core::AnyCore;
use crate::core::message::{Control, Message};
use crate::handle::BrokerHandle;
use crate::observe::core_view::CoreView;
use crate::outbox::Outbox;
use onceover_engine::model::fault::Fault;
use onceover_engine::time::{Millis, Timestamp};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::oneshot;
use tokio::time::{Instant, sleep_until};

/// Bounds of the interval at which a wait for idleness checks the queues. Polling keeps this feature out of the core's turns.
const POLL_MIN: Duration = Duration::from_millis(1);
const POLL_MAX: Duration = Duration::from_millis(50);
const ACTIVE_IDS_MAX: usize = 10;

/// The broker's clock after a reset or a step.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ClockState {
    pub now: Timestamp,
    /// How far the clock is ahead of real time.
    pub offset: Millis,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PendingFault {
    pub queue: Arc<str>,
    pub fault: Fault,
    /// How many more times the fault is injected.
    pub count: u32,
}

/// A queue that has ready or active jobs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BusyQueue {
    pub queue: Arc<str>,
    /// Zero while the queue is paused.
    pub ready: u64,
    pub active: u64,
    /// The IDs of the first ten active jobs.
    pub active_ids: Vec<String>,
}

impl BrokerHandle {
    /// Returns whether the broker keeps its data in memory only. This never changes while it runs.
    #[must_use]
    pub fn is_ephemeral(&self) -> bool {
        self.0.state().data.place == DataPlace::Memory
    }

    /// Returns how far the clock is ahead of real time, or `None` unless the broker is ephemeral.
    #[must_use]
    pub fn clock_offset(&self) -> Option<Millis> {
        self.is_ephemeral().then(|| self.0.clock_offset.get())
    }

    /// Deletes all data and returns the clock to real time. Clients stay connected.
    ///
    /// # Errors
    /// The broker is not ephemeral, or has stopped.
    pub async fn reset_in_memory(&self) -> Result<ClockState, TestingError> {
        let _exclusive = self.0.switching.lock().await;
        let announce = self.data_replacer();
        self.control(|core, now, outbox| {
            announce();
            let state = ClockState { now: now.minus(core.clock_offset.get()), offset: Millis(0) };
            Ok(core.reset(now, random_seed(), outbox)?.map(|()| state))
        })
        .await
    }

    /// Moves the clock forward. Returns when everything that became due has run.
    ///
    /// # Errors
    /// The step exceeds a limit, or the broker is not ephemeral or has stopped.
    pub async fn advance_clock(&self, by: Millis) -> Result<ClockState, TestingError> {
        self.control(move |core, now, outbox| {
            let advanced = core.advance_clock(now, by, outbox)?;
            Ok(advanced.map(|()| ClockState { now: now.plus(by), offset: core.clock_offset.get() }))
        })
        .await
    }

    /// Replaces the remaining count of a fault in a queue, and returns all pending faults.
    ///
    /// # Errors
    /// Too many faults are pending, or the broker is not ephemeral or has stopped.
    pub async fn set_fault(&self, new: PendingFault) -> Result<Vec<PendingFault>, TestingError> {
        self.control(move |core, _, _| {
            let pending = |(queue, fault, count)| PendingFault { queue: Arc::clone(queue), fault, count };
            Ok(core.set_fault(new.queue, new.fault, new.count).map(|()| core.engine().faults().map(pending).collect()))
        })
        .await
    }

    /// Waits until no job is ready or active in `queue`, or in any queue. Returns the queues that are still busy after `timeout`,
    /// which is real time.
    ///
    /// # Errors
    /// The broker is not ephemeral, or has stopped.
    pub async fn wait_until_idle(
        &self,
        queue: Option<Arc<str>>,
        timeout: Duration,
    ) -> Result<Vec<BusyQueue>, TestingError> {
        self.expect_ephemeral()?;
        let started = Instant::now();
        loop {
            let queue = queue.clone();
            let busy = self.view(move |core| busy_queues(core, queue.as_deref())).await?;
            let waited = started.elapsed();
            if busy.is_empty() || waited >= timeout {
                return Ok(busy);
            }
            // Adds at most 5% to the wait.
            sleep_until(started + timeout.min(waited + (waited / 20).clamp(POLL_MIN, POLL_MAX))).await;
        }
    }

    fn expect_ephemeral(&self) -> Result<(), TestingError> {
        if self.is_ephemeral() { Ok(()) } else { Err(TestingError::NotEphemeral) }
    }

    /// Runs a request on the core, after everything that arrived before it.
    async fn control<T: Send + 'static>(
        &self,
        request: impl FnOnce(&mut AnyCore, Timestamp, &mut Outbox) -> Result<Result<T, TestingError>, CoreFailure>
        + Send
        + 'static,
    ) -> Result<T, TestingError> {
        self.expect_ephemeral()?;
        let (sender, result) = oneshot::channel();
        let control: Control = Box::new(move |core, now, outbox| {
            // The caller may have stopped waiting.
            let _ = sender.send(request(core, now, outbox)?);
            Ok(())
        });
        self.0.inbox.send(Message::Control(control)).map_err(|_| self.down())?;
        result.await.map_err(|_| self.down())?
    }
}

fn busy_queues(core: &CoreView<'_>, only: Option<&str>) -> Vec<BusyQueue> {
    let queues = core.engine.queues().into_iter().filter(|queue| only.is_none_or(|only| *queue.name == *only));
    queues
        .map(|queue| BusyQueue {
            ready: queue.counts.waiting + queue.counts.prioritized,
            active: queue.counts.active,
            active_ids: core.engine.active_ids(&queue.name).take(ACTIVE_IDS_MAX).map(ToString::to_string).collect(),
            queue: queue.name,
        })
        .filter(|queue| queue.ready + queue.active > 0)
        .collect()
}
