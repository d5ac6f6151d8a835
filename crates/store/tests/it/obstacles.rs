//! What the database's owner has put in the way of maintenance holds up nothing else.

use std::time::Duration;

use store::PartitionKey;
use testkit::TestDatabase;

use crate::{
    number,
    offsets::{at, commit},
    retention::{clock, forbid_deletes, topic, write, yesterday},
    run,
};

/// Of deleted topics.
#[tokio::test]
async fn a_topic_whose_rows_stay_holds_up_no_other() {
    let database = TestDatabase::new().await;
    let mut sql = database.connection().await;
    let (kept, other) = (
        topic(&database, "kept", 1, &[], "topic_name = topic_name").await,
        topic(&database, "other", 1, &[], "topic_name = topic_name").await,
    );
    for topic in [&kept, &other] {
        write(&mut sql, topic, 0, 1..=3, 100).await;
    }
    forbid_deletes(&mut sql, &kept).await;
    for name in ["kept", "other"] {
        assert!(database.store().delete_topic(name).await.unwrap());
    }
    assert_eq!(database.store().retention.delete_orphans(100).await.unwrap(), 3);
    let left = "SELECT DISTINCT topic_id FROM queue.metadata_queue_message";
    assert_eq!(number(&mut sql, left).await, kept.id);
}

#[tokio::test]
async fn a_view_on_an_old_time_partition_keeps_this_one_alone() {
    let database = TestDatabase::new().await;
    let mut sql = database.connection().await;
    yesterday(&mut sql).await;
    run(&mut sql, "CREATE VIEW of_yesterday AS SELECT * FROM queue.yesterday").await;
    let store = clock(&database, 864_000).await;
    let removed = store.retention.apply().await.complete().unwrap();
    assert!(removed.time_partitions.len() > 1, "{removed:?}");
    assert_eq!(number(&mut sql, "SELECT count(*) FROM pg_class WHERE relname = 'yesterday'").await, 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_session_that_holds_the_offset_of_a_worker_stops_no_retention() {
    let database = TestDatabase::new().await;
    let mut sql = database.connection().await;
    let topic = topic(&database, "t", 1, &[], "retention_max_age_seconds = 60").await;
    write(&mut sql, &topic, 0, 1..=3, 100).await;
    let behind = format!(
        "INSERT INTO queue.metadata_queue_consumer_registration (consumer_group, topic_id) VALUES ('w', {0}); \
         INSERT INTO queue.metadata_queue_consumer_offset (consumer_group, topic_id, partition_id, offset_value) VALUES ('w', {0}, 0, 0); \
         INSERT INTO queue.metadata_queue_kafka_partition (topic_id, partition_id, next_seq, log_start_seq) VALUES ({0}, 0, 2, 2)",
        topic.id
    );
    run(&mut sql, &behind).await;
    run(&mut sql, "BEGIN; SELECT FROM queue.metadata_queue_consumer_offset FOR UPDATE").await;
    database.set_clock("pg_catalog.now() + interval '10 days'").await;
    let store = database.store_with(|config| config.postgres.lock_timeout = Duration::from_millis(100));
    let removed = store.retention.apply().await;
    assert_eq!(removed.records.len(), 1, "{removed:?}");
    assert!(removed.complete().is_err());
}

/// Kafka takes any offset from a client.
#[tokio::test]
async fn a_group_at_the_highest_number_stops_no_retention() {
    let database = TestDatabase::new().await;
    let mut sql = database.connection().await;
    let odd = topic(&database, "aggressive", 1, &[], "aggressive_retention = true").await;
    let other = topic(&database, "other", 1, &[], "retention_max_age_seconds = 60").await;
    for topic in [&odd, &other] {
        write(&mut sql, topic, 0, 1..=3, 100).await;
    }
    commit(database.store(), "g", PartitionKey::new(odd.id, 0), at(i64::MAX)).await;
    let removed = clock(&database, 1_000).await.retention.apply().await.complete().unwrap();
    assert!(removed.records.iter().any(|records| records.topic == "other"), "{removed:?}");
}

#[tokio::test]
async fn retention_deletes_only_expired_rows_from_subpartitions() {
    let database = TestDatabase::new().await;
    let mut sql = database.connection().await;
    let expires = topic(&database, "expires", 1, &[], "retention_max_age_seconds = 60").await;
    let unlimited = topic(&database, "unlimited", 1, &[], "retention_max_age_seconds = 0").await;
    let create = format!(
        "CREATE TABLE queue.old PARTITION OF queue.metadata_queue_message \
           FOR VALUES FROM (now() - interval '20 days') TO (now() - interval '5 days') PARTITION BY RANGE (topic_id); \
         CREATE TABLE queue.expires PARTITION OF queue.old FOR VALUES FROM (0) TO ({} + 1); \
         CREATE TABLE queue.unlimited PARTITION OF queue.old DEFAULT",
        expires.id
    );
    run(&mut sql, &create).await;
    for topic in [&expires, &unlimited] {
        write(&mut sql, topic, 0, 1..=100, -10 * 86_400).await;
    }
    database.store().retention.apply().await.complete().unwrap();
    assert_eq!(number(&mut sql, "SELECT count(*) FROM queue.unlimited").await, 100);
    assert_eq!(number(&mut sql, "SELECT count(*) FROM queue.expires").await, 1, "the highest row is retained");
}

#[tokio::test]
async fn a_job_with_an_old_snapshot_drops_no_time_partition() {
    for isolation in ["REPEATABLE READ", "SERIALIZABLE"] {
        let database = TestDatabase::new().await;
        let (mut job, mut sql) = (database.connection().await, database.connection().await);
        let unlimited = topic(&database, "unlimited", 1, &[], "retention_max_age_seconds = 0").await;
        yesterday(&mut sql).await;
        run(&mut job, &format!("BEGIN ISOLATION LEVEL {isolation}; SELECT 1")).await;
        write(&mut sql, &unlimited, 0, 1..=100, -1_000).await;
        run(&mut job, "SELECT queue.metadata_queue_kafka_drop_time_partition(now() + interval '12 hours'); COMMIT")
            .await;
        assert_eq!(number(&mut sql, "SELECT count(*) FROM queue.metadata_queue_message").await, 100, "{isolation}");
    }
}
