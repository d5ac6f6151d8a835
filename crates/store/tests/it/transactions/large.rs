//! Of many records, and among many.

use testkit::{TestDatabase, wait_for_lock_waiters, wait_for_sql};

use super::{ID, Sender};
use crate::{
    number,
    records::{Log, plain},
    run,
};

/// The plans of its statements are made when the table is small.
#[tokio::test(flavor = "multi_thread")]
async fn an_end_does_not_read_a_table_that_has_grown() {
    let database = TestDatabase::new().await;
    let mut log = Log::create(&database, 1).await;
    let mut sql = database.connection().await;
    let mut sender = Sender::begin(&log).await;
    let mut end_two = async || {
        for commits in [true, false] {
            sender.add(&log, &[0]).await;
            sender.send(&log, 0, &["a"]).await.unwrap();
            sender.end(&log, commits).await;
        }
    };
    end_two().await;
    let others = "INSERT INTO queue.metadata_queue_message (topic_id, partition_id, routing_key, enqueue_seq, payload) \
        SELECT 1000000, 0, '', seq, '' FROM generate_series(1, 50000) seq";
    run(&mut sql, others).await;
    end_two().await;

    // A session tells what it has done when it ends at the latest.
    log.writers.shutdown().await;
    log.store.close().await;
    let total =
        |column| format!("SELECT sum({column})::bigint FROM pg_stat_user_tables WHERE relname ~ 'queue_message_p'");
    wait_for_sql(&mut sql, &format!("({}) >= 2", total("n_tup_del"))).await;
    let read = number(&mut sql, &total("seq_tup_read")).await;
    assert!(read < 50_000, "{read} rows were read one after the other");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_large_one_makes_nobody_wait() {
    let database = TestDatabase::new().await;
    let log = Log::create(&database, 1).await;
    let mut sender = Sender::begin_in(&log, &[0]).await;
    let many = vec!["some value that is neither long nor short"; 10_000];
    for _ in 0..10 {
        sender.send(&log, 0, &many).await.unwrap();
    }
    // The commit stops at its last row until the test releases the lock.
    let gate = "SELECT pg_advisory_lock(1, 1);
        CREATE FUNCTION gate() RETURNS trigger LANGUAGE plpgsql SET lock_timeout = 0 AS
        $$BEGIN PERFORM pg_advisory_xact_lock_shared(1, 1); RETURN NEW; END$$;
        CREATE TRIGGER gate BEFORE INSERT ON queue.metadata_queue_message FOR EACH ROW
        WHEN (NEW.enqueue_seq = 100000) EXECUTE FUNCTION gate()";
    let mut sql = database.connection().await;
    run(&mut sql, gate).await;
    let store = log.store.clone();
    let producer = sender.producer;
    let ending = tokio::spawn(async move { store.end_transaction(ID, producer, true, false, None, None).await });
    wait_for_lock_waiters(&mut sql, 1).await;
    let appended = 5;
    for _ in 0..appended {
        log.append(0, plain(&["x"])).await.unwrap();
    }
    assert!(!ending.is_finished());
    run(&mut sql, "SELECT pg_advisory_unlock_all()").await;
    ending.await.unwrap().unwrap();
    assert_eq!(log.end(0).await.high.get(), 100_000 + appended);
    assert_eq!(
        number(&mut database.connection().await, "SELECT count(*) FROM queue.metadata_queue_message").await,
        100_000 + appended
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn one_of_many_small_batches_is_committed_whole() {
    let database = TestDatabase::new().await;
    let log = Log::create(&database, 1).await;
    let mut sender = Sender::begin_in(&log, &[0]).await;
    for _ in 0..1_010 {
        sender.send(&log, 0, &["a"]).await.unwrap();
    }
    sender.end(&log, true).await;
    let rows = "SELECT count(*) FROM queue.metadata_queue_message WHERE priority = 5";
    assert_eq!(number(&mut database.connection().await, rows).await, 1_010);
}
