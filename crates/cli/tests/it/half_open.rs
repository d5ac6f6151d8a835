//! Connections of nobody, by the thousand.

use std::{fs, num::NonZeroU32};

use gateway::{DEFAULT_ITERATIONS, ScramMechanism};
use kafka_protocol::messages::{MetadataRequest, SaslAuthenticateRequest, SaslHandshakeRequest};
use store::ScramChange;
use testkit::{Client, TestDatabase};
use tokio::net::TcpStream;

use crate::process::GatewayProcess;

const MANY: usize = 10_000;

/// How many files this process may have open, and so its child.
fn open_files() -> usize {
    let limits = fs::read_to_string("/proc/self/limits").unwrap();
    let line = limits.lines().find_map(|line| line.strip_prefix("Max open files")).unwrap();
    line.split_whitespace().next().unwrap().parse().unwrap_or(usize::MAX)
}

#[tokio::test(flavor = "multi_thread")]
async fn half_open_connections_do_not_disturb_who_is_in() {
    let database = TestDatabase::new().await;
    let iterations = NonZeroU32::new(DEFAULT_ITERATIONS).unwrap();
    let credential = Some(ScramMechanism::Sha256.credential("secret", iterations));
    let alice = ScramChange { user: "alice".to_owned(), mechanism: ScramMechanism::Sha256.name(), credential };
    database.store().security.change_scram_credentials(&[alice]).await.unwrap();
    let many = MANY.to_string();
    let options = ["--max-logins-per-ip", &many, "--max-connections", &many, "--sasl-enabled-mechanisms", "PLAIN"];
    let listener = ["--listener-security-protocol-map", "PLAINTEXT:SASL_PLAINTEXT"];
    let gateway = GatewayProcess::start(database.url(), &[&options[..], &listener].concat());
    let mut client = Client::connect(gateway.address()).await;
    client.call(1, SaslHandshakeRequest::default().with_mechanism("PLAIN".to_owned().into())).await;
    let token = b"\0alice\0secret".as_slice();
    let login = client.call(2, SaslAuthenticateRequest::default().with_auth_bytes(token.into())).await;
    assert_eq!(login.error_code, 0);

    let mut open = Vec::new();
    while open.len() < MANY.min(open_files() * 3 / 4) {
        for _ in 0..100 {
            open.push(TcpStream::connect(gateway.address()).await.unwrap());
        }
        assert_eq!(client.call(12, MetadataRequest::default()).await.error_code, 0);
    }
}
