//! Connects to the HTTP server that an `onceoverd` link names.

use crate::transport::{Dial, Stream};
use onceover_backend::{Error, ErrorKind};
use onceover_tls::{Fingerprint, TlsOptions};
use url::Url;

/// The URL and credentials of a remote Onceover's HTTP server.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Link {
    /// Only the scheme, host, port and [`base_path`].
    url: Url,
    pub token: String,
    /// A pinned certificate, which is trusted regardless of its issuer.
    cert: Option<Fingerprint>,
    tls: TlsOptions,
}

/// Returns the path under which a proxy serves the web UI at `url`, without a trailing slash. It is empty at the site's root.
#[must_use]
pub fn base_path(url: &Url) -> &str {
    url.path().strip_suffix("/index.html").unwrap_or(url.path()).trim_end_matches('/')
}

impl Link {
    /// Creates a link to the server at `url`. Fails if the token is missing or the certificate fingerprint is incomplete.
    pub fn new(url: &Url, token: Option<&str>, cert: Option<&str>, tls: TlsOptions) -> Result<Link, Error> {
        let invalid = |reason: &str| Error::new(ErrorKind::InvalidInput, format!("Invalid Onceover link: {reason}."));
        let no_token = "it has no token. Copy the full link that onceoverd printed, including #token=, or set AUTH_TOKENS. For Redis, use a redis:// address";
        let token = token.filter(|token| !token.is_empty()).ok_or_else(|| invalid(no_token))?.to_owned();
        let cert = cert.map(|cert| Fingerprint::parse(cert).ok_or_else(|| invalid("the value of cert= is incomplete")));
        let cert = cert.transpose()?;
        let (mut url, path) = (url.clone(), base_path(url).to_owned());
        url.set_fragment(None);
        url.set_query(None);
        url.set_path(&path);
        // These fail only for a URL without a host.
        let _ = (url.set_username(""), url.set_password(None));
        Ok(Link { url, token, cert, tls })
    }

    /// Returns the URL without the token.
    #[must_use]
    pub fn endpoint(&self) -> String {
        self.url.as_str().trim_end_matches('/').to_owned()
    }

    /// Returns the path that every request must start with, without a trailing slash.
    pub(crate) fn path(&self) -> &str {
        self.url.path().trim_end_matches('/')
    }

    /// Returns the value of the `Host` header.
    #[must_use]
    pub fn host(&self) -> String {
        let host = self.url.host_str().unwrap_or_default();
        self.url.port().map_or_else(|| host.to_owned(), |port| format!("{host}:{port}"))
    }

    /// Opens a connection, and verifies the certificate if the link uses HTTPS.
    pub async fn connect(&self) -> Result<Stream, Error> {
        let (host, port) =
            (self.url.host_str().unwrap_or_default(), self.url.port_or_known_default().unwrap_or_default());
        let tls = (self.url.scheme() == "https").then_some(&self.tls);
        let (at, name) = (format!("{host}:{port}"), self.endpoint());
        Dial { at: &at, name: &name, tls, pinned: self.cert, plain_scheme: "http" }.connect().await
    }
}
