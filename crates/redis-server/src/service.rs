//! A broker's Redis server. It starts with its first use, so a broker without Redis clients pays nothing for it.

use crate::host::Observer;
use crate::listener::Listener;
use crate::port::{OpenPort, bind};
use crate::recorder::PageRequest;
use crate::{CommitError, DataVersion, Entrance, Host, Limits, Server, StartError};
use onceover_backend::scripted::{PROBE, PROBE_REPLY};
use onceover_broker::add_log::scripted::ScriptEvent;
use onceover_broker::common::client::Client;
use onceover_broker::{BrokerHandle, RedisConnection};
use onceover_keyspace::{Change, Reply};
use parking_lot::Mutex;
use std::io::{self, Write};
use std::net::{IpAddr, Ipv4Addr, SocketAddr, TcpListener};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use tokio::sync::watch;

/// Redis's default port.
const DEFAULT_PORT: u16 = 6379;
/// How many ports [`RedisService::open_any_port`] tries.
const ATTEMPTS: usize = 10;

/// It must be stopped before its broker, so that the last changes are committed.
pub struct RedisService {
    host: BrokerHost,
    /// Locked while the server starts or stops, which can take seconds. True once it has been stopped.
    is_stopped: Mutex<bool>,
    inner: Mutex<Inner>,
}

#[derive(Default)]
struct Inner {
    extra: Option<OpenPort>,
    /// With its password.
    internal: Option<(OpenPort, Arc<str>)>,
    listener: Option<Listener>,
    ip: Option<IpAddr>,
    last_port: Option<u16>,
    port_error: Option<String>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RedisStatus {
    pub is_running: bool,
    /// The loopback address of the extra port, while it is open.
    pub extra_address: Option<SocketAddr>,
    /// Why the last attempt to open that port failed.
    pub port_error: Option<String>,
}

impl RedisService {
    #[must_use]
    pub fn new(broker: BrokerHandle) -> Arc<RedisService> {
        let host = BrokerHost { is_ephemeral: broker.is_ephemeral(), broker, changes: Arc::default() };
        Arc::new(RedisService { host, is_stopped: Mutex::default(), inner: Mutex::default() })
    }

    /// Serves Redis clients on the broker's own port. Call this before the broker listens.
    pub fn share_broker_port(self: &Arc<Self>) {
        let service = Arc::downgrade(self);
        self.host.broker.serve_redis(move |connection| {
            if let Some(service) = service.upgrade() {
                service.serve(connection);
            }
        });
    }

    fn serve(&self, mut connection: RedisConnection) {
        if connection.received == PROBE {
            // The client may have left.
            let _ = connection.socket.write_all(PROBE_REPLY);
        } else if let Err(error) = self.start() {
            tracing::error!("{error}");
            // The client may have left.
            let _ = connection.socket.write_all(format!("-ERR {error}\r\n").as_bytes());
        } else if let Some(listener) = &self.inner.lock().listener {
            listener.serve(connection);
        }
    }

    /// Starts the server unless it is running, and blocks until the data is loaded.
    ///
    /// # Errors
    /// The data cannot be loaded, or the server has been stopped.
    pub fn start(&self) -> Result<(), StartError> {
        let is_stopped = self.is_stopped.lock();
        if *is_stopped {
            return Err(stopped().into());
        }
        if !self.status().is_running {
            let listener = Listener::start(self.host.clone(), Limits::default())?;
            self.inner.lock().listener = Some(listener);
        }
        Ok(())
    }

    /// Blocks until the connections are closed.
    pub fn stop(&self) {
        let mut is_stopped = self.is_stopped.lock();
        *is_stopped = true;
        let inner = std::mem::take(&mut *self.inner.lock());
        drop(inner);
    }

    /// Sets an address for the extra port besides loopback, from the next time that it is opened.
    pub fn set_ip(&self, ip: Option<IpAddr>) {
        self.inner.lock().ip = ip;
    }

    /// Returns the address at which other machines can reach the extra port while it is open. The broker must then have tokens.
    #[must_use]
    pub fn public_ip(&self) -> Option<IpAddr> {
        self.inner.lock().ip.filter(|ip| !ip.is_loopback())
    }

    /// Opens the extra port, or any free one for 0, and blocks until the data is loaded. An open port stays as it is.
    ///
    /// # Errors
    /// The port is in use, or the server cannot start.
    pub fn open_port(&self, port: u16) -> Result<SocketAddr, StartError> {
        if let Some(address) = self.status().extra_address {
            return Ok(address);
        }
        let ip = self.inner.lock().ip;
        let sockets = bind(ip, port).and_then(|sockets| self.start().map(|()| sockets));
        let mut inner = self.inner.lock();
        inner.port_error = sockets.as_ref().err().map(StartError::to_string);
        let sockets = sockets?;
        let open = inner.listener.as_ref().ok_or_else(stopped)?.listen(sockets, &Entrance::Extra)?;
        let address = open.address;
        if let Some(ip) = ip {
            tracing::info!("listening for Redis clients on {}", SocketAddr::new(ip, address.port()));
        }
        (inner.extra, inner.last_port) = (Some(open), Some(address.port()));
        self.host.broker.announce_redis_port(inner.last_port);
        Ok(address)
    }

