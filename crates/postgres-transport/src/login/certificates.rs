//! Loads root certificates, revocation lists and the client's identity. Each connection reads the files again.

use std::{fmt::Display, fs, sync::LazyLock};

use openssl::{
    pkcs12::Pkcs12,
    pkey::{PKey, Private},
    ssl::{SslContextBuilder, SslFiletype, SslVerifyMode},
    x509::{X509, store::X509Lookup, verify::X509VerifyFlags},
};

use super::error::ConnectError;
use crate::connection_string::{SslMode, TlsOptions};

/// OpenSSL's own default paths are missing in minimal images and do not cover the macOS keychain.
static SYSTEM_ROOTS: LazyLock<Vec<X509>> = LazyLock::new(|| {
    rustls_native_certs::load_native_certs().certs.iter().filter_map(|der| X509::from_der(der).ok()).collect()
});

/// What the server's certificate is verified against.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Roots {
    None,
    File,
    System,
}

/// The value of a parameter: a path, or the PEM text itself.
struct Source {
    parameter: &'static str,
    value: String,
}

impl Source {
    /// A default file may be absent. A configured file must exist.
    fn find(options: &TlsOptions, parameter: &'static str, value: Option<&str>, default: &str) -> Option<Source> {
        let default = || {
            let path = options.default_directory.as_ref()?.join(default);
            path.exists().then(|| path.display().to_string())
        };
        Some(Source { parameter, value: value.map(str::to_owned).or_else(default)? })
    }

    fn is_inline(&self) -> bool {
        self.value.contains("-----BEGIN")
    }

    fn error(&self, reason: impl Display) -> ConnectError {
        let shown = if self.is_inline() { "(PEM text)" } else { &self.value };
        ConnectError::Parameter(format!("{}={shown}: {reason}", self.parameter))
    }

    fn unreadable(&self, error: std::io::Error) -> ConnectError {
        self.error(format!("{error}; correct the path or remove {}", self.parameter))
    }

    fn read(&self) -> Result<Vec<u8>, ConnectError> {
        if self.is_inline() {
            return Ok(self.value.trim().into());
        }
        fs::read(&self.value).map_err(|error| self.unreadable(error))
    }

    /// Returns at least one certificate.
    fn certificates(&self) -> Result<Vec<X509>, ConnectError> {
        let bytes = self.read()?;
        let pem = X509::stack_from_pem(&bytes).ok().filter(|certificates| !certificates.is_empty());
        pem.or_else(|| Some(vec![X509::from_der(&bytes).ok()?]))
            .ok_or_else(|| self.error("not a valid certificate file; use PEM (ASCII text) or DER"))
    }
}

/// As in libpq, a root certificate turns verification on in every mode and replaces the system's roots.
pub(super) fn load_roots(context: &mut SslContextBuilder, options: &TlsOptions) -> Result<Roots, ConnectError> {
    let (roots, certificates) =
        match Source::find(options, "sslrootcert", options.root_certificate.as_deref(), "root.crt") {
            Some(source) if source.value != "system" => {
                let certificates = source.certificates()?;
                if !source.is_inline() {
                    // Also loads CRLs from the same file. It fails for DER, which the loop below covers.
                    let _ = context.set_ca_file(&source.value);
                }
                (Roots::File, certificates)
            }
            _ if options.mode >= SslMode::VerifyCa => (Roots::System, SYSTEM_ROOTS.clone()),
            _ if options.crl.is_some() || options.crl_directory.is_some() => {
                let reason = "sslcrl and sslcrldir need a root certificate; add sslrootcert=FILE";
                return Err(ConnectError::Parameter(reason.to_owned()));
            }
            _ => return Ok(Roots::None),
        };
    let only_authorities = roots == Roots::System || certificates.iter().all(is_authority);
    for certificate in certificates {
        context.cert_store_mut().add_cert(certificate)?;
    }
    // A chain may end at a trusted intermediate CA, unless that CA itself must be checked for revocation.
    let flags = match load_crls(context, options, roots)? {
        true => X509VerifyFlags::CRL_CHECK | X509VerifyFlags::CRL_CHECK_ALL,
        false if only_authorities => X509VerifyFlags::PARTIAL_CHAIN,
        false => X509VerifyFlags::empty(),
    };
    context.cert_store_mut().set_flags(flags)?;
    context.set_verify(SslVerifyMode::PEER);
    Ok(roots)
}

