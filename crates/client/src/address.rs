//! Where a broker is asked, as somebody types it.

use crate::link::Link;
use onceover_backend::{Error, HostPort, Server, ServerUrl};

/// The port for clients when an address names none.
const PORT_DEFAULT: u16 = 6789;

/// Where a broker is asked.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Address {
    /// The port for clients.
    Clients {
        /// Host and port.
        at: String,
        /// Needed where the broker has tokens.
        token: Option<String>,
    },
    /// The HTTP interface of an Onceover.
    Http(Link),
}

impl Address {
    /// Parses `bunqueue://TOKEN@HOST:PORT` or an `onceoverd` link, in any form that [`ServerUrl::parse`] accepts. Returns `None`
    /// for a valid Redis address.
    ///
    /// # Errors
    /// The text is not a valid address of any kind.
    #[must_use]
    pub fn parse(text: &str) -> Option<Result<Address, Error>> {
        let url = match ServerUrl::parse(text) {
            Ok(url) => url,
            Err(error) => return Some(Err(error.into())),
        };
        match url.server {
            Server::Bunqueue(at) => {
                let at = HostPort { port: at.port.or(Some(PORT_DEFAULT)), ..at }.to_string();
                Some(Ok(Address::Clients { at, token: url.password }))
            }
            Server::Link(_) => Some(Link::parse(text).map(Address::Http)),
            Server::Redis { .. } | Server::RedisSocket(_) => None,
        }
    }

    /// With this token, if it has none.
    #[must_use]
    pub fn or_token(self, other: Option<String>) -> Address {
        match self {
            Address::Clients { at, token } => Address::Clients { at, token: token.or(other) },
            Address::Http(link) => Address::Http(link),
        }
    }

    /// For people, without a secret.
    #[must_use]
    pub fn endpoint(&self) -> String {
        match self {
            Address::Clients { at, .. } => at.clone(),
            Address::Http(link) => link.endpoint(),
        }
    }
}

#[cfg(test)]
#[path = "address_tests.rs"]
mod address_tests;
