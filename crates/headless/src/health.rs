//! `onceoverd health`: whether the broker on this machine can be used, for the health checks of containers and services.
//!
//! Asked is its HTTP interface, which answers that for this machine without a token and without TLS.

use onceover_broker::common::config::{ConfigError, Environment};
use onceover_http::PORT_DEFAULT;
use std::io::{self, Read, Write};
use std::net::{Ipv4Addr, TcpStream};
use std::time::Duration;

/// A healthy broker answers in a thousandth of it.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(10);

/// There is no good news.
#[derive(Debug, thiserror::Error)]
pub enum Unhealthy {
    /// The port's setting is of no use.
    #[error(transparent)]
    Port(#[from] ConfigError),
    /// Nobody to ask.
    #[error(
        "no response from the local broker on port {port}: {cause}. Check that it is running and that HTTP_PORT is correct."
    )]
    Silent { port: u16, cause: io::Error },
    /// It says that it cannot be used, and why.
    #[error("the broker is unhealthy: {0}")]
    Said(String),
}

/// Asks at the port that `HTTP_PORT` names, and returns what the broker says of itself.
///
/// # Errors
/// See [`Unhealthy`].
pub fn ask(lookup: impl Fn(&str) -> Option<String>) -> Result<String, Unhealthy> {
    let port = Environment::read(lookup)?.http_port.unwrap_or(PORT_DEFAULT);
    let answer = get_health(port).map_err(|cause| Unhealthy::Silent { port, cause })?;
    let (head, body) = answer.split_once("\r\n\r\n").unwrap_or((answer.as_str(), ""));
    if head.split(' ').nth(1) == Some("200") { Ok(body.to_owned()) } else { Err(Unhealthy::Said(body.to_owned())) }
}

/// The whole answer, which ends with the connection.
fn get_health(port: u16) -> io::Result<String> {
    let mut stream = TcpStream::connect((Ipv4Addr::LOCALHOST, port))?;
    stream.set_read_timeout(Some(ANSWER_TIMEOUT))?;
    write!(stream, "GET /health HTTP/1.1\r\nHost: 127.0.0.1:{port}\r\nConnection: close\r\n\r\n")?;
    let mut answer = String::new();
    stream.read_to_string(&mut answer)?;
    Ok(answer)
}

#[cfg(test)]
#[path = "health_tests.rs"]
mod health_tests;
