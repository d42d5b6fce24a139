//! A handle that the UI and the HTTP API use to query and control a broker. It is cheap to clone, and may outlive the broker.

use crate::common::client::RunTag;
use crate::common::clock::{ClockOffset, TimeSource};
use crate::common::config::{BrokerConfig, DataLocation};
use crate::common::error::{BrokerDown, ListenError};
use crate::common::limits::{TURN_BYTES_MAX, TURN_COMMANDS_MAX};
use crate::common::open_files;
use crate::core::batch::Chunk;
use crate::core::message::{AlertMessage, CallResponse, InvalidAdd, Message, View};
use crate::core::size::Size;
use crate::load::run::{self, RunPlan, RunStats, Runs, StartRunError};
use crate::net::listener::{Listener, admit_tunneled};
use crate::observe::core_view::CoreView;
use crate::observe::event_feed::EventFeed;
use crate::scheduler::inbox::Inbox;
use crate::webhook::body::RaisedAlert;
use onceover_backend::BoxFuture;
use onceover_engine::EngineConfig;
use onceover_engine::api::command::Command;
use onceover_engine::api::effects::AddRecord;
use onceover_engine::api::reply::Reply;
use onceover_engine::model::job_spec::Add;
use onceover_engine::time::Timestamp;
use onceover_wire::request::RejectedAdd;
use parking_lot::{Mutex, MutexGuard};
use std::any::Any;
use std::net::SocketAddr;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::PathBuf;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, mpsc};
use std::time::Duration;
use tokio::io::DuplexStream;
use tokio::runtime;
use tokio::sync::{oneshot, watch};

