//! Binds the Redis server's own ports, and accepts their connections.

use crate::listener::AFTER_FAILURE;
use crate::socket::{self, Shared};
use crate::{Entrance, Host, StartError};
use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, TcpStream};
use std::rc::Rc;
use std::sync::mpsc;
use std::time::Duration;
use tokio::net::TcpListener;
use tokio::sync::oneshot;
use tokio::task::spawn_local;
use tokio::time::sleep;

const PROBE_TIMEOUT: Duration = Duration::from_millis(200);

/// Dropping it blocks until the port is free. Its clients stay connected.
pub(crate) struct OpenPort {
    /// The loopback address.
    pub(crate) address: SocketAddr,
    close: Vec<oneshot::Sender<()>>,
    closed: mpsc::Receiver<()>,
}

/// One socket of an [`OpenPort`].
pub(crate) struct Acceptor {
    socket: std::net::TcpListener,
    entrance: Entrance,
    close: oneshot::Receiver<()>,
    closed: mpsc::Sender<()>,
}

impl OpenPort {
    pub(crate) fn new(
        sockets: Vec<std::net::TcpListener>,
        entrance: &Entrance,
    ) -> io::Result<(OpenPort, Vec<Acceptor>)> {
        sockets.iter().try_for_each(|socket| socket.set_nonblocking(true))?;
        let (address, (done, closed)) =
            ((Ipv4Addr::LOCALHOST, sockets[0].local_addr()?.port()).into(), mpsc::channel());
        let pairs = sockets.into_iter().map(|socket| {
            let (sender, close) = oneshot::channel();
            (sender, Acceptor { socket, entrance: entrance.clone(), close, closed: done.clone() })
        });
        let (close, acceptors) = pairs.unzip();
        Ok((OpenPort { address, close, closed }, acceptors))
    }
}

impl Drop for OpenPort {
    fn drop(&mut self) {
        self.close.clear();
        // Returns when the last acceptor has ended.
        let _ = self.closed.recv();
    }
}

impl Acceptor {
    pub(crate) async fn run<H: Host>(self, shared: Rc<Shared<H>>) {
        match TcpListener::from_std(self.socket) {
            Ok(listener) => tokio::select! {
                () = accept(&shared, listener, &self.entrance) => {}
                _ = self.close => {}
            },
            Err(error) => tracing::error!(%error, "cannot listen for Redis clients"),
        }
        drop(self.closed);
    }
}

async fn accept<H: Host>(shared: &Rc<Shared<H>>, listener: TcpListener, entrance: &Entrance) {
    loop {
        match listener.accept().await {
            Ok((stream, peer)) => {
                let local = stream.local_addr().ok().filter(|_| *entrance == Entrance::Extra);
                let identity = local.and_then(|local| shared.host.identify(peer, local));
                spawn_local(socket::serve(Rc::clone(shared), stream, entrance.clone(), identity, Vec::new()));
            }
            Err(error) => {
                tracing::warn!(%error, "cannot accept a Redis connection");
                sleep(AFTER_FAILURE).await;
            }
        }
    }
}

/// Binds `ip` and IPv4 loopback. Also binds IPv6 loopback if the machine has it, because `localhost` may resolve to either.
pub(crate) fn bind(ip: Option<IpAddr>, port: u16) -> Result<Vec<std::net::TcpListener>, StartError> {
    // On macOS and Windows, binding loopback succeeds beside a server that listens on all addresses, and would take its clients.
    if port != 0 && TcpStream::connect_timeout(&(Ipv4Addr::LOCALHOST, port).into(), PROBE_TIMEOUT).is_ok() {
        return Err(StartError::PortInUse(port));
    }
    let is_taken = |error: &io::Error| error.kind() == io::ErrorKind::AddrInUse && port != 0;
    let explain =
        |ip, error| if is_taken(&error) { StartError::PortInUse(port) } else { StartError::Address(ip, error) };
    let loopback = [IpAddr::from(Ipv4Addr::LOCALHOST), Ipv6Addr::LOCALHOST.into()];
    let first = ip.unwrap_or(loopback[0]);
    let mut sockets = vec![std::net::TcpListener::bind((first, port)).map_err(|error| explain(first, error))?];
    for ip in loopback.into_iter().filter(|ip| *ip != first) {
        // A socket on all addresses may already include this one.
        let may_be_included = first.is_unspecified() && (first.is_ipv6() || ip.is_ipv4());
        match std::net::TcpListener::bind((ip, sockets[0].local_addr()?.port())) {
            Err(error) if !may_be_included && (ip.is_ipv4() || is_taken(&error)) => return Err(explain(ip, error)),
            bound => sockets.extend(bound),
        }
    }
    Ok(sockets)
}
