//! TLS on the listeners that have it: certificates, and who shows one.
//!
//! The files are read again while the gateway runs, and what is wrong with them then leaves in place what was there.

mod distinguished_name;

use std::{
    fs, io,
    path::PathBuf,
    sync::{
        Arc, PoisonError, RwLock,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use rustls::{
    AlertDescription, RootCertStore, ServerConfig, SupportedProtocolVersion,
    crypto::{CryptoProvider, ring},
    pki_types::{CertificateDer, CertificateRevocationListDer, PrivateKeyDer, pem::PemObject},
    server::WebPkiClientVerifier,
    version::{TLS12, TLS13},
};
use tokio::{net::TcpStream, time::timeout};
use tokio_rustls::{TlsAcceptor, server::TlsStream};
use tracing::{info, warn};

use self::distinguished_name::subject;
use crate::config::{ClientAuth, TlsConfig, TlsVersion};

/// Until a client has made the connection safe, or is gone.
const HANDSHAKE_TIME: Duration = Duration::from_secs(10);

/// What the files of certificates lack.
#[derive(Debug, thiserror::Error)]
pub enum TlsError {
    #[error("cannot read TLS file {path}: {error}")]
    File { path: PathBuf, error: io::Error },
    #[error("--ssl-keystore-location: {0}")]
    KeyStore(String),
    #[error("--ssl-truststore-location: {0}")]
    TrustStore(String),
    #[error("--ssl-crl-location: {0}")]
    Crl(String),
}

/// Certificates and how they are used.
#[derive(Debug)]
pub(crate) struct Tls {
    config: TlsConfig,
    present: RwLock<Arc<Present>>,
    /// The last look at the files has failed, which was told.
    is_troubled: AtomicBool,
}

struct Present {
    files: Files,
    /// For listeners on which clients are who their certificate says.
    by_certificate: TlsAcceptor,
    /// For those with SASL.
    plain: TlsAcceptor,
}

impl std::fmt::Debug for Present {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Present").finish_non_exhaustive()
    }
}

/// The contents, with a private key among them.
#[derive(PartialEq, Eq)]
struct Files {
    key_store: Vec<u8>,
    trust_store: Vec<u8>,
    revoked: Vec<u8>,
}

impl Tls {
    /// # Errors
    /// Files that are missing, or lack something.
    pub(crate) fn new(config: TlsConfig) -> Result<Self, TlsError> {
        let present = RwLock::new(Arc::new(Present::new(&config, Files::read(&config)?)?));
        Ok(Self { config, present, is_troubled: AtomicBool::new(false) })
    }

    /// Looks whether the files have changed. What is wrong with them is told once, and all stays as it was.
    pub(crate) fn look_again(&self) {
        let read = self.read_again();
        let was_troubled = self.is_troubled.swap(read.is_err(), Ordering::Relaxed);
        match read {
            Ok(true) => info!("TLS certificates reloaded"),
            Err(error) if !was_troubled => {
                warn!(%error, "cannot reload the TLS certificates; the previous certificates remain in use");
            }
            Ok(false) | Err(_) => {}
        }
    }

    /// `true`: there were new ones.
    fn read_again(&self) -> Result<bool, TlsError> {
        let files = Files::read(&self.config)?;
        if self.present().files == files {
            return Ok(false);
        }
        let present = Arc::new(Present::new(&self.config, files)?);
        *self.present.write().unwrap_or_else(PoisonError::into_inner) = present;
        Ok(true)
    }

    /// Makes a connection safe. With it comes the user of the client's certificate, if one was asked for and is there.
    ///
    /// # Errors
    /// Why there is none, in words for the log.
    pub(crate) async fn accept(
        &self,
        stream: TcpStream,
        asks_for_certificate: bool,
    ) -> Result<(TlsStream<TcpStream>, Option<String>), String> {
        let present = self.present();
        let acceptor = if asks_for_certificate { &present.by_certificate } else { &present.plain };
        let accepted = timeout(HANDSHAKE_TIME, acceptor.accept(stream)).await;
        let stream = accepted.map_err(|_| "TLS handshake timed out".to_owned())?.map_err(|error| told(&error))?;
        let certificates = stream.get_ref().1.peer_certificates().unwrap_or_default();
        let user = match certificates.first() {
            None => None,
            Some(certificate) => {
                let name = subject(certificate).ok_or("cannot parse the subject name of the client certificate")?;
                let user = self.config.ssl_principal_mapping_rules.user(&name);
                Some(user.ok_or_else(|| {
                    format!("no rule in --ssl-principal-mapping-rules matches the certificate subject {name:?}")
                })?)
            }
        };
        Ok((stream, user))
    }

    fn present(&self) -> Arc<Present> {
        Arc::clone(&self.present.read().unwrap_or_else(PoisonError::into_inner))
    }
}

fn told(error: &io::Error) -> String {
    let inner = error.get_ref().and_then(|inner| inner.downcast_ref::<rustls::Error>());
    match inner {
        Some(rustls::Error::InvalidMessage(_)) => {
            format!(
                "TLS handshake failed: {error} (this does not look like TLS, which the listener requires; check the \
                 client's security.protocol or URL scheme)"
            )
        }
        Some(rustls::Error::AlertReceived(
            AlertDescription::UnknownCA | AlertDescription::BadCertificate | AlertDescription::CertificateUnknown,
        )) => format!(
            "TLS handshake failed: {error} (the client rejected the gateway's certificate; check the client's \
             truststore or ssl.ca.location, and that the certificate covers the advertised host name)"
        ),
        _ => format!("TLS handshake failed: {error}"),
    }
}

impl Files {
    fn read(config: &TlsConfig) -> Result<Self, TlsError> {
        let together = |paths: &[PathBuf]| {
            let mut contents = Vec::new();
            for path in paths {
                let file = fs::read(path).map_err(|error| TlsError::File { path: path.clone(), error })?;
                contents.extend(file);
                contents.push(b'\n');
            }
            Ok(contents)
        };
        Ok(Self {
            key_store: together(&config.ssl_keystore_location)?,
            trust_store: together(&config.ssl_truststore_location)?,
            revoked: together(&config.ssl_crl_location)?,
        })
    }
}

impl Present {
    fn new(config: &TlsConfig, files: Files) -> Result<Self, TlsError> {
        let paths: Vec<_> = config.ssl_keystore_location.iter().map(|path| path.to_string_lossy()).collect();
        let lacks = |what: &dyn std::fmt::Display| TlsError::KeyStore(format!("{}: {what}", paths.join(",")));
        let certificates = certificates(&files.key_store).map_err(|error| lacks(&error))?;
        if certificates.is_empty() {
            return Err(lacks(&"no certificate found in PEM format (JKS and PKCS #12 are not supported)"));
        }
        let key = PrivateKeyDer::from_pem_slice(&files.key_store).map_err(|error| {
            lacks(&format_args!("no unencrypted private key found in PEM format ({error}); pass CERT_FILE,KEY_FILE"))
        })?;
        let provider = Arc::new(ring::default_provider());
        let versions: Vec<&SupportedProtocolVersion> = config.ssl_enabled_protocols.iter().map(version).collect();
        let builder = || {
            let builder = ServerConfig::builder_with_provider(Arc::clone(&provider));
            builder.with_protocol_versions(&versions).map_err(|error| lacks(&error))
        };
        let plain = builder()?.with_no_client_auth().with_single_cert(certificates.clone(), key.clone_key());
        let plain = plain.map_err(|error| match error {
            rustls::Error::InconsistentKeys(_) => {
                lacks(&"the private key does not match the first certificate; check the key file and the chain order")
            }
            error => lacks(&error),
        })?;
        let plain = TlsAcceptor::from(Arc::new(plain));
        let by_certificate = match config.ssl_client_auth {
            ClientAuth::None => plain.clone(),
            ClientAuth::Requested | ClientAuth::Required => {
                let verifier = verifier(&files, config, &provider)?;
                let asking = builder()?.with_client_cert_verifier(verifier).with_single_cert(certificates, key);
                TlsAcceptor::from(Arc::new(asking.map_err(|error| lacks(&error))?))
            }
        };
        Ok(Self { files, by_certificate, plain })
    }
}

fn version(version: &TlsVersion) -> &'static SupportedProtocolVersion {
    match version {
        TlsVersion::V1_2 => &TLS12,
        TlsVersion::V1_3 => &TLS13,
    }
}

