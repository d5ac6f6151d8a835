//! A capture makes no statement of the application fail, and changes none of their results.

use std::process::{Command, Stdio};

use sqlx::{Connection, PgConnection};
use testkit::{TestDatabase, TestGateway};
use uuid::Uuid;

use super::{Fixture, Sql, options, privileges::application};

const CAPTURE: &str = "SELECT @capture('t', 't', partitions => 1, name => 't');";

const MIGRATIONS: [&str; 22] = [
    "ALTER TABLE t ADD b int DEFAULT 0",
    "ALTER TABLE t ADD c text NOT NULL DEFAULT ''",
    "ALTER TABLE t ADD d uuid DEFAULT gen_random_uuid()",
    "ALTER TABLE t ADD e bigserial",
    "ALTER TABLE t ADD f int GENERATED ALWAYS AS (id * 2) STORED",
    "ALTER TABLE t DROP f",
    "ALTER TABLE t ALTER id TYPE bigint",
    "ALTER TABLE t ALTER c TYPE varchar(150)",
    "ALTER TABLE t ALTER b DROP DEFAULT, ALTER b TYPE text",
    "CREATE TYPE mood AS ENUM ('a'); ALTER TABLE t ADD g mood DEFAULT 'a'",
    "ALTER TYPE mood RENAME VALUE 'a' TO 'b'; ALTER TYPE mood RENAME TO state",
    "CREATE TYPE pair AS (x int); ALTER TABLE t ADD h pair DEFAULT ROW(1)",
    "ALTER TABLE t ALTER h DROP DEFAULT; ALTER TYPE pair ADD ATTRIBUTE y int",
    "CREATE DOMAIN amount AS int NOT NULL DEFAULT 1; ALTER TABLE t ADD i amount",
    "ALTER DOMAIN amount ADD CHECK (VALUE > 0)",
    "CREATE SCHEMA types; ALTER TYPE state SET SCHEMA types; ALTER SCHEMA types RENAME TO kinds",
    "DROP TYPE pair, kinds.state CASCADE",
    "ALTER TABLE t RENAME c TO j",
    "ALTER TABLE t DROP CONSTRAINT t_pkey, ADD PRIMARY KEY (id, part)",
    "ALTER TABLE t SET SCHEMA kinds; ALTER TABLE kinds.t SET SCHEMA public",
    "ALTER TABLE t ENABLE ROW LEVEL SECURITY",
    "ALTER TABLE t ADD k int NOT NULL DEFAULT 0 CHECK (k >= 0)",
];