fn is_authority(certificate: &X509) -> bool {
    let der = certificate.to_der().unwrap_or_default();
    x509_parser::parse_x509_certificate(&der).is_ok_and(|(_, parsed)| parsed.is_ca())
}

/// Returns whether any revocation list is configured.
fn load_crls(context: &mut SslContextBuilder, options: &TlsOptions, roots: Roots) -> Result<bool, ConnectError> {
    let store = context.cert_store_mut();
    let default_applies = roots == Roots::File && options.crl_directory.is_none();
    let file = Source::find(options, "sslcrl", options.crl.as_deref(), "root.crl")
        .filter(|_| options.crl.is_some() || default_applies);
    if let Some(file) = &file {
        fs::File::open(&file.value).map_err(|error| file.unreadable(error))?;
        let lookup = store.add_lookup(X509Lookup::file())?;
        lookup
            .load_crl_file(&file.value, SslFiletype::PEM)
            .or_else(|_| lookup.load_crl_file(&file.value, SslFiletype::ASN1))
            .map_err(|_| file.error("not a valid revocation list; use PEM (ASCII text) or DER"))?;
    }
    if let Some(directory) = &options.crl_directory {
        let source = Source { parameter: "sslcrldir", value: directory.clone() };
        fs::metadata(directory).map_err(|error| source.unreadable(error))?;
        store.add_lookup(X509Lookup::hash_dir())?.add_dir(directory, SslFiletype::PEM)?;
    }
    Ok(file.is_some() || options.crl_directory.is_some())
}

pub(super) fn load_identity(context: &mut SslContextBuilder, options: &TlsOptions) -> Result<(), ConnectError> {
    if !options.send_certificate {
        return Ok(());
    }
    let certificate = Source::find(options, "sslcert", options.certificate.as_deref(), "postgresql.crt");
    if certificate.is_none() && options.key.is_none() {
        return Ok(());
    }
    let source = Source::find(options, "sslkey", options.key.as_deref(), "postgresql.key")
        .ok_or_else(|| ConnectError::Parameter("the client certificate has no key; add sslkey=FILE".to_owned()))?;
    let (key, mut chain) = private_key(&source.read()?, &options.key_password).ok_or_else(|| {
        source.error("not a PEM, DER or PKCS #12 private key, or encrypted with a password other than sslpassword")
    })?;
    if chain.is_empty() {
        chain =
            certificate.ok_or_else(|| source.error("the key has no certificate; add sslcert=FILE"))?.certificates()?;
    }
    context.set_certificate(&chain.remove(0))?;
    for intermediate in chain {
        context.add_extra_chain_cert(intermediate)?;
    }
    context
        .set_private_key(&key)
        .and_then(|()| context.check_private_key())
        .map_err(|_| source.error("the key does not match the client certificate"))
}

/// Also returns the certificates of a PKCS #12 file. pgJDBC uses that format and DER.
fn private_key(bytes: &[u8], password: &str) -> Option<(PKey<Private>, Vec<X509>)> {
    let key = PKey::private_key_from_pem_passphrase(bytes, password.as_bytes())
        .or_else(|_| PKey::private_key_from_der(bytes))
        .or_else(|_| PKey::private_key_from_pkcs8_passphrase(bytes, password.as_bytes()));
    if let Ok(key) = key {
        return Some((key, Vec::new()));
    }
    let bundle = Pkcs12::from_der(bytes).ok()?.parse2(password).ok()?;
    Some((bundle.pkey?, bundle.cert.into_iter().chain(bundle.ca.into_iter().flatten()).collect()))
}
