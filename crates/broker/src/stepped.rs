//! A broker without threads or a database, for benchmarks. Its turns run on the caller's thread while the caller waits for a response, and
//! each advances the clock by 1ms. This makes the instruction count of a query measurable and reproducible.

use crate::broker::{UnstartedBroker, engine_config};
use crate::common::config::{BrokerConfig, DataLocation};
use crate::common::error::{CoreError, StartError};
use crate::core::message::Message;
use crate::core::{AnyCore, Core};
use crate::handle::BrokerHandle;
use crate::outbox::Outbox;
use crate::scheduler::mailbox::Mailbox;
use onceover_engine::EngineConfig;
use onceover_engine::model::ids::Generation;
use onceover_engine::model::job_spec::Payload;
use onceover_engine::model::rows::Snapshot;
use onceover_engine::time::{Millis, Timestamp};
use onceover_store::{RowSource, Storage, StoreError};
use std::collections::VecDeque;
use std::path::PathBuf;
use std::pin::pin;
use std::sync::Arc;
use std::task::{Context, Poll, Waker};
use tokio::runtime::{Builder, Runtime};

/// IDs and timestamps are the same in every run, because the cost of formatting them depends on their values.
const SEED: u64 = 1;
const START: Timestamp = Timestamp(1_800_000_000_000);

/// A broker that does nothing between turns. It stores nothing, does not listen, and cannot switch databases.
pub struct Stepped {
    core: AnyCore,
    mailbox: Arc<Mailbox>,
    outbox: Outbox,
    handle: BrokerHandle,
    now: Timestamp,
    /// Never driven, so its tasks never run. The handle only needs it to exist.
    _runtime: Runtime,
}

impl Stepped {
    /// Creates an empty broker.
    ///
    /// # Errors
    /// The runtime cannot be created.
    pub fn new() -> Result<Stepped, StartError> {
        let config = BrokerConfig::new(DataLocation::File(PathBuf::new()));
        let engine = EngineConfig { hash_seed: u128::from(SEED), ..engine_config(&config) };
        let mut core: AnyCore = Core::open(Box::new(NullStorage) as Box<dyn Storage>, engine, SEED, START)?;
        // Latency depends on the machine's load, and a slow add gets an extra note, which takes instructions to write.
        core.records_latency = false;
        let UnstartedBroker { runtime, core, thread } =
            UnstartedBroker::of(config, core, PathBuf::new(), Builder::new_current_thread())?;
        let (mailbox, handle) = (thread.mailbox, thread.handle);
        Ok(Stepped { core, mailbox, outbox: Outbox::default(), now: START, handle, _runtime: runtime })
    }

    /// Returns a handle whose queries and commands are processed only during [`Stepped::wait`].
    #[must_use]
    pub fn handle(&self) -> BrokerHandle {
        self.handle.clone()
    }

    /// Runs turns until `response` is ready.
    ///
    /// # Errors
    /// A turn failed.
    pub fn wait<T>(&mut self, response: impl Future<Output = T>) -> Result<T, CoreError> {
        let mut response = pin!(response);
        loop {
            if let Poll::Ready(response) = response.as_mut().poll(&mut Context::from_waker(Waker::noop())) {
                return Ok(response);
            }
            let mut arrived = VecDeque::new();
            self.mailbox.take(&mut arrived);
            self.turns(arrived.into())?;
        }
    }

    /// Runs turns until the core has taken all messages.
    fn turns(&mut self, mut messages: Vec<Message>) -> Result<(), CoreError> {
        loop {
            self.now = self.now.plus(Millis(1));
            self.core.turn(self.now, &mut messages, &mut self.outbox)?;
            if messages.is_empty() {
                return Ok(());
            }
        }
    }
}

/// Stores nothing, so that only the work in memory is counted.
struct NullStorage;

impl Storage for NullStorage {
    fn load(&mut self) -> Result<Snapshot, StoreError> {
        Ok(Snapshot::default())
    }

    fn commit_rows(&mut self, _durable: bool, _rows: &mut RowSource<'_>) -> Result<(), StoreError> {
        Ok(())
    }

    fn stage(&mut self, _payload: &Payload) -> Result<bool, StoreError> {
        Ok(true)
    }

    fn payload(&self, _job: Generation) -> Result<Option<Payload>, StoreError> {
        Ok(None)
    }

    fn result(&self, _job: Generation) -> Result<Option<Payload>, StoreError> {
        Ok(None)
    }

    fn file_bytes(&self) -> u64 {
        0
    }

    fn close(self: Box<Self>) -> Result<(), StoreError> {
        Ok(())
    }
}
