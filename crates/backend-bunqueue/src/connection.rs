//! Sends requests and reads their responses, as MessagePack frames over TCP or as JSON over HTTP.

use crate::address::{Address, Security};
use crate::bulk_lock::BulkLock;
use crate::identity::{Identity, Pin};
use crate::link::Link;
use crate::pipeline::{self, Pipelined};
use crate::rate_limit;
use crate::response::{Response, check_stored, classify, is_rate_limited};
use crate::subscription::Subscription;
use crate::transport::{Dial, Stream};
use bytes::{Bytes, BytesMut};
use http_body_util::{BodyExt, Full, LengthLimitError, Limited};
use hyper::Request;
use hyper::body::Body;
use hyper::client::conn::http1::{SendRequest, handshake};
use hyper::header::{AUTHORIZATION, CONTENT_TYPE, HOST};
use hyper_util::rt::TokioIo;
use onceover_backend::budget::record_received;
use onceover_backend::budget::{BROKER_TIMEOUT, Backoff};
use onceover_backend::response_time::record_response;
use onceover_backend::{BoxFuture, Error, ErrorKind, format_bytes};
use onceover_wire::frame::{FRAME_PAYLOAD_BYTES_MAX, FrameDecoder, NextFrame, write_frame};
use onceover_wire::json::{parse_response, to_json, to_json_value, write_json};
use serde_json::{Value, json};
use std::io;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::sync::Mutex;
use tokio::time::{Instant, timeout};

/// Accepts every response that the protocol allows.
pub(crate) const ANY_SIZE: usize = usize::MAX;
const JSON: &str = "application/json";
const MESSAGEPACK: &str = "application/msgpack";
/// The start of a TLS alert, which is how a server that requires TLS responds to a plain request.
const TLS_ALERT: [u8; 2] = [0x15, 0x03];

/// A connection that sends one request at a time. It connects on first use, and reconnects after an error.
pub struct Connection {
    address: Address,
    pub(crate) transport: Mutex<Option<Transport>>,
    /// Counts the waits for the rate limit.
    pub(crate) waits: AtomicU64,
    pub(crate) pin: Pin,
    has_responded: AtomicBool,
    bulk_lock: BulkLock,
}

pub(crate) enum Transport {
    Tcp(Stream, FrameDecoder),
    Http(SendRequest<Full<Bytes>>),
}

#[derive(Debug, thiserror::Error)]
#[error("the server requires TLS")]
struct TlsAlert;

/// A request.
#[derive(Clone, Copy)]
pub(crate) enum Command<'a> {
    Tree(&'a Value),
    /// A MessagePack command, whose response body is kept. `as_json` converts it for an HTTP API that accepts only JSON.
    Packed {
        name: &'a str,
        bytes: &'a [u8],
        as_json: bool,
    },
}

/// A response, and its body if the request was sent as MessagePack.
#[derive(Clone)]
pub(crate) struct Received {
    pub(crate) tree: Value,
    body: Bytes,
}

impl Received {
    fn classify(self) -> Result<(Response, Bytes), Error> {
        Ok((classify(self.tree)?, self.body))
    }
}

impl Connection {
    pub(crate) fn new(address: Address) -> Connection {
        Connection {
            address,
            transport: Mutex::new(None),
            waits: AtomicU64::new(0),
            pin: Pin::default(),
            has_responded: AtomicBool::new(false),
            bulk_lock: BulkLock::default(),
        }
    }

    /// Returns another connection to the same address.
    pub(crate) fn duplicate(&self) -> Connection {
        Connection {
            pin: self.pin.sibling(),
            bulk_lock: self.bulk_lock.clone(),
            ..Connection::new(self.address.clone())
        }
    }

    pub(crate) fn is_http(&self) -> bool {
        matches!(self.address, Address::Http(_))
    }

    pub(crate) fn endpoint(&self) -> String {
        self.address.endpoint()
    }

