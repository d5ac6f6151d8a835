//! What stays of a compacted topic (storage.md D18). Times are seconds of the present day, as in `retention.rs`.

use std::{ops::RangeInclusive, time::Duration};

use sqlx::PgConnection;
use store::{Offset, PartitionKey, Topic};
use testkit::TestDatabase;
use wire::batch::ProducerFields;

use crate::{
    number,
    pgqueue::{PROFILES, Worker},
    records::{Batch, Log},
    retention::{clock, moved, topic, yesterday},
    run, texts,
};

const DAY: i64 = 86_400;

async fn compacted(database: &TestDatabase, name: &str, partitions: i32, configs: &[(&str, &str)]) -> Topic {
    let configs: Vec<_> = [("cleanup.policy", "compact")].iter().chain(configs).copied().collect();
    topic(database, name, partitions, &configs, "topic_name = topic_name").await
}

/// A record a second from `first` on, with the keys k0, k1 and so on up to `keys` in turn; the value is the seq.
async fn write(
    sql: &mut PgConnection,
    topic: &Topic,
    partition: i32,
    keys: i64,
    seqs: RangeInclusive<i64>,
    first: i64,
) {
    let insert = format!(
        "INSERT INTO queue.metadata_queue_message (topic_id, partition_id, routing_key, enqueue_seq, payload, enqueued_at) \
         SELECT {}, {partition}, 'k' || seq % {keys}, seq, seq::text::bytea, date_trunc('day', pg_catalog.now() AT TIME ZONE 'UTC') \
             AT TIME ZONE 'UTC' + (seq - {} + {first}) * interval '1 second' FROM generate_series({}, {}) seq",
        topic.id,
        seqs.start(),
        seqs.start(),
        seqs.end()
    );
    run(sql, &insert).await;
}

async fn delete_value(sql: &mut PgConnection, topic: &Topic, seq: i64) {
    let tombstone = "UPDATE queue.metadata_queue_message SET payload = '', kafka_flags = 2";
    run(sql, &format!("{tombstone} WHERE topic_id = {} AND enqueue_seq = {seq}", topic.id)).await;
}

/// `partition/seq key` of each row that readers see.
async fn left(sql: &mut PgConnection, topic: &Topic) -> Vec<String> {
    let rows = "SELECT partition_id || '/' || enqueue_seq || ' ' || routing_key FROM queue.metadata_queue_message";
    texts(sql, &format!("{rows} WHERE topic_id = {} AND priority >= 0 ORDER BY partition_id, enqueue_seq", topic.id))
        .await
}

/// How many records its topics are said to have, by name.
async fn counted(database: &TestDatabase) -> Vec<i64> {
    database.store().catalog.topic_sizes().await.unwrap().iter().map(|topic| topic.records).collect()
}

async fn compact(database: &TestDatabase, seconds: i64) -> u64 {
    clock(database, seconds).await.retention.compact(Duration::ZERO).await.unwrap()
}

#[tokio::test]
async fn the_newest_record_of_each_key_stays_where_it_is() {
    for profile in PROFILES {
        let database = TestDatabase::with_profile(profile).await;
        let mut sql = database.connection().await;
        yesterday(&mut sql).await;
        let kept = topic(&database, "kept", 1, &[], "topic_name = topic_name").await;
        let topic = compacted(&database, "t", 2, &[]).await;
        write(&mut sql, &kept, 0, 1, 1..=9, -20).await;
        // From one day to the next, and with keys that both partitions have.
        write(&mut sql, &topic, 0, 3, 1..=40, -20).await;
        write(&mut sql, &topic, 1, 2, 1..=5, -20).await;
        assert_eq!(compact(&database, 100).await, 37 + 3, "{profile}");
        assert_eq!(left(&mut sql, &topic).await, ["0/38 k2", "0/39 k0", "0/40 k1", "1/4 k0", "1/5 k1"]);
        assert_eq!(left(&mut sql, &kept).await.len(), 9);
        assert_eq!(compact(&database, 101).await, 0);

        write(&mut sql, &topic, 0, 2, 41..=41, 102).await;
        assert_eq!(counted(&database).await, [9, 6], "one is new");
        assert_eq!(compact(&database, 200).await, 1, "one that was looked at before");
        assert_eq!(counted(&database).await, [9, 5]);
        assert_eq!(left(&mut sql, &topic).await[..3], ["0/38 k2", "0/39 k0", "0/41 k1"]);
    }
}

