//! TLS, configured by the Java client's `ssl.*` properties.

use std::{fs, io, net::TcpStream};

use java_config::keystore;
use openssl::{
    error::ErrorStack,
    pkey::{PKey, Private},
    ssl::{self, HandshakeError, SslConnector, SslConnectorBuilder, SslMethod, SslStream, SslVersion},
    x509::{X509, X509VerifyResult, store::X509StoreBuilder, verify::X509VerifyFlags},
};

use super::{Address, Properties};
use crate::error::{Error, Result};

pub(super) struct Tls {
    connector: SslConnector,
    pub(super) verify_hostname: bool,
    pub(super) allows_tls12: bool,
    /// Without a trust store, the system's certificate authorities apply.
    pub(super) trusted: Option<Vec<X509>>,
    pub(super) identity: Option<Identity>,
}

pub(super) struct Identity {
    pub(super) key: PKey<Private>,
    /// Starts with the certificate of the key.
    pub(super) chain: Vec<X509>,
}

impl From<ErrorStack> for Error {
    fn from(error: ErrorStack) -> Error {
        Error::Invalid(format!("OpenSSL failed: {error}"))
    }
}

impl Tls {
    pub(super) fn new(properties: &Properties) -> Result<Tls> {
        const ALGORITHM: &str = "ssl.endpoint.identification.algorithm";
        let mut builder = SslConnector::builder(SslMethod::tls_client())?;
        let allows_tls12 = set_protocols(&mut builder, properties)?;
        set_cipher_suites(&mut builder, properties)?;
        let (trusted, identity) = (read_trust_store(properties)?, read_key_store(properties)?);
        if let Some(certificates) = &trusted {
            set_trusted(&mut builder, certificates)?;
        }
        if let Some(identity) = &identity {
            set_identity(&mut builder, identity)?;
        }
        properties.choice(ALGORITHM, &["https"])?;
        let verify_hostname = properties.raw(ALGORITHM).is_none_or(|value| !value.trim().is_empty());
        Ok(Tls { connector: builder.build(), verify_hostname, allows_tls12, trusted, identity })
    }

    pub(super) fn handshake(&self, address: &Address, socket: TcpStream) -> Result<SslStream<TcpStream>> {
        let session = self.connector.configure()?.verify_hostname(self.verify_hostname);
        session.connect(&address.host, socket).map_err(|error| match error {
            HandshakeError::SetupFailure(error) => error.into(),
            HandshakeError::Failure(stream) | HandshakeError::WouldBlock(stream) => {
                let verification = stream.ssl().verify_result();
                if verification != X509VerifyResult::OK {
                    let remedy = "check ssl.truststore.location and ssl.endpoint.identification.algorithm";
                    let reason = verification.error_string();
                    return Error::Tls(format!("the certificate of {address} was rejected: {reason}; {remedy}"));
                }
                let message = format!("the TLS handshake with {address} failed: {}", stream.error());
                if is_protocol_error(stream.error()) { Error::Tls(message) } else { Error::Unavailable(message) }
            }
        })
    }

    /// With TLS 1.3, the broker's rejection of the client certificate arrives after the handshake.
    pub(super) fn rejection(address: &Address, error: &io::Error) -> Option<Error> {
        let error = error.get_ref()?.downcast_ref::<ssl::Error>().filter(|error| is_protocol_error(error))?;
        Some(Error::Tls(format!("{address} ended the TLS session: {error}; check ssl.keystore.location")))
    }
}

/// A closed connection is not a protocol error: port forwarders close connections while the broker is starting.
fn is_protocol_error(error: &ssl::Error) -> bool {
    let is_eof = |error: &openssl::error::Error| error.reason().is_some_and(|reason| reason.contains("unexpected eof"));
    error.ssl_error().is_some_and(|stack| !stack.errors().iter().all(is_eof))
}

/// Returns whether TLS 1.2 is enabled.
fn set_protocols(builder: &mut SslConnectorBuilder, properties: &Properties) -> Result<bool> {
    let enabled = properties.get("ssl.enabled.protocols").unwrap_or("TLSv1.2,TLSv1.3");
    let allows = |name| enabled.split(',').any(|protocol| protocol.trim() == name);
    let highest = properties.choice("ssl.protocol", &["TLSv1.3", "TLSv1.2", "TLS", "SSL"])?;
    let (old, new) = (allows("TLSv1.2"), allows("TLSv1.3") && highest != "TLSv1.2");
    if !old && !new {
        return Err(properties.unsupported("ssl.enabled.protocols", "enable TLSv1.2 or TLSv1.3"));
    }
    builder.set_min_proto_version(Some(if old { SslVersion::TLS1_2 } else { SslVersion::TLS1_3 }))?;
    builder.set_max_proto_version(Some(if new { SslVersion::TLS1_3 } else { SslVersion::TLS1_2 }))?;
    Ok(old)
}

