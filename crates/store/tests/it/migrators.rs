//! Migrations that wait, are interrupted, or refuse.

use std::time::Duration;

use sqlx::{Connection, PgConnection};
use store::{Store, StoreConfig, StoreError};
use testkit::{LONG_WAIT, PATIENCE, TestDatabase, wait_for_lock_waiters, wait_for_sql, wait_until};
use tokio::time::timeout;

use crate::{
    ADVISORY_LOCKS,
    migrate::{DATAHUB_MADE, SCRIPTS, datahub_made, migrate, refusal, store_that_migrates_within},
    number, run, texts,
};

#[tokio::test]
async fn a_long_reader_delays_the_migration_but_not_the_other_clients() {
    let (database, mut sql) = datahub_made().await;
    let mut reader = database.connection().await;
    run(&mut reader, "BEGIN; SELECT count(*) FROM queue.metadata_queue_message").await;

    let gave_up = store_that_migrates_within(&database, Duration::from_secs(1)).schema.migrate().await.unwrap_err();
    assert!(matches!(gave_up, StoreError::Contended(_)), "{gave_up}");
    let step = r#"V002__gateway.sql, step 1 (ALTER TABLE "queue".metadata_queue_message"#;
    assert!(gave_up.to_string().contains(step), "{gave_up}");

    let second = tokio::spawn({
        let store = store_that_migrates_within(&database, LONG_WAIT);
        async move { migrate(&store).await }
    });
    // A write that queues behind the migration's lock request completes while the reader is still there.
    for seq in 200_000..200_002 {
        wait_for_lock_waiters(&mut sql, 1).await;
        let insert =
            "INSERT INTO queue.metadata_queue_message (topic_id, partition_id, routing_key, enqueue_seq, payload)";
        timeout(PATIENCE, run(&mut sql, &format!("{insert} VALUES (1, 0, '', {seq}, '')"))).await.expect("the write");
    }
    assert!(!second.is_finished());
    run(&mut reader, "COMMIT").await;
    assert_eq!(second.await.unwrap().applied, SCRIPTS[1..]);
}

#[tokio::test]
async fn a_migration_that_was_interrupted_goes_on_where_it_was() {
    let (database, mut sql) = datahub_made().await;
    migrate(database.store()).await;
    // Every step of V002 was done, its row was not written.
    run(&mut sql, "DELETE FROM queue.metadata_queue_kafka_migration").await;
    let cluster = database.store().cluster.cluster_id().await.unwrap();
    assert_eq!(migrate(database.store()).await.applied, SCRIPTS[1..]);
    let again = Store::connect(database.config()).unwrap();
    assert_eq!(again.cluster.cluster_id().await.unwrap(), cluster);
}

#[tokio::test]
async fn what_is_not_pgqueue_is_refused_in_words() {
    let (database, mut sql) = datahub_made().await;
    let refused = async |sql: &mut PgConnection, change: &str, words: &str| {
        let mut transaction_free = database.connection().await;
        run(&mut transaction_free, change).await;
        let reason = refusal(database.store()).await;
        assert!(reason.contains(words), "{reason}");
        assert_eq!(database.store().schema.schema_status().await.unwrap().missing, [reason]);
        assert_eq!(number(sql, "SELECT count(*) FROM pg_class WHERE relname LIKE '%kafka%'").await, 0);
    };
    let rename = "ALTER TABLE queue.metadata_queue_topic RENAME COLUMN aggressive_retention TO other";
    refused(&mut sql, rename, "_topic in schema queue has no column aggressive_retention").await;
    let drop = "DROP TABLE queue.metadata_queue_consumer_registration";
    refused(&mut sql, drop, "aggressive_retention").await;
    run(&mut sql, "ALTER TABLE queue.metadata_queue_topic RENAME COLUMN other TO aggressive_retention").await;
    refused(&mut sql, "SELECT 1", "table metadata_queue_consumer_registration does not exist").await;

    let plain = TestDatabase::empty().await;
    let mut sql = plain.connection().await;
    run(&mut sql, &DATAHUB_MADE.split("\nDO $$").next().unwrap().replace(") PARTITION BY RANGE (enqueued_at)", ")"))
        .await;
    assert!(refusal(plain.store()).await.contains("not partitioned by RANGE (enqueued_at)"));
}