type AnyQuery = Box<dyn FnOnce(&CoreView<'_>) -> Box<dyn Any + Send> + Send>;

/// The chunk size for batches that arrive over HTTP.
const HTTP_CHUNK: Size = Size { commands: TURN_COMMANDS_MAX, bytes: TURN_BYTES_MAX };

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum BrokerStatus {
    /// Clients can connect.
    Listening {
        /// The address that was actually bound.
        addr: SocketAddr,
    },
    /// The broker is running, but clients cannot connect.
    NotListening {
        /// The requested address.
        requested: SocketAddr,
        /// `None` if listening has not been attempted yet.
        error: Option<ListenError>,
    },
    /// The broker stopped because of an error.
    Failed {
        /// What happened.
        message: String,
        /// What the user should do.
        remedy: String,
    },
    Stopped,
}

#[derive(Clone)]
pub struct BrokerHandle(pub(crate) Arc<Shared>);

pub(crate) struct Shared {
    pub(crate) inbox: Inbox,
    pub(crate) listener: Arc<Listener>,
    runs: Runs,
    pub(crate) runtime: runtime::Handle,
    pub(crate) engine: EngineConfig,
    changes: watch::Receiver<u64>,
    /// The revision of the latest response.
    revision: AtomicU64,
    /// See [`BrokerHandle::data_id`].
    pub(crate) data_id: AtomicU64,
    started_at: Timestamp,
    pub(crate) time: TimeSource,
    pub(crate) clock_offset: ClockOffset,
    pub(crate) event_feed: EventFeed,
    state: Mutex<State>,
    /// Held while the database is being replaced.
    pub(crate) switching: tokio::sync::Mutex<()>,
    pub(crate) data_version: watch::Sender<u64>,
}

pub(crate) struct State {
    pub(crate) open: Option<ActiveListener>,
    /// The last requested listen address. `error` is the result of that attempt.
    pub(crate) requested_addr: SocketAddr,
    pub(crate) error: Option<ListenError>,
    pub(crate) ended: Option<BrokerStatus>,
    pub(crate) data: Data,
    pub(crate) stop_hooks: Vec<Box<dyn FnOnce() + Send>>,
}

/// The open database.
#[derive(Clone)]
pub(crate) struct Data {
    /// The location as it was requested.
    pub(crate) location: DataLocation,
    /// The file path, for display.
    pub(crate) file: PathBuf,
}

/// An active listen address.
pub(crate) struct ActiveListener {
    pub(crate) addr: SocketAddr,
    /// Never used to send. Dropping the senders closes the listeners.
    pub(crate) close: Vec<oneshot::Sender<()>>,
    /// Disconnects when the address is free again.
    pub(crate) closed: mpsc::Receiver<()>,
}

impl BrokerHandle {
    pub(crate) fn new(shared: Shared) -> BrokerHandle {
        BrokerHandle(Arc::new(shared))
    }

    pub(crate) fn shared(&self) -> &Shared {
        &self.0
    }

    #[must_use]
    pub fn status(&self) -> BrokerStatus {
        let state = self.0.state();
        match (&state.ended, &state.open) {
            (Some(ended), _) => ended.clone(),
            (None, Some(open)) => BrokerStatus::Listening { addr: open.addr },
            (None, None) => BrokerStatus::NotListening { requested: state.requested_addr, error: state.error.clone() },
        }
    }

    /// Runs a query on the core between two turns. `query` must be fast, because it blocks all other work.
    ///
    /// # Errors
    /// The broker has stopped, or the query panicked.
    pub async fn view<T: Send + 'static>(
        &self,
        query: impl FnOnce(&CoreView<'_>) -> T + Send + 'static,
    ) -> Result<T, BrokerDown> {
        let result = self.view_any(Message::View, Box::new(move |core| Box::new(query(core)))).await?;
        Ok(*result.downcast().expect("the result has the query's type"))
    }

    /// Works like [`BrokerHandle::view`], but does not wait until the add log is loaded. `query` must not read that log.
    ///
    /// # Errors
    /// The broker has stopped, or the query panicked.
    pub async fn view_without_log<T: Send + 'static>(
        &self,
        query: impl FnOnce(&CoreView<'_>) -> T + Send + 'static,
    ) -> Result<T, BrokerDown> {
        let result = self.view_any(Message::ViewWithoutLog, Box::new(move |core| Box::new(query(core)))).await?;
        Ok(*result.downcast().expect("the result has the query's type"))
    }

    /// Does the work of [`BrokerHandle::view`], and is compiled once instead of once for each query.
    fn view_any(
        &self,
        message: fn(View) -> Message,
        query: AnyQuery,
    ) -> BoxFuture<'_, Result<Box<dyn Any + Send>, BrokerDown>> {
        Box::pin(async move {
            let (response, responded) = oneshot::channel();
            let view = move |core: &CoreView<'_>| {
                // Queries are read-only, so a panic leaves the core intact and must not stop the broker.
                let result = catch_unwind(AssertUnwindSafe(|| query(core))).map_err(|_| panic_error());
                // The caller may have stopped waiting.
                let _ = response.send((core.revision, result));
            };
            self.0.inbox.send(message(Box::new(view))).map_err(|_| self.down())?;
            let (revision, result) = responded.await.map_err(|_| self.down())?;
            self.0.revision.fetch_max(revision, Ordering::Relaxed);
            result
        })
    }

    /// Runs slow work on a blocking thread, so that it delays neither the core nor a connection.
    ///
    /// # Errors
    /// The broker has stopped, or the work panicked.
    pub async fn run_blocking<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, BrokerDown> {
        self.0
            .runtime
            .spawn_blocking(work)
            .await
            .map_err(|error| if error.is_panic() { panic_error() } else { self.down() })
    }

    /// Runs a task on the broker's runtime. The task continues if the returned future is dropped.
    ///
    /// # Errors
    /// The broker has stopped, or the task panicked.
    pub async fn spawn<T: Send + 'static>(
        &self,
        task: impl Future<Output = T> + Send + 'static,
    ) -> Result<T, BrokerDown> {
        self.0.runtime.spawn(task).await.map_err(|_| self.down())
    }

    /// Runs a command the same way as a client's. Returns after the commit, with the reply's payloads loaded.
    ///
    /// # Errors
    /// The broker has stopped, or the database cannot be written. In the latter case, the command had no effect.
    pub async fn execute(&self, command: Command) -> Result<Reply, BrokerDown> {
        self.submit(command).await.reply
    }

    /// Works like [`BrokerHandle::execute`], but also returns the command's metadata. The command is queued before this returns, so that
    /// commands started together share a commit.
    pub fn submit(&self, command: Command) -> impl Future<Output = CallResponse> + Send + use<> {
        let (respond_to, responded) = oneshot::channel();
        self.sent(Message::Execute { command: self.with_keys(command), condition: None, respond_to }, responded)
    }

    /// Works like [`BrokerHandle::execute`] for an HTTP client, and also returns the result of `map_record` for each add. Splits a batch into chunks,
    /// as for TCP, so that other clients are served in between.
    pub async fn execute_http<T>(
        &self,
        command: Command,
        map_record: impl Fn(&AddRecord) -> T,
    ) -> (Result<Reply, BrokerDown>, Vec<T>) {
        let batch = match command {
            Command::PushBulk { adds } => Chunk::all(adds).map_err(|adds| Command::PushBulk { adds }),
            other => Err(other),
        };
        let mut batch = match batch {
            Ok(batch) => batch,
            Err(command) => {
                let CallResponse { reply, decided, .. } = self.for_client(command, None).await;
                return (reply, decided.iter().map(map_record).collect());
            }
        };
        let (mut added, mut mapped) = (Vec::new(), Vec::new());
        loop {
            let position = Some((batch.before, batch.total));
            let chunk = batch.split_off(HTTP_CHUNK).map(|chunk| chunk.adds);
            let is_last = chunk.is_none();
            let adds = chunk.unwrap_or_else(|| std::mem::take(&mut batch.adds)).into();
            let CallResponse { reply, decided, .. } = self.for_client(Command::PushBulk { adds }, position).await;
            mapped.extend(decided.iter().map(&map_record));
            match reply {
                Ok(Reply::AddedBulk(chunk)) => added.extend(chunk),
                // Adds before a rejected one are kept, and the rest are skipped.
                rejected => return (rejected, mapped),
            }
            if is_last {
                return (Ok(Reply::AddedBulk(added)), mapped);
            }
        }
    }

    /// Records an invalid HTTP add in the add log and the history, and waits until it is visible there. `text` is the error that
    /// the client receives. Does nothing if the broker has stopped.
    pub async fn log_invalid_add(&self, add: RejectedAdd, text: String) {
        let (respond_to, responded) = oneshot::channel();
        self.sent(Message::InvalidAdd(Box::new(InvalidAdd { text, add, respond_to })), responded).await;
    }

    /// Returns the connection limit of the HTTP interface.
    #[must_use]
    pub fn http_connections_max(&self) -> usize {
        open_files::http_connections_max(self.0.listener.config.conns_max)
    }

    fn for_client(
        &self,
        command: Command,
        batch_position: Option<(u32, u32)>,
    ) -> impl Future<Output = CallResponse> + Send + use<> {
        let (respond_to, responded) = oneshot::channel();
        self.sent(Message::Http { command: self.with_keys(command), batch_position, respond_to }, responded)
    }

    /// Applies the queue's deduplication rule to an add, for a dry run in the engine.
    #[must_use]
    pub fn apply_rule(&self, add: Add) -> Add {
        self.0.listener.config.rule_cache.applied_to(add)
    }

    /// Returns false if another recovery has just replayed the bunqueue add `seq`.
    pub fn claim_replay(&self, seq: u64) -> bool {
        self.0.listener.config.replay_claims.claim(seq)
    }

    pub(crate) fn with_keys(&self, mut command: Command) -> Box<Command> {
        self.0.listener.config.rule_cache.assign_command_keys(&mut command);
        Box::new(command)
    }

    /// Serves a client whose frames are tunneled through another protocol. Write the client's frames to the returned stream. `addrs` holds
    /// the client's address and the local address, and `token` is the token that the client presented. Returns `None` at the connection
    /// limit.
    #[must_use]
    pub fn connect_tunneled(&self, addrs: (SocketAddr, SocketAddr), token: &str) -> Option<DuplexStream> {
        let _inside = self.0.runtime.enter();
        admit_tunneled(&self.0.listener, addrs, token)
    }

    pub(crate) fn sent(
        &self,
        message: Message,
        responded: oneshot::Receiver<CallResponse>,
    ) -> impl Future<Output = CallResponse> + Send + use<> {
        // A stopped core drops the message, and with it the sender of `responded`.
        let _ = self.0.inbox.send(message);
        let broker = self.clone();
        async move {
            let down = |_| CallResponse { reply: Err(broker.down()), revision: 0, add_seq: None, decided: Vec::new() };
            let responded = responded.await.unwrap_or_else(down);
            broker.0.revision.fetch_max(responded.revision, Ordering::Relaxed);
            responded
        }
    }

    /// Sends an add many times, over in-process client connections.
    ///
    /// # Errors
    /// Another run is still sending, or the broker is not accepting clients.
    pub fn start_run(&self, plan: RunPlan, saver: Arc<dyn run::RunSaver>) -> Result<RunTag, StartRunError> {
        let BrokerStatus::Listening { .. } = self.status() else { return Err(StartRunError::NotListening) };
        let _inside = self.0.runtime.enter();
        run::start(&self.0.runs, &self.0.listener, plan, saver)
    }

    /// Returns the progress of the most recent run.
    #[must_use]
    pub fn run(&self) -> Option<RunStats> {
        self.0.runs.stats()
    }

    /// Stops a run early. Returns false if it has already finished.
    #[must_use]
    pub fn stop_run(&self, id: u64) -> bool {
        self.0.runs.stop(id)
    }

    /// Clears the add log. Jobs and keys are not affected.
    ///
    /// # Errors
    /// The broker has stopped.
    pub fn clear_log(&self) -> Result<(), BrokerDown> {
        self.0.inbox.send(Message::ClearLog).map_err(|_| self.down())
    }

    /// Calls the webhooks that subscribe to alerts.
    pub fn raise_alert(&self, alert: RaisedAlert) {
        // If the core has stopped, no webhooks are called.
        let _ = self.0.inbox.send(Message::Alert(Box::new(AlertMessage::Raised(alert))));
    }

    /// Saves in the database whether alerts with this cause are muted.
    ///
    /// # Errors
    /// The broker has stopped, or the database cannot be written.
    pub async fn mute_alert(&self, cause: &'static str, muted: bool) -> Result<(), BrokerDown> {
        let (respond_to, responded) = oneshot::channel();
        self.0
            .inbox
            .send(Message::Alert(Box::new(AlertMessage::Mute { cause, muted, respond_to })))
            .map_err(|_| self.down())?;
        responded.await.map_err(|_| self.down())?.map_err(|error| BrokerDown::Storage { message: error.to_string() })
    }

    /// Runs `work` repeatedly, with `pause` between runs, until the broker stops.
    pub fn repeat<F: Future<Output = ()> + Send>(&self, pause: Duration, mut work: impl FnMut() -> F + Send + 'static) {
        self.0.runtime.spawn(async move {
            loop {
                work().await;
                tokio::time::sleep(pause).await;
            }
        });
    }

    /// Runs `hook` when the broker is stopped, after its core has ended and before a temporary data folder is deleted.
    pub fn on_stop(&self, hook: impl FnOnce() + Send + 'static) {
        self.0.state().stop_hooks.push(Box::new(hook));
    }

    /// Notifies all UIs of a change that was made outside the core.
    pub fn notify_external_change(&self) {
        // If the core has stopped, there is nothing to refresh.
        let _ = self.0.inbox.send(Message::ExternalChange);
    }

    /// Returns the revision of the latest response to the UI. It includes the effects of all earlier actions.
    #[must_use]
    pub fn revision(&self) -> u64 {
        self.0.revision.load(Ordering::Relaxed)
    }

    /// Subscribes to the latest revision, which is updated at most ten times per second.
    #[must_use]
    pub fn changes(&self) -> watch::Receiver<u64> {
        self.0.changes.clone()
    }

    #[must_use]
    pub fn event_feed(&self) -> &EventFeed {
        &self.0.event_feed
    }

    /// Returns the database file, or `:memory:` for an ephemeral broker.
    #[must_use]
    pub fn data_file(&self) -> PathBuf {
        self.0.state().data.file.clone()
    }

    #[must_use]
    pub fn started_at(&self) -> Timestamp {
        self.0.started_at
    }

    /// Returns the broker's time without asking the core.
    #[must_use]
    pub fn now(&self) -> Timestamp {
        self.0.clock_offset.apply(self.0.time.now())
    }

    pub(crate) fn down(&self) -> BrokerDown {
        match self.status() {
            BrokerStatus::Failed { message, remedy } => BrokerDown::Failed { message, remedy },
            BrokerStatus::Stopped | BrokerStatus::Listening { .. } | BrokerStatus::NotListening { .. } => {
                BrokerDown::Stopped
            }
        }
    }
}

