//! Signature verification with one JSON Web Key (RFC 7517, RFC 7518, RFC 8037).

use p521::ecdsa::{Signature, VerifyingKey, signature::Verifier};
use ring::signature::{self, RsaPublicKeyComponents, UnparsedPublicKey, VerificationAlgorithm};
use serde_json::Value;

use super::token::{Token, decode_base64};

pub(super) struct Key {
    id: Option<String>,
    public: PublicKey,
}

/// Shared secrets are excluded: anyone who can read the key set could issue tokens.
enum PublicKey {
    Rsa(RsaPublicKeyComponents<Vec<u8>>),
    P256(Vec<u8>),
    P384(Vec<u8>),
    P521(VerifyingKey),
    Ed25519(Vec<u8>),
}

impl Key {
    /// `None` for a key that is not meant for signatures. Like Kafka, this ignores the key's `alg`.
    pub(super) fn parse(jwk: &Value) -> Result<Option<Self>, String> {
        if jwk["use"].as_str().is_some_and(|usage| usage != "sig")
            || jwk["key_ops"].as_array().is_some_and(|all| !all.iter().any(|one| one == "verify" || one == "sign"))
        {
            return Ok(None);
        }
        let public = match (jwk["kty"].as_str(), jwk["crv"].as_str()) {
            (Some("RSA"), _) => {
                let (n, e) = (integer(jwk, "n")?, integer(jwk, "e")?);
                if !(256..=1024).contains(&n.len()) {
                    return Err("an RSA key must have 2048 to 8192 bits".to_owned());
                }
                PublicKey::Rsa(RsaPublicKeyComponents { n, e })
            }
            (Some("EC"), Some("P-256")) => PublicKey::P256(point(jwk, 32)?),
            (Some("EC"), Some("P-384")) => PublicKey::P384(point(jwk, 48)?),
            (Some("EC"), Some("P-521")) => {
                PublicKey::P521(VerifyingKey::from_sec1_bytes(&point(jwk, 66)?).map_err(|_| "invalid curve point")?)
            }
            (Some("OKP"), Some("Ed25519")) => PublicKey::Ed25519(bytes(jwk, "x")?),
            _ => return Err(format!("unsupported key type (kty {}, crv {})", jwk["kty"], jwk["crv"])),
        };
        Ok(Some(Self { id: jwk["kid"].as_str().map(str::to_owned), public }))
    }

    /// A token without a key id may be signed by any key. The algorithm must match the key type.
    pub(super) fn verifies(&self, token: &Token<'_>) -> bool {
        if token.header.kid.is_some() && token.header.kid != self.id {
            return false;
        }
        let message = token.signed.as_bytes();
        let rsa = |key: &RsaPublicKeyComponents<Vec<u8>>, scheme| key.verify(scheme, message, &token.signature).is_ok();
        let curve = |key: &[u8], scheme: &'static dyn VerificationAlgorithm| {
            UnparsedPublicKey::new(scheme, key).verify(message, &token.signature).is_ok()
        };
        match (&self.public, token.header.alg.as_str()) {
            (PublicKey::Rsa(key), "RS256") => rsa(key, &signature::RSA_PKCS1_2048_8192_SHA256),
            (PublicKey::Rsa(key), "RS384") => rsa(key, &signature::RSA_PKCS1_2048_8192_SHA384),
            (PublicKey::Rsa(key), "RS512") => rsa(key, &signature::RSA_PKCS1_2048_8192_SHA512),
            (PublicKey::Rsa(key), "PS256") => rsa(key, &signature::RSA_PSS_2048_8192_SHA256),
            (PublicKey::Rsa(key), "PS384") => rsa(key, &signature::RSA_PSS_2048_8192_SHA384),
            (PublicKey::Rsa(key), "PS512") => rsa(key, &signature::RSA_PSS_2048_8192_SHA512),
            (PublicKey::P256(key), "ES256") => curve(key, &signature::ECDSA_P256_SHA256_FIXED),
            (PublicKey::P384(key), "ES384") => curve(key, &signature::ECDSA_P384_SHA384_FIXED),
            (PublicKey::P521(key), "ES512") => {
                Signature::from_slice(&token.signature).and_then(|signature| key.verify(message, &signature)).is_ok()
            }
            (PublicKey::Ed25519(key), "EdDSA" | "Ed25519") => curve(key, &signature::ED25519),
            _ => false,
        }
    }
}

fn bytes(jwk: &Value, name: &str) -> Result<Vec<u8>, String> {
    jwk[name]
        .as_str()
        .and_then(decode_base64)
        .ok_or_else(|| format!("key parameter {name} is missing or not valid Base64"))
}

/// Without leading zeros: Java's `BigInteger.toByteArray` adds one as a sign.
fn integer(jwk: &Value, name: &str) -> Result<Vec<u8>, String> {
    Ok(bytes(jwk, name)?.into_iter().skip_while(|byte| *byte == 0).collect())
}

/// The uncompressed SEC 1 encoding, with each coordinate padded to `size` bytes.
fn point(jwk: &Value, size: usize) -> Result<Vec<u8>, String> {
    let mut point = vec![4];
    for name in ["x", "y"] {
        let coordinate = integer(jwk, name)?;
        let padding =
            size.checked_sub(coordinate.len()).ok_or_else(|| format!("coordinate {name} is too long for the curve"))?;
        point.extend(std::iter::repeat_n(0, padding).chain(coordinate));
    }
    Ok(point)
}