/// Offsets without a record take no room.
#[tokio::test]
async fn limits_of_size_count_what_is_left() {
    for (seqs, left) in [(1..=50_000, 20), (1..=5_000, 10)] {
        let database = TestDatabase::new().await;
        let mut sql = database.connection().await;
        let configs = [("cleanup.policy", "compact,delete"), ("retention.bytes", "400")];
        let topic = topic(&database, "t", 1, &configs, "max_rows_per_topic = 30").await;
        write(&mut sql, &topic, 0, left, seqs, 0).await;
        compact(&database, DAY).await;
        assert_eq!(moved(&clock(&database, DAY).await).await, []);
    }
}

/// A key that is no text shows as one.
#[tokio::test]
async fn keys_that_only_look_alike_are_told_apart() {
    let database = TestDatabase::new().await;
    let mut sql = database.connection().await;
    let topic = compacted(&database, "t", 1, &[]).await;
    write(&mut sql, &topic, 0, 1, 1..=6, 0).await;
    let change =
        |seqs: &str, set: &str| format!("UPDATE queue.metadata_queue_message SET {set} WHERE enqueue_seq IN ({seqs})");
    run(&mut sql, &change("1, 4", r"routing_key = '\xff'")).await;
    run(&mut sql, &change("2, 5", r"routing_key = '\xff', kafka_key = '\xff', kafka_flags = 4")).await;
    run(&mut sql, &change("3, 6", r"routing_key = '', kafka_flags = 1")).await;
    // A key whose hash is another's: only one of them is remembered, and neither may go for the other.
    assert_eq!(compact(&database, 100).await, 3);
    run(&mut sql, r"UPDATE queue.metadata_queue_kafka_compacted_key SET key_hash = hashtextextended('new', 0) WHERE enqueue_seq = 4").await;
    write(&mut sql, &topic, 0, 1, 7..=7, 7).await;
    run(&mut sql, &change("7", "routing_key = 'new'")).await;
    assert_eq!(compact(&database, 100).await, 0);
    assert_eq!(left(&mut sql, &topic).await, [r"0/4 \xff", r"0/5 \xff", "0/6 ", "0/7 new"]);
}

#[tokio::test]
async fn nulls_are_told_for_a_while_and_the_end_of_the_log_stays() {
    let database = TestDatabase::new().await;
    let mut sql = database.connection().await;
    let topic = compacted(&database, "t", 1, &[("delete.retention.ms", "60000")]).await;
    write(&mut sql, &topic, 0, 2, 1..=5, 0).await;
    delete_value(&mut sql, &topic, 4).await;
    delete_value(&mut sql, &topic, 5).await;
    assert_eq!(compact(&database, 1_000).await, 3);
    assert_eq!(compact(&database, 1_060).await, 0, "since the earlier records went");
    assert_eq!(compact(&database, 1_061).await, 1);
    assert_eq!(left(&mut sql, &topic).await, ["0/5 k1"], "readers wait for it");
    write(&mut sql, &topic, 0, 2, 6..=6, 1_062).await;
    assert_eq!(compact(&database, 1_100).await, 1);
    assert_eq!(left(&mut sql, &topic).await, ["0/6 k0"]);
    assert_eq!(counted(&database).await, [1]);
}

#[tokio::test]
async fn young_records_stay_and_those_after_them() {
    let database = TestDatabase::new().await;
    let mut sql = database.connection().await;
    let topic = compacted(&database, "t", 1, &[("min.compaction.lag.ms", "50000")]).await;
    write(&mut sql, &topic, 0, 1, 1..=10, 100).await;
    let store = clock(&database, 155).await;
    assert_eq!(store.retention.compact(Duration::from_secs(53)).await.unwrap(), 1, "the first two are old enough");
    assert_eq!(store.retention.compact(Duration::ZERO).await.unwrap(), 3, "the first five");
    let never = r#"UPDATE queue.metadata_queue_topic SET kafka_config = kafka_config
        || '{"min.compaction.lag.ms": "9223372036854775807"}'"#;
    run(&mut sql, never).await;
    assert_eq!(compact(&database, 155).await, 0);
    let senseless =
        r#"UPDATE queue.metadata_queue_topic SET kafka_config = kafka_config || '{"min.compaction.lag.ms": "soon"}'"#;
    run(&mut sql, senseless).await;
    assert_eq!(compact(&database, 155).await, 5);
    assert_eq!(left(&mut sql, &topic).await, ["0/10 k0"]);
}

