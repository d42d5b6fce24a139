//! The connection to one Redis server. It opens on first use and reconnects after it is lost.

use crate::address::Address;
use crate::budget::Headroom;
use crate::cache::Cache;
use crate::error;
use crate::value::text;
use onceover_backend::budget::REDIS_TIMEOUT;
use onceover_backend::{Error, ErrorKind};
use redis::{Client, ConnectionInfo, ConnectionLike, Pipeline, RedisResult, Value};
use std::collections::HashMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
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
    socket: Arc<Mutex<Option<redis::Connection>>>,
    lost: Arc<AtomicBool>,
    headroom: Arc<Mutex<Option<(Headroom, Instant)>>>,
    denied: Arc<Mutex<HashMap<&'static str, Instant>>>,
    cache: Arc<Mutex<Cache>>,
}

/// Whether commands may be sent again if the connection turns out to be closed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Retry {
    /// The commands only read.
    Yes,
    /// The commands must run at most once.
    No,
}

impl Connection {
    /// Creates a handle without connecting.
    pub fn new(address: Address) -> Connection {
        Connection {
            address,
            socket: Arc::default(),
            lost: Arc::default(),
            headroom: Arc::default(),
            denied: Arc::default(),
            cache: Arc::default(),
        }
    }

    /// Returns the server's free memory, reusing a recent reading.
    pub async fn headroom(&self) -> Result<Headroom, Error> {
        let cached = *locked(&self.headroom);
        match cached {
            Some((headroom, read_at)) if read_at.elapsed() < HEADROOM_MAX_AGE => Ok(headroom),
            _ => self.current_headroom().await,
        }
    }

    /// Queries the server's current free memory.
    pub async fn current_headroom(&self) -> Result<Headroom, Error> {
        if self.is_denied("INFO") {
            return Ok(Headroom::Unknown);
        }
        let mut command = Pipeline::new();
        command.cmd("INFO").arg("memory");
        let response = self.try_query(&command).await?.pop().unwrap_or_default();
        if error::is_unavailable(&response) {
            self.deny("INFO");
        }
        let headroom = Headroom::parse(&text(&response).unwrap_or_default());
        *locked(&self.headroom) = Some((headroom, Instant::now()));
        Ok(headroom)
    }

    /// Records that the server refused a command because it is out of memory.
    pub fn record_full(&self) {
        self.cache().full_at = Some(Instant::now());
    }

    /// Returns whether the server was out of memory at its last reading, or else whether it recently said so in an error.
    pub fn is_full(&self) -> bool {
        let (reading, full_at) = (*locked(&self.headroom), self.cache().full_at);
        match reading {
            Some((headroom, read_at)) if headroom != Headroom::Unknown && full_at < Some(read_at) => {
                headroom == Headroom::Free(0)
            }
            _ => full_at.is_some_and(|at| at.elapsed() < FULL_MAX_AGE),
        }
    }

    /// Records that the server refused an optional command.
    pub fn deny(&self, command: &'static str) {
        locked(&self.denied).insert(command, Instant::now());
    }

    /// Returns whether the server refused this command recently.
    pub fn is_denied(&self, command: &str) -> bool {
        locked(&self.denied).get(command).is_some_and(|at| at.elapsed() < DENIAL_MAX_AGE)
    }

    /// Locks this server's value cache.
    pub fn cache(&self) -> MutexGuard<'_, Cache> {
        locked(&self.cache)
    }

    /// Returns whether the last request found the server unreachable, demoted to a replica or no longer serving the
    /// slot. Another server may have replaced it.
    pub fn is_lost(&self) -> bool {
        self.lost.load(Ordering::Relaxed)
    }

    /// Returns whether both handles share one socket.
    pub fn is_same(&self, other: &Connection) -> bool {
        Arc::ptr_eq(&self.socket, &other.socket)
    }

    /// Runs `work` with exclusive access to the underlying connection.
    ///
    /// Redis responds in request order and one connection is enough, so a blocking thread does as well as an async
    /// client with a third of the dependencies.
    pub async fn with_raw<T: Send + 'static>(
        &self,
        retry: Retry,
        work: impl Fn(&mut redis::Connection) -> RedisResult<T> + Send + 'static,
    ) -> Result<T, Error> {
        let (socket, info) = (Arc::clone(&self.socket), self.address.info.clone());
        let result = tokio::task::spawn_blocking(move || {
            let mut socket = locked(&socket);
            exchange(&mut socket, info, retry, &work)
        });
        let result = match result.await {
            Ok(result) => result.map_err(|error| error::from_redis(&error, &self.address)),
            Err(join_error) => Err(Error::new(ErrorKind::Other, join_error.to_string())),
        };
        let is_lost = matches!(&result, Err(error) if error.kind == ErrorKind::Unreachable);
        self.lost.store(is_lost, Ordering::Relaxed);
        result
    }

    /// Sends read-only commands in one round trip. Individual responses can be errors.
    pub async fn try_query(&self, commands: &Pipeline) -> Result<Vec<Value>, Error> {
        let mut commands = commands.clone();
        commands.ignore_errors();
        self.with_raw(Retry::Yes, move |raw| commands.query(raw)).await
    }

    /// Sends read-only commands in one round trip, and fails if any response is an error.
    pub async fn query(&self, commands: &Pipeline) -> Result<Vec<Value>, Error> {
        let responses = self.try_query(commands).await?;
        responses.into_iter().map(|response| self.check(response)).collect()
    }

    /// Sends commands that modify data, at most once. Individual responses can be errors.
    pub async fn write(&self, commands: &Pipeline) -> Result<Vec<Value>, Error> {
        let mut commands = commands.clone();
        commands.ignore_errors();
        self.with_raw(Retry::No, move |raw| commands.query(raw)).await
    }

    /// Converts an error response into an `Err`.
    pub fn check(&self, response: Value) -> Result<Value, Error> {
        match response {
            Value::ServerError(error) => {
                if matches!(error.code(), "READONLY" | "MOVED") {
                    self.lost.store(true, Ordering::Relaxed);
                }
                Err(error::from_response(&error, &self.address))
            }
            response => Ok(response),
        }
    }
}

/// Locks a mutex even if it is poisoned: every change leaves the guarded value consistent.
pub fn locked<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

fn exchange<T>(
    socket: &mut Option<redis::Connection>,
    info: ConnectionInfo,
    retry: Retry,
    work: &impl Fn(&mut redis::Connection) -> RedisResult<T>,
) -> RedisResult<T> {
    // An idle connection may have been closed, which only shows on use. Writes cannot be retried, so check before
    // sending one.
    if let Some(mut raw) = socket.take()
        && (retry == Retry::Yes || raw.check_connection())
    {
        match work(&mut raw) {
            Ok(result) => {
                *socket = Some(raw);
                return Ok(result);
            }
            // After an error, responses may be out of step with requests, so the connection is dropped.
            Err(error) if retry == Retry::No || !error.is_connection_dropped() => return Err(error),
            Err(_) => {}
        }
    }
    let mut raw = Client::open(info)?.get_connection_with_timeout(REDIS_TIMEOUT)?;
    raw.set_read_timeout(Some(REDIS_TIMEOUT))?;
    raw.set_write_timeout(Some(REDIS_TIMEOUT))?;
    let result = work(&mut raw)?;
    *socket = Some(raw);
    Ok(result)
}
