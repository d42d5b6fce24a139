//! The connection to one Redis server. It opens on first use, reconnects after it is lost, and follows redirects and failovers.

use crate::transport::address::Address;
use crate::transport::budget::Headroom;
use crate::transport::cache::Cache;
use crate::transport::keyspace::Keyspace;
use crate::transport::pin::Pin;
use crate::transport::socket::Socket;
use crate::transport::topology::Topology;
use crate::transport::value::{list, text, wire_size};
use crate::transport::{error, garbage, redirect};
use onceover_backend::budget::record_received;
use onceover_backend::response_time::record_response;
use onceover_backend::{BoxFuture, Error, ErrorKind};
use parking_lot::{Mutex, MutexGuard};
use redis::{Cmd, ConnectionLike, Pipeline, RedisResult, Value, cmd};
use std::collections::HashMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Weak};
use std::time::{Duration, Instant};

/// How long a reading of the server's free memory is reused.
const HEADROOM_MAX_AGE: Duration = Duration::from_millis(250);
/// How long a denied command is not tried again. Each attempt adds to the server's `ACL LOG`.
const DENIAL_MAX_AGE: Duration = Duration::from_secs(300);
/// How long a server that does not report its memory counts as full after an out-of-memory error.
const FULL_MAX_AGE: Duration = Duration::from_secs(30);

/// A handle to a server. Clones share one socket.
#[derive(Clone)]
pub struct Connection {
    pub address: Address,
    socket: Arc<Mutex<Option<Socket>>>,
    /// The cluster or Sentinel that this server belongs to, if any.
    topology: Weak<Topology>,
    /// Checks each new socket. A connection to a Sentinel has none.
    pin: Option<Arc<Pin>>,
    lost: Arc<AtomicBool>,
    has_responded: Arc<AtomicBool>,
    headroom: Arc<Mutex<Option<(Headroom, Instant)>>>,
    denied: Arc<Mutex<HashMap<&'static str, Instant>>>,
    cache: Arc<Mutex<Cache>>,
}

/// Whether commands may be sent again if the connection turns out to be closed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Retry {
    /// The commands only read.
    Yes,
    /// The commands must run at most once. A lost response is [`ErrorKind::Unconfirmed`].
    No,
}

impl Connection {
    /// Creates a handle without connecting.
    pub fn new(address: Address) -> Connection {
        Connection {
            address,
            socket: Arc::default(),
            topology: Weak::new(),
            pin: None,
            lost: Arc::default(),
            has_responded: Arc::default(),
            headroom: Arc::default(),
            denied: Arc::default(),
            cache: Arc::default(),
        }
    }

    /// Makes this connection follow the redirects and failovers of a topology.
    pub fn within(self, topology: &Arc<Topology>) -> Connection {
        Connection { topology: Arc::downgrade(topology), pin: Some(Arc::clone(&topology.pin)), ..self }
    }

    /// Records the identity of the server, and makes this connection refuse any other from now on.
    pub async fn pinned(self, pin: &Arc<Pin>) -> Result<Connection, Error> {
        let reader = Arc::clone(pin);
        pin.accept(&self.with_socket(Retry::Yes, move |socket| reader.request(socket)).await?, &self.address)?;
        Ok(Connection { pin: Some(Arc::clone(pin)), ..self })
    }

