//! Privileges and their repair. The objects come from the system catalog, so new functions and triggers are covered too.

use sqlx::{AssertSqlSafe, PgConnection};
use store::{SchemaProfile, Store, StoreConfig};
use testkit::TestDatabase;

use crate::{migrate::migrate, number, records::Log, run, texts};

const FUNCTIONS: &str = "pg_proc WHERE pronamespace = 'queue'::regnamespace";
const TRIGGERS: &str = "pg_trigger WHERE NOT tgisinternal AND tgparentid = 0 AND tgname !~ 'ignore_row'";

async fn create_role(sql: &mut PgConnection) -> String {
    let role = format!("role_{}", uuid::Uuid::new_v4().simple());
    run(sql, &format!("CREATE ROLE {role} LOGIN PASSWORD 'secret'; GRANT USAGE ON SCHEMA queue TO {role}")).await;
    role
}

async fn functions_where(sql: &mut PgConnection, condition: &str) -> Vec<String> {
    texts(sql, &format!("SELECT oid::regprocedure::text FROM {FUNCTIONS} AND {condition} ORDER BY 1")).await
}

/// The security attributes of every function, trigger and table.
async fn attributes(sql: &mut PgConnection) -> Vec<String> {
    let query = format!(
        "SELECT concat_ws(' ', oid::regprocedure, prosecdef, ARRAY(SELECT unnest(proconfig) ORDER BY 1), \
                ARRAY(SELECT unnest(coalesce(proacl, acldefault('f', proowner)))::text ORDER BY 1)) FROM {FUNCTIONS} \
         UNION SELECT concat_ws(' ', pg_get_triggerdef(oid), tgenabled) FROM {TRIGGERS} \
         UNION SELECT concat_ws(' ', relname, coalesce(relacl, acldefault('r', relowner))) FROM pg_class \
                WHERE relnamespace = 'queue'::regnamespace AND relkind IN ('r', 'p') AND NOT relispartition ORDER BY 1"
    );
    texts(sql, &query).await
}

#[tokio::test]
async fn the_scripts_restrict_every_definer_function() {
    let database = TestDatabase::empty().await;
    let mut sql = database.connection().await;
    let report = migrate(database.store()).await.drift;
    assert!(report.repaired.is_empty() && report.remaining.is_empty(), "{report:#?}");
    assert!(functions_where(&mut sql, "prosecdef").await.len() >= 8);
    for flaw in [
        "has_function_privilege('public', oid, 'EXECUTE')",
        "'search_path=pg_catalog, pg_temp' <> ALL (coalesce(proconfig, '{}'))",
    ] {
        assert_eq!(functions_where(&mut sql, &format!("prosecdef AND {flaw}")).await, [""; 0], "{flaw}");
    }
}

#[tokio::test]
async fn every_definer_trigger_function_rejects_another_table() {
    let database = TestDatabase::new().await;
    let mut sql = database.connection().await;
    let functions = functions_where(&mut sql, "prosecdef AND prorettype = 'trigger'::regtype").await;
    assert!(functions.len() >= 6);
    let mut unguarded = Vec::new();
    for function in functions {
        // The other table has the name of the real one, and the trigger fires on the real event.
        let attach = format!(
            "SELECT format('CREATE TEMP TABLE %1$I (id bigint); INSERT INTO %1$I VALUES (1); \
                 CREATE TRIGGER other AFTER %2$s ON %1$I FOR EACH %3$s EXECUTE FUNCTION {function}; ' || e.statement, \
                 c.relname, split_part(e.statement, ' ', 1), CASE t.tgtype & 1 WHEN 1 THEN 'ROW' ELSE 'STATEMENT' END) \
               FROM pg_trigger t JOIN pg_class c ON c.oid = t.tgrelid \
               JOIN (VALUES (4, 'INSERT INTO %1$I VALUES (1)'), (8, 'DELETE FROM %1$I'), (16, 'UPDATE %1$I SET id = 1'), \
                            (32, 'TRUNCATE %1$I')) e(bit, statement) ON t.tgtype & e.bit <> 0 \
              WHERE t.tgfoid = '{function}'::regprocedure AND t.tgparentid = 0"
        );
        let attempts = texts(&mut sql, &attach).await;
        assert!(!attempts.is_empty(), "{function} has no trigger");
        for attempt in attempts {
            let error = sqlx::raw_sql(AssertSqlSafe(format!("BEGIN; {attempt}"))).execute(&mut sql).await.err();
            run(&mut sql, "ROLLBACK").await;
            // Only a RAISE counts, not a failure on a missing column.
            let error = error.and_then(sqlx::Error::into_database_error);
            let error = error.map(|error| error.downcast::<sqlx::postgres::PgDatabaseError>());
            if error.is_none_or(|error| error.routine() != Some("exec_stmt_raise")) {
                unguarded.push(function.clone());
            }
        }
    }
    assert_eq!(unguarded, [""; 0]);
}