    /// Sends a read-only request, and sends it again on a new connection if the old one was lost. A rejection is an error.
    pub fn query(&self, request: Value) -> BoxFuture<'_, Result<Value, Error>> {
        Box::pin(async move { Ok(self.try_query(request).await??) })
    }

    /// Sends a request like [`Connection::query`], but leaves a rejection to the caller.
    pub(crate) async fn try_query(&self, request: Value) -> Result<Response, Error> {
        self.query_at_most(request, ANY_SIZE).await
    }

    /// Sends a request like [`Connection::try_query`], but closes the connection and fails with [`ErrorKind::TooLarge`] instead of
    /// reading more than `max_bytes`.
    pub(crate) async fn query_at_most(&self, request: Value, max_bytes: usize) -> Result<Response, Error> {
        Ok(self.query_with_body(Command::Tree(&request), max_bytes).await?.0)
    }

    /// Sends a request like [`Connection::try_query`], and also returns the body of the response.
    pub(crate) async fn query_command(&self, request: Command<'_>) -> Result<(Response, Bytes), Error> {
        self.query_with_body(request, ANY_SIZE).await
    }

    pub(crate) fn query_with_body<'a>(
        &'a self,
        request: Command<'a>,
        max_bytes: usize,
    ) -> BoxFuture<'a, Result<(Response, Bytes), Error>> {
        Box::pin(async move {
            let mut slot = self.transport.lock().await;
            if let Some(transport) = slot.take() {
                match self.exchange(transport, request, max_bytes).await {
                    Ok((transport, response)) => {
                        *slot = Some(transport);
                        return response.classify();
                    }
                    Err(error) if error.kind() == io::ErrorKind::FileTooLarge => return Err(self.io_error(&error)),
                    Err(_) => {}
                }
            }
            self.send_once(&mut slot, request, max_bytes).await
        })
    }

    /// Sends a command that changes state. It is not resent after a lost connection, so a ping checks the connection first.
    pub async fn execute(&self, command: Value) -> Result<Response, Error> {
        self.query(json!({ "cmd": "Ping" })).await?;
        self.execute_now(command).await
    }

    /// Sends a command like [`Connection::execute`], on a connection that has just responded.
    pub(crate) async fn execute_now(&self, command: Value) -> Result<Response, Error> {
        self.execute_command(Command::Tree(&command)).await
    }

    /// Sends a command at most once, on a connection that has just responded. Fails with [`ErrorKind::Unconfirmed`] if the outcome
    /// is unknown.
    pub(crate) async fn execute_command(&self, command: Command<'_>) -> Result<Response, Error> {
        let mut slot = self.transport.lock().await;
        // Another task's request may have lost the connection since then.
        if slot.is_none() {
            self.send_once(&mut slot, Command::Tree(&json!({ "cmd": "Ping" })), ANY_SIZE).await?.0?;
        }
        match self.send_once(&mut slot, command, ANY_SIZE).await {
            Err(_) if slot.is_none() => Err(Error::unconfirmed(&self.endpoint())),
            response => check_stored(response?.0),
        }
    }

    /// Sends MessagePack commands over TCP in one round trip, without reconnecting, and returns their responses in the same order.
    /// The server may execute them in any order.
    ///
    /// Waits for the server's rate limit while `keep_waiting` returns true. After that, commands that were not executed have no
    /// response.
    pub async fn send_all(
        &self,
        commands: &[&[u8]],
        keep_waiting: &(dyn Fn() -> bool + Sync),
    ) -> Result<Vec<Option<Response>>, Error> {
        let responses = self.send_all_with_bodies(commands, keep_waiting).await?;
        Ok(responses.into_iter().map(|received| received.map(|received| received.response)).collect())
    }

    /// Sends commands like [`Connection::send_all`], and also returns the body of each response.
    pub(crate) async fn send_all_with_bodies(
        &self,
        commands: &[&[u8]],
        keep_waiting: &(dyn Fn() -> bool + Sync),
    ) -> Result<Vec<Option<Pipelined>>, Error> {
        self.run_pipeline(&mut *self.transport.lock().await, commands, ANY_SIZE, keep_waiting).await
    }

    /// Closes the connection instead of reading a response above `max_bytes`.
    pub(crate) async fn run_pipeline(
        &self,
        slot: &mut Option<Transport>,
        commands: &[&[u8]],
        max_bytes: usize,
        keep_waiting: &(dyn Fn() -> bool + Sync),
    ) -> Result<Vec<Option<Pipelined>>, Error> {
        let lost = |error| {
            Error::new(ErrorKind::Unreachable, format!("The connection to {} was lost: {error}.", self.endpoint()))
        };
        let Some(Transport::Tcp(mut stream, mut frames)) = slot.take() else {
            return Err(lost(io::Error::from(io::ErrorKind::NotConnected)));
        };
        let responses = pipeline::run(&mut stream, &mut frames, &self.bulk_lock, commands, max_bytes, keep_waiting)
            .await
            .map_err(lost)?;
        *slot = Some(Transport::Tcp(stream, frames));
        if responses.iter().any(Option::is_none) && keep_waiting() {
            return Err(rate_limit::error());
        }
        let classified =
            |(position, Received { tree, body })| Ok(Pipelined { response: classify(tree)?, body, position });
        responses.into_iter().map(|response| response.map(classified).transpose()).collect()
    }

    /// Subscribes to a queue's events on a separate TCP connection.
    pub async fn subscribe(&self, queue: &str) -> Result<Subscription, Error> {
        let Address::Clients { at, token, security } = &self.address else {
            return Err(self.io_error(&io::ErrorKind::Unsupported.into()));
        };
        let transport = self.connect_tcp(at, token.as_deref(), security).await?;
        let request = json!({ "cmd": "SubscribeEvents", "queue": queue });
        let (transport, response) =
            self.exchange(transport, Command::Tree(&request), ANY_SIZE).await.map_err(|error| self.io_error(&error))?;
        classify(response.tree)??;
        match transport {
            Transport::Tcp(stream, mut frames) => Ok(Subscription::new(stream, frames.buffer().split())),
            Transport::Http(_) => Err(self.io_error(&io::ErrorKind::Unsupported.into())),
        }
    }

    /// Sends a request on the transport in `slot`, or on a new one if `slot` is empty. Leaves `slot` empty after an I/O error.
    fn send_once<'a>(
        &'a self,
        slot: &'a mut Option<Transport>,
        request: Command<'a>,
        max_bytes: usize,
    ) -> BoxFuture<'a, Result<(Response, Bytes), Error>> {
        Box::pin(async move {
            let transport = match slot.take() {
                Some(transport) => transport,
                None => self.open().await?,
            };
            let (transport, response) =
                self.exchange(transport, request, max_bytes).await.map_err(|error| self.io_error(&error))?;
            *slot = Some(transport);
            response.classify()
        })
    }

    /// Connects, and checks that the address still leads to the same broker.
    fn open(&self) -> BoxFuture<'_, Result<Transport, Error>> {
        Box::pin(async move {
            self.pin.check.require_same()?;
            let transport = match &self.address {
                Address::Clients { at, token, security } => self.connect_tcp(at, token.as_deref(), security).await?,
                Address::Http(link) => {
                    let (sender, connection) = handshake(TokioIo::new(link.connect().await?))
                        .await
                        .map_err(|error| self.io_error(&io::Error::other(error)))?;
                    // If this task fails, the pending request returns the error.
                    tokio::spawn(connection);
                    Transport::Http(sender)
                }
            };
            let started = Instant::now();
            let (transport, stats) = self.read_once(transport, "Stats").await?;
            if let Some(identity) = Identity::reported(&stats) {
                return self.pin.verify(identity).map(|()| transport);
            }
            let (transport, ping) = self.read_once(transport, "Ping").await?;
            self.pin.verify(Identity::from_uptime(&stats, &ping, started.elapsed())).map(|()| transport)
        })
    }

    /// Sends a command without fields. A rejection is returned as null.
    async fn read_once(&self, transport: Transport, name: &str) -> Result<(Transport, Value), Error> {
        let request = json!({ "cmd": name });
        let exchange = self.exchange(transport, Command::Tree(&request), ANY_SIZE).await;
        let (transport, response) = exchange.map_err(|error| self.io_error(&error))?;
        Ok((transport, classify(response.tree)?.unwrap_or_default()))
    }

    /// Connects to the client port, and authenticates if there is a token.
    async fn connect_tcp(&self, at: &str, token: Option<&str>, security: &Security) -> Result<Transport, Error> {
        let tls = if let Security::Tls(options) = security { Some(options) } else { None };
        let stream = Dial { at, name: at, tls, pinned: None, plain_scheme: "bunqueue" }.connect().await?;
        let transport = Transport::Tcp(stream, FrameDecoder::new());
        let Some(token) = token else { return Ok(transport) };
        let login = json!({ "cmd": "Auth", "token": token });
        let (transport, response) =
            self.exchange(transport, Command::Tree(&login), ANY_SIZE).await.map_err(|error| self.io_error(&error))?;
        classify(response.tree)??;
        Ok(transport)
    }

    /// Returns the error for a server that responds to a plain request with a TLS alert.
    pub(crate) fn tls_required(&self) -> Error {
        Error::new(ErrorKind::Unreachable, format!("{} requires TLS. Use bunqueues:// or --tls.", self.endpoint()))
    }

    fn io_error(&self, error: &io::Error) -> Error {
        if error.get_ref().is_some_and(|cause| cause.is::<TlsAlert>()) {
            return self.tls_required();
        }
        if error.kind() == io::ErrorKind::FileTooLarge {
            return Error::new(ErrorKind::TooLarge, format!("Cannot read from {}: {error}.", self.endpoint()));
        }
        if self.has_responded.load(Ordering::Relaxed) && error.kind() == io::ErrorKind::UnexpectedEof {
            return Error::new(ErrorKind::Unreachable, format!("The connection to {} was closed.", self.endpoint()));
        }
        let hint = if !self.has_responded.load(Ordering::Relaxed)
            && matches!(self.address, Address::Clients { security: Security::Plain | Security::Detect, .. })
        {
            " If the server requires TLS, use bunqueues://."
        } else {
            ""
        };
        let message = format!("{} did not return a valid broker response: {error}.{hint}", self.endpoint());
        Error::new(ErrorKind::Unreachable, message)
    }

    /// Sends a request, and sends it again while the rate limit refuses it. A refused request was not executed.
    fn exchange<'a>(
        &'a self,
        mut transport: Transport,
        request: Command<'a>,
        max_bytes: usize,
    ) -> BoxFuture<'a, io::Result<(Transport, Received)>> {
        Box::pin(async move {
            let mut backoff = Backoff::default();
            loop {
                let response;
                (transport, response) = self.exchange_once(transport, request, max_bytes).await?;
                self.has_responded.store(true, Ordering::Relaxed);
                if !is_rate_limited(&response.tree) || !backoff.wait().await {
                    return Ok((transport, response));
                }
                self.waits.fetch_add(1, Ordering::Relaxed);
            }
        })
    }

    pub(crate) async fn exchange_once(
        &self,
        transport: Transport,
        request: Command<'_>,
        max_bytes: usize,
    ) -> io::Result<(Transport, Received)> {
        let _bulk = match request {
            Command::Tree(tree) => self.bulk_lock.for_request(tree).await,
            Command::Packed { .. } => None,
        };
        let exchange = async {
            match (transport, &self.address) {
                (Transport::Tcp(stream, frames), _) => exchange_tcp(stream, frames, max_bytes, request).await,
                (Transport::Http(sender), Address::Http(link)) => exchange_http(sender, link, request, max_bytes).await,
                (Transport::Http(_), Address::Clients { .. }) => Err(io::ErrorKind::NotConnected.into()),
            }
        };
        let (transport, response) = with_timeout(exchange).await?;
        if !is_rate_limited(&response.tree) {
            record_response();
        }
        Ok((transport, response))
    }
}

