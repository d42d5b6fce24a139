//! The listener for clients: binds an address, accepts, and starts one task per connection.

use crate::common::access::Access;
use crate::common::client::{Client, Problem, Process, RunMark};
use crate::common::config::ConnSettings;
use crate::common::error::ListenError;
use crate::common::limits::{ACCEPT_PAUSE, ACCEPTS_AT_ONCE_MAX, BACKLOG_MAX, READ_BYTES, TURNED_AWAY_MAX};
use crate::common::loopback::expect_free;
use crate::core::message::Message;
use crate::core::rule_book::RuleBook;
use crate::net::connection::{Session, Socket, last_words, serve};
use crate::net::partial_frames::Unfinished;
use crate::net::peer_process::Wanted;
use crate::net::tls::{NoTls, Tls, handshake};
use crate::scheduler::inbox::Inbox;
use bytes::BytesMut;
use onceover_engine::model::ids::ConnId;
use onceover_wire::encode::encode_error;
use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;
use tokio::io::{AsyncWriteExt, DuplexStream};
use tokio::net::{TcpListener, TcpSocket, TcpStream};
use tokio::sync::mpsc::UnboundedSender;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, oneshot};

/// Pause after a failed accept: the system is out of descriptors, and trying at once would only keep it busy.
const AFTER_FAILED_ACCEPT: Duration = Duration::from_millis(100);
/// Ports above the wanted one that are tried for a suggestion.
const PORTS_TRIED: u16 = 20;

/// What all connections share.
pub struct Listener {
    /// The way to the core.
    pub inbox: Inbox,
    /// What all connections must keep to.
    pub rules: Rules,
    /// Where clients go whose program is wanted.
    pub wanted: UnboundedSender<Wanted>,
    unfinished: Arc<Unfinished>,
    room: Arc<Semaphore>,
    /// For those that are told that there is no room.
    room_outside: Arc<Semaphore>,
    conns_ever: AtomicU64,
}

/// What all connections must keep to.
pub struct Rules {
    /// Who may send requests.
    pub access: Arc<Access>,
    /// Gives keys to adds.
    pub rule_book: RuleBook,
    /// Clients must speak TLS; none = they speak plainly.
    pub tls: Option<Arc<Tls>>,
    /// How many are served at the same time.
    pub conns_max: usize,
    /// Bounds of each.
    pub connection: ConnSettings,
}

impl Listener {
    /// A listener without connections.
    #[must_use]
    pub fn new(inbox: Inbox, rules: Rules, wanted: UnboundedSender<Wanted>) -> Listener {
        let room = Arc::new(Semaphore::new(rules.conns_max));
        let room_outside = Arc::new(Semaphore::new(TURNED_AWAY_MAX));
        let unfinished = Arc::default();
        Listener { inbox, rules, wanted, unfinished, room, room_outside, conns_ever: AtomicU64::new(0) }
    }

    /// Whether a connection is still there.
    #[must_use]
    pub fn is_used(&self) -> bool {
        self.room.available_permits() < self.rules.conns_max
    }

    /// Which program is it? `local` is our end of its connection.
    fn look_for(&self, client: &Arc<Client>, local: io::Result<SocketAddr>) {
        if let Ok(local) = local {
            // When nobody looks for programs any more, the broker is stopping.
            let _ = self.wanted.send(Wanted { client: Arc::clone(client), local });
        }
    }

    fn session(&self, client: &Arc<Client>) -> Session {
        Session {
            client: Arc::clone(client),
            inbox: self.inbox.clone(),
            access: Arc::clone(&self.rules.access),
            rule_book: self.rules.rule_book.clone(),
            settings: self.rules.connection,
            unfinished: Arc::clone(&self.unfinished),
        }
    }

    fn next_conn(&self) -> ConnId {
        ConnId(self.conns_ever.fetch_add(1, Ordering::Relaxed) + 1)
    }
}

/// Takes an address. Must be called inside a tokio runtime.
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
    // Elsewhere this option would let two programs share the port.
    #[cfg(unix)]
    socket.set_reuseaddr(true)?;
    socket.bind(addr)?;
    socket.listen(BACKLOG_MAX)
}

/// A port of the same host that is free now, the next ones first.
fn free_port_near(addr: SocketAddr) -> Option<u16> {
    let next = (1..=PORTS_TRIED).filter_map(|step| addr.port().checked_add(step));
    let free = |port| Some(try_bind(SocketAddr::new(addr.ip(), port)).ok()?.local_addr().ok()?.port());
    next.chain([0]).find_map(free)
}

/// Accepts until `close` is dropped, then lets in those who have connected already: they would be reset otherwise.
///
/// Whoever connects all the time must not take the time of those who are connected: after some there is a pause, in which
/// the system holds the next ones for us.
pub async fn accept(socket: TcpListener, listener: Arc<Listener>, mut close: oneshot::Receiver<()>) {
    let mut without_pause = 0;
    loop {
        if without_pause == ACCEPTS_AT_ONCE_MAX {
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
                admit(socket, peer, &listener);
            }
            Err(error) => {
                tracing::warn!(%error, "cannot accept a connection");
                tokio::time::sleep(AFTER_FAILED_ACCEPT).await;
            }
        }
    }
    // Asked of the system itself: the runtime may not have heard of them yet. Any error means that nobody is left.
    let Ok(waiting) = socket.into_std() else { return };
    while let Ok((socket, peer)) = waiting.accept() {
        if let Ok(socket) = socket.set_nonblocking(true).and_then(|()| TcpStream::from_std(socket)) {
            admit(socket, peer, &listener);
        }
    }
}

