//! `onceoverd health`: a health check for containers and services.
//!
//! It requests `/health` from the HTTP API, which serves local clients without a token or TLS.

use onceover_broker::common::config::{ConfigError, Environment};
use onceover_http::PORT_DEFAULT;
use std::io::{self, Read, Write};
use std::net::{Ipv4Addr, TcpStream};
use std::time::Duration;

/// A healthy broker responds within milliseconds.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(10);

#[derive(Debug, thiserror::Error)]
pub enum HealthError {
    #[error(transparent)]
    Config(#[from] ConfigError),
    #[error(
        "no response from the local broker on port {port}: {cause}. Check that it is running and that HTTP_PORT is correct."
    )]
    NoResponse { port: u16, cause: io::Error },
    /// Contains the response body.
    #[error("the broker is unhealthy: {0}")]
    Unhealthy(String),
}

/// Checks the broker on `HTTP_PORT`, and returns the response body if it is healthy.
pub fn check(env: impl Fn(&str) -> Option<String>) -> Result<String, HealthError> {
    let port = Environment::read(env)?.http_port.unwrap_or(PORT_DEFAULT);
    let response = get_health(port).map_err(|cause| HealthError::NoResponse { port, cause })?;
    let (head, body) = response.split_once("\r\n\r\n").unwrap_or((response.as_str(), ""));
    if head.split(' ').nth(1) == Some("200") {
        Ok(body.to_owned())
    } else {
        Err(HealthError::Unhealthy(body.to_owned()))
    }
}

/// Returns the raw response, including its headers.
fn get_health(port: u16) -> io::Result<String> {
    let mut stream = TcpStream::connect((Ipv4Addr::LOCALHOST, port))?;
    stream.set_read_timeout(Some(RESPONSE_TIMEOUT))?;
    write!(stream, "GET /health HTTP/1.1\r\nHost: 127.0.0.1:{port}\r\nConnection: close\r\n\r\n")?;
    let mut response = String::new();
    stream.read_to_string(&mut response)?;
    Ok(response)
}

#[cfg(test)]
#[path = "health_tests.rs"]
mod health_tests;
