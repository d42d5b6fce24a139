//! Starts and stops a broker.
//!
//! A broker has its own tokio runtime for sockets (two workers) and one thread for the core, so its host does not need a runtime. Opening
//! and listening are separate steps, so that the UI can report a port that is in use.

use crate::common::access::Access;
use crate::common::clock::TimeSource;
use crate::common::config::{BrokerConfig, DataLocation};
use crate::common::error::StartError;
use crate::common::limits::STOP_TIMEOUT;
use crate::common::open_files;
use crate::common::time_zone::zones;
use crate::core::message::Message;
use crate::core::{AnyCore, Core};
use crate::handle::{BrokerHandle, BrokerStatus, Shared};
use crate::net::listener::{Listener, ListenerConfig};
use crate::net::tls::{self, Tls};
use crate::net::{self};
use crate::observe::change_hints::{Hints, forward_hints};
use crate::scheduler::core_thread;
use crate::scheduler::inbox::Inbox;
use crate::scheduler::mailbox::Mailbox;
use crate::scheduler::turn_runner::{ThreadEnd, TurnRunner};
use crate::scheduler::watchdog;
use crate::webhook::delivery::WebhookDispatcher;
use onceover_engine::EngineConfig;
use onceover_engine::api::command::Command;
use onceover_engine::model::rule_set::RuleSet;
use onceover_store::{MemoryStore, SqliteStore, Storage};
use std::hash::{BuildHasher, RandomState};
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};
use tokio::runtime::{self, Runtime};
use tokio::sync::{oneshot, watch};

/// Tokio worker threads. They only transfer and decode bytes.
const NET_THREADS: usize = 2;
/// Stack size of threads that handle payloads. In an unoptimized build, the most deeply nested payload needs more than the default.
pub const STACK_BYTES: usize = 8 * 1024 * 1024;
/// How often shutdown checks whether the last connection has closed.
const STOP_POLL_INTERVAL: Duration = Duration::from_millis(2);

/// A broker in this process. Dropping it stops it.
pub struct Broker {
    handle: BrokerHandle,
    core: Option<JoinHandle<()>>,
    runtime: Option<Runtime>,
}

impl Broker {
    /// Opens the database and starts the core. Clients cannot connect until [`BrokerHandle::listen`] is called.
    ///
    /// Blocks while the database is loaded.
    ///
    /// # Errors
    /// The database is in use or unusable, the TLS files are invalid, or a thread cannot be started.
    pub fn open(config: BrokerConfig) -> Result<Broker, StartError> {
        // Check the TLS files before touching the database.
        config.tls.as_ref().map(tls::check).transpose()?;
        if config.data == DataLocation::Memory {
            return Broker::with_storage(config, MemoryStore::new()?, DataLocation::Memory.file());
        }
        let store = SqliteStore::open(&config.data.file())?;
        let file = store.file().to_owned();
        Broker::with_storage(config, store, file)
    }

    /// Works like [`Broker::open`], with the given storage. `file` is only for display.
    ///
    /// # Errors
    /// See [`Broker::open`].
    pub fn with_storage<S: Storage + 'static>(
        config: BrokerConfig,
        storage: S,
        file: PathBuf,
    ) -> Result<Broker, StartError> {
        let mut runtime = runtime::Builder::new_multi_thread();
        runtime.worker_threads(NET_THREADS).thread_name("onceover-net").thread_stack_size(STACK_BYTES);
        let mut core = open_core(Box::new(storage), engine_config(&config), config.time)?;
        core.set_explainer(config.explainer);
        let UnstartedBroker { runtime, core, thread } = UnstartedBroker::of(config, core, file, runtime)?;
        let handle = thread.handle.clone();
        let core = thread::Builder::new()
            .name("onceover-core".to_owned())
            .stack_size(STACK_BYTES)
            .spawn(move || thread.run(core))
            .map_err(StartError::System)?;
        Ok(Broker { handle, core: Some(core), runtime: Some(runtime) })
    }

    /// Opens the database, starts the core and listens for clients.
    ///
    /// # Errors
    /// [`Broker::open`] fails, or the address cannot be bound.
    pub fn start(config: BrokerConfig) -> Result<Broker, StartError> {
        let addr = config.addr();
        let broker = Broker::open(config)?;
        broker.handle.listen(addr)?;
        Ok(broker)
    }

    /// Listens for clients; see [`BrokerHandle::listen`].
    ///
    /// # Errors
    /// The address cannot be bound.
    pub fn listen(&self, addr: SocketAddr) -> Result<SocketAddr, crate::common::error::ListenError> {
        self.handle.listen(addr)
    }

    /// Returns a handle for queries and commands, which may outlive the broker.
    #[must_use]
    pub fn handle(&self) -> BrokerHandle {
        self.handle.clone()
    }

    /// Stops accepting clients, finishes pending requests, lets connections write their responses, and checkpoints the database. Blocks
    /// until done, which takes at most a few seconds once the core has stopped.
    pub fn stop(mut self) {
        self.shut_down();
    }

    fn shut_down(&mut self) {
        let Some(core) = self.core.take() else { return };
        self.handle.shared().close_listener();
        // The core may have stopped already.
        let _ = self.handle.shared().inbox.send(Message::Stop);
        // The thread catches its own panics, so joining cannot fail.
        let _ = core.join();
        let hooks = std::mem::take(&mut self.handle.shared().state().stop_hooks);
        hooks.into_iter().for_each(|hook| hook());
        self.handle.shared().state().data.location.remove_if_temporary();
        let deadline = Instant::now() + STOP_TIMEOUT;
        while self.handle.shared().listener.has_connections() && Instant::now() < deadline {
            thread::sleep(STOP_POLL_INTERVAL);
        }
        if let Some(runtime) = self.runtime.take() {
            runtime.shutdown_background();
        }
    }
}

