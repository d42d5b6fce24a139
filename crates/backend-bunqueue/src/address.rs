//! The settings for connecting to a broker.

use crate::link::Link;
use onceover_tls::TlsOptions;

/// The location of a broker, and the token for it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Address {
    /// The TCP port for clients.
    Clients {
        /// Host and port.
        at: String,
        /// Required if the broker sets `AUTH_TOKENS`.
        token: Option<String>,
        security: Security,
    },
    /// The HTTP API of an Onceover.
    Http(Link),
}

/// Whether a connection to the port for clients uses TLS.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Security {
    Plain,
    Tls(TlsOptions),
    /// Plain, unless the broker requires TLS. Its certificate is then not verified, which is no weaker than the plain connection.
    /// Only for the broker on this machine.
    Detect,
}

impl Address {
    /// Returns the address to try if the broker turns out to require TLS.
    pub(crate) fn with_detected_tls(&self) -> Option<Address> {
        let Address::Clients { at, token, security: Security::Detect } = self.clone() else { return None };
        Some(Address::Clients {
            at,
            token,
            security: Security::Tls(TlsOptions { insecure: true, ..TlsOptions::default() }),
        })
    }

    /// Returns the location without the token.
    #[must_use]
    pub fn endpoint(&self) -> String {
        match self {
            Address::Clients { at, .. } => at.clone(),
            Address::Http(link) => link.endpoint(),
        }
    }
}
