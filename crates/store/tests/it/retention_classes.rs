//! Topics expire by dropping tables, whatever other topics retain (storage.md D15, D17).

use std::ops::Range;

use store::SchemaProfile;
use testkit::{TestDatabase, wait_until};

use crate::{retention::clock, sql_queue::Session};

const DAY: i64 = 86_400;
const MIDNIGHT: &str = "date_trunc('day', pg_catalog.now(), 'UTC')";
const LEAVES: &str = "SELECT count(*) FROM q_kafka_leaf_tables()";
const TOPICS: &str = r#"SELECT q_create_topic('day', 1, '{"retention.ms": 86400000}'),
    q_create_topic('month', 1, '{"retention.ms": 2592000000}'), q_create_topic('compacted', 1, '{"cleanup.policy": "compact"}'),
    q_create_topic('unlimited', 1, '{"retention.ms": -1}')"#;

/// Adds `rows` records to a topic at noon of each day.
async fn write(session: &mut Session, topic: &str, days: Range<i64>, rows: i64) {
    let seq = format!("d * {rows} + i");
    session
        .run(&format!(
            "INSERT INTO q_message (topic_id, partition_id, enqueue_seq, routing_key, payload, enqueued_at) \
             SELECT t.id, 0, {seq}, {seq}, convert_to(repeat('x', 100), 'UTF8'), {MIDNIGHT} + (d * 24 + 12) * interval '1 hour' \
               FROM q_topic t, generate_series({}, {} - 1) d, generate_series(1, {rows}) i WHERE t.topic_name = '{topic}'",
            days.start, days.end
        ))
        .await;
}

async fn rows(session: &mut Session, topic: &str) -> String {
    let id = format!("(SELECT id FROM q_topic WHERE topic_name = '{topic}')");
    session.text(&format!("SELECT count(*) FROM q_message WHERE topic_id = {id} AND priority >= 0")).await
}

async fn wal_position(session: &mut Session) -> i64 {
    session.text("SELECT pg_current_wal_insert_lsn() - '0/0'").await.parse().unwrap()
}

#[tokio::test]
async fn a_busy_topic_of_one_day_expires_beside_longer_ones_without_deleting_rows() {
    let database = TestDatabase::on_private_server_with(&[("autovacuum", "off")]).await;
    let mut session = Session::new(&database).await;
    session.run(TOPICS).await;
    database.store().schema.divide_time_partitions(true).await.unwrap();
    let _old_snapshot = Session::with_old_snapshot(&database).await;
    write(&mut session, "month", 1..4, 20_000).await;
    write(&mut session, "compacted", 1..4, 30).await;
    write(&mut session, "day", 4..5, 20_000).await;
    let start = wal_position(&mut session).await;
    write(&mut session, "day", 1..4, 20_000).await;
    let produced = wal_position(&mut session).await;
    let removed = clock(&database, 5 * DAY).await.retention.apply().await.complete().unwrap();
    let expired = wal_position(&mut session).await;
    assert!((expired - produced) * 10 < produced - start, "{} and {} bytes", produced - start, expired - produced);
    assert_eq!((removed.rows, removed.shrunk_time_partitions.len()), (0, 0));
    for (topic, expected) in [("day", "20000"), ("month", "60000"), ("compacted", "90")] {
        assert_eq!(rows(&mut session, topic).await, expected, "{topic}");
    }
}

#[tokio::test]
async fn the_current_time_partition_ends_early_when_a_topic_needs_another_table() {
    let database = TestDatabase::new().await;
    let (mut session, mut reader) = (Session::new(&database).await, Session::new(&database).await);
    session.run("SELECT q_create_topic('first'); SELECT q_send_text('first', 'k', 'v')").await;
    session.drain_outbox().await;
    session.run(TOPICS).await;
    let before = session.text(LEAVES).await;
    reader.run("BEGIN; SELECT count(*) FROM q_message").await;
    database.store().schema.divide_time_partitions(false).await.unwrap();
    assert_eq!(session.text(LEAVES).await, before, "a long reader is in the way");
    reader.run("COMMIT").await;
    for _ in 0..2 {
        database.store().schema.divide_time_partitions(false).await.unwrap();
        assert_eq!(session.text(LEAVES).await, (1 + 4 * before.parse::<i32>().unwrap()).to_string());
    }
    session.run("SELECT q_send_text(topic_name, 'k', 'v') FROM q_topic").await;
    session.drain_outbox().await;
    assert_eq!(
        session.text("SELECT count(*), count(DISTINCT tableoid), max(enqueue_seq) FROM q_message").await,
        "6 5 2"
    );
    assert_eq!(database.store().schema.find_drift().await.unwrap(), []);
}

