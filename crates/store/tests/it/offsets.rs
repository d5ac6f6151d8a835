use std::{collections::BTreeMap, sync::Arc, time::Duration};

use sqlx::PgConnection;
use store::{
    Committed, NewOffset, NewTopic, Offset, OffsetCommit, OffsetQuery, PartitionKey, Registration, Store, StoredOffset,
    StuckAhead, Topic,
};
use testkit::{LONG_WAIT, TestDatabase};

use crate::{
    number,
    pgqueue::{PROFILES, Worker, enqueue, leases, seqs},
    run,
};

pub async fn create(store: &Store, name: &str, partition_count: i32) -> Arc<Topic> {
    let new = NewTopic { name: name.to_owned(), partition_count, configs: BTreeMap::new() };
    store.catalog.create_topic(&new).await.unwrap()
}

pub fn at(offset: i64) -> NewOffset {
    NewOffset { offset: Offset::new(offset), ..NewOffset::default() }
}

fn stored(previous: Option<i64>) -> Committed {
    Committed::Stored { previous: previous.map(Offset::new) }
}

pub async fn commit(store: &Store, group: &str, partition: PartitionKey, new: NewOffset) -> Committed {
    let offsets = BTreeMap::from([(partition, new)]);
    let commit = OffsetCommit { group, offsets: &offsets, slot: None };
    store.groups.commit_offsets(&commit).await.unwrap().unwrap()[&partition]
}

pub async fn all(store: &Store, group: &str) -> Vec<StoredOffset> {
    store.groups.fetch_offsets(&[OffsetQuery { group, partitions: None }]).await.unwrap()
}

/// Aggressive retention waits for whoever is registered.
#[tokio::test]
async fn a_group_is_registered_with_its_first_offset_and_again_after_it_was_deleted() {
    let database = TestDatabase::new().await;
    let store = database.store();
    let topic = create(store, "t", 1).await;
    let instance = uuid::Uuid::new_v4();
    let slots = store.cluster.keep_slots(instance, LONG_WAIT).await.unwrap();
    let slot = slots.of(instance).next().unwrap();
    for _ in 0..2 {
        commit(store, "g", PartitionKey::new(topic.id, 0), at(0)).await;
        let registered = store.groups.registered_consumers(topic.id).await.unwrap();
        assert_eq!(registered.iter().map(|consumer| consumer.group.as_str()).collect::<Vec<_>>(), ["g"]);
        store.groups.delete_group("g", slot).await.unwrap().unwrap();
        assert!(store.groups.registered_consumers(topic.id).await.unwrap().is_empty());
    }
}

async fn only(store: &Store, group: &str) -> StoredOffset {
    let mut offsets = all(store, group).await;
    assert_eq!(offsets.len(), 1, "{offsets:?}");
    offsets.remove(0)
}

/// Where the row of the only offset is.
async fn row_version(sql: &mut PgConnection) -> String {
    crate::texts(sql, "SELECT ctid::text FROM queue.metadata_queue_consumer_offset").await.remove(0)
}