#[tokio::test]
async fn a_start_without_migration_is_told_what_is_missing() {
    let database = TestDatabase::empty().await;
    let missing = async || database.store().schema.schema_status().await.unwrap().missing;
    assert_eq!(missing().await, ["schema queue does not exist; run pgqueue-gateway migrate"]);
    let mut sql = database.connection().await;
    run(&mut sql, "CREATE SCHEMA queue").await;
    assert_eq!(
        missing().await,
        ["schema queue has no tables with the prefix metadata_queue; run pgqueue-gateway migrate"]
    );
    run(&mut sql, &DATAHUB_MADE.replace("CREATE SCHEMA queue;", "")).await;
    let not_applied = |script: &str| format!("migration {script} is not applied; run pgqueue-gateway migrate");
    assert_eq!(missing().await, SCRIPTS[1..].iter().map(|script| not_applied(script)).collect::<Vec<_>>());
    migrate(database.store()).await;
    assert!(missing().await.is_empty());
    let partitions = texts(
        &mut sql,
        "SELECT inhrelid::regclass::text FROM pg_inherits WHERE inhparent = 'queue.metadata_queue_message'::regclass",
    );
    for partition in partitions.await {
        run(&mut sql, &format!("DROP TABLE {partition} CASCADE")).await;
    }
    assert!(missing().await[0].starts_with("the message table has no partition for the current time"));
}

#[tokio::test]
async fn a_user_without_privileges_starts_on_a_migrated_schema_and_is_told_on_an_empty_one() {
    let (database, empty) = (TestDatabase::new().await, TestDatabase::empty().await);
    let mut sql = database.connection().await;
    let role = format!("limited_{}", uuid::Uuid::new_v4().simple());
    run(
        &mut sql,
        &format!(
            "CREATE ROLE {role} LOGIN PASSWORD 'secret'; GRANT USAGE ON SCHEMA queue TO {role}; \
             GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA queue TO {role}; \
             GRANT USAGE ON ALL SEQUENCES IN SCHEMA queue TO {role}"
        ),
    )
    .await;
    let as_role = |database: &TestDatabase| Store::connect(StoreConfig::new(database.url_as(&role))).unwrap();
    let limited = as_role(&database);
    assert!(migrate(&limited).await.applied.is_empty());
    limited.cluster.next_producer_id().await.unwrap();
    let error = as_role(&empty).schema.migrate().await.unwrap_err();
    assert!(matches!(error, StoreError::Denied(_)), "{error}");
    limited.close().await;
    run(&mut sql, &format!("DROP OWNED BY {role}; DROP ROLE {role}")).await;
}

#[tokio::test]
async fn a_migrator_that_died_leaves_no_lock() {
    let database = TestDatabase::empty().await;
    let mut sql = database.connection().await;
    let cut_off = database.store().clone();
    let migrating = tokio::spawn(async move { cut_off.schema.migrate().await });
    wait_until("the lock", async || number(&mut sql, ADVISORY_LOCKS).await > 0 || migrating.is_finished()).await;
    migrating.abort();
    let _ = migrating.await;
    // PostgreSQL would end a forgotten lock's session only after 30 s.
    let report = migrate(&store_that_migrates_within(&database, Duration::from_secs(25))).await;
    assert!(report.time_partitions.covers_now);

    run(&mut sql, "DELETE FROM queue.metadata_queue_kafka_migration").await;
    let mut holder = PgConnection::connect(database.url()).await.unwrap();
    run(&mut holder, "BEGIN; LOCK TABLE queue.metadata_queue_consumer_offset").await;
    let waiting = tokio::spawn({
        let store = store_that_migrates_within(&database, LONG_WAIT);
        async move { store.schema.migrate().await }
    });
    wait_for_lock_waiters(&mut sql, 1).await;
    let kill = ADVISORY_LOCKS.replace("count(*)", "count(pg_terminate_backend(l.pid))");
    assert_eq!(number(&mut sql, &kill).await, 1, "the migrator holds its lock");
    run(&mut holder, "COMMIT").await;
    let lost = waiting.await.unwrap().unwrap_err();
    assert!(matches!(lost, StoreError::Unavailable(_)), "noticed before the next step: {lost}");
    migrate(database.store()).await;
}

