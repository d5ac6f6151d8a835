//! JAAS users, ACLs and Java keystores, as Compose files configure them.

use std::process::Output;

use testkit::free_port;

use super::broker::{Broker, kcat, succeeded};

const STORES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../java-config/testdata");

fn produce(port: u16, settings: &[String]) -> Output {
    let settings = settings.iter().flat_map(|setting| ["-X", setting]);
    let arguments: Vec<&str> =
        ["-P", "-t", "events", "-X", "message.timeout.ms=15000"].into_iter().chain(settings).collect();
    kcat(port, &arguments, "1")
}

fn assert_rejected(output: &Output, reason: &str) {
    let error = String::from_utf8_lossy(&output.stderr);
    assert!(!output.status.success() && error.contains(reason), "expected {reason:?}: {error}");
}

fn sasl(protocol: &str, mechanism: &str, user: &str, password: &str) -> Vec<String> {
    vec![
        format!("security.protocol={protocol}"),
        format!("sasl.mechanism={mechanism}"),
        format!("sasl.username={user}"),
        format!("sasl.password={password}"),
    ]
}

#[test]
fn jaas_users_authenticate_on_their_listener_under_acls() {
    let (mut broker, external) = (Broker::new(), free_port());
    let jaas = broker.write(
        "jaas.conf",
        r#"KafkaServer { org.apache.kafka.common.security.plain.PlainLoginModule required
             user_admin="admin-secret" user_bob="bob-secret"; };"#,
    );
    for (variable, value) in [
        ("KAFKA_LISTENERS", format!("INTERNAL://localhost:{},EXTERNAL://localhost:{external}", broker.port).as_str()),
        ("KAFKA_LISTENER_SECURITY_PROTOCOL_MAP", "INTERNAL:SASL_PLAINTEXT,EXTERNAL:SASL_PLAINTEXT"),
        ("KAFKA_OPTS", &format!("-Djava.security.auth.login.config={jaas}")),
        ("KAFKA_SASL_ENABLED_MECHANISMS", "PLAIN"),
        ("KAFKA_LISTENER_NAME_EXTERNAL_SASL_ENABLED_MECHANISMS", "SCRAM-SHA-256"),
        (
            "KAFKA_LISTENER_NAME_EXTERNAL_SCRAM___SHA___256_SASL_JAAS_CONFIG",
            r#"org.apache.kafka.common.security.scram.ScramLoginModule required username="root" password="r";"#,
        ),
        ("PGQUEUE_GATEWAY_ADD_SCRAM", "SCRAM-SHA-256=[name=carol,password=c]"),
        ("KAFKA_AUTHORIZER_CLASS_NAME", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"),
        ("KAFKA_SUPER_USERS", "User:admin;User:root;User:carol"),
    ] {
        broker.set(variable, value);
    }
    broker.start();
    let attempt = |port, mechanism, user, password| produce(port, &sasl("SASL_PLAINTEXT", mechanism, user, password));
    succeeded(attempt(broker.port, "PLAIN", "admin", "admin-secret"));
    succeeded(attempt(external, "SCRAM-SHA-256", "root", "r"));
    succeeded(attempt(external, "SCRAM-SHA-256", "carol", "c"));
    assert_rejected(&attempt(broker.port, "PLAIN", "bob", "bob-secret"), "Topic authorization failed");
    assert_rejected(&attempt(broker.port, "PLAIN", "admin", "bob-secret"), "Invalid username or password");
    assert_rejected(&attempt(broker.port, "PLAIN", "root", "r"), "Invalid username or password");
    assert_rejected(&attempt(external, "PLAIN", "admin", "admin-secret"), "Unsupported SASL mechanism");
    assert!(!broker.output().contains("-secret"), "{}", broker.output());
}

/// The certificates are X.509 version 1, except for a self-signed one that only one listener trusts.
#[test]
fn java_keystores_serve_mutual_tls() {
    let (mut broker, tls12, with_sasl) = (Broker::new(), free_port(), free_port());
    let listeners = format!("SSL://localhost:{},OLD://localhost:{tls12},SASL_SSL://localhost:{with_sasl}", broker.port);
    for (variable, value) in [
        ("KAFKA_LISTENERS", listeners.as_str()),
        ("KAFKA_LISTENER_SECURITY_PROTOCOL_MAP", "OLD:SSL"),
        ("KAFKA_SSL_KEYSTORE_FILENAME", &format!("{STORES}/keystore.jks")),
        ("KAFKA_SSL_KEYSTORE_CREDENTIALS", &broker.write("store", "storepass\n")),
        ("KAFKA_SSL_KEY_CREDENTIALS", &broker.write("key", "keypass\r\n")),
        ("KAFKA_SSL_TRUSTSTORE_FILENAME", &format!("{STORES}/truststore.p12")),
        ("KAFKA_SSL_TRUSTSTORE_CREDENTIALS", &broker.write("trust", "trustpass")),
        ("KAFKA_SSL_CLIENT_AUTH", "required"),
        ("KAFKA_LISTENER_NAME_OLD_SSL_KEYSTORE_LOCATION", &format!("{STORES}/keystore-rc2.p12")),
        ("KAFKA_LISTENER_NAME_OLD_SSL_TRUSTSTORE_LOCATION", &format!("{STORES}/ca.pem,{STORES}/self-signed.pem")),
        ("KAFKA_LISTENER_NAME_OLD_SSL_ENABLED_PROTOCOLS", "TLSv1.2"),
        ("KAFKA_LISTENER_NAME_SASL__SSL_SSL_CLIENT_AUTH", "required"),
        ("PGQUEUE_GATEWAY_ADD_SCRAM", "SCRAM-SHA-512=[name=carol,password=c]"),
        ("KAFKA_AUTHORIZER_CLASS_NAME", "kafka.security.authorizer.AclAuthorizer"),
        ("KAFKA_SUPER_USERS", "User:CN=alice;User:CN=mallory;User:carol;User:ANONYMOUS"),
    ] {
        broker.set(variable, value);
    }
    broker.start();
    let ssl = vec!["security.protocol=SSL".to_owned()];
    for (port, settings) in
        [(broker.port, ssl.clone()), (tls12, ssl), (with_sasl, sasl("SASL_SSL", "SCRAM-SHA-512", "carol", "c"))]
    {
        let attempt = |certificate: Option<&str>| {
            let mut settings = [&settings[..], &[format!("ssl.ca.location={STORES}/ca.pem")]].concat();
            for name in ["certificate", "key"] {
                settings.extend(certificate.map(|file| format!("ssl.{name}.location={STORES}/{file}")));
            }
            produce(port, &settings)
        };
        succeeded(attempt(Some("alice.pem")));
        assert_eq!(attempt(Some("self-signed.pem")).status.success(), port == tls12, "port {port}");
        for certificate in [None, Some("mallory.pem")] {
            assert!(!attempt(certificate).status.success(), "port {port} accepted {certificate:?}");
        }
    }
    assert!(broker.output().contains("TLS handshake failed"), "{}", broker.output());
}
