use std::{
    collections::BTreeMap,
    sync::Arc,
    time::{Duration, Instant},
};

use store::{
    AppendError, ConfigResource, NewTopic, PartitionKey, SchemaProfile, Store, StoreError, Topic, TopicRef, TopicSize,
};
use testkit::{LONG_WAIT, TestDatabase, Wait, wait_for_lock_waiters};
use tokio::time::sleep;
use uuid::Uuid;

use crate::{
    ADVISORY_LOCKS, number,
    offsets::{at, commit},
    pgqueue::enqueue,
    records::{Log, plain},
    run,
};

fn new_topic(name: &str, partition_count: i32) -> NewTopic {
    let configs = BTreeMap::from([("retention.ms".to_owned(), "1000".to_owned())]);
    NewTopic { name: name.to_owned(), partition_count, configs }
}

/// With the short time to live that keeps tests quick.
fn store_with_ttl(database: &TestDatabase, catalog_ttl: Duration) -> Store {
    database.store_with(|config| config.catalog_ttl = catalog_ttl)
}

const INSERT_TOPIC: &str = "INSERT INTO queue.metadata_queue_topic (topic_name, partition_count, \
     retention_max_age_seconds, max_rows_per_topic, max_total_payload_bytes) VALUES ";

async fn by_id(store: &Store, topic_id: Uuid) -> Option<Arc<Topic>> {
    store.catalog.find(&[TopicRef::Id(topic_id)]).await.unwrap().pop().flatten()
}

#[tokio::test]
async fn a_created_topic_is_found_by_name_and_by_id() {
    let database = TestDatabase::new().await;
    let store = database.store();
    let created = store.catalog.create_topic(&new_topic("orders", 7)).await.unwrap();
    assert_eq!((created.name.as_str(), created.partition_count), ("orders", 7));
    assert_eq!(created.configs["retention.ms"], "1000");
    assert_eq!(store.catalog.topic("orders").await.unwrap(), Some(created.clone()));
    assert_eq!(by_id(store, created.topic_id).await, Some(created.clone()));
    let other = Store::connect(database.config()).unwrap();
    assert_eq!(by_id(&other, created.topic_id).await, Some(created.clone()));
    assert_eq!(other.catalog.all_topics().await.unwrap(), [created]);
    assert_eq!(store.catalog.topic("none").await.unwrap(), None);
    assert_eq!(by_id(store, Uuid::new_v4()).await, None);
}

#[tokio::test]
async fn a_topic_is_created_once_and_within_bounds() {
    let database = TestDatabase::new().await;
    let store = database.store();
    let creating = (0..8).map(|_| async { store.catalog.create_topic(&new_topic("one", 1)).await });
    let results = futures::future::join_all(creating).await;
    assert_eq!(results.iter().filter(|result| result.is_ok()).count(), 1);
    for error in results.into_iter().filter_map(Result::err) {
        assert!(matches!(error, StoreError::AlreadyExists(_)), "{error}");
    }
    for count in [0, -1, 4097] {
        let error = store.catalog.create_topic(&new_topic("bad", count)).await.unwrap_err();
        assert!(matches!(error, StoreError::InvalidConfig(_)), "{error}");
    }
    assert_eq!(store.catalog.create_topic(&new_topic("most", 4096)).await.unwrap().partition_count, 4096);
}

#[tokio::test]
async fn a_topic_grows_and_never_shrinks() {
    let database = TestDatabase::new().await;
    let store = database.store();
    let created = store.catalog.create_topic(&new_topic("t", 3)).await.unwrap();
    let growing = [5, 2, 9, 4, 7].map(|count| async move { store.catalog.grow_topic("t", count).await.unwrap() });
    let grown: Vec<_> = futures::future::join_all(growing).await.into_iter().flatten().collect();
    assert!(grown.iter().all(|topic| topic.id == created.id && topic.partition_count > 3), "{grown:?}");
    for count in [1, 9] {
        assert_eq!(store.catalog.grow_topic("t", count).await.unwrap(), None, "it has as many");
    }
    assert_eq!(store.catalog.topic("t").await.unwrap().unwrap().partition_count, 9);
    assert_eq!(store.catalog.grow_topic("none", 1).await.unwrap(), None);
    let error = store.catalog.grow_topic("t", 4097).await.unwrap_err();
    assert!(matches!(error, StoreError::InvalidConfig(_)), "{error}");
}

