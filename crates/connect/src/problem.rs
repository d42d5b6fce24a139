//! Explains why a connection failed, in terms of the connection form. The backends' own errors name flags and environment variables.

use crate::{Protocol, ServerUrl};
use onceover_backend::{Error, ErrorKind};
use onceover_tls::rustls::CertificateError;
use onceover_tls::{OptionError, TlsOption, TlsOptions};

/// The part of an address that has to change.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Field {
    Url,
    ServerType,
    Password,
    SentinelPassword,
    Tls,
    CaFile,
    CertFile,
    KeyFile,
    ServerName,
}

/// A reason why an address does not work.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Problem {
    pub field: Field,
    /// The cause and the fix. Never contains a password.
    pub message: String,
}

impl Problem {
    pub(crate) fn new(field: Field, message: impl Into<String>) -> Problem {
        Problem { field, message: message.into() }
    }

    /// Explains an error of [`open`](crate::open) for a server that [`detect`](crate::detect()) has reached.
    pub fn of_login(url: &ServerUrl, error: &Error) -> Problem {
        let (at, has_password) = (url.location(), url.secrets().password.is_some());
        if url.lacks_sentinel_password() {
            return Problem::new(Field::SentinelPassword, "The URL names a Sentinel user. Enter that user's password.");
        }
        let message = match (url.protocol(), has_password) {
            (Protocol::Http, false) => {
                format!(
                    "The link to {at} needs a token. Paste the full link that onceoverd printed, or enter its token as the password."
                )
            }
            _ if error.kind != ErrorKind::Unauthenticated => return Problem::new(Field::Url, &error.message),
            (Protocol::Redis, true) => error.message.clone(),
            (Protocol::Redis, false) => format!("{at} requires a password."),
            (Protocol::Broker, false) => format!("{at} requires a token. Enter it as the password."),
            (Protocol::Broker, true) => format!("{at} rejected the token. Enter one of the server's AUTH_TOKENS."),
            (Protocol::Http, true) => format!("{at} rejected the token. Copy the link from onceoverd again."),
        };
        Problem::new(Field::Password, message)
    }

    /// Explains TLS options that cannot be loaded.
    pub(crate) fn of_tls_options(options: &TlsOptions, error: OptionError) -> Problem {
        let field = match error.option {
            TlsOption::CaCert => Field::CaFile,
            TlsOption::Cert => Field::CertFile,
            TlsOption::Key => Field::KeyFile,
            TlsOption::Sni if options.sni.is_some() => Field::ServerName,
            TlsOption::Sni => Field::Url,
        };
        Problem::new(field, error.cause)
    }

    /// Explains why the server's certificate was rejected.
    pub(crate) fn of_certificate(url: &ServerUrl, error: &CertificateError) -> Problem {
        let (field, cause) = match error {
            _ if url.fingerprint().is_some() => {
                (Field::Url, "is not the one in the link. Copy the link from onceoverd again.".to_owned())
            }
            CertificateError::UnknownIssuer | CertificateError::BadSignature => (
                Field::CaFile,
                "is not signed by a trusted CA. Choose its CA file, or the certificate itself if it is self-signed."
                    .to_owned(),
            ),
            CertificateError::NotValidForNameContext { expected, presented } if !presented.is_empty() => (
                Field::ServerName,
                format!(
                    "is for {}, not for {}. Enter the expected server name.",
                    presented.join(", "),
                    expected.to_str()
                ),
            ),
            CertificateError::NotValidForNameContext { .. } => {
                (Field::Tls, "contains no host name. Replace it, or skip verification.".to_owned())
            }
            CertificateError::Expired | CertificateError::ExpiredContext { .. } => {
                (Field::Tls, "has expired. Renew it, or skip verification.".to_owned())
            }
            CertificateError::NotValidYet | CertificateError::NotValidYetContext { .. } => {
                (Field::Tls, "is not valid yet. Check the clock of this machine.".to_owned())
            }
            other => (Field::Tls, format!("was rejected: {other}.")),
        };
        Problem::new(field, format!("The TLS certificate of {} {cause}", url.location()))
    }

    /// Explains a connection that was closed after the server had asked for a client certificate.
    pub(crate) fn of_client_certificate(url: &ServerUrl) -> Problem {
        let cause = match url.tls().and_then(|tls| tls.cert.as_ref()) {
            None => "requires a client certificate. Choose the certificate and its key.",
            Some(_) => {
                "rejected the client certificate. Check that it has not expired and that the server trusts its CA."
            }
        };
        Problem::new(Field::CertFile, format!("{} {cause}", url.location()))
    }
}
