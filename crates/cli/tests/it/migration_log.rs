//! The log lines of schema migrations at startup.

use serde_json::Value;
use testkit::TestDatabase;

use crate::{
    commands::{assert_fails, gateway},
    logged_server::Server,
};

const SUMMARY: &str = "applied schema migrations";

/// The info lines that come from the schema module or name a script.
fn migration_lines(log: &[Value]) -> Vec<&Value> {
    let is_about_migration = |line: &&Value| {
        line["target"].as_str().unwrap().starts_with("store::schema") || line.to_string().contains(".sql")
    };
    log.iter().filter(|line| line["level"] == "INFO").filter(is_about_migration).collect()
}

/// A database on which V020, which alters `kafka_transaction_offset`, is pending.
async fn database_with_pending_script() -> TestDatabase {
    let database = TestDatabase::new().await;
    let delete = "DELETE FROM queue.metadata_queue_kafka_migration WHERE script LIKE 'V020%'";
    sqlx::raw_sql(delete).execute(&mut database.connection().await).await.unwrap();
    database
}

#[tokio::test(flavor = "multi_thread")]
async fn first_start_logs_one_summary_and_second_start_logs_none() {
    let database = TestDatabase::empty().await;
    let first = Server::start(&database, "info,store::schema=debug", &[]).read_until("serving");
    let second = Server::start(&database, "info", &[]).read_until("serving");
    assert!(migration_lines(&second).is_empty(), "{second:#?}");

    let query = "SELECT count(*), max(substring(script FROM '^V([0-9]+)')::int) \
                 FROM queue.metadata_queue_kafka_migration WHERE script LIKE '%.sql'";
    let (count, version): (i64, i32) = sqlx::query_as(query).fetch_one(&mut database.connection().await).await.unwrap();
    let per_script = first.iter().filter(|line| line["level"] == "DEBUG" && line["script"].is_string());
    assert_eq!(per_script.count(), usize::try_from(count).unwrap());

    let lines = migration_lines(&first);
    assert_eq!(lines[0]["message"], SUMMARY);
    assert_eq!(lines[0]["count"], count);
    assert_eq!(lines[0]["version"], version);
    assert!(lines[0]["duration_ms"].is_u64(), "{lines:#?}");
    assert_eq!(lines.len(), 1, "{lines:#?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn blocked_migration_logs_why_it_waits() {
    let database = database_with_pending_script().await;
    let mut blocker = database.connection().await;
    let lock = "BEGIN; LOCK queue.metadata_queue_kafka_transaction_offset IN ACCESS SHARE MODE";
    sqlx::raw_sql(lock).execute(&mut blocker).await.unwrap();

    let server = Server::start(&database, "info", &[]);
    server.read_until("a schema change is waiting for a lock");
    Server::start(&database, "info", &[]).read_until("waiting for another gateway to finish migrating");
    let progress = server.read_until("a migration is still running").pop().unwrap();
    assert_eq!(progress["script"], "V020__waiting_offsets.sql");
    assert!(progress["step"].as_str().unwrap().contains("kafka_transaction_offset"), "{progress}");

    sqlx::raw_sql("COMMIT").execute(&mut blocker).await.unwrap();
    assert_eq!(server.read_until(SUMMARY).pop().unwrap()["count"], 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn index_build_on_existing_partitions_is_logged() {
    let database = TestDatabase::new().await;
    let drop_index = "DROP INDEX queue.idx_metadata_queue_message_kafka_producer";
    sqlx::raw_sql(drop_index).execute(&mut database.connection().await).await.unwrap();
    let line = Server::start(&database, "info", &[]).read_until("building an index").pop().unwrap();
    assert!(line["table"].as_str().unwrap().contains("metadata_queue_message_p"), "{line}");
}

#[tokio::test(flavor = "multi_thread")]
async fn failed_migration_names_the_script() {
    let database = database_with_pending_script().await;
    let rename = "ALTER TABLE queue.metadata_queue_kafka_transaction_offset RENAME TO renamed";
    sqlx::raw_sql(rename).execute(&mut database.connection().await).await.unwrap();
    let output = gateway(&["migrate", "--database-url", database.url()]).output().unwrap();
    assert_fails(&output, 1, "migration V020__waiting_offsets.sql, step 1 (ALTER TABLE");
}