/// The time partitions predate the topics, so all topics share their tables.
async fn mixed(database: &TestDatabase) -> Session {
    let mut session = Session::new(database).await;
    session.run(TOPICS).await;
    write(&mut session, "day", 0..1, 20_000).await;
    write(&mut session, "unlimited", 0..1, 30).await;
    session
}

#[tokio::test]
async fn a_few_long_lived_rows_are_copied_once_no_snapshot_would_miss_them() {
    let database = TestDatabase::on_private_server_with(&[("wal_level", "logical"), ("autovacuum", "off")]).await;
    let mut session = mixed(&database).await;
    session.run("CREATE PUBLICATION everything FOR ALL TABLES").await;
    session.run("SELECT pg_create_logical_replication_slot('slot', 'pgoutput')").await;
    let mut reader = Session::with_old_snapshot(&database).await;
    let store = clock(&database, 2 * DAY + 60).await;
    assert_eq!(store.retention.apply().await.complete().unwrap().rows, 0);
    assert_eq!((rows(&mut reader, "unlimited").await, rows(&mut session, "day").await), ("30".into(), "19999".into()));
    reader.run("COMMIT").await;
    session.run("DELETE FROM q_message WHERE enqueue_seq = 7").await;
    let removed = store.retention.apply().await.complete().unwrap();
    assert_eq!((removed.rows, removed.shrunk_time_partitions.len()), (0, 1));
    assert_eq!((rows(&mut session, "unlimited").await, rows(&mut session, "day").await), ("29".into(), "0".into()));
    assert_eq!(session.text("SELECT next_seq FROM q_kafka_log_end(1, 0)").await, "20001");
    let published = "SELECT count(*) FROM pg_logical_slot_peek_binary_changes('slot', NULL, NULL, 'proto_version', '1', \
        'publication_names', 'everything') WHERE position('xxxxxxxx' IN data) > 0";
    assert_eq!(session.text(published).await, "0");
    session.run("DELETE FROM q_message WHERE enqueue_seq = 8").await;
}

#[tokio::test]
async fn rows_are_deleted_if_a_changed_retention_keeps_their_table() {
    let database = TestDatabase::new().await;
    let mut session = mixed(&database).await;
    write(&mut session, "month", 0..1, 20_000).await;
    assert_eq!(clock(&database, 2 * DAY - 60).await.retention.apply().await.complete().unwrap().rows, 0);
    assert_eq!(clock(&database, 2 * DAY + 60).await.retention.apply().await.complete().unwrap().rows, 19_999);
    assert_eq!((rows(&mut session, "month").await, rows(&mut session, "day").await), ("20000".into(), "0".into()));
}

#[tokio::test]
async fn two_years_leave_at_most_a_hundred_tables() {
    let database = TestDatabase::on_private_server_with(&[("autovacuum", "off")]).await;
    let mut session = Session::new(&database).await;
    session.run(TOPICS).await;
    session.run("DELETE FROM q_topic WHERE topic_name = 'month'").await;
    for day in (0..730).step_by(5) {
        let store = clock(&database, day * DAY + 3_600).await;
        store.schema.ensure_time_partitions().await.unwrap();
        for topic in ["day", "compacted", "unlimited"] {
            write(&mut session, topic, day..day + 5, 2).await;
        }
        store.retention.apply().await.complete().unwrap();
        store.close().await;
        let leaves: i32 = session.text(LEAVES).await.parse().unwrap();
        assert!(leaves <= 40, "{leaves} tables on day {day}");
    }
    assert_eq!(session.text("SELECT count(*) FROM q_records('unlimited', 0, 0, 9999)").await, "1460");
    assert_eq!(rows(&mut session, "compacted").await, "1460");
}

/// From PostgreSQL 17 on, the identity column decides whether a table can be detached.
#[tokio::test]
async fn a_divided_time_partition_is_divided_again_and_dropped() {
    let database = TestDatabase::new().await;
    let mut session = Session::new(&database).await;
    session.run(TOPICS).await;
    for (topic, days) in [("two", 2), ("five", 5), ("ten", 10)] {
        session
            .run(&format!("SELECT q_create_topic('{topic}', 1, '{{\"retention.ms\": {}}}')", days * DAY * 1000))
            .await;
        database.store().schema.divide_time_partitions(false).await.unwrap();
        session.run(&format!("SELECT q_send_text('{topic}', 'k', 'v')")).await;
        session.drain_outbox().await;
    }
    let pieces = "SELECT count(*) FROM q_kafka_time_partitions() WHERE lower_at < now()";
    assert_eq!(session.text(pieces).await, "3");
    session.run("DELETE FROM q_topic").await;
    clock(&database, 3 * DAY).await.retention.apply().await.complete().unwrap();
    assert_eq!(session.text(pieces).await, "0");
}

