//! Makes one webhook call: an HTTP/1.1 POST to a validated address, with a timeout for the whole request.
//!
//! Redirects are not followed and proxies are not used, so the request goes only to the address that was validated.

use crate::common::crypto;
use crate::common::limits::WEBHOOK_TIMEOUT;
use crate::webhook::body::SignedRequest;
use crate::webhook::delivery::{Once, once};
use bytes::Bytes;
use http_body_util::Full;
use hyper::Request;
use hyper::client::conn::http1;
use hyper_util::rt::TokioIo;
use onceover_wire::address_class;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::{Duration, SystemTime};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;
use tokio_rustls::rustls::pki_types::ServerName;
use tokio_rustls::rustls::{ClientConfig, RootCertStore};
use url::{Host, Url};

/// The connect timeout for an address if there is another one to try.
const ADDRESS_TIMEOUT: Duration = Duration::from_secs(2);
/// HTTP status of a receiver that wants no more calls.
const GONE: u16 = 410;

/// An endpoint's response.
struct Response {
    status: u16,
    /// From the `Retry-After` header. Zero if it is absent.
    wait: Duration,
}

/// A failed attempt.
#[derive(Debug, Default)]
pub(crate) struct DeliveryError {
    pub(crate) error: String,
    /// The retry delay that the endpoint requested.
    pub(crate) wait: Duration,
    /// The endpoint wants no more calls, so the call is not retried.
    pub(crate) is_gone: bool,
}

/// What all calls share.
pub(crate) struct WebhookClient {
    /// Allows only public addresses, not those of this machine or its network.
    strict: bool,
    tls: Once<Arc<ClientConfig>>,
}

impl WebhookClient {
    pub(crate) fn new(strict: bool) -> WebhookClient {
        WebhookClient { strict, tls: Once::default() }
    }

    /// Makes one attempt. Any status other than 2xx is a failure.
    pub(crate) async fn call(&self, url: &str, signed: &SignedRequest) -> Result<(), DeliveryError> {
        let response = tokio::time::timeout(WEBHOOK_TIMEOUT, self.post(url, signed)).await;
        let Response { status, wait } = match response {
            Ok(Ok(response)) => response,
            Ok(Err(error)) => return Err(DeliveryError { error, ..DeliveryError::default() }),
            Err(_elapsed) => {
                let error = format!("no response within {}s", WEBHOOK_TIMEOUT.as_secs());
                return Err(DeliveryError { error, ..DeliveryError::default() });
            }
        };
        match status {
            200..=299 => Ok(()),
            _ => Err(DeliveryError { error: format!("the endpoint returned {status}"), wait, is_gone: status == GONE }),
        }
    }

    async fn post(&self, url: &str, signed: &SignedRequest) -> Result<Response, String> {
        let url = Url::parse(url).map_err(|error| error.to_string())?;
        let socket = self.connect(&url).await?;
        // Disable Nagle's algorithm, or a small packet would wait for the previous one's ACK. If this fails, the connection is gone, and
        // the request reports that.
        let _ = socket.set_nodelay(true);
        if url.scheme() == "https" {
            let name = match url.host() {
                Some(Host::Domain(name)) => ServerName::try_from(name.to_owned()).map_err(|error| error.to_string())?,
                Some(Host::Ipv4(ip)) => ServerName::from(std::net::IpAddr::V4(ip)),
                Some(Host::Ipv6(ip)) => ServerName::from(std::net::IpAddr::V6(ip)),
                None => return Err("the URL has no host".to_owned()),
            };
            let connector = TlsConnector::from(once(&self.tls, client_config)?);
            let socket = connector.connect(name, socket).await.map_err(|error| error.to_string())?;
            exchange(socket, &url, signed).await
        } else {
            exchange(socket, &url, signed).await
        }
    }

    /// Connects to the first address that accepts. Fails if any of the host's addresses is not allowed.
    async fn connect(&self, url: &Url) -> Result<TcpStream, String> {
        let port = url.port_or_known_default().ok_or("the URL has no port")?;
        let addresses: Vec<SocketAddr> = match url.host().ok_or("the URL has no host")? {
            Host::Ipv4(ip) => vec![(ip, port).into()],
            Host::Ipv6(ip) => vec![(ip, port).into()],
            Host::Domain(name) => {
                let found = tokio::net::lookup_host((name, port)).await;
                found.map_err(|error| format!("cannot resolve the endpoint's host name: {error}"))?.collect()
            }
        };
        let forbidden = addresses.iter().map(|address| address_class::classify_ip(address.ip()));
        if let Some(reach) = forbidden.into_iter().find(|reach| !reach.is_allowed(self.strict)) {
            return Err(format!("Webhook URL cannot point to {reach}"));
        }
        let mut error = "the endpoint's host name resolves to no address".to_owned();
        for (at, address) in addresses.iter().enumerate() {
            // An unreachable address, which is common with IPv6, must not use up the time for the next one.
            let timeout = if at + 1 < addresses.len() { ADDRESS_TIMEOUT } else { WEBHOOK_TIMEOUT };
            match tokio::time::timeout(timeout, TcpStream::connect(address)).await {
                Ok(Ok(socket)) => return Ok(socket),
                Ok(Err(cause)) => error = format!("cannot connect to the endpoint: {cause}"),
                Err(_elapsed) => error = "cannot connect to the endpoint: connection timed out".to_owned(),
            }
        }
        Err(error)
    }
}

