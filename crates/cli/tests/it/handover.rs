//! Consume-transform-produce loops with librdkafka's default timeouts, while three gateways leave, crash and return
//! (storage.md section 4).

use std::{
    net::SocketAddr,
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicUsize, Ordering},
    },
    thread::{self, JoinHandle},
    time::Duration,
};

use kafka_protocol::{
    messages::{
        AddOffsetsToTxnRequest, ApiVersionsRequest, FindCoordinatorRequest, GroupId, InitProducerIdRequest,
        MetadataRequest, TopicName, TransactionalId, TxnOffsetCommitRequest,
        txn_offset_commit_request::TxnOffsetCommitRequestTopic,
    },
    protocol::StrBytes,
};
use rdkafka::{
    ClientConfig, Message, Offset, TopicPartitionList,
    consumer::{BaseConsumer, Consumer},
    error::{KafkaError, KafkaResult},
    producer::{BaseRecord, DefaultProducerContext, Producer, ThreadedProducer},
    util::Timeout,
};
use testkit::{Client, PATIENCE, TestDatabase, wait_for_sql, wait_until};
use tokio::{task::block_in_place, time::sleep};

use crate::{cut_off::coordinators, load::rounds, process::GatewayProcess, supervised::health};

/// Enough for every gateway to coordinate some of their groups.
const LOOPS: usize = 6;
/// More than a loop copies during the test.
const INPUT_RECORDS: usize = 20_000;

type Writer = ThreadedProducer<DefaultProducerContext>;

fn start(database: &TestDatabase, node_id: u32) -> GatewayProcess {
    let (node_id, output) = (node_id.to_string(), format!("output:{LOOPS}"));
    let options = ["--node-id", &node_id, "--group-initial-rebalance-delay-ms", "0"];
    GatewayProcess::start(database.url(), &[&options[..], &["--topic", "input:1", "--topic", &output]].concat())
}