#[tokio::test]
async fn drift_of_every_object_is_found_and_repaired() {
    // DataHub may own apply_retention.
    let functions = format!("{FUNCTIONS} AND proname <> 'metadata_queue_apply_retention'");
    let restricted = format!("{functions} AND prosecdef AND NOT has_function_privilege('public', oid, 'EXECUTE')");
    let with_path = format!("{functions} AND proconfig::text LIKE '%search_path%'");
    let always = format!("{TRIGGERS} AND tgenabled = 'A'");
    let tables = "pg_class WHERE relkind = 'r' AND relname LIKE 'metadata_queue_kafka%'";
    let changes: [(&str, &str); 9] = [
        ("'GRANT EXECUTE ON FUNCTION %s TO PUBLIC', oid::regprocedure", &restricted),
        (
            "'ALTER FUNCTION %s SECURITY %s', oid::regprocedure, (ARRAY['DEFINER', 'INVOKER'])[prosecdef::int + 1]",
            &functions,
        ),
        ("'ALTER FUNCTION %s RESET search_path', oid::regprocedure", &with_path),
        ("'ALTER FUNCTION %s SET search_path = public', oid::regprocedure", &with_path),
        ("'ALTER TABLE %s DISABLE TRIGGER %I', tgrelid::regclass, tgname", TRIGGERS),
        ("'ALTER TABLE %s ENABLE REPLICA TRIGGER %I', tgrelid::regclass, tgname", TRIGGERS),
        ("'ALTER TABLE %s ENABLE TRIGGER %I', tgrelid::regclass, tgname", &always),
        ("'DROP TRIGGER %I ON %s', tgname, tgrelid::regclass", TRIGGERS),
        ("'GRANT INSERT, TRIGGER ON %s TO PUBLIC', oid::regclass", tables),
    ];
    for profile in [SchemaProfile::Lean, SchemaProfile::Datahub] {
        let database = TestDatabase::with_profile(profile).await;
        let mut sql = database.connection().await;
        let expected = attributes(&mut sql).await;
        for (change, objects) in changes {
            let statements = texts(&mut sql, &format!("SELECT format({change}) FROM {objects}")).await;
            assert!(!statements.is_empty(), "{change}");
            run(&mut sql, &statements.join(";")).await;
            let found = database.store().schema.find_drift().await.unwrap();
            assert_eq!(migrate(database.store()).await.drift.repaired, found);
            let repaired = attributes(&mut sql).await;
            let different: Vec<_> = expected.iter().filter(|object| !repaired.contains(object)).collect();
            assert!(different.is_empty(), "{change}: {different:#?}");
            assert_eq!(found.iter().filter(|drift| drift.is_unsafe).count(), statements.len(), "{change}");
        }
    }
}

#[tokio::test]
async fn an_upgrade_gives_the_member_table_the_privileges_of_the_group_table() {
    let database = TestDatabase::new().await;
    let mut sql = database.connection().await;
    let role = create_role(&mut sql).await;
    let before_v024 = format!(
        "DROP TABLE queue.metadata_queue_kafka_group_member;
         DELETE FROM queue.metadata_queue_kafka_migration m WHERE m::text LIKE '%V024\\_%';
         GRANT SELECT, INSERT, DELETE, TRUNCATE ON queue.metadata_queue_kafka_group TO {role}"
    );
    run(&mut sql, &before_v024).await;
    migrate(database.store()).await;
    let granted = format!(
        "SELECT privilege_type::text FROM information_schema.table_privileges \
          WHERE table_name = 'metadata_queue_kafka_group_member' AND grantee = '{role}' ORDER BY 1"
    );
    assert_eq!(texts(&mut sql, &granted).await, ["DELETE", "INSERT", "SELECT"]);
}

