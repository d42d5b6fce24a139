//! The broker's side: accepts maintenance commands, runs them one at a time, and cancels those whose caller has gone.

use crate::command::{Maintenance, Report, Step};
use crate::control_file::{self, Credentials};
use crate::protocol::{
    Confirmation, Connection, HANDSHAKE_TIMEOUT, Health, Hello, Location, Response, Welcome, address_socket,
};
use crate::socket::{Listener, NEEDS_FILE, Stream};
use onceover_broker::common::secret::same_secret;
use onceover_broker::observe::monitor;
use onceover_broker::{BrokerHandle, BrokerStatus, Progress};
use onceover_store::{is_same_file, remove, with_suffix};
use serde::de::IgnoredAny;
use std::io;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::thread::{self, JoinHandle};
use std::time::Duration;
use tokio::sync::{Mutex, MutexGuard, Semaphore, oneshot};
use tokio::time::{MissedTickBehavior, interval, sleep, timeout};

/// How often the server checks that the control file exists, and whether the broker has changed its database or address.
const REFRESH_INTERVAL: Duration = Duration::from_millis(500);
const PROGRESS_INTERVAL: Duration = Duration::from_millis(100);
/// Further connections are closed at once, so that they cannot use up the file descriptors that clients need.
const MAX_CONNECTIONS: usize = 32;

/// Accepts maintenance commands for a broker until it is dropped. Drop it before stopping the broker.
pub struct Server {
    stop: Option<oneshot::Sender<()>>,
    thread: Option<JoinHandle<()>>,
}

impl Server {
    /// Starts the server on a thread of its own. Commands can connect as soon as this returns.
    ///
    /// Logs a warning and returns `None` if the system refuses the socket or the thread: the broker is usable without them.
    ///
    /// An ephemeral broker only identifies itself and reports its health, and only on systems where that needs no file.
    #[must_use]
    pub fn start(broker: BrokerHandle) -> Option<Server> {
        if broker.is_ephemeral() && NEEDS_FILE {
            return None;
        }
        Server::try_start(broker).inspect_err(warn_unreachable).ok()
    }

    fn try_start(broker: BrokerHandle) -> io::Result<Server> {
        let (stop, stopped) = oneshot::channel();
        let (report, started) = std::sync::mpsc::channel::<io::Result<()>>();
        let thread = thread::Builder::new().name("onceover-maintenance".to_owned()).spawn(move || {
            let run = || {
                tokio::runtime::Builder::new_current_thread().enable_all().build()?.block_on(async {
                    let sockets = Sockets::bind(broker)?;
                    let _ = report.send(Ok(()));
                    sockets.serve(stopped).await;
                    Ok(())
                })
            };
            if let Err(error) = run() {
                let _ = report.send(Err(error));
            }
        })?;
        started.recv().map_err(io::Error::other)??;
        Ok(Server { stop: Some(stop), thread: Some(thread) })
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        drop(self.stop.take());
        // A panic of the thread has been printed already.
        let _ = self.thread.take().map(JoinHandle::join);
    }
}

fn warn_unreachable(error: &io::Error) {
    tracing::warn!("restore, reset, import and move cannot connect to this broker: {error}");
}

struct Sockets {
    shared: Arc<Shared>,
    commands: Listener,
    /// Lets `--port` find this broker's database.
    address: Option<(SocketAddr, Listener)>,
    /// The database beside which the control file was written.
    database: Option<PathBuf>,
}

struct Shared {
    broker: BrokerHandle,
    credentials: Credentials,
    /// Held while a command runs.
    running: Mutex<()>,
}

impl Sockets {
    fn bind(broker: BrokerHandle) -> io::Result<Sockets> {
        let credentials = Credentials::generate()?;
        let commands = Listener::bind(&credentials.socket)?;
        // Earlier versions exchanged commands through these files, and a leftover may contain a token.
        for suffix in [".asked", ".answer"].into_iter().filter(|_| !broker.is_ephemeral()) {
            let _ = remove(&with_suffix(&broker.data_file(), suffix));
        }
        let shared = Arc::new(Shared { broker, credentials, running: Mutex::new(()) });
        let mut sockets = Sockets { shared, commands, address: None, database: None };
        sockets.refresh().unwrap_or_else(|error| warn_unreachable(&error));
        Ok(sockets)
    }