/// Else the next batch of the producer would seem to come too early.
#[tokio::test(flavor = "multi_thread")]
async fn a_producer_goes_on_after_its_records_were_superseded() {
    let database = TestDatabase::new().await;
    let log = Log::create(&database, 1).await;
    let mut sql = database.connection().await;
    let policy = r#"UPDATE queue.metadata_queue_topic SET kafka_config = '{"cleanup.policy": "compact"}'"#;
    run(&mut sql, policy).await;
    let batch = |producer_id, base_sequence, values: &[&str]| {
        let mut batch =
            Batch::new(ProducerFields { producer_id, producer_epoch: 0, base_sequence, ..Default::default() });
        values.iter().for_each(|value| batch.push(1_000, Some(b"k"), Some(value.as_bytes()), &[]));
        batch.produced()
    };
    log.append(0, batch(7, 0, &["a", "b"])).await.unwrap();
    log.append(0, batch(7, 2, &["c", "d"])).await.unwrap();
    log.append(0, batch(8, 0, &["e"])).await.unwrap();
    assert_eq!(compact(&database, DAY).await, 4);
    assert_eq!(log.end(0).await.start, Offset::ZERO, "readers may go on from there");
    let read = log.read(0, 0, 1_000).await.unwrap();
    assert_eq!(
        read.iter().map(|record| (record.offset, record.value.clone().unwrap())).collect::<Vec<_>>(),
        [(4, b"e".to_vec())]
    );

    let other = log.on_another_gateway(&database).await;
    assert!(other.append(0, batch(7, 5, &["g"])).await.is_err(), "one is missing");
    assert_eq!(other.append(0, batch(7, 4, &["f"])).await.unwrap().base_offset, Offset::new(5));
    // Its place is kept for a day.
    let kept = "SELECT count(*) FROM queue.metadata_queue_message WHERE priority = -1";
    assert_eq!(number(&mut sql, kept).await, 1);
    compact(&database, 4 * DAY).await;
    assert_eq!(number(&mut sql, kept).await, 0);
    let later = log.on_another_gateway(&database).await;
    assert!(later.append(0, batch(7, 9, &["h"])).await.is_ok(), "after a day it may begin anywhere");
}

/// pgQueue's workers move their offset over messages that follow each other.
#[tokio::test]
async fn workers_get_past_what_was_superseded() {
    for profile in PROFILES {
        let database = TestDatabase::with_profile(profile).await;
        let mut sql = database.connection().await;
        let topic = compacted(&database, "t", 1, &[]).await;
        let partition = PartitionKey::new(topic.id, 0);
        write(&mut sql, &topic, 0, 3, 1..=9, 0).await;
        let mut worker = Worker::new(&database, "workers").await;
        worker.register(topic.id).await;
        let received = worker.receive_some(partition, 0, 60.0, 2).await;
        worker.ack(partition, &received).await;
        assert_eq!(compact(&database, 1_000).await, 6);
        let received = worker.receive_some(partition, 2, 60.0, 2).await;
        worker.ack(partition, &received).await;
        assert_eq!(worker.offset(partition).await, 2, "{profile}: pgQueue's rule");
        let store = clock(&database, 1_001).await;
        assert_eq!(store.retention.advance_workers().await.unwrap(), 1);
        assert_eq!(worker.offset(partition).await, 8);
        let received = worker.receive_some(partition, 8, 60.0, 2).await;
        worker.ack(partition, &received).await;
        assert_eq!((worker.offset(partition).await, store.retention.advance_workers().await.unwrap()), (9, 0));
    }
}

/// Pages that a run reads, found in memory or not.
async fn pages(sql: &mut PgConnection) -> i64 {
    let read = "SELECT sum(pg_stat_get_blocks_fetched(c.oid))::bigint FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace \
        WHERE n.nspname = 'queue'";
    run(sql, "SELECT pg_stat_clear_snapshot()").await;
    number(sql, read).await
}

