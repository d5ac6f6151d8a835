//! Responses after PostgreSQL has lost the end of a log (storage.md D20). `compat-tests/operations/recovery` has real restores.

use kafka_protocol::messages::{
    FetchRequest, OffsetForLeaderEpochRequest,
    offset_for_leader_epoch_request::{OffsetForLeaderPartition, OffsetForLeaderTopic},
};
use testkit::{Client, TestGateway};
use wire::ErrorCode;

use crate::{
    samples::{batch, fetch, produce, topic_name},
    two_gateways::{create, tells_of},
};

/// Keeps so many records, and lets another writer reuse the offsets up to 12 before the gateway can notice.
async fn truncate(gateway: &TestGateway, kept: i64) {
    let sql = format!(
        "SET LOCAL pgqueue.ends_stay = 'on'; \
         DELETE FROM queue.metadata_queue_message WHERE enqueue_seq > {kept}; \
         DELETE FROM queue.metadata_queue_kafka_partition; \
         DELETE FROM queue.metadata_queue_kafka_server_marker; \
         INSERT INTO queue.metadata_queue_message (topic_id, partition_id, enqueue_seq, routing_key, payload) \
         SELECT id, 0, generate_series({kept} + 1, 13), '', 'new' FROM queue.metadata_queue_topic"
    );
    sqlx::raw_sql(sqlx::AssertSqlSafe(sql)).execute(&mut gateway.database().connection().await).await.unwrap();
}

async fn epoch_end(client: &mut Client, epoch: i32) -> i64 {
    let partition = OffsetForLeaderPartition::default().with_leader_epoch(epoch);
    let topic = OffsetForLeaderTopic::default().with_topic(topic_name("t")).with_partitions(vec![partition]);
    let response = client.call(4, OffsetForLeaderEpochRequest::default().with_topics(vec![topic])).await;
    assert_eq!(response.topics[0].partitions[0].error_code, 0);
    response.topics[0].partitions[0].end_offset
}

fn fetch_in(current_epoch: i32, last_fetched_epoch: i32, offset: i64) -> FetchRequest {
    let mut request = fetch("t", offset, 20_000);
    let partition = &mut request.topics[0].partitions[0];
    (partition.current_leader_epoch, partition.last_fetched_epoch) = (current_epoch, last_fetched_epoch);
    request
}

#[tokio::test(flavor = "multi_thread")]
async fn fetch_and_offset_for_leader_epoch_use_the_epoch_history() {
    let gateway = TestGateway::start().await;
    let mut client = gateway.client().await;
    create(&mut client, "t", 1).await;
    for _ in 0..10 {
        client.call(9, produce("t", -1, batch(b"old"))).await;
    }
    let first = tells_of(&mut client, "t", &[1]).await.epoch;
    let waiting = client.send(12, fetch_in(first, -1, 10)).await;
    truncate(&gateway, 5).await;
    let fenced = client.receive(waiting).await;
    assert_eq!(fenced.responses[0].partitions[0].error_code, ErrorCode::FencedLeaderEpoch.code());
    let second = tells_of(&mut client, "t", &[1]).await.epoch;

    let diverged = client.call(12, fetch_in(second, first, 10)).await.responses[0].partitions.remove(0);
    assert_eq!((diverged.diverging_epoch.epoch, diverged.diverging_epoch.end_offset), (first, 5));
    assert!(diverged.records.unwrap().is_empty());
    let resumed = client.call(12, fetch_in(second, first, 5)).await.responses[0].partitions.remove(0);
    assert_eq!(resumed.records.unwrap().windows(3).filter(|bytes| bytes == b"new").count(), 8);

    assert_eq!(epoch_end(&mut client, first + 7).await, 5, "an epoch that the database has lost");
    assert_eq!(epoch_end(&mut client, second).await, 13);
    for (kept, expected) in [(8, [5, 8]), (2, [2, 2])] {
        truncate(&gateway, kept).await;
        assert_eq!([epoch_end(&mut client, first).await, epoch_end(&mut client, second).await], expected);
    }
}
