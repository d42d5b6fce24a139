//! Reads the TLS certificate and key, tolerating common variations in how the files are saved.
//!
//! Accepts a byte order mark or UTF-16, as written by Windows editors, as well as indentation and text before the PEM block. Errors
//! describe what the file contains instead.

use crate::common::config::{NamedFile, TlsFiles};
use crate::common::error::TlsError;
use data_encoding::HEXLOWER;
use std::borrow::Cow;
use std::fmt::Display;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::net::{Ipv4Addr, Ipv6Addr};
use std::time::{Duration, SystemTime, UNIX_EPOCH};
use tokio_rustls::rustls::pki_types::pem::PemObject;
use tokio_rustls::rustls::pki_types::{CertificateDer, PrivateKeyDer};
use x509_parser::prelude::{FromDer, GeneralName, X509Certificate, X509Version};

/// How long before its expiry a certificate causes a warning.
const RENEW_BEFORE: Duration = Duration::from_secs(14 * 86_400);

/// A snapshot of both files.
pub struct PemFiles {
    cert: Vec<u8>,
    key: Vec<u8>,
}

/// The certificate details for a link to this broker.
pub struct Certificate {
    /// A host name or address from the certificate, in URL form. `None` if other machines cannot reach any of them.
    pub host: Option<String>,
    /// The certificate's fingerprint, in hexadecimal.
    pub sha256: String,
}

/// The parsed certificate and key.
pub struct CertifiedKey {
    /// The certificate, followed by its chain.
    pub certs: Vec<CertificateDer<'static>>,
    pub key: PrivateKeyDer<'static>,
    /// When the certificate expires.
    pub expires_at: SystemTime,
}

impl PemFiles {
    /// # Errors
    /// One of the files cannot be read.
    pub fn read(files: &TlsFiles) -> Result<PemFiles, TlsError> {
        let read = |file: &NamedFile| {
            std::fs::read(&file.path)
                .map_err(|cause| TlsError::Unreadable { file: file.clone(), cause: cause.to_string() })
        };
        Ok(PemFiles { cert: read(&files.cert)?, key: read(&files.key)? })
    }

    /// Returns a hash of both files, for detecting changes.
    pub fn fingerprint(&self) -> u64 {
        let mut hasher = DefaultHasher::new();
        (&self.cert, &self.key).hash(&mut hasher);
        hasher.finish()
    }

    /// Returns the certificate's host and fingerprint, or `None` if it cannot be parsed.
    pub fn link_details(&self) -> Option<Certificate> {
        let cert = CertificateDer::pem_slice_iter(&lines(&self.cert)).next()?.ok()?;
        let (_, own) = X509Certificate::from_der(&cert).ok()?;
        let hosts = own.subject_alternative_name().ok().flatten();
        let host = hosts.and_then(|hosts| hosts.value.general_names.iter().find_map(host));
        let digest = ring::digest::digest(&ring::digest::SHA256, &cert);
        Some(Certificate { host, sha256: HEXLOWER.encode(digest.as_ref()) })
    }

    /// # Errors
    /// A file lacks the expected PEM block, or its content is unusable.
    pub fn parse(&self, files: &TlsFiles) -> Result<CertifiedKey, TlsError> {
        let cert = lines(&self.cert);
        let certs: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(&cert).collect();
        let certs = match certs {
            Ok(certs) if !certs.is_empty() => certs,
            Ok(_) | Err(_) => return Err(not_pem(&files.cert, &cert, "certificate", "CERTIFICATE")),
        };
        let key = lines(&self.key);
        let secret = PrivateKeyDer::from_pem_slice(&key).map_err(|_| match is_encrypted(&key) {
            true => TlsError::Encrypted { file: files.key.clone() },
            false => not_pem(&files.key, &key, "private key", "PRIVATE KEY"),
        })?;
        let unusable = |cause: &dyn Display| TlsError::Unusable {
            cert: files.cert.clone(),
            key: files.key.clone(),
            cause: cause.to_string(),
        };
        let (version, expires_at_s) = {
            let (_, own) = X509Certificate::from_der(&certs[0]).map_err(|cause| unusable(&cause))?;
            (own.version(), own.validity().not_after.timestamp())
        };
        if version != X509Version::V3 {
            return Err(unusable(
                &"the certificate has no extensions, and clients require subjectAltName to verify the host name",
            ));
        }
        let expires_at = UNIX_EPOCH + Duration::from_secs(u64::try_from(expires_at_s).unwrap_or_default());
        Ok(CertifiedKey { certs, key: secret, expires_at })
    }
}