pub(crate) async fn with_timeout<T>(future: impl Future<Output = io::Result<T>>) -> io::Result<T> {
    timeout(BROKER_TIMEOUT, future).await.unwrap_or_else(|_| Err(io::ErrorKind::TimedOut.into()))
}

async fn exchange_tcp(
    mut stream: Stream,
    mut frames: FrameDecoder,
    max_bytes: usize,
    request: Command<'_>,
) -> io::Result<(Transport, Received)> {
    let mut frame = BytesMut::new();
    write_frame(&mut frame, |out| match request {
        Command::Tree(tree) => write_json(out, tree),
        Command::Packed { bytes, .. } => out.extend_from_slice(bytes),
    });
    stream.write_all(&frame).await?;
    stream.flush().await?;
    let keeps_body = matches!(request, Command::Packed { .. });
    let receive = |body: &[u8]| Received {
        tree: to_json_value(body),
        body: Bytes::copy_from_slice(if keeps_body { body } else { &[] }),
    };
    let response = read_frame(&mut stream, &mut frames, max_bytes, receive).await?;
    Ok((Transport::Tcp(stream, frames), response))
}

pub(crate) async fn read_with_body(
    stream: &mut Stream,
    frames: &mut FrameDecoder,
    max_bytes: usize,
) -> io::Result<Received> {
    read_frame(stream, frames, max_bytes, |body| Received {
        tree: to_json_value(body),
        body: Bytes::copy_from_slice(body),
    })
    .await
}

