//! TLS for client connections: loads the certificate and key, and performs handshakes.
//!
//! Supports TLS 1.2 and 1.3 from the first byte, on the usual client port, without client certificates. Invalid files prevent startup,
//! because falling back to plain text would be worse. A client that does not use TLS gets a TLS alert, and the UI shows the problem.

use crate::common::client::Problem;
use crate::common::config::TlsFiles;
use crate::common::crypto;
use crate::common::error::TlsError;
use crate::common::limits::{HANDSHAKE_TIMEOUT, PROBLEM_FRAME_BYTES_MAX};
use crate::net::certificate::{self, Certificate, CertifiedKey, PemFiles};
use parking_lot::{Mutex, MutexGuard, RwLock};
use std::io;
use std::sync::Arc;
use std::time::{Duration, SystemTime};
use tokio::net::TcpStream;
use tokio::time::{Instant, timeout};
use tokio_rustls::TlsAcceptor;
use tokio_rustls::rustls::{AlertDescription, Error, ServerConfig};
use tokio_rustls::server::TlsStream;

/// The first byte of every TLS connection: a handshake record.
const HANDSHAKE_RECORD: u8 = 0x16;

/// The minimum interval between checks of the files. A check happens only when a client connects.
const CHECK_INTERVAL: Duration = Duration::from_secs(60);
/// Time between two warnings that the certificate expires soon.
const WARN_INTERVAL: Duration = Duration::from_secs(86_400);

/// The certificate and the key that new connections get.
pub struct Tls {
    files: TlsFiles,
    acceptor: RwLock<TlsAcceptor>,
    last_check: Mutex<FileCheck>,
}

/// The result of the last check of the files.
struct FileCheck {
    at: Instant,
    /// The fingerprint of the files at the last attempt to load them. `None` if they could not be read.
    tried: Option<u64>,
    /// When the certificate in use expires.
    expires_at: SystemTime,
    /// When the last expiry warning was logged.
    warned: Option<Instant>,
}

impl FileCheck {
    fn new(content: &PemFiles, expires_at: SystemTime) -> FileCheck {
        let mut check = FileCheck { at: Instant::now(), tried: Some(content.fingerprint()), expires_at, warned: None };
        check.warn();
        check
    }

    fn warn(&mut self) {
        let is_new = self.warned.is_none_or(|at| at.elapsed() >= WARN_INTERVAL);
        if let Some(warning) = certificate::warning(self.expires_at, SystemTime::now()).filter(|_| is_new) {
            tracing::warn!("{warning}");
            self.warned = Some(Instant::now());
        }
    }
}

impl Tls {
    /// Loads the certificate and key.
    ///
    /// # Errors
    /// See [`TlsError`].
    pub fn new(files: TlsFiles) -> Result<Tls, TlsError> {
        let content = PemFiles::read(&files)?;
        let (acceptor, expires_at) = acceptor(&files, &content)?;
        let last_check = Mutex::new(FileCheck::new(&content, expires_at));
        Ok(Tls { files, acceptor: RwLock::new(acceptor), last_check })
    }

    /// Returns the acceptor for a new connection. Checks the files first if a check is due, because certificates are renewed while the
    /// broker runs, and few renewal tools can notify it.
    pub async fn acceptor(self: &Arc<Tls>) -> TlsAcceptor {
        if self.is_due() {
            let tls = Arc::clone(self);
            // This fails only if the runtime is shutting down, which also ends the connection.
            let _ = tokio::task::spawn_blocking(move || tls.reload_if_changed()).await;
        }
        self.acceptor.read().clone()
    }

    fn is_due(&self) -> bool {
        let mut last_check = self.last_check();
        let is_due = last_check.at.elapsed() >= CHECK_INTERVAL;
        if is_due {
            last_check.at = Instant::now();
        }
        is_due
    }

    /// Reloads the files if they have changed. The old pair stays in use while only one of the two is renewed.
    fn reload_if_changed(&self) {
        let now = PemFiles::read(&self.files).ok().map(|content| content.fingerprint());
        if now == self.last_check().tried {
            self.last_check().warn();
        } else {
            // An error is already in the log.
            let _ = self.reload();
        }
    }

