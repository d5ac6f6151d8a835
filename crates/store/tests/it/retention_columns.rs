//! pgQueue's age column holds the effective policy, regardless of which client changes the topic (storage.md D17).

use std::{collections::BTreeMap, convert::Infallible};

use store::{ConfigResource, NewTopic};
use testkit::TestDatabase;

use crate::{number, pgqueue::PROFILES, run};

const POLICY: &str = "cleanup.policy";

fn configs(pairs: &[(&str, &str)]) -> BTreeMap<String, String> {
    pairs.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect()
}

async fn create(database: &TestDatabase, pairs: &[(&str, &str)]) {
    let new = NewTopic { name: "t".to_owned(), partition_count: 1, configs: configs(pairs) };
    assert_eq!(database.store().catalog.create_topic(&new).await.unwrap().configs, new.configs);
}

/// The column, and the topic's own `retention.ms` as DescribeConfigs reports it.
async fn state(database: &TestDatabase) -> (i64, Option<i64>) {
    let column = "SELECT retention_max_age_seconds::bigint FROM queue.metadata_queue_topic";
    let topics = database.store().catalog.all_topics().await.unwrap();
    let configured = topics[0].configs.get("retention.ms").map(|ms| ms.parse().unwrap());
    (number(&mut database.store().acquire().await.unwrap(), column).await, configured)
}

/// The statement that DataHub's client runs before every enqueue.
fn upsert(seconds: i32) -> String {
    format!(
        "INSERT INTO queue.metadata_queue_topic (topic_name, partition_count, retention_max_age_seconds, \
         max_rows_per_topic, max_total_payload_bytes) VALUES ('t', 1, {seconds}, 0, 0) \
         ON CONFLICT (topic_name) DO UPDATE SET retention_max_age_seconds = excluded.retention_max_age_seconds"
    )
}

fn set_by_sql(name: &str, value: &str) -> String {
    format!("UPDATE queue.metadata_queue_topic SET kafka_config = kafka_config || '{{\"{name}\": \"{value}\"}}'")
}

#[tokio::test]
async fn the_column_follows_the_cleanup_policy_in_both_directions() {
    for profile in PROFILES {
        let database = TestDatabase::with_profile(profile).await;
        create(&database, &[(POLICY, "compact")]).await;
        assert_eq!(state(&database).await, (0, None));
        for (name, value, expected) in [
            (POLICY, "compact,delete", (604_800, None)),
            (POLICY, "compact", (0, None)),
            ("retention.ms", "90500", (0, Some(90_500))),
            (POLICY, "delete", (90, Some(90_500))),
            (POLICY, "", (0, Some(90_500))),
            ("retention.ms", "-1", (0, Some(-1))),
            (POLICY, "delete", (0, Some(-1))),
        ] {
            let change = |present: &BTreeMap<String, String>| {
                Ok::<_, Infallible>(present.clone().into_iter().chain(configs(&[(name, value)])).collect())
            };
            database.store().catalog.alter_topic("t", change).await.unwrap().unwrap().unwrap();
            assert_eq!(state(&database).await, expected, "{name}={value}");
        }
    }
}

#[tokio::test]
async fn the_column_follows_changes_by_sql_and_by_pgqueue_clients() {
    let database = TestDatabase::new().await;
    let mut sql = database.connection().await;
    for (statement, expected) in [
        (upsert(60), (60, Some(60_000))),
        (set_by_sql(POLICY, "compact"), (0, Some(60_000))),
        (upsert(604_800), (0, None)),
        (set_by_sql(POLICY, "delete"), (604_800, None)),
        (set_by_sql("retention.ms", "-1"), (0, Some(-1))),
        (set_by_sql("retention.ms", "5000"), (5, Some(5_000))),
        (set_by_sql("retention.ms", "soon"), (5, Some(5_000))),
    ] {
        run(&mut sql, &statement).await;
        assert_eq!(state(&database).await, expected, "{statement}");
    }
}

#[tokio::test]
async fn the_column_follows_broker_defaults() {
    let database = TestDatabase::new().await;
    let mut sql = database.connection().await;
    create(&database, &[]).await;
    let change = |_: &_| Ok::<_, Infallible>(configs(&[(POLICY, "compact"), ("retention.ms", "5000")]));
    database.store().catalog.alter_configs(ConfigResource::BrokerDefault, change).await.unwrap().unwrap();
    assert_eq!(state(&database).await, (0, None));
    let set_default = |json: &str| format!("UPDATE queue.metadata_queue_kafka_config SET configs = '{json}'");
    for (statement, expected) in [
        (set_default(r#"{"retention.ms": 7000}"#), 7),
        (set_default(r#"{"retention.ms": "-1"}"#), 0),
        (set_default(r#"{"cleanup.policy": "compact"}"#), 0),
        (set_by_sql(POLICY, "delete"), 604_800),
        (upsert(604_800), 604_800),
        ("UPDATE queue.metadata_queue_topic SET kafka_config = '{}'".to_owned(), 0),
        ("TRUNCATE queue.metadata_queue_kafka_config".to_owned(), 604_800),
    ] {
        run(&mut sql, &statement).await;
        assert_eq!(state(&database).await, (expected, None), "{statement}");
    }
}

#[tokio::test]
async fn migration_and_maintenance_correct_topics_that_were_written_without_the_triggers() {
    let database = TestDatabase::new().await;
    let mut sql = database.connection().await;
    create(&database, &[]).await;
    run(&mut sql, "SET session_replication_role = replica").await;
    run(&mut sql, &set_by_sql(POLICY, "compact")).await;
    run(&mut sql, "DELETE FROM queue.metadata_queue_kafka_migration WHERE script LIKE 'R%retention_columns.sql'").await;
    database.store().schema.migrate().await.unwrap();
    assert_eq!(state(&database).await, (0, None));
    run(&mut sql, &set_by_sql(POLICY, "delete")).await;
    database.store().retention.apply().await.complete().unwrap();
    assert_eq!(state(&database).await, (604_800, None));
}

#[tokio::test]
async fn warnings_report_an_overwritten_retention_and_a_foreign_retention_function() {
    let database = TestDatabase::new().await;
    let mut sql = database.connection().await;
    let warnings = async || database.store().retention.warnings().await.unwrap().join("\n");
    create(&database, &[("retention.ms", "-1")]).await;
    assert_eq!(warnings().await, "");
    run(&mut sql, &upsert(604_800)).await;
    assert!(warnings().await.contains("below the configured retention.ms of these topics: t."));
    run(&mut sql, &set_by_sql("retention.ms", "3000")).await;
    assert_eq!(warnings().await, "");
    run(&mut sql, "CREATE OR REPLACE FUNCTION queue.metadata_queue_apply_retention() RETURNS void LANGUAGE sql AS ''")
        .await;
    assert!(warnings().await.contains("records of open transactions"));
}

#[tokio::test]
async fn a_topic_keeps_its_own_limit_when_the_default_equals_it_for_a_while() {
    for (seconds, ms) in [(0, -1), (2_592_000, 2_592_000_000_i64)] {
        let database = TestDatabase::new().await;
        run(&mut database.connection().await, &upsert(seconds)).await;
        for defaults in [configs(&[("retention.ms", &ms.to_string())]), configs(&[])] {
            let change = |_: &_| Ok::<_, Infallible>(defaults.clone());
            database.store().catalog.alter_configs(ConfigResource::BrokerDefault, change).await.unwrap().unwrap();
        }
        assert_eq!(state(&database).await, (i64::from(seconds), Some(ms)));
    }
}