#[tokio::test]
async fn names_that_differ_only_in_dots_and_underscores_collide() {
    let database = TestDatabase::new().await;
    let catalog = &database.store().catalog;
    catalog.create_topic(&new_topic("a.b_c", 1)).await.unwrap();
    for name in ["a_b.c", "a.b.c", "a_b_c"] {
        let error = catalog.check_collision(name).await.unwrap_err();
        assert!(matches!(error, StoreError::Collides(_)), "{name}: {error}");
        assert_eq!(
            error.to_string(),
            format!("topic {name} collides with existing topic a.b_c: the names differ only in '.' and '_'")
        );
    }
    for name in ["a.b_c", "a-b_c", "a.b"] {
        catalog.check_collision(name).await.unwrap();
    }
}

#[tokio::test]
async fn the_sizes_of_topics_are_told() {
    for profile in [SchemaProfile::Lean, SchemaProfile::Datahub] {
        let database = TestDatabase::with_profile(profile).await;
        let store = database.store();
        let topic = store.catalog.create_topic(&new_topic("full", 3)).await.unwrap();
        let for_ever = [("retention.ms".to_owned(), "-1".to_owned())];
        let kept = NewTopic { configs: for_ever.into(), ..new_topic("empty", 1) };
        store.catalog.create_topic(&kept).await.unwrap();
        let mut sql = database.connection().await;
        enqueue(&mut sql, PartitionKey::new(topic.id, 0), 1, &[5, 5, 5]).await;
        enqueue(&mut sql, PartitionKey::new(topic.id, 2), 1, &[5]).await;
        run(&mut sql, "UPDATE queue.metadata_queue_message SET payload = 'ten bytes.'").await;
        run(&mut sql, "DELETE FROM queue.metadata_queue_message WHERE enqueue_seq = 1 AND partition_id = 0").await;
        run(
            &mut sql,
            "UPDATE queue.metadata_queue_message SET enqueued_at = enqueued_at - interval '30 seconds' \
            WHERE enqueue_seq = 2",
        )
        .await;
        for group in ["two", "one"] {
            for partition in 0..2 {
                commit(store, group, PartitionKey::new(topic.id, partition), at(0)).await;
            }
        }

        let sizes = store.catalog.topic_sizes().await.unwrap();
        let [empty, full] = sizes.as_slice() else { panic!("{sizes:?}") };
        let oldest = full.oldest_for.unwrap().as_secs();
        assert!((30..90).contains(&oldest), "{oldest} s");
        let expected = TopicSize {
            name: "full".to_owned(),
            partition_count: 3,
            records: 3,
            written: 4,
            payload_bytes: 30,
            retention: Some(Duration::from_secs(1)),
            oldest_for: full.oldest_for,
            groups: vec!["one".to_owned(), "two".to_owned()],
        };
        assert_eq!(*full, expected);
        assert_eq!((empty.records, empty.payload_bytes, empty.retention), (0, 0, None));
        assert_eq!((empty.oldest_for, empty.groups.len()), (None, 0));
        store.delete_topic("full").await.unwrap();
        assert_eq!(store.catalog.topic_sizes().await.unwrap().len(), 1, "{profile}: whether its rows are there or not");
    }
}

#[tokio::test]
async fn a_topic_made_changed_and_deleted_by_sql_is_seen_in_time() {
    let database = TestDatabase::new().await;
    let ttl = Duration::from_millis(200);
    let store = store_with_ttl(&database, ttl);
    let mut sql = database.connection().await;
    assert_eq!(store.catalog.topic("by_sql").await.unwrap(), None);
    run(&mut sql, &format!("{INSERT_TOPIC} ('by_sql', 2, 604800, 0, 0)")).await;
    let topic = store.catalog.topic("by_sql").await.unwrap().expect("unknown names are asked for at once");
    assert_eq!((topic.partition_count, topic.configs.len()), (2, 0));

    // As pgQueue's upsert lets it grow.
    run(
        &mut sql,
        &format!(
            "{INSERT_TOPIC} ('by_sql', 5, 9, 0, 0) ON CONFLICT (topic_name) DO UPDATE SET \
             partition_count = greatest(excluded.partition_count, metadata_queue_topic.partition_count)"
        ),
    )
    .await;
    tokio::time::sleep(ttl).await;
    assert_eq!(store.catalog.topic("by_sql").await.unwrap().unwrap().partition_count, 5);

    run(&mut sql, "UPDATE queue.metadata_queue_topic SET kafka_config = '{\"a\": 5, \"b\": null}'").await;
    tokio::time::sleep(ttl).await;
    let configs = store.catalog.topic("by_sql").await.unwrap().unwrap().configs.clone();
    assert_eq!(configs, BTreeMap::from([("a".to_owned(), "5".to_owned())]));

    run(&mut sql, "DELETE FROM queue.metadata_queue_topic").await;
    tokio::time::sleep(ttl).await;
    assert_eq!(store.catalog.topic("by_sql").await.unwrap(), None);
    assert_eq!(by_id(&store, topic.topic_id).await, None);
}

