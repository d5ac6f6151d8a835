//! Logging in with SASL: what is served before, who gets in, and for how long.

use std::{
    num::NonZeroU32,
    time::{Duration, SystemTime, UNIX_EPOCH},
};

use base64::{Engine, prelude::BASE64_URL_SAFE_NO_PAD as BASE64_URL};
use gateway::{
    DEFAULT_ITERATIONS, ScramMechanism,
    config::{Mechanism, PasswordsOf},
};
use kafka_protocol::messages::{
    AlterUserScramCredentialsRequest, ApiVersionsRequest, DescribeUserScramCredentialsRequest, SaslAuthenticateRequest,
    SaslAuthenticateResponse, SaslHandshakeRequest,
    alter_user_scram_credentials_request::{ScramCredentialDeletion, ScramCredentialUpsertion},
    describe_user_scram_credentials_request::UserName,
};
use ring::{
    rand::SystemRandom,
    signature::{ECDSA_P256_SHA256_FIXED_SIGNING, EcdsaKeyPair, KeyPair},
};
use serde_json::json;
use sqlx::AssertSqlSafe;
use store::ScramChange;
use testkit::{Client, TestGateway, Wait, wait_until};
use tokio::time::Instant;
use uuid::Uuid;
use wire::ErrorCode;

use crate::samples::metadata;

/// With users whose passwords are their names.
pub(crate) async fn start(users: &[&str], change: impl FnOnce(&mut gateway::config::Config)) -> TestGateway {
    let gateway = TestGateway::start_with(|config| {
        config.server.listen = "SASL_PLAINTEXT://127.0.0.1:0".parse().unwrap();
        config.server.sasl.sasl_enabled_mechanisms = vec![Mechanism::Plain, Mechanism::ScramSha256];
        change(config);
    })
    .await;
    set_passwords(&gateway, users).await;
    gateway
}

/// Of each user it is the name.
pub(crate) async fn set_passwords(gateway: &TestGateway, users: &[&str]) {
    let iterations = NonZeroU32::new(DEFAULT_ITERATIONS).unwrap();
    let password = |user: &&str| ScramChange {
        user: (*user).to_owned(),
        mechanism: ScramMechanism::Sha256.name(),
        credential: Some(ScramMechanism::Sha256.credential(user, iterations)),
    };
    let passwords: Vec<_> = users.iter().map(password).collect();
    gateway.database().store().security.change_scram_credentials(&passwords).await.unwrap();
}

pub(crate) async fn shake_hands(client: &mut Client, version: i16, mechanism: &str) -> i16 {
    let request = SaslHandshakeRequest::default().with_mechanism(mechanism.to_owned().into());
    client.call(version, request).await.error_code
}

pub(crate) async fn send_password(client: &mut Client, user: &str, password: &str) -> SaslAuthenticateResponse {
    let token = format!("\0{user}\0{password}").into_bytes();
    client.call(2, SaslAuthenticateRequest::default().with_auth_bytes(token.into())).await
}

/// A connection of a user whose password is his name.
pub(crate) async fn log_in(gateway: &TestGateway, user: &str) -> Client {
    log_in_with(gateway, user, user).await
}

pub(crate) async fn log_in_with(gateway: &TestGateway, user: &str, password: &str) -> Client {
    let mut client = gateway.client().await;
    assert_eq!(shake_hands(&mut client, 1, "PLAIN").await, 0);
    assert_eq!(send_password(&mut client, user, password).await.error_code, 0, "{user}");
    client
}