async fn read_frame<T>(
    stream: &mut Stream,
    frames: &mut FrameDecoder,
    max_bytes: usize,
    parse: impl Fn(&[u8]) -> T,
) -> io::Result<T> {
    let length = loop {
        if let Some(header) = frames.buffer().first_chunk() {
            break u32::from_be_bytes(*header);
        }
        if stream.read_buf(frames.buffer()).await? == 0 {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
    };
    if length.to_be_bytes().starts_with(&TLS_ALERT) {
        return Err(io::Error::other(TlsAlert));
    }
    if length as usize > max_bytes {
        return Err(too_large(max_bytes));
    }
    loop {
        match frames.next_frame() {
            NextFrame::Payload(response) => {
                record_received(response.len());
                return Ok(parse(response));
            }
            NextFrame::Oversize { .. } => return Err(io::ErrorKind::InvalidData.into()),
            NextFrame::Incomplete => {}
        }
        if stream.read_buf(frames.buffer()).await? == 0 {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
    }
}

async fn exchange_http(
    mut sender: SendRequest<Full<Bytes>>,
    link: &Link,
    request: Command<'_>,
    max_bytes: usize,
) -> io::Result<(Transport, Received)> {
    let (name, content_type, body) = match request {
        Command::Tree(tree) => (tree["cmd"].as_str().unwrap_or_default(), JSON, Bytes::from(tree.to_string())),
        Command::Packed { name, bytes, as_json: true } => (name, JSON, Bytes::from(to_json(bytes))),
        Command::Packed { name, bytes, as_json: false } => (name, MESSAGEPACK, Bytes::copy_from_slice(bytes)),
    };
    let request = Request::post(format!("{}/commands/{name}", link.path()))
        .header(HOST, link.host())
        .header(AUTHORIZATION, format!("Bearer {}", link.token))
        .header(CONTENT_TYPE, content_type)
        .body(Full::new(body))
        .map_err(io::Error::other)?;
    sender.ready().await.map_err(io::Error::other)?;
    let response = sender.send_request(request).await.map_err(io::Error::other)?;
    let status = response.status();
    let is_packed = response.headers().get(CONTENT_TYPE).is_some_and(|value| value == MESSAGEPACK);
    let max_bytes = max_bytes.min(FRAME_PAYLOAD_BYTES_MAX as usize);
    if response.body().size_hint().lower() > max_bytes as u64 {
        return Err(too_large(max_bytes));
    }
    let body = Limited::new(response.into_body(), max_bytes).collect().await;
    let body = body
        .map_err(|error| if error.is::<LengthLimitError>() { too_large(max_bytes) } else { io::Error::other(error) })?;
    let body = body.to_bytes();
    record_received(body.len());
    let response = if is_packed { Ok(to_json_value(&body)) } else { parse_response(&body) };
    let response = response.ok().filter(|response| response["ok"].is_boolean());
    // The server is an older Onceover version, or not Onceover at all.
    let response = response.ok_or_else(|| io::Error::other(format!("the API was not found (HTTP status {status})")))?;
    Ok((Transport::Http(sender), Received { tree: response, body }))
}

fn too_large(max_bytes: usize) -> io::Error {
    let message = format!("the response is larger than {}", format_bytes(max_bytes as u64));
    io::Error::new(io::ErrorKind::FileTooLarge, message)
}
