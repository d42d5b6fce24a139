//! A blocking socket to one Redis server. The `redis` crate encodes and parses, but its own connection has no TLS server name and no
//! deadline for a whole round trip.

use crate::transport::address::{Address, Endpoint};
use crate::transport::error;
use onceover_backend::Error;
use onceover_backend::budget::{REDIS_TIMEOUT, time_limit};
use onceover_tls::TlsClient;
use onceover_tls::rustls::{ClientConnection, StreamOwned};
use redis::{ConnectionLike, Parser, RedisResult, Value, cmd};
use std::io::{self, Read, Write};
use std::net::{TcpStream, ToSocketAddrs};
#[cfg(unix)]
use std::os::unix::net::UnixStream;
use std::time::{Duration, Instant};

/// Each byte extends a round trip's deadline by this much, so a large value may take longer as long as it arrives at 16 KB/s.
const TIME_PER_BYTE: Duration = Duration::from_nanos(62_500);
/// A connection counts as idle this long after its last response.
const IDLE_AFTER: Duration = Duration::from_millis(10);

/// An authenticated connection.
pub struct Socket {
    stream: Stream,
    parser: Parser,
    database: i64,
    responded_at: Instant,
}

enum Stream {
    Plain(Timed),
    Tls(Box<StreamOwned<ClientConnection, Timed>>),
}

/// A transport whose reads and writes fail once the deadline has passed.
struct Timed {
    transport: Box<dyn Transport>,
    timeout: Duration,
    deadline: Instant,
    /// The timeout that is set on the transport.
    applied: Option<Duration>,
}

trait Transport: Read + Write + Send {
    fn set_timeout(&self, timeout: Duration) -> io::Result<()>;
}

impl Socket {
    /// Connects, authenticates and selects the database.
    pub fn open(address: &Address) -> Result<Socket, Error> {
        let timed = Timed::new(connect(address)?, REDIS_TIMEOUT);
        let stream = match &address.tls {
            Some(tls) => Stream::Tls(Box::new(handshake(timed, tls, address)?)),
            None => Stream::Plain(timed),
        };
        let mut socket =
            Socket { stream, parser: Parser::new(), database: address.database(), responded_at: Instant::now() };
        socket.log_in(address)?;
        Ok(socket)
    }

    /// Waits for a response that needs no request, such as the output of `MONITOR`.
    pub fn recv_response(&mut self) -> RedisResult<Value> {
        self.stream.timed().restart();
        self.read_value()
    }

    /// Returns whether the last response is so recent that a `PING` would prove nothing more.
    pub fn has_just_responded(&self) -> bool {
        self.responded_at.elapsed() < time_limit(IDLE_AFTER)
    }

    fn log_in(&mut self, address: &Address) -> Result<(), Error> {
        let mut send = |command: &redis::Cmd| {
            self.req_command(command).map_err(|cause| {
                let Some(tls) = &address.tls else { return error::from_first_request(&cause, address) };
                let rejected = tls.client_certificate_error(&address.to_string()).filter(|_| !cause.is_timeout());
                rejected.unwrap_or_else(|| error::from_redis(&cause, address))
            })
        };
        if let Some(password) = &address.login.password {
            let mut response = send(cmd("AUTH").arg(&address.login.user).arg(password))?;
            // Redis 5 has no users.
            if error::details(&response).contains("wrong number of arguments") {
                response = send(cmd("AUTH").arg(password))?;
            }
            if let Value::ServerError(cause) = response {
                return Err(error::from_auth(&cause, address));
            }
        } else if let Some(user) = address.login.user.as_ref().filter(|user| *user != "default") {
            // Without this, the connection would have the default user's permissions. Only a `nopass` user accepts any password.
            if let Value::ServerError(cause) = send(cmd("AUTH").arg(user).arg(""))? {
                return Err(error::from_auth(&cause, address));
            }
        } else {
            // Only a first response shows that both sides agree on TLS and on the client certificate.
            send(&cmd("PING"))?;
        }
        if address.database() != 0
            && let Value::ServerError(cause) = send(cmd("SELECT").arg(address.database()))?
        {
            return Err(error::from_select(&cause, address));
        }
        Ok(())
    }

    fn send(&mut self, request: &[u8]) -> io::Result<()> {
        self.stream.timed().restart();
        match &mut self.stream {
            Stream::Plain(stream) => stream.write_all(request),
            Stream::Tls(stream) => stream.write_all(request).and_then(|()| stream.flush()),
        }
    }

    fn read_value(&mut self) -> RedisResult<Value> {
        let value = match &mut self.stream {
            Stream::Plain(stream) => self.parser.parse_value(stream)?,
            Stream::Tls(stream) => self.parser.parse_value(stream)?,
        };
        self.responded_at = Instant::now();
        Ok(value)
    }
}

