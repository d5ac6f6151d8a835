//! Starting, stopping, limits, and Postgres going away and coming back.

use std::{
    net::SocketAddr,
    time::{Duration, Instant},
};

use gateway::{Gateway, StartError, config::Config};
use kafka_protocol::messages::{ApiVersionsRequest, CreateTopicsRequest, MetadataRequest};
use local_postgres::StopMode;
use testkit::{
    Client, LONG_WAIT_MS, TestDatabase, TestGateway, Wait, extend_timeouts, wait_for_lock_waiters, wait_until,
};
use tokio::{
    io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt},
    net::TcpStream,
};

use crate::{
    metrics,
    roles::run,
    samples::{batch, creatable, create_partitions, fetch, metadata, produce},
    two_gateways::{Second, any_port, reserved_address},
};

/// Status and body of a GET.
pub(crate) async fn get(address: SocketAddr, path: &str) -> (u16, String) {
    ask(TcpStream::connect(address).await.unwrap(), &format!("GET {path}"), "", "").await
}

/// Status and body of what is answered to `METHOD PATH`; each header ends with a line break.
pub(crate) async fn ask(
    mut stream: impl AsyncRead + AsyncWrite + Unpin,
    what: &str,
    headers: &str,
    body: &str,
) -> (u16, String) {
    let length = body.len();
    let request = format!(
        "{what} HTTP/1.1\r\nHost: gateway\r\nConnection: close\r\nContent-Length: {length}\r\n{headers}\r\n{body}"
    );
    stream.write_all(request.as_bytes()).await.unwrap();
    let mut answer = String::new();
    stream.read_to_string(&mut answer).await.unwrap();
    let status = answer.split(' ').nth(1).unwrap().parse().unwrap();
    (status, answer.split_once("\r\n\r\n").unwrap().1.to_owned())
}

async fn wait_for_readiness(address: SocketAddr, status: u16) -> String {
    let wait = Wait::start();
    loop {
        let (found, body) = get(address, "/health/ready").await;
        if found == status {
            return body;
        }
        wait.pause(format!("still {found}: {body}")).await;
    }
}

async fn still_serves(client: &mut Client) -> bool {
    client.call(0, ApiVersionsRequest::default()).await.error_code == 0
}

