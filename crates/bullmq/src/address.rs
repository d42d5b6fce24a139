//! Redis addresses and credentials. The password is sent only to the server and never appears in text, errors or logs.

use onceover_backend::{Error, ErrorKind};
use redis::{ConnectionAddr, ConnectionInfo, IntoConnectionInfo, RedisConnectionInfo};
use std::fmt;
use std::path::PathBuf;

/// The settings for connecting to Redis.
pub struct Settings {
    pub endpoint: Endpoint,
    pub user: Option<String>,
    pub password: Option<String>,
    pub database: u32,
    /// The master's name, if the endpoint is a Sentinel.
    pub master: Option<String>,
}

/// Where a Redis server listens.
#[derive(Debug, PartialEq, Eq)]
pub enum Endpoint {
    Tcp { host: String, port: u16, tls: bool },
    Unix(PathBuf),
}

/// A Redis endpoint with its credentials. `Display` and `Debug` omit the credentials.
#[derive(Clone)]
pub struct Address {
    pub(crate) info: ConnectionInfo,
    /// The master's name, if this is a Sentinel address.
    pub(crate) master: Option<String>,
}

impl Address {
    pub(crate) fn new(settings: Settings) -> Result<Address, Error> {
        let server = match settings.endpoint {
            Endpoint::Tcp { host, port, tls: false } => ConnectionAddr::Tcp(host, port),
            Endpoint::Tcp { host, port, tls: true } => {
                ConnectionAddr::TcpTls { host, port, insecure: false, tls_params: None }
            }
            Endpoint::Unix(path) => ConnectionAddr::Unix(path),
        };
        // Sending the library name (`CLIENT SETINFO`) would need an extra permission.
        let login = RedisConnectionInfo::default().set_db(settings.database.into()).set_skip_set_lib_name();
        let login = settings.user.iter().fold(login, RedisConnectionInfo::set_username);
        let login = settings.password.iter().fold(login, RedisConnectionInfo::set_password);
        let info =
            server.into_connection_info().map_err(|error| Error::new(ErrorKind::InvalidInput, error.to_string()))?;
        Ok(Address { info: info.set_redis_settings(login), master: settings.master })
    }

    /// Returns the address of another server with the same credentials, database and TLS settings.
    pub(crate) fn with_host(&self, host: &str, port: u16) -> Address {
        let addr = match self.info.addr() {
            ConnectionAddr::TcpTls { insecure, tls_params, .. } => ConnectionAddr::TcpTls {
                host: host.to_owned(),
                port,
                insecure: *insecure,
                tls_params: tls_params.clone(),
            },
            _ => ConnectionAddr::Tcp(host.to_owned(), port),
        };
        Address { info: self.info.clone().set_addr(addr), master: None }
    }

    /// Returns this address without credentials. A Sentinel often requires none even if the servers it monitors do.
    pub(crate) fn without_login(&self) -> Address {
        let login = RedisConnectionInfo::default().set_db(self.database()).set_skip_set_lib_name();
        Address { info: self.info.clone().set_redis_settings(login), master: self.master.clone() }
    }

    pub(crate) fn is_tls(&self) -> bool {
        matches!(self.info.addr(), ConnectionAddr::TcpTls { .. })
    }

    pub(crate) fn database(&self) -> i64 {
        self.info.redis_settings().db()
    }

    /// Returns the host name or IP address, or the path of a Unix socket.
    pub(crate) fn host(&self) -> String {
        match self.info.addr() {
            ConnectionAddr::Tcp(host, _) | ConnectionAddr::TcpTls { host, .. } => host.clone(),
            other => other.to_string(),
        }
    }
}

impl fmt::Display for Address {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.info.addr() {
            ConnectionAddr::Tcp(host, port) | ConnectionAddr::TcpTls { host, port, .. } if host.contains(':') => {
                write!(f, "[{host}]:{port}")?;
            }
            other => write!(f, "{other}")?,
        }
        match self.database() {
            0 => Ok(()),
            database => write!(f, "/{database}"),
        }
    }
}

impl fmt::Debug for Address {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

#[cfg(test)]
#[path = "address_tests.rs"]
mod address_tests;
