//! Sends one harmless request without credentials on a new connection, and returns the start of the response.

use crate::ServerUrl;
use crate::problem::{Field, Problem};
use onceover_tls::rustls;
use onceover_tls::{Fingerprint, TlsClient};
use std::io;
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::net::{TcpStream, lookup_host};
use tokio::time::timeout;
use tokio_rustls::TlsConnector;

/// Applies to each step: resolving the host, connecting to one of its addresses, the TLS handshake and the response.
pub const STEP_TIMEOUT: Duration = Duration::from_secs(5);
const RESPONSE_BYTES_MAX: u64 = 4096;
/// A host name may resolve to many addresses.
const ADDRESSES_MAX: usize = 4;

/// The outcome of a request to a server that accepted the connection.
pub enum Response {
    Bytes(Vec<u8>),
    Closed,
    /// The server closed the connection, was silent or sent something other than TLS.
    NoHandshake,
    TimedOut,
}

/// Sends `request`, and reads until `is_complete` accepts the response or the connection ends.
pub async fn send(url: &ServerUrl, request: &[u8], is_complete: fn(&[u8]) -> bool) -> Result<Response, Problem> {
    let (at, host) = (url.location(), url.host_port().map(|at| at.host).unwrap_or_default());
    let Some(options) = url.tls() else { return Ok(exchange(connect(&at, &host).await?, request, is_complete).await) };
    let invalid = |error| Problem::of_tls_options(options, error);
    let tls = TlsClient::new(options, &host, url.fingerprint().and_then(Fingerprint::parse)).map_err(invalid)?;
    let name = tls.server_name(&host).map_err(invalid)?;
    let handshake = TlsConnector::from(tls.config()).connect(name, connect(&at, &host).await?);
    let wants_certificate = || tls.client_certificate_error(&at).is_some();
    match timeout(STEP_TIMEOUT, handshake).await.unwrap_or_else(|_| Err(io::ErrorKind::TimedOut.into())) {
        Ok(stream) => match exchange(stream, request, is_complete).await {
            Response::Closed if wants_certificate() => Err(Problem::of_client_certificate(url)),
            response => Ok(response),
        },
        Err(error) => Err(match error.get_ref().and_then(|cause| cause.downcast_ref()) {
            Some(rustls::Error::InvalidCertificate(cause)) => Problem::of_certificate(url, cause),
            _ if wants_certificate() => Problem::of_client_certificate(url),
            Some(rustls::Error::InvalidMessage(_)) | None => return Ok(Response::NoHandshake),
            Some(cause) => Problem::new(Field::Tls, format!("The TLS handshake with {at} failed: {cause}.")),
        }),
    }
}

async fn connect(at: &str, host: &str) -> Result<TcpStream, Problem> {
    let Ok(Ok(addresses)) = timeout(STEP_TIMEOUT, lookup_host(at)).await else {
        return Err(Problem::new(Field::Url, format!("Cannot resolve host {host}. Check the host name.")));
    };
    let mut error = io::Error::from(io::ErrorKind::AddrNotAvailable);
    for address in addresses.take(ADDRESSES_MAX) {
        match timeout(STEP_TIMEOUT, TcpStream::connect(address)).await {
            Ok(Ok(socket)) => return Ok(socket),
            Ok(Err(cause)) => error = cause,
            Err(_elapsed) => error = io::ErrorKind::TimedOut.into(),
        }
    }
    let cause = match error.kind() {
        io::ErrorKind::ConnectionRefused => {
            "connection refused. Check the port, and that the server is running and any tunnel is open".to_owned()
        }
        io::ErrorKind::TimedOut => "connection timed out. Check the host, and any firewall or VPN".to_owned(),
        _ => error.to_string(),
    };
    Err(Problem::new(Field::Url, format!("Cannot connect to {at}: {cause}.")))
}

async fn exchange(
    mut stream: impl AsyncRead + AsyncWrite + Unpin,
    request: &[u8],
    is_complete: fn(&[u8]) -> bool,
) -> Response {
    let mut bytes = Vec::new();
    let round_trip = async {
        stream.write_all(request).await?;
        stream.flush().await?;
        let mut limited = stream.take(RESPONSE_BYTES_MAX);
        while limited.read_buf(&mut bytes).await? > 0 && !is_complete(&bytes) {}
        io::Result::Ok(())
    };
    let has_timed_out = timeout(STEP_TIMEOUT, round_trip).await.is_err();
    match (bytes.is_empty(), has_timed_out) {
        (false, _) => Response::Bytes(bytes),
        (true, false) => Response::Closed,
        (true, true) => Response::TimedOut,
    }
}
