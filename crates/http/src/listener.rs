//! Sockets: the port on both of this machine's addresses for itself and on the one for others, and the connections that come in.
//!
//! Where the broker has a certificate, the same port takes TLS and plain HTTP. Plain HTTP is for this machine and for a proxy
//! only: whoever else speaks it is told to use TLS, whatever the request is.
//!
//! Their number is bounded, the next ones wait. One on which nothing is asked is closed after a while, so that none stays for
//! ever. When the listener is closed, requests in hand are answered and streams end.

use crate::outside::Outside;
use axum::Router;
use axum::http::{Request, StatusCode};
use axum::response::IntoResponse;
use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper_util::rt::{TokioIo, TokioTimer};
use onceover_broker::BrokerHandle;
use onceover_broker::common::loopback::{bind_beside, expect_free};
use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, TcpListener as Socket};
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{OwnedSemaphorePermit, Semaphore, watch};
use tokio::time::{sleep, timeout};
use tower::ServiceExt;

/// Time in which the next request has to come. Clients keep a connection for less.
const IDLE_TIMEOUT: Duration = Duration::from_secs(75);
/// How long requests in hand may take when the listener is closed.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(1);
/// Pause after a failed accept: the system is out of descriptors, and trying at once would only keep it busy.
const AFTER_FAILED_ACCEPT: Duration = Duration::from_millis(100);

/// The first byte of TLS; no method of HTTP begins with it.
const TLS_HANDSHAKE: u8 = 0x16;
const WANTS_TLS: &str = "This port speaks HTTP with its own machine only. Use https://\n";

/// A port that is ours.
pub struct Sockets {
    addr: SocketAddr,
    all: Vec<Socket>,
}

impl Sockets {
    /// This port, 0 = any free one: of `host`, and always of 127.0.0.1 and, where that can be had, of `::1`.
    ///
    /// # Errors
    /// It cannot be had, as when it belongs to another program.
    pub fn bind(host: IpAddr, port: u16) -> io::Result<Sockets> {
        let here = if host.is_unspecified() { host } else { Ipv4Addr::LOCALHOST.into() };
        let first = bind(SocketAddr::new(here, port))?;
        let port = first.local_addr()?.port();
        let addr = SocketAddr::from((Ipv4Addr::LOCALHOST, port));
        let mut all = vec![first];
        if !host.is_unspecified() {
            let beside = bind_beside(addr, bind);
            let is_bound = host == addr.ip() || (host == Ipv6Addr::LOCALHOST && beside.is_some());
            all.extend(beside);
            if !is_bound {
                all.push(bind(SocketAddr::new(host, port))?);
            }
        }
        Ok(Sockets { addr, all })
    }

    /// This port or, when it belongs to another program, any free one.
    ///
    /// # Errors
    /// The system has none.
    pub fn bind_or_other(host: IpAddr, port: u16) -> io::Result<Sockets> {
        match Sockets::bind(host, port) {
            Err(error) if error.kind() == io::ErrorKind::AddrInUse => {
                tracing::warn!("HTTP port {port} is in use by another program; using a free port instead");
                Sockets::bind(host, 0)
            }
            bound => bound,
        }
    }

    /// Where this machine finds it, with the port that it really is.
    #[must_use]
    pub fn addr(&self) -> SocketAddr {
        self.addr
    }

    /// Serves whoever connects until the returned end is dropped. Must be called inside a tokio runtime.
    ///
    /// # Errors
    /// The system refuses.
    pub(crate) fn serve(self, service: &Service) -> io::Result<watch::Sender<()>> {
        let (open, closed) = watch::channel(());
        for socket in self.all {
            let socket = TcpListener::from_std(socket)?;
            tokio::spawn(accept(socket, service.clone(), closed.clone()));
        }
        Ok(open)
    }
}

/// What those who connect get.
#[derive(Clone)]
pub(crate) struct Service {
    pub router: Router,
    /// Has the certificate.
    pub broker: BrokerHandle,
    pub outside: Outside,
    /// For connections.
    pub room: Arc<Semaphore>,
    /// For those from elsewhere: less, so that this machine always finds room.
    pub room_outside: Arc<Semaphore>,
}

