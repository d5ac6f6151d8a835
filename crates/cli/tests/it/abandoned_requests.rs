//! A delayed request of a transactional producer has no effect once the producer has closed its connection (storage.md D7).

use kafka_protocol::messages::{
    AddOffsetsToTxnRequest, AddPartitionsToTxnRequest, EndTxnRequest, GroupId, InitProducerIdRequest,
    InitProducerIdResponse, TopicName, TransactionalId, add_partitions_to_txn_request::AddPartitionsToTxnTopic,
};
use sqlx::PgConnection;
use testkit::{Client, LONG_WAIT, LONG_WAIT_MS, TestDatabase, TestGateway, wait_until};

use crate::{chaos_groups::start_with_lease, link::Link, supervised::health};

const COORDINATOR_LOAD_IN_PROGRESS: i16 = 14;

fn id() -> TransactionalId {
    TransactionalId("id".into())
}

fn init() -> InitProducerIdRequest {
    InitProducerIdRequest::default().with_transactional_id(Some(id())).with_transaction_timeout_ms(LONG_WAIT_MS)
}

fn add_offsets(producer: &InitProducerIdResponse) -> AddOffsetsToTxnRequest {
    let request = AddOffsetsToTxnRequest::default().with_transactional_id(id()).with_group_id(GroupId("group".into()));
    request.with_producer_id(producer.producer_id).with_producer_epoch(producer.producer_epoch)
}

fn end(producer: &InitProducerIdResponse, commits: bool) -> EndTxnRequest {
    let request = EndTxnRequest::default().with_transactional_id(id()).with_committed(commits);
    request.with_producer_id(producer.producer_id).with_producer_epoch(producer.producer_epoch)
}

/// Also waits until the delayed gateway has released its lock.
async fn state(sql: &mut PgConnection) -> (String, i16) {
    let query = "SELECT state, producer_epoch FROM queue.metadata_queue_kafka_transaction FOR UPDATE";
    sqlx::query_as(query).fetch_one(sql).await.unwrap()
}

/// Before KIP-890, consecutive transactions have the same epoch, so the request could end the next one halfway.
#[tokio::test(flavor = "multi_thread")]
async fn a_request_that_was_retried_on_another_gateway_does_not_end_the_next_transaction() {
    let database = TestDatabase::on_private_server().await;
    let link = Link::to(database.server().port()).await;
    let delayed = start_with_lease(&link.url(database.url()), 1, LONG_WAIT);
    wait_until("the first gateway", async || health(delayed.http_address()).status.success()).await;
    let other = start_with_lease(database.url(), 2, LONG_WAIT);
    let (mut client, mut sql) = (Client::connect(other.address()).await, database.connection().await);

    for commits in [true, false] {
        let producer = client.call(4, init()).await;
        assert_eq!(client.call(3, add_offsets(&producer)).await.error_code, 0);
        let mut abandoned = Client::connect(delayed.address()).await;
        link.cut();
        let sent = abandoned.send(3, end(&producer, commits)).await;
        abandoned.stop_sending().await.unwrap();
        assert_eq!(client.call(3, end(&producer, commits)).await.error_code, 0);
        assert_eq!(client.call(3, add_offsets(&producer)).await.error_code, 0);
        link.resume();
        let response = abandoned.receive(sent).await;
        assert_eq!(state(&mut sql).await, ("Ongoing".to_owned(), producer.producer_epoch), "commits: {commits}");
        assert_eq!(response.error_code, COORDINATOR_LOAD_IN_PROGRESS);
    }

    let mut abandoned = Client::connect(delayed.address()).await;
    link.cut();
    let sent = abandoned.send(4, init()).await;
    abandoned.stop_sending().await.unwrap();
    let producer = client.call(4, init()).await;
    assert_eq!(client.call(3, add_offsets(&producer)).await.error_code, 0);
    link.resume();
    let response = abandoned.receive(sent).await;
    assert_eq!(state(&mut sql).await, ("Ongoing".to_owned(), producer.producer_epoch));
    assert_eq!(response.error_code, COORDINATOR_LOAD_IN_PROGRESS);
}

/// Otherwise it could begin a transaction after the producer's last one, and its timeout would fence the producer.
#[tokio::test(flavor = "multi_thread")]
async fn a_request_that_begins_a_transaction_stops_waiting_for_a_lock() {
    let gateway = TestGateway::start_with(|config| config.store.postgres.lock_timeout = LONG_WAIT).await;
    let topic = store::NewTopic { name: "t".to_owned(), partition_count: 1, configs: Default::default() };
    gateway.database().store().catalog.create_topic(&topic).await.unwrap();
    let producer = gateway.client().await.call(4, init()).await;
    let mut sql = gateway.database().connection().await;
    sqlx::raw_sql("BEGIN; SELECT FROM queue.metadata_queue_kafka_transaction FOR UPDATE")
        .execute(&mut sql)
        .await
        .unwrap();

    let mut client = gateway.client().await;
    let sent = client.send(3, add_offsets(&producer)).await;
    client.stop_sending().await.unwrap();
    assert_eq!(client.receive(sent).await.error_code, COORDINATOR_LOAD_IN_PROGRESS);

    let topic = AddPartitionsToTxnTopic::default().with_name(TopicName("t".into())).with_partitions(vec![0]);
    let request = AddPartitionsToTxnRequest::default()
        .with_v3_and_below_transactional_id(id())
        .with_v3_and_below_producer_id(producer.producer_id)
        .with_v3_and_below_producer_epoch(producer.producer_epoch);
    let mut client = gateway.client().await;
    let sent = client.send(3, request.with_v3_and_below_topics(vec![topic])).await;
    client.stop_sending().await.unwrap();
    let results = client.receive(sent).await.results_by_topic_v3_and_below;
    assert_eq!(results[0].results_by_partition[0].partition_error_code, COORDINATOR_LOAD_IN_PROGRESS);
}
