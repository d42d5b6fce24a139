//! The server's thread: accepts connections, commits changes, and reloads the data when it is replaced.

use crate::port::{Acceptor, OpenPort};
use crate::socket::{self, Shared};
use crate::{CommitError, Entrance, Host, Limits, Server, group_commit, watchdog};
use onceover_broker::RedisConnection;
use onceover_broker::common::limits::LOCK_TIMEOUT;
use onceover_keyspace::{Error, Keyspace};
use std::cell::{Cell, RefCell};
use std::io;
use std::net::{IpAddr, TcpListener};
use std::rc::Rc;
use std::sync::mpsc;
use std::thread::{self, JoinHandle};
use std::time::Duration;
use tokio::net::TcpStream;
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};
use tokio::sync::{Notify, oneshot};
use tokio::task::{LocalSet, spawn_local};
use tokio::time::{Instant, sleep};

/// Lua's compiler and deeply nested values need more than the default in an unoptimized build.
const STACK_BYTES: usize = 16 << 20;
/// The pause after a failed commit or accept, so that a full disk does not cause constant retries.
pub(crate) const AFTER_FAILURE: Duration = Duration::from_millis(200);
const LOAD_RETRY: Duration = Duration::from_secs(5);
/// How long clients may take to read their last replies when the server stops.
const STOP_TIMEOUT: Duration = Duration::from_secs(1);

#[derive(Debug, thiserror::Error)]
pub enum StartError {
    #[error("the Redis port {0} is in use by another program.")]
    PortInUse(u16),
    #[error("cannot listen for Redis clients on {0}: {1}")]
    Address(IpAddr, io::Error),
    #[error("cannot load the Redis data: {0}")]
    Data(String),
    #[error("cannot start the Redis server: {0}")]
    System(#[from] io::Error),
}

type Request = Box<dyn FnOnce(&mut Server) + Send>;

enum Incoming {
    Port(Acceptor),
    Connection(RedisConnection),
}

/// A running server. Dropping it commits what has run, and blocks until its connections are closed.
pub(crate) struct Listener {
    incoming: UnboundedSender<Incoming>,
    /// The thread stops when the sender is dropped.
    running: Option<(UnboundedSender<Request>, JoinHandle<()>)>,
}

impl Listener {
    /// Blocks until the data is loaded.
    pub(crate) fn start(host: impl Host, limits: Limits) -> Result<Listener, StartError> {
        let (incoming, arrivals) = unbounded_channel();
        let ((ready, started), (sender, requests)) = (mpsc::channel(), unbounded_channel());
        let run = move || {
            let serve = async {
                let shared = open(host, limits).await?;
                spawn_local(admit(Rc::clone(&shared), arrivals));
                spawn_local(watchdog::run(Rc::clone(&shared)));
                let _ = ready.send(Ok(()));
                commit_until_stopped(&shared, requests).await;
                close(&shared).await;
                Ok(())
            };
            let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
            let result =
                runtime.map_err(StartError::from).and_then(|runtime| LocalSet::new().block_on(&runtime, serve));
            // Only a failed start still has a receiver.
            let _ = ready.send(result);
        };
        let thread = thread::Builder::new().name("onceover-redis".to_owned()).stack_size(STACK_BYTES).spawn(run)?;
        let listener = Listener { incoming, running: Some((sender, thread)) };
        started.recv().map_err(io::Error::other)?.map(|()| listener)
    }

    pub(crate) fn listen(&self, sockets: Vec<TcpListener>, entrance: &Entrance) -> io::Result<OpenPort> {
        let (port, acceptors) = OpenPort::new(sockets, entrance)?;
        // If the server has stopped, the sockets are closed.
        acceptors.into_iter().for_each(|acceptor| _ = self.incoming.send(Incoming::Port(acceptor)));
        Ok(port)
    }

    pub(crate) fn serve(&self, connection: RedisConnection) {
        // If the server has stopped, the connection is closed.
        let _ = self.incoming.send(Incoming::Connection(connection));
    }