#[tokio::test]
async fn a_name_that_was_given_again_is_another_topic() {
    let database = TestDatabase::new().await;
    let (one, other) = (database.store(), store_with_ttl(&database, Duration::ZERO));
    let first = one.catalog.create_topic(&new_topic("again", 1)).await.unwrap();
    assert_eq!(other.catalog.topic("again").await.unwrap().unwrap().topic_id, first.topic_id);
    assert!(one.delete_topic("again").await.unwrap());
    let second = one.catalog.create_topic(&new_topic("again", 1)).await.unwrap();
    assert!(second.id > first.id && second.topic_id != first.topic_id);
    assert_eq!(other.catalog.topic("again").await.unwrap().unwrap().topic_id, second.topic_id);
    assert_eq!(by_id(&other, first.topic_id).await, None);
    assert_eq!(by_id(one, first.topic_id).await, None);
}

#[tokio::test]
async fn known_topics_are_not_asked_for_again_within_their_time() {
    let database = TestDatabase::new().await;
    let store = store_with_ttl(&database, LONG_WAIT);
    store.catalog.create_topic(&new_topic("known", 1)).await.unwrap();
    run(&mut database.connection().await, "DELETE FROM queue.metadata_queue_topic").await;
    assert!(store.catalog.topic("known").await.unwrap().is_some());
    let found = store.catalog.topics(&["known", "unknown", "known"]).await.unwrap();
    assert_eq!(found.iter().map(Option::is_some).collect::<Vec<_>>(), [true, false, true]);
}

#[tokio::test]
async fn names_and_ids_are_asked_for_together() {
    let database = TestDatabase::new().await;
    let store = database.store();
    let one = store.catalog.create_topic(&new_topic("one", 1)).await.unwrap();
    let other = store.catalog.create_topic(&new_topic("other", 1)).await.unwrap();
    let fresh = Store::connect(database.config()).unwrap();
    let wanted = [
        TopicRef::Id(other.topic_id),
        TopicRef::Name("one"),
        TopicRef::Id(Uuid::new_v4()),
        TopicRef::Name("none"),
        TopicRef::Name("other"),
        TopicRef::Id(one.topic_id),
    ];
    let expected = [Some(other.clone()), Some(one.clone()), None, None, Some(other), Some(one)];
    assert_eq!(fresh.catalog.find(&wanted).await.unwrap(), expected);
    assert_eq!(fresh.catalog.find(&wanted).await.unwrap(), expected, "and once more, now that they are known");
}

#[tokio::test]
async fn many_topics_in_use_are_asked_for_together() {
    const TOPICS: usize = 20;
    let database = TestDatabase::new().await;
    let time_to_live = Duration::from_secs(1);
    let store = store_with_ttl(&database, time_to_live);
    let mut sql = database.connection().await;
    for number in 0..TOPICS {
        store.catalog.create_topic(&new_topic(&format!("topic-{number}"), 1)).await.unwrap();
    }
    let partition_counts = async |topics: usize| {
        let mut counts = Vec::new();
        for number in 0..topics {
            counts.push(store.catalog.topic(&format!("topic-{number}")).await.unwrap().unwrap().partition_count);
        }
        counts
    };
    let grow = "UPDATE queue.metadata_queue_topic SET partition_count = partition_count + 1";
    let wait = Wait::start();
    loop {
        sleep(time_to_live).await;
        // The first pass loads the entries and the second marks them as used.
        let started = Instant::now();
        partition_counts(TOPICS).await;
        partition_counts(TOPICS).await;
        let were_used = started.elapsed() < time_to_live;
        sleep(time_to_live).await;
        // The partition count shows when an entry was loaded.
        run(&mut sql, grow).await;
        let asked = Instant::now();
        let of_first = partition_counts(1).await[0];
        run(&mut sql, grow).await;
        let of_all = partition_counts(TOPICS).await;
        // An entry that expired during a pass is rightly loaded again.
        if were_used && asked.elapsed() < time_to_live {
            assert_eq!(of_all, [of_first; TOPICS], "all were loaded with the first");
            break;
        }
        wait.check("a pass within the time to live");
    }
}

