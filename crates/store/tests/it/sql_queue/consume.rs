//! Reading in order with `consume`.

use testkit::TestDatabase;

use super::{ISOLATION_LEVELS, STALE, Session};

async fn consume(session: &mut Session, records: i32) -> String {
    session.text(&format!(r#"SELECT partition, "offset" FROM q_consume('g', 'log', {records})"#)).await
}

#[tokio::test]
async fn the_offset_moves_with_the_transaction_in_offset_order() {
    for level in ISOLATION_LEVELS {
        let database = TestDatabase::new().await;
        let mut reader = Session::with_backlog(&database, 1, 1).await;
        reader.send(1, ", delay => '1 hour', priority => 9").await;
        reader.send(1, ", priority => 0").await;
        let mut other = Session::new(&database).await;
        for end in ["ROLLBACK", "COMMIT"] {
            reader.run(&format!("BEGIN ISOLATION LEVEL {level}")).await;
            assert_eq!(consume(&mut reader, 2).await, "0 0, 0 1");
            assert_eq!(consume(&mut other, 2).await, "", "the partition is being read");
            reader.run(end).await;
        }
        reader.run(&format!("BEGIN ISOLATION LEVEL {level}; SELECT 1")).await;
        assert_eq!(consume(&mut other, 9).await, "0 2");
        assert_eq!(consume(&mut reader, 9).await, "");
        reader.run("COMMIT").await;
        assert_eq!(other.text("SELECT offset_value FROM q_consumer_offset").await, "3");
        assert_eq!(other.text("SELECT consumer_group FROM q_consumer_registration").await, "g");
    }
}

#[tokio::test]
async fn partitions_of_kafka_members_are_left_to_them() {
    let database = TestDatabase::new().await;
    let mut reader = Session::with_backlog(&database, 2, 0).await;
    reader.send(2, ", partition => 0").await;
    reader.send(1, ", partition => 1").await;
    reader
        .run("INSERT INTO q_kafka_partition_lease SELECT 'g', id, 0, 'g:member', now() + '1 hour' FROM q_topic")
        .await;
    reader.run("INSERT INTO q_consumer_offset (consumer_group, topic_id, partition_id, offset_value) SELECT 'g', id, 0, 1 FROM q_topic").await;
    assert_eq!(consume(&mut reader, 9).await, "1 0");
    assert!(reader.receive(9).await.is_empty());
    reader.run("UPDATE q_kafka_partition_lease SET locked_until = now()").await;
    assert_eq!(consume(&mut reader, 9).await, "0 1");
}

#[tokio::test]
async fn a_queue_cannot_also_be_consumed_in_order() {
    let database = TestDatabase::new().await;
    let mut reader = Session::with_backlog(&database, 1, 2).await;
    assert_eq!(reader.receive(1).await.len(), 1);
    assert_eq!(reader.error("SELECT q_consume('g', 'log')").await.0, STALE);
}
