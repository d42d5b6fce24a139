//! Splits an address into the fields of a connection form, and changes one field at a time.

use super::{AddressError, HostPort, Server, ServerUrl, link_field, parse};
use crate::{BROKER_PORT, REDIS_PORT};
use onceover_tls::TlsOptions;
use percent_encoding::{AsciiSet, CONTROLS, utf8_percent_encode};
use std::net::{IpAddr, Ipv4Addr, SocketAddr};

/// Characters that would end a value in a link's fragment.
const FRAGMENT_SEPARATORS: &AsciiSet = &CONTROLS.add(b',').add(b'&');

/// The protocol that an address names.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Protocol {
    Redis,
    /// The TCP protocol that bunqueue and Onceover share.
    Broker,
    /// Onceover's HTTP API.
    Http,
}

/// The credentials of an address. Has no `Debug`, so that it cannot be logged.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct Secrets {
    /// A Redis password, a bunqueue token or the token of a link.
    pub password: Option<String>,
    pub sentinel_password: Option<String>,
}

impl Secrets {
    /// Fills in the missing values from `other`.
    #[must_use]
    pub fn or(self, other: Secrets) -> Secrets {
        Secrets {
            password: self.password.or(other.password),
            sentinel_password: self.sentinel_password.or(other.sentinel_password),
        }
    }

    pub fn is_empty(&self) -> bool {
        *self == Secrets::default()
    }
}

impl ServerUrl {
    pub fn protocol(&self) -> Protocol {
        match self.server {
            Server::Redis(_) | Server::RedisSocket(_) => Protocol::Redis,
            Server::Bunqueue(_) => Protocol::Broker,
            Server::Link(_) => Protocol::Http,
        }
    }

    /// Returns whether the text was only `HOST:PORT`, which does not say what kind of server listens there.
    pub fn is_bare(&self) -> bool {
        let has_redis_settings = self.user.is_some()
            || self.database.is_some()
            || self.master.is_some()
            || self.sentinel_user.is_some()
            || !self.nat.is_empty();
        matches!(self.server, Server::Redis(_)) && !self.has_scheme && !has_redis_settings
    }

    /// Returns `HOST:PORT`, or the path of a Unix socket.
    pub fn location(&self) -> String {
        match &self.server {
            Server::RedisSocket(path) => path.clone(),
            _ => self.host_port().map(|at| at.to_string()).unwrap_or_default(),
        }
    }

    /// Returns the location, followed by the Redis database number unless that is 0.
    pub fn location_with_database(&self) -> String {
        match (self.database, &self.server) {
            (None | Some(0), _) => self.location(),
            (Some(database), Server::RedisSocket(path)) => format!("{path}?db={database}"),
            (Some(database), _) => format!("{}/{database}", self.location()),
        }
    }

    /// Returns the address without secrets and without the TLS options, which have form fields of their own.
    pub fn without_tls_options(&self) -> String {
        ServerUrl { tls: self.tls.as_ref().map(|_| TlsOptions::default()), ..self.clone() }.to_string()
    }

    /// Identifies the recipient of a password. It changes with the host, port, user or protocol, and when TLS or its verification is
    /// turned off. It does not change with the database or the certificate files.
    pub fn login_scope(&self) -> String {
        let security = self.tls.as_ref().map_or("plain", |tls| if tls.insecure { "unverified" } else { "tls" });
        let nat = self.nat.iter().map(|(announced, reachable)| format!("{announced}={reachable}"));
        let names = [&self.user, &self.master, &self.sentinel_user].map(|name| name.clone().unwrap_or_default());
        let protocol = match self.protocol() {
            Protocol::Redis => "redis",
            Protocol::Broker => "bunqueue",
            Protocol::Http => "http",
        };
        let parts = [protocol.to_owned(), security.to_owned(), self.location(), self.base_path().to_owned()];
        parts.into_iter().chain(names).chain(nat).collect::<Vec<_>>().join("\n")
    }

    /// Returns whether both addresses lead to the same queues, regardless of the user, TLS and spelling.
    pub fn is_same_server(&self, other: &ServerUrl) -> bool {
        self.normalized() == other.normalized()
    }

    /// Returns the server's address in one spelling and without credentials, and the database.
    pub fn normalized(&self) -> (String, i64) {
        let location = match self.host_port() {
            Some(at) => HostPort { host: at.host.to_lowercase().replace("localhost", "127.0.0.1"), ..at }.to_string(),
            None => self.location(),
        };
        let scheme = match self.protocol() {
            Protocol::Redis => "redis",
            Protocol::Broker => "bunqueue",
            Protocol::Http => "http",
        };
        let master = self.master.as_deref().unwrap_or_default();
        (format!("{scheme}://{location}{}#{master}", self.base_path()), self.database.unwrap_or(0).into())
    }