#[tokio::test]
async fn a_deleted_topic_leaves_nothing_behind() {
    for profile in [SchemaProfile::Lean, SchemaProfile::Datahub] {
        let database = TestDatabase::with_profile(profile).await;
        let store = database.store();
        let gone = store.catalog.create_topic(&new_topic("gone", 3)).await.unwrap();
        let kept = store.catalog.create_topic(&new_topic("kept", 1)).await.unwrap();
        let mut sql = database.connection().await;
        for topic in [&gone, &kept] {
            fill_topic(&mut sql, topic.id).await;
        }
        assert!(store.delete_topic("gone").await.unwrap());
        assert!(!store.delete_topic("gone").await.unwrap());
        assert_eq!(store.catalog.topic("gone").await.unwrap(), None);
        assert_eq!(store.catalog.find(&[TopicRef::Id(gone.topic_id)]).await.unwrap(), [None]);
        assert_eq!(store.catalog.all_topics().await.unwrap(), [Arc::clone(&kept)]);
        let messages = "SELECT count(*) FROM queue.metadata_queue_message";
        assert_eq!(number(&mut sql, messages).await, 4, "nobody waits for them");
        assert_eq!(number(&mut sql, ADVISORY_LOCKS).await, 0);
        store.retention.delete_orphans(100).await.unwrap();
        for table in ["message", "consumer_offset", "consumer_registration", "kafka_partition"] {
            let count = format!("SELECT count(*) FROM queue.metadata_queue_{table} WHERE topic_id = ");
            assert_eq!(number(&mut sql, &format!("{count} {}", gone.id)).await, 0, "{table}");
            assert!(number(&mut sql, &format!("{count} {}", kept.id)).await > 0, "{table}");
        }
        assert_eq!(number(&mut sql, "SELECT count(*) FROM queue.metadata_queue_topic").await, 1);
        let leases = number(&mut sql, "SELECT count(*) FROM queue.metadata_queue_message_group_lease");
        assert_eq!(leases.await, 1, "{profile}");
    }
}

/// Two messages, one of them leased, and one row in each table about the topic.
async fn fill_topic(sql: &mut sqlx::PgConnection, id: i64) {
    run(
        sql,
        &format!(
            "SET search_path TO queue; \
             INSERT INTO metadata_queue_message (topic_id, partition_id, routing_key, enqueue_seq, payload) \
             VALUES ({id}, 0, 'a', 1, ''), ({id}, 0, 'b', 2, ''); \
             INSERT INTO metadata_queue_message_group_lease \
               (message_id, message_enqueued_at, consumer_group, lock_owner, locked_until) \
             SELECT id, enqueued_at, 'g', 'o', now() FROM metadata_queue_message \
              WHERE topic_id = {id} AND enqueue_seq = 1; \
             INSERT INTO metadata_queue_consumer_offset (consumer_group, topic_id, partition_id) VALUES ('g', {id}, 0); \
             INSERT INTO metadata_queue_consumer_registration (consumer_group, topic_id) VALUES ('g', {id}); \
             INSERT INTO metadata_queue_kafka_partition (topic_id, partition_id) VALUES ({id}, 0);"
        ),
    )
    .await;
}

#[tokio::test]
async fn a_deletion_waits_for_an_append_in_flight_whose_rows_go_too() {
    for profile in [SchemaProfile::Lean, SchemaProfile::Datahub] {
        let database = TestDatabase::with_profile(profile).await;
        let store = database.store();
        let topic = store.catalog.create_topic(&new_topic("busy", 2)).await.unwrap();
        let mut writer = database.connection().await;
        let lock = format!("SELECT pg_advisory_xact_lock(queue.metadata_queue_kafka_lock_key({}, 1))", topic.id);
        run(&mut writer, &format!("BEGIN; {lock}")).await;
        let deleting = tokio::spawn({
            let store = store.clone();
            async move { store.delete_topic("busy").await }
        });
        wait_for_lock_waiters(&mut writer, 1).await;
        assert!(!deleting.is_finished());
        // In the datahub profile this looks at the topic's row, which the deletion has locked.
        let insert = "INSERT INTO queue.metadata_queue_message \
             (topic_id, partition_id, routing_key, enqueue_seq, payload) VALUES";
        run(&mut writer, &format!("{insert} ({}, 1, 'late', 1, ''); COMMIT", topic.id)).await;
        assert!(deleting.await.unwrap().unwrap());
        store.retention.delete_orphans(100).await.unwrap();
        let left = number(&mut writer, "SELECT count(*) FROM queue.metadata_queue_message").await;
        assert_eq!(left, 0, "{profile}");
    }
}

