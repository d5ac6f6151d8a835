//! `check` and `migrate` on a schema whose privileges have drifted.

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
