//! The number of round trips to PostgreSQL (storage.md D2, D7).

use std::collections::BTreeMap;

use store::{NewOffset, Offset, PendingOffsets, StorageFormat};
use testkit::{TestDatabase, wait_until};
use wire::batch::ProducerFields;

use crate::{
    number,
    records::{Batch, Log, idempotent, plain},
    request_counter::RequestCounter,
};

async fn counted(database: &TestDatabase) -> (Log, RequestCounter) {
    let counter = RequestCounter::start(database).await;
    let mut log = Log::without_writers(database, 2).await;
    log.store = database.store_with(|config| config.postgres.database_url = Some(counter.url.clone()));
    log.writers = log.store.log.spawn_writers();
    (log, counter)
}

#[tokio::test(flavor = "multi_thread")]
async fn an_append_takes_one_round_trip() {
    let database = TestDatabase::new().await;
    let (mut log, counter) = counted(&database).await;
    let (value, mut next) = ("x".repeat(1_000), 0);
    for format in [StorageFormat::Rows, StorageFormat::Batches] {
        log.format = format;
        for records in [1, 500] {
            let append = async || {
                let appended = log.append(0, idempotent(7, 0, next, &vec![value.as_str(); records])).await.unwrap();
                assert_eq!(appended.base_offset.get(), i64::from(next));
                next += i32::try_from(records).unwrap();
            };
            assert_eq!(counter.fewest(append).await, 1, "{format:?}, {records} records");
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn an_append_after_another_writer_takes_two() {
    let database = TestDatabase::new().await;
    let (log, counter) = counted(&database).await;
    let (other, mut next) = (log.on_another_gateway(&database).await, 0);
    let append = async || {
        other.append(0, plain(&["other"])).await.unwrap();
        log.append(0, idempotent(7, 0, next, &["x"; 500])).await.unwrap();
        next += 500;
    };
    assert_eq!(counter.fewest(append).await, 2);
    assert_eq!(log.seqs(0).await, (1..=12 * 501).collect::<Vec<i64>>());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_read_takes_one_round_trip_and_the_pool_check() {
    let database = TestDatabase::new().await;
    let (log, counter) = counted(&database).await;
    let mut counts = Vec::new();
    for (partition, bytes) in [(0, 10), (1, 100_000)] {
        log.append(partition, plain(&["x".repeat(bytes).as_str(); 5])).await.unwrap();
        let read = async || {
            assert_eq!(log.read(partition, 0, 1 << 20).await.unwrap().len(), 5);
            // The pool checks a returned connection in the background. Count that check in this repetition.
            let is_returned = async || log.store.pools().iter().all(|pool| pool.name != "reads" || pool.used == 0);
            wait_until("the connection's return", is_returned).await;
        };
        counts.push(counter.fewest(read).await);
    }
    assert!((1..=2).contains(&counts[0]) && counts[1] <= 2, "{counts:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_transaction_with_records_and_an_offset_takes_six() {
    let database = TestDatabase::new().await;
    let (mut log, counter) = counted(&database).await;
    log.format = StorageFormat::Batches;
    let (store, mut next) = (&log.store, 0);
    let producer = store.begin_producer("id", 60_000, None, None).await.unwrap();
    let transaction = async || {
        store.transactions.add_partitions("id", producer, &[log.key(0)]).await.unwrap();
        let mut batch = Batch::new(ProducerFields {
            producer_id: producer.id,
            producer_epoch: producer.epoch,
            base_sequence: next,
            transactional: true,
            ..Default::default()
        });
        (0..10).for_each(|_| batch.push(1_000, None, Some(b"x"), &[]));
        log.append(0, batch.produced()).await.unwrap();
        next += 10;
        // AddOffsetsToTxn
        store.transactions.add_partitions("id", producer, &[]).await.unwrap();
        let offsets =
            BTreeMap::from([(log.key(1), NewOffset { offset: Offset::new(next.into()), ..Default::default() })]);
        let pending = PendingOffsets { transactional_id: "id", producer, group: "g", offsets: &offsets, slot: None };
        assert!(store.transactions.keep_offsets(&pending).await.unwrap());
        store.end_transaction("id", producer, true, false, None, None).await.unwrap();
    };
    assert_eq!(counter.fewest(transaction).await, 6);
    assert_eq!(log.values(0).await, ["x"; 120]);
    let committed = "SELECT offset_value FROM queue.metadata_queue_consumer_offset";
    assert_eq!(number(&mut database.connection().await, committed).await, 120);
}
