//! Server addresses as users type or paste them.
//!
//! Text that is not fully understood is rejected, because the unread part may be what asks for TLS. Errors never quote the text,
//! because it may contain a password.

mod fields;
mod options;
mod parse;
mod pasted;

pub use fields::{Protocol, Secrets};

use onceover_backend::{Error, ErrorKind};
use onceover_tls::TlsOptions;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use std::fmt;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};

/// Characters that are percent-encoded in a displayed user name or socket path.
const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'_').remove(b'.');
const ESCAPED_IN_PATH: &AsciiSet = &ESCAPED.remove(b'/');

/// A parsed address. `Display` and `Debug` omit the password; the displayed text parses to the same server, user and options.
#[derive(Clone, PartialEq, Eq)]
pub struct ServerUrl {
    pub(crate) server: Server,
    pub(crate) user: Option<String>,
    /// The Redis password or the bunqueue token.
    pub(crate) password: Option<String>,
    pub(crate) database: Option<u32>,
    /// The master name, if the server is a Redis Sentinel.
    pub(crate) master: Option<String>,
    /// `None` connects without TLS.
    pub(crate) tls: Option<TlsOptions>,
    pub(crate) sentinel_user: Option<String>,
    pub(crate) sentinel_password: Option<String>,
    /// Pairs of an address that a cluster or Sentinel announces and the address at which that server can be reached.
    pub(crate) nat: Vec<(HostPort, HostPort)>,
    /// Whether this is the broker on this machine, which the user selected without an address.
    pub(crate) is_loopback_broker: bool,
    /// Whether the text had a scheme. Saved connections are identified by the displayed text, so `host:6379` stays as typed.
    has_scheme: bool,
}

/// The protocol and location of a server.
#[derive(Clone, PartialEq, Eq)]
pub(crate) enum Server {
    /// Redis or Valkey over TCP.
    Redis(HostPort),
    /// Redis or Valkey at the path of a Unix socket.
    RedisSocket(String),
    /// The client port of a bunqueue or Onceover broker.
    Bunqueue(HostPort),
    /// The link that `onceoverd` prints, including its token.
    Link(url::Url),
}

/// A host with an optional port.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct HostPort {
    /// A host name or an IP address, without brackets.
    pub host: String,
    /// `None` means the protocol's default port.
    pub port: Option<u16>,
}

/// Why a text is not a usable address.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[expect(missing_docs, reason = "each variant is described by its message")]
pub enum AddressError {
    #[error("the address is empty. If it comes from a variable, check that the variable is set.")]
    Empty,
    #[error(
        "the scheme is not supported. Use redis://, rediss:// (TLS), bunqueue://, bunqueues:// (TLS), an onceoverd link or HOST:PORT."
    )]
    Scheme,
    #[error("Onceover cannot read a PostgreSQL database. {}", crate::postgres::ADVICE)]
    Postgres,
    #[error("the text contains more than one address or other settings. Enter only the URL, with rediss:// for TLS.")]
    ExtraText,
    #[error(
        "the text lists several hosts. Enter one cluster node or one Sentinel, as in redis://HOST:PORT#NAME. The others are discovered."
    )]
    SeveralHosts,
    #[error(
        "the text contains an unexpanded variable. Replace it with its value, or let the shell expand it in double quotes."
    )]
    Variable,
    #[error(
        "the text is a setting other than the address. Enter the URL, as in redis://USER:PASSWORD@HOST:PORT/DATABASE."
    )]
    OtherSetting,
    #[error("a quote is not closed. Copy the whole address, or remove the quotes.")]
    Quote,
    #[error("an IPv6 address must be in brackets, as in redis://[::1]:6379.")]
    Ipv6,
    #[error("the host name is missing or not valid. The format is redis://USER:PASSWORD@HOST:PORT/DATABASE.")]
    Host,
    #[error("the port must be a number from 1 to 65535. The format is redis://USER:PASSWORD@HOST:PORT/DATABASE.")]
    Port,
    #[error("the database must be a number, as in redis://HOST:PORT/2.")]
    Database,
    #[error("the Sentinel master name after # is not valid. Put options before it: redis://HOST?db=2#NAME.")]
    Master,
    #[error("the end of the password is unclear. Percent-encode its special characters: %40 for @, %3F for ?.")]
    Credentials,
    #[error(
        "an option is not supported. The options are db, username, password, tls, cacert, cert, key, sni, insecure, sentinelUsername, sentinelPassword and nat."
    )]
    UnknownOption,
    #[error(
        "a redis-cli argument is not supported. The arguments are -u, -h, -p, -s, -n, -a, --user, --tls, --cacert, --cert, --key, --sni and --insecure."
    )]
    CliArgument,
    #[error("cacert, cert, key and sni each need a value, as in ?cacert=/etc/ssl/ca.pem.")]
    EmptyTlsOption,
    #[error("nat must map one address to another, as in ?nat=10.0.0.1:6379=localhost:7001.")]
    Nat,
    #[error("TLS is not supported for Unix sockets, so no connection was made.")]
    TlsUnsupported,
    #[error("Sentinel schemes are not supported. Enter one Sentinel as redis://:PASSWORD@HOST:26379/DATABASE#NAME.")]
    SentinelScheme,
    #[error("TLS options must come before the # in a link, as in https://HOST:PORT/?cacert=FILE#token=TOKEN.")]
    LinkOption,
    #[error("the link requires TLS but starts with http://. Use https://.")]
    PlainLink,
    #[error("only Redis can be reached through a Unix socket. For bunqueue or Onceover, enter HOST:PORT.")]
    SocketProtocol,
}

