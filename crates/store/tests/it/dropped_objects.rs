//! Dropped and altered objects. They come from the system catalog, so the objects of new migrations are covered too.

use sqlx::PgConnection;
use store::Drift;
use testkit::TestDatabase;

use crate::{migrate::migrate, run, texts};

/// DataHub may own `apply_retention`. The short names are tested in public_api.rs.
const FUNCTIONS: &str = "pg_proc WHERE pronamespace = 'queue'::regnamespace AND proname <> 'metadata_queue_apply_retention' \
    AND prosrc NOT LIKE '/* short name %'";
const OWN_TABLES: &str = "SELECT oid FROM pg_class WHERE relkind IN ('r', 'p') AND NOT relispartition \
    AND relname LIKE 'metadata_queue_kafka%' AND relname <> 'metadata_queue_kafka_migration'";

async fn definitions(sql: &mut PgConnection) -> Vec<String> {
    let query = format!(
        "SELECT concat(pg_get_functiondef(oid), has_function_privilege('public', oid, 'EXECUTE')) FROM {FUNCTIONS} \
         UNION SELECT concat(pg_get_triggerdef(oid), tgenabled) FROM pg_trigger WHERE NOT tgisinternal AND tgname !~ 'ignore_row' \
         UNION SELECT concat(tgname, tgenabled) FROM pg_trigger WHERE tgisinternal \
         UNION SELECT definition FROM pg_views WHERE schemaname = 'queue' \
         UNION SELECT indexdef FROM pg_indexes WHERE schemaname = 'queue' ORDER BY 1"
    );
    texts(sql, &query).await
}

/// Runs the statements that `query` returns. Returns their number and the drift.
async fn change(database: &TestDatabase, query: &str) -> (usize, Vec<Drift>) {
    let mut sql = database.connection().await;
    let statements = texts(&mut sql, query).await;
    assert!(!statements.is_empty(), "{query}");
    run(&mut sql, &statements.join(";")).await;
    (statements.len(), database.store().schema.find_drift().await.unwrap())
}

#[tokio::test]
async fn every_function_index_and_trigger_is_restored() {
    let database = TestDatabase::new().await;
    let mut sql = database.connection().await;
    let expected = definitions(&mut sql).await;
    for query in [
        format!("SELECT format('DROP FUNCTION IF EXISTS %s CASCADE', oid::regprocedure) FROM {FUNCTIONS}"),
        format!(
            "SELECT 'SET check_function_bodies = off; ' || replace(pg_get_functiondef(oid), prosrc, 'BEGIN END') \
               FROM {FUNCTIONS}"
        ),
        format!(
            "SELECT format('ALTER FUNCTION %s IMMUTABLE', oid::regprocedure) FROM {FUNCTIONS} AND provolatile <> 'i'"
        ),
        format!("SELECT format('ALTER FUNCTION %s STRICT', oid::regprocedure) FROM {FUNCTIONS} AND NOT proisstrict"),
        format!(
            "SELECT format('ALTER FUNCTION %s RESET ALL', oid::regprocedure) FROM {FUNCTIONS} AND proconfig IS NOT NULL"
        ),
        format!(
            "SELECT format('DROP INDEX %s', indexrelid::regclass) FROM pg_index WHERE indrelid IN ({OWN_TABLES}) \
                AND indexrelid NOT IN (SELECT conindid FROM pg_constraint) AND indexrelid::regclass::text !~ 'order_entry'"
        ),
        "SELECT 'ALTER TABLE queue.metadata_queue_topic DISABLE TRIGGER ALL'".to_owned(),
        "SELECT 'CREATE OR REPLACE TRIGGER metadata_queue_kafka_note_deleted_topic AFTER DELETE ON \
         queue.metadata_queue_topic FOR EACH ROW EXECUTE FUNCTION suppress_redundant_updates_trigger()'"
            .to_owned(),
    ] {
        let (count, found) = change(&database, &query).await;
        assert!(found.len() >= count, "{query}: {} of {count}", found.len());
        assert_eq!(migrate(database.store()).await.drift.remaining, [], "{query}");
        let restored = definitions(&mut sql).await;
        assert_eq!(expected.iter().find(|object| !restored.contains(object)), None, "{query}");
    }
}

#[tokio::test]
async fn every_lost_table_column_and_key_is_reported() {
    let columns = format!("pg_attribute WHERE attrelid IN ({OWN_TABLES}) AND attnum > 0 AND NOT attisdropped");
    let alter = |action: &str, condition: &str| {
        format!("SELECT format('ALTER TABLE %s {action}', attrelid::regclass, attname) FROM {columns} AND {condition}")
    };
    let drop_constraints = |condition: &str| {
        format!(
            "SELECT format('ALTER TABLE %s DROP CONSTRAINT %I CASCADE', conrelid::regclass, conname) FROM pg_constraint \
              WHERE connamespace = 'queue'::regnamespace AND conparentid = 0 AND {condition}"
        )
    };
    let one = |statement: &str| format!("SELECT $${}$$", statement.replace('@', "queue.metadata_queue_"));
    for (query, words) in [
        (
            format!(
                "SELECT format('DROP TABLE IF EXISTS %s CASCADE', oid::regclass) FROM ({OWN_TABLES} OR relname ~ 'order_[01]$') t"
            ),
            "is missing; restore",
        ),
        (one("DROP SEQUENCE @kafka_producer_id_seq"), "sequence"),
        (alter("DROP COLUMN %I CASCADE", "attname <> 'slot'"), "is missing; restore its definition"),
        (one("ALTER TABLE @message DROP COLUMN kafka_deliver_at CASCADE"), "column kafka_deliver_at"),
        (alter("ALTER %I DROP DEFAULT", "atthasdef"), "has no default"),
        (
            alter(
                "ALTER %I SET NOT NULL",
                "NOT attnotnull AND attrelid::regclass::text !~ 'cluster|slot|origin|identity'",
            ),
            "is NOT NULL",
        ),
        (one("ALTER TABLE @kafka_transaction ALTER producer_id TYPE int"), "has type integer"),
        (one("ALTER TABLE @topic ADD COLUMN team text NOT NULL"), "additional NOT NULL column team"),
        (drop_constraints("contype IN ('p', 'u') AND conname !~ 'migration'"), "has lost a unique key"),
        (drop_constraints("confdeltype = 'c'"), "has lost its foreign key"),
        (one("ALTER TABLE @message ADD CHECK (priority BETWEEN 0 AND 9)"), "rejects priority -1"),
        (
            one("CREATE FUNCTION skip() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NULL; END'; \
                 CREATE TRIGGER skip BEFORE INSERT ON @message FOR EACH ROW EXECUTE FUNCTION skip()"),
            "discards acknowledged rows",
        ),
        (one("CREATE RULE skip AS ON INSERT TO @consumer_offset DO INSTEAD NOTHING"), "rule skip"),
        (
            one("CREATE PUBLICATION p FOR ALL TABLES; ALTER TABLE @consumer_offset REPLICA IDENTITY NOTHING"),
            "without a replica identity",
        ),
        (one("DELETE FROM @kafka_coordinator_slot WHERE slot = 7"), "rows of table"),
        (one("DELETE FROM @kafka_cluster"), "rows of table"),
    ] {
        let database = TestDatabase::new().await;
        let (count, found) = change(&database, &query).await;
        let is_match = |drift: &&Drift| drift.is_unsafe && drift.repair.is_none() && drift.description.contains(words);
        assert_eq!(found.iter().filter(is_match).count(), count, "{query}: {found:#?}");
    }
}
