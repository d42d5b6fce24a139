//! TLS for connections to Redis, bunqueue and Onceover servers: the options, the verification of certificates, and errors that name
//! the option that fixes them.

mod files;
mod fingerprint;
mod option_error;
mod verifier;

pub use files::read_certificates;
pub use fingerprint::Fingerprint;
pub use option_error::{OptionError, TlsOption};
pub use tokio_rustls::rustls;

use crate::verifier::Verifier;
use onceover_backend::{Error, ErrorKind};
use rustls::client::ResolvesClientCert;
use rustls::pki_types::ServerName;
use rustls::sign::CertifiedKey;
use rustls::{CertificateError, ClientConfig, SignatureScheme};
use std::io;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

/// The TLS options of a connection, named as in `redis-cli`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TlsOptions {
    /// A file or folder with the certificates to trust instead of the system's.
    pub cacert: Option<PathBuf>,
    /// The client's certificate chain.
    pub cert: Option<PathBuf>,
    /// The client's private key. Defaults to the file in `cert`.
    pub key: Option<PathBuf>,
    /// The name to send and to expect in the server's certificate, instead of the host.
    pub sni: Option<String>,
    /// Accepts any server certificate.
    pub insecure: bool,
}

/// A TLS configuration for one server, and for the servers that it redirects to.
#[derive(Clone)]
pub struct TlsClient {
    config: Arc<ClientConfig>,
    identity: Arc<Identity>,
    sni: Option<String>,
}

/// The client certificate, if there is one.
#[derive(Debug)]
struct Identity {
    key: Option<Arc<CertifiedKey>>,
    was_requested: AtomicBool,
}

impl TlsClient {
    /// Reads the files that the options name. A certificate for `host` is also accepted from other servers, because cluster nodes
    /// usually share one and announce only their IP addresses. The `pinned` certificate is accepted regardless of issuer and name.
    pub fn new(options: &TlsOptions, host: &str, pinned: Option<Fingerprint>) -> Result<TlsClient, OptionError> {
        #[expect(deprecated, reason = "the broker uses ring too")]
        let provider = Arc::new(rustls::crypto::ring::default_provider());
        let name = parse_name(options.sni.as_deref().unwrap_or(host))?;
        let trusted = match &options.cacert {
            Some(path) => read_certificates(path, TlsOption::CaCert)?,
            None if options.insecure => Vec::new(),
            None => rustls_native_certs::load_native_certs().certs,
        };
        let verifier = Verifier::new(trusted, name, pinned, options.insecure, &provider);
        let key = files::read_identity(options, &provider)?.map(Arc::new);
        let identity = Arc::new(Identity { key, was_requested: AtomicBool::new(false) });
        let config = ClientConfig::builder_with_provider(provider)
            .with_safe_default_protocol_versions()
            .expect("ring supports the default TLS versions")
            .dangerous()
            .with_custom_certificate_verifier(Arc::new(verifier))
            .with_client_cert_resolver(identity.clone());
        Ok(TlsClient { config: Arc::new(config), identity, sni: options.sni.clone() })
    }

    pub fn config(&self) -> Arc<ClientConfig> {
        Arc::clone(&self.config)
    }

    /// Returns the name to send to a host.
    pub fn server_name(&self, host: &str) -> Result<ServerName<'static>, OptionError> {
        parse_name(self.sni.as_deref().unwrap_or(host))
    }

    /// Explains a failed handshake. `plain_scheme` is the scheme to suggest if the server does not seem to use TLS.
    pub fn handshake_error(&self, error: &io::Error, server: &str, plain_scheme: &str) -> Error {
        let hint = format!("If the server does not use TLS, use {plain_scheme}://.");
        let (kind, message) = match error.get_ref().and_then(|cause| cause.downcast_ref()) {
            Some(rustls::Error::InvalidCertificate(problem)) => {
                (ErrorKind::Other, format!("The TLS certificate of {server} {}", describe(problem)))
            }
            Some(rustls::Error::InvalidMessage(_)) => {
                (ErrorKind::Other, format!("{server} does not support TLS. Use {plain_scheme}://."))
            }
            _ if matches!(error.kind(), io::ErrorKind::TimedOut | io::ErrorKind::WouldBlock) => {
                (ErrorKind::Unreachable, format!("The TLS connection to {server} timed out. {hint}"))
            }
            Some(cause) => (ErrorKind::Other, format!("The TLS handshake with {server} failed: {cause}.")),
            None => {
                (ErrorKind::Unreachable, format!("{server} closed the connection during the TLS handshake. {hint}"))
            }
        };
        self.client_certificate_error(server)
            .filter(|_| !is_certificate_error(error))
            .unwrap_or(Error::new(kind, message))
    }

    /// Explains a connection that closed before its first response, if the server asked for a client certificate. In TLS 1.3, a
    /// server rejects the client only after the handshake, and its alert is often lost.
    pub fn client_certificate_error(&self, server: &str) -> Option<Error> {
        let message = match self.identity.key {
            None => format!(
                "{server} asked for a client certificate and closed the connection. Pass one with --cert and --key, or add \
                 ?cert=FILE&key=FILE to the address."
            ),
            Some(_) => format!(
                "{server} closed the connection after receiving the client certificate. Check that the certificate has not \
                 expired and that the server trusts its CA."
            ),
        };
        self.identity.was_requested.load(Ordering::Relaxed).then(|| Error::new(ErrorKind::Unreachable, message))
    }
}

/// Returns whether a handshake failed because the server's certificate was rejected.
pub fn is_certificate_error(error: &io::Error) -> bool {
    matches!(error.get_ref().and_then(|cause| cause.downcast_ref()), Some(rustls::Error::InvalidCertificate(_)))
}

fn parse_name(name: &str) -> Result<ServerName<'static>, OptionError> {
    ServerName::try_from(name.trim_matches(['[', ']']).to_owned()).map_err(|_| OptionError {
        option: TlsOption::Sni,
        cause: format!("`{name}` is not a valid TLS server name."),
        flag_hint: " Pass a host name with --sni.",
    })
}

/// Completes the sentence "The TLS certificate of SERVER".
fn describe(problem: &CertificateError) -> String {
    match problem {
        CertificateError::UnknownIssuer | CertificateError::BadSignature => {
            "is not signed by a trusted CA. Pass its CA, or the certificate itself if it is self-signed, with --cacert or \
             SSL_CERT_FILE, or add ?cacert=FILE to the address."
                .to_owned()
        }
        CertificateError::NotValidForNameContext { expected, presented } if !presented.is_empty() => format!(
            "is for {}, not for {}. Pass the expected name with --sni, or add ?sni=NAME to the address.",
            presented.join(", "),
            expected.to_str()
        ),
        CertificateError::NotValidForNameContext { .. } => {
            "contains no host name. Replace it, or skip verification with --insecure.".to_owned()
        }
        CertificateError::Expired | CertificateError::ExpiredContext { .. } => {
            "has expired. Renew it, or skip verification with --insecure.".to_owned()
        }
        CertificateError::NotValidYet | CertificateError::NotValidYetContext { .. } => {
            "is not valid yet. Check the clock of this machine.".to_owned()
        }
        other => format!("was rejected: {other}. Replace it, or skip verification with --insecure."),
    }
}

impl ResolvesClientCert for Identity {
    fn resolve(&self, _issuers: &[&[u8]], _schemes: &[SignatureScheme]) -> Option<Arc<CertifiedKey>> {
        self.was_requested.store(true, Ordering::Relaxed);
        self.key.clone()
    }

    fn has_certs(&self) -> bool {
        self.key.is_some()
    }
}