    /// Returns the server's free memory, reusing a recent reading.
    pub fn headroom(&self) -> BoxFuture<'_, Result<Headroom, Error>> {
        Box::pin(async move {
            let cached = *self.headroom.lock();
            match cached {
                Some((headroom, read_at)) if read_at.elapsed() < HEADROOM_MAX_AGE => Ok(headroom),
                _ => self.current_headroom().await,
            }
        })
    }

    /// Queries the server's current free memory.
    pub async fn current_headroom(&self) -> Result<Headroom, Error> {
        if self.is_denied("INFO") {
            return Ok(Headroom::Unknown);
        }
        let response = self.try_query_one(cmd("INFO").arg("memory")).await?;
        if error::is_unavailable(&response) {
            self.deny("INFO");
        }
        let info = text(&response).unwrap_or_default();
        let headroom = Headroom::parse(&info);
        self.cache().is_garbage_harmful = garbage::is_harmful(&info);
        *self.headroom.lock() = Some((headroom, Instant::now()));
        Ok(headroom)
    }

    /// Records that the server refused a command because it is out of memory.
    pub fn record_full(&self) {
        self.cache().full_at = Some(Instant::now());
    }

    /// Returns whether the server was out of memory at its last reading, or else whether it recently said so in an error.
    pub fn is_full(&self) -> bool {
        let (reading, full_at) = (*self.headroom.lock(), self.cache().full_at);
        match reading {
            Some((headroom, read_at)) if headroom != Headroom::Unknown && full_at < Some(read_at) => {
                headroom == Headroom::Free(0)
            }
            _ => full_at.is_some_and(|at| at.elapsed() < FULL_MAX_AGE),
        }
    }

    /// Records that the server refused an optional command.
    pub fn deny(&self, command: &'static str) {
        self.denied.lock().insert(command, Instant::now());
    }

    /// Returns whether the server refused this command recently.
    pub fn is_denied(&self, command: &str) -> bool {
        self.denied.lock().get(command).is_some_and(|at| at.elapsed() < DENIAL_MAX_AGE)
    }

    /// Locks this server's value cache.
    pub fn cache(&self) -> MutexGuard<'_, Cache> {
        self.cache.lock()
    }

    /// Returns whether the last request found the server unreachable, demoted to a replica or no longer serving the
    /// slot. Another server may have replaced it.
    pub fn is_lost(&self) -> bool {
        self.lost.load(Ordering::Relaxed)
    }

    pub fn mark_lost(&self) {
        self.lost.store(true, Ordering::Relaxed);
    }

    /// Returns whether both handles share one socket.
    pub fn is_same(&self, other: &Connection) -> bool {
        Arc::ptr_eq(&self.socket, &other.socket)
    }

    /// Names a check of a queue on this server, for [`once_per_batch`](onceover_backend::batch_checks::once_per_batch).
    pub fn check_name(&self, check: &str, keyspace: &Keyspace) -> String {
        format!("{check} {} {} {}", self.address, self.address.database(), keyspace.base())
    }

    pub fn is_in_cluster(&self) -> bool {
        self.topology.upgrade().is_some_and(|topology| topology.is_cluster())
    }

    /// Runs `work` with exclusive access to the socket. Does not follow a cluster's redirects.
    pub async fn with_raw<T: Send + 'static>(
        &self,
        retry: Retry,
        work: impl Fn(&mut Socket) -> RedisResult<T> + Send + 'static,
    ) -> Result<T, Error> {
        self.current(retry).await?.with_socket(retry, work).await
    }

    /// Sends read-only commands in one round trip. Individual responses can be errors, but only about that command or key: if the
    /// server as a whole cannot respond, the call fails.
    pub fn try_query<'a>(&'a self, commands: &'a Pipeline) -> BoxFuture<'a, Result<Vec<Value>, Error>> {
        Box::pin(async move {
            let conn = self.current(Retry::Yes).await?;
            // A cursor is valid only on the server that returned it.
            if !conn.is_same(self) && commands.cmd_iter().any(|command| redirect::is_named(command, "SCAN")) {
                let message =
                    format!("The primary changed from {} to {} during a scan. Try again.", self.address, conn.address);
                return Err(Error::new(ErrorKind::Unreachable, message));
            }
            let mut responses = conn.send(commands, Retry::Yes).await?;
            conn.follow_redirects(commands, &mut responses, Retry::Yes).await?;
            for response in responses.iter().flat_map(|response| [response].into_iter().chain(list(response))) {
                if error::is_outage(response) {
                    conn.check(response.clone())?;
                }
            }
            Ok(responses)
        })
    }

    /// Sends read-only commands in one round trip, and fails if any response is an error. A key of the wrong type reads as nil.
    pub fn query<'a>(&'a self, commands: &'a Pipeline) -> BoxFuture<'a, Result<Vec<Value>, Error>> {
        Box::pin(async move {
            let mut responses = self.try_query(commands).await?;
            crate::transport::mistyped::skip(self, commands, &mut responses);
            responses.into_iter().map(|response| self.check(response)).collect()
        })
    }

    /// Like [`Connection::try_query`], for one command.
    pub async fn try_query_one(&self, command: &Cmd) -> Result<Value, Error> {
        Ok(self.try_query(Pipeline::new().add_command(command.clone())).await?.pop().unwrap_or_default())
    }

    /// Like [`Connection::query`], for one command.
    pub fn query_one<'a>(&'a self, command: &'a Cmd) -> BoxFuture<'a, Result<Value, Error>> {
        Box::pin(async move {
            Ok(self.query(Pipeline::new().add_command(command.clone())).await?.pop().unwrap_or_default())
        })
    }

    /// Sends commands that modify data, at most once. Individual responses can be errors.
    pub fn write<'a>(&'a self, commands: &'a Pipeline) -> BoxFuture<'a, Result<Vec<Value>, Error>> {
        Box::pin(async move {
            let conn = self.current(Retry::No).await?;
            let mut responses = conn.send(commands, Retry::No).await?;
            match conn.follow_redirects(commands, &mut responses, Retry::No).await {
                Ok(()) => Ok(responses),
                // The commands that were not redirected have run.
                Err(error) if commands.len() > 1 => Err(Error { kind: ErrorKind::Unconfirmed, ..error }),
                Err(error) => Err(error),
            }
        })
    }

    /// Sends commands to exactly this server. Individual responses can be errors, including redirects.
    pub fn send<'a>(&'a self, commands: &'a Pipeline, retry: Retry) -> BoxFuture<'a, Result<Vec<Value>, Error>> {
        Box::pin(async move {
            let mut commands = commands.clone();
            commands.ignore_errors();
            let responses: Vec<Value> = self.with_socket(retry, move |socket| commands.query(socket)).await?;
            record_response();
            record_received(responses.iter().map(wire_size).sum());
            Ok(responses)
        })
    }

    /// Sends one read-only command to exactly this server. The response can be an error.
    pub async fn command(&self, words: &[&str]) -> Result<Value, Error> {
        let mut command = Pipeline::new();
        command.cmd(words[0]).arg(&words[1..]);
        Ok(self.send(&command, Retry::Yes).await?.pop().unwrap_or_default())
    }

    /// Converts an error response into an `Err`.
    pub fn check(&self, response: Value) -> Result<Value, Error> {
        match response {
            Value::ServerError(error) => {
                if matches!(error.code(), "READONLY" | "MOVED") {
                    self.mark_lost();
                }
                Err(error::from_response(&error, &self.address))
            }
            response => Ok(response),
        }
    }

    /// Returns the server that a Sentinel has put in this one's place, or else this one.
    async fn current(&self, retry: Retry) -> Result<Connection, Error> {
        let Some(topology) = self.topology.upgrade() else { return Ok(self.clone()) };
        let conn = topology.current(self, retry).await?;
        if !conn.is_same(self) {
            self.mark_lost();
        }
        Ok(conn)
    }

    async fn follow_redirects(&self, commands: &Pipeline, responses: &mut [Value], retry: Retry) -> Result<(), Error> {
        let is_needed = responses.len() == commands.len() && responses.iter().any(redirect::is_needed);
        match self.topology.upgrade().filter(|_| is_needed) {
            Some(topology) => redirect::follow(&topology, self, commands, responses, retry).await,
            None => Ok(()),
        }
    }

    /// Runs `work` on a blocking thread. Redis responds in request order and one connection is enough, so that does as well as an
    /// async client with a third of the dependencies.
    async fn with_socket<T: Send + 'static>(
        &self,
        retry: Retry,
        work: impl Fn(&mut Socket) -> RedisResult<T> + Send + 'static,
    ) -> Result<T, Error> {
        let (socket, address, pin) = (Arc::clone(&self.socket), self.address.clone(), self.pin.clone());
        let task =
            tokio::task::spawn_blocking(move || exchange(&mut socket.lock(), &address, pin.as_deref(), retry, &work));
        let mut result = task.await.unwrap_or_else(|cause| Err(Error::new(ErrorKind::Other, cause.to_string())));
        let has_responded = self.has_responded.fetch_or(result.is_ok(), Ordering::Relaxed);
        if has_responded && let Err(error) = &mut result {
            error.message = error.message.replace(error::TLS_HINT, "");
        }
        let is_lost =
            matches!(&result, Err(error) if matches!(error.kind, ErrorKind::Unreachable | ErrorKind::Unconfirmed));
        self.lost.store(is_lost, Ordering::Relaxed);
        result
    }
}

fn exchange<T>(
    socket: &mut Option<Socket>,
    address: &Address,
    pin: Option<&Pin>,
    retry: Retry,
    work: &impl Fn(&mut Socket) -> RedisResult<T>,
) -> Result<T, Error> {
    let failed = |cause: redis::RedisError| match retry {
        Retry::No if cause.code().is_none() => Error::unconfirmed(address),
        _ => error::from_redis(&cause, address),
    };
    // An idle connection may have been closed, which only shows on use. Writes cannot be retried, so check before
    // sending one.
    if let Some(mut raw) = socket.take()
        && (retry == Retry::Yes || raw.has_just_responded() || raw.check_connection())
    {
        match work(&mut raw) {
            Ok(result) => {
                *socket = Some(raw);
                return Ok(result);
            }
            // After an error, responses may be out of step with requests, so the connection is dropped.
            Err(error) if retry == Retry::No || !error.is_connection_dropped() => return Err(failed(error)),
            Err(_) => {}
        }
    }
    let mut raw = Socket::open(address)?;
    pin.map_or(Ok(()), |pin| pin.verify(&mut raw, address))?;
    let result = work(&mut raw).map_err(failed)?;
    *socket = Some(raw);
    Ok(result)
}
