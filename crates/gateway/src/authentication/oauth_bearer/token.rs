//! A JSON Web Token in compact form (RFC 7515, RFC 7519).

use base64::{
    Engine,
    alphabet::URL_SAFE,
    engine::{DecodePaddingMode, GeneralPurpose, GeneralPurposeConfig},
};
use serde::{Deserialize, de::DeserializeOwned};
use serde_json::{Map, Value};

const MALFORMED: &str = "the token is not a valid JWT";

pub(super) type Claims = Map<String, Value>;

/// A token whose signature has not been verified yet.
pub(super) struct Token<'a> {
    /// The header and payload exactly as received.
    pub(super) signed: &'a str,
    pub(super) header: Header,
    pub(super) claims: Claims,
    pub(super) signature: Vec<u8>,
}

/// Other parameters are ignored, in particular keys and key URLs that the token itself supplies.
#[derive(Deserialize)]
pub(super) struct Header {
    pub(super) alg: String,
    pub(super) kid: Option<String>,
    crit: Option<Vec<String>>,
}

impl<'a> Token<'a> {
    pub(super) fn parse(text: &'a str) -> Result<Self, &'static str> {
        let (signed, signature) = text.rsplit_once('.').ok_or(MALFORMED)?;
        let (header, claims) = signed.split_once('.').ok_or(MALFORMED)?;
        let header: Header = decode_json(header).ok_or(MALFORMED)?;
        if signature.is_empty() {
            return Err("the token is not signed");
        }
        if header.crit.as_ref().is_some_and(|extensions| !extensions.is_empty()) {
            return Err("the token requires an unsupported extension (crit)");
        }
        let (claims, signature) = decode_json(claims).zip(decode_base64(signature)).ok_or(MALFORMED)?;
        Ok(Self { signed, header, claims, signature })
    }
}

/// For `--sasl-oauthbearer-unsecured`, where the header and the signature may be placeholders.
pub(super) fn unverified_claims(text: &str) -> Result<Claims, &'static str> {
    match text.split('.').collect::<Vec<_>>()[..] {
        [_, claims, _] => decode_json(claims).ok_or(MALFORMED),
        _ => Err(MALFORMED),
    }
}

fn decode_json<T: DeserializeOwned>(part: &str) -> Option<T> {
    crate::parsing::untrusted_json::from_slice(&decode_base64(part)?).ok()
}

/// Accepts both alphabets, padding and line breaks, as Kafka's validator does: Java's encoders produce all of them.
pub(super) fn decode_base64(text: &str) -> Option<Vec<u8>> {
    const ENGINE: GeneralPurpose = GeneralPurpose::new(
        &URL_SAFE,
        GeneralPurposeConfig::new().with_decode_padding_mode(DecodePaddingMode::Indifferent),
    );
    ENGINE.decode(text.replace(char::is_whitespace, "").replace('+', "-").replace('/', "_")).ok()
}
