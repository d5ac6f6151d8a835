//! The audit log of failed authentications.

use std::net::SocketAddr;

use bytes::Bytes;
use kafka_protocol::messages::{SaslAuthenticateRequest, SaslHandshakeRequest};
use serde_json::Value;
use testkit::{Client, PATIENCE, TestDatabase, free_port};

use crate::logged_server::Server;

/// Its claims are `{"sub":"dave"}`, and its signature is the base64 form of `secret`.
const JWT: &str = "eyJhbGciOiJSUzI1NiJ9.eyJzdWIiOiJkYXZlIn0.c2VjcmV0";

async fn fail(address: SocketAddr, mechanism: &'static str, messages: &[&str]) {
    let mut client = Client::connect(address).await;
    assert_eq!(client.call(1, SaslHandshakeRequest::default().with_mechanism(mechanism.into())).await.error_code, 0);
    let mut error_code = 0;
    for message in messages {
        let request = SaslAuthenticateRequest::default().with_auth_bytes(Bytes::copy_from_slice(message.as_bytes()));
        error_code = client.call(2, request).await.error_code;
    }
    assert_eq!(error_code, 58);
}

fn logged_user(server: &Server) -> Value {
    let line = server.read_until("authentication failed").pop().unwrap();
    assert!(!["secret", "c2VjcmV0"].iter().any(|secret| line.to_string().contains(secret)), "{line}");
    line["user"].clone()
}

/// Returns the addresses of the Kafka listener and the HTTP port.
fn start(database: &TestDatabase, options: &[&str]) -> (Server, SocketAddr, String) {
    let fixed = [
        "--listen=SASL_PLAINTEXT://127.0.0.1:0",
        "--sasl-enabled-mechanisms=PLAIN,SCRAM-SHA-256,SCRAM-SHA-512,OAUTHBEARER",
        "--sasl-oauthbearer-unsecured",
        "--http-security-protocol=SASL_PLAINTEXT",
    ];
    let server = Server::start(database, "info", &[&fixed, options].concat());
    let line = server.read_until("serving").pop().unwrap();
    let kafka = line["advertised"].as_str().unwrap().split_once("://").unwrap().1.parse().unwrap();
    (server, kafka, line["http"].as_str().unwrap().to_owned())
}

#[tokio::test(flavor = "multi_thread")]
async fn a_failed_sasl_login_names_its_user_and_no_secret() {
    let database = TestDatabase::new().await;
    let (server, kafka, _) = start(&database, &[]);
    let bearer = format!("n,,\x01auth=Bearer {JWT}\x01\x01");
    let (long, shortened) = (format!("\0a\n{}\0secret", "é".repeat(20_000)), format!("a\n{}...", "é".repeat(254)));
    let cases: [(_, &[&str], _); 6] = [
        ("PLAIN", &["\0alice\0secret"], Some("alice")),
        ("SCRAM-SHA-256", &["n,,n=b=2Cob,r=nonce", "c=biws,r=nonce,p=c2VjcmV0"], Some("b,ob")),
        ("SCRAM-SHA-512", &["n,a=other,n=carol,r=nonce"], Some("carol")),
        ("OAUTHBEARER", &[&bearer], Some("dave")),
        ("PLAIN", &["alice\0secret"], None),
        ("PLAIN", &[&long], Some(shortened.as_str())),
    ];
    for (mechanism, messages, user) in cases {
        fail(kafka, mechanism, messages).await;
        assert_eq!(logged_user(&server).as_str(), user, "{mechanism}");
    }
    // A repeated user is not logged again, and one address gets ten lines.
    for user in ["alice", "7", "8", "9", "10", "11"] {
        fail(kafka, "PLAIN", &[&format!("\0{user}\0secret")]).await;
    }
    Client::connect(kafka).await.call(1, SaslHandshakeRequest::default().with_mechanism("OTHER".into())).await;
    let lines = server.read_until("authentication failed: the SASL mechanism is not enabled");
    assert_eq!(Vec::from_iter(lines.iter().filter_map(|line| line["user"].as_str())), ["7", "8", "9", "10"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_failed_http_login_names_its_user() {
    let database = TestDatabase::new().await;
    let registry = format!("127.0.0.1:{}", free_port());
    let (server, _, http) = start(&database, &["--schema-registry-listen", &registry, "--console=read-only"]);
    let agent = ureq::Agent::from(gateway::local_client(PATIENCE).http_status_as_error(false).build());
    // The Basic credentials are alice:secret and bob:secret.
    for (url, authorization, user) in [
        (format!("http://{http}/metrics"), "Basic YWxpY2U6c2VjcmV0".to_owned(), "alice"),
        (format!("http://{registry}/subjects"), "Basic Ym9iOnNlY3JldA==".to_owned(), "bob"),
        (format!("http://{http}/console/api/v1/topics"), format!("Bearer {JWT}"), "dave"),
    ] {
        assert_eq!(agent.get(&url).header("Authorization", authorization).call().unwrap().status(), 401, "{url}");
        assert_eq!(logged_user(&server), user);
    }
}
