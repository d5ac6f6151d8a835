use std::{fs, path::PathBuf};

use gateway::config::{Authorizer, ClientAuth, Mechanism, ServerConfig};

use super::*;
use crate::settings::{Command, tests::parse};

const STORES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../java-config/testdata");
const PLAIN: &str = "org.apache.kafka.common.security.plain.PlainLoginModule required";
const SCRAM: &str = "org.apache.kafka.common.security.scram.ScramLoginModule required";
const SASL: &str = "KAFKA_LISTENERS=SASL_PLAINTEXT://:9092\nKAFKA_SASL_ENABLED_MECHANISMS=PLAIN";

/// `environment` has one `NAME=VALUE` per line.
fn load(arguments: &[&str], environment: &str) -> Result<(ServerConfig, KafkaConfig), String> {
    let variables: Vec<_> = environment.lines().filter_map(|line| line.trim().split_once('=')).collect();
    let cli = parse(arguments, &variables)?;
    match cli.command {
        Command::Standalone(options) => Ok((options.config.server, cli.kafka)),
        Command::Serve(options) => Ok((options.config.server, cli.kafka)),
        other => panic!("{other:?}"),
    }
}

fn standalone(environment: &str) -> ServerConfig {
    load(&["standalone"], environment).unwrap().0
}

fn error(environment: &str) -> String {
    load(&["standalone"], environment).map(drop).expect_err(environment)
}

fn listeners(config: &ServerConfig) -> String {
    let describe = |listener: &ListenerConfig| {
        let advertised = listener.advertised.as_ref().map(|address| format!(" as {address}")).unwrap_or_default();
        format!("{}://{}{advertised}", listener.name, listener.listen)
    };
    config.listeners().unwrap().iter().map(describe).collect::<Vec<_>>().join(", ")
}

fn plain_users(config: &ServerConfig, listener: &str) -> Vec<String> {
    let users = config.listener_security[listener].plain_users.as_ref().unwrap();
    users.iter().map(|(name, password)| format!("{name}:{}", password.expose())).collect()
}

struct TemporaryFile(PathBuf);

impl TemporaryFile {
    fn new(contents: &str) -> Self {
        let path = std::env::temp_dir().join(format!("kafka-config-{:x}", rand::random::<u64>()));
        fs::write(&path, contents).unwrap();
        Self(path)
    }

    fn path(&self) -> &str {
        self.0.to_str().unwrap()
    }
}

impl Drop for TemporaryFile {
    fn drop(&mut self) {
        fs::remove_file(&self.0).unwrap();
    }
}

#[test]
fn listeners_are_completed_as_the_images_do() {
    for (environment, expected) in [
        ("", "PLAINTEXT://:9092 as localhost:9092"),
        ("KAFKA_CFG_NODE_ID=0", "PLAINTEXT://:9092"),
        ("KAFKA_PORT=tcp://10.0.0.1:9092\nKAFKA_LISTENERS=", "PLAINTEXT://:9092 as localhost:9092"),
        ("KAFKA_ADVERTISED_HOST_NAME=kafka\nKAFKA_ADVERTISED_PORT=32768", "PLAINTEXT://:9092 as kafka:32768"),
        ("KAFKA_ADVERTISED_HOST_NAME=kafka\nKAFKA_PORT=9094", "PLAINTEXT://:9094 as kafka:9094"),
        (
            "KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://kafka:29092, plaintext_host://localhost:9092,",
            "PLAINTEXT://:29092 as kafka:29092, PLAINTEXT_HOST://:9092 as localhost:9092",
        ),
        (
            "KAFKA_LISTENERS=QUORUM://kafka:9093,PLAINTEXT://kafka:9092
             KAFKA_ADVERTISED_LISTENERS=QUORUM://kafka:9093
             KAFKA_CONTROLLER_LISTENER_NAMES=quorum",
            "PLAINTEXT://kafka:9092",
        ),
        (
            "KAFKA_LISTENERS=A://0.0.0.0:1,B://0.0.0.0:2\nKAFKA_ADVERTISED_LISTENERS=A://a:1
             KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=A: PLAINTEXT, B :PLAINTEXT",
            "A://0.0.0.0:1 as a:1, B://:2",
        ),
        ("KAFKA_EXTRA_FLAGS=--override listeners=PLAINTEXT://:1 --override=node.id=2", "PLAINTEXT://:1"),
        ("KAFKA_LISTENERS=PLAINTEXT://:1\nKAFKA_CFG_LISTENERS=PLAINTEXT://:2,CONTROLLER://:3", "PLAINTEXT://:2"),
    ] {
        assert_eq!(listeners(&standalone(environment)), expected, "{environment}");
    }
}

