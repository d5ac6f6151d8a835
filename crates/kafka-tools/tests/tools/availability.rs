//! Brokers that are starting, restarting, absent or not brokers at all.

use std::net::SocketAddr;

use gateway::{Gateway, config::Config};
use testkit::{TestDatabase, TestGateway};
use tokio::{
    io::AsyncWriteExt,
    net::{TcpListener, TcpSocket},
};

use crate::{
    console::{numbers, sorted},
    process::{Files, Process, Tools, run, start_gateway, without_rebalance_delay},
};

/// A port that refuses connections, and that no other test is given while the socket exists.
fn reserve_port() -> (TcpSocket, SocketAddr) {
    let socket = TcpSocket::new_v4().unwrap();
    socket.set_reuseaddr(true).unwrap();
    socket.bind(([127, 0, 0, 1], 0).into()).unwrap();
    let address = socket.local_addr().unwrap();
    (socket, address)
}

/// Linux lets the gateway bind a reserved port, because both sockets set `SO_REUSEADDR`.
async fn start_at(database: TestDatabase, address: SocketAddr) -> TestGateway {
    TestGateway::start_on(database, |config| {
        without_rebalance_delay(config);
        config.server.listen = address.into();
    })
    .await
}

#[tokio::test(flavor = "multi_thread")]
async fn tools_wait_for_a_broker_that_is_starting() {
    let database = TestDatabase::new().await;
    let (_reservation, address) = reserve_port();
    let tools = Tools(address.to_string());
    let mut waiting = [
        tools.start("kafka-topics --create --topic created"),
        Process::start(&format!("cub kafka-ready -b {address} 1 100")),
        tools.start("kafka-console-producer --topic automatic"),
        tools.start("kafka-console-consumer --topic automatic --from-beginning --max-messages 1"),
    ];
    waiting[2].write("early\n").await;
    for process in &mut waiting {
        assert!(process.error_line().await.starts_with(&format!("WARN cannot connect to {address}")));
    }
    let _gateway = start_at(database, address).await;
    for (process, expected) in waiting.into_iter().zip(["Created topic created.\n", "", "", "early\n"]) {
        assert_eq!(process.finish().await.success(), expected);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_producer_and_consumer_continue_after_a_restart() {
    let (_reservation, address) = reserve_port();
    let gateway = start_at(TestDatabase::new().await, address).await;
    let tools = Tools(address.to_string());
    tools.ok("kafka-topics --create --topic t --partitions 1").await;
    let mut producer = tools.start("kafka-console-producer --topic t");
    let mut consumer = tools.start("kafka-console-consumer --topic t --from-beginning --max-messages 2");
    producer.write("before\n").await;
    assert_eq!(consumer.line().await, "before");
    let (database, _) = gateway.stop().await;
    producer.write("during\n").await;
    assert!(producer.error_line().await.ends_with("retrying"));
    let _gateway = start_at(database, address).await;
    producer.finish().await.success();
    assert_eq!(consumer.finish().await.success(), "during\n");
    assert_eq!(tools.ok("kafka-get-offsets --topic t").await, "t:0:2\n");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_signal_ends_the_producer_and_consumer_during_an_outage() {
    let (_reservation, address) = reserve_port();
    let gateway = start_at(TestDatabase::new().await, address).await;
    let tools = Tools(address.to_string());
    let mut producer = tools.start("kafka-console-producer --topic t");
    let mut consumer = tools.start("kafka-console-consumer --topic t --group g --from-beginning");
    producer.write("before\n").await;
    assert_eq!(consumer.line().await, "before");
    let _stopped = gateway.stop().await;
    producer.write("during\n").await;
    assert!(producer.error_line().await.ends_with("retrying"));
    producer.signal("INT").await.assert(130, "(1 not sent)");
    consumer.signal("INT").await.assert(130, "Processed a total of 1 messages");
}

#[tokio::test(flavor = "multi_thread")]
async fn records_reach_the_leaders_of_two_gateways() {
    let (first, tools) = start_gateway().await;
    let ready = format!("cub kafka-ready -b {} 2", tools.0);
    run(&format!("{ready} 2")).await.assert(1, "expected 2 brokers but found only 1");
    let mut config = Config::defaults();
    config.store.postgres.database_url = Some(first.database().url().to_owned());
    config.server.listen = ([127, 0, 0, 1], 0).into();
    config.server.http_listen = ([127, 0, 0, 1], 0).into();
    config.server.node_id = 2;
    without_rebalance_delay(&mut config);
    let _second = Box::pin(Gateway::start(config)).await.unwrap();
    run(&format!("{ready} 100")).await.success();
    assert_eq!(tools.ok("kafka-broker-api-versions").await.matches(" -> (").count(), 2);

    tools.ok("kafka-topics --create --topic t --partitions 32").await;
    tools.until("kafka-topics --describe", |text| text.contains("Leader: 1") && text.contains("Leader: 2")).await;
    let keyed: String = (0..500).map(|number| format!("{number}\t{number}\n")).collect();
    tools.produce("--topic t --property parse.key=true", &keyed).await.success();
    let consumed = tools.ok("kafka-console-consumer --topic t --group g --from-beginning --max-messages 500").await;
    assert_eq!(sorted(&consumed), numbers(0..500));
    assert_eq!(tools.ok("kafka-consumer-groups --list").await, "g\n");
}

#[tokio::test]
async fn an_absent_broker_gives_the_exit_codes_of_kafka() {
    let (_reservation, address) = reserve_port();
    let tools = Tools(address.to_string());
    let files = Files::new();
    let impatient = format!("--command-config {}", files.write("client", "default.api.timeout.ms=200"));
    for command in ["kafka-topics --list", "kafka-cluster cluster-id", "kafka-configs --describe --topic t"] {
        tools.run(&format!("{command} {impatient}")).await.assert(1, "TimeoutException");
    }
    tools.run("kafka-broker-api-versions").await.assert(1, "cannot connect to");
    run(&format!("cub kafka-ready 1 1 -b {address}")).await.assert(1, "TimeoutException");
    tools.produce("--topic t --max-block-ms 200", "a\n").await.assert(0, "TimeoutException");
    tools.produce("--topic t --max-block-ms 200 --sync", "a\n").await.assert(1, "TimeoutException");
    let consume = "kafka-console-consumer --topic t";
    tools.run(&format!("{consume} --timeout-ms 200")).await.assert(0, "Processed a total of 0 messages");
    let mut consumer = tools.start(consume);
    consumer.error_line().await;
    consumer.signal("INT").await.assert(130, "Processed a total of 0 messages");
}

#[tokio::test]
async fn a_server_of_another_protocol_is_reported() {
    let files = Files::new();
    for (reply, expected) in [
        (&b"HTTP/1.1 400 Bad Request\r\n\r\n"[..], "is this a Kafka listener?"),
        (b"\0\0\0\x05\0\0\0\x01\0", "malformed response"),
        (b"\0\0\0\x04\0\0\0\x09", "wrong correlation ID"),
        (b"", "did not respond in time"),
    ] {
        let config = files.write("client", if reply.is_empty() { "default.api.timeout.ms=1000" } else { "" });
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let tool = Tools(listener.local_addr().unwrap().to_string())
            .start(&format!("kafka-topics --list --command-config {config}"));
        let (mut stream, _) = listener.accept().await.unwrap();
        stream.write_all(reply).await.unwrap();
        tool.finish().await.assert(1, expected);
    }
}