/// A protocol version without a listed cipher suite is disabled.
fn set_cipher_suites(builder: &mut SslConnectorBuilder, properties: &Properties) -> Result<()> {
    const KEY: &str = "ssl.cipher.suites";
    let Some(suites) = properties.get(KEY) else { return Ok(()) };
    let (mut old, mut new) = (Vec::new(), Vec::new());
    for suite in suites.split(',').map(str::trim) {
        let name = if suite.contains('\0') { "(NONE)" } else { ssl::cipher_name(suite) };
        if name == "(NONE)" {
            return Err(properties.unsupported(KEY, &format!("{suite} is not a known cipher suite")));
        }
        if suite.contains("_WITH_") { old.push(name) } else { new.push(name) }
    }
    if old.is_empty() {
        builder.set_min_proto_version(Some(SslVersion::TLS1_3))?;
    } else {
        builder.set_cipher_list(&old.join(":"))?;
    }
    if new.is_empty() {
        builder.set_max_proto_version(Some(SslVersion::TLS1_2))?;
    }
    Ok(builder.set_ciphersuites(&new.join(":"))?)
}

fn set_trusted(builder: &mut SslConnectorBuilder, certificates: &[X509]) -> Result<()> {
    let mut store = X509StoreBuilder::new()?;
    for certificate in certificates {
        store.add_cert(certificate.clone())?;
    }
    // Java trusts every certificate in the store, not only root certificates.
    store.set_flags(X509VerifyFlags::PARTIAL_CHAIN)?;
    builder.set_cert_store(store.build());
    Ok(())
}

fn set_identity(builder: &mut SslConnectorBuilder, identity: &Identity) -> Result<()> {
    for (position, certificate) in identity.chain.iter().cloned().enumerate() {
        if position == 0 { builder.set_certificate(&certificate) } else { builder.add_extra_chain_cert(certificate) }?;
    }
    Ok(builder.set_private_key(&identity.key)?)
}

fn read_trust_store(properties: &Properties) -> Result<Option<Vec<X509>>> {
    let Some((source, bytes)) = read_store(properties, "ssl.truststore.location", &["ssl.truststore.certificates"])?
    else {
        return Ok(None);
    };
    let certificates = keystore::certificates(&bytes, properties.get("ssl.truststore.password"))
        .map_err(|error| Error::Invalid(format!("cannot load the trust store from {source}: {error}")))?;
    parse_certificates(&certificates).map(Some)
}

fn read_key_store(properties: &Properties) -> Result<Option<Identity>> {
    let inline = ["ssl.keystore.key", "ssl.keystore.certificate.chain"];
    let Some((source, bytes)) = read_store(properties, "ssl.keystore.location", &inline)? else { return Ok(None) };
    let identity =
        keystore::identity(&bytes, properties.get("ssl.keystore.password"), properties.get("ssl.key.password"))
            .map_err(|error| Error::Invalid(format!("cannot load the key store from {source}: {error}")))?;
    Ok(Some(Identity {
        key: PKey::private_key_from_pkcs8(&identity.key)?,
        chain: parse_certificates(&identity.chain)?,
    }))
}

fn parse_certificates(certificates: &[Vec<u8>]) -> Result<Vec<X509>> {
    certificates.iter().map(|der| Ok(X509::from_der(der)?)).collect()
}

/// The origin and content of a store, from the file named by `location` or from PEM text in the `inline` properties.
fn read_store(properties: &Properties, location: &str, inline: &[&str]) -> Result<Option<(String, Vec<u8>)>> {
    let pem: String = inline.iter().filter_map(|key| properties.get(key)).map(restore_line_breaks).collect();
    match (properties.get(location), pem.is_empty()) {
        (None, true) => Ok(None),
        (None, false) => Ok(Some((inline.join(" and "), pem.into_bytes()))),
        (Some(_), false) => Err(Error::Invalid(format!("{location} cannot be combined with {}", inline.join(" or ")))),
        (Some(path), true) => match fs::read(path) {
            Ok(bytes) => Ok(Some((path.to_owned(), bytes))),
            Err(error) => Err(Error::Invalid(format!("cannot read {location} {path}: {error}"))),
        },
    }
}

/// Line continuations in a properties file join the lines of PEM text.
fn restore_line_breaks(pem: &str) -> String {
    let parts = pem.split("-----").map(str::trim).filter(|part| !part.is_empty());
    parts
        .map(|part| {
            if part.starts_with("BEGIN ") || part.starts_with("END ") {
                return format!("-----{part}-----\n");
            }
            let base64: Vec<char> = part.chars().filter(|c| !c.is_whitespace()).collect();
            base64.chunks(64).flat_map(|line| line.iter().chain(&['\n'])).collect()
        })
        .collect()
}