impl ServerUrl {
    /// Parses a URL, `HOST:PORT`, a line from a configuration file or a `redis-cli` command.
    pub fn parse(text: &str) -> Result<ServerUrl, AddressError> {
        pasted::parse(text)
    }

    /// Returns the address of a broker's client port.
    pub fn broker(socket: SocketAddr) -> ServerUrl {
        let (ip, port) = (socket.ip(), Some(socket.port()));
        let url = ServerUrl::new(Server::Bunqueue(HostPort { host: ip.to_string(), port }));
        ServerUrl { is_loopback_broker: ip.is_loopback() || ip.is_unspecified(), ..url }
    }

    /// Uses this password or token unless the address has one.
    #[must_use]
    pub fn or_password(self, password: Option<String>) -> ServerUrl {
        ServerUrl { password: self.password.or(password), ..self }
    }

    /// Uses this password for a Sentinel itself, unless the address has one.
    #[must_use]
    pub fn or_sentinel_password(self, password: Option<String>) -> ServerUrl {
        ServerUrl { sentinel_password: self.sentinel_password.or(password), ..self }
    }

    /// Returns whether the server is a bunqueue or Onceover broker, and not Redis.
    pub fn is_broker(&self) -> bool {
        matches!(self.server, Server::Bunqueue(_) | Server::Link(_))
    }

    /// Returns the TLS options, or `None` if the address does not use TLS.
    pub fn tls(&self) -> Option<&TlsOptions> {
        self.tls.as_ref()
    }

    /// Turns TLS on. The options that are set replace those in the address.
    pub fn use_tls(&mut self, options: TlsOptions) -> Result<(), AddressError> {
        let own = self.require_tls()?;
        *own = TlsOptions {
            cacert: options.cacert.or(own.cacert.take()),
            cert: options.cert.or(own.cert.take()),
            key: options.key.or(own.key.take()),
            sni: options.sni.or(own.sni.take()),
            insecure: options.insecure || own.insecure,
        };
        Ok(())
    }

    /// Uses this port unless the address has one. Returns whether the address now has this port.
    pub fn default_port(&mut self, port: u16) -> bool {
        match &mut self.server {
            Server::Redis(at) | Server::Bunqueue(at) => *at.port.get_or_insert(port) == port,
            Server::Link(url) => url.port_or_known_default() == Some(port),
            Server::RedisSocket(_) => false,
        }
    }

    /// Returns whether the address names this host. Ignores case and brackets, and treats `localhost` as `127.0.0.1`.
    pub fn has_host(&self, host: &str) -> bool {
        let actual = match &self.server {
            Server::Redis(at) | Server::Bunqueue(at) => Some(at.host.as_str()),
            Server::Link(url) => url.host_str(),
            Server::RedisSocket(_) => None,
        };
        let normalize = |host: &str| host.trim_matches(['[', ']']).to_lowercase().replace("localhost", "127.0.0.1");
        actual.map(normalize) == Some(normalize(host))
    }

    /// Returns the Redis password or the bunqueue token.
    pub fn password(&self) -> Option<&str> {
        self.password.as_deref()
    }

    /// Returns the complete URL, including its token, if the address is an `onceoverd` link.
    pub fn link(&self) -> Option<&str> {
        if let Server::Link(url) = &self.server { Some(url.as_str()) } else { None }
    }

    /// Returns whether the address contains a password or a token.
    #[must_use]
    pub fn has_secret(&self) -> bool {
        match &self.server {
            Server::Link(url) => url.fragment().is_some_and(|fragment| fragment.contains("token=")),
            _ => self.password.is_some() || self.sentinel_password.is_some(),
        }
    }