#[tokio::test]
async fn a_repair_keeps_deliberate_grants_and_other_programs_objects() {
    let database = TestDatabase::new().await;
    let mut sql = database.connection().await;
    let role = create_role(&mut sql).await;
    let deliberate = format!(
        "GRANT EXECUTE ON FUNCTION queue.metadata_queue_send, queue.metadata_queue_kafka_add_time_partition TO {role};
         GRANT ALL ON ALL TABLES IN SCHEMA queue TO {role};
         GRANT ALL ON queue.metadata_queue_message TO PUBLIC;
         GRANT SELECT ON queue.metadata_queue_kafka_group TO PUBLIC;
         REVOKE EXECUTE ON FUNCTION queue.metadata_queue_records FROM PUBLIC;
         CREATE FUNCTION queue.metadata_queue_send(int) RETURNS int LANGUAGE sql SECURITY DEFINER AS 'SELECT 1';
         CREATE FUNCTION queue.metadata_queue_kafka_audit() RETURNS trigger LANGUAGE plpgsql SECURITY DEFINER AS 'BEGIN END';
         CREATE TRIGGER audit AFTER DELETE ON queue.metadata_queue_topic EXECUTE FUNCTION queue.metadata_queue_kafka_audit();
         ALTER TABLE queue.metadata_queue_topic DISABLE TRIGGER audit;
         CREATE TABLE \"Other; table\" (id bigint)"
    );
    run(&mut sql, &deliberate).await;
    let expected = attributes(&mut sql).await;
    let function = "queue.metadata_queue_kafka_note_deleted_topic()";
    let drift = format!(
        "GRANT EXECUTE ON FUNCTION {function} TO PUBLIC, {role};
         GRANT SELECT ON queue.metadata_queue_kafka_scram_credential TO PUBLIC;
         CREATE TRIGGER \"Other; trigger\" AFTER DELETE ON \"Other; table\" FOR EACH ROW EXECUTE FUNCTION {function}"
    );
    run(&mut sql, &drift).await;

    let not_owner = Store::connect(StoreConfig::new(database.url_as(&role))).unwrap();
    let report = migrate(&not_owner).await.drift;
    assert_eq!((report.repaired.len(), report.remaining.len()), (0, 4), "{report:#?}");
    not_owner.close().await;
    assert_eq!(migrate(database.store()).await.drift.repaired, report.remaining);
    assert_eq!(attributes(&mut sql).await, expected);
    run(&mut sql, &format!("DROP OWNED BY {role}; DROP ROLE {role}")).await;
}

#[tokio::test]
async fn quoted_identifiers_and_a_second_installation_are_not_drift() {
    let database = TestDatabase::new().await;
    let quote =
        "DO $$BEGIN EXECUTE format('ALTER DATABASE %I SET quote_all_identifiers = on', current_database()); END$$";
    run(&mut database.connection().await, quote).await;
    let second = database.store_with(|config| config.postgres.table_prefix = "metadata_queue_kafka_two".to_owned());
    for store in [&second, database.store()] {
        let report = migrate(store).await.drift;
        assert!(report.repaired.is_empty() && report.remaining.is_empty(), "{report:#?}");
    }
}

#[tokio::test]
async fn lost_grants_are_reported_with_the_statements_that_restore_them() {
    let database = TestDatabase::new().await;
    let mut sql = database.connection().await;
    let role = create_role(&mut sql).await;
    let grants = format!(
        "GRANT ALL ON ALL TABLES IN SCHEMA queue TO {role}; GRANT SELECT ON ALL SEQUENCES IN SCHEMA queue TO {role};
         GRANT EXECUTE ON FUNCTION queue.metadata_queue_send TO {role};
         REVOKE DELETE ON queue.metadata_queue_kafka_outbox FROM {role};
         REVOKE EXECUTE ON ALL FUNCTIONS IN SCHEMA queue FROM PUBLIC"
    );
    run(&mut sql, &grants).await;
    assert_eq!(migrate(database.store()).await.drift.repaired.len(), 2, "send_json and send_text");
    let log = Log::without_writers(&database, 1).await;
    run(&mut sql, &format!("SET ROLE {role}; SELECT queue.metadata_queue_send_json('log', 'key', '1')")).await;

    let serving = Store::connect(StoreConfig::new(database.url_as(&role))).unwrap();
    assert!(serving.log.append_sent().await.is_err());
    let missing = serving.schema.missing_grants().await.unwrap();
    run(&mut sql, &format!("RESET ROLE; {}", missing.join(";"))).await;
    assert_eq!(serving.schema.missing_grants().await.unwrap(), [""; 0]);
    serving.log.append_sent().await.unwrap();
    assert_eq!(log.values(0).await, ["1"]);
    serving.close().await;
    run(&mut sql, &format!("DROP OWNED BY {role}; DROP ROLE {role}")).await;
}

#[tokio::test]
async fn the_upgrade_takes_a_live_topic_off_the_deletion_list() {
    let database = TestDatabase::new().await;
    let log = Log::without_writers(&database, 1).await;
    let mut sql = database.connection().await;
    let list = "queue.metadata_queue_kafka_deleted_topic";
    run(&mut sql, &format!("INSERT INTO {list} (topic_id) VALUES ({}), (1000)", log.topic_id)).await;
    run(&mut sql, "DELETE FROM queue.metadata_queue_kafka_migration WHERE script = 'R__privileges.sql'").await;
    migrate(database.store()).await;
    assert_eq!(number(&mut sql, &format!("SELECT min(topic_id) FROM {list}")).await, 1000);
}