fn admit(socket: TcpStream, peer: SocketAddr, listener: &Arc<Listener>) {
    let client = Arc::new(Client::new(listener.next_conn(), peer));
    match Arc::clone(&listener.room).try_acquire_owned() {
        Ok(place) => {
            listener.look_for(&client, socket.local_addr());
            tokio::spawn(serve_in(socket, client, Arc::clone(listener), place));
        }
        Err(_full) => match Arc::clone(&listener.room_outside).try_acquire_owned() {
            Ok(place) => {
                listener.look_for(&client, socket.local_addr());
                tokio::spawn(turn_away(socket, client, Arc::clone(listener), place));
            }
            // Even the answer costs something, and enough of them have been told of.
            Err(_crowd) => drop(socket),
        },
    }
}

/// Serves a client whose frames come inside of something else, such as a WebSocket from `peer` to `local`. It has shown its
/// token there. None when there are too many connections.
pub fn admit_inside(
    listener: &Arc<Listener>,
    (peer, local): (SocketAddr, SocketAddr),
    token: &str,
) -> Option<DuplexStream> {
    let place = Arc::clone(&listener.room).try_acquire_owned().ok()?;
    let client = Arc::new(Client::new(listener.next_conn(), peer).inside_a_websocket());
    listener.rules.access.authenticate(&client, token);
    listener.look_for(&client, Ok(local));
    Some(serve_pipe(listener, client, place))
}

/// Opens an authenticated in-process connection for a run. Returns `None` at the connection limit.
pub(crate) fn admit_run(listener: &Listener, mark: RunMark) -> Option<DuplexStream> {
    let permit = Arc::clone(&listener.room).try_acquire_owned().ok()?;
    let client = Arc::new(Client::new(listener.next_conn(), (Ipv4Addr::LOCALHOST, 0).into()));
    client.belongs_to(mark);
    if let Some(name) = std::env::current_exe().ok().as_deref().and_then(|path| path.file_name()) {
        client.found(Process { pid: std::process::id(), name: name.to_string_lossy().into_owned() });
    }
    if let Some(token) = listener.rules.access.tokens().first() {
        listener.rules.access.authenticate(&client, token);
    }
    Some(serve_pipe(listener, client, permit))
}

/// Serves a client over an in-memory pipe, and returns the client's end.
fn serve_pipe(listener: &Listener, client: Arc<Client>, permit: OwnedSemaphorePermit) -> DuplexStream {
    let (ours, theirs) = tokio::io::duplex(READ_BYTES);
    let session = listener.session(&client);
    tokio::spawn(async move {
        serve(ours, session).await;
        client.leaves();
        drop(permit);
    });
    theirs
}

async fn serve_in(socket: TcpStream, client: Arc<Client>, listener: Arc<Listener>, place: OwnedSemaphorePermit) {
    let session = listener.session(&client);
    match &listener.rules.tls {
        None => serve(socket, session).await,
        Some(tls) => match handshake(&tls.acceptor().await, socket).await {
            Ok(socket) => serve(socket, session).await,
            Err(refused) => no_tls(refused, Arc::clone(&client), &listener.inbox).await,
        },
    }
    client.leaves();
    drop(place);
}

async fn no_tls(NoTls { problem, socket }: NoTls, client: Arc<Client>, inbox: &Inbox) {
    if let Some(problem) = problem {
        tracing::warn!(peer = %client.peer, "{}", problem.text);
        // When the core has ended there is no window to show it.
        let _ = inbox.send(Message::Problem(client, problem));
    }
    if let Some(mut socket) = socket {
        last_words(&mut socket).await;
    }
}

async fn turn_away(socket: TcpStream, client: Arc<Client>, listener: Arc<Listener>, place: OwnedSemaphorePermit) {
    let text = format!("Too many connections (max {})", listener.rules.conns_max);
    tracing::warn!(peer = %client.peer, "connection rejected: {text}");
    let problem = Problem { label: "connection limit", text: text.clone(), bytes: Vec::new() };
    // When the core has ended there is no window to show it.
    let _ = listener.inbox.send(Message::Problem(Arc::clone(&client), problem));
    match &listener.rules.tls {
        None => say_and_close(socket, &text).await,
        Some(tls) => {
            // The answer can only be read inside of TLS; whoever does not speak it has two reasons to go.
            if let Ok(socket) = handshake(&tls.acceptor().await, socket).await {
                say_and_close(socket, &text).await;
            }
        }
    }
    client.leaves();
    drop(place);
}

async fn say_and_close(mut socket: impl Socket, text: &str) {
    let mut frame = BytesMut::new();
    encode_error(&mut frame, None, text);
    if socket.write_all(&frame).await.is_ok() {
        last_words(&mut socket).await;
    }
}

#[cfg(test)]
#[path = "listener_tests.rs"]
mod listener_tests;