    async fn serve(mut self, mut stopped: oneshot::Receiver<()>) {
        let slots = Arc::new(Semaphore::new(MAX_CONNECTIONS));
        let mut ticks = interval(REFRESH_INTERVAL);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        loop {
            let (accepted, is_command) = tokio::select! {
                _ = &mut stopped => return,
                _ = ticks.tick() => {
                    // Retried at the next tick. A caller that cannot connect meanwhile reports that.
                    let _ = self.refresh();
                    continue;
                }
                accepted = self.commands.accept() => (accepted, true),
                accepted = accept_if_bound(&mut self.address) => (accepted, false),
            };
            let Ok(stream) = accepted else {
                // Usually out of file descriptors.
                sleep(PROGRESS_INTERVAL).await;
                continue;
            };
            let Ok(slot) = Arc::clone(&slots).try_acquire_owned() else { continue };
            let (shared, connection) = (Arc::clone(&self.shared), Connection::new(stream));
            tokio::spawn(async move {
                let served =
                    if is_command { shared.serve(connection).await } else { shared.describe(connection).await };
                if let Err(error) = served {
                    tracing::debug!("a maintenance connection closed: {error}");
                }
                drop(slot);
            });
        }
    }

    /// Makes the address socket and the control file follow the broker.
    fn refresh(&mut self) -> io::Result<()> {
        let address = self.shared.address();
        if address != self.address.as_ref().map(|(bound, _)| *bound) {
            self.address = address.and_then(|address| Some((address, Listener::bind(&address_socket(address)).ok()?)));
        }
        if self.shared.broker.is_ephemeral() {
            return Ok(());
        }
        let database = self.shared.broker.data_file();
        if self.database.as_ref() != Some(&database) || !control_file::path(&database).exists() {
            self.remove_control_file();
            self.shared.credentials.write(&database)?;
            self.database = Some(database);
        }
        Ok(())
    }

    fn remove_control_file(&mut self) {
        let Some(database) = self.database.take() else { return };
        // Another broker may have opened the database since this one switched to a different file.
        if Credentials::read(&database).is_ok_and(|found| found.socket == self.shared.credentials.socket) {
            // A leftover is harmless: its socket no longer exists.
            let _ = remove(&control_file::path(&database));
        }
    }
}

impl Drop for Sockets {
    fn drop(&mut self) {
        self.remove_control_file();
    }
}

async fn accept_if_bound(socket: &mut Option<(SocketAddr, Listener)>) -> io::Result<Stream> {
    match socket {
        Some((_, listener)) => listener.accept().await,
        None => std::future::pending().await,
    }
}

impl Shared {
    fn address(&self) -> Option<SocketAddr> {
        match self.broker.status() {
            BrokerStatus::Listening { addr } => Some(addr),
            BrokerStatus::NotListening { .. } | BrokerStatus::Failed { .. } | BrokerStatus::Stopped => None,
        }
    }

    /// Serves a connection to the address socket. Like `GET /health` on loopback, it needs no credentials.
    async fn describe(&self, mut connection: Connection) -> io::Result<()> {
        connection.send(&Location { database: self.broker.data_file() }).await?;
        timeout(HANDSHAKE_TIMEOUT, connection.receive::<IgnoredAny>()).await??;
        let (is_healthy, report) = self.broker.view(monitor::health).await.map_err(io::Error::other)?;
        connection.send(&Health { is_healthy, report }).await
    }

    async fn serve(&self, mut connection: Connection) -> io::Result<()> {
        let (database, command) = timeout(HANDSHAKE_TIMEOUT, self.handshake(&mut connection)).await??;
        let (name, progress) = (command.name(), Progress::default());
        let first_name = if matches!(command, Maintenance::Move(_)) { "move preview" } else { name };
        let Some(running) = self.take_turn(&database, &mut connection).await? else { return Ok(()) };
        let step = watch(first_name, command.execute(&self.broker, progress.clone()), &progress, &mut connection).await;
        drop(running);
        let plan = match step {
            Step::Ended(report) => return send_report(first_name, report, &mut connection).await,
            Step::NeedsConfirmation(plan) => plan,
        };
        // Other commands can run while the user decides. The plan refuses a database that one of them has replaced.
        connection.send(&Response::Preview(plan.preview().to_owned())).await?;
        let Confirmation::Confirm = connection.receive().await?;
        let Some(running) = self.take_turn(&database, &mut connection).await? else { return Ok(()) };
        let result = watch(name, plan.apply(&self.broker, progress.clone()), &progress, &mut connection).await;
        drop(running);
        send_report(name, result.into(), &mut connection).await
    }