    /// Reloads the files, and logs the result.
    ///
    /// # Errors
    /// See [`TlsError`]. The previous certificate stays in use.
    pub fn reload(&self) -> Result<(), TlsError> {
        let content = PemFiles::read(&self.files);
        self.last_check().tried = content.as_ref().ok().map(PemFiles::fingerprint);
        let renewed = content.and_then(|content| acceptor(&self.files, &content).map(|renewed| (content, renewed)));
        match renewed {
            Ok((content, (renewed, expires_at))) => {
                *self.acceptor.write() = renewed;
                tracing::info!("reloaded the TLS certificate and key for new connections");
                *self.last_check() = FileCheck::new(&content, expires_at);
                Ok(())
            }
            Err(error) => {
                tracing::error!("cannot reload the TLS certificate; still using the previous one: {error}");
                Err(error)
            }
        }
    }

    /// See [`PemFiles::link_details`].
    pub fn certificate(&self) -> Option<Certificate> {
        PemFiles::read(&self.files).ok()?.link_details()
    }

    fn last_check(&self) -> MutexGuard<'_, FileCheck> {
        self.last_check.lock()
    }
}

/// Checks that the files contain a usable certificate and key.
///
/// # Errors
/// See [`TlsError`].
pub fn check(files: &TlsFiles) -> Result<(), TlsError> {
    acceptor(files, &PemFiles::read(files)?).map(drop)
}

/// Returns the acceptor for a certificate, and the certificate's expiry time.
fn acceptor(files: &TlsFiles, content: &PemFiles) -> Result<(TlsAcceptor, SystemTime), TlsError> {
    let CertifiedKey { certs, key, expires_at } = content.parse(files)?;
    let config = ServerConfig::builder_with_provider(crypto::provider())
        .with_safe_default_protocol_versions()
        .and_then(|versions| versions.with_no_client_auth().with_single_cert(certs, key));
    let (cert, key) = (files.cert.clone(), files.key.clone());
    match config {
        Ok(config) => Ok((TlsAcceptor::from(Arc::new(config)), expires_at)),
        Err(Error::InconsistentKeys(_)) => Err(TlsError::Mismatch { cert, key }),
        // rustls has no error of its own for a kind of key that it does not support.
        Err(Error::General(text)) if text.contains("private key") => {
            let cause = "the key must be RSA with 2048 to 4096 bits, ECDSA with P-256 or P-384, or Ed25519".to_owned();
            Err(TlsError::Unusable { cert, key, cause })
        }
        Err(cause) => Err(TlsError::Unusable { cert, key, cause: cause.to_string() }),
    }
}

/// A failed TLS handshake.
pub struct HandshakeError {
    /// The problem to report. `None` if the client closed without sending anything, as a port check does.
    pub problem: Option<Problem>,
    /// The connection, if the client has yet to read a TLS alert from it.
    pub socket: Option<TcpStream>,
}

/// Performs the handshake within [`HANDSHAKE_TIMEOUT`].
///
/// # Errors
/// The client does not use TLS, rejects the handshake, times out, or disconnects.
pub async fn handshake(acceptor: &TlsAcceptor, socket: TcpStream) -> Result<TlsStream<TcpStream>, HandshakeError> {
    // Peek at the first bytes, to show what the client sent instead of TLS.
    let mut start = [0; PROBLEM_FRAME_BYTES_MAX];
    let mut seen = 0;
    let greeting = async {
        match socket.peek(&mut start).await {
            Ok(0) | Err(_) => return Err(HandshakeError { problem: None, socket: None }),
            Ok(bytes) => seen = bytes,
        }
        acceptor.accept(socket).into_fallible().await.map_err(|(error, socket)| {
            let problem =
                Some(Problem { label: "no TLS", text: handshake_error(&error, start[0]), bytes: start[..seen].into() });
            HandshakeError { problem, socket: Some(socket) }
        })
    };
    timeout(HANDSHAKE_TIMEOUT, greeting).await.unwrap_or_else(|_| {
        let text = format!("The client did not complete the TLS handshake within {}s.", HANDSHAKE_TIMEOUT.as_secs());
        Err(HandshakeError { problem: Some(Problem { label: "no TLS", text, bytes: Vec::new() }), socket: None })
    })
}

fn handshake_error(error: &io::Error, first_byte: u8) -> String {
    if first_byte != HANDSHAKE_RECORD {
        return "This broker requires TLS, but the client does not use it. Enable TLS in the client.".to_owned();
    }
    match error.get_ref().and_then(|cause| cause.downcast_ref::<Error>()) {
        Some(Error::AlertReceived(AlertDescription::UnknownCA | AlertDescription::BadCertificate)) => {
            "The client does not trust this broker's certificate. Configure the client with the CA that signed it."
                .to_owned()
        }
        _ => format!("The TLS handshake failed: {error}."),
    }
}

#[cfg(test)]
#[path = "tls_tests.rs"]
mod tls_tests;
