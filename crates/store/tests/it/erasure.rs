//! No row keeps the key, value or headers of a deleted record (storage.md D17).

use std::collections::BTreeMap;

use sqlx::PgConnection;
use store::{Offset, StorageFormat};
use testkit::TestDatabase;
use wire::batch::{BatchView, Compression, ProducedBatch, ProducerFields};

use crate::{
    number,
    offsets::{at, commit},
    pgqueue::PROFILES,
    records::{Batch, Log},
    retention::{clock, topic, write, yesterday},
    run,
    sql_queue::Session,
    texts,
};

const FORMATS: [StorageFormat; 2] = [StorageFormat::Rows, StorageFormat::Batches];
const WITH_CONTENT: &str = "SELECT count(*) FROM queue.metadata_queue_message \
    WHERE payload <> '' OR routing_key <> '' OR kafka_key IS NOT NULL OR headers IS NOT NULL";

/// Ten records of an idempotent producer. Key, value and header are `secret` and a digit; odd keys are binary.
fn secrets(base_sequence: i32, compression: Compression) -> ProducedBatch {
    let fields = ProducerFields { producer_id: 7, producer_epoch: 0, base_sequence, compression, transactional: false };
    let mut batch = Batch::new(fields);
    for number in 0..10_u8 {
        let text = format!("secret{number}").into_bytes();
        let key = [&text[..], &[0xff][..usize::from(number % 2)]].concat();
        batch.push(1_000 - i64::from(number), Some(&key), Some(&text), &[(&text, Some(&text))]);
    }
    batch.produced()
}

/// The digits of the secrets that are stored anywhere in the message table, also in compressed batches.
pub async fn stored_secrets(sql: &mut PgConnection) -> String {
    let rows = "SELECT payload, coalesce(kafka_flags & 16 <> 0, false), \
        convert_to(concat(routing_key, headers), 'UTF8') || coalesce(kafka_key, '') FROM queue.metadata_queue_message";
    let rows: Vec<(Vec<u8>, bool, Vec<u8>)> = sqlx::query_as(rows).fetch_all(sql).await.unwrap();
    let mut bytes = Vec::new();
    for (payload, is_batch, rest) in rows {
        match is_batch {
            true => bytes.extend(&*BatchView::parse(&payload).unwrap().0.decompress(1 << 24).unwrap()),
            false => bytes.extend(payload),
        }
        bytes.extend(rest);
    }
    let text = String::from_utf8_lossy(&bytes);
    ('0'..='9').filter(|digit| text.contains(&format!("secret{digit}"))).collect()
}

async fn log_of_secrets(database: &TestDatabase, format: StorageFormat, compression: Compression) -> Log {
    let mut log = Log::create(database, 1).await;
    log.format = format;
    log.append(0, secrets(0, compression)).await.unwrap();
    log
}

async fn delete_before(log: &Log, offset: i64) {
    log.store.delete_records(&BTreeMap::from([(log.key(0), Offset::new(offset))])).await.unwrap();
}