#[tokio::test(flavor = "multi_thread")]
async fn transactional_loops_continue_through_restarts_and_crashes() {
    let _place = crate::AT_WORK.acquire().await;
    let database = TestDatabase::new().await;
    let mut gateways = [1, 2, 3].map(|node_id| start(&database, node_id));
    coordinators(database.url(), 3).await;
    let bootstrap = gateways.each_ref().map(GatewayProcess::bootstrap).join(",");
    block_in_place(|| fill_input(&bootstrap));
    let loops: Vec<_> = (0..LOOPS).map(|number| CopyLoop::start(&bootstrap, number)).collect();
    progress(&loops, "the start").await;

    // A crash while producers have few connections, a rolling restart, and a crash with an immediate restart.
    for round in 0..rounds(5) as usize {
        let gateway = &mut gateways[round % 3];
        match round % 5 {
            1..4 => assert!(block_in_place(|| gateway.terminate()).success()),
            _ => gateway.kill(),
        }
        if round % 5 != 4 {
            progress(&loops, &format!("the stop in round {round}")).await;
            coordinators(database.url(), 2).await;
        }
        gateway.restart();
        progress(&loops, &format!("the restart in round {round}")).await;
        coordinators(database.url(), 3).await;
        progress(&loops, &format!("the return in round {round}")).await;
    }

    loops.iter().for_each(|copy| copy.stops.store(true, Ordering::Relaxed));
    wait_until("the loops to stop", async || loops.iter().all(|copy| copy.thread.is_finished())).await;
    let mut sql = database.connection().await;
    for (number, copy) in loops.into_iter().enumerate() {
        copy.thread.join().unwrap();
        let query = "SELECT convert_from(payload, 'UTF8')::bigint FROM queue.metadata_queue_message m \
            JOIN queue.metadata_queue_topic t ON t.id = m.topic_id \
            WHERE t.topic_name = 'output' AND partition_id = $1 AND priority >= 0 ORDER BY enqueue_seq";
        let copied: Vec<i64> = sqlx::query_scalar(query).bind(number as i32).fetch_all(&mut sql).await.unwrap();
        assert_eq!(copied, Vec::from_iter(0..copy.commits.load(Ordering::Relaxed) as i64), "loop {number}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn every_lookup_names_a_coordinator_during_planned_handovers() {
    let _place = crate::AT_WORK.acquire().await;
    let database = TestDatabase::new().await;
    let first = start(&database, 1);
    coordinators(database.url(), 1).await;
    let stops = Arc::new(AtomicBool::new(false));
    let of_first = tokio::spawn(look_up_groups(first.address(), stops.clone()));
    let mut others = [2, 3].map(|node_id| start(&database, node_id));
    coordinators(database.url(), 3).await;
    for gateway in &mut others {
        let of_leaving = tokio::spawn(look_up_groups(gateway.address(), stops.clone()));
        brokers(gateway, 3).await;
        assert!(block_in_place(|| gateway.terminate()).success());
        assert!(of_leaving.await.unwrap() > 0);
        gateway.restart();
        coordinators(database.url(), 3).await;
    }
    stops.store(true, Ordering::Relaxed);
    assert!(of_first.await.unwrap() > 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_gateway_is_not_ready_before_the_others_can_redirect_clients_to_it() {
    let database = TestDatabase::new().await;
    let start =
        |node_id| GatewayProcess::start(database.url(), &["--node-id", node_id, "--coordinator-lease-ms", "120000"]);
    let is_ready = |gateway: &GatewayProcess| health(gateway.http_address()).status.success();
    let first = start("1");
    wait_until("the first gateway", async || is_ready(&first)).await;
    first.send_signal("-STOP");
    wait_until("the freeze", async || first.is_stopped()).await;
    let second = start("2");
    // The Kafka port responds only after the gateway has registered.
    connect(&second, "test").await;
    assert!(!is_ready(&second));
    first.send_signal("-CONT");
    wait_until("the second gateway", async || is_ready(&second)).await;
    let request = MetadataRequest::default().with_topics(Some(Vec::new()));
    assert_eq!(connect(&first, "test").await.call(12, request).await.brokers.len(), 2);
}

/// Looks up groups of most slots until the gateway closes the connection. Returns the number of responses.
async fn look_up_groups(gateway: SocketAddr, stops: Arc<AtomicBool>) -> usize {
    let keys = (0..200).map(|number| StrBytes::from_string(format!("group-{number}"))).collect();
    let request = FindCoordinatorRequest::default().with_coordinator_keys(keys);
    let (mut client, mut responses) = (Client::connect(gateway).await, 0);
    while !stops.load(Ordering::Relaxed)
        && let Some(response) = client.try_call(6, request.clone()).await
    {
        assert_eq!(response.coordinators.iter().find(|found| found.error_code != 0), None);
        responses += 1;
        sleep(Duration::from_millis(10)).await;
    }
    responses
}

#[tokio::test(flavor = "multi_thread")]
async fn only_a_librdkafka_producer_with_missing_offsets_is_disconnected_until_it_sends_them() {
    let database = TestDatabase::new().await;
    let gateway = start(&database, 1);
    coordinators(database.url(), 1).await;
    let mut others = vec![connect(&gateway, "librdkafka").await];
    others[0].call(2, FindCoordinatorRequest::default().with_key("group".into())).await;
    others.push(add_offsets(&gateway, "apache-kafka-java", "java").await.0);
    let started = std::time::Instant::now();
    let (slow_to_commit, offsets) = add_offsets(&gateway, "librdkafka", "slow").await;
    commit_offsets(&mut others[0], offsets).await;
    others.push(slow_to_commit);
    delay_offset_check(&database, &mut others[0], started.elapsed()).await;

    let (mut stalled, offsets) = add_offsets(&gateway, "librdkafka", "stalled").await;
    stalled.wait_closed().await;
    connect(&gateway, "librdkafka").await.wait_closed().await;
    commit_offsets(&mut others[0], offsets).await;

    // A producer whose transaction coordinator has crashed moves to another gateway.
    let mut crashing = start(&database, 2);
    add_offsets(&crashing, "librdkafka", "moved").await;
    crashing.kill();
    others[0].call(2, FindCoordinatorRequest::default().with_key("moved".into()).with_key_type(1)).await;
    connect(&gateway, "librdkafka").await.wait_closed().await;
    for client in &mut others {
        client.call(0, ApiVersionsRequest::default()).await;
    }
}

/// Makes the gateway's next check for missing offsets take longer than `delay`.
async fn delay_offset_check(database: &TestDatabase, client: &mut Client, delay: Duration) {
    let (mut locker, mut observer) = (database.connection().await, database.connection().await);
    sqlx::raw_sql("BEGIN; LOCK queue.metadata_queue_kafka_transaction_offset").execute(&mut locker).await.unwrap();
    // Causes another check, in case the pending one has run before the lock.
    client.call(2, FindCoordinatorRequest::default().with_key("unused".into()).with_key_type(1)).await;
    let is_blocked = "count(*) > 0 FROM pg_stat_activity \
        WHERE datname = current_database() AND wait_event_type = 'Lock' AND query LIKE '%begun_us%'";
    wait_for_sql(&mut observer, is_blocked).await;
    sleep(delay).await;
    sqlx::raw_sql("ROLLBACK").execute(&mut locker).await.unwrap();
}

/// Begins a transaction with AddOffsetsToTxn. Returns the connection and the request that would follow.
async fn add_offsets(
    gateway: &GatewayProcess,
    software: &'static str,
    id: &'static str,
) -> (Client, TxnOffsetCommitRequest) {
    let (mut client, id) = (connect(gateway, software).await, TransactionalId(id.into()));
    let init = InitProducerIdRequest::default().with_transactional_id(Some(id.clone()));
    let producer = client.call(4, init.with_transaction_timeout_ms(600_000)).await;
    let (producer_id, epoch, group) = (producer.producer_id, producer.producer_epoch, GroupId("group".into()));
    let add = AddOffsetsToTxnRequest::default().with_transactional_id(id.clone()).with_group_id(group.clone());
    assert_eq!(client.call(0, add.with_producer_id(producer_id).with_producer_epoch(epoch)).await.error_code, 0);
    let topic = TxnOffsetCommitRequestTopic::default().with_name(TopicName("input".into()));
    let offsets = TxnOffsetCommitRequest::default().with_transactional_id(id).with_group_id(group);
    let offsets = offsets.with_topics(vec![topic.with_partitions(vec![Default::default()])]);
    (client, offsets.with_producer_id(producer_id).with_producer_epoch(epoch))
}

async fn commit_offsets(client: &mut Client, offsets: TxnOffsetCommitRequest) {
    wait_until("the offsets", async || client.call(2, offsets.clone()).await.topics[0].partitions[0].error_code == 0)
        .await;
}

async fn connect(gateway: &GatewayProcess, software: &'static str) -> Client {
    let mut client = Client::connect(gateway.address()).await;
    let request = ApiVersionsRequest::default().with_client_software_name(software.into());
    assert_eq!(client.call(3, request.with_client_software_version("1.0".into())).await.error_code, 0);
    client
}

async fn brokers(gateway: &GatewayProcess, count: usize) {
    let mut client = Client::connect(gateway.address()).await;
    let request = MetadataRequest::default().with_topics(Some(Vec::new()));
    wait_until("the brokers", async || client.call(12, request.clone()).await.brokers.len() == count).await;
}

fn fill_input(bootstrap: &str) {
    let producer: Writer = ClientConfig::new().set("bootstrap.servers", bootstrap).create().unwrap();
    for _ in 0..INPUT_RECORDS {
        producer.send(BaseRecord::<(), _>::to("input").payload("")).unwrap();
    }
    producer.flush(PATIENCE).unwrap();
}

/// Waits until every loop has committed a transaction that began after this call.
async fn progress(loops: &[CopyLoop], event: &str) {
    let targets: Vec<_> = loops.iter().map(|copy| copy.commits.load(Ordering::Relaxed) + 2).collect();
    let started = std::time::Instant::now();
    for (number, (copy, target)) in loops.iter().zip(targets).enumerate() {
        wait_until(&format!("a commit of loop {number} after {event}"), async || {
            assert!(!copy.thread.is_finished(), "loop {number} failed after {event}");
            copy.commits.load(Ordering::Relaxed) >= target
        })
        .await;
    }
    println!("all loops committed {:?} after {event}", started.elapsed());
}

/// Writes the offset of each input record to its own output partition, one record per transaction. It never replaces
/// its clients.
struct CopyLoop {
    commits: Arc<AtomicUsize>,
    stops: Arc<AtomicBool>,
    thread: JoinHandle<()>,
}

impl CopyLoop {
    fn start(bootstrap: &str, number: usize) -> Self {
        let (commits, stops) = (Arc::new(AtomicUsize::new(0)), Arc::new(AtomicBool::new(false)));
        let (name, mut config) = (format!("copy-{number}"), ClientConfig::new());
        config.set("bootstrap.servers", bootstrap);
        let producer: Writer = config.clone().set("transactional.id", &name).create().unwrap();
        config.set("group.id", name).set("enable.auto.commit", "false").set("auto.offset.reset", "earliest");
        let consumer: BaseConsumer = config.create().unwrap();
        let (committed, is_stopping) = (commits.clone(), stops.clone());
        let thread = thread::spawn(move || {
            producer.init_transactions(Timeout::Never).unwrap();
            consumer.subscribe(&["input"]).unwrap();
            while !is_stopping.load(Ordering::Relaxed) {
                let Some(Ok(message)) = consumer.poll(Duration::from_millis(100)) else { continue };
                while let Err(error) = copy(&producer, &consumer, number, message.offset()) {
                    assert!(matches!(&error, KafkaError::Transaction(it) if it.txn_requires_abort()), "{error}");
                    println!("loop {number} aborts: {error}");
                    producer.abort_transaction(Timeout::Never).unwrap();
                }
                committed.fetch_add(1, Ordering::Relaxed);
                thread::sleep(Duration::from_millis(100));
            }
        });
        Self { commits, stops, thread }
    }
}

fn copy(producer: &Writer, consumer: &BaseConsumer, partition: usize, offset: i64) -> KafkaResult<()> {
    producer.begin_transaction()?;
    let payload = offset.to_string();
    producer.send(BaseRecord::<(), _>::to("output").partition(partition as i32).payload(&payload)).unwrap();
    let mut offsets = TopicPartitionList::new();
    offsets.add_partition_offset("input", 0, Offset::Offset(offset + 1))?;
    producer.send_offsets_to_transaction(&offsets, &consumer.group_metadata().unwrap(), Timeout::Never)?;
    producer.commit_transaction(Timeout::Never)
}
