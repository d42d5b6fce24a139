//! Decides which database a command applies to, from `--data`, `--port`, `--host` and the environment.

use crate::client::{Client, announced_database, find_database};
use crate::error::Error;
use onceover_broker::common::config::{PORT_DEFAULT, data_file, parse_host, parse_port};
use onceover_store::is_same_file;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, UdpSocket};
use std::path::{Path, PathBuf};
use std::time::Duration;
use tokio::net::TcpStream;
use tokio::time::timeout;

const LOOPBACK: IpAddr = IpAddr::V4(Ipv4Addr::LOCALHOST);
/// A connection to this machine is accepted or refused long before that.
const PROBE_TIMEOUT: Duration = Duration::from_secs(5);
/// A command is not held up for long just to name its broker in the activity log.
const LABEL_TIMEOUT: Duration = Duration::from_secs(2);

/// The flags of a command line that can select a broker.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct TargetFlags {
    /// Whether `--data` was given.
    pub has_data: bool,
    /// `--host`.
    pub host: Option<IpAddr>,
    /// `--port`.
    pub port: Option<u16>,
    /// Whether `--ui-port` or `--ui-host` was given.
    pub has_ui_address: bool,
}

impl TargetFlags {
    /// Returns the database to work on. `configured` is the one that a broker started with the same command line would open.
    pub(crate) async fn resolve(
        self,
        configured: PathBuf,
        lookup: &impl Fn(&str) -> Option<String>,
    ) -> Result<PathBuf, Error> {
        let env_host = lookup("HOST").and_then(|host| parse_host("HOST", &host).ok());
        let env_port = lookup("TCP_PORT").and_then(|port| parse_port("TCP_PORT", &port).ok()).filter(|port| *port != 0);
        let host = self.host.or(env_host).unwrap_or(LOOPBACK);
        if self.host.is_some() && !is_local(host) {
            let message =
                format!("--host {host} is not this machine. Run the command on the machine that has the data.");
            return Err(Error::Target(message));
        }
        let names_other_host = self.host.is_some_and(|host| host != LOOPBACK && !host.is_unspecified());
        let port = self.port.or_else(|| (names_other_host && !self.has_data).then(|| env_port.unwrap_or(PORT_DEFAULT)));
        let has_data = self.has_data || matches!(data_file(lookup), Ok(Some(_)));
        match port.map(|port| SocketAddr::new(host, port)) {
            Some(address) if self.has_data => check_agreement(configured, address).await,
            Some(address) => find(address).await?.ok_or(Error::NoBroker(address)),
            None if has_data => Ok(configured),
            None if self.has_ui_address => {
                Err(Error::Target("--ui-port and --ui-host do not select a broker. Use --port or --data.".to_owned()))
            }
            None => match env_port {
                Some(port) => by_environment(configured, SocketAddr::new(host, port)).await,
                None => Ok(configured),
            },
        }
    }
}

/// Accepts `--data` with `--port` if both name the same broker, or if neither is in use: scripts pass the flags that they
/// start the broker with.
async fn check_agreement(database: PathBuf, address: SocketAddr) -> Result<PathBuf, Error> {
    let conflict = |fact: String| {
        Error::Target(format!("--port and --data name different brokers: {fact}. Pass only one of them."))
    };
    if address.port() == 0 {
        return Ok(database);
    }
    match find(address).await? {
        Some(found) if found == database || is_same_file(&found, &database) => Ok(database),
        Some(found) => Err(conflict(format!("the broker on {address} uses {}", found.display()))),
        None if onceover_store::is_in_use(&database) => Err(conflict(not_on(&database, address))),
        None if is_local(address.ip()) && is_listening(address).await => {
            Err(conflict(format!("the program on {address} does not use {}", database.display())))
        }
        None => Ok(database),
    }
}

/// Prefers the broker on `TCP_PORT`. Without one, the default database is meant, unless its broker runs on another port.
async fn by_environment(database: PathBuf, address: SocketAddr) -> Result<PathBuf, Error> {
    if let Some(found) = find(address).await? {
        return Ok(found);
    }
    match Client::connect(&database).await? {
        Some(Client { address: Some(other), .. }) if other.port() != address.port() => Err(Error::Target(format!(
            "TCP_PORT is {}, but {}. Select a broker with --port or --data.",
            address.port(),
            not_on(&database, address)
        ))),
        None if is_onceover(address).await => Err(Error::Target(format!(
            "TCP_PORT names the broker on {address}, whose database cannot be found. Select a database with --data."
        ))),
        Some(_) | None => Ok(database),
    }
}

/// Recognizes a broker that has no local socket here, such as one in a container. Only Onceover has rules.
async fn is_onceover(address: SocketAddr) -> bool {
    let rules =
        async { onceover_connect::open_rules(&onceover_connect::ServerUrl::broker(address)).await?.rules().await };
    is_local(address.ip()) && matches!(timeout(PROBE_TIMEOUT, rules).await, Ok(Ok(_)))
}

fn not_on(database: &Path, address: SocketAddr) -> String {
    format!("the broker that uses {} is not listening on {address}", database.display())
}

/// Returns the addresses that a broker on this machine may listen on, if clients reach it at `address`.
pub(crate) fn listening_addresses(address: SocketAddr) -> Vec<SocketAddr> {
    let host = address.ip();
    // A broker on 127.0.0.1 also serves ::1.
    let loopback = (host.is_unspecified() || host == Ipv6Addr::LOCALHOST).then_some(LOOPBACK);
    let wildcards = [IpAddr::V4(Ipv4Addr::UNSPECIFIED), IpAddr::V6(Ipv6Addr::UNSPECIFIED)];
    let hosts = [host].into_iter().chain(loopback).chain(wildcards.into_iter().filter(|_| is_local(host)));
    hosts.map(|host| SocketAddr::new(host, address.port())).collect()
}

/// Returns the database that the broker at a loopback address says it uses. The claim is not verified, so use it only as a label.
pub async fn database_label(address: SocketAddr) -> Option<PathBuf> {
    for candidate in listening_addresses(address) {
        if let Some(database) = timeout(LABEL_TIMEOUT, announced_database(candidate)).await.ok()?.ok()? {
            return Some(database);
        }
    }
    None
}

/// Returns the database of the broker that a client would reach at `address`.
async fn find(address: SocketAddr) -> Result<Option<PathBuf>, Error> {
    for candidate in listening_addresses(address) {
        if let Some(database) = find_database(candidate).await? {
            return Ok(Some(database));
        }
    }
    Ok(None)
}

/// Only an address of this machine can be bound.
fn is_local(host: IpAddr) -> bool {
    host.is_loopback() || host.is_unspecified() || UdpSocket::bind((host, 0)).is_ok()
}

async fn is_listening(mut address: SocketAddr) -> bool {
    if address.ip().is_unspecified() {
        address.set_ip(LOOPBACK);
    }
    // A timeout means a listener whose backlog is full.
    !matches!(timeout(PROBE_TIMEOUT, TcpStream::connect(address)).await, Ok(Err(_)))
}
