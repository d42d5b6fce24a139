//! Recognizes PostgreSQL. It closes the connection on a Redis command, so it looks like a Redis server that requires TLS.

use crate::ServerUrl;
use crate::probe::{self, Response};
use onceover_backend::{BoxFuture, Error};
use onceover_backend_bullmq::TLS_HINT;

pub const ADVICE: &str = "BullMQ and Conveyor on PostgreSQL are not supported. \
    For bunqueue, connect to its server instead, as in bunqueue://HOST:6789.";
/// PostgreSQL's `SSLRequest` message, which it answers with `S` or `N` before any login.
const SSL_REQUEST: &[u8] = b"\0\0\0\x08\x04\xd2\x16\x2f";

/// Returns an error message if the server is PostgreSQL. The probe is not encrypted, so an address with TLS is not probed.
pub fn diagnose(url: &ServerUrl) -> BoxFuture<'_, Option<String>> {
    Box::pin(async move {
        if url.tls().is_some() || url.host_port().is_none() {
            return None;
        }
        let response = probe::send(url, SSL_REQUEST, |bytes| !bytes.is_empty()).await;
        let is_postgres = matches!(response, Ok(Response::Bytes(bytes)) if matches!(bytes.as_slice(), b"S" | b"N"));
        is_postgres.then(|| format!("{} is a PostgreSQL server. {ADVICE}", url.location()))
    })
}

/// Replaces the advice to use TLS if the server is PostgreSQL.
pub async fn correct_error(url: &ServerUrl, mut error: Error) -> Error {
    if error.message.ends_with(TLS_HINT)
        && let Some(message) = diagnose(url).await
    {
        error.message = message;
    }
    error
}