#[tokio::test(flavor = "multi_thread")]
async fn every_kind_of_migration_succeeds_and_later_changes_are_published() {
    let table = "CREATE TABLE t (id int, part int DEFAULT 1, CONSTRAINT t_pkey PRIMARY KEY (part, id))";
    let partitions = " PARTITION BY LIST (part); CREATE TABLE p (part int NOT NULL, id int NOT NULL); \
        ALTER TABLE t ATTACH PARTITION p DEFAULT";
    for partitions in ["", partitions] {
        let mut test = Fixture::start(&format!("{table}{partitions}; {CAPTURE}")).await;
        test.sql.settle().await;
        let mut old = test.session().await;
        for (id, migration) in MIGRATIONS.iter().enumerate() {
            old.run("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1").await;
            test.sql.run(migration).await;
            old.run(&format!("INSERT INTO t (id) VALUES ({id}); COMMIT; DELETE FROM t")).await;
        }
        let operations = String::from_iter(test.events("t").await.iter().map(|event| &event[..1]));
        assert_eq!(operations, "cdt".repeat(MIGRATIONS.len()));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn lastval_returns_the_applications_own_value() {
    let (database, _, owner) = owned_by_a_role().await;
    let url = database.url_as(&owner);
    let gateway = TestGateway::start_on(database, |config| config.store.postgres.database_url = Some(url)).await;
    let mut test = Fixture::on(gateway, "").await;
    let (_, mut app) = application(&mut test).await;
    app.run(&format!("CREATE TABLE t (id int PRIMARY KEY GENERATED ALWAYS AS IDENTITY (START 500), v int); {CAPTURE}"))
        .await;
    test.sql.settle().await;
    for (statement, lastval) in [
        ("INSERT INTO t (v) VALUES (1)", "500"),
        ("INSERT INTO t (v) VALUES (2), (3)", "502"),
        ("UPDATE t SET v = 0", "502"),
        ("DELETE FROM t", "502"),
        ("TRUNCATE t", "502"),
    ] {
        app.run(statement).await;
        assert_eq!(app.text("lastval()").await, lastval, "{statement}");
    }
    assert_eq!(test.events("t").await.len(), 12);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_writer_continues_when_its_role_or_the_connector_schema_is_renamed() {
    let mut test = Fixture::start(&format!("CREATE TABLE t (id int PRIMARY KEY); {CAPTURE}")).await;
    let (role, _) = application(&mut test).await;
    test.sql.run(&format!("GRANT ALL ON t TO {role}")).await;
    test.sql.settle().await;
    let mut writer = test.session().await;
    writer.run(&format!("SET ROLE {role}; INSERT INTO t VALUES (1)")).await;
    test.sql.run(&format!("ALTER ROLE {role} RENAME TO {role}_2")).await;
    writer.run("INSERT INTO t VALUES (2)").await;
    test.sql.run("ALTER SCHEMA queue_connectors RENAME TO moved").await;
    writer.run(&format!("SET ROLE {role}_2; INSERT INTO t VALUES (3)")).await;
    test.sql.run("ALTER SCHEMA moved RENAME TO queue_connectors").await;
    assert_eq!(test.events("t").await, ["c {id:1}", "c {id:2}", "c {id:3}"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_administrator_without_superuser_rights_can_replace_a_captures_role() {
    let (database, mut sql, owner) = owned_by_a_role().await;
    let (old, new) = (format!("{owner}_old"), format!("{owner}_new"));
    sql.run(&format!(
        "CREATE ROLE {old} LOGIN PASSWORD 'secret' ROLE {owner}; CREATE ROLE {new} ROLE {owner}; \
         GRANT USAGE ON SCHEMA queue TO {old}, {new}; GRANT CREATE ON SCHEMA public TO {old}; \
         GRANT EXECUTE ON FUNCTION @register_capture TO {old}"
    ))
    .await;
    let mut app = Sql(PgConnection::connect(&database.url_as(&old)).await.unwrap());
    app.run(&format!("CREATE TABLE t (id int PRIMARY KEY); {CAPTURE}")).await;
    let url = database.url_as(&owner);
    let mut administrator = Sql(PgConnection::connect(&url).await.unwrap());
    let gateway = TestGateway::start_on(database, |config| config.store.postgres.database_url = Some(url)).await;
    let mut test = Fixture::on(gateway, "").await;
    test.sql.settle().await;
    administrator
        .run(&format!(
            "BEGIN; GRANT CREATE ON SCHEMA queue_connectors TO {new}; REASSIGN OWNED BY {old} TO {new}; \
             REVOKE CREATE ON SCHEMA queue_connectors FROM {new}; COMMIT"
        ))
        .await;
    test.sql
        .run(&format!("DROP OWNED BY {old}; DROP ROLE {old}; SET ROLE {new}; INSERT INTO t VALUES (1); RESET ROLE"))
        .await;
    assert_eq!(test.events("t").await, ["c {id:1}"]);
    assert_eq!(test.sql.text("role_id::regrole FROM @kafka_connector_access").await, new);
}

/// A database that a role without superuser rights has migrated, with a captured table of the superuser.
async fn owned_by_a_role() -> (TestDatabase, Sql, String) {
    let database = TestDatabase::empty().await;
    let owner = format!("owner_{}", Uuid::new_v4().simple());
    let mut sql = Sql(database.connection().await);
    let name = sql.text("current_database()").await;
    sql.run(&format!("CREATE ROLE {owner} LOGIN PASSWORD 'secret'; GRANT CREATE ON DATABASE {name} TO {owner}")).await;
    let store = database.store_with(|config| config.postgres.database_url = Some(database.url_as(&owner)));
    store.schema.migrate().await.unwrap();
    store.close().await;
    (database, sql, owner)
}

#[tokio::test(flavor = "multi_thread")]
async fn writes_succeed_and_the_capture_fails_if_changes_cannot_be_staged() {
    let (database, mut sql, owner) = owned_by_a_role().await;
    sql.run(&format!("CREATE TABLE t (id serial PRIMARY KEY); CREATE ROLE {owner}_2; {CAPTURE}")).await;
    let rls = |change| format!("ALTER TABLE @kafka_change {change} ROW LEVEL SECURITY");
    for (damage, repair) in [
        ("ALTER SCHEMA queue RENAME TO other".to_owned(), "ALTER SCHEMA other RENAME TO queue".to_owned()),
        (format!("ALTER SCHEMA queue OWNER TO {owner}_2"), format!("ALTER SCHEMA queue OWNER TO {owner}")),
        (
            format!("REVOKE ALL ON ALL TABLES IN SCHEMA queue FROM {owner}"),
            format!("GRANT ALL ON ALL TABLES IN SCHEMA queue TO {owner}"),
        ),
        (rls("ENABLE ROW LEVEL SECURITY, FORCE"), rls("DISABLE")),
    ] {
        sql.run("INSERT INTO t DEFAULT VALUES").await;
        sql.run(&damage).await;
        sql.run("INSERT INTO t DEFAULT VALUES; UPDATE t SET id = id; DELETE FROM t WHERE id = 0").await;
        assert_eq!(sql.text("lastval() = max(id) FROM t").await, "true");
        sql.run(&repair).await;
        assert!(sql.text("error FROM @connectors").await.contains("changes were missed"), "{damage}");
        sql.run(CAPTURE).await;
        assert_eq!(sql.text("state FROM @connectors").await, "snapshot", "{damage}");
    }

    // A script gives every table, view and sequence another owner, but no function.
    sql.run(&format!(
        "DO $$DECLARE r regclass; BEGIN FOR r IN SELECT oid FROM pg_class WHERE relnamespace = 'queue'::regnamespace \
            AND (relkind IN ('r', 'p', 'v') OR relkind = 'S' AND relname !~ '_id_seq$' OR relname ~ 'producer_id_seq') \
         LOOP EXECUTE format('ALTER TABLE %s OWNER TO {owner}_2', r); END LOOP; END$$; ALTER SCHEMA queue OWNER TO {owner}_2"
    ))
    .await;
    sql.run("INSERT INTO t DEFAULT VALUES").await;
    let mut test = Fixture::on(TestGateway::start_on(database, options).await, "").await;
    test.sql.wait_for_error("changes were missed").await;
    test.sql.run(CAPTURE).await;
    test.sql.settle().await;
    test.sql.run("INSERT INTO t VALUES (100)").await;
    let events = test.events("t").await;
    assert!(events.contains(&"r {id:9}".to_owned()) && events.last().unwrap() == "c {id:100}", "{events:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_gateway_restores_the_privilege_that_writers_need() {
    let mut test = Fixture::start(&format!("CREATE TABLE t (id int PRIMARY KEY); {CAPTURE}")).await;
    let (role, mut app) = application(&mut test).await;
    test.sql.settle().await;
    test.sql
        .run(&format!("GRANT ALL ON t TO {role}; REVOKE EXECUTE ON ALL FUNCTIONS IN SCHEMA queue FROM PUBLIC"))
        .await;
    app.run("INSERT INTO public.t VALUES (1)").await;
    test.sql.run("REVOKE EXECUTE ON ALL FUNCTIONS IN SCHEMA queue_connectors FROM PUBLIC").await;
    test.sql.wait("is_executable FROM @kafka_capture_function", "true").await;
    app.run("INSERT INTO public.t VALUES (2)").await;
    assert_eq!(test.events("t").await, ["c {id:1}", "c {id:2}"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn triggers_from_a_schema_only_dump_stage_nothing_and_are_reported() {
    let (source, copy) = (TestDatabase::new().await, TestDatabase::empty().await);
    let mut sql = Sql(source.connection().await);
    sql.run(&format!("CREATE TABLE t (id int PRIMARY KEY); {CAPTURE}")).await;
    let programs = sql.text("setting FROM pg_config WHERE name = 'BINDIR'").await;
    let mut dump = Command::new(format!("{programs}/pg_dump"));
    let dump = dump.args(["--schema-only", "--no-privileges", "--no-owner", source.url()]);
    let mut dump = dump.stdout(Stdio::piped()).spawn().unwrap();
    let mut load = Command::new(format!("{programs}/psql"));
    let load = load.args(["-X", "--set=ON_ERROR_STOP=1", copy.url()]).stdin(dump.stdout.take().unwrap());
    let load = load.output().unwrap();
    assert!(dump.wait().unwrap().success() && load.status.success(), "{load:?}");

    let mut sql = Sql(copy.connection().await);
    sql.run("INSERT INTO t VALUES (1)").await;
    sql.run("BEGIN ISOLATION LEVEL SERIALIZABLE; INSERT INTO t VALUES (2); COMMIT").await;
    let mut test = Fixture::on(TestGateway::start_on(copy, options).await, "INSERT INTO t VALUES (3)").await;
    assert_eq!(test.sql.text("count(*) FROM @kafka_change").await, "0");
    let store = test.gateway.database().store().clone();
    let findings = gateway::diagnostics::check_data(&store, &[]).await.unwrap();
    let expected = "t has capture triggers without a connector";
    assert!(findings.iter().any(|finding| finding.text.contains(expected)), "{findings:?}");

    sql.run("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1").await;
    test.sql.run(CAPTURE).await;
    test.sql.settle().await;
    sql.run("INSERT INTO t VALUES (4); COMMIT").await;
    assert_eq!(test.events("t").await, ["r {id:1}", "r {id:2}", "r {id:3}", "c {id:4}"]);
    assert_eq!(test.sql.text("count(*) FROM pg_trigger WHERE tgrelid = 't'::regclass").await, "4");
    assert!(store.connectors.trigger_problems().await.unwrap().is_empty());
}

#[tokio::test(flavor = "multi_thread")]
async fn outdated_triggers_are_replaced_as_the_captures_role_without_delaying_the_start() {
    let (database, mut sql, owner) = owned_by_a_role().await;
    let role = format!("{owner}_app");
    sql.run(&format!(
        "CREATE ROLE {role} LOGIN PASSWORD 'secret'; GRANT USAGE ON SCHEMA queue TO {role}; GRANT CREATE ON SCHEMA public TO {role}; \
         GRANT EXECUTE ON FUNCTION @register_capture TO {role}"
    ))
    .await;
    let mut app = Sql(PgConnection::connect(&database.url_as(&role)).await.unwrap());
    app.run(&format!(
        "CREATE TABLE t (id int PRIMARY KEY) PARTITION BY RANGE (id); CREATE TABLE low PARTITION OF t FOR VALUES FROM (0) TO (10); \
         CREATE TABLE high PARTITION OF t DEFAULT; {CAPTURE}"
    ))
    .await;
    let id = sql.text("id FROM @kafka_connector").await;
    for (event, arguments) in [("insert", "'c', NULL, NEW.*"), ("delete", "'d', OLD.*, NULL")] {
        let name = format!("\"0_metadata_queue_capture_{id}_{event}\"");
        sql.run(&format!(
            "CREATE OR REPLACE TRIGGER {name} AFTER {event} ON t FOR EACH ROW WHEN (queue_connectors.metadata_queue_stage_{id}({arguments})) \
             EXECUTE FUNCTION queue_connectors.metadata_queue_trigger_{id}(); ALTER TABLE t ENABLE ALWAYS TRIGGER {name}"
        ))
        .await;
    }
    sql.run(&format!("ALTER TABLE high DISABLE TRIGGER \"0_metadata_queue_capture_{id}_delete\"")).await;
    let states = "string_agg(tgenabled::text, '' ORDER BY tgrelid, tgname) FROM pg_trigger WHERE tgname LIKE '0%'";
    let before = sql.text(states).await;

    app.run("BEGIN; INSERT INTO t VALUES (1)").await;
    let url = database.url_as(&owner);
    let gateway = TestGateway::start_on(database, |config| config.store.postgres.database_url = Some(url)).await;
    let outdated = "count(outdated_table) FROM @kafka_capture_function";
    assert_eq!(sql.text(outdated).await, "1");
    app.run("COMMIT").await;
    sql.wait(outdated, "0").await;
    assert_eq!(sql.text(states).await, before);
    assert_eq!(sql.text(&format!("has_schema_privilege('{role}', 'queue_connectors', 'USAGE')")).await, "false");
    app.run("ALTER TABLE t ADD b int DEFAULT 0; INSERT INTO t VALUES (2)").await;
    let mut test = Fixture::on(gateway, "").await;
    test.sql.wait("backlog + (SELECT count(*) FROM @kafka_outbox) FROM @connectors", "0").await;
    assert!(test.published_events("t").contains(&"c {b:0,id:2}".to_owned()));
}

#[tokio::test(flavor = "multi_thread")]
async fn triggers_that_were_copied_to_another_table_publish_nothing_until_it_replaces_the_original() {
    let mut test = Fixture::start(&format!("CREATE TABLE t (id int PRIMARY KEY); {CAPTURE}")).await;
    test.sql.settle().await;
    let mut writer = test.session().await;
    test.sql
        .run(
            "CREATE SCHEMA tenant; CREATE TABLE tenant.t (LIKE t INCLUDING ALL); DO $$DECLARE g record; BEGIN \
             FOR g IN SELECT oid, tgname FROM pg_trigger WHERE tgrelid = 't'::regclass LOOP \
                EXECUTE replace(pg_get_triggerdef(g.oid), 'public.t', 'tenant.t'); END LOOP; END$$",
        )
        .await;
    for (id, isolation) in ["REPEATABLE READ", "READ COMMITTED"].iter().enumerate() {
        let writes = format!("INSERT INTO t VALUES ({id}); INSERT INTO tenant.t VALUES (9); DELETE FROM tenant.t");
        writer.run(&format!("BEGIN ISOLATION LEVEL {isolation}; {writes}; COMMIT")).await;
    }
    assert_eq!(test.events("t").await, ["c {id:0}", "c {id:1}"]);
    let problems = test.gateway.database().store().connectors.trigger_problems().await.unwrap();
    assert!(problems[0].description.starts_with("table tenant.t has copies of"), "{problems:?}");

    writer.run("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1").await;
    test.sql.run("DROP TABLE t; ALTER TABLE tenant.t SET SCHEMA public").await;
    writer.run("INSERT INTO t VALUES (2); COMMIT; INSERT INTO t VALUES (3)").await;
    test.sql.wait("(records, (SELECT count(*) FROM @kafka_outbox)) FROM @connectors", "(4,0)").await;
    assert_eq!(test.published_events("t")[2..], ["c {id:2}", "c {id:3}"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_table_that_is_renamed_after_a_restore_is_not_taken_for_a_copy() {
    let (_database, mut sql, owner) = owned_by_a_role().await;
    // A restored table has another OID.
    sql.run(&format!(
        "CREATE TABLE t (id int PRIMARY KEY); ALTER TABLE t OWNER TO {owner}; {CAPTURE} \
         UPDATE @kafka_connector SET table_id = 1; ALTER TABLE t RENAME TO renamed; INSERT INTO renamed VALUES (1)"
    ))
    .await;
    assert_eq!(sql.text("new_row FROM @kafka_change").await, "(1)");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_sink_yields_its_locks_instead_of_making_the_application_deadlock() {
    for timing in ["", "INITIALLY DEFERRED"] {
        // The batch's last row takes until the application has waited for half of deadlock_timeout.
        let mut test = Fixture::start(&format!(
            "CREATE TABLE parent (id int PRIMARY KEY); INSERT INTO parent VALUES (1); \
             CREATE TABLE t (id int PRIMARY KEY, parent int REFERENCES parent {timing}); CREATE SEQUENCE attempt; \
             CREATE FUNCTION delay() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN IF nextval('attempt') = 1 THEN \
                WHILE NOT EXISTS (SELECT FROM pg_locks WHERE relation = 't'::regclass \
                    AND database = (SELECT oid FROM pg_database WHERE datname = current_database()) \
                    AND waitstart < clock_timestamp() - interval '500 ms') LOOP PERFORM pg_sleep(0.01); END LOOP; \
             END IF; RETURN NEW; END$$; \
             CREATE TRIGGER delay BEFORE INSERT ON t FOR EACH ROW WHEN (NEW.id = 3) EXECUTE FUNCTION delay(); \
             SELECT @create_topic('t', 1); \
             SELECT @send_json('t', NULL, jsonb_build_object('id', id, 'parent', 1)) FROM generate_series(1, 3) id"
        ))
        .await;
        test.sql.wait("count(*) FROM @kafka_outbox", "0").await;
        test.sql.run("SELECT @sink('t', 't')").await;
        test.sql.wait("is_called FROM attempt", "true").await;
        test.sql.run("BEGIN; ALTER TABLE parent ADD a int; ALTER TABLE t ADD a int; COMMIT").await;
        test.sql.wait_for_rows("t", "(1,1,) (2,1,) (3,1,)").await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_sink_that_waits_for_a_row_holds_no_other_row() {
    let mut test = Fixture::start(
        "CREATE TABLE t (id int PRIMARY KEY, v int); INSERT INTO t VALUES (1, 0), (2, 0), (3, 0); \
         SELECT @create_topic('t', 1); SELECT @send_json('t', NULL, jsonb_build_object('id', id, 'v', 1)) FROM t",
    )
    .await;
    test.sql.wait("count(*) FROM @kafka_outbox", "0").await;
    let mut app = test.session().await;
    app.run("BEGIN; UPDATE t SET v = 9 WHERE id = 2").await;
    test.sql.run("SELECT @sink('t', 't')").await;
    test.sql.wait_for_rows("t", "(1,1) (2,0) (3,0)").await;
    app.run("SELECT FROM t WHERE id = 1 FOR UPDATE NOWAIT; COMMIT").await;
    test.sql.wait_for_rows("t", "(1,1) (2,1) (3,1)").await;
}
