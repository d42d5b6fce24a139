//! The settings for connecting to a broker.

use crate::link::Link;

/// The location of a broker, and the token for it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Address {
    /// The TCP port for clients.
    Clients {
        /// Host and port.
        at: String,
        /// Required if the broker sets `AUTH_TOKENS`.
        token: Option<String>,
    },
    /// The HTTP API of an Onceover.
    Http(Link),
}

impl Address {
    /// Returns the location without the token.
    #[must_use]
    pub fn endpoint(&self) -> String {
        match self {
            Address::Clients { at, .. } => at.clone(),
            Address::Http(link) => link.endpoint(),
        }
    }
}
