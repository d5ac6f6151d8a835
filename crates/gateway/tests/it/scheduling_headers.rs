//! `pgqueue.scheduling.headers`: record headers set the priority and delay of a record.

use bytes::Bytes;
use gateway::config::PasswordsOf;
use kafka_protocol::messages::produce_response::PartitionProduceResponse;
use rdkafka::{
    ClientConfig, Message, Offset, TopicPartitionList,
    consumer::{Consumer, StreamConsumer},
    message::{Header, Headers as _, OwnedHeaders},
    producer::{FutureProducer, FutureRecord, Producer},
};
use sqlx::PgConnection;
use store::StorageFormat;
use testkit::{Client, PATIENCE, TestGateway};
use tokio::time::timeout;
use wire::{
    ErrorCode,
    batch::{BatchBuilder, Compression, ProducerFields, TimestampType},
};

use crate::{alter_configs::set, configs::TOPIC, roles::run, samples::produce, sasl};

const PRIORITY: &str = "pgqueue.priority";
const DELAY: &str = "pgqueue.delay.ms";
const OPTION: &str = "pgqueue.scheduling.headers";
const HOUR_MS: i64 = 3_600_000;

type Headers<'a> = &'a [(&'a str, Option<&'a str>)];
/// The priority and the delay in milliseconds.
type Stored = (i16, Option<i64>);

const BATCH_ROW: Stored = (-1, None);
const URGENT: Headers<'_> = &[(PRIORITY, Some("0"))];
const LATER: Headers<'_> = &[(DELAY, Some("3600000")), ("other", None), (PRIORITY, Some("9"))];

async fn create(sql: &mut PgConnection, topic: &str, format: &str, is_enabled: &str) {
    let configs = serde_json::json!({"pgqueue.storage.format": format, OPTION: is_enabled});
    run(sql, &format!("SELECT queue.metadata_queue_create_topic('{topic}', 1, '{configs}')")).await;
}

/// Delays are rounded down to 10 ms, because they may end a millisecond late.
async fn stored(sql: &mut PgConnection, topic: &str) -> Vec<Stored> {
    let query = "SELECT m.priority, floor(extract(epoch FROM m.kafka_deliver_at - m.enqueued_at) * 100)::bigint * 10 \
        FROM queue.metadata_queue_message m JOIN queue.metadata_queue_topic t ON t.id = m.topic_id \
        WHERE t.topic_name = $1 ORDER BY m.enqueue_seq";
    sqlx::query_as(query).bind(topic).fetch_all(sql).await.unwrap()
}

