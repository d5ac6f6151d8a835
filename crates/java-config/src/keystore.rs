//! Keystores and truststores in JKS, PKCS #12 and PEM format.
//!
//! The format is detected from the contents, because a `.jks` file that `keytool` created with Java 9 or later is
//! PKCS #12.

mod jks;
mod pem;
mod pkcs12;

use openssl::{
    ec::{EcGroup, EcKey},
    pkey::PKey,
};

use crate::Error;

/// A private key with its certificates.
pub struct Identity {
    /// In PKCS #8 DER.
    pub key: Vec<u8>,
    /// In DER, starting with the certificate of the key.
    pub chain: Vec<Vec<u8>>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Format {
    Jks,
    Pkcs12,
    /// Also any unrecognized contents.
    Pem,
}

impl Format {
    fn of(bytes: &[u8]) -> Self {
        match bytes {
            [0xfe, 0xed, 0xfe, 0xed, ..] => Self::Jks,
            // An ASN.1 sequence with a long or indefinite length.
            [0x30, 0x80..=0x84, ..] => Self::Pkcs12,
            _ => Self::Pem,
        }
    }
}

/// Returns the private key of a keystore and its certificate chain. `key_password` defaults to `store_password`.
///
/// # Errors
/// A password is wrong or missing, or the store is damaged or has no key.
pub fn identity(bytes: &[u8], store_password: Option<&str>, key_password: Option<&str>) -> Result<Identity, Error> {
    let key_password = key_password.or(store_password);
    match Format::of(bytes) {
        Format::Jks => jks::identity(bytes, store_password, key_password),
        Format::Pkcs12 => pkcs12::identity(bytes, store_password.or(key_password)),
        Format::Pem => pem::identity(bytes, key_password),
    }
    .map(|identity| Identity { key: with_public_point(&identity.key).unwrap_or(identity.key), ..identity })
    .map_err(Error::KeyStore)
}

/// Java omits the optional public point from an EC key, and rustls requires it. Returns `None` for other keys.
fn with_public_point(pkcs8: &[u8]) -> Option<Vec<u8>> {
    // OpenSSL computes the point, but omits it again when it encodes the same object.
    let key = PKey::private_key_from_pkcs8(pkcs8).ok()?.ec_key().ok()?;
    let curve = EcGroup::from_curve_name(key.group().curve_name()?).ok()?;
    let complete = EcKey::from_private_components(&curve, key.private_key(), key.public_key()).ok()?;
    PKey::from_ec_key(complete).ok()?.private_key_to_pkcs8().ok()
}

/// Returns the certificates that a truststore trusts, in DER. As in Java, that includes the certificate of a key entry.
///
/// # Errors
/// The password is wrong or missing, or the store is damaged.
pub fn certificates(bytes: &[u8], password: Option<&str>) -> Result<Vec<Vec<u8>>, Error> {
    match Format::of(bytes) {
        Format::Jks => jks::certificates(bytes, password),
        Format::Pkcs12 => pkcs12::certificates(bytes, password),
        Format::Pem => pem::certificates(bytes),
    }
    .map_err(Error::KeyStore)
}

const NO_KEY: &str = "the keystore contains no private key; check that it is not the truststore";

fn to_der(certificates: impl IntoIterator<Item = openssl::x509::X509>) -> Result<Vec<Vec<u8>>, String> {
    certificates.into_iter().map(|certificate| certificate.to_der().map_err(|error| error.to_string())).collect()
}
