//! `check` and `migrate` on a schema whose objects or privileges have drifted.

use testkit::TestDatabase;

use crate::commands::{gateway, text};

#[tokio::test(flavor = "multi_thread")]
async fn check_fails_on_a_public_grant_until_migrate_revokes_it() {
    let database = TestDatabase::new().await;
    let grant = "GRANT EXECUTE ON FUNCTION queue.metadata_queue_send TO PUBLIC";
    sqlx::raw_sql(grant).execute(&mut database.connection().await).await.unwrap();
    for (command, code, expected) in [
        ("check", 1, "unsafe      PUBLIC can execute function \"queue\".metadata_queue_send("),
        ("migrate", 0, "repaired: PUBLIC can execute function"),
        ("check", 0, "usable"),
    ] {
        let output = gateway(&[command, "--database-url", database.url()]).output().unwrap();
        assert_eq!(output.status.code(), Some(code), "{output:?}");
        assert!(text(&output.stdout).lines().any(|line| line.starts_with(expected)), "{output:?}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn check_fails_on_a_dropped_function_or_table() {
    let database = TestDatabase::new().await;
    let mut sql = database.connection().await;
    for (drop, finding, migrate_code) in [
        ("DROP FUNCTION queue.metadata_queue_kafka_new_producer_id", "new_producer_id() is missing; run pgqueue", 0),
        ("DROP FUNCTION queue.metadata_queue_kafka_check_sequences", "check_sequences(", 0),
        ("DROP TABLE queue.metadata_queue_kafka_queue_state CASCADE", "queue_state is missing; restore it", 1),
    ] {
        sqlx::raw_sql(drop).execute(&mut sql).await.unwrap();
        let run = |command| gateway(&[command, "--database-url", database.url()]).output().unwrap();
        let output = run("check");
        assert_eq!(output.status.code(), Some(1), "{output:?}");
        let is_finding = |line: &str| line.starts_with("unsafe") && line.contains(finding);
        assert!(text(&output.stdout).lines().any(is_finding), "{output:?}");
        assert_eq!(
            [run("migrate"), run("check")].map(|output| output.status.code()),
            [Some(migrate_code); 2],
            "{drop}"
        );
    }
}
