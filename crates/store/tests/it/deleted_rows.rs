//! What rows cost that retention has deleted and that are still in the tables and their indexes (storage.md D17).

use sqlx::PgConnection;
use store::Topic;
use testkit::TestDatabase;

use crate::{
    number,
    pgqueue::PROFILES,
    retention::{clock, moved, topic, write, yesterday},
    run, texts,
};

/// Entries of indexes that a statement goes through.
async fn entries_read(sql: &mut PgConnection, statement: &str) -> i64 {
    run(sql, &format!("BEGIN; {statement}")).await;
    let read = "SELECT sum(pg_stat_get_xact_tuples_returned(x.indexrelid))::bigint FROM pg_index x \
        JOIN pg_inherits i ON i.inhrelid = x.indrelid WHERE i.inhparent = 'queue.metadata_queue_message'::regclass";
    let read = number(sql, read).await;
    run(sql, "ROLLBACK").await;
    read
}

#[tokio::test]
async fn deleted_rows_that_an_old_snapshot_keeps_slow_nobody() {
    let database = TestDatabase::new().await;
    let mut sql = database.connection().await;
    yesterday(&mut sql).await;
    let topic = topic(&database, "t", 1, &[("retention.bytes", "100")], "topic_name = topic_name").await;
    write(&mut sql, &topic, 0, 1..=3_000, -5_000).await;
    write(&mut sql, &topic, 0, 3_001..=6_000, 1).await;
    let mut holder = database.connection().await;
    run(&mut holder, "BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1").await;
    let store = clock(&database, 10_000).await;
    assert_eq!(moved(&store).await.len(), 1);
    while store.retention.delete_rows(1_000).await.unwrap() > 0 {}

    run(&mut sql, "SET plan_cache_mode = force_generic_plan").await;
    let ends = format!("SELECT * FROM queue.metadata_queue_kafka_log_end({}, 0)", topic.id);
    let append =
        format!("SELECT * FROM queue.metadata_queue_kafka_lock_partitions('{{{}}}', '{{0}}', '{{1}}')", topic.id);
    for statement in [ends, append] {
        let read = entries_read(&mut sql, &statement).await;
        assert!(read < 10, "{read} entries for {statement}");
    }
    run(&mut holder, "COMMIT").await;
}

/// The pages that a query reads, by its plan. Once more, since the first time reads the catalog.
async fn pages(sql: &mut PgConnection, query: &str) -> u64 {
    let explain = format!("EXPLAIN (ANALYZE, BUFFERS, COSTS OFF, TIMING OFF) {query}");
    texts(sql, &explain).await;
    let plan = texts(sql, &explain).await;
    // Those of the whole plan come first: "Buffers: shared hit=12 read=3".
    let buffers =
        plan.iter().find_map(|line| line.trim().strip_prefix("Buffers: shared ")).expect("it reads something");
    buffers.split(['=', ' ']).filter_map(|part| part.parse::<u64>().ok()).sum()
}

/// A topic that keeps a minute and was written for ten hours, without the rows that it does not keep.
async fn long_used(database: &TestDatabase, sql: &mut PgConnection, first: i64) -> Topic {
    let topic = topic(database, "busy", 1, &[], "retention_max_age_seconds = 60").await;
    write(sql, &topic, 0, 1..=36_000, first).await;
    // As autovacuum does after so many rows.
    run(sql, "VACUUM queue.metadata_queue_message").await;
    retain(database, first + 36_000).await;
    topic
}

async fn retain(database: &TestDatabase, seconds: i64) {
    let store = clock(database, seconds).await;
    assert_eq!(moved(&store).await.len(), 1);
    while store.retention.delete_rows(10_000).await.unwrap() > 0 {}
}

/// An index scan passes by each of them until VACUUM has been there.
#[tokio::test]
async fn nobody_looks_at_rows_that_retention_has_deleted() {
    let database = TestDatabase::new().await;
    let mut sql = database.connection().await;
    yesterday(&mut sql).await;
    let topic = long_used(&database, &mut sql, -40_000).await;
    write(&mut sql, &topic, 0, 36_001..=36_010, 0).await;
    retain(&database, 30).await;
    for (column, expected) in [("log_start_seq", 36_001), ("next_seq", 36_011)] {
        let look = format!("SELECT {column} FROM queue.metadata_queue_kafka_log_end({}, 0)", topic.id);
        assert_eq!(number(&mut sql, &look).await, expected);
        let read = pages(&mut sql, &look).await;
        assert!(read < 50, "{column}: {read} pages");
    }
    let read = pages(&mut sql, "SELECT queue.metadata_queue_kafka_delete_expired(10, NULL)").await;
    assert!(read < 150, "to find nothing to delete: {read} pages");
}

/// pgQueue's clients read each message that they receive by its id.
#[tokio::test]
async fn a_message_is_found_by_its_id_also_where_pages_are_used_again() {
    for profile in PROFILES {
        let database = TestDatabase::with_profile(profile).await;
        let mut sql = database.connection().await;
        let topic = long_used(&database, &mut sql, 0).await;
        run(&mut sql, "VACUUM queue.metadata_queue_message").await;
        write(&mut sql, &topic, 0, 36_001..=72_000, 36_000).await;
        let oldest = "SELECT format('id = %s AND enqueued_at = %L', id, enqueued_at) \
                        FROM queue.metadata_queue_message ORDER BY enqueue_seq LIMIT 1";
        let oldest = texts(&mut sql, oldest).await.remove(0);
        let look = format!("SELECT payload FROM queue.metadata_queue_message WHERE {oldest}");
        let read = pages(&mut sql, &look).await;
        assert!(read < 20, "{profile}: {read} pages");
    }
}

#[tokio::test]
async fn large_rows_are_deleted_a_few_megabytes_at_a_time() {
    let database = TestDatabase::new().await;
    let mut sql = database.connection().await;
    yesterday(&mut sql).await;
    let expired = topic(&database, "expired", 2, &[], "retention_max_age_seconds = 60").await;
    let deleted = topic(&database, "deleted", 2, &[], "topic_name = topic_name").await;
    for (topic, partition) in [&expired, &deleted].into_iter().flat_map(|topic| [(topic, 0), (topic, 1)]) {
        write(&mut sql, topic, partition, 1..=21, -10).await;
    }
    run(&mut sql, "UPDATE queue.metadata_queue_message SET payload = repeat('x', 1024 * 1024)::bytea").await;
    let store = clock(&database, 1_000).await;
    assert_eq!(moved(&store).await.len(), 2);
    run(&mut sql, "DELETE FROM queue.metadata_queue_topic WHERE topic_name = 'deleted'").await;
    for call in ["delete_expired(10000, NULL)", "delete_orphans(10000)"] {
        assert_eq!(number(&mut sql, &format!("SELECT deleted FROM queue.metadata_queue_kafka_{call}")).await, 8);
    }
    assert_eq!(store.retention.delete_rows(10_000).await.unwrap(), 32);
    assert_eq!(store.retention.delete_orphans(10_000).await.unwrap(), 34);
    assert_eq!(texts(&mut sql, "SELECT enqueue_seq::text FROM queue.metadata_queue_message").await, ["21", "21"]);
}
