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