#[tokio::test(flavor = "multi_thread")]
async fn readiness_follows_postgres_and_clients_recover() {
    let gateway = TestGateway::start_on(TestDatabase::on_private_server().await, |_| {}).await;
    assert_eq!(get(gateway.http_address(), "/health/live").await.0, 200);
    assert_eq!(get(gateway.http_address(), "/health/ready").await.0, 200);
    let mut client = gateway.client().await;
    client.call(12, metadata("t")).await;
    client.call(9, produce("t", -1, batch(b"before"))).await;
    let all = MetadataRequest::default().with_topics(None);
    assert_eq!(client.call(12, all.clone()).await.topics.len(), 1);

    gateway.database().server().stop(StopMode::Immediate).unwrap();
    let reason = wait_for_readiness(gateway.http_address(), 503).await;
    assert!(reason.contains("PostgreSQL"), "{reason}");
    assert_eq!(get(gateway.http_address(), "/health/live").await.0, 200);
    let refused = client.call(9, produce("t", -1, batch(b"during"))).await;
    assert_eq!(refused.responses[0].partition_responses[0].error_code, 19);
    // A consumer that subscribes by pattern must not think that its topics are gone.
    let known = client.call(12, all).await;
    assert_eq!((known.topics.len(), known.brokers.len()), (1, 1));

    gateway.database().server().restart().unwrap();
    wait_for_readiness(gateway.http_address(), 200).await;
    // If a write detects the restart before a heartbeat does, it fails with a retriable error.
    let mut stored = client.call(9, produce("t", -1, batch(b"after"))).await;
    if stored.responses[0].partition_responses[0].error_code == 19 {
        stored = client.call(9, produce("t", -1, batch(b"after"))).await;
    }
    assert_eq!(stored.responses[0].partition_responses[0].error_code, 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_gateway_is_not_ready_while_its_lease_has_expired() {
    let first = TestGateway::start().await;
    let second = Second::start(&first, any_port(), |_| {}).await;
    wait_for_readiness(second.http_address(), 200).await;
    let mut admin = first.database().connection().await;
    run(&mut admin, "BEGIN; SELECT FROM queue.metadata_queue_kafka_node WHERE node_id = 2 FOR UPDATE").await;
    let reason = wait_for_readiness(second.http_address(), 503).await;
    assert!(reason.contains("coordinator lease has expired"), "{reason}");
    run(&mut admin, "ROLLBACK").await;
    wait_for_readiness(second.http_address(), 200).await;
    second.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_start_without_postgres_is_made_up_for() {
    let database = TestDatabase::on_private_server().await;
    database.server().stop(StopMode::Fast).unwrap();
    let declare = |config: &mut Config| config.server.topics.declared.topics = vec!["declared:3".parse().unwrap()];
    let gateway = TestGateway::start_on(database, declare).await;
    assert_eq!(get(gateway.http_address(), "/health/ready").await.0, 503);
    let mut client = gateway.client().await;
    assert_eq!(client.call(12, metadata("t")).await.topics[0].error_code, 5);
    let all = client.call(12, MetadataRequest::default().with_topics(None)).await;
    assert_eq!((all.topics.len(), all.brokers.len()), (0, 0), "nothing is known, not even that there is nothing");
    gateway.database().server().restart().unwrap();
    wait_for_readiness(gateway.http_address(), 200).await;
    let declared = client.call(12, metadata("declared")).await;
    assert_eq!(declared.topics[0].partitions.len(), 3, "{declared:?}");
    assert_eq!(client.call(12, metadata("t")).await.topics[0].error_code, 0);
}

/// Compose starts both containers together, and librdkafka does not retry admin requests.
#[tokio::test(flavor = "multi_thread")]
async fn admin_requests_wait_for_a_gateway_that_started_before_postgres() {
    let database = TestDatabase::on_private_server().await;
    database.server().stop(StopMode::Fast).unwrap();
    let declare = |config: &mut Config| config.server.topics.declared.topics = vec!["declared:3".parse().unwrap()];
    let gateway = TestGateway::start_on(database, declare).await;
    let (mut creator, mut resizer) = (gateway.client().await, gateway.client().await);
    let started = Instant::now();
    let create = creator.send(7, CreateTopicsRequest::default().with_topics(vec![creatable("new", 2)])).await;
    let resize = resizer.send(3, create_partitions("declared", 4)).await;
    assert_eq!(gateway.client().await.call(12, metadata("t")).await.topics[0].error_code, 5);
    gateway.database().server().restart().unwrap();
    let codes =
        [creator.receive(create).await.topics[0].error_code, resizer.receive(resize).await.results[0].error_code];
    // Only a machine that needs longer than the documented wait may see a timeout.
    assert!(codes == [0, 0] || started.elapsed() >= Duration::from_secs(20), "{codes:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn no_client_makes_a_declared_topic_with_other_partitions() {
    let database = TestDatabase::new().await;
    let mut sql = database.connection().await;
    sqlx::raw_sql("BEGIN; LOCK TABLE queue.metadata_queue_kafka_migration").execute(&mut sql).await.unwrap();
    let gateway = TestGateway::start_on(database, |config| {
        config.server.topics.declared.topics = vec!["declared:1".parse().unwrap()];
        config.store.postgres.migration_timeout = Duration::from_millis(300);
    })
    .await;
    let mut client = gateway.client().await;
    let early = client.call(12, metadata("declared")).await;
    assert_eq!(early.topics[0].error_code, 5, "{early:?}");
    sqlx::raw_sql("ROLLBACK").execute(&mut sql).await.unwrap();
    wait_for_readiness(gateway.http_address(), 200).await;
    assert_eq!(client.call(12, metadata("declared")).await.topics[0].partitions.len(), 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn ready_means_that_the_leaders_are_known() {
    let database = TestDatabase::new().await;
    let mut sql = database.connection().await;
    sqlx::raw_sql("BEGIN; LOCK TABLE queue.metadata_queue_kafka_node").execute(&mut sql).await.unwrap();
    let gateway = TestGateway::start_on(database, |_| {}).await;
    let (status, reason) = get(gateway.http_address(), "/health/ready").await;
    assert_eq!((status, reason.contains("leaders")), (503, true), "{reason}");
    sqlx::raw_sql("ROLLBACK").execute(&mut sql).await.unwrap();
    wait_for_readiness(gateway.http_address(), 200).await;
    assert_eq!(gateway.client().await.call(12, metadata("t")).await.topics[0].error_code, 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_schema_that_may_not_be_migrated_is_refused_in_words() {
    let database = TestDatabase::empty().await;
    let mut config = Config::defaults();
    config.store.postgres.database_url = Some(database.url().to_owned());
    config.server.listen = ([127, 0, 0, 1], 0).into();
    config.server.http_listen = ([127, 0, 0, 1], 0).into();
    config.server.no_migrate = true;
    let error = Gateway::start(config.clone()).await.unwrap_err();
    assert!(error.to_string().contains("schema queue does not exist"), "{error}");
    config.server.no_migrate = false;
    let handle = Gateway::start(config.clone()).await.unwrap();
    config.server.listen = handle.kafka_addr().into();
    let error = Gateway::start(config).await.unwrap_err();
    assert!(matches!(error, StartError::Listen { option: "--listen", .. }), "{error}");
}

#[tokio::test(flavor = "multi_thread")]
async fn shutdown_answers_what_is_running_and_takes_nothing_new() {
    let address = reserved_address();
    let gateway = TestGateway::start_with(|config| config.server.listen = address.into()).await;
    let mut client = gateway.client().await;
    client.call(12, metadata("t")).await;
    let stored = client.send(9, produce("t", -1, batch(b"x"))).await;
    let parked = client.send(11, fetch("t", 99, LONG_WAIT_MS)).await;
    let mut waiting = gateway.client().await;
    waiting.call(12, metadata("quiet")).await;
    let long = waiting.send(11, fetch("quiet", 0, LONG_WAIT_MS)).await;
    let rejected = r#"kafka_requests_total{api="Fetch",error="OFFSET_OUT_OF_RANGE",version="11"}"#;
    metrics::until(gateway.http_address(), |found| {
        found["kafka_parked_fetches"] == 1.0 && found.contains_key(rejected)
    })
    .await;
    let (_database, in_time) = gateway.stop().await;
    assert!(in_time);
    assert_eq!(client.receive(stored).await.responses[0].partition_responses[0].error_code, 0);
    assert_eq!(client.receive(parked).await.responses[0].partitions[0].error_code, 1);
    assert_eq!(client.receive_frame().await.unwrap(), None);
    assert_eq!(waiting.receive(long).await.responses[0].partitions[0].error_code, 0);
    // A process that another test is starting holds a copy of the socket for a moment.
    wait_until("the port to close", async || TcpStream::connect(address).await.is_err()).await;
}

/// Somebody else has the lock of their partition and keeps it.
#[tokio::test(flavor = "multi_thread")]
async fn a_shutdown_answers_those_who_wait_for_a_lock() {
    let gateway = TestGateway::start_with(|config| config.server.drain_ms = 10_000).await;
    let mut client = gateway.client().await;
    client.call(12, metadata("t")).await;
    let mut holder = gateway.database().connection().await;
    let lock = "BEGIN; SELECT pg_advisory_xact_lock(queue.metadata_queue_kafka_lock_key(id, 0)) \
        FROM queue.metadata_queue_topic WHERE topic_name = 't'";
    sqlx::raw_sql(lock).execute(&mut holder).await.unwrap();
    let waiting = client.send(9, produce("t", -1, batch(b"x"))).await;
    wait_for_lock_waiters(&mut holder, 1).await;
    let (_database, in_time) = gateway.stop().await;
    assert!(in_time);
    assert_eq!(client.receive(waiting).await.responses[0].partition_responses[0].error_code, 19);
}

#[tokio::test(flavor = "multi_thread")]
async fn connections_above_the_limit_are_closed_and_their_places_freed() {
    let gateway = TestGateway::start_with(|config| config.server.limits.max_connections = 2).await;
    let mut first = gateway.client().await;
    assert!(still_serves(&mut first).await);
    first.call(12, metadata("t")).await;
    let mut second = gateway.client().await;
    assert!(still_serves(&mut second).await);
    gateway.client().await.wait_closed().await;
    // A client that leaves in the middle of a long wait frees its place at once.
    let _ = second.send(11, fetch("t", 0, 600_000)).await;
    metrics::until(gateway.http_address(), |found| found["kafka_parked_fetches"] == 1.0).await;
    drop(second);
    let wait = Wait::start();
    loop {
        let mut third = gateway.client().await;
        let _ = third.send(0, ApiVersionsRequest::default()).await;
        if matches!(third.receive_frame().await, Ok(Some(_))) {
            break;
        }
        wait.pause("the place is not freed").await;
    }
    assert!(still_serves(&mut first).await);
}

#[tokio::test(flavor = "multi_thread")]
async fn idle_connections_are_closed() {
    let limit = Duration::from_secs(4);
    let gateway =
        TestGateway::start_with(|config| config.server.limits.connection_idle_ms = limit.as_millis() as u64).await;
    let mut client = gateway.client().await;
    let (connected, wait) = (Instant::now(), Wait::start());
    while connected.elapsed() < limit {
        assert!(still_serves(&mut client).await);
        wait.pause("the limit").await;
    }
    let last_request = Instant::now();
    assert!(still_serves(&mut client).await);
    client.wait_closed().await;
    assert!(last_request.elapsed() >= limit.mul_f64(0.9), "closed after {:?}", last_request.elapsed());
}

/// The budget of Produce bytes is smaller than what the clients send together: they wait, and all
/// are served.
#[tokio::test(flavor = "multi_thread")]
async fn more_bytes_than_the_budget_wait_for_their_turn() {
    let gateway = TestGateway::start_with(|config| {
        config.server.limits.max_request_bytes = 1_000_000;
        config.server.limits.max_other_request_bytes = 100_000;
        config.server.limits.produce_memory_bytes = 1_000_000;
    })
    .await;
    gateway.client().await.call(12, metadata("t")).await;
    let tasks: Vec<_> = (0..8)
        .map(|_| {
            let address = gateway.address();
            tokio::spawn(async move {
                let mut client = Client::connect(address).await;
                for _ in 0..5 {
                    let stored = client.call(9, produce("t", -1, batch(&vec![b'x'; 700_000]))).await;
                    assert_eq!(stored.responses[0].partition_responses[0].error_code, 0);
                }
            })
        })
        .collect();
    for task in tasks {
        task.await.unwrap();
    }
}

/// Two gateways on one database: a topic made through one works through the other at once (B040).
#[tokio::test(flavor = "multi_thread")]
async fn a_second_gateway_sees_new_topics_at_once() {
    let first = TestGateway::start().await;
    let mut config = Config::defaults();
    config.store.postgres.database_url = Some(first.database().url().to_owned());
    config.server.listen = ([127, 0, 0, 1], 0).into();
    config.server.http_listen = ([127, 0, 0, 1], 0).into();
    extend_timeouts(&mut config);
    let second = Gateway::start(config).await.unwrap();
    let (mut one, mut two) = (first.client().await, Client::connect(second.kafka_addr()).await);
    for number in 0..20 {
        let name = format!("topic-{number}");
        one.call(12, metadata(&name)).await;
        let stored = two.call(9, produce(&name, -1, batch(b"x"))).await;
        assert_eq!(stored.responses[0].partition_responses[0].error_code, 0, "{name}");
    }
    assert!(second.shutdown().await);
}
