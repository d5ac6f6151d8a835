//! Records that SQL sends within transactions of its own (storage.md D19).

use sqlx::PgConnection;
use store::StoreError;
use testkit::{PATIENCE, TestDatabase};
use tokio::time::timeout;

use crate::{
    ADVISORY_LOCKS, number,
    records::{Log, plain},
    run, texts,
};

pub async fn send(sql: &mut PgConnection, partition: i32, value: &str) {
    run(sql, &format!("SELECT queue.metadata_queue_send('log', 'key', '{value}', partition => {partition})")).await;
}

pub async fn empty(log: &Log) {
    while !log.store.log.append_sent().await.unwrap().is_empty() {}
}

pub async fn left(sql: &mut PgConnection) -> i64 {
    let rows = "SELECT (SELECT count(*) FROM queue.metadata_queue_kafka_outbox) \
        + (SELECT count(*) FROM queue.metadata_queue_kafka_outbox_commit)";
    number(sql, rows).await
}

#[tokio::test(flavor = "multi_thread")]
async fn records_come_in_the_order_of_commits_and_not_at_all_after_a_rollback() {
    let database = TestDatabase::new().await;
    let log = Log::create(&database, 2).await;
    let (mut first, mut second) = (database.connection().await, database.connection().await);
    run(&mut first, "BEGIN").await;
    run(&mut second, "BEGIN").await;
    send(&mut first, 0, "began first").await;
    send(&mut second, 0, "committed first").await;
    send(&mut first, 0, "and its next").await;
    run(&mut first, "SAVEPOINT here").await;
    send(&mut first, 0, "taken back").await;
    send(&mut first, 1, "taken back").await;
    run(&mut first, "ROLLBACK TO here").await;
    send(&mut first, 1, "elsewhere").await;
    empty(&log).await;
    assert!(log.values(0).await.is_empty(), "before the commit");
    run(&mut second, "COMMIT").await;
    run(&mut first, "COMMIT").await;
    run(&mut second, "BEGIN").await;
    send(&mut second, 0, "rolled back").await;
    run(&mut second, "ROLLBACK").await;
    empty(&log).await;
    assert_eq!(log.values(0).await, ["committed first", "began first", "and its next"]);
    assert_eq!(log.values(1).await, ["elsewhere"]);
    assert_eq!(left(&mut first).await, 0);
}

/// Their locks would keep these appends waiting.
#[tokio::test(flavor = "multi_thread")]
async fn fifty_open_transactions_keep_nobody_waiting() {
    let database = TestDatabase::new().await;
    let log = Log::create(&database, 1).await;
    let mut open = Vec::new();
    for number in 0..50 {
        let mut sql = database.connection().await;
        run(&mut sql, "BEGIN").await;
        send(&mut sql, 0, &format!("{number}")).await;
        open.push((number, sql));
    }
    let mut sql = database.connection().await;
    assert_eq!(number(&mut sql, ADVISORY_LOCKS).await, 0);
    for _ in 0..10 {
        timeout(PATIENCE, log.append(0, plain(&["of a producer"]))).await.unwrap().unwrap();
        empty(&log).await;
    }
    let mut expected = vec!["of a producer".to_owned(); 10];
    assert_eq!(log.values(0).await, expected);
    while let Some((number, mut sql)) = open.pop() {
        run(&mut sql, "COMMIT").await;
        expected.push(format!("{number}"));
    }
    empty(&log).await;
    assert_eq!(log.values(0).await, expected);
    assert_eq!(log.seqs(0).await, (1..=60).collect::<Vec<i64>>());
}

