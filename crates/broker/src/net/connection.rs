//! Serves one client connection: reads requests (see `reader.rs`), and encodes and writes responses.
//!
//! Both directions run in one task and share the state of in-flight requests. Responses are matched by request number, so they can be sent
//! in any order. The connection ends if the client closes or half-closes it, stalls in the middle of a frame, sends an oversized frame, or
//! does not read its responses. The core is always notified, after the last frame. In-flight requests are limited, and further ones stay
//! unread.

use crate::common::access::Access;
use crate::common::client::{Client, Problem};
use crate::common::config::ConnSettings;
use crate::common::limits::{GRACEFUL_CLOSE_TIMEOUT, READ_BYTES, RELEASE_AFTER, WRITE_BYTES};
use crate::common::replay_claims::ReplayClaims;
use crate::core::message::Message;
use crate::core::rule_cache::RuleCache;
use crate::net::in_flight::InFlight;
use crate::net::partial_frames::PartialFrameBudget;
use crate::net::reader::{ReadEnd, read_loop};
use crate::outbox::{CloseReason, Outgoing, OutputSize, ReplyReceiver, ReplySender};
use crate::scheduler::inbox::Inbox;
use bytes::BytesMut;
use onceover_wire::encode::{
    EncodeCtx, encode_error, encode_event, encode_hello, encode_json_response, encode_pong, encode_reply,
    encode_unsubscribed,
};
use onceover_wire::frame::IDLE_BUFFER_BYTES_MAX;
use std::slice::Iter;
use std::sync::Arc;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, DuplexStream};
use tokio::net::TcpStream;
use tokio::time::timeout;
use tokio_rustls::server::TlsStream;

/// The error that a subscriber receives when the broker ends its subscription.
const UNSUBSCRIBED: &str = "subscription closed: too many events are pending for this subscriber";

/// What a connection needs besides its socket.
pub struct Session {
    pub client: Arc<Client>,
    pub inbox: Inbox,
    pub access: Arc<Access>,
    /// Assigns rule keys to adds.
    pub rule_cache: RuleCache,
    pub replay_claims: ReplayClaims,
    pub settings: ConnSettings,
    /// Whether a Redis client is passed on instead of refused.
    pub serves_redis: bool,
    /// The budget for partially received frames, shared by all connections.
    pub frame_budget: Arc<PartialFrameBudget>,
}

/// A connection's transport. Statically dispatched, so that plain connections pay nothing for TLS.
pub trait Socket: AsyncRead + AsyncWrite + Unpin + Send {
    /// Splits the socket for concurrent reading and writing.
    fn halves(&mut self) -> (impl AsyncRead + Unpin + Send, impl AsyncWrite + Unpin + Send);

    /// Returns the underlying TCP stream, or `None` for an in-process connection.
    fn tcp(&self) -> Option<&TcpStream>;
}

impl Socket for TcpStream {
    fn halves(&mut self) -> (impl AsyncRead + Unpin + Send, impl AsyncWrite + Unpin + Send) {
        self.split()
    }

    fn tcp(&self) -> Option<&TcpStream> {
        Some(self)
    }
}

impl Socket for TlsStream<TcpStream> {
    fn halves(&mut self) -> (impl AsyncRead + Unpin + Send, impl AsyncWrite + Unpin + Send) {
        tokio::io::split(self)
    }

    fn tcp(&self) -> Option<&TcpStream> {
        Some(self.get_ref().0)
    }
}

impl Socket for DuplexStream {
    fn halves(&mut self) -> (impl AsyncRead + Unpin + Send, impl AsyncWrite + Unpin + Send) {
        tokio::io::split(self)
    }

    fn tcp(&self) -> Option<&TcpStream> {
        None
    }
}

/// How a connection ends.
#[derive(Debug, PartialEq, Eq)]
enum Closing {
    /// The client has disconnected, or the core has stopped.
    Disconnected,
    /// The broker closes gracefully, so that the client receives everything that was written.
    Graceful,
    /// The broker resets the connection, and unread data is dropped.
    Abort,
    /// The client has sent these bytes of a Redis command, and stays connected.
    Redis(Vec<u8>),
}

/// Serves a client until its connection ends. For a Redis client, returns the socket and its first bytes instead.
pub async fn serve<S: Socket>(mut socket: S, session: Session) -> Option<(S, Vec<u8>)> {
    // Disable Nagle's algorithm, or each response would wait for the previous one's ACK. An error means that the client is gone.
    let _ = socket.tcp().map(|tcp| tcp.set_nodelay(true));
    let (sender, receiver) = ReplySender::new();
    let conn = session.client.conn;
    session.inbox.send(Message::Connected { client: Arc::clone(&session.client), sender }).ok()?;
    match exchange(&mut socket, &session, receiver).await {
        Closing::Disconnected => {}
        Closing::Redis(received) => {
            return session.inbox.send(Message::Disconnected(conn)).ok().map(|()| (socket, received));
        }
        Closing::Graceful => close_gracefully(&mut socket).await,
        // An error means that the client is already gone.
        Closing::Abort => drop(socket.tcp().map(TcpStream::set_zero_linger)),
    }
    drop(socket);
    // The core may have stopped.
    let _ = session.inbox.send(Message::HungUp(conn));
    tokio::time::sleep(RELEASE_AFTER).await;
    let _ = session.inbox.send(Message::Disconnected(conn));
    None
}

