//! Appends whose offsets were assigned before the locks were held (storage.md D2).

use store::{AppendError, Producer, StorageFormat};
use testkit::TestDatabase;
use wire::batch::{ProducedBatch, ProducerFields};

use crate::{
    append::take_lock,
    number,
    records::{Batch, Log, plain},
    run,
};

/// The test's runtime has one thread, so a writer finds all batches that were queued together.
#[tokio::test]
async fn only_the_partitions_that_end_as_expected_are_written() {
    for records in [1, 500] {
        let database = TestDatabase::new().await;
        let (log, mut holder) = (Log::create(&database, 3).await, database.connection().await);
        let batch = || plain(&vec!["x"; records]);
        for partition in [0, 1, 2, 0, 1, 2] {
            log.append(partition, batch()).await.unwrap();
        }
        log.on_another_gateway(&database).await.append(0, plain(&["other"])).await.unwrap();
        run(&mut holder, "BEGIN").await;
        take_lock(&mut holder, log.key(1)).await;

        let [changed, locked, expected] = [0, 1, 2].map(|partition| log.queue(partition, batch()));
        let records = i64::try_from(records).unwrap();
        assert_eq!(expected.await.unwrap().unwrap().base_offset.get(), 2 * records);
        assert_eq!(changed.await.unwrap().unwrap().base_offset.get(), 2 * records + 1);
        assert_eq!(log.seqs(1).await.last(), Some(&(2 * records)), "nothing is written without the lock");
        run(&mut holder, "COMMIT").await;
        assert_eq!(locked.await.unwrap().unwrap().base_offset.get(), 2 * records);
        for (partition, last) in [(0, 3 * records + 1), (1, 3 * records), (2, 3 * records)] {
            assert_eq!(log.seqs(partition).await, (1..=last).collect::<Vec<i64>>());
        }
    }
}

fn transactional(producer: Producer, base_sequence: i32) -> ProducedBatch {
    let (producer_id, producer_epoch) = (producer.id, producer.epoch);
    let mut batch = Batch::new(ProducerFields {
        producer_id,
        producer_epoch,
        base_sequence,
        transactional: true,
        ..Default::default()
    });
    batch.push(1_000, None, Some(b"x"), &[]);
    batch.produced()
}

#[tokio::test]
async fn a_known_producer_cannot_write_outside_its_transaction() {
    let database = TestDatabase::new().await;
    let mut log = Log::create(&database, 2).await;
    log.format = StorageFormat::Batches;
    let store = &log.store;
    let producer = store.begin_producer("id", 60_000, None, None).await.unwrap();
    for (sequence, case) in (0..).zip(["ended", "another partition", "fenced"]) {
        store.transactions.add_partitions("id", producer, &[log.key(0)]).await.unwrap();
        log.append(0, transactional(producer, sequence)).await.unwrap();
        store.end_transaction("id", producer, true, false, None, None).await.unwrap();
        if case == "another partition" {
            store.transactions.add_partitions("id", producer, &[log.key(1)]).await.unwrap();
        } else if case == "fenced" {
            let successor = store.begin_producer("id", 60_000, None, None).await.unwrap();
            store.transactions.add_partitions("id", successor, &[log.key(0)]).await.unwrap();
        }
        match log.append(0, transactional(producer, sequence + 1)).await {
            Err(AppendError::StaleProducerEpoch) => assert_eq!(case, "fenced"),
            Err(AppendError::NotInTransaction) => assert_ne!(case, "fenced"),
            other => panic!("{case}: {other:?}"),
        }
    }
    assert_eq!(log.seqs(0).await, [1, 2, 3]);
}

#[tokio::test]
async fn ending_with_another_producers_id_does_not_touch_its_transaction() {
    let database = TestDatabase::new().await;
    let mut log = Log::create(&database, 1).await;
    log.format = StorageFormat::Batches;
    let (store, mut holder) = (&log.store, database.connection().await);
    let victim = store.begin_producer("victim", 60_000, None, None).await.unwrap();
    store.begin_producer("other", 60_000, None, None).await.unwrap();
    store.transactions.add_partitions("victim", victim, &[log.key(0)]).await.unwrap();
    log.append(0, transactional(victim, 0)).await.unwrap();
    // A request that touched these rows would fail with a lock timeout instead.
    let rows =
        "BEGIN; SELECT FROM queue.metadata_queue_kafka_transaction_partition, queue.metadata_queue_message FOR UPDATE";
    run(&mut holder, rows).await;
    let ended = store.end_transaction("other", victim, true, false, None, None).await;
    assert!(matches!(ended, Err(store::TransactionError::UnknownProducer)), "{ended:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn an_append_does_not_scan_a_time_partition_that_was_empty_at_its_last_vacuum() {
    let database = TestDatabase::new().await;
    let (log, mut sql) = (Log::create(&database, 1).await, database.connection().await);
    // The trigger records the rows that the append's own transaction has read.
    let count_reads = "SELECT setval('queue.metadata_queue_message_id_seq', 1000); CREATE TABLE scanned (rows numeric); \
        CREATE FUNCTION count_reads() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN INSERT INTO scanned \
          SELECT sum(pg_stat_get_xact_tuples_returned(relid)) \
          FROM pg_partition_tree('queue.metadata_queue_message'); \
          RETURN NULL; END$$; \
        CREATE TRIGGER count_reads AFTER INSERT ON queue.metadata_queue_message EXECUTE FUNCTION count_reads()";
    run(&mut sql, count_reads).await;
    run(&mut sql, "VACUUM queue.metadata_queue_message").await;
    for _ in 0..8 {
        log.append(0, plain(&["x"])).await.unwrap();
    }
    for _ in 0..4 {
        log.append(0, plain(&["x"; 1_000])).await.unwrap();
    }
    assert!(number(&mut sql, "SELECT max(rows)::bigint FROM scanned").await < 1_000);
    assert_eq!(number(&mut sql, "SELECT count(*) FROM scanned").await, 12);
}
