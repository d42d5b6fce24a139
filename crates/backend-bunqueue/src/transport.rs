//! Opens a TCP connection to a broker, with or without TLS.

use onceover_backend::{Error, ErrorKind};
use onceover_tls::{Fingerprint, TlsClient, TlsOptions, is_certificate_error};
use std::io;
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::{TcpStream, lookup_host};
use tokio::time::timeout;
use tokio_rustls::TlsConnector;

/// How long to try each of a host's addresses.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);
const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(10);

/// A plain or TLS connection.
pub trait Duplex: AsyncRead + AsyncWrite + Unpin + Send {}

impl<S: AsyncRead + AsyncWrite + Unpin + Send> Duplex for S {}

pub type Stream = Box<dyn Duplex>;

/// Where and how to connect.
pub struct Dial<'a> {
    /// `HOST:PORT`.
    pub at: &'a str,
    /// The server's name in messages.
    pub name: &'a str,
    pub tls: Option<&'a TlsOptions>,
    pub pinned: Option<Fingerprint>,
    /// The scheme to suggest if the server does not use TLS.
    pub plain_scheme: &'static str,
}

impl Dial<'_> {
    pub async fn connect(&self) -> Result<Stream, Error> {
        let host = self.at.rsplit_once(':').map_or(self.at, |(host, _)| host);
        let tls = self.tls.map(|options| TlsClient::new(options, host, self.pinned)).transpose()?;
        let socket = connect_tcp(self.at).await.map_err(|error| {
            let cause = match error.kind() {
                io::ErrorKind::ConnectionRefused => "connection refused. Check that the broker is running".to_owned(),
                io::ErrorKind::TimedOut => "connection timed out".to_owned(),
                _ => error.to_string(),
            };
            Error::new(ErrorKind::Unreachable, format!("Cannot connect to {}: {cause}.", self.name))
        })?;
        // Nagle's algorithm would delay small requests. A broken socket fails at its first use.
        let _ = socket.set_nodelay(true);
        let Some(tls) = tls else { return Ok(Box::new(socket)) };
        let handshake = TlsConnector::from(tls.config()).connect(tls.server_name(host)?, socket);
        match timeout(HANDSHAKE_TIMEOUT, handshake).await.unwrap_or_else(|_| Err(io::ErrorKind::TimedOut.into())) {
            Ok(stream) => Ok(Box::new(stream)),
            Err(error) if self.pinned.is_some() && is_certificate_error(&error) => {
                let message = format!(
                    "Cannot connect to {}: the certificate is not trusted, and is not the one in the link. Copy the link from \
                     onceoverd again to get its current certificate.",
                    self.name
                );
                Err(Error::new(ErrorKind::Unreachable, message))
            }
            Err(error) => Err(tls.handshake_error(&error, self.name, self.plain_scheme)),
        }
    }
}

/// Tries each of the host's addresses in turn, and returns the last error if none accepts.
async fn connect_tcp(at: &str) -> io::Result<TcpStream> {
    let mut error = io::Error::other("the host name did not resolve to an address");
    for address in lookup_host(at).await? {
        match timeout(CONNECT_TIMEOUT, TcpStream::connect(address)).await {
            Ok(Ok(socket)) => return Ok(socket),
            Ok(Err(cause)) => error = cause,
            Err(_elapsed) => error = io::ErrorKind::TimedOut.into(),
        }
    }
    Err(error)
}
