//! Records that somebody has deleted: a client by DeleteRecords, SQL with their topic.

use std::collections::BTreeMap;

use store::{Offset, PartitionKey};
use testkit::TestDatabase;

use crate::{
    number,
    offsets::{at, commit},
    pgqueue::{PROFILES, Worker, enqueue},
    retention::{clock, moved, told, topic, write},
    run, texts,
};

#[tokio::test]
async fn rows_that_a_client_deleted_do_not_wait_for_their_time_partition() {
    let database = TestDatabase::new().await;
    let mut sql = database.connection().await;
    let topic = topic(&database, "t", 1, &[], "retention_max_age_seconds = 864000").await;
    let key = PartitionKey::new(topic.id, 0);
    write(&mut sql, &topic, 0, 1..=20, 101).await;
    let store = clock(&database, 200).await;
    let end = store.delete_records(&BTreeMap::from([(key, Offset::new(15))])).await.unwrap()[&key];
    assert_eq!((end.start.get(), end.high.get()), (15, 20));
    assert_eq!(store.retention.delete_rows(100).await.unwrap(), 15);
    let store = clock(&database, 864_118).await;
    assert_eq!(moved(&store).await, [told("t", 0, 15, 17, "age")]);
    assert_eq!(store.retention.delete_rows(100).await.unwrap(), 0, "those that are too old do");
}

#[tokio::test]
async fn what_a_client_deletes_during_a_round_goes_with_the_next() {
    let database = TestDatabase::new().await;
    let mut sql = database.connection().await;
    let topic = topic(&database, "t", 1, &[], "topic_name = topic_name").await;
    let key = PartitionKey::new(topic.id, 0);
    write(&mut sql, &topic, 0, 1..=20, 1).await;
    let store = database.store();
    store.delete_records(&BTreeMap::from([(key, Offset::new(5))])).await.unwrap();
    let begun = "SELECT position::text FROM queue.metadata_queue_kafka_delete_expired(2, NULL)";
    let position = texts(&mut sql, begun).await.remove(0);
    store.delete_records(&BTreeMap::from([(key, Offset::new(20))])).await.unwrap();
    let rest = format!("SELECT deleted FROM queue.metadata_queue_kafka_delete_expired(100, '{position}')");
    assert_eq!(number(&mut sql, &rest).await, 3);
    assert_eq!(store.retention.delete_rows(100).await.unwrap(), 14, "all but the highest");
}

#[tokio::test]
async fn lag_in_seconds_ignores_rows_below_the_log_start_offset() {
    let database = TestDatabase::new().await;
    let store = database.store();
    let topic = topic(&database, "t", 1, &[], "topic_name = topic_name").await;
    let key = PartitionKey::new(topic.id, 0);
    enqueue(&mut database.connection().await, key, 1, &[5; 10]).await;
    commit(store, "g", key, at(1)).await;
    for (log_start, expected) in [(9, (1, true)), (10, (0, false))] {
        store.delete_records(&BTreeMap::from([(key, Offset::new(log_start))])).await.unwrap();
        let lag = store.groups.lag(None).await.unwrap().remove(0);
        assert_eq!((lag.records(), lag.unread_for.is_some()), expected);
    }
}

/// pgQueue's clients move an offset only over messages that follow each other.
#[tokio::test]
async fn workers_get_past_deleted_records() {
    for profile in PROFILES {
        let database = TestDatabase::with_profile(profile).await;
        let store = database.store();
        let topic = topic(&database, "t", 1, &[], "topic_name = topic_name").await;
        let key = PartitionKey::new(topic.id, 0);
        enqueue(&mut database.connection().await, key, 1, &[5; 10]).await;
        let (mut begun, mut new) = (Worker::new(&database, "begun").await, Worker::new(&database, "new").await);
        for worker in [&mut begun, &mut new] {
            worker.register(topic.id).await;
        }
        let first = begun.receive_some(key, 0, 60.0, 2).await;
        begun.ack(key, &first).await;
        commit(store, "kafka", key, at(1)).await;
        store.delete_records(&BTreeMap::from([(key, Offset::new(6))])).await.unwrap();
        for worker in [&mut begun, &mut new] {
            let received = worker.receive(key, 60.0).await;
            assert!(received.iter().map(|handle| handle.seq).eq(7..=10), "{profile}: {received:?}");
            worker.ack(key, &received).await;
            assert_eq!(worker.offset(key).await, 10, "{profile}");
        }
        assert_eq!(Worker::new(&database, "kafka").await.offset(key).await, 1, "told by its next Fetch");
    }
}

/// The end of the log stays where it was, so the next record does not follow the last that the worker has done.
#[tokio::test]
async fn workers_get_past_the_last_records_when_sql_has_deleted_them() {
    let database = TestDatabase::new().await;
    let store = database.store();
    let mut sql = database.connection().await;
    let topic = topic(&database, "t", 1, &[], "topic_name = topic_name").await;
    let key = PartitionKey::new(topic.id, 0);
    enqueue(&mut sql, key, 1, &[5; 10]).await;
    let mut worker = Worker::new(&database, "w").await;
    worker.register(topic.id).await;
    let first = worker.receive_some(key, 0, 60.0, 5).await;
    worker.ack(key, &first).await;
    run(&mut sql, "DELETE FROM queue.metadata_queue_message WHERE enqueue_seq > 5").await;
    enqueue(&mut sql, key, 11, &[5; 3]).await;
    let later = worker.receive(key, 60.0).await;
    worker.ack(key, &later).await;
    store.retention.advance_workers().await.unwrap();
    assert_eq!(worker.offset(key).await, 13);
}

#[tokio::test]
async fn rows_of_a_topic_that_sql_deleted_go_too() {
    let database = TestDatabase::new().await;
    let mut sql = database.connection().await;
    let (gone, other) = (
        topic(&database, "gone", 2, &[], "topic_name = topic_name").await,
        topic(&database, "other", 1, &[], "topic_name = topic_name").await,
    );
    for partition in [0, 1] {
        enqueue(&mut sql, PartitionKey::new(gone.id, partition), 1, &[5; 10]).await;
    }
    enqueue(&mut sql, PartitionKey::new(other.id, 0), 1, &[5; 10]).await;
    run(&mut sql, &format!("DELETE FROM queue.metadata_queue_topic WHERE id = {}", gone.id)).await;
    let step = "SELECT concat_ws(' ', deleted, is_done) FROM queue.metadata_queue_kafka_delete_orphans(8)";
    let mut steps = Vec::new();
    for _ in 0..3 {
        steps.extend(texts(&mut sql, step).await);
    }
    assert_eq!(steps, ["8 f", "8 f", "4 t"]);
    assert_eq!(number(&mut sql, "SELECT count(*) FROM queue.metadata_queue_message").await, 10);
    assert_eq!(number(&mut sql, "SELECT count(*) FROM queue.metadata_queue_kafka_deleted_topic").await, 0);
}
