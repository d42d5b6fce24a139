//! Server addresses as users type or paste them.
//!
//! Text that is not fully understood is rejected, because the unread part may be what asks for TLS. Errors never quote the text,
//! because it may contain a password.

mod parse;
mod pasted;

use onceover_backend::{Error, ErrorKind};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use std::fmt;
use std::net::SocketAddr;

/// Characters that are percent-encoded in a displayed user name or socket path.
const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'_').remove(b'.');
const ESCAPED_IN_PATH: &AsciiSet = &ESCAPED.remove(b'/');

/// A parsed address. `Display` and `Debug` omit the password; the displayed text parses to the same server, user and TLS mode.
#[derive(Clone, PartialEq, Eq)]
pub struct ServerUrl {
    pub(crate) server: Server,
    pub(crate) user: Option<String>,
    /// The Redis password or the bunqueue token.
    pub(crate) password: Option<String>,
    pub(crate) database: Option<u32>,
    /// The master name, if the server is a Redis Sentinel.
    pub(crate) master: Option<String>,
    /// Whether the text had a scheme. Saved connections are identified by the displayed text, so `host:6379` stays as typed.
    has_scheme: bool,
}

/// The protocol and location of a server.
#[derive(Clone, PartialEq, Eq)]
pub(crate) enum Server {
    /// Redis or Valkey over TCP.
    Redis { at: HostPort, tls: bool },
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
    #[error("the scheme is not supported. Use redis://, rediss:// (TLS), bunqueue://, an onceoverd link or HOST:PORT.")]
    Scheme,
    #[error("the text contains more than one address or other settings. Enter only the URL, with rediss:// for TLS.")]
    ExtraText,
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
    #[error("an option is not supported. The options are db, username, password and tls=true.")]
    UnknownOption,
    #[error("a redis-cli argument is not supported. The arguments are -u, -h, -p, -s, -n, -a, --user and --tls.")]
    CliArgument,
    #[error("redis-cli certificate options are not supported. Remove them, and set SSL_CERT_FILE to trust a CA.")]
    CliCertificate,
    #[error("TLS is not supported for bunqueue addresses or Unix sockets, so no connection was made.")]
    TlsUnsupported,
    #[error("the link requires TLS but starts with http://. Use https://.")]
    PlainLink,
}

impl ServerUrl {
    /// Parses a URL, `HOST:PORT`, a line from a configuration file or a `redis-cli` command. Empty text means Redis on localhost.
    pub fn parse(text: &str) -> Result<ServerUrl, AddressError> {
        pasted::parse(text)
    }

    /// Returns the address of a broker's client port.
    pub fn broker(socket: SocketAddr) -> ServerUrl {
        ServerUrl::new(Server::Bunqueue(HostPort { host: socket.ip().to_string(), port: Some(socket.port()) }))
    }

    /// Uses this password or token unless the address has one. A link always uses its own token.
    #[must_use]
    pub fn or_password(self, password: Option<String>) -> ServerUrl {
        ServerUrl { password: self.password.or(password), ..self }
    }

    /// Uses this port unless the address has one. Returns whether the address now has this port.
    pub fn default_port(&mut self, port: u16) -> bool {
        match &mut self.server {
            Server::Redis { at, .. } | Server::Bunqueue(at) => *at.port.get_or_insert(port) == port,
            Server::Link(url) => url.port_or_known_default() == Some(port),
            Server::RedisSocket(_) => false,
        }
    }

    /// Returns whether the address names this host. Ignores case and brackets, and treats `localhost` as `127.0.0.1`.
    pub fn has_host(&self, host: &str) -> bool {
        let actual = match &self.server {
            Server::Redis { at, .. } | Server::Bunqueue(at) => Some(at.host.as_str()),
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
            _ => self.password.is_some(),
        }
    }

    fn new(server: Server) -> ServerUrl {
        ServerUrl { server, user: None, password: None, database: None, master: None, has_scheme: true }
    }

    fn require_tls(&mut self) -> Result<(), AddressError> {
        let Server::Redis { tls, .. } = &mut self.server else { return Err(AddressError::TlsUnsupported) };
        (*tls, self.has_scheme) = (true, true);
        Ok(())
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
        let before_database = match &self.server {
            Server::Link(url) => return write!(out, "{}/", url.origin().ascii_serialization()),
            Server::Bunqueue(at) => return write!(out, "bunqueue://{at}"),
            Server::RedisSocket(path) => {
                write!(out, "unix://{user}{}", utf8_percent_encode(path, ESCAPED_IN_PATH))?;
                "?db="
            }
            Server::Redis { at, tls } => {
                if self.has_scheme {
                    out.write_str(if *tls { "rediss://" } else { "redis://" })?;
                }
                write!(out, "{user}{at}")?;
                "/"
            }
        };
        if let Some(database) = self.database {
            write!(out, "{before_database}{database}")?;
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
