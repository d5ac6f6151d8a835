//! Offsets that groups commit with a transaction, beside those that they commit and lose otherwise.

use std::{collections::BTreeMap, time::Duration};

use store::{NewOffset, Offset, OffsetQuery, PartitionKey, PendingOffsets, Producer};
use testkit::TestDatabase;

use super::MINUTE;
use crate::{offsets::commit, records::Log, run};

const GROUP: &str = "readers";

async fn begin(log: &Log, transactional_id: &str) -> Producer {
    let producer = log.store.begin_producer(transactional_id, MINUTE, None, None).await.unwrap();
    log.store.transactions.add_partitions(transactional_id, producer, &[]).await.unwrap();
    producer
}

pub(super) async fn keep(log: &Log, transactional_id: &str, producer: Producer, partition: PartitionKey, offset: i64) {
    let offsets = BTreeMap::from([(partition, NewOffset { offset: Offset::new(offset), ..Default::default() })]);
    let pending = PendingOffsets { transactional_id, producer, group: GROUP, offsets: &offsets, slot: None };
    assert!(log.store.transactions.keep_offsets(&pending).await.unwrap());
}

async fn end(log: &Log, transactional_id: &str, producer: Producer) {
    log.store.end_transaction(transactional_id, producer, true, false, None, None).await.unwrap();
}

async fn committed(log: &Log) -> Option<i64> {
    let query = OffsetQuery { group: GROUP, partitions: None };
    let found = log.store.groups.fetch_offsets(&[query]).await.unwrap();
    found.first().map(|committed| committed.offset.get())
}

#[tokio::test(flavor = "multi_thread")]
async fn the_one_that_was_written_last_counts_whatever_ends_last() {
    let database = TestDatabase::new().await;
    let log = Log::create(&database, 1).await;
    let (a, b) = (begin(&log, "a").await, begin(&log, "b").await);
    keep(&log, "a", a, log.key(0), 5).await;
    commit(&log.store, GROUP, log.key(0), NewOffset { offset: Offset::new(10), ..Default::default() }).await;
    end(&log, "a", a).await;
    assert_eq!(committed(&log).await, Some(10), "committed since");
    log.store.transactions.add_partitions("a", a, &[]).await.unwrap();
    keep(&log, "a", a, log.key(0), 5).await;
    commit(&log.store, GROUP, log.key(0), NewOffset { offset: Offset::new(10), ..Default::default() }).await;
    end(&log, "a", a).await;
    assert_eq!(committed(&log).await, Some(10), "the one that it had");

    for (first, second) in [(("a", a), ("b", b)), (("b", b), ("a", a))] {
        for (id, producer) in [first, second] {
            log.store.transactions.add_partitions(id, producer, &[]).await.unwrap();
        }
        keep(&log, "a", a, log.key(0), 15).await;
        keep(&log, "b", b, log.key(0), 17).await;
        for (id, producer) in [first, second] {
            end(&log, id, producer).await;
        }
        assert_eq!(committed(&log).await, Some(17), "{} ended first", first.0);
        commit(&log.store, GROUP, log.key(0), NewOffset { offset: Offset::new(10), ..Default::default() }).await;
    }
}

/// If the transaction is aborted, the group has no other.
#[tokio::test(flavor = "multi_thread")]
async fn an_old_one_does_not_expire_while_a_new_one_waits() {
    let database = TestDatabase::new().await;
    let log = Log::create(&database, 1).await;
    commit(&log.store, GROUP, log.key(0), NewOffset { offset: Offset::new(5), ..Default::default() }).await;
    let old = "UPDATE queue.metadata_queue_consumer_offset SET kafka_committed_at = now() - interval '1 day'; \
        DELETE FROM queue.metadata_queue_consumer_registration";
    run(&mut database.connection().await, old).await;
    let producer = begin(&log, "a").await;
    keep(&log, "a", producer, log.key(0), 7).await;
    let expire = async || log.store.groups.expire_offsets(Duration::from_secs(3_600), &[], &[]).await.unwrap();
    assert_eq!(expire().await, 0);
    log.store.end_transaction("a", producer, false, false, None, None).await.unwrap();
    assert_eq!(committed(&log).await, Some(5));
    assert_eq!(expire().await, 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn deleted_ones_do_not_come_back_with_the_commit() {
    let database = TestDatabase::new().await;
    let log = Log::create(&database, 1).await;
    let producer = begin(&log, "a").await;
    keep(&log, "a", producer, log.key(0), 5).await;
    log.store.groups.delete_offsets(GROUP, &[log.key(0)]).await.unwrap();
    end(&log, "a", producer).await;
    assert_eq!(committed(&log).await, None);
}
