//! This machine's two addresses for itself: `localhost` means `::1` first on many systems, 127.0.0.1 on others.

use std::io;
use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr, TcpStream};
use std::time::Duration;

/// More than it takes to reach a program on this machine.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(1);

/// The same port of `::1`, for whoever has it of 127.0.0.1. None where it cannot be had, as on a machine without IPv6.
pub fn bind_beside<T>(addr: SocketAddr, bind: impl FnOnce(SocketAddr) -> io::Result<T>) -> Option<T> {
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

/// On macOS a port of 127.0.0.1 can be had although another program serves it on all addresses, and its clients would then
/// reach us without a word.
///
/// # Errors
/// Somebody answers there.
pub fn expect_free(addr: SocketAddr) -> io::Result<()> {
    if cfg!(target_os = "macos") && is_served(addr) { Err(io::ErrorKind::AddrInUse.into()) } else { Ok(()) }
}

/// Whether a program on this machine takes connections there.
fn is_served(addr: SocketAddr) -> bool {
    addr.port() != 0 && addr.ip().is_loopback() && TcpStream::connect_timeout(&addr, CONNECT_TIMEOUT).is_ok()
}

#[cfg(test)]
#[path = "loopback_tests.rs"]
mod loopback_tests;
