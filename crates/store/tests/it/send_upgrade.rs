//! An upgrade replaces the send functions of earlier releases, which had five parameters.

use sqlx::PgConnection;
use testkit::TestDatabase;

use crate::{migrate::migrate, outbox::empty, records::Log, run, send_batch::error_code, texts};

const RERUN: &str = "DELETE FROM queue.metadata_queue_kafka_migration WHERE script = 'R__send.sql'";

/// Installs the earlier signatures and returns a role that may send.
async fn downgrade(sql: &mut PgConnection) -> String {
    for (name, value, security) in
        [("", "bytea", "DEFINER"), ("_text", "text", "INVOKER"), ("_json", "jsonb", "INVOKER")]
    {
        let replace = format!(
            r#"DROP FUNCTION queue.metadata_queue_send{name};
               CREATE FUNCTION queue.metadata_queue_send{name}(
                   topic text, key text, value {value}, headers jsonb DEFAULT NULL, "partition" int DEFAULT NULL)
               RETURNS void LANGUAGE plpgsql SECURITY {security} AS $$BEGIN RAISE 'the old function was called'; END$$"#
        );
        run(sql, &replace).await;
    }
    let role = format!("application_{}", uuid::Uuid::new_v4().simple());
    let grants = format!(
        "CREATE ROLE {role}; GRANT USAGE ON SCHEMA queue TO {role}; {RERUN};
         REVOKE EXECUTE ON FUNCTION queue.metadata_queue_send FROM PUBLIC;
         GRANT EXECUTE ON FUNCTION queue.metadata_queue_send TO {role} WITH GRANT OPTION"
    );
    run(sql, &grants).await;
    role
}

async fn privileges(sql: &mut PgConnection) -> Vec<String> {
    let query = "SELECT concat_ws(' ', proname, proowner::regrole, \
            ARRAY(SELECT unnest(coalesce(proacl, acldefault('f', proowner)))::text ORDER BY 1)) \
        FROM pg_proc WHERE proname ~ '^metadata_queue_send(?!_batch)' ORDER BY proname";
    texts(sql, query).await
}

#[tokio::test(flavor = "multi_thread")]
async fn the_new_functions_take_over_the_names_owners_and_grants() {
    let database = TestDatabase::new().await;
    let log = Log::create(&database, 1).await;
    let mut sql = database.connection().await;
    let role = downgrade(&mut sql).await;
    let customize = format!(
        "REVOKE EXECUTE ON FUNCTION queue.metadata_queue_send_text FROM PUBLIC;
         ALTER FUNCTION queue.metadata_queue_send_text OWNER TO {role};
         ALTER DEFAULT PRIVILEGES GRANT EXECUTE ON FUNCTIONS TO pg_monitor"
    );
    run(&mut sql, &customize).await;
    let before = privileges(&mut sql).await;
    migrate(database.store()).await;
    assert_eq!(privileges(&mut sql).await, before);

    run(&mut sql, &format!("SET ROLE {role}; SELECT queue.metadata_queue_send_text('log', 'k', 'v', priority => 1)"))
        .await;
    run(&mut sql, &format!("RESET ROLE; DROP OWNED BY {role}; DROP ROLE {role}")).await;
    empty(&log).await;
    assert_eq!(log.values(0).await, ["v"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn dependent_objects_keep_working_under_the_grant_on_send() {
    let database = TestDatabase::new().await;
    let log = Log::create(&database, 1).await;
    let mut sql = database.connection().await;
    let role = downgrade(&mut sql).await;
    let dependent = "CREATE FUNCTION public.publish() RETURNS void BEGIN ATOMIC
        SELECT queue.metadata_queue_send('log', 'k', 'a'); SELECT queue.metadata_queue_send_json('log', 'k', '1'); END";
    run(&mut sql, dependent).await;
    for _ in 0..2 {
        run(&mut sql, RERUN).await;
        let drift = migrate(database.store()).await.drift;
        assert!(drift.repaired.is_empty() && drift.remaining.is_empty(), "{drift:?}");
        run(&mut sql, &format!("SET ROLE {role}; SELECT public.publish(); RESET ROLE")).await;
    }
    run(&mut sql, &format!("REVOKE EXECUTE ON FUNCTION queue.metadata_queue_send FROM {role}; SET ROLE {role}")).await;
    assert_eq!(error_code(&mut sql, "SELECT public.publish()").await, "42501");
    run(&mut sql, &format!("RESET ROLE; DROP OWNED BY {role}; DROP ROLE {role}")).await;
    empty(&log).await;
    assert_eq!(log.values(0).await, ["a", "1", "a", "1"]);
}
