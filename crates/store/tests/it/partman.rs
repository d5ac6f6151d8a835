//! With pg_partman the gateway only creates time partitions (storage.md D15).

use sqlx::PgConnection;
use store::{SchemaProfile, Store, StoreConfig};
use testkit::TestDatabase;

use crate::{
    number,
    pgqueue::PROFILES,
    retention::{topic, write},
    run, texts,
};

const PARTITIONS: &str = "SELECT concat_ws(' ', relation, lower_at, upper_at) \
    FROM queue.metadata_queue_kafka_time_partitions() ORDER BY lower_at";

async fn drop_current_and_future_partitions(sql: &mut PgConnection) {
    let names = "SELECT relation::text FROM queue.metadata_queue_kafka_time_partitions() WHERE upper_at > now()";
    for name in texts(sql, names).await {
        run(sql, &format!("ALTER TABLE queue.metadata_queue_message DETACH PARTITION {name}; DROP TABLE {name}")).await;
    }
}

/// Daily partitions from four days ago to four days ahead, with a retention of two days.
async fn registered(profile: SchemaProfile, zone: &str) -> (TestDatabase, PgConnection) {
    let database = TestDatabase::with_profile(profile).await;
    let mut sql = database.connection().await;
    drop_current_and_future_partitions(&mut sql).await;
    let register = format!(
        "CREATE SCHEMA partman; CREATE EXTENSION pg_partman SCHEMA partman; SET timezone = '{zone}'; \
         DO $$ BEGIN \
           EXECUTE format('ALTER DATABASE %I SET timezone FROM CURRENT', current_database()); \
           IF (SELECT extversion FROM pg_extension WHERE extname = 'pg_partman') LIKE '4.%' THEN \
             PERFORM partman.create_parent('queue.metadata_queue_message', 'enqueued_at', 'native', 'daily'); \
           ELSE PERFORM partman.create_parent('queue.metadata_queue_message', 'enqueued_at', '1 day'); \
           END IF; END $$; \
         UPDATE partman.part_config SET retention = '2 days', retention_keep_table = false"
    );
    run(&mut sql, &register).await;
    (database, sql)
}

#[tokio::test]
async fn where_pg_partman_is_registered_its_retention_is_not_applied() {
    for profile in PROFILES {
        let (database, mut sql) = registered(profile, "UTC").await;
        let topic = topic(&database, "forever", 1, &[("retention.ms", "-1")], "max_rows_per_topic = 0").await;
        write(&mut sql, &topic, 0, 1..=100, -300_000).await;
        write(&mut sql, &topic, 0, 101..=101, 0).await;
        database.store().schema.migrate().await.unwrap();
        database.store().retention.apply().await.complete().unwrap();
        assert_eq!(number(&mut sql, "SELECT count(*) FROM queue.metadata_queue_message").await, 101, "{profile}");
    }
}

#[tokio::test]
async fn where_pg_partman_is_registered_an_idle_table_gets_partitions_with_its_names_and_bounds() {
    for zone in ["UTC", "Asia/Tokyo"] {
        let (database, mut sql) = registered(SchemaProfile::Lean, zone).await;
        let expected = texts(&mut sql, PARTITIONS).await;
        let role = texts(&mut sql, "SELECT current_database() || '_gateway'").await.remove(0);
        let grants = format!(
            "CREATE ROLE {role} LOGIN PASSWORD 'secret'; GRANT USAGE ON SCHEMA queue, partman TO {role}; \
             GRANT SELECT ON partman.part_config, queue.metadata_queue_topic TO {role}; \
             GRANT EXECUTE ON FUNCTION queue.metadata_queue_kafka_add_time_partition TO {role}"
        );
        run(&mut sql, &grants).await;
        let restricted = Store::connect(StoreConfig::new(database.url_as(&role))).unwrap();
        for store in [database.store(), &restricted] {
            drop_current_and_future_partitions(&mut sql).await;
            store.schema.ensure_time_partitions().await.unwrap();
            assert_eq!(texts(&mut sql, PARTITIONS).await, expected, "{zone}");
        }
        restricted.close().await;
        run(&mut sql, &format!("DROP OWNED BY {role}; DROP ROLE {role}")).await;
    }
}

#[tokio::test]
async fn where_pg_partman_is_registered_a_warning_names_the_topics_that_outlive_its_retention() {
    let (database, mut sql) = registered(SchemaProfile::Lean, "UTC").await;
    for (name, policy, days) in
        [("compacted", "compact", 1), ("forever", "delete", 0), ("long", "delete", 3), ("short", "delete", 2)]
    {
        let age = format!("retention_max_age_seconds = {days} * 86400");
        topic(&database, name, 1, &[("cleanup.policy", policy)], &age).await;
    }
    let warnings = database.store().retention.warnings().await.unwrap();
    let (problem, remedy) = warnings[0].split_once(". Run ").unwrap();
    assert!(problem.ends_with(": compacted, forever, long"), "{problem}");
    run(&mut sql, remedy).await;
    let [remaining] = database.store().retention.warnings().await.unwrap().try_into().unwrap();
    assert!(remaining.contains("one by one, which writes more WAL: long, short."), "{remaining}");
}

/// pg_partman 5.1 applies the name of the parent's identity index to each new partition, which fails.
#[tokio::test]
async fn the_replica_identity_of_the_parent_table_names_no_index() {
    let database = TestDatabase::new().await;
    let identities = "SELECT DISTINCT concat(relkind, ' ', relreplident) FROM pg_class \
        WHERE oid IN (SELECT relid FROM pg_partition_tree('queue.metadata_queue_message')) ORDER BY 1";
    assert_eq!(texts(&mut database.connection().await, identities).await, ["p f", "r i"]);
}

#[tokio::test]
async fn where_pg_partman_is_registered_a_suspension_of_ddl_creates_its_partitions_and_then_none() {
    let (database, mut sql) = registered(SchemaProfile::Lean, "Asia/Tokyo").await;
    run(&mut sql, "SELECT queue.metadata_queue_suspend_ddl(now() + '20 days')").await;
    let days = "SELECT count(*) FROM queue.metadata_queue_kafka_time_partitions() \
        WHERE upper_at > now() AND lower_at::time = '00:00' AND upper_at = lower_at + '1 day'";
    assert_eq!(number(&mut sql, days).await, 25);
    run(&mut sql, "UPDATE partman.part_config SET premake = 40").await;
    database.store().schema.ensure_time_partitions().await.unwrap();
    assert_eq!(number(&mut sql, days).await, 25);
}
