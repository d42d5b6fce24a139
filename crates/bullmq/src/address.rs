//! Where a Redis server is. A password in it goes to the server and nowhere else: no text, error or log shows it.

use onceover_backend::{AddressError, Server, ServerUrl};
use redis::{ConnectionAddr, ConnectionInfo, IntoConnectionInfo, RedisConnectionInfo};
use std::fmt;

const DEFAULT_PORT: u16 = 6379;

/// A server and how to log in there.
#[derive(Clone)]
pub struct Address {
    pub(crate) info: ConnectionInfo,
    /// The master's name, if the address is that of a Sentinel.
    pub(crate) master: Option<String>,
}

impl Address {
    /// Parses a Redis address in any form that [`ServerUrl::parse`] accepts.
    ///
    /// # Errors
    /// The text is not valid, or is the address of another kind of server.
    pub fn parse(text: &str) -> Result<Address, AddressError> {
        let url = ServerUrl::parse(text)?;
        let server = match url.server {
            Server::Redis { at, tls: false } => ConnectionAddr::Tcp(at.host, at.port.unwrap_or(DEFAULT_PORT)),
            Server::Redis { at, tls: true } => {
                let port = at.port.unwrap_or(DEFAULT_PORT);
                ConnectionAddr::TcpTls { host: at.host, port, insecure: false, tls_params: None }
            }
            Server::RedisSocket(path) => ConnectionAddr::Unix(path.into()),
            Server::Bunqueue(_) | Server::Link(_) => return Err(AddressError::Scheme),
        };
        // To send the library's name (`CLIENT SETINFO`) would need a permission of its own.
        let login = RedisConnectionInfo::default().set_db(url.database.unwrap_or(0).into()).set_skip_set_lib_name();
        let login = url.user.iter().fold(login, RedisConnectionInfo::set_username);
        let login = url.password.iter().fold(login, RedisConnectionInfo::set_password);
        let info = server.into_connection_info().map_err(|_| AddressError::Host)?;
        Ok(Address { info: info.set_redis_settings(login), master: url.master })
    }

    /// Logs in with this password unless the address has one.
    #[must_use]
    pub fn or_password(self, password: &str) -> Address {
        let login = self.info.redis_settings().clone();
        if login.password().is_some() {
            return self;
        }
        Address { info: self.info.set_redis_settings(login.set_password(password)), ..self }
    }

    /// The same login at another server.
    pub(crate) fn at(&self, host: &str, port: u16) -> Address {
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

    /// The same server without a login. A Sentinel often has none where the servers behind it do.
    pub(crate) fn without_login(&self) -> Address {
        let login = RedisConnectionInfo::default().set_db(self.database()).set_skip_set_lib_name();
        Address { info: self.info.clone().set_redis_settings(login), master: self.master.clone() }
    }

    /// Whether the server is to speak TLS.
    pub(crate) fn is_tls(&self) -> bool {
        matches!(self.info.addr(), ConnectionAddr::TcpTls { .. })
    }

    /// The number of the database.
    pub(crate) fn database(&self) -> i64 {
        self.info.redis_settings().db()
    }

    /// The host's name or IP address.
    pub(crate) fn host(&self) -> String {
        match self.info.addr() {
            ConnectionAddr::Tcp(host, _) | ConnectionAddr::TcpTls { host, .. } => host.clone(),
            other => other.to_string(),
        }
    }
}

impl fmt::Display for Address {
    fn fmt(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.info.addr() {
            ConnectionAddr::Tcp(host, port) | ConnectionAddr::TcpTls { host, port, .. } if host.contains(':') => {
                write!(to, "[{host}]:{port}")?;
            }
            other => write!(to, "{other}")?,
        }
        match self.database() {
            0 => Ok(()),
            database => write!(to, "/{database}"),
        }
    }
}

impl fmt::Debug for Address {
    fn fmt(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, to)
    }
}

#[cfg(test)]
#[path = "address_tests.rs"]
mod address_tests;