    /// Waits for earlier commands. Returns `None` if this one must not run, after telling the caller why.
    async fn take_turn(&self, database: &Path, connection: &mut Connection) -> io::Result<Option<MutexGuard<'_, ()>>> {
        let running = match self.running.try_lock() {
            Ok(running) => running,
            Err(_) => {
                connection.send(&Response::Waiting).await?;
                tokio::select! {
                    biased;
                    _ = connection.receive::<IgnoredAny>() => {
                        let message = "canceled while waiting for another command. Nothing was changed.";
                        return connection.send(&Response::Failed(message.to_owned())).await.map(|()| None);
                    }
                    running = self.running.lock() => running,
                }
            }
        };
        if self.broker.data_file() != database {
            let message = "the broker has switched to another database. Nothing was changed.";
            return connection.send(&Response::Failed(message.to_owned())).await.map(|()| None);
        }
        // Fails if the caller has gone since it sent the command, for example while this process was suspended.
        connection.send(&Response::Started).await?;
        Ok(Some(running))
    }

    /// Authenticates both sides, and returns the command with the database that it is meant for.
    async fn handshake(&self, connection: &mut Connection) -> io::Result<(PathBuf, Maintenance)> {
        let hello: Hello = connection.receive().await?;
        let database = self.broker.data_file();
        let is_ours =
            hello.database == database.to_string_lossy() || is_same_file(Path::new(&hello.database), &database);
        if !same_secret(self.credentials.client_secret.as_bytes(), hello.secret.as_bytes()) || !is_ours {
            return Err(io::ErrorKind::PermissionDenied.into());
        }
        connection.send(&Welcome { secret: self.credentials.server_secret.clone(), address: self.address() }).await?;
        Ok((database, connection.receive().await?))
    }
}

/// Runs `work` until it ends, which after a cancellation is at its next safe point.
async fn watch<T>(name: &str, work: impl Future<Output = T>, progress: &Progress, connection: &mut Connection) -> T {
    tracing::info!("{name} started");
    let (finish, finished) = oneshot::channel::<()>();
    let work = async {
        let result = work.await;
        drop(finish);
        result
    };
    let watch = async {
        if is_abandoned(connection, progress, finished).await {
            progress.cancel();
            tracing::info!("{name} is being canceled: its caller was interrupted");
        }
    };
    tokio::join!(work, watch).0
}

async fn send_report(name: &str, Report { result, record }: Report, connection: &mut Connection) -> io::Result<()> {
    let response = match result {
        Ok(report) => {
            tracing::info!("{name} finished: {}", report.escape_debug());
            Response::Done(report)
        }
        Err(error) => {
            tracing::warn!("{name} did not finish: {}", error.to_string().escape_debug());
            Response::Failed(error.to_string())
        }
    };
    if let Some(record) = record {
        connection.send(&Response::Record(record)).await?;
    }
    connection.send(&response).await
}

/// Reports progress until the command has `finished`, and returns whether the caller canceled or disconnected before that.
async fn is_abandoned(connection: &mut Connection, progress: &Progress, mut finished: oneshot::Receiver<()>) -> bool {
    let mut reported = None;
    loop {
        tokio::select! {
            _ = &mut finished => return false,
            _ = connection.receive::<IgnoredAny>() => return true,
            () = sleep(PROGRESS_INTERVAL) => {}
        }
        let counts = progress.counts();
        if let Some((done, total)) = counts.filter(|_| counts != reported) {
            reported = counts;
            if connection.send(&Response::Progress { done, total }).await.is_err() {
                return true;
            }
        }
    }
}
