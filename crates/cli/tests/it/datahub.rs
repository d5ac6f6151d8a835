//! DataHub's retention variables, and the rows that its Events API cannot read.

use sqlx::AssertSqlSafe;
use testkit::{TestDatabase, wait_until};

use crate::commands::{gateway, text};

#[tokio::test(flavor = "multi_thread")]
async fn retention_variables_apply_to_new_topics_of_kafka_and_sql() {
    let database = TestDatabase::new().await;
    let mut sql = database.connection().await;
    sqlx::raw_sql("SELECT queue.metadata_queue_create_topic('existing')").execute(&mut sql).await.unwrap();
    let mut server = gateway(&["serve", "--database-url", database.url(), "--listen", "127.0.0.1:0"])
        .args(["--http-listen", "127.0.0.1:0", "--topic", "new;own:1:retention.ms=5000;state:1:cleanup.policy=compact"])
        .envs([
            ("DATAHUB_PGQUEUE_RETENTION_MAX_AGE_SECONDS", "3600"),
            ("DATAHUB_PGQUEUE_TOPIC_DEFAULT_MAX_ROWS_PER_TOPIC", "10"),
            ("DATAHUB_PGQUEUE_TOPIC_DEFAULT_MAX_TOTAL_PAYLOAD_BYTES", "2000"),
            ("DATAHUB_PGQUEUE_TOPIC_DEFAULT_AGGRESSIVE_RETENTION", "TRUE"),
            ("DATAHUB_PGQUEUE_RETENTION_PARTMAN_INTERVAL", "12 hours"),
            ("DATAHUB_PGQUEUE_RETENTION_PARTMAN_PREMAKE", "14"),
        ])
        .spawn()
        .unwrap();
    wait_until("the declared topics", async || {
        let created = "SELECT count(*) = 4 FROM queue.metadata_queue_topic";
        sqlx::query_scalar(created).fetch_one(&mut sql).await.unwrap()
    })
    .await;
    server.kill().unwrap();
    server.wait().unwrap();
    let create = r#"SELECT queue.metadata_queue_create_topic('sql'),
        queue.metadata_queue_create_topic('sql-state', 1, '{"cleanup.policy": "compact"}');
        INSERT INTO queue.metadata_queue_kafka_config VALUES ('broker-default', '', '{"retention.ms": "9000"}');
        SELECT queue.metadata_queue_create_topic('with-broker-default')"#;
    sqlx::raw_sql(create).execute(&mut sql).await.unwrap();
    let limits = "SELECT concat_ws(' ', topic_name, retention_max_age_seconds, max_rows_per_topic, \
        max_total_payload_bytes, aggressive_retention) FROM queue.metadata_queue_topic ORDER BY topic_name COLLATE \"C\"";
    let limits: Vec<String> = sqlx::query_scalar(limits).fetch_all(&mut sql).await.unwrap();
    let expected = [
        "existing 9 0 0 f",
        "new 3600 10 2000 t",
        "own 5 10 2000 t",
        "sql 3600 10 2000 t",
        "sql-state 0 0 0 f",
        "state 0 0 0 f",
        "with-broker-default 9 10 2000 t",
    ];
    assert_eq!(limits, expected);
    let half_days = r"SELECT count(*) FROM pg_tables WHERE tablename LIKE 'metadata_queue_message_p%\_120000'";
    assert!(sqlx::query_scalar::<_, i64>(half_days).fetch_one(&mut sql).await.unwrap() > 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn check_names_datahubs_topics_that_have_rows_without_a_record() {
    let database = TestDatabase::new().await;
    let mut sql = database.connection().await;
    // Flag 16 is a batch, and 32 an aborted one. A row that compaction has emptied needs neither.
    for (topic, content_type, configs, priority, flags) in [
        ("aborted", "1", "{}", -1, 48),
        ("MetadataChangeLog_Versioned_v1", "NULL", "{}", -1, 16),
        ("emptied", "1", "{}", -1, 0),
        ("batches", "1", r#"{"pgqueue.storage.format": "batches"}"#, 5, 0),
        ("plain", "1", "{}", 5, 0),
        ("kafka-only", "NULL", "{}", -1, 48),
    ] {
        let statements = format!(
            "SELECT queue.metadata_queue_create_topic('{topic}', 2, '{configs}');
             UPDATE queue.metadata_queue_topic SET default_content_type_id = {content_type} WHERE topic_name = '{topic}';
             INSERT INTO queue.metadata_queue_message (topic_id, partition_id, routing_key, enqueue_seq, priority, payload, kafka_flags)
             SELECT id, 1, '', 1, {priority}, '', {flags} FROM queue.metadata_queue_topic WHERE topic_name = '{topic}'"
        );
        sqlx::raw_sql(AssertSqlSafe(statements)).execute(&mut sql).await.unwrap();
    }
    let output = gateway(&["check", "--database-url", database.url()]).output().unwrap();
    assert!(output.status.success(), "{output:?}");
    let output = text(&output.stdout);
    let warning = output.lines().find(|line| line.starts_with("warning     DataHub's Events API")).expect(&output);
    let mut topics: Vec<&str> =
        warning.split_once("topics: ").unwrap().1.split(". ").next().unwrap().split(", ").collect();
    topics.sort_unstable();
    assert_eq!(topics, ["MetadataChangeLog_Versioned_v1", "aborted", "batches", "emptied"]);
}
