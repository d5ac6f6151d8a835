//! What `check` finds out about the server and the user's place in it.

use store::{Store, StoreConfig};
use testkit::TestDatabase;

use crate::run;

#[tokio::test]
async fn row_security_that_hides_rows_is_told() {
    let database = TestDatabase::new().await;
    let mut sql = database.connection().await;
    let role = format!("watched_{}", uuid::Uuid::new_v4().simple());
    run(
        &mut sql,
        &format!(
            "CREATE ROLE {role} LOGIN PASSWORD 'secret'; GRANT USAGE ON SCHEMA queue TO {role}; \
             GRANT SELECT ON ALL TABLES IN SCHEMA queue TO {role}"
        ),
    )
    .await;
    let store = Store::connect(StoreConfig::new(database.url_as(&role))).unwrap();
    let missing = async || store.schema.schema_status().await.unwrap().missing.join("; ");
    assert_eq!(missing().await, "");
    let (topic, message) = ("queue.metadata_queue_topic", "queue.metadata_queue_message");
    run(&mut sql, &format!("ALTER TABLE {topic} ENABLE ROW LEVEL SECURITY")).await;
    let told = missing().await;
    assert!(told.contains("row-level security hides rows") && told.contains(&role) && told.ends_with(topic), "{told}");
    run(&mut sql, &format!("CREATE POLICY a_part ON {topic} USING (topic_name LIKE 'a%')")).await;
    assert!(missing().await.ends_with(topic));
    run(&mut sql, &format!("CREATE POLICY every ON {topic} TO {role} USING (true)")).await;
    assert_eq!(missing().await, "", "all rows are seen");
    run(&mut sql, &format!("CREATE POLICY restricted ON {topic} AS RESTRICTIVE USING (id > 7)")).await;
    assert!(missing().await.ends_with(topic));
    run(&mut sql, &format!("ALTER TABLE {topic} DISABLE ROW LEVEL SECURITY")).await;

    run(&mut sql, &format!("CREATE POLICY every ON {message} USING (true)")).await;
    run(&mut sql, &format!("ALTER TABLE {message} ENABLE ROW LEVEL SECURITY")).await;
    assert!(missing().await.ends_with(message), "COPY is refused all the same");
    assert!(database.store().schema.schema_status().await.unwrap().missing.is_empty(), "a superuser sees all");
    run(&mut sql, &format!("ALTER ROLE {role} BYPASSRLS")).await;
    assert_eq!(missing().await, "");
    store.close().await;
    run(&mut sql, &format!("DROP OWNED BY {role}; DROP ROLE {role}")).await;
}

#[tokio::test]
async fn too_few_locks_for_the_time_partitions_are_told() {
    let database = TestDatabase::new().await;
    let notes = async |store: &Store| store.schema.schema_status().await.unwrap().notes;
    assert!(notes(database.store()).await.is_empty());
    let many = database.store_with(|config| config.postgres.db_max_connections = 10_000);
    let note = notes(&many).await.remove(0);
    assert!(note.contains("10000 connections that read 5 time partitions"), "{note}");
    let setting = "SELECT current_setting('max_locks_per_transaction')::bigint";
    let current = crate::number(&mut database.connection().await, setting).await;
    assert!(note.contains(&format!("raise max_locks_per_transaction from {current} to ")), "{note}");
}
