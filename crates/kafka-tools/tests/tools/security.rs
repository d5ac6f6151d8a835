//! SASL, TLS and ACLs. `compat-tests/applications/kafka-tools/native.py` also covers JKS stores written by keytool.

use gateway::config::{Authorizer, ClientAuth, Mechanism};
use testkit::TestGateway;
use tokio::process::Command;

use crate::{
    certificates::Identity,
    process::{BINARY, Files, Output, Process, Tools, without_rebalance_delay},
};

/// A gateway with ACLs and an open listener for a superuser, a SASL listener and a listener for mutual TLS.
struct Secured {
    gateway: TestGateway,
    authority: Identity,
    files: Files,
    admin: Tools,
}

const SASL: usize = 1;
const TLS: usize = 2;

impl Secured {
    async fn start() -> Secured {
        let (authority, files) = (Identity::new("authority", None), Files::new());
        let key_store = files.write("server.pem", Identity::new("localhost", Some(&authority)).pem());
        let trust_store = files.write("authority.pem", authority.certificate_pem());
        let gateway = TestGateway::start_with(|config| {
            without_rebalance_delay(config);
            let server = &mut config.server;
            server.listen = "PLAINTEXT://127.0.0.1:0,SASL_PLAINTEXT://127.0.0.1:0,SSL://127.0.0.1:0".parse().unwrap();
            server.sasl.sasl_enabled_mechanisms =
                vec![Mechanism::Plain, Mechanism::ScramSha256, Mechanism::ScramSha512];
            server.tls.ssl_keystore_location = vec![key_store.into()];
            server.tls.ssl_truststore_location = vec![trust_store.into()];
            server.tls.ssl_client_auth = ClientAuth::Required;
            server.authorizer.authorizer = Authorizer::Standard;
            server.authorizer.super_users = vec!["User:ANONYMOUS".to_owned(), "User:CN=client".to_owned()];
        })
        .await;
        let admin = Tools(gateway.bootstrap());
        admin.ok("kafka-topics --create --topic t --partitions 1").await;
        Secured { gateway, authority, files, admin }
    }

    fn tools(&self, host: &str, listener: usize) -> Tools {
        Tools(format!("{host}:{}", self.gateway.addresses()[listener].port()))
    }

    fn config(&self, properties: &str) -> String {
        format!("--command-config {}", self.files.write("client.properties", properties))
    }

    async fn list(&self, host: &str, listener: usize, properties: &str) -> Output {
        self.tools(host, listener).run(&format!("kafka-topics --list {}", self.config(properties))).await
    }
}

fn login_module(user: &str, password: &str) -> String {
    format!(
        r#"org.apache.kafka.common.security.scram.ScramLoginModule required username="{user}" password="{password}";"#
    )
}

fn sasl(mechanism: &str, user: &str, password: &str) -> String {
    let module = login_module(user, password);
    format!("security.protocol=SASL_PLAINTEXT\nsasl.mechanism={mechanism}\nsasl.jaas.config={module}\n")
}