#[tokio::test]
async fn many_partitions_are_committed_at_once_and_found_again() {
    for profile in PROFILES {
        let database = TestDatabase::with_profile(profile).await;
        let store = database.store();
        let (one, two) = (create(store, "one", 2).await, create(store, "two", 1).await);
        let full = NewOffset { leader_epoch: Some(3), metadata: "ü {}".to_owned(), ..at(7) };
        let key = PartitionKey::new;
        let offsets = BTreeMap::from([
            (key(one.id, 0), full.clone()),
            (key(one.id, 1), at(0)),
            (key(one.id, 2), at(1)),
            (key(one.id, -1), at(1)),
            (key(two.id, 0), at(i64::MAX)),
            (key(two.id + 1, 0), at(1)),
        ]);
        let commit = OffsetCommit { group: "g", offsets: &offsets, slot: None };
        let results = store.groups.commit_offsets(&commit).await.unwrap().unwrap();
        let expected = BTreeMap::from([
            (key(one.id, 0), stored(None)),
            (key(one.id, 1), stored(None)),
            (key(one.id, 2), Committed::UnknownPartition),
            (key(one.id, -1), Committed::UnknownPartition),
            (key(two.id, 0), stored(None)),
            (key(two.id + 1, 0), Committed::UnknownPartition),
        ]);
        assert_eq!(results, expected);
        self::commit(store, "other", key(two.id, 0), at(5)).await;

        // Another gateway, which remembers nothing.
        let other = Store::connect(database.config()).unwrap();
        let found = all(&other, "g").await;
        let short: Vec<_> =
            found.iter().map(|o| (o.topic.as_str(), o.partition.partition_id, o.offset.get())).collect();
        assert_eq!(short, [("one", 0, 7), ("one", 1, 0), ("two", 0, i64::MAX)]);
        assert_eq!((found[0].leader_epoch, found[0].metadata.as_str()), (Some(3), "ü {}"));
        assert_eq!((found[1].leader_epoch, found[1].metadata.as_str()), (None, ""));
        assert!(found[0].committed_at_ms.unwrap() > 1_600_000_000_000);

        let named = [key(two.id, 0), key(one.id, 1), key(one.id, 2)];
        let queries = [
            OffsetQuery { group: "g", partitions: Some(&named) },
            OffsetQuery { group: "other", partitions: None },
            OffsetQuery { group: "none", partitions: None },
            OffsetQuery { group: "none", partitions: Some(&named) },
        ];
        let found = other.groups.fetch_offsets(&queries).await.unwrap();
        let short: Vec<_> = found.iter().map(|o| (o.group.as_str(), o.partition, o.offset.get())).collect();
        assert_eq!(short, [("g", named[1], 0), ("g", named[0], i64::MAX), ("other", named[0], 5)]);
        assert_eq!(other.groups.groups_with_offsets().await.unwrap(), ["g", "other"]);
        assert!(store.groups.fetch_offsets(&[]).await.unwrap().is_empty());
        let nothing = OffsetCommit { group: "g", offsets: &BTreeMap::new(), slot: None };
        assert_eq!(store.groups.commit_offsets(&nothing).await.unwrap(), Some(BTreeMap::new()));
    }
}

#[tokio::test]
async fn an_unchanged_offset_is_not_written_again_until_it_is_old() {
    let database = TestDatabase::new().await;
    let store = database.store();
    let partition = PartitionKey::new(create(store, "t", 1).await.id, 0);
    let mut sql = database.connection().await;
    assert_eq!(commit(store, "g", partition, at(5)).await, stored(None));
    let first = row_version(&mut sql).await;
    assert_eq!(commit(store, "g", partition, at(5)).await, stored(Some(5)));
    assert_eq!(row_version(&mut sql).await, first);
    let table = "queue.metadata_queue_consumer_offset";
    run(&mut sql, &format!("UPDATE {table} SET kafka_committed_at = now() - interval '6 minutes'")).await;
    let aged = row_version(&mut sql).await;
    commit(store, "g", partition, at(5)).await;
    assert_ne!(row_version(&mut sql).await, aged);
    for change in
        [NewOffset { metadata: "m".to_owned(), ..at(5) }, NewOffset { leader_epoch: Some(1), ..at(5) }, at(6), at(4)]
    {
        let before = row_version(&mut sql).await;
        commit(store, "g", partition, change).await;
        assert_ne!(row_version(&mut sql).await, before);
    }
}

#[tokio::test]
async fn commits_need_no_index_entries() {
    let database = TestDatabase::new().await;
    let store = database.store();
    let partition = PartitionKey::new(create(store, "t", 1).await.id, 0);
    for offset in 0..2000 {
        commit(store, "g", partition, at(offset)).await;
    }
    // Three indexes of the smallest size. How far the table grows depends on the oldest transaction of
    // the whole server, other tests' included: until that ends no page can be pruned.
    let mut sql = database.connection().await;
    let indexes = number(&mut sql, "SELECT pg_indexes_size('queue.metadata_queue_consumer_offset')").await;
    assert_eq!(indexes, 3 * 16384);
}

