//! The listener for clients: binds an address, accepts, and starts one task per connection.

use crate::common::access::Access;
use crate::common::client::{Client, Problem, Process, RunTag};
use crate::common::config::ConnSettings;
use crate::common::error::ListenError;
use crate::common::limits::{ACCEPT_BATCH_MAX, ACCEPT_PAUSE, BACKLOG_MAX, READ_BYTES, REJECTING_MAX};
use crate::common::loopback::expect_free;
use crate::common::replay_claims::ReplayClaims;
use crate::core::message::Message;
use crate::core::rule_cache::RuleCache;
use crate::net::connection::{Session, Socket, close_gracefully, serve};
use crate::net::handoff::{RedisConnection, RedisHandler};
use crate::net::partial_frames::PartialFrameBudget;
use crate::net::peer_process::LookupRequest;
use crate::net::tls::{HandshakeError, Tls, handshake};
use crate::scheduler::inbox::Inbox;
use bytes::BytesMut;
use onceover_engine::model::ids::ConnId;
use onceover_wire::encode::encode_error;
use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;
use tokio::io::{AsyncWriteExt, DuplexStream};
use tokio::net::{TcpListener, TcpSocket, TcpStream};
use tokio::sync::mpsc::UnboundedSender;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, oneshot};

/// The pause after a failed accept. The system is out of file descriptors, so retrying immediately would only spin.
const ACCEPT_RETRY_DELAY: Duration = Duration::from_millis(100);
/// How many ports above the requested one are tried to find a free port to suggest.
const PORTS_TRIED: u16 = 20;

/// What all connections share.
pub struct Listener {
    pub inbox: Inbox,
    pub config: ListenerConfig,
    /// Receives the clients whose process should be looked up.
    pub lookups: UnboundedSender<LookupRequest>,
    pub(crate) redis: OnceLock<RedisHandler>,
    frame_budget: Arc<PartialFrameBudget>,
    permits: Arc<Semaphore>,
    /// Permits for connections that are being rejected with a "too many connections" error.
    rejection_permits: Arc<Semaphore>,
    total_connections: AtomicU64,
}

/// The settings that apply to all connections.
pub struct ListenerConfig {
    pub access: Arc<Access>,
    /// Assigns rule keys to adds.
    pub rule_cache: RuleCache,
    pub replay_claims: ReplayClaims,
    /// If set, clients must use TLS.
    pub tls: Option<Arc<Tls>>,
    /// The maximum number of concurrent connections.
    pub conns_max: usize,
    pub connection: ConnSettings,
}

impl Listener {
    #[must_use]
    pub fn new(inbox: Inbox, config: ListenerConfig, lookups: UnboundedSender<LookupRequest>) -> Listener {
        let permits = Arc::new(Semaphore::new(config.conns_max));
        let rejection_permits = Arc::new(Semaphore::new(REJECTING_MAX));
        let frame_budget = Arc::default();
        Listener {
            inbox,
            config,
            lookups,
            redis: OnceLock::new(),
            frame_budget,
            permits,
            rejection_permits,
            total_connections: AtomicU64::new(0),
        }
    }

    /// Returns whether any connection is open.
    #[must_use]
    pub fn has_connections(&self) -> bool {
        self.permits.available_permits() < self.config.conns_max
    }

    /// Requests a lookup of the client's process. `local` is the broker's end of the connection.
    pub(crate) fn request_process_lookup(&self, client: &Arc<Client>, local: io::Result<SocketAddr>) {
        if let Ok(local) = local {
            // The lookup task ends only when the broker is stopping.
            let _ = self.lookups.send(LookupRequest { client: Arc::clone(client), local });
        }
    }

    fn session(&self, client: &Arc<Client>) -> Session {
        Session {
            client: Arc::clone(client),
            inbox: self.inbox.clone(),
            access: Arc::clone(&self.config.access),
            rule_cache: self.config.rule_cache.clone(),
            replay_claims: self.config.replay_claims.clone(),
            settings: self.config.connection,
            serves_redis: false,
            frame_budget: Arc::clone(&self.frame_budget),
        }
    }

    /// Returns whether a socket that listens on this address serves Redis clients.
    pub(crate) fn serves_redis_at(&self, addr: SocketAddr) -> bool {
        addr.ip().is_loopback() && self.config.tls.is_none() && self.redis.get().is_some()
    }