impl Drop for Broker {
    fn drop(&mut self) {
        self.shut_down();
    }
}

/// A broker whose core has not started yet.
pub(crate) struct UnstartedBroker {
    pub(crate) runtime: Runtime,
    pub(crate) core: AnyCore,
    pub(crate) thread: CoreThread,
}

impl UnstartedBroker {
    pub(crate) fn of(
        config: BrokerConfig,
        mut core: AnyCore,
        file: PathBuf,
        mut runtime: runtime::Builder,
    ) -> Result<UnstartedBroker, StartError> {
        let tls = config.tls.clone().map(Tls::new).transpose()?.map(Arc::new);
        let engine = core.engine().config().clone();
        tracing::info!(default_zone = %engine.zones.default_zone.name(), rules = %engine.zones.rules, "time zones");
        let runtime = runtime.enable_all().build().map_err(StartError::System)?;
        let (inbox, mailbox) = Inbox::new();
        let (lookups, found) = net::peer_process::channel();
        let rules = ListenerConfig {
            access: Arc::new(Access::new(&config.auth_tokens)),
            rule_cache: core.publisher.rule_cache.clone(),
            replay_claims: core.replay_claims.clone(),
            tls,
            conns_max: open_files::connections_max(config.connections_max),
            connection: config.connection,
        };
        let listener = Arc::new(Listener::new(inbox.clone(), rules, lookups));
        let hints = Arc::new(Hints::default());
        let (sender, receiver) = watch::channel(0);
        runtime.spawn(forward_hints(Arc::clone(&hints), sender));
        let to_core = inbox.clone();
        // If the core has stopped, there is nothing to refresh.
        runtime.spawn(net::peer_process::find_all(found, move || to_core.send(Message::ExternalChange).unwrap_or(())));
        let shared = Shared::new(inbox, listener, runtime.handle().clone(), receiver, engine, file, &config);
        core.publisher.event_feed = shared.event_feed.clone();
        core.clock_offset = shared.clock_offset.clone();
        let to_core = shared.inbox.clone();
        let report = move |called| {
            let command = Box::new(Command::Webhook(called));
            // If the core has stopped, the result is not counted.
            let _ = to_core.send(Message::Execute { command, condition: None, respond_to: oneshot::channel().0 });
        };
        let dispatcher = WebhookDispatcher::new(runtime.handle().clone(), Arc::new(report), config.webhooks);
        core.publisher.dispatcher = Some(dispatcher);
        let handle = BrokerHandle::new(shared);
        let thread = CoreThread { mailbox, hints, handle };
        Ok(UnstartedBroker { runtime, core, thread })
    }
}

/// What the core's thread needs besides the core.
pub(crate) struct CoreThread {
    pub(crate) mailbox: Arc<Mailbox>,
    hints: Arc<Hints>,
    pub(crate) handle: BrokerHandle,
}

impl CoreThread {
    fn run(self, core: AnyCore) {
        let runner = TurnRunner::new(core, Arc::clone(&self.hints), self.handle.shared().time);
        let _watchdog = watchdog::start(Arc::clone(&self.mailbox));
        let ended = match core_thread::run(runner, &self.mailbox) {
            ThreadEnd::Stopped => BrokerStatus::Stopped,
            ThreadEnd::Failed(failure) => BrokerStatus::Failed {
                message: format!("The broker stopped: {failure}"),
                remedy: "Then restart the broker. All acknowledged adds are in the database.".to_owned(),
            },
            ThreadEnd::Panicked => BrokerStatus::Failed {
                message: "The broker stopped because of an internal error. See the log for details.".to_owned(),
                remedy: "Restart the broker. All acknowledged adds are in the database.".to_owned(),
            },
        };
        if let BrokerStatus::Failed { message, .. } = &ended {
            tracing::error!("{message}");
        }
        // Set the status before dropping the messages, so that waiting callers see the reason.
        self.handle.shared().end(ended);
        self.mailbox.close();
        self.hints.ended();
    }
}

/// Opens a core on `storage`. Blocks while the rows are loaded.
///
/// # Errors
/// The rows cannot be read, or are inconsistent.
pub(crate) fn open_core(
    storage: Box<dyn Storage>,
    engine: EngineConfig,
    time: TimeSource,
) -> Result<AnyCore, StartError> {
    Ok(Core::open(storage, engine, random_seed(), time.now())?)
}

pub(crate) fn engine_config(config: &BrokerConfig) -> EngineConfig {
    EngineConfig {
        rule_set: RuleSet::Onceover,
        dedup_window: config.dedup_window,
        completed_max: config.completed_max,
        failed_max: config.failed_max,
        strict_webhooks: config.webhooks.strict,
        fingerprint: onceover_wire::fingerprint,
        zones: zones(),
        hash_seed: u128::from(random_seed()) << 64 | u128::from(random_seed()),
    }
}

/// Returns a seed from the operating system's randomness, which the standard library uses to seed hash maps.
pub(crate) fn random_seed() -> u64 {
    RandomState::new().hash_one(0x6f6e_6365_6f76_6572_u64)
}
