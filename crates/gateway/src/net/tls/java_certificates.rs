//! Certificates that Java accepts and rustls does not, and that many Kafka installations therefore use:
//!
//! - X.509 version 1, which `openssl x509 -req` issued by default until OpenSSL 3.2.
//! - A client certificate that is itself in the truststore. `openssl req -x509` marks it as a CA certificate.

use std::sync::Arc;

use openssl::{
    error::ErrorStack,
    pkey::PKey,
    stack::Stack,
    x509::{
        X509, X509PurposeId, X509StoreContext,
        store::{X509Store, X509StoreBuilder},
        verify::{X509VerifyFlags, X509VerifyParam},
    },
};
use rustls::{
    CertificateError, DigitallySignedStruct, DistinguishedName, Error, SignatureScheme,
    client::danger::HandshakeSignatureValid,
    crypto::{WebPkiSupportedAlgorithms, verify_tls13_signature_with_raw_key},
    pki_types::{CertificateDer, UnixTime},
    server::danger::{ClientCertVerified, ClientCertVerifier},
};
use x509_parser::prelude::{FromDer, X509Certificate, X509Version};

/// OpenSSL's level 2 requires 2048-bit RSA keys and rejects SHA-1 signatures, as rustls does.
const SECURITY_LEVEL: i32 = 2;

/// Whether the PKCS #8 key belongs to the certificate, whatever the certificate's version.
pub(super) fn key_matches(key: &[u8], certificate: &[u8]) -> Result<bool, ErrorStack> {
    let key = PKey::private_key_from_pkcs8(key)?;
    Ok(X509::from_der(certificate)?.public_key()?.public_eq(&key))
}

/// Verifies these client certificates with OpenSSL, and leaves all others to rustls.
pub(super) struct Verifier {
    standard: Arc<dyn ClientCertVerifier>,
    trusted: Vec<Vec<u8>>,
    roots: X509Store,
    algorithms: WebPkiSupportedAlgorithms,
}

impl Verifier {
    pub(super) fn new(
        standard: Arc<dyn ClientCertVerifier>,
        trusted: Vec<Vec<u8>>,
        algorithms: WebPkiSupportedAlgorithms,
    ) -> Result<Self, ErrorStack> {
        let mut roots = X509StoreBuilder::new()?;
        for certificate in &trusted {
            roots.add_cert(X509::from_der(certificate)?)?;
        }
        let mut parameters = X509VerifyParam::new()?;
        parameters.set_auth_level(SECURITY_LEVEL);
        parameters.set_purpose(X509PurposeId::SSL_CLIENT)?;
        // Every certificate in the truststore is a trust anchor, even if it is not self-signed.
        parameters.set_flags(X509VerifyFlags::PARTIAL_CHAIN)?;
        roots.set_param(&parameters)?;
        Ok(Self { standard, trusted, roots: roots.build(), algorithms })
    }

    fn is_trusted(&self, certificate: &[u8], intermediates: &[CertificateDer<'_>]) -> Result<bool, ErrorStack> {
        let mut chain = Stack::new()?;
        for intermediate in intermediates {
            chain.push(X509::from_der(intermediate)?)?;
        }
        let certificate = X509::from_der(certificate)?;
        X509StoreContext::new()?.init(&self.roots, &certificate, &chain, |context| context.verify_cert())
    }
}

impl std::fmt::Debug for Verifier {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Verifier").finish_non_exhaustive()
    }
}

fn as_version1(certificate: &[u8]) -> Option<X509Certificate<'_>> {
    let (_, parsed) = X509Certificate::from_der(certificate).ok()?;
    (parsed.version() == X509Version::V1).then_some(parsed)
}

impl ClientCertVerifier for Verifier {
    fn client_auth_mandatory(&self) -> bool {
        self.standard.client_auth_mandatory()
    }

    fn root_hint_subjects(&self) -> &[DistinguishedName] {
        self.standard.root_hint_subjects()
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.standard.supported_verify_schemes()
    }

    fn verify_client_cert(
        &self,
        certificate: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<ClientCertVerified, Error> {
        let is_in_truststore = self.trusted.iter().any(|trusted| trusted[..] == certificate[..]);
        let parsed = X509Certificate::from_der(certificate).ok().map(|(_, parsed)| parsed);
        match parsed.filter(|parsed| is_in_truststore || parsed.version() == X509Version::V1) {
            None => self.standard.verify_client_cert(certificate, intermediates, now),
            Some(parsed) if !parsed.validity().is_valid() => Err(CertificateError::Expired.into()),
            Some(_) if self.is_trusted(certificate, intermediates).unwrap_or(false) => {
                Ok(ClientCertVerified::assertion())
            }
            Some(_) => Err(CertificateError::UnknownIssuer.into()),
        }
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        let Some(parsed) = as_version1(certificate) else {
            return self.standard.verify_tls12_signature(message, certificate, signature);
        };
        // In TLS 1.2, a scheme does not determine the curve, so it can have several algorithms.
        let key = &parsed.public_key().subject_public_key.data;
        let of_scheme = self.algorithms.mapping.iter().filter(|(scheme, _)| *scheme == signature.scheme);
        let mut algorithms = of_scheme.flat_map(|(_, algorithms)| *algorithms);
        match algorithms.any(|algorithm| algorithm.verify_signature(key, message, signature.signature()).is_ok()) {
            true => Ok(HandshakeSignatureValid::assertion()),
            false => Err(CertificateError::BadSignature.into()),
        }
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        match as_version1(certificate) {
            None => self.standard.verify_tls13_signature(message, certificate, signature),
            Some(parsed) => verify_tls13_signature_with_raw_key(
                message,
                &parsed.public_key().raw.into(),
                signature,
                &self.algorithms,
            ),
        }
    }
}