#[tokio::test]
async fn rows_of_pgqueue_clients_count() {
    let database = TestDatabase::new().await;
    let store = database.store();
    let partition = PartitionKey::new(create(store, "t", 1).await.id, 0);
    let mut sql = database.connection().await;
    let insert = "INSERT INTO queue.metadata_queue_consumer_offset (consumer_group, topic_id, partition_id";
    run(&mut sql, &format!("{insert}) VALUES ('g', {}, 0)", partition.topic_id)).await;
    let default = only(store, "g").await;
    assert_eq!((default.offset.get(), default.metadata.as_str(), default.leader_epoch), (0, "", None));
    assert_eq!(default.committed_at_ms, None);

    // What Kafka knew of its offset is void when a worker has moved on.
    let full = NewOffset { leader_epoch: Some(9), metadata: "of 2".to_owned(), ..at(2) };
    assert_eq!(commit(store, "g", partition, full).await, stored(Some(0)));
    enqueue(&mut sql, partition, 1, &[5, 5, 5]).await;
    let mut worker = Worker::new(&database, "g").await;
    let received = worker.receive(partition, 60.0).await;
    assert_eq!(seqs(&received), [3]);
    worker.ack(partition, &received).await;
    let moved = only(store, "g").await;
    assert_eq!((moved.offset.get(), moved.metadata.as_str(), moved.leader_epoch), (3, "", None));
    // The same number again from Kafka is a commit of its own.
    let again = NewOffset { metadata: "of 3".to_owned(), ..at(3) };
    commit(store, "g", partition, again).await;
    assert_eq!(only(store, "g").await.metadata, "of 3");
}

#[tokio::test]
async fn acked_leases_go_with_a_commit_in_both_directions() {
    for profile in PROFILES {
        let database = TestDatabase::with_profile(profile).await;
        let store = database.store();
        let topic = create(store, "t", 2).await;
        let (partition, neighbour) = (PartitionKey::new(topic.id, 0), PartitionKey::new(topic.id, 1));
        let mut sql = database.connection().await;
        for partition in [partition, neighbour] {
            enqueue(&mut sql, partition, 1, &[5; 6]).await;
        }
        let mut worker = Worker::new(&database, "g").await;
        let mut other = Worker::new(&database, "other").await;
        let received = worker.receive(partition, 60.0).await;
        worker.ack(partition, &[&received[..2], &received[4..]].concat()).await; // 3 and 4 in flight
        assert_eq!(worker.offset(partition).await, 2);
        let received = worker.receive(neighbour, 60.0).await;
        worker.ack(neighbour, &received).await;
        let received = other.receive(partition, 60.0).await;
        other.ack(partition, &received).await;

        // Forward over 3, 4 and 5: only 5 is acknowledged in between, only 1 and 2 are before.
        assert_eq!(commit(store, "g", partition, at(5)).await, stored(Some(2)));
        let held = worker.lock_owner.clone();
        let owners = leases(&mut sql, "g").await;
        let of_partition: Vec<_> = owners[..5].iter().map(|(seq, owner)| (*seq, owner.as_str())).collect();
        assert_eq!(of_partition, [(1, "__acked__"), (2, "__acked__"), (3, &held), (4, &held), (6, "__acked__")]);
        assert_eq!(owners.len(), 5 + 6, "the other partition's stay");

        // Backward: everything above comes again, except what is still in flight.
        assert_eq!(commit(store, "g", partition, at(1)).await, stored(Some(5)));
        let left = leases(&mut sql, "g").await;
        assert_eq!(left[..3], [(1, "__acked__".to_owned()), (3, held.clone()), (4, held.clone())]);
        assert_eq!(leases(&mut sql, "other").await.len(), 6);
        let mut second = Worker::new(&database, "g").await;
        assert_eq!(seqs(&second.receive(partition, 60.0).await), [2], "3 is leased");
        run(
            &mut sql,
            "UPDATE queue.metadata_queue_message_group_lease SET locked_until = now() WHERE lock_owner <> '__acked__'",
        )
        .await;
        assert_eq!(seqs(&second.receive(partition, 60.0).await), [2, 3, 4, 5, 6]);
    }
}