/// Makes the next schema change take this long. A sequence counts the changes, because it is not rolled back.
async fn delay_next_schema_change(sql: &mut PgConnection, seconds: u32) {
    let delay = format!(
        "CREATE SEQUENCE public.changes; \
         CREATE FUNCTION public.delay() RETURNS event_trigger LANGUAGE plpgsql AS \
           $$ BEGIN IF nextval('public.changes') = 1 THEN PERFORM pg_sleep({seconds}); END IF; END $$; \
         CREATE EVENT TRIGGER delay ON ddl_command_start EXECUTE FUNCTION public.delay()"
    );
    run(sql, &delay).await;
}

async fn until_delayed(sql: &mut PgConnection) {
    wait_for_sql(sql, "is_called FROM public.changes").await;
}

/// With this migration timeout, a silent holder loses the lock after 5 s.
const SHORT_TIMEOUT: Duration = Duration::from_secs(20);

#[tokio::test]
async fn a_frozen_migrator_loses_its_lock_and_stops_when_it_resumes() {
    let database = TestDatabase::new().await;
    let mut sql = database.connection().await;
    run(&mut sql, "DELETE FROM queue.metadata_queue_kafka_migration WHERE script LIKE 'V020%'").await;
    // The migrator pauses between its attempts to lock this table.
    let mut reader = database.connection().await;
    run(&mut reader, "BEGIN; LOCK queue.metadata_queue_kafka_transaction_offset IN ACCESS SHARE MODE").await;
    delay_next_schema_change(&mut sql, 0).await;
    let store = store_that_migrates_within(&database, SHORT_TIMEOUT);
    // A future that is not polled is frozen.
    let mut frozen = Box::pin(store.schema.migrate());
    tokio::select! {
        result = &mut frozen => panic!("{result:?}"),
        () = until_delayed(&mut sql) => {}
    }
    let waiting = "SELECT count(*) FROM pg_stat_activity WHERE datname = current_database() \
        AND state = 'active' AND query LIKE 'SET LOCAL statement_timeout%'";
    wait_for_sql(&mut sql, &format!("({waiting}) = 0")).await;
    run(&mut reader, "COMMIT").await;
    assert_eq!(migrate(database.store()).await.applied, ["V020__waiting_offsets.sql"]);
    let error = frozen.await.unwrap_err();
    assert!(error.to_string().contains("lost the migration lock") && error.passes_by_itself(), "{error}");
}

#[tokio::test]
async fn a_long_migration_or_index_build_keeps_its_lock() {
    let outlasts_the_timeout = async |damage: &str| {
        let database = TestDatabase::new().await;
        let mut sql = database.connection().await;
        run(&mut sql, damage).await;
        delay_next_schema_change(&mut sql, 7).await;
        assert!(migrate(&store_that_migrates_within(&database, SHORT_TIMEOUT)).await.indexes_complete);
        assert_eq!(number(&mut sql, "SELECT is_called::int::bigint FROM public.changes").await, 1, "{damage}");
    };
    tokio::join!(
        outlasts_the_timeout("DELETE FROM queue.metadata_queue_kafka_migration WHERE script LIKE 'V020%'"),
        outlasts_the_timeout(
            "DROP INDEX queue.idx_metadata_queue_message_kafka_producer; \
             CREATE INDEX idx_metadata_queue_message_kafka_producer ON ONLY queue.metadata_queue_message \
               (topic_id, partition_id, kafka_producer_id, enqueue_seq) WHERE kafka_producer_id IS NOT NULL"
        ),
    );
}

#[tokio::test]
async fn a_schema_is_known_again_where_postgres_quotes_every_name() {
    let database = TestDatabase::new().await;
    let mut sql = database.connection().await;
    let name = texts(&mut sql, "SELECT current_database()::text").await.remove(0);
    run(&mut sql, &format!("ALTER DATABASE {name} SET quote_all_identifiers = on")).await;
    let store = database.store_with(|_| {});
    assert_eq!(store.schema.migrate().await.unwrap().applied, [""; 0]);
    assert_eq!(store.schema.schema_status().await.unwrap().missing, [""; 0]);
}