#[test]
fn flags_override_variables_which_override_the_file() {
    let file = TemporaryFile::new("broker.id=3\nnum.partitions=3\nbroker.rack=file\nauto.create.topics.enable=FALSE ");
    let environment = "KAFKA_NUM_PARTITIONS=4\nKAFKA_BROKER_RACK=variable\nKAFKA_NODE_ID=x\nCLUSTER_ID=id
                       KAFKA_ADVERTISED_LISTENERS=A://a:1,PLAINTEXT://b:2";
    let arguments =
        ["standalone", file.path(), "--node-id", "9", "--override", "broker.rack=override", "--listen", "localhost:7"];
    let config = load(&arguments, environment).unwrap().0;
    assert_eq!((config.node_id, config.topics.num_partitions, config.topics.auto_create_topics), (9, 4, false));
    assert_eq!((config.broker_rack.as_deref(), config.cluster_id.as_deref()), (Some("override"), Some("id")));
    assert_eq!(listeners(&config), "PLAINTEXT://localhost:7 as b:2");

    let config = load(&["serve", "--config", file.path()], environment).unwrap().0;
    assert_eq!(listeners(&config), "PLAINTEXT://127.0.0.1:9092");
    assert_eq!((config.node_id, config.topics.num_partitions, config.cluster_id), (3, 3, None));
    let config = load(&["serve"], environment).unwrap().0;
    assert_eq!((config.topics.num_partitions, config.topics.defaults), (2, None));
    assert_eq!(standalone("KAFKA_BROKER_ID=-1").topics.num_partitions, 1);
}

/// Every option whose help names a Kafka setting can be set by it.
#[test]
fn settings_are_derived_from_the_help_texts() {
    let table = crate::reference::option_table();
    let names = table.split("(Kafka: `").skip(1).filter_map(|rest| rest.split_once('`')).map(|(name, _)| name);
    let names: Vec<_> = names.filter(|name| !name.contains("NAME")).collect();
    assert!(names.len() > 45, "{names:?}");
    for name in names {
        // The value is not valid for every option, but an error must not call the setting unknown.
        match load(&["standalone", "--override", &format!("{name}=7000")], "") {
            Ok((_, kafka)) => {
                assert!(kafka.unused.unknown.is_empty() && kafka.unused.not_applicable.is_empty(), "{name}");
            }
            Err(error) => assert!(error.contains(name) && !error.contains("it is unknown"), "{name}: {error}"),
        }
    }
}

#[test]
fn topic_defaults_follow_kafkas_precedence() {
    let defaults = |environment| standalone(environment).topics.defaults.unwrap().into_iter().collect::<Vec<_>>();
    let retention = |value: &str| vec![("retention.ms".to_owned(), value.to_owned())];
    assert_eq!(defaults("KAFKA_LOG_RETENTION_HOURS=2\nKAFKA_LOG_SEGMENT_BYTES=1"), retention("7200000"));
    assert_eq!(defaults("KAFKA_LOG_RETENTION_HOURS=2\nKAFKA_LOG_RETENTION_MINUTES=1"), retention("60000"));
    assert_eq!(defaults("KAFKA_LOG_RETENTION_HOURS=2\nKAFKA_LOG_RETENTION_MS=5000"), retention("5000"));
    assert_eq!(defaults("KAFKA_LOG_RETENTION_HOURS=-1"), retention("-1"));
    assert_eq!(defaults("KAFKA_LOG_CLEANUP_POLICY=compact, delete")[0].1, "compact,delete");
}

