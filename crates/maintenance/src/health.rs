//! Reads the health of a broker on this machine over its local socket, which needs no HTTP API, token or TLS.

use crate::client::Client;
use crate::protocol::{Connection, HANDSHAKE_TIMEOUT, Health, Location, address_socket};
use crate::target::listening_addresses;
use crate::{Error, socket};
use std::net::SocketAddr;
use std::path::Path;
use tokio::time::timeout;

/// Returns the health of the broker that a client would reach at `address`, or `None` if no broker on this machine listens there.
///
/// # Errors
/// The broker does not respond.
pub async fn health_at(address: SocketAddr) -> Result<Option<Health>, Error> {
    for candidate in listening_addresses(address) {
        let Ok(stream) = socket::connect(&address_socket(candidate)).await else { continue };
        let mut connection = Connection::new(stream);
        let read = async {
            connection.receive::<Location>().await?;
            connection.send(&"health").await?;
            connection.receive::<Health>().await
        };
        let health = timeout(HANDSHAKE_TIMEOUT, read).await.ok().and_then(Result::ok);
        return health.map(Some).ok_or_else(|| Error::Unresponsive(format!("on {address}")));
    }
    Ok(None)
}

/// Returns the client address of the broker that has `database` open, or `None` if there is no such broker or it is not listening.
///
/// # Errors
/// The broker does not respond.
pub async fn address_of(database: &Path) -> Result<Option<SocketAddr>, Error> {
    let Ok(database) = onceover_store::real_path(database) else { return Ok(None) };
    Ok(Client::connect(&database).await?.and_then(|client| client.address))
}
