//! The periodic upkeep of queues.

use testkit::TestDatabase;

use crate::dead_queue::DeadQueue;

#[tokio::test]
async fn a_dead_record_is_purged_once_neither_it_nor_its_dead_letter_exists() {
    let mut queue = DeadQueue::new(TestDatabase::new().await).await;
    queue.send(6).await;
    queue.reject_all("plain").await;
    queue.settle_all("copying", "reject").await;
    assert_eq!(queue.store.queue_sweeper.purge_dead().await.unwrap(), 0);

    queue.expire("jobs", 2).await;
    assert_eq!(queue.store.queue_sweeper.purge_dead().await.unwrap(), 4);
    assert_eq!(queue.dead().await, ["copying 6", "plain 2"], "the dead letters are in the outbox");
    queue.drain_outbox().await;
    assert_eq!(queue.store.queue_sweeper.purge_dead().await.unwrap(), 0, "the dead letters are in their topic");

    queue
        .run("UPDATE queue.metadata_queue_kafka_queue_dead SET dead_at = now() - interval '2 days' WHERE seq = 1")
        .await;
    assert_eq!(queue.store.queue_sweeper.purge_dead().await.unwrap(), 2, "every retained letter is much newer");
    queue.expire("dlq.jobs", i64::MAX).await;
    assert_eq!(queue.store.queue_sweeper.purge_dead().await.unwrap(), 2);
    assert_eq!(queue.dead().await, ["copying 2", "plain 2"]);
}