#[tokio::test(flavor = "multi_thread")]
async fn a_user_created_by_the_tools_authenticates_with_each_mechanism() {
    let secured = Secured::start().await;
    let user = "a=b,c";
    let credentials = "SCRAM-SHA-256=[password=hunter2],SCRAM-SHA-512=[iterations=8192,password=hunter2]";
    secured.admin.ok(&format!("kafka-configs --alter --user {user} --add-config {credentials}")).await;
    let described = secured.admin.ok("kafka-configs --describe --entity-type users").await;
    assert!(
        described.ends_with("'a=b,c' are SCRAM-SHA-256=iterations=4096, SCRAM-SHA-512=iterations=8192\n"),
        "{described}"
    );
    secured.admin.ok(&format!("kafka-acls --add --allow-principal User:{user} --operation Describe --topic t")).await;
    for mechanism in ["PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"] {
        assert_eq!(secured.list("127.0.0.1", SASL, &sasl(mechanism, user, "hunter2")).await.success(), "t\n");
        let rejected = secured.list("127.0.0.1", SASL, &sasl(mechanism, user, "hunter3")).await;
        rejected.assert(1, "SaslAuthenticationException");
        assert!(!format!("{rejected:?}").contains("hunter"));
    }

    let sections =
        format!("KafkaServer {{ {} }};\nKafkaClient {{ {} }};", login_module("x", "y"), login_module(user, "hunter2"));
    let options = format!("-Xmx1g -Djava.security.auth.login.config={}", secured.files.write("jaas.conf", sections));
    let config = secured.config("security.protocol=SASL_PLAINTEXT\nsasl.mechanism=SCRAM-SHA-512");
    let line = format!("kafka-topics --list {config} --bootstrap-server {}", secured.tools("127.0.0.1", SASL).0);
    let tool = Process::spawn(Command::new(BINARY).args(line.split(' ')).env("KAFKA_OPTS", options));
    assert_eq!(tool.finish().await.success(), "t\n");

    secured.list("127.0.0.1", SASL, "default.api.timeout.ms=2000").await.assert(1, "check security.protocol");
    secured.list("127.0.0.1", 0, &sasl("PLAIN", user, "hunter2")).await.assert(1, "cannot use PLAIN");
}

