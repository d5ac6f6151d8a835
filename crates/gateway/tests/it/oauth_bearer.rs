//! Keys and tokens from Java, with the verdicts of Kafka's validator that `testdata/oauth/Record.java` recorded.

use base64::{Engine, prelude::BASE64_URL_SAFE_NO_PAD as BASE64_URL};
use futures::future::join_all;
use gateway::config::{Mechanism, OauthBearerConfig};
use kafka_protocol::messages::SaslAuthenticateRequest;
use testkit::TestGateway;
use wire::ErrorCode;

use crate::sasl::{self, shake_hands};

const KEYS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/testdata/oauth/keys.json");

/// Name, Kafka's verdict and token.
fn cases() -> impl Iterator<Item = [&'static str; 3]> {
    let lines = include_str!("../../testdata/oauth/tokens.tsv").lines();
    lines.map(|line| line.split('\t').collect::<Vec<_>>().try_into().unwrap())
}

fn token(name: &str) -> &'static str {
    cases().find(|case| case[0] == name).unwrap()[2]
}

async fn start(change: impl FnOnce(&mut OauthBearerConfig)) -> TestGateway {
    sasl::start(&[], |config| {
        config.server.sasl.sasl_enabled_mechanisms = vec![Mechanism::OauthBearer];
        let oauth = &mut config.server.sasl.oauth_bearer;
        oauth.sasl_oauthbearer_jwks_endpoint_url = Some(format!("file://{KEYS}"));
        oauth.sasl_oauthbearer_expected_issuer = Some("issuer".to_owned());
        oauth.sasl_oauthbearer_expected_audience = vec!["kafka".to_owned()];
        change(oauth);
    })
    .await
}

async fn accepts(gateway: &TestGateway, token: &str) -> bool {
    let mut client = gateway.client().await;
    assert_eq!(shake_hands(&mut client, 1, "OAUTHBEARER").await, 0);
    let message = format!("n,,\x01auth=Bearer {token}\x01\x01");
    let code = client.call(2, SaslAuthenticateRequest::default().with_auth_bytes(message.into())).await.error_code;
    assert!([0, ErrorCode::SaslAuthenticationFailed.code()].contains(&code), "{code}");
    code == 0
}

#[tokio::test(flavor = "multi_thread")]
async fn verdicts_match_kafkas_validator() {
    let gateway = start(|_| {}).await;
    let forged_claims = BASE64_URL.encode(r#"{"sub":"admin","iss":"issuer","aud":"kafka","exp":7258118400}"#);
    let differs = async |[name, verdict, token]: [&'static str; 3]| {
        let forged = token.replace(token.split('.').nth(1).unwrap(), &forged_claims);
        assert!(!accepts(&gateway, &forged).await, "{name} with other claims");
        (accepts(&gateway, token).await != (verdict == "accepted")).then_some((name, verdict))
    };
    let mut differences = Vec::new();
    for cases in cases().collect::<Vec<_>>().chunks(8) {
        differences.extend(join_all(cases.iter().map(|case| differs(*case))).await.into_iter().flatten());
    }
    // docs/security.md lists both.
    assert_eq!(differences, [("Ed448", "accepted"), ("shared secret", "accepted")]);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_required_scope_is_read_from_the_configured_claim() {
    let gateway = start(|oauth| {
        oauth.sasl_oauthbearer_required_scope = Some("records".to_owned());
        oauth.sasl_oauthbearer_scope_claim = "scp".to_owned();
    })
    .await;
    for (name, expected) in [("scp string", true), ("scp array", true), ("other scp", false), ("scope", false)] {
        assert_eq!(accepts(&gateway, token(name)).await, expected, "{name}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_key_file_from_windows_is_read_through_a_java_file_url() {
    let text = format!("\u{feff}{}", std::fs::read_to_string(KEYS).unwrap());
    let file = std::env::temp_dir().join(format!("pgqueue keys {}.json", uuid::Uuid::new_v4()));
    for bytes in [text.encode_utf16().flat_map(u16::to_le_bytes).collect(), text.into_bytes()] {
        std::fs::write(&file, bytes).unwrap();
        let url = format!("file:{}", file.display()).replace(' ', "%20");
        let gateway = start(|oauth| oauth.sasl_oauthbearer_jwks_endpoint_url = Some(url)).await;
        assert!(accepts(&gateway, token("RS256")).await);
    }
    std::fs::remove_file(file).unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn unsecured_mode_accepts_a_placeholder_signature_and_a_distant_expiry() {
    let gateway = start(|oauth| {
        oauth.sasl_oauthbearer_jwks_endpoint_url = None;
        oauth.sasl_oauthbearer_unsecured = true;
    })
    .await;
    let claims = BASE64_URL.encode(format!(r#"{{"sub":"user","exp":{}}}"#, i64::MAX));
    assert!(accepts(&gateway, &format!("e30.{claims}.signature")).await);
}
