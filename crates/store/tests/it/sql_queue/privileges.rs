//! Grants and session settings of workers.

use testkit::TestDatabase;

use super::Session;

#[tokio::test]
async fn each_function_needs_only_its_own_grant() {
    let database = TestDatabase::new().await;
    let mut owner = Session::with_backlog(&database, 1, 10).await;
    owner.run(r#"SELECT q_create_topic('dlq.log', 1, '{"errors.deadletterqueue.group.enable": "true"}')"#).await;
    owner.configure(r#"{"errors.deadletterqueue.topic.name": "dlq.log"}"#).await;
    let role = format!("role_{}", uuid::Uuid::new_v4().simple());
    owner.run(&format!("CREATE ROLE {role}; GRANT USAGE ON SCHEMA queue TO {role}")).await;
    let mut worker = Session::new(&database).await;
    let settings = "SET search_path = ''; SET enable_indexscan = off; SET standard_conforming_strings = off; \
        SET DateStyle = 'German'; SET IntervalStyle = 'sql_standard'; SET bytea_output = 'escape'; SET array_nulls = off";
    worker.run(&format!("SET ROLE {role}; {settings}")).await;
    for call in [
        "receive('g', 'log')",
        "consume('c', 'log')",
        "ack(?)",
        "nack(?)",
        "reject(?, 'reason')",
        "extend(?, '1 hour')",
    ] {
        let function = call.split_once('(').unwrap().0;
        let call = format!("SELECT q_{}", call.replace('?', &format!("'{}'", owner.receive(1).await[0].receipt)));
        assert_eq!(worker.error(&call).await.0, "42501", "{call}");
        owner.run(&format!("GRANT EXECUTE ON FUNCTION q_{function} TO {role}")).await;
        worker.run(&call).await;
        owner.run(&format!("REVOKE EXECUTE ON FUNCTION q_{function} FROM {role}")).await;
    }
    owner.run(&format!("GRANT SELECT ON q_queues TO {role}")).await;
    assert_eq!(worker.counts().await, "4 4 0 1");
    assert_eq!(worker.error("SELECT q_kafka_queue_delete('g', NULL)").await.0, "42501");
}

#[tokio::test]
async fn a_receipt_of_another_type_is_rejected_without_running_its_cast() {
    let database = TestDatabase::new().await;
    let mut worker = Session::new(&database).await;
    let cast = "CREATE TYPE own AS ENUM ('x'); \
        CREATE FUNCTION own_text(own) RETURNS text LANGUAGE plpgsql IMMUTABLE AS $$ BEGIN RAISE 'the cast ran'; END $$; \
        CREATE CAST (own AS text) WITH FUNCTION own_text AS ASSIGNMENT";
    worker.run(cast).await;
    for call in ["ack(?)", "nack(?)", "reject(?)", "extend(?, '1 hour')"] {
        for receipt in ["'x'::own", "ARRAY['x'::own]"] {
            let (code, message) = worker.error(&format!("SELECT q_{}", call.replace('?', receipt))).await;
            assert_eq!(code, "22023", "{call} {message}");
        }
    }
}
