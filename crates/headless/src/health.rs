//! `onceoverd health`: a health check for containers and services.

use onceover_args::health::{Plan, Probe};
use onceover_backend::Backend;
use onceover_connect::ServerUrl;
use onceover_maintenance as maintenance;
use std::io::{self, Read, Write};
use std::net::{Ipv4Addr, SocketAddr, TcpStream};
use std::time::Duration;

/// A healthy broker responds within milliseconds.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(10);
/// The result for a broker that only answered a ping, which says nothing about its storage.
const RESPONDING: &str = r#"{"ok":true,"status":"responding"}"#;

#[derive(Debug, thiserror::Error)]
pub enum HealthError {
    #[error("{0} Check that the broker is running, and select it with --port, --ui-port or --data.")]
    NotFound(String),
    #[error("{0}")]
    Failed(String),
    /// Contains the broker's report.
    #[error("the broker is unhealthy: {0}")]
    Unhealthy(String),
}

/// Returns the broker's report, as JSON, if it is healthy. `token` is needed only for a broker on another machine.
pub fn check(plan: &Plan, token: Option<&str>) -> Result<String, HealthError> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().map_err(failed)?;
    let run = |probe: &Probe| match probe {
        Probe::Http(port) => check_http(*port),
        Probe::Clients(address) => runtime.block_on(check_clients(*address, token)),
        Probe::Database(file) => match runtime.block_on(maintenance::address_of(file)).map_err(failed)? {
            Some(address) => runtime.block_on(check_clients(address, token)),
            None => Err(HealthError::NotFound(format!("No running broker uses {}.", file.display()))),
        },
    };
    match plan {
        Plan::All(probes) => probes.iter().try_fold(String::new(), |_, probe| run(probe)),
        Plan::First(probes) => {
            let mut causes = Vec::new();
            for probe in probes {
                match run(probe) {
                    Err(HealthError::NotFound(cause)) => causes.push(cause),
                    result => return result,
                }
            }
            Err(HealthError::NotFound(causes.join(" ")))
        }
    }
}

fn failed(error: impl std::error::Error) -> HealthError {
    HealthError::Failed(error.to_string())
}

/// Requests `/health`, which the HTTP API serves to local clients without a token or TLS.
fn check_http(port: u16) -> Result<String, HealthError> {
    let stream = TcpStream::connect((Ipv4Addr::LOCALHOST, port))
        .map_err(|cause| HealthError::NotFound(format!("Cannot connect to HTTP port {port}: {}.", cause.kind())))?;
    let response = get_health(stream, port)
        .map_err(|cause| HealthError::Failed(format!("no response from the broker on HTTP port {port}: {cause}.")))?;
    let (head, body) = response.split_once("\r\n\r\n").unwrap_or((response.as_str(), ""));
    verdict(head.split(' ').nth(1) == Some("200"), body.to_owned())
}

/// Returns the raw response, including its headers.
fn get_health(mut stream: TcpStream, port: u16) -> io::Result<String> {
    stream.set_read_timeout(Some(RESPONSE_TIMEOUT))?;
    write!(stream, "GET /health HTTP/1.1\r\nHost: 127.0.0.1:{port}\r\nConnection: close\r\n\r\n")?;
    let mut response = String::new();
    stream.read_to_string(&mut response)?;
    Ok(response)
}

/// Reads the report over the broker's local socket. A broker in a container or on another machine has none here, so it is pinged.
async fn check_clients(mut address: SocketAddr, token: Option<&str>) -> Result<String, HealthError> {
    if let Some(health) = maintenance::health_at(address).await.map_err(failed)? {
        return verdict(health.is_healthy, health.report.to_string());
    }
    if address.ip().is_unspecified() {
        address.set_ip(Ipv4Addr::LOCALHOST.into());
    }
    if let Err(cause) = TcpStream::connect_timeout(&address, RESPONSE_TIMEOUT) {
        return Err(HealthError::NotFound(format!("Cannot connect to {address}: {}.", cause.kind())));
    }
    let url = ServerUrl::broker(address).or_password(token.map(str::to_owned));
    onceover_connect::open(&url).await.map_err(failed)?.now().await.map_err(failed)?;
    Ok(RESPONDING.to_owned())
}

fn verdict(is_healthy: bool, report: String) -> Result<String, HealthError> {
    if is_healthy { Ok(report) } else { Err(HealthError::Unhealthy(report)) }
}

#[cfg(test)]
#[path = "health_tests.rs"]
mod health_tests;