#[tokio::test(flavor = "multi_thread")]
async fn more_than_one_round_is_in_order_whoever_is_at_it() {
    let database = TestDatabase::new().await;
    let log = Log::create(&database, 3).await;
    let other = log.on_another_gateway(&database).await;
    let mut sql = database.connection().await;
    let many = "SELECT queue.metadata_queue_send('log', NULL, n::text::bytea, partition => n % 3) \
        FROM generate_series(1, 20000) n";
    run(&mut sql, many).await;
    run(
        &mut sql,
        "SELECT queue.metadata_queue_send('log', 'key', 'last', partition => p) FROM generate_series(0, 2) p",
    )
    .await;
    while left(&mut sql).await > 0 {
        tokio::join!(empty(&log), empty(&other));
    }
    for partition in 0..3 {
        let mut expected: Vec<String> =
            (1..=20_000).filter(|n| n % 3 == partition).map(|n: i32| n.to_string()).collect();
        expected.push("last".to_owned());
        assert_eq!(log.values(partition).await, expected);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_partition_that_is_locked_holds_back_its_own_records() {
    let database = TestDatabase::new().await;
    let log = Log::create(&database, 2).await;
    let (mut holder, mut sql) = (database.connection().await, database.connection().await);
    run(&mut holder, "BEGIN").await;
    let lock = format!("SELECT pg_advisory_xact_lock(queue.metadata_queue_kafka_lock_key({}, 0))", log.topic_id);
    run(&mut holder, &lock).await;
    send(&mut sql, 0, "waits").await;
    send(&mut sql, 1, "does not").await;
    empty(&log).await;
    assert!(log.values(0).await.is_empty());
    assert_eq!(log.values(1).await, ["does not"]);
    run(&mut holder, "COMMIT").await;
    empty(&log).await;
    assert_eq!(log.values(0).await, ["waits"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn nulls_headers_and_partitions_are_as_they_were_meant() {
    let database = TestDatabase::new().await;
    let log = Log::create(&database, 7).await;
    let mut sql = database.connection().await;
    // What CRC-32 is checked with gives 0xCBF43926, which is 5 modulo 7.
    for arguments in [
        "'123456789', 'value', '{\"trace\": \"abc\"}'",
        "'123456789', NULL",
        "NULL, '\\x00ff', '[{\"key\": \"trace\", \"v\": \"YWJj\"}]', 5",
    ] {
        run(&mut sql, &format!("SELECT queue.metadata_queue_send('log', {arguments})")).await;
    }
    empty(&log).await;
    let records = "SELECT concat_ws(' ', \"offset\", coalesce(convert_from(key, 'UTF8'), '-'), coalesce(value::text, '-'), headers) \
        FROM queue.metadata_queue_records('log', 5)";
    let trace = r#"[{"v": "YWJj", "key": "trace"}]"#;
    let expected =
        [format!("0 123456789 \\x76616c7565 {trace}"), "1 123456789 -".to_owned(), format!("2 - \\x00ff {trace}")];
    assert_eq!(texts(&mut sql, records).await, expected);
}

#[tokio::test(flavor = "multi_thread")]
async fn what_no_topic_can_take_is_refused_at_once_or_goes_with_its_topic() {
    let database = TestDatabase::new().await;
    let log = Log::create(&database, 1).await;
    let mut sql = database.connection().await;
    run(&mut sql, r#"UPDATE queue.metadata_queue_topic SET kafka_config = '{"cleanup.policy": "compact"}'"#).await;
    for (arguments, reason) in [
        ("'nothing', 'key', 'value'", "topic \"nothing\" does not exist"),
        ("'log', 'key', 'value', NULL, 1", "partition 1 of topic \"log\" does not exist"),
        ("'log', 'key', 'value', '\"text\"'", "headers must be a JSON object"),
        ("'log', NULL, 'value'", "compacted topic \"log\" requires a record key"),
    ] {
        let statement = format!("SELECT queue.metadata_queue_send({arguments})");
        let error = sqlx::raw_sql(sqlx::AssertSqlSafe(statement)).execute(&mut sql).await.unwrap_err();
        assert!(error.to_string().contains(reason), "{error}");
    }
    send(&mut sql, 0, "too late").await;
    run(&mut sql, "UPDATE queue.metadata_queue_topic SET kafka_deleted_at = now() WHERE topic_name = 'log'").await;
    empty(&log).await;
    assert!(log.values(0).await.is_empty());
    assert_eq!(left(&mut sql).await, 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_role_needs_the_function_alone() {
    let database = TestDatabase::new().await;
    let log = Log::create(&database, 1).await;
    let mut sql = database.connection().await;
    let role = format!("application_{}", uuid::Uuid::new_v4().simple());
    run(&mut sql, &format!("CREATE ROLE {role}; GRANT USAGE ON SCHEMA queue TO {role}; SET ROLE {role}")).await;
    let statement = "SELECT queue.metadata_queue_send('log', 'key', 'of the role')";
    let error = sqlx::raw_sql(statement).execute(&mut sql).await.unwrap_err();
    assert!(error.to_string().contains("permission denied for function"), "{error}");
    let grant = format!("RESET ROLE; GRANT EXECUTE ON FUNCTION queue.metadata_queue_send TO {role}; SET ROLE {role}");
    run(&mut sql, &grant).await;
    run(&mut sql, statement).await;
    run(&mut sql, "RESET ROLE").await;
    empty(&log).await;
    assert_eq!(log.values(0).await, ["of the role"]);
    run(&mut sql, &format!("DROP OWNED BY {role} CASCADE; DROP ROLE {role}")).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn what_the_database_refuses_holds_back_its_own_partition_alone() {
    let database = TestDatabase::new().await;
    let log = Log::create(&database, 2).await;
    let mut sql = database.connection().await;
    let message = "queue.metadata_queue_message";
    run(&mut sql, &format!("ALTER TABLE {message} ADD CONSTRAINT small CHECK (octet_length(payload) < 10)")).await;
    for value in ["before", "far too large", "after"] {
        send(&mut sql, 0, value).await;
    }
    send(&mut sql, 1, "other").await;
    let refused = loop {
        match log.store.log.append_sent().await {
            Ok(partitions) => assert!(!partitions.is_empty(), "something is left"),
            Err(error) => break error,
        }
    };
    assert!(matches!(&refused, StoreError::Refused(reason) if reason.contains("small")), "{refused}");
    let there = format!("SELECT convert_from(payload, 'UTF8') FROM {message} ORDER BY partition_id, enqueue_seq");
    assert_eq!(texts(&mut sql, &there).await, ["before", "other"]);
    let warnings = log.store.retention.warnings().await.unwrap();
    assert!(matches!(&warnings[..], [one] if one.contains("in the outbox") && one.contains(": log.")), "{warnings:?}");

    run(&mut sql, &format!("ALTER TABLE {message} DROP CONSTRAINT small")).await;
    empty(&log).await;
    assert_eq!(texts(&mut sql, &there).await, ["before", "far too large", "after", "other"]);
    assert_eq!(log.store.retention.warnings().await.unwrap(), [""; 0]);
    assert_eq!(left(&mut sql).await, 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_trigger_of_a_replica_may_send_and_nobody_more_than_a_topic_takes() {
    let database = TestDatabase::new().await;
    let log = Log::create(&database, 1).await;
    let mut sql = database.connection().await;
    run(&mut sql, "SET session_replication_role = replica").await;
    send(&mut sql, 0, "replicated").await;
    empty(&log).await;
    assert_eq!(left(&mut sql).await, 0);

    let limit = r#"UPDATE queue.metadata_queue_topic SET kafka_config = '{"max.message.bytes": "10"}'"#;
    run(&mut sql, limit).await;
    let sent = sqlx::raw_sql("SELECT queue.metadata_queue_send('log', 'key', 'far too large')").execute(&mut sql).await;
    assert!(sent.unwrap_err().to_string().contains("the maximum is 10 bytes"));
}

/// A statement that names a time partition fires no trigger of the message table.
#[tokio::test(flavor = "multi_thread")]
async fn sent_records_do_not_reuse_the_offsets_of_an_emptied_time_partition() {
    for command in ["TRUNCATE", "DELETE FROM"] {
        let database = TestDatabase::new().await;
        let log = Log::create(&database, 1).await;
        let mut sql = database.connection().await;
        log.append(0, plain(&["a", "b"])).await.unwrap();
        log.store.log.ends(&[log.key(0)]).await.unwrap();
        let tables = texts(&mut sql, "SELECT tableoid::regclass::text FROM queue.metadata_queue_message").await;
        run(&mut sql, &format!("{command} {}", tables[0])).await;
        send(&mut sql, 0, "c").await;
        empty(&log).await;
        assert_eq!(log.seqs(0).await, [3], "{command}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_locked_outbox_row_delays_only_its_own_partition() {
    let database = TestDatabase::new().await;
    let log = Log::create(&database, 2).await;
    let mut sql = database.connection().await;
    send(&mut sql, 0, "locked").await;
    send(&mut sql, 1, "free").await;
    run(&mut sql, "BEGIN; DELETE FROM queue.metadata_queue_kafka_outbox WHERE partition_id = 0").await;
    assert_eq!(log.store.log.append_sent().await.unwrap(), [log.key(1)]);
    run(&mut sql, "ROLLBACK").await;
    empty(&log).await;
    assert_eq!(log.values(0).await, ["locked"]);
}