/// Another gateway recognizes the first batch and appends the next one behind it.
async fn assert_producer_continues(database: &TestDatabase, log: &Log) {
    let next_seq = "SELECT max(enqueue_seq) + 1 FROM queue.metadata_queue_message";
    assert_eq!(number(&mut database.connection().await, next_seq).await, 11);
    let other = log.on_another_gateway(database).await;
    for sequence in [0, 10] {
        let appended = other.append(0, secrets(sequence, Compression::None)).await.unwrap();
        assert_eq!(appended.base_offset.get(), i64::from(sequence));
    }
    assert_eq!(other.read(0, 10, 1 << 20).await.unwrap().len(), 10);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_last_row_is_erased_after_every_kind_of_deletion() {
    for (format, profile) in FORMATS.into_iter().zip(PROFILES) {
        for policy in [
            "retention_max_age_seconds = 1",
            r#"kafka_config = '{"retention.bytes": "0"}'"#,
            "aggressive_retention = true",
            "retention_max_age_seconds = 0",
        ] {
            let database = TestDatabase::with_profile(profile).await;
            let (log, mut sql) =
                (log_of_secrets(&database, format, Compression::None).await, database.connection().await);
            run(&mut sql, &format!("UPDATE queue.metadata_queue_topic SET {policy}")).await;
            commit(&log.store, "g", log.key(0), at(10)).await;
            if policy.ends_with("= 0") {
                delete_before(&log, 10).await;
            }
            run(&mut sql, "SELECT queue.metadata_queue_kafka_apply_retention(now() + '5 minutes')").await;
            assert_eq!(number(&mut sql, WITH_CONTENT).await, 0, "{format:?}, {policy}");
            assert_producer_continues(&database, &log).await;
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_last_rows_that_datahub_decodes_keep_their_content() {
    let database = TestDatabase::new().await;
    let mut sql = database.connection().await;
    run(
        &mut sql,
        "INSERT INTO queue.metadata_queue_content_type (mime) VALUES ('application/x-test');
         INSERT INTO queue.metadata_queue_topic (topic_name, partition_count, retention_max_age_seconds, max_rows_per_topic,
             max_total_payload_bytes, default_content_type_id)
         SELECT name, 1, 1, 0, 0, CASE WHEN name <> 'kafka_PlatformEvent_v1' THEN (SELECT max(id) FROM queue.metadata_queue_content_type) END
           FROM unnest('{DataHubUpgradeHistory_v1, a_MetadataChangeLog_Versioned_v1, kafka_PlatformEvent_v1, orders}'::text[]) name;
         INSERT INTO queue.metadata_queue_message (topic_id, partition_id, enqueue_seq, routing_key, payload)
         SELECT id, 0, seq, 'key', 'value' FROM queue.metadata_queue_topic, generate_series(1, 3) seq",
    )
    .await;
    run(&mut sql, "SELECT queue.metadata_queue_kafka_apply_retention(now() + '5 minutes')").await;
    let kept = "SELECT topic_name || ' ' || enqueue_seq FROM queue.metadata_queue_message m \
        JOIN queue.metadata_queue_topic t ON t.id = m.topic_id WHERE payload = 'value' AND priority = 5 ORDER BY t.id";
    assert_eq!(texts(&mut sql, kept).await, ["DataHubUpgradeHistory_v1 3", "a_MetadataChangeLog_Versioned_v1 3"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn delete_records_inside_a_batch_row_erases_its_first_records() {
    for compression in [Compression::None, Compression::Zstd] {
        let database = TestDatabase::new().await;
        let log = log_of_secrets(&database, StorageFormat::Batches, compression).await;
        let mut sql = database.connection().await;
        let before = log.read(0, 0, 1 << 20).await.unwrap();
        delete_before(&log, 6).await;
        run(&mut sql, "SELECT queue.metadata_queue_apply_retention()").await;
        assert_eq!(stored_secrets(&mut sql).await, "6789");
        assert_eq!(log.on_another_gateway(&database).await.read(0, 6, 1 << 20).await.unwrap(), before[6..]);
        assert_producer_continues(&database, &log).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn aggressive_retention_inside_a_batch_row_erases_its_first_records() {
    for log_append_time in [false, true] {
        let database = TestDatabase::new().await;
        let (mut log, mut sql) = (Log::create(&database, 1).await, database.connection().await);
        (log.format, log.log_append_time) = (StorageFormat::Batches, log_append_time);
        log.append(0, secrets(0, Compression::Lz4)).await.unwrap();
        let before = log.read(0, 0, 1 << 20).await.unwrap();
        run(&mut sql, "UPDATE queue.metadata_queue_topic SET aggressive_retention = true").await;
        let store = database.store_with(|config| config.retention.aggressive_retention_floor_seconds = 0);
        for (offset, remaining) in [(3, "3456789"), (9, "9")] {
            commit(&store, "g", log.key(0), at(offset)).await;
            store.retention.apply().await.complete().unwrap();
            assert_eq!(stored_secrets(&mut sql).await, remaining);
            let read = log.on_another_gateway(&database).await.read(0, offset, 1 << 20).await.unwrap();
            assert_eq!(read, before[offset as usize..]);
        }
        let other = log.on_another_gateway(&database).await;
        assert!(other.append(0, secrets(11, Compression::None)).await.is_err());
        let other = log.on_another_gateway(&database).await;
        assert_eq!(other.append(0, secrets(10, Compression::None)).await.unwrap().base_offset.get(), 10);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn rows_that_an_earlier_release_left_are_erased() {
    for format in FORMATS {
        let database = TestDatabase::new().await;
        let (log, mut sql) = (log_of_secrets(&database, format, Compression::None).await, database.connection().await);
        let left = "DELETE FROM queue.metadata_queue_message WHERE enqueue_seq < 10; \
            DELETE FROM queue.metadata_queue_kafka_partition; \
            INSERT INTO queue.metadata_queue_kafka_partition (topic_id, partition_id, next_seq, log_start_seq, deleted_seq) \
            SELECT id, 0, 11, 11, 9 FROM queue.metadata_queue_topic";
        run(&mut sql, left).await;
        log.store.retention.apply().await.complete().unwrap();
        assert_eq!(number(&mut sql, WITH_CONTENT).await, 0, "{format:?}");
        assert_producer_continues(&database, &log).await;
    }
}

/// Twenty expired rows in yesterday's time partition, which wait for its drop.
async fn waiting_rows(database: &TestDatabase) -> PgConnection {
    let mut sql = database.connection().await;
    let topic = topic(database, "t", 1, &[], "retention_max_age_seconds = 864000").await;
    yesterday(&mut sql).await;
    write(&mut sql, &topic, 0, 1..=20, -1_000).await;
    let moved = "SELECT count(*) FROM queue.metadata_queue_kafka_retention_steps() s, \
        queue.metadata_queue_kafka_move_log_starts(now() + '11 days', '0', s.rules, 0, 0)";
    assert_eq!(number(&mut sql, moved).await, 1);
    sql
}

#[tokio::test]
async fn the_row_that_leaves_a_dropped_time_partition_has_no_content() {
    let database = TestDatabase::new().await;
    let mut sql = waiting_rows(&database).await;
    assert_eq!(clock(&database, 3_600).await.retention.drop_time_partition().await.unwrap().unwrap(), "yesterday");
    assert_eq!(number(&mut sql, WITH_CONTENT).await, 0);
    assert_eq!(number(&mut sql, "SELECT max(enqueue_seq) FROM queue.metadata_queue_message").await, 20);
}

#[tokio::test]
async fn rows_stop_waiting_for_their_time_partition_when_it_is_kept_or_a_client_deletes_them() {
    for is_kept in [true, false] {
        let database = TestDatabase::new().await;
        let mut sql = waiting_rows(&database).await;
        if is_kept {
            let unlimited = topic(&database, "unlimited", 1, &[], "retention_max_age_seconds = 0").await;
            write(&mut sql, &unlimited, 0, 1..=1, -1_000).await;
            run(&mut sql, &format!("UPDATE queue.yesterday SET payload = '' WHERE topic_id = {}", unlimited.id)).await;
        } else {
            let key = store::PartitionKey::new(1, 0);
            database.store().delete_records(&BTreeMap::from([(key, Offset::new(20))])).await.unwrap();
        }
        run(&mut sql, "SELECT queue.metadata_queue_kafka_apply_retention(now() + '11 days')").await;
        let with_content = "SELECT count(*) FROM queue.metadata_queue_message WHERE payload <> ''";
        assert_eq!(number(&mut sql, with_content).await, 0, "{is_kept}");
    }
}

/// The second run starts a round, and with it the deletion in `b`, while the first has already passed yesterday.
#[tokio::test]
async fn concurrent_runs_skip_no_rows() {
    let database = TestDatabase::new().await;
    let mut sql = database.connection().await;
    yesterday(&mut sql).await;
    let mut delete = async |name, first| {
        let topic = topic(&database, name, 1, &[], "topic_name = topic_name").await;
        write(&mut sql, &topic, 0, 1..=10, first).await;
        let key = store::PartitionKey::new(topic.id, 0);
        database.store().delete_records(&BTreeMap::from([(key, Offset::new(10))])).await.unwrap();
        let step = "SELECT position::text FROM queue.metadata_queue_kafka_delete_expired(2, NULL)";
        texts(&mut sql, step).await.remove(0)
    };
    let position = delete("a", 1).await;
    delete("b", -1_000).await;
    run(&mut sql, &format!("SELECT queue.metadata_queue_kafka_delete_expired(100, '{position}')")).await;
    database.store().retention.delete_rows(100).await.unwrap();
    assert_eq!(number(&mut sql, "SELECT count(*) FROM queue.metadata_queue_message").await, 2);
}

/// As written by a transaction that began before midnight.
#[tokio::test]
async fn a_row_in_the_time_partition_after_that_of_its_successors_is_deleted() {
    let database = TestDatabase::new().await;
    let mut sql = database.connection().await;
    yesterday(&mut sql).await;
    let topic = topic(&database, "t", 1, &[], "topic_name = topic_name").await;
    write(&mut sql, &topic, 0, 1..=1, 1).await;
    write(&mut sql, &topic, 0, 2..=10, -100).await;
    let key = store::PartitionKey::new(topic.id, 0);
    database.store().delete_records(&BTreeMap::from([(key, Offset::new(10))])).await.unwrap();
    assert_eq!(database.store().retention.delete_rows(3).await.unwrap(), 9);
}

#[tokio::test]
async fn a_last_row_that_a_queue_needs_is_erased_when_that_ends() {
    for end in [
        "SELECT q_kafka_apply_retention(now() + '31 days')",
        "UPDATE q_topic SET retention_max_age_seconds = 0; UPDATE q_kafka_partition SET purged_seq = 2; \
         SELECT q_apply_retention()",
    ] {
        let database = TestDatabase::new().await;
        let (mut session, mut sql) = (Session::new(&database).await, database.connection().await);
        let send = "SELECT q_create_topic('log', 1); UPDATE q_topic SET retention_max_age_seconds = 60; \
            SELECT q_send_text('log', 'k', 'secret1', delay => '30 days')";
        for statement in [send, "SELECT q_kafka_empty_outbox(9)", "SELECT q_kafka_apply_retention(now() + '1 hour')"] {
            session.run(statement).await;
        }
        assert_eq!(session.text("SELECT log_start_seq FROM q_kafka_partition").await, "2");
        assert_eq!(stored_secrets(&mut sql).await, "1");
        session.run(end).await;
        assert_eq!(number(&mut sql, WITH_CONTENT).await, 0, "{end}");
    }
}

#[tokio::test]
async fn retention_without_a_gateway_deletes_the_jobs_and_the_outbox_of_a_deleted_topic() {
    let database = TestDatabase::new().await;
    let mut session = Session::new(&database).await;
    let enqueue = "SELECT q_create_topic(t, 1), q_enqueue(t, '1'), q_enqueue(t, '2', run_at => now() + '1 day') \
        FROM unnest('{deleted,other}'::text[]) t";
    session.run(enqueue).await;
    database.store().delete_topic("deleted").await.unwrap();
    session.run("SELECT q_apply_retention()").await;
    let left = "SELECT (SELECT count(*) FROM q_kafka_job) AS jobs, (SELECT count(*) FROM q_kafka_outbox) AS outbox";
    assert_eq!(session.text(left).await, "1 1");
}

#[tokio::test]
async fn the_key_of_a_discarded_duplicate_is_erased() {
    let database = TestDatabase::new().await;
    let log = log_of_secrets(&database, StorageFormat::Rows, Compression::None).await;
    let mut sql = database.connection().await;
    // The row of a record whose unique key was taken.
    let discard = "UPDATE queue.metadata_queue_message SET priority = -1, payload = '', headers = NULL, kafka_flags = 128 \
        WHERE enqueue_seq = 10";
    run(&mut sql, discard).await;
    delete_before(&log, 10).await;
    log.store.apply_retention().await.complete().unwrap();
    assert_eq!(number(&mut sql, WITH_CONTENT).await, 0);
}