fn certificates(pem: &[u8]) -> Result<Vec<CertificateDer<'static>>, rustls::pki_types::pem::Error> {
    CertificateDer::pem_slice_iter(pem).collect()
}

fn verifier(
    files: &Files,
    config: &TlsConfig,
    provider: &Arc<CryptoProvider>,
) -> Result<Arc<dyn rustls::server::danger::ClientCertVerifier>, TlsError> {
    let lacks = |what: &dyn std::fmt::Display| TlsError::TrustStore(what.to_string());
    let mut roots = RootCertStore::empty();
    for certificate in certificates(&files.trust_store).map_err(|error| lacks(&error))? {
        roots.add(certificate).map_err(|error| lacks(&error))?;
    }
    let revoked = CertificateRevocationListDer::pem_slice_iter(&files.revoked).collect::<Result<Vec<_>, _>>();
    let revoked = revoked.map_err(|error| TlsError::Crl(error.to_string()))?;
    if revoked.len() < config.ssl_crl_location.len() {
        return Err(TlsError::Crl("each file must contain a certificate revocation list in PEM format".to_owned()));
    }
    // A certificate of an authority without a list counts.
    let verifier = WebPkiClientVerifier::builder_with_provider(Arc::new(roots), Arc::clone(provider))
        .with_crls(revoked)
        .allow_unknown_revocation_status();
    let verifier =
        if config.ssl_client_auth == ClientAuth::Requested { verifier.allow_unauthenticated() } else { verifier };
    verifier.build().map_err(|error| lacks(&error))
}
