//! The bulk send functions.

use sqlx::{AssertSqlSafe, PgConnection};
use testkit::TestDatabase;

use crate::{
    number,
    outbox::{empty, left},
    records::Log,
    run, texts,
};

const SEND_BATCH: &str = "SELECT queue.metadata_queue_send_batch";

pub async fn error_code(sql: &mut PgConnection, statement: &str) -> String {
    let error = sqlx::raw_sql(AssertSqlSafe(statement)).execute(sql).await.expect_err(statement);
    error.as_database_error().unwrap().code().unwrap().into_owned()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_batch_equals_one_send_per_element() {
    let database = TestDatabase::new().await;
    let log = Log::create(&database, 1).await;
    let mut sql = database.connection().await;
    // More records than one append takes from the outbox.
    let records = "CREATE TEMP TABLE input AS SELECT n, nullif(n % 50, 0) || 'é' AS key, nullif(n % 1000, 0) || 'é' AS value \
        FROM generate_series(1, 5500) n";
    run(&mut sql, records).await;
    for partitioner in ["crc32", "murmur2"] {
        let send = format!(
            r#"SELECT queue.metadata_queue_create_topic(name || '{partitioner}', 7, '{{"pgqueue.partitioner": "{partitioner}"}}')
                 FROM unnest('{{single-,bulk-}}'::text[]) name;
               SELECT queue.metadata_queue_send_text('single-{partitioner}', key, value, '{{"a": "b"}}') FROM input;
               {SEND_BATCH}_text('bulk-{partitioner}', array_agg(key), array_agg(value), '{{"a": "b"}}') FROM input"#
        );
        run(&mut sql, &send).await;
        empty(&log).await;
        let rows = |form| {
            format!(
                "SELECT (partition_id, enqueue_seq, routing_key, payload, kafka_flags, headers)::text \
                 FROM queue.metadata_queue_message m JOIN queue.metadata_queue_topic t ON t.id = m.topic_id \
                 WHERE topic_name = '{form}-{partitioner}' ORDER BY partition_id, enqueue_seq"
            )
        };
        let bulk = texts(&mut sql, &rows("bulk")).await;
        assert_eq!(bulk.len(), 5500);
        assert!(bulk == texts(&mut sql, &rows("single")).await, "{partitioner}");
    }
    assert_eq!(left(&mut sql).await, 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn one_invalid_record_rejects_the_call_and_an_empty_call_sends_nothing() {
    let database = TestDatabase::new().await;
    let _log = Log::create(&database, 1).await;
    let mut sql = database.connection().await;
    let configs = r#"{"max.message.bytes": "5", "cleanup.policy": "compact"}"#;
    run(&mut sql, &format!("UPDATE queue.metadata_queue_topic SET kafka_config = '{configs}'")).await;
    for (arguments, code) in [
        ("'missing', '{k}', '{v}'", "42704"),
        ("'log', '{k}', '{v}', partition => 1", "42704"),
        ("'log', '{k}', '{v,v}'", "22023"),
        ("'log', '{}', '{v}'", "22023"),
        ("'log', '{k}'", "22023"),
        ("'log', '{k}', '{v}', '1'", "22023"),
        ("'log', '{k,NULL}', '{v,v}'", "22004"),
        ("'log', \"values\" => '{v}'", "22004"),
        ("'log', '{k,key}', '{1234,123}'", "54000"),
    ] {
        assert_eq!(error_code(&mut sql, &format!("{SEND_BATCH}({arguments})")).await, code, "{arguments}");
    }
    for call in ["('log', NULL, NULL)", "('log', '{}', '{}')", "_json('log', NULL, NULL)"] {
        assert_eq!(number(&mut sql, &format!("{SEND_BATCH}{call}::bigint")).await, 0);
    }
    assert_eq!(left(&mut sql).await, 0);
    assert_eq!(number(&mut sql, &format!("{SEND_BATCH}('log', '{{k,key}}', '{{1234,12}}')::bigint")).await, 2);
}

#[tokio::test(flavor = "multi_thread")]
async fn one_grant_covers_all_forms_and_serializable_senders_do_not_conflict() {
    let database = TestDatabase::new().await;
    let log = Log::create(&database, 1).await;
    let (mut first, mut second) = (database.connection().await, database.connection().await);
    let role = format!("application_{}", uuid::Uuid::new_v4().simple());
    run(&mut first, &format!("CREATE ROLE {role}; GRANT USAGE ON SCHEMA queue TO {role}; SET ROLE {role}")).await;
    let calls = ["", "_text", "_json"].map(|form| format!("{SEND_BATCH}{form}('log', NULL, '{{1,2}}')"));
    for call in &calls {
        assert_eq!(error_code(&mut first, call).await, "42501");
    }
    run(&mut second, &format!("GRANT EXECUTE ON FUNCTION queue.metadata_queue_send_batch TO {role}")).await;
    for sql in [&mut first, &mut second] {
        run(sql, "BEGIN ISOLATION LEVEL SERIALIZABLE").await;
    }
    for call in &calls {
        run(&mut first, call).await;
        run(&mut second, &call.replace("1,2", "3")).await;
    }
    run(&mut second, "COMMIT").await;
    run(&mut first, &format!("COMMIT; RESET ROLE; DROP OWNED BY {role}; DROP ROLE {role}")).await;
    empty(&log).await;
    assert_eq!(log.values(0).await.concat(), "333121212");
}

#[tokio::test(flavor = "multi_thread")]
async fn an_append_reads_only_its_own_records_whatever_the_statistics() {
    let database = TestDatabase::new().await;
    let _log = Log::create(&database, 1).await;
    let mut sql = database.connection().await;
    let append = "SELECT queue.metadata_queue_kafka_empty_outbox(100)";
    // The session caches its plans while the statistics say that the outbox has one row.
    for statement in [
        "ALTER TABLE queue.metadata_queue_kafka_outbox SET (autovacuum_enabled = off)",
        "SELECT queue.metadata_queue_send('log', 'k', 'v')",
        "VACUUM ANALYZE queue.metadata_queue_kafka_outbox, queue.metadata_queue_kafka_outbox_order",
        append,
        &format!("{SEND_BATCH}('log', NULL, array_fill('v'::bytea, '{{5000}}'))"),
        // This call reads each new record once, for its place in the order.
        append,
        "BEGIN",
    ] {
        run(&mut sql, statement).await;
    }
    let read = "SELECT seq_tup_read + idx_tup_fetch FROM pg_stat_xact_user_tables \
        WHERE relname = 'metadata_queue_kafka_outbox'";
    let before = number(&mut sql, read).await;
    run(&mut sql, append).await;
    let rows = number(&mut sql, read).await - before;
    assert!((100..1_000).contains(&rows), "{rows}");
}
