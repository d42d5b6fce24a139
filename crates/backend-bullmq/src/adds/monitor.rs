//! Live capture: `MONITOR` reports every command and its client as it runs.
//!
//! It can halve the throughput of a busy server, so it stops soon after polling does. A thread reads the connection
//! continuously, because Redis buffers output for a slow reader without limit.

use crate::adds::capture::{AddRequest, CapturedAdd, Event, Parser};
use crate::adds::decide::DecidedAdd;
use crate::transport::budget::Headroom;
use crate::transport::connection::{Connection, Retry};
use crate::transport::keyspace::Keyspace;
use crate::transport::socket::Socket;
use onceover_backend::{Decision, Error, ErrorKind, format_bytes};
use parking_lot::Mutex;
use redis::{RedisResult, Value};
use std::collections::{HashMap, VecDeque};
use std::sync::Arc;
use std::time::{Duration, Instant};

/// Capture stops when it has not been polled for this long.
const IDLE_TIMEOUT: Duration = Duration::from_secs(5);
/// Capture stops when the server sends more than this per second.
const BYTES_PER_S_MAX: usize = 20_000_000;
/// Maximum number of requests buffered until their events are read.
const ADDS_MAX: usize = 20_000;
/// Maximum size of the buffered names, keys and payloads.
const ADD_BYTES_MAX: usize = 32 * 1024 * 1024;
/// Free memory that Redis needs. It buffers a copy of every command for us, and counts that against `maxmemory`.
const FREE_BYTES_MIN: u64 = 64 * 1024 * 1024;
/// Maximum number of checks for `MONITOR` output to catch up with the event stream.
const CATCH_UP_ATTEMPTS: usize = 200;
const CATCH_UP_INTERVAL: Duration = Duration::from_millis(2);

/// A live capture of one server.
pub struct Monitor {
    /// The regular connection. `MONITOR` runs on a separate one.
    conn: Connection,
    shared: Arc<Mutex<Shared>>,
}

/// State shared with the capture thread.
struct Shared {
    /// Timestamp of the last captured command. All earlier adds have been captured.
    captured_until: i64,
    adds: HashMap<(Keyspace, Event), VecDeque<AddRequest>>,
    count: usize,
    bytes: usize,
    polled_at: Instant,
    /// Set once capture has stopped.
    result: Option<Result<(), Error>>,
}

impl Monitor {
    /// Starts capturing. Errors such as a missing permission are reported by [`Monitor::attach_requests`].
    pub fn new(conn: &Connection) -> Monitor {
        let (count, polled_at) = (0, Instant::now());
        let shared = Arc::new(Mutex::new(Shared {
            captured_until: 0,
            adds: HashMap::new(),
            count,
            bytes: 0,
            polled_at,
            result: None,
        }));
        let (dedicated, address, thread_state) =
            (Connection::new(conn.address.clone()), conn.address.clone(), Arc::clone(&shared));
        tokio::spawn(async move {
            let (state, database) = (Arc::clone(&thread_state), address.database());
            let result = match check_headroom(&dedicated).await {
                Ok(()) => dedicated.with_raw(Retry::No, move |raw| capture(raw, database, &state)).await,
                Err(error) => Err(error),
            };
            // `MONITOR` changes nothing, so a lost connection is an ordinary outage.
            let result = result.map_err(|error| match error.kind {
                ErrorKind::Unconfirmed => Error { kind: ErrorKind::Unreachable, ..error },
                _ => error,
            });
            let busy = || {
                Error::new(ErrorKind::Other, format!("Live capture stopped because {address} has too much traffic."))
            };
            thread_state
                .lock()
                .result
                .get_or_insert(result.and_then(|kept_up| if kept_up { Ok(()) } else { Err(busy()) }));
        });
        Monitor { conn: conn.clone(), shared }
    }

    /// Returns whether this monitor belongs to the connection, even if it has stopped.
    pub fn is_for(&self, conn: &Connection) -> bool {
        self.conn.is_same(conn)
    }

    /// Returns whether this monitor belongs to the connection and is still running or has an error to report.
    pub fn is_active_on(&self, conn: &Connection) -> bool {
        self.is_for(conn) && !matches!(self.shared.lock().result, Some(Ok(())))
    }

    /// Attaches the captured request to each add, after waiting briefly for the capture to catch up.
    pub async fn attach_requests(&self, keyspace: &Keyspace, adds: Vec<DecidedAdd>) -> Result<Vec<DecidedAdd>, Error> {
        if let Err(error) = check_headroom(&self.conn).await {
            self.shared.lock().result = Some(Ok(()));
            return Err(error);
        }
        let newest = adds.last().map_or(0, |add| i64::try_from(add.id.0).unwrap_or(i64::MAX));
        for _ in 0..CATCH_UP_ATTEMPTS {
            if self.shared.lock().has_caught_up(newest)? {
                break;
            }
            // Send a command so that `MONITOR` prints a line with a newer timestamp.
            crate::now(&self.conn).await?;
            tokio::time::sleep(CATCH_UP_INTERVAL).await;
        }
        let mut shared = self.shared.lock();
        Ok(adds.into_iter().flat_map(|add| shared.attach_request(keyspace, add)).collect())
    }
}

