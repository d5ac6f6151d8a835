//! The warning about unfinished records that retention removes.

use testkit::TestDatabase;

use crate::logged_server::Server;

#[tokio::test(flavor = "multi_thread")]
async fn expired_records_are_logged_with_their_group_and_topic() {
    let database = TestDatabase::new().await;
    let server = Server::start(&database, "info", &["--log-retention-check-interval-ms=100"]);
    server.read_until("serving");
    let mut sql = database.connection().await;
    for statement in [
        r#"SELECT queue.metadata_queue_create_topic('jobs', 1, '{"retention.ms": "1000"}')"#,
        "SELECT queue.metadata_queue_receive('workers', 'jobs')",
        "SELECT queue.metadata_queue_send_batch_text('jobs', NULL, ARRAY['a', 'b', 'c'])",
    ] {
        sqlx::raw_sql(statement).execute(&mut sql).await.unwrap();
    }
    let line = server.read_until("retention removed records that a queue had not finished").pop().unwrap();
    let fields = ["level", "group", "topic", "records"].map(|field| line[field].to_string().replace('"', ""));
    assert_eq!(fields, ["WARN", "workers", "jobs", "3"]);
}
