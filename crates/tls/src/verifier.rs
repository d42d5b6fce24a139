//! Verifies a server's certificate.
//!
//! rustls follows the rules for public web servers. Private Redis servers often have certificates from OpenSSL's default commands,
//! which OpenSSL and Node.js accept, so three more kinds are accepted here: a trusted certificate that the server uses as its own, a
//! version 1 certificate that a trusted CA signed directly, and a certificate that has its host name only in the common name.

use crate::Fingerprint;
use crate::rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use crate::rustls::client::{verify_server_cert_signed_by_trust_anchor, verify_server_name};
use crate::rustls::crypto::{self, CryptoProvider, WebPkiSupportedAlgorithms};
use crate::rustls::pki_types::{CertificateDer, ServerName, SubjectPublicKeyInfoDer, UnixTime};
use crate::rustls::server::ParsedCertificate;
use crate::rustls::{CertificateError, DigitallySignedStruct, Error, RootCertStore, SignatureScheme};
use std::net::IpAddr;
use x509_parser::parse_x509_certificate;
use x509_parser::prelude::{GeneralName, X509Certificate, X509Version};

#[derive(Debug)]
pub struct Verifier {
    trusted: Vec<CertificateDer<'static>>,
    roots: RootCertStore,
    /// The name that the user gave, which is accepted from every server.
    name: ServerName<'static>,
    pinned: Option<Fingerprint>,
    insecure: bool,
    algorithms: WebPkiSupportedAlgorithms,
}

impl Verifier {
    pub fn new(
        trusted: Vec<CertificateDer<'static>>,
        name: ServerName<'static>,
        pinned: Option<Fingerprint>,
        insecure: bool,
        provider: &CryptoProvider,
    ) -> Verifier {
        let mut roots = RootCertStore::empty();
        roots.add_parsable_certificates(trusted.iter().cloned());
        Verifier { trusted, roots, name, pinned, insecure, algorithms: provider.signature_verification_algorithms }
    }

    fn verify_issuer(
        &self,
        der: &CertificateDer<'_>,
        cert: &X509Certificate<'_>,
        intermediates: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<(), Error> {
        let is_v1 = cert.version() == X509Version::V1;
        if self.trusted.contains(der) || (is_v1 && self.trusted.iter().any(|issuer| self.has_signed(issuer, cert))) {
            return verify_validity(cert, now);
        }
        // rustls would report a technicality for these, although the cause is that they are not trusted.
        if is_v1 || cert.subject() == cert.issuer() && cert.is_ca() {
            return Err(CertificateError::UnknownIssuer.into());
        }
        let parsed = ParsedCertificate::try_from(der)?;
        verify_server_cert_signed_by_trust_anchor(&parsed, &self.roots, intermediates, now, self.algorithms.all)
    }

    /// Returns whether `issuer` is a CA without name constraints and has signed the certificate.
    fn has_signed(&self, issuer: &CertificateDer<'_>, cert: &X509Certificate<'_>) -> bool {
        let Ok(issuer) = parse(issuer) else { return false };
        let may_sign = (issuer.is_ca() || issuer.version() == X509Version::V1) && !has_name_constraints(&issuer);
        let (key, signed) = (&issuer.public_key().subject_public_key.data, cert.tbs_certificate.as_ref());
        let mut algorithms = self.algorithms.all.iter();
        may_sign
            && issuer.subject() == cert.issuer()
            && algorithms.any(|algorithm| algorithm.verify_signature(key, signed, &cert.signature_value.data).is_ok())
    }

    /// Returns whether the common name may stand in for subjectAltName. Name constraints are checked only against the latter.
    fn allows_common_name(&self, cert: &X509Certificate<'_>, intermediates: &[CertificateDer<'_>]) -> bool {
        let chain: Vec<_> = intermediates.iter().filter_map(|der| parse(der).ok()).collect();
        let is_issuer =
            |root: &X509Certificate<'_>| chain.iter().chain([cert]).any(|cert| cert.issuer() == root.subject());
        let mut roots = self.trusted.iter().filter_map(|der| parse(der).ok()).filter(is_issuer);
        matches!(cert.subject_alternative_name(), Ok(None))
            && chain.len() == intermediates.len()
            && !chain.iter().any(has_name_constraints)
            && !roots.any(|root| has_name_constraints(&root))
    }
}

