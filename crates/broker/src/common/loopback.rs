//! The two loopback addresses. `localhost` resolves to `::1` first on many systems, and to 127.0.0.1 on others.

use std::io;
use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr, TcpStream};
use std::time::Duration;

/// Ample time for a local connection.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(1);

/// If `addr` is on 127.0.0.1, binds the same port on `::1`. Returns `None` if that fails, for example without IPv6.
pub fn bind_ipv6_loopback<T>(addr: SocketAddr, bind: impl FnOnce(SocketAddr) -> io::Result<T>) -> Option<T> {
    if addr.ip() != Ipv4Addr::LOCALHOST {
        return None;
    }
    let beside = SocketAddr::from((Ipv6Addr::LOCALHOST, addr.port()));
    let bound = bind(beside);
    match &bound {
        Err(error) if error.kind() == io::ErrorKind::AddrInUse => {
            tracing::warn!(
                "{beside} is in use by another program; clients that connect to localhost may reach that program instead"
            );
        }
        Err(error) => tracing::debug!(%error, "cannot listen on {beside}"),
        Ok(_) => {}
    }
    bound.ok()
}

/// Checks that no other program serves the address. macOS allows binding a port on 127.0.0.1 even if another program listens on all
/// addresses, and that program's clients would then silently reach this broker.
///
/// # Errors
/// On macOS, another program accepts connections at `addr`.
pub fn expect_free(addr: SocketAddr) -> io::Result<()> {
    if cfg!(target_os = "macos") && is_served(addr) { Err(io::ErrorKind::AddrInUse.into()) } else { Ok(()) }
}

/// Returns whether a local program accepts connections at `addr`.
fn is_served(addr: SocketAddr) -> bool {
    addr.port() != 0 && addr.ip().is_loopback() && TcpStream::connect_timeout(&addr, CONNECT_TIMEOUT).is_ok()
}

#[cfg(test)]
#[path = "loopback_tests.rs"]
mod loopback_tests;