    /// Opens Redis's default port, or with `reuse` the port that was open last. If that is in use, tries the ports after it.
    ///
    /// # Errors
    /// All of them are in use, or the data cannot be loaded.
    pub fn open_any_port(&self, reuse: bool) -> Result<SocketAddr, StartError> {
        let first = self.inner.lock().last_port.filter(|_| reuse).unwrap_or(DEFAULT_PORT);
        let mut attempts = (first..=u16::MAX).take(ATTEMPTS).map(|port| self.open_port(port));
        let found = attempts.find(|result| !matches!(result, Err(StartError::PortInUse(_))));
        found.unwrap_or(Err(StartError::PortInUse(first)))
    }

    /// Closes the extra port and its connections.
    pub async fn close_port(&self) {
        let port = {
            let mut inner = self.inner.lock();
            inner.port_error = None;
            inner.extra.take()
        };
        drop(port);
        self.host.broker.announce_redis_port(None);
        self.call(|server| server.close_clients(|entrance| *entrance == Entrance::Extra)).await;
    }

    /// Returns a loopback address and a password with which this process reaches the running server, whatever the broker's address,
    /// certificate and tokens are.
    ///
    /// # Errors
    /// The server is not running, or no port is free.
    pub fn internal_login(&self) -> io::Result<(SocketAddr, Arc<str>)> {
        let inner = &mut *self.inner.lock();
        let (port, password) = match &mut inner.internal {
            Some(open) => open,
            closed @ None => {
                let password: Arc<str> = format!("{:016x}{:016x}", getrandom::u64()?, getrandom::u64()?).into();
                let (sockets, entrance) =
                    (vec![TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?], Entrance::Internal(Arc::clone(&password)));
                closed.insert((inner.listener.as_ref().ok_or_else(stopped)?.listen(sockets, &entrance)?, password))
            }
        };
        Ok((port.address, Arc::clone(password)))
    }

    #[must_use]
    pub fn status(&self) -> RedisStatus {
        let inner = self.inner.lock();
        RedisStatus {
            is_running: inner.listener.is_some(),
            extra_address: inner.extra.as_ref().map(|port| port.address),
            port_error: inner.port_error.clone(),
        }
    }

    /// Returns the URL of the extra port, while it is open.
    #[must_use]
    pub fn extra_url(&self) -> Option<String> {
        self.status().extra_address.map(|address| format!("redis://{address}"))
    }

    /// Returns an address at which Redis clients on this machine are served.
    #[must_use]
    pub fn address(&self) -> Option<SocketAddr> {
        self.host.broker.redis_address().or(self.status().extra_address)
    }

    /// Returns a number that increases with each commit, before its replies are sent, and when clients come and go.
    #[must_use]
    pub fn change_count(&self) -> u64 {
        self.host.changes.load(Ordering::SeqCst)
    }

    /// Runs a request on the server's thread. Returns `None` unless the server is running.
    pub async fn call<T: Send + 'static>(&self, request: impl FnOnce(&mut Server) -> T + Send + 'static) -> Option<T> {
        let result = self.inner.lock().listener.as_ref()?.call(request);
        result.await.ok()
    }

    /// Waits until the server has followed a reset or clock step of its broker.
    pub async fn follow_broker(&self) {
        self.call(|_| ()).await;
    }
}

fn stopped() -> io::Error {
    io::Error::other("the broker is stopping")
}

/// Runs the server with a broker's clock, tokens and database.
#[derive(Clone)]
struct BrokerHost {
    broker: BrokerHandle,
    is_ephemeral: bool,
    changes: Arc<AtomicU64>,
}

impl Observer for BrokerHost {
    fn changed(&self) {
        self.changes.fetch_add(1, Ordering::SeqCst);
        self.broker.notify_external_change();
    }

    fn identify(&self, peer: SocketAddr, local: SocketAddr) -> Option<Arc<Client>> {
        Some(self.broker.identify_client(peer, local))
    }

    fn log(&self, events: Vec<ScriptEvent>) {
        self.broker.log_scripts(events);
    }

    fn read_adds(&self, request: PageRequest) -> Option<Reply> {
        request.read(&self.broker)
    }
}

impl Host for BrokerHost {
    fn now(&self) -> i64 {
        self.broker.now().0
    }

    fn skipped(&self) -> Option<i64> {
        self.is_ephemeral.then(|| self.broker.clock_offset())?.map(|offset| offset.0)
    }

    fn lets_in(&self, password: Option<&str>) -> bool {
        self.broker.accepts_token(password)
    }

    fn data_version(&self) -> watch::Receiver<DataVersion> {
        self.broker.data_version()
    }

    async fn load(&self) -> Result<(DataVersion, Vec<Change>), String> {
        self.broker.load_keyspace().await.map_err(|error| error.to_string())
    }

    async fn commit(
        &self,
        version: DataVersion,
        changes: Vec<Change>,
        events: &mut Vec<ScriptEvent>,
    ) -> Result<(), CommitError> {
        // The commit notifies the UI, whose next request must find the count changed.
        self.changes.fetch_add(1, Ordering::SeqCst);
        let committed = self.broker.commit_keyspace(version, changes, events).await;
        committed.map_err(|error| CommitError { message: error.to_string(), is_locked: error.is_locked() })
    }
}