    /// Returns the socket address of a broker's client port if it is on this machine.
    pub fn loopback_broker(&self) -> Option<SocketAddr> {
        let HostPort { host, port } = self.host_port().filter(|_| self.protocol() == Protocol::Broker)?;
        let ip: IpAddr =
            if host.eq_ignore_ascii_case("localhost") { Ipv4Addr::LOCALHOST.into() } else { host.parse().ok()? };
        (ip.is_loopback() || ip.is_unspecified()).then_some(SocketAddr::new(ip, port?))
    }

    pub fn secrets(&self) -> Secrets {
        let token = self.link_value("token").map(str::to_owned);
        Secrets { password: token.or(self.password.clone()), sentinel_password: self.sentinel_password.clone() }
    }

    /// Replaces all credentials.
    #[must_use]
    pub fn with_secrets(self, secrets: Secrets) -> ServerUrl {
        let fingerprint = self.fingerprint().map(str::to_owned);
        let url = self.with_fragment(fingerprint.as_deref());
        ServerUrl { password: secrets.password, sentinel_password: secrets.sentinel_password, ..url }
    }

    /// Returns the certificate fingerprint that a link pins.
    pub fn fingerprint(&self) -> Option<&str> {
        self.link_value("cert")
    }

    /// Pins this certificate if the address is an HTTPS link that pins none.
    #[must_use]
    pub fn or_fingerprint(self, fingerprint: Option<&str>) -> ServerUrl {
        if fingerprint.is_none() || self.fingerprint().is_some() || self.tls.is_none() {
            return self;
        }
        let password = self.secrets().password;
        ServerUrl { password, ..self.with_fragment(fingerprint) }
    }

    /// Returns whether the address names a Sentinel user but lacks that user's password.
    pub fn lacks_sentinel_password(&self) -> bool {
        self.sentinel_user.is_some() && self.sentinel_password.is_none()
    }

    /// Returns the address of the same host and port for another protocol. Settings that only the old protocol has are dropped.
    pub fn with_protocol(self, protocol: Protocol) -> Result<ServerUrl, AddressError> {
        if protocol == self.protocol() {
            return Ok(self);
        }
        let at = match &self.server {
            Server::Redis(at) | Server::Bunqueue(at) => at.clone(),
            _ => self.host_port().ok_or(AddressError::SocketProtocol)?,
        };
        let url = match protocol {
            Protocol::Redis => ServerUrl::new(Server::Redis(at)),
            Protocol::Broker => ServerUrl::new(Server::Bunqueue(at)),
            Protocol::Http => parse::address(&format!("http://{at}"))?,
        };
        ServerUrl { password: self.secrets().password, ..url }.with_tls(self.tls)
    }

    /// Turns TLS on with exactly these options, or turns it off.
    pub fn with_tls(mut self, tls: Option<TlsOptions>) -> Result<ServerUrl, AddressError> {
        if tls.is_none() {
            self = ServerUrl { password: self.secrets().password, ..self.with_fragment(None) };
        }
        match &mut self.server {
            Server::RedisSocket(_) if tls.is_some() => return Err(AddressError::TlsUnsupported),
            Server::Link(link) => {
                link.set_scheme(if tls.is_some() { "https" } else { "http" }).map_err(|()| AddressError::Scheme)?;
            }
            _ => self.has_scheme |= tls.is_some(),
        }
        Ok(ServerUrl { tls, ..self })
    }

    /// Returns the host with its explicit or default port, or `None` for a Unix socket.
    pub(crate) fn host_port(&self) -> Option<HostPort> {
        let with_port = |at: &HostPort, port| Some(HostPort { host: at.host.clone(), port: at.port.or(Some(port)) });
        match &self.server {
            Server::Redis(at) => with_port(at, REDIS_PORT),
            Server::Bunqueue(at) => with_port(at, BROKER_PORT),
            Server::Link(link) => {
                let host = link.host_str()?.trim_matches(['[', ']']).to_owned();
                Some(HostPort { host, port: link.port_or_known_default() })
            }
            Server::RedisSocket(_) => None,
        }
    }

    fn base_path(&self) -> &str {
        if let Server::Link(link) = &self.server { onceover_backend_bunqueue::base_path(link) } else { "" }
    }

    fn link_value(&self, name: &str) -> Option<&str> {
        let Server::Link(link) = &self.server else { return None };
        link_field(link, name).filter(|value| !value.is_empty())
    }

    /// Leaves only this fingerprint in a link's fragment.
    fn with_fragment(mut self, fingerprint: Option<&str>) -> ServerUrl {
        if let Server::Link(link) = &mut self.server {
            let field = |value| format!("cert={}", utf8_percent_encode(value, FRAGMENT_SEPARATORS));
            link.set_fragment(fingerprint.map(field).as_deref());
        }
        self
    }
}

#[cfg(test)]
#[path = "fields_tests.rs"]
mod fields_tests;