/// Runs the read and write loops until the connection ends.
async fn exchange(socket: &mut impl Socket, session: &Session, receiver: ReplyReceiver) -> Closing {
    let (read, write) = socket.halves();
    let in_flight = InFlight::default();
    let (backlog, suppressor) = (Arc::clone(&receiver.backlog), receiver.batches.wake_suppressor());
    let mut reading = std::pin::pin!(read_loop(read, session, &in_flight, &backlog, suppressor));
    let mut writing = std::pin::pin!(write_loop(write, receiver, &in_flight));
    let close_when = |all_written| if all_written { Closing::Graceful } else { Closing::Disconnected };
    tokio::select! {
        // Poll the reader first, so that responses from a turn that it runs inline are written before this task waits.
        biased;
        ended = &mut reading => match ended {
            ReadEnd::Disconnected => Closing::Disconnected,
            ReadEnd::Redis(received) => Closing::Redis(received),
            ReadEnd::Stalled => {
                report(session, "unfinished frame", "The client sent an incomplete frame. The connection was closed.");
                Closing::Abort
            }
            ReadEnd::Unparsable => close_when(timeout(GRACEFUL_CLOSE_TIMEOUT, writing).await == Ok(true)),
        },
        all_written = &mut writing => close_when(all_written),
        reason = backlog.closed() => {
            let (label, text) = match reason {
                CloseReason::Slow => ("slow reader", "The client is not reading its responses. The connection was closed."),
                CloseReason::PartialFrame => {
                    ("unfinished frame", "The client was too slow to send a large frame while other clients needed the buffer space. \
                         The connection was closed.")
                }
                CloseReason::AccessRevoked => {
                    ("access removed", "The client's access was revoked, and it needs a valid token to reconnect. The connection was closed.")
                }
            };
            report(session, label, text);
            Closing::Abort
        }
    }
}

/// Writes the core's output. Returns true if the core closed the connection, and false if the socket failed.
async fn write_loop(mut socket: impl AsyncWrite + Unpin, mut receiver: ReplyReceiver, in_flight: &InFlight) -> bool {
    let mut encoded = BytesMut::new();
    let mut unsent = OutputSize::default();
    while let Some(mut batch) = receiver.batches.recv().await {
        loop {
            let mut outs = batch.iter();
            let mut close = false;
            while outs.len() > 0 && !close {
                close = encode(&mut outs, &mut encoded, &mut unsent, in_flight);
                if encoded.len() < WRITE_BYTES && !close {
                    continue;
                }
                if write(&mut socket, &encoded).await.is_err() {
                    return false;
                }
                encoded.clear();
                receiver.backlog.written(std::mem::take(&mut unsent));
            }
            if close {
                return true;
            }
            // Combine small batches that are already waiting into one write.
            let Some(next) = receiver.batches.try_recv() else { break };
            batch = next;
        }
        if write(&mut socket, &encoded).await.is_err() {
            return false;
        }
        encoded.clear();
        receiver.backlog.written(std::mem::take(&mut unsent));
        if encoded.capacity() > IDLE_BUFFER_BYTES_MAX {
            encoded = BytesMut::new();
        }
    }
    true
}

/// Writes and flushes, because TLS buffers records. Flushing a plain socket does nothing.
async fn write(socket: &mut (impl AsyncWrite + Unpin), bytes: &[u8]) -> std::io::Result<()> {
    socket.write_all(bytes).await?;
    socket.flush().await
}

/// Encodes frames until a write is due. Returns whether to close the connection.
fn encode(
    outs: &mut Iter<'_, Outgoing>,
    encoded: &mut BytesMut,
    unsent: &mut OutputSize,
    in_flight: &InFlight,
) -> bool {
    let mut pending = in_flight.lock();
    let ctx = EncodeCtx { protocol2: pending.protocol2 };
    let mut close = false;
    for out in outs {
        unsent.add(out);
        match out {
            Outgoing::Reply { request, reply } => encode_reply(encoded, pending.take(*request).as_ref(), reply, ctx),
            Outgoing::Error { request, text } => encode_error(encoded, pending.take(*request).as_ref(), text),
            Outgoing::Hello { request } => encode_hello(encoded, pending.take(*request).as_ref()),
            Outgoing::Pong { request, now } => encode_pong(encoded, pending.take(*request).as_ref(), *now),
            Outgoing::Metrics { request, body } => encode_json_response(encoded, pending.take(*request).as_ref(), body),
            Outgoing::Event(event) => encode_event(encoded, event),
            Outgoing::Unsubscribed { queue, at } => encode_unsubscribed(encoded, queue, *at, UNSUBSCRIBED),
            Outgoing::Close => close = true,
        }
        if close || encoded.len() >= WRITE_BYTES {
            break;
        }
    }
    drop(pending);
    in_flight.responded();
    close
}

/// Closes gracefully, so that the client receives everything that was written. Closing a socket with unread input resets it, and a reset
/// makes the client's operating system discard unread data.
pub async fn close_gracefully(socket: &mut (impl AsyncRead + AsyncWrite + Unpin)) {
    let until_closed = async {
        if socket.shutdown().await.is_err() {
            return;
        }
        let mut unread = vec![0; READ_BYTES];
        while matches!(socket.read(&mut unread).await, Ok(1..)) {}
    };
    // Give up if the client does not close its side in time.
    let _ = timeout(GRACEFUL_CLOSE_TIMEOUT, until_closed).await;
}

fn report(session: &Session, label: &'static str, text: &str) {
    tracing::warn!(conn = session.client.conn.0, "{text}");
    let problem = Problem { label, text: text.to_owned(), bytes: Vec::new() };
    // If the core has stopped, the problem cannot be shown.
    let _ = session.inbox.send(Message::Problem(Arc::clone(&session.client), problem));
}

#[cfg(test)]
#[path = "connection_tests.rs"]
mod connection_tests;
