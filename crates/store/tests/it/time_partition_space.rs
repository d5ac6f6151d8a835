//! The disk space of time partitions that keep a few rows after retention has deleted the others (storage.md D17).

use sqlx::PgConnection;
use store::Store;
use testkit::TestDatabase;

use crate::{
    number,
    pgqueue::PROFILES,
    retention::{clock, topic, write, yesterday},
    run, texts,
};

const SIZE: &str = "SELECT pg_total_relation_size('queue.yesterday')";
const ROWS: &str = "SELECT m::text FROM queue.yesterday m ORDER BY id";

/// Yesterday's time partition has the rows of an expired topic between those of a topic that is kept forever.
async fn mostly_expired(database: &TestDatabase, sql: &mut PgConnection, kept: i64) -> Store {
    yesterday(sql).await;
    let short = topic(database, "short", 1, &[], "retention_max_age_seconds = 60").await;
    let forever = topic(database, "forever", 1, &[], "topic_name = topic_name").await;
    write(sql, &short, 0, 1..=70_000, -80_000).await;
    write(sql, &forever, 0, 1..=kept, -80_000).await;
    let store = clock(database, 3 * 3_600).await;
    assert_eq!(store.retention.apply().await.complete().unwrap().rows, 69_999);
    store
}

#[tokio::test]
async fn an_ended_time_partition_returns_the_space_of_its_deleted_rows() {
    for profile in PROFILES {
        let database = TestDatabase::with_profile(profile).await;
        let mut sql = database.connection().await;
        mostly_expired(&database, &mut sql, 100).await;
        run(&mut sql, "VACUUM ANALYZE queue.yesterday").await;
        let (size, rows) = (number(&mut sql, SIZE).await, texts(&mut sql, ROWS).await);

        let early = clock(&database, 3_600).await;
        assert_eq!(early.retention.shrink_time_partitions().await.unwrap(), [""; 0], "appends still open it");
        let mut reader = database.connection().await;
        run(&mut reader, "BEGIN; SELECT count(*) FROM queue.metadata_queue_message").await;
        let blocked = clock(&database, 3 * 3_600).await;
        assert_eq!(blocked.retention.shrink_time_partitions().await.unwrap(), [""; 0], "a long query holds a lock");
        run(&mut reader, "COMMIT").await;

        let removed = clock(&database, 3 * 3_600).await.retention.apply().await.complete().unwrap();
        assert_eq!(removed.shrunk_time_partitions, ["queue.yesterday"], "{profile}");
        assert!(number(&mut sql, SIZE).await < size / 20);
        assert_eq!(texts(&mut sql, ROWS).await, rows);
        let marks = "SELECT count(*) FILTER (WHERE indisclustered) || ' ' || count(*) FILTER (WHERE NOT indisvalid) \
            FROM pg_index WHERE indrelid = 'queue.yesterday'::regclass";
        assert_eq!(texts(&mut sql, marks).await, ["0 0"]);
    }
}

#[tokio::test]
async fn a_time_partition_is_not_rewritten_if_most_of_it_is_in_use_or_it_does_not_fit() {
    let database = TestDatabase::new().await;
    let mut sql = database.connection().await;
    let store = mostly_expired(&database, &mut sql, 5_000).await;
    run(&mut sql, "UPDATE queue.yesterday SET payload = repeat('x', 5000)::bytea").await;
    run(&mut sql, "VACUUM ANALYZE queue.yesterday").await;
    assert_eq!(store.retention.shrink_time_partitions().await.unwrap(), [""; 0]);
    run(&mut sql, "UPDATE queue.yesterday SET payload = ''").await;
    run(&mut sql, "VACUUM ANALYZE queue.yesterday").await;
    assert_eq!(clock(&database, 0).await.retention.shrink_urgently(1_000_000).await.unwrap(), [""; 0]);
}