/// Formats a host for a URL. Returns `None` for wildcards, loopback hosts and other kinds of name.
fn host(name: &GeneralName<'_>) -> Option<String> {
    match name {
        GeneralName::DNSName(name) => (!name.starts_with('*') && *name != "localhost").then(|| (*name).to_owned()),
        GeneralName::IPAddress(ip) => match (<[u8; 4]>::try_from(*ip), <[u8; 16]>::try_from(*ip)) {
            (Ok(ip), _) => Some(Ipv4Addr::from(ip)).filter(|ip| !ip.is_loopback()).map(|ip| ip.to_string()),
            (_, Ok(ip)) => Some(Ipv6Addr::from(ip)).filter(|ip| !ip.is_loopback()).map(|ip| format!("[{ip}]")),
            _ => None,
        },
        _ => None,
    }
}

/// Returns a warning if the certificate has expired or expires soon.
pub fn warning(expires_at: SystemTime, now: SystemTime) -> Option<String> {
    match expires_at.duration_since(now) {
        Err(_) => Some("the TLS certificate has expired, and clients will reject it. Renew it.".to_owned()),
        Ok(left) if left < RENEW_BEFORE => {
            let when = match left.as_secs() / 86_400 {
                0 => "in less than 1d".to_owned(),
                days => format!("in {days}d"),
            };
            Some(format!("the TLS certificate expires {when}. Renew it before clients start rejecting it."))
        }
        Ok(_) => None,
    }
}

/// Converts a file to UTF-8, removes the byte order mark, and trims each line.
fn lines(file: &[u8]) -> Vec<u8> {
    let text = match file {
        [0xff, 0xfe, rest @ ..] => Cow::Owned(String::from_utf16le_lossy(rest).into_bytes()),
        [0xfe, 0xff, rest @ ..] => Cow::Owned(String::from_utf16be_lossy(rest).into_bytes()),
        [0xef, 0xbb, 0xbf, rest @ ..] => Cow::Borrowed(rest),
        all => Cow::Borrowed(all),
    };
    let trimmed: Vec<&[u8]> = text.split(|byte| matches!(byte, b'\n' | b'\r')).map(<[u8]>::trim_ascii).collect();
    trimmed.join(&b'\n')
}

/// Returns whether a key is encrypted, in either PKCS#8 or legacy PEM format.
fn is_encrypted(key: &[u8]) -> bool {
    key.split(|byte| *byte == b'\n').any(|line| {
        line.starts_with(b"-----BEGIN ENCRYPTED") || (line.starts_with(b"Proc-Type:") && line.ends_with(b"ENCRYPTED"))
    })
}

/// Builds an error that describes what a file contains instead of the expected block.
fn not_pem(file: &NamedFile, text: &[u8], what: &'static str, begin: &'static str) -> TlsError {
    let blocks = text.split(|byte| *byte == b'\n').filter_map(|line| line.strip_prefix(b"-----BEGIN "));
    let names: Vec<String> =
        blocks.map(|name| String::from_utf8_lossy(name).trim_end_matches('-').to_owned()).collect();
    // Certificates and whole key stores can also be exported in binary form.
    let found = if text.contains(&0) && names.is_empty() {
        "The file is binary. Convert it with `openssl x509 -inform der`, or with `openssl pkcs12 -nodes` if it is \
         a .pfx file."
            .to_owned()
    } else if names.iter().any(|name| name.ends_with(begin)) {
        "The PEM block is truncated or corrupt.".to_owned()
    } else {
        let instead =
            if names.is_empty() { String::new() } else { format!(", but contains only: {}", names.join(", ")) };
        format!("The file must contain a block that begins with -----BEGIN {begin}-----{instead}.")
    };
    TlsError::NotPem { file: file.clone(), what, found }
}