    /// Runs a request on the server's thread, after the server has followed any earlier reset or clock step.
    pub(crate) fn call<T: Send + 'static>(
        &self,
        request: impl FnOnce(&mut Server) -> T + Send + 'static,
    ) -> oneshot::Receiver<T> {
        let (sender, result) = oneshot::channel();
        if let Some((requests, _)) = &self.running {
            // The receiver reports a server that has stopped, and the caller may stop waiting.
            let _ = requests.send(Box::new(move |server| _ = sender.send(request(server))));
        }
        result
    }
}

impl Drop for Listener {
    fn drop(&mut self) {
        if let Some((sender, thread)) = self.running.take() {
            drop(sender);
            // A panic has already been reported.
            let _ = thread.join();
        }
    }
}

async fn open<H: Host>(host: H, limits: Limits) -> Result<Rc<Shared<H>>, StartError> {
    let host = Rc::new(host);
    let tokens = Rc::clone(&host);
    let server = Server::new(limits, move |password| tokens.lets_in(password), host.now());
    let shared = Rc::new(Shared {
        server: RefCell::new(server.map_err(|error| io::Error::other(error.0))?),
        sockets: RefCell::default(),
        changed: Notify::new(),
        stored_version: host.data_version(),
        loaded_version: Cell::new(0),
        has_panicked: Cell::new(false),
        host,
    });
    let host = Rc::clone(&shared.host);
    shared.server.borrow_mut().set_observer(host);
    let keyspace = load(&shared).await.map_err(StartError::Data)?;
    shared.server.borrow_mut().resume(Ok(keyspace));
    Ok(shared)
}

async fn admit<H: Host>(shared: Rc<Shared<H>>, mut arrivals: UnboundedReceiver<Incoming>) {
    while let Some(incoming) = arrivals.recv().await {
        let shared = Rc::clone(&shared);
        match incoming {
            Incoming::Port(acceptor) => spawn_local(acceptor.run(shared)),
            Incoming::Connection(RedisConnection { socket, received, client, permit }) => spawn_local(async move {
                match TcpStream::from_std(socket) {
                    Ok(stream) => socket::serve(shared, stream, Entrance::Broker, Some(client), received).await,
                    Err(error) => tracing::warn!(%error, "cannot serve a Redis connection"),
                }
                drop(permit);
            }),
        };
    }
}

async fn load<H: Host>(shared: &Shared<H>) -> Result<Keyspace, String> {
    // If loading fails, the next attempt must not wait for a replacement that has already happened.
    shared.loaded_version.set(*shared.stored_version.borrow());
    let (version, rows) = shared.host.load().await?;
    shared.loaded_version.set(version);
    shared.server.borrow().executor.state().queue_index.insert(&rows);
    Keyspace::load(rows).map_err(|error| error.to_string())
}

async fn commit_until_stopped<H: Host>(shared: &Shared<H>, mut requests: UnboundedReceiver<Request>) {
    let (mut versions, mut is_loaded, mut outage) = (shared.host.data_version(), true, Outage::default());
    loop {
        let request = tokio::select! {
            biased;
            request = requests.recv() => if request.is_some() { request } else { return },
            Ok(()) = versions.changed() => None,
            () = shared.changed.notified() => None,
            () = async { sleep(LOAD_RETRY).await }, if !is_loaded => None,
        };
        if request.is_some() {
            // The request must see what clients sent before it. The first yield polls the sockets, and the second runs their tasks.
            tokio::task::yield_now().await;
            tokio::task::yield_now().await;
        }
        group_commit::gather(&shared.server).await;
        let committed = commit(shared).await;
        if shared.is_replaced() && shared.host.skipped().is_some() && !shared.has_panicked.get() {
            shared.loaded_version.set(*shared.stored_version.borrow());
            let data = shared.server.borrow_mut().reset();
            tokio::task::spawn_blocking(move || drop(data));
            is_loaded = true;
            shared.wake();
        } else if stale_data_error(shared).is_some() || !is_loaded {
            is_loaded = reload(shared).await;
        } else {
            match committed {
                Ok(true) => outage = Outage::default(),
                Ok(false) => {}
                Err(error) => outage.roll_back(shared, error).await,
            }
        }
        if let Some(request) = request {
            let mut server = shared.server.borrow_mut();
            shared.read_clock(&mut server);
            request(&mut server);
            drop(server);
            shared.wake();
        }
    }
}

