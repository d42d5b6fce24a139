//! Whether others than this machine may use the interface, and by which way.

use onceover_broker::BrokerConfig;
use std::net::{IpAddr, Ipv4Addr};

/// How somebody comes in who is not on this machine.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Outside {
    /// Not at all.
    Closed,
    /// By TLS, with the certificate that clients of the broker see.
    Tls,
    /// By a proxy that speaks TLS with them, and plainly with us.
    Proxy,
}

/// What a start says about it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Wanted {
    /// Where to listen; none = where clients of the broker connect, if that is safe.
    pub host: Option<IpAddr>,
    /// Whether a proxy does TLS.
    pub behind_proxy: bool,
}

/// Where the interface listens, and who comes in there.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Opening {
    pub host: IpAddr,
    pub outside: Outside,
    /// Why nobody else comes in although the broker has clients elsewhere.
    pub closed_because: Option<Unsafe>,
}

/// What is missing before others than this machine may use the interface.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Unsafe {
    #[error(
        "Remote access to the HTTP API requires a token. Set AUTH_TOKENS, or remove --ui-host and \
         --behind-proxy."
    )]
    NoTokens,
    #[error(
        "Remote access to the HTTP API requires TLS. Set --tls-cert and --tls-key, or use --behind-proxy if a \
         reverse proxy terminates TLS."
    )]
    NoTls,
}

impl Default for Opening {
    fn default() -> Opening {
        Opening { host: Ipv4Addr::LOCALHOST.into(), outside: Outside::Closed, closed_because: None }
    }
}

impl Wanted {
    /// Where to listen beside this broker.
    ///
    /// # Errors
    /// Others were let in explicitly, and that is not safe.
    pub fn opening(self, broker: &BrokerConfig) -> Result<Opening, Unsafe> {
        let host = self.host.unwrap_or(broker.host);
        if host.is_loopback() && !self.behind_proxy {
            // Without --ui-host it stays where it always was, wherever on this machine clients connect.
            return Ok(Opening { host: self.host.unwrap_or(Opening::default().host), ..Opening::default() });
        }
        let safe = match () {
            () if broker.auth_tokens.is_empty() => Err(Unsafe::NoTokens),
            () if self.behind_proxy => Ok(Outside::Proxy),
            () if broker.tls.is_some() => Ok(Outside::Tls),
            () => Err(Unsafe::NoTls),
        };
        match safe {
            Ok(outside) => Ok(Opening { host, outside, closed_because: None }),
            Err(missing) if self.host.is_none() && !self.behind_proxy => {
                Ok(Opening { closed_because: Some(missing), ..Opening::default() })
            }
            Err(missing) => Err(missing),
        }
    }
}

#[cfg(test)]
#[path = "outside_tests.rs"]
mod outside_tests;