#[tokio::test]
async fn the_schema_of_a_newer_gateway_is_not_repaired() {
    let database = TestDatabase::new().await;
    let mut sql = database.connection().await;
    run(&mut sql, "INSERT INTO queue.metadata_queue_kafka_migration VALUES ('V_functions_900', '')").await;
    run(&mut sql, "ALTER FUNCTION queue.metadata_queue_records SECURITY DEFINER").await;
    let expected = attributes(&mut sql).await;
    migrate(database.store()).await;
    assert_eq!(attributes(&mut sql).await, expected);
}

#[tokio::test]
async fn public_privileges_on_columns_and_the_producer_id_sequence_are_revoked() {
    let database = TestDatabase::new().await;
    let mut sql = database.connection().await;
    let grants = "GRANT UPDATE (next_seq) ON queue.metadata_queue_kafka_partition TO PUBLIC;
        GRANT ALL ON queue.metadata_queue_kafka_producer_id_seq TO PUBLIC";
    run(&mut sql, grants).await;
    assert_eq!(migrate(database.store()).await.drift.repaired.iter().filter(|drift| drift.is_unsafe).count(), 2);
    let remaining =
        "SELECT count(*) WHERE has_any_column_privilege('public', 'queue.metadata_queue_kafka_partition', 'UPDATE')
        OR has_sequence_privilege('public', 'queue.metadata_queue_kafka_producer_id_seq', 'UPDATE')";
    assert_eq!(number(&mut sql, remaining).await, 0);
}

/// An installation whose owner is not a superuser, in a database that withholds two default privileges.
async fn hardened_installation(database: &TestDatabase) -> Store {
    let mut sql = database.connection().await;
    run(&mut sql, "CREATE SCHEMA queue; REVOKE SELECT ON pg_database FROM PUBLIC").await;
    let owner = create_role(&mut sql).await;
    run(&mut sql, &format!("ALTER SCHEMA queue OWNER TO {owner}")).await;
    run(&mut sql, &format!("ALTER DEFAULT PRIVILEGES FOR ROLE {owner} REVOKE EXECUTE ON FUNCTIONS FROM PUBLIC")).await;
    let store = Store::connect(StoreConfig::new(database.url_as(&owner))).unwrap();
    migrate(&store).await;
    store
}

/// The next migration creates the recovery functions, as an upgrade from V020 does.
const UNDO_RECOVERY: &str =
    "DROP FUNCTION queue.metadata_queue_kafka_recover, queue.metadata_queue_kafka_epoch_end_offset;
    DELETE FROM queue.metadata_queue_kafka_migration WHERE script IN ('R__kafka_recovery.sql', 'R__privileges.sql')";

#[tokio::test]
async fn a_serving_role_can_use_the_functions_that_an_upgrade_adds() {
    let database = TestDatabase::empty().await;
    let owner = hardened_installation(&database).await;
    let mut sql = database.connection().await;
    let role = create_role(&mut sql).await;
    let grants = format!(
        "GRANT pg_read_all_data, pg_write_all_data TO {role}; GRANT USAGE ON ALL SEQUENCES IN SCHEMA queue TO {role};
         GRANT EXECUTE ON ALL FUNCTIONS IN SCHEMA queue TO {role}; {UNDO_RECOVERY}"
    );
    run(&mut sql, &grants).await;
    migrate(&owner).await;
    let serving = Store::connect(StoreConfig::new(database.url_as(&role))).unwrap();
    assert_eq!(serving.schema.missing_grants().await.unwrap(), [""; 0]);
    let log = Log::without_writers(&database, 1).await;
    assert_eq!(serving.log.ends(&[log.key(0)]).await.unwrap().len(), 1);
}

#[tokio::test]
async fn a_migration_by_a_superuser_leaves_all_objects_with_their_owner() {
    let database = TestDatabase::empty().await;
    let owner = hardened_installation(&database).await;
    let mut sql = database.connection().await;
    run(&mut sql, &format!("{UNDO_RECOVERY}; ALTER TABLE queue.metadata_queue_kafka_epoch OWNER TO CURRENT_USER"))
        .await;
    migrate(database.store()).await;
    assert_eq!(owner.schema.missing_grants().await.unwrap(), [""; 0]);
    assert_eq!(functions_where(&mut sql, "proowner = current_user::regrole").await, [""; 0]);
}
