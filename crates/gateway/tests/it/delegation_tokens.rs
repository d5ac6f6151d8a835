//! Who has a delegation token is in as its owner.

use base64::{Engine, prelude::BASE64_STANDARD};
use gateway::config::Authorizer;
use kafka_protocol::messages::{
    CreateDelegationTokenRequest, DescribeDelegationTokenRequest, ExpireDelegationTokenRequest,
    RenewDelegationTokenRequest, SaslAuthenticateRequest,
};
use ring::{digest, hmac, pbkdf2};
use testkit::{Client, LONG_WAIT_MS, TestGateway};

use crate::sasl::{log_in, shake_hands, start};

/// By SCRAM-SHA-256 with a delegation token: its id is the user, its secret the password. The code of the last answer.
async fn log_in_by_token(gateway: &TestGateway, token_id: &str, secret: &[u8]) -> (Client, i16) {
    let mut client = gateway.client().await;
    assert_eq!(shake_hands(&mut client, 1, "SCRAM-SHA-256").await, 0);
    let first = format!("n={token_id},r=nonce,tokenauth=true");
    let answer = client.call(2, SaslAuthenticateRequest::default().with_auth_bytes(format!("n,,{first}").into())).await;
    let challenge = String::from_utf8(answer.auth_bytes.to_vec()).unwrap();
    let fields: Vec<&str> = challenge.split(',').map(|field| &field[2..]).collect();
    let (salt, iterations) = (BASE64_STANDARD.decode(fields[1]).unwrap(), fields[2].parse().unwrap());
    let mut salted = [0; 32];
    let password = BASE64_STANDARD.encode(secret);
    pbkdf2::derive(pbkdf2::PBKDF2_HMAC_SHA256, iterations, &salt, password.as_bytes(), &mut salted);
    let sign = |key: &[u8], text: &str| hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, key), text.as_bytes());
    let client_key = sign(&salted, "Client Key");
    let stored_key = digest::digest(&digest::SHA256, client_key.as_ref());
    let last = format!("c=biws,r={}", fields[0]);
    let signature = sign(stored_key.as_ref(), &format!("{first},{challenge},{last}"));
    let proof: Vec<u8> = client_key.as_ref().iter().zip(signature.as_ref()).map(|(a, b)| a ^ b).collect();
    let last = format!("{last},p={}", BASE64_STANDARD.encode(proof));
    let answer = client.call(2, SaslAuthenticateRequest::default().with_auth_bytes(last.into())).await;
    (client, answer.error_code)
}

#[tokio::test(flavor = "multi_thread")]
async fn a_delegation_token_lets_others_in_as_its_owner_until_it_expires() {
    let gateway = start(&["alice", "bob"], |config| {
        config.server.sasl.delegation_tokens.delegation_token_secret_key = Some("key".to_owned());
        config.server.authorizer.authorizer = Authorizer::Standard;
    })
    .await;
    let (mut alice, mut bob) = (log_in(&gateway, "alice").await, log_in(&gateway, "bob").await);
    let ask = CreateDelegationTokenRequest::default().with_max_lifetime_ms(3_600_000);
    let token = alice.call(3, ask.clone()).await;
    assert_eq!((token.error_code, token.principal_name.as_str()), (0, "alice"));
    assert_eq!(token.expiry_timestamp_ms, token.issue_timestamp_ms + 3_600_000);
    let (mut delegate, code) = log_in_by_token(&gateway, &token.token_id, &token.hmac).await;
    assert_eq!(code, 0);
    assert_eq!(delegate.call(3, ask.clone()).await.error_code, 64, "a token makes no tokens");
    assert_eq!(log_in_by_token(&gateway, &token.token_id, b"wrong").await.1, 58);
    assert_eq!(log_in_by_token(&gateway, "nobody's", &token.hmac).await.1, 58);

    // Others do not hear of it, and have to be asked for by who may.
    let all = DescribeDelegationTokenRequest::default().with_owners(None);
    let told = alice.call(3, all.clone()).await.tokens;
    assert_eq!((told.len(), &told[0].hmac), (1, &token.hmac));
    assert_eq!(bob.call(3, all).await.tokens.len(), 0);
    let of_alice = ask.with_owner_principal_type(Some("User".into())).with_owner_principal_name(Some("alice".into()));
    assert_eq!(bob.call(3, of_alice).await.error_code, 65);
    let renew =
        RenewDelegationTokenRequest::default().with_hmac(token.hmac.clone()).with_renew_period_ms(LONG_WAIT_MS.into());
    assert_eq!(bob.call(2, renew.clone()).await.error_code, 63);
    assert!(alice.call(2, renew).await.expiry_timestamp_ms < token.expiry_timestamp_ms);
    let expire = ExpireDelegationTokenRequest::default().with_hmac(token.hmac.clone()).with_expiry_time_period_ms(-1);
    assert_eq!(alice.call(2, expire.clone()).await.error_code, 0);
    assert_eq!(alice.call(2, expire).await.error_code, 62);
    assert_eq!(log_in_by_token(&gateway, &token.token_id, &token.hmac).await.1, 58);
}
