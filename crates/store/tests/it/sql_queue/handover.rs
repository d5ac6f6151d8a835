//! Taking turns with pgQueue workers. compat-tests/applications/datahub repeats this with DataHub's client.

use store::{PartitionKey, StorageFormat};
use testkit::TestDatabase;
use wire::batch::ProducerFields;

use super::{ISOLATION_LEVELS, Session, offsets};
use crate::{
    pgqueue::{PROFILES, Worker, seqs},
    records::{Batch, Log},
};

const PARTITION: PartitionKey = PartitionKey { topic_id: 1, partition_id: 0 };
const MAKE_IDLE: &str = "UPDATE q_kafka_queue_state SET last_delivery = last_delivery - 60000000";

/// Appends three records as one batch row.
async fn append_batch(log: &mut Log) {
    log.format = StorageFormat::Batches;
    let mut batch = Batch::new(ProducerFields::default());
    for value in [b"a", b"b", b"c"] {
        batch.push(1_000, None, Some(value), &[]);
    }
    log.append(0, batch.produced()).await.unwrap();
}

#[tokio::test]
async fn a_queue_passes_to_pgqueue_workers_and_back_without_skipping_or_repeating() {
    for profile in PROFILES {
        let database = TestDatabase::with_profile(profile).await;
        let mut sql_worker = Session::with_backlog(&database, 1, 10).await;
        let mut pgqueue_worker = Worker::new(&database, "g").await;
        let jobs = sql_worker.receive(5).await;
        sql_worker.ack(&[jobs[0].clone(), jobs[2].clone()]).await;
        sql_worker.settle("reject($1)", &jobs[4..]).await.unwrap();
        sql_worker.settle("nack($1)", &jobs[1..2]).await.unwrap();
        sql_worker.run(MAKE_IDLE).await;
        for _ in 0..2 {
            assert!(pgqueue_worker.receive(PARTITION, 600.0).await.is_empty(), "a record is in flight");
        }
        sql_worker.ack(&jobs[3..4]).await;
        assert!(pgqueue_worker.receive(PARTITION, 600.0).await.is_empty(), "this poll hands the queue over");
        assert_eq!(pgqueue_worker.offset(PARTITION).await, 1);
        let leased = pgqueue_worker.receive_some(PARTITION, 1, 600.0, 4).await;
        assert_eq!(seqs(&leased), [2, 6, 7, 8]);
        pgqueue_worker.ack(PARTITION, &leased[1..2]).await;

        let jobs = sql_worker.receive(10).await;
        assert_eq!(offsets(&jobs), [8, 9]);
        sql_worker.ack(&jobs).await;
        pgqueue_worker.ack(PARTITION, &leased[..1]).await;
        pgqueue_worker.ack(PARTITION, &leased[3..]).await;
        assert_eq!((sql_worker.start_offsets().await, sql_worker.counts().await), ("6".into(), "0 0 1 1".into()));
        sql_worker.run("UPDATE q_kafka_queue_waiting SET due_at = now()").await;
        assert_eq!(offsets(&sql_worker.receive(10).await), [6], "its lease has ended");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn accepted_records_of_a_batch_row_do_not_return_after_a_worker_has_polled() {
    let database = TestDatabase::new().await;
    let mut log = Log::create(&database, 1).await;
    let mut sql_worker = Session::new(&database).await;
    sql_worker.send(1, "").await;
    append_batch(&mut log).await;
    let jobs = sql_worker.receive(4).await;
    sql_worker.settle("nack($1)", &jobs[..1]).await.unwrap();
    sql_worker.ack(&jobs[1..]).await;
    sql_worker.run(MAKE_IDLE).await;
    assert!(Worker::new(&database, "g").await.receive(PARTITION, 600.0).await.is_empty());
    assert_eq!(offsets(&sql_worker.receive(4).await), [0]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_registered_worker_does_not_move_a_queue_past_its_batch_rows() {
    let database = TestDatabase::new().await;
    let mut log = Log::create(&database, 1).await;
    append_batch(&mut log).await;
    let mut sql_worker = Session::new(&database).await;
    let jobs = sql_worker.receive(1).await;
    sql_worker.ack(&jobs).await;
    sql_worker.set_log_start(1).await;
    sql_worker.run("UPDATE q_consumer_registration SET last_heartbeat_at = now() + interval '1 hour'").await;
    log.store.retention.advance_workers().await.unwrap();
    assert_eq!(sql_worker.start_offsets().await, "1");
    assert_eq!(offsets(&sql_worker.receive(9).await), [1, 2]);
}

#[tokio::test]
async fn an_old_snapshot_does_not_take_records_that_a_worker_has_leased_since() {
    for (level, leased_before) in ISOLATION_LEVELS[1..].iter().flat_map(|level| [(level, 0), (level, 1)]) {
        let database = TestDatabase::new().await;
        let mut sql_worker = Session::with_backlog(&database, 1, 4).await;
        let mut pgqueue_worker = Worker::new(&database, "g").await;
        // These leases expire immediately, so the next poll renews them instead of inserting others.
        assert_eq!(pgqueue_worker.receive_some(PARTITION, 0, 0.0, leased_before).await.len(), leased_before);
        sql_worker.run(&format!("BEGIN ISOLATION LEVEL {level}; SELECT 1")).await;
        assert_eq!(seqs(&pgqueue_worker.receive_some(PARTITION, 0, 600.0, 1).await), [1]);
        assert!(sql_worker.receive(9).await.is_empty(), "{level} {leased_before}");
        sql_worker.run(&format!("COMMIT; BEGIN ISOLATION LEVEL {level}")).await;
        assert_eq!(offsets(&sql_worker.receive(9).await), [1, 2, 3]);
    }
}