#[tokio::test]
async fn a_commit_with_an_old_fencing_number_is_not_stored() {
    let database = TestDatabase::new().await;
    let store = database.store();
    let partition = PartitionKey::new(create(store, "t", 1).await.id, 0);
    let instance = uuid::Uuid::new_v4();
    let slots = store.cluster.keep_slots(instance, LONG_WAIT).await.unwrap();
    let slot = slots.of(instance).next();
    let offsets = BTreeMap::from([(partition, at(5))]);
    let commit = OffsetCommit { group: "g", offsets: &offsets, slot };
    assert_eq!(store.groups.commit_offsets(&commit).await.unwrap().unwrap()[&partition], stored(None));
    store.cluster.release_slots(instance, None).await.unwrap();
    let offsets = BTreeMap::from([(partition, at(6))]);
    let late = OffsetCommit { group: "g", offsets: &offsets, slot };
    assert_eq!(store.groups.commit_offsets(&late).await.unwrap(), None);
    assert_eq!(only(store, "g").await.offset.get(), 5);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_topic_that_is_made_again_has_no_old_commits() {
    for profile in PROFILES {
        let database = TestDatabase::with_profile(profile).await;
        let store = database.store().clone();
        let other = Store::connect(database.config()).unwrap();
        for round in 0..10 {
            let topic = create(&store, "again", 8).await;
            let committing = (0..4).map(|number| {
                let (store, id) = (store.clone(), topic.id);
                tokio::spawn(async move {
                    let group = format!("g{number}");
                    for offset in 0.. {
                        let offsets: BTreeMap<_, _> =
                            (0..8).map(|partition| (PartitionKey::new(id, partition), at(offset))).collect();
                        let commit = OffsetCommit { group: &group, offsets: &offsets, slot: None };
                        let results = store.groups.commit_offsets(&commit).await.unwrap().unwrap();
                        let registration = Registration { group: group.clone(), topic_id: id };
                        store.groups.heartbeat_registrations(&[registration], Duration::ZERO).await.unwrap();
                        if results.values().all(|result| *result == Committed::UnknownPartition) {
                            return;
                        }
                    }
                })
            });
            let committing: Vec<_> = committing.collect();
            tokio::time::sleep(Duration::from_millis(round * 5)).await;
            let by = if round % 2 == 0 { &store } else { &other };
            assert!(by.delete_topic("again").await.unwrap());
            create(&other, "again", 8).await;
            futures::future::try_join_all(committing).await.unwrap();
            assert!(all(&store, "g0").await.is_empty());
            store.retention.delete_orphans(100).await.unwrap();
            let mut sql = database.connection().await;
            for table in ["consumer_offset", "consumer_registration"] {
                let count = number(&mut sql, &format!("SELECT count(*) FROM queue.metadata_queue_{table}")).await;
                assert_eq!(count, 0, "{table}, {profile}");
            }
            other.delete_topic("again").await.unwrap();
        }
    }
}

/// As kafkajs resets a group (`admin.resetOffsets`). Kafka keeps negative offsets and tells them, and so clients
/// take them for "none"; a worker begins with the first record.
#[tokio::test]
async fn negative_offsets_are_kept_until_a_worker_moves_on() {
    let database = TestDatabase::new().await;
    let store = database.store();
    let partition = PartitionKey::new(create(store, "t", 1).await.id, 0);
    let mut sql = database.connection().await;
    enqueue(&mut sql, partition, 1, &[5]).await;
    commit(store, "g", partition, at(1)).await;
    for offset in [-1, -2, i64::MIN] {
        commit(store, "g", partition, NewOffset { metadata: "reset".to_owned(), ..at(offset) }).await;
        let kept = only(store, "g").await;
        assert_eq!((kept.offset.get(), kept.metadata.as_str()), (offset, "reset"));
    }
    let mut worker = Worker::new(&database, "g").await;
    let received = worker.receive(partition, 60.0).await;
    assert_eq!(seqs(&received), [1]);
    worker.ack(partition, &received).await;
    let moved = only(store, "g").await;
    assert_eq!((moved.offset.get(), moved.metadata.as_str()), (1, ""));
}

#[tokio::test]
async fn deleted_offsets_take_acks_and_the_last_one_the_registration() {
    let database = TestDatabase::new().await;
    let store = database.store();
    let topic = create(store, "t", 2).await;
    let (first, second) = (PartitionKey::new(topic.id, 0), PartitionKey::new(topic.id, 1));
    let mut sql = database.connection().await;
    enqueue(&mut sql, first, 1, &[5, 5]).await;
    let mut worker = Worker::new(&database, "g").await;
    let received = worker.receive(first, 60.0).await;
    worker.ack(first, &received).await;
    commit(store, "g", second, at(3)).await;
    let registration = [Registration { group: "g".to_owned(), topic_id: topic.id }];
    store.groups.heartbeat_registrations(&registration, Duration::ZERO).await.unwrap();
    let registered = "SELECT count(*) FROM queue.metadata_queue_consumer_registration";

    assert_eq!(store.groups.delete_offsets("g", &[first, PartitionKey::new(topic.id, 9)]).await.unwrap(), [first]);
    assert_eq!(only(store, "g").await.partition, second);
    assert_eq!(number(&mut sql, registered).await, 1);
    assert!(leases(&mut sql, "g").await.is_empty());
    assert_eq!(seqs(&worker.receive(first, 60.0).await), [1, 2], "from the start");
    assert_eq!(store.groups.delete_offsets("g", &[first, second]).await.unwrap(), [second]);
    assert_eq!(number(&mut sql, registered).await, 0);
    assert!(store.groups.groups_with_offsets().await.unwrap().is_empty());
}

#[tokio::test]
async fn offsets_past_the_end_of_the_log_are_found() {
    let database = TestDatabase::new().await;
    let store = database.store();
    let (short, empty) = (create(store, "short", 2).await, create(store, "empty", 1).await);
    let mut sql = database.connection().await;
    enqueue(&mut sql, PartitionKey::new(short.id, 0), 1, &[5, 5, 5]).await;
    // All rows of this one are gone, but not its ledger.
    run(
        &mut sql,
        &format!(
            "INSERT INTO queue.metadata_queue_kafka_partition (topic_id, partition_id, next_seq) VALUES ({}, 1, 8)",
            short.id
        ),
    )
    .await;
    let offset = |id, partition, offset| (PartitionKey::new(id, partition), at(offset));
    for (group, offsets) in [
        ("fine", [offset(short.id, 0, 3), offset(short.id, 1, 7), offset(empty.id, 0, 0)]),
        ("stuck", [offset(short.id, 0, 5), offset(short.id, 1, 8), offset(empty.id, 0, 1)]),
    ] {
        let offsets = BTreeMap::from(offsets);
        store.groups.commit_offsets(&OffsetCommit { group, offsets: &offsets, slot: None }).await.unwrap();
    }
    let stuck = |topic: &Topic, partition, offset, distance| StuckAhead {
        group: "stuck".to_owned(),
        topic: topic.name.clone(),
        partition: PartitionKey::new(topic.id, partition),
        offset: Offset::new(offset),
        distance,
    };
    let expected = [stuck(&empty, 0, 1, 1), stuck(&short, 0, 5, 2), stuck(&short, 1, 8, 1)];
    assert_eq!(store.groups.stuck_ahead().await.unwrap(), expected);
}

#[tokio::test]
async fn the_lag_of_groups_is_told_in_records_and_in_time() {
    let database = TestDatabase::new().await;
    let store = database.store();
    let topic = create(store, "t", 2).await;
    let (first, second) = (PartitionKey::new(topic.id, 0), PartitionKey::new(topic.id, 1));
    let mut sql = database.connection().await;
    enqueue(&mut sql, first, 1, &[5, 5, 5]).await;
    run(&mut sql, "UPDATE queue.metadata_queue_message SET enqueued_at = enqueued_at - interval '30 seconds'").await;
    run(&mut sql, "DELETE FROM queue.metadata_queue_message WHERE enqueue_seq = 1").await;
    for (group, partition, offset) in
        [("behind", first, 0), ("done", first, 3), ("ahead", first, 5), ("done", second, 0)]
    {
        commit(store, group, partition, at(offset)).await;
    }
    let told = async |groups: Option<&[&str]>| -> Vec<(String, i32, i64, i64, Option<u64>)> {
        let lag = store.groups.lag(groups).await.unwrap();
        let short = lag.iter().map(|lag| {
            let minutes = lag.unread_for.map(|unread| (unread.as_secs() + 30) / 60);
            (lag.group.clone(), lag.partition.partition_id, lag.records(), lag.ahead_by(), minutes)
        });
        short.collect()
    };
    let behind = ("behind".to_owned(), 0, 2, 0, Some(1));
    let expected = [
        ("ahead".to_owned(), 0, 0, 2, None),
        behind.clone(),
        ("done".to_owned(), 0, 0, 0, None),
        ("done".to_owned(), 1, 0, 0, None),
    ];
    assert_eq!(told(None).await, expected);
    assert_eq!(told(Some(&["behind", "nobody"])).await, [behind]);
}
