//! The connection to one server. It is opened when it is needed, and anew after it was lost.

use crate::address::Address;
use crate::budget::Room;
use crate::cache::Cache;
use crate::error;
use crate::value::text;
use onceover_backend::budget::REDIS_TIMEOUT;
use onceover_backend::{Error, ErrorKind};
use redis::{Client, Connection, ConnectionInfo, ConnectionLike, Pipeline, RedisResult, Value};
use std::collections::HashMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

/// How long a reading of the server's free memory is reused.
const ROOM_MAX_AGE: Duration = Duration::from_millis(250);
/// How long a denied command is not tried again. Each attempt adds to the server's `ACL LOG`.
const DENIAL_MAX_AGE: Duration = Duration::from_secs(300);

/// A way to a server. All copies share one connection.
#[derive(Clone)]
pub struct Link {
    /// Where it leads.
    pub address: Address,
    open: Arc<Mutex<Option<Connection>>>,
    lost: Arc<AtomicBool>,
    room: Arc<Mutex<Option<(Room, Instant)>>>,
    denied: Arc<Mutex<HashMap<&'static str, Instant>>>,
    cache: Arc<Mutex<Cache>>,
}

/// Whether commands may be sent a second time when the connection turns out to have been closed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Again {
    /// They only ask.
    Yes,
    /// They change something.
    No,
}

impl Link {
    /// Nothing is opened yet.
    pub fn new(address: Address) -> Link {
        Link {
            address,
            open: Arc::default(),
            lost: Arc::default(),
            room: Arc::default(),
            denied: Arc::default(),
            cache: Arc::default(),
        }
    }

    /// Returns the server's free memory as of a moment ago.
    pub async fn room(&self) -> Result<Room, Error> {
        let known = *locked(&self.room);
        match known {
            Some((room, read_at)) if read_at.elapsed() < ROOM_MAX_AGE => Ok(room),
            _ => self.current_room().await,
        }
    }

    /// Asks the server for its free memory.
    pub async fn current_room(&self) -> Result<Room, Error> {
        if self.is_denied("INFO") {
            return Ok(Room::Unknown);
        }
        let mut command = Pipeline::new();
        command.cmd("INFO").arg("memory");
        let response = self.try_all(&command).await?.pop().unwrap_or_default();
        if error::is_unavailable(&response) {
            self.deny("INFO");
        }
        let room = Room::parse(&text(&response).unwrap_or_default());
        *locked(&self.room) = Some((room, Instant::now()));
        Ok(room)
    }

    /// Records that the server refused an optional command.
    pub fn deny(&self, command: &'static str) {
        locked(&self.denied).insert(command, Instant::now());
    }

    /// Returns whether the server refused this command recently.
    pub fn is_denied(&self, command: &str) -> bool {
        locked(&self.denied).get(command).is_some_and(|at| at.elapsed() < DENIAL_MAX_AGE)
    }

    /// Locks the values that were read from this server.
    pub fn cache(&self) -> MutexGuard<'_, Cache> {
        locked(&self.cache)
    }

    /// Whether the last question found nobody, or a server that has become a replica: others may have taken its place.
    pub fn is_lost(&self) -> bool {
        self.lost.load(Ordering::Relaxed)
    }

    /// Whether both use the same connection.
    pub fn is_same(&self, other: &Link) -> bool {
        Arc::ptr_eq(&self.open, &other.open)
    }

    /// Does something with the connection, which nobody else uses meanwhile.
    ///
    /// Redis answers in the order in which it is asked, and one connection is enough for all questions. So a thread that waits
    /// does as well as a connection of the runtime's, for a third of the dependencies.
    pub async fn with<T: Send + 'static>(
        &self,
        again: Again,
        work: impl Fn(&mut Connection) -> RedisResult<T> + Send + 'static,
    ) -> Result<T, Error> {
        let (open, info) = (Arc::clone(&self.open), self.address.info.clone());
        let done = tokio::task::spawn_blocking(move || {
            let mut open = locked(&open);
            exchange(&mut open, info, again, &work)
        });
        let done = match done.await {
            Ok(done) => done.map_err(|error| error::told(&error, &self.address)),
            Err(stopped) => Err(Error::new(ErrorKind::Other, stopped.to_string())),
        };
        let is_lost = matches!(&done, Err(failure) if failure.kind == ErrorKind::Unreachable);
        self.lost.store(is_lost, Ordering::Relaxed);
        done
    }

    /// Sends questions in one go. Each has its answer, which may be an error.
    pub async fn try_all(&self, commands: &Pipeline) -> Result<Vec<Value>, Error> {
        let mut commands = commands.clone();
        commands.ignore_errors();
        self.with(Again::Yes, move |connection| commands.query(connection)).await
    }

    /// The same, when no answer may be an error.
    pub async fn all(&self, commands: &Pipeline) -> Result<Vec<Value>, Error> {
        let answers = self.try_all(commands).await?;
        answers.into_iter().map(|answer| self.good(answer)).collect()
    }

    /// Sends commands that change something, once. Each has its answer, which may be an error.
    pub async fn change(&self, commands: &Pipeline) -> Result<Vec<Value>, Error> {
        let mut commands = commands.clone();
        commands.ignore_errors();
        self.with(Again::No, move |connection| commands.query(connection)).await
    }

    /// The answer, or the failure that it is.
    pub fn good(&self, answer: Value) -> Result<Value, Error> {
        match answer {
            Value::ServerError(error) => {
                if matches!(error.code(), "READONLY" | "MOVED") {
                    self.lost.store(true, Ordering::Relaxed);
                }
                Err(error::of_answer(&error, &self.address))
            }
            answer => Ok(answer),
        }
    }
}

/// Locks a mutex even if it is poisoned: every change leaves the guarded value consistent.
pub fn locked<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

fn exchange<T>(
    open: &mut Option<Connection>,
    info: ConnectionInfo,
    again: Again,
    work: &impl Fn(&mut Connection) -> RedisResult<T>,
) -> RedisResult<T> {
    // It may have been closed while nobody asked. That shows when it is used, and a change must not be made twice.
    if let Some(mut connection) = open.take()
        && (again == Again::Yes || connection.check_connection())
    {
        match work(&mut connection) {
            Ok(done) => {
                *open = Some(connection);
                return Ok(done);
            }
            // After an error nobody knows which answer comes next, so the connection is not used again.
            Err(error) if again == Again::No || !error.is_connection_dropped() => return Err(error),
            Err(_) => {}
        }
    }
    let mut connection = Client::open(info)?.get_connection_with_timeout(REDIS_TIMEOUT)?;
    connection.set_read_timeout(Some(REDIS_TIMEOUT))?;
    connection.set_write_timeout(Some(REDIS_TIMEOUT))?;
    let done = work(&mut connection)?;
    *open = Some(connection);
    Ok(done)
}