#[tokio::test]
async fn check_says_that_datahubs_tables_cannot_be_divided() {
    for (profile, warnings) in [(SchemaProfile::Lean, 0), (SchemaProfile::Datahub, 1)] {
        let database = TestDatabase::with_profile(profile).await;
        let mut session = Session::new(&database).await;
        session.run(TOPICS).await;
        let before = session.text(LEAVES).await;
        database.store().schema.divide_time_partitions(false).await.unwrap();
        assert_eq!(session.text(LEAVES).await == before, warnings == 1);
        assert_eq!(database.store().retention.warnings().await.unwrap().len(), warnings);
    }
}

#[tokio::test]
async fn sql_readers_skip_the_time_partitions_that_the_layout_excludes() {
    let database = TestDatabase::on_private_server_with(&[("autovacuum", "off")]).await;
    database.add_past_days(9).await;
    let mut session = Session::new(&database).await;
    session.run("SELECT q_create_topic('log', 1, '{\"retention.ms\": -1}')").await;
    write(&mut session, "log", -9..0, 10).await;
    session.run("UPDATE q_message SET enqueue_seq = enqueue_seq + 90; SELECT q_enqueue('log', '1')").await;
    session.drain_outbox().await;
    session.run("SELECT q_reject(receipt) FROM q_receive('g', 'log', 1)").await;
    wait_until("the layout", async || {
        database.store().queue_upkeep.refresh_layouts().await.unwrap();
        session.text("SELECT count(*) FROM q_kafka_queue_stale_layouts()").await == "0"
    })
    .await;
    let scans = "SELECT sum(seq_scan + idx_scan) FROM pg_stat_xact_user_tables \
        WHERE relid = (SELECT relation FROM q_kafka_leaf_tables() ORDER BY lower_at OFFSET 4 LIMIT 1)";
    session.run("BEGIN; SET LOCAL enable_seqscan = off").await;
    let job = session.text("SELECT max(id) FROM q_message").await;
    let before = session.text(scans).await;
    for (query, expected) in [
        ("SELECT min(\"offset\"), count(*) FROM q_records('log', 0, 5, 20)".to_owned(), "5 20"),
        ("SELECT records FROM q_topics".to_owned(), "91"),
        ("SELECT log_end_offset FROM q_lag".to_owned(), "91"),
        ("SELECT requeued FROM q_redrive('g')".to_owned(), "1"),
        (format!("SELECT q_cancel({job})"), "t"),
    ] {
        assert_eq!(session.text(&query).await, expected, "{query}");
        assert_eq!(session.text(scans).await, before, "{query}");
    }
}

/// The rows that retention deletes one by one just after the first day, and the rows that it leaves.
async fn expire_an_hour(is_large: bool) -> (u64, String) {
    let database = TestDatabase::on_private_server_with(&[("autovacuum", "off")]).await;
    let mut session = Session::new(&database).await;
    session.run(TOPICS).await;
    session.run(r#"SELECT q_create_topic('hour', 1, '{"retention.ms": 3600000}')"#).await;
    database.store().schema.divide_time_partitions(true).await.unwrap();
    write(&mut session, "unlimited", 0..2, 30).await;
    write(&mut session, "hour", 0..2, 1_000).await;
    if is_large {
        // PostgreSQL counts this sparse file as part of the table, and never reads it.
        let file =
            session.text("SELECT DISTINCT pg_relation_filepath(tableoid) FROM q_message WHERE enqueue_seq = 500").await;
        session.run(&format!("COPY (SELECT WHERE false) TO PROGRAM 'truncate -s 1G {file}.1'")).await;
    }
    let removed = clock(&database, DAY + 4_000).await.retention.apply().await.complete().unwrap();
    (removed.rows, rows(&mut session, "hour").await)
}

#[tokio::test]
async fn a_topic_of_one_hour_waits_for_its_table_unless_that_is_large() {
    assert_eq!(Box::pin(expire_an_hour(false)).await, (0, "1000".into()));
    assert_eq!(Box::pin(expire_an_hour(true)).await, (1_000, "1000".into()));
}

#[tokio::test]
async fn only_the_time_partitions_that_need_dividing_are_examined() {
    let database = TestDatabase::new().await;
    let mut session = Session::new(&database).await;
    session.run(TOPICS).await;
    session
        .run("BEGIN; SET LOCAL track_functions = 'all'; SET LOCAL enable_seqscan = off; SET LOCAL enable_sort = off")
        .await;
    session.run("SELECT q_kafka_divide_time_partition(false) FROM generate_series(1, 7)").await;
    let calls =
        session.text("SELECT calls FROM pg_stat_xact_user_functions WHERE funcname LIKE '%is_replaceable'").await;
    assert!(calls.parse::<i32>().unwrap() <= 15, "{calls}");
}