async fn exchange(
    socket: impl AsyncRead + AsyncWrite + Unpin + Send + 'static,
    url: &Url,
    signed: &SignedRequest,
) -> Result<Response, String> {
    let failed = |error: hyper::Error| format!("invalid HTTP response from the endpoint: {error}");
    // Some receivers only find headers in the documented case, although HTTP ignores case.
    let mut client = http1::Builder::new();
    client.title_case_headers(true);
    let (mut sender, connection) = client.handshake(TokioIo::new(socket)).await.map_err(failed)?;
    // This task drives the connection while the request awaits its response. Its errors also reach the request.
    let driven = AbortOnDrop(tokio::spawn(async move { drop(connection.await) }));
    let response = sender.send_request(request(url, signed)?).await.map_err(failed)?;
    drop(driven);
    let wait =
        response.headers().get("Retry-After").and_then(|wait| retry_after(wait.to_str().ok()?, SystemTime::now()));
    Ok(Response { status: response.status().as_u16(), wait: wait.unwrap_or_default() })
}

/// Parses a number of seconds or an HTTP date. Returns `None` for any other text, and for a date in the past.
fn retry_after(header: &str, now: SystemTime) -> Option<Duration> {
    match header.trim().parse() {
        Ok(seconds) => Some(Duration::from_secs(seconds)),
        Err(_) => httpdate::parse_http_date(header).ok()?.duration_since(now).ok(),
    }
}

fn request(url: &Url, signed: &SignedRequest) -> Result<Request<Full<Bytes>>, String> {
    let path = match url.query() {
        Some(query) => format!("{}?{query}", url.path()),
        None => url.path().to_owned(),
    };
    let host = url.host_str().unwrap_or_default();
    let host = url.port().map_or_else(|| host.to_owned(), |port| format!("{host}:{port}"));
    let mut request = Request::post(path)
        .header("Host", host)
        .header("User-Agent", concat!("onceover/", env!("CARGO_PKG_VERSION")))
        .header("Content-Type", "application/json")
        .header("Connection", "close")
        .header("X-Webhook-Id", &signed.id)
        .header("X-Webhook-Event", signed.event)
        .header("X-Webhook-Timestamp", signed.timestamp);
    if let Some(signature) = &signed.signature {
        request = request.header("X-Webhook-Signature", signature);
    }
    request.body(Full::new(signed.body.clone())).map_err(|error| error.to_string())
}

/// Trusts the certificate authorities that the system trusts.
fn client_config() -> Result<Arc<ClientConfig>, String> {
    let mut roots = RootCertStore::empty();
    let found = rustls_native_certs::load_native_certs();
    roots.add_parsable_certificates(found.certs);
    if roots.is_empty() {
        return Err("no trusted CA certificates were found on this system".to_owned());
    }
    let config = ClientConfig::builder_with_provider(crypto::provider())
        .with_safe_default_protocol_versions()
        .map_err(|error| error.to_string())?;
    Ok(Arc::new(config.with_root_certificates(roots).with_no_client_auth()))
}

/// Aborts a connection's task on drop, so that the broker stops reading from an endpoint that keeps sending.
struct AbortOnDrop(tokio::task::JoinHandle<()>);

impl Drop for AbortOnDrop {
    fn drop(&mut self) {
        self.0.abort();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn retry_after_is_seconds_or_a_date() {
        let now = SystemTime::UNIX_EPOCH + Duration::from_secs(784_111_771);
        let seconds = |header| retry_after(header, now).map(|wait| wait.as_secs());
        assert_eq!(seconds(" 30"), Some(30));
        assert_eq!(seconds("Sun, 06 Nov 1994 08:49:37 GMT"), Some(6));
        assert_eq!(seconds("Sun, 06 Nov 1994 08:49:00 GMT"), None);
        assert_eq!(seconds("soon"), None);
    }
}
