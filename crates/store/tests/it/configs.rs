//! What is configured, of topics and of all else.

use std::{collections::BTreeMap, convert::Infallible};

use futures::future::join_all;
use store::{ClientQuota, ConfigResource, ConfiguredResources, QuotaEntity, Store};
use testkit::TestDatabase;

use crate::{number, run};

type Configs = BTreeMap<String, String>;

fn with(present: &Configs, name: &str, value: &str) -> Result<Configs, Infallible> {
    let mut configs = present.clone();
    configs.insert(name.to_owned(), value.to_owned());
    Ok(configs)
}

async fn topic_by_sql(store: &Store, database: &TestDatabase, columns: &str, values: &str) -> Configs {
    let insert = format!(
        "INSERT INTO queue.metadata_queue_topic (topic_name, partition_count, max_rows_per_topic, \
         max_total_payload_bytes, {columns}) VALUES ('t', 1, 0, 0, {values})"
    );
    run(&mut database.connection().await, &insert).await;
    store.catalog.topic("t").await.unwrap().unwrap().configs.clone()
}

#[tokio::test]
async fn changes_at_the_same_time_are_all_there() {
    let database = TestDatabase::new().await;
    let store = database.store();
    topic_by_sql(store, &database, "retention_max_age_seconds", "604800").await;
    let resources = [ConfigResource::Broker, ConfigResource::Group("g")];
    let changing = (0..8).map(|number| async move {
        let name = format!("config-{number}");
        store.catalog.alter_topic("t", |present| with(present, &name, "x")).await.unwrap().unwrap().unwrap();
        for resource in resources {
            store.catalog.alter_configs(resource, |present| with(present, &name, "x")).await.unwrap().unwrap();
        }
    });
    join_all(changing).await;
    assert_eq!(store.catalog.topic("t").await.unwrap().unwrap().configs.len(), 8);
    assert!(store.catalog.configs(&resources).await.unwrap().iter().all(|configs| configs.len() == 8));
    assert_eq!(store.catalog.alter_topic("none", |present| with(present, "a", "x")).await.unwrap(), None);
}

#[tokio::test]
async fn a_change_that_returns_late_does_not_hide_a_later_one() {
    let database = TestDatabase::new().await;
    let (store, mut sql) = (database.store(), database.connection().await);
    topic_by_sql(store, &database, "retention_max_age_seconds", "604800").await;
    // Suspends the first change between its commit and its return.
    let mut first = std::pin::pin!(store.catalog.alter_topic("t", |present| with(present, "first", "x")));
    let stored = "SELECT count(*) FROM queue.metadata_queue_topic WHERE kafka_config ? 'first'";
    let mut has_returned = false;
    while !has_returned && number(&mut sql, stored).await == 0 {
        has_returned = futures::poll!(&mut first).is_ready();
        tokio::time::sleep(std::time::Duration::from_millis(50)).await;
    }
    store.catalog.alter_topic("t", |present| with(present, "second", "x")).await.unwrap().unwrap().unwrap();
    if !has_returned {
        first.await.unwrap().unwrap().unwrap();
    }
    let configs = store.catalog.topic("t").await.unwrap().unwrap().configs.clone();
    assert_eq!(configs.keys().collect::<Vec<_>>(), ["first", "second"]);
}

#[tokio::test]
async fn a_refused_change_leaves_everything_as_it_was() {
    let database = TestDatabase::new().await;
    let store = database.store();
    topic_by_sql(store, &database, "retention_max_age_seconds", "60").await;
    let refuse = |_: &Configs| Err("no");
    assert_eq!(store.catalog.alter_topic("t", refuse).await.unwrap(), Some(Err("no")));
    assert_eq!(store.catalog.alter_configs(ConfigResource::Group("g"), refuse).await.unwrap(), Err("no"));
    assert_eq!(store.catalog.configured_resources().await.unwrap(), ConfiguredResources::default());
    let mut sql = database.connection().await;
    assert_eq!(number(&mut sql, "SELECT retention_max_age_seconds::bigint FROM queue.metadata_queue_topic").await, 60);
}