/// The failed commits since the last one that succeeded.
#[derive(Default)]
struct Outage {
    is_logged: bool,
    /// When the waiting writes first found the database locked.
    locked_at: Option<Instant>,
}

impl Outage {
    /// Undoes a failed commit, and serves only reads for a moment.
    async fn roll_back<H: Host>(&mut self, shared: &Shared<H>, CommitError { message, is_locked }: CommitError) {
        let may_wait = is_locked && self.locked_at.get_or_insert_with(Instant::now).elapsed() < LOCK_TIMEOUT;
        if !may_wait && !std::mem::replace(&mut self.is_logged, true) {
            tracing::error!(error = message, "cannot store the writes of Redis clients");
        }
        shared.server.borrow_mut().roll_back((!may_wait).then(|| storage_error(message)).as_ref());
        shared.wake();
        sleep(AFTER_FAILURE).await;
        let has_waiting = shared.server.borrow_mut().resume_writes();
        self.locked_at.take_if(|_| !may_wait || !has_waiting);
        shared.wake();
    }
}

/// Returns why the data in memory must be discarded instead of committed.
fn stale_data_error<H: Host>(shared: &Shared<H>) -> Option<Error> {
    if shared.has_panicked.get() {
        return Some(Error::fixed("ERR Internal error in Onceover. The command was not stored. See the broker's log."));
    }
    shared.is_replaced().then_some(Error::fixed("ERR The database was restored or reset. The command was not stored."))
}

/// Discards stale data, and loads the stored data. Returns whether that succeeded.
async fn reload<H: Host>(shared: &Shared<H>) -> bool {
    match stale_data_error(shared) {
        Some(error) if shared.has_panicked.replace(false) => {
            tracing::error!(error = &*error.0, "closing the Redis connections and reloading their data");
            shared.server.borrow_mut().abort(&error);
            shared.wake();
            sleep(AFTER_FAILURE).await;
        }
        Some(error) => {
            shared.server.borrow_mut().unload(&error);
            shared.wake();
        }
        None => {}
    }
    let data = load(shared).await.inspect_err(|error| tracing::error!(error, "cannot load the Redis data"));
    let is_loaded = data.is_ok();
    shared.server.borrow_mut().resume(data.map_err(storage_error));
    shared.wake();
    is_loaded
}

/// Commits the pending changes unless the data is stale. Returns whether it stored any.
async fn commit<H: Host>(shared: &Shared<H>) -> Result<bool, CommitError> {
    if stale_data_error(shared).is_some() {
        return Ok(false);
    }
    let Some(changes) = shared.server.borrow_mut().begin_commit() else { return Ok(false) };
    shared.wake();
    let mut events = shared.server.borrow_mut().take_events();
    let committed = shared.host.commit(shared.loaded_version.get(), changes, &mut events).await;
    shared.server.borrow_mut().return_events(events);
    committed?;
    shared.server.borrow_mut().committed();
    shared.wake();
    Ok(true)
}

fn storage_error(message: String) -> Error {
    Error::new(format!("ERR Storage error: {message}"))
}

async fn close<H: Host>(shared: &Shared<H>) {
    shared.server.borrow_mut().suspend();
    let error = match commit(shared).await {
        Ok(_) => stale_data_error(shared).unwrap_or(Error::fixed("ERR The server is shutting down.")),
        Err(error) => storage_error(error.message),
    };
    shared.server.borrow_mut().abort(&error);
    shared.has_panicked.set(false);
    shared.wake();
    let deadline = Instant::now() + STOP_TIMEOUT;
    while !shared.sockets.borrow().is_empty() && Instant::now() < deadline {
        sleep(Duration::from_millis(1)).await;
    }
}