impl ServerCertVerifier for Verifier {
    fn verify_server_cert(
        &self,
        der: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        _ocsp: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        if self.insecure || self.pinned == Some(Fingerprint::of(der)) {
            return Ok(ServerCertVerified::assertion());
        }
        let cert = parse(der)?;
        self.verify_issuer(der, &cert, intermediates, now)?;
        let presented = host_names(&cert);
        let is_valid_for = |name: &ServerName<'_>| {
            ParsedCertificate::try_from(der).is_ok_and(|parsed| verify_server_name(&parsed, name).is_ok())
                || presented.iter().any(|common_name| common_name.eq_ignore_ascii_case(&name.to_str()))
                    && self.allows_common_name(&cert, intermediates)
        };
        if is_valid_for(name) || is_valid_for(&self.name) {
            return Ok(ServerCertVerified::assertion());
        }
        Err(CertificateError::NotValidForNameContext { expected: name.to_owned(), presented }.into())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        der: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        let cert = parse(der)?;
        if cert.version() != X509Version::V1 {
            return crypto::verify_tls12_signature(message, der, signature, &self.algorithms);
        }
        let key = &cert.public_key().subject_public_key.data;
        let schemes = self.algorithms.mapping.iter().filter(|(scheme, _)| *scheme == signature.scheme);
        let mut algorithms = schemes.flat_map(|(_, algorithms)| algorithms.iter());
        if algorithms.any(|algorithm| algorithm.verify_signature(key, message, signature.signature()).is_ok()) {
            return Ok(HandshakeSignatureValid::assertion());
        }
        Err(CertificateError::BadSignature.into())
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        der: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        let key = SubjectPublicKeyInfoDer::from(parse(der)?.tbs_certificate.subject_pki.raw);
        crypto::verify_tls13_signature_with_raw_key(message, &key, signature, &self.algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.algorithms.supported_schemes()
    }
}

fn parse(der: &[u8]) -> Result<X509Certificate<'_>, Error> {
    parse_x509_certificate(der).map(|(_, cert)| cert).map_err(|_| CertificateError::BadEncoding.into())
}

fn has_name_constraints(cert: &X509Certificate<'_>) -> bool {
    !matches!(cert.name_constraints(), Ok(None))
}

fn verify_validity(cert: &X509Certificate<'_>, now: UnixTime) -> Result<(), Error> {
    let (validity, now) = (cert.validity(), i64::try_from(now.as_secs()).unwrap_or(i64::MAX));
    if now < validity.not_before.timestamp() {
        return Err(CertificateError::NotValidYet.into());
    }
    if now > validity.not_after.timestamp() {
        return Err(CertificateError::Expired.into());
    }
    Ok(())
}

/// Returns the names and IP addresses in subjectAltName, or the common name if the certificate has no such extension.
fn host_names(cert: &X509Certificate<'_>) -> Vec<String> {
    let Ok(Some(extension)) = cert.subject_alternative_name() else {
        return cert.subject().iter_common_name().filter_map(|name| name.as_str().ok()).map(str::to_owned).collect();
    };
    let host_name = |name: &GeneralName<'_>| match name {
        GeneralName::DNSName(name) => Some((*name).to_owned()),
        GeneralName::IPAddress(ip) => {
            let v4 = <[u8; 4]>::try_from(*ip).map(IpAddr::from);
            v4.or_else(|_| <[u8; 16]>::try_from(*ip).map(IpAddr::from)).ok().map(|ip| ip.to_string())
        }
        _ => None,
    };
    extension.value.general_names.iter().filter_map(host_name).collect()
}