    pub(crate) fn next_conn(&self) -> ConnId {
        ConnId(self.total_connections.fetch_add(1, Ordering::Relaxed) + 1)
    }
}

/// Binds an address. Must be called inside a tokio runtime.
///
/// # Errors
/// See [`ListenError`].
pub fn bind(addr: SocketAddr) -> Result<TcpListener, ListenError> {
    try_bind(addr).map_err(|error| match error.kind() {
        io::ErrorKind::AddrInUse => ListenError::InUse { addr, free: free_port_near(addr) },
        io::ErrorKind::PermissionDenied => ListenError::Denied { addr },
        _ => ListenError::System { addr, cause: error.to_string() },
    })
}

pub(crate) fn try_bind(addr: SocketAddr) -> io::Result<TcpListener> {
    expect_free(addr)?;
    let socket = if addr.is_ipv4() { TcpSocket::new_v4()? } else { TcpSocket::new_v6()? };
    // On other platforms, this option would let two programs share the port.
    #[cfg(unix)]
    socket.set_reuseaddr(true)?;
    socket.bind(addr)?;
    socket.listen(BACKLOG_MAX)
}

/// Returns a free port on the same host, preferring the next higher ones.
fn free_port_near(addr: SocketAddr) -> Option<u16> {
    let next = (1..=PORTS_TRIED).filter_map(|step| addr.port().checked_add(step));
    let free = |port| Some(try_bind(SocketAddr::new(addr.ip(), port)).ok()?.local_addr().ok()?.port());
    next.chain([0]).find_map(free)
}

/// Accepts connections until `close` is dropped. Then accepts those still in the backlog, which would otherwise be reset.
///
/// Pauses after every few connections, so that a flood of new ones cannot starve existing clients. The operating system queues new
/// connections during the pause.
pub async fn accept(socket: TcpListener, listener: Arc<Listener>, mut close: oneshot::Receiver<()>) {
    let (mut without_pause, serves_redis) = (0, socket.local_addr().is_ok_and(|addr| listener.serves_redis_at(addr)));
    if listener.redis.get().is_some() {
        // The core may have stopped.
        let _ = listener
            .inbox
            .send(Message::ViewWithoutLog(Box::new(move |core| core.redis_queues.is_port_shared.set(serves_redis))));
    }
    loop {
        if without_pause == ACCEPT_BATCH_MAX {
            without_pause = 0;
            tokio::time::sleep(ACCEPT_PAUSE).await;
        }
        let accepted = tokio::select! {
            accepted = socket.accept() => accepted,
            _ = &mut close => break,
        };
        match accepted {
            Ok((socket, peer)) => {
                without_pause += 1;
                admit(socket, peer, &listener, serves_redis);
            }
            Err(error) => {
                tracing::warn!(%error, "cannot accept a connection");
                tokio::time::sleep(ACCEPT_RETRY_DELAY).await;
            }
        }
    }
    // Accept directly, because the runtime may not have seen these connections yet. Any error means that none are left.
    let Ok(waiting) = socket.into_std() else { return };
    while let Ok((socket, peer)) = waiting.accept() {
        if let Ok(socket) = socket.set_nonblocking(true).and_then(|()| TcpStream::from_std(socket)) {
            admit(socket, peer, &listener, serves_redis);
        }
    }
}

fn admit(socket: TcpStream, peer: SocketAddr, listener: &Arc<Listener>, serves_redis: bool) {
    let client = Arc::new(Client::new(listener.next_conn(), peer));
    match Arc::clone(&listener.permits).try_acquire_owned() {
        Ok(permit) => {
            listener.request_process_lookup(&client, socket.local_addr());
            let session = Session { serves_redis, ..listener.session(&client) };
            tokio::spawn(serve_socket(socket, session, Arc::clone(listener), permit));
        }
        Err(_full) => match Arc::clone(&listener.rejection_permits).try_acquire_owned() {
            Ok(permit) => {
                listener.request_process_lookup(&client, socket.local_addr());
                tokio::spawn(reject(socket, client, Arc::clone(listener), permit));
            }
            // Sending an error has a cost too, and enough rejections are already being reported.
            Err(_crowd) => drop(socket),
        },
    }
}

