//! The TLS handshake. It uses OpenSSL, as libpq does, so that both accept the same certificates.

use std::{io, net::IpAddr, pin::Pin};

use openssl::{
    asn1::Asn1Object,
    hash::MessageDigest,
    nid::Nid,
    ssl::{self, Ssl, SslContext, SslMethod, SslOptions, SslRef},
    x509::{X509Ref, X509VerifyResult},
};
use tokio_openssl::SslStream;
use x509_parser::signature_algorithm::SignatureAlgorithm;

use super::{
    certificates::{self, Roots},
    error::ConnectError,
    host_name,
};
use crate::{
    connection_string::{SslMode, Target, TlsOptions},
    message::Stream,
};

/// The protocol name, preceded by its length.
const ALPN: &[u8] = b"\x0apostgresql";

/// Returns the stream and its `tls-server-end-point` channel binding data.
pub(super) async fn handshake(socket: Stream, target: &Target) -> Result<(Stream, Option<Vec<u8>>), ConnectError> {
    let options = target.tls.clone();
    let (context, roots) = tokio::task::spawn_blocking(move || context(&options)).await.map_err(io::Error::other)??;
    let mut ssl = Ssl::new(&context)?;
    if target.tls.sni && target.host.parse::<IpAddr>().is_err() {
        ssl.set_hostname(target.host.trim_end_matches('.'))?;
    }
    let mut stream = SslStream::new(ssl, socket)?;
    if let Err(error) = Pin::new(&mut stream).connect().await {
        let verification = stream.ssl().verify_result();
        return Err(ConnectError::Handshake(match roots != Roots::None && verification != X509VerifyResult::OK {
            true => untrusted(verification.error_string(), roots),
            false => format!("the TLS handshake failed: {error}"),
        }));
    }
    let binding = inspect(stream.ssl(), target, roots).map_err(ConnectError::Handshake)?;
    Ok((Box::new(stream), binding))
}

fn context(options: &TlsOptions) -> Result<(SslContext, Roots), ConnectError> {
    let mut context = SslContext::builder(SslMethod::tls_client())?;
    context.set_min_proto_version(Some(options.min_version))?;
    context.set_max_proto_version(Some(options.max_version))?;
    context.set_options(SslOptions::NO_COMPRESSION | SslOptions::NO_RENEGOTIATION);
    context.set_mode(ssl::SslMode::ACCEPT_MOVING_WRITE_BUFFER | ssl::SslMode::ENABLE_PARTIAL_WRITE);
    context.set_read_ahead(true);
    if options.direct {
        context.set_alpn_protos(ALPN)?;
    }
    let roots = certificates::load_roots(&mut context, options)?;
    certificates::load_identity(&mut context, options)?;
    Ok((context.build(), roots))
}

fn untrusted(reason: &str, roots: Roots) -> String {
    let hint = match roots {
        Roots::System => "checked against the system's CAs; for a private CA, use sslrootcert=FILE",
        _ => "checked against sslrootcert, by default ~/.postgresql/root.crt",
    };
    format!("the server's certificate is not trusted: {reason} ({hint})")
}

fn inspect(ssl: &SslRef, target: &Target, roots: Roots) -> Result<Option<Vec<u8>>, String> {
    let certificate = ssl.peer_certificate().ok_or("the server sent no certificate")?;
    // Anyone can obtain a certificate from a public CA, so it proves nothing without the name.
    if target.tls.mode == SslMode::VerifyFull || roots == Roots::System {
        host_name::verify(&certificate, &target.host)?;
    }
    if target.tls.direct && ssl.selected_alpn_protocol() != Some(&ALPN[1..]) {
        return Err("the server does not support direct TLS; use sslnegotiation=postgres".to_owned());
    }
    Ok(certificate_hash(&certificate))
}

/// RFC 5929, section 4.1. Undefined for signatures without a hash function, such as Ed25519.
fn certificate_hash(certificate: &X509Ref) -> Option<Vec<u8>> {
    let hash = match certificate.signature_algorithm().object().nid() {
        Nid::RSASSAPSS => pss_hash(&certificate.to_der().ok()?)?,
        algorithm => algorithm.signature_algorithms()?.digest,
    };
    let hash = if [Nid::MD5, Nid::SHA1].contains(&hash) { Nid::SHA256 } else { hash };
    Some(certificate.digest(MessageDigest::from_nid(hash)?).ok()?.to_vec())
}

fn pss_hash(der: &[u8]) -> Option<Nid> {
    let (_, certificate) = x509_parser::parse_x509_certificate(der).ok()?;
    let algorithm = SignatureAlgorithm::try_from(&certificate.signature_algorithm).ok()?;
    let SignatureAlgorithm::RSASSA_PSS(parameters) = algorithm else { return None };
    Some(Asn1Object::from_str(&parameters.hash_algorithm_oid().to_id_string()).ok()?.nid())
}