#[test]
fn limits_beyond_the_gateways_range_are_reduced() {
    let (config, kafka) = load(&["standalone"], "KAFKA_SOCKET_REQUEST_MAX_BYTES=2147483647").unwrap();
    assert_eq!((config.limits.max_request_bytes, kafka.warnings.len()), (1 << 30, 1));
    assert_eq!(standalone("KAFKA_SOCKET_REQUEST_MAX_BYTES=100000").limits.max_other_request_bytes, 100_000);
}

#[test]
fn wurstmeister_topics_are_declared() {
    let topics = |environment| {
        let declared = load(&["standalone", "--topic", "own:7"], environment).unwrap().0.topics.declared.topics;
        declared.iter().map(|t| format!("{} {:?} {:?}", t.name, t.partitions, t.configs)).collect::<Vec<_>>()
    };
    let expected = ["own Some(7) {}", "a Some(3) {}", r#"b Some(1) {"cleanup.policy": "compact"}"#];
    assert_eq!(topics("KAFKA_CREATE_TOPICS=\"a:3:1, b:1:1:compact,own:1:1\""), expected);
    assert_eq!(topics("KAFKA_CREATE_TOPICS=a:3:1;b:1:1:compact\nKAFKA_CREATE_TOPICS_SEPARATOR=;"), expected);
}

#[test]
fn ignored_settings_are_listed_by_name() {
    let environment = "KAFKA_ZOOKEEPER_CONNECT=z\nKAFKA_ZOOKEEPER_SSL_CLIENT_ENABLE=true\nKAFKA_JMX_PORT=1
        KAFKA_HEAP_OPTS=-Xmx1g\nKAFKA_TOOLS_LOG4J_LOGLEVEL=ERROR\nKAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR=1
        KAFKA_SECURITY_INTER_BROKER_PROTOCOL=PLAINTEXT\nKAFKA_CONFLUENT_METRICS_REPORTER_SASL_MECHANISM=PLAIN
        KAFKA_LISTENER_NAME_CONTROLLER_SASL_ENABLED_MECHANISMS=PLAIN\nKAFKA_NUM_PARTITION=3";
    let unused = load(&["standalone"], environment).unwrap().1.unused;
    assert_eq!(unused.unknown, ["KAFKA_NUM_PARTITION"]);
    assert_eq!(unused.not_applicable.len(), 9, "{unused:?}");
}

#[test]
fn several_brokers_are_recognized() {
    let setting = |environment| load(&["standalone"], environment).unwrap().1.multi_broker_setting;
    for environment in [
        "KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR=3",
        "KAFKA_CFG_CONTROLLER_QUORUM_VOTERS=1@a:1,2@b:1",
        "KAFKA_CONTROLLER_QUORUM_VOTERS=1@a:1\nKAFKA_NODE_ID=2",
        "KAFKA_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS=a:1\nKAFKA_PROCESS_ROLES=broker",
        "KAFKA_BROKER_ID=2\nKAFKA_ZOOKEEPER_CONNECT=z",
        "KAFKA_CREATE_TOPICS=a:1:3",
    ] {
        let variable = environment.split('=').next().unwrap();
        assert!(setting(environment).is_some_and(|setting| setting.starts_with(variable)), "{environment}");
    }
    for environment in [
        "KAFKA_CONTROLLER_QUORUM_VOTERS=7@a:1\nKAFKA_NODE_ID=7\nKAFKA_PROCESS_ROLES=broker,controller",
        "KAFKA_BROKER_ID=2\nKAFKA_ZOOKEEPER_CONNECT=a,b,c\nKAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR=1",
    ] {
        assert_eq!(setting(environment), None, "{environment}");
    }
    let controller = "KAFKA_PROCESS_ROLES=controller\nKAFKA_LISTENERS=CONTROLLER://:9093";
    assert!(load(&["standalone"], controller).unwrap().1.is_controller_only);
}

#[test]
fn each_listener_has_its_own_users_and_mechanisms() {
    let jaas = TemporaryFile::new(&format!(
        "KafkaServer {{ {PLAIN} username=broker password=b user_all=a; {SCRAM} username=admin password=s; }};
         internal.KafkaServer {{ {PLAIN} user_inner=i; }}; Client {{ a.Digest required; }};"
    ));
    let config = standalone(&format!(
        "KAFKA_LISTENERS=INTERNAL://:1,SASL_PLAINTEXT://:2,OTHER://:3
         KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=INTERNAL:SASL_PLAINTEXT,OTHER:SASL_PLAINTEXT
         KAFKA_OPTS=-Xmx1g -Djava.security.auth.login.config={}
         KAFKA_SASL_ENABLED_MECHANISMS=PLAIN
         KAFKA_LISTENER_NAME_OTHER_SASL_ENABLED_MECHANISMS=PLAIN, SCRAM-SHA-512
         KAFKA_LISTENER_NAME_SASL__PLAINTEXT_PLAIN_SASL_JAAS_CONFIG={PLAIN} user_own=\"o\";
         KAFKA_AUTHORIZER_CLASS_NAME=kafka.security.authorizer.AclAuthorizer
         KAFKA_SUPER_USERS=User:admin; User:CN=a,O=b;",
        jaas.path()
    ));
    assert_eq!(plain_users(&config, "INTERNAL"), ["inner:i"]);
    assert_eq!(plain_users(&config, "SASL_PLAINTEXT"), ["own:o"]);
    assert_eq!(plain_users(&config, "OTHER"), ["all:a"]);
    assert_eq!(config.listener_security["INTERNAL"].mechanisms, [Mechanism::Plain]);
    let scram: Vec<_> = config.sasl.add_scram.iter().map(|user| (user.name.as_str(), user.mechanism)).collect();
    assert_eq!(scram, [("admin", Mechanism::ScramSha512)]);
    assert_eq!(config.authorizer.authorizer, Authorizer::Standard);
    assert_eq!(config.authorizer.super_users, ["User:admin", "User:CN=a,O=b"]);
}

#[test]
fn add_scram_overrides_a_jaas_password() {
    let environment = format!(
        "KAFKA_LISTENERS=A://:1,B://:2\nKAFKA_LISTENER_SECURITY_PROTOCOL_MAP=A:SASL_PLAINTEXT,B:SASL_PLAINTEXT
         KAFKA_SASL_JAAS_CONFIG={SCRAM} username=admin password=jaas;"
    );
    let arguments = ["standalone", "--add-scram", "SCRAM-SHA-256=[name=admin,password=own]"];
    let users = load(&arguments, &environment).unwrap().0.sasl.add_scram;
    let passwords: Vec<_> = users.iter().map(|user| (user.mechanism, user.password.expose())).collect();
    assert_eq!(passwords, [(Mechanism::ScramSha256, "own"), (Mechanism::ScramSha512, "jaas")]);
}

#[test]
fn bitnami_users_apply_to_every_password_mechanism() {
    let passwords = TemporaryFile::new("1,2\n");
    let config = standalone(&format!(
        "KAFKA_CFG_LISTENERS=SASL_PLAINTEXT://:9092\nKAFKA_CLIENT_USERS=a,b\nKAFKA_CLIENT_PASSWORDS_FILE={}",
        passwords.path()
    ));
    assert_eq!(plain_users(&config, "SASL_PLAINTEXT"), ["a:1", "b:2"]);
    assert_eq!(config.sasl.add_scram.len(), 4);
}

#[test]
fn only_a_listeners_own_setting_requests_certificates_with_sasl() {
    let config = standalone(&format!(
        "KAFKA_LISTENERS=SSL://:1,SASL_SSL://:2,SASL://:3
         KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=SASL:SASL_SSL
         KAFKA_SSL_KEYSTORE_LOCATION={STORES}/localhost.pem
         KAFKA_SSL_TRUSTSTORE_LOCATION={STORES}/truststore.jks
         KAFKA_SSL_ENABLED_PROTOCOLS=TLSv1.2,TLSv1.1,TLSv1
         KAFKA_SSL_CLIENT_AUTH=required
         KAFKA_LISTENER_NAME_SASL_SSL_CLIENT_AUTH=requested"
    ));
    let modes = ["SSL", "SASL_SSL", "SASL"].map(|name| config.listener_security[name].tls.ssl_client_auth);
    assert_eq!(modes, [ClientAuth::Required, ClientAuth::None, ClientAuth::Requested]);
}

#[test]
fn our_own_listener_options_do_not_drop_authentication() {
    let environment = "KAFKA_ADVERTISED_LISTENERS=EXT://a:1\nKAFKA_LISTENER_SECURITY_PROTOCOL_MAP=EXT:SASL_PLAINTEXT";
    let config = load(&["standalone", "--advertise", "b:2"], environment).unwrap().0;
    assert_eq!(listeners(&config), "EXT://:1 as b:2");
    let error = load(&["standalone", "--listen", "localhost:1"], environment).map(drop).unwrap_err();
    assert!(error.contains("KAFKA_ADVERTISED_LISTENERS") && error.contains("--listen"), "{error}");
}

#[test]
fn mistakes_in_a_file_neither_open_a_listener_nor_reveal_a_key() {
    let file = TemporaryFile::new("KAFKA_LISTENERS=SASL_SSL://:9092");
    assert!(load(&["standalone", file.path()], "").is_err_and(|error| error.contains("is an environment variable")));
    let file = TemporaryFile::new("lastLineOfAKey==");
    assert_eq!(load(&["standalone", file.path()], "").unwrap().1.unused.unknown, ["(a line that is not a setting)"]);
}

#[test]
fn an_exactly_spelled_listener_is_preferred() {
    let config = standalone(&format!(
        "KAFKA_LISTENERS=EXT://:1,EXT_PLAIN://:2\nKAFKA_SASL_ENABLED_MECHANISMS=PLAIN
         KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=EXT:SASL_PLAINTEXT,EXT_PLAIN:SASL_PLAINTEXT
         KAFKA_LISTENER_NAME_EXT_PLAIN_SASL_JAAS_CONFIG={PLAIN} user_a=a;
         KAFKA_LISTENER_NAME_EXT_PLAIN_PLAIN_SASL_JAAS_CONFIG={PLAIN} user_b=b;"
    ));
    assert_eq!([plain_users(&config, "EXT"), plain_users(&config, "EXT_PLAIN")], [["a:a"], ["b:b"]]);
}

/// The error must name the last variable of each case.
#[test]
fn settings_that_cannot_be_honored_are_named() {
    let other_section = TemporaryFile::new("Client { a.B required; };");
    let tls = format!("KAFKA_LISTENERS=SSL://:9093\nKAFKA_SSL_KEYSTORE_LOCATION={STORES}/keystore.p12");
    let jaas = "KAFKA_LISTENER_NAME_SASL_PLAINTEXT_PLAIN_SASL_JAAS_CONFIG";
    for environment in [
        "KAFKA_AUTHORIZER_CLASS_NAME=com.example.OpaAuthorizer",
        "KAFKA_AUTHORIZER_CLASS_NAME=none",
        "KAFKA_AUTHORISER_CLASS_NAME=kafka.security.authorizer.AclAuthorizer",
        "KAFKA_PRINCIPAL_BUILDER_CLASS=com.example.Builder",
        "KAFKA_CREATE_TOPIC_POLICY_CLASS_NAME=com.example.Policy",
        "KAFKA_CONFIG_PROVIDERS=file",
        "KAFKA_SUPER_USERS=admin",
        "KAFKA_ALLOW_EVERYONE_IF_NO_ACL_FOUND=no",
        "KAFKA_SASL_ENABLED_MECHANISMS=PLAIN,GSSAPI",
        "KAFKA_SSL_CIPHER_SUITES=TLS_AES_256_GCM_SHA384",
        "KAFKA_SSL_ENABLED_PROTOCOLS=TLSv1",
        "KAFKA_SSL_KEYSTORE_TYPE=PKCS11",
        "KAFKA_SSL_CLIENT_AUTH=required",
        "KAFKA_LISTENER_NAME_MISSPELLED_SSL_CLIENT_AUTH=required",
        "KAFKA_LISTENERS=SSL://:9093",
        "KAFKA_LISTENERS=EXTERNAL://:9093",
        "KAFKA_ADVERTISED_LISTENERS=EXTERNAL://kafka:9093",
        "KAFKA_OPTS=-Djava.security.auth.login.config=/no/such/file",
        "KAFKA_MAX_CONNECTIONS_PER_IP_OVERRIDES=127.0.0.1:0",
        "KAFKA_LISTENERS=SASL_SSL://:9092\u{fffd}",
        "KAFKA_LISTENER=SSL://:9092\nKAFKA_SSL_KEYSTORE_LOCATION=/keystore",
        "KAFKA_CLIENT_USERS=a\nKAFKA_CLIENT_PASSWORDS=hidden",
        &format!("{tls}\nKAFKA_OPTS=-Djdk.tls.disabledAlgorithms=TLSv1.2"),
        &format!("{tls}\nKAFKA_LISTENER_NAME_SSL_SSL_KEYSTORE_PASSWORD=hidden"),
        &format!("{tls}\nKAFKA_SSL_KEYSTORE_LOCATION=/no/such/file"),
        "KAFKA_NUM_PARTITIONS=many",
        "KAFKA_LOG_RETENTION_HOURS=1h",
        "KAFKA_LOG_CLEANUP_POLICY=shred",
        "KAFKA_CREATE_TOPICS=a/b:1:1",
        &format!("{SASL}\nKAFKA_CLIENT_PASSWORDS=hidden\nKAFKA_CLIENT_USERS=a,b"),
        &format!("KAFKA_SASL_JAAS_CONFIG={PLAIN} user_a=hidden;"),
        &format!("{tls}\nKAFKA_SSL_KEYSTORE_PASSWORD=hidden"),
        &format!("{tls}\nKAFKA_SSL_KEYSTORE_CREDENTIALS=hidden"),
        &format!("{SASL}\nKAFKA_OPTS=-Djava.security.auth.login.config={}", other_section.path()),
        &format!("{SASL}\n{jaas}={PLAIN} user_a=hidden"),
        &format!("{SASL}\n{jaas}={PLAIN} user_a=\"${{hidden}}\";"),
        &format!("{SASL}\n{jaas}=com.example.LdapLoginModule required password=hidden;"),
        &format!("{SASL}\nKAFKA_LISTENER_NAME_SASL_PLAINTEXT_PLAIN_SASL_SERVER_CALLBACK_HANDLER_CLASS=a.Handler"),
    ] {
        let variable = environment.lines().last().unwrap().split('=').next().unwrap();
        let error = error(environment);
        assert!(error.contains(variable) && !error.contains("hidden"), "{environment}: {error}");
    }
    assert!(error("KAFKA_CFG_LISTENERS=SASL_PLAINTEXT://:9092").contains("KAFKA_CLIENT_PASSWORDS"));
}