#[tokio::test]
async fn topics_without_a_retention_of_their_own_follow_the_default() {
    let database = TestDatabase::new().await;
    let store = database.store();
    assert_eq!(topic_by_sql(store, &database, "retention_max_age_seconds", "604800").await, Configs::new());
    let own = "INSERT INTO queue.metadata_queue_topic (topic_name, partition_count, retention_max_age_seconds, \
        max_rows_per_topic, max_total_payload_bytes) VALUES ('own', 1, 60, 0, 0)";
    let mut sql = database.connection().await;
    run(&mut sql, own).await;
    let seconds = "SELECT retention_max_age_seconds::bigint FROM queue.metadata_queue_topic WHERE topic_name = ";
    let cluster = ConfigResource::BrokerDefault;
    for (resource, ms, expected) in [
        (cluster, Some("5000"), 5),
        (ConfigResource::Broker, Some("7000"), 7),
        (cluster, None, 7),
        (ConfigResource::Broker, None, 604_800),
    ] {
        let change = |_: &Configs| ms.map_or(Ok(Configs::new()), |ms| with(&Configs::new(), "retention.ms", ms));
        store.catalog.alter_configs(resource, change).await.unwrap().unwrap();
        assert_eq!(number(&mut sql, &format!("{seconds} 't'")).await, expected);
        assert_eq!(number(&mut sql, &format!("{seconds} 'own'")).await, 60);
        assert_eq!(store.catalog.topic_defaults().await.unwrap().contains_key("retention.ms"), expected != 604_800);
    }
}

#[tokio::test]
async fn any_name_comes_back_as_it_was() {
    for encoding in ["UTF8", "LATIN1", "EUC_JP"] {
        let database = TestDatabase::with_encoding(encoding).await;
        let store = database.store();
        let name = "größer 大 \0 \\u{0}";
        for resource in [ConfigResource::Group(name), ConfigResource::ClientMetrics(name)] {
            store.catalog.alter_configs(resource, |present| with(present, "a", "x")).await.unwrap().unwrap();
            assert_eq!(store.catalog.configs(&[resource]).await.unwrap()[0]["a"], "x", "{encoding}");
        }
        let expected = ConfiguredResources { groups: vec![name.to_owned()], client_metrics: vec![name.to_owned()] };
        assert_eq!(store.catalog.configured_resources().await.unwrap(), expected, "{encoding}");
        let quota = quota(&[("client-id", Some(name)), ("user", None)], 5.0);
        store.catalog.alter_client_quota(&quota.entity, &quota.quotas, &[]).await.unwrap();
        assert_eq!(store.catalog.client_settings().await.unwrap().quotas, [quota], "{encoding}");
    }
}

fn quota(entity: &[(&str, Option<&str>)], rate: f64) -> ClientQuota {
    let entity: QuotaEntity = entity.iter().map(|(kind, name)| ((*kind).to_owned(), name.map(str::to_owned))).collect();
    ClientQuota { entity, quotas: BTreeMap::from([("producer_byte_rate".to_owned(), rate)]) }
}

#[tokio::test]
async fn quotas_change_one_by_one_and_can_be_written_by_hand() {
    let database = TestDatabase::new().await;
    let catalog = &database.store().catalog;
    let entity = quota(&[("user", Some("u"))], 0.0).entity;
    let set = |name: &str, value| BTreeMap::from([(name.to_owned(), value)]);
    catalog.alter_client_quota(&entity, &set("a", 1.5), &[]).await.unwrap();
    catalog.alter_client_quota(&entity, &set("b", 2.0), &[]).await.unwrap();
    catalog.alter_client_quota(&entity, &set("b", 3.0), &["a".to_owned()]).await.unwrap();
    assert_eq!(
        catalog.client_settings().await.unwrap().quotas,
        [ClientQuota { entity: entity.clone(), quotas: set("b", 3.0) }]
    );
    catalog.alter_client_quota(&entity, &BTreeMap::new(), &["b".to_owned()]).await.unwrap();
    assert_eq!(catalog.client_settings().await.unwrap().quotas, []);

    let insert = "INSERT INTO queue.metadata_queue_kafka_client_quota (entity, quotas) VALUES \
        ('{\"client-id\": \"c\"}', '{\"producer_byte_rate\": 1000}'), ('{\"user\": 5}', '{\"a\": 1}'), \
        ('{\"user\": null}', '{\"a\": \"much\"}')";
    run(&mut database.connection().await, insert).await;
    let subscription = ConfigResource::ClientMetrics("all");
    catalog.alter_configs(subscription, |present| with(present, "metrics", "*")).await.unwrap().unwrap();
    let settings = catalog.client_settings().await.unwrap();
    assert_eq!(settings.quotas, [quota(&[("client-id", Some("c"))], 1_000.0)]);
    assert_eq!(settings.subscriptions, [Configs::from([("metrics".to_owned(), "*".to_owned())])]);
}
