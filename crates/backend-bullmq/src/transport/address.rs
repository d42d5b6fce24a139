//! Redis addresses and credentials. The password is sent only to the server and never appears in text, errors or logs.

use onceover_backend::Error;
use onceover_tls::{TlsClient, TlsOptions};
use std::fmt;
use std::path::PathBuf;
use std::sync::Arc;

pub(crate) const LOCAL_TITLE: &str = "the local broker";

/// The settings for connecting to Redis.
pub struct Settings {
    pub endpoint: Endpoint,
    /// `None` connects without TLS.
    pub tls: Option<TlsOptions>,
    pub login: Login,
    pub database: u32,
    /// The master's name, if the endpoint is a Sentinel.
    pub master: Option<String>,
    /// The Sentinel's own credentials, if they differ from the primary's.
    pub sentinel_login: Login,
    /// Pairs of an endpoint that a cluster or Sentinel announces and the endpoint at which that server can be reached.
    pub nat: Vec<(Endpoint, Endpoint)>,
    /// Whether the endpoint is the private port of this process's own Redis server, which users never see.
    pub is_local: bool,
}

/// Credentials. A user without a password is sent with an empty one.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct Login {
    pub user: Option<String>,
    pub password: Option<String>,
}

/// Where a Redis server listens.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Endpoint {
    Tcp { host: String, port: u16 },
    Unix(PathBuf),
}

/// A Redis endpoint with its credentials. `Display` and `Debug` omit the credentials.
#[derive(Clone)]
pub struct Address {
    pub(crate) endpoint: Endpoint,
    pub(crate) tls: Option<TlsClient>,
    pub(crate) login: Login,
    /// Whether a cluster or Sentinel supplied this address, which may then be valid only in their network.
    pub(crate) is_announced: bool,
    pub(crate) is_local: bool,
    database: u32,
    nat: Arc<[(Endpoint, Endpoint)]>,
}

impl Address {
    /// Reads the certificate files that the settings name.
    pub(crate) fn new(settings: &Settings) -> Result<Address, Error> {
        let tls = settings.tls.as_ref().map(|options| TlsClient::new(options, &settings.endpoint.host(), None));
        Ok(Address {
            endpoint: settings.endpoint.clone(),
            tls: tls.transpose()?,
            login: settings.login.clone(),
            is_announced: false,
            is_local: settings.is_local,
            database: settings.database,
            nat: settings.nat.as_slice().into(),
        })
    }

    /// Returns the address of a server that this one announces, with the same credentials, database and TLS settings.
    pub(crate) fn announced(&self, host: &str, port: u16) -> Address {
        // A node that does not know its own host name omits it.
        let host = if matches!(host, "" | "?") { self.host() } else { host.trim_matches(['[', ']']).to_owned() };
        let announced = Endpoint::Tcp { host, port };
        let mapped = self.nat.iter().find(|(from, _)| *from == announced).map(|(_, to)| to.clone());
        Address { is_announced: mapped.is_none(), endpoint: mapped.unwrap_or(announced), ..self.clone() }
    }

    /// Returns this address as that of a Sentinel, which has no databases.
    pub(crate) fn as_sentinel(&self, login: Login) -> Address {
        Address { login, database: 0, ..self.clone() }
    }

    pub(crate) fn is_tls(&self) -> bool {
        self.tls.is_some()
    }

    pub(crate) fn database(&self) -> i64 {
        self.database.into()
    }

    pub(crate) fn host(&self) -> String {
        self.endpoint.host()
    }
}

impl Endpoint {
    /// Returns the host name or IP address, or the path of a Unix socket.
    fn host(&self) -> String {
        match self {
            Endpoint::Tcp { host, .. } => host.clone(),
            Endpoint::Unix(path) => path.display().to_string(),
        }
    }
}

impl fmt::Display for Endpoint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Endpoint::Tcp { host, port } if host.contains(':') => write!(f, "[{host}]:{port}"),
            Endpoint::Tcp { host, port } => write!(f, "{host}:{port}"),
            Endpoint::Unix(path) => write!(f, "{}", path.display()),
        }
    }
}

impl fmt::Display for Address {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.database {
            _ if self.is_local => f.write_str(LOCAL_TITLE),
            0 => write!(f, "{}", self.endpoint),
            database => write!(f, "{}/{database}", self.endpoint),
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
