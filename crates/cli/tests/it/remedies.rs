//! Common setup mistakes produce a message that names the remedy.

use std::process::Command;

use rdkafka::{ClientConfig, producer::FutureProducer};
use testkit::TestDatabase;

use crate::{
    commands::{Directory, assert_fails, gateway, text},
    logged_server::Server,
};

/// Creates a self-signed certificate and returns the paths of the certificate and its key.
fn certificate(directory: &Directory, name: &str) -> [String; 2] {
    std::fs::create_dir_all(&directory.0).unwrap();
    let paths = ["crt", "key"].map(|extension| format!("{}/{name}.{extension}", directory.0.display()));
    let output = Command::new("openssl")
        .args(["req", "-x509", "-newkey", "rsa:2048", "-noenc", "-subj", "/CN=localhost"])
        .args(["-out", &paths[0], "-keyout", &paths[1]])
        .output()
        .unwrap();
    assert!(output.status.success(), "{output:?}");
    paths
}

fn advertised_address(server: &Server) -> String {
    let line = server.read_until("serving").pop().unwrap();
    line["advertised"].as_str().unwrap().split_once("://").unwrap().1.to_owned()
}

#[tokio::test(flavor = "multi_thread")]
async fn database_mistakes() {
    let database = TestDatabase::new().await;
    let topics = |url: &str, schema| gateway(&["topics", "--database-url", url, "--schema", schema]).output().unwrap();
    assert_fails(&topics(database.url(), "other"), 1, "verify --schema");
    let (server, _) = database.url().rsplit_once('/').unwrap();
    assert_fails(&topics(&format!("{server}/missing"), "queue"), 1, "correct its name");
}

#[tokio::test(flavor = "multi_thread")]
async fn security_option_mistakes() {
    let database = TestDatabase::new().await;
    let directory = Directory::new("option-mistakes");
    let ([cert, key], [_, other_key]) = (certificate(&directory, "a"), certificate(&directory, "b"));
    let check = |listener: &str, keystore: &str, super_users: &str| {
        gateway(&["check", "--database-url", database.url(), "--listen", &format!("{listener}://127.0.0.1:0")])
            .args(["--ssl-keystore-location", keystore, "--super-users", super_users])
            .output()
            .unwrap()
    };
    assert_fails(&check("SSL", &cert, "User:a"), 2, "pass CERT_FILE,KEY_FILE");
    assert_fails(&check("SSL", &format!("{cert},{other_key}"), "User:a"), 2, "b.key: the private key does not match");
    let keystore = format!("{cert},{key}");
    let mistaken = check("PLAINTEXT", &keystore, "User:a, User:b");
    let correct = check("SSL", &keystore, "User:CN=a,O=b;User:c");
    assert!(mistaken.status.success() && correct.status.success(), "{mistaken:?} {correct:?}");
    for warning in ["no listener uses --ssl-keystore-location", "separate principals with semicolons"] {
        assert!(text(&mistaken.stdout).contains(warning) && !text(&correct.stdout).contains(warning), "{warning}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_client_does_not_trust_the_certificate() {
    let database = TestDatabase::new().await;
    let directory = Directory::new("untrusted");
    let keystore = certificate(&directory, "a").join(",");
    let server =
        Server::start(&database, "info", &["--listen", "SSL://127.0.0.1:0", "--ssl-keystore-location", &keystore]);
    let address = advertised_address(&server);
    Command::new("openssl").args(["s_client", "-verify_return_error", "-connect", &address]).output().unwrap();
    let line = server.read_until("closing connection").pop().unwrap();
    assert!(line.to_string().contains("truststore"), "{line}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_client_uses_a_disabled_sasl_mechanism() {
    let database = TestDatabase::new().await;
    let server = Server::start(&database, "info", &["--listen", "SASL_PLAINTEXT://127.0.0.1:0"]);
    let mut config = ClientConfig::new();
    config.set("bootstrap.servers", advertised_address(&server)).set("security.protocol", "SASL_PLAINTEXT");
    config.set("sasl.mechanism", "PLAIN").set("sasl.username", "a").set("sasl.password", "b");
    let _producer: FutureProducer = config.create().unwrap();
    let line = server.read_until("authentication failed: the SASL mechanism is not enabled").pop().unwrap();
    assert_eq!(line["mechanism"], "PLAIN");
}
