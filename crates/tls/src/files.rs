//! Reads certificates and keys. Errors name the file but never quote its content.

use crate::rustls::crypto::CryptoProvider;
use crate::rustls::pki_types::pem::PemObject;
use crate::rustls::pki_types::{CertificateDer, PrivateKeyDer};
use crate::rustls::sign::CertifiedKey;
use crate::{OptionError, TlsOption, TlsOptions};
use std::fmt::Display;
use std::fs;
use std::path::Path;
use x509_parser::parse_x509_certificate;

/// A bundle of all public CAs has about 200 KiB.
const FILE_BYTES_MAX: u64 = 4 * 1024 * 1024;

/// Reads the certificates in a PEM or DER file, or in all files of a folder.
pub fn read_certificates(path: &Path, option: TlsOption) -> Result<Vec<CertificateDer<'static>>, OptionError> {
    let certificates: Vec<_> = match fs::read_dir(path) {
        Ok(entries) => entries.flatten().filter_map(|entry| read(&entry.path(), option).ok()).flat_map(parse).collect(),
        Err(_) => parse(read(path, option)?),
    };
    if certificates.is_empty() {
        return Err(unusable(path, option, "it contains no complete -----BEGIN CERTIFICATE----- block"));
    }
    Ok(certificates)
}

/// Reads the client certificate and its key, and checks that they belong together.
pub fn read_identity(options: &TlsOptions, provider: &CryptoProvider) -> Result<Option<CertifiedKey>, OptionError> {
    let Some(cert_path) = &options.cert else {
        let missing = |path| {
            let error = unusable(path, TlsOption::Key, "its certificate is missing");
            Err(OptionError { option: TlsOption::Cert, flag_hint: " Pass it with --cert.", ..error })
        };
        return options.key.as_deref().map_or(Ok(None), missing);
    };
    let chain = read_certificates(cert_path, TlsOption::Cert)?;
    let path = options.key.as_deref().unwrap_or(cert_path);
    let pem = normalize(&read(path, TlsOption::Key)?);
    if pem.contains("BEGIN ENCRYPTED") || pem.contains("Proc-Type: 4,ENCRYPTED") {
        return Err(unusable(path, TlsOption::Key, "it is encrypted. Decrypt it with `openssl pkey`"));
    }
    let key = PrivateKeyDer::from_pem_slice(pem.as_bytes()).map_err(|_| OptionError {
        flag_hint: " Pass the key's file with --key.",
        ..unusable(path, TlsOption::Key, "it contains no PEM private key")
    })?;
    let key = provider.key_provider.load_private_key(key).map_err(|_| {
        unusable(
            path,
            TlsOption::Key,
            "the key must be RSA with 2048 to 4096 bits, ECDSA with P-256 or P-384, or Ed25519",
        )
    })?;
    // rustls can make this check only for version 3 certificates.
    let certified = parse_x509_certificate(&chain[0]).ok().map(|(_, cert)| cert.tbs_certificate.subject_pki.raw);
    if key.public_key().as_deref() != certified {
        return Err(unusable(
            path,
            TlsOption::Key,
            format!("it does not belong to the certificate in {}", cert_path.display()),
        ));
    }
    Ok(Some(CertifiedKey::new(chain, key)))
}

fn read(path: &Path, option: TlsOption) -> Result<Vec<u8>, OptionError> {
    let metadata = fs::metadata(path).map_err(|error| unusable(path, option, error))?;
    // Reading a device, a pipe or a kernel file, which has no size, might never end.
    if !metadata.is_file() || !(1..=FILE_BYTES_MAX).contains(&metadata.len()) {
        return Err(unusable(path, option, "it is empty, larger than 4 MiB, or not a regular file"));
    }
    fs::read(path).map_err(|error| unusable(path, option, error))
}

fn parse(file: Vec<u8>) -> Vec<CertificateDer<'static>> {
    let is_valid = |der: &[u8]| parse_x509_certificate(der).is_ok();
    if is_valid(&file) {
        return vec![file.into()];
    }
    CertificateDer::pem_slice_iter(normalize(&file).as_bytes()).flatten().filter(|der| is_valid(der)).collect()
}

/// Removes what editors add to PEM text: a byte order mark, the zero bytes of UTF-16, and indentation.
fn normalize(file: &[u8]) -> String {
    let text: String = file.iter().filter(|byte| matches!(byte, 1..=127)).map(|byte| char::from(*byte)).collect();
    text.split(['\r', '\n']).map(str::trim).filter(|line| !line.is_empty()).flat_map(|line| [line, "\n"]).collect()
}

fn unusable(path: &Path, option: TlsOption, cause: impl Display) -> OptionError {
    let role = match option {
        TlsOption::CaCert => "CA certificate",
        TlsOption::Cert => "client certificate",
        TlsOption::Key => "private key",
        TlsOption::Sni => "server name",
    };
    OptionError { option, cause: format!("Cannot use the {role} {}: {cause}.", path.display()), flag_hint: "" }
}
