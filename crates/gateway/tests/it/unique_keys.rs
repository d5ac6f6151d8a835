//! `pgqueue.unique.window.ms`: a topic discards records whose `pgqueue.unique.key` header it has seen.

use bytes::Bytes;
use futures::future::join_all;
use gateway::config::PasswordsOf;
use kafka_protocol::messages::produce_response::PartitionProduceResponse;
use rdkafka::{
    ClientConfig, Message, Offset, TopicPartitionList,
    consumer::{Consumer, StreamConsumer},
    error::KafkaError,
};
use sqlx::{AssertSqlSafe, PgConnection};
use store::StorageFormat;
use testkit::{Client, LONG_WAIT_MS, PATIENCE, TestGateway, wait_for_lock_waiters};
use tokio::time::timeout;
use wire::{
    ErrorCode,
    batch::{BatchBuilder, Compression, ProducerFields, TimestampType},
};

use crate::{
    roles::run,
    samples::{fetch, produce},
    sasl,
    share_consumer::{ACCEPT, FORMATS, Fixture, TOPIC, deliveries, offsets},
    share_fetch_waiting::until_waiting,
    two_gateways::{Second, any_port},
};

const HEADER: &[u8] = b"pgqueue.unique.key";
const WINDOW: &str = "pgqueue.unique.window.ms";

async fn create(sql: &mut PgConnection, topic: &str, partitions: i32, window_ms: i64) {
    let configs = serde_json::json!({WINDOW: window_ms.to_string()});
    run(sql, &format!("SELECT queue.metadata_queue_create_topic('{topic}', {partitions}, '{configs}')")).await;
}

async fn fixture(format: &str) -> Fixture {
    let mut fixture = Fixture::new(format).await;
    fixture.configure_topic(TOPIC, WINDOW, "3600000").await;
    fixture
}

/// One record for each unique key, or without the header for "-". The values count from `first_offset`.
fn batch(first_offset: i64, keys: &[&str], fields: &ProducerFields) -> Bytes {
    let mut builder = BatchBuilder::new(0, -1, TimestampType::CreateTime);
    for (delta, key) in (0..).zip(keys) {
        let header = (*key != "-").then_some((HEADER, Some(key.as_bytes())));
        let value = (first_offset + delta).to_string();
        builder.push(delta, 1_000, Some(b"key"), Some(value.as_bytes()), header.into_iter()).unwrap();
    }
    builder.finish_as(fields).unwrap()
}

async fn send(client: &mut Client, topic: &str, partition: i32, batch: Bytes) -> PartitionProduceResponse {
    let mut request = produce(topic, -1, batch).with_timeout_ms(LONG_WAIT_MS);
    request.topic_data[0].partition_data[0].index = partition;
    client.call(9, request).await.responses[0].partition_responses.remove(0)
}

/// Retries as a producer does.
async fn append_to(client: &mut Client, topic: &str, partition: i32, first_offset: i64, keys: &[&str]) {
    let wait = testkit::Wait::start();
    loop {
        let response = send(client, topic, partition, batch(first_offset, keys, &ProducerFields::default())).await;
        if !ErrorCode::from_code(response.error_code).unwrap().is_retriable() {
            return assert_eq!((response.error_code, response.base_offset), (0, first_offset));
        }
        wait.check(format!("{response:?}"));
    }
}

async fn append(client: &mut Client, first_offset: i64, keys: &[&str]) {
    append_to(client, TOPIC, 0, first_offset, keys).await;
}

async fn numbers(sql: &mut PgConnection, query: &str) -> Vec<i64> {
    sqlx::query_scalar(AssertSqlSafe(query)).fetch_all(sql).await.expect(query)
}

