//! The link that `onceoverd` prints: where its HTTP interface is, and a token for it.

use crate::tls::{Fingerprint, connector};
use onceover_backend::{Error, ErrorKind, Server, ServerUrl};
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

/// A way to a distant Onceover, with what opens it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Link {
    /// `http` or `https`, with the host, and a port if it is not the usual one.
    url: Url,
    pub token: String,
    /// The certificate that may be there, whoever signed it.
    cert: Option<Fingerprint>,
}

/// A connection, with TLS or without.
pub trait Stream: AsyncRead + AsyncWrite + Unpin + Send {}

impl<S: AsyncRead + AsyncWrite + Unpin + Send> Stream for S {}

impl Link {
    /// Reads what somebody pasted.
    ///
    /// # Errors
    /// It is no URL, or has no token.
    pub fn parse(text: &str) -> Result<Link, Error> {
        let bad = |why: &str| Error::new(ErrorKind::InvalidInput, format!("Invalid Onceover link: {why}."));
        let Server::Link(mut url) = ServerUrl::parse(text)?.server else {
            return Err(bad("it must start with http:// or https:// and a host"));
        };
        let fragment = url.fragment().unwrap_or_default().to_owned();
        let value = |name: &str| fragment.split([',', '&']).find_map(|part| part.strip_prefix(name)?.strip_prefix('='));
        let no_token = "it has no token. Copy the full link that onceoverd printed, including #token=. For Redis, use a redis:// address";
        let token = value("token").filter(|token| !token.is_empty()).ok_or_else(|| bad(no_token))?.to_owned();
        let cert =
            value("cert").map(|cert| Fingerprint::parse(cert).ok_or_else(|| bad("the value of cert= is incomplete")));
        let cert = cert.transpose()?;
        url.set_fragment(None);
        url.set_query(None);
        url.set_path("");
        // These fail only for a URL without a host.
        let _ = (url.set_username(""), url.set_password(None));
        Ok(Link { url, token, cert })
    }

    /// Where it leads, without the token.
    #[must_use]
    pub fn endpoint(&self) -> String {
        self.url.as_str().trim_end_matches('/').to_owned()
    }

    /// The address of its page as it is reached at `place`.
    #[must_use]
    pub fn page_at(&self, place: &str) -> String {
        format!("{place}/#token={}", self.token)
    }

    /// Whether it is trusted by the certificate that the link names.
    #[must_use]
    pub fn names_certificate(&self) -> bool {
        self.url.scheme() == "https" && self.cert.is_some()
    }

    /// What `Host` has to say.
    #[must_use]
    pub fn host(&self) -> String {
        let host = self.url.host_str().unwrap_or_default();
        self.url.port().map_or_else(|| host.to_owned(), |port| format!("{host}:{port}"))
    }

    /// Opens a connection to the interface.
    ///
    /// # Errors
    /// Nobody answers, or it is not who the link says.
    pub async fn connect(&self) -> Result<Box<dyn Stream>, Error> {
        let failed =
            |why: String| Error::new(ErrorKind::Unreachable, format!("Cannot connect to {}: {why}.", self.endpoint()));
        let socket = self.socket().await.map_err(|error| {
            failed(match error.kind() {
                io::ErrorKind::ConnectionRefused => "connection refused".to_owned(),
                io::ErrorKind::TimedOut => "connection timed out".to_owned(),
                _ => error.to_string(),
            })
        })?;
        // Otherwise a small request waits for the acknowledgement of the one before. An error shows itself at the next step.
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

    /// The first address that takes the connection.
    async fn socket(&self) -> io::Result<TcpStream> {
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
                Ok(Err(refused)) => error = refused,
                Err(_elapsed) => error = io::ErrorKind::TimedOut.into(),
            }
        }
        Err(error)
    }
}

#[cfg(test)]
#[path = "link_tests.rs"]
mod link_tests;