#[tokio::test]
async fn a_run_costs_what_is_new() {
    let database = TestDatabase::new().await;
    let mut sql = database.connection().await;
    let topic = compacted(&database, "t", 1, &[]).await;
    write(&mut sql, &topic, 0, 20_000, 1..=40_000, 0).await;
    let mut costs = Vec::new();
    for (superseded, seqs, first) in [(20_000, 40_001..=40_400, 50_000), (400, 40_401..=40_800, 60_000)] {
        let before = pages(&mut sql).await;
        // Ends its sessions, which tell their numbers then.
        let store = clock(&database, first - 1).await;
        assert_eq!(store.retention.compact(Duration::ZERO).await.unwrap(), superseded);
        store.close().await;
        costs.push(pages(&mut sql).await - before);
        write(&mut sql, &topic, 0, 20_000, seqs, first).await;
    }
    assert!(costs[1] * 20 < costs[0], "one in a hundred changed: {costs:?} pages");
}

#[tokio::test]
async fn what_is_remembered_of_keys_goes_with_them() {
    let database = TestDatabase::new().await;
    let mut sql = database.connection().await;
    let remembered = "SELECT count(*) FROM queue.metadata_queue_kafka_compacted_key";
    let both = [("cleanup.policy", "compact,delete")];
    let expiring = topic(&database, "expiring", 1, &both, "retention_max_age_seconds = 1000").await;
    let changed = compacted(&database, "changed", 1, &[]).await;
    let deleted = compacted(&database, "deleted", 1, &[]).await;
    for topic in [&expiring, &changed, &deleted] {
        write(&mut sql, topic, 0, 5, 1..=10, 0).await;
    }
    assert_eq!(compact(&database, 900).await, 15);
    assert_eq!(number(&mut sql, remembered).await, 15);
    database.store().delete_topic("deleted").await.unwrap();
    run(&mut sql, &format!("UPDATE queue.metadata_queue_topic SET kafka_config = '{{}}' WHERE id = {}", changed.id))
        .await;
    assert_eq!(compact(&database, 901).await, 0);
    assert_eq!(number(&mut sql, remembered).await, 5);

    write(&mut sql, &expiring, 0, 1, 11..=11, 2 * DAY).await;
    assert_eq!(moved(&clock(&database, 2 * DAY).await).await.len(), 1);
    compact(&database, 2 * DAY + 1).await;
    assert_eq!(number(&mut sql, remembered).await, 1);
    assert_eq!(counted(&database).await, [10, 1], "changed is as long as its offsets say");
    // As if it had never been compacted.
    run(
        &mut sql,
        &format!(
            r#"UPDATE queue.metadata_queue_topic SET kafka_config = '{{"cleanup.policy": "compact"}}' WHERE id = {}"#,
            changed.id
        ),
    )
    .await;
    write(&mut sql, &changed, 0, 1, 11..=11, 2 * DAY).await;
    assert_eq!(compact(&database, 2 * DAY + 1).await, 1);
    assert_eq!(left(&mut sql, &changed).await.len(), 5);
}

#[tokio::test]
async fn a_topic_that_is_compacted_again_forgets_no_key() {
    let database = TestDatabase::new().await;
    let mut sql = database.connection().await;
    let topic = compacted(&database, "t", 1, &[]).await;
    write(&mut sql, &topic, 0, 3, 1..=6, 0).await;
    assert_eq!(compact(&database, 100).await, 3);
    for config in ["{}", r#"{"cleanup.policy": "compact"}"#] {
        let update = format!("UPDATE queue.metadata_queue_topic SET kafka_config = '{config}' WHERE id = {}", topic.id);
        run(&mut sql, &update).await;
        if config == "{}" {
            let one = "SELECT queue.metadata_queue_kafka_forget_compaction(1)";
            assert_eq!(number(&mut sql, one).await, 1, "the others would come next");
        }
    }
    write(&mut sql, &topic, 0, 3, 7..=9, 101).await;
    assert_eq!(compact(&database, 200).await, 0, "it is still being forgotten");
    assert_eq!(compact(&database, 201).await, 3);
    assert_eq!(left(&mut sql, &topic).await, ["0/7 k1", "0/8 k2", "0/9 k0"]);
}