/// Checks that Redis has enough free memory for the output of `MONITOR`.
async fn check_headroom(conn: &Connection) -> Result<(), Error> {
    let needed = format_bytes(FREE_BYTES_MIN);
    let reason = match conn.headroom().await? {
        Headroom::Free(free) if free < FREE_BYTES_MIN => {
            format!("Redis has only {}. Free some memory or raise maxmemory.", format_bytes(free))
        }
        Headroom::Unknown => "Redis does not report how much it has. Grant +info.".to_owned(),
        Headroom::Free(_) | Headroom::Unlimited => return Ok(()),
    };
    Err(Error::new(ErrorKind::TooLarge, format!("Live capture (MONITOR) needs {needed} of free memory, but {reason}")))
}

/// Reads `MONITOR` output until polling stops. Returns `false` if it gave up because of too much traffic.
fn capture(raw: &mut Socket, database: i64, shared: &Mutex<Shared>) -> RedisResult<bool> {
    redis::cmd("MONITOR").exec(raw)?;
    let (mut parser, mut started, mut bytes) = (Parser::new(database), Instant::now(), 0);
    loop {
        let line = match raw.recv_response() {
            Ok(Value::SimpleString(line)) => line,
            Ok(_) => continue,
            // Not even our own commands arrived, so polling has stopped.
            Err(error) if error.is_timeout() => return Ok(true),
            Err(error) => return Err(error),
        };
        if started.elapsed() >= Duration::from_secs(1) {
            (started, bytes) = (Instant::now(), 0);
        }
        bytes += line.len();
        if bytes > BYTES_PER_S_MAX {
            return Ok(false);
        }
        let Some((timestamp, captured)) = parser.read_line(&line) else { continue };
        let mut shared = shared.lock();
        if shared.result.is_some() || shared.polled_at.elapsed() > IDLE_TIMEOUT {
            return Ok(true);
        }
        shared.captured_until = timestamp;
        if let Some(captured) = captured {
            shared.insert(captured);
        }
    }
}

impl Shared {
    /// Returns whether all adds up to and including `timestamp` have been captured, or capture has stopped.
    fn has_caught_up(&mut self, timestamp: i64) -> Result<bool, Error> {
        self.polled_at = Instant::now();
        // Report an error only once. The monitor then counts as stopped, so that a new one can start.
        match self.result.take() {
            None => Ok(self.captured_until > timestamp),
            Some(result) => {
                self.result = Some(Ok(()));
                result.map(|()| true)
            }
        }
    }

    fn insert(&mut self, CapturedAdd { keyspace, event, request }: CapturedAdd) {
        if self.count >= ADDS_MAX || self.bytes >= ADD_BYTES_MAX {
            self.adds.clear();
            (self.count, self.bytes) = (0, 0);
        }
        self.count += 1;
        self.bytes += request_bytes(&request);
        self.adds.entry((keyspace, event)).or_default().push_back(request);
    }

    fn take(&mut self, keyspace: &Keyspace, event: Event) -> Option<AddRequest> {
        let key = (keyspace.clone(), event);
        let adds = self.adds.get_mut(&key)?;
        let request = adds.pop_front();
        if adds.is_empty() {
            self.adds.remove(&key);
        }
        self.count -= usize::from(request.is_some());
        self.bytes -= request.as_ref().map_or(0, request_bytes);
        request
    }

    /// Attaches the request to an add. A gap is split into one add per captured request, plus a gap for the rest.
    fn attach_request(&mut self, keyspace: &Keyspace, add: DecidedAdd) -> Vec<DecidedAdd> {
        if add.request.is_some() {
            return vec![add];
        }
        if add.decision != Decision::Unknown {
            return vec![DecidedAdd { request: self.take(keyspace, add.event()), ..add }];
        }
        let requests: Vec<AddRequest> = (0..add.count).map_while(|_| self.take(keyspace, Event::Silent)).collect();
        let rest = add.count - requests.len() as u64;
        let to_add = |request: AddRequest| DecidedAdd {
            decision: Decision::ExistingKey,
            count: 1,
            key: request.key.clone(),
            request: Some(request),
            ..add.clone()
        };
        let mut adds: Vec<DecidedAdd> = requests.into_iter().map(to_add).collect();
        if rest > 0 {
            adds.push(DecidedAdd { count: rest, ..add });
        }
        adds
    }
}

fn request_bytes(request: &AddRequest) -> usize {
    let texts = [request.name.as_deref(), request.key.as_deref(), request.data.as_ref().map(|data| data.known_text())];
    texts.into_iter().flatten().map(str::len).sum()
}
