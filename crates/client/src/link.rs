//! Connects to the HTTP server that an `onceoverd` link names.

use crate::tls::{Fingerprint, connector};
use onceover_backend::{Error, ErrorKind};
use std::io;
use std::net::SocketAddr;
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::{TcpStream, lookup_host};
use tokio::time::timeout;
use tokio_rustls::rustls::pki_types::ServerName;
use url::{Host, Url};

/// How long to try an address when there may be another one to try after it.
const ADDRESS_TIMEOUT: Duration = Duration::from_secs(5);
const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(10);

/// The URL and credentials of a remote Onceover's HTTP server.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Link {
    /// Only the scheme, host and port.
    url: Url,
    pub token: String,
    /// A pinned certificate, which is trusted regardless of its issuer.
    cert: Option<Fingerprint>,
}

/// A plain or TLS connection.
pub trait Stream: AsyncRead + AsyncWrite + Unpin + Send {}

impl<S: AsyncRead + AsyncWrite + Unpin + Send> Stream for S {}

impl Link {
    /// Creates a link to the origin of `url`. Fails if the token is missing or the certificate fingerprint is incomplete.
    pub fn new(url: &Url, token: Option<&str>, cert: Option<&str>) -> Result<Link, Error> {
        let invalid = |reason: &str| Error::new(ErrorKind::InvalidInput, format!("Invalid Onceover link: {reason}."));
        let no_token = "it has no token. Copy the full link that onceoverd printed, including #token=. For Redis, use a redis:// address";
        let token = token.filter(|token| !token.is_empty()).ok_or_else(|| invalid(no_token))?.to_owned();
        let cert = cert.map(|cert| Fingerprint::parse(cert).ok_or_else(|| invalid("the value of cert= is incomplete")));
        let cert = cert.transpose()?;
        let mut url = url.clone();
        url.set_fragment(None);
        url.set_query(None);
        url.set_path("");
        // These fail only for a URL without a host.
        let _ = (url.set_username(""), url.set_password(None));
        Ok(Link { url, token, cert })
    }

    /// Returns the URL without the token.
    #[must_use]
    pub fn endpoint(&self) -> String {
        self.url.as_str().trim_end_matches('/').to_owned()
    }

    /// Returns the web UI's URL at `origin`, including the token.
    pub(crate) fn web_ui_url(&self, origin: &str) -> String {
        format!("{origin}/#token={}", self.token)
    }

    pub(crate) fn pins_certificate(&self) -> bool {
        self.url.scheme() == "https" && self.cert.is_some()
    }

    /// Returns the value of the `Host` header.
    #[must_use]
    pub fn host(&self) -> String {
        let host = self.url.host_str().unwrap_or_default();
        self.url.port().map_or_else(|| host.to_owned(), |port| format!("{host}:{port}"))
    }

    /// Opens a connection, and verifies the certificate if the link uses HTTPS.
    pub async fn connect(&self) -> Result<Box<dyn Stream>, Error> {
        let failed = |reason: String| {
            Error::new(ErrorKind::Unreachable, format!("Cannot connect to {}: {reason}.", self.endpoint()))
        };
        let socket = self.connect_tcp().await.map_err(|error| {
            failed(match error.kind() {
                io::ErrorKind::ConnectionRefused => "connection refused".to_owned(),
                io::ErrorKind::TimedOut => "connection timed out".to_owned(),
                _ => error.to_string(),
            })
        })?;
        // Nagle's algorithm would delay small requests. A broken socket fails at its first use.
        let _ = socket.set_nodelay(true);
        if self.url.scheme() == "http" {
            return Ok(Box::new(socket));
        }
        let name = match self.url.host() {
            Some(Host::Domain(name)) => {
                ServerName::try_from(name.to_owned()).map_err(|error| failed(error.to_string()))?
            }
            Some(Host::Ipv4(ip)) => ServerName::from(std::net::IpAddr::V4(ip)),
            Some(Host::Ipv6(ip)) => ServerName::from(std::net::IpAddr::V6(ip)),
            None => return Err(failed("the link has no host".to_owned())),
        };
        let handshake = connector(self.cert).map_err(failed)?.connect(name, socket);
        match timeout(HANDSHAKE_TIMEOUT, handshake).await {
            Ok(Ok(stream)) => Ok(Box::new(stream)),
            Ok(Err(error)) => Err(failed(format!(
                "the certificate is not trusted, or the server does not use TLS ({error}). Copy the link from \
                 onceoverd again to get its current certificate"
            ))),
            Err(_elapsed) => Err(failed("the TLS handshake timed out".to_owned())),
        }
    }

    /// Tries each of the host's addresses in turn, and returns the last error if none accepts.
    async fn connect_tcp(&self) -> io::Result<TcpStream> {
        let port = self.url.port_or_known_default().unwrap_or_default();
        let addresses: Vec<SocketAddr> = match self.url.host() {
            Some(Host::Domain(name)) => lookup_host((name, port)).await?.collect(),
            Some(Host::Ipv4(ip)) => vec![(ip, port).into()],
            Some(Host::Ipv6(ip)) => vec![(ip, port).into()],
            None => Vec::new(),
        };
        let mut error = io::Error::other("the host name did not resolve to an address");
        for address in addresses {
            match timeout(ADDRESS_TIMEOUT, TcpStream::connect(address)).await {
                Ok(Ok(socket)) => return Ok(socket),
                Ok(Err(cause)) => error = cause,
                Err(_elapsed) => error = io::ErrorKind::TimedOut.into(),
            }
        }
        Err(error)
    }
}