fn batch(records: &[Headers<'_>], fields: &ProducerFields) -> Bytes {
    let mut builder = BatchBuilder::new(0, -1, TimestampType::CreateTime);
    for (offset, headers) in (0..).zip(records) {
        let headers = headers.iter().map(|(key, value)| (key.as_bytes(), value.map(str::as_bytes)));
        builder.push(offset, 1_000, Some(b"key"), Some(b"value"), headers).unwrap();
    }
    builder.finish_as(fields).unwrap()
}

async fn append(client: &mut Client, topic: &str, batch: Bytes) -> PartitionProduceResponse {
    client.call(9, produce(topic, -1, batch)).await.responses[0].partition_responses.remove(0)
}

async fn append_plain(client: &mut Client, topic: &str, records: &[Headers<'_>]) {
    assert_eq!(append(client, topic, batch(records, &ProducerFields::default())).await.error_code, 0);
}

async fn send(producer: &FutureProducer, topic: &str, headers: Headers<'_>) {
    let add = |all: OwnedHeaders, &(key, value): &(&str, Option<&str>)| all.insert(Header { key, value });
    let record = FutureRecord::to(topic).key("key").payload("value");
    producer.send(record.headers(headers.iter().fold(OwnedHeaders::new(), add)), PATIENCE).await.unwrap();
}

fn client_config(gateway: &TestGateway) -> ClientConfig {
    let mut config = ClientConfig::new();
    config.set("bootstrap.servers", gateway.bootstrap());
    config
}

fn begin_transaction(config: &mut ClientConfig) -> FutureProducer {
    let producer: FutureProducer = config.set("transactional.id", "scheduler").create().unwrap();
    producer.init_transactions(PATIENCE).unwrap();
    producer.begin_transaction().unwrap();
    producer
}

#[tokio::test(flavor = "multi_thread")]
async fn headers_apply_to_small_large_and_compressed_batches_in_both_formats() {
    let gateway = TestGateway::start().await;
    let (mut client, mut sql) = (gateway.client().await, gateway.database().connection().await);
    let repeated: Headers<'_> = &[(PRIORITY, Some("invalid")), (DELAY, Some("0")), (PRIORITY, Some("02"))];
    for format in ["rows", "batches"] {
        create(&mut sql, format, format, "TRUE").await;
        // The first append uses COPY. Later small ones use a single statement, unless they have a delay.
        append_plain(&mut client, format, &[URGENT]).await;
        append_plain(&mut client, format, &[&[], repeated]).await;
        append_plain(&mut client, format, &[LATER, &[(DELAY, Some("315360000000"))]]).await;
        append_plain(&mut client, format, &[&[("other", Some("1"))]]).await;
        let mut expected = vec![(0, None), (5, None), (2, None), (9, Some(HOUR_MS)), (5, Some(315_360_000_000))];
        expected.push(if format == "rows" { (5, None) } else { BATCH_ROW });
        for (base_sequence, compression) in (0..).step_by(200).zip(Compression::ALL) {
            let fields =
                ProducerFields { compression, producer_id: 7, producer_epoch: 0, base_sequence, ..Default::default() };
            let large = batch(&[URGENT, LATER].repeat(100), &fields);
            // The second request is a retry.
            for _ in 0..2 {
                let response = append(&mut client, format, large.clone()).await;
                assert_eq!((response.error_code, response.base_offset), (0, expected.len() as i64));
            }
            expected.extend([(0, None), (9, Some(HOUR_MS))].repeat(100));
        }
        assert_eq!(stored(&mut sql, format).await, expected, "{format}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn invalid_values_reject_the_batch_only_where_the_topic_opts_in() {
    let gateway = TestGateway::start().await;
    let (mut client, mut sql) = (gateway.client().await, gateway.database().connection().await);
    create(&mut sql, "enabled", "rows", "true").await;
    create(&mut sql, "disabled", "rows", "false").await;
    let texts = ["", "-1", "+1", " 1", "1.0", "1e1", "high", "\u{3}", "315360000001", "99999999999999999999"];
    let values = texts.map(Some).into_iter().chain([None]);
    let invalid: Vec<_> =
        values.flat_map(|value| [[(PRIORITY, value)], [(DELAY, value)]]).chain([[(PRIORITY, Some("10"))]]).collect();
    let records: Vec<Headers<'_>> = [LATER].into_iter().chain(invalid.iter().map(|one| &one[..])).collect();

    let response = append(&mut client, "enabled", batch(&records, &ProducerFields::default())).await;
    assert_eq!(response.error_code, ErrorCode::InvalidRecord.code());
    assert_eq!(response.record_errors.len(), invalid.len());
    for ((index, [(header, _)]), error) in (1..).zip(&invalid).zip(&response.record_errors) {
        assert_eq!(error.batch_index, index);
        assert!(error.batch_index_error_message.as_ref().unwrap().contains(header), "{error:?}");
    }
    assert_eq!(stored(&mut sql, "enabled").await, []);

    append_plain(&mut client, "disabled", &records).await;
    assert_eq!(stored(&mut sql, "disabled").await, vec![(5, None); records.len()]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_consumer_receives_the_headers_in_offset_order_without_delay() {
    let gateway = TestGateway::start().await;
    create(&mut gateway.database().connection().await, "jobs", "batches", "true").await;
    let producer: FutureProducer = client_config(&gateway).create().unwrap();
    let records = [LATER, &[("other", Some("1"))], URGENT];
    for headers in records {
        send(&producer, "jobs", headers).await;
    }
    let consumer: StreamConsumer = client_config(&gateway).set("group.id", "readers").create().unwrap();
    let mut assignment = TopicPartitionList::new();
    assignment.add_partition_offset("jobs", 0, Offset::Beginning).unwrap();
    consumer.assign(&assignment).unwrap();
    for (offset, expected) in (0..).zip(records) {
        let message = timeout(PATIENCE, consumer.recv()).await.unwrap().unwrap();
        let headers = message.headers().unwrap().iter();
        let headers: Vec<_> = headers.map(|h| (h.key, h.value.map(|v| std::str::from_utf8(v).unwrap()))).collect();
        assert_eq!((message.offset(), &headers[..]), (offset, expected));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_commit_applies_the_headers_from_the_time_of_the_append() {
    let gateway = TestGateway::start().await;
    let (mut client, mut sql) = (gateway.client().await, gateway.database().connection().await);
    let producer = begin_transaction(client_config(&gateway).set("compression.type", "zstd"));
    for (topic, format, is_enabled) in [
        ("rows", "rows", "true"),
        ("batches", "batches", "true"),
        ("enabled-late", "rows", "false"),
        ("disabled-late", "rows", "true"),
    ] {
        create(&mut sql, topic, format, is_enabled).await;
        for headers in [&[], LATER, &[], URGENT] {
            send(&producer, topic, headers).await;
        }
        assert_eq!(stored(&mut sql, topic).await, [BATCH_ROW; 4]);
    }
    // read_uncommitted queue readers may have received these records with priority 5.
    set(&mut client, TOPIC, "enabled-late", OPTION, "true").await;
    set(&mut client, TOPIC, "disabled-late", OPTION, "false").await;
    producer.commit_transaction(PATIENCE).unwrap();
    assert_eq!(stored(&mut sql, "rows").await, [(5, None), (9, Some(HOUR_MS)), (5, None), (0, None)]);
    assert_eq!(stored(&mut sql, "batches").await, [BATCH_ROW, (9, Some(HOUR_MS)), BATCH_ROW, (0, None)]);
    for topic in ["enabled-late", "disabled-late"] {
        assert_eq!(stored(&mut sql, topic).await, [(5, None); 4], "{topic}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn headers_apply_when_the_gateway_writes_as_a_role() {
    let gateway = sasl::start(&[], |config| config.server.sasl.sasl_plain_passwords = PasswordsOf::ActingRoles).await;
    let mut sql = gateway.database().connection().await;
    let role = format!("role_{}", uuid::Uuid::new_v4().simple());
    let setup = format!(
        "CREATE ROLE {role} LOGIN PASSWORD 'secret'; GRANT USAGE ON SCHEMA queue TO {role};
         GRANT INSERT ON queue.metadata_queue_message TO {role};
         ALTER TABLE queue.metadata_queue_message ENABLE ROW LEVEL SECURITY;
         CREATE POLICY not_urgent ON queue.metadata_queue_message USING (priority <> 0)"
    );
    run(&mut sql, &setup).await;
    create(&mut sql, "jobs", "batches", "true").await;
    let mut client = sasl::log_in_with(&gateway, &role, "secret").await;
    append_plain(&mut client, "jobs", &[LATER]).await;
    let denied = append(&mut client, "jobs", batch(&[URGENT], &ProducerFields::default())).await;
    assert_eq!(denied.error_code, ErrorCode::InvalidRecord.code());

    let mut config = client_config(&gateway);
    config.set("security.protocol", "SASL_PLAINTEXT").set("sasl.mechanism", "PLAIN");
    let producer = begin_transaction(config.set("sasl.username", &role).set("sasl.password", "secret"));
    send(&producer, "jobs", LATER).await;
    producer.commit_transaction(PATIENCE).unwrap();
    assert_eq!(stored(&mut sql, "jobs").await, [(9, Some(HOUR_MS)); 2]);
    drop(producer);
    run(&mut sql, &format!("DROP OWNED BY {role}; DROP ROLE {role}")).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn conversion_changes_no_priority_or_delay() {
    let gateway = TestGateway::start().await;
    let (mut client, mut sql) = (gateway.client().await, gateway.database().connection().await);
    create(&mut sql, "jobs", "batches", "false").await;
    append_plain(&mut client, "jobs", &[URGENT, LATER]).await;
    set(&mut client, TOPIC, "jobs", OPTION, "true").await;
    append_plain(&mut client, "jobs", &[URGENT, &[], &[], &[(DELAY, Some("3600000"))]]).await;
    let fields = ProducerFields { producer_id: 7, producer_epoch: 0, base_sequence: 0, ..Default::default() };
    let idempotent = batch(&[&[], URGENT, &[]], &fields);
    assert_eq!(append(&mut client, "jobs", idempotent.clone()).await.base_offset, 6);

    let store = gateway.database().store();
    let topic_id = store.catalog.topic("jobs").await.unwrap().unwrap().id;
    let (plain, urgent, delayed) = ((5, None), (0, None), (5, Some(HOUR_MS)));
    assert_eq!(store.conversion.convert(topic_id, StorageFormat::Rows, None).await.unwrap(), 2);
    assert_eq!(stored(&mut sql, "jobs").await, [plain, plain, urgent, plain, plain, delayed, plain, urgent, plain]);
    assert_eq!(store.conversion.convert(topic_id, StorageFormat::Batches, None).await.unwrap(), 5);
    assert_eq!(stored(&mut sql, "jobs").await, [BATCH_ROW, urgent, BATCH_ROW, delayed, BATCH_ROW, urgent, plain]);

    // A new gateway recognizes the producer's retry from the rows alone.
    let gateway = TestGateway::start_on(gateway.stop().await.0, |_| {}).await;
    let retry = append(&mut gateway.client().await, "jobs", idempotent).await;
    assert_eq!((retry.error_code, retry.base_offset), (0, 6));
}