#[tokio::test]
async fn the_lock_key_is_pgqueues() {
    let database = TestDatabase::new().await;
    let mut sql = database.connection().await;
    // hashlib.sha256(b"1:0").digest()[:8], big-endian, modulo 2**62; and for (12345, 678).
    for (topic, partition, key) in LOCK_KEYS {
        let call = format!("SELECT queue.metadata_queue_kafka_lock_key({topic}, {partition})");
        assert_eq!(number(&mut sql, &call).await, key);
    }
}

const LOCK_KEYS: [(i64, i32, i64); 3] =
    [(1, 0, 2767566679685037052), (12345, 678, 498520646764997249), (9007199254740993, 4095, 1149953811323156756)];

#[tokio::test]
async fn the_cluster_id_is_one_for_all_gateways_and_looks_like_kafkas() {
    let database = TestDatabase::new().await;
    let other = Store::connect(database.config()).unwrap();
    let id = database.store().cluster.cluster_id().await.unwrap();
    assert_eq!(other.cluster.cluster_id().await.unwrap(), id);
    assert_eq!(id.len(), 22);
    assert!(id.chars().all(|c| c.is_ascii_alphanumeric() || c == '-' || c == '_') && !id.starts_with('-'));
    let elsewhere = TestDatabase::with_profile(SchemaProfile::Datahub).await;
    assert_ne!(elsewhere.store().cluster.cluster_id().await.unwrap(), id);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_append_to_a_topic_that_another_gateway_deleted_is_refused() {
    for profile in [SchemaProfile::Lean, SchemaProfile::Datahub] {
        let database = TestDatabase::with_profile(profile).await;
        let log = Log::create(&database, 1).await;
        log.append(0, plain(&["x"])).await.unwrap();
        let other = Store::connect(database.config()).unwrap();
        assert!(other.delete_topic(&log.name).await.unwrap());
        let late = log.append(0, plain(&["y"])).await;
        assert!(matches!(late, Err(AppendError::UnknownPartition)), "{late:?}");
        other.retention.delete_orphans(100).await.unwrap();
        let mut sql = database.connection().await;
        for table in ["message", "kafka_partition"] {
            let count = format!("SELECT count(*) FROM queue.metadata_queue_{table}");
            assert_eq!(number(&mut sql, &count).await, 0, "{table}");
        }
    }
}

#[tokio::test]
async fn of_names_that_collide_one_is_created() {
    let database = TestDatabase::new().await;
    let store = database.store();
    let creating = (0..8).map(|i| async move {
        let name = ["a.b_c", "a_b.c"][i % 2];
        store.catalog.create_topic(&new_topic(name, 1)).await
    });
    let results = futures::future::join_all(creating).await;
    assert_eq!(results.iter().filter(|result| result.is_ok()).count(), 1);
}

#[tokio::test]
async fn a_topic_that_comes_while_a_default_changes_follows_it() {
    let database = TestDatabase::new().await;
    let store = database.store();
    for i in 1..=20 {
        let name = format!("t{i}");
        let new = NewTopic { name, partition_count: 1, configs: BTreeMap::new() };
        let changed = BTreeMap::from([("retention.ms".to_owned(), (i * 1000).to_string())]);
        let change = |_: &BTreeMap<String, String>| Ok::<_, ()>(changed.clone());
        let (created, altered) = tokio::join!(
            store.catalog.create_topic(&new),
            store.catalog.alter_configs(ConfigResource::BrokerDefault, change)
        );
        created.unwrap();
        altered.unwrap().unwrap();
    }
    for topic in store.catalog.all_topics().await.unwrap() {
        assert!(topic.configs.is_empty(), "{} has {:?}", topic.name, topic.configs);
    }
}