impl Service {
    pub fn new(router: Router, broker: BrokerHandle, outside: Outside) -> Service {
        let connections_max = broker.http_connections_max();
        let [room, room_outside] =
            [connections_max, connections_max / 2].map(|places| Arc::new(Semaphore::new(places)));
        Service { router, broker, outside, room, room_outside }
    }
}

fn bind(addr: SocketAddr) -> io::Result<Socket> {
    expect_free(addr)?;
    let socket = Socket::bind(addr)?;
    socket.set_nonblocking(true)?;
    Ok(socket)
}

/// What a route may know of the connection that a request came by.
#[derive(Clone)]
pub struct Connection {
    /// The client's address, and ours.
    pub ends: (SocketAddr, SocketAddr),
    /// Ends when the listener is closed.
    pub closed: watch::Receiver<()>,
    /// Its place among all of them, and among those from elsewhere.
    _places: Arc<(OwnedSemaphorePermit, Option<OwnedSemaphorePermit>)>,
}

impl Connection {
    /// Whether it begins on this machine, be it at a proxy.
    pub fn is_from_here(&self) -> bool {
        is_here(self.ends.0)
    }
}

fn is_here(peer: SocketAddr) -> bool {
    peer.ip().to_canonical().is_loopback()
}

async fn accept(socket: TcpListener, service: Service, mut closed: watch::Receiver<()>) {
    loop {
        let next = async {
            let place = Arc::clone(&service.room).acquire_owned().await.expect("the room is never closed");
            (socket.accept().await, place)
        };
        let (accepted, place) = tokio::select! {
            next = next => next,
            _ = closed.changed() => return,
        };
        let ends = accepted.and_then(|(stream, peer)| Ok(((peer, stream.local_addr()?), stream)));
        match ends {
            Ok((ends, stream)) => {
                let place_outside = match is_here(ends.0) {
                    true => None,
                    false => match Arc::clone(&service.room_outside).try_acquire_owned() {
                        Ok(place) => Some(place),
                        Err(_full) => continue,
                    },
                };
                let connection = Connection { ends, closed: closed.clone(), _places: Arc::new((place, place_outside)) };
                tokio::spawn(greet(stream, connection, service.clone()));
            }
            Err(error) => {
                tracing::warn!(%error, "cannot accept an HTTP connection");
                sleep(AFTER_FAILED_ACCEPT).await;
            }
        }
    }
}

/// Finds out whether a client speaks TLS, and whether it has to.
async fn greet(stream: TcpStream, connection: Connection, service: Service) {
    // Without this an answer waits for the acknowledgement of the one before. An error means that the client is gone.
    let _ = stream.set_nodelay(true);
    let Service { router, broker, outside, .. } = service;
    let mut first = [0];
    if broker.uses_tls() {
        match timeout(IDLE_TIMEOUT, stream.peek(&mut first)).await {
            Ok(Ok(1..)) => {}
            Ok(Ok(0) | Err(_)) | Err(_) => return,
        }
    }
    if first[0] == TLS_HANDSHAKE {
        if let Some(stream) = broker.speak_tls(stream).await {
            serve(stream, connection, router).await;
        }
    } else if outside == Outside::Tls && !connection.is_from_here() {
        serve(stream, connection, Router::new().fallback(|| async { wants_tls() })).await;
    } else {
        serve(stream, connection, router).await;
    }
}

fn wants_tls() -> impl IntoResponse {
    (StatusCode::BAD_REQUEST, [("connection", "close")], WANTS_TLS)
}

async fn serve<S>(stream: S, connection: Connection, router: Router)
where
    S: AsyncRead + AsyncWrite + Unpin + Send + 'static,
{
    let mut closed = connection.closed.clone();
    let service = service_fn(move |mut request: Request<Incoming>| {
        request.extensions_mut().insert(connection.clone());
        router.clone().oneshot(request)
    });
    let mut builder = http1::Builder::new();
    builder.timer(TokioTimer::new()).header_read_timeout(IDLE_TIMEOUT);
    let mut served = pin!(builder.serve_connection(TokioIo::new(stream), service).with_upgrades());
    tokio::select! {
        // An error is the client's: it has gone, is silent, or does not speak HTTP.
        _ = served.as_mut() => return,
        _ = closed.changed() => served.as_mut().graceful_shutdown(),
    }
    let _ = timeout(CLOSE_TIMEOUT, served).await;
}
