//! The keys of who issues tokens (RFC 7517).

use std::{
    fs,
    sync::{Arc, PoisonError, RwLock},
    time::{Duration, Instant},
};

use serde_json::Value;
use tokio::{sync::Mutex, task::spawn_blocking, time::timeout};
use tracing::warn;

use super::{signature::Key, token::Token};
use crate::{config::OauthBearerConfig, net::https::https_client};

/// Kafka: `sasl.oauthbearer.jwks.endpoint.refresh.ms`.
const READ_AGAIN: Duration = Duration::from_secs(3_600);
/// For a key that is not there; else a stranger could have them read without end.
const LOOK_AGAIN: Duration = Duration::from_secs(10);
const PATIENCE: Duration = Duration::from_secs(10);
/// How long a client waits for a slow issuer before its token is verified with the previous keys.
const MAX_REFRESH_WAIT: Duration = Duration::from_secs(2);

#[derive(Clone)]
pub(super) struct Keys {
    url: Arc<str>,
    known: Arc<RwLock<Option<Known>>>,
    /// One reads them at a time.
    reading: Arc<Mutex<()>>,
}

#[derive(Clone)]
struct Known {
    /// Last look, whatever came of it.
    since: Instant,
    set: Arc<Vec<Key>>,
}

impl Keys {
    pub(super) fn new(url: String) -> Self {
        Self { url: url.into(), known: Arc::default(), reading: Arc::default() }
    }

    fn known(&self) -> Option<Known> {
        self.known.read().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// Whether one of the keys has signed the token. If none has, the issuer may have rotated them, so they are read again.
    ///
    /// # Errors
    /// In words for the log: there are none, and they cannot be read.
    pub(super) async fn verify(&self, token: &Token<'_>) -> Result<bool, String> {
        let verifies = |known: &Known| known.set.iter().any(|key| key.verifies(token));
        if self.known().is_some_and(|known| known.since.elapsed() >= READ_AGAIN) {
            // The task continues after the timeout and logs its own failure.
            let keys = self.clone();
            let _ = timeout(MAX_REFRESH_WAIT, tokio::spawn(async move { keys.read_if(READ_AGAIN).await })).await;
        }
        let known = self.known();
        if known.as_ref().is_some_and(verifies) {
            return Ok(true);
        }
        self.read_if(LOOK_AGAIN).await?;
        let fresh = self.known().filter(|fresh| known.is_none_or(|known| !Arc::ptr_eq(&known.set, &fresh.set)));
        Ok(fresh.as_ref().is_some_and(verifies))
    }

    /// Unless the last look is younger.
    async fn read_if(&self, age: Duration) -> Result<(), String> {
        let _alone = self.reading.lock().await;
        let known = self.known();
        if known.as_ref().is_some_and(|known| known.since.elapsed() < age) {
            return Ok(());
        }
        let url = Arc::clone(&self.url);
        let read = spawn_blocking(move || read(&url)).await.unwrap_or_else(|error| Err(error.to_string()));
        let set = match (read, known) {
            (Ok(set), _) => Arc::new(set),
            (Err(error), None) => {
                return Err(format!("cannot load the JWKS from --sasl-oauthbearer-jwks-endpoint-url: {error}"));
            }
            (Err(error), Some(known)) => {
                warn!(
                    url = &*self.url,
                    error, "cannot refresh the JWKS; tokens are verified with the previously loaded keys"
                );
                known.set
            }
        };
        *self.known.write().unwrap_or_else(PoisonError::into_inner) = Some(Known { since: Instant::now(), set });
        Ok(())
    }
}

/// Skips unusable keys, so that they do not disable the others (RFC 7517, section 5).
fn read(url: &str) -> Result<Vec<Key>, String> {
    let bytes = match OauthBearerConfig::jwks_path(url) {
        Some(path) => fs::read(path).map_err(|error| error.to_string())?,
        None => {
            let client = https_client(PATIENCE).build().new_agent();
            let answer = client.get(url).call().and_then(|mut answer| answer.body_mut().read_to_vec());
            answer.map_err(|error| error.to_string())?
        }
    };
    let set: Value = serde_json::from_str(&decode_text(&bytes))
        .map_err(|error| format!("the key set is not valid JSON: {error}"))?;
    let keys = set["keys"].as_array().ok_or("the key set has no \"keys\" array")?;
    let parse = |jwk: &Value| {
        Key::parse(jwk).inspect_err(|reason| warn!(url, kid = %jwk["kid"], reason, "ignoring a JWKS key")).ok()?
    };
    Ok(keys.iter().filter_map(parse).collect())
}

/// Windows tools write a byte order mark, and PowerShell's redirection writes UTF-16.
fn decode_text(bytes: &[u8]) -> String {
    let utf16 = |bytes: &[u8], unit: fn([u8; 2]) -> u16| {
        String::from_utf16_lossy(&bytes.as_chunks().0.iter().copied().map(unit).collect::<Vec<_>>())
    };
    match bytes {
        [0xFF, 0xFE, text @ ..] => utf16(text, u16::from_le_bytes),
        [0xFE, 0xFF, text @ ..] => utf16(text, u16::from_be_bytes),
        [0xEF, 0xBB, 0xBF, text @ ..] | text => String::from_utf8_lossy(text).into_owned(),
    }
}

#[cfg(test)]
mod tests {
    use base64::{Engine, engine::general_purpose::URL_SAFE_NO_PAD as BASE64};
    use ring::signature::{Ed25519KeyPair, KeyPair};
    use serde_json::json;

    use super::*;

    #[tokio::test]
    async fn the_first_token_after_the_refresh_interval_cannot_use_a_removed_key() {
        let pair = Ed25519KeyPair::from_seed_unchecked(&[7; 32]).unwrap();
        let signed = format!("{}.{}", BASE64.encode(r#"{"alg": "EdDSA"}"#), BASE64.encode("{}"));
        let text = format!("{signed}.{}", BASE64.encode(pair.sign(signed.as_bytes())));
        let token = Token::parse(&text).unwrap();
        let path = std::env::temp_dir().join(format!("pgqueue-jwks-{}.json", std::process::id()));
        let key = json!({"kty": "OKP", "crv": "Ed25519", "x": BASE64.encode(pair.public_key())});
        fs::write(&path, json!({"keys": [key]}).to_string()).unwrap();
        let keys = Keys::new(format!("file://{}", path.display()));
        assert_eq!(keys.verify(&token).await, Ok(true));

        fs::write(&path, r#"{"keys": []}"#).unwrap();
        keys.known.write().unwrap().as_mut().unwrap().since -= READ_AGAIN;
        assert_eq!(keys.verify(&token).await, Ok(false));
        fs::remove_file(path).unwrap();
    }
}