/// Serves a client whose frames are tunneled, for example through a WebSocket from `peer` to `local` on which it presented `token`. Returns
/// `None` at the connection limit.
pub fn admit_tunneled(
    listener: &Arc<Listener>,
    (peer, local): (SocketAddr, SocketAddr),
    token: &str,
) -> Option<DuplexStream> {
    let permit = Arc::clone(&listener.permits).try_acquire_owned().ok()?;
    let client = Arc::new(Client::new(listener.next_conn(), peer).with_websocket_transport());
    listener.config.access.authenticate(&client, token);
    listener.request_process_lookup(&client, Ok(local));
    Some(serve_pipe(listener, client, permit))
}

/// Opens an authenticated in-process connection for a run. Returns `None` at the connection limit.
pub(crate) fn admit_run(listener: &Listener, tag: RunTag) -> Option<DuplexStream> {
    let permit = Arc::clone(&listener.permits).try_acquire_owned().ok()?;
    let client = Arc::new(Client::new(listener.next_conn(), (Ipv4Addr::LOCALHOST, 0).into()));
    client.set_run(tag);
    if let Some(name) = std::env::current_exe().ok().as_deref().and_then(|path| path.file_name()) {
        client.set_process(Process { pid: std::process::id(), name: name.to_string_lossy().into_owned() });
    }
    if let Some(token) = listener.config.access.tokens().first() {
        listener.config.access.authenticate(&client, token);
    }
    Some(serve_pipe(listener, client, permit))
}

/// Serves a client over an in-memory pipe, and returns the client's end.
fn serve_pipe(listener: &Listener, client: Arc<Client>, permit: OwnedSemaphorePermit) -> DuplexStream {
    let (ours, theirs) = tokio::io::duplex(READ_BYTES);
    let session = listener.session(&client);
    tokio::spawn(async move {
        serve(ours, session).await;
        client.mark_disconnected();
        drop(permit);
    });
    theirs
}

async fn serve_socket(socket: TcpStream, session: Session, listener: Arc<Listener>, permit: OwnedSemaphorePermit) {
    let client = Arc::clone(&session.client);
    match &listener.config.tls {
        None => {
            if let Some((socket, received)) = serve(socket, session).await
                && let (Ok(socket), Some(handler)) = (socket.into_std(), listener.redis.get().cloned())
            {
                tokio::task::spawn_blocking(move || handler(RedisConnection { socket, received, client, permit }));
                return;
            }
        }
        Some(tls) => match handshake(&tls.acceptor().await, socket).await {
            Ok(socket) => drop(serve(socket, session).await),
            Err(rejected) => handshake_failed(rejected, Arc::clone(&client), &listener.inbox).await,
        },
    }
    client.mark_disconnected();
    drop(permit);
}

async fn handshake_failed(HandshakeError { problem, socket }: HandshakeError, client: Arc<Client>, inbox: &Inbox) {
    if let Some(problem) = problem {
        tracing::warn!(peer = %client.peer, "{}", problem.text);
        // If the core has stopped, the problem cannot be shown.
        let _ = inbox.send(Message::Problem(client, problem));
    }
    if let Some(mut socket) = socket {
        close_gracefully(&mut socket).await;
    }
}

async fn reject(socket: TcpStream, client: Arc<Client>, listener: Arc<Listener>, permit: OwnedSemaphorePermit) {
    let text = format!("Too many connections (max {})", listener.config.conns_max);
    tracing::warn!(peer = %client.peer, "connection rejected: {text}");
    let problem = Problem { label: "connection limit", text: text.clone(), bytes: Vec::new() };
    // If the core has stopped, the problem cannot be shown.
    let _ = listener.inbox.send(Message::Problem(Arc::clone(&client), problem));
    match &listener.config.tls {
        None => send_error_and_close(socket, &text).await,
        Some(tls) => {
            // The error must be sent over TLS. A client that fails the handshake would be rejected anyway.
            if let Ok(socket) = handshake(&tls.acceptor().await, socket).await {
                send_error_and_close(socket, &text).await;
            }
        }
    }
    client.mark_disconnected();
    drop(permit);
}

async fn send_error_and_close(mut socket: impl Socket, text: &str) {
    let mut frame = BytesMut::new();
    encode_error(&mut frame, None, text);
    if socket.write_all(&frame).await.is_ok() {
        close_gracefully(&mut socket).await;
    }
}

#[cfg(test)]
#[path = "listener_tests.rs"]
mod listener_tests;