#[tokio::test(flavor = "multi_thread")]
async fn nothing_is_served_before_the_login() {
    let gateway = start(&["alice"], |_| {}).await;
    let mut client = gateway.client().await;
    assert_eq!(client.call(0, ApiVersionsRequest::default()).await.error_code, 0);
    assert_eq!(client.try_call(12, metadata("t")).await.map(|answer| answer.topics.len()), None, "it is closed");
    // Nor what is sent behind an unfinished login.
    let mut client = gateway.client().await;
    shake_hands(&mut client, 1, "PLAIN").await;
    assert!(client.try_call(12, metadata("t")).await.is_none());
    // A frame that is large for a login, and small for a request.
    let mut client = gateway.client().await;
    client.send_bytes(&100_000_i32.to_be_bytes()).await.unwrap();
    client.wait_closed().await;
    let mut client = log_in(&gateway, "alice").await;
    assert_eq!(client.call(12, metadata("t")).await.topics[0].error_code, 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn who_is_refused_learns_nothing_of_users() {
    let gateway = start(&["alice"], |_| {}).await;
    let mut told = Vec::new();
    for (user, password) in [("alice", "wrong"), ("nobody", "nobody")] {
        let mut client = gateway.client().await;
        shake_hands(&mut client, 1, "PLAIN").await;
        let answer = send_password(&mut client, user, password).await;
        assert_eq!(answer.error_code, ErrorCode::SaslAuthenticationFailed.code());
        told.push(answer.error_message);
        client.wait_closed().await;
    }
    assert_eq!(told[0], told[1]);
    // The first challenge of SCRAM is there for everybody, and always the same.
    let challenge = async |user: &str| {
        let mut client = gateway.client().await;
        shake_hands(&mut client, 1, "SCRAM-SHA-256").await;
        let token = format!("n,,n={user},r=nonce").into_bytes();
        let answer = client.call(2, SaslAuthenticateRequest::default().with_auth_bytes(token.into())).await;
        assert_eq!(answer.error_code, 0);
        let text = String::from_utf8(answer.auth_bytes.to_vec()).unwrap();
        text.split_once(",s=").unwrap().1.to_owned()
    };
    assert_eq!(challenge("nobody").await, challenge("nobody").await);
    assert_eq!(challenge("nobody").await.len(), challenge("alice").await.len());
    let mut client = gateway.client().await;
    let request = SaslHandshakeRequest::default().with_mechanism("GSSAPI".into());
    let answer = client.call(1, request).await;
    assert_eq!(answer.error_code, ErrorCode::UnsupportedSaslMechanism.code());
    assert_eq!(answer.mechanisms.iter().map(|name| name.as_str()).collect::<Vec<_>>(), ["PLAIN", "SCRAM-SHA-256"]);
    client.wait_closed().await;
}

/// As kafka-python 2.0 does, and clients of Kafka 0.10.
#[tokio::test(flavor = "multi_thread")]
async fn tokens_come_bare_after_the_first_handshake() {
    let gateway = start(&["alice"], |_| {}).await;
    let token = |password: &str| {
        let token = format!("alice\0alice\0{password}");
        [&(token.len() as u32).to_be_bytes(), token.as_bytes()].concat()
    };
    let mut client = gateway.client().await;
    shake_hands(&mut client, 0, "PLAIN").await;
    client.send_bytes(&token("alice")).await.unwrap();
    assert_eq!(client.receive_frame().await.unwrap().unwrap().len(), 0);
    assert_eq!(client.call(12, metadata("t")).await.topics[0].error_code, 0);
    let mut client = gateway.client().await;
    shake_hands(&mut client, 0, "PLAIN").await;
    client.send_bytes(&token("wrong")).await.unwrap();
    assert_eq!(client.receive_frame().await.unwrap(), None);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_login_ends_unless_it_is_repeated_by_the_same_user() {
    let lifetime = Duration::from_secs(4);
    let gateway = start(&["alice", "bob"], |config| {
        config.server.sasl.connections_max_reauth_ms = lifetime.as_millis() as u64;
    })
    .await;
    let mut client = gateway.client().await;
    shake_hands(&mut client, 1, "PLAIN").await;
    assert_eq!(send_password(&mut client, "alice", "alice").await.session_lifetime_ms, lifetime.as_millis() as i64);
    let (first_login, wait) = (Instant::now(), Wait::start());
    while first_login.elapsed() <= lifetime {
        wait.pause("the end of the first login").await;
        shake_hands(&mut client, 1, "PLAIN").await;
        assert_eq!(send_password(&mut client, "alice", "alice").await.error_code, 0);
    }
    assert_eq!(client.call(12, metadata("t")).await.topics[0].error_code, 0);
    wait_until("the end of the last login", async || client.try_call(12, metadata("t")).await.is_none()).await;
    let mut client = log_in(&gateway, "alice").await;
    shake_hands(&mut client, 1, "PLAIN").await;
    let answer = send_password(&mut client, "bob", "bob").await;
    assert_eq!(answer.error_code, ErrorCode::SaslAuthenticationFailed.code());
    assert!(answer.error_message.unwrap().contains("Cannot change principals"));
    client.wait_closed().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn passwords_are_set_described_and_deleted() {
    let gateway = start(&["alice"], |_| {}).await;
    let mut client = log_in(&gateway, "alice").await;
    // What a client makes of a password is what the table would have of it.
    let set = |name: &str, iterations: i32| {
        ScramCredentialUpsertion::default()
            .with_name(name.to_owned().into())
            .with_mechanism(1)
            .with_iterations(iterations)
            .with_salt(b"salt".as_slice().into())
            .with_salted_password(vec![7; 32].into())
    };
    let delete = |name: &str| ScramCredentialDeletion::default().with_name(name.to_owned().into()).with_mechanism(1);
    let upsertions =
        vec![set("bob", 4_096), set("few", 4_095), set("many", 16_385), set("twice", 4_096), set("twice", 4_096)];
    let request = AlterUserScramCredentialsRequest::default()
        .with_upsertions(upsertions)
        .with_deletions(vec![delete("nobody"), delete("alice")]);
    let answer = client.call(0, request).await;
    let mut results: Vec<_> = answer.results.iter().map(|result| (result.user.as_str(), result.error_code)).collect();
    results.sort_unstable();
    let expected = [("alice", 0), ("bob", 0), ("few", 93), ("many", 93), ("nobody", 91), ("twice", 92)];
    assert_eq!(results, expected);
    let described = client.call(0, DescribeUserScramCredentialsRequest::default().with_users(None)).await;
    let infos = &described.results[0].credential_infos;
    assert_eq!((described.results.len(), described.results[0].user.as_str()), (1, "bob"));
    assert_eq!((infos[0].mechanism, infos[0].iterations), (1, 4_096));
    let asked = |name: &str| UserName::default().with_name(name.to_owned().into());
    let users = vec![asked("bob"), asked("alice"), asked("bob")];
    let described = client.call(0, DescribeUserScramCredentialsRequest::default().with_users(Some(users))).await;
    let codes: Vec<_> = described.results.iter().map(|result| (result.user.as_str(), result.error_code)).collect();
    assert_eq!(codes, [("alice", 91), ("bob", 92)]);
}

/// The public key of `signer` and a token with such claims, signed by it.
fn token(signer: &EcdsaKeyPair, claims: &serde_json::Value) -> Vec<u8> {
    let header = json!({"alg": "ES256", "kid": "one"});
    let signed = format!("{}.{}", BASE64_URL.encode(header.to_string()), BASE64_URL.encode(claims.to_string()));
    let signature = signer.sign(&SystemRandom::new(), signed.as_bytes()).unwrap();
    format!("n,,\x01auth=Bearer {signed}.{}\x01\x01", BASE64_URL.encode(signature)).into_bytes()
}

fn signer() -> EcdsaKeyPair {
    let random = SystemRandom::new();
    let key = EcdsaKeyPair::generate_pkcs8(&ECDSA_P256_SHA256_FIXED_SIGNING, &random).unwrap();
    EcdsaKeyPair::from_pkcs8(&ECDSA_P256_SHA256_FIXED_SIGNING, key.as_ref(), &random).unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_token_counts_if_the_right_one_has_issued_it_for_us_and_in_time() {
    let (signer, stranger) = (signer(), signer());
    let (x, y) = signer.public_key().as_ref()[1..].split_at(32);
    let key = json!({"kty": "EC", "crv": "P-256", "kid": "one", "x": BASE64_URL.encode(x), "y": BASE64_URL.encode(y)});
    let file = std::env::temp_dir().join(format!("pgqueue-gateway-keys-{}.json", std::process::id()));
    std::fs::write(&file, json!({"keys": [key]}).to_string()).unwrap();
    let gateway = start(&[], |config| {
        let sasl = &mut config.server.sasl;
        sasl.sasl_enabled_mechanisms = vec![Mechanism::OauthBearer];
        sasl.oauth_bearer.sasl_oauthbearer_jwks_endpoint_url = Some(format!("file://{}", file.display()));
        sasl.oauth_bearer.sasl_oauthbearer_expected_issuer = Some("https://issuer.example".to_owned());
        sasl.oauth_bearer.sasl_oauthbearer_expected_audience = vec!["kafka".to_owned()];
        sasl.oauth_bearer.sasl_oauthbearer_required_scope = Some("records".to_owned());
        sasl.oauth_bearer.sasl_oauthbearer_clock_skew_seconds = 0;
    })
    .await;
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_secs();
    let claims = json!({"sub": "alice", "iss": "https://issuer.example", "aud": ["other", "kafka"], "scope": "a records",
        "exp": now + 3_600});
    let log_in = async |token: Vec<u8>| {
        let mut client = gateway.client().await;
        assert_eq!(shake_hands(&mut client, 1, "OAUTHBEARER").await, 0);
        let answer = client.call(2, SaslAuthenticateRequest::default().with_auth_bytes(token.into())).await;
        (client, answer)
    };
    let (mut client, answer) = log_in(token(&signer, &claims)).await;
    assert_eq!(answer.error_code, 0, "{answer:?}");
    assert!((3_000_000..=3_600_000).contains(&answer.session_lifetime_ms), "as long as the token: {answer:?}");
    assert_eq!(client.call(12, metadata("t")).await.topics[0].error_code, 0);

    let changed = |name: &str, value: serde_json::Value| {
        let mut claims = claims.clone();
        claims[name] = value;
        token(&signer, &claims)
    };
    for (what, token) in [
        ("expired", changed("exp", json!(now - 1))),
        ("for ever", changed("exp", json!(null))),
        ("not yet", changed("nbf", json!(now + 3_600))),
        ("another issuer", changed("iss", json!("https://other.example"))),
        ("no issuer", changed("iss", json!(null))),
        ("for somebody else", changed("aud", json!("other"))),
        ("for nobody", changed("aud", json!(null))),
        ("another scope", changed("scope", json!("records-2"))),
        ("no user", changed("sub", json!(""))),
        ("signed by a stranger", token(&stranger, &claims)),
        ("no token", b"n,,\x01auth=Bearer x\x01\x01".to_vec()),
    ] {
        let (mut client, answer) = log_in(token).await;
        assert_eq!(answer.error_code, ErrorCode::SaslAuthenticationFailed.code(), "{what}");
        client.wait_closed().await;
    }
    std::fs::remove_file(file).unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn tokens_without_a_signature_count_only_where_that_was_asked_for() {
    let start = async |is_unsecured| {
        start(&[], |config| {
            config.server.sasl.sasl_enabled_mechanisms = vec![Mechanism::OauthBearer];
            config.server.sasl.oauth_bearer.sasl_oauthbearer_unsecured = is_unsecured;
            let keys = (!is_unsecured).then(|| "file:///dev/null".to_owned());
            config.server.sasl.oauth_bearer.sasl_oauthbearer_jwks_endpoint_url = keys;
        })
        .await
    };
    let part = |value: serde_json::Value| BASE64_URL.encode(value.to_string());
    let token =
        format!("{}.{}.", part(json!({"alg": "none"})), part(json!({"sub": "alice", "exp": 9_999_999_999_u64})));
    let message = format!("n,,\x01auth=Bearer {token}\x01\x01").into_bytes();
    for (is_unsecured, expected) in [(true, ErrorCode::None), (false, ErrorCode::SaslAuthenticationFailed)] {
        let gateway = start(is_unsecured).await;
        let mut client = gateway.client().await;
        assert_eq!(shake_hands(&mut client, 1, "OAUTHBEARER").await, 0);
        let request = SaslAuthenticateRequest::default().with_auth_bytes(message.clone().into());
        assert_eq!(client.call(2, request).await.error_code, expected.code(), "{is_unsecured}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn roles_of_the_database_log_in_with_their_passwords() {
    let gateway = start(&["alice"], |config| config.server.sasl.sasl_plain_passwords = PasswordsOf::Roles).await;
    let (role, idle) = (format!("role_{}", Uuid::new_v4().simple()), format!("idle_{}", Uuid::new_v4().simple()));
    let roles = format!("CREATE ROLE {role} LOGIN PASSWORD 'secret'; CREATE ROLE {idle} PASSWORD 'secret'");
    let mut admin = gateway.database().connection().await;
    sqlx::raw_sql(AssertSqlSafe(roles)).execute(&mut admin).await.unwrap();
    for (user, password, code) in
        [(&*role, "secret", 0), (&*role, "wrong", 58), (&*idle, "secret", 58), ("alice", "alice", 58)]
    {
        let mut client = gateway.client().await;
        assert_eq!(shake_hands(&mut client, 1, "PLAIN").await, 0);
        assert_eq!(send_password(&mut client, user, password).await.error_code, code, "{user} {password}");
    }
    sqlx::raw_sql(AssertSqlSafe(format!("DROP ROLE {role}, {idle}"))).execute(&mut admin).await.unwrap();
}
