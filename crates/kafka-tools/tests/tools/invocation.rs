//! Selecting a tool, and options and properties that are rejected before any connection is made.

use std::os::unix::fs::symlink;

use tokio::process::Command;

use crate::process::{BINARY, Files, Process, Tools, run};

#[tokio::test]
async fn every_listed_tool_runs_through_a_link_with_or_without_sh() {
    let files = Files::new();
    let names = run("--list").await.success();
    assert_eq!(names.lines().count(), 15);
    for name in names.lines() {
        for suffix in ["", ".sh"] {
            let link = files.path().join(format!("{name}{suffix}"));
            symlink(BINARY, &link).unwrap();
            let output = Process::spawn(Command::new(&link).arg("--nonsense")).finish().await;
            output.assert(if name == "cub" { 2 } else { 1 }, &format!("{name}: --nonsense is not a recognized option"));
        }
        assert!(run(&format!("{name} --help")).await.stderr.contains("--version"));
        assert!(run(&format!("{name} --version")).await.success().starts_with("4.4.0 (pgqueue-kafka-tools "));
    }
    run("kafka-storage format").await.assert(2, "unknown tool 'kafka-storage'");
}

#[tokio::test]
async fn an_unsupported_option_or_property_is_named() {
    let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let tools = Tools(listener.local_addr().unwrap().to_string());
    let producer = "kafka-console-producer --topic t --command-property";
    let consumer = "kafka-console-consumer --topic t --command-property";
    let upgraded = format!("{consumer} group.protocol=consumer --command-property");
    let sasl = format!("{producer} security.protocol=SASL_PLAINTEXT --command-property");
    let tls = format!("{producer} security.protocol=SSL --command-property");
    for (command, argument, expected) in [
        ("kafka-topics --list", "--zookeeper z:2181", "--zookeeper is not supported"),
        ("kafka-topics --list", "--command-config /nonexistent/c", "cannot read /nonexistent/c"),
        ("kafka-topics --list", "--partitions 3", "--partitions requires --create or --alter"),
        ("kafka-cluster", "list-endpoints", "list-endpoints is not supported"),
        ("kafka-configs --alter --user u", "--add-config SCRAM-SHA-256=[pass=hunter2]", "invalid SCRAM-SHA-256"),
        ("kafka-consumer-groups --group g --reset-offsets", "--topic t --by-duration 5m", "--by-duration '5m'"),
        ("kafka-acls --add --allow-principal User:a", "--group g --operation Write", "--operation Write is invalid"),
        ("kafka-get-offsets", "--topic-partitions t:x", "invalid pattern 't:x'"),
        ("kafka-console-producer --topic t", "--line-reader a.Reader", "--line-reader a.Reader is not supported"),
        ("kafka-console-consumer --topic t", "--formatter a.Avro", "--formatter a.Avro is not supported"),
        ("kafka-console-consumer --topic t", "--value-deserializer a.Avro", "value.deserializer=a.Avro is not"),
        ("kafka-console-consumer --topic t", "--property print.epoch=true", "print.epoch=true is not supported"),
        ("kafka-console-consumer", "--include (", "( is an invalid regex"),
        (producer, "interceptor.classes=a.B", "interceptor.classes=a.B is not supported"),
        (producer, "partitioner.class=a.B", "partitioner.class=a.B is not supported"),
        (producer, "transactional.id=x", "transactional.id=x is not supported"),
        (producer, "max.block.ms=-1", "'-1' is not a valid number for max.block.ms"),
        (producer, "security.protocol=TLS", "security.protocol=TLS is not supported"),
        (consumer, "group.protocol=share", "group.protocol=share is not supported"),
        (consumer, "group.remote.assignor=range", "group.remote.assignor cannot be set when group.protocol=classic"),
        (&upgraded, "session.timeout.ms=9000", "session.timeout.ms cannot be set when group.protocol=consumer"),
        (consumer, "partition.assignment.strategy=a.B", "partition.assignment.strategy=a.B is not supported"),
        (&sasl, "client.id=x", "sasl.mechanism defaults to GSSAPI"),
        (&sasl, "sasl.mechanism=OAUTHBEARER", "sasl.mechanism=OAUTHBEARER is not supported"),
        (&sasl, "sasl.mechanism=PLAIN", "SASL requires credentials"),
        (&sasl, "sasl.mechanism=PLAIN --command-property sasl.jaas.config=hunter2", "invalid sasl.jaas.config"),
        (&tls, "ssl.enabled.protocols=TLSv1.1", "ssl.enabled.protocols=TLSv1.1 is not supported"),
        (&tls, "ssl.enabled.protocols=TLSv1.3", "ssl.enabled.protocols=TLSv1.3 is not supported"),
        (&tls, "ssl.cipher.suites=TLS_AES_128_GCM_SHA256", "ssl.cipher.suites=TLS_AES_128_GCM_SHA256 is not"),
        (&tls, "ssl.cipher.suites=ROT13", "ROT13 is not a known cipher suite"),
        (&tls, "ssl.truststore.location=/nonexistent/t", "cannot read ssl.truststore.location /nonexistent/t"),
        (&tls, "ssl.keystore.key=hunter2", "cannot load the key store from ssl.keystore.key"),
    ] {
        let output = tools.run(&format!("{command} {argument}")).await;
        output.assert(1, expected);
        assert!(!output.stderr.contains("hunter2"), "a secret is printed: {output:?}");
    }
    run("cub kafka-ready 1 1 -z z:2181").await.assert(2, "--zookeeper_connect is not supported");
    run("cub connect-ready").await.assert(2, "connect-ready is not supported");
    run("cub kafka-ready 1 1").await.assert(2, "--bootstrap_broker_list is required");
    listener.set_nonblocking(true).unwrap();
    assert!(listener.accept().is_err(), "a tool connected despite invalid input");
}