async fn stored(sql: &mut PgConnection, topic: &str) -> Vec<i64> {
    numbers(sql, &format!(r#"SELECT "offset" FROM queue.metadata_queue_records('{topic}', 0, 0, 1000)"#)).await
}

#[tokio::test(flavor = "multi_thread")]
async fn every_kind_of_reader_skips_duplicates_and_reaches_the_end() {
    for format in FORMATS {
        let mut fixture = fixture(format).await;
        let (mut client, mut sql) = (fixture.gateway.client().await, fixture.gateway.database().connection().await);
        // The waiting fetch makes the gateway cache the records.
        let waiting = client.send(12, fetch(TOPIC, 0, LONG_WAIT_MS)).await;
        until_waiting(fixture.gateway.http_address(), 1).await;
        append(&mut fixture.admin, 0, &["a", "b", "a", "-", "-"]).await;
        let first = offsets(&client.receive(waiting).await.responses[0].partitions[0].records.take().unwrap());
        assert!(first.starts_with(&[0, 1]) && !first.contains(&2), "{first:?}");
        append(&mut fixture.admin, 5, &["-"]).await;
        append(&mut fixture.admin, 6, &["b", "c", "c"]).await;
        append(&mut fixture.admin, 9, &["a"]).await;
        let expected = [0, 1, 3, 4, 5, 7];

        let mut member = fixture.consumer("a").await;
        assert_eq!(member.fetch(99).await, deliveries(expected, 1));
        let accepted: Vec<_> = expected.iter().map(|offset| (*offset, *offset, &[ACCEPT][..])).collect();
        assert_eq!(member.fetch_with(99, &accepted, |_| {}).await, []);
        fixture.until("SELECT sum(lag) = 0 FROM queue.metadata_queue_kafka_share_offsets('workers')").await;
        assert_eq!(stored(&mut sql, TOPIC).await, expected);
        let receive = r#"SELECT "offset" FROM queue.metadata_queue_receive('sql', 'jobs', 99) ORDER BY 1"#;
        assert_eq!(numbers(&mut sql, receive).await, expected);
        fixture.until("SELECT (sum(ready), sum(in_flight)) = (0, 6) FROM queue.metadata_queue_queues").await;

        let mut config = ClientConfig::new();
        config.set("bootstrap.servers", fixture.gateway.bootstrap()).set("group.id", "readers");
        let consumer: StreamConsumer = config.set("enable.partition.eof", "true").create().unwrap();
        let mut assignment = TopicPartitionList::new();
        assignment.add_partition_offset(TOPIC, 0, Offset::Beginning).unwrap();
        consumer.assign(&assignment).unwrap();
        for offset in expected {
            assert_eq!(timeout(PATIENCE, consumer.recv()).await.unwrap().unwrap().offset(), offset);
        }
        assert!(matches!(timeout(PATIENCE, consumer.recv()).await.unwrap(), Err(KafkaError::PartitionEOF(0))));
        drop(consumer);

        // A pgQueue worker that has acknowledged offset 7.
        let worker = "INSERT INTO queue.metadata_queue_consumer_registration (consumer_group, topic_id)
              SELECT 'pgqueue', id FROM queue.metadata_queue_topic;
            INSERT INTO queue.metadata_queue_consumer_offset (consumer_group, topic_id, partition_id, offset_value)
              SELECT 'pgqueue', id, 0, 8 FROM queue.metadata_queue_topic;
            SELECT queue.metadata_queue_kafka_note_ends(now(), NULL);
            SELECT queue.metadata_queue_kafka_advance_workers()";
        run(&mut sql, worker).await;
        let offset = "SELECT offset_value FROM queue.metadata_queue_consumer_offset WHERE consumer_group = 'pgqueue'";
        assert_eq!(numbers(&mut sql, offset).await, [10]);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_key_is_taken_for_its_window_in_one_topic_by_producers_and_enqueue() {
    let mut fixture = fixture("rows").await;
    let mut sql = fixture.gateway.database().connection().await;
    let enqueue = |key: &str| {
        format!("SELECT queue.metadata_queue_enqueue('jobs', '1', run_at => now() + '1 day', unique_key => '{key}')")
    };
    assert!(numbers(&mut sql, &enqueue("é")).await[0] > 0);
    append(&mut fixture.admin, 0, &["é", "a"]).await;
    assert_eq!(numbers(&mut sql, &enqueue("a")).await, [0]);
    let minutes = "SELECT ceil(extract(epoch FROM expires_at - now()) / 600)::bigint * 10 \
        FROM queue.metadata_queue_kafka_unique_key WHERE job_id IS NULL";
    assert_eq!(numbers(&mut sql, minutes).await, [60]);
    run(&mut sql, "UPDATE queue.metadata_queue_kafka_unique_key SET expires_at = now() WHERE job_id IS NULL").await;
    append(&mut fixture.admin, 2, &["a", "a", "é"]).await;
    assert_eq!(stored(&mut sql, TOPIC).await, [1, 2]);

    for (topic, window_ms, expected) in [("other", i64::MAX, &[0, 2][..]), ("disabled", 0, &[0, 1, 2])] {
        create(&mut sql, topic, 1, window_ms).await;
        append_to(&mut fixture.admin, topic, 0, 0, &["a", "a", if window_ms == 0 { "" } else { "b" }]).await;
        assert_eq!(stored(&mut sql, topic).await, expected);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn concurrent_producers_on_two_gateways_store_each_key_once() {
    let gateway = TestGateway::start().await;
    let second = Second::start(&gateway, any_port(), |_| {}).await;
    let mut sql = gateway.database().connection().await;
    create(&mut sql, TOPIC, 6, 3_600_000).await;
    let addresses = [gateway.address(), second.address()];
    join_all((0..6).map(|partition: i32| async move {
        let mut client = Client::connect(addresses[partition as usize % 2]).await;
        for first in (0..500).step_by(50) {
            let mut keys: Vec<String> = (first..first + 50).map(|key| key.to_string()).collect();
            keys.rotate_left(partition as usize * 8);
            append_to(&mut client, TOPIC, partition, first, &Vec::from_iter(keys.iter().map(String::as_str))).await;
        }
    }))
    .await;
    let counts = "SELECT unnest(ARRAY[count(*), count(*) FILTER (WHERE priority >= 0), count(DISTINCT headers)]) \
        FROM queue.metadata_queue_message";
    assert_eq!(numbers(&mut sql, counts).await, [3_000, 500, 500]);
    second.kill();
}

#[tokio::test(flavor = "multi_thread")]
async fn duplicates_do_not_affect_the_sequence_numbers_of_an_idempotent_producer() {
    let mut fixture = fixture("batches").await;
    let sequenced = |base_sequence: i32, keys: &[&str]| {
        let (compression, producer_id, producer_epoch) = (Compression::Zstd, 7, 0);
        let fields = ProducerFields { compression, producer_id, producer_epoch, base_sequence, ..Default::default() };
        batch(base_sequence.into(), keys, &fields)
    };
    let batches = [(0, sequenced(0, &["a", "a", "b"])), (3, sequenced(3, &["c", "a"]))];
    for (offset, batch) in batches.iter().chain(&batches) {
        assert_eq!(send(&mut fixture.admin, TOPIC, 0, batch.clone()).await.base_offset, *offset);
    }
    append(&mut fixture.admin, 5, &["a", "b"]).await;
    let store = fixture.gateway.database().store();
    let topic_id = store.catalog.topic(TOPIC).await.unwrap().unwrap().id;
    store.conversion.convert(topic_id, StorageFormat::Batches, None).await.unwrap();

    // A new gateway knows the producer only from the rows, and must not take the duplicates for deleted records.
    let gateway = TestGateway::start_on(fixture.gateway.stop().await.0, |_| {}).await;
    let mut client = gateway.client().await;
    let early = send(&mut client, TOPIC, 0, sequenced(6, &["d"])).await;
    assert_eq!(early.error_code, ErrorCode::OutOfOrderSequenceNumber.code());
    for (offset, batch) in batches.into_iter().chain([(7, sequenced(5, &["d"]))]) {
        assert_eq!(send(&mut client, TOPIC, 0, batch).await.base_offset, offset);
    }
    assert_eq!(stored(&mut gateway.database().connection().await, TOPIC).await, [0, 2, 3, 7]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_key_of_an_open_sql_transaction_delays_only_the_partition_that_needs_it() {
    for (end, expected) in [("COMMIT", &[1][..]), ("ROLLBACK", &[0, 1])] {
        let gateway = TestGateway::start_with(|config| config.store.append.append_writers = 1).await;
        let (mut sql, mut open) = (gateway.database().connection().await, gateway.database().connection().await);
        create(&mut sql, TOPIC, 2, 3_600_000).await;
        create(&mut sql, "other", 1, 0).await;
        let claim =
            "BEGIN; SELECT queue.metadata_queue_enqueue('jobs', '1', run_at => now() + '1 day', unique_key => 'a')";
        run(&mut open, claim).await;
        let (mut blocked, mut client) = (gateway.client().await, gateway.client().await);
        let others = async {
            wait_for_lock_waiters(&mut sql, 1).await;
            append_to(&mut client, "other", 0, 0, &["a"]).await;
            append_to(&mut client, TOPIC, 1, 0, &["c"]).await;
            assert!(stored(&mut sql, TOPIC).await.is_empty());
            run(&mut open, end).await;
        };
        tokio::join!(append(&mut blocked, 0, &["a", "b"]), others);
        assert_eq!(stored(&mut sql, TOPIC).await, expected, "{end}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_rejected_batch_takes_no_key() {
    let gateway = sasl::start(&[], |config| config.server.sasl.sasl_plain_passwords = PasswordsOf::ActingRoles).await;
    let mut sql = gateway.database().connection().await;
    let role = format!("role_{}", uuid::Uuid::new_v4().simple());
    let setup = format!(
        "CREATE ROLE {role} LOGIN PASSWORD 'secret'; GRANT USAGE ON SCHEMA queue TO {role};
         GRANT INSERT ON queue.metadata_queue_message TO {role};
         ALTER TABLE queue.metadata_queue_message ENABLE ROW LEVEL SECURITY;
         CREATE POLICY own_key ON queue.metadata_queue_message USING (routing_key = 'key' AND payload <> '99')"
    );
    run(&mut sql, &setup).await;
    create(&mut sql, TOPIC, 1, 3_600_000).await;
    let mut client = sasl::log_in_with(&gateway, &role, "secret").await;
    let plain = ProducerFields::default();
    let transactional =
        ProducerFields { producer_id: 7, producer_epoch: 0, base_sequence: 0, transactional: true, ..plain };
    let oversized = [&["a"][..], &vec!["-"; 100_000]].concat();
    for (batch, reason) in [
        (batch(0, &["a", ""], &plain), "must not be null or empty"),
        (batch(0, &["a"], &transactional), "not supported in transactions"),
        (batch(0, &oversized, &ProducerFields { compression: Compression::Zstd, ..plain }), "at most 100000 records"),
        (batch(99, &["a"], &plain), "row-level security"),
    ] {
        let mut request = produce(TOPIC, -1, batch).with_timeout_ms(LONG_WAIT_MS);
        request.transactional_id = reason.ends_with("transactions").then(|| crate::group_requests::text("id").into());
        let response = client.call(9, request).await.responses[0].partition_responses.remove(0);
        assert_eq!(response.error_code, ErrorCode::InvalidRecord.code(), "{response:?}");
        assert!(format!("{response:?}").contains(reason), "{response:?}");
    }
    append(&mut client, 0, &["a", "a"]).await;
    assert_eq!(stored(&mut sql, TOPIC).await, [0]);
    run(&mut sql, &format!("DROP OWNED BY {role}; DROP ROLE {role}")).await;
}
