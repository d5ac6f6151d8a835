//! TLS on the listeners that have it: certificates, and who shows one.
//!
//! The files are read again while the gateway runs, and what is wrong with them then leaves in place what was there.

mod by_listener;
mod distinguished_name;
mod java_certificates;
mod stores;

use std::{
    io,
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
    pki_types::{CertificateDer, CertificateRevocationListDer, PrivatePkcs8KeyDer, pem::PemObject},
    server::{WebPkiClientVerifier, danger::ClientCertVerifier},
    sign::{CertifiedKey, SingleCertAndKey},
    version::{TLS12, TLS13},
};
use tokio::{net::TcpStream, time::timeout};
use tokio_rustls::{TlsAcceptor, server::TlsStream};
use tracing::{info, warn};

pub(crate) use self::by_listener::TlsByListener;
use self::{distinguished_name::subject, stores::Stores};
use crate::config::{ClientAuth, TlsConfig, TlsVersion};

/// Until a client has made the connection safe, or is gone.
const HANDSHAKE_TIME: Duration = Duration::from_secs(10);

/// What the files of certificates lack.
#[derive(Debug, thiserror::Error)]
pub enum TlsError {
    #[error("cannot read TLS file {path} ({option}): {error}")]
    File { option: &'static str, path: PathBuf, error: io::Error },
    #[error("--ssl-keystore-location: {0}")]
    KeyStore(String),
    #[error("--ssl-truststore-location: {0}")]
    TrustStore(String),
    #[error("--ssl-crl-location: {0}")]
    Crl(String),
    #[error("listener {0}: {1}")]
    Listener(String, Box<TlsError>),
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
    files: Stores,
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

impl Tls {
    /// # Errors
    /// Files that are missing, or lack something.
    pub(crate) fn new(config: TlsConfig) -> Result<Self, TlsError> {
        let present = RwLock::new(Arc::new(Present::new(&config, Stores::read(&config)?)?));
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
        let files = Stores::read(&self.config)?;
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

impl Present {
    fn new(config: &TlsConfig, files: Stores) -> Result<Self, TlsError> {
        let paths: Vec<_> = config.ssl_keystore_location.iter().map(|path| path.to_string_lossy()).collect();
        let source = if paths.is_empty() { "PEM text of --ssl-keystore-key".to_owned() } else { paths.join(",") };
        let invalid = |reason: String| TlsError::KeyStore(format!("{source}: {reason}"));
        let provider = Arc::new(ring::default_provider());
        let key = Arc::new(SingleCertAndKey::from(certified_key(&files, config, &provider).map_err(invalid)?));
        let versions: Vec<&SupportedProtocolVersion> = config.ssl_enabled_protocols.iter().map(version).collect();
        let acceptor = |verifier| {
            let builder = ServerConfig::builder_with_provider(Arc::clone(&provider)).with_protocol_versions(&versions);
            let builder = builder.map_err(|error| invalid(error.to_string()))?.with_client_cert_verifier(verifier);
            Ok::<_, TlsError>(TlsAcceptor::from(Arc::new(builder.with_cert_resolver(key.clone()))))
        };
        let plain = acceptor(WebPkiClientVerifier::no_client_auth())?;
        let by_certificate = match config.ssl_client_auth {
            ClientAuth::None => plain.clone(),
            ClientAuth::Requested | ClientAuth::Required => acceptor(verifier(&files, config, &provider)?)?,
        };
        Ok(Self { files, by_certificate, plain })
    }
}

fn certified_key(files: &Stores, config: &TlsConfig, provider: &CryptoProvider) -> Result<CertifiedKey, String> {
    let identity = files.identity(config)?;
    let certificate = identity.chain.first().ok_or("the private key has no certificate")?;
    if !java_certificates::key_matches(&identity.key, certificate).map_err(|error| error.to_string())? {
        return Err(
            "the private key does not match the first certificate; check the key file and the chain order".to_owned()
        );
    }
    let key = provider.key_provider.load_private_key(PrivatePkcs8KeyDer::from(identity.key).into());
    let key =
        key.map_err(|_| "unsupported private key; use RSA (2048 to 4096 bits), ECDSA (P-256, P-384) or Ed25519")?;
    Ok(CertifiedKey::new(identity.chain.into_iter().map(CertificateDer::from).collect(), key))
}

fn version(version: &TlsVersion) -> &'static SupportedProtocolVersion {
    match version {
        TlsVersion::V1_2 => &TLS12,
        TlsVersion::V1_3 => &TLS13,
    }
}

fn verifier(
    files: &Stores,
    config: &TlsConfig,
    provider: &Arc<CryptoProvider>,
) -> Result<Arc<dyn ClientCertVerifier>, TlsError> {
    let lacks = |what: &dyn std::fmt::Display| TlsError::TrustStore(what.to_string());
    let (trusted, mut roots) = (files.trusted(config)?, RootCertStore::empty());
    for certificate in &trusted {
        roots.add(certificate.as_slice().into()).map_err(|error| lacks(&error))?;
    }
    let revoked = CertificateRevocationListDer::pem_slice_iter(&files.revocation_lists).collect::<Result<Vec<_>, _>>();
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
    let verifier = verifier.build().map_err(|error| lacks(&error))?;
    // Only rustls checks the revocation lists, so with them, its stricter rules apply to all certificates.
    if !config.ssl_crl_location.is_empty() {
        return Ok(verifier);
    }
    let verifier = java_certificates::Verifier::new(verifier, trusted, provider.signature_verification_algorithms);
    Ok(Arc::new(verifier.map_err(|error| lacks(&error))?))
}