    /// Returns the command-line arguments that select this server, without its password or token.
    pub fn arguments(&self) -> Vec<String> {
        match &self.server {
            // Without an address, a command detects whether the local broker uses TLS.
            Server::Bunqueue(HostPort { host, port: Some(port) }) if self.is_loopback_broker && self.tls.is_none() => {
                let host = if host == "127.0.0.1" { Vec::new() } else { vec!["--host".to_owned(), host.clone()] };
                [host, vec!["--port".to_owned(), port.to_string()]].concat()
            }
            Server::Link(link) => {
                let fingerprint = link_field(link, "cert").map(|cert| format!("#cert={cert}")).unwrap_or_default();
                vec![format!("{self}{fingerprint}")]
            }
            _ => vec![self.to_string()],
        }
    }

    fn new(server: Server) -> ServerUrl {
        let is_https = matches!(&server, Server::Link(url) if url.scheme() == "https");
        ServerUrl {
            server,
            user: None,
            password: None,
            database: None,
            master: None,
            tls: is_https.then(TlsOptions::default),
            sentinel_user: None,
            sentinel_password: None,
            nat: Vec::new(),
            is_loopback_broker: false,
            has_scheme: true,
        }
    }

    fn require_tls(&mut self) -> Result<&mut TlsOptions, AddressError> {
        match self.server {
            Server::RedisSocket(_) => return Err(AddressError::TlsUnsupported),
            Server::Link(_) if self.tls.is_none() => return Err(AddressError::PlainLink),
            _ => self.has_scheme = true,
        }
        Ok(self.tls.get_or_insert_default())
    }

    /// Returns the options that are safe to display, as `NAME=VALUE`.
    fn public_options(&self) -> Vec<String> {
        let TlsOptions { cacert, cert, key, sni, insecure } = self.tls.clone().unwrap_or_default();
        let path = |path: Option<PathBuf>| path.as_deref().map(Path::to_string_lossy).map(String::from);
        let database = self.database.filter(|_| matches!(self.server, Server::RedisSocket(_)));
        let options = [
            ("db", database.map(|database| database.to_string())),
            ("cacert", path(cacert)),
            ("cert", path(cert)),
            ("key", path(key)),
            ("sni", sni),
            ("insecure", insecure.then(|| "true".to_owned())),
            ("sentinelUsername", self.sentinel_user.clone()),
        ];
        let encode = |(name, value): (&str, Option<String>)| {
            Some(format!("{name}={}", utf8_percent_encode(&value?, ESCAPED_IN_PATH)))
        };
        let nat = self.nat.iter().map(|(announced, reachable)| format!("nat={announced}={reachable}"));
        options.into_iter().filter_map(encode).chain(nat).collect()
    }
}

/// Returns a value from a link's fragment, which has the form `token=…,cert=…`.
pub(crate) fn link_field<'a>(link: &'a url::Url, name: &str) -> Option<&'a str> {
    link.fragment()?.split([',', '&']).find_map(|field| field.strip_prefix(name)?.strip_prefix('='))
}

impl fmt::Display for ServerUrl {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let user = self.user.as_ref().map(|user| format!("{}@", utf8_percent_encode(user, ESCAPED)));
        let user = user.unwrap_or_default();
        let secure = if self.tls.is_some() { "s" } else { "" };
        match &self.server {
            Server::Link(url) => {
                write!(out, "{}{}/", url.origin().ascii_serialization(), onceover_backend_bunqueue::base_path(url))?
            }
            Server::Bunqueue(at) => write!(out, "bunqueue{secure}://{at}")?,
            Server::RedisSocket(path) => write!(out, "unix://{user}{}", utf8_percent_encode(path, ESCAPED_IN_PATH))?,
            Server::Redis(at) => {
                if self.has_scheme {
                    write!(out, "redis{secure}://")?;
                }
                write!(out, "{user}{at}")?;
                self.database.iter().try_for_each(|database| write!(out, "/{database}"))?;
            }
        }
        for (index, option) in self.public_options().iter().enumerate() {
            write!(out, "{}{option}", if index == 0 { '?' } else { '&' })?;
        }
        self.master.iter().try_for_each(|master| write!(out, "#{master}"))
    }
}

impl fmt::Debug for ServerUrl {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, out)
    }
}

impl fmt::Display for HostPort {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.host.contains(':') {
            write!(out, "[{}]", self.host)?;
        } else {
            out.write_str(&self.host)?;
        }
        self.port.iter().try_for_each(|port| write!(out, ":{port}"))
    }
}

impl From<AddressError> for Error {
    fn from(error: AddressError) -> Error {
        Error::new(ErrorKind::InvalidInput, format!("Invalid address: {error}"))
    }
}

#[cfg(test)]
mod server_url_tests;