/// Returns the error for a query or task that panicked.
fn panic_error() -> BrokerDown {
    BrokerDown::Failed {
        message: "The request caused an internal error in the broker. See the log for details.".to_owned(),
        remedy: "The broker is still running.".to_owned(),
    }
}

impl Shared {
    pub(crate) fn new(
        inbox: Inbox,
        listener: Arc<Listener>,
        runtime: runtime::Handle,
        changes: watch::Receiver<u64>,
        engine: EngineConfig,
        file: PathBuf,
        config: &BrokerConfig,
    ) -> Shared {
        let (requested_addr, data) = (config.addr(), Data { location: config.data.clone(), file });
        let state =
            Mutex::new(State { open: None, requested_addr, error: None, ended: None, data, stop_hooks: Vec::new() });
        let switching = tokio::sync::Mutex::new(());
        Shared {
            inbox,
            listener,
            runs: Runs::default(),
            runtime,
            engine,
            changes,
            revision: AtomicU64::new(0),
            data_id: AtomicU64::new(crate::broker::random_seed()),
            started_at: config.time.now(),
            time: config.time,
            clock_offset: ClockOffset::default(),
            event_feed: EventFeed::default(),
            state,
            switching,
            data_version: watch::Sender::new(0),
        }
    }

    /// Stops accepting connections.
    pub(crate) fn close_listener(&self) {
        let open = self.state().open.take();
        open.map(ActiveListener::close);
    }

    /// Closes the listener, and records why the core stopped.
    pub(crate) fn end(&self, ended: BrokerStatus) {
        self.close_listener();
        self.state().ended = Some(ended);
    }

    pub(crate) fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock()
    }
}
