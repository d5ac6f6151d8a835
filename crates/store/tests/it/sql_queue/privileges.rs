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
    let settings = "SET search_path = ''; SET enable_indexscan = off; \
        SELECT set_config('standard_conforming_strings', 'off', false) WHERE current_setting('server_version_num')::int < 190000; \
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

#[tokio::test]
async fn a_restricted_role_can_use_only_its_topics_and_groups() {
    let database = TestDatabase::new().await;
    let mut owner = Session::with_backlog(&database, 1, 50).await;
    let [role, member, free] =
        ["role", "member", "free"].map(|name| format!("{name}_{}", uuid::Uuid::new_v4().simple()));
    owner
        .run(&format!("CREATE ROLE {role}; CREATE ROLE {member} IN ROLE {role}; CREATE ROLE {free} ROLE {member}"))
        .await;
    owner.run(&format!("GRANT USAGE ON SCHEMA queue TO {role}, {free}")).await;
    owner.run(&format!("GRANT EXECUTE ON ALL FUNCTIONS IN SCHEMA queue TO {role}, {free}")).await;
    let mut worker = Session::new(&database).await;
    for (call, has_group) in [
        ("receive('g', 'log')", true),
        ("consume('c', 'log')", true),
        ("jobs('g', 'log')", true),
        ("redrive('g')", true),
        ("ack(?)", true),
        ("nack(?, '1 hour')", true),
        ("snooze(?, '1 hour')", true),
        ("reject(?)", true),
        ("extend(?, '1 hour')", true),
        ("send_text('log', NULL, 'x')", false),
        ("send_batch_text('log', NULL, '{x}')", false),
        ("enqueue('log', '1')", false),
        ("cancel(#)", false),
        ("reschedule(#, now())", false),
        ("create_topic('log')", false),
        ("schedule('s', '@daily', 'log', '1')", false),
    ] {
        for (login, names, is_allowed) in [
            (format!("SET ROLE {role}"), "'{other}'", false),
            (format!("SET SESSION AUTHORIZATION {member}; SET ROLE {free}"), "'{other}'", false),
            (format!("SET ROLE {role}"), "NULL, '{other}'", !has_group),
            (format!("SET ROLE {free}"), "'{}', '{}'", true),
            (format!("SET ROLE {member}"), "'{log}', '{g,c}'", true),
            (format!("SET ROLE {role}"), "NULL", true),
        ] {
            owner.run(&format!("SELECT q_restrict_role('{role}', {names})")).await;
            let id = owner.text("SELECT q_enqueue('log', '1', run_at => now() + interval '1 hour')").await;
            let receipt = format!("'{}'", owner.receive(1).await[0].receipt);
            owner.send(1, "").await;
            worker.run(&format!("RESET SESSION AUTHORIZATION; {login}")).await;
            let outcome = worker.try_run(&format!("SELECT q_{}", call.replace('?', &receipt).replace('#', &id))).await;
            let code = outcome.err().map(|error| error.into_database_error().unwrap().code().unwrap().into_owned());
            assert_eq!(code.as_deref(), (!is_allowed).then_some("42501"), "{call} after {login} with {names}");
        }
    }
    assert_eq!(worker.error(&format!("SELECT q_restrict_role('{role}')")).await.0, "42501");
    assert_eq!(owner.error("SELECT q_restrict_role('missing', '{log}')").await.0, "42704");
    assert_eq!(owner.error("SELECT q_restrict_role(current_user, '{log}')").await.0, "22023");
}