#[tokio::test(flavor = "multi_thread")]
async fn acls_added_by_the_tools_admit_a_producer_and_a_consumer() {
    let secured = Secured::start().await;
    secured.admin.ok("kafka-configs --alter --user alice --add-config SCRAM-SHA-256=[password=p]").await;
    let alice = secured.tools("127.0.0.1", SASL);
    let options = format!("--topic t {}", secured.config(&sasl("SCRAM-SHA-256", "alice", "p")));
    let consume = format!("kafka-console-consumer {options} --group g --from-beginning --max-messages 1");
    alice.produce(&options, "denied\n").await.assert(0, "TopicAuthorizationException");

    let producer = "--allow-principal User:alice --producer --topic t";
    secured.admin.ok(&format!("kafka-acls --add {producer}")).await;
    alice.produce(&options, "allowed\n").await.success();
    alice.run(&consume).await.assert(0, "GroupAuthorizationException");
    secured.admin.ok("kafka-acls --add --allow-principal User:alice --consumer --topic t --group g").await;
    assert_eq!(alice.ok(&consume).await, "allowed\n");
    let without_group = format!("kafka-console-consumer {options} --partition 0 --offset 0 --max-messages 1");
    assert_eq!(alice.ok(&without_group).await, "allowed\n");

    secured.admin.run(&format!("kafka-acls --remove {producer}")).await.assert(1, "use --force");
    secured.admin.ok(&format!("kafka-acls --remove {producer} --force")).await;
    assert_eq!(
        secured.admin.ok("kafka-acls --list --topic t").await,
        "Current ACLs for resource `ResourcePattern(resourceType=TOPIC, name=t, patternType=LITERAL)`:\n\
         \t(principal=User:alice, host=*, operation=READ, permissionType=ALLOW)\n\n"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn tls_verifies_the_broker_and_presents_the_client_certificate() {
    let secured = Secured::start().await;
    let client = Identity::new("client", Some(&secured.authority));
    let file = |name, content: &[u8]| secured.files.write(name, content);
    let trust = format!(
        "security.protocol=SSL\nssl.truststore.location={}\n",
        file("ca", secured.authority.certificate_pem().as_bytes())
    );
    let pkcs12 =
        format!("ssl.keystore.location={}\nssl.keystore.password=hunter2\n", file("p12", &client.pkcs12("hunter2")));
    let valid = format!("{trust}{pkcs12}");
    let continued = |pem: String| pem.trim().replace('\n', " \\\n  ");
    let inline = format!(
        "security.protocol=SSL\nssl.truststore.certificates={}\n\
         ssl.keystore.key={}\nssl.keystore.certificate.chain={}\n",
        continued(secured.authority.certificate_pem()),
        continued(client.key_pem()),
        continued(client.certificate_pem())
    );
    for (host, properties) in [
        ("localhost", valid.clone()),
        ("localhost", inline),
        ("localhost", format!("{trust}ssl.keystore.location={}", file("pem", client.pem().as_bytes()))),
        ("localhost", format!("{valid}ssl.enabled.protocols=TLSv1.2")),
        ("localhost", format!("{valid}ssl.cipher.suites=TLS_AES_128_GCM_SHA256")),
        ("localhost", format!("{valid}ssl.cipher.suites=TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256")),
        ("127.0.0.1", format!("{valid}ssl.endpoint.identification.algorithm=")),
    ] {
        assert_eq!(secured.list(host, TLS, &properties).await.success(), "t\n");
    }

    let stranger = file("other", Identity::new("other", None).certificate_pem().as_bytes());
    for (host, properties, expected) in [
        ("127.0.0.1", valid.clone(), "IP address mismatch"),
        ("localhost", format!("{valid}ssl.truststore.location={stranger}"), "was rejected"),
        ("localhost", format!("security.protocol=SSL\n{pkcs12}"), "was rejected"),
        ("localhost", format!("{valid}ssl.keystore.password=wrong"), "cannot load the key store"),
        ("localhost", trust, "SslAuthenticationException"),
        ("localhost", String::new(), "uses TLS"),
    ] {
        secured.list(host, TLS, &properties).await.assert(1, expected);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_console_tools_use_the_key_store_and_report_rejections() {
    let secured = Secured::start().await;
    let authority = secured.files.write("ca", secured.authority.certificate_pem());
    let store = secured.files.write("p12", Identity::new("client", Some(&secured.authority)).pkcs12("hunter2"));
    // The certificate does not name the advertised address.
    let trust =
        format!("security.protocol=SSL\nssl.truststore.location={authority}\nssl.endpoint.identification.algorithm=\n");
    let valid = format!("{trust}ssl.keystore.location={store}\nssl.keystore.password=hunter2\n");
    let consume = "kafka-console-consumer --from-beginning --max-messages 1";
    let (tools, options) = (secured.tools("localhost", TLS), format!("--topic t {}", secured.config(&valid)));
    assert_eq!(tools.produce(&options, "a\n").await.stderr, "");
    assert_eq!(tools.ok(&format!("{consume} {options}")).await, "a\n");

    for (listener, properties, expected) in
        [(TLS, trust, "SslAuthenticationException"), (SASL, sasl("PLAIN", "u", "p"), "SaslAuthenticationException")]
    {
        let tools = secured.tools("localhost", listener);
        let options = format!("--topic t {}", secured.config(&properties));
        tools.produce(&format!("{options} --sync"), "b\n").await.assert(1, expected);
        tools.run(&format!("{consume} {options}")).await.assert(0, expected);
    }
}

/// The bootstrap address is in the certificate and the advertised address is not, so only librdkafka fails.
#[tokio::test(flavor = "multi_thread")]
async fn the_console_tools_verify_the_advertised_host_name() {
    let (authority, files) = (Identity::new("authority", None), Files::new());
    let key_store = files.write("server.pem", Identity::new("localhost", Some(&authority)).pem());
    let gateway = TestGateway::start_with(|config| {
        config.server.listen = "SSL://127.0.0.1:0".parse().unwrap();
        config.server.tls.ssl_keystore_location = vec![key_store.into()];
    })
    .await;
    let tools = Tools(format!("localhost:{}", gateway.addresses()[0].port()));
    let trust =
        format!("security.protocol=SSL\nssl.truststore.location={}", files.write("ca", authority.certificate_pem()));
    let options = format!("--topic t --command-config {}", files.write("client", trust));
    tools.produce(&format!("{options} --sync"), "a\n").await.assert(1, "SslAuthenticationException");
    tools.run(&format!("kafka-console-consumer {options}")).await.assert(0, "SslAuthenticationException");
    let unverified = format!("{options} --command-property ssl.endpoint.identification.algorithm=");
    tools.produce(&unverified, "a\n").await.success();
}