impl ConnectionLike for Socket {
    fn req_packed_command(&mut self, request: &[u8]) -> RedisResult<Value> {
        self.send(request)?;
        self.read_value()
    }

    fn req_packed_commands(&mut self, request: &[u8], skipped: usize, count: usize) -> RedisResult<Vec<Value>> {
        self.send(request)?;
        let mut responses = (0..skipped + count).map(|_| self.read_value()).collect::<RedisResult<Vec<Value>>>()?;
        responses.drain(..skipped);
        Ok(responses)
    }

    fn get_db(&self) -> i64 {
        self.database
    }

    /// Returns whether the server responds. An error response counts, because `PING` may be denied.
    fn check_connection(&mut self) -> bool {
        self.req_command(&cmd("PING")).is_ok()
    }

    fn is_open(&self) -> bool {
        // A socket is dropped after its first error.
        true
    }
}

fn connect(address: &Address) -> Result<Box<dyn Transport>, Error> {
    let (host, port) = match &address.endpoint {
        Endpoint::Tcp { host, port } => (host.as_str(), *port),
        #[cfg(unix)]
        Endpoint::Unix(path) => {
            return Ok(Box::new(UnixStream::connect(path).map_err(|cause| error::from_connect(&cause, address))?));
        }
        #[cfg(not(unix))]
        Endpoint::Unix(_) => return Err(error::from_connect(&io::ErrorKind::Unsupported.into(), address)),
    };
    let candidates: Vec<_> = (host, port).to_socket_addrs().map(Iterator::collect).unwrap_or_default();
    let timeout = REDIS_TIMEOUT / candidates.len().clamp(1, 4) as u32;
    let mut failure = error::unresolved(address);
    for candidate in candidates {
        match TcpStream::connect_timeout(&candidate, timeout) {
            Ok(stream) => {
                // Nagle's algorithm would delay small requests. A broken socket fails at its first use.
                let _ = stream.set_nodelay(true);
                return Ok(Box::new(stream));
            }
            Err(cause) => failure = error::from_connect(&cause, address),
        }
    }
    Err(failure)
}

fn handshake(
    mut timed: Timed,
    tls: &TlsClient,
    address: &Address,
) -> Result<StreamOwned<ClientConnection, Timed>, Error> {
    let failed = |cause: io::Error| tls.handshake_error(&cause, &address.to_string(), "redis");
    let session = ClientConnection::new(tls.config(), tls.server_name(&address.host())?);
    let mut session = session.map_err(|cause| failed(io::Error::other(cause)))?;
    while session.is_handshaking() {
        session.complete_io(&mut timed).map_err(failed)?;
    }
    Ok(StreamOwned::new(session, timed))
}

impl Stream {
    fn timed(&mut self) -> &mut Timed {
        match self {
            Stream::Plain(timed) => timed,
            Stream::Tls(stream) => &mut stream.sock,
        }
    }
}

impl Timed {
    fn new(transport: Box<dyn Transport>, timeout: Duration) -> Timed {
        Timed { transport, timeout, deadline: Instant::now() + timeout, applied: None }
    }

    fn restart(&mut self) {
        self.deadline = Instant::now() + self.timeout;
    }

    fn transfer(&mut self, mut call: impl FnMut(&mut dyn Transport) -> io::Result<usize>) -> io::Result<usize> {
        loop {
            let remaining = self.deadline.saturating_duration_since(Instant::now());
            if remaining.is_zero() {
                return Err(io::ErrorKind::TimedOut.into());
            }
            let timeout = remaining.min(self.timeout);
            // Setting the timeout takes two system calls, so an error of 1% is accepted.
            if self.applied.is_none_or(|applied| applied.abs_diff(timeout) > self.timeout / 100) {
                self.transport.set_timeout(timeout)?;
                self.applied = Some(timeout);
            }
            match call(&mut *self.transport) {
                Ok(bytes) => {
                    self.deadline += TIME_PER_BYTE * u32::try_from(bytes).unwrap_or(u32::MAX);
                    return Ok(bytes);
                }
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                // Unix reports a timeout as `WouldBlock`, which rustls would take as a reason to try again.
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => return Err(io::ErrorKind::TimedOut.into()),
                Err(error) => return Err(error),
            }
        }
    }
}

impl Read for Timed {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.transfer(|transport| transport.read(buffer))
    }
}

impl Write for Timed {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.transfer(|transport| transport.write(bytes))
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl Transport for TcpStream {
    fn set_timeout(&self, timeout: Duration) -> io::Result<()> {
        self.set_read_timeout(Some(timeout)).and(self.set_write_timeout(Some(timeout)))
    }
}

#[cfg(unix)]
impl Transport for UnixStream {
    fn set_timeout(&self, timeout: Duration) -> io::Result<()> {
        self.set_read_timeout(Some(timeout)).and(self.set_write_timeout(Some(timeout)))
    }
}

#[cfg(test)]
#[path = "socket_tests.rs"]
mod socket_tests;
