//! A broker's Redis port, which can be turned on and off while the broker runs.

use crate::{CommitError, DataVersion, Host, Limits, Listener, Server, StartError, Usage};
use onceover_broker::BrokerHandle;
use onceover_keyspace::Change;
use std::net::{IpAddr, SocketAddr};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use tokio::sync::watch;

/// Redis's default port.
const DEFAULT_PORT: u16 = 6379;
/// How many ports [`RedisPort::open_any`] tries.
const ATTEMPTS: usize = 10;

/// Closed at first. It must be closed before its broker stops, so that the last changes are committed.
#[derive(Default)]
pub struct RedisPort(Mutex<Inner>);

#[derive(Default)]
struct Inner {
    open: Option<(Listener, BrokerHost)>,
    ip: Option<IpAddr>,
    last_port: Option<u16>,
    error: Option<String>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PortStatus {
    /// `None` while the port is closed.
    pub address: Option<SocketAddr>,
    /// Why the last attempt to open the port failed.
    pub error: Option<String>,
    pub usage: Usage,
}

impl RedisPort {
    /// Sets an address to listen on besides loopback, from the next time that the port is opened.
    pub fn set_ip(&self, ip: Option<IpAddr>) {
        locked(&self.0).ip = ip;
    }

    /// Returns the address at which other machines can reach the port while it is open. The broker must then have tokens.
    #[must_use]
    pub fn public_ip(&self) -> Option<IpAddr> {
        locked(&self.0).ip.filter(|ip| !ip.is_loopback())
    }

    /// Opens this port, or any free one for 0, and blocks until the data is loaded. An open port stays as it is.
    ///
    /// # Errors
    /// See [`Listener::start`].
    pub fn open(&self, broker: &BrokerHandle, port: u16) -> Result<SocketAddr, StartError> {
        let mut inner = locked(&self.0);
        if let Some((listener, _)) = &inner.open {
            return Ok(listener.address());
        }
        let host = BrokerHost { broker: broker.clone(), is_ephemeral: broker.is_ephemeral(), usage: Arc::default() };
        let started = Listener::start(inner.ip, port, host.clone(), Limits::default());
        inner.error = started.as_ref().err().map(StartError::to_string);
        let listener = started?;
        let address = listener.address();
        if let Some(ip) = inner.ip {
            tracing::info!("listening for Redis clients on {}", SocketAddr::new(ip, address.port()));
        }
        (inner.open, inner.last_port) = (Some((listener, host)), Some(address.port()));
        Ok(address)
    }

    /// Opens Redis's default port, or with `reuse` the port that was open last. If that is in use, tries the ports after it.
    ///
    /// # Errors
    /// All of them are in use, or the data cannot be loaded.
    pub fn open_any(&self, broker: &BrokerHandle, reuse: bool) -> Result<SocketAddr, StartError> {
        let first = locked(&self.0).last_port.filter(|_| reuse).unwrap_or(DEFAULT_PORT);
        let mut attempts = (first..=u16::MAX).take(ATTEMPTS).map(|port| self.open(broker, port));
        let found = attempts.find(|result| !matches!(result, Err(StartError::PortInUse(_))));
        found.unwrap_or(Err(StartError::PortInUse(first)))
    }

    /// Blocks until the connections are closed. The data stays in the database.
    pub fn close(&self) {
        let mut inner = locked(&self.0);
        (inner.open, inner.error) = (None, None);
    }

    #[must_use]
    pub fn status(&self) -> PortStatus {
        let inner = locked(&self.0);
        PortStatus {
            address: inner.open.as_ref().map(|(listener, _)| listener.address()),
            error: inner.error.clone(),
            usage: inner.open.as_ref().map(|(_, host)| locked(&host.usage).clone()).unwrap_or_default(),
        }
    }

    #[must_use]
    pub fn url(&self) -> Option<String> {
        self.status().address.map(|address| format!("redis://{address}"))
    }

    /// Runs a request on the server's thread. Returns `None` while the port is closed.
    pub async fn call<T: Send + 'static>(&self, request: impl FnOnce(&mut Server) -> T + Send + 'static) -> Option<T> {
        let result = locked(&self.0).open.as_ref()?.0.call(request);
        result.await.ok()
    }

    /// Waits until the server has followed a reset or clock step of its broker.
    pub async fn follow_broker(&self) {
        self.call(|_| ()).await;
    }

    /// Returns a password that the open port accepts, if it needs one.
    #[must_use]
    pub fn password(&self) -> Option<String> {
        locked(&self.0).open.as_ref()?.1.broker.auth_tokens().into_iter().next()
    }
}

/// Ignores poisoning, because each value is replaced as a whole.
fn locked<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Runs the server with a broker's clock, tokens and database.
#[derive(Clone)]
struct BrokerHost {
    broker: BrokerHandle,
    is_ephemeral: bool,
    usage: Arc<Mutex<Usage>>,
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

    fn report(&self, usage: &Usage) {
        locked(&self.usage).clone_from(usage);
        self.broker.notify_external_change();
    }

    fn data_version(&self) -> watch::Receiver<DataVersion> {
        self.broker.data_version()
    }

    async fn load(&self) -> Result<(DataVersion, Vec<Change>), String> {
        self.broker.load_keyspace().await.map_err(|error| error.to_string())
    }

    async fn commit(&self, version: DataVersion, changes: Vec<Change>) -> Result<(), CommitError> {
        let committed = self.broker.commit_keyspace(version, changes).await;
        committed.map_err(|error| CommitError { message: error.to_string(), is_locked: error.is_locked() })
    }
}
