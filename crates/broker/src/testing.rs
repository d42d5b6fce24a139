//! The requests that only an ephemeral broker accepts (docs/http.md, "Testing").

use crate::broker::random_seed;
use crate::common::config::DataLocation;
use crate::common::error::{CoreError, TestingError};
use crate::core::AnyCore;
use crate::core::message::{Control, Message};
use crate::handle::BrokerHandle;
use crate::observe::core_view::CoreView;
use crate::outbox::Outbox;
use onceover_engine::model::fault::{Fault, FaultCount};
use onceover_engine::time::{Millis, Timestamp};
use std::sync::Arc;
use tokio::sync::oneshot;

pub use crate::common::clock::{ClockStart, ClockState};

pub const ACTIVE_IDS_MAX: usize = 10;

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
    pub obstacle: Option<Obstacle>,
}

/// Why waiting longer is unlikely to make a queue idle.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Obstacle {
    /// No job is active, and the rate limit holds back the ready ones.
    RateLimit,
    /// The rate limit has ended, but a BullMQ worker waits for that with a timer of its own.
    WorkerRateLimit,
    /// Delayed jobs are due, but not by the clock of their BullMQ or Bull worker.
    WorkerClock,
    NoWorker,
    /// The jobs are the broker's own, but the worker for this queue name uses BullMQ or Bull.
    OtherLibrary,
    /// An active job has no lock, so it waits for the stall check of a BullMQ or Bull worker.
    LostWorker,
    /// The workers of all active jobs have disconnected, but their locks have not expired.
    CrashedWorker,
}

/// The work that is left for workers.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Workload {
    pub busy: Vec<BusyQueue>,
    /// The time until a job in any queue may become ready. At least 1ms.
    pub next_due: Option<Millis>,
    /// Changes whenever a client sends a request, other than to wait for jobs.
    pub activity: u64,
}

impl Workload {
    pub fn record_due(&mut self, wait: Millis) {
        let wait = wait.max(Millis(1));
        self.next_due = Some(self.next_due.map_or(wait, |earlier| earlier.min(wait)));
    }
}

impl BrokerHandle {
    /// Returns whether the broker keeps its data in memory only. This never changes while it runs.
    #[must_use]
    pub fn is_ephemeral(&self) -> bool {
        self.0.state().data.location == DataLocation::Memory
    }

    /// Returns how far the clock is ahead of real time, or `None` unless the broker is ephemeral.
    #[must_use]
    pub fn clock_offset(&self) -> Option<Millis> {
        self.is_ephemeral().then(|| self.0.clock_offset.get())
    }

    /// Deletes all data and restarts the clock. Clients stay connected.
    ///
    /// # Errors
    /// The broker is not ephemeral, or has stopped.
    pub async fn reset_in_memory(&self, start: ClockStart) -> Result<ClockState, TestingError> {
        let _exclusive = self.0.switching.lock().await;
        let announce = self.data_replacer();
        self.control(move |core, now, outbox| {
            // Announced last, so that the emptied Redis keyspace never sees the old clock.
            Ok(core.reset(now, start, random_seed(), outbox)?.inspect(|_| announce()))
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

    /// Replaces the remaining count of a fault in a queue.
    ///
    /// # Errors
    /// Too many faults are pending, or the broker is not ephemeral or has stopped.
    pub async fn set_fault(&self, queue: Arc<str>, fault: Fault, count: FaultCount) -> Result<(), TestingError> {
        self.control(move |core, _, _| Ok(core.set_fault(queue, fault, count))).await
    }

    /// Returns the faults that have yet to be injected, ordered by queue.
    ///
    /// # Errors
    /// The broker has stopped.
    pub async fn pending_faults(&self) -> Result<Vec<PendingFault>, TestingError> {
        let list = self.view(|core| {
            let pending = |(queue, fault, count)| PendingFault { queue: Arc::clone(queue), fault, count };
            core.engine.faults().map(pending).collect()
        });
        Ok(list.await?)
    }

    /// Returns the unfinished work in one queue or in all queues.
    ///
    /// # Errors
    /// The broker is not ephemeral, or has stopped.
    pub async fn workload(&self, queue: Option<Arc<str>>) -> Result<Workload, TestingError> {
        self.expect_ephemeral()?;
        Ok(self.view(move |core| workload(core, queue.as_deref())).await?)
    }

    fn expect_ephemeral(&self) -> Result<(), TestingError> {
        if self.is_ephemeral() { Ok(()) } else { Err(TestingError::NotEphemeral) }
    }

    /// Runs a request on the core, after everything that arrived before it.
    async fn control<T: Send + 'static>(
        &self,
        request: impl FnOnce(&mut AnyCore, Timestamp, &mut Outbox) -> Result<Result<T, TestingError>, CoreError>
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

fn workload(core: &CoreView<'_>, only: Option<&str>) -> Workload {
    let activity = core.connections.iter().map(|info| info.commands.saturating_sub(info.pulls)).sum();
    let mut found = Workload { activity, ..Workload::default() };
    core.engine.next_job_due().into_iter().for_each(|at| found.record_due(at.since(core.now)));
    for queue in core.engine.queues() {
        let (ready, active) = (queue.counts.waiting + queue.counts.prioritized, queue.counts.active);
        let limit = core.engine.rate_limit_wait(core.now, &queue.name).filter(|_| ready > 0);
        limit.into_iter().for_each(|wait| found.record_due(wait));
        if ready + active > 0 && only.is_none_or(|only| *queue.name == *only) {
            found.busy.push(BusyQueue {
                ready,
                active,
                active_ids: core.engine.active_ids(&queue.name).take(ACTIVE_IDS_MAX).map(ToString::to_string).collect(),
                obstacle: (limit.is_some() && active == 0).then_some(Obstacle::RateLimit),
                queue: queue.name,
            });
        }
    }
    found
}
